//! etcd in containers. Its options and its variables mean the same in every image.

use quorate_databases::cluster::Unknown;
use quorate_databases::topology::Node;

use crate::Cluster;
use crate::agreement::{self, plain};
use crate::members::{Store, absent, described};
use crate::process::{Process, grouped, host};
use crate::reader::Reader;
use crate::repository::Repository;
use crate::storage::Directory;
use crate::tree::Tree;

pub(super) const READER: Reader = Reader {
    database: &quorate_databases::etcd::DATABASE,
    words: &["etcd"],
    directories,
    clusters,
    logins: &[["ETCD_ROOT_PASSWORD", "", "root"]],
    ..Reader::BASE
};

fn is_server(process: &Process) -> bool {
    let has_option = ["listen-client-urls", "initial-cluster", "config-file"]
        .iter()
        .any(|name| setting(process, name).exists());
    process.has_image(&["etcd", "etcd-amd64"]) && (has_option || !process.runs(&["etcdctl"]))
        || process.runs(&["etcd"]) && has_option
        || format!("{} {}", process.name, process.image).contains("etcd")
            && setting(process, "initial-cluster").exists()
            && setting(process, "name").exists()
            && !process.runs(&["etcdctl"])
}

fn directories(process: &Process) -> Option<Vec<Directory>> {
    // The default is in the working directory, which differs between the releases of etcd's own image.
    let default = if process.is_of_bitnami() { "/bitnami/etcd/data" } else { "default.etcd" };
    is_server(process).then(|| {
        Directory::new(setting(process, "data-dir"), default).with_log(setting(process, "wal-dir"))
    })
}

fn setting(process: &Process, name: &str) -> Tree {
    let given = |name: &str| {
        process
            .option(name)
            .or(process.variable(&format!("ETCD_{}", name.to_ascii_uppercase().replace('-', "_"))))
    };
    let named = given("config-file");
    // Bitnami's image passes a file with this name. With a file, etcd ignores all options and variables.
    let is_used = |(path, _): &&(String, Tree)| {
        named.is(path)
            || named.exists() && path.contains("etcd")
            || process.is_of_bitnami() && path.ends_with("/etcd.yaml")
    };
    let Some((_, file)) = process.files.iter().find(is_used).filter(|_| name != "config-file")
    else {
        return given(name);
    };
    crate::yaml::entry(file, name).or(process.variable(""))
}

/// The names in its list of members; none if a script makes the list.
fn members(process: &Process) -> Vec<String> {
    let list = setting(process, "initial-cluster");
    let names = list
        .text()
        .trim_matches(['"', '\''])
        .split(',')
        .filter_map(|member| Some(member.split_once('=')?.0.trim().to_owned()));
    let mut names: Vec<String> = names.collect();
    names.sort();
    names.dedup();
    names.retain(|_| !list.text().starts_with('$') || list.text().matches("=http").count() > 1);
    names
}

fn ensembles(repository: &Repository) -> Vec<Vec<&Process>> {
    let key = |process: &Process| match (
        members(process),
        setting(process, "discovery").or(setting(process, "initial-cluster")),
    ) {
        (names, _) if names.len() > 1 => names[0].clone(),
        (names, other) if names.is_empty() && other.exists() => other.text().to_owned(),
        _ => format!(" {}", process.name),
    };
    grouped(repository.processes.iter().filter(|it| is_server(it)), key)
}

fn nodes(servers: &[&Process]) -> Result<Vec<Node>, String> {
    let (first, mut nodes) = (servers[0], Vec::new());
    for process in servers {
        process.files_named(|name| name.contains("etcd") && name.contains("conf"))?;
        nodes.extend(process.nodes()?);
    }
    let (names, list) = (
        servers.iter().map(|it| members(it)).max_by_key(Vec::len).unwrap_or_default(),
        setting(first, "initial-cluster"),
    );
    if names.len() == 1 && list.text().matches("=http").count() > 1 && !list.text().contains(',') {
        return Err(
            list.unexpected("the list of members", "NAME=URL for each, separated by commas")
        );
    }
    let is_made = list.exists()
        || setting(first, "discovery").exists()
        || setting(first, "discovery-srv").exists();
    let may_make = |text: &Tree| {
        text.is_unknown()
            || text.text().to_ascii_lowercase().replace('_', "-").contains("initial-cluster")
    };
    let is_scripted = first
        .scripts
        .iter()
        .flat_map(Tree::each)
        .chain(first.files.iter().map(|it| &it.1))
        .any(may_make);
    if nodes.len() > 1 && !is_made && !is_scripted {
        return Err(first.place.wrong(
            "these servers list no members, so each may run alone; expected --initial-cluster",
        ));
    }
    // Bitnami's image adds a member that the list lacks. With others, it cannot join.
    if !names.is_empty() && !first.is_of_bitnami() && !list.text().contains('$') {
        nodes.truncate(names.len());
    }
    nodes.extend(
        (nodes.len()..names.len()).map(|number| absent(&format!("member {}", number + 1), &list)),
    );
    Ok(nodes)
}

/// What keeps these servers from being one cluster.
pub(super) fn disagreement(servers: &[&Process]) -> Option<Unknown> {
    let of = |name: &'static str| {
        servers.iter().map(move |server| (*server, plain(&setting(server, name))))
    };
    // A member that joins later gets the token from the others, and has a longer list.
    let is_founder =
        |(server, _): &(&Process, Tree)| !setting(server, "initial-cluster-state").is("existing");
    let mut all = vec![
        agreement::same(
            "initial-cluster-token",
            "etcd-cluster",
            of("initial-cluster-token").filter(is_founder),
        ),
        agreement::same("initial-cluster", "", of("initial-cluster").filter(is_founder)),
        agreement::distinct("name", of("name")),
        agreement::distinct("initial-advertise-peer-urls", of("initial-advertise-peer-urls")),
    ];
    for server in servers {
        let list = plain(&setting(server, "initial-cluster"));
        let entries = list.text().split(',').filter_map(|entry| entry.split_once('='));
        let entries: Vec<(&str, &str)> = entries.map(|(name, url)| (name, host(url))).collect();
        all.push(agreement::listed(server, ("name", &plain(&setting(server, "name"))), &entries));
    }
    all.into_iter().flatten().next()
}

/// The etcd that a client reaches at some of these hosts: its processes, and its nodes.
pub(super) fn members_at<'a>(
    repository: &'a Repository,
    client: &Process,
    hosts: &[&str],
) -> Option<Store<'a>> {
    let is_meant = |servers: &Vec<&Process>| {
        servers.iter().any(|it| it.scope == client.scope && hosts.iter().any(|host| it.is_at(host)))
    };
    let servers = ensembles(repository).into_iter().find(is_meant)?;
    let nodes = nodes(&servers);
    Some((servers, nodes))
}

fn clusters(repository: &Repository) -> Vec<Cluster> {
    let cluster = |servers: Vec<&Process>| {
        let deployment = nodes(&servers).map(|nodes| {
            let mut deployment = described("etcd", nodes);
            deployment.knowledge.unknowns.extend(disagreement(&servers));
            for (name, assumed) in [
                ("unsafe-no-fsync", "writes reach a disk"),
                ("force-new-cluster", "the members stay one cluster"),
            ] {
                let set = servers
                    .iter()
                    .map(|it| setting(it, name))
                    .find(|flag| flag.exists() && flag.truth(name) != Ok(Some(false)));
                deployment.knowledge.unknowns.extend(set.map(|place| {
                    place.doubt(assumed, format!("remove {name}")).keyed(format!("flag {name}"))
                }));
            }
            deployment
        });
        Cluster::of_processes(repository, &servers, deployment)
    };
    ensembles(repository).into_iter().map(cluster).collect()
}
