//! Faults and their schedules in terms of [`FaultAction`], and the lists of kinds that programs know.

use quorate_checker::Datum;

use crate::nemesis::{self as inner, Change, FaultAction, FaultKind, Link, MessageAction, Targets};
use crate::protocol::{Configuration, NodeId};
use crate::support::rng::{Rng, Seed};
use crate::support::time::Nanos;

impl FaultKind {
    /// The kinds whose active faults a `Progress` counts. The simulator has all of them.
    pub const ALL: &[&Self] = Self::KINDS.split_at(inner::COUNTED_KINDS).0;

    /// The kinds that affect single messages, which only the network of Maelstrom programs has.
    pub const OF_MESSAGES: &[&Self] = &[&Self::HOLD_MESSAGES, &Self::REPLAY_MESSAGES];

    /// All kinds: those in [`Self::ALL`], those in [`Self::OF_MESSAGES`], then any others.
    pub fn every() -> impl Iterator<Item = &'static Self> {
        Self::KINDS.iter().copied()
    }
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
    /// What changes. If [`FaultAction`] cannot express that, this changes nothing; see also
    /// [`message_action`](Self::message_action).
    pub change: FaultAction,
}

impl Fault {
    /// The end of this fault; `None` if this is an end.
    pub fn undo(&self) -> Option<Self> {
        self.to_inner().undo().map(Self::of)
    }

    /// What changes if the fault affects single messages. `change` then only names the links, and is not applied.
    pub fn message_action(&self) -> Option<MessageAction> {
        let FaultAction::SlowLinks { links, .. } = &self.change else { return None };
        let staleness = self.kind.staleness()?;
        Some(MessageAction { staleness, links: links.clone(), is_on: !self.is_end })
    }

    /// The name of its event in a history.
    pub fn name(&self) -> &'static str {
        self.to_inner().name()
    }

    /// The value of its event in a history, with nodes by name: what is affected and, at the beginning, how.
    pub fn to_datum(&self, names: &[String]) -> Datum {
        self.to_inner().to_datum(names)
    }

    fn of(inner::Fault { kind, targets, is_end, change, .. }: inner::Fault) -> Self {
        let change = match change {
            Change::Messages(MessageAction { links, .. }) => {
                FaultAction::SlowLinks { links, factor: 1 }
            }
            other => other.to_action().unwrap_or(FaultAction::Heal(Vec::new())),
        };
        Self { kind, targets, is_end, change }
    }

    #[doc(hidden)]
    pub fn to_inner(&self) -> inner::Fault {
        let change =
            self.message_action().map_or_else(|| self.change.clone().into(), Change::Messages);
        inner::Fault {
            kind: self.kind,
            targets: self.targets,
            is_end: self.is_end,
            change,
            directions: self.kind.directions.clone(),
        }
    }
}

/// The schedules of all recurring faults of a run.
#[derive(Debug, Clone)]
pub struct Nemesis(inner::Nemesis);

impl Nemesis {
    /// Creates the schedules for a cluster.
    pub fn new(schedules: &[FaultSchedule], config: &Configuration, seed: Seed) -> Self {
        let schedules: Vec<_> = schedules.iter().map(FaultSchedule::to_inner).collect();
        Self(inner::Nemesis::new(&schedules, config, seed))
    }

    /// When the next fault starts or ends; `None` if there are no more.
    pub fn next_at(&self) -> Option<Nanos> {
        self.0.next_at()
    }

    /// The kind of message that the next fault waits for, drawn from `kinds`; `None` if it is due now.
    pub fn message_to_await(&mut self, kinds: &[&'static str]) -> Option<&'static str> {
        self.0.message_to_await(kinds)
    }

    /// The awaited message has arrived over this link: all faults that wait for one are due.
    pub fn message_arrived(&mut self, now: Nanos, link: Link) {
        self.0.message_arrived(now, link);
    }

    /// The next fault, or the end of one, and when it is due. `leader` is called if the fault targets the leader.
    pub fn take_next(
        &mut self,
        leader: &mut dyn FnMut() -> Option<NodeId>,
    ) -> Option<(Nanos, Fault)> {
        self.0.take_next(leader).map(|(at, fault)| (at, Fault::of(fault)))
    }

    /// Makes the schedule with this index due now. Its current fault ends; if there is none, or it `is_replaced`, a new
    /// one begins, which affects `node`.
    pub fn aim(&mut self, schedule: usize, now: Nanos, node: NodeId, is_replaced: bool) {
        self.0.aim(schedule, now, node, is_replaced);
    }

    /// Draws all further faults from another source of randomness.
    pub fn reseed(&mut self, rng: &mut Rng) {
        self.0.reseed(rng);
    }

    /// Moves the first fault of each schedule that has not begun forward to `now`.
    pub fn start_pending(&mut self, now: Nanos) {
        self.0.start_pending(now);
    }

    /// Postpones all faults if they are long overdue.
    pub fn postpone_overdue(&mut self, now: Nanos) {
        self.0.postpone_overdue(now);
    }

    /// Stops all schedules, and returns the ends of the current faults.
    pub fn stop(&mut self) -> Vec<Fault> {
        self.0.stop().into_iter().map(Fault::of).collect()
    }

    /// The next crash after the last operation, of as many nodes as the schedule allows; `None` if there are no more.
    pub fn take_final_crash(
        &mut self,
        leader: &mut dyn FnMut() -> Option<NodeId>,
    ) -> Option<Fault> {
        self.0.take_final_crash(leader).map(Fault::of)
    }
}

/// A fault that recurs.
#[derive(Debug, Clone, Eq)]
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
}

impl FaultSchedule {
    /// This type cannot grow, so a copy of its kind carries the directions. That copy is kept until the program ends.
    #[doc(hidden)]
    pub fn of(schedule: inner::FaultSchedule) -> Self {
        let inner::FaultSchedule {
            mut kind,
            targets,
            value,
            interval,
            duration,
            at_message,
            directions,
        } = schedule;
        if *kind.directions != directions {
            kind = Box::leak(Box::new(FaultKind {
                directions: Box::leak(Box::new(directions)),
                ..*kind
            }));
        }
        Self { kind, targets, value, interval, duration, at_message }
    }

    #[doc(hidden)]
    pub fn to_inner(&self) -> inner::FaultSchedule {
        let Self { kind, targets, value, interval, duration, at_message } = self.clone();
        inner::FaultSchedule {
            kind,
            targets,
            value,
            interval,
            duration,
            at_message,
            directions: kind.directions.clone(),
        }
    }
}

impl PartialEq for FaultSchedule {
    fn eq(&self, other: &Self) -> bool {
        self.to_inner() == other.to_inner()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Protocol;

    #[test]
    fn the_released_lists_have_not_changed() {
        let released = FaultKind::ALL.iter().chain(FaultKind::OF_MESSAGES);
        assert_eq!(
            released.clone().map(|kind| kind.name).collect::<Vec<_>>().join(" "),
            "partition crash wipe pause slow-links clock-skew slow-disks full-disks hold-messages replay-messages"
        );
        assert!(released.zip(FaultKind::every()).all(|(one, other)| *one == other));
    }

    #[test]
    fn programs_see_all_of_a_released_fault() {
        let config = Configuration::new(Protocol::Abd, 5, 3, 3);
        for &kind in FaultKind::ALL.iter().chain(FaultKind::OF_MESSAGES) {
            let targets = Targets::of(kind.usual, false, false);
            let schedule = FaultSchedule {
                kind,
                targets,
                value: 2,
                interval: 9,
                duration: 9,
                at_message: false,
            };
            let mut nemesis = inner::Nemesis::new(&[schedule.to_inner()], &config, Seed(7));
            for _ in 0..20 {
                let (_, fault) = nemesis.take_next(&mut || None).expect("faults recur");
                let seen = Fault::of(fault.clone());
                assert_eq!(seen.message_action().is_some(), kind.staleness().is_some());
                assert_eq!(seen.to_inner(), fault);
            }
        }
    }
}
