//! The one order in which `compare` and `recommend` put settings. What settings miss is what `explain` says of them.
//!
//! Settings that miss fewer requirements come first. Among those the fastest wins, unless a safer one is as fast within the noise.
//! Each measured requirement and each difference in speed is a yes, a no or unknown. A [`Doubt`] is an unknown that decides.

mod safety;
#[cfg(test)]
mod tests;

use std::cmp::{Ordering, Reverse};

use quorate_databases::settings::DatabaseSettings;
use quorate_harness::support::statistics::Estimate;
use quorate_workload::guarantee::Missed;

pub use safety::{Copies, Safety};

/// A difference in latency that does not count, as a share.
const NEGLIGIBLE: f64 = 0.05;
/// Without proof of a smaller difference than this, two settings are a tie. A larger one leaves the answer open.
const LARGE: f64 = 0.25;
/// Another seed may move a wait by this share beyond its interval, whose ends are estimates, too.
const NOISE_LEAST: f64 = 0.01;
/// A sweep finds the highest rate to within this factor.
const RATE_STEP: f64 = 1.25;

/// Whether a measured share is within its limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Within {
    Yes,
    Unknown,
    No,
}

impl Within {
    pub(crate) fn of(share: Estimate, limit: f64) -> Self {
        if share.high <= limit {
            Self::Yes
        } else if share.low > limit || limit == 0.0 {
            // No number of operations shows that something never happens.
            Self::No
        } else {
            Self::Unknown
        }
    }
}

/// How far settings are from the advice and the defaults of their vendor.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Changes {
    pub is_unusual: bool,
    pub count: usize,
}

impl Changes {
    pub(crate) fn of(choice: &DatabaseSettings<'_>) -> Self {
        let behaviour = &choice.system.behaviour;
        let is_unusual = !(behaviour.is_advised)(choice) || (behaviour.is_dominated)(choice, &[]);
        Self { is_unusual, count: choice.arguments().len() }
    }
}

/// Settings, as far as their rank depends on them.
#[derive(Debug, Clone)]
pub struct Entry {
    /// The requirements that they are not shown to meet, in ascending order.
    pub missed: Vec<Missed>,
    /// Those of these that they are not shown to miss either.
    pub unknown: Vec<Missed>,
    /// Whether they are shown to miss a requirement that the user has stated, where others are only defaults.
    pub is_ruled_out: bool,
    pub safety: Safety,
    pub changes: Changes,
    /// With several rates, the highest one that they sustain; otherwise 0.
    pub capacity: f64,
    /// The typical wait for an operation, in nanoseconds; `None` if it is unknown.
    pub wait: Option<Estimate>,
    /// The share of stale reads; `None` if none was seen.
    pub stale: Option<Estimate>,
    /// The mean time without writes in a failover, in nanoseconds; `None` if none was timed.
    pub downtime: Option<Estimate>,
}

/// Why settings come after the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Loss {
    /// They miss this requirement, which the first meet or come nearer to.
    Misses(Missed),
    /// Both guarantee too little, but only they had stale reads.
    Stale,
    Untimed,
    Slower,
    /// They are as fast within the noise.
    Tied,
}

/// What more operations could settle, with the places of entries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Doubt {
    /// This entry would come first if it met this requirement.
    Requirement(usize, Missed),
    /// The first entry seems slower than another, but their intervals overlap.
    Speed { first: usize, faster: usize, is_large: bool },
}

impl Doubt {
    /// Whether no settings can be recommended while it lasts.
    pub(crate) fn leaves_open(self) -> bool {
        !matches!(self, Self::Speed { is_large: false, .. })
    }
}

impl Entry {
    /// How far they are from the requirements. Of those that miss one, a weaker guarantee is nearer than lost writes or an outage.
    fn distance(&self) -> impl Ord + use<> {
        let is_weak = self.missed.contains(&Missed::Consistency);
        let (condition, failures) = (self.safety.condition, self.safety.failures);
        (
            (self.is_ruled_out, !self.unknown.is_empty(), self.missed.len()),
            Reverse(is_weak.then_some(condition)),
            Reverse(self.missed.contains(&Missed::Failures).then_some(failures)),
            is_weak && self.stale.is_some(),
        )
    }

    /// The same, if they met each requirement that is unknown.
    #[must_use]
    pub fn at_best(&self) -> Self {
        let missed = self.missed.iter().filter(|missed| !self.unknown.contains(missed));
        Self { missed: missed.copied().collect(), unknown: Vec::new(), ..self.clone() }
    }

    /// The faster come first.
    pub(crate) fn by_speed(&self, other: &Self) -> Ordering {
        let wait = |entry: &Self| entry.wait.map_or(f64::INFINITY, |wait| wait.value);
        let known = self.wait.is_none().cmp(&other.wait.is_none());
        known
            .then(other.capacity.total_cmp(&self.capacity))
            .then(wait(self).total_cmp(&wait(other)))
    }

    /// Whether they are shown to be slower than others, by more than this share.
    fn is_slower_by(&self, share: f64, other: &Self) -> bool {
        match (self.wait, other.wait) {
            (None, theirs) => theirs.is_some(),
            (_, None) => false,
            _ if self.capacity.total_cmp(&other.capacity).is_ne() => {
                self.capacity * RATE_STEP < other.capacity
            }
            (Some(own), Some(theirs)) => {
                own.value > theirs.value * (1.0 + share) && !own.overlaps(&theirs)
            }
        }
    }

    pub(crate) fn is_slower(&self, other: &Self) -> bool {
        self.is_slower_by(NEGLIGIBLE, other)
    }

    /// Whether they are shown to have more stale reads than others.
    pub fn is_staler(&self, other: &Self) -> bool {
        self.stale.is_some_and(|own| other.stale.is_none_or(|theirs| theirs.high < own.low))
    }

    /// Whether their failovers are shown to take longer than those of others.
    pub fn is_down_longer(&self, other: &Self) -> bool {
        self.downtime.zip(other.downtime).is_some_and(|(own, theirs)| theirs.high < own.low)
    }

    /// Whether others are as safe, shown to be better in one measured figure, and not shown to be worse in the other.
    fn is_beaten_by(&self, other: &Self) -> bool {
        let is_worse = |one: &Self, other| one.is_slower_by(0.0, other) || one.is_staler(other);
        let is_beaten =
            is_worse(self, other) && !is_worse(other, self) && !other.is_down_longer(self);
        self.safety == other.safety && (is_beaten || self.is_down_longer(other))
    }

    pub fn loss(&self, first: &Self) -> Loss {
        let more = self.missed.iter().find(|it| !first.missed.contains(it));
        let farther = [Missed::Consistency, Missed::Failures].into_iter().find(|it| {
            self.missed.contains(it)
                && if *it == Missed::Failures {
                    self.safety.failures < first.safety.failures
                } else {
                    self.safety.condition < first.safety.condition
                }
        });
        let is_farther = self.distance() != first.distance();
        match more.copied().or(farther).filter(|_| is_farther) {
            Some(missed) => Loss::Misses(missed),
            None if is_farther => first.unknown.first().map_or(Loss::Stale, |it| Loss::Misses(*it)),
            None if self.wait.is_none() => Loss::Untimed,
            None if self.is_slower(first)
                || self.is_beaten_by(first)
                    && !self.is_staler(first)
                    && !self.is_down_longer(first) =>
            {
                Loss::Slower
            }
            None => Loss::Tied,
        }
    }
}

/// The places of these entries, the best first.
pub fn order(entries: &[Entry]) -> Vec<usize> {
    let mut order: Vec<usize> = (0..entries.len()).collect();
    order.sort_by(|one, other| {
        let (one, other) = (&entries[*one], &entries[*other]);
        one.distance().cmp(&other.distance()).then(one.by_speed(other))
    });
    let Some(fastest) = order.first().map(|first| &entries[*first]) else { return order };
    let is_tied =
        |entry: &Entry| entry.distance() == fastest.distance() && !entry.is_slower(fastest);
    let tied: Vec<&Entry> = entries.iter().filter(|entry| is_tied(entry)).collect();
    // Among tied entries, no noise decides: their own order does. The sort is stable, so all others stay by speed.
    let keys: Vec<_> = (entries.iter().enumerate())
        .map(|(place, entry)| {
            let is_beaten = || tied.iter().any(|other| entry.is_beaten_by(other));
            is_tied(entry).then(|| (entry.safety, Reverse((is_beaten(), entry.changes, place))))
        })
        .collect();
    order.sort_by_key(|place| Reverse(keys[*place]));
    order
}

/// The entries that are as near to the requirements as the first, in their order.
pub fn rivals(entries: &[Entry]) -> Vec<usize> {
    let mut order = order(entries);
    let nearest = order.first().map(|first| entries[*first].distance());
    order.retain(|place| Some(entries[*place].distance()) == nearest);
    order
}

/// The fastest and the safest of the [`rivals`].
pub fn extremes(entries: &[Entry]) -> Option<[usize; 2]> {
    let rivals = rivals(entries).into_iter().filter(|place| entries[*place].wait.is_some());
    let fastest = rivals.clone().min_by(|one, other| entries[*one].by_speed(&entries[*other]))?;
    Some([fastest, rivals.min_by_key(|place| Reverse(entries[*place].safety))?])
}

/// The other entries that could come first with another seed: they would if one wait were off by its noise.
pub fn ties(entries: &[Entry]) -> Vec<usize> {
    let mut near = rivals(entries);
    let Some((first, own)) = near.first().and_then(|first| Some((*first, entries[*first].wait?)))
    else {
        return Vec::new();
    };
    near.retain(|place| !entries[*place].is_slower_by(LARGE, &entries[first]));
    near.sort_unstable();
    let mut ties = Vec::new();
    for wait in near.iter().filter_map(|place| entries[*place].wait) {
        let noise = libm::hypot(wait.half_width(), own.half_width()) + own.value * NOISE_LEAST;
        for shift in [-noise, noise] {
            let [value, low, high] = [wait.value, wait.low, wait.high].map(|it| it + shift);
            // Settings that a simulation cannot tell apart have the same noise.
            let shaken = |entry: &Entry| match entry.wait {
                Some(it) if it == wait => {
                    Entry { wait: Some(Estimate { value, low, high }), ..entry.clone() }
                }
                _ => entry.clone(),
            };
            let shaken: Vec<Entry> = near.iter().map(|place| shaken(&entries[*place])).collect();
            let winner = near[order(&shaken)[0]];
            ties.extend((winner != first && !ties.contains(&winner)).then_some(winner));
        }
    }
    ties
}

/// The unknown that keeps the first entry from being certain.
pub fn doubt(entries: &[Entry]) -> Option<Doubt> {
    let first = *order(entries).first().filter(|first| !entries[**first].is_ruled_out)?;
    let at_best: Vec<Entry> = entries.iter().map(Entry::at_best).collect();
    let hopeful = order(&at_best)[0];
    if let Some(missed) = entries[hopeful].unknown.first() {
        return Some(Doubt::Requirement(hopeful, *missed));
    }
    let [faster, _] = extremes(entries)?;
    let (own, other) = (&entries[first], &entries[faster]);
    let gap = own.wait?.value / other.wait?.value - 1.0;
    (gap > NEGLIGIBLE && own.capacity.total_cmp(&other.capacity).is_eq()).then_some(Doubt::Speed {
        first,
        faster,
        is_large: gap > LARGE,
    })
}

/// The entries whose further operations may settle the [`doubt`].
pub fn undecided(entries: &[Entry]) -> Vec<usize> {
    match doubt(entries) {
        None => Vec::new(),
        Some(Doubt::Speed { first, faster, .. }) => vec![first, faster],
        Some(Doubt::Requirement(hopeful, _)) => {
            // Slower ones only matter once these have failed.
            let is_near = |entry: &Entry| {
                !entry.is_ruled_out
                    && !entry.unknown.is_empty()
                    && !entry.is_slower(&entries[hopeful])
            };
            (0..entries.len()).filter(|place| is_near(&entries[*place])).collect()
        }
    }
}
