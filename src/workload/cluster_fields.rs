//! The fields of the table `system` that make up a [`ClusterSpec`].

use std::collections::BTreeMap;
use std::path::PathBuf;

use quorate_databases::cluster::Replication;
use quorate_databases::cluster::spec::ClusterSpec;
use quorate_databases::driver::facts::Scope;
use quorate_databases::driver::{Driver, Existing, RealCluster, Setting, named};
use quorate_databases::install::release::Release;
use quorate_databases::settings::table::same;
use quorate_databases::topology::{Node, Role};
use quorate_databases::{Access, ModeNames, settings_of};
use quorate_harness::nemesis::Maintenance;
use quorate_harness::protocol::Configuration;
use quorate_harness::quorum::Zone;
use quorate_harness::support::toml_text::TomlText as _;
use quorate_harness::support::wording::list;

use super::file::{Field, File, Place};
use super::{WorkloadError, servers};

/// Their names.
pub(super) const FIELDS: [&str; 6] =
    ["program", "rf", "node", "settings", "delay_links", "allow_full"];

/// A system, and the release to run instead of the usual one.
pub(super) type Selected = (&'static Driver, Option<String>);

/// The system with a name such as `etcd`, `etcd@3.7` or `valkey@9`, and its release if the name selects one.
pub(super) fn release(name: &str) -> Result<Option<Selected>, String> {
    if let Some(system) = named(name) {
        return Ok(Some((system, None)));
    }
    if name.contains("://") {
        return Err("found a URL; expected --connect for that".to_owned());
    }
    // `valkey-cluster@9` is a cluster of that release.
    let (product, version) = name.split_at(name.find('@').unwrap_or(name.len()));
    let name = product.to_ascii_lowercase() + version;
    let product = name.replacen("-cluster", "", 1);
    let release = match Release::parse(&product) {
        Ok(release) => release,
        Err(problem) if name.contains('@') => return Err(problem),
        Err(_) => return Ok(None),
    };
    let system = release
        .system()
        .ok_or_else(|| format!("{name} is not started here; expected --connect"))?;
    let system = if product == name { system.to_owned() } else { format!("{system}-cluster") };
    Ok(named(&system).map(|system| (system, Some(release.to_string()))))
}

/// The name that [`release`] takes.
pub(super) fn name(real: &RealCluster) -> String {
    let name = real.system.facts().name;
    match &real.spec.programs.release {
        Some(release) if name.ends_with("-cluster") => {
            let (product, version) = release.split_at(release.find('@').unwrap_or(release.len()));
            format!("{product}-cluster{version}")
        }
        release => release.as_deref().unwrap_or(name).to_owned(),
    }
}

fn setting(system: &Driver, name: &str) -> Option<&'static Setting> {
    let by_option = settings_of(system).and_then(|vendor| vendor.setting(name));
    let is_called = |own: &str| same(own, name) || by_option.is_some_and(|one| one.name() == own);
    system.db.settings().iter().find(|setting| is_called(setting.name))
}

/// Whether a setting selects the mode of reads or writes, instead of being part of the spec.
fn is_of_mode(system: &Driver, access: Access, name: &str) -> bool {
    let is_part = ModeNames::of(system, access).is_some_and(|names| names.is_chosen_by(name));
    // Kafka's `unclean.leader.election.enable` is part of the spec under this name, and a mode as `unclean`.
    is_part && setting(system, name).is_none_or(|setting| !same(setting.name, name))
}

/// Whether a workload can give a real system the setting with this name.
pub fn can_set(system: &Driver, name: &str) -> bool {
    setting(system, name).is_some()
        || Access::BOTH.iter().any(|access| is_of_mode(system, *access, name))
}

/// The table `system.settings` in the order of precedence, the weakest first.
fn settings(file: &File) -> Result<Vec<(String, String)>, WorkloadError> {
    let table = file.get_or("system.settings", toml::Table::new())?;
    Ok(flattened("", &table))
}

/// TOML reads a name such as `min.insync.replicas` as nested tables.
fn flattened(prefix: &str, table: &toml::Table) -> Vec<(String, String)> {
    let entry = |(name, value): (&String, &toml::Value)| match value {
        toml::Value::Table(inner) => flattened(&format!("{prefix}{name}."), inner),
        value => vec![(format!("{prefix}{name}"), text(value))],
    };
    table.iter().flat_map(entry).collect()
}

/// The settings that select the mode of reads or writes.
pub(super) fn of_modes(
    file: &File,
    system: &Driver,
    access: Access,
) -> Result<Vec<(String, String)>, WorkloadError> {
    let mut settings = settings(file)?;
    settings.retain(|(name, _)| is_of_mode(system, access, name));
    Ok(settings)
}

/// Adds the fields to a spec.
pub(super) fn read(
    file: &File,
    system: &Driver,
    existing: Option<&Existing>,
    spec: &mut ClusterSpec,
) -> Result<(), WorkloadError> {
    let (source, name) = (&file.source, system.facts().name);
    if let Some((field, place)) = file
        .first(["system.program", "system.node", "system.delay_links"])
        .filter(|_| existing.is_some())
    {
        return Err(source.error(place, field, "does not apply to a cluster that already runs"));
    }
    let has_regions =
        file.get::<toml::Value>("system.rf")?.is_some_and(|rf| text(&rf.value).contains('='));
    let applies = [
        (
            "system.rf",
            setting(system, Setting::REPLICAS).is_some() || has_regions && existing.is_none(),
        ),
        ("system.node", setting(system, Setting::NODE).is_some() || existing.is_none()),
    ];
    for (field, applies) in applies {
        if let Some(place) = file.place(field).filter(|_| !applies) {
            return Err(source.error(
                place,
                field,
                format!("does not apply to {name}; expected only the number of nodes, as in --n 5"),
            ));
        }
    }
    if let Some(Field { value, place }) = file.get::<PathBuf>("system.program")? {
        if let Some(release) = &spec.programs.release {
            return Err(source.error(
                &place,
                "system.program",
                format!("conflicts with {release}; expected one of the two"),
            ));
        }
        // The workload is stored with the run, and may be repeated from another folder.
        spec.programs.path = Some(std::path::absolute(&value).unwrap_or(value));
    }
    spec.allows_full = file.get_or("system.allow_full", false)?;
    spec.delays_links = file.get_or("system.delay_links", false)?;
    if let Some(Field { value, place }) = file.get::<toml::Value>("system.rf")? {
        let replicas: Result<Replication, String> = text(&value).parse();
        let replicas = replicas.map_err(|problem| source.error(&place, "system.rf", problem))?;
        spec.replicas = match replicas.centres() {
            [] => vec![(String::new(), replicas.total())],
            centres => centres.to_vec(),
        };
        // Otherwise they only say where the nodes are, and the first of those may begin as the primary.
        if setting(system, Setting::REPLICAS).is_some() {
            spec.replicas.sort();
        }
    }
    read_settings(file, system, existing, spec)?;
    servers::read(file, system, spec)
}

/// Adds the settings of the file and of the URL to a spec.
fn read_settings(
    file: &File,
    system: &Driver,
    existing: Option<&Existing>,
    spec: &mut ClusterSpec,
) -> Result<(), WorkloadError> {
    let (source, name) = (&file.source, system.facts().name);
    let in_url = existing.into_iter().flat_map(Existing::settings);
    let in_url = in_url.filter(|(name, _)| !matches!(*name, "read" | "write"));
    let mut given: Vec<_> =
        in_url.map(|(name, value)| (name.to_owned(), value, "system.url")).collect();
    for (name, value) in settings(file)? {
        if !Access::BOTH.iter().any(|access| is_of_mode(system, *access, &name)) {
            given.push((name, value, "system.settings"));
        }
    }
    for (key, value, field) in given {
        let wrong =
            |problem| source.error(file.place(field).unwrap_or(&Place::Default), field, problem);
        if let Some(name) = servers::setting_name(system, &key) {
            // Servers that can report the setting are asked for it before a run begins.
            if existing.is_some() && system.read_back.is_none() {
                return Err(wrong(format!(
                    "`{key}` is a setting of the servers, which already run"
                )));
            }
            // Clients or the spec would override it, and the run would pass without having tested it.
            let is_own = setting(system, name).is_some()
                || Access::BOTH.iter().any(|access| is_of_mode(system, *access, name));
            // It is a setting of the servers, with or without the prefix.
            if setting(system, name).is_some_and(|own| own.scope == Scope::Servers) {
                spec.settings.insert(name.to_owned(), value);
                continue;
            }
            if is_own && key != name {
                return Err(wrong(format!(
                    "Quorate sets `{name}` itself; expected it without `server.`"
                )));
            }
            if [name, &value].iter().any(|text| text.is_empty() || text.contains(char::is_control))
            {
                return Err(wrong(format!(
                    "`{}` has no value, or one with a line break",
                    key.escape_debug()
                )));
            }
            spec.server_settings.insert(name.to_owned(), value);
            continue;
        }
        let Some(setting) = setting(system, &key).filter(|setting| !setting.has_option()) else {
            let names = system.db.settings().iter().filter(|setting| !setting.has_option());
            let mut names: Vec<&str> = names.map(|setting| setting.name).collect();
            if let Some(known) = system.internals.settings.filter(|_| existing.is_none()) {
                if names.is_empty() {
                    names.extend(["--read", "--write"]);
                }
                names.extend(
                    known.iter().map(|setting| setting.name).chain(["server.NAME for any other"]),
                );
            }
            let expected =
                if names.is_empty() { "only --read and --write".to_owned() } else { list(&names) };
            return Err(wrong(format!("`{key}` cannot be set for {name}; expected {expected}")));
        };
        spec.settings.insert(setting.name.to_owned(), setting.parse(&value).map_err(wrong)?);
    }
    Ok(())
}

pub(super) fn text(value: &toml::Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// The number of nodes that the replicas of a cluster to start need, if they are given.
pub(super) fn node_count(spec: &ClusterSpec) -> Option<usize> {
    (!spec.replicas.is_empty())
        .then(|| spec.replicas.iter().map(|(_, count)| usize::from(*count)).sum())
}

/// Gives a cluster to start these nodes, each in its region. A node that the cluster already has keeps its roles.
pub(super) fn place_nodes(real: &mut RealCluster, names: &[String]) -> Result<(), String> {
    let has_roles = setting(real.system, Setting::NODE).is_some();
    let spec = real.spec_mut();
    let has_regions = spec.replicas.iter().any(|(region, _)| !region.is_empty());
    if let Some(count) = node_count(spec)
        && (count > names.len() || has_regions && count < names.len())
    {
        return Err(format!(
            "needs {count} nodes, but there are {}; expected no number of nodes",
            names.len()
        ));
    }
    let is_left_out =
        |node: &&Node| node.roles != Node::new("").roles && !names.contains(&node.name);
    if let Some(node) = spec.nodes.iter().find(is_left_out) {
        return Err(format!("{} has a role, but is none of the nodes", node.name));
    }
    // Where nodes can have roles, the guarantee depends on them even if none has one.
    if has_regions || has_roles {
        let known = |name: &String| spec.nodes.iter().find(|node| node.name == *name).cloned();
        spec.nodes =
            names.iter().map(|name| known(name).unwrap_or_else(|| Node::new(name))).collect();
    }
    let regions = spec.replicas.iter().flat_map(|(region, count)| (0..*count).map(move |_| region));
    for (node, region) in spec.nodes.iter_mut().zip(regions) {
        node.region.clone_from(region);
    }
    Ok(())
}

/// Gives the nodes of a cluster to start the regions and roles that the workload names.
pub(super) fn read_nodes(
    file: &File,
    real: &mut RealCluster,
    names: &[String],
) -> Result<(), WorkloadError> {
    place_nodes(real, names).map_err(|problem| file.error("system.rf", problem))?;
    let Some(Field { value, place }) = file.get::<Vec<String>>("system.node")? else {
        return Ok(());
    };
    let (has_roles, can_hand_over) = (
        setting(real.system, Setting::NODE).is_some(),
        real.maintenance(Maintenance::Lead).is_some(),
    );
    let (system, first_leads) = (real.system.facts().name, real.system.first_node_leads);
    let spec = real.spec_mut();
    if spec.nodes.is_empty() {
        spec.nodes = names.iter().map(Node::new).collect();
    }
    for text in value {
        let wrong = |problem: String| {
            file.source.error(&place, "system.node", format!("{text}: {problem}"))
        };
        let (name, role) =
            text.split_once(":role=").ok_or_else(|| wrong("expected NAME:role=ROLE".to_owned()))?;
        let node = spec.nodes.iter_mut().find(|node| node.name == name);
        let node = node.ok_or_else(|| wrong(format!("no such node; expected {}", list(names))))?;
        node.set("role", role).map_err(wrong)?;
        let is_primary = node.roles == [Role::Primary];
        if is_primary && first_leads && name != names[0] {
            return Err(wrong(format!(
                "{system} begins with {} as its primary; expected that node, or a region in --leader-in",
                names[0]
            )));
        }
        if !has_roles && !(is_primary && (can_hand_over || first_leads)) {
            let problem = if is_primary {
                "Quorate cannot choose the leader of"
            } else {
                "only role=primary applies to"
            };
            return Err(wrong(format!("{problem} {system}")));
        }
    }
    Ok(())
}

/// Makes the regions of the nodes the data centres of a configuration, if there are several.
pub(super) fn add_regions(spec: &ClusterSpec, config: &mut Configuration) {
    let mut regions: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (place, node) in spec.nodes.iter().enumerate() {
        regions.entry(&node.region).or_default().push(place);
    }
    if regions.len() > 1 && !regions.contains_key("") {
        let zone = |(name, nodes): (&str, Vec<usize>)| Zone {
            name: name.to_owned(),
            nodes: nodes.into_iter().collect(),
        };
        config.data_centres = regions.into_iter().map(zone).collect();
    }
}

/// Writes the fields.
pub(super) fn write(real: &RealCluster, is_started: bool, out: &mut String) {
    let spec = real.spec();
    out.optional_field("program", spec.programs.path.as_ref().map(|path| path.to_string_lossy()));
    if !spec.replicas.is_empty() {
        let one = |(region, count): &(String, u16)| {
            format!("{region}={count}").trim_start_matches('=').to_owned()
        };
        out.field("rf", spec.replicas.iter().map(one).collect::<Vec<_>>().join(","));
    }
    let roles =
        |node: &Node| node.roles.iter().map(|role| role.name()).collect::<Vec<_>>().join("+");
    let described =
        spec.nodes.iter().filter(|node| is_started && node.roles != Node::new("").roles);
    let described: Vec<String> =
        described.map(|node| format!("{}:role={}", node.name, roles(node))).collect();
    if !described.is_empty() {
        out.field("node", described);
    }
    if spec.delays_links {
        out.field("delay_links", true);
    }
    if spec.allows_full {
        out.field("allow_full", true);
    }
    let mut settings = servers::server_settings(real);
    settings.extend(spec.settings.clone());
    if !settings.is_empty() {
        out.field("settings", &settings);
    }
    servers::write(spec, out);
}
