//! The guarantees of consistency levels, whose quorums depend on the coordinator's data centre: across data centres,
//! and within each. They follow from which quorums intersect, for each pair of data centres, and not from the names of
//! levels.

use std::sync::Arc;

use quorate_checker::Consistency;

use super::theory::{Condition, Hazards, Promise, QuorumCondition, promise};
use crate::protocol::{Configuration, Level, Levels, Protocol};
use crate::quorum::{Intersection, NodeSet, ReadWriteSystem, Rule, Zone, fewest_in_common};
use crate::support::wording;

/// The guarantee for the clients in one data centre.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DataCentreGuarantee {
    /// The index of the data centre in the configuration.
    pub data_centre: usize,
    /// For each data centre, whether operations here always find writes acknowledged there.
    pub finds: Vec<bool>,
    /// The strongest condition guaranteed for reads here of values written in those data centres.
    pub condition: Condition,
}

/// The guarantees for the clients in each data centre; empty if quorums do not depend on data centres.
pub fn data_centre_guarantees(
    config: &Configuration,
    hazards: Hazards,
) -> Vec<DataCentreGuarantee> {
    let hazards = hazards.with_timestamps_of(config);
    let systems = systems(config);
    let across = promise(config, hazards).condition;
    let within = |(data_centre, own): (usize, &ReadWriteSystem)| {
        let mut finds: Vec<bool> =
            systems.iter().map(|other| is_sure_to_find(config, own, other)).collect();
        // Another data centre whose quorums share acceptors can overrule a decision.
        let is_overruled = |(other, found): (&ReadWriteSystem, &bool)| {
            !found && !acceptors(own).intersection(acceptors(other)).is_empty()
        };
        if has_consensus(config) && systems.iter().zip(&finds).any(is_overruled) {
            finds.fill(false);
        }
        let found = || systems.iter().zip(&finds).filter(|(_, found)| **found).map(|(one, _)| one);
        let condition = if found().next().is_none() {
            across
        } else {
            let writes = any(found().map(|one| &one.writes));
            let system = ReadWriteSystem { writes, ..own.clone() };
            let condition = promise(&counted(config, system, hazards), hazards).condition;
            // Writes from other data centres may reach only some of the replicas here.
            let converges = condition.consistencies().contains(&Consistency::Convergence);
            if converges { across } else { condition }
        };
        DataCentreGuarantee { data_centre, finds, condition }
    };
    systems.iter().enumerate().map(within).collect()
}

/// The guarantee across all data centres.
pub(super) fn across(config: &Configuration, levels: Levels, hazards: Hazards) -> Promise {
    let system = config.system.as_ref().expect("levels have quorums");
    let counted = counted(config, ReadWriteSystem::clone(system), hazards);
    let counted = Configuration { levels: Some(levels), ..counted };
    let general = (config.protocol.facts().promise)(&counted, hazards);
    if general.condition == Condition::Linearizable {
        return general;
    }
    if !has_consensus(config) && hazards.clock_skew {
        let remedy = "SERIAL for reads and writes: lightweight transactions are ordered by \
                      consensus, not by clocks";
        return Promise { remedy: remedy.into(), ..general };
    }
    let missed = missed(config, levels);
    let remedy = remedy(config, levels, hazards, (general.condition, missed.is_some()));
    let Some(Missed { first, second, meeting }) = missed else {
        return Promise { remedy, ..general };
    };
    // The nodes of a model are not those of the user, but the data centres are.
    let by_centre = |nodes: NodeSet| {
        let counts =
            config.data_centres.iter().map(|zone| (zone, zone.nodes.intersection(nodes).len()));
        let parts: Vec<String> = counts
            .filter(|(_, count)| *count > 0)
            .map(|(zone, count)| {
                format!("{} in {}", wording::counted(count.into(), "replica"), zone.name)
            })
            .collect();
        parts.join(" and ")
    };
    let (one, other) = (by_centre(meeting.first), by_centre(meeting.second));
    let other = if one == other { format!("another {other}") } else { other };
    let reason = if has_consensus(config) {
        format!(
            "The first is decided by {one}, the second by {other}, independently of each other: \
             two updates of the same value can both be acknowledged, and one is lost."
        )
    } else {
        format!(
            "The read may wait only for {one}, and the write only for {other}: an acknowledged \
             write may not have reached the replicas that are read."
        )
    };
    Promise {
        condition: general.condition,
        rule: Some(QuorumCondition { symbols: levels.to_string(), suffices: true }),
        reason,
        remedy,
        source: "Gifford 1979; Apache Cassandra's documentation, \"Tunable consistency\"",
        ..Promise::because(format!("{first} need not intersect {second}"))
    }
}

/// Two operations whose quorums need not intersect.
struct Missed {
    first: String,
    second: String,
    /// Their quorums with the fewest nodes in common.
    meeting: Intersection,
}

/// Finds two operations whose quorums need not intersect, preferably in the same data centre.
fn missed(config: &Configuration, levels: Levels) -> Option<Missed> {
    let systems = systems(config);
    let places = || 0..systems.len();
    let pairs = places().flat_map(|one| places().map(move |other| (one, other)));
    let mut pairs: Vec<(usize, usize)> = pairs.collect();
    pairs.sort_by_key(|(one, other)| one != other);
    let shown = |kind: &str, level: Level, place: usize| {
        format!("a {} {kind} in {}", level.name(), config.data_centres[place].name)
    };
    pairs.into_iter().find_map(|(one, other)| {
        let mut sides = vec![("read", levels.read, &systems[one].reads)];
        if has_consensus(config) {
            sides.push(("write", levels.write, &systems[one].writes));
        }
        sides.into_iter().find_map(|(kind, level, rule)| {
            let meeting = fewest_in_common(rule, &systems[other].writes).ok()?;
            let (first, second) = (shown(kind, level, one), shown("write", levels.write, other));
            (!meeting.always()).then_some(Missed { first, second, meeting })
        })
    })
}

/// The quorums of coordinators in each data centre.
fn systems(config: &Configuration) -> Vec<ReadWriteSystem> {
    (0..config.data_centres.len()).filter_map(|place| config.quorums_in(place)).collect()
}

fn has_consensus(config: &Configuration) -> bool {
    config.protocol == Protocol::CasPaxos
}

/// Whether operations with the quorums `own` always find writes acknowledged by those of `other`. With consensus, all
/// operations of both must intersect.
fn is_sure_to_find(config: &Configuration, own: &ReadWriteSystem, other: &ReadWriteSystem) -> bool {
    let meet = |one, other| fewest_in_common(one, other).is_ok_and(|meeting| meeting.always());
    if has_consensus(config) {
        let all = [&other.reads, &other.writes];
        return all.iter().all(|rule| meet(&own.reads, rule) && meet(&own.writes, rule));
    }
    meet(&own.reads, &other.writes)
}

/// All nodes that take part in decisions.
fn acceptors(system: &ReadWriteSystem) -> NodeSet {
    system.reads.nodes().union(system.writes.nodes())
}

/// Accepts the quorums of each of these rules.
fn any<'a>(rules: impl Iterator<Item = &'a Rule>) -> Rule {
    let mut rules: Vec<Rule> = rules.cloned().collect();
    rules.dedup();
    Rule::any(rules)
}

/// An equivalent configuration without levels. With levels, blocking read repair waits only for the replicas that the
/// read has contacted, so later reads must intersect those.
fn counted(config: &Configuration, mut system: ReadWriteSystem, hazards: Hazards) -> Configuration {
    let meets_itself = fewest_in_common(&system.reads, &system.reads).is_ok_and(|one| one.always());
    let asks_the_same = system.reads.minimal_quorums().is_ok_and(|quorums| quorums.len() == 1);
    let sees_again = config.write_back && meets_itself || asks_the_same && !hazards.lost_unsynced;
    if has_consensus(config) {
        // Both phases of an operation have the same level.
        system.reads = any([&system.reads, &system.writes].into_iter());
        system.writes = system.reads.clone();
    }
    let system = Some(Arc::new(system));
    Configuration { system, levels: None, write_back: sees_again, ..config.clone() }
}

/// The cheapest change of levels that strengthens the guarantee: one level rather than two, and if possible one that
/// tolerates a failure.
fn remedy(
    config: &Configuration,
    levels: Levels,
    hazards: Hazards,
    (promised, misses): (Condition, bool),
) -> String {
    let Some(system) = &config.system else { return String::new() };
    let options: &[Level] = if has_consensus(config) {
        &[Level::Serial]
    } else {
        &[Level::LocalQuorum, Level::Quorum, Level::EachQuorum, Level::All]
    };
    let writes = options.iter().map(|write| Levels { write: *write, ..levels });
    let reads = options.iter().map(|read| Levels { read: *read, ..levels });
    let both = options
        .iter()
        .flat_map(|read| options.iter().map(|write| Levels { read: *read, write: *write }));
    let all = [levels].into_iter().chain(writes).chain(reads).chain(both);
    let lifted = all.flat_map(|levels| [(levels, config.write_back), (levels, true)]);
    let lifted = lifted.filter_map(|(levels, write_back)| {
        let changed = config.at_levels(levels, &system.names)?;
        let changed = Configuration { write_back, ..changed };
        let quorums = ReadWriteSystem::clone(changed.system.as_ref()?);
        let condition = promise(&counted(&changed, quorums, hazards), hazards).condition;
        (condition > promised).then_some(changed)
    });
    let mut fragile = None;
    for changed in lifted {
        let survives = |rule: &Rule| rule.resilience().is_ok_and(|failures| failures > 0);
        let is_robust = changed
            .system
            .as_ref()
            .is_some_and(|system| survives(&system.reads) && survives(&system.writes));
        if is_robust {
            return advice(config, &changed, misses);
        }
        fragile.get_or_insert(changed);
    }
    fragile.map_or_else(String::new, |changed| advice(config, &changed, misses))
}

/// Describes a change, its effect if reads `missed` writes before, and its cost.
fn advice(before: &Configuration, after: &Configuration, missed: bool) -> String {
    type Side = (&'static str, Level, Level, fn(&ReadWriteSystem) -> &Rule);
    fn reads(system: &ReadWriteSystem) -> &Rule {
        &system.reads
    }
    fn writes(system: &ReadWriteSystem) -> &Rule {
        &system.writes
    }
    let (Some(from), Some(to)) = (before.levels, after.levels) else { return String::new() };
    let quorums = [before, after].map(systems);
    let sides: [Side; 2] =
        [("write", from.write, to.write, writes), ("read", from.read, to.read, reads)];
    let mut changes = Vec::new();
    let mut costs: Vec<(String, &str)> = Vec::new();
    for (verb, from, to, rule) in sides {
        if from == to {
            continue;
        }
        changes.push(format!("{verb} at {}", to.name()));
        let reach = |systems: &Vec<_>| Reach::of(&before.data_centres, systems, rule);
        let [old, new] = quorums.each_ref().map(reach);
        let cost = match (new.leaves && !old.leaves, new.stops && !old.stops) {
            (true, true) => {
                "need a round trip to another data centre, and can stop while one is unreachable"
            }
            (true, false) => "need a round trip to another data centre",
            (false, true) => "stop while a data centre is unreachable",
            (false, false) => continue,
        };
        match costs.last_mut().filter(|(_, other)| *other == cost) {
            Some((verbs, _)) => *verbs += &format!(" and {verb}s"),
            None => costs.push((format!("{verb}s"), cost)),
        }
    }
    if after.write_back && !before.write_back {
        changes.push("write_back = true, which is blocking read repair".to_owned());
    }
    let mut text = changes.join(" and ");
    if missed && !has_consensus(before) {
        text +=
            &format!(": {} reads in any data centre find every acknowledged write", to.read.name());
    }
    costs.iter().fold(text, |text, (verbs, cost)| format!("{text}; {verbs} then {cost}"))
}

/// How operations depend on data centres other than their coordinator's.
struct Reach {
    /// Whether some operations wait for an answer from another data centre.
    leaves: bool,
    /// Whether some operations stop if another data centre is lost.
    stops: bool,
}

impl Reach {
    fn of(
        data_centres: &[Zone],
        systems: &[ReadWriteSystem],
        rule: fn(&ReadWriteSystem) -> &Rule,
    ) -> Self {
        let own = || data_centres.iter().zip(systems.iter().map(rule));
        let stops = |(local, rule): (&Zone, &Rule)| {
            let others = data_centres.iter().filter(|other| *other != local);
            others.into_iter().any(|lost| !goes_on_without(rule, data_centres, lost))
        };
        Self {
            leaves: own().any(|(local, rule)| !rule.is_quorum(local.nodes)),
            stops: own().any(stops),
        }
    }
}

/// Whether operations with these quorums still succeed while the data centre `lost` is down or unreachable.
pub fn goes_on_without(rule: &Rule, data_centres: &[Zone], lost: &Zone) -> bool {
    let left = data_centres.iter().filter(|other| *other != lost);
    rule.is_quorum(left.fold(NodeSet::EMPTY, |nodes, zone| nodes.union(zone.nodes)))
}
