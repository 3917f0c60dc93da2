//! What this driver can do.

use quorate_knowledge::databases::System;
use quorate_knowledge::databases::galera::DATABASE;
use quorate_knowledge::databases::live::UnderLoad;

use super::Galera;
use crate::mysql;

pub(crate) const SYSTEM: System = System {
    database: Some(&DATABASE),
    lifecycle: Some(&Galera),
    admission: Some(&Galera),
    test_data: Some(&mysql::Registers),
    under_load: UnderLoad { pads_values: false, ..UnderLoad::USUAL },
    has_sql: true,
    units: mysql::row::units,
    // Every node accepts writes.
    failover: |_| None,
    has_deletes: true,
    ..System::new(&Galera)
};
