//! etcd.

mod files;
mod live;
mod settings;

use super::live::UnderLoad;
use super::live::release::{Registry, ServerFile, product};
use super::{Database, Server, given};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::ETCD],
    files: Some(&files::FORMAT),
    servers: &[Server {
        dismiss: Some(live::dismiss),
        under_load: UnderLoad::USUAL,
        settings: |modes, _, _| Some(given(&[("read", modes.read)])),
        ..Server::new(&live::Etcd)
    }],
    releases: &[product(
        "etcd",
        &["etcd"],
        ServerFile::Program("etcd", "--version"),
        Registry::Go("go.etcd.io/etcd/server/v3"),
    )],
};
