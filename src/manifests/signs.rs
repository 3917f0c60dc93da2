//! The signs that a name or a text has to do with a replicated database, including those that no reader understands.

use std::sync::LazyLock;

use super::paths::file_name;
use super::tree::Tree;
use crate::readers::names_database;

/// How the names of databases, of their distributions and of their operators begin.
const PRODUCTS: &str = "kafka strimzi redpanda kraft zookeeper etcd cassandra k8ssandra scylla mongo psmdb redis valkey keydb dragonfly \
    postgres patroni spilo cnpg stackgres kubegres timescale percona ceph rabbitmq nats consul galera mariadb mysql innodb pxc cockroach crdb \
    tidb yugabyte gluster hbase hdfs riak kubedb kubeblocks elasticache memorydb docdb msk";
/// The words of things that serve or use a database.
const TOOLS: &str = "operator operators exporter ui connect proxy client cli crd crds backup console commander express insight redisinsight \
    csi admin manager init setup registry rest postgrest dashboard dashboards plugin load producer consumer test tests bench benchmark tools \
    defrag migration migrations";
/// The words that a server may have in its name.
const NEUTRAL: &str = "server cluster node db broker master replica slave sentinel primary secondary ha sharded replicaset replication cp \
    rook bitnami chart helm stack community enterprise native amd repmgr";
/// The endings of the kinds of resources that hold no data.
const AUXILIARY: &str = "Backup Backups Restore Schedule User Role Rolebinding Binding Connect ConnectS2I Connector Bridge MirrorMaker \
    MirrorMaker2 Rebalance Pooler Database Grant Job Task Catalog Publication Subscription Source Sink Channel Access Client Connection \
    Configuration Config Class Permission Vhost Exchange Reaper Stargate Schema SchemaRegistry ControlCenter KsqlDB Proxy Profile Driver \
    Extension Defaults Intentions Consumer Account ACL Upgrade PGAdmin Console ObjectStore";

/// What servers have in their variables and commands, whatever their image.
pub(super) const OF_SERVERS: [&str; 12] = [
    "_PROCESS_ROLES",
    "_ADVERTISED_LISTENERS",
    "kafka-server-start",
    "ZOO_SERVERS",
    "ZOOKEEPER_SERVERS",
    "_INITIAL_CLUSTER",
    "initial-cluster",
    "--replSet",
    "redis-server",
    "valkey-server",
    "PATRONI_",
    "CASSANDRA_SEEDS",
];

fn has(list: &str, word: &str) -> bool {
    list.split_ascii_whitespace().any(|it| it.eq_ignore_ascii_case(word))
}

fn parts(name: &str) -> impl Iterator<Item = &str> {
    name.split(|it: char| !it.is_ascii_alphanumeric())
        .map(|it| it.trim_end_matches(|it: char| it.is_ascii_digit()))
        .filter(|it| it.len() > 1)
}

/// The first database in a name such as `rook-ceph-cluster`, `postgresql.cnpg.io` or `RedisFailover`.
pub(super) fn product(name: &str) -> Option<&'static str> {
    static ALL: LazyLock<Vec<&str>> = LazyLock::new(|| PRODUCTS.split_ascii_whitespace().collect());
    parts(name).find_map(|part| {
        ALL.iter().copied().find(|product| {
            part.split_at_checked(product.len()).is_some_and(|(start, rest)| {
                start.eq_ignore_ascii_case(product)
                    && (!rest.starts_with(|it: char| it.is_ascii_lowercase())
                        || has("db ql d fs cluster", rest))
            })
        })
    })
}

/// Whether a text in lower case has the name of a database. Only short names must be words by themselves.
pub(super) fn may_name_product(lower: &str) -> bool {
    // Every file of a repository comes here, so it is read once for all names.
    static BY_START: LazyLock<Vec<Vec<&str>>> = LazyLock::new(|| {
        let mut all = vec![Vec::new(); 1 << 10];
        for name in PRODUCTS.split_ascii_whitespace().chain(["rds_cluster", "::rds::"]) {
            all[slot(name.as_bytes())].push(name);
        }
        all
    });
    fn slot(start: &[u8]) -> usize {
        usize::from(start[0] & 31) << 5 | usize::from(start[1] & 31)
    }
    let (all, bytes) = (&*BY_START, lower.as_bytes());
    let is_word = |at: usize| {
        !lower[..at].ends_with(|it: char| it.is_ascii_alphanumeric())
            && parts(&lower[at..]).next().and_then(product).is_some()
    };
    bytes.windows(3).enumerate().any(|(at, start)| {
        all[slot(start)].iter().map(|it| it.as_bytes()).any(|name| {
            name[2] == start[2] && bytes[at..].starts_with(name) && (name.len() > 6 || is_word(at))
        })
    })
}

pub(super) fn is_tool(name: &str) -> bool {
    parts(name).any(|part| has(TOOLS, part))
}

/// The database of which this is the name and nothing else, unlike `kafka-mailer`.
pub(super) fn server(name: &str) -> Option<&'static str> {
    product(name).filter(|_| parts(name).all(|part| product(part).is_some() || has(NEUTRAL, part)))
}

pub fn server_of_image(image: &str) -> Option<&'static str> {
    server(file_name(image).split([':', '@']).next()?)
}

/// Whether the name or the URL of a chart suggests that it installs a database, and not only its operator.
pub(super) fn is_database_chart(chart: &str) -> bool {
    let name = file_name(chart.trim_end_matches('/'));
    let is_of_vendor =
        name == "cluster" && (product(chart).is_some() || chart.contains("cloudnative-pg"));
    is_of_vendor
        || name == "pg-db"
        || product(name).is_some()
            && !is_tool(name)
            && !has("rook-ceph strimzi cnpg kubedb kubeblocks", name)
}

/// The database of which an operator's resource may be a cluster, or a part of one.
pub(super) fn operator(api_version: &str, kind: &str) -> Option<&'static str> {
    let is_auxiliary = || {
        AUXILIARY.split_ascii_whitespace().any(|end| kind.ends_with(end))
            && kind != "CephObjectStore"
    };
    product(api_version).or_else(|| product(kind)).filter(|_| !is_auxiliary())
}

/// Whether a type of Terraform or of CloudFormation is a cluster.
pub(super) fn is_hosted_cluster(kind: &str) -> bool {
    let ends = [
        "_cluster",
        "_replication_group",
        "_kafka",
        "::Cluster",
        "::DBCluster",
        "::ReplicationGroup",
    ];
    ends.iter().any(|end| kind.ends_with(end))
        && (product(kind).is_some() || parts(kind).any(|it| has("rds mongodbatlas", it)))
}

/// The line in the values of a chart that asks for several servers.
pub(super) fn replication(values: &Tree) -> Option<Tree> {
    let asks = |(name, value): &&(String, Tree)| {
        has("replicaCount replicas clusterSize instances", name)
            && !has("0 1", value.text())
            && !value.text().is_empty()
            || name == "architecture" && value.text().starts_with("replica")
    };
    values
        .descendants()
        .into_iter()
        .find(asks)
        .map(|(_, value)| value.clone())
        .filter(|_| !values.get("enabled").is("false"))
}

/// The line in the values of an application's chart that adds a cluster to it.
pub(super) fn cluster_in_values(values: &Tree) -> Option<Tree> {
    let runs_server = |tree: &Tree| {
        let containers = tree.get("containers");
        let mut all = containers.entries().iter().map(|(_, it)| it).chain([tree]);
        all.any(|it| {
            server_of_image(it.at("image.repository").or(it.get("image")).text()).is_some()
        })
    };
    let is_cluster = |(name, inner): &(String, Tree)| {
        let is_replicated_by_default = name.ends_with("-ha") || name.ends_with("-cluster");
        if operator(inner.text(), "").is_some() && name == "apiVersion"
            || server(name).is_some() && is_replicated_by_default && inner.get("enabled").is("true")
        {
            return Some(inner.clone());
        }
        (server(name).is_some() || name == "cephClusterSpec" || runs_server(inner))
            .then(|| replication(inner).or_else(|| Some(inner.get("mon")).filter(Tree::exists)))?
    };
    values
        .descendants()
        .into_iter()
        .find_map(is_cluster)
        .or_else(|| replication(values).filter(|_| runs_server(values)))
}

/// What a line shows, whatever the syntax of its file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sign {
    Image(&'static str),
    /// Of an operator, or of a cloud.
    Resource,
    Chart,
    /// A setting of a server, on which a verdict may rest.
    Setting,
}

/// The signs in a text that may not be parsable, each with its line.
pub(super) fn in_text(text: &str) -> Vec<(usize, Sign)> {
    let (mut all, mut api_version) = (Vec::new(), "");
    for (index, line) in text.lines().enumerate() {
        let line = line.trim_start_matches([' ', '\t', '-', '"', '{']);
        if line.starts_with(['#', '/']) {
            continue;
        }
        let (key, value) = line.split_once([':', '=', ' ', '"']).unwrap_or((line, ""));
        let value = value
            .split(" #")
            .next()
            .unwrap_or_default()
            .trim_matches([' ', '"', '\'', ',', '=', ':']);
        let sign = match key {
            "apiVersion" => {
                api_version = value;
                None
            }
            "kind" if !value.contains(' ') => {
                operator(std::mem::take(&mut api_version), value).map(|_| Sign::Resource)
            }
            "image" | "repository" if value.contains("{{") => {
                product(value).filter(|_| !is_tool(value)).map(Sign::Image)
            }
            "image" | "repository" => server_of_image(value).map(Sign::Image),
            "chart" if value == "cluster" => text.contains("cloudnative-pg").then_some(Sign::Chart),
            "chart" | "remoteChart" => is_database_chart(value).then_some(Sign::Chart),
            _ if line.contains("helm install") || line.contains("helm upgrade") => {
                let length =
                    text.lines().skip(index).take_while(|it| it.trim_end().ends_with('\\')).count()
                        + 1;
                installs_database(&text.lines().skip(index).take(length).collect::<String>())
                    .then_some(Sign::Chart)
            }
            "docker" | "podman" if value.starts_with("run ") && !value.contains("--rm") => value
                .split(' ')
                .rev()
                .filter(|it| !it.contains('='))
                .find_map(server_of_image)
                .map(Sign::Image),
            "resource" | "Type" => is_hosted_cluster(value.split('"').next().unwrap_or_default())
                .then_some(Sign::Resource),
            _ => is_setting(if key == "name" { value } else { key }).then_some(Sign::Setting),
        };
        all.extend(sign.map(|sign| (index + 1, sign)));
    }
    all
}

/// Whether a command of Helm installs the chart of a database from elsewhere, or with values that are in no file.
fn installs_database(command: &str) -> bool {
    command.split([' ', '\t', '"', '\'']).any(|word| {
        let is_local = ["./", "../", "charts/", "helm/", "$"].iter().any(|it| word.starts_with(it));
        word.contains('/')
            && !word.contains('=')
            && !word.ends_with("ml")
            && is_database_chart(word)
            && (!is_local || command.contains("--set"))
    })
}

fn is_setting(name: &str) -> bool {
    super::readers::all().flat_map(|reader| reader.decisive).any(|end| name.ends_with(end))
}

/// The same in any case, and also for the databases that no reader understands.
pub(crate) fn mentions_database(text: &str) -> bool {
    let lower = text.to_ascii_lowercase();
    names_database(&lower) || may_name_product(&lower)
}
