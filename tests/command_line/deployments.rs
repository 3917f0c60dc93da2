//! `explain` for the cluster that a user has: its nodes, its own files, the operator's questions, and the gate.

use quorate_databases::MODELLED_SYSTEMS;
use serde_json::{Value, json};

use super::{Shell, project};
use crate::size::{all_or_each, full_or};

/// The options for files of the real programs.
fn from(files: &str) -> String {
    let paths = files.split(' ').map(|file| project(&format!("tests/deployments/{file}")));
    format!("--from {}", paths.collect::<Vec<_>>().join(" "))
}

fn answer(arguments: &str, code: i32) -> Value {
    Shell::new().quorate(&format!("explain {arguments} --json")).ends(code).json()
}

fn both(reads: impl Into<Value>, writes: impl Into<Value>) -> Value {
    json!({ "reads": reads.into(), "writes": writes.into() })
}

#[test]
fn the_headline_has_the_worst_weakness() {
    for (arguments, expected) in [
        (
            "cassandra --rf us=3,eu=3,ap=2 --read LOCAL_QUORUM --write LOCAL_QUORUM",
            "losing one node stops reads and writes in ap",
        ),
        (
            "cassandra --nodes 12 --rf 3",
            "Linearizability if clocks agree; survives any 1 failed node",
        ),
        ("cassandra --nodes 12 --racks 2 --rf 3", "losing any one rack stops reads and writes"),
        ("etcd --rf east=2,west=1", "losing region east stops reads and writes"),
        ("zookeeper --rf 5 --zone east=n1,n2,n3 --zone west=n4,n5", "losing region east stops"),
        (
            "kafka --nodes east=3,west=3 --rf 4 --min-insync 2 --controllers east=2,west=1",
            "losing region east stops",
        ),
        ("mongodb --rf 3 --node n3:role=arbiter", "a failover can lose acknowledged writes"),
        ("mongodb --rf 3 --node n3:role=arbiter --write majority", "losing one node stops writes"),
        ("mongodb --rf 3 --node n3:role=arbiter --write 3", "writes fail even with all nodes up"),
        ("galera --rf 3 --node n1:weight=3", "losing one node stops reads and writes"),
        ("ceph --nodes 8 --set k=4 --set m=1", "losing one disk can lose acknowledged writes"),
        (
            "ceph --nodes 8 --set k=4 --set m=2 --monitors 1",
            "losing one node stops reads and writes",
        ),
        ("glusterfs --rf 2 --write auto", "Regularity; losing one node stops reads and writes"),
        ("kafka --rf 1 --min-insync 2", "losing one node stops reads and writes"),
    ] {
        let summary = &answer(arguments, 0)["summary"];
        assert!(
            summary.as_str().is_some_and(|text| text.contains(expected)),
            "{arguments}: {summary}"
        );
    }
}

#[test]
fn three_regions_have_a_short_answer() {
    let arguments =
        "explain cassandra --rf us=3,eu=3,ap=2 --read LOCAL_QUORUM --write LOCAL_QUORUM";
    let out = Shell::new().short(arguments).ends(0).out;
    assert!(
        out.lines().count() <= 40 && out.lines().all(|line| line.chars().count() <= 80),
        "{out}"
    );
}

#[test]
fn groups_of_zookeeper_need_a_majority_of_majorities() {
    let nodes: Vec<String> =
        (0..9).map(|node| format!("--node z{node}:group={}", node / 3)).collect();
    let now =
        |down| answer(&format!("zookeeper {} --down {down}", nodes.join(" ")), 0)["now"].take();
    assert_eq!(now("z0,z1,z2,z3,z6"), both(true, true));
    assert_eq!(now("z0,z1,z3,z4"), both(false, false));
}

#[test]
fn both_sides_of_a_partition_of_redis_take_writes() {
    let zones = answer("redis --rf east=1,west=2", 0)["zones"].take();
    assert!([0, 1].iter().all(|zone| zones[zone]["alone"] == both(true, true)), "{zones}");
}

#[test]
fn with_nodes_down_it_says_which_others_may_stop() {
    let cluster = "cassandra --nodes 6 --racks a,b,c --rf 3";
    let one = answer(&format!("{cluster} --down n2 --restart"), 1);
    assert_eq!((&one["now"], &one["may_stop"]), (&both(true, true), &json!(["n5"])));
    assert_eq!(one["restart"]["wait_for"], json!(["n2"]));
    assert_eq!(answer(&format!("{cluster} --down n1,b"), 0)["now"], both(false, false));
    let steps = answer(&format!("{cluster} --restart"), 0)["restart"]["steps"].take();
    assert_eq!(steps, json!([["n1", "n4"], ["n2", "n5"], ["n3", "n6"]]));
    let steps =
        answer("mongodb --rf 3 --node n1:role=primary --restart", 0)["restart"]["steps"].take();
    assert_eq!(steps, json!([["n2"], ["n3"], ["n1"]]));
    answer("etcd --rf 2 --restart", 1);
    answer("galera --rf 2 --restart", 0);
}

#[test]
fn the_files_of_each_system_are_answered_with_the_worst_dataset_first() {
    let kafka = answer(&from("kafka/topics.txt kafka/quorum.txt"), 0);
    let groups = kafka["groups"].as_array().expect("there are groups").iter();
    assert_eq!(
        groups.map(|group| group["datasets"][0].clone()).collect::<Vec<_>>(),
        ["scratch", "clicks", "orders"]
    );
    answer(&format!("{} --failures 1", from("kafka/topics.txt")), 1);
    answer(&format!("{} --failures 1 --only orders", from("kafka/topics.txt")), 2);
    answer(&format!("{} --failures 1 --only orders", from("kafka/topics.txt kafka/quorum.txt")), 0);
    for (files, system, survives) in [
        ("cassandra/status.txt cassandra/schema.cql", "cassandra", both(0, 0)),
        ("mongodb/mongosh.txt", "mongodb", both(1, 1)),
        ("postgresql/postgresql.conf postgresql/postgresql.auto.conf", "postgresql", both(3, 1)),
        ("zookeeper/zoo.cfg", "zookeeper", both(1, 1)),
        ("etcd/members.txt", "etcd", both(0, 0)),
        ("redis/redis-1.conf redis/sentinel-1.conf", "redis", both(2, 1)),
    ] {
        let answer = answer(&from(files), 0);
        assert_eq!(
            (&answer["system"], &answer["survives"]),
            (&json!(system), &survives),
            "{files}"
        );
    }
}

#[test]
fn what_files_say_against_a_cluster_fails_the_gate() {
    let shell = Shell::new();
    let members = "{host: 'a'}, {host: 'b'}, {host: 'c', priority: 0, secondaryDelaySecs: 3600}";
    for (text, code) in [
        (format!("{{_id: 'rs', members: [{members}]}}"), 1),
        (format!("{{_id: 'rs', members: [{}]}}", members.replace("3600", "0")), 0),
        ("server.1=a:1:2\rserver.2=b:1:2\rserver.3=c:1:2\r".to_owned(), 0),
        ("synchronous_standby_names = 'ANY 1 (a, b)'\n".to_owned(), 2),
        ("synchronous_standby_names = 'ANY 1 (a, b)'\nmax_wal_senders = 0\n".to_owned(), 254),
        ("Topic: t\tPartitionCount: 2\tReplicationFactor: 1\tConfigs:\n\tTopic: t\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\n".to_owned(), 254),
    ] {
        shell.write("file", &text);
        shell.quorate("explain --from file --failures 1").ends(code);
    }
}

#[test]
fn what_does_not_apply_is_refused() {
    for (arguments, expected) in [
        ("qdrant --rf 3", "--n 3 --r 1 --w 2"),
        ("etcd --rf 3 --node n1:role=arbiter", "etcd has no arbiter"),
        ("etcd --rf 3 --node n1:weight=2", "has no weight"),
        ("etcd --controllers 3", "its replicas vote"),
        ("etcd --nodes 5 --rf 3", "every node has all data"),
        ("cassandra --nodes 12 --rf us=3,eu=3", "--nodes us=N"),
        ("kafka --nodes 2 --rf 3", "there are 2"),
        ("cassandra --down n7", "no node, rack or region `n7`"),
        ("cassandra --clients-in eu", "needs several data centres"),
        ("ceph --rf 3 --set size=4", "conflicts"),
        ("ceph --nodes 8 --set k=4 --set m=2 --change k=3 --change m=3", "fixed"),
        ("nats --rf 7", "at most 5"),
        ("--search 3 --failures 1", "--search finds quorums"),
    ] {
        let errors = Shell::new().quorate(&format!("explain {arguments}")).ends(254).err;
        assert!(
            errors.split_whitespace().collect::<Vec<_>>().join(" ").contains(expected),
            "{arguments}: {errors}"
        );
    }
}

#[test]
fn the_page_for_a_review_keeps_names_as_text() {
    let shell = Shell::new();
    shell.quorate("explain etcd --node a|b --node <c> --node d --markdown page.md").ends(0);
    let page = std::fs::read_to_string(shell.path("page.md")).expect("it is written");
    assert!(
        page.starts_with("# Linearizability") && page.contains("| 1 | 1 | a\\|b, &lt;c> |"),
        "{page}"
    );
}

/// Returns whether the configuration is valid.
fn text_and_json_agree(shell: &Shell, arguments: &str) -> bool {
    let called = shell.quorate(&format!("explain {arguments}"));
    if called.code == Some(254) {
        return false;
    }
    let (text, json) = (called.ends(0).out, answer(arguments, 0));
    // The quorums that simulate one key have their own table.
    let own = text.lines().take_while(|line| !line.starts_with("The quorums that simulate"));
    let rows = own.filter_map(|line| line.split_once("failures survived"));
    let figures = |column| {
        rows.clone()
            .filter_map(move |(_, row)| row.split_whitespace().nth(column))
            .map(|cell| cell.parse().unwrap_or(0_u64))
    };
    assert_eq!(json["survives"], both(figures(0).min(), figures(1).min()), "{arguments}\n{text}");
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase();
    let assumptions =
        json["assumptions"].as_array().expect("a list").iter().map(|one| &one["text"]);
    // The text names plain quorums by their store.
    let name = (!arguments.starts_with("quorums")).then_some(&json["name"]);
    let summary = [&json["summary"], &json["promise"]["because"]];
    for said in summary.into_iter().chain(name).chain(assumptions) {
        assert!(
            words.contains(&said.as_str().expect("it is text").to_lowercase()),
            "{arguments}: {said}\n{text}"
        );
    }
    true
}

#[test]
fn an_unsafe_change_gets_steps_and_a_command_that_shows_it() {
    for (arguments, steps) in [
        ("cassandra --change rf=5", &["to 4", "repair", "to 5", "repair"][..]),
        (
            "cassandra --read ONE --write ONE --change read=QUORUM --change write=QUORUM",
            &["read at QUORUM", "write at QUORUM", "repair"],
        ),
        (
            "cassandra --read ONE --write ALL --change read=QUORUM --change write=QUORUM",
            &["read at QUORUM", "write at QUORUM"],
        ),
        (
            "cassandra --rf a=3 --read LOCAL_QUORUM --write LOCAL_QUORUM --change rf=a=3,b=3",
            &["a=3,b=3", "rebuild", "use b"],
        ),
        ("etcd --change rf=5", &["to 4", "caught up", "to 5"]),
    ] {
        let change = answer(arguments, 1)["change"].take();
        let found = change["steps"].as_array().expect("there are steps");
        let is_alike =
            |(found, step): (&Value, &&str)| found.as_str().is_some_and(|text| text.contains(step));
        assert!(
            found.len() == steps.len() && found.iter().zip(steps).all(is_alike),
            "{arguments}: {found:?}"
        );
        let command = change["hazard"]["command"].as_str().expect("the simulator shows it");
        Shell::new().quorate(&command["quorate ".len()..]).ends(0);
    }
    answer("kafka --min-insync 2 --change rf=5", 0);
    answer("kafka --min-insync 2 --change rf=5 --change min.insync.replicas=4", 1);
    answer("etcd --change read=serializable", 1);
    answer("kafka --min-insync 2 --change min.insync.replicas=1", 1);
    answer("cassandra --down n1 --change write=ALL", 1);
}

#[test]
fn the_gate_fails_for_each_requirement_that_is_missed() {
    for (arguments, unmet) in [
        ("kafka --min-insync 2 --failures 1", None),
        ("kafka --min-insync 2 --failures 2", Some("failures")),
        ("kafka --min-insync 2 --failures 1 --down n1", Some("failures")),
        ("kafka --failures 1", Some("durability")),
        ("kafka --failures 1 --may-lose-writes", None),
        ("cassandra --consistency linearizable", Some("consistency")),
        (
            "cassandra --read QUORUM --write QUORUM --consistency weakly-regular --nodes 6 --rf 3 --racks 3 --lose-rack",
            None,
        ),
        ("cassandra --lose-rack", Some("rack")),
        ("etcd --rf a=2,b=1 --lose-data-centre", Some("data-centre")),
        ("cassandra --set durable_writes=false --failures 1", Some("durability")),
        ("cassandra --read QUORUM --write QUORUM --nodes 2 --rf 3 --failures 1", Some("failures")),
        ("mongodb --rf 2 --node a:role=arbiter --write majority --failures 1", Some("failures")),
        (
            "cassandra --rf a=3,b=1 --read QUORUM --write LOCAL_QUORUM --clients-in a --lose-data-centre --may-lose-writes",
            Some("data-centre"),
        ),
        ("etcd --max-latency 1us --rounds 1", Some("latency")),
    ] {
        let answer = answer(arguments, unmet.is_some().into());
        assert_eq!(answer["unmet"][0]["requirement"].as_str(), unmet, "{arguments}");
    }
}

#[test]
fn every_command_takes_a_deployment() {
    let shell = Shell::new();
    let nodes = "[[nodes]]\ncount = 6\nrack = [\"a\", \"b\", \"c\"]\n";
    shell.write(
        "d.toml",
        format!(
            "system = \"cassandra\"\nrf = 3\n[settings]\nread = \"ONE\"\nwrite = \"ONE\"\n{nodes}"
        ),
    );
    assert!(shell.quorate("explain d.toml").ends(0).out.contains("ONE/ONE, on 6 nodes"));
    shell.quorate("recommend --from d.toml --consistency eventual --lose-rack --may-lose-writes --rounds 1").ends(0);
    for command in [
        "run --ops 2000 --seed 1 --expect promise",
        "prove --states 200000 --expect stale-read",
        "torture --runs 2 --ops 300 --expect promise",
    ] {
        let called = shell.quorate(&format!("{command} --from d.toml")).ends(0);
        assert!(called.err.contains("without the other nodes"), "{command}: {}", called.err);
    }
    let called = shell.quorate("compare --from d.toml --rounds 1 --nemesis healthy --ops 200");
    assert!(called.out.contains("A full repair ends"), "{called:#?}");
}

#[test]
fn a_recommendation_is_for_the_partitions_of_all_topics() {
    let shell = Shell::new();
    let topic = |name, nodes| format!("[[datasets]]\nname = \"{name}\"\npartitions = [{nodes}]\n");
    let topics = topic("apart", "['n1', 'n2', 'n3']") + &topic("together", "['n1', 'n4', 'n7']");
    shell.write(
        "d.toml",
        format!("system = 'kafka'\n[[nodes]]\ncount = 7\nrack = ['a', 'b', 'c']\n{topics}"),
    );
    let arguments =
        "recommend --from d.toml --consistency eventual --lose-rack --controllers 3 --rounds 1";
    shell.quorate(&format!("{arguments} --only apart")).ends(0);
    shell.quorate(arguments).ends(1);
}

#[test]
fn what_is_recommended_is_confirmed_by_its_command() {
    let shell = Shell::new();
    let out = shell.quorate("recommend cassandra --read SERIAL --rounds 1").ends(0).out;
    let words: Vec<&str> = out.split_whitespace().collect();
    let command =
        words.iter().skip_while(|word| **word != "quorate").skip(1).filter(|word| **word != "\\");
    shell
        .quorate(&format!("{} --seed 1 --ops 2000", command.copied().collect::<Vec<_>>().join(" ")))
        .ends(0);
    shell.quorate("recommend cassandra --read QUORUM --write ONE --rounds 1").ends(1);
    shell.quorate("recommend etcd --rf 2 --failures 1 --rounds 1").ends(1);
}

#[test]
fn recommend_goes_on_after_finalists_that_miss_a_limit() {
    let shell = Shell::new();
    shell.write("rtt.csv", "rtt_ms,us,eu,ap\nus,1,80,150\neu,80,1,220\nap,150,220,1\n");
    let line = "recommend cassandra --rf us=3,eu=3,ap=2 --consistency eventual --max-stale 0.01 --latencies rtt.csv";
    shell.quorate(&format!("{line} {}", full_or("", "--rounds 2 --ops 300"))).ends(0);
}

#[test]
fn text_and_json_agree_for_the_defaults() {
    let shell = Shell::new();
    assert!(
        MODELLED_SYSTEMS
            .iter()
            .all(|system| text_and_json_agree(&shell, &format!("{} --rf 2", system.name)))
    );
    assert!(text_and_json_agree(&shell, "cassandra --rf a=3,b=3 --read LOCAL_QUORUM --write ANY"));
}

#[test]
fn text_and_json_agree_for_every_setting() {
    let shell = Shell::new();
    let clusters = MODELLED_SYSTEMS
        .iter()
        .flat_map(|system| [("1", 1), ("3", 3), ("4", 4), ("a=3,b=2", 5)].map(|rf| (system, rf)));
    for (system, (rf, n)) in all_or_each(clusters, 5) {
        let values = system.settings.iter().flat_map(|setting| {
            setting.values(n).map(|value| format!("--set {}={value}", setting.option))
        });
        let values = values.filter(|value| value.matches(' ').count() == 1);
        let values = all_or_each(values, 11).into_iter().chain([String::new()]);
        let valid = values.filter(|value| {
            text_and_json_agree(&shell, format!("{} --rf {rf} {value}", system.name).trim())
        });
        assert!(valid.count() > 0, "{} --rf {rf}", system.name);
    }
}
