//! Kafka.

mod files;
pub mod internal;
pub(crate) mod properties;
mod settings;
mod topics;

use super::Database;
use super::live::release::{LOGGER, Registry, ServerFile, product};

pub const DATABASE: Database = Database {
    settings: &[&settings::KAFKA],
    files: Some(&files::FORMAT),
    tool_outputs: None,
    data_files: &["*/meta.properties"],
    releases: &[product(
        "kafka",
        &["kafka"],
        ServerFile::Archives("kafka_2.13-"),
        Registry::Maven("org.apache.kafka:kafka_2.13", &[LOGGER]),
    )],
};
