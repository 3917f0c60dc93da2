//! A file with commands and their output.
//!
//! A line that begins with `$ ` is a command of bash. It must exit with 0, or as its comment `# exits with N` says. The
//! indented lines after it are its output, and only those are ever rewritten. A line that begins with `#` is a remark.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use expect_test::expect_file;
use regex::Regex;
use tempfile::TempDir;

use crate::documented::{Call, project};

/// What differs from one call to the next, with the text that takes its place.
static VARYING: LazyLock<[(Regex, &str); 3]> = LazyLock::new(|| {
    [
        // A further run with the seed 1 in the same second gets a number.
        (r"(\b20\d{6}T\d{6}-\S*-1)-[2-9]\b", "$1"),
        (r"\b20\d{6}([Tt])\d{6}", "20261123${1}201500"),
        (r"\b20\d\d-\d\d-\d\d", "2026-11-23"),
    ]
    .map(|(pattern, text)| (Regex::new(pattern).expect("it is a pattern"), text))
});

pub(crate) struct Transcript {
    path: PathBuf,
    text: String,
}

impl Transcript {
    /// `name` is such as `help/run`.
    pub(crate) fn read(name: &str) -> Self {
        let path = project(&format!("tests/transcripts/{name}.txt"));
        Self { text: fs::read_to_string(&path).expect("it is readable"), path }
    }

    pub(crate) fn calls(&self) -> impl Iterator<Item = Call> {
        self.text.lines().filter_map(|line| line.strip_prefix("$ ")).map(Call::parse)
    }

    /// Runs its commands in a new folder with these files, and compares their output. Returns each command with its output.
    pub(crate) fn check(&self, files: &[(&str, &str)]) -> Vec<(Call, String)> {
        let user = User::new();
        for (name, text) in files {
            fs::write(user.folder().join(name), text).expect("it is writable");
        }
        let (mut written, mut outputs) = (String::new(), Vec::new());
        for line in self.text.lines().filter(|line| line.starts_with(['$', '#'])) {
            written += &format!("{line}\n");
            let Some(call) = line.strip_prefix("$ ").map(Call::parse) else { continue };
            let (code, output) = user.run(&call.command);
            assert_eq!(code, Some(call.code), "{}: {line}\n{output}", self.path.display());
            for printed in output.lines() {
                written += format!("    {printed}").trim_end();
                written.push('\n');
            }
            written.push('\n');
            outputs.push((call, output));
        }
        expect_file![self.path.clone()].assert_eq(&format!("{}\n", written.trim_end()));
        outputs
    }
}

/// Somebody with an installed program, an empty folder, and no settings.
struct User {
    home: TempDir,
}

impl User {
    /// `QUORATE_PROGRAM` names another build of the program, such as an optimised one.
    fn new() -> Self {
        let user = Self { home: tempfile::tempdir().expect("a temporary directory") };
        let program = std::env::var_os("QUORATE_PROGRAM")
            .map_or_else(|| Ok(env!("CARGO_BIN_EXE_quorate").into()), std::path::absolute)
            .expect("it is a path");
        for folder in [user.folder(), user.home.path().join("bin")] {
            fs::create_dir(folder).expect("it is writable");
        }
        symlink(program, user.home.path().join("bin/quorate")).expect("it is writable");
        user
    }

    fn folder(&self) -> PathBuf {
        self.home.path().join("work")
    }

    /// The exit code of a command, and its errors followed by its output.
    fn run(&self, command: &str) -> (Option<i32>, String) {
        let home = self.home.path();
        let ended = Command::new("bash")
            .args(["-o", "pipefail", "-c", command])
            .current_dir(self.folder())
            .env_clear()
            .env("HOME", home)
            .env("PATH", format!("{}/bin:/usr/bin:/bin", home.display()))
            .env("QUORATE_SEED", "1")
            .stdin(Stdio::null())
            .output()
            .expect("it starts");
        let errors = String::from_utf8_lossy(&ended.stderr);
        let mut text: String =
            errors.split_inclusive('\n').filter(|line| !is_progress(line)).collect();
        text += &String::from_utf8_lossy(&ended.stdout);
        (ended.status.code(), without_varying(&text, home))
    }
}

/// On a busy machine, a command takes long enough to print lines such as `checking: 40%`.
fn is_progress(line: &str) -> bool {
    line.split_once(": ").is_some_and(|(what, _)| {
        !["quorate", "error"].contains(&what)
            && what.chars().all(|letter| letter.is_ascii_lowercase() || letter == ' ')
    })
}

fn without_varying(text: &str, home: &Path) -> String {
    let mut text = text.replace(&*home.to_string_lossy(), "~");
    for (pattern, fixed) in VARYING.iter() {
        text = pattern.replace_all(&text, *fixed).into_owned();
    }
    text
}
