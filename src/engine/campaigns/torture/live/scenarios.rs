//! The faults of the runs of a campaign on a real system. A scenario knows nothing of any system but its row.

use rand::RngExt as _;
use rand::seq::{IndexedRandom as _, SliceRandom as _};

use crate::campaigns::torture::swarm::{scale, some};
use crate::databases::live::RealCluster;
use crate::model::nemesis::Targets::{self, All, Leader, Majority, Minority, One};
use crate::model::nemesis::{
    After, Cause, Directions, FaultKind, FaultSchedule, Moment, NodeRole, Trigger,
};
use crate::support::rng::Rng;
use crate::support::time::MILLISECOND;
use crate::workloads::RunSpec;

/// The mean time in milliseconds for which a kill waits for a moment of a recovery.
const MOMENT_WAIT: u64 = 5000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scenario {
    Mixed,
    RapidKills,
    TimedKills,
    DamagedFiles,
    LongOutage,
    Relapse,
    PowerFailures,
    CatchUp,
    Operations,
    PausedLeaders,
    FullDisks,
    Saturation,
    Isolation,
    InFlight,
}

/// Recovery has more paths than anything else, so the scenarios that restart nodes most often have several turns.
pub(super) const TURNS: [Scenario; 22] = [
    Scenario::Mixed,
    Scenario::RapidKills,
    Scenario::TimedKills,
    Scenario::DamagedFiles,
    Scenario::Saturation,
    Scenario::LongOutage,
    Scenario::Relapse,
    Scenario::PowerFailures,
    Scenario::RapidKills,
    Scenario::DamagedFiles,
    Scenario::Operations,
    Scenario::TimedKills,
    Scenario::LongOutage,
    Scenario::CatchUp,
    Scenario::RapidKills,
    Scenario::PowerFailures,
    Scenario::PausedLeaders,
    Scenario::Relapse,
    Scenario::DamagedFiles,
    Scenario::LongOutage,
    Scenario::Saturation,
    Scenario::FullDisks,
];

/// The same for a server of the user. A new store has its bugs in partitions more often than a mature one.
pub(super) const TURNS_OF_OWN_SERVERS: [Scenario; TURNS.len()] = [
    Scenario::Mixed,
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
    Scenario::Operations,
    Scenario::Isolation,
    Scenario::PowerFailures,
    Scenario::InFlight,
    Scenario::FullDisks,
];

/// The delay of a slow link, as a fraction (1/n) of the timeout of clients. Many round trips must still fit into that.
const DELAY_SHARE: u64 = 50;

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
    /// Whether clients mostly write.
    pub(super) is_busy: bool,
    /// The factor on the usual time of a run.
    pub(super) length: u64,
}

impl Shape {
    const USUAL: Self = Self {
        nodes: &[3, 5, 3, 2, 4, 1],
        clients: &[6, 10, 16, 32],
        ops_per_key: &[2, 4, 8, 8, 32, 200],
        rates: &[Some(200), Some(1000), None],
        new_keys_max: 125,
        has_all_settings: false,
        is_busy: false,
        length: 1,
    };
    const BUSY: Self = Self {
        clients: &[16, 32, 60],
        ops_per_key: &[8, 8, 32, 200],
        rates: &[None],
        is_busy: true,
        ..Self::USUAL
    };
}

/// The scenario of a turn, and how many turns it has had before.
pub(super) fn of_turn(all: &[Scenario], turn: u64) -> (Scenario, u64) {
    let (cycles, place) = (turn / all.len() as u64, (turn % all.len() as u64) as usize);
    let count = |turns: &[Scenario]| turns.iter().filter(|it| **it == all[place]).count() as u64;
    (all[place], cycles * count(all) + count(&all[..place]))
}

/// The cluster for which faults are drawn.
pub(super) struct Stage<'a> {
    /// The number of earlier turns of the scenario.
    pub(super) round: u64,
    pub(super) workload: &'a RunSpec,
    pub(super) real: &'a RealCluster,
    /// The factor on all times.
    pub(super) slowness: u64,
    pub(super) machine: Machine,
}

/// What this machine can do to the disks of nodes.
#[derive(Debug, Clone, Copy)]
pub(super) struct Machine {
    /// For power failures and full disks.
    pub(super) has_own_disks: bool,
    pub(super) can_slow_disks: bool,
}

impl Stage<'_> {
    fn has(&self, kind: &FaultKind) -> bool {
        let n = self.workload.config.n;
        let least = match kind {
            _ if kind.damages_files && self.real.checksummed_files().is_empty() => u16::MAX,
            _ if kind.damages_files => 3,
            _ if [&FaultKind::REMOVE_MEMBER, &FaultKind::ISOLATE_UNTIL_SNAPSHOT]
                .contains(&kind) =>
            {
                3
            }
            _ if [&FaultKind::PARTITION, &FaultKind::TRANSFER_LEADERSHIP].contains(&kind) => 2,
            _ => 1,
        };
        n >= least && self.real.lacks(kind).is_none()
    }

    /// A fault with its mean interval and duration in milliseconds; `None` if this cluster cannot have it.
    fn fault(
        &self,
        kind: &'static FaultKind,
        targets: &[Targets],
        (interval, duration): (u64, u64),
    ) -> Option<FaultSchedule> {
        let [interval, duration] =
            [interval, duration].map(|time| time * self.slowness * MILLISECOND);
        let mut targets = targets.to_vec();
        if !self.real.has_leader() && targets.contains(&Leader) {
            targets.retain(|it| ![Leader, One].contains(it));
            targets.push(One);
        }
        // So few nodes have no minority, and the run would test nothing.
        if self.workload.config.n < 3 && targets == [Minority] {
            targets = vec![One];
        }
        self.has(kind).then_some(FaultSchedule {
            directions: kind.directions.clone(),
            kind,
            targets,
            value: 0,
            interval,
            duration,
            at_message: false,
        })
    }

    fn slow_disks(&self, targets: &[Targets], times: (u64, u64)) -> Option<FaultSchedule> {
        let fault = self.fault(&FaultKind::SLOW_DISKS, targets, times)?;
        self.machine.can_slow_disks.then_some(FaultSchedule { value: 40, ..fault })
    }

    /// A fault that replaces the leader.
    fn election(&self) -> Option<FaultSchedule> {
        if self.workload.own_server().is_some_and(|server| server.is_in_memory) {
            self.fault(&FaultKind::PAUSE, &[Leader], (1000, 2500))
        } else {
            self.fault(&FaultKind::CRASH, &[Leader], (1000, 700))
        }
    }

    /// All maintenance that the system has.
    fn maintenance(&self) -> Vec<FaultSchedule> {
        let kinds = FaultKind::KINDS.iter().filter(|kind| kind.maintenance.is_some());
        kinds.filter_map(|kind| self.fault(kind, &[One], (1000, 1500))).collect()
    }

    /// The choice of this round. A campaign has so few rounds that random choices would miss some.
    fn in_turn<T>(&self, choices: impl IntoIterator<Item = T>) -> Option<T> {
        let choices: Vec<T> = choices.into_iter().collect();
        let place = self.round.checked_rem(choices.len() as u64)?;
        choices.into_iter().nth(place as usize)
    }

    /// A crash that waits for a moment, in a sequence with what brings the moment about.
    fn kill_at(&self, Moment { trigger, cause }: &Moment) -> Option<Vec<FaultSchedule>> {
        let kill = |times| {
            self.fault(&FaultKind::CRASH, &[One], times)
                .map(|crash| waiting_for(crash, trigger.clone()))
        };
        Some(match *cause {
            // It chooses its node itself, and lasts until the node has shut down.
            Cause::During(kind) if kind.rolling.is_some() => {
                vec![
                    self.fault(kind, &[One], (1000, 1000))?,
                    step(kill((1, 1000))?, After::Start, NodeRole::Same),
                ]
            }
            Cause::During(kind) => {
                vec![
                    kill((1000, 2000))?,
                    step(self.fault(kind, &[One], (100, 500))?, After::Start, NodeRole::Same),
                ]
            }
            Cause::After(kind) => {
                let duration =
                    if *kind == FaultKind::ISOLATE_UNTIL_SNAPSHOT { 60_000 } else { 700 };
                let first = aimed(self.fault(kind, &[One], (700, duration))?, NodeRole::Follower);
                vec![first, step(kill((1, MOMENT_WAIT))?, After::End, NodeRole::Same)]
            }
        })
    }

    /// The nodes that lagged help to elect a new leader, and die at the end of their catch-up. They return with the old
    /// leader alone, and must not claim to have what they had not stored yet.
    fn relapse(&self) -> Option<Vec<FaultSchedule>> {
        let crash = |targets, times| self.fault(&FaultKind::CRASH, &[targets], times);
        let is_of_recovery = |moment: &&Moment| matches!(moment.cause, Cause::After(kind) if *kind == FaultKind::CRASH);
        let death = match self.real.moments().iter().rfind(is_of_recovery) {
            Some(moment) => waiting_for(crash(Minority, (1, MOMENT_WAIT))?, moment.trigger.clone()),
            None => crash(Minority, (1200, 600))?,
        };
        (self.workload.config.n >= 3).then_some(vec![
            aimed(crash(Minority, (700, 500))?, NodeRole::Follower),
            directed(crash(Leader, (1, 2800))?, |directions| directions.after = Some(After::End)),
            step(death, After::Start, NodeRole::Same),
            step(crash(Majority, (1, 3000))?, After::End, NodeRole::Others),
        ])
    }
}

fn directed(mut fault: FaultSchedule, change: impl FnOnce(&mut Directions)) -> FaultSchedule {
    change(&mut fault.directions);
    fault
}

fn aimed(fault: FaultSchedule, role: NodeRole) -> FaultSchedule {
    directed(fault, |directions| directions.role = Some(role))
}

fn step(fault: FaultSchedule, after: After, role: NodeRole) -> FaultSchedule {
    directed(aimed(fault, role), |directions| directions.after = Some(after))
}

fn waiting_for(crash: FaultSchedule, trigger: Trigger) -> FaultSchedule {
    directed(crash, |directions| directions.trigger = Some(trigger))
}

/// One to `most` of these faults.
fn few(mut faults: Vec<FaultSchedule>, most: usize, rng: &mut Rng) -> Vec<FaultSchedule> {
    faults.shuffle(rng);
    faults.truncate(rng.random_range(1..=most));
    faults
}

impl Scenario {
    /// What happens in it, for the workload of a run.
    pub(super) fn about(self) -> &'static str {
        match self {
            Self::Mixed => "A few kinds of faults at once.",
            Self::RapidKills => "Nodes are killed as soon as the cluster serves clients again.",
            Self::TimedKills => "Nodes are killed in the middle of maintenance or of a recovery.",
            Self::DamagedFiles => "Files of a minority of the nodes are damaged.",
            Self::LongOutage => "One node is away for long, while leaders keep failing.",
            Self::Relapse => {
                "A node that lagged dies as it catches up, and then forms a majority with the old leader."
            }
            Self::PowerFailures => "Nodes lose their power, and whatever they had not synced.",
            Self::CatchUp => "A follower falls so far behind that it needs a snapshot.",
            Self::Operations => "Maintenance, restarts and changes of the members.",
            Self::PausedLeaders => "Leaders are paused until they have been replaced.",
            Self::FullDisks => "Disks fill up.",
            Self::Isolation => "One node after the other is cut off, and keeps its clients.",
            Self::InFlight => "Slow links break while requests and responses are on their way.",
            Self::Saturation => "No faults, so that clients contend with each other all the time.",
        }
    }

    pub(super) fn shape(self) -> Shape {
        match self {
            Self::RapidKills => Shape { nodes: &[3, 3, 1, 5, 3, 2, 4], ..Shape::BUSY },
            // Clients contend most for keys that are just being created, if these last for several transactions.
            Self::Saturation => Shape {
                nodes: &[1, 3, 2],
                clients: &[16, 32],
                ops_per_key: &[8, 16],
                new_keys_max: 500,
                has_all_settings: true,
                length: 2,
                ..Shape::BUSY
            },
            Self::CatchUp => {
                Shape { ops_per_key: &[200], has_all_settings: true, length: 2, ..Shape::BUSY }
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
                length: 2,
                ..Shape::USUAL
            },
            Self::Relapse => Shape {
                nodes: &[3, 3, 3, 5],
                ops_per_key: &[2, 4, 8],
                rates: &[Some(200)],
                length: 2,
                ..Shape::USUAL
            },
            // A single node has no other copy that hides a missing sync. It has every second round, since a campaign of ten
            // minutes may only have two.
            Self::PowerFailures => Shape {
                nodes: &[1, 3, 1, 5, 1, 3, 1, 2, 1, 3],
                clients: &[6, 10, 16],
                ops_per_key: &[2, 2, 4],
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

    /// Draws its faults; `None` if this cluster cannot have them.
    pub(super) fn faults(self, stage: &Stage<'_>, rng: &mut Rng) -> Option<Vec<FaultSchedule>> {
        let crash = |targets: &[Targets], times| stage.fault(&FaultKind::CRASH, targets, times);
        let transfer = || stage.fault(&FaultKind::TRANSFER_LEADERSHIP, &[One], (1000, 1500));
        Some(match self {
            Self::Mixed => mixed(stage, rng),
            Self::Saturation => Vec::new(),
            Self::Isolation => {
                // The clients of the node first wait for their timeouts. Only their next reads can be stale.
                vec![stage.fault(&FaultKind::PARTITION, &[One, One, Leader], (400, 2500))?]
            }
            Self::InFlight => in_flight(stage)?,
            Self::RapidKills => {
                let any = crash(&some(&[One, Minority, Leader, All], rng), (300, 200))?;
                // The cluster goes on without a follower, so the next kill need not wait for an election.
                let followers = match stage.workload.config.n {
                    ..3 => any.clone(),
                    _ => aimed(crash(&[Minority], (700, 100))?, NodeRole::Follower),
                };
                // No survivor can tell the nodes what was committed, and at the first kill they have no checkpoint yet.
                let all = crash(&[All], (500, 200))?;
                vec![stage.in_turn([followers, all, any])?]
            }
            Self::TimedKills => {
                let is_quick = |moment: &&Moment| !moment.needs_snapshot();
                stage.kill_at(stage.in_turn(stage.real.moments().iter().filter(is_quick))?)?
            }
            Self::DamagedFiles => {
                // A file without its end looks like a node that lags, which every system handles all the time.
                let kinds = [&FaultKind::FLIP_BITS, &FaultKind::TRUNCATE, &FaultKind::FLIP_BITS];
                let kind = stage.in_turn(kinds)?;
                let damage = stage.fault(kind, &[Minority], (1500, 200))?;
                // A node that has accepted its file gets its chance to lead in an election.
                let election = step(crash(&[Leader], (1500, 500))?, After::End, NodeRole::Others);
                if rng.random_ratio(1, 2) { vec![damage, election] } else { vec![damage] }
            }
            Self::LongOutage => {
                let kind =
                    *[&FaultKind::PARTITION, &FaultKind::PAUSE, &FaultKind::CRASH].choose(rng)?;
                let outage = aimed(stage.fault(kind, &[One], (2000, 12_000))?, NodeRole::Follower);
                // A leader that was only paused keeps what it has in memory, and a killed one does not.
                let pauses = stage.fault(&FaultKind::PAUSE, &[Leader], (600, 2000))?;
                let leaders =
                    stage.in_turn([pauses.clone(), crash(&[Leader], (600, 200))?, pauses])?;
                (stage.workload.config.n >= 3).then_some(vec![outage, leaders])?
            }
            Self::Relapse => stage.relapse()?,
            Self::PowerFailures => power_failures(stage, rng)?,
            Self::CatchUp => {
                let isolation =
                    stage.fault(&FaultKind::ISOLATE_UNTIL_SNAPSHOT, &[One], (500, 60_000))?;
                let moment = stage.real.moments().iter().find(|moment| moment.needs_snapshot());
                match moment.filter(|_| rng.random_ratio(1, 2)) {
                    Some(moment) => stage.kill_at(moment)?,
                    // Quorate cannot read the replicas of such a server, so clients only see a wrong snapshot once its node leads.
                    None if stage.workload.is_described() && stage.real.has_leader() => {
                        let election = stage.election()?;
                        vec![
                            isolation,
                            directed(election, |directions| directions.after = Some(After::End)),
                        ]
                    }
                    None => vec![isolation],
                }
            }
            Self::Operations => {
                let removal = stage.fault(&FaultKind::REMOVE_MEMBER, &[One, Leader], (2000, 2000));
                let restart = stage.fault(&FaultKind::ROLLING_RESTART, &[One], (1000, 300));
                let maintenance =
                    Some(few(stage.maintenance(), 3, rng)).filter(|it| !it.is_empty());
                // The first two make all other faults wait until their node is back, so they come alone.
                let alone = [removal, restart].into_iter().flatten().map(|fault| vec![fault]);
                stage.in_turn(alone.chain(maintenance))?
            }
            Self::PausedLeaders => {
                let pauses = stage.fault(&FaultKind::PAUSE, &[Leader], (1000, 2500))?;
                [Some(pauses), transfer().filter(|_| rng.random_ratio(1, 3))]
                    .into_iter()
                    .flatten()
                    .collect()
            }
            Self::FullDisks => {
                let full = stage.fault(
                    &FaultKind::FULL_DISKS,
                    &some(&[One, Minority, Leader], rng),
                    (2000, 1500),
                )?;
                stage.machine.has_own_disks.then_some(vec![full])?
            }
        })
    }
}

fn power_failures(stage: &Stage<'_>, rng: &mut Rng) -> Option<Vec<FaultSchedule>> {
    let any = some(&[One, Leader, Majority, All], rng);
    // Any node that keeps its power can repair the others.
    let targets = if stage.round % 4 == 1 { &[All][..] } else { &any };
    let failures =
        FaultSchedule { value: 1, ..stage.fault(&FaultKind::CRASH, targets, (400, 100))? };
    // On a slow disk, much is on its way when the power fails.
    let faults = match stage.slow_disks(&[All], (600, 1400)).filter(|_| stage.round % 4 != 1) {
        Some(slow) => {
            vec![slow, directed(failures, |directions| directions.after = Some(After::Start))]
        }
        None => vec![failures],
    };
    // A node that never waits for its disk may find its file torn, and is right to refuse it.
    let defers_writes = (stage.real.system.internals.defers_writes)(stage.real.spec());
    (stage.machine.has_own_disks && !defers_writes).then_some(faults)
}

/// On fast links, a fault almost never falls between two messages of one operation.
fn in_flight(stage: &Stage<'_>) -> Option<Vec<FaultSchedule>> {
    let sim = &stage.workload.sim;
    let factor =
        (sim.timeout / DELAY_SHARE).checked_div(sim.network.latency.middle())?.clamp(2, 1000);
    let slow = FaultSchedule {
        value: factor,
        ..stage.fault(&FaultKind::SLOW_LINKS, &[All], (100, 60_000))?
    };
    let cuts = stage.fault(&FaultKind::PARTITION, &[One, Targets::OneWay, Leader], (500, 800))?;
    // A node that restarts at once gets the answers and requests that were meant for its former self.
    let restarts = stage.fault(&FaultKind::CRASH, &[One, Leader, Majority], (500, 20))?;
    Some(vec![slow, stage.in_turn([cuts.clone(), cuts, restarts])?])
}

fn mixed(stage: &Stage<'_>, rng: &mut Rng) -> Vec<FaultSchedule> {
    let shapes = Targets::of(FaultKind::PARTITION.targets, true, false);
    let failures = [
        stage.fault(&FaultKind::PARTITION, &some(&shapes, rng), (2500, 2000)),
        stage.fault(
            &FaultKind::CRASH,
            &some(&[One, Minority, Leader, Majority, All], rng),
            (3000, 700),
        ),
        stage.fault(&FaultKind::PAUSE, &some(&[One, Minority, Leader], rng), (3000, 1500)),
    ];
    let mut faults = few(failures.into_iter().flatten().collect(), 2, rng);
    if rng.random_ratio(1, 2) {
        faults.extend(few(stage.maintenance(), 1, rng));
    }
    for fault in &mut faults {
        fault.duration = scale(fault.duration, 2, rng).next_multiple_of(MILLISECOND);
    }
    faults
}
