//! MongoDB in a repository: containers, the script that initiates their set, and connection strings.

use std::collections::BTreeMap;

use quorate_databases::cluster::{Deployment, Unknown};
use quorate_databases::files::is_unrecognised;
use quorate_databases::topology::{Node, Origin, Role};

use crate::clients::applications::Application;
use crate::clients::{Claim, without_comments};
use crate::members::described;
use crate::paths::{extension, nearest};
use crate::process::{Process, grouped, host};
use crate::reader::Reader;
use crate::repository::Repository;
use crate::storage::Directory;
use crate::tree::Tree;
use crate::{Cluster, agreement};

pub(super) const READER: Reader = Reader {
    database: &quorate_databases::mongodb::DATABASE,
    words: &["mongo", "rs.initiate", "defaultwriteconcern"],
    directories,
    clusters,
    is_of_client: |_, value| {
        value.text().starts_with("mongodb://") || value.text().starts_with("mongodb+srv://")
    },
    add_clients,
    logins: &[
        ["MONGO_INITDB_ROOT_PASSWORD", "MONGO_INITDB_ROOT_USERNAME", "root"],
        ["MONGODB_ROOT_PASSWORD", "MONGODB_ROOT_USER", "root"],
    ],
    ..Reader::BASE
};

/// The options of a connection string that matter, each with the setting and with its values from the weakest on.
const OPTIONS: [(&str, &str, &[&str]); 4] = [
    ("w", "w", &["0", "1", "2", "3", "4", "5", "6", "7", "majority"]),
    ("journal", "j", &["false", "true"]),
    (
        "readConcernLevel",
        "readConcern",
        &["available", "local", "majority", "snapshot", "linearizable"],
    ),
    (
        "readPreference",
        "readPreference",
        &["secondary", "nearest", "secondaryPreferred", "primaryPreferred", "primary"],
    ),
];

/// The dataset of config servers. Only the cluster itself writes there, whatever its clients ask for.
const METADATA: &str = "config";
const CONFIG_SHARD: &str = "transitionFromDedicatedConfigServer";

/// Whether this is a set of config servers, which no client writes to.
pub(crate) fn is_metadata(deployment: &Deployment) -> bool {
    deployment.system == "mongodb" && deployment.datasets[0].name == METADATA
}

/// The weakest value of any client counts, and the strictest `w` decides what stops. A client without an option has the default.
fn add_clients(
    deployment: &mut Deployment,
    applications: &[Application],
) -> Result<Vec<Claim>, String> {
    let urls = applications.iter().flat_map(|it| &it.settings).map(|(_, url)| url);
    let urls: Vec<&Tree> = urls.filter(|url| url.text().starts_with("mongodb")).collect();
    let majority = deployment.topology.such(Node::votes).len() / 2 + 1;
    for (option, setting, values) in OPTIONS {
        // A majority is a little more than its number, since it also waits for the journal.
        let rank = |value: &str| match values.iter().position(|it| *it == value).unwrap_or_default()
        {
            _ if option == "w" && value == "majority" => 2 * majority + 1,
            place => 2 * place,
        };
        let mut all = Vec::new();
        for url in &urls {
            let options =
                url.text().rsplit_once('?').map_or("", |(_, options)| options).split(['&', ';']);
            let value = options
                .filter_map(|it| it.split_once('='))
                .rfind(|(name, _)| name.eq_ignore_ascii_case(option));
            let value = value
                .map(|(_, value)| url.with_text(value).choice(option, values))
                .transpose()?
                .flatten();
            all.extend(value.map(|value| (rank(value), value, url)));
        }
        let default = match option {
            "w" if deployment.topology.has(Role::Arbiter) => "1",
            "w" => "majority",
            "readConcernLevel" => "local",
            "journal" => "false",
            _ => "primary",
        };
        let dataset = &mut deployment.datasets[0];
        let is_weakest = |it: &&(usize, &str, _)| {
            all.len() == urls.len() || it.0 <= rank(default) && it.1 != "majority"
        };
        let weakest = all.iter().min_by_key(|it| it.0).filter(is_weakest);
        if let Some((_, value, url)) = weakest {
            dataset.settings.retain(|(name, _)| name != setting);
            dataset.set(setting, value, url.origin());
        }
        let least = weakest.map_or(rank(default), |it| it.0);
        let most = all.iter().max_by_key(|it| it.0).filter(|it| option == "w" && it.0 > least);
        dataset.strictest.extend(most.map(|(_, most, _)| (setting.to_owned(), (*most).to_owned())));
    }
    Ok(Vec::new())
}

fn is_server(process: &Process) -> bool {
    let is_image = process.has_image(&[
        "mongo",
        "mongodb",
        "mongodb-community-server",
        "mongodb-enterprise-server",
        "percona-server-mongodb",
        "mongodb-sharded",
    ]);
    let is_router = process.variable("MONGODB_SHARDING_MODE").is("mongos");
    !is_router
        && (process.runs(&["mongod"])
            || is_image && (process.has_usual_command() || set_of(process).exists()))
}

fn is_config_server(process: &Process) -> bool {
    process.runs(&["--configsvr"])
        || process
            .variable("MONGODB_SHARDING_MODE")
            .or(process.configured("clusterRole"))
            .is("configsvr")
}

fn directories(process: &Process) -> Option<Vec<Directory>> {
    let default = if process.is_of_bitnami() {
        "/bitnami/mongodb/data/db"
    } else if process.runs(&["--configsvr"]) {
        "/data/configdb"
    } else {
        "/data/db"
    };
    is_server(process).then(|| {
        vec![Directory::new(process.option("dbpath").or(process.configured("dbPath")), default)]
    })
}

/// The name of its replica set.
fn set_of(process: &Process) -> Tree {
    let mode = process.variable("MONGODB_REPLICA_SET_MODE");
    let of_bitnami = process.variable("MONGODB_REPLICA_SET_NAME").or(if mode.exists() {
        mode.with_text("replicaset")
    } else {
        mode
    });
    process.option("replSet").or(process.configured("replSetName")).or(of_bitnami)
}

/// Whether a script of its own may make it a member of a set.
fn is_scripted(process: &Process) -> bool {
    process
        .files
        .iter()
        .any(|(path, file)| extension(path) == "sh" && file.text().contains("--replSet"))
}

fn clusters(repository: &Repository) -> Vec<Cluster> {
    // Otherwise the script alone would pass for a cluster, whatever its servers are.
    let is_initiated = |it: &Process| {
        let names_it = |config: &Tree| {
            config.text().split(['"', '\'', ':']).any(|host| !host.is_empty() && it.is_at(host))
        };
        scripts(repository, &[it], "rs.initiate")
            .iter()
            .flat_map(configurations)
            .any(|config| names_it(&config))
    };
    let key = |it: &Process| match set_of(it) {
        set if set.exists() => set.text().to_owned(),
        _ if is_scripted(it) || is_initiated(it) => String::new(),
        _ => format!(" {}", it.name),
    };
    let groups = grouped(repository.processes.iter().filter(|it| is_server(it)), key);
    groups
        .iter()
        .map(|servers| {
            let deployment = deployment(repository, servers).and_then(|mut set| {
                // From version 8.0, config servers can also be a shard.
                if !is_config_server(servers[0])
                    || scripts(repository, servers, CONFIG_SHARD)
                        .iter()
                        .any(|it| it.text().contains(CONFIG_SHARD))
                {
                    return with_scripted_concern(
                        with_default_concern(set, servers),
                        repository,
                        servers,
                    );
                }
                METADATA.clone_into(&mut set.datasets[0].name);
                set.datasets[0].settings.retain(|(name, _)| name != "w");
                set.datasets[0].set("w", "majority", Origin::VendorDefault);
                Ok(set)
            });
            let doubt = disagreement(repository, servers);
            let deployment = deployment.map(|mut set| {
                set.knowledge.unknowns.extend(doubt);
                set
            });
            Cluster::of_processes(repository, servers, deployment)
        })
        .chain(lone_routers(repository))
        .collect()
}

/// What keeps these servers, and the others that their script lists, from being one set.
fn disagreement(repository: &Repository, servers: &[&Process]) -> Option<Unknown> {
    let name = set_of(servers[0]);
    let mut configs: Vec<Tree> =
        scripts(repository, servers, "rs.initiate").iter().flat_map(configurations).collect();
    configs.retain(|config| config.text().split(['"', '\'']).any(|word| name.is(word)));
    let is_member = |other: &&Process| {
        let is_listed = |config: &Tree| {
            config.text().split(['"', '\'', ':']).any(|host| !host.is_empty() && other.is_at(host))
        };
        let follows =
            |server: &&Process| server.is_at(other.variable("MONGODB_INITIAL_PRIMARY_HOST").text());
        servers.iter().any(|server| server.name == other.name || follows(server))
            || !other.shares_host && configs.iter().any(is_listed)
    };
    let beside = repository
        .processes
        .iter()
        .filter(|other| other.scope == servers[0].scope && is_server(other));
    let members: Vec<&Process> =
        beside.filter(is_member).filter(|member| !is_scripted(member)).collect();
    let of =
        |value: fn(&Process) -> Tree| members.iter().map(move |member| (*member, value(member)));
    agreement::same("replica set", "", of(set_of)).or_else(|| {
        agreement::same("key", "", of(|member| member.variable("MONGODB_REPLICA_SET_KEY")))
    })
}

/// The clients of a sharded cluster also need a router, though they may bring their own.
fn lone_routers(repository: &Repository) -> Vec<Cluster> {
    let is_router = |it: &&Process| {
        it.runs(&["mongos"])
            || it.option("configdb").exists()
            || it.variable("MONGODB_SHARDING_MODE").is("mongos")
    };
    let why =
        "losing this mongos stops all clients, unless they have another; expected a second one";
    let cluster = |all: Vec<&Process>| match all[..] {
        [only] if only.instances.len() == 1 => {
            Some(Cluster::new(&only.name, &only.place, Err(only.place.wrong(why))))
        }
        _ => None,
    };
    let routers =
        repository.processes.iter().filter(is_router).inspect(|it| repository.mark_process(it));
    grouped(routers, |_| String::new()).into_iter().filter_map(cluster).collect()
}

/// Sets the default write concern, where the images have another one than the rule assumes.
fn with_default_concern(mut deployment: Deployment, servers: &[&Process]) -> Deployment {
    let is_set = deployment.topology.nodes.len() > 1;
    if let Some(old) = servers.iter().find(|it| is_set && matches!(it.version[..], [0..5, ..])) {
        deployment.datasets[0].set("w", 1, old.place.origin());
        deployment.notes.push("Before version 5.0, the default write concern is w=1.".to_owned());
    } else if servers[0].is_of_bitnami() && deployment.topology.has(Role::Arbiter) {
        deployment.datasets[0].set("w", "majority", servers[0].place.origin());
    }
    deployment
}

/// Sets the weakest default write concern of any call of `setDefaultRWConcern`.
fn with_scripted_concern(
    mut deployment: Deployment,
    repository: &Repository,
    servers: &[&Process],
) -> Result<Deployment, String> {
    const FIELD: &str = "defaultWriteConcern";
    let (mut all, (.., values)) = (Vec::new(), OPTIONS[0]);
    for script in scripts(repository, servers, FIELD) {
        for call in script.text().split(FIELD).skip(1) {
            let words = call
                .split('}')
                .next()
                .unwrap_or_default()
                .split(|it: char| !it.is_ascii_alphanumeric() && it != '$');
            let value = words
                .filter(|it| !it.is_empty())
                .skip_while(|it| *it != "w")
                .nth(1)
                .unwrap_or_default();
            let place = script.lines().find(|it| it.text().contains(FIELD)).unwrap_or_default();
            if place.exists() {
                all.extend(
                    place
                        .with_text(value)
                        .choice("the default write concern", values)?
                        .map(|it| (it, place.origin())),
                );
                repository.mark(&script);
            }
        }
    }
    if let Some((value, origin)) = all.into_iter().min_by_key(|it| it.0) {
        deployment.datasets[0].settings.retain(|(name, _)| name != "w");
        deployment.datasets[0].set("w", value, origin);
    }
    Ok(deployment)
}

/// The commands and files of the processes beside these servers, and the nearest scripts that have a word.
fn scripts(repository: &Repository, servers: &[&Process], word: &str) -> Vec<Tree> {
    let beside = repository.processes.iter().filter(|it| it.scope == servers[0].scope);
    let of_processes = beside.flat_map(|it| {
        it.scripts.iter().flat_map(Tree::each).chain(it.files.iter().map(|(_, file)| file)).cloned()
    });
    let loose = repository
        .candidates()
        .filter(|(path, text)| ["js", "sh"].contains(&extension(path)) && text.contains(word));
    let loose = nearest(&servers[0].place.path, loose, |(path, _)| path);
    // A script in another example belongs to the servers there.
    let is_own = |(path, _): &(&str, &str)| {
        let near = nearest(path, repository.processes.iter().filter(|it| is_server(it)), |it| {
            &it.place.path
        });
        near.iter().any(|it| it.scope == servers[0].scope)
    };
    of_processes
        .chain(loose.into_iter().filter(is_own).map(|(path, text)| Tree::of_file(path, text)))
        .map(|script| script.with_text(&without_comments(script.text())))
        .collect()
}

/// Each object with `members` that follows a call to initiate a set, as the only thing in its text.
fn configurations(script: &Tree) -> Vec<Tree> {
    let text = script.text().replace("\\\"", "\"").replace("\\$", "$").replace('\\', " ");
    let has_call = text.contains("rs.initiate") || text.contains("replSetInitiate");
    let object = |(at, _): (usize, &str)| {
        let step = |depth: &mut i32, (place, it): (usize, char)| {
            *depth += i32::from(it == '{') - i32::from(it == '}');
            Some((place, *depth))
        };
        let start = text[..at].char_indices().rev().scan(0, step).find(|(_, depth)| *depth == 1)?.0;
        let length = text[start..].char_indices().scan(0, step).find(|(_, depth)| *depth == 0)?.0;
        let line = script
            .lines()
            .last()
            .filter(|last| last.line > script.line)
            .map_or(0, |_| text[..start].matches('\n').count());
        Some(script.with_text(&format!(
            "{}{}",
            "\n".repeat(script.line.saturating_sub(1) + line),
            &text[start..=start + length]
        )))
    };
    text.match_indices("members")
        .filter(|_| has_call)
        .filter_map(object)
        .filter(|it| it.text().contains("host"))
        .collect()
}

/// The set that a script beside these servers initiates with them.
fn initiated(repository: &Repository, servers: &[&Process]) -> Option<Result<Deployment, String>> {
    let name = set_of(servers[0]);
    let is_own = |config: &Tree| config.text().contains(name.text()) || name.text().contains('$');
    let (script, config) =
        scripts(repository, servers, "rs.initiate").into_iter().find_map(|script| {
            Some((script.clone(), configurations(&script).into_iter().find(is_own)?))
        })?;
    repository.mark(&script);
    // A script may repeat its configuration, in case the set exists already.
    let argument = |call: &str| {
        script
            .text()
            .split_once(call)
            .and_then(|(_, rest)| rest.split([',', ')']).next())
            .map(str::trim)
    };
    let is_repeated =
        argument("rs.reconfig(") == argument("rs.initiate(") && !script.text().contains("members[");
    if ["rs.add", "rs.reconfig", "rs.remove"]
        .iter()
        .any(|call| script.text().contains(call) && !(is_repeated && *call == "rs.reconfig"))
        && extension(&script.path) != "js"
    {
        return Some(Err(script.wrong("this script changes the members after it has initiated the set; expected all in rs.initiate")));
    }
    let text = if extension(&script.path) == "js" && script.text().contains("rs.add") {
        script.text()
    } else {
        config.text()
    };
    let unknown = |why: String| {
        if is_unrecognised(&config.path, text) {
            script.wrong("this script computes the members of the set; expected them written out in rs.initiate")
        } else {
            why
        }
    };
    Some(crate::own_files::read(&[(config.path.to_string(), text.to_owned())]).map_err(unknown))
}

fn deployment(repository: &Repository, servers: &[&Process]) -> Result<Deployment, String> {
    let mut nodes = Vec::new();
    for process in servers {
        process.files_named(|name| {
            name.starts_with("mongod") && name.contains(".conf") && !set_of(process).exists()
        })?;
        let mode = process.variable("MONGODB_REPLICA_SET_MODE");
        let role =
            [("arbiter", Role::Arbiter), ("hidden", Role::Passive), ("primary", Role::Primary)]
                .into_iter()
                .find(|(name, _)| mode.is(name));
        for mut node in process.nodes()? {
            node.roles = vec![
                role.filter(|(_, role)| *role != Role::Primary || nodes.is_empty())
                    .map_or(Role::Voter, |it| it.1),
            ];
            nodes.push(node);
        }
    }
    if nodes.len() > 1 && !set_of(servers[0]).exists() {
        let why = if is_scripted(servers[0]) {
            "a script computes the replica set of these servers; expected --replSet in their command"
        } else {
            "these servers name no replica set, so each runs alone; expected --replSet"
        };
        return Err(servers[0].place.wrong(why));
    }
    let is_of_bitnami = servers.iter().all(|it| it.is_of_bitnami());
    let Some(set) =
        (nodes.len() > 1 && !is_of_bitnami).then(|| initiated(repository, servers)).flatten()
    else {
        let mut deployment = described("mongodb", nodes);
        if deployment.topology.nodes.len() > 1 && !is_of_bitnami {
            let assumed = "all servers join the set, vote and hold data";
            let scripts = scripts(repository, servers, "rs.initiate");
            let script = scripts.iter().find(|it| {
                it.text().contains("rs.initiate") && it.text().contains(&servers[0].name)
            });
            let remedy = format!(
                "in {}, call rs.initiate with the _id {} and its members, without variables",
                script.map_or("a script", |it| &it.path),
                set_of(servers[0]).text()
            );
            deployment
                .knowledge
                .unknowns
                .push(Unknown::opaque(assumed, remedy).keyed("members-join"));
        }
        deployment.datasets[0].origins.unmentioned = Origin::Assumed;
        deployment.datasets[0]
            .set_origin("writeConcernMajorityJournalDefault", Origin::VendorDefault);
        return Ok(deployment);
    };
    let mut set = set?;
    (set.knowledge.source, set.knowledge.hosts) =
        (quorate_databases::cluster::Source::Configuration, BTreeMap::new());
    // The names of the containers are those that the risks of pods and the user's options have.
    let mut free: Vec<(&Process, &String)> =
        servers.iter().flat_map(|it| it.instances.iter().map(move |name| (*it, name))).collect();
    for node in &mut set.topology.nodes {
        let name = host(&node.name).to_owned();
        let own = free.iter().position(|(process, own)| {
            name.split('.').next() == Some(own)
                || process.instances.len() == 1 && process.is_at(&name)
        });
        // A script may start the server of a service that shows none.
        let is_other = |it: &Process| {
            it.scope == servers[0].scope && it.instances.len() == 1 && it.is_at(&name)
        };
        if own.is_none()
            && repository.processes.iter().any(is_other)
            && !servers.iter().any(|it| is_other(it))
        {
            repository
                .processes
                .iter()
                .filter(|it| is_other(it))
                .for_each(|it| repository.mark_process(it));
            node.name = name;
            continue;
        }
        match own.or((!free.is_empty()).then_some(0)) {
            Some(place) => node.name.clone_from(free.remove(place).1),
            None => (node.is_down, node.origins.state) = (true, node.origins.member.clone()),
        }
    }
    set.notes
        .extend(free.iter().map(|(_, name)| {
            format!("{name} does not count, since rs.initiate does not list it.")
        }));
    Ok(set)
}
