//! The drivers of real databases: how to start and discover each, its client, and what its vendor guarantees.
//!
//! A driver is a folder here and a row in [`SYSTEMS`]. Only the crate `quorate` depends on this one.
//!
//! **This crate is internal.** Any item may change in any release. Depend on `quorate`, which exports the stable ones.

#![expect(clippy::unnecessary_wraps, reason = "all drivers fill in the same signatures")]
#![allow(rustdoc::private_intra_doc_links, reason = "these docs are for readers of the source")]

mod common;
mod templated;

mod cassandra;
mod ceph;
mod consul;
mod etcd;
mod galera;
mod glusterfs;
mod hbase;
mod hdfs;
mod kafka;
mod mongodb;
mod mysql;
mod nats;
mod ovsdb;
mod postgresql;
mod rabbitmq;
mod redis;
mod zookeeper;

use quorate_knowledge::databases::{Drivers, System};

/// All drivers, in the order in which help and errors list them.
const SYSTEMS: &[&System] = &[
    &cassandra::row::SYSTEM,
    &ceph::row::SYSTEM,
    &consul::row::SYSTEM,
    &etcd::row::SYSTEM,
    &galera::row::SYSTEM,
    &glusterfs::row::SYSTEM,
    &hbase::row::SYSTEM,
    &hdfs::row::SYSTEM,
    &kafka::row::SYSTEM,
    &mongodb::row::SYSTEM,
    &mysql::row::SYSTEM,
    &nats::row::SYSTEM,
    &ovsdb::row::SYSTEM,
    &postgresql::row::SYSTEM,
    &rabbitmq::row::SYSTEM,
    &redis::row::SYSTEM,
    &redis::row::CLUSTER_SYSTEM,
    &zookeeper::row::SYSTEM,
];

// A program that uses the library calls nothing before it resolves a workload, so only the linker can hand this table down.
inventory::submit!(Drivers { systems: SYSTEMS, templated_client: templated::client });
