//! Registers with versions: the parts of operations that do not depend on how versions are chosen.

use std::fmt::Debug;
use std::hash::Hash;

use super::prelude::*;

/// How the version of a write is chosen.
pub(super) trait Versioning: Clone + Debug + Eq + Hash + 'static {
    fn start(node_context: &NodeContext) -> Self;
    /// The first phase of a write. `now` is the node's own clock.
    fn write(&mut self, now: Nanos, writer: u32, value: Value) -> (Goal, Phase<Stored>);
    /// The next step after another answer.
    fn go_on(config: &Configuration, goal: &mut Goal, gathered: &Gathered<Stored>) -> Next<Stored> {
        go_on(config, goal, gathered)
    }
}

/// A protocol in phases whose registers have versions.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Versions<V> {
    versioning: V,
    /// Whether a read first requests only versions from all replicas but one.
    digests: bool,
}

impl<V: Versioning> Phased for Versions<V> {
    type State = Stored;
    type Goal = Goal;

    fn start(node_context: &NodeContext) -> Self {
        Self { versioning: V::start(node_context), digests: node_context.config.digests }
    }

    fn read(&mut self) -> (Goal, Phase<Stored>) {
        if self.digests { (Goal::Digests, Phase::Digest) } else { (Goal::Read, Phase::Query) }
    }

    fn write(&mut self, now: Nanos, writer: u32, value: Value) -> (Goal, Phase<Stored>) {
        self.versioning.write(now, writer, value)
    }

    fn go_on(
        &mut self,
        config: &Configuration,
        goal: &mut Goal,
        gathered: &Gathered<Stored>,
    ) -> Next<Stored> {
        V::go_on(config, goal, gathered)
    }
}

/// The goal of an operation in its current phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Goal {
    /// Find the latest version, and perhaps the value at the same time.
    Digests,
    /// Find the latest value.
    Read,
    /// Find the latest version, to write a later one.
    Write { writer: u32, value: Value },
    /// Store a value, and then send this reply.
    Stored(ClientReply),
}

/// A write that first queries the latest version.
pub(super) fn ask_first(writer: u32, value: Value) -> (Goal, Phase<Stored>) {
    (Goal::Write { writer, value }, Phase::Query)
}

/// A write that is stored in a single phase.
pub(super) fn store(stored: Stored) -> (Goal, Phase<Stored>) {
    (Goal::Stored(ClientReply::Written), Phase::Store(stored))
}

/// The next step of a coordinator after another answer.
pub(super) fn go_on(
    config: &Configuration,
    goal: &mut Goal,
    gathered: &Gathered<Stored>,
) -> Next<Stored> {
    match *goal {
        Goal::Digests if gathered.is_enough(config) => {
            let latest = gathered.merged;
            if latest.value.is_some() || latest == Stored::default() {
                return reply(config, goal, latest);
            }
            *goal = Goal::Read;
            Next::Phase(Phase::Query)
        }
        Goal::Read if gathered.is_enough(config) || config.is(READS_ONE_REPLICA) => {
            match with_value(config, gathered, found(config, gathered)) {
                Some(found) => reply(config, goal, found),
                None if gathered.nodes.len() == config.n => Next::Reply(ClientReply::Unavailable),
                None => Next::Wait,
            }
        }
        // The query quorum of a write must intersect all write quorums.
        Goal::Write { writer, value }
            if gathered.is_enough(config) || config.is(QUERIES_ONE_REPLICA) =>
        {
            *goal = Goal::Stored(ClientReply::Written);
            let bump = u64::from(!config.is(REUSES_VERSION));
            let counter = gathered.merged.version.counter + bump;
            Next::Phase(Phase::Store(Stored::new(counter, writer, value)))
        }
        Goal::Stored(reply) if gathered.is_enough(config) => Next::Reply(reply),
        _ => Next::Wait,
    }
}

/// The value that a read has found.
fn found(config: &Configuration, gathered: &Gathered<Stored>) -> Stored {
    let mut held = gathered.found.iter().map(|(_, stored)| *stored);
    if config.is(STALE_REPAIR) {
        held.min().unwrap_or_default()
    } else if config.is(LAST_ANSWER_WINS) {
        held.next_back().unwrap_or_default()
    } else {
        gathered.merged
    }
}

/// The value that a read can return; `None` if only witnesses with the latest version have answered.
fn with_value(
    config: &Configuration,
    gathered: &Gathered<Stored>,
    found: Stored,
) -> Option<Stored> {
    if found.value.is_some() || found == Stored::default() {
        return Some(found);
    }
    let held = gathered.found.iter().map(|(_, stored)| *stored);
    match config.missing_value {
        MissingValue::Wait => None,
        MissingValue::ReturnOlder => {
            Some(held.filter(|stored| stored.value.is_some()).max().unwrap_or_default())
        }
    }
}

/// The next step of a coordinator after a read has found a value.
pub(super) fn reply(config: &Configuration, goal: &mut Goal, mut latest: Stored) -> Next<Stored> {
    let reply = ClientReply::Value(latest.value);
    if config.is(NO_WRITE_BACK) {
        return Next::Reply(reply);
    }
    latest.version.counter += u64::from(config.is(WRITE_BACK_RAISES_VERSION));
    // Before the first write there is nothing to write back.
    if config.write_back && latest.value.is_some() {
        *goal = Goal::Stored(reply);
        return Next::Phase(Phase::Store(latest));
    }
    if config.read_repair { Next::ReplyAndRepair(reply, latest) } else { Next::Reply(reply) }
}

mutants! { MUTANTS:
    NO_WRITE_BACK = "no-write-back", Step, "A read returns a value without writing it back first.", if |config| config.write_back;
    READS_ONE_REPLICA = "reads-one-replica", Quorum, "A read returns the first answer.";
    WRITE_BACK_RAISES_VERSION = "write-back-raises-version", Order, "A read writes a value back with a higher version than it found.", if |config| config.write_back;
    STALE_REPAIR = "stale-repair", Order, "A read returns and writes back the oldest value that it found.", if |config| config.write_back;
    LAST_ANSWER_WINS = "last-answer-wins", Order, "An operation uses the last answer instead of the latest version or the merged state.";
}

mutants! { QUERIES:
    QUERIES_ONE_REPLICA = "queries-one-replica", Quorum, "A write chooses its version after the first answer.";
    REUSES_VERSION = "reuses-version", Order, "A write reuses the version that it found instead of the next one.";
}
