//! Every command answers about the same cluster. The questions are drawn from the program's own tables.

mod commands;
mod plain;
mod runbooks;
mod uses;

use std::env;

use rand::SeedableRng as _;
use rand::rngs::ChaCha8Rng;
use serde_json::Value;

use crate::shell::{Shell, read_json};

/// A generator for each question. `QUORATE_QUESTIONS` multiplies their number.
fn draws(count: u64) -> impl Iterator<Item = ChaCha8Rng> {
    let number = |name| env::var(name).map_or(1, |text| text.parse::<u64>().expect("a number"));
    let first = number("QUORATE_SWEEP_SEED") << 32;
    (first..first + count * number("QUORATE_QUESTIONS")).map(ChaCha8Rng::seed_from_u64)
}

/// The exit code and the JSON of a command.
fn ask(shell: &Shell, arguments: &str) -> (i32, Value) {
    let called = shell.quorate(&format!("{arguments} --json"));
    (called.code.expect("no signal has ended it"), read_json(called.out.as_bytes()))
}

fn summary((code, json): &(i32, Value)) -> String {
    format!(
        "{code} {} {} {}",
        json["promise"]["condition"], json["headline"]["text"], json["error"]
    )
}
