//! Reports in a real browser. Screenshots are saved in `target/tmp/report`.

// Clippy allows `use super::*` in tests, but only knows those of the standard harness.
#![allow(clippy::wildcard_imports)]

#[macro_use]
extern crate quorate_test_attribute;

mod browser;
mod comparisons;
mod diagrams;
mod files;
mod hostile;
mod looks;
mod pictures;
mod site;
#[path = "../common/skip.rs"]
mod skip;
mod truth;
mod walks;

// Links the drivers.
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use browser::Browser;

/// A temporary directory for reports.
struct Reports {
    dir: tempfile::TempDir,
}

impl Reports {
    fn new() -> Self {
        Self { dir: tempfile::tempdir().expect("a temporary directory") }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn quorate(&self, arguments: &str) -> i32 {
        let status = Command::new(env!("CARGO_BIN_EXE_quorate"))
            .args(arguments.split_whitespace())
            .current_dir(self.dir.path())
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .status();
        status.expect("it starts").code().expect("an exit code")
    }

    /// The report of a run with these arguments in a new store.
    fn of_run(&self, store: &str, arguments: &str) -> PathBuf {
        self.quorate(&format!("run {arguments} --store {store} --quiet"));
        let mut runs = fs::read_dir(self.path(store)).expect("there is a store");
        let run = runs.next().expect("there is a run").expect("it is readable");
        run.path().join("report.html")
    }

    /// The report of a history.
    fn of_history(&self, name: &str, history: &str) -> PathBuf {
        let (file, page) = (format!("{name}.jsonl"), format!("{name}.html"));
        fs::write(self.path(&file), history).expect("it is writable");
        assert_eq!(self.quorate(&format!("report {file} -o {page}")), 0);
        self.path(&page)
    }

    fn valid(&self) -> PathBuf {
        self.of_run("valid", "--seed 42")
    }

    fn invalid(&self) -> PathBuf {
        let workload = project("workloads/first-steps/stale-read.toml");
        self.of_run("invalid", &format!("{workload} --seed 1"))
    }

    fn unknown(&self) -> PathBuf {
        let hard = "[clients]\nvalues = 2\nkeys = 2\nops = 500\n";
        fs::write(self.path("hard.toml"), hard).expect("it is writable");
        self.of_run("unknown", "hard.toml --seed 1 --budget 10")
    }
}

/// The absolute path of a file in the repository.
fn project(path: &str) -> String {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path).display().to_string()
}

/// Runs a test in a browser, if there is one.
fn in_browser(act: impl FnOnce(&Browser)) {
    if let Some(browser) = Browser::start() {
        act(&browser);
        assert_eq!(browser.console(), Vec::<String>::new(), "the console is empty");
    }
}

fn main() -> std::process::ExitCode {
    skip::run_tests(true)
}
