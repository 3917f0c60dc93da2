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
        started_with,
        ..Server::new(&live::Kafka)
    }],
    releases: &[product(
        "kafka",
        &["kafka"],
        ServerFile::Archives("kafka_2.13-"),
        Registry::Maven("org.apache.kafka:kafka_2.13", &[LOGGER]),
    )],
};

fn started_with(modes: Modes, setup: &Setup, n: u16) -> Option<Given> {
    const MIN_INSYNC: &str = "min.insync.replicas";
    let default = n.min(2).to_string();
    let least = match setup.setting(MIN_INSYNC) {
        _ if modes.write == "unclean" => "1",
        given => given.unwrap_or(&default),
    };
    Some(given(&[(MIN_INSYNC, least)]))
}
