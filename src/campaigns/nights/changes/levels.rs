//! The changes in what a workload guarantees, in the faults that it tests, and in the lines that it reaches.

use std::collections::BTreeSet;

use quorate_harness::promise::Condition;
use quorate_workload::guarantee::Consistency;

use super::super::profile::{condition_named, conditions};
use super::{Change, Direction, History, Visit, faults};
use crate::nights::OfWorkload;

/// How much a night guarantees or tests in one respect.
#[derive(Debug, Clone)]
struct Level {
    rank: Rank,
    text: String,
}

#[derive(Debug, Clone, Copy)]
enum Rank {
    /// With whether it needs clocks, if that is known.
    Guarantee(Condition, Option<bool>),
    Number(i64),
}

/// One respect in which nights are compared.
struct Scale<'s> {
    /// The second part of an identifier.
    kind: &'static str,
    /// `None` if a night says nothing about it.
    level: &'s dyn Fn(Visit<'_>) -> Option<Level>,
    /// The last part of the identifier for a lower level.
    detail: &'s dyn Fn(&Level) -> String,
    /// The clause for a change from one level to another.
    tell: &'s dyn Fn(Direction, &str, &str) -> String,
}

impl Level {
    fn number(number: i64, text: impl Into<String>) -> Self {
        Self { rank: Rank::Number(number), text: text.into() }
    }

    fn is_at_least(&self, other: &Self) -> bool {
        match (self.rank, other.rank) {
            (Rank::Guarantee(own, own_clocks), Rank::Guarantee(other, other_clocks)) => {
                // What one night has not recorded is no difference.
                let (own_clocks, other_clocks) = own_clocks.zip(other_clocks).unwrap_or_default();
                let (own, other) = (consistency(own, own_clocks), consistency(other, other_clocks));
                conditions().all(|required| own.meets(required) || !other.meets(required))
            }
            (Rank::Number(own), Rank::Number(other)) => own >= other,
            _ => false,
        }
    }
}

/// The form in which `explain` holds a guarantee against requirements.
fn consistency(condition: Condition, needs_clocks: bool) -> Consistency {
    Consistency { needs_clocks, ..Consistency::of(condition) }
}

fn guarantee(history: &History<'_>, visit: Visit<'_>) -> Option<Level> {
    let name = visit.workload.strongest_guarantee()?;
    let (condition, needs_clocks) = (condition_named(name)?, needs_clocks(history, visit));
    let is_met = consistency(condition, needs_clocks == Some(true)).meets(condition);
    let text = if is_met { name.to_owned() } else { format!("{name} if clocks agree") };
    Some(Level { rank: Rank::Guarantee(condition, needs_clocks), text })
}

/// Earlier releases only have their assumptions as sentences, and none if each run had its own guarantee.
fn needs_clocks(history: &History<'_>, visit: Visit<'_>) -> Option<bool> {
    let Visit { night, workload } = visit;
    workload.profile.as_ref()?.needs_clocks.or_else(|| {
        let mut assumptions = night.about.caveats.get(&workload.name)?.assumes.iter();
        let is_free =
            workload.guarantee.is_some() && !assumptions.any(|text| text.contains("clock"));
        (is_free && history.is_last_of_earlier_release(visit)).then_some(false)
    })
}

/// Only nights with tonight's guarantee for all clients count, so that one fall is not reported twice.
fn local_guarantee(workload: &OfWorkload, tonight: &OfWorkload) -> Option<Level> {
    let is_alike = workload.strongest_guarantee() == tonight.strongest_guarantee();
    let name = workload.profile.as_ref()?.local_guarantee.as_ref().filter(|_| is_alike)?;
    Some(Level { rank: Rank::Guarantee(condition_named(name)?, None), text: name.clone() })
}

/// An earlier release may have judged the same settings otherwise. That is no change, so its nights then say nothing.
fn durability(workload: &OfWorkload, was_corrected: bool) -> Option<Level> {
    let profile = workload.profile.as_ref()?;
    let is_durable =
        profile.is_durable.filter(|_| !(was_corrected && profile.is_of_earlier_release()))?;
    Some(Level::number(is_durable.into(), "lost writes"))
}

fn has_corrected_durability(history: &History<'_>) -> bool {
    let profiles = history.upgrade().and_then(|(last, first)| {
        last.workload.profile.as_ref().zip(first.workload.profile.as_ref())
    });
    profiles.is_some_and(|(old, new)| old.is_durable != new.is_durable && old.has_settings_of(new))
}

fn disks(workload: &OfWorkload) -> Option<Level> {
    let survives = workload.profile.as_ref()?.survives_lost_disk?;
    Some(Level::number(survives.into(), "lost disk"))
}

/// Safer settings cost availability, so only nights that are as safe as tonight count.
fn availability(workload: &OfWorkload, tonight: &OfWorkload) -> Option<Level> {
    let (own, tonight) = (workload.profile.as_ref()?, tonight.profile.as_ref()?);
    let [safety, other] =
        [own, tonight].map(|it| (&it.guarantee, it.is_durable, it.survives_lost_disk));
    let clocks = own.needs_clocks.zip(tonight.needs_clocks);
    let is_as_safe = safety == other && clocks.is_none_or(|(own, tonight)| own == tonight);
    let failures = own.failures_survived.filter(|_| is_as_safe)?;
    Some(Level::number(failures.into(), failures.to_string()))
}

/// Quorums that overlap in more than one replica are no more consistent than those that overlap in one.
fn quorums(workload: &OfWorkload) -> Option<Level> {
    let quorums = workload.quorums?;
    let overlap = i64::from(quorums.r) + i64::from(quorums.w) - i64::from(quorums.n);
    Some(Level::number(overlap.min(1), quorums.to_string()))
}

fn moved(what: &str, direction: Direction, before: &str, now: &str) -> String {
    let verb = if direction == Direction::Worse { "fell" } else { "rose" };
    format!("{what} {verb} from {before} to {now}")
}

pub(super) fn changes(history: &History<'_>) -> Vec<Change> {
    let text = &|level: &Level| level.text.clone();
    let tonight = history.tonight.workload;
    let was_corrected = has_corrected_durability(history);
    let of_settings = [
        Scale {
            kind: "weaker-guarantee",
            level: &|visit| guarantee(history, visit),
            detail: text,
            tell: &|direction, before, now| moved("the guarantee", direction, before, now),
        },
        Scale {
            kind: "weaker-guarantee",
            level: &|visit| local_guarantee(visit.workload, tonight),
            detail: &|level| format!("local {}", level.text),
            tell: &|direction, before, now| {
                moved("the guarantee within a data centre", direction, before, now)
            },
        },
        Scale {
            kind: "not-durable",
            level: &|visit| durability(visit.workload, was_corrected),
            detail: text,
            tell: &|direction, _, _| match direction {
                Direction::Worse => "the settings now allow lost writes".to_owned(),
                _ => "the settings no longer allow lost writes".to_owned(),
            },
        },
        Scale {
            kind: "not-durable",
            level: &|visit| disks(visit.workload),
            detail: text,
            tell: &|direction, _, _| match direction {
                Direction::Worse => "losing one disk can now lose acknowledged writes".to_owned(),
                _ => "losing one disk no longer loses acknowledged writes".to_owned(),
            },
        },
        Scale {
            kind: "less-available",
            level: &|visit| availability(visit.workload, tonight),
            detail: &|level| format!("survives-{}", level.text),
            tell: &|direction, before, now| {
                moved("the number of nodes that may fail", direction, before, now)
            },
        },
        Scale {
            kind: "smaller-quorums",
            level: &|visit| quorums(visit.workload),
            detail: text,
            tell: &|direction, before, now| moved("the measured quorums", direction, before, now),
        },
    ];
    let kinds: BTreeSet<&String> =
        history.visits().flat_map(|visit| visit.workload.faults.keys()).collect();
    let mut fault_levels = Vec::new();
    for kind in kinds {
        fault_levels.push(move |visit: Visit<'_>| {
            Some(Level::number(faults::is_tested(history, visit, kind)?.into(), kind))
        });
    }
    let of_faults = fault_levels.iter().map(|level| Scale {
        kind: "untested",
        level,
        detail: text,
        tell: &|direction, kind, _| match direction {
            Direction::Worse => format!("the fault {kind} is no longer tested"),
            _ => format!("the fault {kind} is now tested"),
        },
    });
    let mut line_levels = Vec::new();
    for name in tonight.reached.keys() {
        line_levels.push(move |Visit { night, workload }: Visit<'_>| {
            // A night that was cut short may only have lacked the time.
            let count = workload
                .reached
                .get(name)
                .filter(|count| **count > 0 || night.missing.is_none())?;
            Some(Level::number((*count > 0).into(), name))
        });
    }
    let of_lines = line_levels.iter().map(|level| Scale {
        kind: "unreached",
        level,
        detail: text,
        tell: &|direction, name, _| match direction {
            Direction::Worse => format!("{name} is no longer reached"),
            _ => format!("{name} is now reached"),
        },
    });
    replay(&of_settings.into_iter().chain(of_faults).chain(of_lines).collect::<Vec<_>>(), history)
}

/// A fall below the level that nights are held to.
struct Fall<'n> {
    from: (Visit<'n>, Level),
    since: Visit<'n>,
    to: Level,
}

/// The nights so far, in one respect.
#[derive(Default)]
struct Track<'n> {
    /// The level that nights are held to.
    standard: Option<(Visit<'n>, Level)>,
    latest: Option<(Visit<'n>, Level)>,
    previous: Option<(Visit<'n>, Level)>,
    open: Option<Fall<'n>>,
    accepted: Option<Fall<'n>>,
}

/// Nights are held to the highest level so far, or to a lower one that is accepted. With the levels 3, 2, 2 and 1, of which 2
/// is accepted, the last night has fallen from 2 to 1.
///
/// A night that has fallen in one respect raises no standard in another. Otherwise, undoing its change would be a fall too.
fn replay(scales: &[Scale<'_>], history: &History<'_>) -> Vec<Change> {
    let mut tracks: Vec<Track<'_>> = scales.iter().map(|_| Track::default()).collect();
    for visit in history.visits() {
        let mut kept = Vec::new();
        for (place, (scale, track)) in scales.iter().zip(&mut tracks).enumerate() {
            let Some(level) = (scale.level)(visit) else { continue };
            let is_accepted = history.is_accepted(&scale.id(history, &level));
            if track.add(visit, &level, is_accepted) {
                kept.push((place, level));
            }
        }
        let has_fallen = tracks.iter().any(|track| track.open.is_some());
        for (place, level) in kept {
            if !has_fallen || tracks[place].standard.is_none() {
                tracks[place].standard = Some((visit, level));
            }
        }
    }
    scales.iter().zip(tracks).filter_map(|(scale, track)| scale.change(history, track)).collect()
}

impl<'n> Track<'n> {
    /// Returns whether the level is at least the standard.
    fn add(&mut self, visit: Visit<'n>, level: &Level, is_accepted: bool) -> bool {
        self.previous = self.latest.replace((visit, level.clone()));
        let Some(standard) = &self.standard else { return true };
        let open = self.open.take();
        if level.is_at_least(&standard.1) {
            self.accepted.take_if(|fall| !fall.to.is_at_least(level));
            return true;
        }
        let since = open.map_or(visit, |fall| fall.since);
        let fall = Some(Fall { from: standard.clone(), since, to: level.clone() });
        if is_accepted {
            (self.standard, self.accepted) = (Some((visit, level.clone())), fall);
        } else {
            self.open = fall;
        }
        false
    }
}

impl Scale<'_> {
    fn id(&self, history: &History<'_>, level: &Level) -> String {
        history.id(self.kind, &(self.detail)(level))
    }

    fn change(&self, history: &History<'_>, track: Track<'_>) -> Option<Change> {
        if let Some(Fall { from: (reference, before), since, to }) = track.open.or(track.accepted) {
            let text = (self.tell)(Direction::Worse, &before.text, &to.text);
            return Some(history.worse(self.id(history, &to), text, reference, since));
        }
        // A night that has not measured this leaves a fall open, and is no better.
        let (_, now) =
            track.latest.filter(|(visit, _)| std::ptr::eq(visit.night, history.tonight.night))?;
        let (reference, before) = track.previous.filter(|(_, before)| !before.is_at_least(&now))?;
        Some(history.change(
            Direction::Better,
            (self.tell)(Direction::Better, &before.text, &now.text),
            reference,
        ))
    }
}
