//! HDFS.

mod live;
mod settings;

use super::{Database, Server};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::HDFS],
    servers: &[Server { ..Server::new(&live::Hdfs) }],
    ..Database::BASE
};
