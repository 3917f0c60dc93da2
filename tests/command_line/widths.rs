//! Output fits into 80 columns, or into the terminal up to 100. It is plain text unless it goes to a terminal that
//! allows colors.

use std::process::{Command, Stdio};

use super::examples::commands;
use super::histories::STALE;
use super::{Shell, project};
use crate::size::full_or;
use crate::skip::skip;

const COLUMNS: usize = 80;
const ESCAPE: char = '\u{1b}';

/// Asserts that no line is too long, except those with paths.
fn assert_fits(what: &str, printed: &str) {
    assert!(!printed.is_empty(), "{what} prints nothing");
    assert!(!printed.contains(ESCAPE), "{what}: {printed:?}");
    for line in printed.lines().filter(|line| !line.contains("store/")) {
        assert!(line.chars().count() <= COLUMNS, "{what}: too wide: {line}");
    }
}

/// The output of a command on a terminal with these environment variables; `None` without `script`.
fn on_terminal(command: &str, settings: &[(&str, &str)]) -> Option<String> {
    let mut script = Command::new("script");
    script.args(["-qec", command, "/dev/null"]).stdin(Stdio::null());
    script.env("TERM", "xterm").env_remove("NO_COLOR").envs(settings.iter().copied());
    let printed = script.output().ok()?.stdout;
    Some(String::from_utf8(printed).expect("it prints text").replace('\r', ""))
}

#[test]
fn no_color_disables_colors_on_a_terminal() {
    let shell = Shell::new();
    shell.write("stale.toml", "[cluster]\nprotocol = \"lww\"\nr = 1\nw = 1\n");
    let workload = shell.path("stale.toml");
    let program = env!("CARGO_BIN_EXE_quorate");
    let prove = format!(
        "{program} prove {} --save {} 2>/dev/null",
        workload.display(),
        shell.path("x.toml").display()
    );
    for (command, colourful, plain) in [
        (format!("{program} --help"), "\u{1b}[1m", "Usage: quorate"),
        (prove, "\u{1b}[1;31m✗\u{1b}[0m Not linearizable", "✗ Not linearizable"),
    ] {
        let Some(printed) = on_terminal(&command, &[]) else {
            skip("script (util-linux)");
            return;
        };
        assert!(printed.contains(colourful), "a terminal is recognized: {printed:?}");
        let printed = on_terminal(&command, &[("NO_COLOR", "1")]).expect("it is there");
        // A progress bar may have been shown and cleared.
        assert!(printed.contains(plain) && !printed.contains("\u{1b}[1"), "{printed:?}");
    }
}

#[test]
fn lines_use_the_width_of_the_terminal_up_to_100_columns() {
    let program = env!("CARGO_BIN_EXE_quorate");
    for (columns, widest) in [(70, 61..=70), (95, 86..=95), (200, 91..=100)] {
        let command = format!("stty cols {columns}; {program} explain --n 3 --r 1 --w 2");
        let Some(printed) = on_terminal(&command, &[("NO_COLOR", "1")]) else {
            skip("script (util-linux)");
            return;
        };
        let widths = printed.lines().map(|line| line.chars().count());
        let found = widths.max().unwrap_or(0);
        assert!(widest.contains(&found), "{found} of {columns}: {printed}");
    }
}

#[test]
fn help_fits_80_columns() {
    let shell = Shell::new();
    let help = shell.quorate("--help").ends(0).out;
    assert_fits("help", &help);
    let names = commands(&shell);
    assert!(names.len() > 15, "{names:?}");
    for name in names {
        for arguments in [format!("{name} --help"), format!("{name} -h")] {
            assert_fits(&arguments, &shell.quorate(&arguments).ends(0).out);
        }
    }
}

#[test]
fn results_fit_80_columns() {
    let shell = Shell::new();
    shell.write("stale.edn", STALE);
    let [stale_read, abd] = ["stale-read", "majority-abd"]
        .map(|name| project(&format!("workloads/first-steps/{name}.toml")));
    let anomaly = "histories/register/not-linearizable/new-old-inversion.jsonl";
    std::fs::copy(project(anomaly), shell.path("inversion.jsonl")).expect("it is there");
    let skew = "histories/list-append/not-linearizable/write-skew.jsonl";
    std::fs::copy(project(skew), shell.path("skew.jsonl")).expect("it is there");
    let write_skew = "check skew.jsonl --consistency all";
    for (arguments, code) in [
        (format!("run {stale_read} --seed 1"), 0),
        ("run --n 5 --r 2 --w 3 --nemesis partition,slow-links --ops 2000 --seed 2".into(), 1),
        ("check stale.edn".into(), 1),
        ("check inversion.jsonl --consistency all".into(), 1),
        ("check inversion.jsonl --stream".into(), 1),
        (write_skew.into(), 1),
        ("convert inversion.jsonl inversion.bin".into(), 0),
        ("explain --n 3 --r 1 --w 2".into(), 0),
        ("explain --quorums grid:3x4".into(), 0),
        ("explain cassandra --rf 3 --read ONE --write QUORUM".into(), 0),
        ("explain --search a,b,c,d,e --resilience 1".into(), 0),
        (format!("torture --runs {} --store tortured", full_or(20, 3)), 0),
        ("compare --protocol lww --n 3 --r all --w all --ops 200 --rounds 2".into(), 0),
        (
            format!(
                "calibrate {abd} --max-runs 5 {}",
                full_or("", "--runs 2 --mutants no-write-back")
            ),
            0,
        ),
        (format!("shrink {stale_read} --seed 1 --save story.toml"), 0),
        ("prove --protocol lww --r 1 --w 1 --writers 1 --readers 1 --expect stale-read".into(), 0),
        ("systems".into(), 0),
        ("doctor".into(), 0),
    ] {
        let called = shell.quorate(&arguments).ends(code);
        assert_fits(&arguments, &called.out);
        assert!(!called.err.contains(ESCAPE), "{arguments}: {}", called.err);
    }
    let run = shell.quorate("run --seed 3 --ops 200 --store kept").ends(0).out;
    let run =
        run.lines().find_map(|line| line.strip_prefix("run          ")).expect("it says where");
    assert_fits("replay", &shell.quorate(&format!("replay {run}")).ends(0).out);
}
