//! External programs that implement the HTTP interface, with a proxy for each link.

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use quorate_harness::nemesis::Link;
use quorate_harness::program::Program;
use quorate_harness::protocol::NodeId;
use quorate_harness::simulator::NetworkSettings;
use quorate_harness::support::rng::Seed;
use quorate_harness::world::{LiveError, Traffic, each};
use quorate_platform::process::{Process, STOP};
use quorate_workload::{Cut, LiveSettings};
use tokio::sync::watch;

use super::Programs;
use crate::background::Background;
use crate::hosts::Hosts;
use crate::network::links::Links;
use crate::programs::http_interface::{HttpClient, answers};
use crate::world::RunPaths;

/// Timeout of a readiness check.
const MAX_WAIT: Duration = Duration::from_secs(1);
/// Timeout of the command `leader`.
const LEADER_WAIT: Duration = Duration::from_secs(3);
/// Polling interval for nodes and commands.
const ASK_EVERY: Duration = Duration::from_millis(20);

#[derive(Debug)]
pub(crate) struct HttpNodes {
    program: Program,
    programs: Programs,
    addresses: Vec<SocketAddr>,
    links: Links,
    cut: Cut,
    failure: Option<LiveError>,
}

impl HttpNodes {
    /// Starts all nodes, and waits until they respond.
    pub(crate) fn start(
        program: &Program,
        place: &RunPaths,
        names: &[String],
        network: &NetworkSettings,
        live: LiveSettings,
        seed: Seed,
    ) -> Result<Self, LiveError> {
        let set_up = |what| move |error| LiveError::SetUp { what, error };
        let programs = Programs::new(names, place, live, stop(program))?;
        let addresses = free_addresses(names.len()).map_err(set_up("node addresses"))?;
        let known = addresses.iter().map(|address| watch::Sender::new(Some(*address)).subscribe());
        let known: Vec<_> = known.collect();
        let links = Links::start(&known, network, seed);
        let links = links.map_err(set_up("the links between nodes"))?;
        let (program, cut) = (program.clone(), live.cut);
        let mut nodes = Self { program, programs, addresses, links, cut, failure: None };
        for id in nodes.programs.ids() {
            nodes.launch(id)?;
        }
        nodes.wait_for_all()?;
        if let Some(command) = &nodes.program.leader {
            // A command that cannot run is reported before the first operation.
            nodes.find_leader(command)?;
        }
        Ok(nodes)
    }

    pub(crate) fn client(&self) -> HttpClient {
        HttpClient::new(self.addresses.clone())
    }

    fn launch(&mut self, id: NodeId) -> Result<(), LiveError> {
        let command = self.command(id, &self.program.start)?;
        let process = Process::start_alone(command, &self.programs.log(id));
        let process = process.map_err(|error| self.programs.cannot(id, error))?;
        self.programs.runs(id, process);
        Ok(())
    }

    /// A shell command with the addresses of a node and its peers in its environment.
    fn command(&self, id: NodeId, command: &str) -> Result<Command, LiveError> {
        let mut command = self.programs.command(id, command)?;
        let peers = self.programs.ids().filter_map(|to| {
            Some(format!("{}={}", self.programs.name(to), self.links.address(id, to)?))
        });
        command.env("QUORATE_PEERS", peers.collect::<Vec<_>>().join(" "));
        command.env("QUORATE_ADDRESS", self.addresses[usize::from(id)].to_string());
        Ok(command)
    }

    /// Runs a command that stops or kills a node, if there is one.
    fn order(&mut self, id: NodeId, command: Option<&str>) -> Result<(), LiveError> {
        let Some(command) = command else { return Ok(()) };
        let order = self.command(id, command)?;
        let order = Process::start_alone(order, &self.programs.log(id));
        let mut order = order.map_err(|error| self.programs.cannot(id, error))?;
        let deadline = Instant::now() + STOP;
        while Instant::now() < deadline {
            match order.ended() {
                None => sleep(ASK_EVERY),
                Some(status) if status.success() => return Ok(()),
                Some(status) => {
                    return Err(self.not_stopped(id, command, format!("failed ({status})")));
                }
            }
        }
        Err(self.not_stopped(id, command, format!("took longer than {STOP:?}")))
    }

    fn not_stopped(&self, id: NodeId, command: &str, problem: String) -> LiveError {
        LiveError::StopCommand {
            node: self.programs.name(id).to_owned(),
            command: command.to_owned(),
            problem,
            log: format!("its output is in {}", self.programs.log(id).display()),
        }
    }

    /// The first node for which the command `leader` succeeds in time.
    fn find_leader(&self, command: &str) -> Result<Option<NodeId>, LiveError> {
        let mut asked = Vec::new();
        for id in self.programs.ids().filter(|id| self.programs.process(*id).is_some()) {
            let process = Process::start_alone(self.command(id, command)?, &self.programs.log(id));
            asked.push((id, process.map_err(|error| self.programs.cannot(id, error))?));
        }
        let deadline = Instant::now() + LEADER_WAIT;
        for (id, mut process) in asked {
            let status = process.wait(deadline.saturating_duration_since(Instant::now()));
            match status.and_then(|status| status.code()) {
                Some(0) => return Ok(Some(id)),
                // The codes of a shell for a command that it cannot run.
                Some(126 | 127) => {
                    let error = io::Error::other(format!("cannot run `{command}`"));
                    return Err(LiveError::SetUp { what: "the command `leader`", error });
                }
                _ => {}
            }
        }
        Ok(None)
    }

    /// Waits until all nodes respond, whatever the response is.
    fn wait_for_all(&mut self) -> Result<(), LiveError> {
        let health_checks = Background::start("health checks", None)
            .map_err(|error| LiveError::SetUp { what: "the health checks", error })?;
        let deadline = Instant::now() + self.programs.max_wait;
        for id in self.programs.ids() {
            let address = self.addresses[usize::from(id)];
            loop {
                self.failure().map_or(Ok(()), Err)?;
                LiveError::if_interrupted(self.programs.cancel)?;
                match health_checks.answer(answers(address), MAX_WAIT).recv() {
                    Ok(Ok(())) => break,
                    _ if Instant::now() < deadline => sleep(ASK_EVERY),
                    Ok(Err(why)) => return Err(self.programs.not_ready(id, &why)),
                    Err(_) => {
                        let why = format!("no answer at {address} after {MAX_WAIT:?}");
                        return Err(self.programs.not_ready(id, &why));
                    }
                }
            }
        }
        Ok(())
    }
}

/// The command that shuts a node down, if there is one.
fn stop(program: &Program) -> Option<String> {
    program.stop.clone().or_else(|| program.kill.clone())
}

/// Free addresses for the nodes.
fn free_addresses(count: usize) -> io::Result<Vec<SocketAddr>> {
    let listen = |node| TcpListener::bind((quorate_platform::os::loopback(node), 0));
    // They may share an IP address, so no port is released before all are chosen.
    let all: Vec<TcpListener> = (1..).take(count).map(listen).collect::<io::Result<_>>()?;
    all.iter().map(TcpListener::local_addr).collect()
}

impl Hosts for HttpNodes {
    fn start(&mut self, id: NodeId) -> Result<bool, LiveError> {
        if self.programs.process(id).is_some() {
            return Ok(false);
        }
        self.launch(id)?;
        Ok(true)
    }

    /// The page cache survives, so unsynced writes cannot be lost.
    fn kill(&mut self, id: NodeId, _lose_unsynced: bool) -> bool {
        if self.programs.process(id).is_none() {
            return false;
        }
        let command = self.program.kill.clone();
        let ordered = self.order(id, command.as_deref());
        self.failure = self.failure.take().or(ordered.err());
        self.programs.kill(id)
    }

    fn wipe(&mut self, id: NodeId) -> Result<(), LiveError> {
        self.programs.wipe(id)
    }

    fn pause(&mut self, id: NodeId) -> bool {
        self.programs.pause(id)
    }

    fn resume(&mut self, id: NodeId) -> bool {
        self.programs.resume(id)
    }

    /// Returns false if the nodes do not use the proxies, as such nodes cannot be partitioned.
    fn set_cuts(&mut self, links: &[Link], is_cut: bool) -> io::Result<bool> {
        let cut = is_cut.then_some(self.cut);
        let changed = each(links, |(from, to)| self.links.set_cut(*from, *to, cut));
        Ok(changed && self.links.are_used())
    }

    fn set_slowness(&mut self, links: &[Link], slowness: u32) -> io::Result<bool> {
        let changed = each(links, |(from, to)| self.links.set_slowness(*from, *to, slowness));
        Ok(changed && self.links.are_used())
    }

    fn failure(&mut self) -> Option<LiveError> {
        self.failure.take().or_else(|| self.programs.ended())
    }

    fn leader(&mut self) -> Option<NodeId> {
        self.find_leader(self.program.leader.as_ref()?).unwrap_or_else(|error| {
            self.failure.get_or_insert(error);
            None
        })
    }

    fn process(&self, id: NodeId) -> Option<u32> {
        self.programs.process(id)
    }

    fn are_unconnected(&self) -> bool {
        !self.links.are_used()
    }

    fn traffic(&self) -> Traffic {
        Traffic { cut: self.links.have_blocked().into(), ..Traffic::default() }
    }

    fn address(&self, id: NodeId) -> Option<SocketAddr> {
        Some(self.addresses[usize::from(id)])
    }
}

impl Drop for HttpNodes {
    fn drop(&mut self) {
        let stop = stop(&self.program);
        let running = self.programs.ids().filter(|id| self.programs.process(*id).is_some());
        for id in running.collect::<Vec<_>>() {
            if let Err(error) = self.order(id, stop.as_deref()) {
                tracing::warn!(%error, "not shut down cleanly");
            }
        }
    }
}
