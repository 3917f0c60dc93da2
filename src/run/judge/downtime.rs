//! What each fault has cost: how long reads and writes were unavailable, and how many acknowledged writes were lost.

use std::ops::Range;

use quorate_checker::Gap;
use quorate_harness::support::time::{Nanos, SECOND, show_duration};
use quorate_harness::support::wording::short_time;
use serde::{Deserialize, Serialize};

use super::ending::Ending;
use crate::runner::Run;

/// A fault also counts for what began this long before it, such as a write that had not been replicated yet.
const LEAD: Nanos = SECOND;

/// A time in which no read, or no write, succeeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outage {
    pub from_ns: Nanos,
    pub to_ns: Nanos,
    /// Otherwise clients stopped first, and it may have lasted longer.
    pub has_ended: bool,
}

impl Outage {
    pub fn length(self) -> Nanos {
        self.to_ns - self.from_ns
    }

    pub fn text(self) -> String {
        format!("{}{}", if self.has_ended { "" } else { "at least " }, short_time(self.length()))
    }
}

/// One fault and the time until the next, or the time before the first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultCost {
    /// Empty before the first fault.
    pub kind: String,
    pub targets: String,
    pub from_ns: Nanos,
    /// The longest outage of writes.
    pub writes: Option<Outage>,
    pub reads: Option<Outage>,
    /// The writes that were acknowledged then, and that the final reads prove lost; `None` if these leave it open.
    pub lost_writes: Option<u64>,
}

impl FaultCost {
    pub fn name(&self) -> String {
        if self.kind.is_empty() {
            "no fault".to_owned()
        } else {
            format!("{}: {}", self.kind, self.targets)
        }
    }

    fn outages(&self) -> impl Iterator<Item = (&'static str, Outage)> {
        [("write", self.writes), ("read", self.reads)]
            .into_iter()
            .filter_map(|(name, outage)| Some((name, outage?)))
    }
}

/// The costs of all faults of a run; empty unless its cluster already ran, or its downtime has a limit.
pub(super) fn costs(run: &Run, ending: &Ending) -> Vec<FaultCost> {
    let Some(seen) = &run.timing.service.availability else { return Vec::new() };
    let is_confirmed = |from: Nanos| run.faults.iter().any(|window| window.from == from);
    let faults = seen.faults.iter().map(|fault| FaultCost {
        kind: fault.kind.to_owned(),
        targets: format!(
            "{}{}",
            fault.targets,
            if is_confirmed(fault.from) { "" } else { " (unconfirmed)" }
        ),
        from_ns: fault.from,
        ..FaultCost::default()
    });
    let mut costs: Vec<FaultCost> = [FaultCost::default()].into_iter().chain(faults).collect();
    let starts: Vec<Nanos> = costs.iter().map(|cost| cost.from_ns).collect();
    let place = |time: Nanos| starts.partition_point(|from| *from <= time) - 1;
    for (stalls, is_of_writes) in [(&seen.writes, true), (&seen.reads, false)] {
        let outage = |stall: Range<Nanos>, has_ended| Outage {
            from_ns: stall.start,
            to_ns: stall.end,
            has_ended,
        };
        let open = stalls.open(run.timing.service.ended_at).map(|stall| outage(stall, false));
        for outage in stalls.ended.iter().map(|stall| outage(stall.clone(), true)).chain(open) {
            let cost = &mut costs[place(outage.to_ns.min(outage.from_ns + LEAD))];
            let longest = if is_of_writes { &mut cost.writes } else { &mut cost.reads };
            let known = longest.filter(|other| other.length() > outage.length()).unwrap_or(outage);
            // One that has not ended comes last, and may have become the longest.
            *longest = Some(Outage { has_ended: outage.has_ended, ..known });
        }
    }
    for time in ending.times_of_losses() {
        *costs[place(time + LEAD)].lost_writes.get_or_insert(0) += 1;
    }
    costs.retain(|cost| *cost != FaultCost::default());
    let has_looked = ending.is_complete && ending.tested > 0 && !ending.has_unproven_loss;
    for cost in costs.iter_mut().filter(|_| has_looked) {
        cost.lost_writes.get_or_insert(0);
    }
    costs
}

/// The headline if an outage was longer than `limit`.
pub(super) fn excess(costs: &[FaultCost], limit: Nanos) -> Option<String> {
    let all = costs
        .iter()
        .flat_map(|cost| cost.outages().map(move |(name, outage)| (cost, name, outage)));
    let (cost, name, outage) =
        all.max_by_key(|(.., outage)| outage.length()).filter(|(.., it)| it.length() > limit)?;
    Some(format!(
        "Too much downtime: no {name} succeeded for {} ({}); the limit is {}",
        outage.text(),
        cost.name(),
        show_duration(limit)
    ))
}

/// An outage of unknown length, which may have exceeded any limit.
pub(super) fn gap(costs: &[FaultCost]) -> Option<Gap> {
    let (name, _) =
        costs.iter().flat_map(FaultCost::outages).find(|(_, outage)| !outage.has_ended)?;
    Some(Gap::Untested(format!(
        "{name}s were still unavailable when clients stopped, so the downtime is unknown; raise --time-limit"
    )))
}
