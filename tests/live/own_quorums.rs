//! Settings, quorums and further operations of a server of the user, with the stores in `flawed/`.

use std::fs;

use serde_json::Value;

use super::attempts::{or_miss, until_shown};
use super::left::{assert_nothing_runs_in, is_possible};
use super::own_server::passes;
use super::shell::{Shell, project, read_json};

const SHORT: &str = "--rate 60 --clients 3 --duration 2s --seed 1";
const NO_BUG: &str = "It is no bug, so do not file this text.";

/// A directory with the files of a folder of the project.
pub(super) fn copy_of(folder: &str) -> Shell {
    let shell = Shell::new();
    for file in
        fs::read_dir(project(folder)).expect("it exists").flatten().filter(|it| it.path().is_file())
    {
        fs::copy(file.path(), shell.path("").join(file.file_name())).expect("it can be copied");
    }
    shell
}

fn read(shell: &Shell, name: &str) -> String {
    fs::read_to_string(shell.path(name)).expect("it is readable")
}

/// The stores, and the leaderless one once more as `program.toml`, with this client program.
fn stores(client: &str) -> Shell {
    let shell = copy_of("tests/live/flawed");
    let file = read(&shell, "quorum.toml");
    let (head, _) = file.split_once("[server.http]").expect("it has templates");
    let fields =
        format!("client = '{client}'\noperations = ['delete', 'add', 'increment']\nport =");
    shell.write("program.toml", head.replace("port =", &fields));
    shell
}

fn has_each_operation(file: &str, cases: &[(&str, &str, &str)]) {
    if !is_possible() {
        return;
    }
    let shell = stores("python3 -S client.py");
    for (clients, function, guaranteed) in cases {
        shell.write(
            "one.toml",
            format!("{}\n[clients]\nsettle = '100ms'\n{clients}", read(&shell, file)),
        );
        let verdict = passes(&shell, &format!("run one.toml {SHORT}"));
        assert!(verdict["evidence"]["outcomes"][function]["ok"].as_u64() >= Some(10), "{verdict}");
        assert_eq!(verdict["promise"]["condition"], *guaranteed);
    }
    assert_nothing_runs_in(&shell.path(""));
}

const DELETES: (&str, &str, &str) =
    ("mix = { read = 1, write = 1, delete = 1 }", "write", "linearizable");

#[test]
fn templates_have_each_operation() {
    let list = ("object = 'list'", "txn", "strict serializable");
    has_each_operation(
        "raft.toml",
        &[
            DELETES,
            list,
            ("object = 'set'", "add", "linearizable"),
            ("object = 'counter'", "add", "linearizable"),
        ],
    );
}

#[test]
fn a_client_program_has_each_operation() {
    has_each_operation(
        "program.toml",
        &[
            DELETES,
            ("object = 'set'", "add", "weakly-regular"),
            ("object = 'counter'", "add", "weakly-regular"),
        ],
    );
}

#[test]
fn a_weak_promise_passes_although_its_client_starts_slowly() {
    if !is_possible() {
        return;
    }
    let shell = stores("sleep 3; exec python3 -S client.py");
    let file = read(&shell, "program.toml");
    let (head, _) = file.split_once("[server.settings]").unwrap();
    let head = head
        .replace("sleep 3", "export QUORATE_R=2 QUORATE_W=2; sleep 3")
        .replace("per_request", "# per_request");
    shell.write(
        "weak.toml",
        format!(
            "{head}leaderless = true\npromise = 'weakly-regular'\n[clients]\nfinal_reads = false"
        ),
    );
    assert_eq!(
        passes(&shell, &format!("run weak.toml {SHORT}"))["promise"]["condition"],
        "weakly-regular"
    );
}

#[test]
fn settings_reach_the_server_and_weak_ones_pass_after_a_repair() {
    if !is_possible() {
        return;
    }
    let shell = stores("python3 -S client.py");
    let runbook =
        "back-up n3\\nwrite\\nisolate n1\\nserve 1s\\nheal\\nread\\nrepair\\nrestore n3\\nrepair";
    shell.write("steps.toml", format!("runbook = \"{runbook}\"\n{}", read(&shell, "quorum.toml")));
    until_shown(|| {
        let verdict = passes(&shell, "run steps.toml --r 1 --w 1");
        assert_eq!(verdict["promise"]["condition"], "eventual");
        or_miss(verdict["verdict"] == "invalid", &verdict["headline"])
    });
}

#[test]
fn settings_of_requests_only_reach_clients_and_share_a_cluster() {
    if !is_possible() {
        return;
    }
    let shell = stores("echo $QUORATE_R >> clients; exec python3 -S client.py");
    shell.write(
        "w.toml",
        read(&shell, "program.toml").replace("start = \"", "start = \"env >> nodes; "),
    );
    passes(
        &shell,
        "compare w.toml --r 2,3 --nemesis healthy --read-fraction 1 --rounds 2 --duration 500ms --rate 100 --clients 3",
    );
    let (nodes, clients) = (read(&shell, "nodes"), read(&shell, "clients"));
    assert_eq!(nodes.matches("QUORATE_NODE=").count(), 3);
    assert!(!nodes.contains("QUORATE_R=") && clients.contains('2') && clients.contains('3'));
}

/// Fails a campaign in which one node of this store is isolated, and returns the path of the text to file.
fn issue_of_a_partition(shell: &Shell, store: &str, options: &str) -> String {
    let load = "[clients]\nrate = 60\ncount = 15\nkeys = 2\nmix = { read = 4, write = 1 }\ntimeout = '3s'\ntime_limit = '6s'\n";
    let faults =
        "[[nemesis]]\nfault = 'partition'\nshapes = ['one']\ninterval = '300ms'\nduration = '8s'\n";
    shell.write("w.toml", format!("{store}\n{load}{faults}"));
    let called = shell.quorate(&format!("torture w.toml --runs 1 --jobs 1 {options}")).ends(1);
    let issue = called.out.lines().find_map(|line| line.strip_prefix("to file"));
    issue.unwrap_or_else(|| panic!("{called:#?}")).trim().to_owned()
}

/// Campaigns of five minutes. What they find depends on the machine, so they belong to `.ci/weekly`.
mod at_length {
    use super::{Value, copy_of, fs, is_possible, project, read_json};

    /// Whether a default campaign accuses a store.
    fn is_accused(store: &str, flaw: &str) -> bool {
        let shell = copy_of("tests/live/flawed");
        let mut command = shell
            .command(&format!("torture {store}.toml --time-limit 5m --shrink-runs 0 --fail-fast"));
        let output = command.env("QUORATE_FLAW", flaw).output().expect("the program starts");
        assert!(matches!(output.status.code(), Some(0..=2)), "{output:?}");
        let is_accused = output.status.code() == Some(1);
        println!("measured: {store} with the flaw {flaw}: {} of 1", u8::from(is_accused));
        is_accused
    }

    #[test(ignore = "takes 45 minutes")]
    fn campaigns_find_six_of_seven_flaws_and_accuse_no_correct_store() {
        if !is_possible() {
            return;
        }
        assert!(!is_accused("quorum", "none") && !is_accused("raft", "none"));
        let of_quorums =
            ["delete-comes-back", "no-write-back", "sloppy-quorum"].map(|flaw| ("quorum", flaw));
        let of_raft =
            ["applied-twice", "snapshot-lacks-writes", "forgotten-vote", "one-stale-node"]
                .map(|flaw| ("raft", flaw));
        let missed: Vec<_> = of_quorums
            .into_iter()
            .chain(of_raft)
            .filter(|(store, flaw)| !is_accused(store, flaw))
            .collect();
        assert!(missed.len() <= 1, "{missed:?}");
    }

    #[test(ignore = "takes 15 minutes, and needs Garage")]
    fn garage_goes_through_the_guide() {
        if !is_possible() {
            return;
        }
        let (shell, guide) = (
            copy_of("examples/garage"),
            fs::read_to_string(project("docs/your-store.md")).unwrap(),
        );
        let block =
            guide.split("cd examples/garage\n").nth(1).unwrap().split("cd ../..").next().unwrap();
        let run = |line: &str| {
            let arguments =
                line.split('#').next().unwrap().trim().strip_prefix("quorate ").unwrap();
            read_json(shell.quorate(&format!("{arguments} --json")).ends(0).out.as_bytes())
        };
        let results: Vec<Value> = block.lines().map(run).collect();
        let is_stale = |mode: &str| {
            let cells = results[1]["cells"].as_array().unwrap().iter();
            cells
                .filter(|cell| {
                    cell["configuration"]["settings"] == format!("consistency_mode={mode}")
                })
                .any(|cell| cell["all"]["stale"]["value"].as_f64().unwrap() > 0.0)
        };
        assert!(is_stale("dangerous") && !is_stale("consistent"), "{}", results[1]);
    }
}

mod slow {
    use super::*;

    #[test]
    fn a_comparison_has_a_row_for_each_file_and_states_the_overhead_of_a_program() {
        if !is_possible() {
            return;
        }
        let shell = stores("python3 -S client.py");
        let result = passes(
            &shell,
            "compare program.toml raft.toml --w 2 --rounds 1 --duration 1s --rate 100",
        );
        let [program, templates] = &result["cells"].as_array().unwrap()[..] else {
            panic!("{result}")
        };
        assert_eq!(program["configuration"]["settings"], "program r=2 w=2");
        assert!(
            program["client_cpu_ns"].is_u64() && templates["client_cpu_ns"].is_null(),
            "{result}"
        );
        assert_eq!(program["lost_writes"]["without_disk"], 0);
    }

    #[test]
    fn the_command_after_weak_settings_of_a_server_has_stronger_ones() {
        if !is_possible() {
            return;
        }
        let shell = copy_of("tests/live/flawed");
        let all = (1..=3).flat_map(|r| (1..=3).map(move |w| (r, w)));
        for (r, w) in all.filter(|(r, w)| r + w <= 3) {
            let out = shell
                .quorate(&format!("run quorum.toml -r {r} -w {w} --expect linearizable {SHORT}"))
                .out;
            let promise = "These settings guarantee linearizability:\n             quorate ";
            let (_, next) = out.split_once(promise).expect(&out);
            assert!(next.contains("--expect linearizable"), "{next}");
            let command = next.replace('\\', "").split_whitespace().collect::<Vec<_>>().join(" ");
            assert_eq!(passes(&shell, &command)["promise"]["condition"], "linearizable");
        }
    }

    #[test]
    fn a_finding_that_the_settings_allow_is_not_to_be_filed() {
        if !is_possible() {
            return;
        }
        let shell = copy_of("tests/live/flawed");
        let store = read(&shell, "quorum.toml");
        let options = "-r 1 -w 2 --expect linearizable --shrink-runs 0";
        let text = read(&shell, &issue_of_a_partition(&shell, &store, options));
        assert!(text.contains(NO_BUG), "{text}");
    }

    #[test]
    fn a_finding_gets_a_folder_that_can_be_filed_and_from_which_it_comes_back() {
        if !is_possible() {
            return;
        }
        let shell = copy_of("tests/live/flawed");
        // An isolated node of this store answers alone, after most of a second. Deletes would hide that its reads are stale.
        let store =
            read(&shell, "quorum.toml").replace("exec ", "QUORATE_FLAW=sloppy-quorum exec ");
        let issue = &issue_of_a_partition(&shell, &store, "--shrink-runs 3");
        let (text, folder) = (read(&shell, issue), issue.trim_end_matches("/issue.md"));
        for part in [
            "| returned ",
            "cannot reach",
            "**the first affected write is acknowledged**",
            "QUORATE_FLAW=sloppy-quorum",
            "The finding came back in ",
        ] {
            assert!(text.contains(part), "{part} is not in {text}");
        }
        assert!(!text.contains(NO_BUG), "{text}");
        for file in
            ["servers/n3/data.tar.gz", "servers/n1/command.txt", "log/n2.log", "schedule.toml"]
        {
            assert!(shell.path(&format!("{folder}/{file}")).is_file(), "{file}");
        }
        shell.quorate(&format!("run {folder}/reproduce.toml")).ends(1);

        // The more rarely a finding came back, the more runs it takes to show that it is gone.
        let saved = read(&shell, &format!("{folder}.toml"));
        let (before, repeats) = saved.split_once("[finding.repeats]").expect("it was repeated");
        let after = repeats.splitn(4, '\n').last().unwrap();
        let needed = [10, 5, 1].map(|failures| {
            let repeats = format!("[finding.repeats]\nfailures = {failures}\nruns = 10\n");
            shell.write("rate.toml", [before, &repeats, after].concat());
            let out = shell.quorate("regress rate.toml --time-limit 1ms").ends(2).out;
            let words: Vec<&str> = out.split_whitespace().collect();
            let told = words.windows(4).find(|it| it[..3] == ["after", "0", "of"]).expect(&out);
            told[3].parse::<u32>().unwrap()
        });
        assert!(needed[0] < needed[1] && needed[1] < needed[2], "{needed:?}");
    }

    #[test]
    fn the_first_run_of_a_campaign_leaves_a_stale_replica_alone() {
        if !is_possible() {
            return;
        }
        let shell = copy_of("tests/live/flawed");
        // A node of this store is only ready with a quorum.
        let ready = "ready = 'curl -s --noproxy \"*\" -o /dev/null -w %{http_code} \"$QUORATE_ADDRESS/registers/x?r=2&w=2\" | grep 404'\nport =";
        shell.write("w.toml", read(&shell, "quorum.toml").replace("port =", ready));
        passes(&shell, "torture w.toml --runs 1 --store correct");
        shell.write(
            "w.toml",
            read(&shell, "w.toml").replace("exec ", "QUORATE_FLAW=sloppy-quorum exec "),
        );
        shell.quorate("torture w.toml --runs 1 --shrink-runs 0 --store sloppy").ends(1);
    }
}
