//! The clients of Cassandra in a repository: the keys of the Java driver, also in Spring and Quarkus.
//!
//! Each key of the driver is evaluated, harmless, or an unknown.

use quorate_databases::cluster::{Deployment, Unknown};
use quorate_databases::topology::Domain;
use quorate_harness::support::wording::list;

use super::transactions;
use crate::clients::applications::Application;
use crate::clients::table::SETTINGS;
use crate::clients::{Claim, Evidence};
use crate::tree::Tree;

const DRIVER: &str = "datastax.java.driver.";
const LEVEL: &str = "basic.request.consistency";
const FAILOVER: &str = "advanced.load.balancing.policy.dc.failover.";

/// The keys with which frameworks replace the driver's level.
const OF_FRAMEWORKS: [&str; 4] = [
    "spring.cassandra.request.consistency",
    "spring.data.cassandra.request.consistency",
    "spring.data.cassandra.consistency.level",
    "quarkus.cassandra.request.consistency.level",
];

/// The starts of the other keys in the driver's `reference.conf`.
const HARMLESS: &str = "basic.contact.points basic.session. basic.config.reload basic.request.timeout basic.request.page.size \
    basic.request.default.idempotence basic.load.balancing.policy.slow basic.cloud \
    basic.application basic.graph advanced.session.leak advanced.connection advanced.reconnect advanced.speculative \
    advanced.auth.provider advanced.ssl advanced.timestamp.generator. advanced.request advanced.throttler advanced.address \
    advanced.resolve advanced.protocol advanced.graph advanced.continuous advanced.monitor advanced.metrics advanced.socket \
    advanced.heartbeat advanced.metadata advanced.control advanced.prepared advanced.netty advanced.coalescer \
    advanced.node.state.listener advanced.schema.change.listener basic.load.balancing.policy.local.datacenter \
    advanced.load.balancing.policy.dc.failover.";

/// The keys that name a class, each with the driver's own classes.
const CLASSES: [(&str, &[&str]); 3] = [
    ("advanced.retry.policy.class", &["DefaultRetryPolicy", "ConsistencyDowngradingRetryPolicy"]),
    (
        "advanced.timestamp.generator.class",
        &[
            "AtomicTimestampGenerator",
            "ThreadLocalTimestampGenerator",
            "ServerSideTimestampGenerator",
        ],
    ),
    (
        "basic.load.balancing.policy.class",
        &[
            "DefaultLoadBalancingPolicy",
            "DcInferringLoadBalancingPolicy",
            "BasicLoadBalancingPolicy",
        ],
    ),
];

/// How the driver gets each value of the settings that it has no key for.
pub(super) const FIXES: [(&str, &str); 5] = [
    ("retries=same", "set advanced.retry-policy.class = DefaultRetryPolicy in all clients"),
    (
        "retries=none",
        "set advanced.retry-policy.class = DefaultRetryPolicy and basic.request.default-idempotence = false in all clients",
    ),
    (
        "timestamps=hosts",
        "set advanced.timestamp-generator.class = AtomicTimestampGenerator in all clients",
    ),
    (
        "timestamps=server",
        "set advanced.timestamp-generator.class = ServerSideTimestampGenerator in all clients",
    ),
    (
        "timestamps=client",
        "take the timestamps of all writes from one shared clock, with USING TIMESTAMP",
    ),
];

fn is_of_cassandra(name: &str) -> bool {
    ["cassandra", "datastax", "scylla"].iter().any(|word| name.contains(word))
}

/// Whether a key looks like a level, whoever reads it.
fn is_level(name: &str) -> bool {
    is_of_cassandra(name)
        && (name.ends_with(".consistency") || name.ends_with(".consistency.level"))
        && !["serial.consistency", "trace.consistency", "auth.", "graph."]
            .iter()
            .any(|it| name.contains(it))
}

pub(super) fn is_of_client(name: &str) -> bool {
    let is_of_spring = name.contains("spring.")
        && ["cassandra.contact", "cassandra.local.datacenter", "cassandra.config"]
            .iter()
            .any(|it| name.contains(it));
    is_level(name)
        || is_of_cassandra(name) && transactions::is_level(name)
        || is_of_spring
        || name.starts_with(DRIVER)
        || is_of_cassandra(name) && driver_key(name).is_some()
}

/// A key of the driver without what leads to it, such as a profile.
fn driver_key(name: &str) -> Option<&str> {
    let start = [".basic.", ".advanced."].into_iter().filter_map(|it| name.rfind(it)).max()?;
    Some(&name[start + 1..])
}

/// What one application does.
#[derive(Default)]
struct Group<'a> {
    levels: Vec<Claim>,
    centre: Option<&'a Tree>,
    unknowns: Vec<Unknown>,
}

fn class<'a>(application: &'a Application, name: &str) -> Option<&'a Tree> {
    application
        .settings
        .iter()
        .map(|(_, value)| value)
        .find(|value| value.text().rsplit('.').next() == Some(name))
}

fn is_on(application: &Application, key: &str) -> bool {
    application
        .settings
        .iter()
        .any(|(name, value)| name.contains(key) && !value.is("false") && !value.is("0"))
}

impl<'a> Group<'a> {
    fn of(application: &'a Application) -> Self {
        let mut group = Self { levels: levels(application), ..Self::default() };
        for (name, value) in &application.settings {
            if name.ends_with("local.datacenter") && !value.text().contains('$') {
                group.centre = Some(value);
            }
            let Some(key) = driver_key(name)
                .or(name.strip_prefix(DRIVER))
                .filter(|_| !is_level(name) && !transactions::is_level(name))
            else {
                continue;
            };
            let own = value.text().rsplit('.').next().unwrap_or_default();
            let assumed = match CLASSES.iter().find(|(known, _)| *known == key) {
                Some((_, classes)) if classes.contains(&own) => continue,
                Some(_) => format!(
                    "{own} keeps the levels, the timestamps and the data centre of requests"
                ),
                None if HARMLESS.split(' ').any(|start| key.starts_with(start)) => continue,
                None => format!("the driver's key {key} has no bearing on the quorum"),
            };
            let remedy = "Quorate does not know it, so check its spelling, or review it and accept this finding";
            group.unknowns.push(value.doubt(assumed, remedy).keyed(format!("driver-key {key}")));
        }
        group
    }
}

fn levels(application: &Application) -> Vec<Claim> {
    let Application { settings, is_partial, .. } = application;
    let has = |is_it: &dyn Fn(&str) -> bool| settings.iter().any(|(name, _)| is_it(name));
    let has_own = has(&|name| OF_FRAMEWORKS.contains(&name));
    // Spring Boot only loads the driver's file if it is told to.
    let skips_driver = has(&|name| name.starts_with("spring."))
        && !has(&|name| name.ends_with("cassandra.config"));
    let (mut all, mut has_default) = (Vec::new(), false);
    for (name, value) in settings.iter().filter(|(name, _)| is_level(name)) {
        let (is_of_driver, is_profile) =
            (driver_key(name) == Some(LEVEL), name.contains(".profiles."));
        if is_of_driver && !is_profile && has_own {
            continue;
        }
        let is_default =
            OF_FRAMEWORKS.contains(&name.as_str()) || is_of_driver && !is_profile && !skips_driver;
        has_default |= is_default;
        let evidence = match value.choice(name, &SETTINGS["consistency"].levels()) {
            Ok(Some(level)) if is_default || is_profile => Evidence::Configured(level),
            // Neither the driver nor a framework reads this key, but the application may.
            Ok(Some(level)) => Evidence::Written(level),
            _ => Evidence::Open,
        };
        let mut sides = ["read", "write"]
            .into_iter()
            .filter(|side| !is_of_driver && name.split('.').any(|part| part == *side));
        all.push(Claim {
            only: sides.next().xor(sides.next()),
            ..Claim::new("consistency", value, evidence)
        });
    }
    let unset = if *is_partial { Evidence::Open } else { Evidence::Unset("LOCAL_ONE") };
    all.extend(
        settings
            .first()
            .filter(|_| !has_default)
            .map(|(_, first)| Claim::new("consistency", first, unset)),
    );
    all
}

pub(super) fn add(deployment: &mut Deployment, applications: &[Application]) -> Vec<Claim> {
    let regions = deployment.topology.zones(Domain::Region).names;
    let mut known: Vec<&str> =
        deployment.topology.nodes.iter().map(|node| node.region.as_str()).collect();
    known.sort_unstable();
    known.dedup();
    let fits = |group: &Group<'_>| {
        group
            .centre
            .is_none_or(|it| known.is_empty() || known.contains(&"") || known.contains(&it.text()))
    };
    let all: Vec<(&Application, Group<'_>)> =
        applications.iter().map(|it| (it, Group::of(it))).collect();
    // A profile that names another data centre is for another cluster.
    let has_fit = |name: &String| {
        all.iter().any(|(it, group)| it.name == *name && group.centre.is_some() && fits(group))
    };
    let all: Vec<_> = all.iter().filter(|(it, group)| fits(group) || !has_fit(&it.name)).collect();
    let mut unknowns: Vec<Unknown> =
        all.iter().flat_map(|(_, group)| group.unknowns.clone()).collect();
    unknowns.extend(
        all.iter().filter(|(_, group)| !fits(group)).find_map(|(_, group)| group.centre).map(
            |centre| {
                let assumed = format!(
                    "clients are served, although their local data centre, {}, has no node",
                    centre.text()
                );
                centre
                    .doubt(assumed, format!("name {}", list(&known)))
                    .keyed(format!("local-datacenter {}", centre.text()))
            },
        ),
    );
    let home = |(it, group): &&(&Application, Group<'_>)| {
        // Unless it is allowed to, the driver sends no request at a local level to another data centre.
        let is_local =
            group.levels.iter().filter_map(Claim::level).all(|level| level.starts_with("LOCAL_"));
        let may_leave = is_on(it, &format!("{FAILOVER}max.nodes"))
            && (!is_local || is_on(it, &format!("{FAILOVER}allow.for.local")));
        group.centre.filter(|_| fits(group) && !may_leave).map(|it| it.text().to_owned())
    };
    let first = all.first().and_then(home).filter(|it| regions.len() > 1 && regions.contains(it));
    if let Some(centre) =
        first.filter(|first| all.iter().all(|it| home(it).as_ref() == Some(first)))
    {
        deployment.notes.push(format!("All clients are in {centre}, by their local-datacenter."));
        deployment.knowledge.clients_in = Some(centre);
    }
    deployment.knowledge.unknowns.extend(unknowns);
    let applications: Vec<&Application> = all.iter().map(|(it, _)| *it).collect();
    add_retries_and_timestamps(deployment, &applications);
    transactions::add_level(deployment, &applications);
    all.iter().flat_map(|(_, group)| group.levels.clone()).collect()
}

fn add_retries_and_timestamps(deployment: &mut Deployment, applications: &[&Application]) {
    let with = |name| applications.iter().find_map(|it| Some((*it, class(it, name)?)));
    let of_server = with("ServerSideTimestampGenerator");
    // The default policy only sends a write again if that is idempotent. It keeps a timestamp of the driver.
    let restamps = of_server
        .filter(|(it, _)| is_on(it, "default.idempotence"))
        .map(|(_, line)| ("same", line));
    let retries =
        with("ConsistencyDowngradingRetryPolicy").map(|(_, line)| ("lower", line)).or(restamps);
    let first =
        applications.iter().find_map(|it| it.settings.first()).map(|(_, line)| ("hosts", line));
    let timestamps = of_server.map(|(_, line)| ("server", line)).or(first);
    for (option, found) in [("retries", retries), ("timestamps", timestamps)] {
        let Some((value, line)) = found else { continue };
        deployment
            .datasets
            .iter_mut()
            .for_each(|dataset| dataset.set(option, value, line.origin()));
    }
}
