//! Consul.

mod live;
mod settings;

use super::live::UnderLoad;
use super::live::release::{Registry, ServerFile, product};
use super::{Database, System};
use crate::support::time::SECOND;

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::CONSUL],
    data_files: &["*/raft/raft.db", "*/raft/wal"],
    servers: &[System {
        lifecycle: Some(&live::Consul),
        test_data: Some(&live::Consul),
        under_load: UnderLoad::USUAL,
        programs: &["consul"],
        launchers: Some(&["consul agent"]),
        // The longest election timeout with the default `raft_multiplier`.
        failover: |_| Some(10 * SECOND),
        has_deletes: true,
        ..System::new(&live::Consul)
    }],
    releases: &[product(
        "consul",
        &["consul"],
        ServerFile::Program("consul", "version"),
        Registry::Conda(&["consul"]),
    )],
    ..Database::BASE
};
