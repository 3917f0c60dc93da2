//! A verdict survives what follows it: a closed pipe, a full disk, and a bug in shrinking or drawing.

use std::fs;

use super::Shell;
use super::releases::of_release;
use super::skip::skip;

const RUN: &str = "run --r 1 --w 1 --ops 200 --keys 1 --seed 1";
const TORTURE: &str = "torture --r 1 --w 1 --runs 2 --ops 200 --seed 1";
const EXPLAIN: &str = "explain etcd --failures 2";
const COMPARE: &str = "compare --r 2 --w 2,3 --ops 50 --rounds 2 --nemesis healthy --failures 2";
const PROVE: &str = "prove --r 1 --w 1";

#[track_caller]
fn assert_junit_fails(shell: &Shell, call: &str) {
    let junit = fs::read_to_string(shell.path("j.xml")).unwrap_or_default();
    assert!(junit.contains("<failure"), "{call}: {junit}");
    fs::remove_file(shell.path("j.xml")).expect("it exists");
}

#[test]
fn a_closed_pipe_keeps_the_exit_code_and_the_junit_file() {
    let shell = of_release("5447476");
    let others = [
        "check inputs/valid.jsonl inputs/stale.jsonl",
        "explain --from inputs/repository/pull-request",
        "regress stored/archive/findings",
    ];
    for call in [RUN, TORTURE, EXPLAIN, COMPARE, PROVE].iter().chain(&others) {
        for options in ["--json", "-v --markdown /dev/stdout"] {
            let (reader, writer) = std::io::pipe().unwrap();
            drop(reader);
            let mut command = shell.command(&format!("{call} --junit j.xml {options}"));
            let status =
                command.stdout(writer.try_clone().unwrap()).stderr(writer).status().unwrap();
            assert_eq!(status.code(), Some(1), "{call} {options}");
            assert_junit_fails(&shell, call);
        }
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_page_that_cannot_be_written_hides_no_violation_and_prevents_a_pass() {
    let shell = Shell::new();
    for call in [RUN, EXPLAIN, COMPARE] {
        let called = shell.quorate(&format!("{call} --junit j.xml --html /dev/full")).ends(1);
        assert!(
            called.out.starts_with('✗') && called.err.contains("cannot write /dev/full"),
            "{called:#?}"
        );
        assert_junit_fails(&shell, call);
    }
    assert!(
        shell.quorate("explain etcd --failures 1 --html /dev/full").ends(254).out.starts_with('✓')
    );
}

#[test]
fn a_panic_while_shrinking_or_drawing_costs_neither_the_result_nor_the_next_night() {
    if !cfg!(debug_assertions) {
        return skip("a build with debug assertions, for its failpoints");
    }
    let night = format!("{TORTURE} --archive nights");
    let mut cases =
        ["shrinking", "identifying", "drawing"].map(|activity| (activity, night.clone())).to_vec();
    cases.extend(
        [RUN, EXPLAIN, COMPARE].map(|call| ("drawing", format!("{call} --html page.html"))),
    );
    cases.push(("drawing", PROVE.to_owned()));
    for (activity, call) in cases {
        let shell = Shell::new();
        let output = shell
            .command(&format!("{call} --junit j.xml"))
            .env("QUORATE_FAILPOINT", activity)
            .output()
            .unwrap();
        let [out, err] =
            [output.stdout, output.stderr].map(|text| String::from_utf8(text).unwrap());
        assert_eq!(output.status.code(), Some(1), "{call}: {out}{err}");
        assert!(
            out.starts_with('✗') && err.contains(&format!("internal error while {activity}")),
            "{call}: {out}{err}"
        );
        assert_junit_fails(&shell, &call);
        if call == night {
            shell.quorate("torture etcd --runs 4 --ops 300 --seed 1 --archive nights").ends(0);
        }
    }
}
