//! Redis in a repository: servers and Sentinels in containers.

mod cluster;

use std::net::IpAddr;

use quorate_databases::cluster::{Deployment, Unknown};
use quorate_databases::topology::{Node, Origin, Role};

use crate::members::described;
use crate::paths::{extension, file_name};
use crate::process::{Process, grouped, words};
use crate::reader::Reader;
use crate::repository::{Repository, closest};
use crate::storage::Directory;
use crate::tree::Tree;
use crate::{Cluster, agreement};

pub(super) const READER: Reader = Reader {
    database: &quorate_databases::redis::DATABASE,
    words: &["redis", "valkey", "myself,", "performing cluster check"],
    directories,
    clusters: |repository| {
        in_containers(repository).into_iter().chain(cluster::all(repository)).collect()
    },
    logins: &[["REDIS_PASSWORD", "", "default"], ["VALKEY_PASSWORD", "", "default"]],
    ..Reader::BASE
};

/// A server or a Sentinel, with the words of its files and then of its command.
struct Redis<'a> {
    process: &'a Process,
    words: Vec<Tree>,
    /// Whether it is the server in a container that also runs a Sentinel.
    is_beside_sentinel: bool,
}

impl<'a> Redis<'a> {
    fn of(process: &'a Process) -> Self {
        // In a pod, another container may run the script that prepares its file.
        let prepares: Vec<Tree> = process
            .scripts
            .iter()
            .filter(|_| process.pods.is_some())
            .flat_map(words)
            .filter(|it| extension(it.text()) == "sh")
            .collect();
        let is_named = |path: &str| {
            process
                .words
                .iter()
                .chain(&prepares)
                .any(|word| word.text().rsplit('/').next() == path.rsplit('/').next())
        };
        let has_named =
            process.files.iter().any(|(path, _)| extension(path) == "conf" && is_named(path));
        let is_used = |path: &str| {
            is_named(path) || !has_named && (extension(path) == "conf" || extension(path) == "sh")
        };
        let files =
            process.files.iter().filter(|(path, _)| is_used(path)).map(|(_, file)| file.clone());
        let scripts = process
            .scripts
            .iter()
            .take(if process.pods.is_some() { usize::MAX } else { 2 })
            .cloned();
        let all = files.chain(scripts).chain([process.any_variable(&[
            "REDIS_EXTRA_FLAGS",
            "REDIS_ARGS",
            "VALKEY_EXTRA_FLAGS",
        ])]);
        Self {
            process,
            words: all.flat_map(|text| words(&text)).collect(),
            is_beside_sentinel: false,
        }
    }

    /// What a container runs: one of the two, or both if its command starts one in the background.
    fn all_of(process: &'a Process) -> Vec<Self> {
        let count = |names: &[&str]| {
            process.words.iter().filter(|word| names.iter().any(|name| word.is(name))).count()
        };
        let forks = process
            .scripts
            .iter()
            .flat_map(Tree::each)
            .any(|script| script.text().split_whitespace().any(|word| word == "&"));
        let has_both = forks
            && Self::of(process).is_sentinel()
            && count(&["redis-server", "valkey-server"]) > count(&["--sentinel"]);
        let server = has_both.then(|| Self { is_beside_sentinel: true, ..Self::of(process) });
        server.into_iter().chain([Self::of(process)]).collect()
    }

    /// The word that stands `distance` after the last one with this name.
    fn after(&self, name: &str, distance: usize) -> Tree {
        let is_it = |word: &Tree| {
            word.text()
                .trim_start_matches('-')
                .replace("slave", "replica")
                .eq_ignore_ascii_case(name)
        };
        let place = self.words.iter().rposition(is_it);
        place
            .and_then(|place| self.words.get(place + distance).cloned())
            .unwrap_or_else(|| self.process.variable(""))
    }

    /// A variable of Bitnami's images.
    fn variable(&self, name: &str) -> Tree {
        self.process.any_variable(&[&format!("REDIS_{name}"), &format!("VALKEY_{name}")])
    }

    fn is_sentinel(&self) -> bool {
        let process = self.process;
        if self.is_beside_sentinel {
            return false;
        }
        process.image.contains("sentinel")
            || process.runs(&["--sentinel", "redis-sentinel", "valkey-sentinel"])
            || process.name.contains("sentinel") && self.after("monitor", 2).exists()
    }

    /// The host of the primary that it follows or monitors.
    fn primary(&self) -> Tree {
        let of_bitnami = self.variable("MASTER_HOST").or(self.variable("PRIMARY_HOST"));
        let mode = self.variable("REPLICATION_MODE");
        match self.is_sentinel() {
            true => self.after("monitor", 2).or(of_bitnami),
            false if mode.is("slave") || mode.is("replica") => of_bitnami.or(mode),
            false => self.after("replicaof", 1),
        }
    }
}

fn is_redis(process: &Process) -> bool {
    let images = [
        "redis",
        "valkey",
        "redis-stack",
        "redis-stack-server",
        "redis-sentinel",
        "valkey-sentinel",
        "redis-cluster",
    ];
    let only_asks = |(path, file): &(String, Tree)| {
        let has = |words: &[&str]| words.iter().any(|word| file.text().contains(word));
        process.runs(&[file_name(path)])
            && has(&["redis-cli", "valkey-cli"])
            && !has(&["-server", "-sentinel ", "run.sh"])
    };
    let is_tool = process.runs(&["redis-cli", "valkey-cli", "redis-benchmark"])
        || process.files.iter().any(only_asks);
    process.runs(&["redis-server", "redis-sentinel", "valkey-server", "valkey-sentinel"])
        || process.has_image(&images) && !is_tool
}

fn directories(process: &Process) -> Option<Vec<Directory>> {
    let redis = is_redis(process).then(|| Redis::all_of(process).remove(0))?;
    let usual = if process.working_directory.is_empty() { "/data" } else { "." };
    let default = match (process.is_of_bitnami(), process.image.contains("valkey")) {
        (true, true) => "/bitnami/valkey/data",
        (true, false) => "/bitnami/redis/data",
        (false, _) => usual,
    };
    // A script may start the server with any of its files.
    let lines = process
        .files
        .iter()
        .filter(|(path, _)| !path.contains("sentinel"))
        .flat_map(|(_, file)| file.lines());
    let in_file = lines.filter_map(|it| Some(it.with_text(it.text().strip_prefix("dir ")?))).last();
    let given = process.option("dir").or(in_file.unwrap_or_else(|| redis.after("dir", 1)));
    let given = if given.is("./") { Tree::default() } else { given };
    Some(Vec::from_iter((!redis.is_sentinel()).then(|| Directory::new(given, default))))
}

/// The processes that reach each other. Those without a primary of their own join the nearest that have theirs, as with one
/// Compose file for each machine. Sentinels also join servers that have no others.
fn scopes(repository: &Repository) -> Vec<Vec<&Process>> {
    let all = grouped(repository.processes.iter().filter(|it| is_redis(it)), |_| String::new());
    let are_all = |scope: &[&Process], is_sentinel| {
        scope.iter().all(|it| Redis::of(it).is_sentinel() == is_sentinel)
    };
    let follows = |it: &&Process| it.pods.is_none() && Redis::of(it).primary().exists();
    let (parts, mut all): (Vec<_>, Vec<_>) =
        all.into_iter().partition(|scope| are_all(scope, true) || scope.iter().all(follows));
    for part in parts {
        let primary = Redis::of(part[0]).primary();
        let knows_primary =
            |it: &&Process| it.is_at(primary.text()) || Redis::of(it).primary().is(primary.text());
        let fits = |scope: &[&Process]| {
            are_all(&part, true) && are_all(scope, false)
                || part.iter().all(follows)
                    && scope.iter().any(knows_primary)
                    // Services of the same name are alternatives to each other.
                    && scope.iter().all(|it| it.pods.is_none() && part.iter().all(|own| own.name != it.name))
        };
        let others = all.iter().enumerate().filter(|(_, scope)| fits(scope));
        match closest(&part[0].place, others, |(_, scope)| &scope[0].place)[..] {
            [(place, _)] => all[place].extend(part),
            _ => all.push(part),
        }
    }
    all
}

fn in_containers(repository: &Repository) -> Vec<Cluster> {
    let mut clusters = Vec::new();
    for scope in scopes(repository) {
        let all: Vec<Redis<'_>> = scope.into_iter().flat_map(Redis::all_of).collect();
        let is_sharded = |it: &&Redis<'_>| {
            it.after("cluster-enabled", 1).is("yes") || it.process.has_image(&["redis-cluster"])
        };
        let sharded: Vec<&Process> = all.iter().filter(is_sharded).map(|it| it.process).collect();
        if let Some(first) = sharded.first() {
            let why = first.place.wrong("no manifest says which nodes of a Redis Cluster are primaries; expected the output of `CLUSTER NODES`");
            clusters.push(Cluster::of_processes(repository, &sharded, Err(why)));
        }
        let all: Vec<&Redis<'_>> = all.iter().filter(|it| !is_sharded(it)).collect();
        // The pods of a StatefulSet run one script, in which all but the first follow that.
        let leads = |it: &Redis<'_>| {
            !it.is_sentinel()
                && (!it.primary().exists()
                    || (it.process.instances.len() > 1
                        || all.len() == 1
                            && it.process.pods.is_some()
                            && it.primary().text().contains('$'))
                        && all.iter().all(|other| other.is_sentinel() || other.primary().exists()))
        };
        let primaries: Vec<&Redis<'_>> = all.iter().copied().filter(|it| leads(it)).collect();
        let primary_of = |it: &Redis<'_>| {
            primaries
                .iter()
                .position(|primary| primary.process.is_at(it.primary().text()))
                .or((primaries.len() == 1).then_some(0))
        };
        let strays = all.iter().filter(|it| !leads(it) && primary_of(it).is_none());
        let mut strays: Vec<&Process> = strays.map(|it| it.process).collect();
        let first_stray = strays.first().copied();
        for (place, primary) in primaries.iter().enumerate() {
            let others =
                all.iter().copied().filter(|it| !leads(it) && primary_of(it) == Some(place));
            let members: Vec<&Redis<'_>> = [*primary].into_iter().chain(others).collect();
            let processes: Vec<&Process> = members.iter().map(|it| it.process).collect();
            // The stray members may be what this primary lacks, so it is not judged without them.
            if first_stray.is_some() {
                strays.extend(processes);
                continue;
            }
            let is_unread = |it: &&Process| {
                it.scope == primary.process.scope
                    && format!("{} {}", it.name, it.image).contains("sentinel")
                    && !["exporter", "app", "client", "proxy", "watcher"]
                        .iter()
                        .any(|tool| it.name.contains(tool) || it.image.contains(tool))
                    && all.iter().all(|own| own.process.name != it.name)
            };
            let why = "it is unknown what this Sentinel monitors, since its image is unknown; expected redis-sentinel in its command, and its file in a mount";
            let deployment = repository
                .processes
                .iter()
                .find(is_unread)
                .map_or_else(|| deployment(&members), |it| Err(it.place.wrong(why)));
            clusters.push(Cluster::of_processes(repository, &processes, deployment));
        }
        if let Some(stray) = first_stray {
            let why = stray.place.wrong(format!(
                "it is unknown which server {} follows or monitors; expected the name of a service in its command or its file, and not in a script",
                stray.name
            ));
            clusters.push(Cluster {
                name: stray.name.clone(),
                ..Cluster::of_processes(repository, &strays, Err(why))
            });
        }
    }
    clusters
}

/// The nodes of these members, of which the first is the primary.
fn nodes(members: &[&Redis<'_>]) -> Result<Vec<Node>, String> {
    let (first, mut nodes) = (members[0], Vec::<Node>::new());
    if first.process.instances.len() > 1
        && !first.primary().exists()
        && !first.variable("REPLICATION_MODE").exists()
    {
        return Err(first.process.place.wrong(
            "nothing makes these servers follow a primary, so each runs alone; expected replicaof",
        ));
    }
    for member in members {
        member
            .process
            .files_named(|name| extension(name) == "conf" || name == crate::paths::UNNAMED)?;
        let is_passive = member.after("replica-priority", 1).is("0");
        let role = if member.is_sentinel() {
            Role::Sentinel
        } else if is_passive {
            Role::Passive
        } else {
            Role::Voter
        };
        for node in member.process.nodes()? {
            // A Sentinel may be in the pod of a server.
            match nodes.iter_mut().find(|other| other.name == node.name) {
                Some(other) => other.roles.push(role),
                None => nodes.push(Node {
                    roles: vec![if nodes.is_empty() { Role::Primary } else { role }],
                    ..node
                }),
            }
        }
    }
    Ok(nodes)
}

/// What keeps the replicas and the Sentinels from serving the first of these servers.
fn disagreement(servers: &[&Redis<'_>], sentinels: &[&Redis<'_>]) -> Option<Unknown> {
    let (primary, replicas) = (servers[0].process, &servers[1..]);
    let target = |member: &Redis<'_>| {
        let host = member.primary();
        if primary.is_at(host.text()) { host.with_text(&primary.name) } else { host }
    };
    // An address or a variable may lead to the primary. In Compose, the plain name of another service does not.
    let is_astray = |member: &&&Redis<'_>| {
        let host = member.primary();
        let is_plain = !host.text().contains(['.', '$', ':'])
            && !["", "localhost", "slave", "replica"].contains(&host.text());
        let is_replica = replicas.iter().any(|replica| replica.process.is_at(host.text()));
        primary.pods.is_none()
            && member.process.scope == primary.scope
            && !primary.is_at(host.text())
            && (is_replica || is_plain && !member.process.is_built)
    };
    let astray = replicas.iter().chain(sentinels).find(is_astray).map(|member| {
        let name = &member.process.name;
        let assumed =
            format!("{name} follows or monitors the primary, since it names another server");
        member
            .primary()
            .doubt(assumed, format!("name {} there", primary.name))
            .keyed(format!("astray {name}"))
    });
    let of = |value: &dyn Fn(&Redis<'_>) -> Tree| {
        sentinels.iter().map(|one| (one.process, value(one))).collect::<Vec<_>>()
    };
    let name = |one: &Redis<'_>| {
        one.after("monitor", 1).or(one.variable("MASTER_SET")).or(one.variable("PRIMARY_SET"))
    };
    let port = |one: &Redis<'_>| one.after("monitor", 3).or(one.variable("MASTER_PORT_NUMBER"));
    astray
        .or_else(|| agreement::same("monitored server", "", of(&target)))
        .or_else(|| agreement::same("monitored port", "6379", of(&port)))
        .or_else(|| agreement::same("name of the master", "mymaster", of(&name)))
        .or_else(|| agreement::distinct("myid", of(&|one| one.after("myid", 1))))
}

/// What may keep Sentinels from doing their work, although they agree.
fn sentinel_doubts(primary: &Process, sentinels: &[&Redis<'_>]) -> Vec<Unknown> {
    let refuses_name = |one: &&&Redis<'_>| {
        let (Process { version, .. }, host) = (one.process, one.after("monitor", 2));
        let is_name = primary.is_at(host.text()) && host.text().parse::<IpAddr>().is_err();
        is_name
            && one.process.has_image(&["redis", "valkey"])
            && !one.process.is_of_bitnami()
            && !matches!(version[..], [0..6, ..] | [6, 0, ..])
            && !one.after("resolve-hostnames", 1).is("yes")
            && !one.words.iter().any(|word| word.is("sed"))
    };
    let refused = sentinels.iter().find(refuses_name).map(|one| {
        let assumed = "the Sentinels start, since from version 6.2 they refuse the name of a host";
        one.primary()
            .doubt(assumed, "add `sentinel resolve-hostnames yes`")
            .keyed("resolve-hostnames")
    });
    let is_alone = matches!(sentinels, [only] if only.process.instances.len() == 1);
    let alone = is_alone.then(|| {
        Unknown::opaque(
            "no client has to ask the only Sentinel while that is down",
            "run 3 Sentinels",
        )
        .stated()
    });
    refused.into_iter().chain(alone).collect()
}

/// The cluster of a primary, which is the first member.
fn deployment(members: &[&Redis<'_>]) -> Result<Deployment, String> {
    let mut deployment = described("redis", nodes(members)?);
    let (sentinels, servers): (Vec<&Redis<'_>>, Vec<_>) =
        members.iter().partition(|it| it.is_sentinel());
    deployment.knowledge.unknowns.extend(disagreement(&servers, &sentinels));
    deployment.knowledge.unknowns.extend(sentinel_doubts(servers[0].process, &sentinels));
    let dataset = &mut deployment.datasets[0];
    let mut weakest = |name: &str,
                       values: &[&'static str],
                       value: &dyn Fn(&Redis<'_>) -> (Tree, &'static str)| {
        let of_server = |it: &&Redis<'_>| {
            let (own, default) = value(it);
            Ok((own.choice(name, values)?.unwrap_or(default), own.origin_or_default()))
        };
        let all = servers.iter().map(of_server).collect::<Result<Vec<_>, String>>()?;
        let (value, origin) = all
            .into_iter()
            .min_by_key(|(value, _)| values.iter().position(|it| it == value))
            .unwrap_or_default();
        dataset.set(name, value, origin);
        Ok::<(), String>(())
    };
    weakest("appendonly", &["no", "yes"], &|it| {
        // With such a file, Bitnami's image ignores its variables.
        if it.process.files.iter().any(|(path, _)| path.ends_with("/redis.conf")) {
            return (it.after("appendonly", 1), "no");
        }
        (
            it.after("appendonly", 1).or(it.variable("AOF_ENABLED")),
            if it.process.is_of_bitnami() { "yes" } else { "no" },
        )
    })?;
    weakest("appendfsync", &["no", "everysec", "always"], &|it| {
        (it.after("appendfsync", 1), "everysec")
    })?;
    let least = servers
        .iter()
        .map(|it| it.after("min-replicas-to-write", 1))
        .find(Tree::exists)
        .unwrap_or_default();
    if let Some(count) = least.count("min-replicas-to-write")? {
        dataset.set("min-replicas-to-write", count, least.origin());
    }
    let mut quorums = Vec::new();
    for sentinel in &sentinels {
        let quorum = sentinel.after("monitor", 4).or(sentinel.variable("SENTINEL_QUORUM"));
        let quorum = if quorum.text().contains('$') {
            sentinel.process.variable(quorum.text().trim_matches(['$', '{', '}'])).or(quorum)
        } else {
            quorum
        };
        let missing = || {
            sentinel
                .process
                .place
                .wrong("the settings of this Sentinel are not here; expected `sentinel monitor`")
        };
        let count = quorum
            .count("the quorum of the Sentinels")?
            .or(sentinel.process.is_of_bitnami().then_some(2))
            .ok_or_else(missing)?;
        quorums.push((count, quorum.origin()));
    }
    match quorums.into_iter().max_by_key(|(count, _)| *count) {
        Some((count, origin)) => {
            dataset.set("quorum", count, origin.clone());
            dataset.set_origin("no-failover", origin);
        }
        None => {
            dataset.set("no-failover", "on", members[0].process.place.origin());
            dataset.set_origin("quorum", Origin::VendorDefault);
        }
    }
    Ok(deployment)
}
