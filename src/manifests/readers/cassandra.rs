//! Cassandra in a repository: containers, the resources of K8ssandra, and the consistency levels of drivers.

mod clients;
mod k8ssandra;
mod transactions;

use quorate_databases::cassandra::logins::{self, KEYSPACE};
use quorate_databases::cassandra::{cql, files, yaml};
use quorate_databases::cluster::{Deployment, Otherwise, Source, Unknown};
use quorate_databases::files::file::File;
use quorate_databases::topology::{Node, Origin};

use crate::clients::statement;
use crate::paths::{extension, folder, nearest};
use crate::pods::Pods;
use crate::process::{Process, grouped, host};
use crate::reader::Reader;
use crate::repository::Repository;
use crate::risks::add_risks;
use crate::storage::Directory;
use crate::tree::Tree;
use crate::{Cluster, agreement, properties};

pub(super) const READER: Reader = Reader {
    database: &quorate_databases::cassandra::DATABASE,
    words: &["cassandra", "k8ssandra", "scylla", "datastax", "keyspace"],
    directories,
    clusters,
    is_of_client: |name, _| clients::is_of_client(name),
    add_clients: |deployment, applications| Ok(clients::add(deployment, applications)),
    driver_words: &["gocql", "cqlsession", "cqltemplate", "cqlsh", "xandra"],
    of_property,
    is_in_code: transactions::is_in_code,
    add_code: transactions::add_code,
    logins: &[["CASSANDRA_PASSWORD", "CASSANDRA_USER", "cassandra"]],
    ..Reader::BASE
};

fn of_property(word: &Tree, name: &str, value: &str) -> Option<Unknown> {
    const HARMLESS: &str = "jmx. logdir storagedir ring_delay_ms skip_wait_for_gossip_to_settle superuser_setup_delay_ms available_processors \
        initial_token native_transport_port max_queued_native_transport_requests libjemalloc disable_auth_caches_remote_configuration \
        boot_without_jna expiration_date_overflow_policy";
    match (name, value) {
        ("cassandra.auto_bootstrap" | "cassandra.consistent.rangemovement", "true") => None,
        // These do no harm until a node joins, and no file tells whether one will.
        ("cassandra.auto_bootstrap" | "cassandra.consistent.rangemovement", _) => {
            let assumed =
                format!("no node joins and serves reads without its data, despite {}", word.text());
            Some(properties::doubt(word, name, assumed).stated())
        }
        _ => properties::unless_harmless(word, name, "cassandra.", HARMLESS),
    }
}

fn is_server(process: &Process) -> bool {
    let is_tool = process.runs(&["cqlsh", "nodetool"])
        && !process.runs(&["cassandra", "docker-entrypoint.sh"])
        || process.runs(&["cqlsh"]) && !process.runs(&["-f"]);
    let is_image =
        process.has_image(&["cassandra", "scylla", "scylladb", "scylla-enterprise", "dse-server"]);
    is_image
        && (process.has_usual_command()
            || !is_tool
                && process.runs(&["-f", "run.sh", "/run.sh", "docker-entrypoint.sh"])
                && !process.runs(&["cqlsh"])
            || seeds(process).exists() && !is_tool)
}

fn directories(process: &Process) -> Option<Vec<Directory>> {
    let [data, log] = match is_server(process).then_some(&process.image)? {
        image if image.contains("bitnami") && image.contains("scylla") => {
            ["/bitnami/scylladb/data"; 2]
        }
        image if image.contains("bitnami") => ["/bitnami/cassandra/data"; 2],
        image if image.contains("google-samples") => ["/cassandra_data"; 2],
        image if image.contains("scylla") => ["/var/lib/scylla/data", "/var/lib/scylla/commitlog"],
        _ => ["/var/lib/cassandra/data", "/var/lib/cassandra/commitlog"],
    };
    let given = |name: &str| process.option(&name.replace('_', "-")).or(process.configured(name));
    let of_log = given("commitlog_directory").or(process.variable("CASSANDRA_COMMITLOG_DIR"));
    Some(vec![Directory::new(given("data_file_directories"), data), Directory::new(of_log, log)])
}

fn seeds(process: &Process) -> Tree {
    process.option("seeds").or(process.any_variable(&["CASSANDRA_SEEDS", "SEEDS"]))
}

fn cluster_name(process: &Process) -> Tree {
    let given = process
        .any_variable(&["CASSANDRA_CLUSTER_NAME", "CLUSTER_NAME"])
        .or(process.option("cluster-name"));
    given.or(process.configured("cluster_name"))
}

/// What keeps these servers from being one cluster.
fn disagreement(servers: &[&Process]) -> Option<Unknown> {
    // A server that only has itself as a seed waits for the others to call it.
    let is_apart = |server: &&&Process| {
        let names = |one: &Process, other: &Process| {
            seeds(one).text().split(',').any(|seed| other.is_at(host(seed)))
        };
        let mut others = servers.iter().filter(|other| other.name != server.name);
        let is_own_seed = seeds(server).text().split(',').all(|seed| server.is_at(host(seed)));
        let is_unrelated = |other: &&Process| {
            seeds(other).exists() && !seeds(other).text().contains('$') && !names(other, server)
        };
        servers.len() > 1 && is_own_seed && others.all(is_unrelated)
    };
    let alone = servers.iter().find(is_apart).map(|server| {
        let assumed =
            format!("{} joins, since it is its only seed, and no other server's", server.name);
        seeds(server)
            .doubt(assumed, "give it the seeds of the others")
            .keyed(format!("own-seed {}", server.name))
    });
    agreement::same(
        "cluster name",
        "Test Cluster",
        servers.iter().map(|server| (*server, cluster_name(server))),
    )
    .or(alone)
}

/// Nodes with the files that have their settings, and the pods of an operator.
struct Found<'a> {
    name: String,
    place: Tree,
    nodes: Result<(Vec<Node>, Vec<Tree>), String>,
    processes: Vec<&'a Process>,
    pods: Vec<Pods>,
    /// The values of an operator's resources, among which are options of the JVM.
    options: Vec<Tree>,
}

fn clusters(repository: &Repository) -> Vec<Cluster> {
    let servers = repository.processes.iter().filter(|it| is_server(it));
    // A server belongs to the cluster of its seed, so that another name is a disagreement and not a second cluster.
    let groups = grouped(servers.clone(), |server| {
        let first = seeds(server)
            .text()
            .split(',')
            .map(|seed| host(seed).to_owned())
            .min()
            .unwrap_or_default();
        let seed = servers.clone().find(|other| other.scope == server.scope && other.is_at(&first));
        cluster_name(seed.unwrap_or(server)).text().to_owned()
    });
    let of_processes = |processes: Vec<_>| Found {
        name: String::new(),
        place: Process::clone(processes[0]).place,
        nodes: in_containers(&processes),
        processes,
        pods: Vec::new(),
        options: Vec::new(),
    };
    let found: Vec<Found<'_>> =
        groups.into_iter().map(of_processes).chain(k8ssandra::clusters(repository)).collect();
    let mut files = vec![Vec::new(); found.len()];
    let is_schema = |(path, text): &(&str, &str)| {
        extension(path) == "cql"
            || repository.is_listed
                && text.lines().any(cql::is_keyspace)
                && !text.contains("image:")
    };
    for (path, text) in repository.texts().filter(is_schema) {
        for (place, _) in nearest(path, found.iter().enumerate(), |(_, it)| &it.place.path) {
            repository.mark_path(path);
            files[place].push(Tree::of_file(path, text));
        }
    }
    let cluster = |(found, schema): (Found<'_>, Vec<Tree>)| {
        let mut deployment = found.nodes.and_then(|(nodes, settings)| {
            deployment(nodes, &[schema, settings].concat(), repository.is_listed)
        });
        if let Ok(deployment) = &mut deployment {
            doubt_scripted_logins(repository, &found.place, deployment);
            deployment.knowledge.unknowns.extend(disagreement(&found.processes));
            deployment.knowledge.unknowns.extend(found.processes.iter().find_map(|server| {
                let flag = server.option("unsafe-bypass-fsync");
                let is_set = flag.exists() && flag.truth("") != Ok(Some(false));
                is_set.then(|| {
                    properties::doubt(
                        &flag,
                        "unsafe-bypass-fsync",
                        "writes reach a disk".to_owned(),
                    )
                })
            }));
        }
        if found.processes.is_empty() {
            if let Ok(it) = &mut deployment {
                add_risks(it, &found.pods);
                it.knowledge.unknowns.extend(properties::in_texts(&READER, &found.options));
                let auth = found.place.at("spec.auth");
                if found.place.get("kind").is("K8ssandraCluster") && !auth.is("false") {
                    logins::add_of_operator(it, auth.or(found.place.clone()).origin());
                }
                it.knowledge.fixes.extend([
                    ("one-machine", "remove softPodAntiAffinity or allowMultipleNodesPerWorker"),
                    ("one-zone", "give each rack the nodeAffinityLabels of a zone"),
                ]);
                it.notes.push("Racks only count if each is tied to some machines.".to_owned());
            }
            return Cluster::new(&found.name, &found.place, deployment).managed_by("cass-operator");
        }
        if let Ok(it) = &mut deployment
            && found.processes[0].image.contains("scylla")
        {
            "scylla".clone_into(&mut it.system);
        }
        Cluster::of_processes(repository, &found.processes, deployment)
    };
    found.into_iter().zip(files).map(cluster).collect()
}

/// The default of `system_auth` says nothing about a cluster whose scripts alter that keyspace.
fn doubt_scripted_logins(repository: &Repository, cluster: &Tree, deployment: &mut Deployment) {
    let Some(assumed) =
        deployment.dependencies.iter().position(|it| it.origins.replicas == Origin::Assumed)
    else {
        return;
    };
    let alters = |line: &Tree| {
        line.text().contains(KEYSPACE)
            && line.text().to_ascii_lowercase().contains("alter keyspace")
    };
    let near = repository
        .texts()
        .filter(|(path, text)| path.starts_with(folder(&cluster.path)) && text.contains(KEYSPACE));
    let found =
        near.filter_map(|(path, text)| Tree::of_file(path, text).lines().find(alters)).last();
    if let Some(line) = found {
        repository.mark_path(&line.path);
        deployment.dependencies.remove(assumed);
        deployment.notes.retain(|note| !note.contains(KEYSPACE));
        deployment.knowledge.unknowns.push(
            line.doubt(
                format!("this script gives {KEYSPACE} enough replicas for logins"),
                "move its statements about keyspaces into a .cql file",
            )
            .keyed("logins-script"),
        );
    }
}

fn deployment(nodes: Vec<Node>, files: &[Tree], is_listed: bool) -> Result<Deployment, String> {
    // Empty lines keep the numbers of a text within another file.
    let texts: Vec<String> =
        files.iter().map(|file| "\n".repeat(file.line.saturating_sub(1)) + file.text()).collect();
    let files: Vec<File<'_>> =
        files.iter().zip(&texts).map(|(file, text)| File::new(&file.path, text)).collect();
    let mut deployment =
        files::on_nodes(&files, nodes).map_err(|error| crate::own_files::without_quote(&error))?;
    deployment.knowledge.source = Source::Configuration;
    deployment
        .knowledge
        .settled_by(&["replicas", "read_repair"], "add the file with CREATE KEYSPACE");
    if deployment.system.is_empty() {
        "cassandra".clone_into(&mut deployment.system);
    }
    for dataset in
        deployment.datasets.iter_mut().filter(|it| !it.origins.settings.contains_key("read_repair"))
    {
        dataset.set_origin("read_repair", Origin::VendorDefault);
    }
    let is_open = |unknown: &Unknown| !unknown.assumed.starts_with("no login needs");
    deployment.knowledge.unknowns.retain(is_open);
    deployment.knowledge.fixes.extend(clients::FIXES);
    // Most drivers default to LOCAL_ONE, so no pass may rest on the QUORUM that an answer assumes.
    let remedy =
        format!("look up their level; {}", statement(is_listed, ".", "consistency", "QUORUM"));
    let unknown = |option| {
        Unknown::new(format!("clients {option} at QUORUM"), &remedy, Otherwise::Setting(option))
    };
    deployment.knowledge.unknowns.extend(["read", "write"].map(unknown));
    Ok(deployment)
}

fn in_containers(servers: &[&Process]) -> Result<(Vec<Node>, Vec<Tree>), String> {
    let (mut nodes, mut settings) = (Vec::new(), Vec::new());
    for process in servers {
        let files = process.files_named(|name| {
            ["cassandra.yaml", "scylla.yaml", "cassandra-rackdc.properties"].contains(&name)
        })?;
        let in_file = |name: &str| {
            files
                .iter()
                .flat_map(|file| file.properties())
                .find(|(own, _)| own == name)
                .map_or_default(|it| it.1)
        };
        // Each of these images ignores the names of the others.
        let variable = |names: &[&str]| match process
            .image
            .trim_start_matches("docker.io/")
            .trim_start_matches("library/")
        {
            "cassandra" => process.variable(names[0]),
            _ if process.is_of_bitnami() => {
                process.variable(&names[0].replace("_DC", "_DATACENTER"))
            }
            _ => process.any_variable(names),
        };
        let snitch = process
            .option("endpoint-snitch")
            .or(variable(&["CASSANDRA_ENDPOINT_SNITCH", "SNITCH"]))
            .or(process.configured("endpoint_snitch"));
        // The default snitch ignores both. Google's sample image sets another one whenever they are given.
        let is_placed = snitch.text().contains("Gossiping")
            || process.image.contains("google-samples")
            || process.option("dc").exists();
        let place = |value: Tree, name: &str, default: &str| match value.text() {
            _ if !is_placed || !value.exists() => Ok((default.to_owned(), Origin::VendorDefault)),
            text if text.is_empty() || text.contains('$') => Err(value.unexpected(name, "a name")),
            text => Ok((text.to_owned(), value.origin())),
        };
        let centre = process
            .option("dc")
            .or(variable(&["CASSANDRA_DC", "CASSANDRA_DATACENTER", "DC"]))
            .or(in_file("dc"));
        let centre =
            place(centre, "the data centre", if is_placed { "dc1" } else { "datacenter1" })?;
        let rack = place(
            process.option("rack").or(variable(&["CASSANDRA_RACK", "RACK"])).or(in_file("rack")),
            "the rack",
            "rack1",
        )?;
        for mut node in process.nodes()? {
            ((node.region, node.origins.region), (node.rack, node.origins.rack)) =
                (centre.clone(), rack.clone());
            nodes.push(node);
        }
        settings.extend(
            files
                .into_iter()
                .filter(|file| extension(&file.path) != "properties" && file.text().contains(':'))
                .cloned(),
        );
        // Bitnami's image writes these variables into cassandra.yaml.
        for (name, value) in process.variables.iter().filter(|_| process.is_of_bitnami()) {
            let key = name.strip_prefix("CASSANDRA_CFG_YAML_").map(str::to_ascii_lowercase);
            let key = key.filter(|key| yaml::assumption(key, value.text()).is_some());
            settings.extend(key.map(|key| value.with_text(&format!("{key}: {}", value.text()))));
        }
        let authenticator =
            process.variable("CASSANDRA_AUTHENTICATOR").or(process.option("authenticator"));
        if process.is_of_bitnami() && !authenticator.exists()
            || authenticator.text().contains("Password")
        {
            settings.push(authenticator.with_text("authenticator: PasswordAuthenticator"));
        }
    }
    let has_seeds = |it: &Process| {
        let mut texts =
            it.scripts.iter().flat_map(Tree::each).chain(it.files.iter().map(|(_, file)| file));
        seeds(it).exists() || texts.any(|text| text.text().to_ascii_lowercase().contains("seeds"))
    };
    let is_seed = |it: &Process| {
        let names = |other: &Process| {
            seeds(other).text().split(',').any(|seed| {
                it.is_at(host(seed))
                    || seed.starts_with(|it: char| it == '$' || it.is_ascii_digit())
            })
        };
        it.instances.len() == 1
            && servers
                .iter()
                .any(|other| names(other) || has_seeds(other) && !seeds(other).exists())
    };
    if let Some(alone) = servers.iter().find(|it| nodes.len() > 1 && !has_seeds(it) && !is_seed(it))
    {
        return Err(alone.place.wrong(
            "this server names no seeds and is none, so it runs alone; expected CASSANDRA_SEEDS",
        ));
    }
    Ok((nodes, settings))
}
