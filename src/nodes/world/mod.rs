//! Live worlds: real processes, disks, links and time.
//!
//! One thread drives the run and never waits for a client: it passes each operation to the client's task.
//! Clients and links run on other threads. A completion gets its timestamp where it arrives.

mod external_store;
mod kept;
mod merged_log;
mod start;
mod testbed;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use quorate_checker::Cancel;
use quorate_databases::driver::Volume;
use quorate_harness::client::{Operation, Request, Response};
use quorate_harness::nemesis::{FaultAction, Link};
use quorate_harness::promise::Hazards;
use quorate_harness::protocol::{NodeId, NodeSet, Object};
use quorate_harness::simulator::SimSettings;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{MILLISECOND, Nanos};
use quorate_harness::world::servers::Servers;
use quorate_harness::world::{
    Completion, LiveError, Traffic, TrafficTimeline, World, WorldError, WorldKind,
};
use quorate_platform::leftovers::{self, TempDir};
use quorate_platform::process::end_orphans;
use quorate_workload::{LiveSettings, Target, Workload};

use self::kept::Nodes;
use crate::clients::direct::Direct;
use crate::clients::{ClientTasks, Timeouts};
use crate::network::remote::RemoteSettings;
use merged_log::MergedLog;

pub use external_store::ExternalStore;
pub use kept::ClusterSlot;
pub use merged_log::{LEADER, LogLine, MERGED_LOG, NEMESIS, TIMED_KILL};
pub use testbed::Testbed;

/// The directory of the nodes' disks, relative to the run directory.
pub const DISKS: &str = "disks";
/// What a run cannot set up on a machine without the right to create them.
pub const NAMESPACES: &str = "network namespaces";
/// The longest wait before polling for other work.
pub(crate) const PULSE: Nanos = 20 * MILLISECOND;

/// Paths that the nodes of a run need.
#[derive(Debug, Clone)]
pub struct RunPaths {
    /// This program, which runs a node if called with `node`.
    pub program: PathBuf,
    /// The run directory, for logs and disks. Created if missing.
    pub dir: PathBuf,
    /// The workload file.
    pub workload: PathBuf,
    /// The hosts of the nodes, for the `remote` world.
    pub remote: Option<RemoteSettings>,
    /// Ends the wait for nodes that are starting.
    pub cancel: Cancel,
}

impl RunPaths {
    /// Uses `dir` as the run directory, with the workload in `workload.toml`.
    pub fn new(program: PathBuf, dir: PathBuf) -> Self {
        let workload = dir.join("workload.toml");
        Self { program, dir, workload, remote: None, cancel: Cancel::NEVER }
    }
}

/// Removes what killed runs have left on this machine: processes, network namespaces, and node data, in `store`
/// and in any other directory of a run. Returns what was removed.
pub fn remove_left_behind(store: &Path) -> Vec<String> {
    let mut left = end_orphans();
    left.extend(crate::network::netns::remove_left_behind());
    let dirs = leftovers::remove_left_behind(store);
    left.extend(dirs.into_iter().map(|dir| dir.display().to_string()));
    left
}

pub fn can_skew_clocks() -> bool {
    crate::programs::faketime::FakeTime::find().is_ok()
}

pub(crate) fn no_login(problem: String) -> LiveError {
    LiveError::SetUp { what: "the login", error: std::io::Error::other(problem) }
}

/// Creates the directory for node data, after removing the leftovers of killed runs.
fn make_disks(dir: &Path) -> Result<TempDir, LiveError> {
    for left in remove_left_behind(dir.parent().unwrap_or(dir)) {
        tracing::info!(left, "removed leftovers of a killed run");
    }
    let disks = dir.join(DISKS);
    crate::hosts::make_dir(dir)?;
    TempDir::new(&disks).map_err(|error| LiveError::Dir { dir: disks, error })
}

/// An event from a background thread.
#[derive(Debug)]
pub(crate) enum Event {
    /// An operation completed.
    Learned(Nanos, Completion),
    /// The response to an operation that had timed out.
    Late(Operation, Response),
    /// A node is listening.
    Listens(NodeId),
    /// A process has exited or closed its standard output.
    Ended(NodeId, u32),
    /// A node has sent the first message of this kind.
    MessageKind(&'static str),
    /// The awaited message has arrived over this link.
    Awaited(Link),
}

/// The part of a run's description that a live world needs.
#[derive(Debug, Clone, Copy)]
pub struct LiveSpec<'r> {
    pub target: &'r Target,
    /// Where Quorate's own nodes run.
    pub world: WorldKind,
    pub node_names: &'r [String],
    /// The hazards to prepare for: clocks are skewed by a library, and power failures need separate disks.
    pub hazards: Hazards,
    /// The number of clients.
    pub clients: u32,
    /// What they will write.
    pub volume: Volume,
    /// Whether the runner never blocks while clients need their thread: it injects no faults, and no client has a session
    /// to keep alive.
    pub is_plain_load: bool,
    /// Its latencies are minimums: real links and disks may be slower.
    pub settings: &'r SimSettings,
    pub live: LiveSettings,
    /// Where the nodes of an installed system come from and return to; `None` if they end with the run.
    pub slot: Option<&'r ClusterSlot>,
}

impl<'r> LiveSpec<'r> {
    /// The part of a run that a world of processes needs. `world` only matters for Quorate's own nodes.
    pub fn of(workload: &'r Workload, world: WorldKind) -> Self {
        Self {
            target: &workload.target,
            world,
            node_names: &workload.node_names,
            hazards: workload.hazards_to_prepare(),
            clients: workload.clients.count,
            volume: workload.volume(),
            is_plain_load: workload.nemesis.is_empty()
                && workload.clients.registers.object == Object::Register,
            settings: &workload.sim,
            live: workload.live,
            slot: None,
        }
    }

    #[must_use]
    pub fn in_slot(self, slot: Option<&'r ClusterSlot>) -> Self {
        Self { slot, ..self }
    }
}

/// What a run records besides its history.
#[derive(Debug)]
struct Story {
    log: MergedLog,
    /// The wall-clock time at which the history begins.
    origin: String,
    names: Vec<String>,
    /// The nodes that led at the last look.
    leaders: NodeSet,
}

impl Story {
    fn note_leaders(&mut self, leaders: NodeSet) {
        if std::mem::replace(&mut self.leaders, leaders) != leaders {
            let names: Vec<&str> = leaders.iter().map(|id| &*self.names[usize::from(id)]).collect();
            self.log.note(
                LEADER,
                if names.is_empty() { "none".to_owned() } else { names.join(" and ") },
            );
        }
    }
}

/// The threads on which the clients run.
#[derive(Debug)]
enum ClientThreads {
    Own(ClientTasks),
    Runner(Box<Direct>),
}

/// A cluster of live processes under fault injection.
#[derive(Debug)]
pub struct Live {
    began: Instant,
    clients: ClientThreads,
    hosts: Nodes,
    /// The nodes' data, removed after the nodes have stopped.
    _disks: TempDir,
    /// It ends after the nodes, so that it has their last lines. Benchmarks have none.
    story: Option<Story>,
    events: Receiver<Event>,
    /// The number of changes so far.
    applied: usize,
    /// When the nodes were last checked for unexpected exits.
    looked_at: Nanos,
    failure: Option<LiveError>,
    message_kinds: Vec<&'static str>,
    /// The link over which the awaited message has arrived.
    awaited: Option<Link>,
    late_responses: Vec<(Nanos, Operation, Response)>,
}

impl Live {
    /// Starts a cluster and its clients.
    pub fn launch(place: &RunPaths, spec: LiveSpec<'_>, seed: Seed) -> Result<Self, LiveError> {
        let disks = make_disks(&place.dir)?;
        let mask = spec.target.real().map(|real| real.spec.secrets.mask().clone());
        let cluster = spec.slot.map_or(&place.dir, |slot| &slot.dir);
        let log = MergedLog::start(&place.dir, cluster, mask.unwrap_or_default());
        let log = log.map_err(|error| LiveError::Dir { dir: place.dir.clone(), error })?;
        let mut world = start::nodes_and_clients(place, disks, spec, seed)?;
        let origin = log.begin(world.began);
        let mut story =
            Story { log, origin, names: spec.node_names.to_vec(), leaders: NodeSet::EMPTY };
        // The first operations may end before the first look.
        story.note_leaders(world.hosts.leaders().unwrap_or(NodeSet::EMPTY));
        world.story = Some(story);
        Ok(world)
    }

    /// The process id of a node; `None` if it is down.
    pub fn process(&self, node: NodeId) -> Option<u32> {
        self.hosts.process(node)
    }

    /// The client address of a node; `None` if it is not listening.
    pub fn address(&self, node: NodeId) -> Option<SocketAddr> {
        self.hosts.address(node)
    }

    /// Fails if a change has failed, or a node has exited by itself.
    fn check(&mut self) -> Result<(), LiveError> {
        self.failure.take().or_else(|| self.hosts.failure()).map_or(Ok(()), Err)
    }

    /// Checks for unexpected exits, at most once per [`PULSE`].
    fn look(&mut self) {
        if self.now() >= self.looked_at + PULSE {
            self.failure = self.check().err();
            if let Some(story) = &mut self.story
                && let Some(leaders) = self.hosts.leaders()
            {
                story.note_leaders(leaders);
            }
            // From the end: quoting a long log can take more than a pulse, and clients need a turn.
            self.looked_at = self.now();
        }
    }
}

impl World for Live {
    fn now(&self) -> Nanos {
        self.began.elapsed().as_nanos() as Nanos
    }

    fn poll_interval(&self) -> Option<Nanos> {
        Some(PULSE)
    }

    fn failure(&mut self) -> Option<WorldError> {
        self.failure.take().map(WorldError::from)
    }

    fn confirm_room(&mut self) -> Result<(), WorldError> {
        Ok(self.hosts.confirm_room()?)
    }

    fn invoke(&mut self, process: u32, node: NodeId, operation: Operation) {
        match &mut self.clients {
            ClientThreads::Own(clients) => clients.invoke(Request { process, node, operation }),
            ClientThreads::Runner(direct) => direct.invoke(process, node, operation),
        }
    }

    fn set_group(&mut self, process: u32, group: quorate_harness::protocol::ClientGroup) {
        if let Some(servers) = self.hosts.servers() {
            servers.set_group(process, group);
        }
    }

    fn apply(&mut self, change: &FaultAction) -> bool {
        let changed = self.hosts.apply(change).unwrap_or_else(|error| {
            self.failure.get_or_insert(error);
            false
        });
        self.hosts.watch(self.applied);
        self.applied += 1;
        changed
    }

    fn is_applying(&self) -> bool {
        self.hosts.is_applying()
    }

    fn is_under_way(&self, fault: &str, is_end: bool) -> bool {
        self.hosts.is_under_way(fault, is_end)
    }

    fn failovers(&self) -> Option<quorate_harness::world::Failovers> {
        self.hosts.failovers()
    }

    fn has_several_leaders(&self) -> bool {
        self.story.as_ref().is_some_and(|story| story.leaders.len() > 1)
    }

    fn take_late_responses(&mut self) -> Vec<(Nanos, Operation, Response)> {
        std::mem::take(&mut self.late_responses)
    }

    fn unconfirmed(&self) -> Vec<usize> {
        self.hosts.unconfirmed()
    }

    fn next(&mut self, until: Nanos) -> Option<(Nanos, Completion)> {
        loop {
            self.look();
            if self.failure.is_some() {
                return None;
            }
            let event = if let ClientThreads::Runner(direct) = &mut self.clients {
                let Ok(event) = self.events.try_recv() else { return direct.next(until) };
                Ok(event)
            } else {
                self.events.recv_timeout(Duration::from_nanos(until.saturating_sub(self.now())))
            };
            match event {
                Ok(Event::Learned(at, completion)) => return Some((at, completion)),
                Ok(Event::Late(operation, response)) => {
                    self.late_responses.push((self.now(), operation, response));
                }
                Ok(Event::Listens(node)) => tracing::debug!(node, "listening again"),
                Ok(Event::Ended(node, process)) => self.failure = self.hosts.ended(node, process),
                Ok(Event::MessageKind(kind)) => self.message_kinds.push(kind),
                Ok(Event::Awaited(link)) => {
                    self.awaited = Some(link);
                    return None;
                }
                Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => return None,
            }
        }
    }

    fn leader(&mut self) -> Option<NodeId> {
        let mut leader = self.hosts.leader();
        if leader.is_none() && self.hosts.failovers().is_some() {
            // A busy leader may answer too late, and the run needs a fault that hits it.
            leader = self.hosts.leaders().and_then(|claimants| claimants.iter().next());
        }
        // Some nodes are only asked when a fault needs to know.
        if let Some(story) = self.story.as_mut().filter(|_| self.hosts.leaders().is_none()) {
            story.note_leaders(leader.into_iter().collect());
        }
        leader
    }

    fn origin(&self) -> Option<&str> {
        self.story.as_ref().map(|story| story.origin.as_str())
    }

    fn note_fault(&mut self, text: String) {
        if let Some(story) = &self.story {
            story.log.note(NEMESIS, text);
        }
    }

    fn message_kinds(&self) -> &[&'static str] {
        &self.message_kinds
    }

    fn await_message(&mut self, kind: Option<&'static str>) {
        self.hosts.await_message(kind);
    }

    fn take_awaited(&mut self) -> Option<Link> {
        self.awaited.take()
    }

    fn are_nodes_unconnected(&self) -> bool {
        self.hosts.are_unconnected()
    }

    fn servers(&mut self) -> Option<&mut dyn Servers> {
        self.hosts.servers()
    }

    fn traffic(&self) -> Traffic {
        self.hosts.traffic()
    }

    fn traffic_timeline(&self) -> Option<TrafficTimeline> {
        self.hosts.traffic_timeline()
    }
}
