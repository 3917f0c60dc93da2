//! What may describe a cluster, but is not read. A repository with such a file cannot pass.

use std::collections::BTreeSet;

use super::process::{Process, grouped};
use super::repository::{Repository, beside, extension, file_name, folder};
use super::tree::Tree;
use super::{Cluster, names_database};
use crate::databases::DATABASES;

pub(super) const HELM: &str = "the values and templates of a Helm chart are not read; expected it rendered, as in \
                               `helm template CHART -f VALUES | quorate explain --from -`";

/// The kinds of clusters whose databases have a rule, but no manifests.
const KINDS: [&str; 3] = ["InnoDBCluster", "PerconaXtraDBCluster", "RabbitmqCluster"];

fn unread(place: &Tree, name: &str, why: &str) -> Cluster {
    Cluster::new(name, place, Err(place.wrong(why)))
}

fn is_named(text: &str) -> bool {
    names_database(&text.to_ascii_lowercase())
}

/// Whether a document has the values of a chart for a database, or for one among others.
fn has_values(document: &Tree) -> bool {
    let has_size = |tree: &Tree| {
        ["replicaCount", "replicas", "architecture", "clusterSize"]
            .iter()
            .any(|it| tree.get(it).exists())
    };
    let is_sized =
        |tree: &Tree| has_size(tree) || tree.entries().iter().any(|(_, inner)| has_size(inner));
    let is_values =
        file_name(&document.path).contains("values") || document.get("replicaCount").exists();
    let own: String = document.path.rsplit('/').take(2).collect();
    let is_own =
        (is_named(&own) || is_named(document.at("image.repository").text())) && is_sized(document);
    is_values
        && (is_own
            || document.entries().iter().any(|(name, inner)| is_named(name) && is_sized(inner)))
}

/// Whether a file is a template of Helm, which may or may not be valid YAML.
pub(super) fn is_template(text: &str) -> bool {
    text.contains("{{")
        && [".Values", ".Release", "{{- ", "{{ include", "{{ template"]
            .iter()
            .any(|it| text.contains(it))
}

/// The templates of a Helm chart that create a database.
pub(super) fn templates<'a>(
    files: impl Iterator<Item = (&'a str, &'a str)>,
    is_listed: bool,
) -> Vec<Cluster> {
    let has_cluster = |(path, text): &(&str, &str)| {
        let is_cluster = |line: &str| {
            line.trim().strip_prefix("kind: ").is_some_and(|it| {
                ["StatefulSet", "Cluster", "Kafka", "KafkaTopic", "K8ssandraCluster"].contains(&it)
            })
        };
        (is_named(path)
            || text.lines().any(|line| {
                ["image:", "- name:"].iter().any(|it| line.trim().starts_with(it)) && is_named(line)
            })
            || text.contains("apiVersion: postgresql.cnpg")
            || text.contains("strimzi.io"))
            && text.lines().any(is_cluster)
    };
    files
        .filter(|file| is_listed || has_cluster(file))
        .map(|(path, _)| unread(&Tree::of_file(path, ""), "chart", HELM))
        .collect()
}

pub(super) fn all(repository: &Repository, found: &[Cluster]) -> Vec<Cluster> {
    let mut all = Vec::new();
    let is_about_one = |path: &str, text: &str| {
        let is_image = |line: &str| {
            (line.contains("image:")
                || line.starts_with("apiVersion:")
                || line.starts_with("resource "))
                && is_named(line)
        };
        repository.is_listed
            || is_named(file_name(path)) && extension(path) == "tf"
            || text.lines().any(is_image)
    };
    for (path, _) in repository
        .candidates()
        .filter(|(path, text)| repository.broken.contains_key(*path) && is_about_one(path, text))
    {
        all.push(Cluster::new(
            file_name(path),
            &Tree::of_file(path, ""),
            Err(repository.broken[path].clone()),
        ));
    }
    all.extend(
        repository
            .documents
            .iter()
            .filter(|it| has_values(it) && !repository.is_used(&it.path))
            .map(|it| unread(it, "values", HELM)),
    );
    let releases = repository.objects("HelmRelease").map(|it| it.at("spec.chart.spec.chart"));
    let releases =
        releases.chain(repository.objects("Application").map(|it| it.at("spec.source.chart")));
    let is_database = |chart: &Tree| {
        is_named(chart.text())
            && !["operator", "exporter", "-ui", "strimzi"]
                .iter()
                .any(|it| chart.text().contains(it))
    };
    all.extend(releases.filter(is_database).map(|chart| unread(&chart, "release", HELM)));
    all.extend(resources(repository));
    all.extend(
        repository
            .candidates()
            .filter(|(path, _)| extension(path) == "tf")
            .flat_map(objects_in_terraform),
    );
    all.extend(kustomizations(repository, found));
    all.extend(look_alikes(repository));
    all
}

/// The objects of Kubernetes in a file of Terraform that may be a cluster.
fn objects_in_terraform((path, text): (&str, &str)) -> Vec<Cluster> {
    let lines: Vec<Tree> = Tree::of_file(path, text).lines().collect();
    let blocks = lines.chunk_by(|_, next| !next.text().starts_with("resource \""));
    let is_cluster = |block: &&[Tree]| {
        let is_kind = |line: &Tree| {
            let words: Vec<&str> = line
                .text()
                .split(|it: char| !it.is_ascii_alphanumeric())
                .filter(|it| !it.is_empty())
                .collect();
            matches!(
                words[..],
                [
                    "kind",
                    "Kafka"
                        | "StatefulSet"
                        | "Cluster"
                        | "K8ssandraCluster"
                        | "CassandraDatacenter"
                ]
            )
        };
        let is_named = |line: &Tree| is_named(line.text());
        (block[0].text().contains("kubernetes_stateful_set") || block.iter().any(is_kind))
            && block.iter().any(is_named)
    };
    let why = "objects of Kubernetes in Terraform are not read; expected them as YAML, as in `kubectl get KIND -o yaml | quorate explain --from -`";
    blocks.filter(is_cluster).map(|block| unread(&block[0], "object", why)).collect()
}

fn resources(repository: &Repository) -> Vec<Cluster> {
    let kinds: Vec<&str> = DATABASES
        .iter()
        .filter_map(|it| it.manifests)
        .flat_map(|it| it.unread)
        .chain(&KINDS)
        .copied()
        .collect();
    let objects = kinds.iter().flat_map(|kind| repository.objects(kind));
    let objects = objects.map(|it| {
        (
            format!("{} of {}", it.get("kind").text(), it.get("apiVersion").text()),
            it.at("metadata.name").text().to_owned(),
            it,
        )
    });
    let resources = repository
        .resources
        .iter()
        .filter(|it| kinds.contains(&&*it.kind))
        .map(|it| (it.kind.clone(), it.name.clone(), &it.body));
    let why = |kind: String| {
        format!("the resource {kind} is not read; expected a deployment as TOML that describes it")
    };
    let has_servers = |it: &&Tree| {
        repository.relevant.contains(&*it.path)
            && it.get("objects").items().iter().any(|it| it.get("kind").is("StatefulSet"))
    };
    let why_not = "a Template of OpenShift is not read; expected it rendered, as in `oc process -f FILE -o yaml | quorate explain --from -`";
    let templates = repository
        .objects("Template")
        .filter(has_servers)
        .map(|it| unread(it, "template", why_not));
    objects
        .chain(resources)
        .map(|(kind, name, place)| unread(place, &name, &why(kind)))
        .chain(templates)
        .collect()
}

/// Whether a variable has the name of a database, and is one that its clients do not need.
fn is_of_server(variable: &str, word: &str) -> bool {
    const ENDS: [&str; 8] = [
        "SEEDS",
        "CLUSTER_NAME",
        "SNITCH",
        "_DC",
        "_RACK",
        "CLIENT_PORT",
        "TICK_TIME",
        "NUM_TOKENS",
    ];
    variable.to_ascii_lowercase().starts_with(word)
        && ENDS.iter().any(|end| variable.ends_with(end))
}

/// The word by which a process that no reader has taken seems to be a server of a database.
fn resemblance(process: &Process) -> Option<&'static str> {
    const TOOLS: [&str; 8] =
        ["exporter", "operator", "connect", "proxy", "-ui", "init", "setup", "client"];
    // What is built on the usual image may start its server in any way.
    let image = if process.is_built { "" } else { file_name(&process.image) };
    let name = process.name.to_ascii_lowercase();
    let parts = |text: &str| {
        text.split(|it: char| !it.is_ascii_alphabetic())
            .filter(|it| !it.is_empty())
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    let is_only = |text: &str, word: &str| {
        let neutral = [
            "server",
            "cluster",
            "node",
            "db",
            "broker",
            "master",
            "replica",
            "slave",
            "sentinel",
            "primary",
            "secondary",
        ];
        let (parts, is_word) = (parts(text), |it: &String| it.trim_end_matches("db") == word);
        parts.iter().any(is_word)
            && parts.iter().all(|it| is_word(it) || neutral.contains(&&**it) || it.len() == 1)
    };
    // Few things but a database's servers are in a StatefulSet with its name.
    let is_stateful = process.place.get("kind").is("StatefulSet");
    let has_part = |word: &str| {
        parts(&format!("{image} {name}"))
            .iter()
            .any(|it| it.trim_end_matches("db") == word || (&**it, word) == ("zk", "zookeeper"))
    };
    let fits = |word: &&str| {
        // The readers know the usual image, and have found that it runs a tool here.
        !image.starts_with(*word)
            && process
                .files
                .iter()
                .any(|(path, _)| file_name(path).starts_with(&format!("{word}.y")))
            || image != *word && (is_only(image, word) || is_only(&name, word))
            || image.is_empty()
                && process.variables.iter().filter(|(name, _)| is_of_server(name, word)).count() > 1
            || is_stateful && (image == *word || has_part(word))
    };
    let mut words = DATABASES.iter().filter_map(|it| it.manifests).flat_map(|it| it.words).copied();
    // Several servers of plain PostgreSQL are rarely one cluster.
    words
        .find(|word| *word != "postgres" && fits(word))
        .filter(|_| !TOOLS.iter().any(|tool| image.contains(tool) || name.contains(tool)))
}

/// Several processes that seem to be servers of one database, but that are in no cluster.
fn look_alikes(repository: &Repository) -> Vec<Cluster> {
    let left = repository
        .processes
        .iter()
        .filter(|it| !repository.has_taken(it) && resemblance(it).is_some());
    let groups = grouped(left, |it| resemblance(it).unwrap_or_default().to_owned());
    let cluster = |all: Vec<&Process>| {
        let (first, word) = (all[0], resemblance(all[0]).unwrap_or_default());
        let image = if first.image.is_empty() || first.is_built {
            "an image that is built here".to_owned()
        } else {
            format!("the image {}", first.image)
        };
        let why = format!(
            "this seems to run {word}, but it is unknown how {image} forms a cluster; expected a deployment as TOML that describes it"
        );
        Cluster {
            risks: super::pods::certain_risks(&all),
            ..unread(&first.place, &first.name, &why)
        }
    };
    groups
        .into_iter()
        .filter(|all| all.iter().map(|it| it.instances.len()).sum::<usize>() > 1)
        .map(cluster)
        .collect()
}

/// The overlays that change the objects of a cluster.
fn kustomizations(repository: &Repository, found: &[Cluster]) -> Vec<Cluster> {
    let all = repository.objects("Kustomization").chain(&repository.documents);
    let all: Vec<&Tree> =
        all.filter(|it| file_name(&it.path).starts_with("kustomization.")).collect();
    let changes = |overlay: &&&Tree| {
        let changing =
            ["patches", "patchesStrategicMerge", "patchesJson6902", "replicas", "components"];
        let (mut paths, mut open) = (BTreeSet::new(), vec![**overlay]);
        while let Some(next) = open.pop() {
            for entry in [next.get("resources"), next.get("bases")].iter().flat_map(Tree::items) {
                let path = beside(&next.path, entry.text());
                open.extend(
                    all.iter().filter(|it| folder(&it.path) == path && !paths.contains(&path)),
                );
                paths.insert(path);
            }
        }
        changing.iter().any(|name| overlay.get(name).exists())
            && found.iter().any(|cluster| {
                paths.contains(&cluster.path) || paths.contains(folder(&cluster.path))
            })
    };
    let why = "Kustomize changes a cluster here; expected it rendered, as in `kubectl kustomize FOLDER | quorate explain --from -`";
    all.iter().filter(changes).map(|overlay| unread(overlay, "overlay", why)).collect()
}
