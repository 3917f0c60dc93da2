//! `quorate run` and `quorate replay` of runs that finish.

use std::fs;

use super::{Shell, project};

#[test]
fn until_violation_stops_a_run_at_the_first_violation() {
    let shell = Shell::new();
    let loose = "run --ops 20000 --seed 1 --r 1 --w 1 --nemesis none --until-violation";
    let called = shell.quorate(loose).ends(1);
    let note =
        "The run was stopped at the first violation; the result covers everything up to then.";
    assert!(called.flat().contains(note), "{}", called.out);
    let run = shell.only_run();
    let info = shell.json(&format!("{run}/run.json"));
    assert_eq!(info["status"], "interrupted");
    let stopped_at = info["stopped_at"].as_u64().expect("it was stopped");
    assert!((1..1000).contains(&stopped_at), "{stopped_at}");

    // The history up to the event that stopped the run is invalid, and without that event it is valid.
    let history = fs::read_to_string(shell.path(&format!("{run}/history.jsonl")));
    let history = history.expect("there is a history");
    let first =
        |count: u64| -> String { history.split_inclusive('\n').take(count as usize).collect() };
    shell.write("violated.jsonl", first(stopped_at));
    shell.quorate("check violated.jsonl").ends(1);
    shell.write("valid.jsonl", first(stopped_at - 1));
    shell.quorate("check valid.jsonl").ends(0);
    shell.quorate(&format!("replay {run}")).ends(0);

    let kept =
        shell.quorate("run --ops 500 --seed 7 --until-violation --json --store kept").ends(0);
    assert_eq!(kept.json()["interrupted"], false);
}

#[test]
fn record_only_with_until_violation_checks_during_the_run() {
    let shell = Shell::new();
    let called = shell.quorate("run --ops 5000 --seed 7 --record-only --until-violation").ends(0);
    assert!(called.out.contains("valid, checked during the run"), "{}", called.out);
    let run = shell.only_run();
    shell.quorate(&format!("check {run}/history.jsonl --stream")).ends(0);

    let loose = "run --ops 5000 --seed 1 --r 1 --w 1 --store loose";
    let called = shell.quorate(&format!("{loose} --record-only --until-violation")).ends(1);
    assert!(called.out.contains("invalid, checked during the run"), "{}", called.out);
    // Without --until-violation nothing is checked.
    shell.quorate(&format!("{loose} --record-only")).ends(0);
}

#[test]
fn a_run_directory_is_enough_to_reproduce_and_verify_the_run() {
    let shell = Shell::new();
    let called = shell.quorate("run --ops 500 --seed 7").ends(0);
    assert_eq!(called.err, "");
    let run = shell.only_run();
    assert!(called.out.contains(&format!("\nrun          {run}\n")), "{}", called.out);
    assert!(run.ends_with("-atomic-n3-r2-w2-7"), "{run}");

    let info = shell.json(&format!("{run}/run.json"));
    assert_eq!((&info["status"], &info["seed"]), (&"finished".into(), &7.into()));
    let history = fs::read_to_string(shell.path(&format!("{run}/history.jsonl")));
    let history = history.expect("there is a history");
    assert_eq!(info["events"], history.lines().count());
    let verdict = shell.json(&format!("{run}/verdict.json"));
    assert_eq!((&verdict["verdict"], &verdict["judgement"]), (&"valid".into(), &"kept".into()));

    // The stored workload reproduces the run.
    let again = shell.quorate(&format!("run {run}/workload.toml --seed 7 --store again --json"));
    let again = again.ends(0).json();
    assert_eq!(
        (&again["evidence"], &again["traffic"]),
        (&verdict["evidence"], &verdict["traffic"])
    );
    let replayed = shell.quorate(&format!("replay {run}")).ends(0);
    assert!(
        replayed.out.starts_with("✓ Identical history: seed 7 reproduces "),
        "{}",
        replayed.out
    );
    assert!(replayed.out.contains(info["digest"].as_str().expect("a digest")));

    // A run is given by its directory or by a file in it.
    shell.quorate(&format!("replay {run}/history.jsonl")).ends(0);
    for files in [run.clone(), format!("{run}/history.jsonl {run}/certificate.json")] {
        let verified = shell.quorate(&format!("verify {files}")).ends(0);
        let proved = "✓ The certificate proves that all 5 keys are valid\n";
        assert!(
            verified.out.starts_with(&format!("{proved}\nthe run      ✓ ")),
            "{}",
            verified.out
        );
    }
    for option in ["--model register", "--allow-internal-anomalies"] {
        let reread = shell.quorate(&format!("report {run} {option}")).ends(254);
        assert!(reread.err.contains("is a run, whose stored verdict is shown"), "{}", reread.err);
    }
}

#[test]
fn replay_reports_the_first_line_that_differs() {
    let shell = Shell::new();
    shell.quorate("run --ops 300 --seed 7").ends(0);
    let run = shell.only_run();
    let path = format!("{run}/history.jsonl");
    let history = fs::read_to_string(shell.path(&path)).expect("there is a history");
    let mut lines: Vec<&str> = history.lines().collect();
    let line = lines[9].replace("\"process\":", "\"process\":1");
    lines[9] = &line;
    shell.write(&path, lines.join("\n") + "\n");
    let replayed = shell.quorate(&format!("replay {run}")).ends(1);
    assert!(
        replayed.out.starts_with("✗ Different history: only the first 9 lines match\n"),
        "{}",
        replayed.out
    );
    assert!(replayed.out.contains(&format!("recorded     {line}\n")), "{}", replayed.out);
    let replayed = shell.quorate(&format!("replay {run} --json")).ends(1).json();
    assert_eq!((&replayed["same"], &replayed["difference"]["line"]), (&false.into(), &10.into()));

    // A truncated history of a finished run.
    shell.write(&path, lines[..9].join("\n") + "\n");
    shell.quorate(&format!("replay {run}")).ends(1);
}

#[test]
fn json_prints_one_document_and_quiet_prints_nothing() {
    let shell = Shell::new();
    let loose = "run --ops 500 --seed 1 --r 1 --w 1 --nemesis none --expect stale-read";
    let document = shell.quorate(&format!("{loose} --json")).ends(0).json();
    assert_eq!(document["verdict"], "invalid");
    assert_eq!(document["judgement"], "weaker-by-design");
    assert_eq!(document["as_expected"], true);
    assert_eq!(document["violations"][0]["anomaly"], "stale-read");
    let quiet = shell.quorate(&format!("{loose} --quiet")).ends(0);
    assert_eq!((quiet.out, quiet.err), (String::new(), String::new()));
    shell.quorate(&format!("{loose} --quiet --json")).ends(254);
}

#[test]
fn options_override_the_workload() {
    let shell = Shell::new();
    let workload = project("workloads/first-steps/stale-read.toml");
    let options = "--protocol lww --n 5 --r 4 --w 2 --clients 3 --keys 2 --ops 40 --rate 1000 \
                   --nemesis crash,clock-skew --expect lost-write --seed 0x10";
    shell.quorate(&format!("run {workload} {options}"));
    let run = shell.only_run();
    let text = fs::read_to_string(shell.path(&format!("{run}/workload.toml")));
    let text = text.expect("there is a workload");
    for line in [
        "expect = \"lost-write\"",
        "protocol = \"lww\"",
        "nodes = [\"n1\", \"n2\", \"n3\", \"n4\", \"n5\"]",
        "r = 4",
        "w = 2",
        "count = 3",
        "keys = 2",
        "ops = 40",
        "rate = 1000.0",
        "fault = \"crash\"",
        "fault = \"clock-skew\"",
    ] {
        assert!(text.lines().any(|found| found == line), "{line} is missing in\n{text}");
    }
    assert!(!text.contains("slow-links"), "{text}");
    assert_eq!(shell.json(&format!("{run}/run.json"))["seed"], 16);
}

#[test]
fn a_store_that_cannot_be_created_is_an_error() {
    let shell = Shell::new();
    shell.write("store", "a file");
    let called = shell.quorate("run --ops 10").ends(254);
    assert!(
        called.err.starts_with("quorate: --store store: store is not a directory"),
        "{}",
        called.err
    );
}

#[test]
fn replay_only_accepts_run_directories() {
    let shell = Shell::new();
    let called = shell.quorate("replay .").ends(254);
    assert_eq!(called.err, "quorate: . is not a run directory: it has no run.json\n");
    shell.quorate("run --ops 2000 --seed 1").ends(0);
    let run = shell.only_run();
    shell.write(&format!("{run}/run.json"), "{\"version\": 99}");
    let called = shell.quorate(&format!("replay {run}")).ends(254);
    assert!(called.err.contains("run.json"), "{}", called.err);
}

#[test]
fn completions_cover_every_supported_shell() {
    let shell = Shell::new();
    for name in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let script = shell.quorate(&format!("completions {name}")).ends(0).out;
        assert!(script.contains("replay") && script.contains("nemesis"), "{name}: {script}");
    }
    shell.quorate("completions teletype").ends(254);
}

#[test]
fn help_has_examples_and_usage_errors_have_hints() {
    let shell = Shell::new();
    for command in ["run", "check", "verify", "report", "replay", "completions"] {
        let help = shell.quorate(&format!("{command} --help")).ends(0);
        assert!(help.out.contains(&format!("Examples:\n  quorate {command}")), "{}", help.out);
    }
    for (mistake, hint) in [
        ("", "Usage: quorate"),
        ("ran", "a similar subcommand exists: 'run'"),
        ("run --copies 3", "unexpected argument '--copies'"),
        ("run --n three", "invalid value 'three' for '--n <N>'"),
        ("run --seed one", "invalid value 'one' for '--seed <SEED>'"),
        ("run --time-limit 5", "invalid value '5' for '--time-limit <TIME>'"),
        ("run --budget many", "invalid value 'many' for '--budget"),
        ("run --world moon", "invalid value 'moon' for '--world <WORLD>'"),
        ("check", "<FILE>..."),
        ("verify history.jsonl", "expected `quorate verify history.jsonl CERTIFICATE`"),
    ] {
        let called = shell.quorate(mistake).ends(254);
        assert!(called.err.contains(hint), "{mistake}: {}", called.err);
        assert_eq!(called.out, "", "{mistake}");
    }
}

#[test]
fn a_run_that_cannot_be_shrunk_is_reported_as_json() {
    let shell = Shell::new();
    shell.quorate("run -n 3 --seed 1 --ops 200").ends(0);
    let json = shell.quorate(&format!("shrink {} --json", shell.only_run())).ends(1).json();
    assert!(json["script"].is_null() && json["why"].is_string(), "{json}");
}

#[test]
fn the_exit_code_depends_on_the_expected_outcome() {
    let shell = Shell::new();
    shell.quorate("run --ops 500 --seed 1").ends(0);
    shell.quorate("run --ops 500 --seed 1 --expect violation").ends(1);
    let loose = "run --ops 500 --seed 1 --r 1 --w 1 --nemesis none";
    shell.quorate(loose).ends(1);
    shell.quorate(&format!("{loose} --expect violation")).ends(0);
    shell.quorate(&format!("{loose} --expect stale-read")).ends(0);
    shell.quorate(&format!("{loose} --expect dirty-read")).ends(1);
    shell.write("hard.toml", "[clients]\nvalues = 2\nkeys = 1\nops = 500\n");
    let hard = shell.quorate("run hard.toml --seed 1 --budget 10").ends(2);
    assert!(hard.out.contains("No verdict: the budget ran out (see --budget)"), "{}", hard.out);
}

#[test]
fn a_simulation_starts_no_other_program() {
    use std::os::unix::fs::PermissionsExt as _;

    let shell = Shell::new();
    for engine in ["docker", "podman"] {
        shell.write(engine, "#!/bin/sh\n: > called\n");
        fs::set_permissions(shell.path(engine), fs::Permissions::from_mode(0o755)).unwrap();
    }
    for line in
        ["run redis --ops 100 --seed 1", "torture redis --runs 1 --ops 100", "explain redis"]
    {
        let output = shell.command(line).env("PATH", shell.path("")).output().unwrap();
        assert!(matches!(output.status.code(), Some(0..=2)), "{output:?}");
        assert!(!shell.path("called").exists(), "{line}");
    }
}

#[test]
#[cfg(target_os = "linux")]
fn the_program_can_be_loaded_at_any_address() {
    /// The type of an ELF file that is position-independent, `ET_DYN`.
    const SHARED: u16 = 3;
    let mut header = [0; 18];
    let mut program = fs::File::open(env!("CARGO_BIN_EXE_quorate")).unwrap();
    std::io::Read::read_exact(&mut program, &mut header).unwrap();
    assert_eq!(u16::from_ne_bytes([header[16], header[17]]), SHARED);
}
