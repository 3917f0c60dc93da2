//! What is left of a saved finding is never a test that passes.

use std::fs;

use super::{BUGGY, CORRECT, Damage, Files, SMALL, Shell, finding_of};

/// A finding in the folder `tests` of a user, and its path.
fn finding() -> (Files, String) {
    let shell = Shell::new();
    shell.write("w.toml", BUGGY);
    shell.quorate(&format!("torture w.toml {SMALL} --runs 1 --store night")).ends(1);
    let saved = fs::read(shell.path(&format!("night/findings/{}.toml", finding_of("w"))));
    let path = format!("tests/{}.toml", finding_of("w"));
    (Files([(path.clone(), saved.expect("it is saved"))].into()), path)
}

#[test]
fn every_beginning_of_a_finding_is_an_inconclusive_test() {
    let (files, path) = finding();
    let text = std::str::from_utf8(&files.0[&path]).expect("it is text");
    // Each gets a name that says nothing, and all run at once.
    let beginnings = (0..text.len() - 1).filter_map(|end| text.get(..end));
    let files =
        Files(beginnings.map(|it| (format!("tests/{}.toml", it.len()), it.into())).collect());
    let result = files.shell().quorate("regress tests --json").ends(2).document();
    let tests = result["regressions"].as_array().expect("a list");
    assert_eq!(tests.len(), files.0.len());
    for test in tests {
        assert!(test["headline"]["mark"] == "inconclusive" && test["runs"] == 0, "{test}");
    }
}

#[test]
fn a_finding_of_an_earlier_release_that_lost_its_table_does_not_run() {
    let (files, path) = finding();
    let text = std::str::from_utf8(&files.0[&path]).expect("it is text");
    let earlier: Vec<&str> = text.lines().filter(|line| !line.starts_with('#')).collect();
    let shell = files.shell();
    shell.write(&path, earlier.join("\n"));
    shell.quorate("regress tests").ends(1);
    for lines in 0..=earlier.iter().position(|line| *line == "[finding]").expect("it has the table")
    {
        shell.write(&path, earlier[..lines].join("\n"));
        assert!(shell.quorate("regress tests").ends(2).advises_on(&path), "{lines} lines");
        shell.quorate(&format!("regress {path}")).ends(254);
    }
}

#[test]
fn a_damaged_finding_keeps_no_other_from_running_and_no_night_passes_with_it() {
    let (mut files, path) = finding();
    files.0.insert("w.toml".to_owned(), CORRECT.into());
    let night = format!("torture w.toml {SMALL} --runs 1 --regressions tests --junit j.xml");
    files.with(&path, Damage::AppleDouble, 1).shell().quorate(&night).ends(0);
    for damage in [Damage::Emptied, Damage::Truncated, Damage::LinesLost, Damage::Nuls] {
        let shell = files.with(&path, damage, 1).shell();
        assert!(shell.quorate(&night).ends(2).advises_on(&path), "{damage:?}");
        let junit = fs::read_to_string(shell.path("j.xml")).expect("it is written");
        assert!(junit.contains(&path) && roxmltree::Document::parse(&junit).is_ok(), "{junit}");
        shell.quorate("regress tests --against w.toml").ends(2);
        shell.write("tests/copy.toml", &files.0[&path]);
        shell.quorate("regress tests").ends(1);
    }
}

#[test]
fn a_test_says_so_if_its_script_does_not_fit_the_cluster_any_more() {
    let (files, path) = finding();
    let shell = files.shell();
    shell.write("w.toml", CORRECT);
    let fitting = shell.quorate("regress tests --against w.toml --json").ends(0);
    assert!(fitting.err.is_empty() && !fitting.out.contains("saved run"), "{fitting:#?}");
    shell.write("w.toml", "[cluster]\nnodes = [\"a\", \"b\", \"c\"]");
    let called = shell.quorate("regress tests --against w.toml --json").ends(0);
    assert!(called.err.contains(&format!("the saved run of {path} does not fit")), "{called:#?}");
    let text = called.document()["regressions"][0]["headline"]["text"].to_string();
    assert!(text.contains("without its saved run"), "{text}");
}
