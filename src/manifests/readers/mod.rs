//! How each database is found in a repository: one file here, and one row in [`ALL`].

mod cassandra;
mod ceph;
mod etcd;
mod kafka;
mod mongodb;
mod postgresql;
mod redis;
mod zookeeper;

pub(crate) use self::mongodb::is_metadata;
use super::reader::Reader;

pub(super) const ALL: [&Reader; 8] = [
    &cassandra::READER,
    &ceph::READER,
    &etcd::READER,
    &kafka::READER,
    &mongodb::READER,
    &postgresql::READER,
    &redis::READER,
    &zookeeper::READER,
];

pub(crate) fn all() -> impl Iterator<Item = &'static Reader> {
    ALL.into_iter()
}

pub(crate) fn names_database(lower: &str) -> bool {
    all().flat_map(|it| it.words).any(|word| lower.contains(word))
}
