//! A gate on files has one answer however they are written, and one weak client or one member that disagrees ends its pass.

mod sound;
mod writing;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use self::sound::{Edit, Repository};
use self::writing::Writer;
use super::repositories::with_files;
use crate::shell::Shell;

fn written(repository: &Repository, rng: &mut ChaCha8Rng) -> (Shell, String) {
    let mut writer = Writer { rng, files: Vec::new() };
    writer.repository(repository);
    let files: Vec<(&str, &str)> =
        writer.files.iter().map(|(path, text)| (&**path, &**text)).collect();
    (
        with_files(&files),
        files.iter().map(|(path, text)| format!("== {path}\n{text}")).collect::<Vec<_>>().concat(),
    )
}

fn gate(shell: &Shell, repository: &Repository) -> (Option<i32>, Value) {
    let called = shell.quorate(&format!("explain --from . --json {}", repository.options));
    (called.code, called.json())
}

/// What an answer says, without the places.
fn essence(report: &Value) -> Vec<String> {
    let clusters = report["clusters"].as_array().expect("a list").iter();
    let clusters =
        clusters.map(|cluster| json!([cluster["system"], cluster["nodes"], cluster["assumed"]]));
    let findings = report["findings"].as_array().expect("a list").iter();
    let findings =
        findings.map(|finding| json!([finding["level"], finding["rule"], finding["text"]]));
    let mut all: Vec<String> = clusters.chain(findings).map(|fact| fact.to_string()).collect();
    all.sort();
    all
}

#[test]
fn a_sound_repository_has_one_answer_however_it_is_written() {
    let rng = &mut ChaCha8Rng::seed_from_u64(1);
    for (repository, _) in [3, 5].into_iter().flat_map(sound::all) {
        let mut first = None;
        for _ in 0..8 {
            let (shell, files) = written(&repository, rng);
            let (code, report) = gate(&shell, &repository);
            assert_eq!(code, Some(0), "{files}{report:#}");
            assert_eq!(*first.get_or_insert_with(|| essence(&report)), essence(&report), "{files}");
        }
    }
}

#[test]
fn no_pass_survives_a_weakening_edit_or_a_member_that_disagrees() {
    let (rng, mut passed) = (&mut ChaCha8Rng::seed_from_u64(2), Vec::new());
    for (repository, edits) in [3, 5].into_iter().flat_map(sound::all) {
        for edit in edits {
            let (mut spoiled, place) = (repository.clone(), rng.random_range(0..15));
            edit.apply(&mut spoiled, place);
            let codes = [(); 2].map(|()| gate(&written(&spoiled, rng).0, &spoiled).0);
            if !matches!(codes, [Some(1), Some(1)] | [Some(2), Some(2)]) {
                passed
                    .push(format!("{edit:?} at {place} of {}: {codes:?}", spoiled.services.len()));
            }
        }
    }
    assert!(passed.is_empty(), "{passed:#?}");
}

/// The lines for `quorate.toml` that an answer prints.
fn statements(report: &Value) -> Vec<String> {
    let fixes =
        report["findings"].as_array().expect("a list").iter().map(|finding| &finding["fix"]);
    let texts = fixes.chain(report["notes"].as_array().expect("a list"));
    let mut all: Vec<String> = texts
        .filter_map(|text| Some(text.as_str()?.split_once("quorate.toml: ")?.1.to_owned()))
        .collect();
    all.sort();
    all.dedup();
    all
}

#[test]
fn the_printed_line_settles_a_client_unless_its_file_has_a_weaker_level() {
    let (rng, mut settled) = (&mut ChaCha8Rng::seed_from_u64(3), 0);
    for (repository, edits) in sound::all(3) {
        for edit in edits {
            let Edit::File(path, _) = edit else { continue };
            let mut spoiled = repository.clone();
            edit.apply(&mut spoiled, 0);
            let (shell, files) = written(&spoiled, rng);
            let (_, report) = gate(&shell, &spoiled);
            assert!(report["findings"].to_string().contains(path), "{path}: {report:#}");
            shell.write("quorate.toml", statements(&report).join("\n"));
            let findings = report["findings"].as_array().unwrap().iter();
            let has_weak_line = statements(&report).is_empty()
                || findings
                    .clone()
                    .any(|finding| finding["text"].as_str().unwrap().contains("do not use"));
            let (code, after) = gate(&shell, &spoiled);
            assert_eq!(code == Some(0), !has_weak_line, "{files}{report:#}{after:#}");
            assert!(
                has_weak_line || after["notes"].to_string().contains("quorate.toml:1 states"),
                "{after:#}"
            );
            settled += usize::from(!has_weak_line);
            shell.quorate(&format!("explain --from . --accept-all {}", spoiled.options)).ends(0);
        }
    }
    assert!(settled >= 8, "{settled}");
}

#[test]
fn a_statement_is_a_fact_and_a_wrong_one_is_refused_with_its_line() {
    let (repository, _) = sound::all(3).swap_remove(2);
    let (shell, _) = written(&repository, &mut ChaCha8Rng::seed_from_u64(4));
    for (text, code, words) in [
        ("levels.tools.acks = 1", 1, "quorate.toml:1"),
        ("[levels]\n'./tools/send.js' = { acks = 'ALL' }", 0, "quorate.toml:2 states"),
        ("\nlevels.tools.acks = 'most'", 254, "quorate.toml:2"),
        ("levels.tools.akcs = 'all'", 254, "acks"),
        ("levels.gone.acks = 'all'", 254, "gone does not exist"),
        ("[require]\nlevels.tools.acks = 'all'", 254, "at the top"),
    ] {
        shell.write("quorate.toml", text);
        let called = shell.quorate("explain --from .").ends(code);
        let all = format!("{} {}", called.out, called.err)
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ");
        assert!(all.contains(words), "{text}: {all}");
    }
    shell.write("quorate.toml", "levels.tools.acks = 'all'\n");
    shell.quorate("init kafka --ci github").ends(0);
    assert!(shell.quorate("explain --from .").ends(0).out.contains("quorate.toml:1 states"));
    shell.quorate("run --may-lose-writes --seed 1").ends(0);
}

#[test]
fn a_member_that_was_not_read_causes_no_error() {
    let rng = &mut ChaCha8Rng::seed_from_u64(5);
    for (repository, _) in sound::all(3) {
        for place in [0, repository.services.len() - 1] {
            let mut other = repository.clone();
            other.services[place].image = "${IMAGE}";
            let (shell, files) = written(&other, rng);
            let (code, report) = gate(&shell, &other);
            assert!(matches!(code, Some(0 | 2)), "{files}{report:#}");
        }
    }
}
