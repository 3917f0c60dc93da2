//! Vector clocks, as in Dynamo (DeCandia et al., SOSP 2007) and Riak: concurrent values do not replace each other, but
//! are kept as siblings.
//!
//! A write replaces the siblings that its coordinator has read first. A read returns the last sibling, like
//! applications that expect a single value. The others are not lost, so the judge asks the replicas for them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::prelude::*;

/// For each source of writes, the number of the latest one that is known.
type Clock = BTreeMap<u64, u32>;

/// The name of a write. It replaces all writes of its source with a lower number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) struct Dot {
    source: u64,
    number: u32,
}

impl Dot {
    /// The requests of a client that share the upper half of their id are numbered in order by the lower half.
    fn of_request(writer: u32, RequestId(id): RequestId) -> Self {
        Self { source: u64::from(writer) << 32 | id >> 32, number: id as u32 }
    }
}

/// A value and the write that it comes from.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Sibling {
    /// One more than the writes of its writer that the write has found.
    count: u32,
    writer: u32,
    value: Value,
    dot: Dot,
}

/// The content of a register: concurrent values, and all known writes (a dotted version vector set: Preguiça et al.,
/// 2012).
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub(super) struct Siblings {
    known: Clock,
    /// The highest count of each writer. Counts only decide which sibling is the last.
    counts: Clock,
    values: Vec<Sibling>,
}

fn advance(clock: &mut Clock, source: u64, number: u32) {
    let known = clock.entry(source).or_default();
    *known = (*known).max(number);
}

impl Siblings {
    fn knows(&self, Sibling { dot, .. }: &Sibling) -> bool {
        self.known.get(&dot.source).is_some_and(|number| *number >= dot.number)
    }

    /// A new write, which replaces all values of `replaced`. Without a `dot`, its count names it.
    fn write(replaced: &Self, writer: u32, value: Value, dot: Option<Dot>) -> Self {
        let count = replaced.counts.get(&writer.into()).copied().unwrap_or(0) + 1;
        let dot = dot.unwrap_or(Dot { source: writer.into(), number: count });
        let (mut known, mut counts) = (replaced.known.clone(), replaced.counts.clone());
        advance(&mut known, dot.source, dot.number);
        advance(&mut counts, writer.into(), count);
        Self { known, counts, values: vec![Sibling { count, writer, value, dot }] }
    }

    /// The value for applications that expect only one.
    fn last(&self) -> Option<Value> {
        self.values.iter().max().map(|sibling| sibling.value)
    }
}

impl RegisterState for Siblings {
    fn merge(&mut self, other: &Self) -> Self {
        // A value that one side knows but no longer has was replaced.
        let mine = self.values.iter().filter(|s| other.values.contains(s) || !other.knows(s));
        let theirs = other.values.iter().filter(|s| !self.knows(s));
        let mut values: Vec<Sibling> = mine.chain(theirs).cloned().collect();
        values.sort_unstable();
        self.values = values;
        for (source, number) in &other.known {
            advance(&mut self.known, *source, *number);
        }
        for (writer, count) in &other.counts {
            advance(&mut self.counts, *writer, *count);
        }
        other.clone()
    }

    fn covers(&self, other: &Self) -> bool {
        other.known.iter().all(|(source, number)| self.known.get(source) >= Some(number))
    }

    fn siblings(&self) -> Vec<Value> {
        self.values.iter().map(|sibling| sibling.value).collect()
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct DynamoSiblings;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Goal {
    Read,
    /// Find the values to replace.
    Write {
        writer: u32,
        value: Value,
        dot: Option<Dot>,
    },
    Stored,
}

impl Phased for DynamoSiblings {
    type State = Siblings;
    type Goal = Goal;

    fn start(_: &NodeContext) -> Self {
        Self
    }

    fn read(&mut self) -> (Goal, Phase<Siblings>) {
        (Goal::Read, Phase::Query)
    }

    fn write(&mut self, _: Nanos, writer: u32, value: Value) -> (Goal, Phase<Siblings>) {
        (Goal::Write { writer, value, dot: None }, Phase::Query)
    }

    /// A write that misses the previous one of its writer gets the same count. If counts named both, each would seem
    /// to have replaced the other, and replicas would drop both.
    fn identify(config: &Configuration, goal: &mut Goal, id: RequestId) {
        if let Goal::Write { writer, dot, .. } = goal
            && !reads_meet_writes(config)
        {
            *dot = Some(Dot::of_request(*writer, id));
        }
    }

    fn go_on(
        &mut self,
        config: &Configuration,
        goal: &mut Goal,
        gathered: &Gathered<Siblings>,
    ) -> Next<Siblings> {
        match *goal {
            Goal::Read if config.is_read_quorum(gathered.nodes) => {
                let reply = ClientReply::Value(gathered.merged.last());
                if config.read_repair {
                    Next::ReplyAndRepair(reply, gathered.merged.clone())
                } else {
                    Next::Reply(reply)
                }
            }
            Goal::Write { writer, value, dot } if config.is_read_quorum(gathered.nodes) => {
                *goal = Goal::Stored;
                Next::Phase(Phase::Store(Siblings::write(&gathered.merged, writer, value, dot)))
            }
            Goal::Stored if config.is_write_quorum(gathered.nodes) => {
                Next::Reply(ClientReply::Written)
            }
            _ => Next::Wait,
        }
    }
}

pub(super) type StateMachine = Phases<DynamoSiblings>;

pub(super) const FACTS: ProtocolInfo = ProtocolInfo {
    shared: &[Setting::READ_REPAIR, Setting::ANTI_ENTROPY],
    // A write reads first.
    survived: |config| {
        let Survived { reads, writes } = quorums_survive(config)?;
        Some(Survived { reads, writes: writes.min(reads) })
    },
    weaknesses: |config| Weaknesses { no_write_back: true, ..usual_weaknesses(config) },
    orders_writes: |_, _| true,
    ..ProtocolInfo::register(promise)
};

fn promise(config: &Configuration, hazards: Hazards) -> Promise {
    if !reads_meet_writes(config) {
        return missed_reads(config);
    }
    let rest = ", and concurrent values are kept as siblings";
    Promise::by_quorums(config, &[Pair::ReadWrite], rest)
        .explained(
            "A read finds every completed write that was not replaced, and no acknowledged write \
             is lost. Of several siblings it returns one, and the next read may return another.",
            "DeCandia et al., \"Dynamo\", 2007",
        )
        .only(Condition::WeaklyRegular, count_versions(config, hazards))
}
