//! The changes to a cluster that worlds implement, and that all faults consist of.

use quorate_checker::Datum;

use super::directions::Trigger;
use super::draw::Targets;
use super::{OwnEffect, OwnFault, StoreEvent};
use crate::protocol::NodeId;

/// One direction of a link: the sender and the receiver.
pub type Link = (NodeId, NodeId);

/// A change to nodes, links, disks, clocks or messages.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FaultAction {
    /// Cuts links: messages sent over them are lost.
    Cut(Vec<Link>),
    /// Restores cut links.
    Heal(Vec<Link>),
    /// Slows links down.
    SlowLinks {
        links: Vec<Link>,
        /// The factor on their usual latency; 1 restores their speed.
        factor: u32,
    },
    /// Kills nodes.
    Kill {
        nodes: Vec<NodeId>,
        /// Whether unsynced writes are lost, as in a power failure.
        lose_unsynced: bool,
    },
    /// Kills nodes and erases their disks.
    Wipe(Vec<NodeId>),
    /// Starts nodes that are down with what is on their disks; wiped ones as new members, if the protocol has a
    /// membership.
    Start(Vec<NodeId>),
    /// Suspends nodes, as SIGSTOP does.
    Pause(Vec<NodeId>),
    /// Resumes suspended nodes.
    Resume(Vec<NodeId>),
    /// Sets the offsets of clocks from the correct time, in nanoseconds.
    SetClocks(Vec<(NodeId, i64)>),
    /// Slows disks down.
    SlowDisks {
        nodes: Vec<NodeId>,
        /// The factor on the usual duration of a sync; 1 restores the speed.
        factor: u32,
    },
    /// Fills disks up: a node stops at its next write.
    FillDisks(Vec<NodeId>),
    /// Frees disk space, and restarts the nodes that stopped for lack of it.
    FreeDisks(Vec<NodeId>),
    /// Begins or ends holding messages back, or replaying them.
    Messages(MessageAction),
    /// Kills each of these nodes as soon as it shows the trigger.
    KillWhen {
        nodes: Vec<NodeId>,
        trigger: Trigger,
        /// The node that shows the trigger instead.
        watched: Option<NodeId>,
        lose_unsynced: bool,
    },
    /// Shuts nodes down, as an operator does.
    Stop(Vec<NodeId>),
    /// Shuts nodes down, and makes them run the next version from then on.
    Upgrade(Vec<NodeId>),
    /// Stops nodes, and damages a file of each before it starts again.
    Damage(Vec<NodeId>, Damage),
    /// Asks nodes for maintenance, until they have done it.
    Maintain(Vec<NodeId>, Maintenance),
    /// Stops asking.
    EndMaintenance(Vec<NodeId>, Maintenance),
    /// Removes nodes from the cluster, and erases their disks.
    RemoveMembers(Vec<NodeId>),
    /// Adds removed nodes as new members.
    AddMembers(Vec<NodeId>),
    /// Cuts all links of a node, so that it will need a snapshot to catch up.
    Isolate(NodeId, Vec<Link>),
    Event(StoreEvent),
    /// Begins or ends a fault that the workload defines.
    Own {
        kind: OwnFault,
        nodes: Vec<NodeId>,
        is_on: bool,
    },
}

/// What an operator can ask a running node to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Maintenance {
    /// Discard old versions.
    Compact,
    /// Rewrite the data files, without their unused space.
    Defragment,
    /// Write the whole state to disk.
    Snapshot,
    /// Take over from the leader.
    Lead,
}

/// What happens to a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Damage {
    pub kind: DamageKind,
    /// The pattern of the possible files; `None` for those in which the system keeps checksums.
    pub files: Option<String>,
    /// Decides the file and the place, which cannot be drawn before the node has written it.
    pub seed: u64,
    /// Whether the node is shut down rather than killed. Many systems then rely on their files without a recovery.
    pub is_shut_down: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DamageKind {
    FlipBits,
    Truncate,
}

impl FaultAction {
    /// The change that restores the normal state of everything that this one affects.
    #[must_use]
    pub fn undo(&self) -> Self {
        match self.clone() {
            Self::Cut(links) | Self::Heal(links) => Self::Heal(links),
            Self::SlowLinks { links, .. } => Self::SlowLinks { links, factor: 1 },
            Self::Kill { nodes, .. } | Self::Wipe(nodes) | Self::Start(nodes) => Self::Start(nodes),
            Self::KillWhen { nodes, .. }
            | Self::Stop(nodes)
            | Self::Upgrade(nodes)
            | Self::Damage(nodes, _) => Self::Start(nodes),
            Self::Maintain(nodes, what) | Self::EndMaintenance(nodes, what) => {
                Self::EndMaintenance(nodes, what)
            }
            Self::RemoveMembers(nodes) | Self::AddMembers(nodes) => Self::AddMembers(nodes),
            Self::Isolate(_, links) => Self::Heal(links),
            Self::Event(event) => Self::Event(event.undo()),
            Self::Own { kind, nodes, .. } => Self::Own { kind, nodes, is_on: false },
            Self::Pause(nodes) | Self::Resume(nodes) => Self::Resume(nodes),
            Self::SetClocks(offsets) => {
                Self::SetClocks(offsets.into_iter().map(|(node, _)| (node, 0)).collect())
            }
            Self::SlowDisks { nodes, .. } => Self::SlowDisks { nodes, factor: 1 },
            Self::FillDisks(nodes) | Self::FreeDisks(nodes) => Self::FreeDisks(nodes),
            Self::Messages(action) => Self::Messages(MessageAction { is_on: false, ..action }),
        }
    }

    /// The nodes that this stops or starts.
    pub fn down(&self) -> &[NodeId] {
        match self {
            Self::Kill { nodes, .. }
            | Self::Wipe(nodes)
            | Self::Start(nodes)
            | Self::KillWhen { nodes, .. }
            | Self::Stop(nodes)
            | Self::Upgrade(nodes)
            | Self::Damage(nodes, _)
            | Self::RemoveMembers(nodes)
            | Self::AddMembers(nodes)
            | Self::FillDisks(nodes)
            | Self::FreeDisks(nodes) => nodes,
            Self::Own { kind, nodes, .. } if kind.restarts() => nodes,
            Self::Event(
                StoreEvent::LoseDisk(node, _)
                | StoreEvent::ComeBack(node, _)
                | StoreEvent::Leave(node)
                | StoreEvent::RemoveDead(node)
                | StoreEvent::Join { node, .. },
            ) => std::slice::from_ref(node),
            _ => &[],
        }
    }

    /// The value of its event in a history, with nodes by name: what is affected and, unless the change ends a fault,
    /// how. `shape` is that of a partition.
    pub(crate) fn to_datum(&self, shape: Targets, is_end: bool, names: &[String]) -> Datum {
        let name = |node: &NodeId| Datum::text(&names[usize::from(*node)]);
        let nodes = |nodes: &[NodeId]| ("nodes", Datum::List(nodes.iter().map(name).collect()));
        let links = |links: &[Link]| {
            let link = |(from, to): &Link| Datum::List(vec![name(from), name(to)]);
            ("links", Datum::List(links.iter().map(link).collect()))
        };
        let factor = |factor: u32| ("factor", Datum::Int(i64::from(factor)));
        let mut entries = match self {
            Self::Cut(cuts) => {
                vec![("shape", Datum::text(shape.name())), ("cuts", links(cuts).1)]
            }
            Self::SetClocks(offsets) if is_end => {
                vec![nodes(&offsets.iter().map(|(node, _)| *node).collect::<Vec<_>>())]
            }
            Self::SetClocks(offsets) => {
                let offset = |(node, offset): &(NodeId, i64)| (name(node), Datum::Int(*offset));
                vec![("offsets-ns", Datum::Map(offsets.iter().map(offset).collect()))]
            }
            Self::Kill { nodes: hit, lose_unsynced } => {
                vec![nodes(hit), ("lose-unsynced", Datum::Bool(*lose_unsynced))]
            }
            Self::KillWhen { nodes: hit, trigger, watched, lose_unsynced } => {
                let (field, sign) = trigger.field();
                let power = ("lose-unsynced", Datum::Bool(*lose_unsynced));
                [nodes(hit), power, (field, Datum::text(sign))]
                    .into_iter()
                    .chain(watched.iter().map(|node| ("on", name(node))))
                    .collect()
            }
            Self::Isolate(_, cuts) => vec![("cuts", links(cuts).1)],
            Self::SlowLinks { links: hit, factor: by } => vec![links(hit), factor(*by)],
            Self::SlowDisks { nodes: hit, factor: by } => vec![nodes(hit), factor(*by)],
            Self::Event(
                StoreEvent::LoseDisk(node, _)
                | StoreEvent::ComeBack(node, _)
                | StoreEvent::BackUp(node)
                | StoreEvent::Restore(node)
                | StoreEvent::Leave(node)
                | StoreEvent::RemoveDead(node)
                | StoreEvent::Join { node, .. },
            ) => vec![nodes(&[*node])],
            Self::Event(StoreEvent::Cleanup(hit) | StoreEvent::Rebuild(hit)) => {
                vec![nodes(&hit.iter().collect::<Vec<_>>())]
            }
            Self::Event(StoreEvent::SetFactors(factors)) => {
                vec![("replicas", Datum::Int(factors.iter().copied().map(i64::from).sum()))]
            }
            Self::Event(StoreEvent::SetReplicas(Some(count))) => {
                vec![("replicas", Datum::Int((*count).into()))]
            }
            Self::Event(_) => Vec::new(),
            Self::Own { kind, nodes: hit, .. } => match kind.effect {
                OwnEffect::Kill(service) | OwnEffect::Pause(service) => {
                    vec![("service", Datum::text(service))]
                }
                _ => vec![nodes(hit)],
            },
            Self::Heal(hit) => vec![links(hit)],
            Self::Messages(action) => vec![links(&action.links)],
            Self::Wipe(hit)
            | Self::Start(hit)
            | Self::Pause(hit)
            | Self::Resume(hit)
            | Self::Stop(hit)
            | Self::Upgrade(hit)
            | Self::Damage(hit, _)
            | Self::Maintain(hit, _)
            | Self::EndMaintenance(hit, _)
            | Self::RemoveMembers(hit)
            | Self::AddMembers(hit)
            | Self::FillDisks(hit)
            | Self::FreeDisks(hit) => vec![nodes(hit)],
        };
        if is_end {
            entries.truncate(1);
        }
        Datum::Map(entries.into_iter().map(|(key, value)| (Datum::text(key), value)).collect())
    }
}

/// A change to what happens to single messages, which only a world that carries them can make.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MessageAction {
    /// What happens to messages.
    pub staleness: Staleness,
    /// The affected links.
    pub links: Vec<Link>,
    /// Whether it begins, rather than ends.
    pub is_on: bool,
}

impl MessageAction {
    pub fn new(staleness: Staleness, links: Vec<Link>, is_on: bool) -> Self {
        Self { staleness, links, is_on }
    }
}

/// Why a message arrives long after it was sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Staleness {
    /// It was held back, and arrives once.
    Held,
    /// It is a copy of an earlier message.
    Replayed,
}
