//! The operations of a register, grouped by value: a write and the reads that returned its value.

use rustc_hash::{FxHashMap, FxHashSet};

use crate::call::OPEN;
use crate::history::Op;
use crate::linear::{Action, InternedRules, Item};
use crate::value::ValueId;

/// All operations on one value that was written once.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Cluster {
    pub(crate) value: ValueId,
    /// The write; `None` for the initial value.
    pub(crate) writer: Option<u32>,
    /// Position of the write's invocation; 0 for the initial value (events count from 1).
    pub(crate) write_call: u32,
    /// Position of the write's completion; [`OPEN`] if its outcome is unknown.
    pub(crate) write_ret: u32,
    /// The first return among these operations, and the operation.
    pub(crate) first_return: (u32, Option<u32>),
    /// The last call among these operations, and the operation.
    pub(crate) last_call: (u32, Option<u32>),
}

/// The values of a register; the initial one first.
#[derive(Debug)]
pub(crate) struct Clusters {
    pub(crate) all: Vec<Cluster>,
    /// Relevant reads and writes in the order of their calls, with the indices of their clusters.
    pub(crate) ops: Vec<(Item, u32)>,
}

/// The reason why operations cannot be grouped by value.
#[derive(Debug)]
pub(crate) enum Unclear {
    /// The source of a read is ambiguous, or the consistency models are not defined for such operations.
    Open(&'static str),
    /// This read returned a value that was never written.
    UnwrittenValue(u32),
    /// The initial value is written, as by a delete.
    InitialAgain,
}

impl Unclear {
    pub(crate) const REPEATED: &str = "a value is written twice";
}

impl Clusters {
    pub(crate) fn new(ops: &[Op], interned: InternedRules) -> Result<Self, Unclear> {
        let initial = Cluster {
            value: interned.initial,
            writer: None,
            write_call: 0,
            write_ret: 0,
            first_return: (0, None),
            last_call: (0, None),
        };
        let mut clusters = Self { all: vec![initial], ops: Vec::new() };
        let mut number: FxHashMap<ValueId, u32> = FxHashMap::from_iter([(interned.initial, 0)]);
        let read: FxHashSet<ValueId> =
            interned.items(ops).filter_map(|item| item.action.observes()).collect();
        // A write of unknown outcome that was never read can be ignored.
        let counts = |item: &Item| match item.action {
            Action::Write(value) => !item.is_optional() || read.contains(&value),
            _ => true,
        };
        let items = || interned.items(ops).filter(counts);
        for item in items() {
            match item.action {
                Action::Write(value) if value == interned.initial => {
                    return Err(Unclear::InitialAgain);
                }
                Action::Write(value) => {
                    if number.insert(value, clusters.all.len() as u32).is_some() {
                        return Err(Unclear::Open(Unclear::REPEATED));
                    }
                    clusters.all.push(Cluster::written(value, &item));
                }
                Action::Read(_) => {}
                Action::Cas(..) | Action::Differs(_) => {
                    return Err(Unclear::Open("not defined for histories with cas"));
                }
            }
        }
        for item in items() {
            let Some(value) = item.action.observes().or(item.action.leaves()) else { continue };
            match number.get(&value) {
                Some(number) => clusters.add(*number, item),
                None => return Err(Unclear::UnwrittenValue(item.op)),
            }
        }
        Ok(clusters)
    }

    fn add(&mut self, number: u32, item: Item) {
        let cluster = &mut self.all[number as usize];
        if item.ret < cluster.first_return.0 {
            cluster.first_return = (item.ret, Some(item.op));
        }
        if item.call > cluster.last_call.0 {
            cluster.last_call = (item.call, Some(item.op));
        }
        self.ops.push((item, number));
    }
}

impl Cluster {
    fn written(value: ValueId, write: &Item) -> Self {
        Self {
            value,
            writer: Some(write.op),
            write_call: write.call,
            write_ret: write.ret,
            first_return: (OPEN, None),
            last_call: (0, None),
        }
    }
}
