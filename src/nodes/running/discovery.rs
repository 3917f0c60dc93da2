//! Asks the nodes of a URL about their cluster, follows the members that they name, and compares what all say.

mod identity;
mod members;

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use quorate_databases::cluster::site::{Helper, Site};
use quorate_databases::cluster::view::{Peer, View};
use quorate_databases::driver::{Address, Cluster, Existing, PASSWORD, TestData};
use quorate_databases::topology::Role;
use quorate_harness::support::time::Nanos;
use quorate_harness::world::LiveError;

use super::super::background::Background;
use super::CHANGE;
use super::fit::free_connections;
use super::reach::{START_MAX, member, requests};

/// The time limit for a node to describe its cluster, which may have thousands of topics.
const ANSWER: Duration = Duration::from_secs(20);
/// The time limit for connecting to it.
const CONNECT: Duration = Duration::from_secs(3);
/// The most nodes that are asked at once.
const BATCH: usize = 64;

/// Which nodes the result has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Members {
    /// Those of the URL; if it has only one, or says so, all that answer.
    Usual,
    /// Those of the URL.
    Listed,
    /// All that answer, and no other, for a caller that creates nothing.
    Answering,
}

/// An address that was asked.
#[derive(Debug)]
struct Asked {
    address: Address,
    /// `None` if its host has no IP address.
    at: Option<SocketAddr>,
    view: io::Result<View>,
    /// Its address and its port among containers, where this machine may use others.
    inside: Option<(String, u16)>,
}

struct Search<'a> {
    existing: &'a Existing,
    data: &'static dyn TestData,
    requests: Background,
    /// The nodes of the URL, then the members that were followed.
    asked: Vec<Asked>,
}

/// Reads the members, the version and the settings of a cluster, and changes nothing there. Returns the cluster with
/// the nodes to test, and with all that in its description.
///
/// # Errors
/// If no node answers, one refuses the login, or the URL leads to one node twice or to several clusters.
pub fn discover(existing: &Existing, members: Members) -> Result<Existing, LiveError> {
    let data = existing
        .real
        .system
        .test_data
        .ok_or_else(|| refused("the system has no URLs".to_owned()))?;
    if let Site { location: Some(location), located: None, .. } = &existing.spec().site {
        return Err(refused(format!(
            "its nodes are those of {location}, which this command does not look up; expected `quorate run` or `quorate \
             torture`, or `quorate regress --against` with the workload"
        )));
    }
    existing.spec().secrets.require().map_err(crate::world::no_login)?;
    let existing = &mut existing.with_environment().map_err(refused)?;
    existing.real.spec_mut().is_read_only = members == Members::Answering;
    let mut search = Search { existing, data, requests: requests()?, asked: Vec::new() };
    search.ask_listed()?;
    search.check_distinct()?;
    search.follow()?;
    search.check_connected()?;
    let failover = search.failover()?;
    let mut discovered = search.conclude(members, failover)?;
    if members == Members::Usual {
        discovered.real.spec_mut().site.free_connections = free_connections(&discovered)?;
    }
    Ok(discovered)
}

fn refused(problem: String) -> LiveError {
    LiveError::SetUp { what: "the connection", error: io::Error::other(problem) }
}

/// Whether asking again cannot help.
fn is_final(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::PermissionDenied
            | ErrorKind::Unsupported
            | ErrorKind::InvalidInput
            | ErrorKind::InvalidData
    )
}

impl Asked {
    fn view(&self) -> Option<&View> {
        self.view.as_ref().ok()
    }

    fn as_helper(&self) -> Helper {
        let Address { name, host, .. } = self.address.clone();
        Helper { name, host, port: self.at.map(|at| at.port()) }
    }

    /// Whether it is this member.
    fn is(&self, peer: &Peer) -> bool {
        match self.view().map(|view| &view.own).filter(|own| !own.is_empty() && !peer.id.is_empty())
        {
            Some(own) => *own == peer.id,
            None => self.is_at(peer),
        }
    }

    /// Whether it has the address of this member.
    fn is_at(&self, peer: &Peer) -> bool {
        let port = self.at.map(|at| at.port()).or(self.address.port);
        let is_host = self.address.host == peer.host
            || self.at.is_some_and(|at| peer.host.parse() == Ok(at.ip()));
        let is_inside = |(ip, port): &(String, u16)| {
            let is_named = peer.host.split('.').next() == Some(&self.address.name);
            (is_named || !ip.is_empty() && peer.host == *ip)
                && peer.port.is_none_or(|it| it == *port)
        };
        is_host && (peer.port.is_none() || peer.port == port)
            || self.inside.as_ref().is_some_and(is_inside)
    }
}

impl Search<'_> {
    fn listed(&self) -> &[Asked] {
        &self.asked[..self.existing.nodes.len()]
    }

    /// Asks some nodes at once.
    fn ask(&self, addresses: &[Address]) -> Result<Vec<Asked>, LiveError> {
        let mut pending = Vec::new();
        for address in addresses {
            let answer = match member(self.existing, address) {
                Ok(member) => {
                    let at = member.at(self.data.port());
                    let (modes, statements) = (
                        self.existing.real.system.default_modes(),
                        self.existing.statements.clone(),
                    );
                    let view = self
                        .data
                        .describe(&Arc::new(Cluster { modes, nodes: vec![member], statements }), 0);
                    let view = async move {
                        // A host that is down may drop all packets.
                        tokio::time::timeout(CONNECT, tokio::net::TcpStream::connect(at)).await??;
                        view.await
                    };
                    Ok((at, self.requests.answer(view, ANSWER)))
                }
                Err(LiveError::Unreachable { error, .. }) => {
                    Err(io::Error::new(ErrorKind::HostUnreachable, error))
                }
                Err(error) => return Err(error),
            };
            pending.push((address.clone(), answer));
        }
        let late = |_| {
            Err(io::Error::other(format!(
                "no answer after {ANSWER:?}; it may be paused, require TLS, or be another product"
            )))
        };
        let located = self.existing.spec().site.located.as_ref();
        let asked = pending.into_iter().map(|(address, answer)| {
            let inside = located.and_then(|it| {
                Some((it.ips.get(&address.name)?.clone(), *it.ports.get(&address.name)?))
            });
            match answer {
                Ok((at, view)) => {
                    let view = view.recv().unwrap_or_else(late);
                    Asked {
                        address,
                        at: Some(at),
                        view: view.map_err(|error| self.for_user(error)),
                        inside,
                    }
                }
                Err(error) => Asked { address, at: None, view: Err(error), inside },
            }
        });
        Ok(asked.collect())
    }

    /// An error without the password, which a server may quote. If a password is what is missing, it says where to put one.
    fn for_user(&self, error: io::Error) -> io::Error {
        let said = error.to_string();
        let mut text = self.existing.spec().secrets.mask().text(&said);
        let has_password = self.existing.login.iter().any(|login| !login.password.is_empty());
        if error.kind() == ErrorKind::PermissionDenied && !has_password && !text.contains(PASSWORD)
        {
            let cause = text.trim_end_matches('.');
            text = format!("{cause}. If this needs a password or a token, set {PASSWORD}");
        }
        if text == said { error } else { io::Error::new(error.kind(), text) }
    }

    /// Asks the nodes of the URL until one answers: they may only just have been started.
    fn ask_listed(&mut self) -> Result<(), LiveError> {
        let begun = Instant::now();
        loop {
            self.asked = self.ask(&self.existing.nodes)?;
            let errors = || self.asked.iter().filter_map(|asked| asked.view.as_ref().err());
            let is_starting = |error: &io::Error| match error.kind() {
                ErrorKind::ConnectionRefused => begun.elapsed() < START_MAX,
                ErrorKind::HostUnreachable
                | ErrorKind::NetworkUnreachable
                | ErrorKind::TimedOut => false,
                _ => begun.elapsed() < CHANGE,
            };
            let has_failed = errors().any(is_final);
            if !has_failed && errors().count() < self.asked.len() {
                return Ok(());
            }
            if has_failed || !errors().any(is_starting) {
                let place =
                    self.asked.iter().position(|asked| asked.view.as_ref().is_err_and(is_final));
                let Asked { address, at, view, .. } = self.asked.swap_remove(place.unwrap_or(0));
                let (at, error) = (
                    at.map_or(address.host, |at| at.to_string()),
                    view.expect_err("it has failed"),
                );
                return Err(if has_failed {
                    refused(format!("{} at {at}: {error}", address.name))
                } else {
                    LiveError::Unreachable { node: address.name, at, error }
                });
            }
            thread::sleep(Duration::from_millis(200));
        }
    }

    /// The longest time that a node, or a helper with its protocol, waits before it replaces a leader.
    fn failover(&self) -> Result<Option<Nanos>, LiveError> {
        let helpers =
            self.existing.spec().site.helpers.iter().filter(|helper| helper.port.is_some());
        let helpers = self.ask(&helpers.map(Address::of_helper).collect::<Vec<_>>())?;
        Ok(self.asked.iter().chain(&helpers).filter_map(|asked| asked.view()?.failover).max())
    }

    /// The address at which to ask a member that `by` has reported; `None` if there is none, or it cannot be meant for
    /// this machine.
    fn address_of(peer: &Peer, by: &Asked) -> Option<Address> {
        let ip = peer.host.parse::<std::net::IpAddr>().ok();
        let is_local = peer.host == "localhost" || ip.is_some_and(|ip| ip.is_loopback());
        let is_usable = Address::is_host(&peer.host)
            && !ip.is_some_and(|ip| ip.is_unspecified())
            && (!is_local || by.at.is_some_and(|at| at.ip().is_loopback()));
        let name = Address::plain_name(&peer.node.name);
        // Only its own answer shows whether an arbiter is up, if the others do not tell.
        let is_wanted = peer.node.has_data() || peer.node.is(Role::Arbiter) && peer.is_up.is_none();
        (is_usable && is_wanted).then(|| Address {
            name,
            host: peer.host.clone(),
            port: peer.port.or(by.address.port),
        })
    }

    /// Asks the members that nodes have named, and those that they name in turn.
    fn follow(&mut self) -> Result<(), LiveError> {
        loop {
            let mut new: Vec<Address> = Vec::new();
            for by in &self.asked {
                let peers = by.view().into_iter().flat_map(|view| &view.members);
                let peers = peers.filter(|peer| {
                    !self.asked.iter().any(|asked| asked.is(peer) || asked.is_at(peer))
                });
                for address in peers.filter_map(|peer| Self::address_of(peer, by)) {
                    let is_same = |other: &Address| {
                        (&other.host, other.port) == (&address.host, address.port)
                    };
                    if !new.iter().chain(self.asked.iter().map(|asked| &asked.address)).any(is_same)
                    {
                        new.push(address);
                    }
                }
            }
            if new.is_empty() {
                return Ok(());
            }
            new.truncate(BATCH);
            if self.existing.spec().site.is_forwarded() {
                // Outside their cluster, these addresses may be those of other hosts.
                let unasked = |address| Asked {
                    address,
                    at: None,
                    inside: None,
                    view: Err(io::Error::other("it is none of the pods that run")),
                };
                self.asked.extend(new.into_iter().map(unasked));
                continue;
            }
            for mut asked in self.ask(&new)? {
                if let Some(problem) = asked.view().and_then(|view| self.foreign(view)) {
                    asked.view = Err(io::Error::other(problem));
                }
                self.asked.push(asked);
            }
        }
    }
}
