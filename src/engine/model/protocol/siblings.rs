//! Vector clocks, as in Dynamo (DeCandia et al., SOSP 2007) and Riak: concurrent values do not replace each other, but
//! are kept as siblings.
//!
//! A write replaces the siblings that its coordinator has read first. A read returns the last sibling, like
//! applications that expect a single value.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::prelude::*;

/// The number of known writes of each writer.
type Clock = BTreeMap<u32, u64>;

/// A value and the write that it comes from.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Sibling {
    /// The number of the write among those of its writer.
    count: u64,
    writer: u32,
    value: Value,
}

/// The content of a register: concurrent values, and all known writes (a dotted version vector set: Preguiça et al.,
/// 2012).
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub(super) struct Siblings {
    known: Clock,
    values: Vec<Sibling>,
}

impl Siblings {
    fn knows(&self, sibling: &Sibling) -> bool {
        self.known.get(&sibling.writer).is_some_and(|count| *count >= sibling.count)
    }

    /// A new write, which replaces all values of `replaced`.
    fn write(replaced: &Self, writer: u32, value: Value) -> Self {
        let count = replaced.known.get(&writer).copied().unwrap_or(0) + 1;
        let mut known = replaced.known.clone();
        known.insert(writer, count);
        Self { known, values: vec![Sibling { count, writer, value }] }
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
        for (writer, count) in &other.known {
            let known = self.known.entry(*writer).or_default();
            *known = (*known).max(*count);
        }
        other.clone()
    }

    fn covers(&self, other: &Self) -> bool {
        other.known.iter().all(|(writer, count)| self.known.get(writer) >= Some(count))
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
        (Goal::Write { writer, value }, Phase::Query)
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
            Goal::Write { writer, value } if config.is_read_quorum(gathered.nodes) => {
                *goal = Goal::Stored;
                Next::Phase(Phase::Store(Siblings::write(&gathered.merged, writer, value)))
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
