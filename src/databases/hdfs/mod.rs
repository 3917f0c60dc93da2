//! HDFS.

mod live;
mod settings;

use super::{Database, Server, given};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::HDFS],
    servers: &[Server {
        settings: |_, _, _| Some(given(&[("read", "active")])),
        ..Server::new(&live::Hdfs)
    }],
    ..Database::BASE
};
