//! The activities of a server, and how to force each. A row knows nothing of any system but its capabilities and `Internals`.

use quorate_harness::nemesis::Targets::{All, Leader, Minority, One};
use quorate_harness::nemesis::{After, FaultKind, FaultSchedule, NodeRole};

use super::super::grammar::Fault::{self, Of, PowerFailure};
use super::super::stage::{Sequence, Stage, aimed, directed, step};
use super::Load::{Bulky, Contended, Mixed, Quiet, Steady};
use super::{Activity, Phase, Sign, Victim};

/// More writes would take most of a run.
const SNAPSHOT_WRITES_MAX: u64 = 10_000;

const KILL: Fault = Of(&FaultKind::CRASH);
const SHUTDOWN: Fault = Of(&FaultKind::ROLLING_RESTART);
const PAUSE: Fault = Of(&FaultKind::PAUSE);
const STALLED_LINK: Fault = Of(&FaultKind::PARTITION);
const OUTAGES: &[Fault] = &[KILL, PowerFailure, SHUTDOWN, PAUSE, STALLED_LINK];
const ANY: &[Fault] = &[
    KILL,
    PowerFailure,
    SHUTDOWN,
    PAUSE,
    STALLED_LINK,
    Of(&FaultKind::COMPACT),
    Of(&FaultKind::DEFRAGMENT),
    Of(&FaultKind::SNAPSHOT),
    Of(&FaultKind::TRANSFER_LEADERSHIP),
];

const RECEIVER: Victim = Victim { name: "the receiver", role: Some(NodeRole::Same) };
const SENDER: Victim = Victim { name: "the sender", role: Some(NodeRole::Feeder) };
const ITS_NODE: Victim = Victim { name: "its node", role: Some(NodeRole::Same) };
const FOLLOWER: Victim = Victim { name: "a follower", role: Some(NodeRole::Follower) };
const LEADER: Victim = Victim { name: "the leader", role: Some(NodeRole::Leader) };
const VOTER: Victim = Victim { name: "a voter", role: Some(NodeRole::Others) };
const ALL_NODES: Victim = Victim { name: "all nodes", role: None };

const BASE: Activity = Activity {
    name: "",
    nodes: &[3],
    loads: &[Contended, Quiet, Bulky],
    settings: |_| &[],
    strained: 4,
    force: |_| Some(Vec::new()),
    each_alone: None,
    beside: None,
    phase: Phase::AnyTime,
    disturbances: ANY,
    victims: &[RECEIVER, SENDER],
    ends_with_failover: false,
    sign: Sign::Faults,
};

const MAINTENANCE: Activity = Activity {
    loads: &[Bulky, Quiet, Contended],
    phase: Phase::Learned(After::Start, 1000),
    victims: &[ITS_NODE, LEADER],
    ..BASE
};

/// A node without its data must not vote while another one is down, so only the node itself is held up.
const EMPTY_NODE: Activity = Activity {
    nodes: &[3, 5, 4],
    loads: &[Steady, Bulky, Quiet],
    phase: Phase::Learned(After::End, 7000),
    disturbances: &[PAUSE],
    victims: &[RECEIVER],
    ..BASE
};

/// Its schedules come from the grammar.
pub(super) static GRAMMAR: Activity = Activity {
    name: "random faults",
    nodes: &[3, 3, 3, 5, 3, 4],
    loads: &[Mixed],
    disturbances: &[],
    ..BASE
};

/// Any cluster can have it, since it needs no fault.
pub(super) const CONTENTION: Activity = Activity {
    name: "contention",
    nodes: &[1, 3, 1, 2],
    loads: &[Contended],
    strained: 8,
    disturbances: &[],
    ..BASE
};

/// In the order in which they take turns.
pub(super) static ACTIVITIES: [Activity; 19] = [
    Activity {
        name: super::OWN_FAULTS,
        loads: &[Steady, Contended],
        each_alone: Some(own_faults),
        disturbances: &[],
        ..BASE
    },
    Activity {
        name: "catch-up by log",
        strained: 0,
        force: |stage| Some(vec![on_follower(stage, &FaultKind::CRASH, 400)?]),
        phase: Phase::Learned(After::End, 1500),
        sign: Sign::CatchUpByLog,
        ..BASE
    },
    Activity {
        name: "catch-up by snapshot",
        loads: &[Bulky, Quiet, Contended],
        settings: |internals| internals.snapshot_transfer.map_or(&[], |transfer| transfer.settings),
        force: outrun_the_log,
        phase: Phase::Learned(After::End, 3000),
        ..BASE
    },
    Activity {
        name: "replication",
        loads: &[Bulky, Contended, Steady],
        disturbances: OUTAGES,
        victims: &[FOLLOWER, LEADER],
        ..BASE
    },
    Activity {
        name: "compaction",
        loads: &[Quiet, Bulky, Contended],
        settings: |internals| internals.compaction_settings,
        strained: 0,
        force: |stage| maintenance(stage, &FaultKind::COMPACT),
        ..MAINTENANCE
    },
    // No survivor can tell the nodes what was committed.
    Activity {
        name: "recovery",
        nodes: &[3, 3, 1, 5, 2],
        loads: &[Steady, Bulky, Quiet, Contended],
        force: |stage| Some(vec![stage.fault(&FaultKind::CRASH, &[All], (300, 50))?]),
        phase: Phase::Learned(After::End, 1500),
        disturbances: &[KILL, PowerFailure, SHUTDOWN, PAUSE],
        victims: &[ITS_NODE],
        ..BASE
    },
    // A single node has no other copy that hides a missing sync. Small thresholds would hide it too.
    Activity {
        name: "sync",
        nodes: &[1, 3, 1],
        loads: &[Steady, Contended],
        strained: 0,
        force: |stage| Some(slow_disks(stage, 1200)),
        disturbances: &[PowerFailure],
        victims: &[ALL_NODES, LEADER],
        ..BASE
    },
    Activity {
        name: "defragmentation",
        force: |stage| maintenance(stage, &FaultKind::DEFRAGMENT),
        ..MAINTENANCE
    },
    // A file without its end looks like a node that lags, which every system handles all the time.
    Activity {
        name: "repair of a damaged file",
        nodes: &[3, 3, 3, 5],
        loads: &[Steady, Bulky],
        force: |stage| {
            let kind = stage.in_turn([
                &FaultKind::FLIP_BITS,
                &FaultKind::TRUNCATE,
                &FaultKind::FLIP_BITS,
            ])?;
            Some(vec![stage.fault(kind, &[Minority], (1500, 200))?])
        },
        disturbances: &[],
        ..BASE
    },
    Activity {
        name: "rollover of the log",
        loads: &[Bulky],
        settings: |internals| internals.rollover.map_or(&[], |rollover| rollover.settings),
        force: |stage| Some(slow_disks(stage, 2500)),
        phase: Phase::Rollover,
        disturbances: OUTAGES,
        victims: &[LEADER, FOLLOWER],
        ..BASE
    },
    // Five nodes go on without two. In the end, a leader that has itself just recovered feeds the node that was away.
    Activity {
        name: "catch-up across elections",
        nodes: &[5],
        loads: &[Quiet, Steady],
        strained: 2,
        force: |stage| Some(vec![on_leader(stage, &FaultKind::CRASH, 600)?]),
        beside: Some(long_outage),
        disturbances: &[],
        sign: Sign::NewLeader,
        ..BASE
    },
    CONTENTION,
    // After the failover, only the node that lagged can have what the old leader lacks.
    Activity {
        name: "election with a lagging voter",
        loads: &[Steady, Quiet],
        force: |stage| {
            let election =
                step(on_leader(stage, &FaultKind::CRASH, 2800)?, After::End, NodeRole::Feeder);
            Some(vec![
                on_follower(stage, &FaultKind::CRASH, 500)?,
                FaultSchedule { interval: 1, ..election },
            ])
        },
        phase: Phase::Learned(After::Start, 1500),
        disturbances: &[KILL, PowerFailure, SHUTDOWN],
        victims: &[RECEIVER],
        ends_with_failover: true,
        sign: Sign::NewLeader,
        ..BASE
    },
    // A leader that was only paused keeps what it has in memory.
    Activity {
        name: "election",
        force: |stage| Some(vec![stage.outlasting(on_leader(stage, &FaultKind::PAUSE, 1)?)]),
        phase: Phase::Election,
        disturbances: OUTAGES,
        victims: &[VOTER],
        sign: Sign::NewLeader,
        ..BASE
    },
    // On fast links, a fault almost never falls between two messages of one operation.
    Activity {
        name: "replication over slow links",
        loads: &[Contended, Steady],
        beside: Some(|stage| stage.fault(&FaultKind::SLOW_LINKS, &[All], (100, 60_000))),
        disturbances: &[STALLED_LINK, KILL, PAUSE],
        victims: &[LEADER, FOLLOWER],
        ..BASE
    },
    Activity {
        name: "change of members",
        force: |stage| {
            Some(vec![stage.fault(&FaultKind::REMOVE_MEMBER, &[One, Leader], (500, 500))?])
        },
        ..EMPTY_NODE
    },
    Activity {
        name: "checkpoint",
        force: |stage| maintenance(stage, &FaultKind::SNAPSHOT),
        ..MAINTENANCE
    },
    // A node may be healthy before it has all data again. So the same follower is wiped each time, and a majority stays sound.
    Activity {
        name: "return without data",
        force: |stage| {
            let wipe = on_follower(stage, &FaultKind::WIPE, 200)?;
            Some(vec![directed(wipe, |directions| {
                directions.prefer = (0..stage.workload.config.n).rev().collect();
            })])
        },
        ..EMPTY_NODE
    },
    Activity {
        name: "kills at named moments",
        loads: &[Steady, Contended],
        force: |stage| {
            stage.in_turn(stage.real.moments().iter().filter_map(|moment| stage.kill_at(moment)))
        },
        disturbances: &[],
        ..BASE
    },
];

/// The faults that the workload defines, each long enough for the store to notice.
fn own_faults(stage: &Stage<'_>) -> Vec<FaultSchedule> {
    let fault = |kind: &&'static FaultKind| {
        let leader = kind.targets.contains(&Leader).then_some(Leader);
        let targets: Vec<_> = kind.usual.iter().copied().chain(leader).collect();
        Some(stage.outlasting(stage.fault(kind, &targets, (300, 1))?))
    };
    stage.real.own_faults().iter().filter_map(fault).collect()
}

/// `None` unless the other nodes can go on.
fn on_follower(
    stage: &Stage<'_>,
    kind: &'static FaultKind,
    duration: u64,
) -> Option<FaultSchedule> {
    let fault =
        stage.fault(kind, &[One], (300, duration)).filter(|_| stage.workload.config.n >= 3)?;
    Some(aimed(fault, NodeRole::Follower))
}

/// `None` unless the other nodes can elect a leader.
fn on_leader(stage: &Stage<'_>, kind: &'static FaultKind, duration: u64) -> Option<FaultSchedule> {
    let has_elections = stage.real.has_leader() && !stage.real.system.internals.has_fixed_leader;
    stage
        .fault(kind, &[Leader], (300, duration))
        .filter(|_| has_elections && stage.workload.config.n >= 3)
}

fn maintenance(stage: &Stage<'_>, kind: &'static FaultKind) -> Option<Sequence> {
    Some(vec![on_follower(stage, kind, 3000).or_else(|| stage.fault(kind, &[One], (300, 3000)))?])
}

/// On a slow disk, a node spends most of its time between a write and its sync.
fn slow_disks(stage: &Stage<'_>, duration: u64) -> Sequence {
    stage.fault(&FaultKind::SLOW_DISKS, &[All], (200, duration)).into_iter().collect()
}

fn long_outage(stage: &Stage<'_>) -> Option<FaultSchedule> {
    let outage =
        on_follower(stage, &FaultKind::CRASH, 1).filter(|_| stage.workload.config.n >= 5)?;
    Some(FaultSchedule {
        interval: outage.interval / 4,
        duration: stage.workload.clients.time_limit * 2 / 3,
        ..outage
    })
}

/// The follower is killed first, or it would get what it lacks from the buffers of its old connections.
fn outrun_the_log(stage: &Stage<'_>) -> Option<Sequence> {
    let isolation =
        |duration| stage.fault(&FaultKind::ISOLATE_UNTIL_SNAPSHOT, &[One], (1, duration));
    if stage
        .real
        .system
        .internals
        .snapshot_transfer
        .is_some_and(|transfer| transfer.follows_restart)
    {
        let steps = [
            on_follower(stage, &FaultKind::CRASH, 1000)?,
            step(
                stage.fault(&FaultKind::CRASH, &[All], (900, 20))?,
                After::Start,
                NodeRole::Others,
            ),
            step(isolation(800)?, After::End, NodeRole::Same),
        ];
        // With a seed, the steps have exactly these times, and so keep their order.
        return Some(
            steps
                .map(|fault| {
                    directed(fault, |directions| directions.seed = Some(stage.round as u32))
                })
                .into(),
        );
    }
    let (writes, _) = stage.real.snapshot_transfer()?;
    if writes > SNAPSHOT_WRITES_MAX && !stage.workload.is_described() {
        return None;
    }
    Some(match on_follower(stage, &FaultKind::CRASH, 100) {
        Some(crash) => vec![crash, step(isolation(60_000)?, After::Start, NodeRole::Same)],
        None => vec![isolation(60_000)?],
    })
}
