//! A deployment as a TOML file.

use std::collections::BTreeSet;

use quorate_databases::cluster::{Dataset, Deployment, Replication};
use quorate_databases::topology::{NODES_MAX, Node, Origin, Placement, ReplicaSet, Topology};
use quorate_stored::DEPLOYMENT_VERSION as VERSION;
use quorate_workload::guarantee::Wanted;
use serde::Deserialize;
use toml::de::{DeTable, DeValue};
use toml::{Spanned, Table, Value};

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
    #[serde(default)]
    require: Wanted,
    /// What the user states about the clients of other clusters in its repository.
    #[serde(rename = "levels")]
    _levels: Option<Table>,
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

/// The table `require` of a deployment. Whatever is wrong with the text is reported when its cluster is read.
pub fn wanted_by(text: &str) -> Wanted {
    let text = quorate_harness::support::text::with_lower_case_keys(text);
    toml::from_str(&text).map_or_default(|file: File| file.require)
}

/// Turns offsets in a file into origins.
struct Lines<'a> {
    path: &'a str,
    /// The offset of each line feed.
    ends: Vec<usize>,
}

impl<'a> Lines<'a> {
    fn new(path: &'a str, text: &str) -> Self {
        Self { path, ends: text.match_indices('\n').map(|(offset, _)| offset).collect() }
    }

    fn at(&self, offset: usize) -> Origin {
        let line = self.ends.partition_point(|end| *end < offset) + 1;
        Origin::File { path: self.path.to_owned(), line }
    }

    /// The line of the value at a path of keys below `table`.
    fn of(&self, table: Option<&DeValue<'_>>, keys: &[&str]) -> Origin {
        let value = table.and_then(|table| table.get(*keys.first()?));
        match (value, keys) {
            (Some(value), [_]) => self.at(value.span().start),
            (Some(value), [_, inner @ ..]) => self.of(Some(value.get_ref()), inner),
            _ => Origin::Assumed,
        }
    }
}

pub(super) fn read(path: &str, text: &str) -> Result<Deployment, String> {
    let text = &quorate_harness::support::text::with_lower_case_keys(text);
    let lines = Lines::new(path, text);
    let at = |offset: usize, problem: &str| format!("{}: {problem}", lines.at(offset));
    let file: File = toml::from_str(text).map_err(|error| {
        let problem = format!(
            "{}{}",
            error.message(),
            quorate_harness::support::text::toml_hint(text, &error)
        );
        at(error.span().map_or(0, |span| span.start), &problem)
    })?;
    if let Some(version) = file.version.filter(|version| *version.get_ref() != VERSION) {
        let problem = format!(
            "found version {}; expected {VERSION}, or a later release of Quorate",
            version.get_ref()
        );
        return Err(at(version.span().start, &problem));
    }
    // The typed tables above have lost the offsets of their values, so these come from the syntax tree.
    let tree = DeTable::parse(text).map_err(|error| at(0, error.message()))?;
    let tree = DeValue::Table(tree.into_inner());
    let item = |array: &str, index: usize| Some(tree.get(array)?.get_ref().get(index)?.get_ref());
    let mut topology = Topology::default();
    for (index, table) in file.nodes.iter().enumerate() {
        let origin = |property: &str| lines.of(item("nodes", index), &[property]);
        add(&mut topology, table.get_ref(), &lines.at(table.span().start), &origin)
            .map_err(|problem| at(table.span().start, &problem))?;
    }
    let mut common = Dataset::described();
    if let Some(rf) = file.rf {
        let replicas =
            replication(rf.get_ref()).map_err(|problem| at(rf.span().start, &problem))?;
        common.set_replicas(replicas, lines.at(rf.span().start));
    }
    add_settings(&mut common, &["settings"], &file.settings, &|keys| lines.of(Some(&tree), keys));
    let mut datasets = Vec::new();
    for (index, data) in file.datasets.iter().enumerate() {
        let origin = |keys: &[&str]| lines.of(item("datasets", index), keys);
        let dataset = dataset(data.get_ref(), &common, &topology, &origin);
        datasets.push(dataset.map_err(|problem| at(data.span().start, &problem))?);
    }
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

/// The origin of the value at a path of keys.
type Origins<'a> = &'a dyn Fn(&[&str]) -> Origin;

/// Adds the settings of the table at a path of keys. TOML reads a name such as `min.insync.replicas` as nested tables.
fn add_settings(dataset: &mut Dataset, path: &[&str], table: &Table, origin: Origins<'_>) {
    for (key, value) in table {
        let path = [path, &[key]].concat();
        match value {
            Value::Table(inner) => add_settings(dataset, &path, inner, origin),
            value => dataset.set(&path[1..].join("."), typed(value, ","), origin(&path)),
        }
    }
}

/// Adds the nodes of a table: one with a `name`, or a `count` of them, which take turns among its racks.
fn add(
    topology: &mut Topology,
    table: &Table,
    start: &Origin,
    origin: &dyn Fn(&str) -> Origin,
) -> Result<(), String> {
    let count = match table.get("count").map(Value::as_integer) {
        None => 1,
        Some(Some(count)) if (1..=NODES_MAX as i64).contains(&count) => count as usize,
        Some(_) => return Err(format!("count: expected 1 to {NODES_MAX}")),
    };
    for number in 0..count {
        let name = match table.get("name").map(|name| typed(name, "")) {
            Some(name) if count == 1 => name,
            Some(name) => format!("{name}{}", number + 1),
            None => format!("n{}", topology.nodes.len() + 1),
        };
        let mut node = Node::listed(name, start.clone());
        for (property, value) in table {
            match (property.as_str(), value) {
                ("name" | "count", _) => {}
                ("rack", Value::Array(racks)) if !racks.is_empty() => {
                    node.set_from(
                        "rack",
                        &typed(&racks[number % racks.len()], ""),
                        origin("rack"),
                    )?;
                }
                _ => node.set_from(property, &typed(value, "+"), origin(property))?,
            }
        }
        topology.nodes.push(node);
    }
    if topology.nodes.len() > NODES_MAX { topology.check() } else { Ok(()) }
}

fn dataset(
    data: &Data,
    common: &Dataset,
    topology: &Topology,
    origin: Origins<'_>,
) -> Result<Dataset, String> {
    let mut own = Dataset::default();
    add_settings(&mut own, &["settings"], &data.settings, origin);
    let mut dataset = Dataset { name: data.name.clone(), ..common.clone() };
    dataset.settings.retain(|(name, _)| {
        own.settings.iter().all(|(other, _)| !other.eq_ignore_ascii_case(name))
    });
    dataset.settings.extend(own.settings);
    dataset.origins.settings.extend(own.origins.settings);
    let mut replicas = data.rf.as_ref().map(replication).transpose()?;
    let index = |name: &String| {
        let found = topology.nodes.iter().position(|node| node.name == *name);
        found.ok_or_else(|| format!("partitions: no node `{name}`; expected names from [[nodes]]"))
    };
    let mut sets = Vec::new();
    for (number, names) in data.partitions.iter().enumerate() {
        let nodes = names.iter().map(index).collect::<Result<Vec<_>, _>>()?;
        let counted = Replication::new(nodes.len()).map_err(|error| error.to_string())?;
        let expected = replicas.get_or_insert(counted).total();
        if nodes.iter().collect::<BTreeSet<_>>().len() != usize::from(expected) {
            return Err(format!(
                "partition {number} is on {}; expected {expected} distinct nodes",
                names.join(", ")
            ));
        }
        sets.push(ReplicaSet::new(format!("{}-{number}", data.name), nodes));
    }
    if let Some(replicas) = replicas {
        dataset
            .set_replicas(replicas, origin(&[if data.rf.is_some() { "rf" } else { "partitions" }]));
    }
    if !sets.is_empty() {
        dataset.set_placement(Placement::Listed(sets), origin(&["partitions"]));
    }
    Ok(dataset)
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
