//! Consul.

mod live;
mod settings;

use super::live::UnderLoad;
use super::live::release::{Registry, ServerFile, product};
use super::{Database, Server};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::CONSUL],
    servers: &[Server {
        under_load: UnderLoad::USUAL,
        programs: &["consul"],
        ..Server::new(&live::Consul)
    }],
    releases: &[product(
        "consul",
        &["consul"],
        ServerFile::Program("consul", "version"),
        Registry::Conda(&["consul"]),
    )],
    ..Database::BASE
};
