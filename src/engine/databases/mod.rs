//! The databases. Each has one folder here and one row in [`DATABASES`]; `common` has what they share.
//!
//! | file of a database | contents |
//! |---|---|
//! | `mod.rs` | its row |
//! | `settings.rs` | its settings, the modes that stand for them, its own rule, and the protocol that models it |
//! | `files.rs` | the reader of its configuration files, and of what its tools print |
//! | `live/` | how to install, start and discover it, its client, and what its vendor guarantees |
#![expect(clippy::unnecessary_wraps, reason = "all databases fill in the same signatures")]

mod common;
mod lists;

pub(crate) mod cassandra;
pub(crate) mod ceph;
mod chubby;
mod consul;
mod dynamo;
mod dynamodb;
pub(crate) mod etcd;
mod galera;
mod glusterfs;
mod hbase;
mod hdfs;
pub(crate) mod kafka;
pub(crate) mod mongodb;
mod mysql;
mod nats;
mod ovsdb;
pub(crate) mod postgresql;
mod quorums;
mod rabbitmq;
pub(crate) mod redis;
pub(crate) mod zookeeper;

pub use self::common::files::system_of as system_of_file;
pub use common::{Access, ModeNames, System, live, settings, settings_of};
pub(crate) use common::{
    Compatible, Database, HelperKind, config_in_modes, files, given, internals, own,
};
pub use lists::MODELLED_SYSTEMS;
pub use lists::SERVER_SYSTEMS;

/// All databases, in the order in which help and errors list them.
const DATABASES: &[&Database] = &[
    &cassandra::DATABASE,
    &ceph::DATABASE,
    &chubby::DATABASE,
    &consul::DATABASE,
    &dynamo::DATABASE,
    &dynamodb::DATABASE,
    &etcd::DATABASE,
    &galera::DATABASE,
    &glusterfs::DATABASE,
    &hbase::DATABASE,
    &hdfs::DATABASE,
    &kafka::DATABASE,
    &mongodb::DATABASE,
    &mysql::DATABASE,
    &nats::DATABASE,
    &ovsdb::DATABASE,
    &postgresql::DATABASE,
    &quorums::DATABASE,
    &rabbitmq::DATABASE,
    &redis::DATABASE,
    &zookeeper::DATABASE,
];
