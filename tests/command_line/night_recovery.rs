//! Wherever a night is stopped after its runs, a later night saves its findings as regression tests.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use super::Shell;
use super::interrupted::signal;
use super::skip::skip;

const NIGHT: &str = "torture w.toml --runs 3 --ops 100 --jobs 1 --archive nights";
const ID: &str = "w.new-old-inversion.no-write-back";

/// Sends a signal to a night when it begins an activity.
fn stop(shell: &Shell, seed: u32, activity: &str, name: &str) {
    let mut command = shell.command(&format!("{NIGHT} --seed {seed}"));
    command.env("QUORATE_FAILPOINT", format!("wait:{activity}")).stdin(Stdio::piped());
    let mut child = command.spawn().expect("it starts");
    let mut lines = BufReader::new(child.stderr.take().expect("it is piped")).lines();
    assert!(lines.any(|line| line.expect("it is text").contains("failpoint")), "{activity}");
    signal(&child, name);
    child.wait_with_output().expect("it is a child");
}

/// A night with a bug is stopped, and the bug is then hidden. So no later night can save the finding by itself.
fn stopped(activity: &str, name: &str) -> Option<Shell> {
    if !cfg!(debug_assertions) {
        skip("a build with debug assertions, for its failpoints");
        return None;
    }
    let shell = Shell::new();
    shell.write("w.toml", "[cluster]\nmutant = \"no-write-back\"");
    stop(&shell, 1, activity, name);
    shell.write("w.toml", "[cluster]");
    Some(shell)
}

fn saved(shell: &Shell) -> Vec<String> {
    let files = fs::read_dir(shell.path("nights/findings")).into_iter().flatten();
    let stem = |path: std::path::PathBuf| Some(path.file_stem()?.to_str()?.to_owned());
    files.filter_map(|file| stem(file.expect("it is readable").path())).collect()
}

#[test]
fn if_shrinking_kills_the_next_night_too_the_whole_run_becomes_the_test() {
    let Some(shell) = stopped("shrinking", "-KILL") else { return };
    stop(&shell, 100, "shrinking", "-KILL");
    assert_eq!(saved(&shell), [""; 0]);
    shell.quorate(&format!("{NIGHT} --seed 200")).ends(1);
    let tests = saved(&shell);
    assert!(!tests.is_empty());
    for id in tests {
        let path = format!("nights/findings/{id}.toml");
        assert!(!fs::read_to_string(shell.path(&path)).unwrap().contains("script"), "{id}");
        shell.quorate(&format!("regress {path}")).ends(1);
    }
}

mod slow {
    use super::*;

    #[test]
    fn the_next_night_saves_and_runs_the_regression_test() {
        for activity in ["shrinking", "identifying"] {
            for name in ["-KILL", "-INT", "-TERM"] {
                let Some(shell) = stopped(activity, name) else { return };
                let result = shell.quorate(&format!("{NIGHT} --seed 100 --json")).json();
                assert_eq!(saved(&shell), [ID], "{name} while {activity}");
                assert_eq!(result["regressions"][0]["id"], ID, "{name} while {activity}");
                shell.quorate("regress nights/findings").ends(1);

                fs::remove_dir_all(shell.path("nights/findings")).unwrap();
                shell.quorate(&format!("{NIGHT} --seed 200"));
                assert_eq!(saved(&shell), [""; 0], "a deleted test stays deleted");
            }
        }
    }
}
