//! What may describe a cluster, but is not read. A repository with such a file cannot pass.

use std::collections::BTreeSet;

use super::process::Process;
use super::repository::{Repository, beside, extension, file_name, folder};
use super::tree::Tree;
use super::{Cluster, names_database};

pub(super) const HELM: &str = "the values and templates of a Helm chart are not read; expected it rendered, as in \
                               `helm template CHART -f VALUES | quorate explain --from -`";

/// Resources of operators and of Terraform that are clusters of databases with a rule.
const KINDS: [&str; 26] = [
    "EtcdCluster",
    "InnoDBCluster",
    "KafkaCluster",
    "MongoDB",
    "MongoDBCommunity",
    "PerconaPGCluster",
    "PerconaServerMongoDB",
    "PerconaXtraDBCluster",
    "PostgresCluster",
    "RabbitmqCluster",
    "RedisCluster",
    "RedisFailover",
    "RedisReplication",
    "RedisSentinel",
    "ScyllaCluster",
    "ZookeeperCluster",
    "postgresql",
    "CephCluster",
    "KRaftController",
    "Zookeeper",
    "aiven_kafka",
    "aws_msk_serverless_cluster",
    "google_managed_kafka_cluster",
    "google_redis_cluster",
    "mongodbatlas_cluster",
    "mongodbatlas_advanced_cluster",
];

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
    let objects = KINDS.iter().flat_map(|kind| {
        repository.objects(kind).map(|it| (*kind, it.at("metadata.name").text().to_owned(), it))
    });
    let resources = repository
        .resources
        .iter()
        .filter(|it| KINDS.contains(&&*it.kind))
        .map(|it| (&*it.kind, it.name.clone(), &it.body));
    for (kind, name, place) in objects.chain(resources) {
        all.push(unread(
            place,
            &name,
            &format!("a {kind} is not read; expected a deployment as TOML that describes it"),
        ));
    }
    all.extend(kustomizations(repository, found));
    let is_tool = |image: &str| {
        ["exporter", "operator", "connect", "proxy", "-ui"].iter().any(|word| image.contains(word))
    };
    let is_found = |it: &Process| {
        found.iter().any(|cluster| *cluster.path == *it.place.path)
            || repository.is_used(&it.place.path)
    };
    for process in repository
        .processes
        .iter()
        .filter(|it| it.place.get("kind").is("StatefulSet") && it.instances.len() > 1)
    {
        if is_named(&process.image) && !is_tool(&process.image) && !is_found(process) {
            let why = format!(
                "it is unknown how the image {} forms a cluster; expected a deployment as TOML that describes it",
                process.image
            );
            all.push(unread(&process.place, &process.name, &why));
        }
    }
    all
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
            && found.iter().any(|cluster| paths.contains(&cluster.path))
    };
    let why = "Kustomize changes a cluster here; expected it rendered, as in `kubectl kustomize FOLDER | quorate explain --from -`";
    all.iter().filter(changes).map(|overlay| unread(overlay, "overlay", why)).collect()
}
