//! GlusterFS.

mod live;
mod settings;

use super::live::Modes;
use super::settings::Assumption;
use super::settings::behaviour::Given;
use super::{Database, Server, given};
use crate::cluster::setup::Setup;

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::GLUSTERFS],
    servers: &[Server {
        settings: settings_of,
        relies_on: &[("auto", LOCKS), ("mtime", HEALING)],
        ..Server::new(&live::GlusterFs)
    }],
    ..Database::BASE
};

const LOCKS: Assumption =
    Assumption::new("locks", "locks give all bricks one order of concurrent writes");
const HEALING: Assumption =
    Assumption::new("healing", "cluster.favorite-child-policy resolves every split brain");

/// The settings that a mode stands for.
fn settings_of(modes: Modes, _: &Setup, _: u16) -> Option<Given> {
    Some(given(&[("write", if modes.write == "auto" { "auto" } else { "none" })]))
}
