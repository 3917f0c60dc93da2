//! etcd: `etcdctl member list`, in its simple form, as a table, or as JSON.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::cluster::{Dataset, Deployment};
use crate::databases::files::file::{File, Line};
use crate::databases::files::{Format, note_on, uniform};
use crate::model::topology::{Node, Origin, Role};

pub(super) const FORMAT: Format = Format {
    system: "etcd",
    kinds: "`etcdctl member list`, also with `-w table` or `-w json`",
    is_typical: |line| cells(line).is_some() || line.contains(PEERS),
    read,
};

const PEERS: &str = "\"peerURLs\"";

/// The members by their IDs.
type Members = BTreeMap<u64, Node>;

/// The cells of a row that starts with an ID and a status. Several URLs in a cell have no space after their commas.
fn cells(line: &str) -> Option<(u64, Vec<&str>)> {
    let (row, separator) = line.strip_prefix('|').map_or((line, ", "), |row| (row, "|"));
    let cells: Vec<&str> = row.split_terminator(separator).map(str::trim).collect();
    let id = u64::from_str_radix(cells.first()?, 16).ok()?;
    matches!(*cells.get(1)?, "started" | "unstarted").then_some((id, cells))
}

fn read(files: &[File<'_>]) -> Result<Deployment, String> {
    let (mut members, mut notes) = (Members::new(), Vec::new());
    for file in files {
        let mut has_json = false;
        for line in file.lines() {
            has_json |= line.text.contains(PEERS);
            if let Some((id, cells)) = cells(line.text) {
                members.insert(id, row(line, &cells)?);
            }
        }
        if has_json {
            json(*file, &mut members)?;
        }
    }
    // A member has no name before it starts, and nothing keeps two from having the same.
    let mut names = BTreeSet::new();
    for (id, node) in &mut members {
        if node.name.is_empty() || !names.insert(node.name.clone()) {
            node.name = format!("{id:x}");
        }
    }
    let mut nodes: Vec<Node> = members.into_values().collect();
    nodes.sort_by(|one, other| one.name.cmp(&other.name));
    let unstarted = nodes.iter().filter(|node| node.is_down).map(|node| &node.name);
    note_on(&mut notes, "Members that have never started count as down", unstarted);
    Ok(uniform(nodes, Dataset::default(), notes))
}

fn member(line: Line<'_>, name: &str, is_learner: bool) -> Node {
    let role = if is_learner { Role::Learner } else { Role::Voter };
    let mut node = Node { roles: vec![role], ..Node::listed(name, line.origin()) };
    // The list only tells whether a member has ever started, not whether it is up now.
    if name.is_empty() {
        (node.is_down, node.origins.state) = (true, line.origin());
    }
    node
}

fn row(line: Line<'_>, cells: &[&str]) -> Result<Node, String> {
    match cells {
        [_, _, name, _, _, learner, ..] => {
            Ok(member(line, name, line.choice(learner, &["false", "true"])? == 1))
        }
        // There are no learners before version 3.4, but an older etcdctl may have asked a newer cluster.
        [_, _, name, _, _] | [_, "unstarted", name, _] => {
            let mut node = member(line, name, false);
            node.origins.role = Origin::Assumed;
            Ok(node)
        }
        _ => Err(line.wrong(line.text, "ID, status, name, peer URLs and client URLs")),
    }
}

fn json(file: File<'_>, members: &mut Members) -> Result<(), String> {
    let start = file.lines().find(|line| line.text.starts_with('{'));
    let start = start.ok_or_else(|| format!("{}: found no `{{`; expected JSON", file.path))?;
    let text: Vec<&str> = file.lines().skip(start.number - 1).map(|line| line.text).collect();
    let text = text.join("\n");
    let list = serde_json::Deserializer::from_str(&text).into_iter::<Value>().next().transpose();
    let list = list.map_err(|error| {
        let line = Line { number: start.number + error.line().saturating_sub(1), ..start };
        format!("{line}: found an error in column {}; expected complete JSON", error.column())
    })?;
    let list = list.as_ref().and_then(|list| list["members"].as_array());
    let list = list.filter(|list| !list.is_empty());
    for one in list.ok_or_else(|| start.wrong(start.text, "a list of `members`"))? {
        // With `--hex`, it is a string.
        let id = one["ID"].as_u64().or_else(|| u64::from_str_radix(one["ID"].as_str()?, 16).ok());
        let id = id.ok_or_else(|| start.wrong(&one.to_string(), "a member with an `ID`"))?;
        members.insert(
            id,
            member(start, one["name"].as_str().unwrap_or_default(), one["isLearner"] == true),
        );
    }
    Ok(())
}
