//! GlusterFS.

mod live;
mod settings;

use super::settings::Assumption;
use super::{Database, Server};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::GLUSTERFS],
    servers: &[Server {
        relies_on: &[("auto", LOCKS), ("mtime", HEALING)],
        ..Server::new(&live::GlusterFs)
    }],
    ..Database::BASE
};

const LOCKS: Assumption =
    Assumption::new("locks", "locks give all bricks one order of concurrent writes");
const HEALING: Assumption =
    Assumption::new("healing", "cluster.favorite-child-policy resolves every split brain");
