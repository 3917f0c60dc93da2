//! What the messages between nodes reveal, for faults that are aimed: their types, and the leader.

use std::collections::BTreeMap;
use std::sync::mpsc::Sender;

use quorate_harness::nemesis::Link;
use quorate_harness::protocol::{NodeId, NodeSet};
use quorate_harness::support::interned;
use quorate_harness::support::time::{Nanos, SECOND};

use crate::world::Event;

/// Further types are ignored: a program may put numbers into them.
pub(super) const KINDS_MAX: usize = 32;
/// A node no longer leads if its last heartbeat is this much older than that of another node.
const SILENCE: Nanos = SECOND;

/// Observes the messages between nodes.
#[derive(Debug)]
pub(super) struct Observer {
    /// The type of message whose next arrival is reported.
    pub(super) awaited: Option<&'static str>,
    /// For each type, how often a node sent it to all others.
    broadcasts: BTreeMap<&'static str, u64>,
    nodes: Vec<Sent>,
    events: Sender<Event>,
}

/// The latest messages of a node.
#[derive(Debug, Clone, Copy, Default)]
struct Sent {
    /// The type and receivers of what may become a broadcast.
    begun: (&'static str, NodeSet),
    /// The type of its last broadcast.
    kind: Option<&'static str>,
    /// When it began to broadcast this type.
    since: Nanos,
    /// When it last did.
    last: Nanos,
}

impl Observer {
    pub(super) fn new(n: usize, events: Sender<Event>) -> Self {
        Self { awaited: None, broadcasts: BTreeMap::new(), nodes: vec![Sent::default(); n], events }
    }

    /// Records that a message was sent, whether or not it will arrive.
    pub(super) fn sent(&mut self, now: Nanos, (from, to): Link, kind: &str) {
        let Some(kind) = self.intern(kind) else { return };
        let others = self.nodes.len() - 1;
        let node = &mut self.nodes[usize::from(from)];
        if node.begun.0 != kind {
            node.begun = (kind, NodeSet::EMPTY);
        }
        node.begun.1.insert(to);
        if usize::from(node.begun.1.len()) == others {
            let since = if node.kind == Some(kind) { node.since } else { now };
            *node = Sent { kind: Some(kind), since, last: now, ..Sent::default() };
            *self.broadcasts.entry(kind).or_default() += 1;
        }
    }

    /// Records that a message has arrived.
    pub(super) fn arrived(&mut self, link: Link, kind: &str) {
        if self.awaited.take_if(|awaited| *awaited == kind).is_some() {
            let _ = self.events.send(Event::Awaited(link));
        }
    }

    /// The node that last began to send heartbeats: the type of message that is broadcast most often. A leader that
    /// was replaced may still send them too.
    pub(super) fn leader(&self) -> Option<NodeId> {
        let (heartbeat, _) = self.broadcasts.iter().max_by_key(|(_, count)| **count)?;
        let leaders = (0..).zip(&self.nodes).filter(|(_, node)| node.kind == Some(heartbeat));
        let latest = leaders.clone().map(|(_, node)| node.last).max()?;
        let active = leaders.filter(|(_, node)| node.last + SILENCE >= latest);
        active.max_by_key(|(_, node)| node.since).map(|(id, _)| id)
    }

    fn intern(&mut self, kind: &str) -> Option<&'static str> {
        if let Some((known, _)) = self.broadcasts.get_key_value(kind) {
            return Some(known);
        }
        (self.broadcasts.len() < KINDS_MAX).then(|| {
            let kind = interned::text(kind);
            self.broadcasts.insert(kind, 0);
            let _ = self.events.send(Event::MessageKind(kind));
            kind
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

    #[test]
    fn the_leader_is_the_last_node_to_begin_heartbeats() {
        let mut observer = Observer::new(3, channel().0);
        assert_eq!(observer.leader(), None);
        let mut broadcast = |now, from, kind| {
            (0..3).filter(|to| *to != from).for_each(|to| observer.sent(now, (from, to), kind));
            (0..3).filter(|to| *to != from).for_each(|to| observer.sent(now, (to, from), "ok"));
            observer.leader()
        };
        for now in 0..5 {
            assert_eq!(broadcast(now, 0, "append"), Some(0));
        }
        assert_eq!(broadcast(5, 1, "request-vote"), Some(0), "a candidate does not lead");
        assert_eq!(broadcast(6, 1, "append"), Some(1));
        assert_eq!(broadcast(7, 0, "append"), Some(1), "the old leader was replaced");
        assert_eq!(broadcast(2 * SECOND, 0, "append"), Some(0), "the new one is silent");
    }

    #[test]
    fn only_the_first_awaited_message_is_reported() {
        let (sender, events) = channel();
        let mut observer = Observer::new(3, sender);
        observer.awaited = Some("vote");
        for (link, kind) in [((0, 1), "append"), ((1, 2), "vote"), ((0, 2), "vote")] {
            observer.arrived(link, kind);
        }
        assert!(matches!(events.try_iter().collect::<Vec<_>>()[..], [Event::Awaited((1, 2))]));
    }
}
