//! Finds all clusters in some files, and gives each the settings of its clients.

use std::collections::BTreeMap;
use std::fmt;

use quorate_databases::cluster::{Deployment, RiskKind};
use quorate_databases::files;

use crate::clients::table::SETTINGS;
use crate::clients::{Claim, Evidence, Found, applications, settings};
use crate::cluster::Cluster;
use crate::paths::{extension, file_name};
use crate::process::Process;
use crate::readers::{ALL, all, is_metadata};
use crate::repository::{Repository, closest};
use crate::tree::{Setting, Tree};
use crate::{Input, clients, native, render, signs, unread};

/// What was found in some files.
#[derive(Debug, Default)]
pub struct Survey {
    pub clusters: Vec<Cluster>,
    /// The files that name a database but are part of no cluster, each with the reason.
    pub skipped: Vec<(String, Skip)>,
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

/// Whether a file that cannot be read may hold a cluster.
pub fn may_hold_cluster(text: &str) -> bool {
    !text.contains("kind: CustomResourceDefinition") && !signs::in_text(text).is_empty()
        || text.contains("\nkind: StatefulSet") && signs::product(text).is_some()
}

impl Found {
    /// Searches one file for the levels of clients, unless it is documentation or a test.
    pub fn in_file(path: &str, text: &str) -> Self {
        Self::search(&ALL, path, text)
    }
}

/// Finds the clusters in the files of a folder, or in those that the user has listed.
pub fn survey(texts: BTreeMap<String, String>, mut input: Input) -> Survey {
    let mut found = std::mem::take(&mut input.found);
    for (path, text) in texts.iter().filter(|_| input.root.is_none()) {
        found.append(Found::in_file(path, text));
    }
    let repository = Repository::new(texts, input);
    let mut clusters: Vec<Cluster> = all().flat_map(|it| (it.clusters)(&repository)).collect();
    for cluster in &clusters {
        repository.mark_path(&cluster.path);
    }
    unread::withdraw_incomplete(&repository, &mut clusters);
    let clients: Vec<&Setting> = repository.settings.iter().collect();
    clusters.extend(native::clusters(
        &repository,
        &clients,
        clusters.is_empty() && repository.unread.is_empty(),
    ));
    keep_unparsed(&repository, &mut found);
    add_clients(&repository, &mut clusters, &clients, &found);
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
pub(crate) fn heed_local_volumes(repository: &Repository, cluster: &mut Cluster) {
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

/// Drops what a search has found in tests, and in lines that a reader has understood.
fn keep_unparsed(repository: &Repository, found: &mut Found) {
    let is_read = |path: &str| repository.is_used(path);
    found.lines.retain(|(_, line)| !repository.is_of_tests(&line.path) && !is_read(&line.path));
    found.claims.retain(|Claim { name, line, evidence, .. }| {
        let is_parsed = |(key, value): &Setting| {
            (&value.path, value.line) == (&line.path, line.line)
                && !SETTINGS[*name].mentions(&format!("{key}={}", value.text()), true).is_empty()
        };
        let is_of_server = || {
            repository
                .texts
                .get(&*line.path)
                .is_some_and(|text| files::system_of(&line.path, text).is_some())
        };
        // What a template leaves open is parsed once it is rendered.
        let is_settled =
            is_read(&line.path) && (matches!(evidence, Evidence::Open) || is_of_server());
        !repository.is_of_tests(&line.path)
            && !is_settled
            && !repository.settings.iter().any(is_parsed)
    });
}

/// Gives the settings of each client to the nearest clusters of its database.
pub(crate) fn add_clients(
    repository: &Repository,
    clusters: &mut [Cluster],
    clients: &[&Setting],
    found: &Found,
) {
    for manifests in all() {
        let is_own = |deployment: &Deployment| {
            manifests.database.settings.iter().any(|system| system.name == deployment.system)
                && !is_metadata(deployment)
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
        let mut claims = BTreeMap::<usize, Vec<Claim>>::new();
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
            match deployment.as_mut().map(|it| (manifests.add_clients)(it, &applications)) {
                Ok(Ok(own)) => drop(claims.insert(place, own)),
                Ok(Err(why)) => *deployment = Err(why),
                Err(_) => {}
            }
        }
        let real: Vec<_> = places
            .iter()
            .filter(|(place, _)| repository.is_listed || !clusters[*place].is_single)
            .collect();
        let near = |line: &Tree| closest(line, real.iter().copied(), |(_, cluster)| cluster);
        let database = manifests.name();
        for claim in found.claims.iter().filter(|claim| SETTINGS[claim.name].database == database) {
            let mut own = match &claim.evidence {
                Evidence::Stated(path, _) => near(&Tree::of_file(path, "")),
                _ => near(&claim.line),
            };
            own.extend(real.iter().filter(|(_, cluster)| claim.covers(cluster.home())));
            for (place, _) in own {
                claims.entry(*place).or_default().push(claim.clone());
                repository.mark(&claim.line);
            }
        }
        for (place, claims) in claims {
            if let Ok(deployment) = &mut clusters[place].deployment {
                clients::add(deployment, &claims, repository.is_listed);
            }
        }
        for (_, line) in found.lines.iter().filter(|(own, _)| *own == database) {
            for (place, _) in near(line) {
                clusters[*place]
                    .deployment
                    .iter_mut()
                    .for_each(|own| (manifests.add_code)(own, line));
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
pub fn read(files: &[(String, String)], may_fetch: bool) -> Result<Vec<Cluster>, String> {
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
