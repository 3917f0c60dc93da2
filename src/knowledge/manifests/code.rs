//! The lines of scripts and source files that show a weak level or a dataset. No language is parsed, so each is an unknown.

use super::repository::{extension, file_name};
use super::tree::Tree;
use crate::cluster::{Otherwise, Unknown};

pub(crate) fn is_code(path: &str) -> bool {
    const EXTENSIONS: [&str; 14] = [
        "java", "kt", "scala", "groovy", "clj", "go", "py", "js", "ts", "cs", "rb", "rs", "php",
        "sh",
    ];
    let name = file_name(path);
    let is_test = name.starts_with("test_")
        || ["_test.", ".test.", ".spec.", "Test.", "Tests.", "IT."]
            .iter()
            .any(|it| name.contains(it));
    (EXTENSIONS.contains(&extension(path)) || name == "Makefile") && !is_test
}

/// A line in lower case, with only its letters, digits and dots. Most drivers of a database then write a level alike.
pub(crate) fn letters(line: &str) -> String {
    line.chars()
        .filter(|it| it.is_ascii_alphanumeric() || *it == '.')
        .collect::<String>()
        .to_ascii_lowercase()
}

/// The lines of a file that some database cares about, each with its words.
pub(crate) fn lines(path: &str, text: &str) -> Vec<(&'static [&'static str], Tree)> {
    let (lower, mut all) = (text.to_ascii_lowercase(), Vec::new());
    let is_comment = |line: &Tree| {
        ["//", "/*", "*", ";", "import "].iter().any(|it| line.text().starts_with(it))
    };
    for manifests in
        super::all().filter(|it| it.words.iter().chain(it.drivers).any(|word| lower.contains(word)))
    {
        let file = Tree::of_file(path, text);
        let found =
            file.lines().filter(|line| !is_comment(line) && (manifests.is_in_code)(line.text()));
        all.extend(found.map(|line| (manifests.words, line)));
    }
    all
}

/// The unknown for a line that may give some requests these settings.
pub(crate) fn may_set(
    line: &Tree,
    what: &str,
    settings: Vec<(&'static str, &'static str)>,
) -> Unknown {
    let assumed = format!("the requests that matter do not use {what}, as in {}", line.origin());
    let unknown = line.doubt(assumed, "strengthen that line, or review it and accept this finding");
    Unknown {
        otherwise: Otherwise::Set(settings),
        ..unknown.keyed(format!("code {} {what}", line.path))
    }
}
