//! The clients in a repository: one configuration for each application, and what only scripts and source files show.

use std::fmt::Write as _;

use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use crate::shell::Shell;

const RESOURCES: &str = "shop/src/main/resources";
const KEYSPACE: &str =
    "CREATE KEYSPACE shop WITH replication = {'class': 'NetworkTopologyStrategy', 'east': 3};\n";

fn put(shell: &Shell, path: &str, text: &str) {
    std::fs::create_dir_all(shell.path(path).parent().expect("it has a folder"))
        .expect("it is writable");
    shell.write(path, text);
}

/// Three nodes in each of these data centres, and further services.
fn cassandra(centres: &[&str], others: &str) -> Shell {
    let (shell, mut text) = (Shell::new(), "services:\n".to_owned());
    for (centre, number) in centres.iter().flat_map(|it| (1..=3).map(move |number| (it, number))) {
        let _ = writeln!(
            text,
            "  {centre}{number}:\n    image: cassandra:5.0\n    volumes: [./{centre}{number}:/var/lib/cassandra, ./cassandra.yaml:/etc/cassandra/cassandra.yaml]\n    \
             environment: {{ CASSANDRA_SEEDS: east1, CASSANDRA_ENDPOINT_SNITCH: GossipingPropertyFileSnitch, CASSANDRA_DC: {centre} }}"
        );
    }
    shell.write("compose.yaml", text + others);
    shell.write("cassandra.yaml", "commitlog_sync: batch\n");
    shell.write("schema.cql", KEYSPACE);
    shell
}

fn driver(shell: &Shell, lines: &str) {
    put(
        shell,
        &format!("{RESOURCES}/application.conf"),
        &format!(
            "datastax-java-driver {{\nbasic.request.consistency = LOCAL_QUORUM\n{lines}\n}}\n"
        ),
    );
}

fn gate(shell: &Shell, code: i32) -> String {
    let text = shell.quorate("explain --from . --consistency weakly-regular").ends(code).out;
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn the_level_is_that_of_the_last_layer_which_has_one() {
    let rng = &mut ChaCha8Rng::seed_from_u64(1);
    for _ in 0..24 {
        let mut level = || rng.random_bool(0.6).then(|| *["ONE", "QUORUM"].choose(rng).unwrap());
        let [base, profile, inactive, variable, overriding] = [(); 5].map(|()| level());
        let mut variables = vec!["SPRING_PROFILES_ACTIVE: live".to_owned()];
        variables.extend(variable.map(|it| format!("LEVEL: {it}")));
        variables
            .extend(overriding.map(|it| format!("SPRING_CASSANDRA_REQUEST_CONSISTENCY: {it}")));
        let shell = cassandra(
            &["east"],
            &format!("  shop:\n    build: shop\n    environment: {{ {} }}\n", variables.join(", ")),
        );
        let own =
            base.map_or_default(|it| format!("    request:\n      consistency: ${{LEVEL:{it}}}\n"));
        put(
            &shell,
            &format!("{RESOURCES}/application.yml"),
            &format!("spring:\n  cassandra:\n    contact-points: east1\n{own}"),
        );
        for (name, level) in [("live", profile), ("other", inactive)] {
            let own =
                level.map_or_default(|it| format!("spring.cassandra.request.consistency={it}\n"));
            put(
                &shell,
                &format!("{RESOURCES}/application-{name}.properties"),
                &format!("spring.cassandra.contact-points=east2\n{own}"),
            );
        }
        let effective = overriding.or(profile).or(base.and(variable.or(base)));
        gate(&shell, (effective != Some("QUORUM")).into());
    }
}

#[test]
fn each_key_of_the_driver_is_evaluated_harmless_or_unknown() {
    for (line, code, word) in [
        ("advanced.connection.pool.local.size = 2", 0, ""),
        ("advanced.retry-policy.class = DefaultRetryPolicy", 0, ""),
        ("basic.load-balancing-policy.local-datacenter = east", 0, ""),
        (
            "advanced.retry-policy {\nclass = com.datastax.oss.driver.internal.core.retry.ConsistencyDowngradingRetryPolicy\n}",
            1,
            "set advanced.retry-policy.class = DefaultRetryPolicy",
        ),
        ("profiles.writer-threads.basic.request.consistency = ONE", 1, ""),
        ("advanced.retry-policy.class = org.shop.Patient", 2, "Patient"),
        ("basic.requests.level = ONE", 2, "basic.requests.level"),
        ("basic.load-balancing-policy.local-datacenter = west", 2, "west"),
    ] {
        let shell = cassandra(&["east"], "");
        driver(&shell, line);
        assert!(gate(&shell, code).contains(word), "{line}");
    }
}

#[test]
fn a_level_that_may_not_apply_is_unknown_until_options_give_it() {
    for line in [
        "spring.cassandra.consistency-level=QUORUM",
        "shop.cassandra.consistency=QUORUM",
        "spring.cassandra.request.consistency=${LEVEL}",
    ] {
        let shell = cassandra(&["east"], "");
        put(&shell, &format!("{RESOURCES}/application.properties"), line);
        assert!(gate(&shell, 2).contains("application.properties:1"), "{line}");
        shell
            .quorate("explain --from . --consistency weakly-regular --read QUORUM --write QUORUM")
            .ends(0);
    }
}

#[test]
fn a_second_application_hides_no_other() {
    let others = "  one:\n    image: one\n    environment: { SPRING_CASSANDRA_REQUEST_CONSISTENCY: QUORUM }\n  \
                  two:\n    image: two\n    environment: { SPRING_CASSANDRA_CONTACT_POINTS: east1 }\n";
    gate(&cassandra(&["east"], others), 1);
}

#[test]
fn the_local_data_centre_of_all_clients_counts() {
    for (lines, code) in [
        ("", 1),
        ("basic.load-balancing-policy.local-datacenter = east", 0),
        (
            "basic.load-balancing-policy.local-datacenter = east\nadvanced.load-balancing-policy.dc-failover.max-nodes-per-remote-dc = 2",
            0,
        ),
        (
            "basic.load-balancing-policy.local-datacenter = east\nadvanced.load-balancing-policy.dc-failover {\n\
             max-nodes-per-remote-dc = 2\nallow-for-local-consistency-levels = true\n}",
            1,
        ),
    ] {
        let shell = cassandra(&["east", "west"], "");
        shell.write("schema.cql", KEYSPACE.replace("3}", "3, 'west': 3}"));
        driver(&shell, lines);
        gate(&shell, code);
    }
}

#[test]
fn the_files_of_the_cluster_are_understood_or_named() {
    let view = format!(
        "{KEYSPACE}CREATE MATERIALIZED VIEW shop.by_day AS SELECT * FROM shop.orders PRIMARY KEY (day, id);"
    );
    let (smaller, misnamed) = (KEYSPACE.replace("3}", "1}"), KEYSPACE.replace("east", "dc1"));
    for (path, text, code, words) in [
        ("cassandra.yaml", "num_tokens: 16\nauto_bootstrap: true\nconcurrent_reads: 8", 0, ""),
        ("cassandra.yaml", "num_tokens: 16\nauto_bootstrap: false", 0, "auto_bootstrap"),
        (
            "cassandra.yaml",
            "num_tokens: 16\ndisk_failure_policy: best_effort",
            2,
            "disk_failure_policy",
        ),
        ("cassandra.yaml", "num_tokens: 16\nquorum_mode: weak", 2, "quorum_mode"),
        ("schema.cql", &view, 0, "shop.by_day"),
        ("schema.cql", "CREATE KEYSPACE shop;", 2, "RF"),
        ("schema-dev.cql", &smaller, 1, "schema-dev.cql"),
        ("schema.cql", &misnamed, 1, "correct the name of the data centre dc1"),
        (
            "shop/Orders.java",
            "import com.datastax.oss.driver.api.core.*;\nquery.setConsistencyLevel(ConsistencyLevel.ONE);",
            2,
            "Orders.java:2",
        ),
        ("shop/orders.go", "// gocql.One is too weak\nquery.Consistency(gocql.Quorum)", 0, ""),
        ("load", "cqlsh east1 -e 'CONSISTENCY ONE; COPY shop.orders FROM STDIN'", 2, "load:1"),
        ("shop/orders_test.go", "query.Consistency(gocql.One)", 0, ""),
    ] {
        let shell = cassandra(&["east"], "");
        driver(&shell, "");
        put(&shell, path, text);
        let text = shell
            .quorate("explain --from . --consistency weakly-regular --failures 1")
            .ends(code)
            .out;
        assert!(text.split_whitespace().collect::<Vec<_>>().join(" ").contains(words), "{text}");
    }
}

#[test]
fn no_level_in_code_vouches_for_a_driver_with_a_weak_default() {
    // Each has its endings, its import, and how it sets the level of all requests.
    let programs = [
        (
            "py pyw ipynb",
            "from cassandra.cluster import Cluster; Cluster()",
            "session.default_consistency_level = ConsistencyLevel.LEVEL",
        ),
        (
            "js mjs cjs jsx tsx",
            "const cassandra = require('cassandra-driver');",
            "queryOptions: { consistency: types.consistencies.LEVEL }",
        ),
        (
            "java kts",
            "import com.datastax.driver.core.Cluster;",
            "withQueryOptions(options.setConsistencyLevel(LEVEL))",
        ),
        (
            "cpp c",
            "cluster = cass_cluster_new();",
            "cass_cluster_set_consistency(cluster, CASS_CONSISTENCY_LEVEL);",
        ),
        (
            "cs",
            "using Cassandra; Cluster.Builder();",
            "WithQueryOptions(options.SetConsistencyLevel(ConsistencyLevel.LEVEL))",
        ),
    ];
    let rng = &mut ChaCha8Rng::seed_from_u64(3);
    for _ in 0..30 {
        let (endings, import, setter) = *programs.choose(rng).unwrap();
        let endings: Vec<&str> = endings.split(' ').collect();
        let name = format!(
            "{}.{}",
            ["orders", "AUDIT", "CREDIT"].choose(rng).unwrap(),
            endings.choose(rng).unwrap()
        );
        let level =
            *["", "ONE", "LOCAL_ONE", "chosen", "QUORUM", "LOCAL_QUORUM"].choose(rng).unwrap();
        let shell = cassandra(&["east"], "");
        driver(&shell, "");
        let setter = if level.is_empty() { String::new() } else { setter.replace("LEVEL", level) };
        put(&shell, &format!("tools/{name}"), &format!("{import}\n// cassandra\n{setter}\n"));
        assert!(gate(&shell, 2).contains(&name), "{name}: {setter}");
        shell.write("quorate.toml", "levels.tools.consistency = 'QUORUM'");
        gate(&shell, if level.ends_with("ONE") { 2 } else { 0 });
        shell
            .quorate("explain --from . --consistency weakly-regular --read QUORUM --write QUORUM")
            .ends(0);
    }
}

#[test]
fn many_files_with_a_strong_level_leave_nothing_open() {
    let shell = cassandra(&["east"], "");
    driver(&shell, "");
    for number in 0..20 {
        put(
            &shell,
            &format!("worker/part{number}.go"),
            "import \"github.com/gocql/gocql\"\ngocql.NewCluster()",
        );
    }
    gate(&shell, 0);
}

#[test]
fn an_option_of_the_jvm_is_harmless_or_named() {
    for (option, code, is_named) in [
        ("-Xmx1g -Dcassandra.ring_delay_ms=1000", 0, false),
        ("-Dcassandra.auto_bootstrap=false", 0, true),
        ("-Dcassandra.config=file:///other.yaml", 2, true),
        ("-Dcassandra.unsafesystem=true", 2, true),
    ] {
        let shell = cassandra(&["east"], "");
        driver(&shell, "");
        let file = std::fs::read_to_string(shell.path("compose.yaml")).unwrap();
        shell.write(
            "compose.yaml",
            file.replace(
                "CASSANDRA_SEEDS",
                &format!("JVM_EXTRA_OPTS: '{option}', CASSANDRA_SEEDS"),
            ),
        );
        assert_eq!(gate(&shell, code).contains("-Dcassandra."), is_named, "{option}");
    }
}

#[test]
fn only_a_server_is_accused_of_losing_its_data() {
    for (image, code) in [("shop/kafka-mailer:2", 2), ("shop/redis-janitor", 2), ("rabbitmq:4", 1)]
    {
        let shell = Shell::new();
        shell.write(
            "pods.yaml",
            format!("apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {{ name: jobs }}\nspec:\n  replicas: 3\n  template:\n    spec:\n      containers: [{{ name: main, image: '{image}' }}]\n"),
        );
        shell.quorate("explain --from .").ends(code);
    }
}

#[test]
fn a_repository_passes_once_it_has_its_fixes_and_new_replicas_come_with_a_repair() {
    let rng = &mut ChaCha8Rng::seed_from_u64(4);
    for _ in 0..12 {
        let shell = cassandra(&["east"], "");
        let (mut factor, level) = (
            rng.random_range(1..=3).to_string(),
            *["ONE", "LOCAL_QUORUM", "ALL"].choose(rng).unwrap(),
        );
        let mut policy =
            *["DefaultRetryPolicy", "ConsistencyDowngradingRetryPolicy"].choose(rng).unwrap();
        let mut options = String::new();
        let has_passed = (0..3).any(|_| {
            shell.write("schema.cql", KEYSPACE.replace('3', &factor));
            let lines = format!(
                "basic.request.consistency = {level}\nadvanced.retry-policy.class = {policy}"
            );
            put(
                &shell,
                &format!("{RESOURCES}/application.conf"),
                &format!("datastax-java-driver {{\n{lines}\n}}\n"),
            );
            let answer = shell.quorate(&format!("explain --from . --failures 1{options}"));
            let text = answer.out.split_whitespace().collect::<Vec<_>>().join(" ");
            if let Some((_, rest)) = text.split_once("raise the replication factor to east=") {
                assert!(rest.contains("repair"), "{text}");
                rest[..1].clone_into(&mut factor);
            }
            if text.contains("class = DefaultRetryPolicy") {
                policy = "DefaultRetryPolicy";
            }
            // The driver has one level for both, so options stand for the code that would set each.
            for (side, own) in ["read", "write"].into_iter().flat_map(|side| {
                ["ONE", "LOCAL_ONE", "TWO", "LOCAL_QUORUM", "QUORUM", "EACH_QUORUM"]
                    .map(|own| (side, own))
            }) {
                if [": ", ", and "]
                    .iter()
                    .any(|before| text.contains(&format!("{before}{side} at {own} in all clients")))
                {
                    let _ = write!(options, " --{side} {own}");
                }
            }
            // Such a client may need three changes at once.
            answer.code == Some(0)
                || policy != "DefaultRetryPolicy" && text.contains("no small change")
        });
        assert!(has_passed, "RF {factor}, {level}, {policy},{options}");
    }
}

#[test]
fn the_logins_of_k8ssandra_need_a_local_quorum() {
    for (size, auth, code) in [(2, "", 1), (2, "auth: false", 0), (3, "", 0)] {
        let shell = Shell::new();
        shell.write(
            "cluster.yaml",
            format!("apiVersion: k8ssandra.io/v1alpha1\nkind: K8ssandraCluster\nmetadata: {{ name: shop }}\nspec:\n  {auth}\n  cassandra:\n    \
                     datacenters: [{{ metadata: {{ name: east }}, size: {size} }}]\n"),
        );
        shell.write("schema.cql", KEYSPACE.replace("3}", "2}"));
        let question = "--read ONE --write ONE --failures 1 --may-lose-writes";
        let text = shell
            .quorate(&format!("explain --from cluster.yaml schema.cql {question}"))
            .ends(code)
            .out;
        assert!(code == 0 || text.contains("system_auth"), "{text}");
    }
}

fn kafka(settings: &str) -> Shell {
    let (shell, mut text) = (Shell::new(), "services:\n".to_owned());
    for id in 1..=3 {
        let _ = writeln!(
            text,
            "  k{id}:\n    image: apache/kafka:4.0.0\n    environment: {{ KAFKA_NODE_ID: {id}, KAFKA_PROCESS_ROLES: 'broker,controller', \
             KAFKA_CONTROLLER_QUORUM_VOTERS: '1@k1:9093,2@k2:9093,3@k3:9093', KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 3, {settings} }}"
        );
    }
    shell.write("compose.yaml", text);
    shell
}

#[test]
fn no_assumed_topic_or_level_decides_while_code_shows_a_real_one() {
    const SAFE: &str = "KAFKA_DEFAULT_REPLICATION_FACTOR: 3, KAFKA_MIN_INSYNC_REPLICAS: 2";
    let create = |host, factor| {
        format!(
            "kafka-topics.sh --bootstrap-server {host}:9092 --create --topic t --replication-factor {factor} --config min.insync.replicas=2"
        )
    };
    for (settings, path, text, code, word) in [
        ("", "notes.md", String::new(), 1, ""),
        ("", "init.sh", create("k1", 3), 0, ""),
        (SAFE, "Makefile", format!("topics:\n\t{}", create("k2", 2)), 1, "Makefile:2"),
        (SAFE, "init.sh", create("localhost", 1), 2, "init.sh:1"),
        (
            "",
            "Topics.java",
            "// kafka\nnew NewTopic(\"t\", 3, (short) 3);".to_owned(),
            2,
            "Topics.java:2",
        ),
        ("KAFKA_AUTO_CREATE_TOPICS_ENABLE: 'false'", "notes.md", String::new(), 2, "topics"),
        (SAFE, "send.py", "KafkaProducer(acks=1)".to_owned(), 2, "send.py:1"),
        (SAFE, "send.py", "KafkaProducer(acks=-1)".to_owned(), 0, ""),
        (
            SAFE,
            "send.py",
            "from kafka import KafkaProducer\nKafkaProducer()".to_owned(),
            2,
            "send.py:2",
        ),
        (SAFE, "Send.java", "// kafka\nall.put(ACKS_CONFIG, chosen);".to_owned(), 2, "Send.java:2"),
    ] {
        let shell = kafka(settings);
        shell.write(path, &text);
        assert!(shell.quorate("explain --from .").ends(code).out.contains(word), "{text}");
    }
}

#[test]
fn the_weakest_write_concern_counts_beside_a_client_with_the_default() {
    for (options, code) in [("w=1", 1), ("w=2", 1), ("w=majority", 0), ("w=5", 1)] {
        let (shell, mut text) = (Shell::new(), "services:\n".to_owned());
        for id in 1..=5 {
            let _ = writeln!(
                text,
                "  m{id}: {{ image: 'mongo:7', command: mongod --replSet shop, volumes: [./m{id}:/data/db] }}"
            );
        }
        for (name, options) in [("one", options), ("two", "appName=two")] {
            let _ = writeln!(
                text,
                "  {name}: {{ image: {name}, environment: {{ URL: 'mongodb://m1/shop?{options}' }} }}"
            );
        }
        shell.write("compose.yaml", text);
        let members: Vec<String> =
            (1..=5).map(|id| format!("{{_id: {id}, host: 'm{id}:27017'}}")).collect();
        shell.write(
            "init.js",
            format!("rs.initiate({{_id: 'shop', members: [{}]}})", members.join(", ")),
        );
        shell.quorate("explain --from .").ends(code);
    }
}

#[test]
fn a_value_of_a_properties_file_may_go_on_in_the_next_lines() {
    let (shell, rng) = (Shell::new(), &mut ChaCha8Rng::seed_from_u64(1));
    let whole = "node.id=1\ncontroller.quorum.voters=|1@a:9093,|2@b:9093,|3@c:9093\nmin.insync.replicas=|2\ndefault.replication.factor=3\n";
    let answer = |text: String| {
        shell.write("server.properties", text);
        shell.quorate("explain --from server.properties --json").json()["summary"].clone()
    };
    let usual = answer(whole.replace('|', ""));
    for _ in 0..8 {
        let parts: Vec<String> = whole
            .split('|')
            .map(|it| {
                format!(
                    "{it}{}",
                    if it.ends_with('\n') || rng.random_bool(0.5) { "" } else { "\\\n  " }
                )
            })
            .collect();
        assert_eq!(answer(parts.concat()), usual, "{parts:?}");
    }
}

#[test]
fn a_later_port_in_one_redis_conf_is_no_second_server() {
    let shell = Shell::new();
    let answer = |last: &str| {
        shell.write("redis.conf", format!("port 7000\nappendonly yes\n{last}"));
        shell.quorate("explain --from redis.conf --json").json()["name"].clone()
    };
    assert_eq!(answer("port 7001\n"), answer(""));
    assert_ne!(answer("port 7001\nreplicaof 127.0.0.1 7000\n"), answer(""));
}

#[test]
fn transactions_need_the_replicas_of_their_serial_level() {
    let statements = [
        ("INSERT INTO shop.t (k, v) VALUES (?, ?) IF NOT EXISTS", true),
        ("update shop.t set v = ? where k = ? if v = ?", true),
        ("DELETE FROM shop.t WHERE k = ? IF EXISTS", true),
        ("DELETE FROM shop.t WHERE k = ?", false),
        ("CREATE TABLE IF NOT EXISTS shop.t (k text PRIMARY KEY)", false),
    ];
    for level in [None, Some("SERIAL"), Some("LOCAL_SERIAL")] {
        for (statement, is_transaction) in statements {
            let shell = cassandra(&["east", "west"], "");
            shell.write("schema.cql", KEYSPACE.replace("3}", "3, 'west': 3}"));
            let serial =
                level.map_or_default(|it| format!("basic.request.serial-consistency = {it}"));
            driver(
                &shell,
                &format!("basic.load-balancing-policy.local-datacenter = east\n{serial}"),
            );
            put(
                &shell,
                "shop/Orders.java",
                &format!(
                    "void save(CqlSession s) {{ s.execute(\"{statement}\"); if (done) return; }}"
                ),
            );
            assert_eq!(gate(&shell, 0).contains("no plain writes"), is_transaction, "{statement}");
            let needs_west = level.map_or(is_transaction, |it| it == "SERIAL");
            shell.quorate("explain --from . --down west").ends(if needs_west { 2 } else { 0 });
        }
    }
}

#[test]
fn advice_keeps_transactions() {
    for read in ["ONE", "LOCAL_QUORUM", "QUORUM", "SERIAL"] {
        for shape in ["--rf dc1=3,dc2=3 --lose-data-centre", "--rf 2 --failures 1"] {
            let command =
                format!("explain cassandra {shape} --read {read} --write SERIAL --may-lose-writes");
            let text = Shell::new().quorate(&command).ends(1).out;
            let advised = text.split("--write ").skip(1).chain(text.split("write at ").skip(1));
            let levels: Vec<_> = advised.filter_map(|it| it.split_whitespace().next()).collect();
            assert!(!levels.is_empty() && levels.iter().all(|it| it.contains("SERIAL")), "{text}");
        }
    }
}

#[test]
fn logins_keep_their_level_whatever_the_clients_use() {
    for factor in 1..=3 {
        for (level, needed) in [("ONE", 1), ("LOCAL_QUORUM", factor / 2 + 1), ("ALL", factor)] {
            let shell = cassandra(&["east"], "");
            shell.write("cassandra.yaml", format!("num_tokens: 16\nauthenticator: PasswordAuthenticator\nauth_read_consistency_level: {level}\n"));
            let logins =
                KEYSPACE.replace("shop", "system_auth").replace("3}", &format!("{factor}}}"));
            shell.write("schema.cql", format!("{KEYSPACE}{logins}"));
            shell
                .quorate("explain --from . --read ONE --write ONE --failures 1 --may-lose-writes")
                .ends((needed == factor).into());
        }
    }
}
