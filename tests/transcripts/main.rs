//! What users see: commands with their exit codes and their whole default output.
//!
//! `manual/` has the commands of each page, and `help/` the examples of each command. `endings/` has passing, failing and
//! inconclusive answers for each kind of cluster. `UPDATE_EXPECT=1 cargo test --test transcripts` rewrites their output, and
//! that in the `console` blocks of the manual.

#![cfg(unix)]

mod documented;
#[path = "../common/needs.rs"]
mod needs;
mod transcript;

use std::fs;

use expect_test::expect_file;

use documented::{Call, Page, examples_of_help, project};
use transcript::Transcript;

/// An answer on the first pages must fit a screen, unless it is a table.
const SCREEN_LINES: usize = 40;

/// The commands whose exit code is a verdict.
const JUDGES: [&str; 13] = [
    "calibrate",
    "check",
    "compare",
    "explain",
    "merge",
    "probe",
    "prove",
    "recommend",
    "regress",
    "replay",
    "run",
    "torture",
    "verify",
];

/// A module with one test for each transcript of a folder, so that they run side by side.
macro_rules! transcripts {
    ($folder:ident, $check:ident: $($name:ident $(= $page:literal)?),*) => {
        mod $folder {
            pub(crate) const NAMES: &[&str] = &[$(concat!(stringify!($folder), "/", stringify!($name))),*];
            $(
                #[test]
                fn $name() {
                    crate::$check(concat!(stringify!($folder), "/", stringify!($name)) $(, $page)?);
                }
            )*
        }
    };
}

transcripts!(endings, check_alone: cassandra, etcd, histories, kafka, nights, plain, repository, server);
transcripts!(help, check_alone:
    accept, calibrate, check, compare, completions, convert, explain, init, merge, probe,
    prove, recommend, regress, replay, report, run, shrink, torture, verify, workloads
);
transcripts!(manual, check_with_page:
    compare = "docs/compare.md",
    concepts = "docs/concepts.md",
    formats = "docs/formats.md",
    histories = "docs/histories.md",
    lifecycle = "docs/lifecycle.md",
    nightly = "docs/nightly.md",
    probe = "docs/probe.md",
    readme = "README.md",
    reference_validate = "docs/reference/validate.md",
    results = "docs/results.md",
    tutorial = "docs/tutorial.md",
    validate = "docs/validate.md",
    workloads = "workloads/README.md",
    your_store = "docs/your-store.md"
);

fn names() -> Vec<&'static str> {
    [endings::NAMES, help::NAMES, manual::NAMES].concat()
}

fn all_calls() -> Vec<Call> {
    let mut calls = Vec::new();
    for name in names() {
        calls.extend(Transcript::read(name).calls());
    }
    calls
}

fn check_alone(name: &str) {
    Transcript::read(name).check(&[]);
}

fn check_with_page(name: &str, path: &str) {
    let page = Page::read(project(path));
    let outputs = Transcript::read(name).check(&page.files());
    expect_file![page.path.clone()].assert_eq(&page.with_outputs(&outputs));
    if ["README.md", "docs/tutorial.md"].contains(&path) {
        for (call, output) in outputs {
            let is_table = call.is("compare") || call.is("recommend");
            assert!(
                is_table || output.lines().count() <= SCREEN_LINES,
                "{}:\n{output}",
                call.command
            );
        }
    }
}

#[test]
fn each_file_has_a_test() {
    for folder in ["endings", "help", "manual"] {
        for entry in fs::read_dir(project(&format!("tests/transcripts/{folder}"))).unwrap() {
            let name = format!("{folder}/{}", entry.unwrap().path().file_stem().unwrap().display());
            assert!(names().contains(&name.as_str()), "add {name} to {}", file!());
        }
    }
}

#[test]
fn each_command_of_the_manual_has_a_transcript_with_its_exit_code() {
    let calls = all_calls();
    let mut count = 0;
    for page in Page::all() {
        for shown in page.calls().into_iter().filter(Call::needs_only_quorate) {
            let is_covered =
                calls.iter().any(|call| call.covers(&shown) && call.code == shown.code);
            assert!(is_covered, "no transcript has {shown:?} of {}", page.path.display());
            count += 1;
        }
        let name = format!("manual/{}", page.path.file_stem().unwrap().display()).to_lowercase();
        assert!(
            !page.text.contains("```console") || names().contains(&name.as_str()),
            "{name} is missing"
        );
    }
    assert!(count > 50, "only {count} commands");
}

#[test]
fn each_example_of_the_help_has_a_transcript() {
    let calls = all_calls();
    let examples: Vec<Call> =
        examples_of_help().into_iter().filter(Call::needs_only_quorate).collect();
    for example in &examples {
        assert!(
            calls.iter().any(|call| call.covers(example)),
            "no transcript has `{}`",
            example.command
        );
    }
    assert!(examples.len() > 50, "only {} examples", examples.len());
}

#[test]
fn each_command_that_judges_passes_fails_and_is_inconclusive() {
    let calls = all_calls();
    for name in JUDGES {
        for code in 0..=2 {
            assert!(
                calls.iter().any(|call| call.is(name) && call.code == code),
                "no `quorate {name}` exits with {code}"
            );
        }
    }
}
