//! What this driver can do.

use quorate_knowledge::databases::System;
use quorate_knowledge::databases::hbase::DATABASE;
use quorate_knowledge::databases::settings::Assumption;

use super::HBase;
use crate::common::hadoop;

pub(crate) const SYSTEM: System = System {
    database: Some(&DATABASE),
    lifecycle: Some(&HBase),
    relies_on: &[("put", FENCING)],
    has_deletes: true,
    java: Some(hadoop::JAVA_VERSIONS),
    ..System::new(&HBase)
};

const FENCING: Assumption =
    Assumption::new("fencing", "a server that was replaced stops answering at once, as documented");
