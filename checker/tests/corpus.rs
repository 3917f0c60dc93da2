//! Recorded histories with known verdicts; every certificate is verified.
//!
//! The project's own histories are in `histories/`. A corpus of histories from other projects is checked, too, if there
//! is one beside the project.

#[path = "common/index.rs"]
mod index;

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use index::{Entry, read};
use libtest_mimic::{Arguments, Trial};
use quorate_checker::{Budget, Certificate, HistoryOptions, LoadedHistory, Verdict};

/// Checks a history, verifies the certificate, and returns the verdict.
fn check(path: &Path, recorded: &LoadedHistory) -> Verdict {
    let mut certificate = recorded.certificate();
    for result in recorded.check(Budget::GENEROUS) {
        certificate.keys.push(result.certificate());
    }
    let mut file = Vec::new();
    certificate.write(&mut file).expect("writing to memory");
    let certificate = Certificate::read(&file[..]).expect("the certificate is readable");
    recorded.verify(&certificate).unwrap_or_else(|e| panic!("{}: {e}", path.display()))
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).expect("the folder is there");
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.expect("an entry").path()).collect();
    paths.sort();
    paths
}

fn histories_of_this_project_have_the_expected_verdicts() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../histories");
    let mut count = 0;
    for model in entries(&root).into_iter().filter(|path| path.is_dir()) {
        for (folder, expected) in
            [("linearizable", Verdict::Valid), ("not-linearizable", Verdict::Invalid)]
        {
            for path in entries(&model.join(folder)) {
                let recorded = read(&path, None, &HistoryOptions::default());
                assert_eq!(model.file_name(), Some(OsStr::new(recorded.object.name())));
                assert_eq!(check(&path, &recorded), expected, "{}", path.display());
                count += 1;
            }
        }
    }
    assert!(count >= 8, "only {count} histories");
}

fn histories_of_other_projects_have_the_expected_verdicts(entries: Vec<Entry>) {
    let mut count = 0;
    for Entry { path, reading, expected } in entries {
        let recorded = read(&path, None, &reading);
        assert_eq!(check(&path, &recorded), expected, "{}", path.display());
        // The model is also inferred.
        let found = read(&path, None, &HistoryOptions { object: None, ..reading.clone() });
        assert_eq!(Some(found.object), reading.object);
        count += 1;
    }
    assert!(count > 0, "the index names no history");
}

fn main() -> ExitCode {
    let mut trials =
        vec![Trial::test("histories_of_this_project_have_the_expected_verdicts", || {
            histories_of_this_project_have_the_expected_verdicts();
            Ok(())
        })];
    // The one skip that CI allows: the corpus is not part of the repository.
    let corpus = index::entries(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../shared/corpus"));
    let is_missing = corpus.is_none();
    let of_others = Trial::test("histories_of_other_projects_have_the_expected_verdicts", || {
        histories_of_other_projects_have_the_expected_verdicts(
            corpus.ok_or("needs a corpus beside the project")?,
        );
        Ok(())
    });
    // The nights also run ignored tests, through nextest.
    if !is_missing || std::env::var_os("NEXTEST").is_none() {
        trials.push(of_others.with_ignored_flag(is_missing));
    }
    libtest_mimic::run(&Arguments::from_args(), trials).exit_code()
}
