//! The rates at which a configuration is measured, and the highest one that it can bear.

use super::ranking::Within;
use super::{Benchmark, ClientStats, Objective, Point, Row, Times};

/// A search ends once the rate that failed is at most this many times the one that passed.
const RESOLUTION: f64 = 1.25;
/// How often a first rate that is too high is halved.
const HALVINGS: usize = 4;
/// The share of operations that may fail at a rate that counts as borne.
const ERRORS_MOST: f64 = 0.01;

/// The loads of a benchmark, in operations per second.
#[derive(Debug, Clone, PartialEq)]
pub enum Rates {
    /// That of the workload, or else a low one.
    Usual,
    /// In rising order.
    These(Vec<f64>),
    /// Doubles until the configuration cannot keep up, and then narrows down the highest rate that it can bear.
    Sweep {
        /// `None` for the usual rate.
        from: Option<f64>,
        to: f64,
    },
}

/// The highest rate that a configuration has borne.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Capacity {
    /// `None` if it has borne none.
    pub rate: Option<f64>,
    /// The next higher rate that was tried; `None` if it may bear more.
    pub failed_at: Option<f64>,
}

/// A simulated load has at least this share of reads, and of writes, even if the user's has none.
pub(crate) const SHARE_LEAST: f64 = 0.001;

impl Objective {
    /// Whether operations with this share of reads keep it. Unless a simulation can add rounds until that is certain, the
    /// measured percentile decides.
    pub(crate) fn is_kept(self, seen: &ClientStats, reads: f64, is_simulated: bool) -> Within {
        if seen.availability().is_none_or(|ok| ok.value < 1.0 - ERRORS_MOST) {
            return Within::No;
        }
        let within = |times: &Times, share: f64, limit| match (times.quantile(self.quantile), limit)
        {
            (_, None) => Within::Yes,
            // No interval bounds a maximum, and the user has no operations of a kind that is so rare.
            (time, Some(limit))
                if !is_simulated || self.quantile >= 1.0 || share <= SHARE_LEAST =>
            {
                if time > Some(limit) { Within::No } else { Within::Yes }
            }
            (Some(_), Some(limit)) => Within::of(times.share_above(limit), 1.0 - self.quantile),
            (None, Some(_)) => Within::Unknown,
        };
        within(&seen.reads, reads, self.latency.read).max(within(
            &seen.writes,
            1.0 - reads,
            self.latency.write,
        ))
    }
}

impl Point {
    /// Whether it kept up, almost without errors, and met the objective.
    pub(crate) fn is_borne(&self, objective: Option<Objective>) -> bool {
        let seen = &self.measured.all;
        self.measured.bottleneck().is_none()
            && seen.availability().is_some_and(|ok| ok.value >= 1.0 - ERRORS_MOST)
            && objective.is_none_or(|limit| limit.is_kept(seen, 0.5, false) == Within::Yes)
    }
}

impl Capacity {
    /// That of the points of one configuration under one condition.
    pub fn of(points: &[&Point], objective: Option<Objective>) -> Self {
        let measured = || points.iter().filter(|point| point.measured.runs() > 0);
        let rate = measured()
            .filter(|point| point.is_borne(objective))
            .map(|point| point.rate)
            .reduce(f64::max);
        let higher = measured().map(|point| point.rate).filter(|other| Some(*other) > rate);
        Self { rate, failed_at: higher.reduce(f64::min) }
    }
}

impl Rates {
    /// How many there are; for a sweep, how many there may well be.
    pub fn count(&self) -> usize {
        match self {
            Self::Usual => 1,
            Self::These(rates) => rates.len(),
            Self::Sweep { .. } => 10,
        }
    }

    /// Whether a configuration may be measured at more than one.
    pub fn are_several(&self) -> bool {
        match self {
            Self::Usual => false,
            Self::These(rates) => rates.len() > 1,
            Self::Sweep { .. } => true,
        }
    }

    /// The rate at which a configuration is measured next, given its points under the same condition; `None` if it is
    /// done.
    pub(super) fn next(&self, plan: &Benchmark, row: &Row, points: &[&Point]) -> Option<f64> {
        let (from, to) = match self {
            Self::Usual => return points.is_empty().then(|| plan.usual_rate(row)),
            Self::These(rates) => return rates.get(points.len()).copied(),
            Self::Sweep { from, to } => {
                (from.unwrap_or_else(|| round(plan.usual_rate(row))).min(*to), *to)
            }
        };
        let Some(highest) = points.iter().max_by(|one, other| one.rate.total_cmp(&other.rate))
        else {
            return Some(from);
        };
        // Under a fault, a share of the operations may fail at any rate.
        let is_served = highest.measured.all.availability().is_some_and(|ok| ok.value > 0.5);
        // Others may use a cluster that already runs, so it is not pushed beyond what was asked. A single miss of the
        // limit may be a hiccup, though.
        let is_borne = |point: &&&Point| point.is_borne(plan.objective);
        let may_rise = !row.workload.target.is_existing()
            || highest.is_borne(plan.objective)
            || highest.is_borne(None) && points.len() == 1 + points.iter().filter(is_borne).count();
        if highest.measured.bottleneck().is_none() && is_served && may_rise && highest.rate < to {
            return Some(to.min(2.0 * highest.rate));
        }
        match Capacity::of(points, plan.objective) {
            Capacity { rate: Some(low), failed_at: Some(high) } if high > RESOLUTION * low => {
                Some(round((low * high).sqrt()))
            }
            Capacity { rate: None, failed_at: Some(lowest) } => {
                let is_behind = points.iter().all(|point| point.measured.bottleneck().is_some());
                (is_behind && points.len() <= HALVINGS).then_some(lowest / 2.0)
            }
            _ => None,
        }
    }
}

/// Rounds to two significant digits.
fn round(rate: f64) -> f64 {
    format!("{rate:.1e}").parse().unwrap_or(rate)
}
