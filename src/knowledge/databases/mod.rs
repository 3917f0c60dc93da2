//! The databases. Each has one folder here and one row in [`DATABASES`]; `common` has what they share.
//!
//! | file of a database | contents |
//! |---|---|
//! | `mod.rs` | its row |
//! | `settings.rs` | its settings, the modes that stand for them, its own rule, and the protocol that models it |
//! | `files.rs` | the reader of its configuration files, and of what its tools print |
//!
//! The code that starts a database and talks to it is in its folder of `quorate-drivers`.
#![expect(clippy::unnecessary_wraps, reason = "all databases fill in the same signatures")]

mod common;
mod drivers;
mod lists;

pub mod cassandra;
pub mod ceph;
mod chubby;
pub mod consul;
mod dynamo;
mod dynamodb;
pub mod etcd;
pub mod galera;
pub mod glusterfs;
pub mod hbase;
pub mod hdfs;
pub mod kafka;
pub mod mongodb;
pub mod mysql;
pub mod nats;
pub mod postgresql;
mod quorums;
pub mod rabbitmq;
pub mod redis;
pub mod zookeeper;

pub use self::common::files::system_of as system_of_file;
pub(crate) use common::files;
pub use common::{
    Access, Compatible, Database, HelperKind, ModeNames, System, config_in_modes, given, internals,
    live, own, settings, settings_of,
};
pub use drivers::Drivers;
pub use lists::MODELLED_SYSTEMS;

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
    &postgresql::DATABASE,
    &quorums::DATABASE,
    &rabbitmq::DATABASE,
    &redis::DATABASE,
    &zookeeper::DATABASE,
];
