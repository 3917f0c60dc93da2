use quorate_databases::MODELLED_SYSTEMS;
use quorate_harness::support::rng::Seed;
use rand::seq::IndexedRandom as _;

use super::*;
use crate::cli::help;

fn arguments(line: &str) -> Vec<OsString> {
    ["quorate"].into_iter().chain(line.split(' ')).map(Into::into).collect()
}

fn translated(all: &Command, line: &str) -> String {
    let mut line = Line::read(all, &arguments(line)).unwrap();
    translate(&mut line);
    line.arguments()[1..].join(" ")
}

fn error(all: &Command, line: &str) -> String {
    parse(all, &arguments(line)).unwrap_err().to_string()
}

#[test]
fn guesses_become_the_command_that_was_meant() {
    let all = help::command();
    for (guess, meant) in [
        (
            "explain kafka --acks -1 --min-insync-replicas 2",
            "explain kafka --write=-1 --min-insync=2",
        ),
        ("explain etcd --failures zone", "explain etcd --lose-rack"),
        ("explain -N 3 -R 1 -W 2", "explain --n=3 --r=1 --w=2"),
        ("run --n 3 --nodes 5", "run --rf=3 --nodes 5"),
        ("compare --max-p999 5ms", "compare --max-latency=5ms --percentile=99.9"),
        ("compare --reads 90%", "compare --read-fraction=0.9000"),
        ("run --writes 0.25", "run --read-fraction=0.7500"),
        ("serve runs", "serve --store=runs"),
        ("explain --like cassandra --rf 3", "explain cassandra --rf 3"),
        ("validate --db cassandra --dcs 2 --rf 3", "explain cassandra --rf=dc1=3,dc2=3"),
        (
            "explain cassandra --consistency QUORUM",
            "explain cassandra --read=QUORUM --write=QUORUM",
        ),
        ("explain .", "explain --from=."),
        (
            "bench mongo --w 1,majority -o a.html",
            "compare --like=mongo --write=1,majority --html=a.html",
        ),
        ("run --system postgres@16 --format json", "run --system=postgresql@16 --json"),
        ("run etcd://127.0.0.1", "run --connect=etcd://127.0.0.1"),
        ("run redis-cluster", "run --like=redis-cluster"),
        ("run -n 5 --read 2 --concurrency 20", "run --n=5 --r=2 --clients=20"),
        (
            "torture kafka --unclean --duration 1m",
            "torture --like=kafka --set=unclean.leader.election.enable=true --duration 1m",
        ),
        ("explain cassandra --replication dc1:3,dc2:2", "explain cassandra --rf=dc1=3,dc2=2"),
        (
            "explain mongo --members 3 --arbiters 1",
            "explain mongo --nodes=3 --node=n3:role=arbiter",
        ),
        ("explain redis --replicas 2", "explain redis --nodes=3"),
        ("explain -f Cargo.toml", "explain Cargo.toml"),
        ("run zk --seeds 5..7 -j 2 -q", "torture --like=zk --seed=5 --runs=3 --jobs=2 --quiet"),
        ("compare kafka --format csv", "compare --like=kafka --csv=/dev/stdout --quiet"),
        ("compare kafka --format csv -o a.csv", "compare --like=kafka --csv=a.csv"),
        ("history nights", "report nights"),
        ("install zk", "systems install zookeeper"),
        ("list databases", "systems"),
        ("systems list", "systems"),
        ("workloads ls", "workloads"),
        ("explain etcd --change-rf 5", "explain etcd --change=rf=5"),
        ("explain etcd --availability 99.5%", "explain etcd --fail=0.005"),
        (
            "explain cassandra --change read=ALL,write=ONE",
            "explain cassandra --change=read=ALL --change=write=ONE",
        ),
        ("explain cassandra --change=rf=us=3,eu=3", "explain cassandra --change=rf=us=3,eu=3"),
        ("explain etcd --uptime 1", "explain etcd --fail=0"),
    ] {
        assert_eq!(translated(&all, guess), meant);
        assert!(parse(&all, &arguments(guess)).is_ok(), "{}", error(&all, guess));
    }
}

#[test]
fn every_setting_of_every_database_is_an_option_in_any_spelling() {
    let all = help::command();
    for system in MODELLED_SYSTEMS {
        for setting in system.settings {
            let (name, value) = (setting.name(), setting.values(3).last().unwrap());
            for name in [name.to_owned(), name.replace(['.', '_'], "-").to_lowercase()] {
                for command in
                    ["explain", "run --like", "compare --db", "recommend", "prove --like"]
                {
                    let typed = arguments(&format!("{command} {} --{name}", system.name));
                    let parsed = parse(&all, &[typed, vec![value.to_string().into()]].concat());
                    let parsed =
                        parsed.unwrap_or_else(|error| panic!("{command} {}: {error}", system.name));
                    let (_, own) = parsed.subcommand().unwrap();
                    let ids = ["read", "write", "min_insync", "pr", "pw", "set"];
                    assert!(
                        ids.iter().any(|id| own.contains_id(id)),
                        "{command} {} --{name}",
                        system.name
                    );
                }
            }
        }
    }
}

#[test]
fn nodes_are_shared_evenly_among_data_centres_or_not_at_all() {
    let all = help::command();
    for system in MODELLED_SYSTEMS {
        for (nodes, centres) in (1..=9).flat_map(|nodes| (0..=4).map(move |count| (nodes, count))) {
            let guess = format!("explain {} --nodes {nodes} --regions {centres}", system.name);
            let meant = translated(&all, &guess);
            if centres == 0 || nodes % centres != 0 {
                assert_eq!(meant, guess);
                continue;
            }
            let each: Vec<_> =
                (1..=centres).map(|dc| format!("dc{dc}={}", nodes / centres)).collect();
            assert!(meant.contains(&format!("--nodes={}", each.join(","))), "{meant}");
            assert_eq!(meant.contains("--rf"), system.behaviour.counts_by_region, "{meant}");
        }
    }
}

#[test]
fn options_that_exist_stay_as_they_were_typed() {
    let (all, mut rng) = (help::command(), Seed(55).fork("options"));
    // These are translated where the command would refuse them.
    let by_context = ["r", "w", "read", "write", "duration", "markdown", "csv", "junit"];
    for command in all.get_subcommands() {
        let options = command.get_arguments().filter_map(clap::Arg::get_long);
        let options: Vec<&str> = options.filter(|it| !by_context.contains(it)).collect();
        for _ in 0..200 {
            let mut line = format!("{} given.toml", command.get_name());
            for option in options.sample(&mut rng, 4) {
                let value = [" 3", "=3", " a,b", " -1", " -", ""].choose(&mut rng).unwrap();
                line += &format!(" --{option}{value}");
            }
            assert_eq!(translated(&all, &line), line);
        }
    }
}

#[test]
fn valid_command_lines_are_not_translated() {
    let all = help::command();
    let mut lines = Vec::new();
    // Later releases have the translation themselves.
    for release in ["dff405d", "7e51d23", "6f2761d"] {
        let path = format!("{}/tests/stored/{release}/cases.json", env!("CARGO_MANIFEST_DIR"));
        let cases: Vec<serde_json::Value> =
            serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap();
        let valid = cases.iter().filter(|case| case["exit"][0] != 254);
        lines.extend(valid.filter_map(|case| case["command"].as_str()).map(str::to_owned));
    }
    lines.retain(|line| all.clone().try_get_matches_from(arguments(line)).is_ok());
    assert!(lines.len() > 100, "{}", lines.len());
    for line in lines {
        assert_eq!(translated(&all, &line), line);
    }
}

#[test]
fn every_synonym_stands_for_an_option() {
    let all = help::command();
    for option in synonyms::OPTIONS.iter().flat_map(|(_, options)| options.split(' ')) {
        assert!(all.get_subcommands().any(|it| line::option_of(it, option).is_some()), "{option}");
    }
}

#[test]
fn an_error_leads_to_what_was_meant() {
    let all = help::command();
    for (guess, tip) in [
        ("explain cassandra --acks all", "the settings of Cassandra are --read, --write"),
        ("run --nemessis crash", "did you mean --nemesis?"),
        ("run etcd --change rf=5", "did you mean `quorate explain etcd --change rf=5`?"),
        ("torture etcd --runs 9 --baseline nights", "--archive DIR"),
        ("compare cassandra scylla", "one database"),
        ("check a.edn --proof a.json", "--certificate: Write the proof"),
        ("explain etcd -x", "`quorate explain -h`"),
        ("explain etcd --dcs 2", "--nodes dc1=3,dc2=3"),
        ("compare cassandra --read ONE QUORUM ALL", "separated by commas"),
        ("recommend etcd --latency 20ms", "--max-latency"),
        ("run --timeout 100ms", "--time-limit"),
        ("run cassandra --clock-skew 1s", "magnitude"),
        ("shrink cassandra --rf 5", "give --rf to `quorate run` first"),
        ("shrink . --markdown a.md", "--save FILE"),
        ("verify . --html a.html", "has no --html"),
        ("torture etcd --runs 9 --min-availability 99%", "--failures N"),
        ("nemeses", "partition, crash"),
        ("kafka", "quorate explain kafka"),
    ] {
        let error = error(&all, guess);
        assert!(error.contains(tip) && !error.contains("-- --"), "{guess}: {error}");
    }
}
