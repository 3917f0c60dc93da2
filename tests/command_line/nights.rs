//! Campaigns that remember: archives, known findings, their pages and their limits.

use std::fs;
use std::path::Path;

use serde_json::Value;

use super::Shell;
use super::five_nights::{killed, play, stores, with_status};
use super::shell::{Called, read_json};

const BUG: &str = "[cluster]\nmutant = \"no-write-back\"";
const ID: &str = "w.new-old-inversion.no-write-back";
const NIGHT: &str = "torture w.toml --ops 200 --archive nights";

impl Called {
    /// The JSON of a simulated campaign, which warns if it has `--nemesis`.
    pub(crate) fn campaign_json(&self) -> Value {
        assert!(self.err.lines().all(|line| line.contains("also draws faults")), "{self:#?}");
        read_json(self.out.as_bytes())
    }
}

fn with_bug() -> Shell {
    let shell = Shell::new();
    shell.write("w.toml", BUG);
    shell
}

fn read(shell: &Shell, path: impl AsRef<Path>) -> String {
    fs::read_to_string(shell.path("").join(path)).expect("it is written")
}

fn ids(result: &Value) -> Vec<String> {
    with_status(result, "new")
}

#[test]
fn five_nights_of_simulated_mutants() {
    let shell = Shell::new();
    let set_bugs = |[first, second]: [bool; 2]| {
        // A cluster has one mutant at most.
        shell.write("a.toml", if first { BUG } else { "[cluster]" });
        shell.write(
            "b.toml",
            if second { "[cluster]\nmutant = \"first-write-only\"" } else { "[cluster]" },
        );
    };
    set_bugs([false; 2]);
    play(&shell, ("a.toml b.toml --ops 200", 12), "--against a.toml", |bugs| {
        set_bugs(bugs);
        if bugs == [false; 2] {
            // The other way to test a fix: in the saved finding itself.
            for file in fs::read_dir(shell.path("nights/findings")).into_iter().flatten() {
                let path = file.expect("it is readable").path();
                let text = read(&shell, &path).replace("mutant = \"first-write-only\"", "");
                fs::write(path, text).expect("it is writable");
            }
        }
    });
}

#[test]
fn identities_are_the_same_for_other_seeds_and_shards_and_differ_by_cause() {
    let shell = Shell::new();
    let faults = "[[nemesis]]\nfault = \"clock-skew\"\n[[nemesis]]\nfault = \"wipe\"";
    shell.write(
        "w.toml",
        format!("name = \"a/b\"\nexpect = \"linearizable\"\n[cluster]\nw = 1\nr = 1\n{faults}"),
    );
    let campaign = |options: &str| {
        let mut found = ids(&shell
            .quorate(&format!("torture w.toml --ops 200 {options} --json"))
            .ends(1)
            .campaign_json());
        // Final reads may also miss a write, which is a finding of its own.
        found.retain(|id| !id.contains("lost-write"));
        found
    };
    // These quorums need no fault to fail, whatever faults their runs had.
    assert_eq!(campaign("--runs 12 --store one"), ["a-b.stale-read"]);
    assert_eq!(campaign("--runs 24 --shard 2/2 --seed 500 --store two"), ["a-b.stale-read"]);
    assert_eq!(
        campaign("--runs 12 --r 2 --w 2 --nemesis wipe --store three"),
        ["a-b.stale-read.after-wipe"]
    );
}

#[test]
fn a_single_failure_has_the_identity_of_many() {
    let shell = with_bug();
    shell.write("v.toml", "[cluster]\nmutant = \"ack-before-sync\"");
    let mut found = std::collections::BTreeSet::new();
    for seed in 1..=8 {
        let call = format!(
            "torture w.toml v.toml --runs 2 --ops 300 --seed {seed}000 --store s{seed} --json"
        );
        found.extend(ids(&shell.quorate(&call).json()));
    }
    assert_eq!(Vec::from_iter(found), ["v.stale-read.after-crash.ack-before-sync", ID]);
}

#[test]
fn an_expired_entry_accepts_nothing_although_the_night_has_not_read_it() {
    let shell = with_bug();
    shell.quorate(&format!("{NIGHT} --runs 4 --seed 1")).ends(1);
    for (day, code) in [("2020-01-01", 1), ("2999-01-01", 0)] {
        shell.write("k.toml", format!("[[known]]\nid = '{ID}'\nreason = 'a'\nexpires = {day}"));
        shell.quorate("accept nights --known k.toml --reason b").ends(code);
    }
}

#[test]
fn only_what_is_listed_is_accepted_and_only_within_its_limits() {
    let shell = with_bug();
    let night = |entry: &str, code: i32| {
        shell.write("known.toml", format!("[[known]]\nreason = \"a | b\"\n{entry}"));
        let files = "--junit j.xml --markdown m.md --json";
        shell
            .quorate(&format!("{NIGHT} --runs 4 --seed 1 --known known.toml {files}"))
            .ends(code)
            .json()
    };
    let result = night("id = \"w.stale-read.other\"", 1);
    assert_eq!((ids(&result), with_status(&result, "not-seen").len()), (vec![ID.to_owned()], 1));
    let (junit, markdown) = (read(&shell, "j.xml"), read(&shell, "m.md"));
    assert!(
        junit.contains("classname=\"quorate.torture\" time=\"")
            && junit.contains("A contradiction."),
        "{junit}"
    );
    assert!(markdown.contains("A contradiction.") && markdown.contains("a \\| b"), "{markdown}");
    for (limit, status) in [
        ("id = \"w.lost-write\"", "still-open"),
        (&format!("id = \"{ID}\"\nexpires = 2020-01-01"), "expired"),
        (&format!("id = \"{ID}\"\nmax_rate = 0.01"), "more-frequent"),
    ] {
        assert_eq!(with_status(&night(limit, 1), status), [ID]);
        assert!(read(&shell, "j.xml").contains("failures=\"2\""));
    }
    assert_eq!(
        with_status(&night(&format!("id = \"{ID}\"\nexpires = 2999-01-01"), 0), "known"),
        [ID]
    );
    assert!(read(&shell, "j.xml").contains("failures=\"0\" errors=\"0\" skipped=\"2\""));
    // A known finding does not make an incomplete night pass.
    shell
        .quorate(&format!("{NIGHT} --runs 1000000 --seed 1 --time-limit 300ms --known known.toml"))
        .ends(2);
    shell.write("w.toml", "[cluster]");
    shell.quorate(&format!("{NIGHT} --runs 4 --seed 1")).ends(0);
    shell.write("w.toml", BUG);
    let result = shell.quorate(&format!("{NIGHT} --runs 4 --seed 1 --json")).ends(1).json();
    assert_eq!(with_status(&result, "back-again"), [ID]);
}

#[test]
fn shards_become_one_night_however_often_they_are_merged() {
    let shell = with_bug();
    for shard in 1..=2 {
        shell
            .quorate(&format!("{NIGHT} --runs 6 --seed 1 --shard {shard}/2 --store part-{shard}"))
            .ends(1);
    }
    assert!(!shell.path("nights").exists(), "a shard has written to the archive");
    for parts in ["part-2", "part-1 part-2", "part-2 part-1", "part-1"] {
        let result = shell
            .quorate(&format!("merge {parts} --archive nights --label abc --json"))
            .ends(1)
            .json();
        assert_eq!((ids(&result), stores(&shell).len()), (vec![ID.to_owned()], 1));
    }
    assert_eq!(read(&shell, stores(&shell)[0].join("rows.jsonl")).lines().count(), 6);
    // The first shard runs the regression tests, and the merge has their results.
    shell.write("w.toml", "[cluster]");
    for shard in 1..=2 {
        shell
            .quorate(&format!("{NIGHT} --runs 8 --seed 1 --shard {shard}/2 --store next-{shard}"))
            .ends(0);
    }
    let result = shell.quorate("merge next-1 next-2 --archive nights --json").ends(0).json();
    assert_eq!((&result["regressions"][0]["id"], stores(&shell).len()), (&ID.into(), 2));
}

#[test]
fn pruning_takes_passed_runs_first_and_never_a_finding() {
    let shell = with_bug();
    shell.write("good.toml", "[cluster]");
    let night = |limit: &str| {
        shell
            .quorate(&format!(
                "torture w.toml good.toml --ops 200 --runs 6 --seed 1 --archive nights {limit}"
            ))
            .ends(1)
    };
    night("");
    let rows = stores(&shell)[0].join("rows.jsonl");
    let failed = read(&shell, &rows).matches("new-old-inversion").count();
    night("");
    let mut open = vec![shell.path("nights")];
    let mut bytes = 0;
    while let Some(path) = open.pop() {
        match fs::read_dir(&path) {
            Ok(entries) => {
                open.extend(entries.map(|entry| entry.expect("it is readable").path()));
            }
            Err(_) => bytes += fs::metadata(path).expect("it is a file").len(),
        }
    }
    // Adding a night again changes nothing but what is pruned.
    let again = format!("merge {} --archive nights", stores(&shell)[1].display());
    shell.quorate(&format!("{again} --max-size {}B", bytes - 2000)).ends(1);
    let left = read(&shell, &rows);
    assert!(
        left.lines().count() < 6 && left.matches("new-old-inversion").count() == failed,
        "{left}"
    );
    night("");
    assert!(night("--max-size 1kB").err.contains("more than --max-size"));
    let left: Vec<usize> =
        stores(&shell).iter().map(|it| fs::read_dir(it).expect("a store").count()).collect();
    assert_eq!(left, [1, 1], "only the summaries of the first and the last sighting stay");
    shell.quorate("regress nights").ends(1);
    assert!(read(&shell, "nights/index.html").contains("A contradiction."));
}

#[test]
fn old_nights_keep_their_summaries() {
    let shell = with_bug();
    shell.quorate("torture w.toml --runs 2 --store old").ends(1);
    let mut about = shell.json("old/about.json");
    about["started"] = "2020-01-01T00:00:00Z".into();
    shell.write("old/about.json", about.to_string());
    shell.quorate("merge old --archive nights").ends(1);
    let result =
        shell.quorate(&format!("{NIGHT} --runs 2 --seed 1 --max-age 90d --json")).ends(1).json();
    assert_eq!(result["findings"][0]["first_seen"], "2020-01-01T00:00:00Z");
    let has_rows: Vec<bool> =
        stores(&shell).iter().map(|store| store.join("rows.jsonl").exists()).collect();
    assert_eq!(has_rows, [false, true]);
}

#[test]
fn mistakes_are_refused_before_any_run() {
    let shell = with_bug();
    shell.write("known.toml", "[[known]]\nid = \"w.stale-read\"");
    for (options, problem) in [
        ("--known none.toml", "cannot read none.toml"),
        ("--known known.toml", "known.toml:1: missing field `reason`"),
        ("--archive .", "has other files"),
        ("--archive nights --shard 1/2", "expected --seed as well"),
        ("--archive nights --max-size 500", "expected a size with a unit"),
        ("--max-age 9d", "--archive"),
        ("--regressions none", "cannot read none"),
    ] {
        let err = shell.quorate(&format!("torture w.toml --runs 1 {options}")).ends(254).err;
        assert!(err.contains(problem), "{options}: {err}");
    }
    assert!(!shell.path("torture").exists() && !shell.path("nights").exists());
}

#[test]
fn a_campaign_and_several_runs_have_a_report() {
    let shell = with_bug();
    shell.quorate("torture w.toml --runs 2 --store night --label <b>").ends(1);
    let err = shell.quorate("torture w.toml --runs 2 --store night --label other").ends(254).err;
    assert!(err.contains("has runs with the label <b>"), "{err}");
    shell.quorate("report night --junit night.xml --markdown night.md").ends(0);
    for file in ["night/report.html", "night.xml", "night.md"] {
        let text = read(&shell, file);
        assert!(
            text.contains(ID) && text.contains("A contradiction.") && !text.contains("<b>"),
            "{text}"
        );
    }
    shell.quorate("run --ops 200 --seed 1 --store runs --quiet");
    shell.quorate(&format!("run night/findings/{ID}.toml --expect promise --store runs")).ends(1);
    let runs = fs::read_dir(shell.path("runs")).expect("a store");
    let runs: Vec<String> =
        runs.map(|run| run.expect("a run").path().display().to_string()).collect();
    shell.quorate(&format!("report {} --junit runs.xml", runs.join(" "))).ends(0);
    assert!(read(&shell, "runs.xml").contains("tests=\"2\" failures=\"1\""));
    let page = read(&shell, "report.html");
    let links: Vec<&str> =
        page.split("href=\"").skip(1).filter_map(|rest| rest.split('"').next()).collect();
    assert!(
        links.len() == 2
            && links.iter().all(|link| link.starts_with("runs/") && shell.path(link).is_file())
    );
    shell.quorate(&format!("report night {}", runs[0])).ends(254);
}

mod slow {
    use super::*;

    #[test]
    fn the_next_night_reports_what_a_killed_one_found() {
        let shell = with_bug();
        let (_, rows) = killed(&shell, &format!("{NIGHT} --label old --seed 1 --jobs 1"));
        assert!(rows.contains("new-old-inversion"), "{rows}");
        assert!(shell.quorate("report nights").ends(0).out.contains(ID));
        shell.write("w.toml", "[cluster]");
        let night = format!("{NIGHT} --runs 4 --seed 1 --label new --json");
        assert_eq!(ids(&shell.quorate(&night).ends(1).json()), [ID]);
        let summary: Value =
            serde_json::from_str(&read(&shell, stores(&shell)[0].join("summary.json")))
                .expect("JSON");
        assert_eq!(summary["workloads"][0]["runs"], rows.lines().count());
        assert_eq!(summary["about"]["label"], "old");
        shell.quorate(&night).ends(0);
    }

    #[test]
    fn jobs_at_once_get_their_own_nights_and_seeds() {
        let shell = with_bug();
        let start =
            |_| shell.command(&format!("{NIGHT} --runs 30 --quiet")).spawn().expect("it starts");
        for job in (0..3).map(start).collect::<Vec<_>>() {
            let output = job.wait_with_output().expect("it ends");
            assert_eq!(output.status.code(), Some(1), "{output:?}");
        }
        let first_seed = |store: &Path| {
            assert!(store.join("summary.json").exists());
            serde_json::from_str::<Value>(&read(&shell, store.join("campaign.json"))).expect("JSON")
                ["first_seed"]
                .as_u64()
        };
        let seeds: std::collections::BTreeSet<_> =
            stores(&shell).iter().map(|store| first_seed(store)).collect();
        assert_eq!(seeds.len(), 3);
        // Another job cannot use the store of a running one.
        let lock = fs::File::open(stores(&shell)[0].join("lock")).expect("it has a lock");
        lock.lock().expect("it is free");
        let err = shell
            .quorate(&format!("torture w.toml --runs 1 --store {}", stores(&shell)[0].display()))
            .ends(254)
            .err;
        assert!(err.contains("another job uses the store"), "{err}");
    }
}
