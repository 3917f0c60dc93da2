//! The acknowledged writes to a real store that no final read has returned yet, for other objects than registers.
//!
//! A store may only be late with them. So clients write once more after the last fault, which is called a probe. A store
//! that returns a probe has passed the earlier writes by.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use quorate_checker::{Datum, EventKind};
use quorate_harness::client::{Action, Operation, Response, Transaction};
use quorate_harness::protocol::{Key, Object, Value};
use quorate_harness::support::time::Nanos;
use quorate_workload::Workload;

/// The writes and probes of all objects.
#[derive(Debug, Clone)]
pub(super) struct Awaited {
    object: Object,
    keys: BTreeMap<Key, Elements>,
    /// Whether reads are final. An element may be lost after an earlier read has returned it.
    is_final: bool,
    /// Whether a register must end with a write that no later one has followed. An isolation level lets any write win.
    keeps_last_write: bool,
}

/// The writes to one object.
#[derive(Debug, Clone, Default)]
struct Elements {
    acknowledged: BTreeSet<Value>,
    returned: BTreeSet<Value>,
    /// The values that a register may end with, each with the time of its acknowledgement, if it has one.
    last_writes: Vec<(Value, Option<Nanos>)>,
    /// Whether a dequeue has reached a node and did not succeed. It may have taken an element, which comes again later.
    may_redeliver: bool,
    /// The largest value that was sent; for a counter, the sum of the sizes of all amounts.
    largest: Value,
    /// What `largest` was before the first probe. A result above it shows a probe.
    probed_above: Option<Value>,
    shows_probe: bool,
}

impl Elements {
    fn missing(&self, object: Object) -> Vec<Value> {
        if object != Object::RwRegister {
            return self.acknowledged.difference(&self.returned).copied().collect();
        }
        let is_kept = self.last_writes.iter().any(|(value, _)| self.returned.contains(value));
        let acknowledged = self.last_writes.iter().rev().find(|(_, ended)| ended.is_some());
        acknowledged.filter(|_| !is_kept).map(|(value, _)| *value).into_iter().collect()
    }

    fn found(&mut self, value: Value) {
        self.returned.insert(value);
        self.shows_probe |= self.probed_above.is_some_and(|most| value > most);
    }
}

impl Awaited {
    /// `None` if the store is simulated, or if no wait could change the result.
    pub(super) fn new(workload: &Workload) -> Option<Self> {
        let (clients, object) = (&workload.clients, workload.clients.registers.object);
        let waits = match object {
            Object::Queue | Object::Log => true,
            Object::Counter | Object::Set => clients.final_reads,
            Object::List | Object::RwRegister | Object::LongFork => {
                clients.final_reads && workload.durability().allows_stale_reads
            }
            _ => false,
        };
        (waits && workload.is_real()).then(|| Self {
            object,
            keys: BTreeMap::new(),
            is_final: object == Object::Queue,
            keeps_last_write: workload.durability().is_required(),
        })
    }

    /// Notes that the final reads begin.
    pub(super) fn settle(&mut self) {
        self.is_final = true;
    }

    /// Notes the completion of an operation that ran during this time.
    pub(super) fn add(
        &mut self,
        operation: Operation,
        kind: EventKind,
        response: &Response,
        time: Range<Nanos>,
    ) {
        for (key, value) in written(operation) {
            let elements = self.keys.entry(key).or_default();
            if self.object == Object::Counter {
                elements.largest = elements.largest.saturating_add(value.saturating_abs());
            } else {
                elements.largest = elements.largest.max(value);
                elements.acknowledged.extend((kind == EventKind::Ok).then_some(value));
            }
            if self.object == Object::RwRegister && kind != EventKind::Fail {
                if self.keeps_last_write && kind == EventKind::Ok {
                    elements
                        .last_writes
                        .retain(|(_, ended)| ended.is_none_or(|ended| ended >= time.start));
                }
                elements.last_writes.push((value, (kind == EventKind::Ok).then_some(time.end)));
            }
        }
        if operation.action == Action::Dequeue
            && kind != EventKind::Ok
            && *response != Response::Refused
        {
            self.keys.entry(operation.key).or_default().may_redeliver = true;
        }
        if kind == EventKind::Ok && self.is_final {
            for (key, value) in self.returned(operation, response) {
                self.keys.entry(key).or_default().found(value);
            }
        }
    }

    fn returned(&self, operation: Operation, response: &Response) -> Vec<(Key, Value)> {
        let key = operation.key;
        match response {
            Response::Value(Some(mask)) if self.object == Object::Set => (0..Value::BITS.into())
                .filter(|bit| mask >> bit & 1 == 1)
                .map(|bit| (key, bit))
                .collect(),
            Response::Value(Some(value)) | Response::ValueAt(Some(value), _) => vec![(key, *value)],
            Response::Answer(accesses) => items(accesses).iter().flat_map(read_by).collect(),
            _ => Vec::new(),
        }
    }

    /// By object, the acknowledged values that no final read has returned. Counters have no such values.
    pub(super) fn missing(&self) -> BTreeMap<Key, Vec<Value>> {
        let of_key = |(key, elements): (&Key, &Elements)| {
            let missing = elements.missing(self.object);
            (!missing.is_empty()).then_some((*key, missing))
        };
        self.keys.iter().filter_map(of_key).collect()
    }

    /// The objects with an acknowledged write from before the probes, and whether the final reads found them empty.
    pub(super) fn tested(&self) -> impl Iterator<Item = (Key, bool)> {
        let is_tested = |it: &Elements| it.probed_above != Some(0) && !it.acknowledged.is_empty();
        let tested = self.keys.iter().filter(move |(_, elements)| is_tested(elements));
        tested.map(|(key, elements)| (*key, elements.returned.is_empty()))
    }

    /// Whether probes go to the object that misses a write. Others go to new objects, since a set has a fixed capacity,
    /// and a write to a list or a register would change what it shows.
    pub(super) fn probes_in_place(&self) -> bool {
        matches!(self.object, Object::Queue | Object::Log | Object::Counter)
    }

    /// A new probe of an object.
    pub(super) fn probe(&mut self, key: Key) -> Operation {
        let elements = self.keys.entry(key).or_default();
        let before = *elements.probed_above.get_or_insert(elements.largest);
        let value = if self.object == Object::Counter {
            // Whichever other amounts have arrived, this one lifts the counter above them.
            before.saturating_mul(2).saturating_add(1)
        } else {
            elements.largest += 1;
            elements.largest
        };
        Operation { key, action: Action::write_of(self.object, value) }
    }

    /// Whether a missing element of this queue may still come, although later ones have.
    pub(super) fn may_redeliver(&self, key: Key) -> bool {
        self.keys.get(&key).is_some_and(|elements| elements.may_redeliver)
    }

    /// Whether the store has returned a probe that came after the writes to this object.
    pub(super) fn has_passed(&self, key: Key) -> bool {
        let shows_probe = |elements: &Elements| elements.shows_probe;
        match self.keys.get(&key) {
            Some(elements) if elements.probed_above.is_some() => elements.shows_probe,
            _ => !self.probes_in_place() && self.keys.values().any(shows_probe),
        }
    }
}

/// The keys and values that an operation writes.
fn written(Operation { key, action }: Operation) -> Vec<(Key, Value)> {
    match action {
        Action::Add(value)
        | Action::Insert(value)
        | Action::Enqueue(value)
        | Action::Send(value) => {
            vec![(key, value)]
        }
        Action::Transact(Transaction { first, others }) => {
            let accesses = [(key, first)].into_iter().chain(others.into_iter().flatten());
            accesses.filter_map(|(key, value)| Some((key, value?.get().into()))).collect()
        }
        _ => Vec::new(),
    }
}

fn items(datum: &Datum) -> &[Datum] {
    if let Datum::List(items) = datum { items } else { std::slice::from_ref(datum) }
}

/// The values that an access of a transaction has read, each with its key.
fn read_by(access: &Datum) -> Vec<(Key, Value)> {
    let [function, Datum::Int(key), found] = items(access) else { return Vec::new() };
    let found = items(found).iter().filter(|_| function.as_name() == Some("r"));
    let value = |datum: &Datum| if let Datum::Int(value) = datum { Some(*value) } else { None };
    found.filter_map(|datum| Some((Key::try_from(*key).ok()?, value(datum)?))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_element_of_a_queue_is_awaited_and_may_come_again_after_a_failed_dequeue() {
        let mut queue = Awaited {
            object: Object::Queue,
            keys: BTreeMap::new(),
            is_final: true,
            keeps_last_write: true,
        };
        let on = |action| Operation { key: 7, action };
        queue.add(on(Action::Dequeue), EventKind::Ok, &Response::Value(Some(1)), 0..1);
        for value in [1, 2] {
            queue.add(on(Action::Enqueue(value)), EventKind::Ok, &Response::Written, 0..1);
        }
        assert_eq!(queue.missing(), BTreeMap::from([(7, vec![2])]));

        assert_eq!(queue.probe(7), on(Action::Enqueue(3)));
        assert!(!queue.has_passed(7));
        queue.add(on(Action::Dequeue), EventKind::Ok, &Response::Value(Some(3)), 0..1);
        assert!(queue.has_passed(7) && !queue.may_redeliver(7));

        queue.add(on(Action::Dequeue), EventKind::Info, &Response::TimedOut, 0..1);
        assert!(queue.may_redeliver(7) && queue.missing().contains_key(&7));
    }
}
