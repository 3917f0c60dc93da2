//! Compares `quorate check` with a model in Python to Porcupine with the same model in Go, as whole processes.

use std::fs;
use std::path::Path;
use std::process::Command;

use quorate_checker::write_jsonl;

use crate::kv::seconds;
use crate::large::{self, Large};
use crate::{MEGABYTES_MAX, SECONDS_MAX, TRIES};

/// The shell makes way for the model, so that its CPU time counts as that of a child.
const MODEL: &str =
    concat!("exec python3 '", env!("CARGO_MANIFEST_DIR"), "/benches/peers/register.py'");

pub(crate) fn table(dir: &Path, quorate: &Path, porcupine: &Path) {
    println!(
        "\n| 10,000 operations of 10 clients | quorate and Python | Porcupine | ratio |\n|---|---|---|---|"
    );
    let file = dir.join("own-model.jsonl");
    let (mut ours, mut theirs) = (Command::new(quorate), Command::new(porcupine));
    ours.arg("check").arg(&file).args(["--model-command", MODEL]);
    theirs.arg(&file).args([SECONDS_MAX, MEGABYTES_MAX]);
    for (name, shape) in
        [("unique values", Large::DISTINCT), ("five values and cas", Large::SMALL_DOMAIN)]
    {
        let mut text = Vec::new();
        large::make(shape, 1, |event| write_jsonl(&mut text, &event).expect("it is memory"));
        fs::write(&file, text).expect("the disk has room");
        let mut turns: Vec<(f64, f64)> =
            (0..TRIES).map(|_| (seconds(&mut ours, 0), seconds(&mut theirs, 0))).collect();
        turns.sort_by(|one, other| (one.0 / one.1).total_cmp(&(other.0 / other.1)));
        let (ours, theirs) = turns[TRIES / 2];
        println!("| {name} | {ours:.2} s | {theirs:.2} s | {:.2} |", ours / theirs);
    }
    fs::remove_file(&file).expect("it was written");
}
