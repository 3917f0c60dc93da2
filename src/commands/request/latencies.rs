//! Files of measured latencies.

use std::path::Path;

use anyhow::{Context, Error, Result, bail};
use quorate_compare::outages::RoundTrips;
use quorate_harness::latency::LatencyMatrix;
use quorate_harness::protocol::NodeId;
use quorate_harness::quorum::{NodeSet, Zone};
use quorate_harness::support::text;
use quorate_harness::support::time::{MILLISECOND, Nanos, parse_duration};
use quorate_harness::support::warnings::warn;
use quorate_harness::support::wording::some_of;
use quorate_workload::Workload;

/// The time that stands in the place of a file, such as `40ms`.
fn one_time(path: &Path) -> Option<Nanos> {
    path.to_str().filter(|_| !path.exists()).and_then(|word| parse_duration(word).ok())
}

/// What the user has said about distances, with the file or the time that `measured` was read from.
pub fn round_trips<'m>(given: Option<(&Path, &'m LatencyMatrix)>) -> RoundTrips<'m> {
    match given {
        None => RoundTrips::OfWorkload,
        Some((path, measured)) if one_time(path).is_some() => RoundTrips::One(measured),
        Some((_, measured)) => RoundTrips::Table(measured),
    }
}

/// Reads a file of round-trip times, or one time.
pub fn measured(path: &Path) -> Result<LatencyMatrix> {
    let in_file = || path.display().to_string();
    let text = match one_time(path) {
        Some(time) => format!("rtt_ms\n{}\n", time as f64 / MILLISECOND as f64),
        None => text::read(path).with_context(in_file)?,
    };
    LatencyMatrix::read(&text).with_context(in_file)
}

/// Applies measured latencies to the links. Returns the zones of the nodes, if there are several.
pub fn apply(workload: &mut Workload, path: &Path, measured: &LatencyMatrix) -> Result<Vec<Zone>> {
    let in_file = || path.display().to_string();
    let data_centres = &workload.config.data_centres;
    let is_of_nodes = workload.node_names.iter().any(|name| measured.knows(name));
    let data_centre = |node| {
        let zone = data_centres.iter().find(|zone| !is_of_nodes && zone.nodes.contains(node));
        zone.map_or_else(|| workload.node_names[node].clone(), |zone| zone.name.clone())
    };
    let unknown = data_centres.iter().find(|zone| !is_of_nodes && !measured.knows(&zone.name));
    if let Some(zone) = unknown.filter(|_| measured.has_names()) {
        let known = some_of(&measured.names());
        bail!(
            "{}: has no times for the data centre {}, only for {known}",
            path.display(),
            zone.name
        );
    }
    // The table may be about data centres instead of nodes.
    let names: Vec<String> = (0..workload.node_names.len()).map(data_centre).collect();
    let links = measured.links(&names).map_err(Error::msg).with_context(in_file)?;
    if data_centres.len() > 1 && one_time(path).is_some() {
        // That is the distance between the data centres. Within each, the links stay as fast as they are.
        let apart = links.into_iter().filter(|(from, to, _)| names[*from] != names[*to]);
        workload.sim.network.links =
            apart.map(|(from, to, time)| (from as NodeId, to as NodeId, time)).collect();
        return Ok(workload.config.data_centres.clone());
    }
    let places = measured.zones(&names).map_err(Error::msg)?;
    check_complete(path, measured, &places, is_of_nodes)?;
    let mut zones: Vec<Zone> = Vec::new();
    for (node, name) in places.into_iter().enumerate() {
        let nodes: NodeSet = std::iter::once(node).collect();
        match zones.iter_mut().find(|zone| zone.name == name) {
            Some(zone) => zone.nodes = zone.nodes.union(nodes),
            None => zones.push(Zone { name: name.to_owned(), nodes }),
        }
    }
    let links = links.into_iter();
    workload.sim.network.links =
        links.map(|(from, to, time)| (from as NodeId, to as NodeId, time)).collect();
    Ok(if zones.len() > 1 { zones } else { Vec::new() })
}

/// Refuses a table that lacks the time between two zones, since no default is near it. Warns of other links that it
/// lacks: a table of nodes may list only the slow ones.
fn check_complete(
    path: &Path,
    measured: &LatencyMatrix,
    zones: &[&str],
    is_of_nodes: bool,
) -> Result<()> {
    const DEFAULT: &str = "these links keep the default latency of the workload's network";
    let (path, lacking) = (path.display(), measured.unmeasured(zones));
    if !lacking.between.is_empty() {
        let pairs: Vec<String> = lacking.between.iter().map(|pair| pair.join(" and ")).collect();
        let problem = format!("{path}: no time between {}", some_of(&pairs));
        if !is_of_nodes {
            bail!("{problem}; expected a time for every two zones that have nodes");
        }
        warn(&format!("{problem}: {DEFAULT}"));
    }
    if !lacking.within.is_empty() {
        let taken = lacking.like.map(|zone| format!("these links take the times within {zone}"));
        let zones = some_of(&lacking.within);
        warn(&format!("{path}: no time within {zones}: {}", taken.as_deref().unwrap_or(DEFAULT)));
    }
    Ok(())
}
