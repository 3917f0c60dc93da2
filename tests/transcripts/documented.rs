//! The commands that the manual and the help show.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use regex::Regex;

use crate::needs::needs_more;

/// A transcript may give these options other values, or add them, so that its command is quick and repeatable.
static SIZE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r" --(runs|max-runs|ops|rounds|states|mutants|seed) \S+").expect("it is a pattern")
});

pub(crate) fn project(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

/// A command with the exit code that it must have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Call {
    pub(crate) command: String,
    pub(crate) code: i32,
}

impl Call {
    /// Reads a line such as `quorate run redis  # exits with 1: it loses writes`.
    pub(crate) fn parse(line: &str) -> Self {
        let (command, comment) = line.split_once(" # ").unwrap_or((line, ""));
        let code = comment.strip_prefix("exits with ").map_or(0, |rest| {
            let digits = rest.split(|letter: char| !letter.is_ascii_digit()).next();
            digits.and_then(|digits| digits.parse().ok()).expect("an exit code follows")
        });
        let words: Vec<&str> = command.split_whitespace().filter(|word| *word != "\\").collect();
        Self { command: words.join(" "), code }
    }

    /// Whether it begins with this command of Quorate.
    pub(crate) fn is(&self, name: &str) -> bool {
        self.command.split(' ').take(2).eq(["quorate", name])
    }

    pub(crate) fn needs_only_quorate(&self) -> bool {
        self.command.starts_with("quorate ") && !needs_more(&self.command)
    }

    /// Whether it has the other command, perhaps after a `cd`, and perhaps at another size.
    pub(crate) fn covers(&self, other: &Self) -> bool {
        SIZE.replace_all(&self.command, "").ends_with(&*SIZE.replace_all(&other.command, ""))
    }
}

/// The examples in the help of all commands. The help does not tell their exit codes.
pub(crate) fn examples_of_help() -> Vec<Call> {
    let help = |command: &[&str]| {
        let mut quorate = Command::new(env!("CARGO_BIN_EXE_quorate"));
        let output = quorate.args(command).arg("--help").output().expect("it starts");
        String::from_utf8(output.stdout).expect("it is text").replace("\\\n", "")
    };
    let mut examples = Vec::new();
    for line in help(&[]).lines().take_while(|line| *line != "Options:") {
        let Some(name) = line.strip_prefix("  ").and_then(|rest| rest.split(' ').next()) else {
            continue;
        };
        if !name.is_empty() {
            let text = help(&[name]);
            examples.extend(
                text.lines().filter(|line| line.starts_with("  quorate ")).map(Call::parse),
            );
        }
    }
    examples
}

/// The README, or a page of the manual.
pub(crate) struct Page {
    pub(crate) path: PathBuf,
    pub(crate) text: String,
}

impl Page {
    pub(crate) fn read(path: PathBuf) -> Self {
        Self { text: fs::read_to_string(&path).expect("it is readable"), path }
    }

    /// `docs/pictures` is left out, since `tests/report/pictures.rs` runs it.
    pub(crate) fn all() -> Vec<Self> {
        let mut paths = vec![project("README.md"), project("workloads/README.md")];
        for folder in ["docs", "docs/reference"] {
            let entries = fs::read_dir(project(folder)).expect("it is readable");
            paths.extend(entries.map(|entry| entry.expect("it is readable").path()));
        }
        paths.retain(|path| path.extension().is_some_and(|ending| ending == "md"));
        paths.into_iter().map(Self::read).collect()
    }

    /// The name and the text of each block that follows a line `<!-- file: NAME -->`.
    pub(crate) fn files(&self) -> Vec<(&str, &str)> {
        let mut files = Vec::new();
        for rest in self.text.split("<!-- file: ").skip(1) {
            let (name, rest) = rest.split_once(" -->").expect("the comment ends");
            let block = rest.split("```").nth(1).and_then(|block| block.split_once('\n'));
            files.push((name, block.expect("a block follows").1));
        }
        files
    }

    /// The commands of its `sh` blocks.
    pub(crate) fn calls(&self) -> Vec<Call> {
        let text = self.text.replace("\\\n", "");
        let blocks = text.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
        blocks.flat_map(str::lines).map(Call::parse).collect()
    }

    /// Its text with these outputs in its `console` blocks. A command there may end with `| head -n N`.
    pub(crate) fn with_outputs(&self, outputs: &[(Call, String)]) -> String {
        let (mut written, mut is_in_console) = (String::new(), false);
        let mut lines = self.text.lines();
        while let Some(line) = lines.next() {
            if !is_in_console || line == "```" {
                is_in_console = line == "```console";
                written += &format!("{line}\n");
            } else if let Some(start) = line.strip_prefix("$ ") {
                let mut shown = start.to_owned();
                while shown.ends_with('\\') {
                    shown += &format!("\n{}", lines.next().expect("the command goes on"));
                }
                written += &format!("$ {shown}\n{}", self.output_of(&shown, outputs));
            }
        }
        written
    }

    fn output_of(&self, shown: &str, outputs: &[(Call, String)]) -> String {
        let (command, most_lines) = match shown.split_once(" | head -n ") {
            Some((command, count)) => (command, count.parse().expect("it is a number")),
            None => (shown, usize::MAX),
        };
        let command = Call::parse(command).command;
        let Some((_, output)) = outputs.iter().find(|(call, _)| call.command == command) else {
            panic!("the transcript of {} lacks `$ {command}`", self.path.display());
        };
        output.split_inclusive('\n').take(most_lines).collect()
    }
}
