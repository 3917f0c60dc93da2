//! Asks the nodes of a URL about their cluster, follows the members that they name, and compares what all say.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use super::super::LiveError;
use super::super::background::Background;
use super::CHANGE;
use super::reach::{START_MAX, member, requests, usual_modes};
use crate::protocol::{NODE_COUNT_MAX, list};
use crate::setup::{Discovered, Peer, Setup, View};
use crate::systems::{Address, Cluster, Existing, MEMBERS, TestData, configured};
use crate::topology::{Node, Role};

/// The time limit for a node to describe its cluster.
const ANSWER: Duration = Duration::from_secs(10);
/// The time limit for connecting to it.
const CONNECT: Duration = Duration::from_secs(3);
/// The most nodes that are asked at once.
const BATCH: usize = 64;

/// Which nodes the result has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Members {
    /// Those of the URL; if it has only one, or says so, all that answer.
    Usual,
    /// Those of the URL.
    Listed,
    /// All that answer, and no other.
    Answering,
}

/// An address that was asked.
#[derive(Debug)]
struct Asked {
    address: Address,
    /// `None` if its host has no IP address.
    at: Option<SocketAddr>,
    view: io::Result<View>,
}

struct Search<'a> {
    existing: &'a Existing,
    data: &'static dyn TestData,
    requests: Background,
    /// The nodes of the URL, then the members that were followed.
    asked: Vec<Asked>,
}

/// Reads the members, the version and the settings of a cluster, and changes nothing there. Returns the cluster with
/// the nodes to test, and with all that in the setup of its system.
///
/// # Errors
/// If no node answers, one refuses the login, or the URL leads to one node twice or to several clusters.
pub fn discover(existing: &Existing, members: Members) -> Result<Existing, LiveError> {
    let data = existing.system.test_data().expect("only such systems have URLs");
    let mut search = Search { existing, data, requests: requests()?, asked: Vec::new() };
    search.ask_listed()?;
    search.check_distinct()?;
    search.follow()?;
    search.check_connected()?;
    search.conclude(members)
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
        is_host && (peer.port.is_none() || peer.port == port)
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
                    let (modes, statements) =
                        (usual_modes(self.existing), self.existing.statements.clone());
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
        let late = |_| Err(io::Error::other(format!("no answer after {ANSWER:?}")));
        let asked = pending.into_iter().map(|(address, answer)| match answer {
            Ok((at, view)) => {
                Asked { address, at: Some(at), view: view.recv().unwrap_or_else(late) }
            }
            Err(error) => Asked { address, at: None, view: Err(error) },
        });
        Ok(asked.collect())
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
                let Asked { address, at, view } = self.asked.swap_remove(place.unwrap_or(0));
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

    /// Checks that the URL leads to different nodes of one cluster, as far as their identifiers tell.
    fn check_distinct(&self) -> Result<(), LiveError> {
        for (place, one) in self.asked.iter().enumerate() {
            for other in &self.asked[..place] {
                let (node, before) = (one.address.name.clone(), other.address.name.clone());
                if let Some(at) = one.at.filter(|_| one.at == other.at) {
                    return Err(LiveError::SameNode { node, other: before, at });
                }
                let Some((own, theirs)) = one.view().zip(other.view()) else { continue };
                if !own.cluster.is_empty()
                    && !theirs.cluster.is_empty()
                    && own.cluster != theirs.cluster
                {
                    return Err(refused(format!(
                        "{before} and {node} belong to different clusters, {} and {}; expected the nodes of one",
                        theirs.cluster, own.cluster
                    )));
                }
                if !own.own.is_empty() && own.own == theirs.own {
                    return Err(refused(format!(
                        "{before} and {node} lead to the same node, {}; expected the address of each node itself, not \
                         that of a proxy",
                        own.own
                    )));
                }
            }
        }
        Ok(())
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
            for mut asked in self.ask(&new)? {
                if let Some(problem) = asked.view().and_then(|view| self.foreign(view)) {
                    asked.view = Err(io::Error::other(problem));
                }
                self.asked.push(asked);
            }
        }
    }

    /// Why a view is not that of a further member: addresses within the cluster may lead elsewhere from here.
    fn foreign(&self, view: &View) -> Option<&'static str> {
        let known = || self.asked.iter().filter_map(Asked::view);
        if !view.cluster.is_empty()
            && known().any(|other| !other.cluster.is_empty() && other.cluster != view.cluster)
        {
            return Some("a node of another cluster answers there");
        }
        (!view.own.is_empty() && known().any(|other| other.own == view.own))
            .then_some("another member answers there")
    }

    /// Checks that the nodes of the URL know each other, if no identifier shows that they are one cluster.
    fn check_connected(&self) -> Result<(), LiveError> {
        let all: Vec<(&Asked, &View)> =
            self.asked.iter().filter_map(|asked| Some((asked, asked.view()?))).collect();
        if all.iter().any(|(_, view)| view.is_partial || view.members.is_empty()) {
            return Ok(());
        }
        let knows = |view: &View, asked: &Asked, theirs: &View| {
            let is_shared = |peer: &Peer| {
                theirs.members.iter().any(|other| {
                    !peer.id.is_empty() && peer.id == other.id
                        || peer.id != view.own
                            && other.id != theirs.own
                            && !peer.host.is_empty()
                            && (&peer.host, peer.port) == (&other.host, other.port)
                })
            };
            !view.cluster.is_empty() && view.cluster == theirs.cluster
                || view.members.iter().any(|peer| asked.is(peer) || is_shared(peer))
        };
        let (mut reached, mut others) = (all[..1].to_vec(), all[1..].to_vec());
        while let Some(place) = others.iter().position(|(asked, view)| {
            reached
                .iter()
                .any(|(other, theirs)| knows(view, other, theirs) || knows(theirs, asked, view))
        }) {
            reached.push(others.remove(place));
        }
        let is_listed =
            |asked: &Asked| self.listed().iter().any(|listed| std::ptr::eq(listed, asked));
        others.iter().find(|(asked, _)| is_listed(asked)).map_or(Ok(()), |(asked, _)| {
            Err(refused(format!(
                "{} and {} belong to different clusters: neither knows the other; expected the nodes of one",
                all[0].0.address.name, asked.address.name
            )))
        })
    }

    /// The index of the address at which a member answers, or else was asked.
    fn place_of(&self, peer: &Peer) -> Option<usize> {
        let answering = self.asked.iter().position(|asked| asked.view.is_ok() && asked.is(peer));
        answering.or_else(|| {
            self.asked.iter().position(|asked| asked.view.is_err() && asked.is_at(peer))
        })
    }

    /// The best view with the members that only others know, and for each member where it was asked.
    fn merge(&self) -> (View, Vec<Option<usize>>) {
        let views = || self.asked.iter().filter_map(Asked::view);
        let leads = |view: &View| {
            view.members.iter().any(|peer| peer.id == view.own && peer.node.is(Role::Primary))
        };
        let best = views().rev().max_by_key(|view| (leads(view), view.members.len()));
        let mut merged = best.cloned().unwrap_or_default();
        merged.members.retain(|peer| !peer.is_lead());
        let mut places: Vec<Option<usize>> =
            merged.members.iter().map(|peer| self.place_of(peer)).collect();
        for peer in views().flat_map(|view| &view.members).filter(|peer| !peer.is_lead()) {
            let place = self.place_of(peer);
            let is_same = |(other, at): (&Peer, &Option<usize>)| {
                place.is_some() && place == *at
                    || !peer.id.is_empty() && peer.id == other.id
                    || (peer.id.is_empty() || other.id.is_empty())
                        && peer.node.name == other.node.name
                        && (place.is_none() || at.is_none())
            };
            match merged.members.iter().zip(&places).position(is_same) {
                Some(known) => places[known] = places[known].or(place),
                None => {
                    merged.members.push(peer.clone());
                    places.push(place);
                }
            }
        }
        // A node that tells nothing about itself is still a member.
        for (place, asked) in self.listed().iter().enumerate() {
            if !places.contains(&Some(place))
                && asked.view().map_or(merged.is_partial, |view| view.members.is_empty())
            {
                merged.members.push(Peer::new("", &asked.address.name, &asked.address.host));
                places.push(Some(place));
            }
        }
        (merged, places)
    }

    /// Gives each member its state, and a name of its own: that in the URL, if it has one.
    fn name(&self, merged: &mut View, places: &[Option<usize>], keeps_hosts: bool) {
        let mut names: Vec<String> = self
            .listed()
            .iter()
            .filter(|asked| keeps_hosts || asked.address.is_named())
            .map(|asked| asked.address.name.clone())
            .collect();
        for (peer, place) in merged.members.iter_mut().zip(places) {
            let asked = place.map(|place| &self.asked[place]);
            let listed = asked.filter(|asked| {
                *place < Some(self.listed().len()) && (keeps_hosts || asked.address.is_named())
            });
            if let Some(asked) = listed {
                peer.node.name.clone_from(&asked.address.name);
            } else {
                let fallback = asked.map_or(&peer.id, |asked| &asked.address.host);
                let name = Address::plain_name(if peer.node.name.is_empty() {
                    fallback
                } else {
                    &peer.node.name
                });
                let port = peer.port.map(|port| format!("{name}-{port}"));
                let mut candidates = [name.clone()]
                    .into_iter()
                    .chain(port)
                    .chain((2..=names.len() + 2).map(|number| format!("{name}-{number}")));
                peer.node.name = candidates.find(|name| !names.contains(name)).unwrap_or_default();
                names.push(peer.node.name.clone());
            }
            let error = asked.and_then(|asked| asked.view.as_ref().err());
            peer.node.is_down = !peer.is_up.unwrap_or(error.is_none_or(is_final));
            if let (None, Some(error), true) = (peer.is_up, error, peer.node.is_down) {
                merged.notes.push(format!(
                    "{} counts as down, since it does not answer: {error}.",
                    peer.node.name
                ));
            }
        }
    }

    fn conclude(&self, members: Members) -> Result<Existing, LiveError> {
        let (mut url, listed) = (self.existing.parsed(), self.listed().len());
        let is_extended = match (members, url.option(&[MEMBERS])) {
            (Members::Listed, _) | (_, Some("listed")) => false,
            (Members::Answering, _) | (_, Some(_)) => true,
            (_, None) => listed == 1,
        };
        let (mut merged, places) = self.merge();
        self.name(&mut merged, &places, !is_extended);
        let node_at = |place: usize| {
            let member = places.iter().position(|other| *other == Some(place));
            member.map_or_else(
                || Node::new(&self.asked[place].address.name),
                |member| merged.members[member].node.clone(),
            )
        };
        let answers = |place: &usize| self.asked[*place].view.is_ok();
        let mut tested: Vec<usize> = (0..listed).collect();
        let answering =
            places.iter().flatten().filter(|place| answers(place) && node_at(**place).has_data());
        // Otherwise the URL leads to a node that only forwards, such as an agent of Consul.
        if is_extended && answering.clone().next().is_some() {
            tested.retain(|place| members != Members::Answering && !answers(place));
            tested.extend(answering);
        } else if is_extended || members == Members::Answering {
            tested.retain(|place| answers(place) && node_at(*place).has_data());
        }
        if tested.is_empty() {
            return Err(refused(
                "no member with data answers; expected the address of one".to_owned(),
            ));
        }
        if tested.len() > NODE_COUNT_MAX && members != Members::Answering {
            return Err(refused(format!(
                "the cluster has {} nodes; expected at most {NODE_COUNT_MAX} of them in the URL",
                tested.len()
            )));
        }
        tested.truncate(NODE_COUNT_MAX);
        let left_out = merged.members.iter().zip(&places).filter_map(|(peer, place)| {
            let why = match place.map(|place| (place, &self.asked[place])) {
                Some((place, _)) if tested.contains(&place) => return None,
                _ if !peer.node.has_data() => return None,
                _ if peer.node.is_down => "down".to_owned(),
                None => "its address is unknown".to_owned(),
                Some((_, Asked { view: Ok(_), .. })) => "not in the URL".to_owned(),
                Some((_, Asked { view: Err(error), address, .. })) => {
                    format!("at {}: {error}", address.host)
                }
            };
            Some((peer.node.name.clone(), why))
        });
        let views = self.asked.iter().enumerate();
        let views =
            views.filter_map(|(place, asked)| Some((node_at(place).name, asked.view()?.clone())));
        let nodes: Vec<Node> = tested.iter().map(|place| node_at(*place)).collect();
        let mut discovered =
            Discovered { left_out: left_out.collect(), views: views.collect(), merged };
        note_versions(&mut discovered);
        self.data.conclude(&mut discovered).map_err(refused)?;
        let addresses = tested.iter().zip(&nodes);
        url.nodes = addresses
            .map(|(place, node)| Address {
                name: node.name.clone(),
                ..self.asked[*place].address.clone()
            })
            .collect();
        let is_reported = |variant: &&&dyn crate::systems::System| {
            Some(variant.facts().name) == discovered.merged.variant
        };
        let system =
            url.system.test_data().and_then(|data| data.variants().iter().find(is_reported));
        let system = system.copied().unwrap_or(url.system);
        let setup =
            Setup { nodes, discovered: Some(discovered), ..self.existing.system.setup().clone() };
        Ok(Existing {
            system: configured(system, setup),
            url: url.to_string(),
            nodes: url.nodes,
            ..self.existing.clone()
        })
    }
}

/// Notes it if the nodes run different versions, as during an upgrade.
fn note_versions(Discovered { merged, views, .. }: &mut Discovered) {
    let is_told = |view: &View| !view.version.is_empty();
    let others = views
        .iter()
        .filter(|(_, view)| is_told(view) && is_told(merged) && view.title() != merged.title());
    let others: Vec<String> =
        others.map(|(name, view)| format!("{name} runs {}", view.title())).collect();
    if !others.is_empty() {
        merged
            .notes
            .push(format!("The versions differ: {}.", list(&others).replace(" or ", " and ")));
    }
}
