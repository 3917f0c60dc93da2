//! What theory, simulation, exploration and a real cluster do with each kind of fault.

use super::FaultKind;
use crate::uses::Bearing::Safety;
use crate::uses::Use::{self, NotModelled, Used, WithoutBearing};
use crate::uses::{Uses, is_same_name};

const NEEDS_REAL_NODES: Use = NotModelled(Safety, "only real nodes can have it");

/// Theory and exploration always allow for any delay or loss of messages.
const DELAYS: Uses = [WithoutBearing, Used, WithoutBearing, Used];
const MOVES_DATA: Uses =
    [Used, Used, NotModelled(Safety, "explored nodes keep their disks and their replicas"), Used];
/// A correct server keeps its guarantee through these.
const OF_REAL_NODES: Uses = [WithoutBearing, NEEDS_REAL_NODES, NEEDS_REAL_NODES, Used];
const DAMAGES_FILES: Uses = [
    NotModelled(Safety, "the rules assume that files are intact"),
    NEEDS_REAL_NODES,
    NEEDS_REAL_NODES,
    Used,
];

/// In the order of [`FaultKind::KINDS`].
const USES: [(&FaultKind, Uses); FaultKind::KINDS.len()] = [
    (&FaultKind::PARTITION, DELAYS),
    (&FaultKind::CRASH, [Used; 4]),
    (&FaultKind::WIPE, MOVES_DATA),
    (&FaultKind::PAUSE, DELAYS),
    (&FaultKind::SLOW_LINKS, DELAYS),
    (&FaultKind::CLOCK_SKEW, [Used; 4]),
    (&FaultKind::SLOW_DISKS, DELAYS),
    (&FaultKind::FULL_DISKS, [WithoutBearing, Used, WithoutBearing, Used]),
    (&FaultKind::HOLD_MESSAGES, OF_REAL_NODES),
    (&FaultKind::REPLAY_MESSAGES, OF_REAL_NODES),
    (&FaultKind::COMPACT, [WithoutBearing, Used, WithoutBearing, Used]),
    (&FaultKind::DEFRAGMENT, OF_REAL_NODES),
    (&FaultKind::SNAPSHOT, OF_REAL_NODES),
    (&FaultKind::TRANSFER_LEADERSHIP, OF_REAL_NODES),
    (&FaultKind::REMOVE_MEMBER, MOVES_DATA),
    (&FaultKind::ROLLING_RESTART, OF_REAL_NODES),
    (
        &FaultKind::UPGRADE,
        [
            NotModelled(Safety, "the rules are the same for all versions"),
            NEEDS_REAL_NODES,
            NEEDS_REAL_NODES,
            Used,
        ],
    ),
    (&FaultKind::ISOLATE_UNTIL_SNAPSHOT, OF_REAL_NODES),
    (&FaultKind::FLIP_BITS, DAMAGES_FILES),
    (&FaultKind::TRUNCATE, DAMAGES_FILES),
    (&FaultKind::DELETE_POD, OF_REAL_NODES),
    (&FaultKind::REPAIR, [Used, Used, WithoutBearing, Used]),
    (&FaultKind::REPLACE, MOVES_DATA),
    (&FaultKind::EMPTY_RESTART, MOVES_DATA),
    (&FaultKind::RESTORE, MOVES_DATA),
    (&FaultKind::REPLICATION_FACTOR, MOVES_DATA),
    (&FaultKind::READ_AT_ALL, [Used, Used, WithoutBearing, Used]),
];

const _: () = {
    let mut place = 0;
    while place < USES.len() {
        assert!(
            is_same_name(USES[place].0.name, FaultKind::KINDS[place].name),
            "each fault needs its row in USES"
        );
        place += 1;
    }
};

impl FaultKind {
    pub fn uses(&self) -> Uses {
        let row = USES.iter().find(|(kind, _)| *kind == self);
        if self.own.is_some() {
            return OF_REAL_NODES;
        }
        // A program may define a kind of its own through the library.
        row.map_or([NotModelled(Safety, "Quorate does not know it"); 4], |(_, uses)| *uses)
    }
}
