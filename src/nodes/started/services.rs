//! The services that the nodes of a server of the user share. Each has its own address, log and directory.

use std::io;
use std::sync::Arc;

use quorate_databases::cluster::own_server::{SharedService, command_of};
use quorate_databases::driver::{Cluster, Member};
use quorate_databases::own_server::{complete, is_missing_command, of_service, start_of_service};
use quorate_harness::nemesis::Link;
use quorate_harness::protocol::NodeId;
use quorate_harness::world::LiveError;
use quorate_platform::process::Process;
use tokio::net::TcpStream;

use super::confirmation::Flag;
use super::{COMMAND_MAX, Installed, hosts};
use crate::clients::first_requests::{unprepared, wait_for};
use crate::hosts::{LOGS, make_dir};
use crate::network::netns::Netns;
use crate::node_error;

#[derive(Debug)]
pub(super) struct Shared {
    pub(super) member: Member,
    /// Its place in the network.
    id: NodeId,
    /// `None` while it is down.
    pub(super) process: Option<Process>,
    /// Whether a node has talked to it. Otherwise its faults test nothing.
    pub(super) is_used: Flag,
}

impl Shared {
    pub(super) fn all(services: &[SharedService], cluster: &Cluster, netns: &Netns) -> Vec<Self> {
        let node = cluster.node(0);
        let service = |(id, SharedService { name, port }): (NodeId, &SharedService)| {
            let (name, dir) = ((*name).to_owned(), node.dir.with_file_name(name));
            let member =
                Member { name, ip: netns.address(id), dir, port: Some(*port), ..node.clone() };
            Self { member, id, process: None, is_used: Flag::default() }
        };
        (cluster.nodes.len() as NodeId..).zip(services).map(service).collect()
    }

    /// False if it was down.
    pub(super) fn kill(&mut self) -> bool {
        self.process.take().is_some_and(|mut process| process.kill())
    }

    /// The kernel may forget a neighbour after a minute, so this is asked at each fault, and at the end.
    pub(super) fn look_for_users(&self, netns: &Netns) {
        if !self.is_used.is_set() && netns.has_neighbour(self.id).unwrap_or(false) {
            self.is_used.set();
        }
    }

    /// The links between it and these nodes.
    pub(super) fn links(&self, nodes: &[NodeId]) -> Vec<Link> {
        nodes.iter().flat_map(|node| [(*node, self.id), (self.id, *node)]).collect()
    }
}

impl Installed {
    /// Starts one service after the other, so that each can use the earlier ones.
    pub(super) fn start_services(&mut self) -> Result<(), LiveError> {
        for place in 0..self.services.len() {
            self.launch_service(place)?;
            let service = self.services[place].member.clone();
            wait_for(
                &format!("the service {} to be ready", service.name),
                (self.max_wait, self.cancel),
                || {
                    self.look_after_services()?;
                    Ok(self.ask(
                        Box::pin(is_ready(Arc::clone(&self.cluster), service.clone())),
                        COMMAND_MAX,
                    ))
                },
            )?;
            let name = command_of("services", &service.name, "init");
            wait_for(&format!("`{name}` to succeed"), (self.max_wait, self.cancel), || {
                self.look_after_services()?;
                let Some(init) = of_service(&self.cluster, &service, "init") else {
                    return Ok(Ok(()));
                };
                let service = service.clone();
                let done = async move { complete(init, &service, name).await };
                match self.ask(Box::pin(done), self.max_wait) {
                    Err(why) if is_missing_command(&why) => Err(unprepared(why)),
                    result => Ok(result),
                }
            })?;
        }
        Ok(())
    }

    /// False if it runs already.
    pub(super) fn launch_service(&mut self, place: usize) -> Result<bool, LiveError> {
        let Shared { member, id, process, .. } = &mut self.services[place];
        if process.is_some() {
            return Ok(false);
        }
        make_dir(&member.dir)?;
        let command = start_of_service(&self.cluster, member);
        let mut inside = self.netns.inside(*id, &member.name, &hosts(&self.dir));
        inside.arg(command.get_program()).args(command.get_args());
        inside.envs(command.get_envs().filter_map(|(key, value)| Some((key, value?))));
        let log = self.dir.join(LOGS).join(format!("{}.log", member.name));
        let started = Process::start_alone(self.supervisor.command(&inside), &log);
        let started = started.map(|process| process.with_mask(self.real.spec.secrets.mask()));
        *process =
            Some(started.map_err(|error: io::Error| LiveError::Start {
                node: member.name.clone(),
                error,
            })?);
        Ok(true)
    }

    /// Fails if a service has exited by itself.
    pub(super) fn look_after_services(&mut self) -> Result<(), LiveError> {
        for Shared { member, process, .. } in &mut self.services {
            let Some(process) = process else { continue };
            if let Some(status) = process.ended() {
                let hint = if status.success() {
                    "; expected `start` to stay in the foreground"
                } else {
                    ""
                };
                return Err(node_error::ended(&member.name, &format!("{status}{hint}"), process));
            }
        }
        Ok(())
    }
}

async fn is_ready(cluster: Arc<Cluster>, service: Member) -> Result<(), String> {
    if let Some(ready) = of_service(&cluster, &service, "ready") {
        return complete(ready, &service, command_of("services", &service.name, "ready")).await;
    }
    let address = service.at(service.port.unwrap_or_default());
    let refused = |_| {
        format!(
            "nothing accepts connections at {address}; expected it to listen on $QUORATE_IP or 0.0.0.0, at its `port`"
        )
    };
    TcpStream::connect(address).await.map(drop).map_err(refused)
}
