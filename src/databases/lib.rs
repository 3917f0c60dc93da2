//! The databases: their settings and files, how to install and start each, and its client.
//!
//! A database is one folder here, and one row in [`DATABASES`]. Each of its drivers is a row in [`DRIVERS`].
//!
//! | in the folder of a database | contents | built on |
//! |---|---|---|
//! | `mod.rs` | its [`Database`] | |
//! | `settings.rs` | its settings, the modes that stand for them, its own rule, and the protocol that models it | [`settings`] |
//! | `files.rs` | the reader of its configuration files, and of what its tools print | [`files`] |
//! | `driver/` | its [`Driver`]: how to start and discover it, its client, and what its vendor guarantees | [`driver`], [`install`] |
//!
//! [`cluster`] and [`topology`] describe a cluster of any database. [`own_server`] is the driver of a user's `[server]`.
//!
//! **This crate is internal.** Any item may change in any release. Depend on `quorate`, which exports the stable ones.

#![expect(
    missing_docs,
    clippy::missing_panics_doc,
    reason = "most public items are only for the other crates of Quorate"
)]
#![allow(rustdoc::private_intra_doc_links, reason = "these docs are for readers of the source")]
#![expect(clippy::unnecessary_wraps, reason = "all databases fill in the same signatures")]

pub mod cluster;
mod database;
pub mod driver;
pub mod files;
pub mod install;
mod lists;
pub mod own_server;
pub mod settings;
pub mod topology;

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
pub(crate) mod mysql;
pub mod nats;
mod ovsdb;
pub mod postgresql;
mod quorums;
pub mod rabbitmq;
pub mod redis;
pub mod zookeeper;

pub use self::files::system_of as system_of_file;
pub use database::Database;
pub use driver::internals;
pub use driver::modes::{Access, ModeNames, given, settings_of};
pub use driver::row::{Compatible, Driver, HelperKind};
pub use driver::started::config_in_modes;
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

/// All drivers, in the order in which help and errors list them.
const DRIVERS: &[&Driver] = &[
    &cassandra::driver::row::DRIVER,
    &ceph::driver::row::DRIVER,
    &consul::driver::row::DRIVER,
    &etcd::driver::row::DRIVER,
    &galera::driver::row::DRIVER,
    &glusterfs::driver::row::DRIVER,
    &hbase::driver::row::DRIVER,
    &hdfs::driver::row::DRIVER,
    &kafka::driver::row::DRIVER,
    &mongodb::driver::row::DRIVER,
    &mysql::driver::row::DRIVER,
    &nats::driver::row::DRIVER,
    &ovsdb::driver::row::DRIVER,
    &postgresql::driver::row::DRIVER,
    &rabbitmq::driver::row::DRIVER,
    &redis::driver::row::DRIVER,
    &redis::driver::row::CLUSTER_DRIVER,
    &zookeeper::driver::row::DRIVER,
];
