//! Draws from the seed when faults happen and how long they last.

mod cues;

pub use cues::CuedStep;

use std::ops::Range;

use quorate_checker::Datum;
use rand::RngExt as _;

use super::change::{FaultAction, Link};
use super::directions::{After, CueOutcome, Directions, NodeRole};
use super::draw::{Draw, Targets};
use super::faults::{FaultKind, Rolling};
use super::record::{Drawn, Occurrence};
use crate::protocol::{Configuration, NodeId, NodeSet};
use crate::support::rng::{Rng, Seed};
use crate::support::time::{Nanos, SECOND};

/// The time of a fault that waits for another one, or that does not recur.
const NEVER: Nanos = Nanos::MAX;

/// A fault that recurs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FaultSchedule {
    /// The kind of fault.
    pub kind: &'static FaultKind,
    /// Its targets. Each occurrence draws one of them.
    pub targets: Vec<Targets>,
    /// The value of its setting; 0 if it has none.
    pub value: u64,
    /// The mean time between faults; each interval is drawn from 50 % to 150 % of it.
    pub interval: Nanos,
    /// The mean duration of a fault; each duration is drawn from 50 % to 150 % of it.
    pub duration: Nanos,
    /// Whether faults begin and end right after a message has arrived, rather than at a random time. Its kind is drawn
    /// from those seen so far, so that the few messages of an election count as much as thousands of heartbeats.
    pub at_message: bool,
    pub directions: Directions,
}

/// A fault that begins or ends.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    /// The kind of fault.
    pub kind: &'static FaultKind,
    /// The targets that were drawn.
    pub targets: Targets,
    /// Whether it ends.
    pub is_end: bool,
    /// What changes.
    pub change: FaultAction,
    /// The directions of its schedule.
    pub directions: Directions,
}

impl Fault {
    /// The beginning of a fault that no schedule has drawn.
    pub fn of(kind: &'static FaultKind, change: FaultAction) -> Self {
        Self { kind, targets: Targets::One, is_end: false, change, directions: Directions::NONE }
    }

    /// The end of this fault; `None` if this is an end.
    pub fn undo(&self) -> Option<Self> {
        let end = || Self {
            is_end: true,
            change: self.change.undo(),
            directions: self.directions.clone(),
            ..*self
        };
        (!self.is_end).then(end)
    }

    /// The name of its event in a history.
    pub fn name(&self) -> &'static str {
        self.kind.events[usize::from(self.is_end)]
    }

    /// The value of its event in a history, with nodes by name: what is affected and, at the beginning, how.
    pub fn to_datum(&self, names: &[String]) -> Datum {
        self.change.to_datum(self.targets, self.is_end, names)
    }
}

/// The schedules of all recurring faults of a run.
#[derive(Debug, Clone)]
pub struct Nemesis {
    config: Configuration,
    plans: Vec<Plan>,
    /// The plan whose fault began last.
    latest: usize,
}

#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "the states are independent")]
struct Plan {
    schedule: FaultSchedule,
    rng: Rng,
    next_at: Nanos,
    /// Until when the next fault was postponed.
    held_until: Nanos,
    /// Whether a fault has happened yet.
    has_begun: bool,
    /// Whether the next fault has yet to wait for a message.
    needs_message: bool,
    /// The link of that message, if one arrived.
    link: Option<Link>,
    /// Whether the next fault begins as soon as the current one ends.
    is_replaced: bool,
    /// The end of the current fault.
    undo: Option<Fault>,
    /// The nodes that crashed after the last operation.
    crashed: NodeSet,
    /// The number of its faults so far.
    count: u64,
    /// The nodes that the last one has hit.
    hit: NodeSet,
    /// Whether its first fault hits the leader, if that is among its targets.
    begins_with_leader: bool,
    /// Whether its sequence takes turns with others.
    takes_turns: bool,
    /// What was drawn for its last fault.
    drawn: Drawn,
    /// `None` until the fault that is due waits for its cue, and again once it has ended.
    cue_outcome: Option<CueOutcome>,
    /// Whether it has made clients pause, and its sequence is not over.
    is_quiet: bool,
}

impl Plan {
    /// Draws a duration from 50 % to 150 % of `mean`.
    fn spread(&mut self, mean: Nanos) -> Nanos {
        if self.schedule.directions.seed.is_some() {
            return mean;
        }
        mean / 2 + self.rng.random_range(0..=mean)
    }

    /// Draws the time before its next fault.
    fn interval(&mut self) -> Nanos {
        self.drawn.interval = self.spread(self.schedule.interval);
        self.drawn.interval
    }

    fn begins_turn(&self) -> bool {
        self.schedule.directions.wait_for.is_some()
    }

    /// How it follows the plan before it; `None` unless it is a later step of a sequence.
    fn after(&self) -> Option<After> {
        self.schedule.directions.after
    }

    fn is_timed_kill(&self) -> bool {
        self.undo.is_some() && self.schedule.directions.trigger.is_some()
    }

    /// The only nodes that its next fault may affect; `None` for all. `earlier` is what each earlier step of its
    /// sequence has hit.
    fn candidates(
        &self,
        n: u16,
        earlier: &[NodeSet],
        leader: &mut dyn FnMut() -> Option<NodeId>,
    ) -> Option<NodeSet> {
        let kind = self.schedule.kind;
        if let Some(CueOutcome::Reached(node, _)) = self.cue_outcome {
            return Some([node].into_iter().collect());
        }
        if kind.rolling.is_some() && self.schedule.directions.role.is_none() {
            let next = self.schedule.directions.prefer.first().copied();
            return Some(
                [next.unwrap_or((self.count % u64::from(n)) as NodeId)].into_iter().collect(),
            );
        }
        let with_role = self.schedule.directions.role.map(|role| match role {
            NodeRole::Follower => {
                // A leader that returns empty at once may help to elect a node that lags.
                let is_risky = self.takes_turns && *kind == FaultKind::WIPE;
                leader().map_or(NodeSet::first(if is_risky { 0 } else { n }), |leader| {
                    NodeSet::first(n).without(leader)
                })
            }
            NodeRole::Leader => NodeSet::first(n),
            NodeRole::Feeder => (0..n)
                .filter(|node| earlier.first().is_none_or(|hit| !hit.contains(*node)))
                .collect(),
            NodeRole::Same => earlier.first().copied().unwrap_or(NodeSet::EMPTY),
            NodeRole::Others => {
                (0..n).filter(|node| !earlier.iter().any(|hit| hit.contains(*node))).collect()
            }
        });
        if !kind.damages_files {
            return with_role;
        }
        // These are the last nodes, since a system without failover has its primary on the first.
        let minority = n / 2 + 1..n;
        Some(minority.filter(|node| with_role.is_none_or(|nodes| nodes.contains(*node))).collect())
    }

    /// Draws an occurrence of the fault.
    fn draw(
        &mut self,
        config: &Configuration,
        earlier: &[NodeSet],
        leader: &mut dyn FnMut() -> Option<NodeId>,
    ) -> Fault {
        let candidates = self.candidates(config.n, earlier, leader);
        self.draw_among(candidates, config, earlier, leader)
    }

    /// The same, while earlier steps of the same kind hold some nodes. A follower among those is drawn again, since the
    /// fault would change nothing there.
    fn draw_beside(
        &mut self,
        held: NodeSet,
        config: &Configuration,
        earlier: &[NodeSet],
        leader: &mut dyn FnMut() -> Option<NodeId>,
    ) -> Fault {
        let candidates = self.candidates(config.n, earlier, leader);
        let fault = self.draw_among(candidates, config, earlier, leader);
        // A recording names its nodes, and repeats its run as that was.
        let is_void = self.schedule.directions.role == Some(NodeRole::Follower)
            && self.schedule.directions.prefer.is_empty()
            && !self.hit.is_empty()
            && held.contains_all(self.hit);
        match candidates.map(|nodes| nodes.difference(held)) {
            Some(others) if is_void && !others.is_empty() => {
                self.count -= 1;
                self.draw_among(Some(others), config, earlier, leader)
            }
            _ => fault,
        }
    }

    fn draw_among(
        &mut self,
        candidates: Option<NodeSet>,
        config: &Configuration,
        earlier: &[NodeSet],
        leader: &mut dyn FnMut() -> Option<NodeId>,
    ) -> Fault {
        let FaultSchedule { kind, targets, value, .. } = &self.schedule;
        let is_aimed =
            self.begins_with_leader && self.count == 0 && targets.contains(&Targets::Leader);
        let targets: &[Targets] = if is_aimed { &[Targets::Leader] } else { targets };
        let (drawn, last) = (targets[0], self.crashed);
        // With a seed of its own, an occurrence can be repeated without those before it.
        self.drawn.seed =
            self.schedule.directions.seed.or_else(|| self.takes_turns.then(|| self.rng.random()));
        let mut own = self.drawn.seed.map(|seed| Seed(seed.into()).fork("fault"));
        let (rng, value) = (own.as_mut().unwrap_or(&mut self.rng), *value);
        let first = self.link.map(|(from, to)| if rng.random_ratio(1, 2) { from } else { to });
        let (directions, hit) = (&self.schedule.directions, NodeSet::EMPTY);
        let fed = earlier
            .first()
            .filter(|_| directions.role == Some(NodeRole::Feeder))
            .and_then(|hit| hit.iter().next());
        let mut draw = Draw {
            kind,
            config,
            rng,
            leader,
            first,
            last,
            targets,
            value,
            directions,
            candidates,
            fed,
            drawn,
            hit,
        };
        let change = (kind.draw)(&mut draw);
        (self.hit, self.count) = (draw.hit, self.count + 1);
        Fault { kind, targets: draw.drawn, is_end: false, change, directions: directions.clone() }
    }

    /// Whether nodes still have to crash after the last operation: each of them once, or one leader if no others are
    /// targets. Disks are only wiped if all of them are: the others may not have received yet what the last wipe lost.
    fn is_final_crash_due(&self, n: u16) -> bool {
        let FaultSchedule { kind, targets, .. } = &self.schedule;
        let (is_crash, is_wipe) = (*kind == &FaultKind::CRASH, *kind == &FaultKind::WIPE);
        if kind.damages_files {
            // A write that follows may make a node notice a gap, and repair it by chance.
            self.after().is_none() && self.crashed.is_empty()
        } else if (Directions { wait_for: None, ..self.schedule.directions.clone() })
            != Directions::NONE
        {
            false
        } else if is_crash && targets.iter().any(|targets| *targets != Targets::Leader) {
            self.crashed.len() < n
        } else {
            (is_crash || is_wipe && targets.contains(&Targets::All)) && self.crashed.is_empty()
        }
    }
}

impl Nemesis {
    /// Creates the schedules for a cluster.
    pub fn new(schedules: &[FaultSchedule], config: &Configuration, seed: Seed) -> Self {
        let first_turn = schedules.iter().position(|it| it.directions.wait_for.is_some());
        let mut takes_turns = false;
        let plan = |(i, schedule): (usize, &FaultSchedule)| {
            let Directions { after, wait_for, .. } = schedule.directions;
            takes_turns = wait_for.is_some() || takes_turns && after.is_some();
            let name = format!("nemesis/{i}/{}", schedule.kind.name);
            let mut plan = Plan {
                schedule: schedule.clone(),
                rng: seed.fork(&name),
                next_at: 0,
                held_until: 0,
                // Only the one before it may start a later step, or a later turn.
                has_begun: after.is_some() || takes_turns && first_turn != Some(i),
                needs_message: schedule.at_message,
                link: None,
                is_replaced: false,
                undo: None,
                crashed: NodeSet::EMPTY,
                count: 0,
                hit: NodeSet::EMPTY,
                begins_with_leader: false,
                takes_turns,
                drawn: Drawn::default(),
                cue_outcome: None,
                is_quiet: false,
            };
            plan.next_at = if plan.has_begun { NEVER } else { plan.interval() };
            plan
        };
        Self {
            config: config.clone(),
            plans: schedules.iter().enumerate().map(plan).collect(),
            latest: 0,
        }
    }

    /// For a run with so few faults that chance might spare the leader.
    pub fn begin_with_leader(&mut self) {
        self.plans.iter_mut().for_each(|plan| plan.begins_with_leader = true);
    }

    /// When the next fault starts or ends; `None` if there are no more.
    pub fn next_at(&self) -> Option<Nanos> {
        self.plans.iter().map(|plan| plan.next_at).min()
    }

    /// The kind of message that the next fault waits for, drawn from `kinds`; `None` if it is due now. The wait is at
    /// most 1.5 times the longer of `interval` and `duration`.
    pub fn message_to_await(&mut self, kinds: &[&'static str]) -> Option<&'static str> {
        let plan = self.plans.iter_mut().min_by_key(|plan| plan.next_at)?;
        if !std::mem::take(&mut plan.needs_message) || kinds.is_empty() {
            return None;
        }
        let FaultSchedule { interval, duration, .. } = plan.schedule;
        plan.next_at += plan.spread(interval.max(duration)).max(1);
        Some(kinds[plan.rng.random_range(0..kinds.len())])
    }

    /// The awaited message has arrived over this link: all faults that wait for one are due.
    pub fn message_arrived(&mut self, now: Nanos, link: Link) {
        let waits = |plan: &&mut Plan| plan.schedule.at_message && !plan.needs_message;
        for plan in self.plans.iter_mut().filter(waits) {
            (plan.next_at, plan.link) = (now, Some(link));
        }
    }

    /// The next fault, or the end of one, and when it is due. `leader` is called if the fault targets the leader.
    pub fn take_next(
        &mut self,
        leader: &mut dyn FnMut() -> Option<NodeId>,
    ) -> Option<(Nanos, Fault)> {
        let index = (0..self.plans.len()).min_by_key(|index| self.plans[*index].next_at)?;
        let sequence = self.sequence_of(index);
        let earlier: Vec<NodeSet> =
            self.plans[sequence.start..index].iter().map(|plan| plan.hit).collect();
        let kind = self.plans[index].schedule.kind;
        let in_force = self.plans[sequence.start..index]
            .iter()
            .filter(|plan| plan.schedule.kind == kind && plan.undo.is_some());
        let held = in_force.fold(NodeSet::EMPTY, |held, plan| held.union(plan.hit));
        let plan = &mut self.plans[index];
        let at = Some(plan.next_at).filter(|at| *at != NEVER)?;
        plan.has_begun = true;
        let fault = if let Some(undo) = plan.undo.take() {
            let is_replaced = std::mem::take(&mut plan.is_replaced);
            if is_replaced || plan.schedule.at_message && plan.schedule.interval == 0 {
                // The next fault replaces this one.
                return Some((at, undo));
            }
            (plan.next_at, plan.cue_outcome) = (NEVER, None);
            undo
        } else {
            // The moment would be over before the nodes have said who leads.
            let fault = match plan.cue_outcome {
                Some(CueOutcome::Reached(..)) => plan.draw(&self.config, &earlier, &mut || None),
                _ => plan.draw_beside(held, &self.config, &earlier, leader),
            };
            plan.is_quiet = plan.schedule.directions.is_quiet;
            plan.undo = fault.undo();
            plan.drawn.duration = plan.spread(plan.schedule.duration).max(1);
            (plan.next_at, self.latest) = (at + plan.drawn.duration, index);
            fault
        };
        (plan.needs_message, plan.link) = (plan.schedule.at_message, None);
        self.continue_sequence(index, if fault.is_end { After::End } else { After::Start }, at);
        Some((at, fault))
    }

    /// The plans of the sequence to which one belongs. Most plans are a sequence by themselves.
    fn sequence_of(&self, index: usize) -> Range<usize> {
        let is_first = |plan: &Plan| plan.after().is_none();
        let start = self.plans[..=index].iter().rposition(is_first).unwrap_or(0);
        let later = self.plans[index + 1..].iter().take_while(|plan| !is_first(plan));
        start..index + 1 + later.count()
    }

    /// Schedules what follows the start or the end of a fault: the next step, or the first one if all steps are over.
    fn continue_sequence(&mut self, index: usize, event: After, at: Nanos) {
        let sequence = self.sequence_of(index);
        let first = &self.plans[sequence.start];
        let is_finished = first.schedule.kind.rolling == Some(Rolling::Once)
            && first.count >= self.config.n.into();
        let next = if self.plans.get(index + 1).is_some_and(|next| next.after() == Some(event)) {
            index + 1
        } else if self.plans[sequence.clone()].iter().all(|it| it.next_at == NEVER) {
            self.plans[sequence.clone()].iter_mut().for_each(|plan| plan.is_quiet = false);
            if is_finished {
                return;
            }
            self.turn_after(sequence.start)
        } else {
            return;
        };
        let plan = &mut self.plans[next];
        plan.next_at = at + plan.interval().max(1);
    }

    /// The plan that begins next once the sequence of this one is over.
    fn turn_after(&self, first: usize) -> usize {
        let mut later = (first + 1..self.plans.len()).chain(0..first);
        later
            .find(|next| self.plans[first].begins_turn() && self.plans[*next].begins_turn())
            .unwrap_or(first)
    }

    /// Whether some sequence has not finished its first turn.
    pub fn has_turn_left(&self) -> bool {
        self.plans
            .iter()
            .any(|plan| plan.takes_turns && plan.count <= u64::from(plan.undo.is_some()))
    }

    /// Ends the maintenance that holds up other turns, once it has lasted for `least`.
    pub fn end_maintenance(&mut self, least: Nanos, now: Nanos) {
        for plan in &mut self.plans {
            if plan.takes_turns
                && plan.undo.is_some()
                && plan.schedule.kind.maintenance.is_some()
                && now + plan.drawn.duration >= plan.next_at + least
            {
                plan.next_at = plan.next_at.min(now);
            }
        }
    }

    /// The fault that has just begun, while this node led.
    pub fn occurrence(&self, fault: &Fault, at: Nanos, leader: Option<NodeId>) -> Occurrence {
        let Plan { drawn, hit, .. } = self.plans[self.latest];
        let cue_outcome = self.plans[self.latest].cue_outcome.clone();
        Occurrence {
            place: self.latest,
            at,
            targets: fault.targets,
            hit,
            leader,
            drawn,
            cue_outcome,
        }
    }

    /// Moves the ends of the active faults of this kind forward to `now`.
    pub fn end_early(&mut self, kind: &FaultKind, now: Nanos) {
        for plan in self.plans.iter_mut().filter(|it| it.schedule.kind == kind && it.undo.is_some())
        {
            plan.next_at = plan.next_at.min(now);
        }
    }

    /// Ends the timed crashes that have struck all their nodes.
    pub fn end_timed_kills(&mut self, struck: NodeSet, now: Nanos) {
        for plan in self.plans.iter_mut().filter(|plan| plan.is_timed_kill()) {
            if plan.hit.iter().all(|node| struck.contains(node)) {
                plan.next_at = plan.next_at.min(now);
            }
        }
    }

    /// Makes the schedule with this index due now. Its current fault ends; if there is none, or it `is_replaced`, a new
    /// one begins, which affects `node`.
    pub fn aim(&mut self, schedule: usize, now: Nanos, node: NodeId, is_replaced: bool) {
        let plan = &mut self.plans[schedule];
        (plan.next_at, plan.link, plan.needs_message) = (now, Some((node, node)), false);
        plan.is_replaced = is_replaced && plan.undo.is_some();
    }

    /// Draws all further faults from another source of randomness.
    pub fn reseed(&mut self, rng: &mut Rng) {
        for plan in &mut self.plans {
            plan.rng = rng.split();
        }
    }

    /// Moves the first fault of each schedule that has not begun forward to `now`.
    pub fn start_pending(&mut self, now: Nanos) {
        for plan in self.plans.iter_mut().filter(|plan| !plan.has_begun) {
            plan.next_at = plan.next_at.min(now.max(plan.held_until));
        }
    }

    /// The schedule of the next fault, if that is due, a beginning, and no later step of a sequence.
    pub fn due_to_begin(&self, now: Nanos) -> Option<&FaultSchedule> {
        let plan = self.plans.iter().min_by_key(|plan| plan.next_at)?;
        (plan.next_at <= now
            && plan.undo.is_none()
            && plan.after().is_none()
            && plan.cue_outcome.is_none())
        .then_some(&plan.schedule)
    }

    /// Postpones the next fault.
    pub fn postpone_next(&mut self, until: Nanos) {
        if let Some(plan) = self.plans.iter_mut().min_by_key(|plan| plan.next_at) {
            (plan.next_at, plan.held_until) = (until, until);
        }
    }

    /// Whether there are schedules of this kind, and none of them has begun.
    pub fn has_pending(&self, kind: &FaultKind) -> bool {
        let mut plans = self.plans.iter().filter(|plan| plan.schedule.kind == kind).peekable();
        plans.peek().is_some() && plans.all(|plan| !plan.has_begun)
    }

    pub fn has_active(&self) -> bool {
        self.plans.iter().any(|plan| plan.undo.is_some())
    }

    /// Moves the first fault of this kind forward to `now`.
    pub fn start_pending_of(&mut self, kind: &FaultKind, now: Nanos) {
        if let Some(plan) = self.plans.iter_mut().find(|plan| plan.schedule.kind == kind) {
            plan.next_at = plan.next_at.min(now);
        }
    }

    /// Postpones all faults if they are long overdue. If real faults take longer to inject than their schedule allows,
    /// one would otherwise always be due, and the run would neither begin an operation nor end.
    pub fn postpone_overdue(&mut self, now: Nanos) {
        let late = self.next_at().map_or(0, |at| now.saturating_sub(at));
        if late > 2 * SECOND {
            for plan in &mut self.plans {
                plan.next_at = plan.next_at.saturating_add(late + SECOND / 2);
            }
        }
    }

    /// Stops all schedules, and returns the ends of the current faults.
    pub fn stop(&mut self) -> Vec<Fault> {
        self.plans.iter_mut().filter_map(|plan| plan.undo.take()).collect()
    }

    /// The next crash after the last operation, of as many nodes as the schedule allows; `None` if there are no more.
    /// If clients wrote again after a crash, they may have replaced everything that it lost.
    pub fn take_final_crash(
        &mut self,
        leader: &mut dyn FnMut() -> Option<NodeId>,
    ) -> Option<Fault> {
        let config = &self.config;
        let plan = self.plans.iter_mut().find(|plan| plan.is_final_crash_due(config.n))?;
        let mut nodes: Vec<NodeId> = (0..config.n).collect();
        let most = plan
            .schedule
            .targets
            .iter()
            .max_by_key(|it| (it.count(config, &mut nodes), **it != Targets::Leader));
        plan.schedule.targets = most.copied().into_iter().collect();
        let fault = plan.draw(config, &[], leader);
        fault.change.down().iter().for_each(|node| plan.crashed.insert(*node));
        if fault.kind.damages_files || fault.change.down().is_empty() {
            // Its role may have left no node to damage, and fewer than three nodes have no minority to crash.
            plan.crashed = NodeSet::first(config.n);
        }
        if plan.takes_turns && !plan.is_final_crash_due(config.n) {
            // A recorded schedule has each of its faults many times.
            self.plans
                .iter_mut()
                .filter(|plan| plan.takes_turns)
                .for_each(|plan| plan.crashed = NodeSet::first(config.n));
        }
        Some(fault)
    }
}

#[cfg(test)]
mod tests;
