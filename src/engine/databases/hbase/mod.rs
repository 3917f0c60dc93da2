//! HBase.

mod live;
mod settings;

use super::settings::Assumption;
use super::{Database, System};

pub(super) const DATABASE: Database = Database {
    settings: &[&settings::HBASE],
    servers: &[System {
        lifecycle: Some(&live::HBase),
        relies_on: &[("put", FENCING)],
        has_deletes: true,
        java: Some(super::live::hadoop::JAVA_VERSIONS),
        ..System::new(&live::HBase)
    }],
    ..Database::BASE
};

const FENCING: Assumption =
    Assumption::new("fencing", "a server that was replaced stops answering at once, as documented");
