//! How many clients a cluster that already runs may get. Its applications need connections, too.

use super::Existing;
use super::room::Connections;
use super::url::VIA;

/// Quorate may take this part (1/n) of the free connections of a node.
const SHARE: u64 = 2;
/// Besides the clients, one connection reads the room of a node, and one asks whether the node leads.
const FOR_WATCHING: u64 = 2;
/// A health check and a read confirm each fault.
const FOR_FAULTS: u64 = 2;

/// The node with the fewest free connections.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FreeConnections {
    pub node: String,
    pub connections: Connections,
}

impl FreeConnections {
    /// `None` if no node has told its connections.
    pub fn fewest(nodes: impl IntoIterator<Item = (String, Option<Connections>)>) -> Option<Self> {
        let told = nodes
            .into_iter()
            .filter_map(|(node, connections)| Some(Self { node, connections: connections? }));
        told.min_by_key(|told| told.connections.free)
    }

    /// The most clients that all nodes of the cluster may have together.
    ///
    /// For example, three nodes have 10, 90 and 95 free connections. Quorate may take 5 at each node, and needs 2 of them
    /// for watching it. So there may be 3 clients for each node, or 9 in all.
    pub fn most_clients(&self, existing: &Existing) -> u64 {
        let at_node = (self.connections.free / SHARE).saturating_sub(existing.own_connections());
        at_node * existing.nodes_with_clients()
    }
}

impl std::fmt::Display for FreeConnections {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Connections { name, limit, free } = self.connections;
        write!(f, "{} has {free} free of {limit} ({name})", self.node)
    }
}

impl Existing {
    /// The most connections that so many clients, and Quorate itself, have to one node.
    pub fn connections_at_node(&self, clients: u64) -> u64 {
        clients.div_ceil(self.nodes_with_clients()) + self.own_connections()
    }

    /// The default number of clients, or fewer if the cluster had too few free connections when it was discovered.
    pub fn fitting_clients(&self, usual: u32, shards: u64) -> u32 {
        match &self.spec().site.free_connections {
            Some(free) => (free.most_clients(self) / shards).clamp(1, usual.into()) as u32,
            None => usual,
        }
    }

    fn own_connections(&self) -> u64 {
        if self.commands.is_empty() { FOR_WATCHING } else { FOR_WATCHING + FOR_FAULTS }
    }

    /// Clients take turns among the nodes, but a proxy may send them all to the same node.
    fn nodes_with_clients(&self) -> u64 {
        if self.parsed().option(&[VIA]).is_some() { 1 } else { self.nodes.len().max(1) as u64 }
    }
}
