//! Voting on values, without versions. A write overwrites the values of a quorum; a read succeeds when R replicas
//! return the same value.
//!
//! This is often believed to be safe with majorities. It is not: a late or duplicate message overwrites a newer value,
//! and after a partial write no value may have a majority.

use serde::{Deserialize, Serialize};

use super::prelude::*;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Voting;

/// A value, and the number of earlier writes at its replica. That is not a version, because it is local to the replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub(super) struct Vote {
    value: Option<Value>,
    arrivals: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Goal {
    Read,
    Write,
}

impl RegisterState for Vote {
    fn merge(&mut self, other: &Self) -> Self {
        *self = Self { value: other.value, arrivals: self.arrivals + 1 };
        *self
    }

    fn covers(&self, other: &Self) -> bool {
        self.arrivals >= other.arrivals
    }

    fn value(&self) -> Option<Value> {
        self.value
    }
}

impl Phased for Voting {
    type State = Vote;
    type Goal = Goal;

    fn start(_: &NodeContext) -> Self {
        Self
    }

    fn read(&mut self) -> (Goal, Phase<Vote>) {
        (Goal::Read, Phase::Query)
    }

    fn write(&mut self, _: Nanos, _: u32, value: Value) -> (Goal, Phase<Vote>) {
        (Goal::Write, Phase::Store(Vote { value: Some(value), arrivals: 0 }))
    }

    fn go_on(
        &mut self,
        config: &Configuration,
        goal: &mut Goal,
        gathered: &Gathered<Vote>,
    ) -> Next<Vote> {
        match goal {
            Goal::Write if config.is_write_quorum(gathered.nodes) => {
                Next::Reply(ClientReply::Written)
            }
            Goal::Write => Next::Wait,
            Goal::Read => match agreed(config, gathered) {
                Some(reply) => Next::Reply(reply),
                None if gathered.nodes.len() == config.n => Next::Reply(ClientReply::Unavailable),
                None => Next::Wait,
            },
        }
    }
}

/// The value that a whole read quorum returned.
fn agreed(config: &Configuration, gathered: &Gathered<Vote>) -> Option<ClientReply> {
    let values = gathered.found.iter().map(|(_, vote)| vote.value);
    let mut agreed = values.filter(|value| {
        let same = gathered.found.iter().filter(|(_, vote)| vote.value == *value);
        config.is_read_quorum(same.map(|(node, _)| *node).collect())
    });
    agreed.next().map(ClientReply::Value)
}

pub(super) type StateMachine = Phases<Voting>;

pub(super) const FACTS: ProtocolInfo = ProtocolInfo {
    shared: &[],
    weaknesses: |config| Weaknesses {
        counts_votes: true,
        no_write_back: true,
        ..usual_weaknesses(config)
    },
    ..ProtocolInfo::register(promise)
};

fn promise(config: &Configuration, hazards: Hazards) -> Promise {
    Promise::because("replicas keep the value that arrived last, not the one written last")
        .explained(
            "A late or duplicate message overwrites a newer value at its replica and may change \
             the majority. After a partial write, no value may have a majority.",
            "Thomas, \"A majority consensus approach\", TODS 4(2), 1979, on why votes need \
             timestamps",
        )
        .only(Condition::WrittenValues, count_versions(config, hazards))
}
