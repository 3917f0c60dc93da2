//! What this driver can do.

use super::{INTERNALS, PostgreSql, promotes_any_standby};
use crate::cluster::spec::ClusterSpec;
use crate::cluster::view::View;
use crate::driver::{Modes, RealCluster, UnderLoad};
use crate::postgresql::DATABASE;
use crate::settings::behaviour::Given;
use crate::settings::{Assumption, DatabaseConfig};
use crate::{Compatible, Driver, HelperKind, config_in_modes, given};

pub(crate) const DRIVER: Driver = Driver {
    database: Some(&DATABASE),
    lifecycle: Some(&PostgreSql),
    admission: Some(&PostgreSql),
    test_data: Some(&PostgreSql),
    maintenance: Some(&PostgreSql),
    replicas: Some(&PostgreSql),
    read_back: Some(&PostgreSql),
    internals: &INTERNALS,
    compatible: Some(Compatible { modes: Some(("any", "on")), needs_table: true }),
    under_load: UnderLoad::USUAL,
    has_sql: true,
    units,
    started_with,
    surroundings: &[("no-failover", "on")],
    reported_config,
    first_node_leads: true,
    relies_on: &[("off", UNSENT)],
    programs: &["postgres", "postmaster", "patroni"],
    helpers: &[HelperKind {
        what: "an etcd or Consul of Patroni on other hosts",
        words: &["etcd"],
        port: None,
        is_same_program: false,
    }],
    failover: super::failover,
    has_deletes: true,
    ..Driver::new(&PostgreSql)
};

const STANDBYS: &str = "synchronous_standby_names";
const UNSENT: Assumption =
    Assumption::new("unsent", "commits that a crash loses have not reached a standby");

/// The packages of Debian and of Red Hat have the major version in the name of the unit.
fn units(view: Option<&View>) -> Option<String> {
    let major: u32 = view?.version.split('.').next()?.parse().ok()?;
    Some(format!("postgresql@{major}-main postgresql-{major} postgresql"))
}

fn started_with(_: Modes, _: &ClusterSpec, n: u16) -> Option<Given> {
    let standbys = if n > 1 { format!("ANY {}", n / 2) } else { "''".to_owned() };
    Some(given(&[(STANDBYS, &standbys)]))
}

/// The settings of the modes, with the synchronous standbys that the primary has reported.
fn reported_config(real: &RealCluster, n: u16) -> Option<DatabaseConfig> {
    // A run may only ask one node, such as a proxy, though another can take over.
    let managed = real.spec().view().filter(|view| super::failover(view).is_some());
    let members = managed.map_or(n, |view| {
        view.members.iter().filter(|it| it.node.has_data()).count().max(2) as u16
    });
    let mut config = config_in_modes(real, n.max(members))?;
    if managed.is_some_and(promotes_any_standby) {
        config.settings.extend(given(&[("any-standby", "on")]));
    }
    let standbys = config.settings.iter_mut().find(|(name, _)| name == STANDBYS);
    if let Some(((_, value), reported)) = standbys.zip(real.spec().reported(STANDBYS)) {
        reported.clone_into(value);
    }
    Some(config)
}
