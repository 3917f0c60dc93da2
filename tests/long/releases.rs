//! The examples of each release, byte for byte, compile against today's crates and print what they did.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use serde_json::Value;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");
const STALE: &str = "histories/register/not-linearizable/stale-read.jsonl";
const VALID: &str = "histories/register/linearizable/abd-majority.jsonl";

/// The programs that need a crate of `src/compat/facades/` in place of ours, since a path has another meaning today.
const FACADES: [(&str, &str, &str); 2] =
    [("dff405d", "own_model", "quorate_checker"), ("dff405d", "own_store", "quorate")];

/// The directory with this test and the libraries that it was linked to.
fn dependencies() -> PathBuf {
    std::env::current_exe().expect("a test is a file").with_file_name("")
}

/// The files of the libraries by name. Cargo has built nearly all of them for this test.
static LIBRARIES: LazyLock<BTreeMap<String, String>> = LazyLock::new(|| {
    let dependencies = dependencies();
    let directory = dependencies.parent().and_then(Path::file_name).expect("a profile");
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["build", "--workspace", "--lib", "--message-format=json", "--profile"]);
    cargo.arg(if directory == "debug" { "dev".as_ref() } else { directory });
    cargo.arg("--target-dir").arg(dependencies.ancestors().nth(2).expect("a target directory"));
    // These describe this package to its test. Build scripts that watch them would run again.
    for (name, _) in std::env::vars() {
        let prefixes = ["CARGO_PKG_", "CARGO_MANIFEST_", "OUT_DIR", "QUORATE_COMMIT"];
        if prefixes.iter().any(|prefix| name.starts_with(prefix)) {
            cargo.env_remove(name);
        }
    }
    let library = |line: &str| {
        let message: Value = serde_json::from_str(line).expect("cargo prints JSON");
        let mut files = message["filenames"].as_array()?.iter().filter_map(Value::as_str);
        let file = files.find(|file| Path::new(file).extension() == Some("rlib".as_ref()))?;
        Some((message["target"]["name"].as_str()?.to_owned(), file.to_owned()))
    };
    printed(&mut cargo).lines().filter_map(library).collect()
});

fn printed(command: &mut Command) -> String {
    let output = command.current_dir(ROOT).output().expect("it starts");
    assert!(output.status.success(), "{command:?}\n{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("it prints text")
}

/// Compiles the example of each release that has it, as a user's program, and passes it to `test`.
fn for_each_release(example: &str, test: impl Fn(&str, &Path)) {
    let directory = tempfile::tempdir().expect("a directory");
    let mut tested = Vec::new();
    for entry in fs::read_dir(Path::new(ROOT).join("tests/compat")).expect("it is readable") {
        let entry = entry.expect("an entry");
        let release = entry.file_name().into_string().expect("a name");
        let source = entry.path().join(format!("programs/{example}.rs"));
        if !source.exists() {
            continue;
        }
        let program = directory.path().join(&release);
        let mut rustc = Command::new(std::env::var_os("RUSTC").unwrap_or("rustc".into()));
        rustc
            .arg("--edition=2024")
            .arg(&source)
            .arg("-o")
            .arg(&program)
            .arg("-L")
            .arg(dependencies());
        for name in ["anyhow", "quorate", "quorate_checker"] {
            let has_facade = FACADES.contains(&(&release, example, name));
            let library = if has_facade { format!("{name}_{release}") } else { name.to_owned() };
            rustc.arg(format!("--extern={name}={}", LIBRARIES[&library]));
        }
        printed(&mut rustc);
        test(&release, &program);
        tested.push(release);
    }
    assert!(tested.len() >= 3, "only {tested:?} have {example}");
}

#[test]
fn check_file_verifies_both_verdicts() {
    for_each_release("check_file", |release, program| {
        for (history, verdict) in [(STALE, "invalid"), (VALID, "valid")] {
            let text = printed(Command::new(program).arg(history));
            assert!(text.contains(&format!(": {verdict} by zones\n")), "{release}: {text}");
            let last = format!("{history}: {verdict}, and the verifier agrees\n");
            assert!(text.ends_with(&last), "{release}: {text}");
        }
    });
}

#[test]
fn own_model_finds_the_pop_of_the_lower_element() {
    for_each_release("own_model", |release, program| {
        let expected = "invalid, and the verifier agrees\n  push of 1\n  push of 2\n  pop of 1\n";
        assert_eq!(printed(&mut Command::new(program)), expected, "{release}");
    });
}

#[test]
fn stream_stops_at_the_violation_and_names_its_key() {
    for_each_release("stream", |release, program| {
        let stream = |history| {
            let file = File::open(Path::new(ROOT).join(history)).expect("it is readable");
            printed(Command::new(program).stdin(Stdio::from(file)))
        };
        let (stale, valid) = (stream(STALE), stream(VALID));
        assert!(stale.starts_with("invalid at event "), "{release}: {stale}");
        assert!(
            stale.contains(": Some(StreamKey {") && stale.contains("Invalid("),
            "{release}: {stale}"
        );
        assert!(valid.starts_with("valid after "), "{release}: {valid}");
    });
}

#[test]
fn own_store_passes_and_its_buggy_variant_fails() {
    for_each_release("own_store", |release, program| {
        let text = printed(&mut Command::new(program));
        let [correct, buggy] = if release == "dff405d" {
            ["valid, kept\n", "invalid, broken\n"]
        } else {
            ["✓ ", "✗ "]
        };
        assert!(
            text.starts_with(&format!("reads from the first copy: {correct}")),
            "{release}: {text}"
        );
        assert!(
            text.contains(&format!("\nreads from the nearest copy: {buggy}")),
            "{release}: {text}"
        );
        assert!(text.contains(" on key "), "{release}: no violation is shown: {text}");
    });
}

#[test]
fn every_program_of_a_release_has_its_test() {
    let tests = include_str!("releases.rs");
    for release in fs::read_dir(Path::new(ROOT).join("tests/compat")).expect("it is readable") {
        let programs = fs::read_dir(release.expect("an entry").path().join("programs"));
        for program in programs.into_iter().flatten() {
            let path = program.expect("an entry").path();
            let name = path.file_stem().expect("a name").display();
            assert!(tests.contains(&format!("for_each_release(\"{name}\"")), "{}", path.display());
        }
    }
}
