//! Starts the program. `QUORATE_PROGRAM` names another build of it, such as an optimised one.

use std::process::Command;

use serde_json::Value;

/// The exit code and the JSON of a command, which runs in an empty folder. Only `further` arguments may contain spaces.
pub(crate) fn quorate(words: &str, further: &[String]) -> (i32, Value) {
    let program = std::env::var_os("QUORATE_PROGRAM")
        .map_or_else(|| Ok(env!("CARGO_BIN_EXE_quorate").into()), std::path::absolute)
        .expect("it is a path");
    let dir = tempfile::tempdir().expect("a temporary directory");
    let output = Command::new(program)
        .args(words.split_whitespace())
        .args(further)
        .arg("--json")
        .current_dir(dir.path())
        .output()
        .expect("it starts");
    let json = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|_| panic!("{words} {further:?}: {output:?}"));
    (output.status.code().expect("it ends by itself"), json)
}
