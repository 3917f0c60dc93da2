//! Many bugs live in the rare activities of a server. An *episode* forces one activity under one load, and disturbs one node
//! once. The episodes of a run have the same activity and load, and take turns on its cluster.

mod ledger;
mod load;
mod table;
mod witness;

pub use ledger::EpisodeCoverage;
pub(super) use ledger::{Ledger, activities_in};
pub(super) use load::Load;
pub(super) use witness::{Turn, turns};

use quorate_databases::driver::internals::{Internals, Settings};
use quorate_harness::nemesis::{
    After, Cue, FaultKind, FaultSchedule, NodeRole, Targets, Trigger, WaitFor,
};
use quorate_harness::support::escape::file_name;
use quorate_harness::support::rng::Rng;
use quorate_harness::support::time::{MILLISECOND, Nanos, SECOND};
use rand::seq::{IndexedRandom as _, SliceRandom as _};

use self::table::{ACTIVITIES, CONTENTION, GRAMMAR};
use super::grammar::Fault;
use super::stage::{Sequence, Stage, step, turn};

/// One in so many runs has a schedule of the grammar, beginning with the turn 1.
const GRAMMAR_EVERY: u64 = 5;
/// After so many turns, each activity has had a run.
pub(super) const CYCLE: u64 = ACTIVITIES.len() as u64 * GRAMMAR_EVERY / (GRAMMAR_EVERY - 1);
/// A fault that ends when its work is done usually takes no longer than this.
const STEP_TIME_MAX: Nanos = 4 * SECOND;
const EPISODES_MAX: usize = 24;
/// The activity whose episodes are the faults that a workload defines.
pub(super) const OWN_FAULTS: &str = "own faults";

/// The names by which a user chooses activities.
pub fn activity_names() -> Vec<String> {
    ACTIVITIES.iter().chain([&GRAMMAR]).map(|activity| file_name(activity.name)).collect()
}

pub(super) struct Activity {
    name: &'static str,
    /// The numbers of nodes and the loads, which each take turns.
    pub(super) nodes: &'static [u16],
    loads: &'static [Load],
    /// The settings with which a system has it soon.
    pub(super) settings: fn(&Internals) -> Settings,
    /// Of eight runs, how many get small values for other settings. With eight, all settings get one.
    pub(super) strained: u32,
    /// The faults that bring it about; `None` if this cluster cannot have it.
    force: fn(&Stage<'_>) -> Option<Sequence>,
    /// Faults that are each an episode by themselves, instead of forcing and disturbing anything.
    each_alone: Option<fn(&Stage<'_>) -> Vec<FaultSchedule>>,
    /// A fault that lasts through many episodes.
    beside: Option<fn(&Stage<'_>) -> Option<FaultSchedule>>,
    phase: Phase,
    /// The first of each list has every other episode, each time at another moment.
    disturbances: &'static [Fault],
    victims: &'static [Victim],
    /// Whether the leader is killed after the disturbance, so that the cluster depends on the victim.
    ends_with_failover: bool,
    sign: Sign,
}

/// When an activity is under way.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Phase {
    AnyTime,
    /// For so many milliseconds after the last fault that forces it, on a system that restarts within a second.
    Learned(After, u64),
    Election,
    Rollover,
}

/// What shows that an activity has happened, besides the effect of each fault.
#[derive(Debug, Clone, Copy)]
enum Sign {
    Faults,
    NewLeader,
    CatchUpByLog,
}

#[derive(Debug, Clone, Copy)]
struct Victim {
    name: &'static str,
    /// `None` for all nodes.
    role: Option<NodeRole>,
}

/// What a run is about.
#[derive(Clone, Copy)]
pub(super) struct Theme {
    pub(super) activity: &'static Activity,
    pub(super) load: Load,
    /// How many runs the activity has had before.
    pub(super) round: u64,
}

/// The episodes of a run. Each is named like `compaction, quiet: kill of its node`.
#[derive(Debug, Default)]
pub(super) struct Episodes {
    /// Those that its cluster could have had.
    pub(super) possible: Vec<String>,
    /// Those in its schedule, each with the index of its first fault.
    planned: Vec<(usize, String, Sign)>,
}

impl Episodes {
    pub(super) fn names(&self) -> impl Iterator<Item = &String> {
        self.planned.iter().map(|(_, name, _)| name)
    }
}

impl Activity {
    fn themes(&'static self, round: u64) -> impl Iterator<Item = Theme> {
        let loads = self.loads.iter().cycle().skip((round % self.loads.len() as u64) as usize);
        loads.take(self.loads.len()).map(move |load| Theme { activity: self, load: *load, round })
    }

    /// A disturbance as a step after these faults; `None` if this cluster cannot have it.
    fn disturbance(
        &self,
        stage: &Stage<'_>,
        forcing: &[FaultSchedule],
        fault: Fault,
        victim: Victim,
    ) -> Option<FaultSchedule> {
        let mut fault = stage.brief(fault)?;
        let is_leader = matches!(victim.role, Some(NodeRole::Leader | NodeRole::Feeder));
        let is_void = fault.kind.maintenance.is_some()
            && forcing.iter().any(|step| step.kind == fault.kind)
            || is_leader && *fault.kind == FaultKind::TRANSFER_LEADERSHIP
            || stage.workload.config.n == 1 && victim.role == Some(NodeRole::Follower);
        if is_void {
            return None;
        }
        let slowed = |milliseconds: u64| milliseconds * stage.slowness * MILLISECOND;
        let (after, cue) = match self.phase {
            Phase::AnyTime => (After::Start, None),
            Phase::Learned(after, time) => {
                (after, Some(Cue { trigger: None, within: slowed(time) }))
            }
            Phase::Election => (
                After::Start,
                Some(Cue { trigger: None, within: 2 * stage.failover * MILLISECOND }),
            ),
            Phase::Rollover => {
                let file = Trigger::file(stage.real.system.internals.rollover?.file);
                (After::Start, Some(Cue { trigger: Some(file), within: slowed(3000) }))
            }
        };
        fault.interval = if matches!(self.phase, Phase::AnyTime | Phase::Rollover) {
            slowed(300)
        } else {
            MILLISECOND
        };
        if *fault.kind == FaultKind::CRASH {
            // A node that restarts at once gets the messages that were meant for its former self.
            fault.duration = 50 * MILLISECOND;
        } else if !fault.kind.changes_state && self.phase == Phase::AnyTime {
            fault = stage.outlasting(fault);
        } else if *fault.kind == FaultKind::PARTITION {
            // A quiet cluster may send no packet for a second.
            fault.duration = slowed(1000);
        }
        if victim.role.is_none() {
            fault.targets = vec![Targets::All];
        }
        fault.directions.role = victim.role;
        fault.directions.after = (!forcing.is_empty()).then_some(after);
        fault.directions.cue = cue;
        Some(fault)
    }
}

impl Theme {
    pub(super) fn of_grammar(turn: u64) -> Self {
        Self { activity: &GRAMMAR, load: Load::Mixed, round: turn / GRAMMAR_EVERY }
    }

    /// Every activity with each of its loads.
    pub(super) fn all() -> impl Iterator<Item = Self> {
        ACTIVITIES.iter().flat_map(|activity| {
            (0..activity.loads.len() as u64).flat_map(|round| activity.themes(round).take(1))
        })
    }

    /// The themes that a turn tries, until its cluster can have one. A campaign has so few runs that random choices would miss
    /// some. So the activities that are `possible` take turns, but one without open episodes makes way for another.
    pub(super) fn of_turn(turn: u64, ledger: &Ledger, rng: &mut Rng) -> Vec<Self> {
        if ledger.is_limited() {
            let all = ACTIVITIES.iter().chain([&GRAMMAR]);
            let chosen: Vec<_> = all.filter(|activity| ledger.is_chosen(activity.name)).collect();
            let count = chosen.len() as u64;
            let activity = chosen[(turn % count) as usize];
            // A draw may fail by chance, so the other loads and rounds follow.
            return (0..3).flat_map(|later| activity.themes(turn / count + later)).collect();
        }
        let mut themes = Vec::new();
        let possible: Vec<&Activity> =
            ACTIVITIES.iter().filter(|activity| ledger.may_have(activity.name)).collect();
        if turn % GRAMMAR_EVERY != 1 && !possible.is_empty() {
            // The turns 2, 3, 4, 5 and 7 get the numbers 0 to 4.
            let number = turn.saturating_sub(2) - turn.saturating_sub(2) / GRAMMAR_EVERY;
            let count = possible.len() as u64;
            // A short night has few turns, so it goes on where the earlier ones have stopped.
            let mut in_turn =
                possible.iter().cycle().skip((number % count) as usize).take(possible.len());
            let untried = in_turn.find(|activity| !ledger.has_tried(activity.name));
            let activity = untried.unwrap_or(&possible[(number % count) as usize]);
            themes.extend(activity.themes(number / count));
            themes.sort_by_key(|theme| !ledger.is_open(&theme.name()));
            if !ledger.is_open(&themes[0].name()) && !themes[0].activity.disturbances.is_empty() {
                let open: Vec<Self> =
                    Self::all().filter(|theme| ledger.is_open(&theme.name())).collect();
                themes.splice(..0, open.choose(rng).copied());
            }
        }
        themes.push(Self::of_grammar(turn));
        themes.extend(CONTENTION.themes(turn));
        themes
    }

    pub(super) fn is_grammar(self) -> bool {
        self.activity.name == GRAMMAR.name
    }

    pub(super) fn has_faults(self) -> bool {
        self.activity.name != CONTENTION.name
    }

    fn name(self) -> String {
        format!("{}, {}", self.activity.name, self.load.name())
    }

    /// For the workload of a run.
    pub(super) fn about(self) -> String {
        if self.is_grammar() {
            return "An isolation of the leader takes turns with other faults.".to_owned();
        }
        format!("Episodes of {} under a {} load.", self.activity.name, self.load.name())
    }

    /// Fills the time of a run with episodes, first with those that the ledger lacks. `None` if this cluster can have none.
    pub(super) fn schedule(
        self,
        stage: &Stage<'_>,
        ledger: &Ledger,
        rng: &mut Rng,
    ) -> Option<(Vec<Sequence>, Episodes)> {
        let mut all = self.episodes(stage)?;
        let mut episodes = Episodes {
            possible: all.iter().map(|(name, _)| name.clone()).collect(),
            planned: Vec::new(),
        };
        let main = all.first()?.clone();
        let mut others = all.split_off(1);
        others.shuffle(rng);
        others.sort_by_key(|(name, _)| ledger.rank(name));
        let mut schedule = match self.activity.beside {
            Some(beside) => vec![vec![beside(stage)?]],
            None => Vec::new(),
        };
        let mut time = 0;
        let again = self.activity.each_alone.is_none().then_some(&main);
        let order = others.into_iter().flat_map(|other| [other].into_iter().chain(again.cloned()));
        for (name, sequence) in [main.clone()].into_iter().chain(order).take(EPISODES_MAX) {
            // The first episode may only be the rehearsal.
            let is_full = time >= stage.workload.clients.time_limit && episodes.planned.len() >= 2;
            // A run goes on until each fault of its file has had its turn.
            if is_full && self.activity.each_alone.is_none() {
                break;
            }
            time += expected_time(stage, &sequence);
            episodes.planned.push((schedule.iter().map(Vec::len).sum(), name, self.activity.sign));
            schedule.push(sequence);
        }
        Some((schedule, episodes))
    }

    /// The names and the faults of all episodes that this cluster can have.
    fn episodes(self, stage: &Stage<'_>) -> Option<Vec<(String, Sequence)>> {
        let activity = self.activity;
        if let Some(faults) = activity.each_alone {
            let episode = |fault: FaultSchedule| {
                (
                    format!("{}: {}", self.name(), fault.kind.name),
                    turn(vec![fault], WaitFor::Health),
                )
            };
            return Some(faults(stage).into_iter().map(episode).collect());
        }
        let forcing = (activity.force)(stage)?;
        let needs_writes = forcing.iter().any(|fault| {
            *fault.kind == FaultKind::ISOLATE_UNTIL_SNAPSHOT && fault.duration > STEP_TIME_MAX
        });
        if needs_writes && self.load == Load::Quiet {
            return None;
        }
        // A node that has refused its damaged file may run, and never be healthy.
        let has_damage = forcing.iter().any(|fault| fault.kind.damages_files);
        let wait_for = if has_damage { WaitFor::Service } else { WaitFor::Health };
        if activity.disturbances.is_empty() {
            return Some(vec![(
                self.name(),
                if forcing.is_empty() { forcing } else { turn(forcing, wait_for) },
            )]);
        }
        let mut all = Vec::new();
        for (fault, victim) in activity
            .victims
            .iter()
            .flat_map(|victim| activity.disturbances.iter().map(move |fault| (*fault, *victim)))
        {
            let Some(disturbance) = activity.disturbance(stage, &forcing, fault, victim) else {
                continue;
            };
            // Clients go on while a node is to miss their writes.
            let quiet_from =
                forcing.len() - usize::from(disturbance.directions.after == Some(After::Start));
            let mut sequence = forcing.clone();
            sequence.push(disturbance);
            sequence[quiet_from].directions.is_quiet = self.load == Load::Quiet;
            if activity.ends_with_failover {
                sequence.push(step(
                    stage.fault(&FaultKind::CRASH, &[Targets::Leader], (1, 3000))?,
                    After::End,
                    NodeRole::Others,
                ));
            }
            all.push((
                format!("{}: {} {}", self.name(), in_words(fault), victim.name),
                turn(sequence, wait_for),
            ));
        }
        Some(all)
    }
}

/// The words before the victim of a disturbance.
fn in_words(fault: Fault) -> String {
    match fault {
        Fault::PowerFailure => "power failure of".to_owned(),
        Fault::Of(kind) if kind.maintenance.is_some() => format!("{} on", kind.name),
        Fault::Of(kind) if *kind == FaultKind::CRASH => "kill of".to_owned(),
        Fault::Of(kind) if *kind == FaultKind::ROLLING_RESTART => "shutdown of".to_owned(),
        Fault::Of(kind) if *kind == FaultKind::PAUSE => "pause of".to_owned(),
        Fault::Of(_) | Fault::OneWayLinks | Fault::Split => "stalled links of".to_owned(),
    }
}

/// About how long an episode takes, until the cluster is healthy again.
fn expected_time(stage: &Stage<'_>, sequence: &[FaultSchedule]) -> Nanos {
    let mut time = stage.slowness * SECOND / 2;
    for fault in sequence.iter().filter(|fault| fault.kind.maintenance.is_none()) {
        time += fault.duration.min(STEP_TIME_MAX)
            + fault.directions.cue.as_ref().map_or(0, |cue| cue.within / 4);
        if !matches!(fault.directions.role, Some(NodeRole::Follower | NodeRole::Same)) {
            time += stage.failover * MILLISECOND;
        }
    }
    time
}
