//! ZooKeeper in the official image, and in those of Bitnami and Confluent.

use std::net::IpAddr;

use quorate_databases::cluster::{Unknown, is_loopback};
use quorate_databases::topology::{Node, Role};

use crate::members::{Store, absent, described};
use crate::paths::folder;
use crate::process::{Process, grouped, host};
use crate::reader::Reader;
use crate::repository::{Repository, closest};
use crate::storage::Directory;
use crate::tree::Tree;
use crate::{Cluster, agreement, properties};

pub(super) const READER: Reader = Reader {
    database: &quorate_databases::zookeeper::DATABASE,
    words: &["zookeeper", "zoo_servers", ":2888"],
    directories,
    clusters,
    of_property: |word, name, value| {
        // The first of these is evaluated.
        const HARMLESS: &str = "forceSync 4lw. admin. log root.logger console. audit. jmx. ssl. sasl authProvider kerberos. requireClientAuthScheme \
            allowSaslFailedClients DigestAuthenticationProvider superUser skipACL serverCnxnFactory client maxClientCnxns maxCnxns \
            extendedTypesEnabled electionPortBindRetry metricsProvider datadir.autocreate snapCount preAllocSize tcpKeepAlive nio. netty.";
        // This one lets a server without a quorum answer reads.
        let prefix = if name == "readonlymode.enabled" { "" } else { "zookeeper." };
        properties::unless_harmless(word, name, prefix, HARMLESS)
            .filter(|_| !prefix.is_empty() || value != "false")
    },
    ..Reader::BASE
};

pub(super) const STARTS: [&str; 4] =
    ["zkServer.sh", "start-zookeeper", "zookeeper-server-start.sh", "zookeeper-server-start"];
const IDS: [&str; 3] = ["ZOO_MY_ID", "ZOO_SERVER_ID", "ZOOKEEPER_SERVER_ID"];
const LISTS: [&str; 2] = ["ZOO_SERVERS", "ZOOKEEPER_SERVERS"];

fn is_server(process: &Process) -> bool {
    let is_image =
        process.has_image(&["zookeeper", "cp-zookeeper", "kubernetes-zookeeper", "k8szk"])
            && !process.runs(&["zkCli.sh", "zookeeper-shell"]);
    is_image || process.runs(&STARTS) || process.any_variable(&IDS).exists()
}

fn directories(process: &Process) -> Option<Vec<Directory>> {
    let given = |option: &str, variable: &str| {
        let names = ["ZOO", "ZK"].map(|prefix| format!("{prefix}_{variable}"));
        process.option(option).or(process.any_variable(&[&names[0], &names[1]]))
    };
    let (data, log) = (given("data_dir", "DATA_DIR"), given("data_log_dir", "DATA_LOG_DIR"));
    let in_file = is_server(process).then(|| process.configured("dataDir"))?;
    Some(if in_file.text().starts_with('/') {
        Directory::new(in_file, "").with_log(process.configured("dataLogDir"))
    } else if process.is_of_bitnami() {
        Directory::new(data, "/bitnami/zookeeper/data").with_log(log)
    } else if process.has_image(&["zookeeper"]) {
        vec![Directory::new(data, "/data"), Directory::new(log, "/datalog")]
    } else if process.has_image(&["cp-zookeeper"]) {
        ["/var/lib/zookeeper/data", "/var/lib/zookeeper/log"]
            .map(|fixed| Directory::new(Tree::default(), fixed))
            .into()
    } else if process.has_image(&["kubernetes-zookeeper", "k8szk"]) {
        vec![
            Directory::new(data, "/var/lib/zookeeper/data"),
            Directory::new(log, "/var/lib/zookeeper/log"),
        ]
    } else {
        Directory::new(data, "").with_log(log)
    })
}

fn own_files(process: &Process) -> Result<Vec<&Tree>, String> {
    process.files_named(|name| {
        name.starts_with("zoo") && (name.contains(".cfg") || name.ends_with(".properties"))
    })
}

fn refuse_weights(process: &Process) -> Result<(), String> {
    let files = own_files(process)?;
    let is_weighted =
        |(name, _): &(String, Tree)| name.starts_with("group.") || name.starts_with("weight.");
    let weights =
        files.iter().flat_map(|file| file.properties()).find(is_weighted).map(|(_, value)| value);
    if let Some(place) = weights
        .or(Some(process.any_variable(&["ZOOKEEPER_GROUPS", "ZOOKEEPER_WEIGHTS"]))
            .filter(Tree::exists))
    {
        return Err(
            place.wrong("groups and weights are not read in containers; check them with `quorate explain --from zoo.cfg`, and accept this finding"));
    }
    Ok(())
}

/// The entries of its list of servers, such as `zoo1:2888:3888:observer`.
fn listed(process: &Process) -> Result<Vec<Tree>, String> {
    let in_files = own_files(process)?
        .into_iter()
        .flat_map(Tree::properties)
        .filter(|(name, _)| name.starts_with("server."));
    let mut all: Vec<Tree> = in_files.map(|(_, value)| value).collect();
    let list = process.any_variable(&LISTS);
    // The official image only writes the list of its variable into a file that does not exist yet.
    let ignores_list = process.has_usual_command()
        && !process.is_of_bitnami()
        && process.files.iter().any(|(path, _)| path == "/conf/zoo.cfg");
    if all.is_empty() && ignores_list && list.exists() {
        return Err(list.wrong("the image ignores this list, since /conf/zoo.cfg is mounted, so each server runs alone; expected the servers in that file"));
    }
    if all.is_empty() {
        let entries =
            list.text().split([' ', '\n', ',', ';']).filter(|entry| entry.matches(':').count() > 1);
        all.extend(entries.map(|entry| list.with_text(entry.rsplit('=').next().unwrap_or(entry))));
    }
    if all.is_empty() && (list.is_unknown() || list.text().contains('$')) && process.pods.is_none()
    {
        return Err(list.unexpected("the list of servers", "their addresses"));
    }
    Ok(all)
}

/// Servers belong together if one lists the other.
fn ensembles(repository: &Repository) -> Vec<Vec<&Process>> {
    let mut all = Vec::<Vec<&Process>>::new();
    for process in
        grouped(repository.processes.iter().filter(|it| is_server(it)), |_| String::new())
            .into_iter()
            .flatten()
    {
        let names = |one: &Process, other: &Process| {
            let [own, others] = [one, other].map(|it| listed(it).unwrap_or_default());
            // On one host, only their ports tell ensembles apart.
            let is_apart =
                other.shares_host && !own.iter().map(Tree::text).eq(others.iter().map(Tree::text));
            !is_apart && own.iter().any(|entry| other.is_at(host(entry.text())))
        };
        let is_peer = |other: &&Process| {
            other.scope == process.scope && (names(process, other) || names(other, process))
        };
        match all.iter_mut().find(|ensemble| ensemble.iter().any(is_peer)) {
            Some(ensemble) => ensemble.push(process),
            None => all.push(vec![process]),
        }
    }
    // Servers with one list also belong together if it names them in another way, or if each has a file of its own.
    let list = |servers: &[&Process]| {
        listed(servers[0])
            .unwrap_or_default()
            .iter()
            .map(|it| it.text().to_owned())
            .collect::<Vec<_>>()
    };
    let size = |servers: &[&Process]| servers.iter().map(|it| it.instances.len()).sum::<usize>();
    let mut joined = Vec::<Vec<&Process>>::new();
    for part in all {
        let own = list(&part);
        let is_other = |it: &Process| it.scope == part[0].scope || it.name != part[0].name;
        match joined.iter_mut().find(|it| {
            size(it) + size(&part) <= own.len()
                && list(it) == own
                && it.iter().all(|it| is_other(it))
        }) {
            Some(ensemble) => ensemble.extend(part),
            None => joined.push(part),
        }
    }
    joined
}

fn nodes(servers: &[&Process]) -> Result<Vec<Node>, String> {
    let lists = servers.iter().map(|it| listed(it)).collect::<Result<Vec<_>, _>>()?;
    let (list, first) =
        (lists.iter().max_by_key(|list| list.len()).cloned().unwrap_or_default(), servers[0]);
    let mut nodes = Vec::new();
    for process in servers {
        refuse_weights(process)?;
        let mut own = process.nodes()?;
        let is_observer = |entry: &Tree| entry.text().contains(":observer");
        for node in &mut own {
            let is_it = |name: &str| {
                if process.pods.is_some() {
                    name.split('.').next() == Some(&node.name)
                } else {
                    process.is_at(name)
                }
            };
            if lists.iter().flatten().any(|entry| is_observer(entry) && is_it(host(entry.text()))) {
                node.roles = vec![Role::Learner];
            }
        }
        nodes.extend(own);
    }
    let size = first.option("servers").or(first.any_variable(&[
        "ZK_REPLICAS",
        "ZK_SERVERS",
        "ZOO_REPLICAS",
    ]));
    let has_script = !first.has_usual_command()
        || first.files.iter().any(|(_, file)| file.is_unknown() || file.text().contains("server."));
    let size = match (list.len(), size.count("the number of servers")?) {
        (0, Some(0)) => return Err(size.wrong("this gives the ensemble no servers; set it to the number of replicas")),
        (0, Some(size)) => size,
        (0, None) if nodes.len() == 1 || has_script => nodes.len(),
        (0, None) => return Err(first.place.wrong("these servers list no ensemble, so each runs alone; expected ZOO_SERVERS, or a zoo.cfg")),
        (size, _) => size,
    };
    // A server that the others do not list has no vote.
    nodes.iter_mut().skip(size).for_each(|node| node.roles = vec![Role::Learner]);
    let place = list.first().unwrap_or(&first.count);
    nodes
        .extend((nodes.len()..size).map(|number| absent(&format!("server {}", number + 1), place)));
    Ok(nodes)
}

/// What keeps these servers from being one ensemble.
pub(super) fn disagreement(servers: &[&Process]) -> Option<Unknown> {
    let id = |server: &Process| {
        let file = server
            .files
            .iter()
            .find(|(path, _)| path.ends_with("/myid"))
            .map(|(_, file)| file.clone());
        agreement::plain(&file.unwrap_or_else(|| server.any_variable(&IDS)))
    };
    // Each server may name itself by the address on which it listens, and the others by any of their names.
    let member = |server: &Process, name: &str| {
        let is_itself = name == "0.0.0.0" || is_loopback(name) && !server.shares_host;
        let named = servers
            .iter()
            .find(|other| other.instances.len() == 1 && !other.shares_host && other.is_at(name));
        if is_itself {
            server.name.clone()
        } else {
            named.map_or_else(|| name.to_owned(), |other| other.name.clone())
        }
    };
    let peers = |server: &Process| {
        let list = listed(server).unwrap_or_default();
        let names: Vec<String> =
            list.iter().map(|entry| member(server, host(entry.text()))).collect();
        // Without a name for itself, only the size of its list can be compared.
        let is_named = names.iter().all(|name| servers.iter().any(|other| other.name == *name));
        let text = if is_named || !names.contains(&server.name) {
            names.join(",")
        } else {
            names.len().to_string()
        };
        list.first()
            .map_or_else(|| server.variable(""), |first| agreement::plain(&first.with_text(&text)))
    };
    let misnumbered = |server: &&Process| {
        let texts = own_files(server)
            .unwrap_or_default()
            .into_iter()
            .cloned()
            .chain([server.any_variable(&LISTS)]);
        let text: String = texts
            .flat_map(|text| text.lines().collect::<Vec<_>>())
            .map(|line| line.text().replace(" = ", "=") + " ")
            .collect();
        let entries = text
            .split_whitespace()
            .filter_map(|entry| entry.strip_prefix("server.")?.split_once('='));
        let names: Vec<(&str, String)> =
            entries.map(|(id, address)| (id, member(server, host(address)))).collect();
        let entries: Vec<(&str, &str)> = names.iter().map(|(id, name)| (*id, &**name)).collect();
        agreement::listed(server, ("id", &id(server)), &entries)
    };
    agreement::distinct("id", servers.iter().map(|server| (*server, id(server))))
        .or_else(|| {
            agreement::same(
                "list of servers",
                "",
                servers.iter().map(|server| (*server, peers(server))),
            )
        })
        .or_else(|| servers.iter().find_map(misnumbered))
}

/// The ensemble to which a client connects with these addresses: its processes, and its nodes.
pub(super) fn ensemble_at<'a>(
    repository: &'a Repository,
    client: &Process,
    addresses: &str,
) -> Option<Store<'a>> {
    let mut all = ensembles(repository);
    // Compose files in one folder share a network, unless they name others.
    let has_own = all.iter().any(|it| it[0].scope == client.scope);
    let is_beside = |it: &Process| {
        !has_own && it.pods.is_none() && folder(&it.place.path) == folder(&client.place.path)
    };
    let is_only_beside = all.iter().filter(|it| is_beside(it[0])).count() == 1;
    all.retain(|it| {
        if client.pods.is_some() {
            it[0].pods.is_some()
        } else {
            it[0].scope == client.scope || is_only_beside && is_beside(it[0])
        }
    });
    let is_named = |ensemble: &Vec<&Process>| {
        let has_port = |it: &Process, address: &str| {
            !it.shares_host
                || address
                    .contains(it.any_variable(&["ZOOKEEPER_CLIENT_PORT", "ZOO_PORT_NUMBER"]).text())
        };
        addresses.split(',').any(|address| {
            ensemble.iter().any(|it| it.is_at(host(address)) && has_port(it, address))
        })
    };
    // An address that is a variable or that of the engine's host leads to the only one there is.
    let is_sole = all.len() == 1 && all[0][0].scope == client.scope;
    let servers =
        closest(&client.place, all.into_iter().filter(|it| is_sole || is_named(it)), |it| {
            &it[0].place
        })
        .pop()?;
    for process in &servers {
        repository.claim(process);
    }
    let nodes = nodes(&servers);
    Some((servers, nodes))
}

/// A client only connects to the servers in its list, so that must lead to more than one.
pub(super) fn sole_contact(servers: &[&Process], addresses: &Tree) -> Option<Unknown> {
    let listens_at = |server: &Process, port: &str| {
        let own = server
            .any_variable(&["ZOOKEEPER_CLIENT_PORT", "ZOO_PORT_NUMBER", "ZOO_PORT"])
            .or(server.configured("clientPort"));
        own.is(port)
            || own.text().contains('$')
            || !own.exists() && port == "2181"
            || server.variables.iter().chain(&server.files).any(|(_, it)| {
                [';', ':', '='].iter().any(|sign| it.text().contains(&format!("{sign}{port}")))
            })
    };
    let reached = |address: &str| {
        let port = address.split_once(':').map_or("2181", |(_, port)| port.trim());
        let named: Vec<_> =
            servers.iter().filter(|it| it.pods.is_none() && it.is_at(host(address))).collect();
        // Any other name may lead to several.
        if named.is_empty() {
            servers.len()
        } else {
            named.iter().filter(|it| listens_at(it, port)).count()
        }
    };
    let count: usize = addresses.text().split('/').next()?.split(',').map(reached).sum();
    (servers.len() > 1 && count < 2).then(|| {
        addresses.doubt(
        "it survives the loss of a ZooKeeper server, since this list leads to one server at most",
        "list all servers, each with the port inside its container",
    ).keyed("zookeeper-list")
    })
}

/// Since 3.5, the official image only opens a port for clients if the list of servers has one.
pub(super) fn missing_client_port(servers: &[&Process]) -> Option<Unknown> {
    let lacks_port = |it: &&&Process| {
        let list = it.variable("ZOO_SERVERS");
        it.image.trim_start_matches("docker.io/").trim_start_matches("library/") == "zookeeper"
            && !it.is_built
            && !matches!(it.version[..], [3, 0..5, ..])
            && !list.text().is_empty()
            && !list.text().contains([';', '$'])
            && !it.variables.iter().chain(&it.files).any(|it| it.1.text().contains("lientPort"))
    };
    Some(servers.iter().find(lacks_port)?.variable("ZOO_SERVERS").doubt(
        "clients can connect, since from version 3.5 this image needs their port in ZOO_SERVERS",
        "end each server with ;2181",
    ).keyed("client-port"))
}

/// Containers count as machines of their own, but not if their list gives them all the address of one real machine.
fn shared_address(servers: &[&Process]) -> Option<Unknown> {
    let list = listed(servers[0]).ok().filter(|list| list.len() > 1)?;
    let first = host(list[0].text());
    let is_real = first.parse::<IpAddr>().is_ok_and(|ip| !ip.is_loopback() && !ip.is_unspecified());
    let assumed =
        format!("the servers run on machines of their own, though all are listed at {first}");
    (is_real && list.iter().all(|entry| host(entry.text()) == first)).then(|| {
        Unknown::opaque(assumed, "give each server another machine")
            .keyed(format!("same-host {first}"))
    })
}

fn clusters(repository: &Repository) -> Vec<Cluster> {
    let cluster = |servers: Vec<&Process>| {
        let deployment = nodes(&servers).map(|nodes| {
            let mut deployment = described("zookeeper", nodes);
            deployment.knowledge.unknowns.extend(shared_address(&servers));
            deployment.knowledge.unknowns.extend(disagreement(&servers));
            deployment.knowledge.unknowns.extend(missing_client_port(&servers));
            let texts = servers.iter().flat_map(|it| {
                it.variables.iter().chain(&it.files).map(|(_, value)| value).chain(&it.scripts)
            });
            let is_unsynced = |line: &Tree| {
                let words: String = crate::process::words(line).iter().map(Tree::text).collect();
                ["forceSync=no", "forceSync:no", "forceSyncno"]
                    .iter()
                    .any(|form| words.contains(form))
            };
            let unsynced = texts.flat_map(Tree::each).flat_map(Tree::lines).find(is_unsynced);
            if let Some(place) = unsynced.or(servers
                .iter()
                .map(|server| server.variable("ZOOKEEPER_FORCE_SYNC"))
                .find(|it| it.is("no")))
            {
                deployment.datasets[0].set("forceSync", "no", place.origin());
            }
            deployment
        });
        Cluster::of_processes(repository, &servers, deployment)
    };
    ensembles(repository)
        .into_iter()
        .filter(|servers| !repository.is_claimed(servers[0]))
        .map(cluster)
        .collect()
}
