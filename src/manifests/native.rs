//! The databases' own files in a repository. Those of one system in one folder belong together.

use std::collections::{BTreeMap, BTreeSet};

use quorate_databases::files;

use super::Cluster;
use super::paths::{extension, file_name, folder};
use super::repository::Repository;
use super::tree::Tree;
use crate::own_files::read;

/// Other programs have lines that look like those of a database, so a file must also be named like its own.
fn is_named_like(path: &str, text: &str) -> bool {
    let name = file_name(path).to_ascii_lowercase();
    match extension(&name) {
        "out" if file_name(folder(path)).starts_with("log") => false,
        // Helm prints these notes after an installation.
        "txt" if name == "notes.txt" => false,
        "cql" | "txt" | "out" => true,
        "js" | "json" => text.contains("rs.initiate(") || text.contains("stateStr"),
        "properties" => {
            ["log.dirs", "process.roles", "broker.id"].iter().any(|it| text.contains(it))
        }
        "cfg" | "conf" | "dynamic" => {
            super::readers::names_database(&name)
                || ["zoo", "sentinel"].iter().any(|it| name.contains(it))
        }
        _ => name == "cassandra.yaml",
    }
}

/// The folder of the cluster that a file belongs to. Each node may have a folder of its own below that.
fn home(path: &str) -> &str {
    let name = file_name(folder(path)).to_ascii_lowercase();
    let has_role = ["master", "primary", "replica", "slave", "standby", "sentinel"]
        .iter()
        .any(|role| name.contains(role));
    let is_numbered = name.ends_with(|it: char| it.is_ascii_digit())
        && (super::readers::names_database(&name)
            || ["node", "zk", "zoo", "broker"].iter().any(|it| name.starts_with(it)));
    if has_role || is_numbered { folder(folder(path)) } else { folder(path) }
}

/// The clusters in the files that no other reader has used. Files that the user has listed form one, unless those
/// readers have found it: then `is_first` is false.
pub(super) fn clusters(
    repository: &Repository,
    clients: &[&(String, Tree)],
    is_first: bool,
) -> Vec<Cluster> {
    if repository.is_listed {
        let is_own = |(path, text): &(&str, &str)| {
            is_first
                && files::system_of(path, text).is_some()
                && !repository.broken.contains_key(*path)
                && clients.iter().all(|(_, it)| *it.path != **path)
        };
        let own: Vec<(String, String)> = repository
            .texts()
            .filter(is_own)
            .map(|(path, text)| (path.to_owned(), text.to_owned()))
            .collect();
        for (path, _) in &own {
            repository.mark_path(path);
        }
        return own
            .first()
            .map(|(path, _)| Cluster::new(file_name(path), &Tree::of_file(path, ""), read(&own)))
            .into_iter()
            .collect();
    }
    // What lies beside the file of a container is a variant of that, or a leftover.
    let mounted = repository
        .processes
        .iter()
        .flat_map(|it| &it.files)
        .map(|(_, file)| file)
        .filter(|it| repository.is_used(&it.path) && is_named_like(&it.path, it.text()));
    let mounted: BTreeSet<(&str, &str)> = mounted
        .filter_map(|it| Some((folder(&it.path), files::system_of(&it.path, it.text())?)))
        .collect();
    let mut groups = BTreeMap::<(&str, &str), Vec<(String, String)>>::new();
    for (path, text) in repository
        .texts()
        .filter(|(path, text)| !repository.is_used(path) && is_named_like(path, text))
    {
        if let Some(system) = files::system_of(path, text)
            .filter(|it| extension(path) != "conf" || !mounted.contains(&(folder(path), *it)))
        {
            groups
                .entry((home(path), system))
                .or_default()
                .push((path.to_owned(), text.to_owned()));
        }
    }
    let cluster = |((_, system), own): ((&str, &str), Vec<(String, String)>)| {
        let mut deployment = read(&own);
        if deployment.is_err() && own.iter().all(|(path, _)| extension(path) == "js") {
            let why = "this script computes the members of its set; expected them written out in rs.initiate";
            deployment = Err(Tree::of_file(&own[0].0, "").wrong(why));
        }
        // Any notes may have a line that looks like the output of a tool.
        if deployment.is_err()
            && own
                .iter()
                .all(|(path, _)| extension(path) == "txt" && !super::readers::names_database(path))
        {
            return None;
        }
        for (path, _) in &own {
            repository.mark_path(path);
        }
        let is_single = deployment.as_ref().is_ok_and(|it| {
            it.topology.nodes.len() <= 1
                && it.datasets.iter().all(|it| {
                    it.name.is_empty() && it.replicas.as_ref().is_none_or(|it| it.total() == 1)
                })
        });
        let texts: String = own.iter().map(|(_, text)| &**text).collect();
        Some(Cluster {
            is_single,
            ..Cluster::new(system, &Tree::of_file(&own[0].0, &texts), deployment)
        })
    };
    groups.into_iter().filter_map(cluster).collect()
}
