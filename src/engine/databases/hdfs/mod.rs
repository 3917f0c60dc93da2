//! HDFS.

mod live;
mod settings;

use super::{Database, System};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::HDFS],
    servers: &[System {
        lifecycle: Some(&live::Hdfs),
        // The test is of the namenodes, and the settings are about datanodes.
        replica_count: |_, _, _| None,
        has_deletes: true,
        java: Some(super::live::hadoop::JAVA_VERSIONS),
        ..System::new(&live::Hdfs)
    }],
    ..Database::BASE
};
