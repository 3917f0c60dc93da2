//! The nodes of a cluster, where its replicas are, and which failures it tolerates.
//!
//! A system states its [`Rules`] for one replica set. [`Layout::tolerance`] derives everything else from them, for any
//! number of nodes and partitions.

mod layout;
mod layout_index;
mod node;
mod origin;
mod outage;
mod placement;
mod rules;
mod symmetry;
#[cfg(test)]
mod tests;
mod tolerance;

pub use layout::Layout;
pub use node::{Node, Role};
pub use origin::{NodeOrigins, Origin};
pub use outage::{Lost, Outage, SETS_MAX};
pub use placement::{Placement, ReplicaSet, Spread};
use quorate_harness::support::wording::some_of;
pub use rules::{Replicas, Rules};
pub use symmetry::AllRules;
pub use tolerance::{BlockingSets, Effect, RegionClients, Service, Tolerance, ZoneFailure};

/// The most nodes of a cluster.
pub const NODES_MAX: usize = 10_000;

/// The nodes of a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Topology {
    /// The nodes. Everything else refers to them by their indices.
    pub nodes: Vec<Node>,
    /// The regions that the user has named as down. Their clients have moved to the others.
    pub lost_regions: Vec<String>,
}

/// What fails as a whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Domain {
    /// A node.
    Node,
    /// A rack.
    Rack,
    /// A region.
    Region,
}

impl Domain {
    /// All, the smallest first.
    pub const ALL: [Self; 3] = [Self::Node, Self::Rack, Self::Region];

    /// What one is called.
    pub fn name(self) -> &'static str {
        match self {
            Self::Node => "node",
            Self::Rack => "rack",
            Self::Region => "region",
        }
    }
}

/// The nodes, racks or regions of a topology.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Zones {
    /// Their names, in the order of their first nodes.
    pub names: Vec<String>,
    /// For each node, the index of its zone.
    pub of: Vec<usize>,
}

impl Node {
    /// Its region and its rack.
    fn location(&self) -> (&str, &str) {
        (&self.region, &self.rack)
    }
}

impl Topology {
    /// So many nodes in each region, named `n1`, `n2` and so on.
    pub fn numbered(counts: &[(String, u16)]) -> Self {
        let regions = counts.iter().flat_map(|(region, count)| (0..*count).map(move |_| region));
        let node = |(index, region): (usize, &String)| Node {
            region: region.clone(),
            ..Node::new(format!("n{}", index + 1))
        };
        Self { nodes: regions.enumerate().map(node).collect(), ..Self::default() }
    }

    /// Like [`numbered`](Self::numbered), where the counts come from `origin`.
    pub fn numbered_from(counts: &[(String, u16)], origin: &Origin) -> Self {
        let mut topology = Self::numbered(counts);
        for node in &mut topology.nodes {
            node.origins = NodeOrigins::member(origin.clone());
            if !node.region.is_empty() {
                node.origins.region = origin.clone();
            }
        }
        topology
    }

    /// The indices of the nodes with a property.
    pub fn such(&self, has: impl Fn(&Node) -> bool) -> Vec<usize> {
        (0..self.nodes.len()).filter(|index| has(&self.nodes[*index])).collect()
    }

    /// The nodes that can hold a replica in a region, or in all if its name is empty.
    pub fn members(&self, region: &str) -> Vec<usize> {
        self.such(|node| node.is_member() && (region.is_empty() || node.region == region))
    }

    /// Whether any node has this role.
    pub fn has(&self, role: Role) -> bool {
        self.nodes.iter().any(|node| node.is(role))
    }

    /// Whether it has several racks, or several regions.
    pub fn has_zones(&self) -> bool {
        self.nodes.iter().any(|node| node.location() != self.nodes[0].location())
    }

    /// The node that is known to lead.
    pub fn primary(&self) -> Option<usize> {
        self.nodes.iter().position(|node| node.is(Role::Primary))
    }

    /// Makes a node the primary, in the place of any other.
    pub fn lead_by(&mut self, leader: usize) {
        for (index, node) in self.nodes.iter_mut().enumerate() {
            for role in
                node.roles.iter_mut().filter(|role| matches!(role, Role::Voter | Role::Primary))
            {
                *role = if index == leader { Role::Primary } else { Role::Voter };
            }
        }
    }

    /// A node that may lead for each place, which is a region, or a rack if there is only one region.
    pub fn leader_places(&self) -> Vec<(String, usize)> {
        let regions = self.zones(Domain::Region);
        let zones = if regions.names.is_empty() { self.zones(Domain::Rack) } else { regions };
        let first = |(zone, name): (usize, &String)| {
            let is_there = |node: &usize| zones.of[*node] == zone && self.nodes[*node].may_lead();
            Some((name.clone(), (0..self.nodes.len()).find(is_there)?))
        };
        zones.names.iter().enumerate().filter_map(first).collect()
    }

    /// The zones of a kind; none if there are no racks, or no regions. With several regions, racks are named like
    /// `eu/rack1`.
    pub fn zones(&self, domain: Domain) -> Zones {
        let has_regions = self.nodes.iter().any(|node| node.region != self.nodes[0].region);
        let name = |node: &Node| match domain {
            Domain::Node => node.name.clone(),
            Domain::Rack if has_regions && node.rack.is_empty() => node.region.clone(),
            Domain::Rack if has_regions => format!("{}/{}", node.region, node.rack),
            Domain::Rack => node.rack.clone(),
            Domain::Region => node.region.clone(),
        };
        let is_known = match domain {
            Domain::Node => true,
            Domain::Rack => self.nodes.iter().any(|node| !node.rack.is_empty()),
            Domain::Region => has_regions,
        };
        let (mut zones, mut known) = (Zones::default(), std::collections::BTreeMap::new());
        for node in self.nodes.iter().filter(|_| is_known) {
            let index = *known.entry(name(node)).or_insert_with_key(|name| {
                zones.names.push(name.clone());
                zones.names.len() - 1
            });
            zones.of.push(index);
        }
        zones
    }

    /// The nodes that a name stands for: a node, a region, a rack, or `REGION/RACK`.
    ///
    /// # Errors
    /// If it stands for none, or for racks in several regions.
    pub fn named(&self, name: &str) -> Result<Vec<usize>, String> {
        let name = name.trim();
        let meanings: [&dyn Fn(&Node) -> bool; 4] = [
            &|node| node.name == name,
            &|node| node.region == name,
            &|node| name.split_once('/') == Some(node.location()),
            &|node| node.rack == name,
        ];
        let mut found = meanings.into_iter().map(|is_meant| self.such(is_meant));
        let Some(nodes) = found.find(|nodes| !name.is_empty() && !nodes.is_empty()) else {
            let known = Domain::ALL.map(|domain| some_of(&self.zones(domain).names));
            let known: Vec<String> = known.into_iter().filter(|names| !names.is_empty()).collect();
            return Err(format!("no node, rack or region `{name}`; expected {}", known.join("; ")));
        };
        let region = &self.nodes[nodes[0]].region;
        if nodes.iter().any(|node| self.nodes[*node].region != *region) {
            return Err(format!(
                "several regions have a rack `{name}`; expected {region}/{name} or similar"
            ));
        }
        Ok(nodes)
    }

    /// Checks that names are distinct, and that all nodes have a region if any has. Warns of zones whose
    /// names differ only in letter case.
    ///
    /// # Errors
    /// With the first node that is wrong.
    pub fn check(&self) -> Result<(), String> {
        if self.nodes.len() > NODES_MAX {
            return Err(format!("found {} nodes; expected at most {NODES_MAX}", self.nodes.len()));
        }
        let mut names = std::collections::BTreeSet::new();
        if let Some(node) = self.nodes.iter().find(|node| !names.insert(&node.name)) {
            return Err(format!("two nodes are named `{}`; expected distinct names", node.name));
        }
        if names.iter().any(|name| name.is_empty()) {
            return Err("a node has no name; expected one".to_owned());
        }
        for domain in [Domain::Region, Domain::Rack] {
            quorate_harness::support::text::warn_of_near_duplicates(
                self.zones(domain).names.iter().map(String::as_str),
            );
        }
        let find =
            |has_region: bool| self.nodes.iter().find(|node| node.region.is_empty() != has_region);
        match find(true).zip(find(false)) {
            Some((with, without)) => Err(format!(
                "{} has a region, but {} has none; expected one for every node",
                with.name, without.name
            )),
            None => Ok(()),
        }
    }
}
