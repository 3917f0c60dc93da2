//! Conflict-free replicated data types (Shapiro, Preguiça, Baquero and Zawirski, SSS 2011): counters, grow-only sets
//! and last-writer-wins registers.
//!
//! The state of a replica is a join-semilattice: the order and number of merges do not matter, so replicas that have
//! received the same updates are equal. An update is stored at W replicas in one phase; a read merges the states of R
//! replicas. Updates are never ordered, so no consensus is needed.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::lww;
use super::prelude::*;
use super::single_writer::RESETS_COUNTER;
use super::versioned::LAST_ANSWER_WINS;

/// The source of a contribution: one incarnation of a node, since its last contribution before a crash may not be on
/// its disk.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize,
)]
struct Origin {
    node: NodeId,
    incarnation: u32,
}

/// The total increments and decrements of a counter by one origin. Both only grow.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
struct Contribution {
    added: Value,
    taken: Value,
}

impl Contribution {
    fn add(&mut self, amount: Value) {
        self.added += amount.max(0);
        self.taken -= amount.min(0);
    }

    fn join(&mut self, other: Self) {
        self.added = self.added.max(other.added);
        self.taken = self.taken.max(other.taken);
    }
}

/// The state of an object. Only the part for the kind of object in use is not empty.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub(super) struct Joined {
    counter: BTreeMap<Origin, Contribution>,
    /// A bit for each element of a set.
    elements: u64,
    register: Stored,
}

impl RegisterState for Joined {
    const ONLY_GROWS: bool = true;

    fn merge(&mut self, other: &Self) -> Self {
        for (origin, contribution) in &other.counter {
            self.counter.entry(*origin).or_default().join(*contribution);
        }
        self.elements |= other.elements;
        self.register.merge(&other.register);
        other.clone()
    }

    fn covers(&self, other: &Self) -> bool {
        let mut both = self.clone();
        both.merge(other);
        both == *self
    }

    fn value(&self) -> Option<Value> {
        if !self.counter.is_empty() {
            let contributions = self.counter.values();
            return Some(contributions.map(|one| one.added - one.taken).sum());
        }
        if self.elements != 0 {
            return Some(self.elements as Value);
        }
        self.register.value
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Crdt {
    origin: Origin,
    /// The contribution of this node to each counter since it started.
    contributed: BTreeMap<Key, Contribution>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Goal {
    Read,
    /// Store an update.
    Stored,
    /// Add this amount to this counter.
    Added(Key, Value),
}

impl Crdt {
    fn contribution(&self, key: Key) -> Joined {
        let contribution = self.contributed.get(&key).copied().unwrap_or_default();
        Joined { counter: BTreeMap::from([(self.origin, contribution)]), ..Joined::default() }
    }

    fn add(&mut self, key: Key, amount: Value) -> Phase<Joined> {
        self.contributed.entry(key).or_default().add(amount);
        Phase::Store(self.contribution(key))
    }
}

impl Phased for Crdt {
    type State = Joined;
    type Goal = Goal;

    fn start(node_context: &NodeContext) -> Self {
        let counts_anew = node_context.config.is(RESETS_COUNTER);
        let incarnation = if counts_anew { 0 } else { node_context.incarnation };
        Self { origin: Origin { node: node_context.id, incarnation }, contributed: BTreeMap::new() }
    }

    fn read(&mut self) -> (Goal, Phase<Joined>) {
        (Goal::Read, Phase::Query)
    }

    fn write(&mut self, now: Nanos, writer: u32, value: Value) -> (Goal, Phase<Joined>) {
        let register = Stored::new(now, writer, value);
        (Goal::Stored, Phase::Store(Joined { register, ..Joined::default() }))
    }

    fn change(&mut self, key: Key, request: Request) -> Option<(Goal, Phase<Joined>)> {
        match request {
            Request::Add(amount) => Some((Goal::Added(key, amount), self.add(key, amount))),
            Request::Insert(element) => {
                let elements = 1_u64 << element.clamp(0, 63);
                Some((Goal::Stored, Phase::Store(Joined { elements, ..Joined::default() })))
            }
            _ => None,
        }
    }

    fn go_on(
        &mut self,
        config: &Configuration,
        goal: &mut Goal,
        gathered: &Gathered<Joined>,
    ) -> Next<Joined> {
        match *goal {
            Goal::Read if gathered.is_enough(config) => {
                let found = match gathered.found.last() {
                    Some((_, last)) if config.is(LAST_ANSWER_WINS) => last,
                    _ => &gathered.merged,
                };
                let reply = ClientReply::Value(found.value());
                if config.read_repair {
                    Next::ReplyAndRepair(reply, found.clone())
                } else {
                    Next::Reply(reply)
                }
            }
            Goal::Added(key, amount)
                if config.is(ADDS_TWICE) && !gathered.nodes.contains(self.origin.node) =>
            {
                *goal = Goal::Stored;
                Next::Phase(self.add(key, amount))
            }
            Goal::Stored | Goal::Added(..) if gathered.is_enough(config) => {
                Next::Reply(ClientReply::Written)
            }
            _ => Next::Wait,
        }
    }
}

mutants! { MUTANTS:
    ADDS_TWICE = "adds-twice", Step, "A coordinator applies an add twice if another node answers first.";
}

pub(super) type StateMachine = Phases<Crdt>;

pub(super) const FACTS: ProtocolInfo = ProtocolInfo {
    objects: &[Object::Register, Object::Counter, Object::Set],
    shared: &[Setting::READ_REPAIR, Setting::ANTI_ENTROPY, Setting::CONTACT],
    mutants: &[
        mutant::DURABILITY,
        mutant::REPLICAS,
        mutant::MERGES,
        &[LAST_ANSWER_WINS, RESETS_COUNTER],
        MUTANTS,
    ],
    orders_writes: |_, _| true,
    ..ProtocolInfo::register(promise)
};

const SOURCE: &str =
    "Shapiro, Preguiça, Baquero and Zawirski, \"Conflict-free replicated data types\", 2011";

fn promise(config: &Configuration, hazards: Hazards) -> Promise {
    if !matches!(hazards.object, Object::Counter | Object::Set) {
        return of_registers(config, hazards);
    }
    let (repairs, meets) = (config.anti_entropy, reads_meet_writes(config));
    let repaired = if repairs {
        "anti-entropy repairs replicas"
    } else {
        "a replica that misses an update never receives it"
    };
    let condition = match (repairs, meets) {
        (true, true) => Condition::ConvergentWeaklyRegular,
        (true, false) => Condition::StrongEventual,
        (false, true) => Condition::WeaklyRegular,
        (false, false) => Condition::WrittenValues,
    };
    let reason = match (repairs, meets) {
        (_, true) => {
            "The state of replicas only grows, so a read includes every update that completed \
             before it. Concurrent updates have no order: each of two reads may include one that \
             the other lacks."
        }
        (true, false) => {
            "Replicas that have received the same updates are equal, regardless of the order, and \
             eventually every replica receives every update. Until then a read may miss even its \
             own client's updates."
        }
        (false, false) => {
            "No replica receives an update that it missed, and a read need not contact a replica \
             that has it."
        }
    };
    let remedy = match (repairs, meets) {
        (true, true) => String::new(),
        (true, false) => missed_reads(config).remedy,
        (false, _) => "anti_entropy = true".to_owned(),
    };
    Promise::by_quorums(config, &[Pair::ReadWrite], &format!(", and {repaired}"))
        .explained(reason, SOURCE)
        .only(condition, remedy)
}

/// Last-writer-wins registers are CRDTs, too. Their guarantee depends on clocks.
fn of_registers(config: &Configuration, hazards: Hazards) -> Promise {
    let promise = lww::promise(config, hazards);
    let condition = match promise.condition {
        Condition::Eventual if config.anti_entropy => Condition::StrongEventual,
        condition => condition,
    };
    let remedy = match condition {
        Condition::Linearizable => String::new(),
        _ => "protocol = \"abd\"".to_owned(),
    };
    Promise { condition, remedy, ..promise }
}

#[cfg(test)]
mod tests {
    use rand::RngExt as _;

    use super::*;
    use crate::support::rng::{Rng, Seed};

    fn any(rng: &mut Rng) -> Joined {
        let mut joined = Joined { elements: rng.random_range(0..16), ..Joined::default() };
        for _ in 0..rng.random_range(0..3) {
            let origin =
                Origin { node: rng.random_range(0..2), incarnation: rng.random_range(0..2) };
            let amount = || Contribution { added: 1, taken: 2 };
            let Contribution { added, taken } = joined.counter.entry(origin).or_insert_with(amount);
            (*added, *taken) = (rng.random_range(0..3), rng.random_range(0..3));
        }
        if rng.random() {
            joined.register = Stored::new(rng.random_range(1..3), 0, rng.random_range(1..3));
        }
        joined
    }

    fn join(one: &Joined, other: &Joined) -> Joined {
        let mut joined = one.clone();
        joined.merge(other);
        joined
    }

    #[test]
    fn it_is_a_semilattice() {
        let mut rng = Seed(1).fork("semilattice");
        for _ in 0..10_000 {
            let (a, b, c) = (any(&mut rng), any(&mut rng), any(&mut rng));
            assert_eq!(join(&a, &a), a);
            assert_eq!(join(&a, &b), join(&b, &a));
            assert_eq!(join(&join(&a, &b), &c), join(&a, &join(&b, &c)));
            assert!(join(&a, &b).covers(&a));
            assert_eq!(a.covers(&b) && b.covers(&a), a == b);
        }
    }
}
