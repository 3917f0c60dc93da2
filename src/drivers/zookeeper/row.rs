//! What this driver can do.

use quorate_harness::support::time::SECOND;
use quorate_knowledge::databases::System;
use quorate_knowledge::databases::live::UnderLoad;
use quorate_knowledge::databases::zookeeper::DATABASE;

use super::{INTERNALS, ZooKeeper};

pub(crate) const SYSTEM: System = System {
    database: Some(&DATABASE),
    lifecycle: Some(&ZooKeeper),
    test_data: Some(&ZooKeeper),
    members: Some(&ZooKeeper),
    replicas: Some(&ZooKeeper),
    internals: &INTERNALS,
    under_load: UnderLoad::USUAL,
    programs: &["org.apache.zookeeper.server.quorum.QuorumPeerMain"],
    launchers: Some(&[
        "org.apache.zookeeper.server.quorum.QuorumPeerMain",
        "zkServer",
        "zookeeper-server-start",
    ]),
    // `syncLimit` times `tickTime` in its sample configuration.
    failover: |_| Some(10 * SECOND),
    has_deletes: true,
    ..System::new(&ZooKeeper)
};
