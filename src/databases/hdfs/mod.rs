//! HDFS.

mod live;
mod settings;

use super::{Database, Server};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::HDFS],
    servers: &[Server {
        // The test is of the namenodes, and the settings are about datanodes.
        replicas: |_, _, _| None,
        ..Server::new(&live::Hdfs)
    }],
    ..Database::BASE
};
