//! Histories of a string store in which each key may have lost an append. They differ in how hard the loss is to prove.
//!
//! Several clients append to one string concurrently, and a later read misses one part. To refute such a history, a
//! search has to try every order of the appends: six for three appends, nearly five hundred million for twelve. Only
//! a search can refute it, since the string begins with `aaa`, which earlier appends can make in several ways.

use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};

/// Number of concurrent appends that exceeds any budget.
pub(crate) const HARD: usize = 14;
/// Number of concurrent appends that is decided quickly.
pub(crate) const EASY: usize = 3;

/// The history as JSON lines. `keys` has, for each key, the number of concurrent appends, and whether the final read
/// misses one of them. Without a loss, the read returns the appends in the order in which they returned.
pub(crate) fn history(seed: u64, keys: &[(usize, bool)]) -> String {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut out = String::new();
    let mut line = |process: usize, kind: &str, f: &str, key: usize, value: &str| {
        out += &format!(
            "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"key\":\"{key}\",\"value\":{value}}}\n"
        );
    };
    for (key, (clients, is_lost)) in keys.iter().enumerate() {
        for (kind, value) in [("invoke", "a"), ("ok", "a"), ("invoke", "aa"), ("ok", "aa")] {
            line(0, kind, "append", key, &format!("\"{value}\""));
        }
        let mut order: Vec<usize> = (0..*clients).collect();
        let part = |client: &usize| format!("({client})");
        order.shuffle(&mut rng);
        for client in &order {
            line(*client, "invoke", "append", key, &format!("\"{}\"", part(client)));
        }
        order.shuffle(&mut rng);
        for client in &order {
            line(*client, "ok", "append", key, &format!("\"{}\"", part(client)));
        }
        if *is_lost {
            order.remove(rng.random_range(0..*clients));
        }
        let found: String = order.iter().map(part).collect();
        line(0, "invoke", "get", key, "null");
        line(0, "ok", "get", key, &format!("\"aaa{found}\""));
    }
    out
}
