//! Products that are a database in a certain form, such as Patroni or Redis Cluster. They have its settings and its rule.

use super::Settings;
use crate::MODELLED_SYSTEMS;
use crate::cluster::Deployment;

type Shard = fn(&mut Deployment) -> Result<(), String>;

#[derive(Debug)]
pub struct Variant {
    pub name: &'static str,
    /// What it is, as a noun.
    pub meaning: &'static str,
    /// Adds what its name says about a cluster that options describe.
    pub describe: fn(&mut Deployment),
    /// Divides the nodes into shards, if no node has all data.
    pub shard: Option<Shard>,
}

impl Variant {
    /// The variant with this name, and its database.
    pub fn named(name: &str) -> Option<(&'static Settings, &'static Self)> {
        MODELLED_SYSTEMS.iter().find_map(|system| {
            let mut variants = system.behaviour.variants.iter();
            Some((*system, variants.find(|variant| super::table::same(variant.name, name))?))
        })
    }
}
