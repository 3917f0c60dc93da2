//! What each node sent over time, in bounded memory.

use serde::{Deserialize, Serialize};

use crate::protocol::NodeId;
use crate::support::time::Nanos;

/// Most time buckets per node. Beyond this, buckets are merged in pairs.
const PIECES_MAX: usize = 256;
const VERSION: u32 = 1;

/// An amount of network traffic.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TrafficSample {
    /// Messages to other nodes, as [`Traffic`](super::Traffic) counts them.
    pub messages: u64,
    /// Bytes on the wire; 0 if not measured.
    pub bytes: u64,
    /// Of the messages, those that repair replicas (read repair, anti-entropy) and that no operation waits for.
    pub repairs: u64,
    /// Bytes of the repair messages.
    pub repair_bytes: u64,
}

impl TrafficSample {
    /// One message.
    pub fn one(bytes: u64, is_repair: bool) -> Self {
        let repairs = u64::from(is_repair);
        Self { messages: 1, bytes, repairs, repair_bytes: repairs * bytes }
    }
}

/// What each node sent over time: `traffic.json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TrafficTimeline {
    version: u32,
    /// Width of a time bucket. The first begins with the run; the end of the run may cut the last short.
    pub width_ns: Nanos,
    /// One account per node.
    pub nodes: Vec<NodeTraffic>,
}

/// What one node sent in each time bucket, up to the last in which it sent anything.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeTraffic {
    /// The node's name.
    pub name: String,
    /// Messages to other nodes.
    pub messages: Vec<u64>,
    /// Bytes on the wire; all zero if not measured.
    pub bytes: Vec<u64>,
    /// Of the messages, those that repair replicas.
    pub repairs: Vec<u64>,
    /// Bytes of the repair messages.
    pub repair_bytes: Vec<u64>,
}

impl NodeTraffic {
    fn columns(&mut self) -> [&mut Vec<u64>; 4] {
        [&mut self.messages, &mut self.bytes, &mut self.repairs, &mut self.repair_bytes]
    }
}

impl TrafficTimeline {
    /// An empty timeline of `n` unnamed nodes, with buckets of `width` at first.
    pub fn new(n: u16, width: Nanos) -> Self {
        let nodes = vec![NodeTraffic::default(); usize::from(n)];
        Self { version: VERSION, width_ns: width, nodes }
    }

    /// Sets the names of the nodes.
    #[must_use]
    pub fn named(mut self, names: &[String]) -> Self {
        for (node, name) in self.nodes.iter_mut().zip(names) {
            node.name.clone_from(name);
        }
        self
    }

    /// Adds what a node sends at `now`.
    pub fn add(&mut self, now: Nanos, node: NodeId, sent: TrafficSample) {
        while now / self.width_ns >= PIECES_MAX as u64 {
            self.halve();
        }
        let place = (now / self.width_ns) as usize;
        let TrafficSample { messages, bytes, repairs, repair_bytes } = sent;
        let columns = self.nodes[usize::from(node)].columns();
        for (column, number) in columns.into_iter().zip([messages, bytes, repairs, repair_bytes]) {
            if column.len() <= place {
                column.resize(place + 1, 0);
            }
            column[place] += number;
        }
    }

    /// Merges buckets in pairs, each twice as wide.
    fn halve(&mut self) {
        self.width_ns *= 2;
        for column in self.nodes.iter_mut().flat_map(NodeTraffic::columns) {
            *column = column.chunks(2).map(|pair| pair.iter().sum()).collect();
        }
    }

    /// The problem with a timeline that was read from a file, if any.
    pub fn fault(&self) -> Option<String> {
        let Self { version, width_ns, nodes } = self;
        let mut columns = nodes.iter().flat_map(|node| {
            [&node.messages, &node.bytes, &node.repairs, &node.repair_bytes].map(Vec::len)
        });
        if *version != VERSION {
            Some(format!("version {version}; this program reads version {VERSION}"))
        } else if *width_ns == 0 {
            Some("width_ns = 0; expected at least 1".to_owned())
        } else {
            let longest = columns.find(|length| *length > PIECES_MAX)?;
            Some(format!("{longest} time buckets; expected at most {PIECES_MAX}"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: TrafficSample =
        TrafficSample { messages: 1, bytes: 10, repairs: 0, repair_bytes: 0 };

    #[test]
    fn what_was_sent_stands_at_its_time() {
        let mut traffic_timeline = TrafficTimeline::new(2, 100);
        traffic_timeline.add(0, 0, ONE);
        traffic_timeline.add(99, 0, ONE);
        traffic_timeline.add(350, 0, TrafficSample::one(10, true));
        traffic_timeline.add(100, 1, ONE);
        assert_eq!(traffic_timeline.nodes[0].messages, [2, 0, 0, 1]);
        assert_eq!(traffic_timeline.nodes[0].bytes, [20, 0, 0, 10]);
        assert_eq!(traffic_timeline.nodes[0].repairs, [0, 0, 0, 1]);
        assert_eq!(traffic_timeline.nodes[1].messages, [0, 1]);
    }

    #[test]
    fn it_does_not_grow_and_loses_nothing() {
        let mut traffic_timeline = TrafficTimeline::new(1, 1);
        for now in 0..100_000 {
            traffic_timeline.add(now, 0, ONE);
        }
        let messages = &traffic_timeline.nodes[0].messages;
        assert!((PIECES_MAX / 2..=PIECES_MAX).contains(&messages.len()), "{}", messages.len());
        assert_eq!(messages.iter().sum::<u64>(), 100_000);
        let whole = &messages[..messages.len() - 1];
        assert!(whole.iter().all(|count| *count == traffic_timeline.width_ns), "{whole:?}");
    }

    #[test]
    fn what_is_no_ledger_says_why() {
        let good = TrafficTimeline::new(2, 100);
        assert_eq!(good.fault(), None);
        let bad = TrafficTimeline { width_ns: 0, ..good.clone() };
        assert_eq!(bad.fault().as_deref(), Some("width_ns = 0; expected at least 1"));
        let mut long = good;
        long.nodes[1].bytes = vec![0; 1000];
        assert_eq!(long.fault().as_deref(), Some("1000 time buckets; expected at most 256"));
    }
}
