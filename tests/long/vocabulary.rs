//! Every setting of every database against the simulator, in both directions: guarantees of `quorate explain` hold
//! under every fault, and stronger conditions can be violated.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use crate::size::all_or_each;
use quorate_checker::{Anomaly, Budget, Consistency, Verdict};
use quorate_databases::MODELLED_SYSTEMS;
use quorate_databases::cluster::Replication;
use quorate_databases::settings::{DatabaseSettings, Settings};
use quorate_harness::client::{Action, Operation, Response};
use quorate_harness::nemesis::FaultAction;
use quorate_harness::promise::{Condition, keeps_acknowledged, survived};
use quorate_harness::protocol::{Configuration, NodeId, Protocol, Reads};
use quorate_harness::simulator::Simulation;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::SECOND;
use quorate_harness::world::World;
use quorate_run::judge::{Judged, Judgement, judge};
use quorate_run::runner::simulate;
use quorate_workload::{File, Workload, configuration_of};

/// The first two leave clocks and disks alone, as `quorate explain` does by default.
const NEMESES: [&str; 4] = [
    "[[nemesis]]\nfault = \"slow-links\"\ntargets = [\"one\", \"minority\"]\nfactor = 30\n\
     interval = \"20ms\"\nduration = \"40ms\"\n",
    "[[nemesis]]\nfault = \"partition\"\nshapes = [\"one\", \"halves\"]\ninterval = \"60ms\"\n\
     duration = \"150ms\"\n\
     [[nemesis]]\nfault = \"crash\"\ntargets = [\"one\"]\nlose_unsynced = false\n\
     interval = \"80ms\"\nduration = \"80ms\"\n\
     [[nemesis]]\nfault = \"slow-links\"\ntargets = [\"one\"]\nfactor = 30\n\
     interval = \"40ms\"\nduration = \"40ms\"\n",
    "[disk]\nsync = \"exponential 20ms\"\n\
     [[nemesis]]\nfault = \"crash\"\ntargets = [\"one\", \"majority\", \"all\"]\n\
     lose_unsynced = true\ninterval = \"30ms\"\nduration = \"20ms\"\n\
     [[nemesis]]\nfault = \"partition\"\ninterval = \"60ms\"\nduration = \"60ms\"\n",
    "[[nemesis]]\nfault = \"partition\"\nshapes = [\"one\", \"halves\"]\n\
     interval = \"60ms\"\nduration = \"150ms\"\n\
     [[nemesis]]\nfault = \"clock-skew\"\ntargets = [\"majority\"]\nmagnitude = \"500ms\"\n\
     interval = \"10ms\"\nduration = \"30ms\"\n\
     [[nemesis]]\nfault = \"crash\"\ntargets = [\"one\"]\ninterval = \"100ms\"\n\
     duration = \"80ms\"\n",
];

/// Power failures that end before the messages of a write have arrived.
const BLINKS: &str = "[disk]\nsync = \"exponential 20ms\"\n\
    [[nemesis]]\nfault = \"crash\"\ntargets = [\"one\", \"majority\"]\nlose_unsynced = true\n\
    interval = \"10ms\"\nduration = \"1ms\"\n";

/// Runs per configuration and nemesis that must keep the guarantee.
const KEPT: u64 = 10;
/// Runs per nemesis within which stronger conditions must be violated.
const SEARCHED: u64 = 600;

/// Configurations of databases that translate to the same cluster.
struct Case {
    names: Vec<String>,
    cluster: String,
    config: Configuration,
}

impl Case {
    fn workload(&self, nemesis: &str, ops: u32) -> Workload {
        // With a leader, some clients must keep reading from a partitioned one.
        let clients = match self.config.protocol {
            Protocol::Raft | Protocol::Primary => {
                "count = 24\nkeys = 2\nmix = { read = 8, write = 1 }"
            }
            _ => "count = 6\nkeys = 2",
        };
        let text = format!(
            "[cluster]\n{}[clients]\n{clients}\nops = {ops}\n\
             [network]\nloss = 0.01\nduplication = 0.02\n{nemesis}",
            self.cluster
        );
        parse(&text)
    }

    fn is_called(&self) -> String {
        format!("{}\n{}", self.names.join("\n"), self.cluster)
    }
}

fn parse(text: &str) -> Workload {
    let file = File::parse(Path::new("vocabulary.toml"), text).expect("it is TOML");
    file.resolve().expect("a valid workload")
}

/// Every combination of settings of a database.
fn combinations<'a>(
    system: &'static Settings,
    replicas: &'a Replication,
) -> Vec<DatabaseSettings<'a>> {
    let mut all = vec![DatabaseSettings { system, replicas, values: Vec::new() }];
    for setting in system.settings {
        let with = |choice: DatabaseSettings<'a>| {
            setting.values(replicas.total()).map(move |value| {
                let mut values = choice.values.clone();
                values.push(value);
                DatabaseSettings { values, ..choice.clone() }
            })
        };
        all = all.into_iter().flat_map(with).collect();
    }
    all
}

/// All configurations of all databases with three replicas. Invalid ones must be rejected with a reason.
fn cases() -> Vec<Case> {
    let replicas = Replication::default();
    let mut cases: BTreeMap<String, Case> = BTreeMap::new();
    for system in MODELLED_SYSTEMS {
        let mut possible = 0;
        for choice in all_or_each(combinations(system, &replicas), 13) {
            let cluster = match choice.translate() {
                Ok(translation) => translation.cluster,
                Err(reason) => {
                    assert!(reason.starts_with(system.name) && reason.len() > 30, "{reason}");
                    continue;
                }
            };
            possible += 1;
            let config =
                configuration_of(&choice).unwrap_or_else(|error| panic!("{choice}: {error}"));
            let case = Case { names: Vec::new(), cluster: cluster.clone(), config };
            cases.entry(cluster).or_insert(case).names.push(choice.to_string());
        }
        assert!(possible > 0, "{} has no configuration", system.name);
    }
    cases.into_values().collect()
}

/// Runs `fault` for every configuration, on all cores.
fn faults(fault: impl Fn(&Case) -> Vec<String> + Sync) -> Vec<String> {
    let (cases, next) = (all_or_each(cases(), 31), AtomicUsize::new(0));
    let work = || {
        let mut found = Vec::new();
        while let Some(case) = cases.get(next.fetch_add(1, Ordering::Relaxed)) {
            let faults = fault(case);
            found.extend(faults.iter().map(|fault| format!("{fault}:\n{}", case.is_called())));
        }
        found
    };
    let cores = thread::available_parallelism().map_or(1, Into::into);
    thread::scope(|scope| {
        let threads: Vec<_> = (0..cores).map(|_| scope.spawn(work)).collect();
        threads.into_iter().flat_map(|thread| thread.join().expect("no panic")).collect()
    })
}

#[track_caller]
fn assert_none(faults: &[String]) {
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

fn run(workload: &Workload, seed: u64) -> Judged {
    let run = simulate(workload, Seed(seed), None, &mut |_| true).expect("no file is written");
    judge(workload, run, Budget::GENEROUS, || {})
}

fn has_lost_write(judged: &Judged) -> bool {
    judged.violations.iter().any(|violation| violation.anomaly == Anomaly::LostWrite)
}

/// Whether acknowledged writes must survive a failover under this nemesis, and whether reads can show it: local reads
/// of a follower may just be behind.
fn is_seen_to_keep(workload: &Workload) -> bool {
    let forgets = workload.promise().condition <= Condition::WrittenValues;
    let lags =
        matches!(workload.config.reads, Reads::Any | Reads::AnyUncommitted | Reads::AnyReplayed);
    keeps_acknowledged(&workload.config) == Some(true) && !forgets && !lags
}

/// Violations of guaranteed conditions.
fn violated(case: &Case) -> Vec<String> {
    let mut violated = Vec::new();
    if case.config.protocol == Protocol::Abd
        && with_a_late_write(&case.cluster).judgement == Judgement::Broken
    {
        violated.push("a late write violates the guarantee".to_owned());
    }
    for nemesis in NEMESES {
        let workload = case.workload(nemesis, 300);
        for seed in 0..KEPT {
            let judged = run(&workload, seed);
            let condition = judged.promise.condition.name();
            let anomalies = judged.violations.iter().map(|violation| violation.anomaly.name());
            let seen = anomalies.collect::<Vec<_>>().join(", ");
            let what = if judged.judgement == Judgement::Broken {
                condition
            } else if has_lost_write(&judged) && is_seen_to_keep(&workload) {
                "durability of acknowledged writes in a failover"
            } else {
                continue;
            };
            violated.push(format!("{what}, but seed {seed} shows {seen} under\n{nemesis}"));
        }
    }
    violated
}

/// Runs a script in which a write is read, lost in a power failure, and arrives after the next write has chosen its
/// version. Random faults almost never do this.
fn with_a_late_write(cluster: &str) -> Judged {
    let n = parse(&format!("[cluster]\n{cluster}")).config.n;
    let nodes: Vec<String> = (1..=n).map(|node| format!("n{node}")).collect();
    let query = |at: &str| {
        let exchange =
            |other| format!("deliver query {at} -> {other}\ndeliver value {other} -> {at}");
        nodes.iter().filter(|node| *node != at).map(exchange).collect::<Vec<_>>().join("\n")
    };
    let (from_n1, from_n2, all) = (query("n1"), query("n2"), nodes.join(" "));
    let script = format!(
        "lenient\nclients second first\n\
         first: write 1 at n1\n{from_n1}\n\
         before: read at n1\n{from_n1}\n\
         crash n1 losing unsynced\nrestart n1\n\
         second: write 2 at n2\n{from_n2}\nsettle {all}\n\
         after: read at n2\nsettle {all}\n"
    );
    run(&parse(&format!("script = {script:?}\n[cluster]\n{cluster}")), 0)
}

/// Whether that script shows that ABD is not regular, although its reads or its writes need all replicas.
pub(crate) fn is_irregular_with_a_late_write(cluster: &str, config: &Configuration) -> bool {
    let needs_all = config.n > 1 && config.r.max(config.w) == config.n;
    config.protocol == Protocol::Abd && needs_all && is_irregular(&with_a_late_write(cluster))
}

fn is_irregular(judged: &Judged) -> bool {
    judged.hierarchy.verdict(Consistency::Regular) == Some(Verdict::Invalid)
}

#[test]
fn a_write_that_outlives_a_power_failure_breaks_no_guarantee() {
    let mut shown = 0;
    for (r, w) in (1..=3).flat_map(|r| (1..=3).map(move |w| (r, w))) {
        for query in ["read-quorum", "write-quorum"] {
            for write_back in [false, true] {
                let cluster = format!(
                    "protocol = \"abd\"\nnodes = 3\nr = {r}\nw = {w}\nquery = \"{query}\"\nwrite_back = {write_back}\n"
                );
                let judged = with_a_late_write(&cluster);
                assert_ne!(judged.judgement, Judgement::Broken, "{cluster}");
                shown += u32::from(r.max(w) == 3 && !write_back && is_irregular(&judged));
            }
        }
    }
    assert_eq!(shown, 10, "even quorums of all replicas are not regular without write-back");
    for n in [2, 4] {
        let cluster = format!("nodes = {n}\nr = {n}\nw = {n}\nwrite_back = false\n");
        let judged = with_a_late_write(&cluster);
        assert!(is_irregular(&judged) && judged.judgement != Judgement::Broken, "{cluster}");
    }
}

/// The weakest condition stronger than the guaranteed one.
fn denied(guaranteed: Condition) -> Option<Consistency> {
    match guaranteed {
        Condition::WeaklyRegular => Some(Consistency::Regular),
        Condition::Regular => Some(Consistency::Linearizable),
        Condition::Linearizable => None,
        _ => Some(Consistency::WeaklyRegular),
    }
}

/// Conditions that are not guaranteed, but never violated.
fn never_failed(case: &Case) -> Vec<String> {
    let workloads = NEMESES.map(|nemesis| case.workload(nemesis, 1000));
    let denied = |workload: &Workload| denied(workload.promise().condition);
    let mut open: Vec<Consistency> = workloads.iter().filter_map(denied).collect();
    open.sort();
    open.dedup();
    // A simulated coordinator answers these writes at once, so none is repeated. A real client can still time out.
    let never_retries = ["retries = \"same\"", "w = 1", "ack-before-sync"];
    let is_exempt = never_retries.iter().all(|setting| case.cluster.contains(setting));
    if is_exempt || is_irregular_with_a_late_write(&case.cluster, &case.config) {
        open.retain(|consistency| *consistency != Consistency::Regular);
    }
    let blinks = case.workload(BLINKS, 1000);
    for seed in 0..SEARCHED {
        for workload in workloads.iter().chain([&blinks]) {
            let Some(consistency) =
                denied(workload).filter(|consistency| open.contains(consistency))
            else {
                continue;
            };
            if run(workload, seed).hierarchy.verdict(consistency) == Some(Verdict::Invalid) {
                open.retain(|other| *other != consistency);
            }
        }
    }
    let never =
        open.iter().map(|consistency| format!("{consistency} is not guaranteed, but always held"));
    never.chain(never_lost(case)).collect()
}

/// Reports a failover that may lose acknowledged writes, but never does.
fn never_lost(case: &Case) -> Option<String> {
    // Few writes, so that a lost one is not soon overwritten, and faults that last until another node leads.
    const FAILOVERS: &str = "[clients]\ncount = 10\nkeys = 20\nmix = { read = 6, write = 1 }\nrate = 600.0\n\
         ops = 4_000\n\
         [[nemesis]]\nfault = \"partition\"\nshapes = [\"one\", \"halves\"]\ninterval = \"60ms\"\n\
         duration = \"150ms\"\n\
         [[nemesis]]\nfault = \"crash\"\ntargets = [\"one\"]\nlose_unsynced = false\ninterval = \"60ms\"\n\
         duration = \"80ms\"\n";
    if keeps_acknowledged(&case.config) != Some(false) {
        return None;
    }
    let workload = parse(&format!("[cluster]\n{}{FAILOVERS}", case.cluster));
    let is_lost = (0..SEARCHED).any(|seed| has_lost_write(&run(&workload, seed)));
    (!is_lost).then(|| "a failover may lose acknowledged writes, but never did".to_owned())
}

/// All sets of `size` of `n` nodes.
fn subsets(n: u16, size: u16) -> Vec<Vec<NodeId>> {
    let sets = (0..1_u32 << n).filter(|set| set.count_ones() == u32::from(size));
    sets.map(|set| (0..n).filter(|node| set & 1 << node != 0).collect()).collect()
}

/// Whether an operation at this node succeeds within a few seconds, with retries.
fn answers(world: &mut Simulation, node: NodeId, action: Action) -> bool {
    let until = world.now() + 5 * SECOND;
    while world.now() < until {
        world.invoke(node.into(), node, Operation { key: 0, action });
        let answer = world.next(until).map(|(_, answer)| answer.response);
        if matches!(answer, Some(Response::Value(_) | Response::Written)) {
            return true;
        }
        let later = world.now() + SECOND / 50;
        while world.next(later).is_some() {}
    }
    false
}

/// Whether operations succeed at all live nodes.
fn goes_on(case: &Case, down: &[NodeId], action: Action) -> bool {
    let workload = case.workload("", 1);
    let mut world = Simulation::new(workload.config, &workload.sim, Seed(1));
    let all = 0..case.config.n;
    for action in [Action::Write(1), Action::Read] {
        assert!(all.clone().all(|node| answers(&mut world, node, action)), "{}", case.is_called());
    }
    // Lets messages between nodes arrive.
    let later = world.now() + SECOND;
    while world.next(later).is_some() {}
    world.apply(&FaultAction::Kill { nodes: down.to_vec(), lose_unsynced: false });
    all.filter(|node| !down.contains(node)).all(|node| answers(&mut world, node, action))
}

/// Wrong claims about tolerated failures.
fn not_survived(case: &Case) -> Vec<String> {
    let survived = survived(&case.config).expect("there are few quorums");
    let (n, replicas) = (case.config.n, case.config.own.sloppy.replicas);
    let mut wrong = Vec::new();
    for (action, claimed) in [(Action::Read, survived.reads), (Action::Write(2), survived.writes)] {
        let goes_on =
            |failures: u16| subsets(n, failures).iter().all(|down| goes_on(case, down, action));
        if !goes_on(claimed) {
            wrong.push(format!("{action:?} stops with {claimed} down"));
        }
        // One node must be left to serve requests, and no claim exceeds the number of replicas of a register.
        // Nor is the claim for reads exact here, where replicas agree, if only others make them write back.
        let is_exact = action != Action::Read || !case.cluster.contains("write_back_on");
        if is_exact && claimed < replicas.min(n - 1) && goes_on(claimed + 1) {
            wrong.push(format!("{action:?} also works with more than {claimed} down"));
        }
    }
    wrong
}

#[test]
fn guarantees_hold_under_every_nemesis() {
    assert_none(&faults(violated));
}

#[test]
fn conditions_above_the_guarantee_can_be_violated() {
    assert_none(&faults(never_failed));
}

#[test]
fn exactly_the_claimed_number_of_failures_is_tolerated() {
    assert_none(&faults(not_survived));
}
