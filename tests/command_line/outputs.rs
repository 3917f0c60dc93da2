//! No output destroys an input, and every output can replace its earlier self.

use std::fs;
use std::os::unix::fs::symlink;

use super::releases::{RELEASES, of_release};
use super::{Shell, project};

const WORKLOAD: &str =
    "# My notes.\n[cluster]\nprotocol = 'lww'\nr = 1\nw = 1\n[clients]\nops = 500\nkeys = 1\n";
const COMPARE: &str = "compare --protocol lww --r 1,2 --ops 50 --rounds 2 --nemesis healthy";
/// The options with a file that is only read. Every other one counts as an output, so a new one cannot be forgotten.
const READ_ONLY: &str = "--accepted --baseline --calibration --compose --from --known --latencies --node-model --ssh-config --tls-ca --tls-cert --tls-key";

/// A short call of a command, in the files of the last release.
fn call_of(command: &str) -> &'static str {
    match command {
        "calibrate" => {
            "calibrate majority-abd --mutants reuses-version --runs 1 --max-runs 1 --ops 50"
        }
        "check" => "check inputs/stale.jsonl",
        "compare" => COMPARE,
        "explain" => "explain etcd",
        "measure" => "measure --connect redis://127.0.0.1:1",
        "merge" => "merge stored/campaigns/shard-1 --archive merged",
        "probe" => "probe",
        "prove" => "prove --r 1 --w 1",
        "recommend" => "recommend etcd",
        "regress" => "regress stored/archive/findings",
        "replay" => "replay stored/runs/script",
        "report" => "report stored/runs/script",
        "run" => "run --ops 20 --seed 1",
        "shrink" => "shrink stored/runs/stale",
        "torture" => "torture --runs 1 --ops 50",
        "verify" => "verify stored/runs/stale",
        _ => panic!("{command} writes a file, so it needs a call here"),
    }
}

/// A call for each option that writes a file, from the help that clap makes of the command line's definition.
fn calls_with_outputs(shell: &Shell) -> Vec<(String, String)> {
    let overview = shell.quorate("--help").ends(0).out;
    let commands =
        overview.lines().filter_map(|line| Some(line.strip_prefix("  ")?.split_once("  ")?.0));
    let mut all = Vec::new();
    for command in commands.filter(|name| name.starts_with(char::is_alphabetic)) {
        for line in shell.quorate(&format!("{command} --help")).out.lines() {
            let mut words =
                line.split_whitespace().skip_while(|word| word.len() == 3 && word.ends_with(','));
            if let Some(option) = words.next().filter(|word| word.starts_with("--"))
                && words.next().is_some_and(|value| value.contains("<FILE>"))
                && !READ_ONLY.split(' ').any(|other| other == option)
            {
                let call = if option == "--sarif" {
                    "explain --from inputs/repository/main"
                } else if (command, option) == ("explain", "--save") {
                    "explain cassandra --change rf=5"
                } else {
                    call_of(command)
                };
                all.push((call.to_owned(), option.to_owned()));
            }
        }
    }
    assert!(all.len() >= 40, "{all:?}");
    all
}

#[test]
fn no_option_that_writes_a_file_changes_any_kind_of_input() {
    let shell = of_release("5447476");
    let history = fs::read(shell.path("inputs/stale.jsonl")).unwrap();
    shell.write("typo.toml", "[cluster\n");
    shell.write("Dockerfile", "FROM scratch\n");
    shell.write("workload", WORKLOAD);
    shell.write("history.xml", &history);
    shell.write("torn.json", &history[3..]);
    shell.write(
        "jepsen.log",
        "INFO  jepsen.util - 0\t:invoke\t:read\tnil\nINFO  jepsen.util - 0\t:ok\t:read\tnil\n",
    );
    symlink("inputs/valid.jsonl", shell.path("link.md")).unwrap();
    // Each with the call that may renew it.
    let inputs = [
        ("inputs/stale.jsonl", ""),
        ("stored/histories/stale.edn", ""),
        ("stored/histories/stale.csv", ""),
        ("stored/histories/stale.bin", ""),
        ("jepsen.log", ""),
        ("history.xml", ""),
        ("torn.json", ""),
        ("link.md", ""),
        ("workload", ""),
        ("Dockerfile", ""),
        ("typo.toml", ""),
        ("workloads/protocols/c-new-old-inversion.toml", ""),
        ("inputs/known.toml", ""),
        ("inputs/rtt.csv", ""),
        ("inputs/cassandra/status.txt", ""),
        ("inputs/etcd/members.json", ""),
        ("inputs/repository/main/kafka/orders.yaml", ""),
        ("stored/runs/stale/verdict.json", ""),
        ("stored/campaigns/finished/campaign.json", ""),
        ("stored/baseline.json", "compare --save"),
        ("stored/calibration.json", "calibrate --save"),
        ("stored/runs/stale/certificate.json", "check --certificate"),
    ];
    for (call, option) in calls_with_outputs(&shell) {
        let writer = format!("{} {option}", call.split(' ').next().unwrap());
        for (input, _) in inputs.iter().filter(|(_, renewer)| *renewer != writer) {
            let before = fs::read(shell.path(input)).unwrap();
            let called = shell.quorate(&format!("{call} {option} {input}"));
            assert!(fs::read(shell.path(input)).unwrap() == before, "{writer} has changed {input}");
            assert!(
                called.err.starts_with(&format!("quorate: {option} {input}: ")),
                "{writer}: {called:#?}"
            );
            assert_eq!(called.ends(254).out, "");
        }
    }
    assert!(!shell.path("store").exists() && !shell.path("torture").exists(), "work has begun");
}

#[test]
fn the_outputs_of_every_release_can_be_replaced() {
    for release in RELEASES {
        let shell = of_release(release);
        shell.quorate("report stored/runs/script").ends(0);
        shell
            .quorate(
                "check inputs/stale.jsonl --certificate stored/histories/lists.certificate.json",
            )
            .ends(1);
        shell
            .quorate(&format!("{COMPARE} --csv stored/compare.csv --save stored/baseline.json"))
            .ends(0);
        for script in ["shortest", "shrunk-abd"] {
            shell
                .quorate(&format!("prove --r 1 --w 1 --save stored/scripts/{script}.toml"))
                .ends(1);
        }
    }
}

#[test]
fn a_file_that_no_option_names_is_only_replaced_if_quorate_wrote_it() {
    let shell = Shell::new();
    fs::copy(
        project("histories/register/not-linearizable/stale-read.jsonl"),
        shell.path("h.jsonl"),
    )
    .unwrap();
    fs::create_dir(shell.path("workloads")).unwrap();
    fs::create_dir(shell.path("out")).unwrap();
    let own = [
        ("report.html", "<html>mine</html>"),
        ("a.svg", "<svg/>"),
        ("workloads/w.toml", WORKLOAD),
        ("out/result.json", "{}"),
    ];
    for (name, text) in own {
        shell.write(name, text);
    }
    assert!(shell.quorate("report h.jsonl").ends(254).err.contains("-o FILE"));
    for store in [".", "out"] {
        let err = shell
            .quorate(&format!("torture workloads/w.toml --runs 1 --store {store}"))
            .ends(254)
            .err;
        assert!(err.contains("would overwrite"), "{err}");
    }
    let shrink = |options: &str| {
        shell.quorate(&format!("shrink workloads/w.toml --seed 1 --json {options}")).ends(0).json()
    };
    for _ in 0..2 {
        assert_eq!(shrink("--save a.toml")["picture"], "a-2.svg");
        assert_eq!(shrink("")["saved"], "w-shrunk.toml");
    }
    let edited = fs::read_to_string(shell.path("w-shrunk.toml")).unwrap().replace("r = 1", "r = 2");
    shell.write("w-shrunk.toml", &edited);
    assert_eq!(shrink("")["saved"], "w-shrunk-2.toml");
    for (name, text) in own.into_iter().chain([("w-shrunk.toml", &*edited)]) {
        assert_eq!(fs::read_to_string(shell.path(name)).unwrap(), text);
    }
}

#[test]
fn two_outputs_do_not_share_a_file() {
    let err = Shell::new().quorate("run --junit out --html ./out").ends(254).err;
    assert!(err.contains("writes that file too"), "{err}");
}

#[test]
fn a_report_may_be_in_a_store_that_does_not_exist_yet() {
    let shell = Shell::new();
    shell.quorate("run --seed 1 --ops 100 --nemesis none --store ci --junit ci/j.xml").ends(0);
    assert!(shell.path("ci/j.xml").is_file());
}

#[test]
fn every_output_replaces_an_empty_file_and_then_itself() {
    let shell = of_release("5447476");
    // A name that is no file name is written into the shrunk workload.
    fs::rename(shell.path("stored/runs/stale"), shell.path("stored/runs/Stale")).unwrap();
    // A measurement and the shards of a comparison take a real cluster.
    let is_real = |(call, option): &(String, String)| {
        call.starts_with("measure")
            || call.starts_with("merge") && ["--csv", "--html", "--svg"].contains(&&**option)
    };
    for (call, option) in calls_with_outputs(&shell).iter().filter(|one| !is_real(one)) {
        let call = call.replace("runs/stale", "runs/Stale");
        shell.write("out", "");
        for _ in 0..2 {
            let called = shell.quorate(&format!("{call} {option} out"));
            // Any verdict will do.
            assert!(matches!(called.code, Some(0..=2)), "{call} {option}: {called:#?}");
            assert!(shell.path("out").metadata().unwrap().len() > 0, "{call} {option}");
        }
    }
}
