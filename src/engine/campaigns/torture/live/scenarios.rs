//! The starting points of schedules: faults that need a certain cluster or load, and sequences that the
//! [grammar](super::grammar) would seldom draw. A scenario knows nothing of any system but its row.

use rand::RngExt as _;
use rand::seq::IndexedRandom as _;

use super::stage::{MOMENT_WAIT, Sequence, Stage, aimed, directed, step, turn, waiting_for};
use crate::campaigns::torture::swarm::some;
use crate::model::nemesis::Targets::{self, All, Leader, Majority, Minority, One};
use crate::model::nemesis::WaitFor::{Health, Service};
use crate::model::nemesis::{After, Cause, FaultKind, FaultSchedule, Moment, NodeRole};
use crate::support::rng::Rng;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scenario {
    /// The grammar alone.
    Drawn,
    /// The same, after an isolation of the leader.
    IsolatedLeader,
    RapidKills,
    TimedKills,
    DamagedFiles,
    LongOutage,
    Relapse,
    PowerFailures,
    CatchUp,
    NewMembers,
    PausedLeaders,
    Saturation,
    Isolation,
    InFlight,
}

/// Any five turns in a row isolate a leader. The default seed begins with the turn 1, and has every kind of fault within twelve.
pub(super) const TURNS: [Scenario; 22] = [
    Scenario::Saturation,
    Scenario::IsolatedLeader,
    Scenario::RapidKills,
    Scenario::Drawn,
    Scenario::TimedKills,
    Scenario::DamagedFiles,
    Scenario::IsolatedLeader,
    Scenario::PowerFailures,
    Scenario::RapidKills,
    Scenario::CatchUp,
    Scenario::NewMembers,
    Scenario::IsolatedLeader,
    Scenario::DamagedFiles,
    Scenario::Saturation,
    Scenario::Relapse,
    Scenario::LongOutage,
    Scenario::IsolatedLeader,
    Scenario::PowerFailures,
    Scenario::DamagedFiles,
    Scenario::Relapse,
    Scenario::RapidKills,
    Scenario::IsolatedLeader,
];

/// The same for a server of the user. A new store has its bugs in partitions more often than a mature one.
pub(super) const TURNS_OF_OWN_SERVERS: [Scenario; TURNS.len()] = [
    Scenario::IsolatedLeader,
    Scenario::Isolation,
    Scenario::InFlight,
    Scenario::CatchUp,
    Scenario::PausedLeaders,
    Scenario::InFlight,
    Scenario::RapidKills,
    Scenario::PowerFailures,
    Scenario::Isolation,
    Scenario::LongOutage,
    Scenario::TimedKills,
    Scenario::Isolation,
    Scenario::Saturation,
    Scenario::Relapse,
    Scenario::CatchUp,
    Scenario::InFlight,
    Scenario::DamagedFiles,
    Scenario::NewMembers,
    Scenario::Isolation,
    Scenario::PowerFailures,
    Scenario::InFlight,
    Scenario::Drawn,
];

/// The cluster and the load that give the faults of a scenario something to break.
#[derive(Debug, Clone, Copy)]
pub(super) struct Shape {
    /// The numbers of nodes, which take turns.
    pub(super) nodes: &'static [u16],
    pub(super) clients: &'static [u32],
    pub(super) ops_per_key: &'static [u32],
    /// Operations per second; `None` for as many as the cluster takes.
    pub(super) rates: &'static [Option<u32>],
    /// The most new keys per second. Each key is read through every node at the end.
    pub(super) new_keys_max: u32,
    /// Whether every setting of the servers gets a small value.
    pub(super) has_all_settings: bool,
    /// Of eight runs, how many may get small values for settings, and large writes.
    pub(super) strained: u32,
    /// Whether clients mostly write.
    pub(super) is_busy: bool,
    /// The time of a run, for a system that restarts within a second.
    pub(super) seconds: u64,
}

impl Shape {
    const USUAL: Self = Self {
        nodes: &[3, 5, 3, 2, 4, 1],
        clients: &[6, 10, 16, 32],
        ops_per_key: &[2, 4, 8, 8, 32, 200],
        rates: &[Some(200), Some(1000), None],
        new_keys_max: 125,
        has_all_settings: false,
        strained: 8,
        is_busy: false,
        seconds: 10,
    };
    /// Under a full load, nodes take several times as long to recover.
    const DRAWN: Self = Self {
        rates: &[Some(200), Some(200), Some(1000)],
        new_keys_max: 60,
        seconds: 15,
        ..Self::USUAL
    };
    const BUSY: Self = Self {
        clients: &[16, 32, 60],
        ops_per_key: &[8, 8, 32, 200],
        rates: &[None],
        is_busy: true,
        ..Self::USUAL
    };
}

/// The scenario of a turn, and how many turns it has had before. Those of the grammar count together, since they share its deck.
pub(super) fn of_turn(all: &[Scenario], turn: u64) -> (Scenario, u64) {
    let (cycles, place) = (turn / all.len() as u64, (turn % all.len() as u64) as usize);
    let is_alike =
        |other: &&Scenario| **other == all[place] || other.is_drawn() && all[place].is_drawn();
    let count = |turns: &[Scenario]| turns.iter().filter(is_alike).count() as u64;
    (all[place], cycles * count(all) + count(&all[..place]))
}

impl Scenario {
    fn is_drawn(self) -> bool {
        matches!(self, Self::Drawn | Self::IsolatedLeader)
    }

    /// What happens in it, for the workload of a run.
    pub(super) fn about(self) -> &'static str {
        match self {
            Self::Drawn => "A few kinds of faults take turns.",
            Self::IsolatedLeader => "An isolation of the leader takes turns with other faults.",
            Self::RapidKills => "Nodes are killed as soon as the cluster serves clients again.",
            Self::TimedKills => "Nodes are killed in the middle of maintenance or of a recovery.",
            Self::DamagedFiles => "Files of a minority of the nodes are damaged.",
            Self::LongOutage => "One node is away for long, while leaders keep failing.",
            Self::Relapse => {
                "A node that lagged dies as it catches up, and then forms a majority with the old leader."
            }
            Self::PowerFailures => "Nodes lose their power, and whatever they had not synced.",
            Self::CatchUp => "A follower falls so far behind that it needs a snapshot.",
            Self::NewMembers => "Nodes return without their data.",
            Self::PausedLeaders => "Leaders are paused until they have been replaced.",
            Self::Isolation => "One node after the other is cut off, and keeps its clients.",
            Self::InFlight => "Slow links break while requests and responses are on their way.",
            Self::Saturation => "No faults, so that clients contend with each other all the time.",
        }
    }

    pub(super) fn shape(self) -> Shape {
        match self {
            Self::Drawn => Shape { nodes: &[3, 3, 3, 5, 3, 4, 2], ..Shape::DRAWN },
            Self::IsolatedLeader => Shape { nodes: &[3, 3, 3, 3, 3, 5, 4], ..Shape::DRAWN },
            Self::NewMembers => Shape { nodes: &[3, 5, 3, 4], ..Shape::USUAL },
            Self::RapidKills => Shape { nodes: &[3, 3, 1, 5, 3, 2, 4], ..Shape::BUSY },
            // Clients contend most for keys that are just being created, if these last for several transactions.
            Self::Saturation => Shape {
                nodes: &[3, 1, 1, 2],
                clients: &[16, 32],
                ops_per_key: &[8, 16],
                new_keys_max: 500,
                has_all_settings: true,
                seconds: 20,
                ..Shape::BUSY
            },
            Self::CatchUp => {
                Shape { ops_per_key: &[200], has_all_settings: true, seconds: 15, ..Shape::BUSY }
            }
            // Nothing overwrites the damaged data.
            Self::DamagedFiles => {
                Shape { nodes: &[3, 3, 3, 5], ops_per_key: &[2, 4], ..Shape::USUAL }
            }
            // Five nodes go on without two. A node that has missed few writes gets them from the log, where a snapshot
            // would replace whatever is wrong.
            Self::LongOutage => Shape {
                nodes: &[5, 5, 5, 3],
                ops_per_key: &[2, 4],
                rates: &[Some(40), Some(40), Some(200)],
                strained: 2,
                seconds: 20,
                ..Shape::USUAL
            },
            Self::Relapse => Shape {
                nodes: &[3, 3, 3, 5],
                ops_per_key: &[2, 4, 8],
                rates: &[Some(200)],
                seconds: 15,
                ..Shape::USUAL
            },
            // A single node has no other copy that hides a missing sync. It has every second round, since a campaign of ten
            // minutes may only have two.
            Self::PowerFailures => Shape {
                nodes: &[1, 3, 1, 5, 1, 3, 1, 2, 1, 3],
                clients: &[6, 10, 16],
                ops_per_key: &[2, 2, 4],
                // A missing sync only shows if a write was acknowledged just before the power failed.
                strained: 2,
                ..Shape::USUAL
            },
            Self::Isolation | Self::InFlight => Shape {
                clients: &[10, 16],
                ops_per_key: &[8, 8, 32],
                rates: &[Some(200)],
                ..Shape::USUAL
            },
            _ => Shape::USUAL,
        }
    }

    /// Draws its schedule; `None` if this cluster cannot have it.
    pub(super) fn schedule(self, stage: &Stage<'_>, rng: &mut Rng) -> Option<Vec<Sequence>> {
        let alone = |fault| vec![turn(vec![fault], Service)];
        let mut schedule = match self {
            Self::Drawn | Self::IsolatedLeader => {
                return stage.schedule(stage.round, self == Self::IsolatedLeader, rng);
            }
            Self::Saturation => Vec::new(),
            // The clients of the node first wait for their timeouts. Only their next reads can be stale.
            Self::Isolation => {
                alone(stage.fault(&FaultKind::PARTITION, &[One, One, Leader], (400, 2500))?)
            }
            Self::PausedLeaders => {
                alone(stage.fault(&FaultKind::PAUSE, &[Leader], (1000, 2500))?)
            }
            Self::InFlight => in_flight(stage)?,
            Self::RapidKills => vec![rapid_kills(stage, rng)?],
            Self::TimedKills => {
                let moments = stage.real.moments().iter().filter(|moment| !moment.needs_snapshot());
                let kills: Vec<_> = moments
                    .filter_map(|moment| Some(turn(stage.kill_at(moment)?, Health)))
                    .collect();
                Some(kills).filter(|kills| !kills.is_empty())?
            }
            Self::DamagedFiles => vec![turn(damaged_files(stage, rng)?, Service)],
            Self::LongOutage => long_outage(stage, rng)?,
            Self::Relapse => vec![turn(relapse(stage)?, Service)],
            Self::PowerFailures => vec![turn(power_failures(stage, rng)?, Service)],
            Self::CatchUp => vec![turn(catch_up(stage, rng)?, Health)],
            Self::NewMembers => new_members(stage)?,
        };
        for sequence in schedule.iter_mut().filter(|sequence| sequence.len() == 1) {
            if rng.random() {
                stage.draw_second(sequence, rng);
            }
        }
        Some(schedule)
    }
}

fn rapid_kills(stage: &Stage<'_>, rng: &mut Rng) -> Option<Sequence> {
    let crash = |targets: &[Targets]| stage.fault(&FaultKind::CRASH, targets, (150, 50));
    let any = crash(&some(&[One, Minority, Leader, All], rng))?;
    // The cluster goes on without a follower, so the next kill need not wait for an election.
    let followers = match stage.workload.config.n {
        ..3 => any.clone(),
        _ => aimed(crash(&[Minority])?, NodeRole::Follower),
    };
    // After a kill of all nodes, no survivor can tell them what was committed.
    Some(turn(vec![stage.in_turn([followers, crash(&[All])?, any])?], Health))
}

fn damaged_files(stage: &Stage<'_>, rng: &mut Rng) -> Option<Sequence> {
    // A file without its end looks like a node that lags, which every system handles all the time.
    let kind =
        stage.in_turn([&FaultKind::FLIP_BITS, &FaultKind::TRUNCATE, &FaultKind::FLIP_BITS])?;
    let damage = stage.fault(kind, &[Minority], (1500, 200))?;
    // A node that has accepted its file gets its chance to lead in an election.
    let election =
        step(stage.fault(&FaultKind::CRASH, &[Leader], (1500, 500))?, After::End, NodeRole::Others);
    Some(if rng.random() { vec![damage, election] } else { vec![damage] })
}

fn long_outage(stage: &Stage<'_>, rng: &mut Rng) -> Option<Vec<Sequence>> {
    let kind = *[&FaultKind::PARTITION, &FaultKind::PAUSE, &FaultKind::CRASH].choose(rng)?;
    let outage = aimed(stage.fault(kind, &[One], (2000, 12_000))?, NodeRole::Follower);
    // A leader that was only paused keeps what it has in memory, and a killed one does not.
    let pauses = stage.through_failover(stage.fault(&FaultKind::PAUSE, &[Leader], (300, 1))?);
    let leaders = stage.in_turn([
        pauses.clone(),
        stage.fault(&FaultKind::CRASH, &[Leader], (300, 200))?,
        pauses,
    ])?;
    (stage.workload.config.n >= 3).then(|| vec![vec![outage], turn(vec![leaders], Service)])
}

/// The nodes that lagged help to elect a new leader, and die at the end of their catch-up. They return with the old
/// leader alone, and must not claim to have what they had not stored yet.
fn relapse(stage: &Stage<'_>) -> Option<Sequence> {
    let crash = |targets, times| stage.fault(&FaultKind::CRASH, &[targets], times);
    let is_of_recovery =
        |moment: &&Moment| matches!(moment.cause, Cause::After(kind) if *kind == FaultKind::CRASH);
    let death = match stage.real.moments().iter().rfind(is_of_recovery) {
        Some(moment) => waiting_for(crash(Minority, (1, MOMENT_WAIT))?, moment.trigger.clone()),
        None => crash(Minority, (1200, 600))?,
    };
    (stage.workload.config.n >= 3).then_some(vec![
        aimed(crash(Minority, (700, 500))?, NodeRole::Follower),
        directed(crash(Leader, (1, 2800))?, |directions| directions.after = Some(After::End)),
        step(death, After::Start, NodeRole::Same),
        step(crash(Majority, (1, 3000))?, After::End, NodeRole::Others),
    ])
}

fn power_failures(stage: &Stage<'_>, rng: &mut Rng) -> Option<Sequence> {
    let any = some(&[One, Leader, Majority, All], rng);
    // Any node that keeps its power can repair the others.
    let failure =
        stage.power_failure(if stage.round % 4 == 1 { &[All] } else { &any }, (400, 100))?;
    // On a slow disk, much is on its way when the power fails.
    Some(
        match stage
            .fault(&FaultKind::SLOW_DISKS, &[All], (200, 1200))
            .filter(|_| stage.round % 4 != 1)
        {
            Some(slow) => {
                vec![slow, directed(failure, |directions| directions.after = Some(After::Start))]
            }
            None => vec![failure],
        },
    )
}

fn catch_up(stage: &Stage<'_>, rng: &mut Rng) -> Option<Sequence> {
    let isolation = stage.fault(&FaultKind::ISOLATE_UNTIL_SNAPSHOT, &[One], (500, 60_000))?;
    if let Some(moment) = stage.real.moments().iter().find(|moment| moment.needs_snapshot())
        && rng.random_ratio(1, 3)
    {
        return stage.kill_at(moment);
    }
    if !(stage.workload.is_described() && stage.real.has_leader()) {
        return Some(vec![isolation]);
    }
    // Quorate cannot read the replicas of such a server, so clients only see a wrong snapshot once its node leads.
    let election = stage
        .fault(&FaultKind::CRASH, &[Leader], (1000, 700))
        .or_else(|| stage.fault(&FaultKind::PAUSE, &[Leader], (1000, 2500)))?;
    Some(vec![isolation, directed(election, |directions| directions.after = Some(After::End))])
}

fn new_members(stage: &Stage<'_>) -> Option<Vec<Sequence>> {
    // A node may be healthy before it has all data again. So the same follower is wiped each time, and a majority stays sound.
    let same_follower = |wipe: FaultSchedule| {
        directed(aimed(wipe, NodeRole::Follower), |directions| {
            directions.prefer = (0..stage.workload.config.n).rev().collect();
        })
    };
    let wipe = stage.fault(&FaultKind::WIPE, &[One], (500, 200)).map(same_follower);
    let removal = stage.fault(&FaultKind::REMOVE_MEMBER, &[One, Leader], (500, 500));
    let schedule: Vec<_> =
        [wipe, removal].into_iter().flatten().map(|fault| turn(vec![fault], Health)).collect();
    Some(schedule).filter(|schedule| !schedule.is_empty())
}

/// On fast links, a fault almost never falls between two messages of one operation.
fn in_flight(stage: &Stage<'_>) -> Option<Vec<Sequence>> {
    let slow = stage.fault(&FaultKind::SLOW_LINKS, &[All], (100, 60_000))?;
    let cuts = stage.fault(&FaultKind::PARTITION, &[One, Targets::OneWay, Leader], (500, 800))?;
    // A node that restarts at once gets the answers and requests that were meant for its former self.
    let restarts = stage.fault(&FaultKind::CRASH, &[One, Leader, Majority], (500, 20));
    Some(vec![
        vec![slow],
        turn(vec![stage.in_turn([cuts.clone(), cuts].into_iter().chain(restarts))?], Service),
    ])
}
