//! Finds clusters in what people keep in git: Compose files, resources of Kubernetes, Terraform, and the settings of clients.
//!
//! A [`Repository`] parses the files once. Each database then picks its own from there, with its [`Manifests`].

mod compose;
mod image;
mod kubernetes;
pub(crate) mod native;
pub(crate) mod pods;
pub mod process;
pub mod repository;
mod script;
mod settings;
pub(crate) mod terraform;
#[cfg(test)]
mod tests;
pub(crate) mod tree;
mod unread;
pub(crate) mod yaml;

use std::collections::BTreeMap;

use self::process::Process;
use self::repository::{Repository, extension, file_name, nearest};
use self::tree::Tree;
use crate::cluster::{Dataset, Deployment, Platform, Risk, Source, Unknown};
use crate::databases::{DATABASES, files};
use crate::model::topology::{Node, Origin};
use crate::support::sort::StableSort as _;

/// The name of the files in a ConfigMap that the repository lacks.
pub(crate) const UNNAMED: &str = "*";

/// A name with its value.
type Setting = (String, Tree);

/// The processes that another database depends on, with their nodes or the reason why these are unknown.
pub(crate) type Store<'a> = (Vec<&'a Process>, Result<Vec<Node>, String>);

/// How a database is found in a repository.
pub(crate) struct Manifests {
    /// Words in lower case. Each file that concerns the database has one, or its path does.
    pub(crate) words: &'static [&'static str],
    /// The resources of operators and of Terraform that are such a cluster, but that `clusters` does not read.
    pub(crate) unread: &'static [&'static str],
    /// A product and the output of its tools that `clusters` reads, for a user who gave something else.
    pub(crate) outputs: Option<(&'static str, &'static str)>,
    pub(crate) clusters: fn(&Repository) -> Vec<Cluster>,
    /// Whether a setting is one of its clients that matters.
    pub(crate) is_of_client: fn(&str, &Tree) -> bool,
    /// Gives a cluster such settings.
    pub(crate) add_clients: fn(&mut Deployment, &[&Setting]) -> Result<(), String>,
}

impl Manifests {
    pub(crate) const BASE: Self = Self {
        words: &[],
        unread: &[],
        outputs: None,
        clusters: |_| Vec::new(),
        is_of_client: |_, _| false,
        add_clients: |_, _| Ok(()),
    };
}

fn names_database(lower: &str) -> bool {
    DATABASES
        .iter()
        .filter_map(|database| database.manifests)
        .flat_map(|it| it.words)
        .any(|word| lower.contains(word))
}

/// Whether a file with this name is worth reading.
pub(crate) fn may_describe(path: &str) -> bool {
    const EXTENSIONS: [&str; 17] = [
        "yml",
        "yaml",
        "tf",
        "tfvars",
        "properties",
        "conf",
        "cfg",
        "dynamic",
        "cql",
        "toml",
        "env",
        "ini",
        "js",
        "json",
        "sh",
        "txt",
        "out",
    ];
    // A copy for one node, or a template, has a further ending.
    let is_variant = file_name(path)
        .split('.')
        .rev()
        .skip(1)
        .any(|part| ["conf", "cfg", "properties", "yml", "yaml"].contains(&part));
    EXTENSIONS.contains(&extension(path))
        || is_variant
        || file_name(path).starts_with(".env")
        || image::is_dockerfile(path)
}

#[derive(Debug, Clone)]
pub struct Cluster {
    pub(crate) name: String,
    /// The file that defines it, and the line.
    pub(crate) path: String,
    pub(crate) line: usize,
    /// The error says why it cannot be read.
    pub deployment: Result<Deployment, String>,
    /// Whether it is one server that makes no claim to be more, as for development.
    pub(crate) is_single: bool,
    /// If it cannot be read, the risks of its pods that no setting of a database could remove.
    pub(crate) risks: Vec<Risk>,
}

impl Cluster {
    pub(crate) fn new(name: &str, place: &Tree, deployment: Result<Deployment, String>) -> Self {
        Self {
            name: name.to_owned(),
            path: place.path.to_string(),
            line: place.line,
            deployment,
            is_single: false,
            risks: Vec::new(),
        }
    }

    /// The cluster that these processes form, with the risks of their pods. It is named after the first.
    pub(crate) fn of_processes(
        repository: &Repository,
        all: &[&Process],
        mut deployment: Result<Deployment, String>,
    ) -> Self {
        for process in all {
            repository.mark_process(process);
        }
        let pods: Vec<_> = all.iter().filter_map(|process| process.pods.as_ref()).collect();
        let (Some(first), mut is_single) = (all.first(), false) else {
            return Self::new("", &Tree::default(), deployment);
        };
        if let Ok(deployment) = &mut deployment {
            let members = deployment.topology.nodes.iter().filter(|node| node.is_member()).count();
            // Beside several controllers, one server is meant to be part of a cluster.
            is_single = members == 1
                && deployment.topology.nodes.len() <= 2
                && (pods.is_empty() || !first.place.get("kind").is("StatefulSet"));
            deployment.knowledge.unknowns.extend(doubts(all));
            deployment.knowledge.platform =
                Some(if pods.is_empty() { Platform::Compose } else { Platform::Kubernetes });
            if !pods.is_empty() {
                pods::add_risks(deployment, &pods);
            } else if members > 1 {
                deployment.notes.push("Each container counts as a machine of its own.".to_owned());
            }
        }
        let name = if all.len() > 1 {
            first.name.trim_end_matches(|it: char| it.is_ascii_digit() || "-_".contains(it))
        } else {
            ""
        };
        Self {
            is_single,
            risks: if deployment.is_err() { pods::certain_risks(all) } else { Vec::new() },
            ..Self::new(if name.is_empty() { &first.name } else { name }, &first.place, deployment)
        }
    }

    /// The same cluster, whose plans go through this tool.
    pub(crate) fn managed_by(mut self, manager: &str) -> Self {
        if let Ok(deployment) = &mut self.deployment {
            deployment.knowledge.manager = Some(manager.to_owned());
        }
        self
    }

    pub(crate) fn origin(&self) -> Origin {
        Origin::File { path: self.path.clone(), line: self.line }
    }
}

/// What the containers of a cluster leave open, whatever its database.
fn doubts(all: &[&Process]) -> Vec<Unknown> {
    let mut disks: Vec<(&String, &String)> = all
        .iter()
        .flat_map(|it| {
            it.disks.iter().flat_map(|disk| it.instances.iter().map(move |name| (disk, name)))
        })
        .collect();
    disks.sort();
    disks.dedup();
    let shared = disks.windows(2).find(|pair| pair[0].0 == pair[1].0).map(|pair| {
        let assumed = format!(
            "{} and {} have disks of their own, though they mount one volume",
            pair[0].1, pair[1].1
        );
        Unknown::opaque(assumed, "give each server a volume of its own")
    });
    let built = all.iter().any(|it| it.is_built).then(|| {
        Unknown::opaque(
            "neither the build of its image nor a script changes its settings",
            "ask the running cluster with --compose",
        )
        .stated()
    });
    shared.into_iter().chain(built).collect()
}

/// A cluster in which all data has the same settings. The files describe all of it, so other settings have their defaults.
pub(crate) fn described(system: &str, nodes: Vec<Node>) -> Deployment {
    let mut deployment = files::uniform(nodes, Dataset::described(), Vec::new());
    (deployment.system, deployment.knowledge.source) = (system.to_owned(), Source::Configuration);
    deployment
}

/// Adds a node for a member that a list names, but that no container is. It is down, since nothing starts it.
pub(crate) fn absent(name: &str, place: &Tree) -> Node {
    let mut node = Node::listed(format!("{name} (not defined)"), place.origin());
    (node.is_down, node.origins.state) = (true, place.origin());
    node
}

/// What was found in some files.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    pub(crate) clusters: Vec<Cluster>,
    /// The files that name a database but are part of no cluster, each with the reason.
    pub(crate) skipped: Vec<(String, String)>,
}

/// Finds the clusters in the files of a folder, or in those that the user has listed.
pub(crate) fn survey(texts: BTreeMap<String, String>, is_listed: bool) -> Survey {
    let is_template = |(path, text): &(String, String)| {
        unread::is_template(text) && !["tf", "sh", "js"].contains(&extension(path))
    };
    let (templates, texts): (BTreeMap<_, _>, _) = texts.into_iter().partition(is_template);
    let repository = Repository::new(texts, is_listed);
    let mut clusters: Vec<Cluster> = DATABASES
        .iter()
        .filter_map(|it| it.manifests)
        .flat_map(|it| (it.clusters)(&repository))
        .collect();
    for cluster in &clusters {
        repository.mark_path(&cluster.path);
    }
    let is_client = |(name, value): &&(String, Tree)| {
        DATABASES.iter().filter_map(|it| it.manifests).any(|it| (it.is_of_client)(name, value))
    };
    let clients: Vec<&(String, Tree)> = repository.settings.iter().filter(is_client).collect();
    clusters.extend(native::clusters(&repository, &clients, clusters.is_empty()));
    add_clients(&repository, &mut clusters, &clients);
    clusters.extend(unread::all(&repository, &clusters));
    clusters.extend(unread::templates(
        templates.iter().map(|(path, text)| (&**path, &**text)),
        is_listed,
    ));
    for cluster in &clusters {
        repository.mark_path(&cluster.path);
    }
    clusters.stable_sort_by(|one, other| (&one.path, one.line).cmp(&(&other.path, other.line)));
    let why = |path: &str| match repository.broken.get(path) {
        Some(why) => why
            .strip_prefix(path)
            .map_or_else(|| why.clone(), |rest| format!("line {}", rest.trim_start_matches(':'))),
        None if clients.iter().any(|(_, value)| *value.path == *path) => {
            "it has settings of clients, but no cluster of their database was found".to_owned()
        }
        None => "it describes no cluster that Quorate reads".to_owned(),
    };
    let is_left =
        |path: &&str| !repository.is_used(path) && (is_listed || file_name(path) != ".env");
    let skipped = repository.candidates().map(|(path, _)| path).filter(is_left);
    Survey { skipped: skipped.map(|path| (path.to_owned(), why(path))).collect(), clusters }
}

/// Gives the settings of each client to the nearest clusters of its database.
fn add_clients(repository: &Repository, clusters: &mut [Cluster], clients: &[&(String, Tree)]) {
    for (database, manifests) in
        DATABASES.iter().filter_map(|database| Some((database, database.manifests?)))
    {
        let is_own =
            |it: &Deployment| database.settings.iter().any(|system| system.name == it.system);
        let own: Vec<usize> = (0..clusters.len())
            .filter(|place| clusters[*place].deployment.as_ref().is_ok_and(is_own))
            .collect();
        let mut by_cluster = BTreeMap::<usize, Vec<&(String, Tree)>>::new();
        for setting in clients.iter().filter(|(name, value)| (manifests.is_of_client)(name, value))
        {
            let mut near = nearest(
                &setting.1.path,
                own.iter().map(|place| (*place, &*clusters[*place].path)),
                |(_, path)| path,
            );
            if near.iter().any(|(_, path)| **path == *setting.1.path) {
                near.retain(|(_, path)| **path == *setting.1.path);
            }
            for (place, _) in near {
                repository.mark(&setting.1);
                by_cluster.entry(place).or_default().push(setting);
            }
        }
        for (place, settings) in by_cluster {
            let deployment = &mut clusters[place].deployment;
            if let Ok(Err(why)) =
                deployment.as_mut().map(|it| (manifests.add_clients)(it, &settings))
            {
                *deployment = Err(why);
            }
        }
    }
}

/// Whether only [`survey`] can read some of these files. The databases' own readers take all others.
pub fn are_among(files: &[(String, String)]) -> bool {
    let repository = Repository::new(files.iter().cloned().collect(), true);
    let has_objects = repository.objects.keys().any(|kind| kind != "ConfigMap");
    let is_own = |path: &str| {
        files.iter().any(|(own, text)| own == path && files::system_of(own, text).is_some())
    };
    let all = || DATABASES.iter().filter_map(|it| it.manifests);
    let is_new_client = |(name, value): &(String, Tree)| {
        !is_own(&value.path) && all().any(|it| (it.is_of_client)(name, value))
    };
    has_objects
        || !repository.processes.is_empty()
        || files.iter().any(|(path, text)| {
            extension(path) == "tf" || unread::is_template(text) && !is_own(path)
        })
        || repository.broken.keys().any(|path| !is_own(path))
        || repository.documents.iter().any(|it| !it.entries().is_empty() && !is_own(&it.path))
        || repository.settings.iter().any(is_new_client)
        || all().any(|it| !(it.clusters)(&repository).is_empty())
}

/// The clusters in files that the user has listed. Each file must be part of one.
pub(crate) fn read(files: &[(String, String)]) -> Result<Vec<Cluster>, String> {
    let Survey { clusters, skipped } = survey(files.iter().cloned().collect(), true);
    let Some((path, why)) =
        skipped.first().filter(|_| clusters.iter().all(|it| it.deployment.is_ok()))
    else {
        return Ok(clusters);
    };
    let is_plain = |(own, text): &(String, String)| {
        own == path
            && ["yml", "yaml"].contains(&extension(own))
            && !text.contains("apiVersion:")
            && !text.contains("image:")
    };
    let helm = if files.iter().any(is_plain) && why.contains("no cluster that") {
        format!(". If it has values: {}", unread::HELM)
    } else {
        String::new()
    };
    Err(format!("{path}: {why}{helm}; docs/repositories.md lists what is read"))
}
