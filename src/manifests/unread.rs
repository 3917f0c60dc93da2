//! What may describe a cluster, but is not read. A repository with such a file cannot pass.

use std::collections::BTreeMap;

use super::Cluster;
use super::paths::{extension, file_name, folder};
use super::process::{Process, grouped};
use super::render::RENDER_IT;
use super::repository::Repository;
use super::signs::{self, Sign};
use super::tree::Tree;

const DESCRIBE_IT: &str =
    "describe the cluster in a deployment as TOML (docs/validate.md), and accept this finding";

fn unread(place: &Tree, name: &str, why: &str) -> Cluster {
    Cluster::new(name, place, Err(place.wrong(why)))
}

/// Whether a file is a template of Helm, which may or may not be valid YAML.
pub(super) fn is_template(text: &str) -> bool {
    text.contains("{{")
        && [".Values", ".Release", "{{- ", "{{ include", "{{ template"]
            .iter()
            .any(|it| text.contains(it))
}

pub(super) fn all(repository: &Repository, found: &[Cluster]) -> Vec<Cluster> {
    let of_terraform = repository
        .candidates()
        .filter(|(path, _)| extension(path) == "tf")
        .flat_map(objects_in_terraform);
    let mut all = [
        repository.unread.clone(),
        resources(repository),
        look_alikes(repository),
        ansible(repository),
        of_terraform.collect(),
    ]
    .concat();
    let has_cluster = found.iter().any(|it| !it.is_single);
    let documents: BTreeMap<&str, &Tree> =
        repository.documents.iter().map(|it| (&*it.path, it)).collect();
    for (path, text) in repository
        .candidates()
        .filter(|(path, _)| !repository.is_used(path) || extension(path) == "tf")
    {
        if all.iter().all(|it| it.path != path) {
            all.extend(file(
                repository,
                &Tree::of_file(path, text),
                documents.get(path).copied(),
                has_cluster,
            ));
        }
    }
    all
}

/// A file that no reader has used, if it has the signs of a cluster. Settings only count if the repository `has_cluster`.
fn file(
    repository: &Repository,
    file: &Tree,
    document: Option<&Tree>,
    has_cluster: bool,
) -> Option<Cluster> {
    let (path, text) = (&*file.path, file.text());
    let (name, mut found) = (file_name(path), signs::in_text(text));
    found.retain(|(_, sign)| has_cluster || *sign != Sign::Setting);
    let at = |is_meant: &dyn Fn(Sign) -> bool| {
        let (line, _) = *found.iter().find(|it| is_meant(it.1))?;
        // Only a change of this command, or of this block of Terraform, touches it.
        let is_script = extension(path) == "sh" || name == "Makefile";
        let own: String = text
            .lines()
            .skip(line - 1)
            .take_while(|it| *it != "}" && !(is_script && it.is_empty()))
            .collect();
        Some(Tree {
            line,
            ..file.with_text(if is_script || extension(path) == "tf" { &own } else { text })
        })
    };
    if is_template(text)
        && text.contains("kind:")
        && extension(path) != "sh"
        && (repository.broken.contains_key(path) || path == "-")
    {
        let is_suspect = repository.is_listed || !found.is_empty() || text.contains("StatefulSet");
        return is_suspect.then(|| {
            unread(file, "chart", &format!("this template has no Chart.yaml; {RENDER_IT}"))
        });
    }
    if let Some(why) = repository.broken.get(path) {
        let is_suspect = repository.is_listed
            || !found.is_empty()
            || ["StatefulSet", "bootstrap:", "image: ", "resource \""]
                .iter()
                .any(|it| text.contains(it))
                && signs::product(name).is_some();
        return is_suspect.then(|| {
            Cluster::new(name, file, Err(format!("{why}; correct it, or render it first")))
        });
    }
    let is_of_objects = document.is_none() && ["yml", "yaml", "json"].contains(&extension(path));
    if is_of_objects || ["txt", "out", "js"].contains(&extension(path)) {
        return None;
    }
    if let Some(place) = at(&|sign| sign == Sign::Chart) {
        return Some(unread(
            &place,
            "release",
            &format!("Quorate does not follow this way to install a chart; {RENDER_IT}"),
        ));
    }
    // The services of a CI job are those of its tests.
    if path.starts_with(".git") {
        return None;
    }
    if let Some(values) = document.filter(|it| has_values_of_cluster(it, text)) {
        return Some(unread(
            values,
            "values",
            &format!("it is unknown which chart gets these values; {RENDER_IT}"),
        ));
    }
    if let Some(list) =
        document.map(|it| it.get("initial-cluster")).filter(|it| it.text().contains([',', '$']))
    {
        return Some(unread(
            &list,
            name,
            &format!("it is unknown which servers get this list of members; {DESCRIBE_IT}"),
        ));
    }
    let is_cluster = |sign: Sign| match sign {
        Sign::Image(_) => {
            text.contains("StatefulSet") || found.iter().filter(|it| it.1 == sign).count() > 2
        }
        Sign::Setting => document.is_some_and(|it| it.get("services").exists()),
        Sign::Resource | Sign::Chart => true,
    };
    let place = at(&is_cluster).filter(|_| extension(path) != "tf")?;
    Some(unread(
        &place,
        name,
        "Quorate does not read this kind of file; pipe what it deploys to `quorate explain --from -`, or describe the cluster as TOML",
    ))
}

/// Whether a document, from a file with this text, seems to have the values of a chart that installs a cluster.
fn has_values_of_cluster(values: &Tree, text: &str) -> bool {
    let path = &*values.path;
    let of_path = path
        .rsplit('/')
        .take(2)
        .map(|it| it.replace("values", "").replace(".yaml", "").replace(".yml", ""));
    let mut names = of_path
        .chain(["nameOverride", "fullnameOverride"].map(|it| values.get(it).text().to_owned()));
    let is_values = path.contains("values") || values.get("replicaCount").exists();
    let is_own = signs::is_database_chart(file_name(path))
        || names.any(|it| signs::server(&it).is_some())
        || text
            .split_whitespace()
            .any(|it| it.contains("charts") && signs::server(file_name(it)).is_some());
    is_values && is_own
        || signs::cluster_in_values(values).is_some()
            && !values.get("spec").exists()
            && (is_values || !text.contains("apiVersion"))
}

/// Names each thing once, at its first place, however many parts it has.
fn once<K: Ord>(
    repository: &Repository,
    parts: impl IntoIterator<Item = (K, Cluster)>,
) -> Vec<Cluster> {
    let mut all = BTreeMap::<K, Cluster>::new();
    for (key, part) in parts {
        repository.mark_path(&part.path);
        all.entry(key)
            .and_modify(|it| it.digest = it.digest.wrapping_add(part.digest))
            .or_insert(part);
    }
    all.into_values().collect()
}

/// The groups of an inventory that have several hosts, and the plays, that are named after a database.
fn ansible(repository: &Repository) -> Vec<Cluster> {
    let mut named = Vec::<(String, Tree)>::new();
    for document in &repository.documents {
        let is_group = |it: &&(String, Tree)| {
            let hosts = it.1.get("hosts");
            (hosts.entries().len() > 1 || hosts.entries().iter().any(|it| it.0.contains('[')))
                && hosts.entries().iter().all(|it| it.1.text().is_empty())
        };
        named.extend(document.descendants().into_iter().filter(is_group).cloned());
        for play in document.items().iter().filter(|it| it.get("hosts").exists()) {
            let roles = play.get("roles");
            let names = roles
                .items()
                .iter()
                .map(|it| it.get("role").or(it.clone()))
                .chain([play.get("hosts")]);
            named.extend(names.map(|it| (it.text().to_owned(), play.clone())));
        }
    }
    for (path, text) in
        repository.candidates().filter(|(path, _)| ["ini", ""].contains(&extension(path)))
    {
        let lines: Vec<Tree> = Tree::of_file(path, text).lines().collect();
        for group in lines
            .chunk_by(|_, next| !next.text().starts_with('['))
            .filter(|it| it[0].text().starts_with('['))
        {
            let is_host = |it: &Tree| {
                it.text().split_once('=').is_none_or(|(name, _)| name.trim().contains(' '))
            };
            if (group.len() > 2 || group[1..].iter().any(|it| it.text().contains('[')))
                && group[1..].iter().all(is_host)
            {
                named.push((group[0].text().to_owned(), group[0].with_items(group.to_vec())));
            }
        }
    }
    let part = |(name, place): &(String, Tree)| {
        let product = signs::product(name).filter(|_| !signs::is_tool(name))?;
        Some((product, unread(place, product, &format!("Ansible is not read; {DESCRIBE_IT}"))))
    };
    once(repository, named.iter().filter_map(part))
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
        let is_named = |line: &Tree| signs::product(line.text()).is_some();
        (block[0].text().contains("kubernetes_stateful_set") || block.iter().any(is_kind))
            && block.iter().any(is_named)
    };
    let why = "objects of Kubernetes in Terraform are not read; expected them as YAML, as in `kubectl get KIND -o yaml | quorate explain --from -`";
    blocks
        .filter(is_cluster)
        .map(|block| unread(&block[0].with_items(block.to_vec()), "object", why))
        .collect()
}

/// The resources of operators, of clouds and of other installers that no reader has taken.
fn resources(repository: &Repository) -> Vec<Cluster> {
    let mut parts = Vec::new();
    for object in repository.objects.values().flatten().filter(|it| !repository.has_read(it)) {
        let [kind, group, name] =
            ["kind", "apiVersion", "metadata.name"].map(|it| object.at(it).text().to_owned());
        let is_server = |(key, it): &&(String, Tree)| {
            key == "image" && signs::server_of_image(it.text()).is_some()
        };
        let wraps = |(key, it): &&(String, Tree)| {
            ["chart", "remoteChart"].contains(&&**key)
                && signs::is_database_chart(it.get("name").or(it.clone()).text())
                || it.each().iter().any(|it| {
                    it.get("spec").exists()
                        && signs::operator(it.get("apiVersion").text(), it.get("kind").text())
                            .is_some()
                        || it.get("kind").is("StatefulSet")
                            && it.get("spec").exists()
                            && signs::product(&super::yaml::written(object)).is_some()
                })
        };
        // Any other kind may run pods in a way of its own, or create further objects.
        let is_known = super::process::WORKLOADS.contains(&&*kind)
            || ["Service", "ConfigMap", "CronJob", "CustomResourceDefinition"].contains(&&*kind)
            || group.contains("toolkit.fluxcd.io")
            || kind == "HelmRelease"
            || kind.starts_with("Application");
        let holds_one = || {
            let body = object.with_entry("metadata", Tree::default());
            let has_several = kind == "DaemonSet" || signs::replication(object).is_some();
            body.descendants().iter().any(|it| wraps(it) || has_several && is_server(it))
        };
        let product = signs::operator(&group, &kind);
        if product.is_some() || !is_known && signs::product(&group).is_none() && holds_one() {
            let place = Tree { deployer: None, ..object.clone() };
            let cluster = unread(
                &place,
                &name,
                &format!("the resource {kind} of {group} is not read; {DESCRIBE_IT}"),
            );
            let is_part = product == Some("ceph")
                || ["Topic", "Queue", "Stream", "Policy"].iter().any(|it| kind.ends_with(it));
            parts.push((
                !kind.ends_with("Cluster"),
                (folder(&object.path), product, if is_part { String::new() } else { name }),
                cluster,
            ));
        }
    }
    parts.sort_by_key(|(is_part, ..)| *is_part);
    let is_hosted = |kind: &str| {
        signs::is_hosted_cluster(kind)
            && !["aws_msk_cluster", "confluent_kafka_cluster"].contains(&kind)
            || kind.contains('/')
                && !kind.starts_with('.')
                && !kind.contains("msk")
                && !signs::is_tool(kind)
    };
    let hosted = repository
        .resources
        .iter()
        .filter(|it| is_hosted(&it.kind) && !it.body.get("num_cache_nodes").is("1"));
    let kind = |it: &str| {
        if it.contains('/') { "this module".to_owned() } else { format!("the resource {it}") }
    };
    let hosted = hosted.map(|it| {
        unread(&it.body, &it.name, &format!("{} is not read; {DESCRIBE_IT}", kind(&it.kind)))
    });
    once(repository, parts.into_iter().map(|(_, key, cluster)| (key, cluster)))
        .into_iter()
        .chain(hosted)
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

/// The database of which a process that no reader has taken seems to be a server.
fn resemblance(process: &Process) -> Option<&'static str> {
    const CLIENTS: [&str; 9] = [
        "console-",
        "-perf-",
        "-cli",
        "benchmark",
        "-stress",
        "kcat",
        "kafka-topics",
        "connect-distributed",
        "mirror-maker",
    ];
    // What is built on the usual image may start its server in any way.
    let image = if process.is_built { "" } else { file_name(&process.image) };
    let is_client = |word: &Tree| {
        !word.text().starts_with('-') && CLIENTS.iter().any(|it| word.text().contains(it))
    };
    let only_waits = process.words.len() < 6 && process.runs(&["sleep", "tail"]);
    if signs::is_tool(image)
        || signs::is_tool(&process.name.replace("test", ""))
        || process.place.get("kind").is("Job")
        || only_waits
        || process.words.iter().any(is_client)
    {
        return None;
    }
    let has_reader = |word: &&str| super::readers::names_database(word) && *word != "postgres";
    let is_sql =
        |word: &&str| ["postgres", "timescale", "mysql", "mariadb", "percona"].contains(word);
    if process.place.get("kind").is("StatefulSet") {
        let name = process.name.replace("zk", "zookeeper");
        let has_claim = process.place.at("spec.volumeClaimTemplates").exists();
        let by_name = signs::server(&name).or(signs::product(&name).filter(|_| has_claim));
        if let Some(word) = signs::product(image).or(by_name) {
            return Some(word).filter(|it| {
                process.instances.len() > 1
                    || !is_sql(it)
                    || name.contains("replica")
                    || name.contains("primary")
            });
        }
    }
    let of_file = |(path, _): &(String, Tree)| {
        signs::server(file_name(path).split_once(".y")?.0).filter(|it| !image.starts_with(it))
    };
    let has_variables = |word: &&str| {
        image.is_empty()
            && process.variables.iter().filter(|it| is_of_server(&it.0, word)).count() > 1
    };
    // The readers know the usual image, and have found that it runs a tool here.
    let named = signs::server(image)
        .or(signs::server(&process.name))
        .filter(|it| image != *it || !has_reader(it));
    // Several servers of PostgreSQL or MySQL are rarely one cluster.
    let is_replicated = || {
        ["replica", "slave", "standby", "master", "primary", "galera", "wsrep"].iter().any(|it| {
            super::yaml::written(&process.place).to_ascii_lowercase().contains(it)
                || process.name.contains(it)
        }) && process.pods.is_none()
    };
    named
        .filter(|it| !is_sql(it) || is_replicated())
        .or(process.files.iter().find_map(of_file).filter(has_reader))
        .or(process.variables.iter().filter_map(|it| signs::product(&it.0)).find(has_variables))
}

/// A cluster is not judged without a process that seems to be one of its servers, but that no reader could take.
pub(super) fn withdraw_incomplete(repository: &Repository, clusters: &mut [Cluster]) {
    for process in repository.processes.iter().filter(|process| !repository.has_taken(process)) {
        let stem = process
            .name
            .trim_end_matches(|letter: char| letter.is_ascii_digit() || "-_".contains(letter));
        let is_own = |cluster: &&mut Cluster| {
            cluster.name == stem
                && cluster.place.path == process.place.path
                && cluster.deployment.is_ok()
        };
        let is_unknown =
            process.image.contains('$') || process.is_built || process.has_foreign_image();
        if let Some(cluster) =
            clusters.iter_mut().find(is_own).filter(|_| is_unknown && stem != process.name)
        {
            let why = format!(
                "it is unknown whether {} is a member, since its image is unknown; name the image of the others, or accept this finding",
                process.name
            );
            (cluster.deployment, cluster.is_single) = (Err(process.place.wrong(why)), false);
            repository.mark_process(process);
        }
    }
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
        let why = if first.image.contains('$') {
            first.place.get("image").unexpected("the image", "its name")
        } else {
            first.place.wrong(format!("this seems to run {word}, but it is unknown how {image} forms a cluster; {DESCRIBE_IT}"))
        };
        let mut cluster = Cluster::of_processes(repository, &all, Err(why));
        // An application such as `kafka-sender` keeps no data of that database.
        let is_server = |process: &&Process| {
            signs::server_of_image(&process.image).or(signs::server(&process.name)).is_some() || {
                let text = super::yaml::written(&process.place);
                signs::OF_SERVERS.iter().any(|sign| text.contains(sign))
            }
        };
        cluster.risks.retain(|_| all.iter().any(is_server));
        Cluster { name: first.name.clone(), ..cluster }
    };
    groups
        .into_iter()
        .filter(|all| {
            all.iter().flat_map(|it| &it.instances).any(|name| *name != all[0].instances[0])
                || all[0].place.get("kind").is("StatefulSet")
                    && signs::server_of_image(&all[0].image)
                        .is_some_and(super::readers::names_database)
        })
        .map(cluster)
        .collect()
}
