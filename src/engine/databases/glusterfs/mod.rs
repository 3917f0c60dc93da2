//! GlusterFS.

mod live;
mod settings;

use super::settings::Assumption;
use super::{Database, System};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::GLUSTERFS],
    servers: &[System {
        lifecycle: Some(&live::GlusterFs),
        relies_on: &[("auto", LOCKS), ("mtime", HEALING)],
        ..System::new(&live::GlusterFs)
    }],
    ..Database::BASE
};

const LOCKS: Assumption =
    Assumption::new("locks", "locks give all bricks one order of concurrent writes");
const HEALING: Assumption =
    Assumption::new("healing", "cluster.favorite-child-policy resolves every split brain");
