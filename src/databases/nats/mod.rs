//! NATS JetStream.

mod live;
mod settings;

use super::live::release::{Registry, ServerFile, product};
use super::live::{Modes, UnderLoad};
use super::settings::behaviour::Given;
use super::{Database, Server, given};
use crate::cluster::setup::Setup;

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::NATS],
    servers: &[Server {
        under_load: UnderLoad { shares_cluster: false, ..UnderLoad::USUAL },
        units: |_| Some("nats nats-server".to_owned()),
        settings: settings_of,
        ..Server::new(&live::Nats)
    }],
    releases: &[product(
        "nats",
        &["nats"],
        ServerFile::Program("nats-server", "--version"),
        Registry::Go("github.com/nats-io/nats-server/v2"),
    )],
    ..Database::BASE
};

/// The settings that a mode stands for.
fn settings_of(modes: Modes, _: &Setup, _: u16) -> Option<Given> {
    match (modes.read, modes.write) {
        ("direct" | "leader", "put") => Some(given(&[("read", modes.read)])),
        ("direct" | "leader", _) => {
            Some(given(&[("read", modes.read), ("sync_interval", "always")]))
        }
        _ => None,
    }
}
