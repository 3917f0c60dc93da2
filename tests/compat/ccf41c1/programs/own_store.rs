//! Tests an in-memory store with two copies of each register.
//!
//! `cargo run --example own_store` tests it twice: with reads from the first copy, and, as a bug, from the nearest one.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex};

use quorate::client::{Action, Client, Request, Response};
use quorate::judge::{Judged, judge};
use quorate::nemesis::FaultAction;
use quorate::protocol::{Key, Value};
use quorate::record::Recorder;
use quorate::rng::Seed;
use quorate::run::run_in;
use quorate::workload::File;
use quorate::world::live::ExternalStore;
use quorate_checker::Budget;

const WORKLOAD: &str = r#"
cluster = { nodes = 2 }
clients = { count = 4, ops = 20_000, rate = 10_000.0 }
[[nemesis]]
fault = "partition"
interval = "100ms"
duration = "100ms"
"#;

/// Writes go to the first copy, and to the second unless the link is cut.
#[derive(Debug, Default)]
struct Store {
    copies: [BTreeMap<Key, Value>; 2],
    is_cut: bool,
    reads_nearest: bool,
}

impl Store {
    fn write(&mut self, key: Key, value: Value) {
        self.copies[0].insert(key, value);
        if !self.is_cut {
            self.copies[1].insert(key, value);
        }
    }

    fn read(&self, key: Key, nearest: usize) -> Option<Value> {
        self.copies[if self.reads_nearest { nearest } else { 0 }].get(&key).copied()
    }

    /// Cuts or heals the link. Returns whether that changed anything.
    fn breaks(&mut self, fault: &FaultAction) -> bool {
        let was_cut = self.is_cut;
        self.is_cut = matches!(fault, FaultAction::Cut(_));
        self.copies[1] = self.copies[0].clone();
        was_cut != self.is_cut
    }
}

struct OwnClient(Arc<Mutex<Store>>);

impl Client for OwnClient {
    async fn invoke(&mut self, Request { node, operation, .. }: Request) -> Response {
        let mut store = self.0.lock().expect("no thread panics");
        match operation.action {
            Action::Read => Response::Value(store.read(operation.key, node.into())),
            Action::Write(value) => {
                store.write(operation.key, value);
                Response::Written
            }
            // The store only has registers, without compare-and-set.
            _ => Response::Unavailable,
        }
    }
}

/// Runs clients and the nemesis against a new store, and judges the history.
pub(crate) fn test(reads_nearest: bool) -> anyhow::Result<Judged> {
    let workload = File::parse(Path::new("own_store.toml"), WORKLOAD)?.resolve()?;
    let store = Arc::new(Mutex::new(Store { reads_nearest, ..Store::default() }));
    let clients = (0..workload.clients.count).map(|_| OwnClient(Arc::clone(&store)));
    let breaks = |fault: &FaultAction| store.lock().expect("no thread panics").breaks(fault);
    let mut world = ExternalStore::new(clients, workload.sim.timeout, breaks)?;
    let run = run_in(&mut world, Recorder::new(None), &workload, Seed(1), &mut |_| true)?;
    Ok(judge(&workload, run, Budget::GENEROUS, || {}))
}

pub(crate) fn main() -> anyhow::Result<()> {
    for (name, reads_nearest) in [("first copy", false), ("nearest copy", true)] {
        let judged = test(reads_nearest)?;
        println!("reads from the {name}: {}", judged.headline);
        if let Some(violation) = judged.violations.first() {
            println!("\n{}\n{}", violation.explanation.title, violation.explanation.timeline);
        }
    }
    Ok(())
}
