//! Compares `quorate check` with Porcupine on gets, puts and appends, as whole processes: on generated histories, and on
//! those that come with Porcupine.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::lab::{self, Lab};
use crate::machine::cpu_seconds_of_children;

/// The programs take turns, since the speed of a machine drifts. The median turn counts.
const TURNS: usize = 5;
/// In a turn, a program is repeated for this much CPU time, of which the clock's step is a small part.
const SECONDS_PER_TURN: f64 = 0.3;
/// Porcupine's time limit.
const SECONDS_MAX: &str = "20";
/// Clients and operations. The least of each are about those of Porcupine's files.
const SIZES: [(usize, u32); 5] = [(10, 400), (10, 4_000), (10, 40_000), (50, 2_000), (50, 20_000)];

/// Prints a table with a row per history. `source` is the directory of the program that calls Porcupine.
pub(crate) fn table(dir: &Path, quorate: &Path, porcupine: &Path, source: &Path) {
    println!("\n| history | verdict | quorate | Porcupine | ratio |\n|---|---|---|---|---|");
    let data = test_data(source);
    for name in ["c10-ok.txt", "c10-bad.txt", "c50-ok.txt", "c50-bad.txt"] {
        let (file, is_valid) = (data.join(name), name.contains("ok"));
        row(&format!("Porcupine's `{name}`"), &file, is_valid, quorate, porcupine);
    }
    let file = dir.join("kv.edn");
    for (clients, op_count) in SIZES {
        for is_stale in [false, true] {
            let shape = Lab { op_count, clients, keys: 10, rounds: 3, is_stale };
            fs::write(&file, lab::history(1, shape)).expect("the disk has room");
            let name = format!("{clients} clients, {op_count} operations");
            row(&name, &file, !is_stale, quorate, porcupine);
        }
    }
    fs::remove_file(&file).expect("it was written");
}

/// Porcupine's histories, in Go's cache of modules.
fn test_data(source: &Path) -> PathBuf {
    let mut go = Command::new("go");
    go.args(["list", "-m", "-f", "{{.Dir}}", "github.com/anishathalye/porcupine"]);
    let output = go.current_dir(source).output().expect("Go has built Porcupine");
    Path::new(String::from_utf8_lossy(&output.stdout).trim()).join("test_data/kv")
}

fn row(name: &str, file: &Path, is_valid: bool, quorate: &Path, porcupine: &Path) {
    let (verdict, code) = if is_valid { ("valid", 0) } else { ("invalid", 1) };
    let (mut ours, mut theirs) = (Command::new(quorate), Command::new(porcupine));
    ours.arg("check").arg(file);
    theirs.arg("kv").arg(file).arg(SECONDS_MAX);
    let begun = cpu_seconds_of_children();
    let answer = theirs.output().expect("it starts").stdout;
    let first_seconds = cpu_seconds_of_children() - begun;
    let answer = String::from_utf8_lossy(&answer);
    assert!([verdict, "time"].contains(&answer.trim()), "{name}: Porcupine says {answer}");
    let has_answered = answer.trim() == verdict;
    let turn = |_| {
        let ours = seconds(&mut ours, code);
        (ours, if has_answered { seconds(&mut theirs, 0) } else { first_seconds })
    };
    let mut turns: Vec<(f64, f64)> = (0..TURNS).map(turn).collect();
    turns.sort_by(|a, b| (a.0 / a.1).total_cmp(&(b.0 / b.1)));
    let (ours, theirs) = turns[TURNS / 2];
    let (stopped, less) = if has_answered { ("", "") } else { ("no answer after ", "under ") };
    println!(
        "| {name} | {verdict} | {:.1} ms | {stopped}{:.1} ms | {less}{:.2} |",
        ours * 1e3,
        theirs * 1e3,
        ours / theirs
    );
}

/// The mean CPU time of a command, which must exit with this code.
pub(crate) fn seconds(command: &mut Command, code: i32) -> f64 {
    let (begun, mut count) = (cpu_seconds_of_children(), 0);
    loop {
        let status = command.stdout(Stdio::null()).status().expect("it starts");
        assert_eq!(status.code(), Some(code), "{command:?}");
        count += 1;
        let spent = cpu_seconds_of_children() - begun;
        if spent >= SECONDS_PER_TURN {
            return spent / f64::from(count);
        }
    }
}
