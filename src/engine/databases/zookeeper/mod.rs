//! ZooKeeper.

mod files;
mod live;
mod server;
mod settings;

use super::live::UnderLoad;
use super::live::release::{LOGGER, Registry, ServerFile, product};
use super::{Database, System};
use crate::support::time::SECOND;

pub(crate) const DATABASE: Database = Database {
    settings: &[&settings::ZOOKEEPER],
    files: Some(&files::FORMAT),
    tool_outputs: None,
    data_files: &["*/version-2"],
    servers: &[System {
        lifecycle: Some(&live::ZooKeeper),
        test_data: Some(&live::ZooKeeper),
        members: Some(&live::ZooKeeper),
        replicas: Some(&live::ZooKeeper),
        internals: &live::INTERNALS,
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
        ..System::new(&live::ZooKeeper)
    }],
    releases: &[product(
        "zookeeper",
        &["zookeeper"],
        ServerFile::Archives("zookeeper-"),
        Registry::Maven(
            "org.apache.zookeeper:zookeeper",
            &[
                "io.dropwizard.metrics:metrics-core:4.1.12.1",
                "org.xerial.snappy:snappy-java:1.1.10.5",
                "org.slf4j:slf4j-api:1.7.36",
                LOGGER,
            ],
        ),
    )],
};
