//! A sound repository of each database, and the edits that spoil it.

use std::collections::BTreeMap;

#[derive(Debug, Clone, Default)]
pub(super) struct Service {
    pub(super) name: String,
    pub(super) image: &'static str,
    pub(super) variables: BTreeMap<String, String>,
    /// The words of its command. Each may be followed by a value.
    pub(super) command: Vec<(String, String)>,
    /// By their path in the container.
    pub(super) mounts: BTreeMap<String, Content>,
}

#[derive(Debug, Clone)]
pub(super) enum Content {
    Yaml(serde_json::Value),
    Properties(Vec<(&'static str, &'static str)>),
    /// Lines, and what begins a comment among them.
    Lines(Vec<String>, &'static str),
}

#[derive(Debug, Clone, Default)]
pub(super) struct Repository {
    pub(super) services: Vec<Service>,
    pub(super) files: BTreeMap<String, Content>,
    pub(super) options: &'static str,
}

/// A weakening edit.
#[derive(Debug, Clone, Copy)]
pub(super) enum Edit {
    /// A variable of the service whose name begins like this.
    Variable(&'static str, &'static str, &'static str),
    /// An option of such a service.
    Option(&'static str, &'static str, &'static str),
    /// A file that such a service mounts.
    Mount(&'static str, &'static str, &'static str),
    File(&'static str, &'static str),
}

fn lines(text: &str, comment: &'static str) -> Content {
    Content::Lines(text.lines().map(str::to_owned).collect(), comment)
}

fn pairs<T: FromIterator<(String, String)>>(text: &str, number: usize) -> T {
    let text = text.replace('#', &number.to_string());
    let pair = |line: &str| {
        let (name, value) = line.trim().split_once('=').unwrap_or((line.trim(), ""));
        (name.to_owned(), value.to_owned())
    };
    text.split('|').filter(|line| !line.is_empty()).map(pair).collect()
}

/// In each text, `#` stands for the number of a service, and `|` divides the entries.
fn services(
    count: usize,
    name: &str,
    image: &'static str,
    variables: &str,
    command: &str,
) -> Vec<Service> {
    let one = |number| Service {
        name: format!("{name}{number}"),
        image,
        variables: pairs(variables, number),
        command: pairs(command, number),
        ..Service::default()
    };
    (1..=count).map(one).collect()
}

fn list(count: usize, entry: &str, separator: &str) -> String {
    (1..=count)
        .map(|number| entry.replace('#', &number.to_string()))
        .collect::<Vec<_>>()
        .join(separator)
}

impl Edit {
    /// Applies it to the last of the services that it may concern, if `place` is too large.
    pub(super) fn apply(self, repository: &mut Repository, place: usize) {
        let start = match self {
            Self::File(path, text) => {
                return drop(repository.files.insert(path.to_owned(), lines(text, "")));
            }
            Self::Variable(start, ..) | Self::Option(start, ..) | Self::Mount(start, ..) => start,
        };
        let mut own: Vec<&mut Service> =
            repository.services.iter_mut().filter(|one| one.name.starts_with(start)).collect();
        // `@` stands for the number of another service, and `#` for its own.
        let place = place % own.len();
        let other = ((place + 1) % own.len() + 1).to_string();
        let filled = |text: &str| {
            text.replace('@', &other).replace('#', &(place + 1).to_string()).replace('~', "@")
        };
        let service = own.swap_remove(place);
        match self {
            Self::Variable(_, name, value) => {
                drop(service.variables.insert(name.to_owned(), filled(value)));
            }
            Self::Option(_, name, value) => {
                service.command.retain(|(own, _)| own != name);
                service.command.push((name.to_owned(), filled(value)));
            }
            Self::Mount(_, path, text) => {
                drop(service.mounts.insert(path.to_owned(), lines(&filled(text), "#")));
            }
            Self::File(..) => {}
        }
    }
}

fn etcd(count: usize) -> Vec<Service> {
    let members = list(count, "e#=http://e#:2380", ",");
    let command = format!(
        "etcd|--name=e#|--initial-cluster={members}|--initial-advertise-peer-urls=http://e#:2380"
    );
    services(count, "e", "quay.io/coreos/etcd:v3.6.1", "ETCD_INITIAL_CLUSTER_TOKEN=shop", &command)
}

const OF_ETCD: [Edit; 5] = [
    Edit::Variable("e", "ETCD_INITIAL_CLUSTER_TOKEN", "other"),
    Edit::Option("e", "--initial-cluster-token", "other"),
    Edit::Option("e", "--name", "e@"),
    Edit::Option("e", "--name", "stranger"),
    Edit::Option("e", "--initial-advertise-peer-urls", "http://e@:2380"),
];

fn zookeeper(count: usize) -> Vec<Service> {
    let servers = list(count, "server.#=z#:2888:3888;2181", " ");
    services(count, "z", "zookeeper:3.9", &format!("ZOO_MY_ID=#|ZOO_SERVERS={servers}"), "")
}

const OF_ZOOKEEPER: [Edit; 4] = [
    Edit::Mount("z", "/conf/zoo.cfg", "dataDir=/data\nclientPort=2181"),
    Edit::Variable("z", "ZOO_MY_ID", "@"),
    Edit::Variable("z", "ZOO_MY_ID", "9"),
    Edit::Variable("z", "ZOO_SERVERS", "server.#=z#:2888:3888;2181 server.@=z@:2888:3888;2181"),
];

const BROKER: &str = "KAFKA_DEFAULT_REPLICATION_FACTOR=3|KAFKA_MIN_INSYNC_REPLICAS=2|KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=3";

const OF_PRODUCERS: [Edit; 27] = [
    Edit::File("ship/filebeat.yml", "output.kafka: {hosts: [k1], acks: all}"),
    Edit::File(
        "ship/collector.yaml",
        "exporters:\n  kafka:\n    brokers: [k1]\nservice:\n  pipelines:\n    logs:\n      exporters: [kafka]",
    ),
    Edit::File("app/index.js", "const kafka = require('kafka-node');\nnew kafka.Producer(client);"),
    Edit::File(
        "ship/fluent-bit.conf",
        "[OUTPUT]\n    Name kafka\n    rdkafka.request.required.acks 1",
    ),
    Edit::File("ship/producer.properties", "request.required.acks=0"),
    Edit::File("ship/filebeat.yml", "output.kafka:\n  hosts: [k1]"),
    Edit::File("ship/pipeline.conf", "output { kafka { topic_id => 'logs' acks => \"1\" } }"),
    Edit::File("ship/telegraf.conf", "[[outputs.kafka]]\n  required_acks = 1"),
    Edit::File(
        "ship/vector.toml",
        "[sinks.out.librdkafka_options]\n\"request.required.acks\" = \"1\"",
    ),
    Edit::File("app/appsettings.json", "{\"Producer\": {\"Retries\": 3, \"Acks\": \"Leader\"}}"),
    Edit::File("app/beans.xml", "<entry key=\"acks\" value=\"0\"/>"),
    Edit::File("app/log4j2.xml", "<Property name=\"acks\">1</Property>"),
    Edit::File("app/site.xml", "<name>kafka.producer.acks</name>\n<value>1</value>"),
    Edit::File("app/pod.yaml.tpl", "- name: PRODUCER_ACKS\n  value: '1'"),
    Edit::File("app/run.sh", "ACKS=${ACKS:-1} ./producer"),
    Edit::File("app/load", "kafka-console-producer.sh --request-required-acks 0 --topic t"),
    Edit::File("app/.env", "KAFKA_REQUIRED_ACKS=1"),
    Edit::File(
        "app/Send.java",
        "props.put(ProducerConfig.ACKS_CONFIG,\n  \"1\"); // org.apache.kafka",
    ),
    Edit::File("app/Send.kt", "import org.apache.kafka.*\nprops[ACKS_CONFIG] = chosen"),
    Edit::File("app/Send.cs", "new ProducerConfig { Acks = Acks.None }"),
    Edit::File(
        "app/send.go",
        "import \"github.com/IBM/sarama\"\nsarama.NewSyncProducer(hosts, nil)",
    ),
    Edit::File(
        "app/send.go",
        "import \"github.com/IBM/sarama\"\nunused.RequiredAcks = sarama.WaitForAll\nsarama.NewSyncProducer(hosts, nil)",
    ),
    Edit::File("app/send.go", "kgo.NewClient(kgo.RequiredAcks(kgo.LeaderAck()))"),
    Edit::File(
        "app/send.go",
        "import \"github.com/segmentio/kafka-go\"\nw := &kafka.Writer{Topic: t}",
    ),
    Edit::File("app/send.py", "Producer({'acks': 'all' if is_careful else 1})"),
    Edit::File("app/send.rb", "url = 'http://k1' ; kafka.producer(required_acks: 1)"),
    Edit::File("app/send.rs", "config.set(\"acks\", \"1\");"),
];

fn kafka(count: usize) -> (Repository, Vec<Edit>) {
    let voters = list(count, "#@k#:9093", ",");
    let variables = format!(
        "KAFKA_NODE_ID=#|CLUSTER_ID=c2hvcA|KAFKA_PROCESS_ROLES=broker,controller|KAFKA_CONTROLLER_QUORUM_VOTERS={voters}|{BROKER}"
    );
    let files = [
        (
            "shop/src/main/resources/application.yml",
            Content::Yaml(
                serde_json::json!({ "spring": { "kafka": { "producer": { "acks": "all", "retries": "1" } } } }),
            ),
        ),
        (
            "tools/producer.properties",
            Content::Properties(vec![
                ("bootstrap.servers", "k1:9092"),
                ("acks", "all"),
                ("retries", "1"),
            ]),
        ),
        (
            "tools/send.js",
            lines(
                "const { Kafka } = require('kafkajs')\nconst racks = 1, callbacks = 0\nproducer.send({ acks: -1, timeout: 1 })",
                "//",
            ),
        ),
        (
            "tools/load.sh",
            lines(
                "kafka-console-producer.sh --request-required-acks all --retries 1\nkcat -X acks=all -X retries=0",
                "#",
            ),
        ),
    ];
    let edits = [
        Edit::Variable("k", "CLUSTER_ID", "b3RoZXI"),
        Edit::Variable("k", "KAFKA_NODE_ID", "@"),
        Edit::Variable("k", "KAFKA_NODE_ID", "9"),
        Edit::Variable("k", "KAFKA_CONTROLLER_QUORUM_VOTERS", "1~k1:9093,2~k2:9093"),
        Edit::Variable("k", "KAFKA_MIN_INSYNC_REPLICAS", "1"),
        Edit::Variable("k", "KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE", "true"),
    ];
    (
        repository(services(count, "k", "apache/kafka:4.0.0", &variables, ""), &files),
        [&edits[..], &OF_PRODUCERS].concat(),
    )
}

fn kafka_with_zookeeper(count: usize) -> (Repository, Vec<Edit>) {
    let variables = format!(
        "KAFKA_BROKER_ID=#|KAFKA_ZOOKEEPER_CONNECT={}|{BROKER}",
        list(count, "z#:2181", ",")
    );
    let all = [services(3, "k", "confluentinc/cp-kafka:7.6.0", &variables, ""), zookeeper(count)]
        .concat();
    (
        repository(all, &[]),
        [&OF_ZOOKEEPER[..], &[Edit::Variable("k", "KAFKA_BROKER_ID", "@")]].concat(),
    )
}

fn cassandra(count: usize) -> (Repository, Vec<Edit>) {
    let mut all = services(
        count,
        "c",
        "cassandra:5.0",
        "CASSANDRA_SEEDS=c1,c2|CASSANDRA_CLUSTER_NAME=shop|CASSANDRA_DC=east",
        "",
    );
    for service in &mut all {
        let settings = serde_json::json!({ "num_tokens": "16", "commitlog_sync": "batch", "endpoint_snitch": "GossipingPropertyFileSnitch" });
        service.mounts.insert("/etc/cassandra/cassandra.yaml".to_owned(), Content::Yaml(settings));
    }
    let files = [
        (
            "schema.cql",
            lines(
                "CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'east': 3};",
                "--",
            ),
        ),
        (
            "shop/src/main/resources/application.conf",
            lines("datastax-java-driver {\nbasic.request.consistency = QUORUM\n}", "#"),
        ),
        (
            "shop/src/main/java/Shop.java",
            lines(
                "import com.datastax.oss.driver.api.core.ConsistencyLevel;\nvar session = CqlSession.builder().build();\nvoid checkConsistency(Row row) {}",
                "//",
            ),
        ),
        (
            "worker/main.go",
            lines(
                "import \"github.com/gocql/gocql\"\ncluster := gocql.NewCluster(host)\ncluster.SerialConsistency = chosen",
                "//",
            ),
        ),
    ];
    let edits = vec![
        Edit::Variable("c", "CASSANDRA_CLUSTER_NAME", "other"),
        Edit::Variable("c3", "CASSANDRA_SEEDS", "c3"),
        Edit::Variable("c", "JVM_EXTRA_OPTS", "-Xmx1g -Dcassandra.unsafesystem=true"),
        Edit::Mount(
            "c",
            "/etc/cassandra/jvm-server.options",
            "-Xss256k\n-Dcassandra.unsafesystem=true",
        ),
        Edit::Mount(
            "c",
            "/etc/cassandra/cassandra-env.sh",
            "JVM_OPTS=\"$JVM_OPTS -Dcassandra.unsafesystem=true\"",
        ),
        Edit::File(
            "jobs/job.py",
            "from cassandra.cluster import Cluster\nCluster(execution_profiles={'': ExecutionProfile(request_timeout=5)})\nsave.consistency_level = ConsistencyLevel.QUORUM",
        ),
        Edit::File("jobs/job.py", "from cassandra.cluster import Cluster\nCluster().connect()"),
        Edit::File(
            "jobs/job.js",
            "const driver = require('cassandra-driver')\nconst queryOptions = { consistency: types.consistencies.localOne }",
        ),
        Edit::File("jobs/job.go", "query.Consistency(gocql.One)"),
        Edit::File(
            "jobs/job.go",
            "import \"github.com/gocql/gocql\"\ncluster.Consistency = chosen",
        ),
        Edit::File("jobs/Job.scala", "conf.set(\"spark.cassandra.connection.host\", host)"),
        Edit::File(
            "jobs/Job.java",
            "builder.withRetryPolicy(DowngradingConsistencyRetryPolicy.INSTANCE)",
        ),
        Edit::File("jobs/src/Job.java", "CqlSession.builder().build();"),
        Edit::File("jobs/settings.json", "{\"store\": {\"consistency\": \"one\"}}"),
        Edit::File("jobs/settings.toml", "read_consistency_level = 'LOCAL_ONE'"),
        Edit::File("jobs/cqlshrc", "CONSISTENCY ONE;"),
        Edit::File("jobs/stress.sh", "cassandra-stress write cl=ONE"),
    ];
    (Repository { options: "--consistency read-your-writes", ..repository(all, &files) }, edits)
}

fn mongodb(count: usize) -> (Repository, Vec<Edit>) {
    let members = list(count, "{ _id: #, host: 'm#:27017' }", ",\n");
    let files = [
        (
            "init.js",
            lines(&format!("rs.initiate({{ _id: 'shop', members: [\n{members}\n] }})"), "//"),
        ),
        ("app/.env", Content::Properties(vec![("MONGO_URL", "mongodb://m1,m2/shop?w=majority")])),
        (
            "app/save.js",
            lines(
                "const { MongoClient } = require('mongodb')\nsave(order, { writeConcern: { j: true, w: 'majority', wtimeout: 1 } })\nconst maxW = 1",
                "//",
            ),
        ),
    ];
    let edits = vec![
        Edit::Option("m", "--replSet", "other"),
        Edit::File("app/other.js", "mongoose.connect(url, { w: 1 })"),
        Edit::File(
            "app/other.py",
            "client = MongoClient('mongodb://m1/shop?retryWrites=true&w=0')",
        ),
        Edit::File("app/Other.java", "orders.withWriteConcern(WriteConcern.W1)"),
        Edit::File("app/other.json", "{\"writeConcern\": \"unacknowledged\"}"),
    ];
    (repository(services(count, "m", "mongo:7", "", "mongod|--replSet=shop"), &files), edits)
}

fn redis(count: usize) -> (Repository, Vec<Edit>) {
    let mut all = [
        services(1, "first", "redis:7", "", "redis-server"),
        services(2, "r", "redis:7", "", "redis-server|/r.conf"),
        services(count, "s", "redis:7", "", "redis-sentinel|/s.conf"),
    ]
    .concat();
    for service in &mut all[1..] {
        let (path, text) = if service.name.starts_with('r') {
            ("/r.conf", "port 6379\nreplicaof first1 6379")
        } else {
            (
                "/s.conf",
                "port 26379\nsentinel resolve-hostnames yes\nsentinel monitor shop first1 6379 2",
            )
        };
        service.mounts.insert(path.to_owned(), lines(text, "#"));
    }
    let edits = vec![
        Edit::Mount(
            "s",
            "/s.conf",
            "sentinel resolve-hostnames yes\nsentinel monitor shop r1 6379 2",
        ),
        Edit::Mount(
            "s",
            "/s.conf",
            "sentinel resolve-hostnames yes\nsentinel monitor other first1 6379 2",
        ),
        Edit::Mount(
            "s",
            "/s.conf",
            "sentinel resolve-hostnames yes\nsentinel monitor shop first1 6380 2",
        ),
        Edit::Mount(
            "s",
            "/s.conf",
            "sentinel resolve-hostnames yes\nsentinel monitor shop 192.0.2.7 6379 2",
        ),
        Edit::Mount("s", "/s.conf", "sentinel monitor shop first1 6379 2"),
        Edit::Mount("r", "/r.conf", "replicaof frist1 6379"),
    ];
    (Repository { options: "--may-lose-writes", ..repository(all, &[]) }, edits)
}

fn patroni(count: usize) -> (Repository, Vec<Edit>) {
    let mut all =
        services(3, "p", "patroni", "PATRONI_NAME=p#|PATRONI_SCOPE=shop", "patroni|/patroni.yml");
    for service in &mut all {
        let dcs =
            serde_json::json!({ "synchronous_mode": "true", "synchronous_mode_strict": "true" });
        let settings = serde_json::json!({ "etcd3": { "hosts": list(count, "e#:2379", ",") }, "bootstrap": { "dcs": dcs } });
        service.mounts.insert("/patroni.yml".to_owned(), Content::Yaml(settings));
    }
    let edits = [
        Edit::Variable("p", "PATRONI_NAME", "p@"),
        Edit::Variable("p", "PATRONI_SCOPE", "other"),
        Edit::Variable("p", "PATRONI_NAMESPACE", "/other"),
        Edit::File("app/load.sql", "SET synchronous_commit TO off;"),
        Edit::File("app/db.py", "connect(options='-c synchronous_commit=local')"),
    ];
    (repository([all, etcd(count)].concat(), &[]), [&edits[..], &OF_ETCD].concat())
}

fn repository(services: Vec<Service>, files: &[(&str, Content)]) -> Repository {
    let files = files.iter().map(|(path, content)| ((*path).to_owned(), content.clone())).collect();
    Repository { services, files, options: "" }
}

/// Each has so many voters.
pub(super) fn all(count: usize) -> Vec<(Repository, Vec<Edit>)> {
    let of_etcd = [
        Edit::Variable("e", "ETCD_UNSAFE_NO_FSYNC", "1"),
        Edit::Option("e", "--unsafe-no-fsync", "true"),
        Edit::Option("e", "--initial-cluster", "e1=http://e1:2380,e2=http://e2:2380"),
        Edit::File("app/get.go", "client.Get(ctx, key, clientv3.WithSerializable())"),
    ];
    let of_zookeeper = [
        Edit::Variable("z", "JVMFLAGS", "-Dreadonlymode.enabled=true"),
        Edit::Mount("z", "/conf/java.env", "export JVMFLAGS=-Dreadonlymode.enabled=true"),
    ];
    vec![
        (
            Repository { options: "--consistency linearizable", ..repository(etcd(count), &[]) },
            [&OF_ETCD[..], &of_etcd].concat(),
        ),
        (repository(zookeeper(count), &[]), [&OF_ZOOKEEPER[..], &of_zookeeper].concat()),
        kafka(count),
        kafka_with_zookeeper(count),
        cassandra(count),
        mongodb(count),
        redis(count),
        patroni(count),
    ]
}
