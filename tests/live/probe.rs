//! Probes of the stores in `flawed/`: each experiment finds its flaw, and the correct stores pass.

use super::left::{assert_nothing_runs_in, is_possible};
use super::own_quorums::copy_of;
use super::shell::read_json;

/// A store, its flaw, and what the headline says about it.
type Case = (&'static str, &'static str, &'static str);

const CASES: [Case; 14] = [
    ("quorum", "none", "Reads need 2 replicas and writes 2"),
    ("raft", "none", "Reads need 2 replicas and writes 2"),
    ("dynamo", "none", "Reads need 2 replicas and writes 2"),
    ("quorum", "sloppy-quorum", "writes need 1 replica, not 2"),
    ("quorum", "silence-counts", "reads need 1 replica, not 2"),
    ("quorum", "first-reply-wins", "a read misses an acknowledged write"),
    ("quorum", "wall-clock-no-write-back", "reads do not write back"),
    ("quorum", "wall-clock", "clocks order the writes"),
    ("quorum", "no-tie-break", "reads disagree after concurrent writes"),
    ("quorum", "no-sync", "a power cut loses acknowledged writes"),
    ("quorum", "no-write-back", "reads do not write back"),
    ("dynamo", "ignores-context", "reads return the wrong siblings"),
    ("raft", "endless-lease", "an old leader serves stale reads"),
    ("quorum", "absent-key", "a read misses the first write of a key"),
];

fn assert_probed((store, flaw, headline): Case) {
    let shell = copy_of("tests/live/flawed");
    let mut command = shell.command(&format!("probe {store}.toml --timeout 2s --json"));
    let output = command.env("QUORATE_FLAW", flaw).output().expect("the program starts");
    let json = read_json(&output.stdout);
    assert_eq!(output.status.code(), Some((flaw != "none").into()), "{flaw}: {json}");
    assert!(json["headline"]["text"].to_string().contains(headline), "{flaw}: {json}");
    assert_nothing_runs_in(&shell.path(""));
}

#[test]
fn a_store_that_lowers_its_quorums_is_found() {
    if is_possible() {
        assert_probed(CASES[3]);
    }
}

#[test]
fn a_failed_experiment_repeats_alone_and_its_saved_test_passes_after_the_fix() {
    if !is_possible() {
        return;
    }
    let shell = copy_of("tests/live/flawed");
    let with = |flaw: &str, line: &str| {
        let output = shell.command(line).env("QUORATE_FLAW", flaw).output().unwrap();
        (output.status.code(), read_json(&output.stdout))
    };
    let (code, json) =
        with("endless-lease", "probe raft.toml --timeout 2s --experiment lease --json");
    let probed = &json["probes"][0];
    assert_eq!((code, probed["properties"].as_array().unwrap().len()), (Some(1), 1), "{json}");
    let regress =
        format!("regress {} --quick --json", probed["regression_tests"][0].as_str().unwrap());
    assert_eq!(with("endless-lease", &regress).0, Some(1));
    let (code, json) = with("none", &regress);
    assert!(matches!(code, Some(0 | 2)), "{json}");
    assert_nothing_runs_in(&shell.path(""));
}

mod at_length {
    use std::sync::atomic::AtomicBool;
    use std::sync::atomic::Ordering::Relaxed;
    use std::thread;

    use super::{CASES, assert_probed, copy_of, is_possible, read_json};

    /// Each probe has several clusters, so two at once keep two cores busy.
    #[test(ignore = "takes 40 minutes")]
    fn each_flaw_is_found_in_ten_of_ten_probes_and_no_correct_store_is_accused() {
        if is_possible() {
            thread::scope(|scope| {
                for _ in 0..2 {
                    scope.spawn(|| CASES.repeat(5).into_iter().for_each(assert_probed));
                }
            });
        }
    }

    #[test(ignore = "takes 30 minutes")]
    fn a_campaign_of_two_minutes_finds_each_flaw_with_an_experiment_and_accuses_no_correct_store() {
        let all = [1, 2].into_iter().flat_map(|jobs| CASES.map(|case| (case, jobs)));
        for ((store, flaw, _), jobs) in all.filter(|_| is_possible()) {
            let shell = copy_of("tests/live/flawed");
            let line = format!(
                "torture {store}.toml --time-limit 2m --shrink-runs 0 --fail-fast --seed 1 --jobs {jobs}"
            );
            let output = shell.command(&line).env("QUORATE_FLAW", flaw).output().unwrap();
            assert_eq!(output.status.code(), Some((flaw != "none").into()), "{flaw}: {output:?}");
            let first =
                std::fs::read_to_string(shell.path("torture/runs/1/workload.toml")).unwrap();
            if jobs > 1 {
                let is_whole = first.contains("experiments = \"probe\"");
                assert_eq!(is_whole, flaw == "none", "{flaw}: {first}");
            }
        }
    }

    #[test(ignore = "takes 3 minutes")]
    fn an_unusual_store_only_affects_the_rows_that_it_concerns() {
        let cases = [
            ("conflict-status", 0, "held", "held"),
            ("fails-on-missing", 0, "held", "skipped"),
            ("empty-delete", 2, "held", "unanswered"),
            ("prefers-own", 1, "violated", "held"),
        ];
        for (flaw, code, siblings, deletes) in cases.into_iter().filter(|_| is_possible()) {
            let shell = copy_of("tests/live/flawed");
            let output = shell
                .command("probe dynamo.toml --timeout 2s --nemesis pause,partition --json")
                .env("QUORATE_FLAW", flaw)
                .output()
                .unwrap();
            let json = read_json(&output.stdout);
            assert_eq!(output.status.code(), Some(code), "{flaw}: {json}");
            assert_eq!(
                [0, 2].map(|row| json["probes"][0]["properties"][row]["result"].clone()),
                [siblings, deletes],
                "{flaw}: {json}"
            );
        }
    }

    #[test(ignore = "takes 10 minutes")]
    fn a_correct_store_is_not_accused_if_it_is_slow_and_the_processor_is_busy() {
        if !is_possible() {
            return;
        }
        let (shell, is_done) = (copy_of("tests/live/flawed"), AtomicBool::new(false));
        let probe = |store, delay| {
            shell.command(&format!("probe {store}.toml --timeout 2s")).env("DELAY", delay).output()
        };
        let outputs = thread::scope(|scope| {
            for _ in 0..4 * thread::available_parallelism().map_or(1, usize::from) {
                scope.spawn(|| {
                    while !is_done.load(Relaxed) {
                        std::hint::spin_loop();
                    }
                });
            }
            let outputs = ["quorum", "raft", "dynamo"]
                .map(|store| ["0", "0.1", "0.5"].map(|delay| probe(store, delay)));
            is_done.store(true, Relaxed);
            outputs
        });
        for output in outputs.into_iter().flatten().map(Result::unwrap) {
            assert!(matches!(output.status.code(), Some(0 | 2)), "{output:?}");
        }
    }

    #[test(ignore = "takes 5 minutes, and needs Garage")]
    fn garage_has_the_quorums_of_its_manual() {
        if is_possible() {
            let command =
                "probe garage.toml --set consistency_mode=consistent,degraded,dangerous --json";
            let json =
                read_json(copy_of("examples/garage").quorate(command).ends(0).out.as_bytes());
            let sizes = [0, 1, 2].map(|mode| {
                ["reads", "writes"].map(|of| json["probes"][mode][of]["measured"].clone())
            });
            assert_eq!(sizes, [[2, 2], [1, 2], [1, 1]], "{json}");
        }
    }
}
