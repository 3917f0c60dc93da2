//! Without requirements, all commands pass the usual safe setting of a database, and no weaker one.

use quorate_databases::MODELLED_SYSTEMS;
use quorate_databases::settings::{DatabaseConfig, Settings};
use quorate_harness::promise::Condition;
use quorate_harness::support::rng::Seed;
use quorate_workload::guarantee::CONDITIONS;
use quorate_workload::variations_of;
use rand::seq::IndexedRandom as _;
use serde_json::Value;

use super::Shell;
use super::shell::read_json;
use crate::size::{all_or_each, full_or};

const COMMANDS: [&str; 4] = [
    "run --ops 2000 --seed 1",
    "torture --runs 8 --ops 500 --jobs 1 --seed 1 --fail-fast",
    "compare --rounds 2 --ops 300 --nemesis healthy",
    "recommend --rounds 1 --ops 200",
];

/// The exit code and the JSON of a command. Only an expected anomaly could have the mark of a violation and pass.
fn ask(command: &str, system: &str, settings: &[String]) -> (i32, Value) {
    let shell = Shell::new();
    let output = shell
        .command(command)
        .arg(system)
        .args(settings)
        .arg("--json")
        .output()
        .expect("it starts");
    let (code, json) = (output.status.code().expect("it exits"), read_json(&output.stdout));
    assert!(
        code != 0 || json["headline"]["mark"] == "holds",
        "{command} {system} {settings:?}: {json}"
    );
    (code, json)
}

/// By `explain`: the guarantee, and whether acknowledged writes and the service survive a failed node.
fn explained(system: &str, settings: &[String]) -> (Condition, bool) {
    let (_, json) = ask("explain --failures 1", system, settings);
    let others =
        [Condition::NoGuarantee, Condition::StrongEventual, Condition::ConvergentWeaklyRegular];
    let mut all = CONDITIONS.iter().map(|(condition, _)| *condition).chain(others);
    let condition = all
        .find(|one| json["promise"]["condition"] == serde_json::json!(one))
        .unwrap_or_else(|| panic!("{system} {settings:?}: {json}"));
    (condition, json["unmet"].as_array().expect("a list").is_empty())
}

fn holds_to_the_usual_safe_setting(system: &Settings, draws: usize) {
    let config = DatabaseConfig {
        system: system.name.to_owned(),
        replicas: "3".parse().expect("a number"),
        settings: Vec::new(),
    };
    let defaults = config.choice().expect("the defaults are valid");
    let safe = defaults.usual_safe_setting().expect("each database names one");
    let safe = safe.choice().expect("it is valid").arguments();
    let (usual, exists) = explained(system.name, &safe);
    for command in COMMANDS {
        let (code, json) = ask(command, system.name, &safe);
        assert_eq!(code == 0, exists, "{command} {} {safe:?}: {}", system.name, json["headline"]);
    }
    let is_weaker = |settings: &[String]| {
        let (condition, survives) = explained(system.name, settings);
        !survives || !condition.implies(usual)
    };
    let seed =
        std::env::var("QUORATE_SEED").ok().and_then(|seed| seed.parse().ok()).unwrap_or(Seed(1));
    let mut all = variations_of(&defaults, |_| true);
    all.retain(|settings| settings.model().is_ok());
    for drawn in all.sample(&mut seed.fork(system.name), draws) {
        let settings = drawn.arguments();
        for command in COMMANDS.into_iter().filter(|_| is_weaker(&settings)) {
            let (code, json) = ask(command, system.name, &settings);
            // `recommend` and `compare` may add a setting that was left open.
            let chosen =
                serde_json::from_value::<Vec<String>>(json["settings"][0]["arguments"].clone());
            let is_mended = chosen.is_ok_and(|chosen| !is_weaker(&chosen))
                || json["cells"].as_array().is_some_and(|cells| cells.len() > 1);
            assert!(
                code != 0 || is_mended,
                "{command} {} {settings:?}: {}",
                system.name,
                json["headline"]
            );
        }
    }
}

#[test]
fn some_databases() {
    for name in ["cassandra", "etcd", "quorums"] {
        holds_to_the_usual_safe_setting(Settings::named(name).expect("it is known"), 1);
    }
}

#[test]
fn a_recommendation_is_the_advice_of_the_vendor() {
    for (system, advice) in [
        ("cassandra", "QUORUM/QUORUM"),
        ("kafka", "acks=all min.insync.replicas=2"),
        ("mongodb", "readConcern=majority w=majority"),
        ("postgres", "primary synchronous_commit=on synchronous_standby_names=ANY 1"),
        ("etcd", "linearizable"),
        ("zookeeper", "plain"),
    ] {
        let (code, json) = ask("recommend --rounds 2", system, &[]);
        assert_eq!((code, &json["settings"][0]["settings"]), (0, &advice.into()));
        let facts = json["facts"].as_array().expect("a list");
        assert!(facts.iter().any(|fact| fact["label"] == "holds"), "{json}");
    }
}

#[test]
fn one_file_serves_all_three_jobs() {
    let shell = Shell::new();
    for (settings, code) in [
        ("--read QUORUM --write QUORUM", 0),
        ("--read ONE --write ONE", 1),
        ("--read ONE --write ONE --consistency eventual --may-lose-writes", 0),
    ] {
        shell
            .quorate(&format!(
                "init cassandra --nodes 6 --racks 3 --rf 3 --lose-rack {settings} --force"
            ))
            .ends(0);
        for command in [
            "explain",
            "torture --runs 8 --jobs 1 --seed 1 --archive nights --fail-if-worse=false",
            "compare --rounds 2 --ops 300 --nemesis healthy",
        ] {
            let answer = shell.quorate(command).ends(code);
            assert!(answer.flat().contains("rack"), "{answer:#?}");
        }
    }
}

#[test]
fn a_copy_of_an_inconclusive_history_does_not_pass() {
    let shell = Shell::new();
    shell.quorate("run --ops 20 --nemesis partition,crash,pause --seed 1").ends(2);
    let run = shell.only_run();
    assert!(run.ends_with("-atomic-n3-r2-w2-1"), "{run}");
    shell.write(
        "copy.jsonl",
        std::fs::read(shell.path(&run).join("history.jsonl")).expect("it is readable"),
    );
    shell.quorate("check copy.jsonl").ends(2);
    shell.quorate("check copy.jsonl --stream").ends(2);
    shell.quorate(&format!("replay {run}")).ends(0);
}

#[test]
fn an_identifier_of_an_earlier_release_still_matches() {
    let shell = Shell::new();
    let torture = "torture -n 3 -r 2 -w 2 --style last-write-wins --expect linearizable --runs 4 --jobs 1 --seed 1";
    let id = "last-write-wins-n3-r2-w2.new-old-inversion";
    assert!(shell.quorate(torture).ends(1).out.contains(id));
    let old =
        "quorums-n3-r2-w2-versions-timestamps-write_back-false-anti_entropy-true.new-old-inversion";
    shell.write("known.toml", format!("[[known]]\nid = \"{old}\"\nreason = \"Intended.\"\n"));
    shell.quorate(&format!("{torture} --known known.toml --store other")).ends(0);
}

#[test]
fn every_database() {
    for system in all_or_each(MODELLED_SYSTEMS, 11) {
        holds_to_the_usual_safe_setting(system, full_or(3, 1));
    }
}
