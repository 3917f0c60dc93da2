//! `quorate explain --from DIRECTORY`.

use std::fmt::Write as _;
use std::fs;

use serde_json::{Value, json};

use super::{Shell, project};

pub(crate) fn with_files(files: &[(&str, &str)]) -> Shell {
    let shell = Shell::new();
    for (path, text) in files {
        fs::create_dir_all(shell.path(path).parent().expect("it has a folder"))
            .expect("it is writable");
        shell.write(path, text);
    }
    shell
}

/// The open findings that are no advice, as `RULE PATH:LINE`.
pub(crate) fn open(report: &Value) -> Vec<String> {
    let all = report["findings"]
        .as_array()
        .expect("a list")
        .iter()
        .filter(|it| it["state"] == "open" && it["level"] != "advice");
    all.map(|it| format!("{} {}:{}", it["rule"], it["path"], it["line"]).replace('"', "")).collect()
}

/// Terraform with the number of brokers in line 2, the replicas of a topic in line 6, and its minimum in line 7.
fn msk(brokers: usize, replicas: usize, least: usize) -> String {
    format!(
        "resource \"aws_msk_cluster\" \"main\" {{\n  number_of_broker_nodes = {brokers}\n}}\nresource \"kafka_topic\" \"orders\" {{\n  \
         name = \"orders\"\n  replication_factor = {replicas}\n  config = {{ \"min.insync.replicas\" = \"{least}\", \"unclean.leader.election.enable\" = \"false\" }}\n}}\n"
    )
}

fn etcd(members: usize) -> String {
    let list: Vec<String> =
        (1..=members).map(|number| format!("e{number}=http://e{number}:2380")).collect();
    (1..=members).fold("services:\n".to_owned(), |mut text, number| {
        let command = format!("etcd --name e{number} --initial-cluster {}", list.join(","));
        let _ = writeln!(text, "  e{number}:\n    image: etcd\n    command: {command}\n    environment: {{ ROOT_PASSWORD: hunter2 }}");
        text
    })
}

#[test]
fn a_topic_fails_exactly_if_one_broker_can_stop_it_or_hold_its_only_copy() {
    for (replicas, least) in
        (1..=3).flat_map(|replicas| (1..=replicas).map(move |least| (replicas, least)))
    {
        let shell = with_files(&[("infra/kafka.tf", &msk(3, replicas, least))]);
        let report = shell.quorate("explain --from . --json").json();
        let about = |rule: &str| {
            let all = report["findings"].as_array().expect("a list").iter();
            all.filter(|it| it["rule"] == rule && it["datasets"] == json!(["orders"]))
                .map(|it| it["line"].clone())
                .next()
        };
        assert_eq!(about("failures").is_some(), replicas == least, "{report:#}");
        assert_eq!(about("durability").is_some(), least == 1, "{report:#}");
        assert!(
            [about("failures"), about("durability")]
                .iter()
                .flatten()
                .all(|line| *line == 6 || *line == 7),
            "{report:#}"
        );
    }
}

#[test]
fn a_pull_request_is_blamed_at_its_line_in_every_format() {
    let shell = Shell::new();
    std::os::unix::fs::symlink(project("examples/repository"), shell.path("r")).expect("a link");
    shell.quorate("explain --from r/main").ends(0);
    let called = shell.quorate("explain --from r/pull-request --against r/main --annotations --sarif q.sarif --markdown q.md").ends(1);
    assert!(
        called.out.contains(
            "\n::error file=r/pull-request/kafka/orders.yaml,line=11,title=Quorate%3A failures::"
        ),
        "{}",
        called.out
    );
    let sarif = shell.json("q.sarif");
    let place = json!({ "artifactLocation": { "uri": "r/pull-request/kafka/orders.yaml" }, "region": { "startLine": 11 } });
    assert_eq!(sarif["runs"][0]["results"][0]["locations"][0]["physicalLocation"], place);
    assert!(
        fs::read_to_string(shell.path("q.md")).expect("it is there").contains("orders.yaml:11")
    );
    shell.quorate("explain --from r/pull-request --against r/pull-request").ends(0);
}

#[test]
fn a_pull_request_that_turns_off_a_sync_is_blamed_at_its_line() {
    let ensemble = |flags: &str| {
        let servers = "server.1=z1:1:2;2181 server.2=z2:1:2;2181 server.3=z3:1:2;2181";
        let service = |node| {
            format!(
                "  z{node}:\n    image: zookeeper\n    environment:\n      ZOO_MY_ID: {node}\n      \
                 ZOO_SERVERS: {servers}\n      JVMFLAGS: {flags}\n"
            )
        };
        format!("services:\n{}", [1, 2, 3].map(service).concat())
    };
    let shell = with_files(&[
        ("old/compose.yaml", &ensemble("-Xmx1g")),
        ("new/compose.yaml", &ensemble("-Dzookeeper.forceSync=no")),
    ]);
    shell.quorate("explain --from old").ends(0);
    let report = shell.quorate("explain --from new --against old --json").ends(1).json();
    assert_eq!(open(&report), ["durability new/compose.yaml:7"], "{report:#}");
    shell.quorate("explain --from new --may-lose-writes").ends(0);
}

#[test]
fn an_accepted_finding_needs_a_reason_and_covers_no_other() {
    let shell = with_files(&[("a/compose.yaml", &etcd(2)), ("b/compose.yaml", &etcd(2))]);
    let accept =
        |entry: &str| shell.write(".quorate-accepted.toml", format!("[[accept]]\n{entry}"));
    accept("path = 'a'\nrule = 'failures'\nreason = 'staging'");
    let report = shell.quorate("explain --from . --json").ends(1).json();
    assert!(open(&report).iter().all(|it| it.contains("b/compose.yaml")), "{report:#}");
    accept("path = '.'\nrule = 'FAILURES'\nreason = 'staging'");
    assert!(
        shell.quorate("explain --from .").ends(0).out.contains("apart from 2 accepted findings")
    );
    for wrong in
        ["path = 'a'", "path = 'a'\nreason = ' '", "path = 'a'\nrule = 'failure'\nreason = 'x'"]
    {
        accept(wrong);
        shell.quorate("explain --from .").ends(254);
    }
}

#[test]
fn what_is_not_read_never_passes_and_shows_no_secret() {
    let bomb = (1..40).fold("image: etcd\na0: &a0 [x, x]\n".to_owned(), |mut text, level| {
        let _ = writeln!(text, "a{level}: &a{level} [*a{0}, *a{0}]", level - 1);
        text
    });
    let deep = format!("image: etcd\na: {}", "[".repeat(100_000));
    for (name, text) in [
        ("kafka/values.yaml", "replicaCount: 2\npassword: hunter2\n"),
        ("broken.yaml", "services:\n  db:\n    image: etcd\n   password: hunter2: [\n"),
        (
            "kafka.tf",
            "resource \"aws_msk_cluster\" \"main\" {\n  number_of_broker_nodes = var.hunter2\n}\n",
        ),
        (
            "operator.yaml",
            "apiVersion: redis.example/v1\nkind: RedisFailover\nmetadata: { name: cache }\n",
        ),
        ("other.yaml", "apiVersion: platform.example/v1\nkind: Kafka\nmetadata: { name: k }\n"),
        (
            "built.yaml",
            "services:\n  a: &a\n    build: .\n    environment: [CASSANDRA_SEEDS=a, CASSANDRA_DC=d]\n  b: *a\n",
        ),
        (
            "one-host.yaml",
            "services:\n  a: &a\n    image: zookeeper\n    environment:\n      ZOO_SERVERS: 192.0.2.1:1:2;7 192.0.2.1:3:4;8 192.0.2.1:5:6;9\n  b: *a\n  c: *a\n",
        ),
        (
            "objects.tf",
            "resource \"kubernetes_manifest\" \"k\" {\n  manifest = {\n    kind = \"Kafka\"\n  }\n}\n",
        ),
        ("rook.yaml", "apiVersion: ceph.rook.io/v1\nkind: CephCluster\nmetadata: { name: c }\n"),
        ("set.json", r#"{"apiVersion": "rabbitmq.com/v1", "kind": "RabbitmqCluster"}"#),
        ("helmfile.yaml", "releases:\n  - chart: vendor/mongodb\n"),
        ("chart.tf", "resource \"helm_release\" \"q\" {\n  chart = \"kafka\"\n}\n"),
        ("cache.tf", "resource \"aws_elasticache_replication_group\" \"c\" {}\n"),
        ("install.sh", "helm upgrade --install q vendor/kafka --set password=hunter2\n"),
        ("hosts", "[zookeeper]\nz1 password=hunter2\nz2\n"),
        ("broker.yml", "kafka:\n  min.insync.replicas: 1\n broken: [\n"),
        (
            "shell.yaml",
            "services:\n  e: { image: etcd, scale: 3, command: [sh, -c, etcd, '--initial-cluster=a=1,b=2,c=3'] }\n",
        ),
        (
            "sed.yaml",
            "services:\n  k:\n    image: apache/kafka\n    scale: 3\n    command: sed -i /min.insync.replicas/d p; kafka-server-start.sh p\n",
        ),
        ("queue.yaml", "services:\n  a: { image: rabbitmq }\n  b: { image: rabbitmq }\n"),
        ("Makefile", "up:\n\t@helm upgrade --install q \\\n\t  vendor/kafka\n"),
        ("typo/kustomization.yaml", "resources: [../bsae]\nreplicas: [{ name: etcd, count: 1 }]\n"),
        ("bomb.yaml", &bomb),
        ("deep.yaml", &deep),
    ] {
        let shell = with_files(&[("good/compose.yaml", &etcd(3)), (name, text)]);
        let called = shell.quorate("explain --from . --details").ends(2);
        assert!(called.out.contains(name) && !called.out.contains("hunter2"), "{}", called.out);
        // It only fails a pull request that touches it, and can be accepted.
        let base =
            with_files(&[("good/compose.yaml", &etcd(3)), (name, text), ("web.yaml", "a: 1")]);
        shell.quorate(&format!("explain --from . --against {}", base.path("").display())).ends(0);
        shell.quorate("explain --from . --accept-all").ends(0);
        shell.quorate("explain --from .").ends(0);
    }
    with_files(&[("README.md", "etcd")]).quorate("explain --from .").ends(2);
}

#[test]
fn servers_in_an_unknown_image_never_pass_unnoticed() {
    for name in ["kafka", "zookeeper", "etcd", "cassandra", "mongo", "redis", "patroni"] {
        for (service, how) in [
            (name, "build: ./x".to_owned()),
            ("db", format!("image: acme/{name}-server")),
            ("db", format!("build: .\n    volumes: ['./c:/{name}.yml']")),
        ] {
            let services: Vec<String> =
                (1..=2).map(|number| format!("  {service}{number}:\n    {how}\n")).collect();
            let text = etcd(3) + &services.concat();
            let report =
                with_files(&[("compose.yaml", &text)]).quorate("explain --from . --json").json();
            assert_eq!(open(&report), ["unread compose.yaml:14"], "{text}");
        }
    }
}

#[test]
fn a_built_image_gets_the_answer_of_the_same_files_in_mounts() {
    let servers = "services:\n  a: { image: redis }\n  b: { image: redis, command: --replicaof a 6379 }\n  watch:\n    scale: 3\n";
    let rules = |shell: Shell| {
        let report = shell.quorate("explain --from . --json --may-lose-writes").json();
        let rules: Vec<String> =
            open(&report).iter().map(|it| it[..it.find(' ').unwrap()].to_owned()).collect();
        (rules, report["clusters"][0]["nodes"].clone())
    };
    for quorum in [2, 4] {
        let plain = format!("sentinel resolve-hostnames yes\nsentinel monitor m a 6379 {quorum}\n");
        let mounted = format!(
            "{servers}    image: redis\n    command: redis-sentinel /s.conf\n    volumes: ['./s.conf:/s.conf']\n"
        );
        let expected = rules(with_files(&[("compose.yaml", &mounted), ("s.conf", &plain)]));
        assert_eq!((expected.0.is_empty(), &expected.1), (quorum == 2, &json!(5)));
        for build in [
            "w",
            "{ context: w, args: { BASE: redis } }",
            "{ context: ./w, dockerfile: Dockerfile, target: last }",
        ] {
            for steps in [
                "COPY s.conf /etc/\nCMD [\"redis-sentinel\", \"/etc/s.conf\"]",
                "WORKDIR /etc\nADD . .\nENTRYPOINT redis-server s.conf --sentinel",
                "COPY *.sh /\nENTRYPOINT [\"/start.sh\"]",
            ] {
                let dockerfile = format!(
                    "ARG BASE=redis\nFROM $BASE AS first\nENV A=1 Q={quorum}\nFROM first AS last\n{steps}\n"
                );
                let script = "cat > /t.conf <<END\nsentinel resolve-hostnames yes\nsentinel monitor m a 6379 ${Q:-1}\nEND\nexec redis-server /t.conf \\\n  --sentinel\n";
                let compose = format!("{servers}    build: {build}\n");
                let files = [
                    ("compose.yaml", &*compose),
                    ("w/Dockerfile", &dockerfile),
                    if steps.contains(".sh") {
                        ("w/start.sh", script)
                    } else {
                        ("w/s.conf", &*plain)
                    },
                ];
                assert_eq!(rules(with_files(&files)), expected, "{compose}{dockerfile}");
            }
        }
    }
}

#[test]
fn a_module_has_the_inputs_of_each_of_its_callers() {
    let module = "variable \"size\" {}\nvariable \"settings\" { default = {} }\n\
        resource \"aws_msk_configuration\" \"own\" {\n  server_properties = join(\"\\n\", [for k, v in var.settings : format(\"%s = %s\", k, v)])\n}\n\
        resource \"aws_msk_cluster\" \"main\" {\n  number_of_broker_nodes = var.size * 3\n  dynamic \"configuration_info\" {\n    \
        for_each = length(var.settings) > 0 ? [1] : []\n    content { arn = aws_msk_configuration.own.arn }\n  }\n}\n";
    let call = |least: usize| {
        format!(
            "module \"m{least}\" {{\n  source = \"../shared\"\n  size = 1\n  settings = {{ \"min.insync.replicas\" = {least}, \"unclean.leader.election.enable\" = false }}\n}}\n"
        )
    };
    let shell =
        with_files(&[("shared/main.tf", module), ("live/main.tf", &[1, 2, 3].map(call).concat())]);
    let report = shell.quorate("explain --from . --json").ends(1).json();
    let errors = report["findings"].as_array().unwrap().iter().filter(|it| it["level"] != "advice");
    let errors: std::collections::BTreeSet<String> =
        errors.map(|it| format!("{} {}", it["cluster"], it["rule"]).replace('"', "")).collect();
    assert_eq!(Vec::from_iter(errors), ["m1.main durability", "m3.main failures"], "{report:#}");
}

#[test]
fn pods_have_their_risks_in_any_image_and_never_pass_on_one_volume() {
    for name in ["kafka", "zookeeper", "etcd", "cassandra", "mongo", "redis", "patroni"] {
        let set = format!(
            "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {{ name: {name} }}\nspec:\n  replicas: 3\n  template:\n    spec:\n      \
             containers: [{{ image: acme/our-{name}-2 }}]\n"
        );
        let found = open(
            &with_files(&[("a.yaml", &set)]).quorate("explain --from . --json").ends(1).json(),
        )
        .join(" ");
        assert!(
            ["one-machine", "ephemeral", "unread"].iter().all(|rule| found.contains(rule)),
            "{found}"
        );
    }
    let shared =
        etcd(3).replace("image: etcd\n", "image: etcd\n    volumes: ['all:/var/lib/etcd']\n");
    with_files(&[("compose.yaml", &shared)]).quorate("explain --from .").ends(2);
}

#[test]
fn a_selector_keeps_the_pods_of_an_operator_apart_only_if_it_has_their_labels() {
    for (label, value, selects) in [
        ("strimzi.io/name", "k-kafka", true),
        ("strimzi.io/name", "k-broker", false),
        ("strimzi.io/cluster", "k", true),
        ("strimzi.io/cluster", "other", false),
        ("team", "a", true),
        ("app", "kafka", false),
    ] {
        for selector in [
            format!("matchLabels: {{ {label}: {value} }}"),
            format!("matchExpressions: [{{ key: {label}, operator: In, values: [{value}] }}]"),
        ] {
            let text = format!(
                "apiVersion: kafka.strimzi.io/v1beta2\nkind: Kafka\nmetadata: {{ name: k, labels: {{ team: a }} }}\nspec:\n  kafka:\n    replicas: 3\n    \
                 config: {{ default.replication.factor: 3, min.insync.replicas: 2 }}\n    template:\n      pod:\n        affinity:\n          podAntiAffinity:\n            \
                 requiredDuringSchedulingIgnoredDuringExecution: [{{ topologyKey: kubernetes.io/hostname, labelSelector: {{ {selector} }} }}]\n"
            );
            let found =
                open(&with_files(&[("k.yaml", &text)]).quorate("explain --from . --json").json());
            assert_eq!(
                found.iter().any(|it| it.starts_with("one-machine")),
                !selects,
                "{text}{found:?}"
            );
        }
    }
}

#[test]
fn after_accepting_all_only_new_findings_fail_and_sarif_has_no_others() {
    for (before, after) in (1..=3).flat_map(|before| (1..=3).map(move |after| (before, after))) {
        let shell = with_files(&[
            ("kafka.tf", &msk(3, 3, before)),
            (".quorate-accepted.toml", "# Ours.\n"),
        ]);
        shell.quorate("explain --from . --accept-all legacy").ends(0);
        assert!(
            fs::read_to_string(shell.path(".quorate-accepted.toml")).unwrap().contains("# Ours.")
        );
        shell.write("kafka.tf", format!("# Lines move.\n{}", msk(3, 3, after)));
        let is_new = after != before && after != 2;
        shell.quorate("explain --from . --sarif q.sarif").ends(is_new.into());
        let results = shell.json("q.sarif")["runs"][0]["results"].take();
        assert_eq!(
            results.as_array().unwrap().iter().any(|it| it["level"] != "note"),
            is_new,
            "{results:#}"
        );
    }
    let shell = with_files(&[("compose.yaml", &etcd(1))]);
    shell.quorate("explain --from .").ends(2);
    assert!(
        shell
            .quorate("explain --from . --accept-all")
            .ends(0)
            .out
            .contains("no cluster was checked")
    );
    shell.write("compose.yaml", etcd(2));
    shell.quorate("explain --from .").ends(1);
}

/// Accepts all findings, as a release would that has other words for them. Returns the file.
fn accept_in_other_words(shell: &Shell) -> String {
    shell.quorate("explain --from . --accept-all").ends(0);
    let file = fs::read_to_string(shell.path(".quorate-accepted.toml")).expect("it was written");
    assert!(file.contains("\ntext = \""), "{file}");
    shell.write(
        ".quorate-accepted.toml",
        file.replace("\ntext = \"", "\ntext = \"in other words, "),
    );
    shell.quorate("explain --from .").ends(0);
    file
}

#[test]
fn a_reworded_finding_stays_accepted_but_a_worse_or_another_one_fails() {
    let shell = with_files(&[("kafka.tf", &msk(3, 3, 3))]);
    let file = accept_in_other_words(&shell);
    assert!(file.contains("key = \"nodes=1 stops=writes\""), "{file}");
    shell.write("kafka.tf", msk(3, 1, 1));
    let found = open(&shell.quorate("explain --from . --json").ends(1).json());
    assert!(found.iter().any(|finding| finding.starts_with("failures")), "{found:?}");

    let with_flag =
        |flag: &str| etcd(3).replace("etcd --name", &format!("etcd --{flag}=true --name"));
    let shell = with_files(&[("compose.yaml", &with_flag("force-new-cluster"))]);
    accept_in_other_words(&shell);
    shell.write("compose.yaml", with_flag("unsafe-no-fsync"));
    shell.quorate("explain --from .").ends(2);
}

#[test]
fn findings_that_release_5447476_accepted_stay_accepted() {
    let file = "version = 2\n\n[[accept]]\npath = \"kafka.tf\"\nrule = \"failures\"\ncluster = \"main\"\ndataset = \"orders\"\n\
        text = \"losing one node stops writes\"\nreason = \"Later.\"\n";
    let shell = with_files(&[("kafka.tf", &msk(3, 3, 3)), (".quorate-accepted.toml", file)]);
    shell.quorate("explain --from .").ends(0);
    shell.write("kafka.tf", msk(3, 1, 1));
    let found = open(&shell.quorate("explain --from . --json").ends(1).json());
    assert!(found.iter().any(|finding| finding.starts_with("failures")), "{found:?}");
}

#[test]
fn a_cluster_that_moves_shrinks_or_vanishes_is_reported() {
    for (members, code, rule) in [(3, 0, "[moved]"), (1, 1, "[shrunk]"), (0, 2, "[vanished]")] {
        let (three, new) = (etcd(3), etcd(members));
        let files = [
            ("base/a/compose.yaml", &*three),
            ("base/b/compose.yaml", &three),
            ("a/compose.yaml", &three),
            ("c/compose.yaml", &new),
        ];
        let called = with_files(&files).quorate("explain --from . --against base").ends(code);
        assert!(called.out.contains(rule), "{}", called.out);
    }
}

/// A `StatefulSet` whose pods have machines of their own, with a claim at some paths and an `emptyDir` at others.
fn with_volumes(container: &Value, mounts: &[(&str, bool)]) -> String {
    let mut container = container.clone();
    let mount = |(path, lasts): &(&str, bool)| json!({ "mountPath": path, "name": if *lasts { "a" } else { "b" } });
    container["volumeMounts"] = mounts.iter().map(mount).collect();
    let apart = json!({ "requiredDuringSchedulingIgnoredDuringExecution": [{ "topologyKey": "kubernetes.io/hostname", "labelSelector": {} }] });
    let pod = json!({ "containers": [container], "volumes": [{ "name": "b", "emptyDir": {} }], "affinity": { "podAntiAffinity": apart } });
    let spec = json!({ "replicas": 3, "template": { "spec": pod }, "volumeClaimTemplates": [{ "metadata": { "name": "a" } }] });
    format!(
        "{:#}",
        json!({ "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": { "name": "s" }, "spec": spec })
    )
}

#[test]
fn a_pod_keeps_its_data_exactly_if_both_the_data_and_the_log_are_in_claims() {
    let env = |name: &str, value: &str| json!([{ "name": name, "value": value }]);
    for (container, paths) in [
        (
            json!({ "image": "etcd", "args": ["--data-dir=/d/x", "--wal-dir=/w", "--initial-cluster=a=1,b=2,c=3"] }),
            ["/d", "/w"],
        ),
        (
            json!({ "image": "zookeeper", "env": env("ZOO_SERVERS", "s-0:1:2 s-1:1:2 s-2:1:2") }),
            ["/data", "/datalog"],
        ),
        (
            json!({ "image": "apache/kafka", "env": env("KAFKA_METADATA_LOG_DIR", "/m") }),
            ["/tmp/kafka-logs", "/m"],
        ),
    ] {
        for kinds in (0..9).map(|choice| {
            [choice % 3, choice / 3].map(|kind| [None, Some(false), Some(true)][kind])
        }) {
            let own = paths.into_iter().zip(kinds).filter_map(|(path, lasts)| Some((path, lasts?)));
            let text = with_volumes(&container, &own.chain([("/logs", true)]).collect::<Vec<_>>());
            let found =
                open(&with_files(&[("s.yaml", &text)]).quorate("explain --from . --json").json());
            assert_eq!(
                found.iter().any(|it| it.starts_with("ephemeral")),
                kinds != [Some(true); 2],
                "{text}{found:?}"
            );
        }
    }
}

#[test]
fn a_weak_client_counts_in_any_spelling_but_not_in_tests() {
    let cluster =
        fs::read_to_string(project("examples/repository/main/kafka/cluster.yaml")).unwrap();
    for (name, text) in [
        (
            "job.yaml",
            "apiVersion: batch/v1\nkind: CronJob\nspec: { env: [{ name: KAFKA_PRODUCER_ACKS, value: '1' }] }\n",
        ),
        ("application.yml", "spring.cloud.stream.kafka.binder: { requiredAcks: 1 }\n"),
        (
            "application.yml",
            "version: @project.version@\nspring.kafka.producer.acks: 1\nlist: [\n  a\n]\n",
        ),
        (
            "map.yaml",
            "apiVersion: v1\nkind: ConfigMap\ndata:\n  application.properties: |\n    spring.kafka.producer.acks=1\n",
        ),
        (
            "compose.yaml",
            "services:\n  app: { image: app, command: java -Dspring.kafka.producer.acks=1 }\n",
        ),
    ] {
        for (folder, code) in [("src/main", 1), ("src/test", 0)] {
            with_files(&[
                ("kafka.yaml", &cluster),
                (&format!("{folder}/{name}"), text),
                ("src/dev.yaml", "services: { k: { image: apache/kafka } }"),
            ])
            .quorate("explain --from .")
            .ends(code);
        }
    }
}

#[test]
fn an_option_about_one_cluster_needs_its_name_if_there_are_several() {
    let shell = with_files(&[("compose.yaml", &etcd(3)), ("kafka.tf", &msk(3, 3, 2))]);
    assert!(
        shell.quorate("explain --from . --svg q.svg").ends(254).err.contains("expected --cluster")
    );
    shell.quorate("explain --from . --cluster compose.yaml --svg q.svg --down e1").ends(1);
    let svg = fs::read_to_string(shell.path("q.svg")).expect("it is there");
    assert_eq!((svg.matches("data-name=").count(), svg.matches("replica down").count()), (3, 1));
    // No option turns the gate off.
    shell.quorate("explain --from . --cluster kafka.tf --min-insync 3").ends(1);
    shell.quorate("explain --from . --restart --sarif q.sarif").ends(254);
}

#[test]
fn brokers_only_pass_if_their_list_leads_to_several_zookeepers() {
    for ports in (0..8).map(|bits| [0, 1, 2].map(|bit| 2181 + (bits >> bit & 1))) {
        let list = format!("z0:{},z1:{},z2:{}", ports[0], ports[1], ports[2]);
        let mut text = "services:\n".to_owned();
        for node in 0..3 {
            let servers =
                "server.1=z0:2888:3888;2181 server.2=z1:2888:3888;2181 server.3=z2:2888:3888;2181";
            let settings = "KAFKA_DEFAULT_REPLICATION_FACTOR: 3, KAFKA_MIN_INSYNC_REPLICAS: 2";
            text += &format!(
                "  z{node}: {{ image: zookeeper, environment: {{ ZOO_SERVERS: '{servers}' }} }}\n"
            );
            text += &format!(
                "  k{node}: {{ image: confluentinc/cp-kafka, environment: {{ KAFKA_ZOOKEEPER_CONNECT: '{list}', {settings} }} }}\n"
            );
        }
        let reached = ports.iter().filter(|port| **port == 2181).count();
        with_files(&[("compose.yaml", &text)]).quorate("explain --from .").ends(if reached > 1 {
            0
        } else {
            2
        });
    }
}

#[test]
fn a_stateful_set_is_not_lost_in_whatever_wraps_it() {
    let set = "apiVersion: apps/v1\nkind: StatefulSet\nspec: { replicas: 3 }\n";
    for database in ["zookeeper", "kafka", "cassandra", "mongodb"] {
        let template = format!(
            "apiVersion: v1\nkind: Template\nlabels: {{ app: {database} }}\nobjects:\n- {}",
            set.replace('\n', "\n  ")
        );
        let (chart, broken) = (
            format!("apiVersion: v2\nname: {database}\nversion: 1.0.0\n"),
            format!("{set}{{{{ .Values.a.b }}}}"),
        );
        let values = format!("fullnameOverride: {database}\nreplicaCount: 3\n");
        for files in [
            vec![("a.yaml", &*template)],
            vec![("a/Chart.yaml", &*chart), ("a/templates/a.yaml", &*broken)],
            vec![("values.yaml", &*values)],
        ] {
            let shell = with_files(&files);
            shell.write("compose.yaml", etcd(3));
            shell.quorate("explain --from .").ends(2);
        }
    }
}

#[test]
fn only_the_directories_of_a_vendors_image_are_known() {
    for database in ["zookeeper", "cassandra"] {
        for (owner, is_known) in [("", true), ("docker.io/library/", true), ("alice/", false)] {
            let container = json!({ "name": "db", "image": format!("{owner}{database}"), "volumeMounts": [{ "name": "disk", "mountPath": "/opt/db" }] });
            let spec = json!({ "template": { "spec": { "containers": [container] } }, "volumeClaimTemplates": [{ "metadata": { "name": "disk" } }] });
            let set = json!({ "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": { "name": "db" }, "spec": spec });
            let text = with_files(&[("db.yaml", &set.to_string())]).quorate("explain --from .").out;
            assert_eq!(text.contains("[ephemeral]"), is_known, "{owner}{database}: {text}");
        }
    }
}

#[test]
fn a_script_does_not_pass_for_servers_of_another_set() {
    let script = "rs.initiate({ _id: 'shop', members: [{ _id: 0, host: 'a:27017' }, { _id: 1, host: 'b:27017' }, { _id: 2, host: 'c:27017' }] })";
    for (options, code) in
        [("--replSet shop", 0), ("--replSet other", 2), ("--config /in/the/image", 2)]
    {
        let server = json!({ "image": "mongo", "command": options });
        let compose = serde_yaml_ng::to_string(
            &json!({ "services": { "a": server, "b": server, "c": server } }),
        )
        .unwrap();
        with_files(&[("compose.yaml", &compose), ("setup/set.js", script)])
            .quorate("explain --from .")
            .ends(code);
    }
}

fn compose(services: &Value) -> String {
    serde_yaml_ng::to_string(&json!({ "services": services })).expect("it is YAML")
}

#[test]
fn an_ensemble_only_passes_if_its_image_opens_a_port_for_clients() {
    for (tag, has_default) in [("", false), (":3.4.14", true), (":3.5", false), (":3.9-jre", false)]
    {
        for port in ["", ";2181"] {
            let list = [1, 2, 3].map(|id| format!("server.{id}=z{id}:2888:3888{port}")).join(" ");
            let one = json!({ "image": format!("zookeeper{tag}"), "environment": { "ZOO_SERVERS": list } });
            with_files(&[("compose.yaml", &compose(&json!({ "z1": one, "z2": one, "z3": one })))])
                .quorate("explain --from .")
                .ends(if has_default || !port.is_empty() { 0 } else { 2 });
        }
    }
}

#[test]
fn redis_is_one_cluster_however_its_services_are_divided_between_two_machines() {
    let sentinel =
        "redis-server --sentinel monitor shop first 6379 2 --sentinel resolve-hostnames yes";
    let others = ["redis-server --replicaof first 6379", sentinel, sentinel, sentinel];
    for division in 0..1 << others.len() {
        let mut files = [json!({ "first": { "image": "redis" } }), json!({})];
        for (place, command) in others.iter().enumerate() {
            files[division >> place & 1][format!("s{place}")] =
                json!({ "image": "redis", "command": command });
        }
        let [a, b] = files.map(|it| compose(&it));
        let shell = with_files(&[("a/compose.yaml", &a), ("b/compose.yaml", &b)]);
        let out = shell.quorate("explain --from . --may-lose-writes").ends(0).out;
        assert!(out.contains("on 5 nodes"), "{out}");
    }
}

#[test]
fn a_level_that_is_given_is_not_asked_for() {
    let one = json!({ "image": "cassandra", "environment": { "CASSANDRA_SEEDS": "a" } });
    let shell = with_files(&[("compose.yaml", &compose(&json!({ "a": one, "b": one, "c": one })))]);
    for given in ["", "--read QUORUM", "--write QUORUM", "--read QUORUM --write QUORUM"] {
        let out = shell.quorate(&format!("explain --from . --rf 3 --details {given}")).out;
        for level in ["read", "write"] {
            let is_asked = out.contains(&format!("whether clients {level}"));
            assert_eq!(is_asked, !given.contains(level), "{given}: {out}");
        }
    }
}

#[test]
fn logins_are_not_blamed_for_a_default_that_a_script_alters() {
    let variables = json!({ "CASSANDRA_SEEDS": "a" });
    let one = json!({ "image": "bitnami/cassandra", "environment": variables });
    let file = compose(&json!({ "a": one, "b": one, "c": one }));
    for (statement, alters) in
        [("ALTER KEYSPACE", true), ("alter keyspace", true), ("DESCRIBE KEYSPACE", false)]
    {
        for path in ["setup.sh", "scripts/logins.sh"] {
            let script = format!("cqlsh -e \"{statement} system_auth $MORE\"\n");
            let shell = with_files(&[("compose.yaml", &file), (path, &script)]);
            let out = shell.quorate("explain --from .").ends(2).out;
            assert_eq!(out.contains(&format!("{path}:1")), alters, "{out}");
            assert_eq!(out.contains("its default of 1"), !alters, "{out}");
        }
    }
}

#[test]
fn config_servers_write_with_a_majority_whatever_clients_do() {
    let script = "rs.initiate({ _id: 'set', members: [{ _id: 0, host: 'a:1' }, { _id: 1, host: 'b:1' }, { _id: 2, host: 'c:1' }] })";
    for (image, options) in [("mongo:4", ""), ("mongo:7", "?w=1")] {
        for (role, code) in [("--configsvr", 0), ("--shardsvr", 1)] {
            let one = json!({ "image": image, "command": format!("--replSet set {role}") });
            let app = json!({ "image": "shop", "environment": { "URL": format!("mongodb://router/{options}") } });
            let file = compose(&json!({ "a": one, "b": one, "c": one, "app": app }));
            with_files(&[("compose.yaml", &file), ("set.js", script)])
                .quorate("explain --from .")
                .ends(code);
        }
    }
}

#[test]
fn against_a_base_only_what_is_worse_fails() {
    for (before, after) in (1..=5).flat_map(|before| (1..=5).map(move |after| (before, after))) {
        let shell =
            with_files(&[("base/compose.yaml", &etcd(before)), ("compose.yaml", &etcd(after))]);
        let report = shell.quorate("explain --from . --against base --json").json();
        let has = |rule: &str| open(&report).iter().any(|it| it.starts_with(rule));
        assert_eq!(has("failures"), before >= 3 && after < 3, "{before} to {after}: {report:#}");
        assert!(before > after || open(&report).is_empty(), "{report:#}");
        let tells =
            |rule: &str| report["findings"].as_array().unwrap().iter().any(|it| it["rule"] == rule);
        assert_eq!(tells("shrunk"), after < before, "{before} to {after}: {report:#}");
        assert!(
            before < 2 || after < before + 2 || tells("unsafe-change"),
            "{before} to {after}: {report:#}"
        );
    }
}

#[test]
fn the_risks_of_pods_follow_from_their_rules() {
    const APART: &str = "affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: \
                             [{ topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: etcd } } }] } }";
    for choice in 0..16 {
        let [is_apart, is_kept, is_strict, is_large] = [1, 2, 4, 8].map(|bit| choice & bit != 0);
        let members: Vec<String> = (0..if is_large { 5 } else { 3 })
            .map(|number| format!("etcd-{number}=http://etcd-{number}.etcd:2380"))
            .collect();
        let text = format!(
            "apiVersion: apps/v1\nkind: StatefulSet\nmetadata: {{ name: etcd }}\nspec:\n  replicas: {}\n  serviceName: etcd\n  template:\n    \
                 metadata: {{ labels: {{ app: etcd }} }}\n    spec:\n      {}\n      volumes: [{{ name: data, {} }}]\n      containers:\n      \
                 - {{ name: etcd, image: etcd, args: ['--data-dir=/data', '--initial-cluster={}'], volumeMounts: [{{ name: data, mountPath: /data, subPathExpr: $(POD) }}] }}\n\
                 ---\napiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: {{ name: etcd }}\n\
                 spec: {{ maxUnavailable: {}, selector: {{ matchLabels: {{ app: etcd }} }} }}\n",
            members.len(),
            if is_apart { APART } else { "" },
            if is_kept { "persistentVolumeClaim: { claimName: data }" } else { "emptyDir: {}" },
            members.join(","),
            if is_strict { 1 } else { 2 },
        );
        let shell = with_files(&[("etcd.yaml", &text)]);
        let found = open(&shell.quorate("explain --from . --json").json());
        let expected = [
            ("one-machine", !is_apart),
            ("ephemeral", !is_kept),
            ("evictions", !is_strict && !is_large),
        ];
        for (rule, is_expected) in expected {
            assert_eq!(
                found.iter().any(|it| it.starts_with(rule)),
                is_expected,
                "{rule} in {found:?} for\n{text}"
            );
        }
        // The gate for one file agrees.
        shell
            .quorate("explain --from etcd.yaml --failures 1")
            .ends(expected.iter().any(|(_, is_expected)| *is_expected).into());
    }
}
