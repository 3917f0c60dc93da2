//! The kinds of faults: one file for each, and a row in [`FaultKind::KINDS`].

mod clock_skew;
mod compact;
mod crash;
mod defragment;
mod delete_pod;
mod empty_restart;
mod flip_bits;
mod full_disks;
mod hold_messages;
mod isolate_until_snapshot;
mod partition;
mod pause;
mod read_at_all;
mod remove_member;
mod repair;
mod replace;
mod replay_messages;
mod replication_factor;
mod restore;
mod rolling_restart;
mod slow_disks;
mod slow_links;
mod snapshot;
mod transfer_leadership;
mod truncate;
mod upgrade;
mod wipe;

use std::fmt;

use super::change::{FaultAction, Maintenance, Staleness};
use super::directions::Directions;
use super::draw::{Draw, Targets};
use super::own::OwnEffect;
use crate::promise::Hazards;
use crate::support::time::{Nanos, SECOND};

/// A kind of fault.
#[expect(clippy::struct_excessive_bools, reason = "the properties are independent")]
pub struct FaultKind {
    /// The name used in workload files and reports.
    pub name: &'static str,
    /// The names of its events in a history: when it begins, and when it ends.
    pub events: [&'static str; 2],
    /// The part of a cluster that it changes.
    pub part: Part,
    /// The field of a workload file that chooses its targets.
    pub field: &'static str,
    /// Its possible targets.
    pub targets: &'static [Targets],
    /// Its targets unless the workload chooses.
    pub usual: &'static [Targets],
    /// Its setting, if it has one.
    pub setting: Option<FaultSetting>,
    /// Whether the affected nodes can only return if a majority readmits them.
    pub needs_majority: bool,
    /// Whether `quorate torture` adds it to workloads that do not have it.
    pub in_torture: bool,
    /// Adds what it endangers, given the value of its setting.
    pub endangers: fn(&mut Hazards, u64),
    /// Whether it changes the state of a node. Other faults only delay or lose messages, so one stands in for another.
    pub changes_state: bool,
    /// The nodes that it is limited to; `None` if it can be injected into all.
    pub(crate) restriction: Option<Restriction>,
    /// Its directions unless the workload has others.
    pub directions: &'static Directions,
    /// Its interval and duration unless the workload chooses; `None` for those that suit the nodes.
    pub usual_times: Option<(Nanos, Nanos)>,
    /// Whether it goes through the nodes in turn.
    pub rolling: Option<Rolling>,
    /// Whether it damages files. Such damage may last, so a run only does it to one minority of the nodes.
    pub damages_files: bool,
    /// What it asks of a node, if it is maintenance.
    pub maintenance: Option<Maintenance>,
    /// What it does, if a workload file defines it.
    pub own: Option<OwnEffect>,
    /// Draws an occurrence.
    pub(crate) draw: fn(&mut Draw<'_>) -> FaultAction,
}

impl FaultKind {
    /// The kinds that only quorum stores have. `guarantee/events.rs` says what each does to a guarantee.
    pub const STORE_EVENTS: [&Self; 6] = [
        &Self::REPAIR,
        &Self::REPLACE,
        &Self::EMPTY_RESTART,
        &Self::RESTORE,
        &Self::REPLICATION_FACTOR,
        &Self::READ_AT_ALL,
    ];

    pub(super) const BASE_OF_EVENTS: Self = Self {
        targets: &[Targets::One],
        usual: &[Targets::One],
        restriction: Some(Restriction::STORES),
        ..Self::BASE_OF_SERVERS
    };

    /// All kinds. A new one goes last, since `Progress` counts faults by their position here.
    pub const KINDS: &[&Self] = &[
        &Self::PARTITION,
        &Self::CRASH,
        &Self::WIPE,
        &Self::PAUSE,
        &Self::SLOW_LINKS,
        &Self::CLOCK_SKEW,
        &Self::SLOW_DISKS,
        &Self::FULL_DISKS,
        &Self::HOLD_MESSAGES,
        &Self::REPLAY_MESSAGES,
        &Self::COMPACT,
        &Self::DEFRAGMENT,
        &Self::SNAPSHOT,
        &Self::TRANSFER_LEADERSHIP,
        &Self::REMOVE_MEMBER,
        &Self::ROLLING_RESTART,
        &Self::UPGRADE,
        &Self::ISOLATE_UNTIL_SNAPSHOT,
        &Self::FLIP_BITS,
        &Self::TRUNCATE,
        &Self::DELETE_POD,
        &Self::REPAIR,
        &Self::REPLACE,
        &Self::EMPTY_RESTART,
        &Self::RESTORE,
        &Self::REPLICATION_FACTOR,
        &Self::READ_AT_ALL,
    ];

    /// The properties that most kinds share.
    const BASE: Self = Self {
        name: "",
        events: ["", ""],
        part: Part::Nodes,
        field: "targets",
        targets: Targets::NODES,
        usual: &[Targets::One, Targets::Minority],
        setting: None,
        needs_majority: false,
        in_torture: true,
        endangers: |_, _| {},
        changes_state: false,
        restriction: None,
        directions: &Directions::NONE,
        usual_times: None,
        rolling: None,
        damages_files: false,
        maintenance: None,
        own: None,
        draw: |draw| FaultAction::Pause(draw.nodes()),
    };

    /// The properties that the faults of single messages share.
    const BASE_OF_MESSAGES: Self = Self {
        part: Part::Links,
        usual: &[Targets::All],
        in_torture: false,
        restriction: Some(Restriction {
            nodes: &[NodeKind::MaelstromProgram],
            reason: "it needs a program that speaks Maelstrom's protocol",
        }),
        ..Self::BASE
    };

    /// The properties that the faults of real servers share.
    pub(super) const BASE_OF_SERVERS: Self = Self {
        in_torture: false,
        changes_state: true,
        restriction: Some(Restriction {
            nodes: &[NodeKind::System],
            reason: "it needs a real system, as with --system",
        }),
        ..Self::BASE
    };

    const BASE_OF_MAINTENANCE: Self = Self {
        usual: &[Targets::One],
        usual_times: Some((2 * SECOND, 2 * SECOND)),
        ..Self::BASE_OF_SERVERS
    };

    /// Whether it is more than the outage that it may cause, so that an outage does not show that it took effect.
    pub fn is_more_than_outage(&self) -> bool {
        self.part == Part::Disks
            || self.restriction.is_some_and(|only| only.nodes.contains(&NodeKind::System))
    }

    /// Why it cannot be injected into such nodes; `None` if it can.
    pub fn unsupported_by(&self, nodes: NodeKind) -> Option<&'static str> {
        let Restriction { nodes: supported, reason } = self.restriction?;
        (!supported.contains(&nodes)).then_some(reason)
    }

    /// What it does to single messages, if it holds them back or replays them.
    pub fn staleness(&self) -> Option<Staleness> {
        let held = (*self == Self::HOLD_MESSAGES).then_some(Staleness::Held);
        held.or((*self == Self::REPLAY_MESSAGES).then_some(Staleness::Replayed))
    }

    /// Whether it multiplies latencies.
    pub fn is_slowdown(&self) -> bool {
        self.setting.is_some_and(|setting| setting.unit == SettingUnit::Factor)
    }
}

impl PartialEq for FaultKind {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for FaultKind {}

impl fmt::Debug for FaultKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// How often a fault goes through all nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rolling {
    Once,
    Repeatedly,
}

/// What runs as the nodes of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeKind {
    /// Quorate's own protocols, simulated or as processes.
    Embedded,
    /// Those of them whose replicas an operator can repair and move, which only the simulator does.
    SimulatedStore,
    /// The servers of a real system. A cluster that already runs only has the faults for which there are commands.
    System,
    /// The pods of a real system in Kubernetes.
    Pods,
    MaelstromProgram,
    HttpProgram,
}

/// The only nodes into which a fault can be injected.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Restriction {
    nodes: &'static [NodeKind],
    /// Why others are refused, as a clause.
    reason: &'static str,
}

impl Restriction {
    const STORES: Self = Self {
        nodes: &[NodeKind::SimulatedStore, NodeKind::System],
        reason: "it needs a real system, as with --system, or the protocol lww or abd in the simulator",
    };
    /// For faults that change how a disk behaves.
    const OWN_DISKS: Self = Self {
        nodes: &[NodeKind::Embedded, NodeKind::SimulatedStore, NodeKind::System],
        reason: "it uses the machine's disk",
    };
}

/// A part of a cluster that faults change, and that worlds may not be able to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    /// Whether nodes run.
    Nodes,
    /// Whether links work.
    Links,
    /// The latency of links.
    LinkSpeed,
    /// The clocks of nodes.
    Clocks,
    /// The speed and free space of disks.
    Disks,
}

/// A setting of a fault.
#[derive(Debug, Clone, Copy)]
pub struct FaultSetting {
    /// The name used in workload files.
    pub name: &'static str,
    /// The unit of its value.
    pub unit: SettingUnit,
    /// The value unless the workload gives one.
    pub usual: u64,
}

/// The unit of a setting.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SettingUnit {
    /// 1 if set, 0 if not.
    Flag,
    /// A factor from 2 to a million.
    Factor,
    /// A duration in nanoseconds, above zero.
    Time,
}

impl FaultSetting {
    /// How many times slower something becomes.
    const SLOWNESS: Self = Self { name: "factor", unit: SettingUnit::Factor, usual: 20 };
}
