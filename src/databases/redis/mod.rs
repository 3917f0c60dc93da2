//! Redis and Valkey.

mod conf;
pub(crate) mod driver;
mod files;
mod layout;
mod settings;
pub mod shards;

use super::Database;
use super::install::release::{Registry, ServerFile, product};

pub const DATABASE: Database = Database {
    settings: &[&settings::REDIS],
    files: Some(&files::FORMAT),
    data_files: &["*.rdb", "*.aof"],
    tool_outputs: Some(("redis cluster", "`CLUSTER NODES`, `redis-cli --cluster check`")),
    releases: &[
        product(
            "redis",
            &["redis", "redis-cluster"],
            ServerFile::Program("redis-server", "--version"),
            Registry::Conda(&["redis-server"]),
        ),
        product(
            "valkey",
            &["redis", "redis-cluster"],
            ServerFile::Program("valkey-server", "--version"),
            Registry::Conda(&["valkey-server"]),
        ),
    ],
};
