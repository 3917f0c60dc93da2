//! Ceph.

mod live;
mod settings;

use super::live::Modes;
use super::settings::behaviour::Given;
use super::{Database, Server, given};
use crate::cluster::setup::Setup;

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::CEPH],
    servers: &[Server { settings: settings_of, ..Server::new(&live::Ceph) }],
    ..Database::BASE
};

/// The settings that a mode stands for.
fn settings_of(modes: Modes, _: &Setup, _: u16) -> Option<Given> {
    let min_size = modes.write.strip_prefix("min-size-")?;
    (modes.read == "primary").then(|| given(&[("min_size", min_size)]))
}
