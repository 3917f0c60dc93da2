//! Ceph.

mod live;
mod manifests;
mod settings;

use super::{Database, Server};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::CEPH],
    manifests: Some(&manifests::MANIFESTS),
    servers: &[Server {
        replicas: |modes, _, nodes| {
            Some(nodes.min(if modes.write == "min-size-1" { 2 } else { 3 }))
        },
        started_with: |modes, _, _| (modes.read == "primary").then(Vec::new),
        ..Server::new(&live::Ceph)
    }],
    ..Database::BASE
};
