//! Kafka.

mod files;
mod live;
mod settings;

use super::live::release::{LOGGER, Registry, ServerFile, product};
use super::live::{Modes, Shards, UnderLoad};
use super::settings::behaviour::Given;
use super::{Database, Server, given};
use crate::cluster::setup::Setup;

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::KAFKA],
    files: Some(&files::FORMAT),
    servers: &[Server {
        under_load: UnderLoad { shards: Shards::PerKey, ..UnderLoad::USUAL },
        settings: settings_of,
        ..Server::new(&live::Kafka)
    }],
    releases: &[product(
        "kafka",
        &["kafka"],
        ServerFile::Archives("kafka_2.13-"),
        Registry::Maven("org.apache.kafka:kafka_2.13", &[LOGGER]),
    )],
};

/// The settings that a mode stands for.
fn settings_of(modes: Modes, setup: &Setup, n: u16) -> Option<Given> {
    const MIN_INSYNC: &str = "min.insync.replicas";
    if modes.write == "unclean" {
        return Some(given(&[("acks", "all"), (MIN_INSYNC, "1"), ("unclean", "on")]));
    }
    let default = n.min(2).to_string();
    Some(given(&[
        ("acks", modes.write),
        (MIN_INSYNC, setup.setting(MIN_INSYNC).unwrap_or(&default)),
    ]))
}
