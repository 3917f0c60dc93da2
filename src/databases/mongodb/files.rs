//! MongoDB: the configuration of a replica set, `rs.conf()`.

use std::collections::BTreeSet;

use serde_json::Value;

use super::javascript;
use crate::cluster::{Dataset, Deployment};
use crate::databases::files::file::File;
use crate::databases::files::{Format, note_on, uniform};
use crate::model::topology::{Node, Origin, Placement, ReplicaSet, Role};

pub(super) const FORMAT: Format = Format {
    system: "mongodb",
    kinds: "`rs.conf()`, as a shell prints it or as JSON",
    is_typical,
    read,
};

/// Whether it has the field `host` with a string.
fn is_typical(line: &str) -> bool {
    !line.starts_with(['#', '-'])
        && line.split("host").zip(line.split("host").skip(1)).any(|(before, after)| {
            let before = before.trim_end_matches(['"', '\'']).trim_end();
            let value = after.trim_start_matches(['"', '\'', ' ']).strip_prefix(':');
            (before.is_empty() || before.ends_with(['{', ',']))
                && value.is_some_and(|value| value.trim_start().starts_with(['"', '\'']))
        })
}

fn read(files: &[File<'_>]) -> Result<Deployment, String> {
    let mut found: Option<Deployment> = None;
    for file in files {
        let objects = javascript::objects(*file)?;
        // The command `replSetGetConfig` wraps it.
        let configs = objects.iter().map(|object| object.get("config").unwrap_or(object));
        let mut configs = configs.filter(|config| config["members"].is_array()).peekable();
        if configs.peek().is_none() {
            return Err(format!("{}: found no `members`; expected all of `rs.conf()`", file.path));
        }
        for config in configs {
            let set = replica_set(Object { file: *file, value: config })?;
            if *found.get_or_insert_with(|| set.clone()) != set {
                return Err(javascript::wrong(*file, config, "members", "only one replica set"));
            }
        }
    }
    Ok(found.unwrap_or_default())
}

#[derive(Clone, Copy)]
struct Object<'a> {
    file: File<'a>,
    value: &'a Value,
}

impl Object<'_> {
    fn origin(self) -> Origin {
        javascript::line(self.file, self.value).origin()
    }

    fn wrong(self, field: &str, expected: &str) -> String {
        let found = self.value.get(field).map(|value| format!("{field}: {value}"));
        javascript::wrong(self.file, self.value, &found.unwrap_or_default(), expected)
    }

    /// A number or a truth value, which the server accepts in place of each other.
    fn number(self, field: &str) -> Result<Option<f64>, String> {
        match &self.value[field] {
            Value::Null => Ok(None),
            Value::Bool(is_true) => Ok(Some(f64::from(*is_true))),
            value => match value.as_f64() {
                Some(number) if number >= 0.0 => Ok(Some(number)),
                _ => Err(self.wrong(field, "a number from 0, true or false")),
            },
        }
    }

    fn is_set(self, field: &str) -> Result<Option<bool>, String> {
        Ok(self.number(field)?.map(|number| number > 0.0))
    }
}

fn replica_set(config: Object<'_>) -> Result<Deployment, String> {
    let members = config.value["members"].as_array().map_or(&[][..], Vec::as_slice);
    if members.is_empty() || !members.iter().all(Value::is_object) {
        return Err(config.wrong("members", "a list of members, printed in full"));
    }
    let (mut nodes, mut hosts, mut notes) = (Vec::new(), BTreeSet::new(), Vec::new());
    let (mut delayed, mut hidden) = (Vec::new(), Vec::new());
    for value in members {
        let member = Object { value, ..config };
        let host = value["host"].as_str().filter(|host| !host.is_empty() && hosts.insert(*host));
        let host = host.ok_or_else(|| member.wrong("host", "a different `host` in each member"))?;
        let role = match [
            member.is_set("arbiterOnly")?,
            member.is_set("votes")?,
            member.is_set("priority")?,
        ] {
            [Some(true), ..] => Role::Arbiter,
            [_, Some(false), _] => Role::Learner,
            [.., Some(false)] => Role::Passive,
            _ => Role::Voter,
        };
        if member.is_set("secondaryDelaySecs")?.or(member.is_set("slaveDelay")?) == Some(true) {
            delayed.push(nodes.len());
        } else if member.is_set("hidden")? == Some(true) {
            hidden.push(host);
        }
        nodes.push(Node { roles: vec![role], ..Node::listed(host, member.origin()) });
    }
    let regions = tags(members, &["region", "dc", "datacenter"], "Regions", &mut notes);
    let racks = tags(members, &["rack", "zone", "az"], "Racks", &mut notes);
    for ((node, region), rack) in nodes.iter_mut().zip(regions).zip(racks) {
        for (property, zone) in [("region", region), ("rack", rack)] {
            if !zone.is_empty() {
                node.set_from(property, &zone, node.origins.member.clone())?;
            }
        }
    }
    let hosts = delayed.iter().map(|member| &nodes[*member].name);
    note_on(&mut notes, "Delayed members vote, but acknowledge too late to count", hosts);
    note_on(&mut notes, "Hidden members count, but drivers do not read from them", hidden);
    let mut dataset = dataset(config, &mut notes)?;
    let set = ReplicaSet { lagging: delayed, ..ReplicaSet::new("", (0..nodes.len()).collect()) };
    if !set.lagging.is_empty() {
        dataset.set_placement(Placement::Listed(vec![set]), config.origin());
    }
    Ok(uniform(nodes, dataset, notes))
}

/// For each member, the first of the tags `names` that all have; else empty strings.
fn tags(members: &[Value], names: &[&str], what: &str, notes: &mut Vec<String>) -> Vec<String> {
    let tag = |member: &Value, name: &str| {
        let mut tags = member["tags"].as_object()?.iter();
        tags.find(|(key, _)| key.eq_ignore_ascii_case(name))?.1.as_str().map(str::to_owned)
    };
    let of_all = |name: &&str| members.iter().map(|member| tag(member, name)).collect();
    names.iter().find_map(of_all).unwrap_or_else(|| {
        if let Some(name) = names.iter().find(|name| members.iter().any(|m| tag(m, name).is_some()))
        {
            let lacking = members.iter().filter(|member| tag(member, name).is_none());
            let text = format!("{what} are left out, as some members have no tag `{name}`");
            note_on(notes, &text, lacking.filter_map(|member| member["host"].as_str()));
        }
        vec![String::new(); members.len()]
    })
}

fn dataset(config: Object<'_>, notes: &mut Vec<String>) -> Result<Dataset, String> {
    const JOURNAL: &str = "writeConcernMajorityJournalDefault";
    let mut dataset = Dataset::default();
    match config.is_set(JOURNAL)? {
        Some(is_set) => dataset.set(JOURNAL, is_set, config.origin()),
        None => dataset.set_origin(JOURNAL, Origin::VendorDefault),
    }
    let defaults = Object { value: &config.value["settings"]["getLastErrorDefaults"], ..config };
    match defaults.value["w"].as_str() {
        Some("majority") => dataset.set("w", "majority", defaults.origin()),
        Some(mode) => {
            notes.push(format!("The default write concern by tags, `{mode}`, counts as w=1."));
            dataset.set("w", 1, Origin::Assumed);
        }
        None => {
            // Every configuration has `w: 1`, which leaves the choice to the server.
            let count = defaults.number("w")?.map(|count| count as u64);
            if let Some(count) = count.filter(|count| *count != 1) {
                dataset.set("w", count, defaults.origin());
            }
        }
    }
    if let Some(is_set) = defaults.is_set("j")? {
        dataset.set("j", is_set, defaults.origin());
    }
    Ok(dataset)
}
