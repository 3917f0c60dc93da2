//! How a night differs from the earlier nights of its workloads.
//!
//! Each night goes through the earlier ones again. So a change for the worse stays open until it is undone or accepted, and
//! an acceptance can expire or be withdrawn, like that of a finding.

mod faults;
mod levels;
mod metrics;
#[cfg(test)]
mod tests;
mod undone;

use std::collections::BTreeSet;

use quorate_harness::support::escape::file_name;
use quorate_harness::support::wording::abridged;
use quorate_workload::POWER_FAILURE;
use serde::{Deserialize, Serialize};

use super::profile::LOAD;
use super::{Known, Night, OfWorkload, Profile, Status};
use crate::torture::Metric;

/// The second parts of the identifiers of changes.
const KINDS: [&str; 9] = [
    "weaker-guarantee",
    "not-durable",
    "less-available",
    "smaller-quorums",
    "untested",
    "unreached",
    "more-downtime",
    "more-stale-reads",
    "more-lost-writes",
];
/// A change names at most so many workloads.
const NAMES_MAX: usize = 3;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Direction {
    Worse,
    Better,
    Neither,
}

/// One difference from an earlier night.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Change {
    pub workload: String,
    pub direction: Direction,
    /// A clause.
    pub text: String,
    /// If it is for the worse: the same without its possible causes, for a headline.
    #[serde(skip)]
    pub(super) effect: String,
    /// When the night started that it is compared with.
    pub reference: String,
    /// If it is for the worse: its identifier, and when the first such night started.
    pub id: Option<String>,
    pub since: Option<String>,
    /// If it is for the worse: `new`, `still-open`, `expired` or `known`.
    pub status: Option<Status>,
    /// From its entry in the file of known findings.
    pub reason: Option<String>,
    /// If it says that an accepted change is gone: the identifier of the entry that can be removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unneeded_entry: Option<String>,
}

/// One night of a workload.
#[derive(Debug, Clone, Copy)]
struct Visit<'n> {
    night: &'n Night,
    workload: &'n OfWorkload,
}

/// The nights of a workload.
#[derive(Clone)]
struct History<'n> {
    earlier: Vec<Visit<'n>>,
    tonight: Visit<'n>,
    known: Option<&'n Known>,
    today: &'n str,
}

impl Change {
    /// Whether it is for the worse, and not accepted.
    pub fn is_open(&self) -> bool {
        self.status.is_some_and(Status::fails)
    }

    fn kind(&self) -> Option<&str> {
        self.id.as_ref()?.split('.').nth(1)
    }

    pub fn is_weaker_guarantee(&self) -> bool {
        self.kind() == Some(KINDS[0])
    }

    pub fn is_rise_of(&self, metric: Metric) -> bool {
        self.kind() == Some(&file_name(&format!("more {}", metric.name())))
    }
}

/// Whether an identifier is that of a change, and not that of a finding.
pub(super) fn is_identifier(id: &str) -> bool {
    id.split('.').nth(1).is_some_and(|kind| KINDS.contains(&kind))
}

impl Night {
    /// Its workload that tests the same as one of another night, perhaps with other settings.
    pub fn counterpart(&self, other: &OfWorkload) -> Option<&OfWorkload> {
        let is_real = other.software.is_some();
        let alike = || {
            self.workloads.iter().filter(|own| own.runs > 0 && own.software.is_some() == is_real)
        };
        let has_subject =
            |own: &&OfWorkload| own.profile.is_some() && own.subject() == other.subject();
        alike().find(|own| own.name == other.name).or_else(|| alike().find(has_subject))
    }
}

/// The changes of a night, the worst first. Also notes which night each workload is compared with.
pub(super) fn compare(night: &mut Night, earlier: &[Night], known: Option<&Known>, today: &str) {
    let mut changes: Vec<Change> = Vec::new();
    for place in 0..night.workloads.len() {
        let workload = &night.workloads[place];
        let visit = |night| Some(Visit { night, workload: Night::counterpart(night, workload)? });
        let history = History {
            earlier: earlier.iter().filter_map(visit).collect(),
            tonight: Visit { night, workload },
            known,
            today,
        };
        let Some(last) = history.earlier.last().copied().filter(|_| workload.runs > 0) else {
            continue;
        };
        let first = changes.len();
        changes.extend(history.ranked_changes());
        changes.extend(undone::notes(&history, &changes[first..]));
        let mut neutral = history.differences(last);
        // A change for the worse has already named its causes.
        neutral.retain(|text| !changes[first..].iter().any(|change| change.text.contains(text)));
        neutral.extend(history.further_differences(last));
        changes
            .extend(neutral.into_iter().map(|text| history.change(Direction::Neither, text, last)));
        night.workloads[place].previous_night = Some(last.night.about.started.clone());
    }
    changes.extend(earlier.last().and_then(|last| dropped_workloads(night, last)));
    // The sort is stable, so a weaker guarantee stays before its consequences.
    changes.sort_by_key(|change| (!change.is_open(), change.direction));
    night.changes = changes;
}

/// This is no change for the worse, since jobs with other workloads may share the archive.
fn dropped_workloads(night: &Night, last: &Night) -> Option<Change> {
    let is_dropped = |old: &&OfWorkload| {
        old.runs > 0
            && night.counterpart(old).is_none()
            && night.workloads.iter().all(|own| own.name != old.name)
    };
    let dropped: Vec<&String> =
        last.workloads.iter().filter(is_dropped).map(|old| &old.name).collect();
    let first = night.workloads.first().filter(|_| !dropped.is_empty())?;
    Some(Change {
        workload: first.name.clone(),
        direction: Direction::Neither,
        text: format!(
            "unlike last night, this night did not test {}",
            abridged(&dropped, NAMES_MAX)
        ),
        reference: last.about.started.clone(),
        id: None,
        since: None,
        status: None,
        reason: None,
        unneeded_entry: None,
        effect: String::new(),
    })
}

impl<'n> History<'n> {
    /// The changes for the worse and for the better.
    fn ranked_changes(&self) -> Vec<Change> {
        let mut changes = levels::changes(self);
        changes.extend(Metric::ALL.into_iter().filter_map(|metric| metrics::change(self, metric)));
        changes
    }

    /// The last night of an earlier release, and the night after it.
    fn upgrade(&self) -> Option<(Visit<'n>, Visit<'n>)> {
        let mut pairs = self.visits().zip(self.visits().skip(1));
        let (last, first) = pairs.find(|(one, next)| next.workload.is_upgrade_of(one.workload))?;
        // The nights between the two may have been deleted.
        let previous = first.workload.previous_night.as_ref();
        previous.is_none_or(|start| *start == last.night.about.started).then_some((last, first))
    }

    /// An earlier release has passed what changed before its last night, so the rules that it lacked look no further back.
    fn is_last_of_earlier_release(&self, visit: Visit<'_>) -> bool {
        self.upgrade().is_some_and(|(last, _)| std::ptr::eq(last.night, visit.night))
    }

    fn id(&self, kind: &str, detail: &str) -> String {
        let parts = [self.tonight.workload.subject(), kind, detail].map(file_name);
        parts.join(".")
    }

    fn is_accepted(&self, id: &str) -> bool {
        let entry = self.known.and_then(|known| known.0.get(id));
        entry.is_some_and(|entry| entry.expires.as_deref().is_none_or(|day| day >= self.today))
    }

    fn change(&self, direction: Direction, text: String, reference: Visit<'_>) -> Change {
        Change {
            workload: self.tonight.workload.name.clone(),
            direction,
            text,
            reference: reference.night.about.started.clone(),
            id: None,
            since: None,
            status: None,
            reason: None,
            unneeded_entry: None,
            effect: String::new(),
        }
    }

    /// A change for the worse, which the night `since` was the first to show.
    fn worse(
        &self,
        id: String,
        mut text: String,
        reference: Visit<'_>,
        since: Visit<'_>,
    ) -> Change {
        let mut causes = self.differences(reference);
        causes
            .retain(|cause| LOAD.iter().all(|name| !cause.starts_with(&format!("{name} changed"))));
        let effect = text.clone();
        if !causes.is_empty() {
            text += &format!(" ({})", causes.join(", "));
        }
        let entry = self.known.and_then(|known| known.0.get(&id));
        let status = match entry {
            Some(_) if self.is_accepted(&id) => Status::Known,
            Some(_) => Status::Expired,
            None if std::ptr::eq(since.night, self.tonight.night) => Status::New,
            None => Status::StillOpen,
        };
        Change {
            since: Some(since.night.about.started.clone()),
            status: Some(status),
            reason: entry.map(|entry| entry.reason.clone()),
            id: Some(id),
            effect,
            ..self.change(Direction::Worse, text, reference)
        }
    }

    /// How tonight's settings and software differ from those of another night, as clauses.
    fn differences(&self, other: Visit<'_>) -> Vec<String> {
        let (old, new) = (other.workload, self.tonight.workload);
        let mut all = Vec::new();
        if let Some((old, new)) = old.profile.as_ref().zip(new.profile.as_ref()) {
            let [old, new] = [old, new].map(Profile::comparable_settings);
            let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
            for name in names {
                let [before, now] = [&old, &new]
                    .map(|settings| settings.get(name).map_or("its default", String::as_str));
                all.extend(
                    (before != now).then(|| format!("{name} changed from {before} to {now}")),
                );
            }
        }
        if let Some((before, now)) = old.software.as_ref().zip(new.software.as_ref())
            && before != now
        {
            // The software of a user's server is a digest of its files.
            all.push(if now.len() == 64 {
                "the program changed".to_owned()
            } else {
                format!("the version changed from {before} to {now}")
            });
        }
        all
    }

    /// The differences that are no cause of another change, as clauses.
    fn further_differences(&self, last: Visit<'_>) -> Vec<String> {
        let (old, new) = (last.workload, self.tonight.workload);
        let mut all = Vec::new();
        let dropped: Vec<&String> =
            old.faults.keys().filter(|kind| !new.has_tested(kind)).collect();
        if !dropped.is_empty() {
            all.push(format!(
                "unlike last night, no conclusive run had {}",
                abridged(&dropped, usize::MAX)
            ));
        }
        let (before, now) = (&last.night.about.quorate, &self.tonight.night.about.quorate);
        if before != now && !before.is_empty() {
            all.push(format!("Quorate changed from {before} to {now}"));
        }
        all
    }

    /// All nights in order, with tonight.
    fn visits(&self) -> impl Iterator<Item = Visit<'n>> {
        self.earlier.iter().copied().chain([self.tonight])
    }
}

impl OfWorkload {
    pub fn subject(&self) -> &str {
        self.profile.as_ref().map_or(&self.name, |profile| &profile.subject)
    }

    pub fn measured_quorums(&self) -> Option<String> {
        self.quorums.map(|quorums| quorums.to_string())
    }

    /// Whether an earlier release has run `before`, but not this one.
    pub(super) fn is_upgrade_of(&self, before: &Self) -> bool {
        let is_earlier =
            |one: &Self| one.profile.as_ref().is_none_or(Profile::is_of_earlier_release);
        is_earlier(before) && !is_earlier(self)
    }

    /// Whether a conclusive run had this kind of fault. A power failure is also a crash.
    pub(super) fn has_tested(&self, kind: &str) -> bool {
        self.faults.contains_key(kind) || kind == "crash" && self.faults.contains_key(POWER_FAILURE)
    }
}
