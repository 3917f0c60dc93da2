//! Environments that a cluster runs in. A world runs operations and applies faults; the runner decides which.

mod bandwidth;
mod error;
mod frame;
pub(crate) mod host;
pub mod servers;
mod traffic_timeline;

pub use bandwidth::Bandwidth;
pub use error::{LiveError, NotFound};
pub use frame::LENGTH_BYTES;
pub(crate) use frame::frame_bytes;
pub use traffic_timeline::{NodeTraffic, TrafficSample, TrafficTimeline};

use self::servers::Servers;
use crate::client::{Operation, Response};
use crate::nemesis::{FaultAction, Link, Occurrence};
use crate::protocol::{Key, NodeId, RequestId, Value};
use crate::support::time::Nanos;

/// What became of the leader of a cluster that already runs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Failovers {
    /// The number of faults that killed, paused or isolated it.
    pub hits: u64,
    /// How often another node took over.
    pub changes: u64,
}

/// A cluster and its clients, simulated or real.
pub trait World {
    /// Nanoseconds since the run began.
    fn now(&self) -> Nanos;

    /// Starts an operation of `process` on `node` and returns at once; its completion arrives as a
    /// [`Completion`]. A process has one operation in flight at a time, and every operation completes.
    fn invoke(&mut self, process: u32, node: NodeId, operation: Operation);

    /// The next operations of a process are those of this group of clients.
    fn set_group(&mut self, _process: u32, _group: crate::protocol::ClientGroup) {}

    /// Injects a part of a fault, or ends it. False if that changed nothing, or if this world does not support it.
    fn apply(&mut self, change: &FaultAction) -> bool;

    /// Whether changes are still being carried out or checked. Only worlds in real time may say so.
    fn is_applying(&self) -> bool {
        false
    }

    /// Whether the command that begins a fault of the user, or the one that ends it, has yet to succeed.
    fn is_under_way(&self, _fault: &str, _is_end: bool) -> bool {
        false
    }

    /// The calls of [`apply`](Self::apply), counted from 0, that injected a fault which was not seen to take effect.
    fn unconfirmed(&self) -> Vec<usize> {
        Vec::new()
    }

    /// The next completion and its time, waiting until `until` at most. `None` at that time, or if the world has
    /// failed.
    fn next(&mut self, until: Nanos) -> Option<(Nanos, Completion)>;

    /// In real time, the longest wait before the runner should poll again; `None` in virtual time.
    fn poll_interval(&self) -> Option<Nanos> {
        None
    }

    /// The error that stopped this world, if any. Returned once.
    fn failure(&mut self) -> Option<WorldError> {
        None
    }

    /// Fails if a cluster that already runs has evicted keys or raised an alarm, up to this very moment.
    fn confirm_room(&mut self) -> Result<(), WorldError> {
        Ok(())
    }

    /// The current leader, if the system reports one.
    fn leader(&mut self) -> Option<NodeId> {
        None
    }

    /// The same, also in the simulator, whose nemesis never aims at a leader.
    fn any_leader(&mut self) -> Option<NodeId> {
        self.leader()
    }

    /// What became of the leader so far; `None` unless that is counted.
    fn failovers(&self) -> Option<Failovers> {
        None
    }

    /// Whether more than one node considers itself the leader.
    fn has_several_leaders(&self) -> bool {
        false
    }

    /// The responses since the last call to operations that had already timed out, with the times of their arrival.
    fn take_late_responses(&mut self) -> Vec<(Nanos, Operation, Response)> {
        Vec::new()
    }

    /// The wall-clock time at which the run began, as in RFC 3339; `None` in virtual time.
    fn origin(&self) -> Option<&str> {
        None
    }

    /// Adds a fault, or its end, to the merged log of a world that has an [origin](Self::origin).
    fn note_fault(&mut self, _text: String) {}

    /// Learns what was drawn for a fault that is about to hit its [servers](Self::servers).
    fn note_occurrence(&mut self, _occurrence: Occurrence) {}

    /// The kinds of messages that nodes have received so far; empty if this world does not know them.
    fn message_kinds(&self) -> &[&'static str] {
        &[]
    }

    /// Makes `next` return early, right after the next message of this kind has arrived; `None` for no message.
    fn await_message(&mut self, _kind: Option<&'static str>) {}

    /// The link over which the awaited message has arrived. Returned once.
    fn take_awaited(&mut self) -> Option<Link> {
        None
    }

    /// Whether it is certain that no node has ever connected to another.
    fn are_nodes_unconnected(&self) -> bool {
        false
    }

    /// The servers, if this world has started those of a real system.
    fn servers(&mut self) -> Option<&mut dyn Servers> {
        None
    }

    /// The values that the replicas of a register keep as siblings; `None` if this world cannot look into them.
    fn stored_siblings(&self, _key: Key) -> Option<Vec<Value>> {
        None
    }

    /// Message counts so far.
    fn traffic(&self) -> Traffic;

    /// What each node sent over time, if recorded.
    fn traffic_timeline(&self) -> Option<TrafficTimeline> {
        None
    }
}

/// The kinds of world.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    serde::Serialize,
    serde::Deserialize,
    clap::ValueEnum,
)]
#[serde(rename_all = "lowercase")]
pub enum WorldKind {
    /// Simulated, in virtual time.
    #[default]
    Sim,
    /// Local processes, with a proxy for each link.
    Processes,
    /// Local processes, each in a network namespace, with links cut by nftables.
    Netns,
    /// Processes on other hosts over SSH (`--hosts`), with links cut by nftables; needs root there.
    Remote,
}

impl WorldKind {
    /// The name used on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Sim => "sim",
            Self::Processes => "processes",
            Self::Netns => "netns",
            Self::Remote => "remote",
        }
    }
}

/// Why a world cannot continue.
#[derive(Debug, thiserror::Error)]
pub enum WorldError {
    /// An error of a live cluster.
    #[error(transparent)]
    Live(#[from] LiveError),
}

/// The completion of an operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Completion {
    /// The process that invoked it.
    pub process: u32,
    /// Its result.
    pub response: Response,
}

/// Network traffic, as far as it is known: live nodes report what they sent and what they dropped from full
/// queues, but messages lost on real links are not counted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize)]
pub struct Traffic {
    /// Messages sent between nodes.
    pub messages: u64,
    /// Of those, lost to a partition.
    pub cut: u64,
    /// Of those, lost at random.
    pub lost: u64,
    /// Messages delivered twice.
    pub duplicated: u64,
    /// Bytes on the wire, with the length prefix of each frame; 0 if not measured.
    #[serde(skip_serializing_if = "is_zero")]
    pub bytes: u64,
}

pub fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// Changes every item. True if any changed.
pub fn each<T>(items: impl IntoIterator<Item = T>, change: impl FnMut(T) -> bool) -> bool {
    items.into_iter().map(change).fold(false, |any, changed| any | changed)
}

/// The id of the `nth` request of a process, from 1, in worlds that assign ids themselves.
pub fn request_id(process: u32, nth: u32) -> RequestId {
    RequestId(u64::from(process) << 32 | u64::from(nth))
}

/// The process that made a request with an id from [`request_id`].
pub(crate) fn asker(request: RequestId) -> u32 {
    (request.0 >> 32) as u32
}
