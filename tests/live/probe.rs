//! Probes of the stores in `flawed/`: each experiment finds its flaw, and the correct stores pass.

use super::left::{assert_nothing_runs_in, is_possible};
use super::own_quorums::copy_of;
use super::shell::read_json;

/// A store, its flaw, and what the headline says about it.
type Case = (&'static str, &'static str, &'static str);

const CASES: [Case; 10] = [
    ("quorum", "none", "Reads need 2 replicas and writes 2"),
    ("raft", "none", "Reads need 2 replicas and writes 2"),
    ("quorum", "sloppy-quorum", "writes need 1 replica, not 2"),
    ("quorum", "silence-counts", "reads need 1 replica, not 2"),
    ("quorum", "first-reply-wins", "a read misses an acknowledged write"),
    ("quorum", "wall-clock-no-write-back", "reads do not write back"),
    ("quorum", "wall-clock", "clocks order the writes"),
    ("quorum", "no-tie-break", "reads disagree after concurrent writes"),
    ("quorum", "no-sync", "a power cut loses acknowledged writes"),
    ("raft", "endless-lease", "an old leader serves stale reads"),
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
        assert_probed(CASES[2]);
    }
}

mod at_length {
    use super::{CASES, assert_probed, is_possible};

    #[test(ignore = "takes 45 minutes")]
    fn each_flaw_is_found_in_ten_of_ten_probes_and_no_correct_store_is_accused() {
        if is_possible() {
            CASES.repeat(10).into_iter().for_each(assert_probed);
        }
    }
}
