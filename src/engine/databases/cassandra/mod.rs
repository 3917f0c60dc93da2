//! Cassandra and Scylla.

pub(crate) mod cql;
pub(crate) mod files;
mod live;
pub(crate) mod logins;
mod settings;
mod status;
mod strategy;
mod upkeep;
pub(crate) mod yaml;

use super::live::UnderLoad;
use super::live::release::{Registry, ServerFile, product};
use super::settings::DatabaseConfig;
use super::{Compatible, Database, System, given};
use crate::databases::live::RealCluster;

pub(crate) const DATABASE: Database = Database {
    settings: &[&settings::CASSANDRA, &settings::SCYLLA],
    files: Some(&files::FORMAT),
    tool_outputs: None,
    data_files: &["*/CommitLog-*.log", "*-Data.db"],
    servers: &[System {
        lifecycle: Some(&live::Cassandra),
        test_data: Some(&live::Cassandra),
        upkeep: Some(&live::Cassandra),
        members: Some(&live::Cassandra),
        replicas: Some(&live::Cassandra),
        has_deletes: true,
        read_back: Some(&live::Cassandra),
        internals: &live::INTERNALS,
        compatible: Some(Compatible { modes: None, needs_table: true }),
        under_load: UnderLoad {
            probes: &[("LOCAL_ONE", "LOCAL_ONE"), ("LOCAL_QUORUM", "LOCAL_QUORUM")],
            key_replicas: Some(live::key_replicas),
            has_modelled_cost: live::has_modelled_cost,
            ..UnderLoad::USUAL
        },
        units: |_| Some("cassandra scylla-server".to_owned()),
        has_levels: true,
        started_with: |_, spec, _| Some(live::settings(spec)),
        reported_config,
        programs: &["org.apache.cassandra.service.CassandraDaemon", "scylla"],
        launchers: Some(&["cassandra", "org.apache.cassandra.service.CassandraDaemon", "scylla"]),
        // It has no leader.
        failover: |_| None,
        // It installs a security manager, which Java 18 refuses.
        java: Some((11, 17)),
        ..System::new(&live::Cassandra)
    }],
    releases: &[product(
        "cassandra",
        &["cassandra"],
        ServerFile::Archives("cassandra-all-"),
        Registry::Maven("org.apache.cassandra:cassandra-all", &[]),
    )],
};

/// The levels, and the replicas that the keyspace of the test has in each data centre.
fn reported_config(real: &RealCluster, n: u16) -> Option<DatabaseConfig> {
    let replicas = real.system.test_data?.replicas(real.spec(), n.into())?;
    Some(DatabaseConfig {
        system: settings::CASSANDRA.name.to_owned(),
        replicas: replicas.parse().ok()?,
        settings: given(&[("read", real.modes.read), ("write", real.modes.write)])
            .into_iter()
            .chain(live::settings(real.spec()))
            .collect(),
    })
}
