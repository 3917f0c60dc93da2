//! MongoDB.

mod files;
mod javascript;
mod live;
mod script;
mod settings;
mod status;

use super::live::release::{Product, Registry, ServerFile, product};
use super::live::{Modes, UnderLoad};
use super::settings::behaviour::Given;
use super::{Database, System, given};
use crate::cluster::spec::ClusterSpec;
use crate::support::time::SECOND;

pub(crate) const DATABASE: Database = Database {
    settings: &[&settings::MONGODB],
    files: Some(&files::FORMAT),
    tool_outputs: None,
    data_files: &["*/WiredTiger.wt", "*/WiredTigerLog.*"],
    servers: &[System {
        lifecycle: Some(&live::MongoDb),
        test_data: Some(&live::MongoDb),
        maintenance: Some(&live::MongoDb),
        members: Some(&live::MongoDb),
        replicas: Some(&live::MongoDb),
        read_back: Some(&live::MongoDb),
        internals: &live::INTERNALS,
        under_load: UnderLoad::USUAL,
        units: |_| Some("mongod mongodb".to_owned()),
        started_with,
        programs: &["mongod"],
        // `electionTimeoutMillis`, and the election itself.
        failover: |view| Some(view.failover.unwrap_or(10 * SECOND) + 2 * SECOND),
        has_deletes: true,
        ..System::new(&live::MongoDb)
    }],
    releases: &[Product {
        // Debian has no MongoDB.
        usual: Some("8"),
        ..product(
            "mongodb",
            &["mongodb"],
            ServerFile::Program("mongod", "--version"),
            Registry::Conda(&["mongodb"]),
        )
    }],
};

fn started_with(modes: Modes, spec: &ClusterSpec, n: u16) -> Option<Given> {
    if modes.write.parse().is_ok_and(|count: u16| count > n) {
        return None;
    }
    let mut settings = Vec::new();
    for name in ["j", "readPreference"] {
        settings.extend(spec.setting(name).map(|value| (name, value)));
    }
    Some(given(&settings))
}
