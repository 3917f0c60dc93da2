//! Strimzi's resources `Kafka`, `KafkaNodePool` and `KafkaTopic`.

use std::collections::BTreeMap;

use super::super::internal;
use super::{Broker, Kafka, Topic};
use crate::cluster::{Deployment, Unknown};
use crate::databases::manifests::Cluster;
use crate::databases::manifests::pods::{Pods, add_risks, evictions, labels_of_operator};
use crate::databases::manifests::repository::{Repository, folder, nearest};
use crate::databases::manifests::tree::Tree;
use crate::model::topology::{Node, Role};

fn is_of_strimzi(object: &Tree) -> bool {
    object.get("apiVersion").text().starts_with("kafka.strimzi.io")
}

fn cluster_of(part: &Tree) -> Tree {
    part.at("metadata.labels").get("strimzi.io/cluster")
}

pub(super) fn clusters(repository: &Repository) -> Vec<Cluster> {
    let all: Vec<&Tree> = repository.objects("Kafka").filter(|it| is_of_strimzi(it)).collect();
    // A pool or a topic belongs to the nearest clusters with its name, and to one in its own file before any other.
    let owners = |part: &Tree| {
        let fits = |place: &usize| {
            let [own, other] = [part, all[*place]].map(|it| it.at("metadata.namespace"));
            let is_named = !cluster_of(part).exists()
                || cluster_of(part).is(all[*place].at("metadata.name").text());
            is_named && (!own.exists() || !other.exists() || own.is(other.text()))
        };
        let mut near = nearest(
            &part.path,
            (0..all.len()).filter(fits).map(|place| (place, all[place])),
            |(_, it)| &it.path,
        );
        if near.iter().any(|(_, it)| it.path == part.path) {
            near.retain(|(_, it)| it.path == part.path);
        }
        near.into_iter().map(|(place, _)| place).collect::<Vec<usize>>()
    };
    let (mut parts, mut orphans) = (vec![Vec::new(); all.len()], BTreeMap::<_, Vec<&Tree>>::new());
    for part in repository
        .objects("KafkaNodePool")
        .chain(repository.objects("KafkaTopic"))
        .filter(|it| is_of_strimzi(it))
    {
        let owners = owners(part);
        repository.mark(part);
        for place in &owners {
            parts[*place].push(part);
        }
        if owners.is_empty() {
            orphans
                .entry((folder(&part.path), cluster_of(part).text().to_owned()))
                .or_default()
                .push(part);
        }
    }
    let whole = all.iter().zip(parts).map(|(kafka, parts)| {
        Cluster::new(kafka.at("metadata.name").text(), kafka, deployment(kafka, &parts))
    });
    let partial = orphans.into_iter().map(|((_, name), parts)| {
        Cluster::new(
            if name.is_empty() { "topics" } else { &name },
            parts[0],
            without_cluster(&parts),
        )
    });
    let why = "this resource Kafka is not Strimzi's, and is not read; expected a deployment as TOML that describes it";
    let others = repository.objects("Kafka").filter(|it| !is_of_strimzi(it));
    let others =
        others.map(|it| Cluster::new(it.at("metadata.name").text(), it, Err(it.wrong(why))));
    whole.chain(partial).chain(others).collect()
}

fn topics(parts: &[&Tree]) -> Vec<Topic> {
    let topic = |it: &&Tree| Topic {
        name: it.at("spec.topicName").or(it.at("metadata.name")).text().to_owned(),
        replicas: it.at("spec.replicas"),
        settings: it.at("spec.config").entries().to_vec(),
    };
    parts.iter().filter(|it| it.get("kind").is("KafkaTopic")).map(topic).collect()
}

fn without_cluster(parts: &[&Tree]) -> Result<Deployment, String> {
    let topics = topics(parts);
    if topics.len() < parts.len() {
        return Err(parts[0].wrong("the resource Kafka of this pool is not here"));
    }
    let mut deployment = Kafka { brokers: &[], topics: &topics }.deployment(Vec::new(), true)?;
    deployment.knowledge.unknowns.push(internal::unseen_controllers(
        "add the resources Kafka and KafkaNodePool, or use --controllers",
    ));
    Ok(deployment)
}

/// The labels that Strimzi gives the pods of a pool.
fn labels([cluster, owner]: [&Tree; 2], (pool, roles): (&str, &[Role]), template: &Tree) -> Tree {
    let (name, component) =
        (cluster.at("metadata.name"), if pool == "zookeeper" { pool } else { "kafka" });
    let [is_broker, is_controller] =
        [Role::Voter, Role::Controller].map(|role| roles.contains(&role).to_string());
    let own = [
        ("strimzi.io/cluster", name.text()),
        ("strimzi.io/kind", "Kafka"),
        ("strimzi.io/name", &format!("{}-{component}", name.text())),
        ("strimzi.io/component-type", component),
        ("strimzi.io/pool-name", pool),
        ("strimzi.io/broker-role", &is_broker),
        ("strimzi.io/controller-role", &is_controller),
        ("app.kubernetes.io/name", component),
        ("app.kubernetes.io/instance", name.text()),
    ];
    let given = [cluster, owner, template].map(|it| it.at("metadata.labels"));
    labels_of_operator(&given, &own, &["strimzi.io/", "app.kubernetes.io/"])
}

/// The pods of a pool, or of a part of the resource `Kafka`. Where its `spec` has no template, `shared` applies.
fn pool(
    (owners, name): ([&Tree; 2], &str),
    spec: &Tree,
    shared: &Tree,
    roles: &[Role],
) -> Result<(Vec<Node>, Pods), String> {
    let count = spec.get("replicas");
    let size = count.count("replicas")?.ok_or_else(|| {
        spec.wrong(
            "found neither replicas nor a KafkaNodePool; expected the file with the pools, too",
        )
    })?;
    let names: Vec<String> = (0..size).map(|number| format!("{name}-{number}")).collect();
    let nodes = names
        .iter()
        .map(|name| Node { roles: roles.to_vec(), ..Node::listed(name, count.origin()) })
        .collect();
    let template = spec.at("template.pod").or(shared.at("template.pod"));
    let mut pods = Pods::new(names, &template, &labels(owners, (name, roles), &template));
    let storage = spec.get("storage").or(shared.get("storage"));
    let volumes = storage.get("volumes").or(storage);
    pods.forgets =
        volumes.each().iter().map(|volume| volume.get("type")).find(|kind| kind.is("ephemeral"));
    let budget = shared.at("template.podDisruptionBudget");
    pods.budget = Some(evictions(&budget, size)?.unwrap_or((1, budget)));
    Ok((nodes, pods))
}

fn deployment(resource: &Tree, parts: &[&Tree]) -> Result<Deployment, String> {
    let (kafka, keepers) = (resource.at("spec.kafka"), resource.at("spec.zookeeper"));
    let mut pools = Vec::new();
    for one in parts.iter().filter(|it| it.get("kind").is("KafkaNodePool")) {
        let has = |name: &str| one.at("spec.roles").items().iter().any(|role| role.is(name));
        let roles: Vec<Role> = [("broker", Role::Voter), ("controller", Role::Controller)]
            .iter()
            .filter(|it| has(it.0))
            .map(|it| it.1)
            .collect();
        pools.push(pool(
            ([resource, one], one.at("metadata.name").text()),
            &one.get("spec"),
            &kafka,
            &roles,
        )?);
    }
    if pools.is_empty() {
        pools.push(pool(([resource; 2], "kafka"), &kafka, &kafka, &[Role::Voter])?);
    }
    if keepers.exists()
        && !pools.iter().flat_map(|(nodes, _)| nodes).any(|node| node.is(Role::Controller))
    {
        pools.push(pool(([resource; 2], "zookeeper"), &keepers, &keepers, &[Role::Controller])?);
    }
    let nodes: Vec<Node> = pools.iter().flat_map(|(nodes, _)| nodes.clone()).collect();
    let brokers =
        [Broker { settings: kafka.get("config").entries().to_vec(), defaults: Vec::new() }];
    let mut deployment = Kafka { brokers: &brokers, topics: &topics(parts) }
        .deployment(nodes, kafka.get("rack").exists())?;
    if !deployment.topology.has(Role::Controller) {
        deployment
            .knowledge
            .unknowns
            .push(internal::unseen_controllers("add the KafkaNodePool of the controllers"));
    }
    let replaces_template =
        |it: &&&Tree| it.at("spec.template").exists() && !it.at("spec.template.pod").exists();
    if let Some(pool) = parts.iter().find(replaces_template)
        && kafka.at("template.pod").exists()
        && !resource.get("apiVersion").is("kafka.strimzi.io/v1")
    {
        let assumed = format!(
            "the pool {} inherits template.pod, which needs Strimzi 0.49",
            pool.at("metadata.name").text()
        );
        deployment.knowledge.unknowns.push(Unknown::opaque(assumed, "repeat it in the pool"));
    }
    add_risks(&mut deployment, &pools.iter().map(|(_, pods)| pods).collect::<Vec<_>>());
    Ok(deployment)
}
