//! A deployment as a TOML file.

use serde::Deserialize;
use toml::{Spanned, Table, Value};

use crate::cluster::Replication;
use crate::cluster::{Dataset, Deployment};
use crate::model::topology::{NODES_MAX, Node, Placement, ReplicaSet, Topology};

const VERSION: u32 = 1;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    version: Option<Spanned<u32>>,
    system: String,
    rf: Option<Spanned<Value>>,
    #[serde(default)]
    settings: Table,
    #[serde(default)]
    nodes: Vec<Spanned<Table>>,
    #[serde(default)]
    datasets: Vec<Spanned<Data>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Data {
    name: String,
    rf: Option<Value>,
    #[serde(default)]
    settings: Table,
    #[serde(default)]
    partitions: Vec<Vec<String>>,
}

/// Whether a text is meant as a deployment: before any table, it names its system.
pub fn is_deployment(text: &str) -> bool {
    let lines = text.trim_start_matches('\u{feff}').lines().map(str::trim);
    let mut fields =
        lines.take_while(|line| !line.starts_with('[')).filter_map(|line| line.split_once('='));
    fields.any(|(name, value)| {
        name.trim().eq_ignore_ascii_case("system") && value.trim().starts_with(['"', '\''])
    })
}

pub(super) fn read(path: &str, text: &str) -> Result<Deployment, String> {
    let text = &crate::support::text::with_lower_case_keys(text);
    let at = |offset: usize, problem: &str| {
        let line = text.bytes().take(offset).filter(|byte| *byte == b'\n').count() + 1;
        format!("{path}:{line}: {problem}")
    };
    let file: File = toml::from_str(text).map_err(|error| {
        let problem =
            format!("{}{}", error.message(), crate::support::text::toml_hint(text, &error));
        at(error.span().map_or(0, |span| span.start), &problem)
    })?;
    if let Some(version) = file.version.filter(|version| *version.get_ref() != VERSION) {
        let problem = format!(
            "found version {}; expected {VERSION}, or a later release of Quorate",
            version.get_ref()
        );
        return Err(at(version.span().start, &problem));
    }
    let mut topology = Topology::default();
    for table in &file.nodes {
        add(&mut topology, table.get_ref()).map_err(|problem| at(table.span().start, &problem))?;
    }
    let replicas = file
        .rf
        .map(|rf| replication(rf.get_ref()).map_err(|problem| at(rf.span().start, &problem)));
    let common = Dataset {
        replicas: replicas.transpose()?,
        settings: settings("", &file.settings),
        ..Dataset::default()
    };
    let dataset = |data: &Spanned<Data>| {
        dataset(data.get_ref(), &common, &topology)
            .map_err(|problem| at(data.span().start, &problem))
    };
    let mut datasets = file.datasets.iter().map(dataset).collect::<Result<Vec<_>, _>>()?;
    if datasets.is_empty() {
        datasets.push(common);
    }
    Ok(Deployment { system: file.system, topology, datasets, ..Deployment::default() })
}

/// A value as it would be typed in an option.
fn typed(value: &Value, separator: &str) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(values) => {
            values.iter().map(|value| typed(value, separator)).collect::<Vec<_>>().join(separator)
        }
        Value::Table(table) => table
            .iter()
            .map(|(name, value)| format!("{name}={}", typed(value, separator)))
            .collect::<Vec<_>>()
            .join(","),
        other => other.to_string(),
    }
}

fn replication(value: &Value) -> Result<Replication, String> {
    typed(value, ",").parse().map_err(|problem| format!("rf: {problem}"))
}

/// TOML reads a name such as `min.insync.replicas` as nested tables.
fn settings(prefix: &str, table: &Table) -> Vec<(String, String)> {
    let setting = |(name, value): (&String, &Value)| match value {
        Value::Table(inner) => settings(&format!("{prefix}{name}."), inner),
        value => vec![(format!("{prefix}{name}"), typed(value, ","))],
    };
    table.iter().flat_map(setting).collect()
}

/// Adds the nodes of a table: one with a `name`, or a `count` of them, which take turns among its racks.
fn add(topology: &mut Topology, table: &Table) -> Result<(), String> {
    let count = match table.get("count").map(Value::as_integer) {
        None => 1,
        Some(Some(count)) if (1..=NODES_MAX as i64).contains(&count) => count as usize,
        Some(_) => return Err(format!("count: expected 1 to {NODES_MAX}")),
    };
    for number in 0..count {
        let mut node = Node::new(match table.get("name").map(|name| typed(name, "")) {
            Some(name) if count == 1 => name,
            Some(name) => format!("{name}{}", number + 1),
            None => format!("n{}", topology.nodes.len() + 1),
        });
        for (property, value) in table {
            match (property.as_str(), value) {
                ("name" | "count", _) => {}
                ("rack", Value::Array(racks)) if !racks.is_empty() => {
                    node.rack = typed(&racks[number % racks.len()], "");
                }
                _ => node.set(property, &typed(value, "+"))?,
            }
        }
        topology.nodes.push(node);
    }
    if topology.nodes.len() > NODES_MAX { topology.check() } else { Ok(()) }
}

fn dataset(data: &Data, common: &Dataset, topology: &Topology) -> Result<Dataset, String> {
    let own = settings("", &data.settings);
    let inherited = common
        .settings
        .iter()
        .filter(|(name, _)| own.iter().all(|(other, _)| !other.eq_ignore_ascii_case(name)));
    let mut replicas = data.rf.as_ref().map(replication).transpose()?;
    let index = |name: &String| {
        let found = topology.nodes.iter().position(|node| node.name == *name);
        found.ok_or_else(|| format!("partitions: no node `{name}`; expected names from [[nodes]]"))
    };
    let mut sets = Vec::new();
    for (number, names) in data.partitions.iter().enumerate() {
        let nodes = names.iter().map(index).collect::<Result<Vec<_>, _>>()?;
        let expected = replicas.get_or_insert(nodes.len().to_string().parse()?).total();
        if nodes.iter().collect::<std::collections::BTreeSet<_>>().len() != usize::from(expected) {
            return Err(format!(
                "partition {number} is on {}; expected {expected} distinct nodes",
                names.join(", ")
            ));
        }
        sets.push(ReplicaSet::new(format!("{}-{number}", data.name), nodes));
    }
    Ok(Dataset {
        name: data.name.clone(),
        replicas: replicas.or_else(|| common.replicas.clone()),
        settings: inherited.chain(&own).cloned().collect(),
        placement: (!sets.is_empty()).then_some(Placement::Listed(sets)),
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const KAFKA: &str = r#"system = "kafka"
rf = 3
[settings]
min.insync.replicas = 2
[[nodes]]
name = "b"
count = 3
rack = ["x", "y"]
[[nodes]]
rack = "z"
role = ["broker", "controller"]
state = "down"
[[datasets]]
name = "orders"
partitions = [["b1", "n4"]]
[[datasets]]
name = "logs"
settings = { "min.insync.replicas" = 1 }
"#;

    #[test]
    fn datasets_inherit_what_they_do_not_set() {
        let Deployment { topology, datasets, .. } = read("d.toml", KAFKA).expect("it is valid");
        let nodes: Vec<_> = topology
            .nodes
            .iter()
            .map(|node| (&*node.name, &*node.rack, node.roles.len(), node.is_down))
            .collect();
        assert_eq!(
            nodes,
            [
                ("b1", "x", 1, false),
                ("b2", "y", 1, false),
                ("b3", "x", 1, false),
                ("n4", "z", 2, true)
            ]
        );
        let figures = |data: &Dataset| {
            (data.replicas.as_ref().map(Replication::total), data.settings.clone())
        };
        let least = |count: &str| vec![("min.insync.replicas".to_owned(), count.to_owned())];
        assert_eq!(
            datasets.iter().map(figures).collect::<Vec<_>>(),
            [(Some(2), least("2")), (Some(3), least("1"))]
        );
    }

    #[test]
    fn errors_name_the_line() {
        for (old, new, expected) in [
            ("rf = 3", "rf = 0", "d.toml:2: rf: found `0`"),
            ("rf = 3", "fr = 3", "d.toml:2: unknown field `fr`"),
            ("rf = 3", "version = 2", "d.toml:2: found version 2"),
            ("state", "status", "d.toml:9: unknown property `status`"),
            ("\"n4\"", "\"n5\"", "d.toml:13: partitions: no node `n5`"),
        ] {
            let error = read("d.toml", &KAFKA.replace(old, new)).expect_err("it is wrong");
            assert!(error.starts_with(expected), "{error}");
        }
    }

    proptest! {
        #[test]
        fn a_damaged_file_is_read_or_refused_by_line(at in 0..KAFKA.len(), length in 0..9_usize, new in "[\\[\\]\"=,0a\n]{0,2}") {
            let text = format!("{}{new}{}", &KAFKA[..at], &KAFKA[KAFKA.len().min(at + length)..]);
            prop_assert!(read("d.toml", &text).err().is_none_or(|error| error.starts_with("d.toml:")));
        }
    }
}
