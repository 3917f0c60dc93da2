//! Damages the files of clusters that miss a gate. Whatever happens to a file, such a gate must not pass.

use std::path::Path;

use quorate_workload::guarantee::{Question, Requirements};
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};

use crate::asked::answers_to;
use crate::gate::conclude;
use crate::review::review;
use crate::{Asked, Conclusion, Options, Outcome};

type Files = Vec<(String, String)>;
type Rng = rand::rngs::ChaCha8Rng;

/// Files of the real programs, an edit that makes them miss the gate, and what is then wrong in each line that has it.
struct Sample {
    files: &'static str,
    /// The first text is replaced by the second in the last file. If it is empty, the second is appended.
    edit: (&'static str, &'static str),
    settings: &'static [(&'static str, &'static str)],
    only: &'static str,
    is_durable: bool,
}

const fn sample(files: &'static str, old: &'static str, new: &'static str) -> Sample {
    Sample { files, edit: (old, new), settings: &[], only: "", is_durable: true }
}

const KAFKA: &str = "kafka/quorum.txt kafka/server.properties kafka/topics.txt";
const POSTGRESQL: &str = "postgresql/postgresql.conf postgresql/postgresql.auto.conf";
const REDIS: &str =
    "redis/sentinel-1.conf redis/redis-1.conf redis/redis-2.conf redis/redis-3.conf";
const CASSANDRA: &str = "cassandra/cassandra.yaml cassandra/schema.cql cassandra/status.txt";
const SCHEMA: &str = "cassandra/cassandra.yaml cassandra/status.txt cassandra/schema.cql";
const ETCD: &str = "etcd/three-members.txt etcd/three-status.txt etcd/three-health.txt";

const AT_QUORUM: &[(&str, &str)] = &[("read", "QUORUM"), ("write", "QUORUM")];

const SAMPLES: &[Sample] = &[
    Sample {
        only: "shop",
        settings: AT_QUORUM,
        ..sample(CASSANDRA, "UN  127.0.0.3", "DN  127.0.0.3")
    },
    Sample {
        only: "shop",
        settings: AT_QUORUM,
        ..sample(
            SCHEMA,
            "",
            "ALTER KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};",
        )
    },
    Sample { only: "orders", ..sample(KAFKA, "min.insync.replicas=2", "min.insync.replicas=1") },
    Sample { only: "orders", ..sample(KAFKA, "Isr: 1,2,3", "Isr: 1,2") },
    Sample {
        only: "orders",
        ..sample(
            "kafka/quorum.txt kafka/topics.txt kafka/server.properties",
            "",
            "unclean.leader.election.enable=true",
        )
    },
    Sample {
        only: "orders",
        ..sample(
            "kafka/quorum.txt kafka/topics.txt kafka/server.properties",
            "",
            "offsets.topic.replication.factor=1",
        )
    },
    Sample {
        only: "orders",
        ..sample(
            "kafka/quorum.txt kafka/topics.txt kafka/transactional.properties kafka/server.properties",
            "",
            "transaction.state.log.min.isr=3",
        )
    },
    Sample {
        settings: &[("no-failover", "off")],
        ..sample(POSTGRESQL, "", "synchronous_commit = off")
    },
    Sample {
        settings: &[("no-failover", "off")],
        ..sample(POSTGRESQL, "", "synchronous_standby_names = 'ANY 2 (s1, s2)'")
    },
    Sample { is_durable: false, ..sample(REDIS, "", "min-replicas-to-write 2") },
    sample(
        ETCD,
        "127.0.0.3:2379 is healthy: successfully committed proposal",
        "127.0.0.3:2379 is unhealthy: failed to commit proposal",
    ),
    sample(ETCD, "", "memberID:13195394291058371180 alarm:NOSPACE"),
    sample(
        "mongodb/three-conf.json mongodb/three-status.json",
        "\"stateStr\": \"PRIMARY\"",
        "\"stateStr\": \"(not reachable/healthy)\"",
    ),
    sample("zookeeper/debian.cfg zookeeper/zoo.cfg", "weight.1=2", "weight.1=2\nweight.4=0"),
];

/// Files of other roles and systems, each of which has a setting that would help if it were in the right place.
const STRANGERS: &[&str] = &[
    "bootstrap.servers=a:9092\nmin.insync.replicas=2\nunclean.leader.election.enable=false",
    "min.insync.replicas=2\noffsets.topic.replication.factor=3",
    "node.id=9\nprocess.roles=controller\nmin.insync.replicas=2\nunclean.leader.election.enable=false",
    "kind: KafkaTopic\nspec:\n  config:\n    min.insync.replicas: 2",
    "synchronous_commit = on\nsynchronous_standby_names = 'ANY 1 (s1, s2)'",
    "# It will be overwritten by the ALTER SYSTEM command.\nsynchronous_commit = on",
    "[mysqld]\nmax_connections = 200",
    "min-replicas-to-write 0\nappendonly yes",
    "http://127.0.0.3:2379 is healthy: successfully committed proposal: took = 1ms",
    "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};",
    "dataDir: /data\nreplicas: 5",
    "server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2",
];

/// Ways to write a line wrongly, or as another tool would.
const SPELLINGS: &[fn(&str) -> String] = &[
    str::to_uppercase,
    |line| line.replace(['.', '-'], "_"),
    |line| line.replace('_', "-"),
    |line| line.replacen('=', ":", 1),
    |line| line.replacen('=', " ", 1),
    |line| line.replacen(' ', "=", 1),
    |line| format!("KAFKA_{}", line.to_uppercase().replace('.', "_")),
    |line| format!("ALTER SYSTEM SET {line};"),
    |line| format!("- {line}"),
    |line| format!("> {line}"),
    |line| format!("\u{1b}[01;31m{line}\u{1b}[m"),
    |line| format!("2024-01-01T00:00:00Z {line}"),
    |line| line.replace('\t', "   ").replace(',', ", "),
    // States that no release prints.
    |line| {
        line.replace("DN ", "QZ ")
            .replace("unhealthy", "unwell")
            .replace("(not reachable/healthy)", "RESTING")
    },
    |line| line.replace("DN ", "XS ").replace("Isr:", "InSync:").replace("NOSPACE", "NOVEL"),
];

impl Sample {
    fn read(&self) -> Files {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/deployments");
        let file =
            |name: &str| (name.to_owned(), std::fs::read_to_string(folder.join(name)).unwrap());
        self.files.split(' ').map(file).collect()
    }

    fn edited(&self) -> Files {
        let (mut files, (old, new)) = (self.read(), self.edit);
        let (_, text) = files.last_mut().unwrap();
        assert!(text.contains(old), "{}: {old}", self.files);
        *text = if old.is_empty() { format!("{text}\n{new}\n") } else { text.replace(old, new) };
        files
    }

    /// The exit code of the gate.
    fn gate(&self, files: &Files) -> u8 {
        let options = Options {
            files: files.clone(),
            settings: quorate_databases::given(self.settings),
            only: self.only.split_terminator(',').map(str::to_owned).collect(),
            ..Options::default()
        };
        let required =
            Requirements { durability: self.is_durable, failures: 1, ..Requirements::default() };
        let (asked, question) =
            (&Asked { requirements: Some(&required), ..Asked::default() }, &Question::default());
        let conclusion = options.deployment().ok().and_then(|deployment| {
            let review = review(&deployment, question).ok()?;
            let answers = answers_to(&deployment, &review, question, asked).ok()?;
            conclude(&deployment, &review, &answers, question, asked)
        });
        match conclusion.as_ref().map(Conclusion::outcome) {
            Some(Outcome::Passed(_)) => 0,
            Some(Outcome::Failed(_)) => 1,
            Some(Outcome::Inconclusive(_)) => 2,
            None => 254,
        }
    }

    fn damage(&self, files: &mut Files, rng: &mut Rng) {
        let (own, culprit) =
            (self.files.rsplit(' ').next().unwrap(), self.edit.1.lines().last().unwrap());
        let place = files.iter().position(|(name, _)| name == own).unwrap();
        let mut lines: Vec<String> = files[place].1.lines().map(str::to_owned).collect();
        let line = lines.iter().rposition(|line| line.contains(culprit));
        match (rng.random_range(0..4), line) {
            (0, Some(line)) => lines[line] = SPELLINGS.choose(rng).unwrap()(&lines[line]),
            (1, Some(line)) => files
                .push((format!("{}/moved", ["a", "z"].choose(rng).unwrap()), lines.remove(line))),
            (2, _) => {
                let name = format!("{}/stranger{}", ["a", "z"].choose(rng).unwrap(), files.len());
                files.push((name, (*STRANGERS.choose(rng).unwrap()).to_owned()));
            }
            _ => {}
        }
        files[place].1 = lines.join("\n");
        files.shuffle(rng);
    }
}

#[test]
fn each_sample_passes_until_it_is_edited() {
    for sample in SAMPLES {
        assert_eq!(
            [sample.read(), sample.edited()].map(|files| sample.gate(&files)),
            [0, 1],
            "{:?}",
            sample.edit
        );
    }
}

#[test]
fn no_damage_makes_a_gate_pass() {
    let seeds = if std::env::var_os("QUORATE_FULL").is_some() { 120 } else { 8 };
    let (mut codes, mut passes) = (std::collections::BTreeSet::new(), Vec::new());
    for (sample, seed) in
        SAMPLES.iter().flat_map(|sample| (0..seeds).map(move |seed| (sample, seed)))
    {
        let (mut files, mut rng) = (sample.edited(), Rng::seed_from_u64(seed));
        for _ in 0..=seed % 3 {
            sample.damage(&mut files, &mut rng);
        }
        let code = sample.gate(&files);
        if code == 0 {
            let original = sample.edited().into_iter().map(|(_, text)| text).collect::<String>();
            let lines = files.iter().flat_map(|(_, text)| text.lines());
            let new: Vec<&str> = lines.filter(|line| !original.contains(line)).collect();
            let names: Vec<&String> = files.iter().map(|(name, _)| name).collect();
            passes.push(format!("{:?}, seed {seed}: {new:?} in {names:?}", sample.edit));
        }
        codes.insert(code);
    }
    assert!(passes.is_empty(), "{}", passes.join("\n"));
    assert!(codes.contains(&1) && codes.contains(&254), "{codes:?}");
}
