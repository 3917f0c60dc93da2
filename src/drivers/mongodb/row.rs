//! What this driver can do.

use quorate_harness::support::time::SECOND;
use quorate_knowledge::cluster::spec::ClusterSpec;
use quorate_knowledge::databases::live::{Modes, UnderLoad};
use quorate_knowledge::databases::mongodb::DATABASE;
use quorate_knowledge::databases::settings::behaviour::Given;
use quorate_knowledge::databases::{System, given};

use super::{INTERNALS, MongoDb};

pub(crate) const SYSTEM: System = System {
    database: Some(&DATABASE),
    lifecycle: Some(&MongoDb),
    test_data: Some(&MongoDb),
    maintenance: Some(&MongoDb),
    members: Some(&MongoDb),
    replicas: Some(&MongoDb),
    read_back: Some(&MongoDb),
    internals: &INTERNALS,
    under_load: UnderLoad::USUAL,
    units: |_| Some("mongod mongodb".to_owned()),
    started_with,
    programs: &["mongod"],
    // `electionTimeoutMillis`, and the election itself.
    failover: |view| Some(view.failover.unwrap_or(10 * SECOND) + 2 * SECOND),
    has_deletes: true,
    ..System::new(&MongoDb)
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
