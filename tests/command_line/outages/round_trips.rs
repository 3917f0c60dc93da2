//! Holds the simulated table against a calculation of round trips that shares no code with it.

use quorate_databases::MODELLED_SYSTEMS;
use quorate_harness::support::rng::{Rng, Seed};
use rand::RngExt as _;
use rand::seq::IndexedRandom as _;
use serde_json::Value;

use crate::Shell;

const REGIONS: [&str; 4] = ["us", "eu", "ap", "sa"];
/// In milliseconds: a round trip within a region, that from a client to its node, and the sync of a disk.
const WITHIN: f64 = 0.2;
const CLIENT: f64 = 0.4;
const SYNC: f64 = 1.0;

/// Whom an operation waits for, after it has reached its coordinator or the leader.
#[derive(Debug, Clone, Copy)]
enum Waits {
    Nodes(usize),
    Majority,
    AllLive,
    LocalMajority,
    MajorityOfEachRegion,
}

#[derive(Debug, Clone, Copy)]
enum Path {
    /// The nearest live replica coordinates it, in so many rounds.
    Nearest(u8, Waits),
    Leader(Waits),
    /// The nearest live replica that is not the leader answers.
    Follower,
}

use crate::size::full_or;
use Path::{Follower, Leader, Nearest};
use Waits::{AllLive, LocalMajority, Majority, MajorityOfEachRegion, Nodes};

const LOCAL: Path = Nearest(1, Nodes(1));
const AT_LEADER: Path = Leader(Nodes(1));

/// A database with settings, and the paths of its reads and writes as its vendor describes them.
const SETTINGS: &[(&str, Path, Path)] = &[
    ("cassandra --read ONE --write ALL", LOCAL, Nearest(1, AllLive)),
    ("cassandra --read QUORUM --write QUORUM", Nearest(1, Majority), Nearest(1, Majority)),
    (
        "cassandra --read LOCAL_QUORUM --write EACH_QUORUM",
        Nearest(1, LocalMajority),
        Nearest(1, MajorityOfEachRegion),
    ),
    ("scylla --read TWO --write LOCAL_QUORUM", Nearest(1, Nodes(2)), Nearest(1, LocalMajority)),
    ("ceph", AT_LEADER, Leader(AllLive)),
    ("chubby", AT_LEADER, Leader(Majority)),
    ("consul --read consistent", Leader(Majority), Leader(Majority)),
    ("consul --read stale", LOCAL, Leader(Majority)),
    ("dynamo --read 1 --write 2", LOCAL, Nearest(1, Nodes(2))),
    ("riak --read 2 --write 2 --set dw=2", Nearest(1, Nodes(2)), Nearest(1, Nodes(2))),
    ("voldemort --read 1 --write 2", LOCAL, Nearest(1, Nodes(2))),
    ("dynamodb --read consistent", AT_LEADER, Leader(Majority)),
    ("etcd", Leader(Majority), Leader(Majority)),
    ("etcd --read serializable", LOCAL, Leader(Majority)),
    ("galera --read 0", LOCAL, Nearest(1, AllLive)),
    ("glusterfs --write auto", Nearest(1, Majority), Nearest(2, Majority)),
    ("hbase --read strong", AT_LEADER, Leader(AllLive)),
    ("hdfs --read active", AT_LEADER, Leader(AllLive)),
    ("kafka --write all --min-insync 2", AT_LEADER, Leader(AllLive)),
    ("kafka --write 1", AT_LEADER, AT_LEADER),
    ("mongodb --read local --write majority", AT_LEADER, Leader(Majority)),
    ("mongodb --read linearizable --write 1", Leader(Majority), AT_LEADER),
    ("mongodb --read local --write 2 --set readPreference=secondary", Follower, Leader(Nodes(2))),
    ("nats --read leader", AT_LEADER, Leader(Majority)),
    ("postgresql --read primary --write local", AT_LEADER, AT_LEADER),
    ("postgresql --read standby --set synchronous_standby_names=ANY1", Follower, Leader(Nodes(2))),
    (
        "quorums --read 2 --write 2 --style last-write-wins",
        Nearest(1, Nodes(2)),
        Nearest(1, Nodes(2)),
    ),
    ("rabbitmq --write quorum", Leader(Majority), Leader(Majority)),
    ("redis --read primary --write async", AT_LEADER, AT_LEADER),
    ("redis --read primary --write 1", AT_LEADER, Leader(Nodes(2))),
    ("zookeeper --read plain", LOCAL, Leader(Majority)),
];

struct Cluster {
    /// The region of each node.
    nodes: Vec<usize>,
    round_trips: [[f64; 4]; 4],
    home: usize,
}

impl Cluster {
    fn draw(rng: &mut Rng) -> Self {
        let regions = rng.random_range(3..=4);
        let nodes = (0..regions).flat_map(|region| vec![region; rng.random_range(1..=2)]).collect();
        // On a plane, no detour is shorter than the direct way.
        let places: Vec<[f64; 2]> =
            (0..4).map(|_| [0; 2].map(|_| rng.random_range(0.0..120.0))).collect();
        let round_trips = std::array::from_fn(|one| {
            std::array::from_fn(|other| match [places[one], places[other]] {
                _ if one == other => WITHIN,
                [[x, y], [other_x, other_y]] => {
                    (15.0 + f64::abs(x - other_x) + f64::abs(y - other_y)).round()
                }
            })
        });
        Self { nodes, round_trips, home: rng.random_range(0..regions) }
    }

    fn options(&self, shell: &Shell) -> String {
        let rows = REGIONS.iter().zip(self.round_trips).map(|(name, times)| {
            format!("{name},{}\n", times.map(|time| time.to_string()).join(","))
        });
        shell.write(
            "rtt.csv",
            format!("rtt_ms,{}\n{}", REGIONS.join(","), rows.collect::<String>()),
        );
        let regions = self
            .nodes
            .chunk_by(|one, other| one == other)
            .map(|all| format!("{}={}", REGIONS[all[0]], all.len()));
        format!(
            "--rf {} --latencies rtt.csv --clients-in {}",
            regions.collect::<Vec<_>>().join(","),
            REGIONS[self.home]
        )
    }

    /// The regions of the nodes that remain without a region, or without these nodes.
    fn without(&self, lost: &str) -> Vec<usize> {
        let is_lost = |(node, region): &(usize, usize)| {
            lost == REGIONS[*region]
                || lost.split([' ', ',']).any(|name| name == format!("n{}", node + 1))
        };
        self.nodes
            .iter()
            .copied()
            .enumerate()
            .filter(|node| !is_lost(node))
            .map(|(_, region)| region)
            .collect()
    }

    /// The time until so many of these nodes have answered one in a region, which answers itself at once. It is NaN
    /// if there are too few.
    fn nearest(&self, from: usize, nodes: &[usize], count: usize) -> f64 {
        let mut times: Vec<f64> =
            nodes.iter().map(|region| self.round_trips[from][*region]).collect();
        times.sort_by(f64::total_cmp);
        if count == 1 && nodes.contains(&from) {
            0.0
        } else {
            times.get(count - 1).copied().unwrap_or(f64::NAN)
        }
    }

    fn wait(&self, from: usize, live: &[usize], waits: Waits) -> f64 {
        let of = |nodes: &[usize], region| {
            nodes.iter().copied().filter(|own| *own == region).collect::<Vec<_>>()
        };
        let majority_of =
            |region| self.nearest(from, &of(live, region), of(&self.nodes, region).len() / 2 + 1);
        match waits {
            Nodes(count) => self.nearest(from, live, count),
            Majority => self.nearest(from, live, self.nodes.len() / 2 + 1),
            AllLive => self.nearest(from, live, live.len()),
            LocalMajority => majority_of(from),
            MajorityOfEachRegion => {
                self.nodes.iter().map(|region| majority_of(*region)).max_by(f64::total_cmp).unwrap()
            }
        }
    }

    /// The medians that a dynamic snitch may give instead of the best one: it keeps a replica that is at most twice as far.
    fn with_snitch(&self, best: f64, clients: usize, live: &[usize]) -> Vec<f64> {
        let from = |region: &&usize| self.round_trips[clients][**region];
        let coordinator =
            live.iter().min_by(|one, other| from(one).total_cmp(&from(other))).unwrap();
        let before = self.median(LOCAL, clients, live, None);
        let waits = live.iter().map(|region| self.round_trips[*coordinator][*region]);
        let kept = waits.filter(|wait| (best - before..=2.0 * (best - before)).contains(wait));
        kept.map(|wait| before + wait).collect()
    }

    fn median(&self, path: Path, clients: usize, live: &[usize], leader: Option<usize>) -> f64 {
        let way =
            |region: usize| if region == clients { 0.0 } else { self.round_trips[clients][region] };
        let nearest = |nodes: &[usize]| {
            nodes.iter().copied().min_by(|one, other| way(*one).total_cmp(&way(*other))).unwrap()
        };
        CLIENT
            + match path {
                Nearest(rounds, waits) => {
                    way(nearest(live)) + f64::from(rounds) * self.wait(nearest(live), live, waits)
                }
                Leader(waits) => way(leader.unwrap()) + self.wait(leader.unwrap(), live, waits),
                Follower => {
                    let mut followers = live.to_vec();
                    followers
                        .remove(live.iter().position(|region| Some(*region) == leader).unwrap());
                    way(nearest(&followers))
                }
            }
    }
}

/// The clusters that are drawn for each setting.
fn rounds() -> usize {
    full_or(4, 1)
}

fn region(name: &Value) -> Option<usize> {
    REGIONS.iter().position(|own| name == own)
}

/// The number of medians that were compared, and a line for each that differs.
fn compare(
    shell: &Shell,
    (settings, read, write): (&str, Path, Path),
    rng: &mut Rng,
) -> (usize, Vec<String>) {
    let cluster = Cluster::draw(rng);
    let leader = REGIONS[*cluster.nodes.choose(rng).unwrap()];
    let leader =
        if matches!(write, Leader(_)) { format!("--leader-in {leader}") } else { String::new() };
    // With many keys, no read waits for the repair of a recent write.
    let command = format!(
        "explain {settings} {} {leader} --keys 1000 --ops 200 --json",
        cluster.options(shell)
    );
    let arguments = command.split_whitespace().map(|word| word.replace("ANY1", "ANY 1"));
    let answer: Value =
        serde_json::from_slice(&shell.command("").args(arguments).output().unwrap().stdout)
            .expect(&command);
    if settings.starts_with("nats") && cluster.nodes.len() > 5 {
        assert!(answer["error"].to_string().contains("at most 5"), "{command}: {answer}");
        return (0, Vec::new());
    }
    let (mut count, mut wrong) = (0, Vec::new());
    for case in answer["outages"].as_array().expect(&command) {
        let live = cluster.without(case["lost"].as_str().unwrap());
        for seen in case["medians"].as_array().unwrap() {
            for (field, path, sync) in [("read_ns", read, 0.0), ("write_ns", write, SYNC)] {
                let expected = sync
                    + cluster.median(
                        path,
                        region(&seen["clients_in"]).unwrap(),
                        &live,
                        region(&case["leader"]),
                    );
                let found = seen[field].as_f64().unwrap_or(f64::NAN) / 1e6;
                count += 1;
                let mut possible = vec![expected];
                if field == "read_ns"
                    && ["cassandra", "scylla"].iter().any(|name| settings.starts_with(name))
                {
                    let clients = region(&seen["clients_in"]).unwrap();
                    possible.extend(cluster.with_snitch(expected, clients, &live));
                }
                let is_near =
                    possible.iter().any(|time| (found - time).abs() <= 2.0_f64.max(0.1 * time));
                // Without a quorum, there must be no time.
                if !(is_near || found.is_nan() && expected.is_nan()) {
                    wrong.push(format!("{command}: without {}, leader {}: {field} is {found:.1}, not {expected:.1}", case["lost"], case["leader"]));
                }
            }
        }
    }
    (count, wrong)
}

#[test]
fn every_median_follows_from_the_round_trips_to_the_nearest_quorum() {
    let (shell, mut wrong) = (Shell::new(), Vec::new());
    for system in MODELLED_SYSTEMS {
        assert!(
            SETTINGS.iter().any(|(settings, ..)| settings.split(' ').next() == Some(system.name)),
            "{}",
            system.name
        );
    }
    for settings in SETTINGS {
        let (mut rng, mut count) = (Seed(1).fork(settings.0), 0);
        for _ in 0..rounds() {
            let (compared, lines) = compare(&shell, *settings, &mut rng);
            count += compared;
            wrong.extend(lines);
        }
        wrong.extend((count == 0).then(|| format!("{}: nothing was timed", settings.0)));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_region_that_is_down_and_the_requirement_to_survive_its_loss_never_disagree() {
    let (shell, mut rng, mut seen) = (Shell::new(), Seed(2).fork("down"), [0; 3]);
    let all = SETTINGS.iter().filter(|(settings, ..)| !settings.contains("ANY1"));
    for (settings, _, write) in all.cycle().step_by(7).take(12 * rounds()) {
        let cluster = Cluster::draw(&mut rng);
        let leader = if matches!(write, Leader(_)) {
            format!("--leader-in {}", REGIONS[cluster.home])
        } else {
            String::new()
        };
        let has_electors = ["kafka", "ceph", "hbase", "hdfs", "postgresql", "redis"]
            .iter()
            .any(|name| settings.starts_with(name));
        let command = format!(
            "explain {settings} {} {leader} {} --max-latency {}ms --percentile 50 --keys 1000 --ops 200 {}",
            cluster.options(&shell),
            if has_electors { "--controllers 3" } else { "" },
            rng.random_range(100..500),
            if rng.random_bool(0.5) { "--may-lose-writes" } else { "" },
        );
        let code = |more: &str| {
            shell
                .command(&format!("{command} {more} --json"))
                .output()
                .unwrap()
                .status
                .code()
                .unwrap()
        };
        let mut regions = cluster.nodes.clone();
        regions.dedup();
        let down: Vec<i32> = regions
            .iter()
            .map(|region| code(&format!("--down {}", REGIONS[*region])))
            .chain([code("")])
            .collect();
        let required = code("--lose-data-centre");
        seen[required as usize] += 1;
        assert!(
            required != 0 || down.iter().all(|code| *code == 0),
            "{command}: {required} and {down:?}"
        );
        assert_eq!(required == 1, down.contains(&1), "{command}: {required} and {down:?}");
    }
    assert!(seen[0] > 0 && seen[1] > 0, "{seen:?}");
}
