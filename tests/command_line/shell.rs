//! Runs the program in a temporary directory.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::Value;

/// A temporary directory in which the program runs.
pub(crate) struct Shell {
    dir: tempfile::TempDir,
}

/// Exit code and output of a call.
#[derive(Debug)]
pub(crate) struct Called {
    pub(crate) code: Option<i32>,
    pub(crate) out: String,
    pub(crate) err: String,
}

impl Shell {
    pub(crate) fn new() -> Self {
        Self { dir: tempfile::tempdir().expect("a temporary directory") }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub(crate) fn write(&self, name: &str, text: impl AsRef<[u8]>) {
        fs::write(self.path(name), text).expect("it is writable");
    }

    pub(crate) fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
        command.args(arguments.split_whitespace()).current_dir(self.dir.path());
        // Keeps the records of running harnesses separate from those of other tests.
        command.env("XDG_STATE_HOME", self.path("state"));
        // Most tests also look at the background of an answer.
        command.env("QUORATE_LINES", "0");
        // With a drawn seed, a campaign of a few runs can be inconclusive by chance.
        if arguments.starts_with("torture") {
            command.env("QUORATE_SEED", "1");
        }
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    /// Runs the program; arguments are separated by spaces.
    pub(crate) fn quorate(&self, arguments: &str) -> Called {
        Self::called(&mut self.command(arguments))
    }

    /// The same with the answer as a user gets it, without its background.
    pub(crate) fn short(&self, arguments: &str) -> Called {
        Self::called(self.command(arguments).env_remove("QUORATE_LINES"))
    }

    pub(crate) fn called(command: &mut Command) -> Called {
        let output = command.output().expect("it starts");
        Called {
            code: output.status.code(),
            out: String::from_utf8(output.stdout).expect("it prints text"),
            err: String::from_utf8(output.stderr).expect("it prints text"),
        }
    }

    /// The only run in `store`, as a path to give to the program.
    pub(crate) fn only_run(&self) -> String {
        let mut runs = fs::read_dir(self.path("store")).expect("there is a store");
        let run = runs.next().expect("there is a run").expect("it is readable");
        assert!(runs.next().is_none(), "there is one run");
        format!("store/{}", run.file_name().to_string_lossy())
    }

    pub(crate) fn json(&self, path: &str) -> Value {
        read_json(&fs::read(self.path(path)).expect("it is readable"))
    }
}

impl Called {
    /// Asserts the exit code, and returns the call.
    #[track_caller]
    pub(crate) fn ends(self, code: i32) -> Self {
        assert_eq!(self.code, Some(code), "{self:#?}");
        self
    }

    /// Standard output in one line, wherever it was wrapped.
    pub(crate) fn flat(&self) -> String {
        self.out.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Standard output, which must be one JSON document.
    pub(crate) fn json(&self) -> Value {
        assert_eq!(self.err, "");
        read_json(self.out.as_bytes())
    }
}

pub(crate) fn read_json(text: &[u8]) -> Value {
    serde_json::from_slice(text).expect("it is JSON")
}

/// The absolute path of a file in the repository.
pub(crate) fn project(path: &str) -> String {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path).display().to_string()
}
