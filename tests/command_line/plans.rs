//! A plan prints no command that the tests on real clusters do not run, and names the tool that manages a cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use serde_json::Value;

use super::{Shell, project};

fn table(path: &str) -> BTreeMap<String, Value> {
    toml::from_str(&fs::read_to_string(project(path)).expect("it is there")).expect("it is TOML")
}

fn texts<'a>(values: impl IntoIterator<Item = &'a Value>) -> BTreeSet<&'a str> {
    values.into_iter().filter_map(Value::as_str).collect()
}

fn fields(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_object().into_iter().flat_map(serde_json::Map::values)
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

#[track_caller]
fn assert_only_words(text: &str) {
    const SYNTAX: [&str; 9] = ["`", " -", "&&", "|", "$", "()", "ALTER ", "SELECT ", "SET "];
    const PROGRAMS: [&str; 9] =
        ["ctl ", "-cli ", ".sh ", "nodetool ", "psql ", "docker ", "consul ", "ceph ", "nats "];
    let found = SYNTAX.iter().chain(&PROGRAMS).find(|mark| text.contains(**mark));
    assert_eq!(found, None, "this looks like a command: {text}");
}

#[test]
fn a_test_on_the_real_program_runs_every_command_of_the_table() {
    let mut tested = table("tests/connect/plan_commands.toml");
    let files = fs::read_dir(project("tests/connect")).expect("it is there").flatten();
    let tests: String = files
        .filter(|file| file.file_name().to_string_lossy().starts_with("test_plan_"))
        .map(|file| fs::read_to_string(file.path()).expect("it is text"))
        .collect();
    for (name, section) in table("src/explain/procedures.toml") {
        let of_rows = fields(&section).map(|row| &row["command"]);
        let commands = texts(of_rows.chain(fields(&section["set-commands"])));
        assert_eq!(commands, texts(items(&tested.remove(&name).unwrap_or_default())), "{name}");
        let has_test = tests.contains(&format!("every_command(\"{name}\","));
        assert!(has_test || commands.is_empty(), "no test runs the commands of {name}");
        texts(fields(&section).map(|row| &row["how"])).into_iter().for_each(assert_only_words);
    }
    assert!(tested.is_empty(), "{tested:?}");
}

fn plan(shell: &Shell, arguments: &str) -> Vec<Value> {
    let answer = shell.quorate(&format!("explain {arguments} --json")).json();
    items(&answer["restart"]["plan"]).chain(items(&answer["change"]["plan"])).cloned().collect()
}

/// Whether a command is a template with a word in the place of each pair of braces.
fn fits(template: &str, command: &str) -> bool {
    let [expected, found] = [template, command].map(|text| text.split(' '));
    expected.clone().count() == found.clone().count()
        && expected.zip(found).all(|(expected, found)| expected == found || expected.contains('{'))
}

const CLOUD_NATIVE: &str = "apiVersion: postgresql.cnpg.io/v1\nkind: Cluster\nmetadata: {name: db}\n\
    spec:\n  instances: 3\n";
const STRIMZI: &str = "apiVersion: kafka.strimzi.io/v1beta2\nkind: Kafka\nmetadata: {name: k}\nspec:\n  \
    zookeeper: {replicas: 3}\n  kafka: {replicas: 3, config: {default.replication.factor: 3}}";
const CASS_OPERATOR: &str = "apiVersion: cassandra.datastax.com/v1beta1\nkind: CassandraDatacenter\n\
    metadata: {name: dc}\nspec: {clusterName: c, size: 3}";

#[test]
fn a_cluster_in_containers_gets_the_way_of_its_tool_and_no_command_for_a_host() {
    let shell = Shell::new();
    let members = "a=http://a:2380,b=http://b:2380,c=http://c:2380";
    let service = |name| {
        format!(
            "  {name}: {{image: etcd, command: 'etcd --name {name} --initial-cluster {members}'}}\n"
        )
    };
    let compose = format!("services:\n{}", ["a", "b", "c"].map(service).concat());
    for (text, tool) in [
        (CLOUD_NATIVE, "CloudNativePG"),
        (STRIMZI, "strimzi.io/manual-rolling-update"),
        (CASS_OPERATOR, "CassandraTask"),
        (&compose, "Compose"),
    ] {
        shell.write("cluster.yaml", text);
        let steps = plan(&shell, "--from cluster.yaml --restart");
        assert!(!steps.is_empty(), "{tool}");
        for step in steps {
            assert!(step["command"].is_null(), "{step}");
            assert!(
                step["action"] != "restart" || step["how"].to_string().contains(tool),
                "{step}"
            );
        }
    }
}

#[test]
fn a_setting_is_changed_as_its_server_or_patroni_takes_it() {
    let shell = Shell::new();
    let [step] = &plan(&shell, "postgresql --rf 3 --change synchronous_mode=quorum")[..] else {
        panic!("Patroni changes its mode in one step");
    };
    assert!(step["command"].to_string().contains("--set synchronous_mode=quorum"), "{step}");
    assert_says(
        &shell,
        "postgresql --rf 3 --change synchronous_mode=true",
        0,
        "The change is safe",
    );
    let step = &plan(&shell, "redis --rf 3 --change appendfsync=off")[0];
    assert!(step["command"].to_string().contains("config set appendonly no"), "{step}");
    assert_eq!(step["run_on"], serde_json::json!(["n1", "n2", "n3"]));
    let step = &plan(&shell, "postgresql --rf 3 --change synchronous_standby_names=n2,\"$x\"")[0];
    assert!(step["command"].is_null(), "{step}");
}

#[track_caller]
fn assert_says(shell: &Shell, arguments: &str, code: i32, expected: &str) {
    let called = shell.quorate(&format!("explain {arguments}")).ends(code);
    let said = (called.out + &called.err).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(said.contains(expected), "{said}");
}

#[test]
fn patroni_hands_over_only_to_a_replica_that_follows_a_leader_of_its_own() {
    let shell = Shell::new();
    for (leader, others, code, expected) in [
        ("Leader", "| b | Replica | streaming | 7 | 0 |", 0, "patronictl switchover --leader a"),
        ("Leader", "| b | | running | 7 | 0.0 |", 0, "1. restart b"),
        ("Leader", "| b | | running | 7 | 30.0 |", 1, "lags by 30 MB"),
        ("Leader", "| b | Replica | running | 5 | 0 |", 1, "not on the leader's timeline"),
        (
            "Leader",
            "| b | | running | 7 | 0 |\n| c | | streaming | 7 | 9 |",
            1,
            "it is not streaming",
        ),
        ("Standby Leader", "| b | Replica | streaming | 7 | 0 |", 1, "standby cluster"),
    ] {
        let heading = "|  Member  |  Role  | State | TL | Lag in MB |";
        shell.write("list.txt", format!("{heading}\n| a | {leader} | running | 7 | |\n{others}\n"));
        assert_says(
            &shell,
            "--from list.txt --restart --controllers 3 --down none",
            code,
            expected,
        );
    }
}

#[test]
fn the_configuration_of_a_standby_cluster_is_not_taken_for_a_primary() {
    let shell = Shell::new();
    let patroni = "scope: s\npostgresql: {}\nbootstrap:\n  dcs:\n    standby_cluster:";
    for (text, is_copy) in [
        (format!("{CLOUD_NATIVE}  replica: {{primary: east}}"), true),
        (format!("{CLOUD_NATIVE}  replica: {{primary: db}}"), false),
        (format!("{CLOUD_NATIVE}  replica: {{primary: east, self: east}}"), false),
        (format!("{patroni} {{host: east}}"), true),
        (format!("{patroni} {{}}"), false),
    ] {
        shell.write("cluster.yaml", text);
        let (code, expected) = if is_copy { (254, "takes no writes") } else { (0, "postgresql") };
        assert_says(&shell, "--from cluster.yaml --failures 0 --may-lose-writes", code, expected);
    }
}

/// A check of Redis Cluster with the primaries h0 to h2, and their replicas h3 to h5.
fn cluster_check(verdict: &str) -> String {
    let shard = |(primary, slots): (u8, &str)| {
        let replica = primary + 3;
        format!(
            "M: {primary:040} h{primary}:6379\n   slots:{slots} (5 slots) master\n\
             S: {replica:040} h{replica}:6379\n   slots: (0 slots) slave\n   replicates {primary:040}\n"
        )
    };
    let shards = [(0, "[0-3],[9]"), (1, "[4-8]"), (2, "[10-16383]")].map(shard).concat();
    format!(">>> Performing Cluster Check (using node h0:6379)\n{shards}{verdict}\n")
}

#[test]
fn each_primary_of_redis_cluster_hands_over_to_its_own_replica() {
    let shell = Shell::new();
    shell.write("check.txt", cluster_check("[OK] All nodes agree about slots configuration."));
    let steps = plan(&shell, "--from check.txt --restart");
    let handovers = steps.iter().filter(|step| step["action"] == "hand-over");
    let hosts: Vec<&Value> = handovers.map(|step| &step["run_on"][0]).collect();
    assert_eq!(hosts, ["h3:6379", "h4:6379", "h5:6379"]);
    assert_says(&shell, "--from check.txt --restart", 0, "take over from h0:6379");
    assert_says(&shell, "--from check.txt --change rf=3", 254, "several shards");
    shell.write("check.txt", cluster_check("[ERR] Nodes don't agree about configuration!"));
    assert_says(&shell, "--from check.txt --restart", 2, "the nodes disagree");
    shell.write("check.txt", cluster_check(""));
    assert_says(&shell, "--from check.txt --restart", 254, "expected all output");
    shell.write("other.txt", "hello");
    assert_says(&shell, "--from other.txt", 254, "patronictl list");
}

#[test]
fn each_step_of_each_system_has_a_tested_command_or_only_words_and_a_page() {
    // These have no vendor that documents how to operate them.
    const WITHOUT_PAGES: [&str; 5] = ["chubby", "dynamo", "dynamodb", "quorums", "voldemort"];
    let (shell, tested) = (Shell::new(), table("tests/connect/plan_commands.toml"));
    let refusal = shell.quorate("explain nothing --rf 3").ends(254).err;
    let (_, names) = refusal.split_once("expected one of").expect("it lists the systems");
    let names: Vec<&str> =
        names.split('.').take(1).flat_map(|all| all.split(',')).map(str::trim).collect();
    assert!(names.len() > 15, "{refusal}");
    for system in names {
        let questions = ["--restart", "--change rf=4", "--change rf=2", "--down n3 --change rf=2"];
        let steps =
            questions.map(|asked| plan(&shell, &format!("{system} --rf 3 {asked}"))).concat();
        assert!(!steps.is_empty(), "{system}");
        let templates = texts(tested.get(system).into_iter().flat_map(items));
        for step in &steps {
            texts([&step["text"], &step["how"]]).into_iter().for_each(assert_only_words);
            let is_backed = match step["command"].as_str() {
                Some(command) => templates.iter().any(|template| fits(template, command)),
                None if step["text"].to_string().contains("in all clients") => true,
                None => step["pages"][0].is_string() || WITHOUT_PAGES.contains(&system),
            };
            assert!(is_backed, "{system}: {step}");
        }
    }
}
