//! What is left of a cluster in an outage, in a form that can be run.

use quorate_databases::topology::{Layout, Lost, ReplicaSet, Replicas};
use quorate_harness::latency::Latency;
use quorate_harness::protocol::{Configuration, NodeId, PlacedLeader, Protocol, Setting};
use quorate_harness::quorum::{Formula, Zone};
use quorate_workload::guarantee::with_layout;

use super::Site;
use crate::Row;

/// Outages that leave equal scenes are timed once.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Scene {
    pub(super) config: Configuration,
    pub(super) links: Vec<(NodeId, NodeId, Latency)>,
    pub(super) down: Vec<NodeId>,
    /// The nodes that get operations.
    pub(super) zones: Vec<Zone>,
}

/// The replicas of a key during an outage.
#[derive(Debug, Clone, Copy)]
pub(super) struct Remains<'r> {
    pub(super) site: &'r Site,
    pub(super) row: &'r Row,
    pub(super) set: &'r ReplicaSet,
    /// By node of the cluster.
    pub(super) is_down: &'r [bool],
}

impl Remains<'_> {
    /// The replicas that are up and hold data.
    pub(super) fn live(&self) -> Vec<usize> {
        let replicas = self.set.replicas.iter().copied();
        replicas
            .filter(|node| !self.is_down[*node] && self.site.topology().nodes[*node].has_data())
            .collect()
    }

    /// By node of the model, the replica that it stands for; `None` if there are too few.
    fn stand_ins(&self) -> Vec<Option<usize>> {
        let (config, nodes) = (&self.row.workload.config, &self.site.topology().nodes);
        let is_counted =
            config.system.is_none() && config.protocol.has(Setting::R) && config.witnesses == 0;
        let mut replicas = self.set.replicas.clone();
        replicas.sort_unstable();
        if config.levels.is_some() || is_counted {
            replicas.sort_by_key(|node| (self.is_down[*node], self.site.links.place(*node)));
        }
        let mut next_in = |centre: Option<&Zone>| {
            let is_there =
                |node: &usize| centre.is_none_or(|centre| nodes[*node].region == centre.name);
            Some(replicas.remove(replicas.iter().position(is_there)?))
        };
        let centres = || config.data_centres.iter().filter(|_| config.data_centres.len() > 1);
        (0..config.n.into())
            .map(|node| next_in(centres().find(|centre| centre.nodes.contains(node))))
            .collect()
    }

    /// The links of a model whose nodes stand for these. Clients soon know a dead node, and then treat it as the farthest.
    fn links(&self, nodes: &[Option<usize>]) -> Vec<(NodeId, NodeId, Latency)> {
        let ends = || (0..).zip(nodes.iter().copied());
        let link = |(from, one): (NodeId, Option<usize>), (to, other): (NodeId, Option<usize>)| {
            let time = match one.zip(other) {
                Some((one, other)) => self.site.links.between(one, other)?,
                None => Latency::Constant(self.row.workload.sim.timeout),
            };
            (from != to).then_some((from, to, time))
        };
        ends().flat_map(|from| ends().filter_map(move |to| link(from, to))).collect()
    }

    /// The nodes of a model by their zones.
    fn zones(&self, nodes: &[Option<usize>]) -> Vec<Zone> {
        let mut zones: Vec<Zone> = Vec::new();
        for name in nodes.iter().flatten().map(|node| self.site.links.zone(*node)) {
            let is_there =
                |own: &usize| nodes[*own].is_some_and(|node| self.site.links.zone(node) == name);
            if zones.iter().all(|zone| zone.name != name) {
                zones.push(Zone {
                    name: name.to_owned(),
                    nodes: (0..nodes.len()).filter(is_there).collect(),
                });
            }
        }
        zones.sort_by_cached_key(|zone| self.site.links.node_in(&zone.name));
        zones
    }

    /// `nodes` has `None` for each node of the model that is down.
    fn scene(&self, config: Configuration, nodes: &[Option<usize>]) -> Scene {
        let down =
            (0..).zip(nodes).filter_map(|(own, node)| node.is_none().then_some(own)).collect();
        Scene { config, links: self.links(nodes), down, zones: self.zones(nodes) }
    }

    /// The cluster of the row, with some nodes down.
    pub(super) fn as_it_is(&self) -> Scene {
        let config = &self.row.workload.config;
        if config.protocol == Protocol::Sloppy && !self.row.workload.is_real() {
            return self.with_fallbacks();
        }
        let nodes: Vec<Option<usize>> = if self.row.workload.is_real() {
            (0..self.is_down.len()).map(Some).collect()
        } else {
            self.stand_ins()
        };
        let live: Vec<_> =
            nodes.into_iter().map(|node| node.filter(|node| !self.is_down[*node])).collect();
        self.scene(config.clone(), &live)
    }

    /// Sloppy quorums once other nodes stand in for the dead replicas.
    fn with_fallbacks(&self) -> Scene {
        let (config, mut nodes) = (&self.row.workload.config, self.live());
        let mut others = self.site.topology().members("");
        others.retain(|node| !self.is_down[*node] && !nodes.contains(node));
        nodes.extend(others.into_iter().cycle().take(self.set.replicas.len() - nodes.len()));
        nodes.sort_by_key(|node| self.site.links.place(*node));
        let n = nodes.len() as u16;
        let plain = Configuration::new(Protocol::Lww, n, config.r.min(n), config.w.min(n));
        self.scene(plain, &nodes.into_iter().map(Some).collect::<Vec<_>>())
    }

    /// The live replicas under one of them, which waits for the nodes that the rule of the database names.
    pub(super) fn led_by(&self, leader: usize, layout: Layout<'_>, waits_for_all: bool) -> Scene {
        let mut nodes = self.live();
        nodes.sort_by_key(|node| (*node != leader, self.site.links.place(*node), *node));
        let mut topology = layout.topology.clone();
        topology.lead_by(leader);
        topology
            .nodes
            .iter_mut()
            .zip(self.is_down)
            .for_each(|(node, is_down)| node.is_down = *is_down);
        let separate = &topology.such(|node| node.roles.iter().any(|role| role.is_separate()));
        let rules =
            (layout.rule)(&Replicas { topology: &topology, set: self.set, client: "", separate });
        let own = |node| {
            nodes
                .iter()
                .position(|own| *own == node)
                .map_or(Formula::constant(false), Formula::from)
        };
        let holders =
            if waits_for_all { Formula::all(0..nodes.len()) } else { rules.holders.replace(&own) };
        let config = self.row.workload.config.led_by(0, nodes.len() as u16, holders);
        self.scene(config, &nodes.into_iter().map(Some).collect::<Vec<_>>())
    }

    /// The replica that stands for a primary, which may lead other keys than these.
    pub(super) fn leader_like(&self, primary: usize) -> Option<usize> {
        let site = self.site;
        let electable = self
            .set
            .replicas
            .iter()
            .copied()
            .filter(|node| site.topology().nodes[*node].may_lead());
        electable.min_by_key(|node| {
            (
                *node != primary,
                site.place_of(*node) != site.place_of(primary),
                site.links.round_trip(primary, *node),
            )
        })
    }
}

impl Row {
    /// Gives it a column in the table of outages. A simulated cluster also gets the places, the names and the leader of the site.
    ///
    /// # Errors
    /// If the site rejects its settings.
    pub fn at(mut self, site: Site) -> Result<Self, String> {
        let topology = site.topology();
        if topology.has_zones() && !self.workload.is_real() {
            let healthy = |layout: Layout<'_>| layout.effects(None, &[Lost::default()]).remove(0).1;
            let set =
                &with_layout(&site.deployment, &site.dataset, &site.config.choice()?, healthy)?;
            let remains = Remains {
                site: &site,
                row: &self,
                set,
                is_down: &vec![false; topology.nodes.len()],
            };
            let replicas = remains.stand_ins();
            let mut members = topology.members("");
            members.sort_by_key(|node| set.replicas.contains(node));
            let mut others = members.into_iter().cycle();
            let nodes: Vec<Option<usize>> =
                replicas.iter().map(|node| node.or_else(|| others.next())).collect();
            let leader = topology.primary().and_then(|primary| remains.leader_like(primary));
            let leader =
                leader.and_then(|leader| nodes.iter().position(|node| *node == Some(leader)));
            let (links, zones) = (remains.links(&nodes), remains.zones(&nodes));
            self.workload.sim.network.links = links;
            self.zones = if zones.len() > 1 { zones } else { Vec::new() };
            if let Some(names) =
                replicas.iter().map(|node| Some(topology.nodes[(*node)?].name.clone())).collect()
            {
                self.workload.node_names = names;
            }
            let config = &mut self.workload.config;
            config.leader = leader
                .filter(|_| config.has_leader())
                .map(|node| PlacedLeader::new(node as NodeId));
        }
        self.site = Some(site.into());
        Ok(self)
    }
}
