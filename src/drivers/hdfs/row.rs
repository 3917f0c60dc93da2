//! What this driver can do.

use quorate_knowledge::databases::System;
use quorate_knowledge::databases::hdfs::DATABASE;

use super::Hdfs;
use crate::common::hadoop;

pub(crate) const SYSTEM: System = System {
    database: Some(&DATABASE),
    lifecycle: Some(&Hdfs),
    // The test is of the namenodes, and the settings are about datanodes.
    replica_count: |_, _, _| None,
    has_deletes: true,
    java: Some(hadoop::JAVA_VERSIONS),
    ..System::new(&Hdfs)
};
