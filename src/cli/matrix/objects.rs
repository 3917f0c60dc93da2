//! The other objects than registers, on a store that is prompt, late, or loses writes.

use std::collections::{BTreeMap, VecDeque};
use std::fs;

use quorate_checker::Datum;
use quorate_harness::client::{Action, Operation, Response, Transaction, Version};
use quorate_harness::nemesis::FaultAction;
use quorate_harness::protocol::{Key, NodeId, Object, Value};
use quorate_harness::support::time::{MILLISECOND, Nanos, SECOND};
use quorate_harness::world::{Completion, Traffic, World};
use rayon::prelude::*;

use super::child::{Ending, obey_parent, quorate};

const TEST: &str = "cli::matrix::objects::a_write_is_lost_only_if_the_store_returns_a_later_one";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Design {
    /// Each write appears so long after it was acknowledged.
    Lags(Nanos),
    /// The same, but only for the first client, whose node serves others as well.
    LagsForOne(Nanos),
    /// All data is deleted when the clients first pause.
    Vanishes,
    /// The same, but the first writes stay.
    Reverts,
}

const DESIGNS: [Design; 6] = [
    Design::Lags(0),
    Design::Lags(10 * SECOND),
    Design::Lags(TOO_LONG),
    Design::LagsForOne(TOO_LONG),
    Design::Vanishes,
    Design::Reverts,
];
/// Longer than clients wait.
const TOO_LONG: Nanos = 3600 * SECOND;
/// Writes before this time appear at once, so that every run has reads that return something.
const EARLY: Nanos = 500 * MILLISECOND;

/// Maelstrom's workloads, each with a promise that allows stale reads.
const WORKLOADS: [(&str, &str); 5] = [
    ("g-set", "eventual"),
    ("pn-counter", "eventual"),
    ("kafka", "durable"),
    ("txn-list-append", "read-committed"),
    ("txn-rw-register", "read-committed"),
];

impl Design {
    /// The right exit codes with `expect = "durable"`.
    fn results(self, ending: Ending) -> &'static [i32] {
        match (self, ending) {
            // The few final reads of a counter may be over before the signal is seen.
            (Self::Lags(0), Ending::CtrlC) => &[0, 2],
            (Self::Lags(TOO_LONG), _) | (_, Ending::CtrlC | Ending::TimeLimit) => &[2],
            (Self::Lags(_), Ending::Normal) => &[0],
            // Only sets and counters promise that all clients see the same.
            (Self::LagsForOne(_), Ending::Normal) => &[0, 2],
            (Self::Vanishes | Self::Reverts, Ending::Normal) => &[1],
        }
    }
}

/// One copy of all objects, each of which is the sequence of its writes.
pub(super) struct Journal {
    design: Design,
    object: Object,
    now: Nanos,
    last_invoked_at: Option<Nanos>,
    has_paused: bool,
    /// The time up to which writes have appeared for the client that is being served.
    horizon: Nanos,
    /// By key, the values with the times at which they appear. Deleted ones never do.
    writes: BTreeMap<Key, Vec<(Nanos, Value)>>,
    completions: VecDeque<(Nanos, Completion)>,
    /// Ends the run when the final reads have begun.
    stop: Option<fn()>,
}

impl Journal {
    pub(super) fn new(design: usize, object: Object, stop: Option<fn()>) -> Self {
        Self {
            design: DESIGNS[design],
            object,
            now: 0,
            last_invoked_at: None,
            has_paused: false,
            horizon: 0,
            writes: BTreeMap::new(),
            completions: VecDeque::new(),
            stop,
        }
    }

    fn write(&mut self, key: Key, value: Value) -> Version {
        let lag = match self.design {
            Design::Lags(lag) | Design::LagsForOne(lag) if self.now >= EARLY => lag,
            _ => 0,
        };
        let writes = self.writes.entry(key).or_default();
        writes.push((self.now + lag, value));
        writes.len() as Version - 1
    }

    /// The values that have appeared, with their offsets.
    fn shown(&self, key: Key) -> impl Iterator<Item = (Version, Value)> {
        let writes = (0..).zip(self.writes.get(&key).into_iter().flatten());
        writes
            .filter(|(_, (at, _))| *at <= self.horizon)
            .map(|(offset, (_, value))| (offset, *value))
    }

    fn transact(&mut self, key: Key, Transaction { first, others }: Transaction) -> Datum {
        let (is_list, mut own) = (self.object == Object::List, Vec::new());
        let mut accesses = Vec::new();
        for (key, value) in [(key, first)].into_iter().chain(others.into_iter().flatten()) {
            let (function, value) = if let Some(value) = value.map(|value| Value::from(value.get()))
            {
                own.push((key, value));
                (if is_list { "append" } else { "w" }, Datum::Int(value))
            } else {
                // A transaction that appends to a list and then reads it sees all appends before its own.
                let is_own = own.iter().any(|(other, _)| *other == key);
                let all = self.writes.get(&key).into_iter().flatten();
                let before =
                    all.filter(|(at, _)| *at <= self.horizon || is_own && *at < Nanos::MAX);
                let values = before.map(|(_, value)| *value);
                let values = values.chain(own.iter().filter(|it| it.0 == key).map(|it| it.1));
                let mut values: Vec<Datum> = values.map(Datum::Int).collect();
                (
                    "r",
                    if is_list { Datum::List(values) } else { values.pop().unwrap_or(Datum::Nil) },
                )
            };
            accesses.push(Datum::List(vec![Datum::text(function), Datum::Int(key.into()), value]));
        }
        for (key, value) in own {
            self.write(key, value);
        }
        Datum::List(accesses)
    }

    /// Notices the pause before the final reads.
    fn note_pause(&mut self) {
        let is_pause =
            self.last_invoked_at.replace(self.now).is_some_and(|at| self.now - at >= SECOND);
        if !is_pause || std::mem::replace(&mut self.has_paused, true) {
            return;
        }
        for (at, _) in self.writes.values_mut().flatten() {
            if self.design == Design::Vanishes || self.design == Design::Reverts && *at >= EARLY {
                *at = Nanos::MAX;
            }
        }
        if let Some(stop) = self.stop {
            stop();
        }
    }
}

impl World for Journal {
    fn now(&self) -> Nanos {
        self.now
    }

    fn invoke(&mut self, process: u32, _: NodeId, Operation { key, action }: Operation) {
        self.note_pause();
        self.horizon = match self.design {
            Design::LagsForOne(lag) if process > 0 => self.now + lag,
            _ => self.now,
        };
        let response = match action {
            Action::Send(value) => Response::WrittenAt(self.write(key, value)),
            Action::Add(value) | Action::Insert(value) => {
                self.write(key, value);
                Response::Written
            }
            Action::Poll(from) => (self.shown(key).find(|(offset, _)| *offset >= from))
                .map_or(Response::Value(None), |(offset, value)| {
                    Response::ValueAt(Some(value), offset)
                }),
            Action::Transact(transaction) => {
                Response::Answer(Box::new(self.transact(key, transaction)))
            }
            _ => {
                let is_set = self.object == Object::Set;
                let parts =
                    self.shown(key).map(|(_, value)| if is_set { 1 << value } else { value });
                Response::Value(Some(parts.sum()))
            }
        };
        self.completions.push_back((self.now + 20 * MILLISECOND, Completion { process, response }));
    }

    fn apply(&mut self, _: &FaultAction) -> bool {
        true
    }

    fn next(&mut self, until: Nanos) -> Option<(Nanos, Completion)> {
        let is_due = self.completions.front().is_some_and(|(at, _)| *at <= until);
        let next = if is_due { self.completions.pop_front() } else { None };
        self.now = self.now.max(next.as_ref().map_or(until, |(at, _)| *at));
        next.map(|(_, completion)| (self.now, completion))
    }

    /// The runner treats it like a cluster in real time.
    fn poll_interval(&self) -> Option<Nanos> {
        Some(SECOND)
    }

    fn traffic(&self) -> Traffic {
        Traffic { messages: 1, ..Traffic::default() }
    }
}

/// The wrong results for one store with one workload.
fn wrong_results(store: usize, (workload, promise): (&str, &str)) -> Vec<String> {
    let (dir, design) = (tempfile::tempdir().unwrap(), DESIGNS[store]);
    let text = format!(
        "about = \"{store}\"\nexpect = \"durable\"\n[maelstrom]\nstart = \"store\"\nworkload = \"{workload}\"\n\
         promise = \"{promise}\"\n[cluster]\nnodes = 3\n[clients]\ncount = 6\nops = 300\ntimeout = \"1s\"\n"
    );
    fs::write(dir.path().join("w.toml"), &text).unwrap();
    let mut wrong = Vec::new();
    let mut judge = |ending: Ending, command: &str, right: &[i32]| {
        let (code, output) = quorate(TEST, dir.path(), ending, command);
        let claims = ["lost-write", "lost write", " is lost", "writes were lost", " lost, "];
        let said = output.replace(" 0 lost, ", "").replace("No lost, ", "");
        let is_accused = claims.iter().any(|claim| said.contains(claim));
        let is_proven =
            matches!(design, Design::Vanishes | Design::Reverts) && !command.contains("CtrlC");
        if !right.contains(&code) || is_accused && !is_proven {
            wrong.push(format!(
                "{design:?}, {workload}, {ending:?}: `{command}` exits with {code}: {output}"
            ));
        }
    };
    for ending in [Ending::Normal, Ending::CtrlC] {
        let right = design.results(ending);
        judge(ending, &format!("run w.toml --seed 1 --store {ending:?}"), right);
        let campaign =
            format!("torture w.toml --runs 1 --seed 1 --shrink-runs 0 --store t-{ending:?}");
        judge(ending, &campaign, right);
        // `check` asks for more than the promise, so only its words can be wrong.
        let run =
            fs::read_dir(dir.path().join(format!("{ending:?}"))).into_iter().flatten().flatten();
        for run in run {
            judge(Ending::Normal, &format!("check {}", run.path().display()), &[0, 1, 2]);
        }
    }
    // A saved loss must fail against a workload that does not ask for durability, too.
    if design == Design::Reverts {
        fs::write(
            dir.path().join("w.toml"),
            text.replace("expect = \"durable\"", "expect = \"promise\""),
        )
        .unwrap();
        judge(Ending::Normal, "regress t-Normal/findings --against w.toml", &[1]);
    }
    wrong
}

#[test]
fn a_write_is_lost_only_if_the_store_returns_a_later_one() {
    obey_parent();
    let pairs: Vec<_> =
        (0..DESIGNS.len()).flat_map(|store| WORKLOADS.map(|it| (store, it))).collect();
    let wrong = pairs.into_par_iter().flat_map(|(store, workload)| wrong_results(store, workload));
    let wrong: Vec<String> = wrong.collect();
    assert!(wrong.is_empty(), "{} wrong results:\n{}", wrong.len(), wrong.join("\n"));
}
