//! Cassandra: `nodetool status`, keyspaces in CQL, and `cassandra.yaml`.

use std::collections::{BTreeMap, BTreeSet};

use super::cql::{self, Keyspace, Schema};
use super::logins;
use super::status::{Ownership, Status};
use super::strategy::{Strategy, StrategyError};
use crate::cluster::{Dataset, Deployment, Knowledge, Otherwise, Replication, Source, Unknown};
use crate::files::file::{File, Line};
use crate::files::{Format, note_on};
use crate::topology::{Node, Origin, Placement, Spread};

pub(super) const FORMAT: Format = Format {
    system: "cassandra",
    kinds: "`nodetool status`, CREATE KEYSPACE or DESCRIBE SCHEMA, cassandra.yaml",
    is_typical: |line| {
        line.starts_with("Datacenter:") || is_of_yaml(line) || cql::is_keyspace(line)
    },
    read,
    takes_yaml: true,
    ..Format::BASE
};

const SCHEMA: &str = "add the output of `DESCRIBE SCHEMA`";

fn is_of_yaml(line: &str) -> bool {
    let starts = [
        "commitlog_sync:",
        "endpoint_snitch:",
        "seed_provider:",
        "num_tokens:",
        "max_hint_window",
        "hinted_handoff_",
    ];
    starts.iter().any(|start| line.starts_with(start)) || logins::is_authenticator(line)
}

fn is_yaml(file: File<'_>) -> bool {
    [".yaml", ".yml"].iter().any(|ending| file.path.ends_with(ending))
        || file.lines().any(|line| is_of_yaml(line.text))
}

/// The text of each file, with YAML in its usual form.
fn usual_texts(files: &[File<'_>]) -> Vec<String> {
    let form =
        |file: &File<'_>| is_yaml(*file).then(|| super::yaml::in_usual_form(file.text)).flatten();
    files.iter().map(|file| form(file).unwrap_or_else(|| file.text.to_owned())).collect()
}

fn with_texts<'a>(files: &[File<'a>], texts: &'a [String]) -> Vec<File<'a>> {
    files.iter().zip(texts).map(|(file, text)| File { text, ..*file }).collect()
}

fn read(files: &[File<'_>]) -> Result<Deployment, String> {
    let texts = usual_texts(files);
    let files = &with_texts(files, &texts)[..];
    let mut deployment = Deployment::default();
    let status = Status::read(files, &mut deployment.notes)?;
    with_status(files, status, deployment)
}

/// The keyspaces and the settings in these files, on nodes that a manifest describes.
pub fn on_nodes(files: &[File<'_>], nodes: Vec<Node>) -> Result<Deployment, String> {
    let texts = usual_texts(files);
    let mut status = Status::default();
    status.nodes = nodes;
    with_status(&with_texts(files, &texts), status, Deployment::default())
}

fn with_status(
    files: &[File<'_>],
    status: Status<'_>,
    mut deployment: Deployment,
) -> Result<Deployment, String> {
    let schema = Schema::of(files)?;
    let Deployment { datasets, notes, knowledge, .. } = &mut deployment;
    let centres = status.centres();
    for (name, keyspace) in &schema.keyspaces {
        datasets.extend(dataset(name, keyspace, &centres)?);
    }
    let elsewhere = datasets.iter().flat_map(|set| &set.replicas).flat_map(Replication::centres);
    let elsewhere = elsewhere.map(|(name, _)| name.as_str());
    let elsewhere = elsewhere.filter(|name| !centres.is_empty() && !centres.contains_key(name));
    let text = "Keyspaces have replicas in data centres without nodes";
    note_on(notes, text, elsewhere.collect::<BTreeSet<_>>());
    if centres.is_empty() {
        notes.push("Without `nodetool status`, each replica gets one node.".to_owned());
        knowledge.settled_by(&[Knowledge::STATE], "add `nodetool status`");
    } else {
        knowledge.source = Source::Cluster;
    }
    knowledge.settled_by(&["read_repair", "gc_grace_seconds"], SCHEMA);
    for name in &schema.altered_twice {
        let assumed =
            format!("the files that alter {name} were applied in the order of their names");
        knowledge.unknowns.push(
            Unknown::opaque(assumed, "give `DESCRIBE SCHEMA` instead")
                .keyed(format!("order-of-files {name}"))
                .of(name),
        );
    }
    compare_with_ownership(&mut deployment, &status)
        .map_err(|error| format!("{}: {error}", files.first().map_or("", |file| file.path)))?;
    add_settings(&mut deployment, &schema, files)?;
    add_variants(&mut deployment, &schema, &status.centres())?;
    for (keyspace, name) in schema.views.keys() {
        deployment.knowledge.unknowns.push(super::settings::view(keyspace, name));
        deployment.notes.push(super::settings::note_on_view(keyspace, name));
    }
    deployment.knowledge.unknowns.extend(
        files.iter().filter(|file| is_yaml(**file)).flat_map(|file| super::yaml::unknowns(*file)),
    );
    for dataset in &mut deployment.datasets {
        dataset.impairments.clone_from(&status.pending);
    }
    deployment.topology.nodes = status.nodes;
    if schema.is_of_scylla {
        "scylla".clone_into(&mut deployment.system);
    }
    let has_yaml = files.iter().flat_map(|file| file.lines()).any(|line| is_of_yaml(line.text));
    logins::add(&mut deployment, files, has_yaml);
    Ok(deployment)
}

/// Adds a dataset for each further definition of a keyspace. It has the same tables.
fn add_variants(
    deployment: &mut Deployment,
    schema: &Schema<'_>,
    centres: &BTreeMap<&str, usize>,
) -> Result<(), String> {
    for (name, keyspace) in &schema.variants {
        let first = deployment.datasets.iter().find(|it| it.name == *name);
        let Some((first, mut own)) = first.zip(dataset(name, keyspace, centres)?) else { continue };
        for (option, value) in
            first.settings.iter().filter(|(option, _)| option != "durable_writes")
        {
            own.settings.push((option.clone(), value.clone()));
        }
        for (option, origin) in &first.origins.settings {
            own.origins.settings.entry(option.clone()).or_insert_with(|| origin.clone());
        }
        own.name = format!("{name} ({})", keyspace.line.path);
        deployment.datasets.push(own);
    }
    Ok(())
}

/// `Owns (effective)` tells the replicas of some keyspace. Without one, the deployment gets a dataset with these.
fn compare_with_ownership(deployment: &mut Deployment, status: &Status<'_>) -> Result<(), String> {
    let Deployment { datasets, notes, knowledge, .. } = deployment;
    let (mut dataset, ownership) = (Dataset::default(), status.ownership());
    if let Ownership::Incomplete(line) = ownership {
        let remedy =
            format!("the shares below {line} add up to no number of replicas; give all rows");
        knowledge.unknowns.push(Unknown::opaque("these are all nodes", remedy).keyed("all-nodes"));
    }
    match ownership {
        Ownership::Replicas(replicas, line) if datasets.is_empty() => {
            notes.push(format!(
                "Without a keyspace, RF {replicas} follows from `Owns (effective)`."
            ));
            let assumed = "the keyspace has NetworkTopologyStrategy";
            knowledge.unknowns.push(Unknown::new(assumed, SCHEMA, Otherwise::Unspread));
            dataset.set_replicas(replicas, line.origin());
        }
        Ownership::Replicas(replicas, line) => {
            let has_them = |one: &Dataset| {
                one.replicas.as_ref().is_some_and(|it| it.total() == replicas.total())
            };
            if !datasets.iter().any(has_them) {
                let assumed = format!("the schema is newer than {line} (RF {replicas})");
                knowledge.unknowns.push(Unknown::opaque(assumed, SCHEMA).stated());
            }
        }
        _ if datasets.is_empty() => {
            notes.push(
                "Without a keyspace, up to 3 replicas per data centre are assumed.".to_owned(),
            );
            knowledge.settled_by(&[Knowledge::REPLICAS], SCHEMA);
            if !status.nodes.is_empty() {
                dataset.set_replicas(usual_replicas(&status.centres())?, Origin::Assumed);
            }
        }
        _ => {}
    }
    if datasets.is_empty() {
        // Options describe this keyspace, so it keeps its defaults.
        dataset.set_origin("durable_writes", Origin::VendorDefault);
        datasets.push(dataset);
    }
    Ok(())
}

/// Adds the settings of tables and of nodes.
fn add_settings(
    deployment: &mut Deployment,
    schema: &Schema<'_>,
    files: &[File<'_>],
) -> Result<(), String> {
    let mut unrepaired: BTreeMap<&str, Line<'_>> =
        schema.unrepaired.iter().map(|((keyspace, _), line)| (keyspace.as_str(), *line)).collect();
    let sync = commitlog_sync(files, &mut deployment.notes)?;
    let window = hint_window(files);
    for dataset in &mut deployment.datasets {
        let tables = schema.graces.iter().filter(|((keyspace, _), _)| *keyspace == dataset.name);
        // The vendor's own tables have short graces, and know what they do.
        match tables
            .map(|(_, grace)| *grace)
            .min_by_key(|(seconds, _)| *seconds)
            .filter(|_| !is_of_vendor(&dataset.name))
        {
            Some((Some(seconds), Some(line))) => {
                dataset.set("gc_grace_seconds", seconds, line.origin());
            }
            Some((Some(_), None)) => dataset.set_origin("gc_grace_seconds", Origin::VendorDefault),
            _ => {}
        }
        let modes = schema.modes.iter().filter(|((keyspace, _), _)| *keyspace == dataset.name);
        let modes: Vec<_> = modes.map(|(_, mode)| mode.as_ref()).collect();
        // If its tables differ otherwise, the default stands for the worst of them.
        let is_decisive = |(mode, _): &&(String, Line<'_>)| {
            mode == "immediate"
                || modes.iter().all(|other| other.is_some_and(|other| other.0 == *mode))
        };
        if let Some((mode, line)) = modes
            .iter()
            .flatten()
            .copied()
            .find(is_decisive)
            .filter(|_| !is_of_vendor(&dataset.name))
        {
            dataset.set("tombstone_gc", mode, line.origin());
        }
        if let Some((milliseconds, line)) = window {
            dataset.set("max_hint_window", format!("{milliseconds}ms"), line.origin());
        }
        match unrepaired.remove(dataset.name.as_str()) {
            Some(line) => dataset.set("read_repair", "NONE", line.origin()),
            None if schema.with_tables.contains(&dataset.name) => {
                dataset.set_origin("read_repair", Origin::VendorDefault);
            }
            None => {}
        }
        if let Some((mode, line)) = sync {
            dataset.set("commitlog_sync", mode, line.origin());
        }
    }
    if unrepaired.keys().any(|name| !schema.keyspaces.contains_key(*name)) {
        deployment
            .notes
            .push("A table with read_repair = 'NONE' is in none of these keyspaces.".to_owned());
    }
    Ok(())
}

/// `None` for a keyspace that is not replicated.
fn dataset(
    name: &str,
    keyspace: &Keyspace<'_>,
    centres: &BTreeMap<&str, usize>,
) -> Result<Option<Dataset>, String> {
    let line = keyspace.line;
    if keyspace.replication.is_empty() {
        let mut dataset = Dataset { name: name.to_owned(), ..Dataset::default() };
        if !centres.is_empty() {
            dataset.set_replicas(usual_replicas(centres)?, Origin::Assumed);
        }
        dataset.set_origin("durable_writes", Origin::VendorDefault);
        if let Some((false, line)) = keyspace.durable_writes {
            dataset.set("durable_writes", false, line.origin());
        }
        return Ok(Some(dataset));
    }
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
        // Scylla and DataStax keep some of their own tables on every node, and read them at ONE.
        Strategy::Everywhere if is_of_vendor(name) => return Ok(None),
        Strategy::Everywhere if centres.is_empty() => {
            return Err(line.wrong("EverywhereStrategy", "`nodetool status` to expand it"));
        }
        Strategy::Everywhere => Replication::in_centres(
            centres.iter().map(|(name, nodes)| ((*name).to_owned(), *nodes as u16)).collect(),
        ),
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

/// Up to three in each data centre.
fn usual_replicas(centres: &BTreeMap<&str, usize>) -> Result<Replication, String> {
    let counts = centres.iter().map(|(name, nodes)| ((*name).to_owned(), (*nodes).min(3) as u16));
    Replication::in_centres(counts.collect()).map_err(|error| error.to_string())
}

fn is_of_vendor(keyspace: &str) -> bool {
    ["system", "dse_", "solr_"].iter().any(|start| keyspace.starts_with(start))
}

/// The shortest window of any node in milliseconds, and the line that has it.
fn hint_window<'a>(files: &[File<'a>]) -> Option<(u64, Line<'a>)> {
    let window = |line: Line<'a>| {
        let (name, value) = line.text.split_once(':')?;
        let value = value.split('#').next()?.trim().trim_matches(['"', '\'']);
        match name {
            "max_hint_window" | "max_hint_window_in_ms" => {
                Some((super::upkeep::milliseconds(value)?, line))
            }
            // Its list may follow on further lines. Then some nodes get no hints.
            "hinted_handoff_disabled_datacenters" if value != "[]" => Some((0, line)),
            "hinted_handoff_enabled" if value.eq_ignore_ascii_case("false") => Some((0, line)),
            _ => None,
        }
    };
    files.iter().flat_map(|file| file.lines()).filter_map(window).min_by_key(|(window, _)| *window)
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
        } else if !line.text.starts_with("commitlog_sync_") && !line.text.starts_with("periodic_") {
            line.refuse_if_about(&["commitlogsync:", "commitlogsync="], "`commitlog_sync: MODE`")?;
        }
    }
    // The file of a node that lacks the line has the default.
    let lacks_it =
        |file: &&File<'_>| !file.lines().any(|line| line.text.starts_with("commitlog_sync:"));
    let lacking = files.iter().filter(lacks_it).flat_map(|file| file.lines());
    if let Some(line) =
        lacking.into_iter().find(|line| is_of_yaml(line.text)).filter(|_| !modes.is_empty())
    {
        modes.entry(0).or_insert(line);
    }
    if modes.len() > 1 {
        notes.push("The nodes differ in commitlog_sync; the weakest mode counts.".to_owned());
    }
    Ok(modes.pop_first().map(|(mode, line)| (MODES[mode], line)))
}
