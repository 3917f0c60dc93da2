//! The containers of StatefulSets, Deployments and other pods, as processes.

use std::path::Path;

use super::pods::Pods;
use super::process::{Process, is_for_data, words};
use super::repository::{Repository, folder};
use super::tree::{Kind, Tree, last};
use crate::support::sort::StableSort as _;

pub(super) fn processes(repository: &Repository, object: &Tree) -> Vec<Process> {
    if !["StatefulSet", "Deployment", "ReplicaSet", "ReplicationController", "Job", "Pod"]
        .contains(&object.get("kind").text())
    {
        return Vec::new();
    }
    let (name, template, count) = (
        object.at("metadata.name").text().to_owned(),
        object.at("spec.template").or(object.clone()),
        object.at("spec.replicas"),
    );
    let size = count.count("the number of replicas");
    let instances: Vec<String> = (0..size.clone().ok().flatten().unwrap_or(1))
        .map(|number| format!("{name}-{number}"))
        .collect();
    let (labels, spec) = (template.at("metadata.labels"), template.get("spec"));
    let is_own = |service: &&Tree| super::pods::has_labels(&labels, &service.at("spec.selector"));
    let services =
        repository.objects("Service").filter(is_own).map(|service| service.at("metadata.name"));
    let aliases: Vec<String> =
        services.chain([object.at("spec.serviceName")]).map(|it| it.text().to_owned()).collect();
    let (prepares, budget) =
        (spec.get("initContainers"), Pods::budget_of(repository, &labels, instances.len()));
    let process = |container: &Tree| {
        let reader = Container { repository, spec: &spec, own: container };
        let (variables, missing) = reader.variables();
        let command = |container: &Tree| {
            ["command", "args"].map(|name| expanded(&container.get(name), &variables))
        };
        let mut process = Process {
            name: name.clone(),
            place: object.clone(),
            scope: format!("{}/ {}", folder(&object.path), object.at("metadata.namespace").text()),
            instances: instances.clone(),
            count: count.clone(),
            aliases: aliases.clone(),
            words: command(container).iter().flat_map(words).collect(),
            scripts: [container].into_iter().chain(prepares.items()).flat_map(command).collect(),
            files: reader
                .files(container)
                .into_iter()
                .chain(prepares.items().iter().flat_map(|it| reader.files(it)))
                .collect(),
            problem: size.clone().err().or(missing).or(budget.clone().err()),
            pods: Some(Pods {
                budget: budget.clone().ok().flatten(),
                ..Pods::new(instances.clone(), &spec, &labels)
            }),
            disks: reader.claims(),
            variables,
            ..Process::default()
        };
        process.set_image(&container.get("image"));
        process.follow_scripts();
        let forgets = reader.forgets(object, &data_directory(&process));
        process.pods.iter_mut().for_each(|pods| pods.forgets.clone_from(&forgets));
        process
    };
    spec.get("containers").items().iter().map(process).collect()
}

/// Replaces `$(NAME)` by the variables that are known.
fn expanded(tree: &Tree, variables: &[(String, Tree)]) -> Tree {
    const TEXT_MAX: usize = 1 << 16;
    if !tree.items().is_empty() {
        return tree
            .with(Kind::List(tree.items().iter().map(|item| expanded(item, variables)).collect()));
    }
    let mut parts = tree.text().split("$(");
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let known = part.split_once(')').map(|(name, rest)| (last(variables, name, tree), rest));
        text += &match known.filter(|(value, _)| !value.text().is_empty() && text.len() < TEXT_MAX)
        {
            Some((value, rest)) => format!("{}{rest}", value.text()),
            None => format!("$({part}"),
        };
    }
    if text.is_empty() { tree.clone() } else { tree.with_text(&text) }
}

struct Container<'a> {
    repository: &'a Repository,
    spec: &'a Tree,
    own: &'a Tree,
}

impl Container<'_> {
    /// The data of the ConfigMap with this name; unknown if the repository lacks it.
    fn config_map(&self, name: &Tree) -> Tree {
        let named = self
            .repository
            .objects("ConfigMap")
            .filter(|it| it.at("metadata.name").text() == name.text());
        let found = super::repository::nearest(&name.path, named, |it| &it.path).pop();
        found.map_or_else(|| name.with(Kind::Unknown), |it| it.get("data"))
    }

    /// Its variables, and why there may be more. Those of a Secret are taken for passwords.
    fn variables(&self) -> (Vec<(String, Tree)>, Option<String>) {
        let (mut all, mut missing) = (Vec::new(), None);
        for source in
            self.own.get("envFrom").items().iter().filter(|it| it.get("configMapRef").exists())
        {
            let data = self.config_map(&source.at("configMapRef.name"));
            missing = missing.or(data
                .is_unknown()
                .then(|| source.wrong("the ConfigMap with these variables is not here")));
            all.extend(data.entries().iter().map(|(name, value)| {
                (format!("{}{name}", source.get("prefix").text()), value.clone())
            }));
        }
        for variable in self.own.get("env").items() {
            let (from, key) = (variable.get("valueFrom"), variable.at("valueFrom.configMapKeyRef"));
            let value = match (key.exists(), from.exists()) {
                (true, _) => self.config_map(&key.get("name")).get(key.get("key").text()),
                (_, true) => from.with(Kind::Unknown),
                _ => expanded(&variable.get("value"), &all),
            };
            all.push((variable.get("name").text().to_owned(), value));
        }
        (all, missing)
    }

    fn volume(&self, mount: &Tree) -> Tree {
        let volumes = self.spec.get("volumes");
        volumes
            .items()
            .iter()
            .find(|it| it.get("name").is(mount.get("name").text()))
            .cloned()
            .unwrap_or_default()
    }

    /// The files that a container of this pod gets from ConfigMaps.
    fn files(&self, container: &Tree) -> Vec<(String, Tree)> {
        let mut files = Vec::new();
        for mount in container.get("volumeMounts").items() {
            let (source, target, part) =
                (self.volume(mount).get("configMap"), mount.get("mountPath"), mount.get("subPath"));
            let data =
                if source.exists() { self.config_map(&source.get("name")) } else { continue };
            let renamed = source.get("items");
            let renamed = renamed
                .items()
                .iter()
                .map(|it| (it.get("path").text().to_owned(), data.get(it.get("key").text())));
            let mut entries: Vec<(String, Tree)> = renamed.collect();
            if entries.is_empty() {
                entries = if data.is_unknown() {
                    vec![(super::UNNAMED.to_owned(), data)]
                } else {
                    data.entries().to_vec()
                };
            }
            entries.retain(|(name, file)| !part.exists() || part.is(name) || file.is_unknown());
            let path = |name: &str| {
                if part.exists() {
                    target.text().to_owned()
                } else {
                    format!("{}/{name}", target.text())
                }
            };
            files.extend(entries.into_iter().map(|(name, file)| (path(&name), file)));
        }
        files
    }

    /// The claims with its data, which all its pods then share.
    fn claims(&self) -> Vec<String> {
        let claim = |mount: &Tree| {
            let name = self.volume(mount).at("persistentVolumeClaim.claimName");
            let is_shared = name.exists()
                && !mount.get("subPathExpr").exists()
                && is_for_data(mount.get("mountPath").text());
            is_shared.then(|| format!("{} {}", name.text(), mount.get("subPath").text()))
        };
        self.own.get("volumeMounts").items().iter().filter_map(claim).collect()
    }

    /// The place that shows that its data ends with its pod, if it does.
    fn forgets(&self, object: &Tree, directory: &Tree) -> Option<Tree> {
        let (mounts, claims) =
            (self.own.get("volumeMounts"), object.at("spec.volumeClaimTemplates"));
        let lasts = |mount: &Tree| {
            let is_passing = |volume: Tree| {
                let passing = [
                    "name",
                    "emptyDir",
                    "configMap",
                    "secret",
                    "projected",
                    "downwardAPI",
                    "ephemeral",
                ];
                // A folder of the machine is lost to a pod that starts on another.
                let may_move = ["nodeName", "nodeSelector", "affinity.nodeAffinity"]
                    .iter()
                    .all(|it| !self.spec.at(it).exists());
                volume
                    .entries()
                    .iter()
                    .all(|(kind, _)| passing.contains(&&**kind) || kind == "hostPath" && may_move)
            };
            claims.items().iter().any(|it| it.at("metadata.name").is(mount.get("name").text()))
                || !is_passing(self.volume(mount))
        };
        let is_empty = |volume: &Tree| volume.entries().iter().any(|(kind, _)| kind == "emptyDir");
        let mut empty: Vec<Tree> =
            mounts.items().iter().map(|mount| self.volume(mount)).filter(is_empty).collect();
        empty.stable_sort_by_key(|volume| volume.get("name").text().contains("data"));
        // One that is named for the data counts, even if something else lasts.
        let has_data =
            |volume: &Tree| ["data", "datadir"].iter().any(|name| volume.get("name").is(name));
        let place = empty.last().map_or_else(|| self.own.clone(), |volume| volume.get("emptyDir"));
        if !mounts.items().iter().any(lasts) || empty.iter().any(has_data) {
            return Some(place);
        }
        let holds_it =
            |mount: &&Tree| Path::new(directory.text()).starts_with(mount.get("mountPath").text());
        let innermost = mounts
            .items()
            .iter()
            .filter(holds_it)
            .max_by_key(|mount| mount.get("mountPath").text().len());
        let is_inside =
            |mount: &Tree| Path::new(mount.get("mountPath").text()).starts_with(directory.text());
        let is_kept = innermost.is_some_and(lasts)
            || mounts.items().iter().any(|it| is_inside(it) && lasts(it));
        (directory.exists() && !is_kept).then(|| directory.clone())
    }
}

/// The directory in which a server keeps its data, if its command or its variables show that.
fn data_directory(process: &Process) -> Tree {
    let variables = [
        "ETCD_DATA_DIR",
        "KAFKA_LOG_DIRS",
        "KAFKA_CFG_LOG_DIRS",
        "ZOO_DATA_DIR",
        "PGDATA",
        "PATRONI_POSTGRESQL_DATA_DIR",
    ];
    let given = process
        .option("data-dir")
        .or(process.option("dbpath"))
        .or(process.any_variable(&variables));
    if !given.exists()
        && process.has_image(&["etcd"])
        && !process.is_of_bitnami()
        && process.files.is_empty()
    {
        // The default of etcd is in the working directory, which is the root in its images.
        return process.place.with_text("/default.etcd");
    }
    let is_usual = process.files.is_empty()
        && process.has_usual_command()
        && !process.variables.iter().any(|(name, _)| name.ends_with("_DIR"));
    let usual = match super::repository::file_name(&process.image) {
        name if process.is_of_bitnami() && !name.contains('-') => format!("/bitnami/{name}/data"),
        "mongo" => "/data/db".to_owned(),
        "cassandra" => "/var/lib/cassandra".to_owned(),
        _ => String::new(),
    };
    let given = if is_usual { given.or(process.place.with_text(&usual)) } else { given };
    let first = given.text().split(',').next().unwrap_or_default();
    if first.starts_with('/') { given.with_text(first) } else { Tree::default() }
}
