//! Recorded histories with known verdicts; every certificate is verified.
//!
//! The project's own histories are in `histories/`. A corpus of histories from other projects is checked, too, if there
//! is one beside the project.

#[path = "common/index.rs"]
mod index;

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use index::{Entry, read};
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

#[test]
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

#[test]
fn histories_of_other_projects_have_the_expected_verdicts() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../shared/corpus");
    let Some(entries) = index::entries(&root) else {
        // The one skip that CI allows: the corpus is not part of the repository.
        println!("skipped: needs a corpus of other projects' histories beside the project");
        return;
    };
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
