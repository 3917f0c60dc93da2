//! What this driver can do.

use quorate_knowledge::databases::System;
use quorate_knowledge::databases::glusterfs::DATABASE;
use quorate_knowledge::databases::settings::Assumption;

use super::GlusterFs;

pub(crate) const SYSTEM: System = System {
    database: Some(&DATABASE),
    lifecycle: Some(&GlusterFs),
    relies_on: &[("auto", LOCKS), ("mtime", HEALING)],
    ..System::new(&GlusterFs)
};

const LOCKS: Assumption =
    Assumption::new("locks", "locks give all bricks one order of concurrent writes");
const HEALING: Assumption =
    Assumption::new("healing", "cluster.favorite-child-policy resolves every split brain");
