//! Turns the faults that a run really had into schedules that repeat them, aimed at the same roles and moments.

use super::faults::Rolling;
use super::{After, CueOutcome, FaultKind, FaultSchedule, NodeRole, Targets, WaitFor, sequences};
use crate::protocol::{NodeId, NodeSet};
use crate::support::time::{MILLISECOND, Nanos};

/// What chance has decided about a fault besides its targets.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Drawn {
    pub(super) interval: Nanos,
    pub(super) duration: Nanos,
    pub(super) seed: Option<u32>,
}

/// A fault that has begun.
#[derive(Debug, Clone)]
pub struct Occurrence {
    /// The index of its schedule.
    pub place: usize,
    pub at: Nanos,
    pub(super) targets: Targets,
    pub hit: NodeSet,
    pub(super) leader: Option<NodeId>,
    pub(super) drawn: Drawn,
    pub cue_outcome: Option<CueOutcome>,
}

/// The faults of a run as they happened.
#[derive(Debug)]
pub struct Recording {
    /// The schedules that ran beside the turns. They stay as they were.
    pub beside: Vec<FaultSchedule>,
    /// The sequences, each with the time at which it began.
    pub turns: Vec<(Nanos, Vec<FaultSchedule>)>,
}

fn rounded(time: Nanos) -> Nanos {
    time.max(1).next_multiple_of(MILLISECOND)
}

impl Occurrence {
    /// Its schedule, with nothing left to chance.
    fn fixed(&self, mut fault: FaultSchedule) -> FaultSchedule {
        (fault.interval, fault.duration) =
            (rounded(self.drawn.interval), rounded(self.drawn.duration));
        fault.targets = vec![self.targets];
        let directions = &mut fault.directions;
        directions.seed = self.drawn.seed.or(Some((self.at / MILLISECOND) as u32));
        if let (Some(cue), Some(CueOutcome::Reached(_, trigger))) =
            (&mut directions.cue, &self.cue_outcome)
        {
            cue.trigger = Some(trigger.clone());
        }
        if directions.prefer.is_empty() {
            directions.prefer = self.hit.iter().collect();
        }
        // These kinds choose their nodes themselves.
        let has_choice = fault.kind.rolling.is_none() && !fault.kind.damages_files;
        if has_choice && ![Targets::Leader, Targets::All].contains(&self.targets) {
            let role = |leader| {
                if self.hit.contains(leader) { NodeRole::Leader } else { NodeRole::Follower }
            };
            directions.role = directions.role.or(self.leader.map(role));
        }
        fault
    }
}

/// The recording of a run with these `schedules`.
pub fn recorded(schedules: &[FaultSchedule], occurrences: &[Occurrence]) -> Recording {
    let has_turns = schedules.iter().any(|fault| fault.directions.wait_for.is_some());
    let is_alone = sequences(schedules).count() == 1;
    let is_recorded = |sequence: &[FaultSchedule]| match sequence {
        _ if has_turns => sequence[0].directions.wait_for.is_some(),
        // Steps refer to each other, so no other fault may come between them.
        _ => (is_alone || sequence.len() == 1) && sequence[0].kind.rolling != Some(Rolling::Once),
    };
    let are_recorded: Vec<bool> =
        sequences(schedules).flat_map(|it| vec![is_recorded(it); it.len()]).collect();
    let beside = sequences(schedules).filter(|it| !is_recorded(it)).flatten().cloned().collect();
    // No system survives if disks are wiped faster than they are restored.
    let has_wipes = schedules.iter().any(|fault| *fault.kind == FaultKind::WIPE);
    let wait_for = if has_wipes { WaitFor::Health } else { WaitFor::Service };

    let mut turns: Vec<(Nanos, Vec<FaultSchedule>)> = Vec::new();
    let (mut begun_at, mut over_at) = (0, 0);
    for one in occurrences.iter().filter(|one| are_recorded[one.place]) {
        let mut fault = one.fixed(schedules[one.place].clone());
        if !has_turns && !is_alone {
            let overlaps = one.at < over_at;
            fault.directions.after = overlaps.then_some(After::Start);
            fault.interval = rounded(one.at - if overlaps { begun_at } else { over_at });
            (begun_at, over_at) = (one.at, over_at.max(one.at + one.drawn.duration));
        }
        if let Some((_, steps)) = turns.last_mut().filter(|_| fault.directions.after.is_some()) {
            steps.push(fault);
        } else {
            fault.directions.wait_for.get_or_insert(wait_for);
            turns.push((one.at, vec![fault]));
        }
    }
    Recording { beside, turns }
}

#[cfg(test)]
mod tests {
    use rand::RngExt as _;
    use rand::seq::IndexedRandom as _;

    use super::super::{Directions, FaultAction, Nemesis};
    use super::*;
    use crate::protocol::{Configuration, Protocol};
    use crate::support::rng::Seed;

    const FAULTS: usize = 30;

    fn generated(seed: u64, have_turns: bool) -> Vec<FaultSchedule> {
        let rng = &mut Seed(seed).fork("schedules");
        let kinds =
            [&FaultKind::CRASH, &FaultKind::PAUSE, &FaultKind::PARTITION, &FaultKind::CLOCK_SKEW];
        let fault = |place| {
            let (kind, is_step) =
                (*kinds.choose(rng).unwrap(), have_turns && place > 0 && rng.random());
            let directions = Directions {
                after: After::ALL.choose(rng).copied().filter(|_| is_step),
                role: NodeRole::ALL
                    .choose(rng)
                    .copied()
                    .filter(|role| is_step || !role.is_relative()),
                wait_for: (have_turns && !is_step).then_some(WaitFor::Service),
                ..Directions::NONE
            };
            let [interval, duration] = [(); 2].map(|()| rng.random_range(100..900) * MILLISECOND);
            let targets = vec![*kind.usual[..2].choose(rng).unwrap()];
            FaultSchedule {
                kind,
                targets,
                value: 1000,
                interval,
                duration,
                at_message: false,
                directions,
            }
        };
        (0..4).map(fault).collect()
    }

    fn played(
        schedules: &[FaultSchedule],
        seed: u64,
        leader: NodeId,
    ) -> (Vec<Occurrence>, Vec<FaultAction>) {
        let mut nemesis =
            Nemesis::new(schedules, &Configuration::new(Protocol::Abd, 5, 3, 3), Seed(seed));
        let all = std::iter::from_fn(|| {
            let (at, fault) = nemesis.take_next(&mut || Some(leader))?;
            Some(
                (!fault.is_end)
                    .then(|| (nemesis.occurrence(&fault, at, Some(leader)), fault.change)),
            )
        });
        all.flatten().take(FAULTS).unzip()
    }

    #[test]
    fn sequences_take_their_turns_in_order_and_never_overlap() {
        for seed in 0..200 {
            let (schedules, mut over_at) = (generated(seed, true), 0);
            for (number, one) in played(&schedules, seed, 0).0.iter().enumerate() {
                assert_eq!(one.place, number % schedules.len());
                assert!(schedules[one.place].directions.after.is_some() || one.at > over_at);
                over_at = over_at.max(one.at + one.drawn.duration);
            }
        }
    }

    #[test]
    fn a_recording_has_the_same_times_and_roles_with_any_seed_and_any_leader() {
        for seed in 0..400 {
            let schedules = generated(seed, seed % 2 == 0);
            let (first, changes) = played(&schedules, seed, 0);
            let fixed: Vec<_> =
                recorded(&schedules, &first).turns.into_iter().flat_map(|it| it.1).collect();
            let [(same, same_changes), (moved, _)] =
                [0, 3].map(|leader| played(&fixed, seed + 1, leader));
            for (place, fault) in fixed.iter().enumerate() {
                assert!(
                    first[place].at.abs_diff(same[place].at) <= 2 * FAULTS as u64 * MILLISECOND
                );
                assert_eq!(first[place].hit, same[place].hit, "seed {seed}");
                if !fault.directions.role.is_some_and(NodeRole::is_relative) {
                    assert_eq!(
                        first[place].hit.contains(0),
                        moved[place].hit.contains(3),
                        "seed {seed}"
                    );
                }
                if seed % 2 == 0 && *fault.kind != FaultKind::PARTITION {
                    assert_eq!(changes[place], same_changes[place]);
                }
            }
        }
    }
}
