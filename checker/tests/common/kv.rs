//! Histories of gets, puts and appends, like those of the key-value labs of MIT's course on distributed systems.

use std::fmt::Write as _;

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

/// The parameters of the clients. Half of their operations are appends, and one in twenty is a put.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Lab {
    pub(crate) op_count: u32,
    pub(crate) clients: usize,
    pub(crate) keys: usize,
    /// The clients count their writes from 0 again in each of these rounds, so some values repeat.
    pub(crate) rounds: u32,
    /// Whether one in twenty gets of the second half returns what the key held two writes ago.
    pub(crate) is_stale: bool,
}

struct Open {
    f: &'static str,
    key: usize,
    value: String,
    is_applied: bool,
}

/// A history in EDN, in which every operation takes effect at one moment while it is open.
pub(crate) fn history(seed: u64, shape: Lab) -> String {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut text = String::new();
    let mut log = |client: usize, kind: &str, Open { f, key, value, .. }: &Open| {
        let is_asked = (kind, *f) == ("invoke", "get");
        let value = if is_asked { "nil".to_owned() } else { format!("\"{value}\"") };
        let _ = writeln!(
            text,
            "{{:process {client}, :type :{kind}, :f :{f}, :key \"{key}\", :value {value}}}"
        );
    };
    // The last three strings of each key, the oldest first.
    let mut store = vec![[const { String::new() }; 3]; shape.keys];
    for round in 0..shape.rounds {
        let [mut count, end] = [round, round + 1].map(|n| n * shape.op_count / shape.rounds);
        let mut written = vec![0; shape.clients];
        let mut open: Vec<Option<Open>> = written.iter().map(|_| None).collect();
        while count < end || open.iter().any(Option::is_some) {
            let client = rng.random_range(0..shape.clients);
            match &mut open[client] {
                None if count == end => {}
                None => {
                    count += 1;
                    let f = match rng.random_range(0..20) {
                        0 => "put",
                        1..=10 => "append",
                        _ => "get",
                    };
                    let value = format!("x {client} {} y", written[client]);
                    written[client] += u32::from(f != "get");
                    let key = rng.random_range(0..shape.keys);
                    log(
                        client,
                        "invoke",
                        open[client].insert(Open { f, key, value, is_applied: false }),
                    );
                }
                Some(op) if op.is_applied => {
                    log(client, "ok", op);
                    open[client] = None;
                }
                Some(op) => {
                    op.is_applied = true;
                    let strings = &mut store[op.key];
                    if op.f == "get" {
                        let is_late = shape.is_stale && count > shape.op_count / 2;
                        let is_stale = rng.random_range(0..20) == 0 && is_late;
                        op.value.clone_from(&strings[if is_stale { 0 } else { 2 }]);
                    } else {
                        let start = if op.f == "put" { "" } else { &strings[2] };
                        strings[0] = format!("{start}{}", op.value);
                        strings.rotate_left(1);
                    }
                }
            }
        }
    }
    text
}
