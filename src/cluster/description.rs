//! What a user has: a system, its nodes, and its keyspaces or topics with their settings.

use crate::cluster::Replication;
use crate::model::topology::{Placement, Topology};

/// A cluster of a system.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Deployment {
    /// The name of the system, such as `kafka`.
    pub system: String,
    /// The product and the version that the cluster has reported; empty if it was not asked.
    pub product: String,
    /// Its nodes. If there are none, each replica gets one.
    pub topology: Topology,
    /// What it stores. If there is nothing, it stores one dataset with the default settings.
    pub datasets: Vec<Dataset>,
    /// What the input left open or had in vain, and what was made of that, as sentences.
    pub notes: Vec<String>,
}

/// Data that has settings of its own: a keyspace, a topic or a pool, or all data of a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Dataset {
    /// Its name; empty if it is all data.
    pub name: String,
    /// The number of replicas; `None` for one on each node, or the default if there are no nodes either.
    pub replicas: Option<Replication>,
    /// Settings by their names in the system, and their values.
    pub settings: Vec<(String, String)>,
    /// Where the replicas are; `None` if they are wherever the system may put them.
    pub placement: Option<Placement>,
}
