//! The final phase for queues and logs: clients read everything up to the end, as only then are lost elements known.

use std::collections::{BTreeSet, VecDeque};

use quorate_checker::EventKind;
use quorate_harness::client::{Action, Operation, Response, Version};
use quorate_harness::protocol::{Key, NodeId, Object, Value};
use quorate_harness::support::time::Nanos;

use crate::runner::assignment::NodeAssignment;
use crate::runner::phase::Phase;

/// A client considers itself at the end after this many empty results in a row.
const EMPTY_TIMES: u32 = 3;
/// A client of a log goes on to the next node after this many failures in a row.
const FAILED_TIMES: u32 = 3;

/// An object that a client still has to read to its end.
#[derive(Debug, Clone, Copy)]
struct Left {
    key: Key,
    /// The next offset of a log.
    offset: Version,
    /// Number of empty results in a row.
    empty_times: u32,
}

/// What a client has to do, and the node that it uses.
#[derive(Debug, Clone)]
struct Reader {
    node: NodeId,
    /// Number of failures in a row.
    failed_times: u32,
    left: VecDeque<Left>,
    /// The distinct elements that it has got, with their objects.
    got: BTreeSet<(Key, Value)>,
}

/// Every client dequeues from every queue until it is empty, or reads every log from its start.
pub(super) struct ReadingToTheEnd {
    object: Object,
    nodes: u16,
    readers: Vec<Reader>,
    /// The objects whose end at least one client has found.
    ended: BTreeSet<Key>,
}

impl ReadingToTheEnd {
    /// Creates the phase for `clients` clients and the objects `keys`.
    pub(super) fn new(object: Object, keys: &[Key], clients: u32, nodes: u16) -> Self {
        let left: VecDeque<Left> =
            keys.iter().map(|key| Left { key: *key, offset: 0, empty_times: 0 }).collect();
        let reader = |client| Reader {
            node: NodeAssignment::home(client, nodes),
            failed_times: 0,
            left: left.clone(),
            got: BTreeSet::new(),
        };
        Self { object, nodes, readers: (0..clients).map(reader).collect(), ended: BTreeSet::new() }
    }

    /// A number that grows whenever a client gets an element for the first time.
    pub(super) fn progress(&self) -> u64 {
        self.readers.iter().map(|reader| reader.got.len() as u64).sum()
    }

    /// The objects whose end at least one client has found.
    pub(super) fn into_ended(self) -> BTreeSet<Key> {
        self.ended
    }
}

impl Phase for ReadingToTheEnd {
    fn next(&mut self, worker: u32) -> Option<(NodeId, Operation)> {
        let Reader { node, left, .. } = self.readers.get(worker as usize)?;
        let Left { key, offset, .. } = *left.front()?;
        let action =
            if self.object == Object::Log { Action::Poll(offset) } else { Action::Dequeue };
        Some((*node, Operation { key, action }))
    }

    fn learn(&mut self, worker: u32, _now: Nanos, kind: EventKind, response: Response) {
        let Reader { node, failed_times, left, got } = &mut self.readers[worker as usize];
        let Some(first) = left.front_mut() else { return };
        if kind != EventKind::Ok {
            // Some nodes never answer, such as followers of a log that only its leader serves. The client begins again
            // at the next node, since a process, which uses one node, must read the whole log.
            *failed_times += 1;
            if self.object == Object::Log && *failed_times >= FAILED_TIMES {
                *failed_times = 0;
                *node = (*node + 1) % self.nodes;
                first.offset = 0;
            }
            return;
        }
        *failed_times = 0;
        got.extend(response.found().map(|value| (first.key, value)));
        if let Response::ValueAt(_, offset) = response {
            first.offset = offset + 1;
        }
        let is_empty = response == Response::Value(None);
        first.empty_times = if is_empty { first.empty_times + 1 } else { 0 };
        if first.empty_times >= EMPTY_TIMES {
            self.ended.insert(first.key);
            left.pop_front();
        }
    }
}
