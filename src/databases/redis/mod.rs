//! Redis and Valkey.

mod conf;
mod files;
mod live;
mod settings;

use super::live::release::{Registry, ServerFile, product};
use super::live::{Modes, Shards, UnderLoad};
use super::settings::behaviour::Given;
use super::{Database, Server, given};
use crate::cluster::setup::{Setup, View};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::REDIS],
    files: Some(&files::FORMAT),
    servers: &[
        Server {
            under_load: UnderLoad::USUAL,
            units,
            settings: settings_of,
            ..Server::new(&live::Redis)
        },
        Server {
            under_load: UnderLoad { shards: Shards::Modulo(live::HASHES), ..UnderLoad::USUAL },
            units,
            settings: settings_of,
            ..Server::new(&live::RedisCluster)
        },
    ],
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

fn units(view: Option<&View>) -> Option<String> {
    let is_valkey = view.is_some_and(|view| view.product == "Valkey");
    Some(if is_valkey { "valkey-server valkey redis" } else { "redis-server redis" }.to_owned())
}

/// The settings that a mode stands for.
fn settings_of(modes: Modes, _: &Setup, n: u16) -> Option<Given> {
    let read = if modes.read == "any" { "replica" } else { modes.read };
    let write = match modes.write {
        "wait-one" => "1".to_owned(),
        "wait-majority" => (n / 2).to_string(),
        other => other.to_owned(),
    };
    Some(given(&[("read", read), ("write", &write)]))
}
