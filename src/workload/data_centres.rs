//! Data centres, consistency levels, and the latency between data centres.

use std::collections::BTreeMap;

use quorate_harness::latency::Latency;
use quorate_harness::protocol::{Configuration, Contact, Level, Levels, NodeId, Protocol};
use quorate_harness::quorum::{NodeSet, Zone};
use quorate_harness::support::time::MILLISECOND;
use quorate_harness::support::wording::list;

use super::WorkloadError;
use super::file::{Field, File, Nodes, Place};
use super::resolve::one_of;

/// The default one-way latency between data centres: that of neighbouring regions, ten times the default within one.
pub const BETWEEN: Latency = Latency::Uniform(9 * MILLISECOND, 11 * MILLISECOND);

/// The nodes of each data centre, by name.
type Raw = BTreeMap<String, Nodes>;

/// All nodes of the data centres, as names or a number; `None` if there are no data centres.
pub(super) fn nodes(file: &File) -> Result<Option<Field<Nodes>>, WorkloadError> {
    let Some(Field { value, place }) = file.get::<Raw>("cluster.data_centres")? else {
        return Ok(None);
    };
    let counted = value.values().map(|nodes| match nodes {
        Nodes::Count(count) => Some(*count),
        Nodes::Names(_) => None,
    });
    let named = value.values().flat_map(|nodes| match nodes {
        Nodes::Count(_) => &[][..],
        Nodes::Names(names) => names,
    });
    let nodes = match counted.collect::<Option<Vec<i64>>>() {
        Some(counts) => {
            Nodes::Count(counts.iter().fold(0, |sum, count| sum.saturating_add(*count)))
        }
        None => Nodes::Names(named.cloned().collect()),
    };
    Ok(Some(Field { value: nodes, place }))
}

/// Applies the data centres and consistency levels of a cluster.
pub(super) fn choose(
    file: &File,
    names: &[String],
    config: &mut Configuration,
) -> Result<(), WorkloadError> {
    let error =
        |place: &Place, name: &str, problem: &str| Err(file.source.error(place, name, problem));
    let level = file.first(["cluster.read_level", "cluster.write_level"]);
    let Some(Field { value, place }) = file.get("cluster.data_centres")? else {
        return level.map_or(Ok(()), |(name, place)| {
            let problem =
                "has no effect without data centres; expected a field `data_centres` as well";
            error(place, name, problem)
        });
    };
    match zones(&value, names) {
        Ok(zones) => config.data_centres = zones,
        Err(problem) => return error(&place, "cluster.data_centres", &problem),
    }
    let Some((level, place)) = level else { return Ok(()) };
    let contact = (config.contact != Contact::All).then_some("cluster.contact");
    let others = ["r", "w", "quorum_system", "read_quorums", "write_quorums"];
    let others = others.map(|name| format!("cluster.{name}"));
    let others = others.iter().map(String::as_str).chain(contact);
    if let Some((other, place)) = file.first(others) {
        let problem = format!("conflicts with `{level}`; expected one of the two");
        return error(place, other, &problem);
    }
    let is_serial = config.protocol == Protocol::CasPaxos;
    let read = chosen(file, "cluster.read_level", |level| level.is_serial() == is_serial)?;
    let write = chosen(file, "cluster.write_level", |level| {
        if is_serial { config.own.caspaxos.allows(level) } else { !level.is_serial() }
    })?;
    let names = names.iter().cloned().collect();
    match config.at_levels(Levels { read, write }, &names) {
        Some(config_at_levels) => *config = config_at_levels,
        None => {
            let problem = format!("requires more than the {} replicas of the cluster", config.n);
            return error(place, level, &problem);
        }
    }
    Ok(())
}

/// Assigns nodes to data centres. If only numbers are given, nodes are assigned in order.
fn zones(raw: &Raw, names: &[String]) -> Result<Vec<Zone>, String> {
    let mut zones: Vec<Zone> = Vec::new();
    let mut seen = NodeSet::EMPTY;
    quorate_harness::support::text::warn_of_near_duplicates(raw.keys().map(String::as_str));
    for (name, nodes) in raw {
        let nodes: NodeSet = match nodes {
            Nodes::Count(count) => {
                let from = seen.len() as usize;
                let count = usize::try_from(*count).unwrap_or(0);
                (from..from.saturating_add(count).min(names.len())).collect()
            }
            Nodes::Names(nodes) => {
                let find = |node: &String| {
                    let place = names.iter().position(|name| name == node);
                    place.ok_or_else(|| format!("no node \"{node}\"; expected {}", list(names)))
                };
                nodes.iter().map(find).collect::<Result<_, _>>()?
            }
        };
        if nodes.is_empty() {
            return Err(format!("data centre \"{name}\" has no nodes; expected at least one"));
        }
        if let Some(twice) = nodes.intersection(seen).iter().next() {
            let node = &names[twice];
            return Err(format!("node \"{node}\" is in two data centres; expected one"));
        }
        seen = seen.union(nodes);
        zones.push(Zone { name: name.clone(), nodes });
    }
    match NodeSet::first(names.len()).without(seen).iter().next() {
        None => Ok(zones),
        Some(node) => {
            Err(format!("node \"{}\" is in no data centre; expected each node in one", names[node]))
        }
    }
}

/// The consistency level in a field, one that `is_possible`; if absent, a quorum of all replicas.
fn chosen(
    file: &File,
    name: &str,
    is_possible: impl Fn(Level) -> bool,
) -> Result<Level, WorkloadError> {
    let possible = || Level::ALL.into_iter().filter(|level| is_possible(*level));
    match file.get(name)? {
        Some(field) => one_of(&file.source, &field, name, possible(), Level::name),
        None if is_possible(Level::Serial) => Ok(Level::Serial),
        None => Ok(Level::Quorum),
    }
}

fn are_apart(config: &Configuration, from: NodeId, to: NodeId) -> bool {
    config.data_centre(from) != config.data_centre(to)
}

/// Adds the latency between data centres to all links that have none of their own.
pub(super) fn link(
    file: &File,
    config: &Configuration,
    links: &mut Vec<(NodeId, NodeId, Latency)>,
) -> Result<(), WorkloadError> {
    let name = "network.data_centre_latency";
    if let (Some(place), 0 | 1) = (file.place(name), config.data_centres.len()) {
        let problem =
            "has no effect within one data centre; expected at least two `cluster.data_centres`";
        return Err(file.source.error(place, name, problem));
    }
    let latency = file.get_or(name, BETWEEN)?;
    let pairs = (0..config.n).flat_map(|from| (0..config.n).map(move |to| (from, to)));
    let is_named = |pair| links.iter().any(|(from, to, _)| (*from, *to) == pair);
    let apart = pairs.filter(|(from, to)| are_apart(config, *from, *to) && !is_named((*from, *to)));
    let apart: Vec<_> = apart.map(|(from, to)| (from, to, latency)).collect();
    links.extend(apart);
    if config.data_centres.len() > 1 {
        // The order must not depend on which links the file lists.
        links.sort_by_key(|(from, to, _)| (*from, *to));
    }
    Ok(())
}

/// The inverse of [`link`]: the latency between data centres, and all links that it does not apply to.
pub(super) fn unlink(
    config: &Configuration,
    links: &[(NodeId, NodeId, Latency)],
) -> (Option<Latency>, Vec<(NodeId, NodeId, Latency)>) {
    let is_apart = |(from, to, _): &&(NodeId, NodeId, Latency)| are_apart(config, *from, *to);
    let between = links.iter().rfind(is_apart).map(|(.., latency)| *latency);
    let own = |link: &&(NodeId, NodeId, Latency)| !is_apart(link) || Some(link.2) != between;
    (between, links.iter().filter(own).copied().collect())
}
