//! Cassandra: `nodetool status`, keyspaces in CQL, and `cassandra.yaml`.

use std::collections::{BTreeMap, BTreeSet};

use super::cql::{self, Keyspace, Schema};
use super::strategy::{Strategy, StrategyError};
use crate::cluster::Replication;
use crate::cluster::{Dataset, Deployment};
use crate::databases::files::file::{File, Line};
use crate::databases::files::{Format, note_on};
use crate::model::topology::{Node, NodeOrigins, Origin, Placement, Spread, Topology};

pub(super) const FORMAT: Format = Format {
    system: "cassandra",
    kinds: "`nodetool status`, CREATE KEYSPACE or DESCRIBE SCHEMA, cassandra.yaml",
    is_typical: |line| {
        let starts = ["Datacenter:", "commitlog_sync:", "endpoint_snitch:", "seed_provider:"];
        starts.iter().any(|start| line.starts_with(start)) || cql::is_keyspace(line)
    },
    read,
};

fn read(files: &[File<'_>]) -> Result<Deployment, String> {
    let (mut schema, mut notes) = (Schema::default(), Vec::new());
    files.iter().try_for_each(|file| schema.read(*file))?;
    let nodes = nodes(files, &mut notes)?;
    let mut centres: BTreeMap<&str, usize> = BTreeMap::new();
    for node in &nodes {
        *centres.entry(&node.region).or_default() += 1;
    }
    let mut datasets = Vec::new();
    for (name, keyspace) in &schema.keyspaces {
        datasets.extend(dataset(name, keyspace, &centres)?);
    }
    let elsewhere = datasets.iter().flat_map(|set| &set.replicas).flat_map(Replication::centres);
    let elsewhere = elsewhere.map(|(name, _)| name.as_str());
    let elsewhere = elsewhere.filter(|name| !nodes.is_empty() && !centres.contains_key(name));
    let text = "Keyspaces have replicas in data centres without nodes";
    note_on(&mut notes, text, elsewhere.collect::<BTreeSet<_>>());
    if nodes.is_empty() {
        notes.push("Without `nodetool status`, each replica gets one node.".to_owned());
    }
    if datasets.is_empty() {
        notes.push("Without a keyspace, up to 3 replicas per data centre are assumed.".to_owned());
        let mut dataset = Dataset::default();
        if !nodes.is_empty() {
            let counts =
                centres.iter().map(|(name, nodes)| ((*name).to_owned(), *nodes.min(&3) as u16));
            let wrong = |error| format!("{}: {error}", files[0].path);
            let replicas = Replication::in_centres(counts.collect()).map_err(wrong)?;
            dataset.set_replicas(replicas, Origin::Assumed);
        }
        datasets.push(dataset);
    }
    let mut unrepaired: BTreeMap<&str, Line<'_>> =
        schema.unrepaired.iter().map(|((keyspace, _), line)| (keyspace.as_str(), *line)).collect();
    let sync = commitlog_sync(files, &mut notes)?;
    for dataset in &mut datasets {
        if let Some(line) = unrepaired.remove(dataset.name.as_str()) {
            dataset.set("read_repair", "NONE", line.origin());
        }
        if let Some((mode, line)) = sync {
            dataset.set("commitlog_sync", mode, line.origin());
        }
    }
    if unrepaired.keys().any(|name| !schema.keyspaces.contains_key(*name)) {
        notes.push("A table with read_repair = 'NONE' is in none of these keyspaces.".to_owned());
    }
    Ok(Deployment { topology: Topology { nodes }, datasets, notes, ..Deployment::default() })
}

/// The nodes in `nodetool status` that own data.
fn nodes(files: &[File<'_>], notes: &mut Vec<String>) -> Result<Vec<Node>, String> {
    let (mut nodes, mut known) = (Vec::<Node>::new(), BTreeMap::new());
    let (mut joining, mut leaving, mut unsure) = (BTreeSet::new(), Vec::new(), Vec::new());
    let (mut centre, mut empty, mut has_token) = (None, None, false);
    for line in files.iter().flat_map(|file| file.lines()) {
        let words: Vec<&str> = line.text.split_whitespace().collect();
        if let Some(name) = line.text.strip_prefix("Datacenter:") {
            (centre, empty) = (Some(name.trim()), empty.or(Some(line)));
        } else if words.starts_with(&["--", "Address"]) {
            has_token = words.contains(&"Token");
        } else if let Some(&[status @ (b'U' | b'D' | b'?'), state @ (b'N' | b'L' | b'J' | b'M')]) =
            words.first().map(|word| word.as_bytes())
        {
            let centre = centre.ok_or_else(|| line.wrong(line.text, "`Datacenter:` before it"))?;
            let rack = rack(line, &words, has_token)?;
            let address = words[1];
            let node = Node {
                region: centre.to_owned(),
                rack,
                is_down: status != b'U',
                origins: NodeOrigins {
                    region: line.origin(),
                    rack: line.origin(),
                    state: if status == b'?' { Origin::Assumed } else { line.origin() },
                    ..NodeOrigins::member(line.origin())
                },
                ..Node::new(address)
            };
            empty = None;
            if state == b'J' {
                joining.insert(address);
                continue;
            }
            let index = *known.entry(address).or_insert(nodes.len());
            match nodes.get(index) {
                Some(same) if *same == node => continue,
                Some(_) => return Err(line.wrong(address, "it once, or the same each time")),
                None => nodes.push(node),
            }
            leaving.extend((state == b'L').then_some(address));
            unsure.extend((status == b'?').then_some(address));
        }
    }
    if let Some(line) = empty {
        return Err(line.wrong(line.text, "nodes below it, as in `nodetool status`"));
    }
    note_on(notes, "Joining nodes serve no reads yet, and are left out", joining);
    note_on(notes, "Leaving nodes still count as replicas", leaving);
    note_on(notes, "Nodes of unknown status count as down", unsure);
    Ok(nodes)
}

/// The last column. The load has one or two words and a rack any number, so the host ID is the landmark.
fn rack(line: Line<'_>, words: &[&str], has_token: bool) -> Result<String, String> {
    let is_id = |word: &&str| word.matches('-').count() == 4 && word.len() == 36 || *word == "null";
    let id = words.iter().skip(2).position(is_id);
    let start = id.map_or(words.len().max(7) - 1, |id| id + 3 + usize::from(has_token));
    let rack = words.get(start..).filter(|rack| !rack.is_empty()).map(|rack| rack.join(" "));
    rack.ok_or_else(|| line.wrong(line.text, "address, load, tokens, share, host ID and rack"))
}

/// `None` for a keyspace that is not replicated.
fn dataset(
    name: &str,
    keyspace: &Keyspace<'_>,
    centres: &BTreeMap<&str, usize>,
) -> Result<Option<Dataset>, String> {
    let line = keyspace.line;
    let strategy = Strategy::parse(keyspace.replication.iter().map(|(key, value)| (key, value)));
    let strategy = strategy.map_err(|error| match error {
        StrategyError::Count(text) => {
            line.wrong(text, "a number of replicas, none of them transient")
        }
        StrategyError::NoFactor => line.wrong(line.text, "a replication_factor"),
        StrategyError::Class(class) => {
            line.wrong(class, "NetworkTopologyStrategy or SimpleStrategy")
        }
    })?;
    let mut dataset = Dataset { name: name.to_owned(), ..Dataset::default() };
    let replicas = match strategy {
        Strategy::Local => return Ok(None),
        Strategy::Simple(count) => {
            dataset.set_placement(Placement::Spread(Spread::Anywhere), line.origin());
            Replication::new(count.into())
        }
        Strategy::NetworkTopology { counts, default: Some(count) } if centres.is_empty() => {
            if !counts.is_empty() {
                return Err(line.wrong("replication_factor", "`nodetool status` to expand it"));
            }
            Replication::new(count.into())
        }
        Strategy::NetworkTopology { mut counts, default } => {
            for (centre, count) in centres.keys().filter_map(|centre| Some((centre, default?))) {
                counts.entry((*centre).to_owned()).or_insert(count);
            }
            Replication::in_centres(counts.into_iter().filter(|(_, count)| *count > 0).collect())
        }
    };
    dataset.set_replicas(replicas.map_err(|error| format!("{line}: {error}"))?, line.origin());
    match keyspace.durable_writes {
        Some((false, line)) => dataset.set("durable_writes", false, line.origin()),
        Some((true, line)) => dataset.set_origin("durable_writes", line.origin()),
        None => dataset.set_origin("durable_writes", Origin::VendorDefault),
    }
    Ok(Some(dataset))
}

/// The weakest mode of any node, and the first line that has it.
fn commitlog_sync<'a>(
    files: &[File<'a>],
    notes: &mut Vec<String>,
) -> Result<Option<(&'static str, Line<'a>)>, String> {
    const MODES: [&str; 3] = ["periodic", "group", "batch"];
    let mut modes = BTreeMap::new();
    for line in files.iter().flat_map(|file| file.lines()) {
        if let Some(value) = line.text.strip_prefix("commitlog_sync:") {
            let value = value.split('#').next().unwrap_or_default().trim();
            modes.entry(line.choice(value.trim_matches(['"', '\'']), &MODES)?).or_insert(line);
        }
    }
    if modes.len() > 1 {
        notes.push("The nodes differ in commitlog_sync; the weakest mode counts.".to_owned());
    }
    Ok(modes.pop_first().map(|(mode, line)| (MODES[mode], line)))
}
