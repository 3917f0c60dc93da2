//! The vendors' names and commands have the vendors' meaning, and advice in their words works as it is printed.

use crate::next::{pasted, suggestion};
use crate::shell::{Called, Shell};

/// Both outputs in one line.
fn said(answer: &Called) -> String {
    format!("{} {}", answer.out, answer.err).split_whitespace().collect::<Vec<_>>().join(" ")
}

fn headline(answer: &Called) -> String {
    let (first, _) = answer.out.split_once("\n\n").expect("it has paragraphs");
    first.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn runbook(shell: &Shell, database: &str, steps: &str) -> Called {
    let steps = steps.replace("; ", "\n");
    let like = format!("database = '{database}'\nrf = 3\nnodes = 5");
    shell.write("w.toml", format!("runbook = {steps:?}\n[like]\n{like}"));
    shell.short("explain w.toml")
}

/// The first text in backticks after a word.
fn quoted_after<'t>(text: &'t str, word: &str) -> &'t str {
    let (_, rest) = text.split_once(word).unwrap_or_else(|| panic!("no {word}: {text}"));
    rest.split('`').nth(1).expect("it quotes a command")
}

#[test]
fn the_repair_of_another_vendor_is_refused_with_one_that_works() {
    let shell = Shell::new();
    let steps = |repair: &str| format!("write; wipe n3; {repair}; wipe n4; {repair}; read");
    for (database, repair) in [
        ("scylla", "nodetool repair"),
        ("scylla", "nodetool repair -pr orders"),
        ("scylladb", "sudo /usr/bin/nodetool repair -full"),
        ("cassandra", "nodetool cluster repair"),
    ] {
        let error = said(&runbook(&shell, database, &steps(repair)).ends(254));
        runbook(&shell, database, &steps(quoted_after(&error, "expected"))).ends(0);
    }
}

#[test]
fn a_pass_names_a_repair_that_may_be_incremental_if_a_node_has_lost_data() {
    let shell = Shell::new();
    for (before, options, is_named) in [
        ("wipe n3", "", true),
        ("back-up n3; write; restore n3", "orders", true),
        ("wipe n3", "--incremental-mode full", false),
        ("wipe n3", "--incremental-mode=disabled", false),
        ("stop n3; write; start n3", "", false),
    ] {
        let steps = format!("write; {before}; ssh n1 nodetool cluster repair {options}; read");
        let answer = runbook(&shell, "scylla", &steps).ends(0);
        assert_eq!(headline(&answer).contains("incremental"), is_named, "{steps}: {answer:?}");
    }
}

#[test]
fn a_repair_of_primary_ranges_needs_every_node() {
    let shell = Shell::new();
    for options in ["-pr -force -full", "--full --partitioner-range --force"] {
        let steps = |before: &str, repair: &str| format!("write; {before}; {repair}; read");
        let repair = format!("nodetool repair {options}");
        runbook(&shell, "cassandra", &steps("wipe n4", &repair)).ends(0);
        let error = said(&runbook(&shell, "cassandra", &steps("stop n4", &repair)).ends(254));
        runbook(&shell, "cassandra", &steps("stop n4", quoted_after(&error, "first"))).ends(0);
    }
}

/// Each way to say that Patroni manages a cluster, in each of its modes.
fn patroni_clusters() -> Vec<String> {
    let mut all = vec!["patroni".to_owned()];
    for mode in [
        "synchronous_mode=false",
        "synchronous_mode=on",
        "synchronous_mode=quorum --set 'synchronous_standby_names=ANY 2'",
        "patroni=synchronous_mode --set synchronous_node_count=1",
    ] {
        all.push(format!("postgresql --set {mode}"));
    }
    all
}

#[test]
fn the_next_command_for_patroni_has_its_settings_and_keeps_its_promise() {
    let shell = Shell::new();
    for (cluster, nodes) in patroni_clusters().iter().zip([3, 4, 5].into_iter().cycle()) {
        let call = format!("explain {cluster} --rf {nodes}");
        let (purpose, next) = suggestion(&call, &pasted(&shell, &call).ends(0));
        let added = next.strip_prefix("explain").expect("it is the same command");
        let count = |text: &str| text.matches("synchronous_standby_names").count();
        assert!(count(added) == count(&call) && count(&purpose) == 0, "{call}: {purpose} {next}");
        let (_, promised) = purpose.split_once(" gives ").expect("it promises a guarantee");
        let (promised, _) = promised.split_once(" (").expect("it says what that means");
        let answer = headline(&pasted(&shell, &next).ends(0)).to_lowercase();
        assert!(answer.contains(promised), "{next}: {answer}");

        let call = format!("{call} --failures 1");
        let (purpose, next) = suggestion(&call, &pasted(&shell, &call).ends(1));
        assert!(purpose.starts_with("This meets") && count(&next) == count(&call), "{next}");
        pasted(&shell, &next).ends(0);
    }
}

#[test]
fn the_settings_of_patroni_change_only_their_own_part() {
    let shell = Shell::new();
    let explained = |settings: &str| {
        said(&pasted(&shell, &format!("explain postgresql --rf 4 {settings}")).ends(0))
    };
    for settings in [
        "--set patroni=synchronous_mode_strict --set synchronous_node_count=2",
        "--set synchronous_node_count=2 --set synchronous_mode_strict=on --set synchronous_mode=on",
        "--set patroni=synchronous_mode --set synchronous_mode_strict=true --set synchronous_node_count=2",
    ] {
        let answer = explained(settings);
        assert!(answer.contains("FIRST 2 patroni=synchronous_mode_strict"), "{answer}");
        assert!(!answer.contains("overwrites"), "{answer}");
    }
    for (list, mode, is_overwritten) in [
        ("ANY 3", "quorum", true),
        ("ANY 1 (a, b)", "quorum", true),
        ("ANY 1", "true", true),
        ("ANY 1", "quorum", false),
        ("ANY 3", "false", false),
    ] {
        let answer = explained(&format!(
            "--set 'synchronous_standby_names={list}' --set synchronous_mode={mode}"
        ));
        assert_eq!(answer.contains("Patroni overwrites"), is_overwritten, "{answer}");
        assert_eq!(answer.contains("=ANY 3 patroni"), mode == "false", "{answer}");
    }
}

/// The table of `patronictl list` for members of which so many are synchronous.
fn patroni_table(members: usize, synchronous: usize) -> String {
    let row = |number: usize| {
        let (role, state) = match number {
            0 => ("Leader", "running"),
            _ if number <= synchronous => ("Sync Standby", "streaming"),
            _ => ("Replica", "streaming"),
        };
        format!("| db{number} | 10.1.0.{number} | {role} | {state} | 2 | 0 |\n")
    };
    let rows: String = (0..members).map(row).collect();
    format!("+ Cluster: ledger (12) +\n| Member | Host | Role | State | TL | Lag in MB |\n{rows}")
}

#[test]
fn a_fix_for_patroni_has_its_settings_and_ends_the_miss() {
    let shell = Shell::new();
    for (members, synchronous, wish) in [
        (3, 0, "--failures 1"),
        (3, 1, "--failures 1"),
        (5, 1, "--failures 1"),
        (4, 1, "--zone a=db0,db1 --zone b=db2 --zone c=db3 --lose-data-centre --may-lose-writes"),
    ] {
        shell.write("list.txt", patroni_table(members, synchronous));
        let call = format!("explain --from list.txt {wish}");
        let answer = said(&shell.quorate(&call).ends(1));
        assert!(!answer.contains("set synchronous_standby_names"), "{answer}");
        let (_, fix) = answer.split_once(": set ").unwrap_or_else(|| panic!("{call}: {answer}"));
        let is_of_fix =
            |word: &&str| word.starts_with("synchronous_") || ["and", "set"].contains(word);
        let settings = fix.split(' ').take_while(is_of_fix).filter(|word| word.contains('='));
        let options: String =
            settings.flat_map(|word| [" --set ", word.trim_end_matches(',')]).collect();
        let fixed = shell.quorate(&format!("{call}{options}"));
        // The table does not show Patroni's store, which may leave the answer open.
        assert!(matches!(fixed.code, Some(0 | 2)), "{call}{options}: {fixed:#?}");
    }
}

#[test]
fn a_recommendation_for_patroni_passes_as_options() {
    let shell = Shell::new();
    let answer = shell.short("recommend patroni --read primary --write on --rounds 1").ends(0);
    let headline = headline(&answer);
    assert!(headline.contains("synchronous_mode_strict=true"), "{headline}");
    let settings: Vec<&str> = headline.split(' ').filter(|word| word.contains('=')).collect();
    shell
        .short(&format!("explain patroni --failures 1 --set {}", settings.join(" --set ")))
        .ends(0);
}

#[test]
fn the_loss_of_a_data_centre_never_passes_without_patronis_store() {
    let shell = Shell::new();
    for (regions, code) in [("a=2,b=2", 1), ("a=1,b=1,c=1", 2)] {
        let call = format!("explain patroni --rf {regions} --lose-data-centre --may-lose-writes");
        let answer = pasted(&shell, &call).ends(code);
        assert!(headline(&answer).contains("etcd"), "{answer:?}");
        pasted(&shell, &suggestion(&call, &answer).1).ends(0);
    }
}

#[test]
fn a_redis_cluster_needs_a_node_of_each_shard_and_most_primaries() {
    let shell = Shell::new();
    for (shards, copies) in [(3, 1), (3, 2), (3, 3), (4, 3), (5, 2), (5, 3)] {
        let survived = usize::min(copies - 1, (shards - 1) / 2);
        let gate = |failures: usize| {
            let nodes = shards * copies;
            format!(
                "explain redis-cluster --nodes {nodes} --rf {copies} --failures {failures} --may-lose-writes"
            )
        };
        assert!(headline(&shell.short(&gate(survived)).ends(0)).contains("shards"));
        let call = gate(survived + 1);
        let answer = shell.short(&call).ends(1);
        if survived < 2 {
            pasted(&shell, &suggestion(&call, &answer).1).ends(0);
        }
    }
    for (options, code) in [
        ("--racks 3 --lose-rack", 0),
        ("--racks 2 --lose-rack", 1),
        ("--nodes a=2,b=2,c=2 --lose-data-centre", 0),
        ("--nodes a=3,b=3 --lose-data-centre", 1),
        ("--nodes 7", 254),
        ("--sentinels 3", 254),
    ] {
        shell.short(&format!("explain redis-cluster {options} --may-lose-writes")).ends(code);
    }
}

#[test]
fn a_name_that_is_read_in_one_of_two_ways_says_so() {
    let answer = Shell::new().short("explain mariadb --rf 3 --failures 1").ends(0);
    assert!(headline(&answer).contains("Galera"), "{answer:?}");
}

#[test]
fn a_product_that_quorate_cannot_start_is_refused_with_what_it_can_do() {
    let shell = Shell::new();
    for name in ["patroni", "mariadb"] {
        let error = said(&shell.quorate(&format!("run --system {name}")).ends(254));
        assert!(error.contains(&format!("--like {name}")), "{error}");
        assert!(said(&shell.quorate(&format!("run --like {name} --ops 20"))).contains("simulated"));
    }
}

#[test]
fn set_takes_the_names_of_the_vendors_or_says_why_not() {
    let shell = Shell::new();
    let explained = |options: &str| shell.quorate(&format!("explain {options}"));
    for (vendors, own) in [
        ("kafka --set request.required.acks=1", "kafka --acks 1"),
        ("kafka --request.required.acks 0", "kafka --acks 0"),
        ("riak --set last_write_wins=true --set basic_quorum=false", "riak"),
        ("patroni --set failsafe_mode=false", "patroni"),
    ] {
        assert_eq!(headline(&explained(vendors).ends(0)), headline(&explained(own)), "{vendors}");
    }
    for options in ["riak --set basic_quorum=true", "patroni --set failsafe_mode=true"] {
        assert!(said(&explained(options).ends(254)).contains("has no rule"), "{options}");
    }
}

#[test]
fn the_internal_topics_of_kafka_count_as_options_too() {
    let shell = Shell::new();
    let gate = |settings: &str| {
        shell.short(&format!("explain kafka --rf 3 --min-insync 2 --failures 1 --set {settings}"))
    };
    // The topic of offsets inherits min.insync.replicas.
    for (factor, code) in [(1, 1), (2, 1), (3, 0)] {
        let answer = gate(&format!("offsets.topic.replication.factor={factor}")).ends(code);
        assert_eq!(headline(&answer).contains("__consumer_offsets"), code == 1, "{answer:?}");
    }
    for (setting, code) in [("min.isr=3", 1), ("min.isr=2", 0), ("replication.factor=1", 1)] {
        let setting = format!("transaction.state.log.{setting}");
        assert_eq!(headline(&gate(&setting).ends(0)).contains("transactions"), code == 1);
        gate(&format!("{setting} --set transactional.id=NAME")).ends(code);
    }
}

#[test]
fn a_pass_names_the_hosts_of_sentinels_and_the_sessions_of_zookeeper_if_they_decide() {
    let shell = Shell::new();
    for (call, word, is_named) in [
        ("redis --rf 2 --sentinels 2 --failures 1 --may-lose-writes", "hosts", true),
        ("redis --rf 3 --sentinels 3 --failures 1 --may-lose-writes", "hosts", false),
        ("zookeeper --rf 5 --consistency sequential", "session", true),
        ("zookeeper --rf 5 --consistency read-your-writes", "session", true),
        ("zookeeper --rf 5 --failures 2", "session", false),
    ] {
        let answer = shell.short(&format!("explain {call}")).ends(0);
        assert_eq!(headline(&answer).contains(word), is_named, "{answer:?}");
    }
    shell.short("explain redis --rf 2 --failures 1 --may-lose-writes").ends(1);
}
