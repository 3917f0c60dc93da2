//! Outages that clients see. They confirm a fault that nothing else can check.

use std::collections::BTreeMap;

use quorate_harness::protocol::NodeId;
use quorate_harness::support::time::{Nanos, SECOND};

/// An outage has at least this many failures in a row, over at least this time. A busy machine causes shorter ones.
const FAILURES_LEAST: u32 = 5;
const DURATION_LEAST: Nanos = 2 * SECOND;
/// How long after its end a fault may still cause an outage, such as by an election.
pub(super) const AFTERMATH: Nanos = 5 * SECOND;

/// Failures in a row.
#[derive(Debug, Clone, Copy)]
struct Streak {
    /// When the first of them ended.
    from: Nanos,
    /// When the last one ended.
    to: Nanos,
    count: u32,
}

/// For each node that has served reads, or writes, their failures since the last success.
#[derive(Debug, Clone, Default)]
pub(super) struct Outages(BTreeMap<(NodeId, bool), Option<Streak>>);

impl Outages {
    /// Notes the completion of an operation.
    pub(super) fn add(&mut self, node: NodeId, writes: bool, now: Nanos, is_answered: bool) {
        if is_answered {
            self.0.insert((node, writes), None);
        } else if let Some(streak) = self.0.get_mut(&(node, writes)) {
            let streak = streak.get_or_insert(Streak { from: now, to: now, count: 0 });
            (streak.to, streak.count) = (now, streak.count + 1);
        }
    }

    /// Whether the last read or write of a node has failed, although it has served such operations.
    pub(super) fn has_begun(&self) -> bool {
        self.0.values().any(Option::is_some)
    }

    /// When the latest of the outages began that still last.
    pub(super) fn since(&self) -> Option<Nanos> {
        let is_long = |streak: &&Streak| {
            streak.count >= FAILURES_LEAST && streak.to >= streak.from + DURATION_LEAST
        };
        self.0.values().flatten().filter(is_long).map(|streak| streak.from).max()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lasting_failures_of_what_was_served_are_an_outage() {
        let since = |answers: &str| {
            let mut outages = Outages::default();
            for (second, answer) in (0..).zip(answers.chars()) {
                outages.add(1, true, second * SECOND, answer == '+');
            }
            outages.since()
        };
        assert_eq!(since("++-----"), Some(2 * SECOND));
        for answers in ["-------", "++----", "++-----+", "+---+---"] {
            assert_eq!(since(answers), None, "{answers}");
        }
    }
}
