//! What this driver can do.

use quorate_knowledge::databases::System;
use quorate_knowledge::databases::ceph::DATABASE;

use super::Ceph;

pub(crate) const SYSTEM: System = System {
    database: Some(&DATABASE),
    lifecycle: Some(&Ceph),
    admission: Some(&Ceph),
    replica_count: |modes, _, nodes| {
        Some(nodes.min(if modes.write == "min-size-1" { 2 } else { 3 }))
    },
    started_with: |modes, _, _| (modes.read == "primary").then(Vec::new),
    has_deletes: true,
    ..System::new(&Ceph)
};
