//! NATS JetStream.

mod live;
mod settings;

use super::live::UnderLoad;
use super::live::release::{Registry, ServerFile, product};
use super::{Database, Server};
use crate::support::time::SECOND;

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::NATS],
    data_files: &["*/jetstream/*/streams", "*/jetstream/*/_js_"],
    servers: &[Server {
        internals: &live::INTERNALS,
        under_load: UnderLoad { shares_cluster: false, ..UnderLoad::USUAL },
        replicas: |_, _, nodes| Some(nodes.min(live::REPLICAS_MAX)),
        units: |_| Some("nats nats-server".to_owned()),
        programs: &["nats-server"],
        // The longest election timeout is fixed at 9 s. The rest is for the election.
        failover: |_| Some(11 * SECOND),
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
