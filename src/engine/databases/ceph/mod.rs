//! Ceph.

mod live;
mod settings;

use super::{Database, System};

pub(crate) const DATABASE: Database = Database {
    settings: &[&settings::CEPH],
    tool_outputs: Some((
        "ceph",
        "`ceph osd pool ls detail`, `ceph osd tree` and `ceph osd crush rule dump`",
    )),
    servers: &[System {
        lifecycle: Some(&live::Ceph),
        admission: Some(&live::Ceph),
        replica_count: |modes, _, nodes| {
            Some(nodes.min(if modes.write == "min-size-1" { 2 } else { 3 }))
        },
        started_with: |modes, _, _| (modes.read == "primary").then(Vec::new),
        has_deletes: true,
        ..System::new(&live::Ceph)
    }],
    ..Database::BASE
};
