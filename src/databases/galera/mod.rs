//! Galera.

pub(super) mod live;
mod settings;

use super::live::UnderLoad;
use super::{Database, Server};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::GALERA],
    data_files: &["*/ibdata1", "*/ib_logfile0", "*/#innodb_redo"],
    servers: &[Server {
        under_load: UnderLoad { pads_values: false, ..UnderLoad::USUAL },
        has_sql: true,
        units: super::mysql::units,
        // Every node accepts writes.
        failover: |_| None,
        ..Server::new(&live::Galera)
    }],
    ..Database::BASE
};
