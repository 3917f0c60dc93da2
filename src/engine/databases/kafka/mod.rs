//! Kafka.

mod files;
pub(crate) mod internal;
mod live;
pub(crate) mod properties;
mod settings;
mod topics;

use super::HelperKind;
use super::live::release::{LOGGER, Registry, ServerFile, product};
use super::live::{Modes, Shards, UnderLoad};
use super::settings::behaviour::Given;
use super::{Database, System, given};
use crate::cluster::spec::ClusterSpec;
use crate::support::time::SECOND;

pub(crate) const DATABASE: Database = Database {
    settings: &[&settings::KAFKA],
    files: Some(&files::FORMAT),
    tool_outputs: None,
    data_files: &["*/meta.properties"],
    servers: &[System {
        lifecycle: Some(&live::Kafka),
        test_data: Some(&live::Kafka),
        read_back: Some(&live::Kafka),
        internals: &live::INTERNALS,
        under_load: UnderLoad { shards: Shards::PerKey, ..UnderLoad::USUAL },
        started_with,
        replica_count: |modes, spec, n| {
            Some(live::Replication::new(modes, spec, n.into()).replicas as u16)
        },
        programs: &["kafka.Kafka"],
        launchers: Some(&["kafka.Kafka", "kafka-server-start", "start-kafka"]),
        // The default `broker.session.timeout.ms`, which only controllers know, and an election among those.
        failover: |_| Some(12 * SECOND),
        helpers: &[
            HelperKind {
                what: "controllers on other hosts",
                words: &["org.apache.zookeeper.server.quorum.QuorumPeerMain"],
                port: None,
                is_same_program: false,
            },
            HelperKind {
                what: "controllers on other hosts",
                words: &["KAFKA_PROCESS_ROLES=controller", "KAFKA_CFG_PROCESS_ROLES=controller"],
                port: None,
                is_same_program: true,
            },
        ],
        java: Some((17, u32::MAX)),
        ..System::new(&live::Kafka)
    }],
    releases: &[product(
        "kafka",
        &["kafka"],
        ServerFile::Archives("kafka_2.13-"),
        Registry::Maven("org.apache.kafka:kafka_2.13", &[LOGGER]),
    )],
};

fn started_with(modes: Modes, spec: &ClusterSpec, n: u16) -> Option<Given> {
    let topic = live::Replication::new(modes, spec, n.into());
    let mut settings = given(&[("min.insync.replicas", &topic.least.to_string())]);
    // The mode `unclean` already stands for this setting.
    if topic.is_unclean && modes.write != "unclean" {
        settings.extend(given(&[("unclean", "on")]));
    }
    Some(settings)
}
