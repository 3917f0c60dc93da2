//! ZooKeeper: `zoo.cfg`, and its dynamic part.

use std::collections::{BTreeMap, BTreeSet};

use super::server::ServerLine;
use crate::cluster::{Dataset, Deployment};
use crate::databases::files::file::{File, Line, property};
use crate::databases::files::{Format, is_loopback, uniform};
use crate::model::topology::{Node, Origin, Role};

pub(super) const FORMAT: Format =
    Format { system: "zookeeper", kinds: "zoo.cfg, its dynamic file", is_typical, read };

const ID: &str = "the number of a server";
const READ_ONLY: &str = "readonlymode.enabled";

fn is_typical(line: &str) -> bool {
    property(line).is_some_and(|(name, _)| {
        ["tickTime", "dataDir", "clientPort", "dynamicConfigFile"].contains(&name)
            || name.strip_prefix("server.").is_some_and(|id| id.parse::<u64>().is_ok())
    })
}

/// The last line for each name.
type Properties<'a> = BTreeMap<&'a str, (Line<'a>, &'a str)>;

fn read(files: &[File<'_>]) -> Result<Deployment, String> {
    let (mut properties, mut notes) = (Properties::new(), Vec::new());
    let mut servers: BTreeMap<u64, (Line<'_>, Node)> = BTreeMap::new();
    for line in files.iter().flat_map(|file| file.lines()) {
        let Some((name, value)) = property(line.text) else { continue };
        properties.insert(name, (line, value));
        if let Some(id) = name.strip_prefix("server.").and_then(|id| id.parse().ok()) {
            let node = server(line, value)?;
            // A server often has this address in its own file, and its real one in those of the others.
            if node.name != "0.0.0.0" || !servers.contains_key(&id) {
                servers.insert(id, (line, node));
            }
        }
    }
    weigh(&properties, &mut servers)?;
    let hosts: BTreeSet<&str> = servers.values().map(|(_, node)| node.name.as_str()).collect();
    if hosts.len() < servers.len() {
        if !hosts.iter().all(|host| is_loopback(host)) {
            notes.push("Some servers share a host, so each host counts as a rack.".to_owned());
            for (_, node) in servers.values_mut() {
                (node.rack, node.origins.rack) = (node.name.clone(), node.origins.member.clone());
            }
        }
        for (id, (_, node)) in &mut servers {
            node.name = format!("server.{id}");
        }
    }
    let mut nodes: Vec<Node> = servers.into_values().map(|(_, node)| node).collect();
    if nodes.is_empty() {
        if let Some((line, _)) = properties.get("dynamicConfigFile") {
            return Err(line.wrong(line.text, "that file, too, since it lists the servers"));
        }
        nodes.push(Node::new("standalone"));
    }
    let mut dataset = Dataset::default();
    if let Some((line, value)) = properties.get(READ_ONLY) {
        let is_enabled = line.choice(value, &["false", "true"])? == 1;
        dataset.set(
            READ_ONLY,
            is_enabled,
            if is_enabled { Origin::Assumed } else { line.origin() },
        );
        // The server puts `zookeeper.` before the names in this file, but looks for this one without it.
        if is_enabled {
            notes.push(format!("{READ_ONLY} only works as an option of Java, which is assumed."));
        }
    }
    match properties.get("forceSync") {
        Some((line, "no")) => dataset.set("forceSync", "no", line.origin()),
        Some((line, _)) => dataset.set_origin("forceSync", line.origin()),
        // An option of Java can set it, too, so it is not known to have its default.
        None => {}
    }
    if properties.contains_key("oraclePath") {
        notes.push("The oracle (oraclePath) is left out, so a majority is needed.".to_owned());
    }
    Ok(uniform(nodes, dataset, notes))
}

fn server(line: Line<'_>, value: &str) -> Result<Node, String> {
    let wrong = || line.wrong(value, "host:port:port, optionally with :observer or :participant");
    let server = ServerLine::parse(value).ok_or_else(wrong)?;
    let role = if server.is_observer { Role::Learner } else { Role::Voter };
    Ok(Node { roles: vec![role], ..Node::listed(server.host, line.origin()) })
}

/// Sets groups and weights. If there are any, the server does not start unless each voter is in one group.
fn weigh(
    properties: &Properties<'_>,
    servers: &mut BTreeMap<u64, (Line<'_>, Node)>,
) -> Result<(), String> {
    let mut is_hierarchical = false;
    for (name, (line, value)) in properties {
        let Some((kind @ ("group" | "weight"), number)) = name.split_once('.') else { continue };
        is_hierarchical = true;
        for id in if kind == "group" { value } else { number }.split(':') {
            let server = servers.get_mut(&line.parse(id, ID)?);
            let (_, node) = server.ok_or_else(|| line.wrong(id, ID))?;
            node.origins.role = line.origin();
            if kind == "weight" {
                node.weight = line.parse(value, "a weight from 0")?;
            } else if node.group.is_empty() {
                number.clone_into(&mut node.group);
            } else {
                return Err(line.wrong(id, "each server in only one group"));
            }
        }
    }
    match servers.values().find(|(_, node)| node.votes() && node.group.is_empty()) {
        Some((line, _)) if is_hierarchical => {
            Err(line.wrong(line.text, "it in a group, since there are groups or weights"))
        }
        _ => Ok(()),
    }
}
