//! How each database is found in a repository: one file here, and one row in [`ALL`].

mod cassandra;
mod ceph;
mod etcd;
mod kafka;
mod mongodb;
mod postgresql;
mod redis;
mod zookeeper;

use super::Manifests;

pub(super) const ALL: [&Manifests; 8] = [
    &cassandra::MANIFESTS,
    &ceph::MANIFESTS,
    &etcd::MANIFESTS,
    &kafka::MANIFESTS,
    &mongodb::MANIFESTS,
    &postgresql::MANIFESTS,
    &redis::MANIFESTS,
    &zookeeper::MANIFESTS,
];
