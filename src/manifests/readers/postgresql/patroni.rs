//! Patroni: its files and its containers.

use std::collections::BTreeMap;

use quorate_databases::cluster::{Deployment, Unknown};
use quorate_databases::postgresql::patroni::{
    LENIENT, NAME, SETTING, STRICT, add_unknown_candidates, add_unknown_store,
};
use quorate_databases::topology::{Node, Origin, Role};

use super::patronictl;
use crate::agreement;
use crate::members::described;
use crate::paths::{extension, folder, nearest};
use crate::process::{Process, grouped, host};
use crate::readers::etcd::{self, members_at};
use crate::repository::Repository;
use crate::storage::Directory;
use crate::tree::Tree;
use crate::{Cluster, fields, yaml};

pub(super) const STANDBYS: &str = "synchronous_standby_names";

fn is_configuration(document: &Tree) -> bool {
    document.at("bootstrap.dcs").exists()
        || document.get("scope").exists()
            && (document.get("restapi").exists() || document.get("postgresql").exists())
}

fn is_server(process: &Process) -> bool {
    let has_variable = process
        .any_variable(&["PATRONI_NAME", "SPILO_CONFIGURATION", "PATRONI_CONFIGURATION"])
        .exists();
    (process.runs(&["patroni", "patroni.py"]) || has_variable || process.image.contains("spilo"))
        && !process.runs(&["etcd", "haproxy"])
}

pub(super) fn directories(process: &Process) -> Option<Vec<Directory>> {
    let in_file = is_server(process)
        .then(|| configuration(process).unwrap_or_default().at("postgresql.data_dir"))?;
    let given =
        process.variable("PATRONI_POSTGRESQL_DATA_DIR").or(in_file).or(process.variable("PGDATA"));
    let default = process.by_image(&[("spilo", "/home/postgres/pgdata/pgroot/data")]);
    Some(
        Directory::new(given, default)
            .with_log(process.configured("- waldir").or(process.configured("waldir"))),
    )
}

/// The name of the cluster of a server.
fn scope(server: &Process) -> Tree {
    let in_file = configuration(server).unwrap_or_default().get("scope");
    server.any_variable(&["PATRONI_SCOPE", "SCOPE"]).or(in_file)
}

/// That a server beside these belongs to another cluster, which may be a typo.
fn other_scope(repository: &Repository, servers: &[&Process]) -> Option<String> {
    let (first, own) = (servers[0], scope(servers[0]));
    let is_apart = |other: &&Process| {
        is_server(other) && other.scope == first.scope && scope(other).text() != own.text()
    };
    let other = repository.processes.iter().find(is_apart)?;
    Some(format!(
        "{} is no member, since its scope is {} ({}) instead of {}.",
        other.name,
        scope(other).text(),
        scope(other).origin(),
        own.text()
    ))
}

pub(super) fn clusters(repository: &Repository) -> Vec<Cluster> {
    let servers = repository.processes.iter().filter(|it| is_server(it));
    let groups = grouped(servers, |it| scope(it).text().to_owned());
    let mut all: Vec<Cluster> =
        groups.iter().map(|servers| in_containers(repository, servers)).collect();
    let mut files = BTreeMap::<_, Vec<&Tree>>::new();
    for document in repository
        .documents
        .iter()
        .filter(|it| is_configuration(it) && !repository.is_used(&it.path))
    {
        files
            .entry((folder(&document.path), document.get("scope").text().to_owned()))
            .or_default()
            .push(document);
    }
    let is_list = |(path, text): &(&str, &str)| {
        extension(path) != "sh" && text.lines().any(patronictl::is_heading)
    };
    for (path, text) in repository.candidates().filter(is_list) {
        let beside = nearest(
            path,
            files.keys().filter(|(own, _)| *own == folder(path)).cloned(),
            |(own, _)| own,
        )
        .pop();
        let settings = beside.and_then(|key| files.remove(&key)).unwrap_or_default();
        for file in &settings {
            repository.mark(file);
        }
        let file = Tree::of_file(path, text);
        all.push(Cluster::new(
            "patroni",
            &file,
            patronictl::read(&file, settings.first().copied()),
        ));
    }
    for ((_, scope), members) in files {
        for file in &members {
            repository.mark(file);
        }
        all.push(Cluster::new(
            if scope.is_empty() { "patroni" } else { &scope },
            members[0],
            of_files(&members),
        ));
    }
    all.into_iter().map(|cluster| cluster.managed_by(NAME)).collect()
}

/// Refuses the configuration of a standby cluster. Patroni ignores a section that names no source.
fn refuse_standby(configuration: &Tree) -> Result<(), String> {
    let section = configuration.at("bootstrap.dcs.standby_cluster");
    let sources = ["host", "port", "restore_command"].map(|name| section.get(name));
    if sources.iter().any(|source| source.is_unknown() || !source.text().is_empty()) {
        return Err(
            section.wrong(format!("{}, or `patronictl list` if it was promoted", super::COPY))
        );
    }
    Ok(())
}

/// The cluster with the settings in `bootstrap.dcs` of a configuration.
pub(super) fn with_settings(nodes: Vec<Node>, configuration: &Tree) -> Result<Deployment, String> {
    // Patroni lowers the number of synchronous standbys to those that it has.
    let standbys = nodes
        .iter()
        .filter(|it| it.has_data())
        .count()
        .checked_sub(1)
        .map_or(usize::MAX, |it| it.max(1));
    let (mut deployment, dynamic) =
        (described("postgresql", nodes), configuration.at("bootstrap.dcs"));
    let (dataset, mode, count) = (
        &mut deployment.datasets[0],
        dynamic.get("synchronous_mode"),
        dynamic.get("synchronous_node_count"),
    );
    if mode.is("quorum") || mode.truth("synchronous_mode")? == Some(true) {
        let is_strict = dynamic.get(STRICT).truth(STRICT)? == Some(true);
        let list = format!(
            "{} {}",
            if mode.is("quorum") { "ANY" } else { "FIRST" },
            count.count("synchronous_node_count")?.unwrap_or(1).min(standbys)
        );
        dataset.set(STANDBYS, list, count.or(mode.clone()).origin());
        dataset.set(
            SETTING,
            if is_strict { STRICT } else { LENIENT },
            dynamic.get(STRICT).or(mode).origin(),
        );
    } else if let Some(own) = [configuration, &dynamic]
        .iter()
        .map(|it| it.at("postgresql.parameters").get(STANDBYS))
        .find(|it| !it.is_empty())
    {
        return Err(own.wrong("Patroni may promote a standby that this list has not waited for; use synchronous_mode instead"));
    } else {
        for name in [STANDBYS, SETTING] {
            dataset.set_origin(name, mode.origin());
        }
    }
    for name in ["no-failover", "any-standby"] {
        dataset.set_origin(name, Origin::VendorDefault);
    }
    if dynamic.get("pause").truth("pause")? == Some(true) {
        dataset.set("no-failover", "on", dynamic.get("pause").origin());
    }
    super::add_parameters(
        dataset,
        &[configuration, &dynamic].map(|it| it.at("postgresql.parameters")),
    )?;
    // A fix is only searched for a cluster whose members are known.
    let is_template = deployment.topology.nodes.is_empty();
    let has_other_cause = |(name, value): &(String, String)| {
        name == "fsync" || name == "synchronous_commit" || value == STRICT
    };
    if is_template && !dataset.settings.iter().any(has_other_cause) {
        let fix =
            "set synchronous_mode and synchronous_mode_strict to true, with 3 members or more";
        deployment.knowledge.fixes.insert("durability", fix);
        deployment
            .knowledge
            .fixes
            .insert("failures", "run 3 members or more, and 3 of etcd or Consul");
    }
    if configuration.exists() {
        let assumed = "nobody has changed bootstrap.dcs since the first start";
        deployment
            .knowledge
            .unknowns
            .push(Unknown::opaque(assumed, "compare it with `patronictl show-config`").stated());
    }
    Ok(deployment)
}

/// Whether the tags of a member keep it from being a synchronous standby.
fn is_never_synchronous(configuration: &Tree) -> bool {
    let tags = configuration.get("tags");
    ["nosync", "nostream"].iter().any(|name| tags.get(name).truth(name) == Ok(Some(true)))
        || tags.get("sync_priority").text().parse().is_ok_and(|it: i64| it <= 0)
}

/// Adds what the configuration of a member leaves open, if the cluster has the settings of `first`.
fn add_doubts(deployment: &mut Deployment, own: &Tree, first: &Tree) {
    let knowledge = &mut deployment.knowledge;
    knowledge.unknowns.extend(fields::unknowns("Patroni", own));
    if is_never_synchronous(own) {
        add_unknown_candidates(knowledge);
    }
    // Any member may be the one that bootstraps the cluster, or that leads it.
    let value = |file: &Tree, path: &str| {
        file.at(path).or(file.at("bootstrap.dcs").or(first.at("bootstrap.dcs")).at(path))
    };
    let parameters = ["postgresql.parameters.synchronous_commit", "postgresql.parameters.fsync"];
    for path in parameters.into_iter().chain([
        "synchronous_mode",
        STRICT,
        "synchronous_node_count",
        "pause",
    ]) {
        let (mine, theirs) = (value(own, path), value(first, path));
        if !mine.is(theirs.text()) {
            let assumed = format!("it is harmless that the members differ in {path}");
            knowledge.unknowns.push(
                mine.or(theirs)
                    .doubt(assumed, "give all members the same value")
                    .keyed(format!("members-differ {path}")),
            );
        }
    }
}

fn member(name: &str, configuration: &Tree, origin: Origin) -> Result<Node, String> {
    refuse_standby(configuration)?;
    let tags = configuration.get("tags");
    let is_passive = tags.get("nofailover").truth("nofailover")? == Some(true)
        || tags.get("failover_priority").text().parse().is_ok_and(|it: i64| it <= 0);
    Ok(Node {
        roles: vec![if is_passive { Role::Passive } else { Role::Voter }],
        ..Node::listed(name, origin)
    })
}

fn of_files(files: &[&Tree]) -> Result<Deployment, String> {
    let mut nodes = files
        .iter()
        .map(|file| member(file.get("name").text(), file, file.origin()))
        .collect::<Result<Vec<_>, _>>()?;
    nodes.dedup_by(|one, other| one.name == other.name);
    // One file is often the template for all members.
    nodes.retain(|node| files.len() > 1 && !node.name.is_empty());
    let first = files.iter().find(|file| file.at("bootstrap.dcs").exists()).unwrap_or(&files[0]);
    let mut deployment = with_settings(nodes, first)?;
    deployment.knowledge.settled_by(&["replicas"], "add the file of every member");
    for file in files {
        add_doubts(&mut deployment, file, first);
    }
    if !first.get("kubernetes").exists() {
        add_unknown_store(&mut deployment.knowledge);
    }
    Ok(deployment)
}

fn configuration(process: &Process) -> Result<Tree, String> {
    let files = process.files_named(|name| ["yml", "yaml"].contains(&extension(name)))?;
    let texts = [process.any_variable(&["PATRONI_CONFIGURATION", "SPILO_CONFIGURATION"])]
        .into_iter()
        .chain(files.into_iter().cloned());
    let parsed = texts.flat_map(|text| yaml::embedded(&text));
    Ok(parsed.flatten().find(is_configuration).unwrap_or_default())
}

/// What keeps these servers from being one cluster. Patroni's variables replace the values of its file.
fn disagreement(servers: &[&Process]) -> Option<Unknown> {
    let of = |name: &'static str| {
        servers.iter().map(move |server| {
            let variable = server.variable(&format!("PATRONI_{}", name.to_ascii_uppercase()));
            let value = variable.or(configuration(server).unwrap_or_default().get(name));
            (
                *server,
                if value.exists() {
                    value.with_text(value.text().trim_matches('/'))
                } else {
                    value
                },
            )
        })
    };
    agreement::same("namespace", "service", of("namespace"))
        .or_else(|| agreement::distinct("name", of("name")))
}

fn in_containers(repository: &Repository, servers: &[&Process]) -> Cluster {
    let first = configuration(servers[0]).unwrap_or_default();
    let lists = ["etcd3.hosts", "etcd3.host", "etcd.hosts", "etcd.host"].map(|path| first.at(path));
    let variables = servers[0].variables.iter().filter(|(name, _)| {
        name.contains("ETCD") && (name.contains("HOST") || name.contains("URL"))
    });
    let texts: Vec<&Tree> =
        lists.iter().flat_map(Tree::each).chain(variables.map(|(_, value)| value)).collect();
    let hosts: Vec<&str> = texts
        .iter()
        .flat_map(|it| it.text().split(','))
        .map(|it| host(it.trim_matches([' ', '"', '\'', '[', ']'])))
        .collect();
    let (stores, voters) =
        members_at(repository, servers[0], &hosts).unwrap_or((Vec::new(), Ok(Vec::new())));
    let deployment = || {
        let mut nodes = Vec::new();
        for process in servers {
            let own = configuration(process)?;
            nodes.extend(
                process
                    .nodes()?
                    .into_iter()
                    .map(|node| member(&node.name, &own, node.origins.member))
                    .collect::<Result<Vec<_>, _>>()?,
            );
        }
        nodes
            .extend(voters?.into_iter().map(|node| Node { roles: vec![Role::Controller], ..node }));
        let mut deployment = with_settings(nodes, &first)?;
        let is_in_kubernetes = servers[0].variables.iter().any(|(name, _)| {
            name.starts_with("PATRONI_KUBERNETES") || name == "DCS_ENABLE_KUBERNETES_API"
        }) || first.get("kubernetes").exists();
        for server in servers {
            add_doubts(&mut deployment, &configuration(server)?, &first);
        }
        deployment.knowledge.unknowns.extend(disagreement(servers));
        deployment.notes.extend(other_scope(repository, servers));
        deployment.knowledge.unknowns.extend(etcd::disagreement(&stores));
        if stores.is_empty() && !is_in_kubernetes {
            add_unknown_store(&mut deployment.knowledge);
        }
        if !first.exists() && !servers[0].image.contains("spilo") {
            return Err(servers[0].place.wrong("the configuration of Patroni is in its image; expected it in a file that is mounted, or give that file alone"));
        }
        Ok(deployment)
    };
    Cluster::of_processes(repository, &[servers, &stores].concat(), deployment())
}
