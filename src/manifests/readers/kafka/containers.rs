//! Brokers and controllers in the images of Apache, Bitnami, Confluent and others, which take settings from variables.

use std::collections::BTreeSet;

use quorate_databases::cluster::{Deployment, Unknown};
use quorate_databases::kafka::internal;
use quorate_databases::kafka::properties::{
    FACTOR, MINIMUM, OFFSETS_FACTOR, SETTINGS, TRANSACTIONS_FACTOR, TRANSACTIONS_MINIMUM,
};
use quorate_databases::topology::{Node, Role};

use super::{Broker, Kafka, Topic};
use crate::Cluster;
use crate::agreement::{self, plain};
use crate::members::absent;
use crate::paths::{extension, nearest};
use crate::process::{Process, grouped, host, words};
use crate::readers::zookeeper::{self, ensemble_at, missing_client_port, sole_contact};
use crate::repository::Repository;
use crate::storage::Directory;
use crate::tree::{Tree, last};

const IMAGES: [&str; 7] = [
    "kafka",
    "kafka-native",
    "cp-kafka",
    "cp-server",
    "cp-enterprise-kafka",
    "confluent-local",
    "kubernetes-kafka",
];
const STARTS: [&str; 4] =
    ["kafka-server-start.sh", "kafka-server-start", "start-kafka.sh", "kafka.Kafka"];
/// The settings that Bitnami's image also takes without `CFG_`.
const BITNAMI_ALIASES: [&str; 12] = [
    "broker.id",
    "node.id",
    "process.roles",
    "controller.quorum.voters",
    "zookeeper.connect",
    "default.replication.factor",
    "offsets.topic.replication.factor",
    "transaction.state.log.replication.factor",
    "transaction.state.log.min.isr",
    "log.flush.interval.messages",
    "advertised.listeners",
    "listeners",
];
const VOTERS: &str = "controller.quorum.voters";

/// Its settings: those of its file, then its variables, then the options of its command.
fn settings(process: &Process) -> Result<Vec<(String, Tree)>, String> {
    let is_own = |name: &str| {
        name.ends_with(".properties")
            && ["server", "broker", "controller", "kafka"].iter().any(|it| name.contains(it))
    };
    let mut all: Vec<(String, Tree)> =
        process.files_named(is_own)?.into_iter().flat_map(Tree::properties).collect();
    if process.is_of_bitnami()
        && process.files.iter().any(|(path, _)| path.ends_with("kafka/config/server.properties"))
    {
        // The image then ignores its variables.
        return Ok(all);
    }
    let exported = process.words.iter().filter_map(|word| {
        word.text().split_once('=').map(|(name, value)| (name.to_owned(), word.with_text(value)))
    });
    let exported: Vec<(String, Tree)> = exported.collect();
    for (name, value) in process.variables.iter().chain(&exported) {
        let dotted = |name: &str| name.to_ascii_lowercase().replace('_', ".");
        let name = match (name.strip_prefix("KAFKA_CFG_"), name.strip_prefix("KAFKA_")) {
            (Some(name), _) => {
                (process.is_of_bitnami() || !is_of_known_vendor(process)).then(|| dotted(name))
            }
            (_, Some(name)) => Some(dotted(name))
                .filter(|name| !process.is_of_bitnami() || BITNAMI_ALIASES.contains(&&**name)),
            _ => None,
        };
        all.extend(name.map(|name| (name, value.clone())));
    }
    all.extend(exported.into_iter().filter(|(name, _)| name.contains('.')));
    Ok(all)
}

fn is_of_known_vendor(process: &Process) -> bool {
    ["apache/", "bitnami", "confluentinc/", "wurstmeister/"]
        .iter()
        .any(|it| process.image.contains(it))
}

fn setting(process: &Process, name: &str) -> Tree {
    last(&settings(process).unwrap_or_default(), name, &process.place)
}

fn is_server(process: &Process) -> bool {
    let has_role = || {
        ["process.roles", "broker.id", "node.id", "advertised.listeners"]
            .iter()
            .any(|name| setting(process, name).exists())
    };
    let is_tool = ["ui", "drop", "manager", "connect", "registry", "exporter", "rest", "console"]
        .iter()
        .any(|it| process.image.rsplit(['/', '-']).next() == Some(it));
    let creates = process.runs(&["--create"]) && !process.runs(&["run", "run.sh"]);
    process.runs(&STARTS)
        || !is_tool
            && !creates
            && !process.runs(&zookeeper::STARTS)
            && (has_role() || process.has_image(&IMAGES) && process.has_usual_command())
}

pub(super) fn directories(process: &Process) -> Option<Vec<Directory>> {
    let default = process.by_image(&[
        ("bitnami", "/bitnami/kafka/data"),
        ("confluentinc/", "/var/lib/kafka/data"),
        ("wurstmeister/", "/kafka/kafka-logs-HOSTNAME"),
        ("apache/", "/tmp/kafka-logs"),
    ]);
    let logs =
        is_server(process).then(|| setting(process, "log.dirs").or(setting(process, "log.dir")))?;
    Some(Directory::new(logs, default).with_log(setting(process, "metadata.log.dir")))
}

pub(super) fn clusters(repository: &Repository) -> Vec<Cluster> {
    let servers = repository.processes.iter().filter(|it| is_server(it));
    let quorum = |process: &Process| {
        let list = setting(process, VOTERS)
            .or(setting(process, "controller.quorum.bootstrap.servers"))
            .or(setting(process, "zookeeper.connect"));
        let mut hosts: Vec<String> = list.text().split(',').map(|it| host(it).to_owned()).collect();
        hosts.sort();
        if process.shares_host {
            return list.text().split(',').min().unwrap_or_default().to_owned();
        }
        // Each of these servers is its own controller.
        let is_alone = hosts.len() == 1
            && quorate_databases::cluster::is_loopback(&hosts[0])
            && process.pods.is_none();
        (if is_alone { process.name.clone() } else { hosts.remove(0) })
            + list.text().split_once('/').map_or("", |(_, root)| root)
    };
    let cluster = |mut all: Vec<&Process>| {
        all.sort_by_key(|it| !roles(it).contains(&Role::Voter));
        let connect = setting(all[0], "zookeeper.connect");
        let ensemble =
            connect.exists().then(|| ensemble_at(repository, all[0], connect.text())).flatten();
        let (keepers, voters) = ensemble.unwrap_or((Vec::new(), Ok(Vec::new())));
        let mut deployment = check_image(repository, &all)
            .and(voters)
            .and_then(|voters| deployment(repository, &all, voters));
        if let Ok(deployment) = &mut deployment {
            deployment.knowledge.unknowns.extend(missing_client_port(&keepers));
            deployment.knowledge.unknowns.extend(disagreement(&all));
            deployment.knowledge.unknowns.extend(zookeeper::disagreement(&keepers));
            deployment.knowledge.unknowns.extend(
                all.iter().find_map(|it| sole_contact(&keepers, &setting(it, "zookeeper.connect"))),
            );
        }
        let is_whole =
            deployment.as_ref().is_ok_and(|it| it.topology.nodes.iter().any(Node::has_data));
        let cluster = Cluster::of_processes(repository, &[all, keepers].concat(), deployment);
        let alone = || {
            Err(format!(
                "{}: these controllers have no brokers in their file or folder; put both into one file, or render both and pipe them to `quorate explain --from -`",
                cluster.origin()
            ))
        };
        Cluster {
            deployment: if is_whole || cluster.deployment.is_err() {
                cluster.deployment.clone()
            } else {
                alone()
            },
            ..cluster
        }
    };
    grouped(servers, quorum).into_iter().map(cluster).collect()
}

/// What keeps these servers from being one cluster.
fn disagreement(servers: &[&Process]) -> Option<Unknown> {
    let of = |value: fn(&Process) -> Tree| {
        servers.iter().map(move |server| (*server, plain(&value(server))))
    };
    let id: fn(&Process) -> Tree = |server| {
        let id = setting(server, "node.id").or(setting(server, "broker.id"));
        // ZooKeeper then hands out an identifier.
        if id.is("-1") { Tree::default() } else { id }
    };
    let cluster_id = |server: &Process| {
        let formats = server.runs(&["kafka-storage.sh", "kafka-storage"]);
        let option = if formats {
            server.option("cluster-id").or(server.option("t"))
        } else {
            Tree::default()
        };
        let id = server.any_variable(&["CLUSTER_ID", "KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID"]);
        if option.text().is_empty() || option.text().contains('$') { id } else { option }
    };
    let is_of_kraft = |server: &&&Process| setting(server, "process.roles").exists();
    let misnumbered = |server: &&Process| {
        let list = plain(&setting(server, VOTERS));
        let entries = list.text().split(',').filter_map(|entry| entry.split_once('@'));
        let entries: Vec<(&str, &str)> = entries.map(|(id, address)| (id, host(address))).collect();
        agreement::listed(server, ("node.id", &plain(&id(server))), &entries)
    };
    // Each node may name itself by a loopback address, and the others by any of their names.
    let voters = |server: &Process| {
        let list = setting(server, VOTERS);
        let ids: Vec<&str> =
            list.text().split(',').filter_map(|entry| entry.split('@').next()).collect();
        if list.exists() { list.with_text(&ids.join(",")) } else { list }
    };
    agreement::same(
        "cluster id",
        "",
        servers.iter().filter(is_of_kraft).map(|server| (*server, cluster_id(server))),
    )
    .or_else(|| agreement::same(VOTERS, "", of(voters)))
    .or_else(|| agreement::distinct("node.id", of(id)))
    .or_else(|| servers.iter().filter(|server| !server.shares_host).find_map(misnumbered))
}

/// An image of the user's own may have the settings of a file that nothing mounts, instead of Kafka's defaults.
fn check_image(repository: &Repository, servers: &[&Process]) -> Result<(), String> {
    let process = servers[0];
    let is_own = |path: &str| path.ends_with("server.properties");
    let is_mounted = |path: &str| {
        repository.processes.iter().flat_map(|it| &it.files).any(|(_, file)| *file.path == *path)
    };
    if is_of_known_vendor(process)
        || process.is_built
        || process.files.iter().any(|(path, _)| extension(path) == "properties")
    {
        return Ok(());
    }
    let Some((path, _)) =
        repository.candidates().find(|(path, _)| is_own(path) && !is_mounted(path))
    else {
        let mut open = [FACTOR, MINIMUM, OFFSETS_FACTOR].map(|it| SETTINGS[it].of_broker).to_vec();
        open.retain(|name| !setting(process, name).exists());
        let is_single = servers.len() == 1 && !process.place.get("kind").is("StatefulSet");
        if open.is_empty() || is_single || !process.has_foreign_image() {
            return Ok(());
        }
        return Err(process.place.wrong(format!(
            "the defaults of the image {} are unknown; set {}",
            process.image,
            open.join(", ")
        )));
    };
    Err(process.place.wrong(format!(
        "the image {} may have the settings in {path}; expected that file in a mount",
        process.image
    )))
}

fn roles(process: &Process) -> Vec<Role> {
    let roles = setting(process, "process.roles");
    let has = |role: &str| roles.text().contains(role);
    // Without any settings, the images start a combined node.
    let is_plain = !roles.exists() && !setting(process, "zookeeper.connect").exists();
    [
        (Role::Voter, has("broker") || !has("controller")),
        (Role::Controller, has("controller") || is_plain && process.pods.is_none()),
    ]
    .into_iter()
    .filter_map(|(role, has)| has.then_some(role))
    .collect()
}

fn deployment(
    repository: &Repository,
    servers: &[&Process],
    keepers: Vec<Node>,
) -> Result<Deployment, String> {
    let (mut nodes, mut brokers, mut unknowns) = (Vec::new(), Vec::new(), Vec::new());
    for process in servers {
        let (settings, roles, rack) =
            (settings(process)?, roles(process), setting(process, "broker.rack"));
        if let Some((name, line)) =
            SETTINGS.iter().find_map(|it| Some((it.of_broker, process.scripted(it.of_broker)?)))
        {
            return Err(line.wrong(format!(
                "a script may change {name}; set it only in a variable or in server.properties"
            )));
        }
        let mut own = process.nodes()?;
        for node in &mut own {
            node.roles.clone_from(&roles);
            if !rack.text().is_empty() && !rack.text().contains('$') {
                (node.rack, node.origins.rack) = (rack.text().to_owned(), rack.origin());
            }
        }
        nodes.extend(own);
        // These images change the sample file of Kafka, which is for one broker.
        let is_sample = process.is_of_bitnami()
            || ["wurstmeister", "confluent-local"].iter().any(|name| process.image.contains(name))
            || settings.is_empty();
        let has_file = process.files.iter().any(|(path, _)| path.ends_with("server.properties"));
        let defaults =
            [OFFSETS_FACTOR, TRANSACTIONS_FACTOR, TRANSACTIONS_MINIMUM].map(|index| (index, 1));
        let defaults = defaults.into_iter().filter(|_| is_sample && !has_file).collect();
        brokers.extend(roles.contains(&Role::Voter).then_some(Broker { settings, defaults }));
        if process.files.iter().any(|(_, file)| file.is_unknown()) && process.pods.is_some() {
            unknowns.push(
                Unknown::opaque(
                    format!("{} has no further settings", process.name),
                    "add the ConfigMaps that it mounts",
                )
                .keyed(format!("config-maps {}", process.name)),
            );
        }
    }
    keep_voters(&mut nodes, servers);
    unknowns.extend(unknown_voters(&nodes, servers));
    nodes.extend(
        keepers
            .into_iter()
            .filter(Node::votes)
            .map(|node| Node { roles: vec![Role::Controller], ..node }),
    );
    if !nodes.iter().any(|node| node.is(Role::Controller)) {
        unknowns
            .push(internal::unseen_controllers("give only this cluster's files to --from, together with those of its controllers, or use --controllers"));
    }
    let knows_racks = servers.iter().any(|it| setting(it, "broker.rack").exists());
    let mut deployment = Kafka { brokers: &brokers, topics: &topics(repository, servers) }
        .deployment(nodes, knows_racks)?;
    deployment.knowledge.unknowns.extend(unknowns);
    Ok(deployment)
}

/// In a dynamic quorum, a controller only observes unless it was among the initial ones, or has been added.
fn unknown_voters(nodes: &[Node], servers: &[&Process]) -> Option<Unknown> {
    let controllers = nodes.iter().filter(|node| node.is(Role::Controller)).count();
    let is_settled = |it: &&Process| {
        let initial = it.variable("KAFKA_INITIAL_CONTROLLERS").or(it.option("initial-controllers"));
        setting(it, VOTERS).exists()
            || initial.text().matches('@').count() >= controllers
            || setting(it, "controller.quorum.auto.join.enable").is("true")
    };
    let remedy = "list them in controller.quorum.voters, or as the initial controllers";
    (controllers > 1 && !servers.iter().any(is_settled))
        .then(|| Unknown::opaque("all controllers vote", remedy).keyed("controllers-vote"))
}

/// Lets the list of voters decide which nodes are controllers, unless a script makes it.
fn keep_voters(nodes: &mut Vec<Node>, servers: &[&Process]) {
    // Lists that differ are an unknown. The longest one accuses least, and does not depend on the order of the servers.
    let lists = servers.iter().rev().map(|server| setting(server, VOTERS));
    let list = lists.max_by_key(|list| list.text().matches('@').count()).unwrap_or_default();
    let voters: Vec<&str> =
        list.text().split(',').filter(|voter| voter.contains('@')).map(host).collect();
    let is_literal = list
        .text()
        .split(',')
        .all(|voter| voter.split('@').next().is_some_and(|id| id.trim().parse::<u32>().is_ok()));
    if voters.is_empty() || !is_literal {
        return;
    }
    let is_listed = |node: &Node| {
        servers.iter().any(|it| {
            it.instances.contains(&node.name) && voters.iter().any(|voter| it.is_at(voter))
        })
    };
    let mut controllers: Vec<usize> =
        (0..nodes.len()).filter(|place| nodes[*place].is(Role::Controller)).collect();
    controllers.sort_by_key(|place| !is_listed(&nodes[*place]));
    for (rank, place) in controllers.iter().enumerate() {
        nodes[*place].roles.retain(|role| *role != Role::Controller || rank < voters.len());
        nodes[*place].origins.role = list.origin();
    }
    let missing =
        voters.iter().skip(controllers.len()).filter(|_| !controllers.is_empty()).enumerate();
    nodes.extend(missing.map(|(number, _)| Node {
        roles: vec![Role::Controller],
        ..absent(&format!("voter {}", controllers.len() + number + 1), &list)
    }));
    nodes.retain(|node| !node.roles.is_empty());
}

/// The topics that a variable of the servers, or a command beside them, creates.
fn topics(repository: &Repository, servers: &[&Process]) -> Vec<Topic> {
    let mut all = Vec::<Topic>::new();
    for list in servers.iter().map(|it| it.variable("KAFKA_CREATE_TOPICS")) {
        for entry in list.text().split([',', ';', ' ', '\n']).filter(|it| !it.trim().is_empty()) {
            let parts: Vec<&str> = entry.trim().split(':').collect();
            let replicas = parts.get(2).map_or_default(|count| list.with_text(count));
            all.push(Topic { name: parts[0].to_owned(), replicas, settings: Vec::new() });
        }
    }
    let of_process = |process: &Process| {
        let files =
            process.files.iter().filter(|(path, _)| extension(path) == "sh").map(|(_, file)| file);
        let own: Vec<Tree> = process.scripts.iter().chain(files).flat_map(words).collect();
        (process.name.clone(), own, process.scope == servers[0].scope)
    };
    let of_script =
        |(path, text): (&str, &str)| (path.to_owned(), words(&Tree::of_file(path, text)), false);
    let is_script = |(path, text): &(&str, &str)| {
        (extension(path) == "sh" || path.ends_with("Makefile")) && text.contains("kafka-topics")
    };
    let scripts = repository.texts().filter(is_script).map(of_script);
    let names_server = |word: &Tree| {
        word.text().split([',', '=']).any(|it| {
            servers.iter().any(|server| server.is_at(host(it)))
                && !["", "localhost", "127.0.0.1"].contains(&host(it))
        })
    };
    // What is not deployed with the brokers only counts if it names one, and no other cluster is nearer.
    let others =
        repository.processes.iter().filter(|it| servers.iter().any(|own| own.name == it.name));
    let is_nearest = |word: &Tree| {
        nearest(&word.path, others.clone(), |it| &it.place.path)
            .iter()
            .any(|it| it.scope == servers[0].scope)
    };
    for (owner, words, is_beside) in repository.processes.iter().map(of_process).chain(scripts) {
        let has_own_servers = |word: &Tree| others.clone().any(|it| it.place.path == word.path);
        if !is_beside
            && !words
                .iter()
                .any(|word| names_server(word) && is_nearest(word) && !has_own_servers(word))
        {
            continue;
        }
        for call in words
            .split(|word| word.text().contains("kafka-topics"))
            .skip(1)
            .filter(|call| call.iter().any(|it| it.is("--create")))
        {
            let call = Process { words: call.to_vec(), ..Process::default() };
            let settings = call.words.iter().filter_map(|word| {
                word.text()
                    .split_once('=')
                    .map(|(name, value)| (name.to_owned(), word.with_text(value)))
            });
            let name = Some(call.option("topic").text().to_owned())
                .filter(|name| !name.contains('$') && !name.is_empty());
            let topic = Topic {
                name: name.unwrap_or_else(|| format!("topics of {owner}")),
                replicas: call.option("replication-factor"),
                settings: settings.collect(),
            };
            repository.mark(&call.words[0]);
            all.push(topic);
        }
    }
    let mut names = BTreeSet::new();
    // A script that a container mounts is read twice.
    let mut lines = BTreeSet::new();
    all.retain(|topic| {
        !topic.name.starts_with("topics of")
            || lines.insert((topic.replicas.path.clone(), topic.replicas.line))
    });
    all.retain(|topic| names.insert((topic.name.clone(), topic.replicas.text().to_owned())));
    all
}
