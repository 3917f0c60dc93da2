//! Galera.

pub(super) mod live;
mod settings;

use super::live::{Modes, UnderLoad};
use super::settings::behaviour::Given;
use super::{Database, Server, given};
use crate::cluster::setup::Setup;

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::GALERA],
    servers: &[Server {
        under_load: UnderLoad { pads_values: false, ..UnderLoad::USUAL },
        has_sql: true,
        units: super::mysql::units,
        settings: settings_of,
        ..Server::new(&live::Galera)
    }],
    ..Database::BASE
};

/// The settings that a mode stands for.
fn settings_of(modes: Modes, _: &Setup, _: u16) -> Option<Given> {
    Some(given(&[("wsrep_sync_wait", if modes.read == "sync" { "1" } else { "0" })]))
}
