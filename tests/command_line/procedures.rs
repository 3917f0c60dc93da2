//! What `explain` says about a runbook: its table, its remedy, the vendors' rules, and the plans of changes.

use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use crate::shell::Shell;

const CASSANDRA: &str = "database = 'cassandra'\nrf = 3";
const TWO_CENTRES: &str = "database = 'cassandra'\nrf = 'eu=3,us=3'\nsettings = { read = 'LOCAL_QUORUM', write = 'LOCAL_QUORUM' }";

fn write(shell: &Shell, like: &str, steps: &str) {
    shell.write(
        "w.toml",
        format!("runbook = '''\n{}\n'''\n[like]\n{like}", steps.replace("; ", "\n")),
    );
}

fn explain(shell: &Shell, like: &str, steps: &str) -> Value {
    write(shell, like, steps);
    shell.quorate("explain w.toml --json").json()
}

fn column(answer: &Value, name: &str) -> String {
    let steps = answer["steps"].as_array().expect("it has steps").iter();
    steps.map(|step| if step[name] == true { 'y' } else { 'n' }).collect()
}

#[test]
fn the_table_says_what_holds_at_each_step() {
    let shell = Shell::new();
    for (like, steps, [fresh, safe, served]) in [
        (CASSANDRA, "write; replace n2; repair", ["yny", "yyy", "yyy"]),
        (CASSANDRA, "replace n2; repair while serving; read", ["nny", "yyy", "yyy"]),
        (CASSANDRA, "empty-restart n1; empty-restart n2; repair", ["nnn", "ynn", "yyy"]),
        (CASSANDRA, "stop n1; stop n2; start n1 n2", ["yyy", "yyy", "yny"]),
        (
            CASSANDRA,
            "replace n2 while serving at ALL; repair while serving at ALL",
            ["yy", "yy", "ny"],
        ),
        (TWO_CENTRES, "clients in eu; write; clients in us; repair", ["yny", "yyy", "yyy"]),
    ] {
        let answer = explain(&shell, like, steps);
        let found = ["reads_are_fresh", "writes_are_safe", "serves_reads"]
            .map(|name| column(&answer, name));
        assert_eq!(found, [fresh, safe, served], "{steps}");
    }
}

#[test]
fn the_removal_of_a_dead_node_needs_a_quorum_of_the_old_replicas() {
    let shell = Shell::new();
    for (factor, retries, served) in [(3, "none", "yy"), (2, "none", "nn"), (2, "lower", "yn")] {
        let like = format!(
            "database = 'cassandra'\nrf = {factor}\nnodes = 4\nsettings = {{ retries = '{retries}' }}"
        );
        assert_eq!(
            column(&explain(&shell, &like, "crash n4; remove-dead n4"), "serves_writes"),
            served
        );
    }
}

#[test]
fn steps_mean_the_same_however_people_type_them() {
    let steps: [&[&str]; 6] = [
        &["stop n2", "Shut down n2", "nodetool drain node N2"],
        &["wait 5m", "wait 5 minutes", "Sleep 300 seconds.", "wait for 5min"],
        &["start n2", "Start\u{a0}n2", "start node n2"],
        &["add-member n4", "Add node n4", "bootstrap n4"],
        &["cleanup", "Clean up", "nodetool cleanup"],
        &["replace n2", "Replace n2", "REPLACE node n2."],
    ];
    let (shell, rng) = (Shell::new(), &mut ChaCha8Rng::seed_from_u64(1));
    let usual = explain(&shell, CASSANDRA, &steps.map(|forms| forms[0]).join("; "));
    for _ in 0..8 {
        let mut typed = Vec::new();
        for (number, forms) in (1..).zip(steps) {
            let marks =
                [String::new(), format!("{number}. "), format!("{number}) "), "- ".to_owned()];
            typed.push(format!("{}{}", marks.choose(rng).unwrap(), forms.choose(rng).unwrap()));
        }
        let answer = explain(&shell, CASSANDRA, &typed.join("; "));
        assert_eq!(
            column(&answer, "reads_are_fresh"),
            column(&usual, "reads_are_fresh"),
            "{typed:?}"
        );
        assert_eq!(answer["promise"]["reason"], usual["promise"]["reason"], "{typed:?}");
    }
}

#[test]
fn a_command_of_nodetool_has_the_meaning_of_the_vendor_or_is_refused() {
    const GROWING: &str = "database = 'cassandra'\nrf = 'eu=3,us=3'\nsettings = { read = 'LOCAL_QUORUM', write = 'ALL' }";
    let shell = Shell::new();
    let growing = |command| {
        format!("clients in eu; write; add data centre us; nodetool {command}; clients in us; read")
    };
    for (like, steps, code, words) in [
        (CASSANDRA, "write; wipe n1; nodetool repair -full -pr; read".to_owned(), 0, ""),
        (CASSANDRA, "write; wipe n1; nodetool repair; read".to_owned(), 254, "incremental"),
        (
            CASSANDRA,
            "write; wipe n1; nodetool repair --full -local; read".to_owned(),
            254,
            "`-local`",
        ),
        (CASSANDRA, "stop n1; nodetool repair --full; replace n1".to_owned(), 254, "--force"),
        (
            CASSANDRA,
            "nodetool -h n1 drain; nodetool repair --full --force; replace n1".to_owned(),
            0,
            "",
        ),
        (CASSANDRA, "ssh n1 sudo /opt/bin/nodetool drain; start n1".to_owned(), 0, ""),
        (CASSANDRA, "nodetool stop n1".to_owned(), 254, "no step has the meaning"),
        (GROWING, growing("rebuild -- eu"), 0, ""),
        (GROWING, growing("rebuild us"), 254, "`nodetool rebuild eu`"),
        (GROWING, growing("rebuild"), 254, "without a source"),
        (GROWING, growing("-h n4 rebuild eu"), 1, ""),
    ] {
        write(&shell, like, &steps);
        let error = shell.quorate("explain w.toml").ends(code).err;
        assert!(
            error.split_whitespace().collect::<Vec<_>>().join(" ").contains(words),
            "{steps}: {error}"
        );
    }
}

#[test]
fn a_run_stores_its_own_steps_and_one_of_an_earlier_release_keeps_its_meaning() {
    let shell = Shell::new();
    write(&shell, CASSANDRA, "write; wipe n1; nodetool repair --full; read");
    shell.quorate("run w.toml --seed 1").ends(0);
    let (run, path) = (shell.only_run(), format!("{}/workload.toml", shell.only_run()));
    let stored = std::fs::read_to_string(shell.path(&path)).unwrap();
    assert!(stored.contains("\nrepair all\n") && !stored.contains("nodetool"), "{stored}");
    shell
        .write(&path, stored.replace("version = 1\n", "").replace("repair all", "nodetool repair"));
    shell.quorate(&format!("replay {run}")).ends(0);
}

#[test]
fn scylla_repairs_and_cleans_up_where_cassandra_does_not() {
    let shell = Shell::new();
    for (size, steps) in [
        (
            "rf = 3\nnodes = 4\nsettings = { commitlog_sync = 'batch' }",
            "write; remove-dead n2; read",
        ),
        ("rf = 3\nnodes = 4", "write; add n4; delete; repair; wait 11d; remove n4; read"),
        (
            "rf = 'eu=3,us=3'\nsettings = { read = 'LOCAL_QUORUM', write = 'LOCAL_QUORUM' }",
            "clients in eu; write; add data centre us; rebuild us; clients in us; read",
        ),
    ] {
        for (database, code) in [("cassandra", 1), ("scylla", 0)] {
            write(&shell, &format!("database = '{database}'\n{size}"), steps);
            shell.quorate("explain w.toml").ends(code);
            if code == 0 {
                shell.quorate("run w.toml --seed 1").ends(0);
            }
        }
    }
}

#[test]
fn repairs_that_are_too_far_apart_fail_until_they_have_the_period_of_the_remedy() {
    let shell = Shell::new();
    let every = |days: &str| format!("{}repair", format!("repair; wait {days} days; ").repeat(6));
    let answer = explain(&shell, CASSANDRA, &every("30"));
    assert_eq!(answer["runbook_is_safe"], false);
    let days = answer["promise"]["remedy"]
        .as_str()
        .unwrap()
        .split(' ')
        .find(|word| word.parse::<u8>().is_ok());
    assert_eq!(explain(&shell, CASSANDRA, &every(days.unwrap()))["runbook_is_safe"], true);
}

#[test]
fn the_field_nodes_makes_a_first_change_of_the_factor_a_step() {
    let shell = Shell::new();
    for (nodes, code) in [("", 0), ("nodes = 5", 1), ("nodes = 6", 1)] {
        write(
            &shell,
            &format!("database = 'cassandra'\nrf = 5\n{nodes}"),
            "replication-factor 3; serve 1s",
        );
        shell.quorate("explain w.toml").ends(code);
    }
}

#[test]
fn a_runbook_without_steps_is_no_pass() {
    let shell = Shell::new();
    for steps in ["", "# to do", " ;  "] {
        write(&shell, CASSANDRA, steps);
        assert!(shell.quorate("explain w.toml").ends(254).err.contains("no steps"));
    }
    shell.write("w.toml", "");
    assert_ne!(shell.quorate("explain w.toml").code, Some(0));
}

/// Does what a remedy says; `None` if it changes a setting, or there is none.
fn follow(steps: &[String], remedy: &str) -> Option<Vec<String>> {
    let mut lines: Vec<Vec<String>> = steps.iter().map(|step| vec![step.clone()]).collect();
    let quoted =
        |text: &str| text.split('`').skip(1).step_by(2).map(str::to_owned).collect::<Vec<_>>();
    for change in remedy.split(". Or ").next()?.split("; ") {
        let mut place = None;
        for part in change.split(", and ") {
            let mut texts = quoted(part);
            if place.is_none() {
                let named =
                    if part.starts_with("put") { texts.pop()? } else { texts.first()?.clone() };
                texts.drain(..usize::from(!part.starts_with("put")));
                let number = part
                    .split_once(" in line ")
                    .and_then(|it| it.1.split(' ').next()?.parse::<usize>().ok());
                place = number.map(|it| it - 1).or(steps.iter().position(|step| *step == named));
            }
            let own = &mut lines[place?];
            match part.split(' ').next()? {
                "put" if part.contains("` before ") => drop(own.splice(..0, texts)),
                "put" => own.extend(texts),
                _ => drop(own.splice(own.len() - 1.., texts)),
            }
        }
    }
    Some(lines.concat())
}

#[test]
fn a_runbook_passes_once_it_does_what_its_remedy_says() {
    let episodes = [
        "replace A",
        "replace A while serving",
        "kill A; start A",
        "empty-restart A",
        "back-up A; write; restore A",
        "stop A; wait 9d; start A; wait 5d; repair",
        "stop A; wait 11d; start A",
        "stop A; delete; wait 11d; compact; start A",
        "empty-restart A; rebuild A",
        "replication-factor 2; delete; repair; wait 11d; replication-factor 3; repair",
        "remove-dead A; add-member A",
        "remove-member A; add-member A without data",
    ];
    let (shell, rng, mut followed) = (Shell::new(), &mut ChaCha8Rng::seed_from_u64(2), 0);
    let like = format!("{CASSANDRA}\nnodes = 4");
    for _ in 0..24 {
        let mut steps = vec!["write".to_owned()];
        for _ in 0..rng.random_range(1..=2) {
            let episode = episodes
                .choose(rng)
                .unwrap()
                .replace(" A", &format!(" n{}", rng.random_range(1..=4)));
            steps.extend(episode.split("; ").chain(["read"]).map(str::to_owned));
        }
        let answer = explain(&shell, &like, &steps.join("; "));
        let remedy = answer["promise"]["remedy"].as_str().unwrap_or_default();
        if let Some(safe) = follow(&steps, remedy).filter(|_| answer["runbook_is_safe"] == false) {
            assert_eq!(
                explain(&shell, &like, &safe.join("; "))["runbook_is_safe"],
                true,
                "{steps:?}: {remedy}"
            );
            followed += 1;
        }
    }
    assert!(followed >= 18, "{followed}");
}

#[test]
fn the_weakest_pair_of_writer_and_reader_decides() {
    let shell = Shell::new();
    let size = |level| match level {
        "ONE" => 1,
        "QUORUM" => 2,
        _ => 3,
    };
    for read in ["ONE", "QUORUM", "ALL"] {
        for write in ["ONE", "QUORUM", "ALL"] {
            let steps = format!("clients batch read {read} write {write}; write; read");
            self::write(&shell, CASSANDRA, &steps);
            let is_safe = size(read).min(2) + size(write).min(2) > 3;
            shell.quorate("explain w.toml --consistency weakly-regular").ends((!is_safe).into());
        }
    }
}

#[test]
fn each_vendor_has_its_own_rules() {
    let shell = Shell::new();
    let scylla =
        |settings: &str| format!("database = 'scylla'\nrf = 3\nsettings = {{ {settings} }}");
    let restore = "repair; back-up n1; delete; wait 2h; repair; restore n1; repair; read";
    let away = "stop n1; wait 20d; start n1; repair; read";
    let replace = "write; replace n2; read";
    for (like, steps, is_safe) in [
        (CASSANDRA.to_owned(), restore, true),
        (scylla(""), restore, false),
        (scylla("tombstone_gc = 'timeout'"), restore, true),
        (scylla("tombstone_gc = 'repair'"), restore, false),
        (scylla("tombstone_gc = 'repair'"), away, true),
        (scylla("tombstone_gc = 'timeout'"), away, false),
        (scylla("tombstone_gc = 'disabled'"), away, true),
        (scylla("tombstone_gc = 'immediate'"), "stop n1; wait 1m; start n1; repair; read", false),
        (
            format!("{CASSANDRA}\nsettings = {{ gc_grace_seconds = 7776000 }}"),
            "stop n1; wait 20d; wait 20d; start n1; repair",
            true,
        ),
        (CASSANDRA.to_owned(), replace, false),
        (scylla(""), replace, true),
        (scylla(""), "write; wait 1m; stop n2; repair; replace n2; read", true),
    ] {
        let answer = explain(&shell, &like, steps);
        assert_eq!(answer["runbook_is_safe"], is_safe, "{like}: {steps}");
    }
    let answer = explain(&shell, "database = 'scylla'\nrf = 'a=3,b=3,c=3'", replace);
    assert!(answer["promise"]["reason"].as_str().unwrap().contains("own data centre"), "{answer}");
    let answer = explain(
        &shell,
        "database = 'scylla'\nrf = 'a=1,b=1'\nsettings = { read = 'ONE', write = 'ALL' }",
        replace,
    );
    assert!(answer["assumptions"].to_string().contains("version 6.0"), "{answer}");
    let answer = explain(&shell, "database = 'quorums'\nrf = 3", away);
    assert!(answer["assumed"].to_string().contains("tombstones"), "{answer}");
}

#[test]
fn riak_warns_of_empty_fallbacks_until_they_do_not_count() {
    let shell = Shell::new();
    for (options, warns) in [
        ("--r 1", true),
        ("--r 1 --set notfound_ok=false", false),
        ("--r 1 --pr 1", false),
        ("--r 2", false),
    ] {
        let text = shell
            .quorate(&format!("explain riak --rf 3 --nodes 5 --down n1 {options}"))
            .ends(0)
            .out;
        assert_eq!(text.contains("empty fallback"), warns, "{text}");
    }
}

#[test]
fn clocks_and_retries_of_clients_decide_in_theory_and_in_runs() {
    let shell = Shell::new();
    for (settings, nemesis, condition) in [
        ("timestamps=client", "clock-skew", "linearizable"),
        ("timestamps=hosts", "clock-skew", "eventual"),
        ("timestamps=client --set retries=same", "partition", "linearizable"),
        ("timestamps=client --set retries=lower", "partition", "eventual"),
    ] {
        let cluster = format!("cassandra --set {settings} --nemesis {nemesis}");
        assert_eq!(
            shell.quorate(&format!("explain {cluster} --json")).json()["promise"]["condition"],
            json!(condition)
        );
        let run =
            shell.quorate(&format!("run {cluster} --ops 3000 --seed 1 --expect linearizable"));
        run.ends((condition != "linearizable").into());
    }
}

#[test]
fn the_saved_plan_of_a_change_passes_as_a_runbook() {
    let local = "--read LOCAL_QUORUM --write LOCAL_QUORUM";
    for question in [
        "--rf 3 --change rf=5".to_owned(),
        "--rf 3 --change rf=2".to_owned(),
        "--rf 3 --read ONE --write ALL --change read=QUORUM --change write=QUORUM".to_owned(),
        format!("--rf eu=3 {local} --change rf=eu=3,us=3"),
        format!("--rf eu=3,us=3 {local} --change rf=eu=3"),
    ] {
        let shell = Shell::new();
        shell.quorate(&format!("explain cassandra {question} --save plan.toml"));
        let plan = std::fs::read_to_string(shell.path("plan.toml")).expect("it is saved");
        assert_eq!(shell.quorate("explain plan.toml").code, Some(0), "{plan}");
        assert_eq!(shell.quorate("run plan.toml --seed 1").code, Some(0), "{plan}");
    }
    Shell::new().quorate("explain etcd --change rf=5 --save plan.toml").ends(254);
}
