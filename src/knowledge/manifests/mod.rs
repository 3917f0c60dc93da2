//! Finds clusters in what people keep in git: Compose files, resources of Kubernetes, Terraform, and the settings of clients.
//!
//! A [`Repository`] parses the files once, and has the vendors' programs render overlays and charts.
//! Each of the [`readers`] then picks the clusters of its database from there.

pub(crate) mod applications;
pub(crate) mod code;
mod compose;
pub(crate) mod fields;
mod image;
mod kubernetes;
pub(crate) mod labels;
pub(crate) mod native;
pub(crate) mod pods;
pub mod process;
mod properties;
mod readers;
mod render;
pub mod repository;
pub(crate) mod risks;
mod script;
mod services;
mod settings;
mod signs;
pub mod storage;
pub(crate) mod terraform;
#[cfg(test)]
mod tests;
pub mod tree;
mod unread;
mod variables;
pub mod yaml;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;

use self::applications::Application;
use self::pods::Pods;
use self::process::Process;
use self::repository::{Repository, closest, extension, file_name};
use self::storage::{Directory, Storage};
use self::tree::Tree;
use crate::cluster::{Dataset, Deployment, Otherwise, Platform, Risk, RiskKind, Source, Unknown};
use crate::databases::{Database, files};
use crate::topology::{Node, Origin};

pub use self::services::Services;
pub use self::signs::server_of_image;

/// The name of the files in a ConfigMap that the repository lacks.
pub(crate) const UNNAMED: &str = "*";

/// A name with its value.
type Setting = (String, Tree);

/// The processes that another database depends on, with their nodes or the reason why these are unknown.
pub(crate) type Store<'a> = (Vec<&'a Process>, Result<Vec<Node>, String>);

/// How a database is found in a repository.
pub(crate) struct Manifests {
    pub(crate) database: &'static Database,
    /// Words in lower case. Each file that concerns the database has one, or its path does.
    pub(crate) words: &'static [&'static str],
    /// The tables of [`fields`] for the resources that `clusters` reads, as TOML.
    pub(crate) fields: &'static str,
    /// Where a process keeps its data and its log; `None` unless it is a server of this database.
    pub(crate) directories: fn(&Process) -> Option<Vec<Directory>>,
    pub(crate) clusters: fn(&Repository) -> Vec<Cluster>,
    /// The variables with which its images create a login: that of the password, that of the user, and the default user.
    pub(crate) logins: &'static [[&'static str; 3]],
    /// Whether a setting is one of its clients that matters.
    pub(crate) is_of_client: fn(&str, &Tree) -> bool,
    /// Whether a name and a value may weaken a cluster, as they stand in a file that cannot be parsed.
    pub(crate) may_weaken: fn(&str, &str) -> bool,
    /// Gives a cluster the settings of its clients.
    pub(crate) add_clients: fn(&mut Deployment, &[Application]) -> Result<(), String>,
    /// The names of its drivers that lack all of `words`.
    pub(crate) driver_words: &'static [&'static str],
    pub(crate) drivers: &'static [code::Driver],
    /// What an answer takes for granted because a server has this property of the JVM, with this value; `None` if nothing.
    pub(crate) of_property: fn(&Tree, &str, &str) -> Option<Unknown>,
    /// Whether a line of a script or a source file shows a weak level or a dataset.
    pub(crate) is_in_code: fn(&str) -> bool,
    /// Tells a cluster what such a line leaves open.
    pub(crate) add_code: fn(&mut Deployment, &Tree),
}

impl Manifests {
    pub(crate) const BASE: Self = Self {
        database: &Database::BASE,
        words: &[],
        fields: "",
        directories: |_| None,
        logins: &[],
        clusters: |_| Vec::new(),
        is_of_client: |_, _| false,
        may_weaken: |_, _| false,
        add_clients: |_, _| Ok(()),
        driver_words: &[],
        drivers: &[],
        of_property: |_, _, _| None,
        is_in_code: |_| false,
        add_code: |_, _| {},
    };
}

fn all() -> impl Iterator<Item = &'static Manifests> {
    readers::ALL.into_iter()
}

fn names_database(lower: &str) -> bool {
    all().flat_map(|it| it.words).any(|word| lower.contains(word))
}

/// The same in any case, and also for the databases that no reader understands.
fn mentions_database(text: &str) -> bool {
    let lower = text.to_ascii_lowercase();
    names_database(&lower) || signs::may_name_product(&lower)
}

/// Whether a file with this name is worth reading.
pub(crate) fn may_describe(path: &str) -> bool {
    const EXTENSIONS: [&str; 22] = [
        "jsonnet",
        "libsonnet",
        "cue",
        "nomad",
        "yml",
        "yaml",
        "tf",
        "tfvars",
        "properties",
        "conf",
        "cfg",
        "config",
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
        || ["Kustomization", "Makefile", "hosts", "inventory"].contains(&file_name(path))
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
    pub is_single: bool,
    /// If it cannot be read, the risks of its pods that no setting of a database could remove.
    pub(crate) risks: Vec<Risk>,
    pub(crate) place: Tree,
    /// A hash of what defines it, which tells whether a pull request touches it.
    pub(crate) digest: u64,
    /// `None` unless a Compose file starts it.
    pub services: Option<Services>,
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
            place: place.clone(),
            digest: place.digest(),
            services: None,
        }
    }

    pub(crate) fn add_inputs<'a>(&mut self, inputs: impl IntoIterator<Item = &'a Tree>) {
        self.digest = inputs.into_iter().fold(self.digest, |sum, it| sum.wrapping_add(it.digest()));
    }

    /// The overlay, release or file of values that deploys it, unless that is its own file.
    pub(crate) fn deployed_by(&self) -> Option<&str> {
        Some(self.place.home()).filter(|home| *home != self.path)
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
        let pods: Vec<Pods> = all
            .iter()
            .filter_map(|it| Some(Pods { storage: it.storage(), ..it.pods.clone()? }))
            .collect();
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
                risks::add_risks(deployment, &pods);
            } else if members > 1 {
                deployment.notes.push("Each container counts as a machine of its own.".to_owned());
            }
        }
        let name = if all.len() > 1 {
            first.name.trim_end_matches(|it: char| it.is_ascii_digit() || "-_".contains(it))
        } else {
            ""
        };
        let mut cluster = Self {
            is_single,
            services: pods.is_empty().then(|| Services::of(all, deployment.as_ref().ok())),
            risks: if deployment.is_err() { risks::certain(all) } else { Vec::new() },
            ..Self::new(if name.is_empty() { &first.name } else { name }, &first.place, deployment)
        };
        for process in all {
            cluster.add_inputs(
                process
                    .variables
                    .iter()
                    .chain(&process.files)
                    .map(|it| &it.1)
                    .chain([&process.place]),
            );
        }
        cluster
    }

    /// The same cluster, whose plans go through this tool.
    pub(crate) fn managed_by(mut self, manager: &str) -> Self {
        if let Ok(deployment) = &mut self.deployment {
            deployment.knowledge.manager = Some(manager.to_owned());
        }
        self
    }

    pub fn origin(&self) -> Origin {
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
            .keyed(format!("shared-volume {} {}", pair[0].1, pair[1].1))
    });
    let edits = |it: &Process| {
        it.scripts
            .iter()
            .flat_map(Tree::each)
            .chain(it.files.iter().map(|it| &it.1))
            .flat_map(process::words)
            .any(|it| it.is("sed"))
    };
    let built = all.iter().any(|it| it.is_built || edits(it)).then(|| {
        Unknown::opaque(
            "neither the build of its image nor a script changes its settings",
            "ask the running cluster with --compose or --kubernetes",
        )
        .stated()
    });
    let mut unknowns: Vec<Unknown> =
        shared.into_iter().chain(built).chain(properties::unknowns(all)).collect();
    for process in all {
        let Process { name, place, profiles, .. } = process;
        if process.pods.is_some() {
            unknowns.extend(fields::unknowns(place.get("kind").text(), place));
            continue;
        }
        unknowns.extend(fields::unknowns("ComposeService", place));
        if let Storage::Ephemeral(volume) | Storage::Unknown(volume, _) = process.storage() {
            let risk = Risk {
                kind: RiskKind::Ephemeral,
                nodes: process.instances.clone(),
                origin: volume.origin(),
            };
            let remedy = "name a data directory that is not in a tmpfs";
            unknowns.push(
                volume
                    .doubt(format!("{name} keeps its data on a disk"), remedy)
                    .keyed(format!("data-on-disk {name}"))
                    .risking(vec![risk]),
            );
        }
        let starts_without = |other: &&Process| {
            other.image == process.image
                && !other
                    .profiles
                    .items()
                    .iter()
                    .any(|it| profiles.items().iter().any(|own| own.is(it.text())))
        };
        if !profiles.is_empty() && all.iter().any(starts_without) {
            let remedy = "remove its profile, or name that in COMPOSE_PROFILES in .env";
            let unknown = profiles
                .doubt(format!("{name} is started, since it needs a profile"), remedy)
                .keyed(format!("profile {name}"));
            let optional = all.iter().filter(|it| it.profiles.digest() == profiles.digest());
            unknowns.push(Unknown {
                otherwise: Otherwise::Down(optional.flat_map(|it| it.instances.clone()).collect()),
                ..unknown
            });
        }
    }
    unknowns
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
    pub(crate) skipped: Vec<(String, Skip)>,
}

/// Where files come from.
#[derive(Debug, Clone, Default)]
pub(crate) struct Input {
    /// The folder in which their paths begin; `None` if the user has listed each.
    pub(crate) root: Option<PathBuf>,
    /// Whether renderers may download charts and bases.
    pub(crate) may_fetch: bool,
    /// What [`code::lines`] has found in the folder.
    pub(crate) code: Vec<code::Found>,
}

/// Why a file or a folder is part of no cluster that is checked.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Skip {
    /// It cannot be parsed, for this reason.
    Broken(String),
    /// It only has the server of this name.
    SingleServer(String),
    OfTests,
    NoCluster,
    OnlyClients,
    Vendored,
    Example,
}

impl fmt::Display for Skip {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Broken(why) => f.write_str(why),
            Self::SingleServer(name) => write!(f, "{name} is a single server, as for development"),
            Self::OfTests => f.write_str("it belongs to tests"),
            Self::NoCluster => f.write_str("it describes no cluster that Quorate reads"),
            Self::OnlyClients => f.write_str(
                "it has settings of clients, but no cluster of their database was found",
            ),
            Self::Vendored => f.write_str("tools fetch or build what is in this folder"),
            Self::Example => f.write_str(
                "its files that `quorate init --examples` has written are only examples",
            ),
        }
    }
}

/// The origin with which a reason begins, and the rest of it.
pub(crate) fn split_place(why: &str) -> Option<(Origin, &str)> {
    let (place, rest) = why.split_once(": ")?;
    let (path, line) = place.rsplit_once(':')?;
    Some((Origin::File { path: path.to_owned(), line: line.parse().ok()? }, rest))
}

/// The items of a list at the top of a YAML file; none if the file has no such list, or cannot be parsed.
pub fn yaml_list(text: &str, name: &str) -> Vec<String> {
    let mut items = Vec::new();
    for document in yaml::documents("", text).unwrap_or_default() {
        items.extend(document.get(name).items().iter().map(|item| item.text().to_owned()));
    }
    items
}

/// Whether a file that cannot be read may hold a cluster.
pub(crate) fn may_hold_cluster(text: &str) -> bool {
    !text.contains("kind: CustomResourceDefinition") && !signs::in_text(text).is_empty()
        || text.contains("\nkind: StatefulSet") && signs::product(text).is_some()
}

/// Finds the clusters in the files of a folder, or in those that the user has listed.
pub(crate) fn survey(texts: BTreeMap<String, String>, mut input: Input) -> Survey {
    let mut code = std::mem::take(&mut input.code);
    let repository = Repository::new(texts, input);
    code.retain(|code::Found { line, .. }| !repository.is_of_tests(&line.path));
    let mut clusters: Vec<Cluster> = all().flat_map(|it| (it.clusters)(&repository)).collect();
    for cluster in &clusters {
        repository.mark_path(&cluster.path);
    }
    let clients: Vec<&Setting> = repository.settings.iter().collect();
    clusters.extend(native::clusters(
        &repository,
        &clients,
        clusters.is_empty() && repository.unread.is_empty(),
    ));
    // A reader has understood the files that are used by now.
    code.retain(|code::Found { line, .. }| !repository.is_used(&line.path));
    add_clients(&repository, &mut clusters, &clients, &code);
    for cluster in &mut clusters {
        heed_local_volumes(&repository, cluster);
    }
    clusters.extend(unread::all(&repository, &clusters));
    for cluster in &clusters {
        repository.mark_path(&cluster.path);
    }
    clusters.sort_by(|one, other| (&one.path, one.line).cmp(&(&other.path, other.line)));
    let why =
        |path: &str| match repository.broken.get(path) {
            Some(why) => Skip::Broken(why.strip_prefix(path).map_or_else(
                || why.clone(),
                |rest| format!("line {}", rest.trim_start_matches(':')),
            )),
            None if clients.iter().any(|(_, value)| *value.path == *path) => Skip::OnlyClients,
            None => Skip::NoCluster,
        };
    let is_left = |path: &&str| {
        !repository.is_used(path) && (repository.is_listed || file_name(path) != ".env")
    };
    let skipped = repository.candidates().map(|(path, _)| path).filter(is_left);
    let mut skipped: Vec<_> = skipped.map(|path| (path.to_owned(), why(path))).collect();
    let of_tests =
        repository.of_tests.intersection(&repository.relevant).filter(|it| !repository.is_used(it));
    skipped.extend(of_tests.map(|path| (path.clone(), Skip::OfTests)));
    Survey { clusters, skipped }
}

/// A volume on one machine holds its pod there, whatever the rules of that pod allow.
fn heed_local_volumes(repository: &Repository, cluster: &mut Cluster) {
    let is_claimed = |volume: &&Tree| {
        let class = volume.at("spec.storageClassName");
        let claims = |(name, it): &&Setting| {
            ["class", "storageClass", "storageClassName"].contains(&&**name) && it.is(class.text())
        };
        volume.at("spec.nodeAffinity").exists()
            && !class.is_empty()
            && cluster.place.descendants().iter().any(claims)
    };
    let Some(volume) = repository.objects("PersistentVolume").find(is_claimed) else { return };
    cluster.risks.retain(|it| it.kind != RiskKind::OneMachine);
    if let Ok(Deployment { knowledge, .. }) = &mut cluster.deployment {
        let risks = knowledge.risks.extract_if(.., |it| it.kind == RiskKind::OneMachine).collect();
        let doubt = volume
            .doubt(
                "the local volumes keep the pods on different machines",
                "add a required podAntiAffinity",
            )
            .keyed("local-volumes");
        knowledge.unknowns.push(doubt.risking(risks));
    }
}

/// Gives the settings of each client to the nearest clusters of its database.
fn add_clients(
    repository: &Repository,
    clusters: &mut [Cluster],
    clients: &[&Setting],
    code: &[code::Found],
) {
    for manifests in all() {
        let is_own = |deployment: &Deployment| {
            manifests.database.settings.iter().any(|system| system.name == deployment.system)
        };
        let own: Vec<usize> = (0..clusters.len())
            .filter(|place| clusters[*place].deployment.as_ref().is_ok_and(is_own))
            .collect();
        let mut by_cluster = BTreeMap::<usize, Vec<&(String, Tree)>>::new();
        for setting in
            clients.iter().filter(|(name, value)| settings::is_of_client(manifests, name, value))
        {
            for (place, _) in closest(
                &setting.1,
                own.iter().map(|place| (*place, &clusters[*place].place)),
                |(_, it)| it,
            ) {
                repository.mark(&setting.1);
                by_cluster.entry(place).or_default().push(setting);
            }
        }
        // A client beside a server for development is meant for a real cluster, unless that has clients of its own.
        let of_singles = by_cluster.iter().filter(|(place, _)| clusters[**place].is_single);
        let strays: Vec<&Setting> = of_singles
            .flat_map(|(place, all)| {
                all.iter().copied().filter(|it| *it.1.path != clusters[*place].path)
            })
            .collect();
        let free: Vec<usize> = own
            .iter()
            .copied()
            .filter(|it| !clusters[*it].is_single && !by_cluster.contains_key(it))
            .collect();
        for setting in strays {
            for (place, _) in closest(
                &setting.1,
                free.iter().map(|place| (*place, &clusters[*place].place)),
                |(_, it)| it,
            ) {
                by_cluster.entry(place).or_default().push(setting);
            }
        }
        let places: Vec<(usize, Tree)> =
            own.iter().map(|it| (*it, clusters[*it].place.clone())).collect();
        for (place, settings) in by_cluster {
            let has_setting =
                |process: &Process| settings.iter().any(|(_, it)| it.path == process.place.path);
            let is_beside = |process: &&Process| {
                closest(&process.place, &places, |(_, it)| it).iter().any(|(own, _)| *own == place)
                    || has_setting(process)
            };
            let containers: Vec<&Process> = repository.processes.iter().filter(is_beside).collect();
            let (applications, deployment) =
                (applications::of(&settings, &containers), &mut clusters[place].deployment);
            if let Ok(Err(why)) =
                deployment.as_mut().map(|it| (manifests.add_clients)(it, &applications))
            {
                *deployment = Err(why);
            }
        }
        let real: Vec<_> = places.iter().filter(|(place, _)| !clusters[*place].is_single).collect();
        let mut seen = BTreeSet::new();
        for code::Found { line, of_driver, .. } in
            code.iter().filter(|found| found.words == manifests.words)
        {
            for (place, _) in closest(line, real.iter().copied(), |(_, it)| it) {
                let Ok(deployment) = &mut clusters[*place].deployment else { continue };
                let known = deployment.knowledge.unknowns.len();
                match of_driver {
                    Some(unknown) => deployment.knowledge.unknowns.push(unknown.clone()),
                    None => (manifests.add_code)(deployment, line),
                }
                // The first such line of a file stands for the others.
                let unknowns = &mut deployment.knowledge.unknowns;
                if unknowns.len() > known && !seen.insert((*place, unknowns[known].key.clone())) {
                    unknowns.truncate(known);
                }
                repository.mark(line);
            }
        }
    }
}

/// Whether only [`survey`] can read some of these files. The databases' own readers take all others.
pub fn are_among(files: &[(String, String)]) -> bool {
    let repository = Repository::new(files.iter().cloned().collect(), Input::default());
    let has_objects = repository.objects.keys().any(|kind| kind != "ConfigMap");
    let is_own = |path: &str| {
        files.iter().any(|(own, text)| own == path && files::system_of(own, text).is_some())
    };
    has_objects
        || !repository.unread.is_empty()
        || !repository.processes.is_empty()
        || files.iter().any(|(path, text)| {
            extension(path) == "tf" || unread::is_template(text) && !is_own(path)
        })
        || repository.broken.keys().any(|path| !is_own(path))
        || repository.documents.iter().any(|it| !it.entries().is_empty() && !is_own(&it.path))
        || repository.settings.iter().any(|(_, value)| !is_own(&value.path))
        || all().any(|it| !(it.clusters)(&repository).is_empty())
}

/// The clusters in files that the user has listed. Each file must be part of one.
pub(crate) fn read(files: &[(String, String)], may_fetch: bool) -> Result<Vec<Cluster>, String> {
    let Survey { clusters, skipped } =
        survey(files.iter().cloned().collect(), Input { may_fetch, ..Input::default() });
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
    let helm = if files.iter().any(is_plain) && *why == Skip::NoCluster {
        format!(". If it has the values of a chart, {}", render::RENDER_IT)
    } else {
        String::new()
    };
    Err(format!("{path}: {why}{helm}; docs/validate.md lists what is read"))
}
