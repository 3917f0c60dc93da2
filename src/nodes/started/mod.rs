//! Nodes of an installed system, each one or more programs in its own network namespace.

mod confirmation;
mod faults;
mod files;
mod inspection;
mod leadership;
mod lifecycle;
mod logs;
mod maintenance;
mod members;
mod own_faults;
mod own_server;
pub mod power;
mod reconfiguration;
mod services;
mod setup;
mod slow_disks;
mod trigger;
mod upkeep;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::RecvTimeoutError;
use std::thread::sleep;
use std::time::{Duration, Instant};

use quorate_checker::Cancel;
use quorate_databases::cluster::endpoint::{Access, Login};
use quorate_databases::cluster::own_server::{ServerInterface, filled};
use quorate_databases::cluster::steering::Steering;
use quorate_databases::driver::facts::Scope;
use quorate_databases::driver::{
    AnyClient, Cluster, Driver, Member, Pending, RealCluster, Role, Service, Start, Statements,
    capabilities,
};
use quorate_databases::install::release::{Build, BuildError};
use quorate_databases::own_server::is_missing_command;
use quorate_databases::topology;
use quorate_harness::nemesis::{Link, Maintenance};
use quorate_harness::promise::Hazards;
use quorate_harness::protocol::NodeId;
use quorate_harness::simulator::NetworkSettings;
use quorate_harness::support::warnings::warn;
use quorate_harness::world::LiveError;
use quorate_harness::world::servers::Setup;
use quorate_platform::process::{Process, Supervisor, Warden};
use quorate_workload::LiveSettings;

use self::confirmation::Confirmations;
use self::lifecycle::Lifecycle;
use self::logs::LogTail;
use self::maintenance::Request;
use self::members::Members;
use self::own_server::Joining;
use self::reconfiguration::Reconfiguration;
use super::background::Background;
use super::clients::first_requests::Waiting;
use super::hosts::{Hosts, LOGS, file_name, make_dir};
use super::leaders::Leaders;
use super::network::delay::Delays;
use super::network::netns::Netns;
use super::node_error;
use super::programs::client_program::ClientFactory;
use super::programs::faketime::FakeTime;
use super::settings::SettingsCheck;
use super::started::power::Disk;
use super::world::{DISKS, RunPaths};

pub use slow_disks::can_slow_disks;

/// Timeout of a health check.
const MAX_WAIT: Duration = Duration::from_millis(500);
/// The same for a server of the user, whose check may be a script.
const COMMAND_MAX: Duration = Duration::from_secs(5);
/// Timeout of a membership change, and the least timeout of the cluster setup.
const CHANGE: Duration = Duration::from_secs(20);
/// A node that has been awaited for this long is mentioned if the run is stopped.
const START_NOTED: Duration = Duration::from_secs(5);
/// Polling interval for nodes that are not ready yet.
const ASK_EVERY: Duration = Duration::from_millis(50);

/// Nodes of an installed system.
#[derive(Debug)]
pub(super) struct Installed {
    real: RealCluster,

    /// All nodes of the run, by id, as clients address them.
    cluster: Arc<Cluster>,
    /// Those of them that the system consists of now.
    members: Members,
    nodes: Vec<Node>,
    /// The directory of the run, as an absolute path.
    dir: PathBuf,
    supervisor: Supervisor,
    /// Time limit for a node to become ready.
    max_wait: Duration,
    /// Ends the wait for them.
    cancel: Cancel,
    /// Runs requests to the nodes, in the namespace of the clients.
    health_checks: Arc<Background>,
    /// It comes after the thread that starts commands, and before the network that these would keep alive.
    warden: Warden,
    clients: ClientFactory,
    leaders: Leaders,
    delays: Delays,
    netns: Netns,
    /// Present if the run skews clocks.
    fake_time: Option<FakeTime>,
    /// The disks of the nodes, if power failures can happen or disks can fill up; otherwise empty.
    disks: Vec<Disk>,
    /// The links that the last change has cut.
    new_cut: Option<Vec<Link>>,
    /// The active partitions that have not dropped a packet yet, by number.
    cuts: Vec<(usize, Vec<Link>)>,
    /// The numbers of all partitions that have not.
    unconfirmed: Vec<usize>,
    /// The other faults that are only seen later to take effect.
    confirmations: Confirmations,
    tasks: upkeep::Tasks,
    /// What the nodes share. In the network, they follow the nodes.
    services: Vec<services::Shared>,
    own_faults: Vec<own_faults::InForce>,
}

/// One node; down if it has no running programs.
#[derive(Debug, Default)]
struct Node {
    running: Vec<Process>,
    /// Whether its disk was wiped since it last ran.
    is_wiped: bool,
    /// Clock skew in nanoseconds.
    clock_offset: i64,
    reconfiguration: Reconfiguration,
    lifecycle: Lifecycle,
    /// The maintenance that it is being asked for.
    requests: Vec<Request>,
    /// What slows its disk down.
    sync_delayer: Option<Process>,
    /// The logs of its programs.
    logs: Vec<PathBuf>,
    /// Where its lines begin in each. Those before are of an earlier cluster in the same directory.
    log_starts: Vec<u64>,
    /// The part of them that may still announce an election.
    elections: Option<LogTail>,
    /// The part that the runner has not searched for cues.
    unread: Option<LogTail>,
    joining: Option<Joining>,
    setup: Setup,
}

impl Node {
    /// Why it has not joined the cluster since it started with an empty disk; `None` if it has, or need not.
    fn join_refusal(&self) -> Option<String> {
        self.joining.as_ref()?.refusal()
    }

    /// Kills its programs. False if it had none.
    fn stop(&mut self) -> bool {
        let has_run = !self.running.is_empty();
        for mut process in self.running.drain(..) {
            self.lifecycle.note_crash(&mut process);
            process.kill();
        }
        self.lifecycle.end();
        // Only now, or the syncs that it holds back would still happen.
        self.sync_delayer = None;
        has_run
    }
}

impl Installed {
    /// Starts all nodes, and waits until the cluster is ready for clients.
    pub(super) fn start(
        real: &RealCluster,
        place: &RunPaths,
        names: &[String],
        network: &NetworkSettings,
        live: LiveSettings,
        hazards: Hazards,
    ) -> Result<Self, LiveError> {
        let system = real.system;
        real.spec.ensure_runnable().map_err(super::world::no_login)?;
        let found = real.find().map_err(|error| match error {
            BuildError::NotFound(error) => LiveError::NotFound(error),
            error => LiveError::SetUp { what: "the programs", error: io::Error::other(error) },
        })?;
        if system.lifecycle.is_none() {
            return Err(LiveError::SetUp { what: "the nodes", error: system.cannot_start() });
        }
        let _ = real.spec.observed.version.set(found.version.clone());
        tracing::info!(system = system.facts().name, version = found.version, "found");
        make_dir(&place.dir.join(LOGS))?;
        let no_dir = |error| LiveError::Dir { dir: place.dir.clone(), error };
        let dir = place.dir.canonicalize().map_err(no_dir)?;
        let set_up = |what| move |error| LiveError::SetUp { what, error };
        let shared = real.spec.server.as_ref().map_or(&[][..], |server| &server.additions.services);
        let netns = Netns::start((names.len() + shared.len()) as u16, network.loss);
        let netns = netns.map_err(set_up(super::world::NAMESPACES))?;
        let delays = Delays::new(names.len() as u16, network, real.spec.delays_links);
        let has_commands = real.spec.server.is_some()
            || real.spec.clients.program.is_some()
            || real.spec.has_operator;
        let warden = if has_commands { Warden::start(&place.program) } else { Ok(Warden::NONE) };
        let warden = warden.map_err(set_up("the commands"))?;
        let cluster = Arc::new(cluster_of(real, names, (&netns, &warden), &dir));
        let services = services::Shared::all(shared, &cluster, &netns);
        write_hosts(
            cluster.nodes.iter().chain(services.iter().map(|service| &service.member)),
            &dir,
        )
        .map_err(set_up("the hosts file"))?;
        let health_checks = Background::start("health checks", Some(&netns.clients()));
        let health_checks = Arc::new(health_checks.map_err(set_up("the health checks"))?);
        let nodes = names.iter().map(|_| Node::default()).collect();
        let fake_time = hazards.clock_skew.then(FakeTime::find).transpose();
        let fake_time = fake_time.map_err(set_up("clock skew"))?;
        let disks = cluster.nodes.iter().filter(|_| hazards.lost_unsynced);
        let disks = disks.map(|node| Disk::new(node.dir.clone())).collect::<Result<_, _>>();
        let disks = disks.map_err(set_up("power failures"))?;
        let (supervisor, max_wait) = (Supervisor::new(&place.program), live.start_timeout());
        let mut installed = Self {
            real: real.clone(),

            members: Members::none_of(&cluster),
            clients: ClientFactory::new(system, &cluster, &dir),
            leaders: Leaders::new(names.len(), leadership::PAUSE),
            cluster,
            nodes,
            dir,
            supervisor,
            max_wait,
            cancel: place.cancel,
            health_checks,
            warden,
            delays,
            netns,
            fake_time,
            disks,
            new_cut: None,
            cuts: Vec::new(),
            unconfirmed: Vec::new(),
            confirmations: Confirmations::default(),
            tasks: upkeep::Tasks::default(),
            services,
            own_faults: Vec::new(),
        };
        installed.delays.apply(&installed.netns).map_err(set_up("the delays of links"))?;
        installed.start_all()?;
        Ok(installed)
    }

    /// Whether another run can have these nodes, as they were started.
    pub(super) fn suits(&self, real: &RealCluster, hazards: Hazards) -> bool {
        let start =
            |real: &RealCluster| real.system.upkeep.map(|upkeep| upkeep.node_settings(real.spec()));
        let (own, other) = (self.real.spec(), real.spec());
        (self.real.system, start(&self.real)) == (real.system, start(real))
            && (&own.programs, &own.nodes, own.delays_links)
                == (&other.programs, &other.nodes, other.delays_links)
            && (!hazards.clock_skew || self.fake_time.is_some())
            && (!hazards.lost_unsynced || !self.disks.is_empty())
    }

    /// Prepares the nodes for another run, with its own modes and a new table. All faults of the last one have ended.
    pub(super) fn begin_again(
        &mut self,
        real: &RealCluster,
        names: &[String],
    ) -> Result<(), LiveError> {
        let mut real = real.clone();
        let earlier = &self.real.spec.observed;
        let _ = real.spec.observed.version.set(earlier.version.get().cloned().unwrap_or_default());
        real.spec_mut().observed.earlier_runs = earlier.earlier_runs + 1;
        self.cluster = Arc::new(cluster_of(&real, names, (&self.netns, &self.warden), &self.dir));
        self.members = Members::none_of(&self.cluster);
        self.cluster.ids().for_each(|id| self.members.insert(id));
        self.clients = ClientFactory::new(real.system, &self.cluster, &self.dir);
        (self.real, self.confirmations, self.cuts, self.unconfirmed) =
            (real, Confirmations::default(), Vec::new(), Vec::new());
        self.failure().map_or(Ok(()), Err)?;
        self.prepare()?;
        self.sync_disks()
    }

    fn starter(&self) -> &'static dyn capabilities::Lifecycle {
        self.real.system.lifecycle.expect("`start` has checked it")
    }

    pub(super) fn client(&self) -> AnyClient {
        self.clients.client()
    }

    /// The clients of a run.
    pub(super) fn ready_clients(
        &self,
        count: u32,
        timeouts: super::clients::Timeouts,
    ) -> Vec<AnyClient> {
        self.clients.ready((count, timeouts), Some(&self.of_clients()), self.cancel)
    }

    pub(super) fn cluster(&self) -> &Arc<Cluster> {
        &self.cluster
    }

    /// The network namespace of the clients.
    pub(super) fn of_clients(&self) -> String {
        self.netns.clients()
    }

    /// Starts all programs of a member.
    fn launch(&mut self, id: NodeId, start: Start) -> Result<(), LiveError> {
        let name = &self.cluster.node(id).name.clone();
        let cannot = |error| LiveError::Start { node: name.clone(), error };
        make_dir(&self.cluster.node(id).dir)?;
        if let Some(disk) = self.disks.get_mut(usize::from(id)) {
            disk.mount().map_err(cannot)?;
            disk.free();
        }
        self.damage_files(id).map_err(cannot)?;
        let clock = self.clock(id);
        if self.fake_time.is_some() {
            FakeTime::set(&clock, self.nodes[usize::from(id)].clock_offset).map_err(cannot)?;
        }
        let (members, position) = (self.cluster_to_start(id), self.members.position(id));
        let services = self.starter().services(&members, position, start).map_err(cannot)?;
        if start == Start::First {
            self.nodes[usize::from(id)].setup =
                setup::of(self.cluster.node(id), &services, &self.real.spec.secrets);
        }
        let only = services.len() == 1;
        for Service { name: service, command } in services {
            let log = if only { format!("{name}.log") } else { format!("{name}-{service}.log") };
            let log = self.dir.join(LOGS).join(log);
            let mut inside = self.netns.inside(id, name, &hosts(&self.dir));
            inside.arg(command.get_program()).args(command.get_args());
            if let Ok(Some(build)) = Build::of(self.real.system.facts(), members.spec()) {
                inside.env("PATH", build.search_path());
            }
            inside.envs(command.get_envs().filter_map(|(key, value)| Some((key, value?))));
            inside.current_dir(command.get_current_dir().unwrap_or(&self.cluster.node(id).dir));
            if let Some(fake_time) = &self.fake_time {
                fake_time.load(&mut inside, &clock);
            }
            let log_start = log.metadata().map_or(0, |log| log.len());
            let process = Process::start_alone(self.supervisor.command(&inside), &log);
            let process = process.map_err(cannot)?.with_mask(self.real.spec.secrets.mask());
            let node = &mut self.nodes[usize::from(id)];
            node.running.push(process);
            if !node.logs.contains(&log) {
                node.logs.push(log);
                node.log_starts.push(log_start);
            }
        }
        Ok(())
    }

    /// The file with the clock skew of a node. It is outside the node's directory, which may be wiped.
    fn clock(&self, id: NodeId) -> PathBuf {
        self.dir.join(DISKS).join(format!("{}.clock", self.cluster.node(id).name))
    }

    /// Adds all nodes to the cluster, waits until they are ready, and sets up the cluster.
    fn start_all(&mut self) -> Result<(), LiveError> {
        self.start_services()?;
        // The first members are configured to know each other before any of them runs.
        self.cluster.ids().for_each(|id| self.members.insert(id));
        for id in self.cluster.ids() {
            self.add_member(id, Start::First);
            // Admission can only depend on the nodes started before it.
            self.await_reconfiguration(id, id.saturating_sub(1))?;
        }
        self.cluster.ids().try_for_each(|id| self.await_ready(id))?;
        self.prepare()?;
        let spec = Arc::clone(&self.real.spec);
        if spec.server.is_some() {
            self.form_cluster()?;
        }
        if spec.server.is_some() || spec.clients.program.is_some() {
            self.try_client()?;
            self.check_description()?;
        }
        self.place_leader()?;
        self.sync_disks()
    }

    /// Hands the lead to the node that is to be the primary, if the system elects one by itself.
    fn place_leader(&mut self) -> Result<(), LiveError> {
        let primary = self.real.spec.nodes.iter().position(|node| node.is(topology::Role::Primary));
        let Some((id, lead)) = primary.zip(self.real.maintenance(Maintenance::Lead)) else {
            return Ok(());
        };
        let (members, position) = (self.members.cluster(), self.members.position(id as NodeId));
        self.wait(id as NodeId, |this| Ok(this.ask(lead(&members, position), this.answer_max())))
    }

    /// A power failure only loses what is written during the run, not the installation.
    fn sync_disks(&self) -> Result<(), LiveError> {
        let synced = self.disks.iter().try_for_each(Disk::sync);
        synced.map_err(|error| LiveError::SetUp { what: "the disks", error })
    }

    /// Waits until a member is ready for clients.
    fn await_ready(&mut self, id: NodeId) -> Result<(), LiveError> {
        let (members, position) = (self.members.cluster(), self.members.position(id));
        self.wait(id, |this| {
            Ok(this.ask(this.starter().ready(&members, position), this.answer_max()))
        })
    }

    /// The time limit of a health check.
    fn answer_max(&self) -> Duration {
        if self.real.spec.server.is_some() { COMMAND_MAX } else { MAX_WAIT }
    }

    /// Repeats an attempt until it succeeds, or the time of a node to become ready is over. The inner error of an
    /// attempt says why it is too early; the outer one ends the wait.
    fn wait(
        &mut self,
        id: NodeId,
        attempt: impl Fn(&mut Self) -> Result<Result<(), String>, LiveError>,
    ) -> Result<(), LiveError> {
        let (begun, mut last) = (Instant::now(), None);
        let (deadline, mut waiting) = (begun + self.max_wait, Waiting::begin());
        loop {
            self.failure().map_or(Ok(()), Err)?;
            LiveError::if_interrupted(self.cancel).inspect_err(|_| {
                // A time limit may end the wait first, and would hide why no run has begun.
                if let Some(why) = last.as_ref().filter(|_| begun.elapsed() > START_NOTED) {
                    let (node, logs) = (&self.cluster.node(id).name, self.dir.join(LOGS));
                    warn(&format!(
                        "{node} never became ready: {why}; its log is in {}",
                        logs.display()
                    ));
                }
            })?;
            match attempt(self)? {
                Ok(()) => return Ok(()),
                Err(why) if Instant::now() > deadline => {
                    let node = &self.cluster.node(id).name;
                    let first = self.nodes[usize::from(id)].running.first();
                    return Err(node_error::not_ready(node, self.max_wait, &why, first));
                }
                Err(why) => {
                    waiting.tell(&format!("{} to be ready", self.cluster.node(id).name), &why);
                    last = Some(why);
                }
            }
            sleep(ASK_EVERY);
        }
    }

    /// Sets up the cluster. On a busy machine, that can take as long as the start of a node.
    fn prepare(&mut self) -> Result<(), LiveError> {
        let (system, max_wait) = (self.real.system.facts().name, self.max_wait.max(CHANGE));
        let (deadline, mut waiting) = (Instant::now() + max_wait, Waiting::begin());
        while let Err(why) = self.try_to_prepare(max_wait)? {
            // The user's `init` may need a leader, which the nodes have yet to elect.
            let is_early = self.real.spec.server.is_some() && !is_missing_command(&why);
            if !is_early || Instant::now() >= deadline {
                return Err(LiveError::Unprepared { system, why });
            }
            self.failure().map_or(Ok(()), Err)?;
            LiveError::if_interrupted(self.cancel)?;
            waiting.tell("`init` to succeed", &why);
            sleep(4 * ASK_EVERY);
        }
        let check = SettingsCheck {
            real: &self.real,
            cluster: &self.members.cluster(),
            requests: &self.health_checks,
            cancel: self.cancel,
        };
        check.confirm_applied(&[Scope::Servers, Scope::TestData])
    }

    /// The inner error says why the cluster has refused.
    fn try_to_prepare(&self, max_wait: Duration) -> Result<Result<(), String>, LiveError> {
        let (starter, cluster) = (self.starter(), self.members.cluster());
        let preparation = starter.prepare(&cluster);
        let request = async move {
            preparation.await?;
            starter.check_read_mode(&cluster).await.map_err(|missing| {
                let _ = cluster.spec().observed.missing_read_mode.set(missing.mode);
                missing.to_string()
            })
        };
        let answer = self.health_checks.answer(request, max_wait);
        loop {
            match answer.recv_timeout(ASK_EVERY) {
                Ok(prepared) => return Ok(prepared),
                Err(RecvTimeoutError::Timeout) => LiveError::if_interrupted(self.cancel)?,
                Err(RecvTimeoutError::Disconnected) => {
                    return Ok(Err(format!("no answer after {max_wait:?}; raise --start-timeout")));
                }
            }
        }
    }

    /// Sends a request to the cluster, and waits for the response.
    fn ask<T: Send + 'static>(
        &self,
        question: Pending<Result<T, String>>,
        max_wait: Duration,
    ) -> Result<T, String> {
        let answered = self.health_checks.answer(question, max_wait).recv();
        answered.unwrap_or_else(|_| Err(format!("no answer after {max_wait:?}")))
    }
}

impl Drop for Installed {
    fn drop(&mut self) {
        for id in self.cluster.ids() {
            self.kill(id, false);
        }
        self.services.iter_mut().for_each(|service| _ = service.kill());
    }
}

/// The first node that considers itself the leader.
pub(super) fn leader(
    system: &Driver,
    cluster: &Arc<Cluster>,
    health_checks: &Background,
) -> Option<NodeId> {
    leader_among(cluster.ids(), system, cluster, health_checks)
}

fn leader_among(
    nodes: impl IntoIterator<Item = NodeId>,
    system: &Driver,
    cluster: &Arc<Cluster>,
    health_checks: &Background,
) -> Option<NodeId> {
    let ask = |id| (id, health_checks.answer(system.db.health(cluster, id), MAX_WAIT));
    let asked: Vec<_> = nodes.into_iter().map(ask).collect();
    let leads = |answer: Result<Result<Role, String>, _>| answer == Ok(Ok(Role::Leader));
    asked.into_iter().find(|(_, told)| leads(told.recv())).map(|(id, _)| id)
}

/// The nodes of a run in `dir`, as clients address them.
fn cluster_of(
    real: &RealCluster,
    names: &[String],
    (netns, warden): (&Netns, &Warden),
    dir: &Path,
) -> Cluster {
    let spec = real.spec();
    let mut access = Access::of_cluster(Arc::clone(&real.spec));
    access.mark = warden.mark();
    access.steering =
        Arc::new(Steering::of_nodes((0..names.len() as NodeId).map(|id| file_name(names, id))));
    if let Some(ServerInterface::Protocol { user, password, database, .. }) =
        spec.server.as_ref().map(|it| &it.interface)
    {
        let secrets: Vec<(&str, String)> =
            spec.secrets.variables().map(|(name, value)| (name, value.to_owned())).collect();
        access.login = user.as_ref().or(password.as_ref()).map(|_| Login {
            user: user.clone().unwrap_or_default(),
            password: filled(password.as_deref().unwrap_or_default(), &secrets),
        });
        access.path.clone_from(database);
    }
    let (access, port) = (Arc::new(access), spec.server.as_ref().map(|server| server.port));
    let member = |id| {
        let name = file_name(names, id);
        let dir = dir.join(DISKS).join(&name);
        Member { name, ip: netns.address(id), dir, port, access: Arc::clone(&access) }
    };
    let nodes = (0..names.len() as NodeId).map(member).collect();
    Cluster { modes: real.modes, nodes, statements: Statements(spec.clients.statements.clone()) }
}

/// The hosts file of the cluster.
fn hosts(dir: &Path) -> PathBuf {
    dir.join(DISKS).join(Member::HOSTS)
}

fn write_hosts<'m>(members: impl Iterator<Item = &'m Member>, dir: &Path) -> io::Result<()> {
    let mut text = "127.0.0.1 localhost\n".to_owned();
    for node in members {
        text += &format!("{} {}\n", node.ip, node.name);
    }
    std::fs::create_dir_all(dir.join(DISKS))?;
    std::fs::write(hosts(dir), text)
}
