//! etcd.

mod files;
mod health;
mod live;
mod settings;

use super::live::UnderLoad;
use super::live::release::{Registry, ServerFile, product};
use super::{Compatible, Database, System};
use crate::support::time::SECOND;
use health::alarm;

pub(crate) const DATABASE: Database = Database {
    settings: &[&settings::ETCD],
    files: Some(&files::FORMAT),
    tool_outputs: None,
    data_files: &["*/member/snap", "*/????????????????-????????????????.wal"],
    servers: &[System {
        lifecycle: Some(&live::Etcd),
        admission: Some(&live::Etcd),
        test_data: Some(&live::Etcd),
        maintenance: Some(&live::Etcd),
        members: Some(&live::Etcd),
        replicas: Some(&live::Etcd),
        internals: &live::INTERNALS,
        compatible: Some(Compatible { modes: None, needs_table: false }),
        under_load: UnderLoad::USUAL,
        programs: &["etcd"],
        // The default of --election-timeout, which a member does not report.
        failover: |_| Some(SECOND),
        has_deletes: true,
        ..System::new(&live::Etcd)
    }],
    releases: &[product(
        "etcd",
        &["etcd"],
        ServerFile::Program("etcd", "--version"),
        Registry::Go("go.etcd.io/etcd/server/v3"),
    )],
};
