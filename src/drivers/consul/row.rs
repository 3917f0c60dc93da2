//! What this driver can do.

use quorate_harness::support::time::SECOND;
use quorate_knowledge::databases::System;
use quorate_knowledge::databases::consul::DATABASE;
use quorate_knowledge::databases::live::UnderLoad;

use super::Consul;

pub(crate) const SYSTEM: System = System {
    database: Some(&DATABASE),
    lifecycle: Some(&Consul),
    test_data: Some(&Consul),
    under_load: UnderLoad::USUAL,
    programs: &["consul"],
    launchers: Some(&["consul agent"]),
    // The longest election timeout with the default `raft_multiplier`.
    failover: |_| Some(10 * SECOND),
    has_deletes: true,
    ..System::new(&Consul)
};
