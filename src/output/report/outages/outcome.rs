//! What a cell of the table says about all of its cases.

use quorate_compare::Benchmark;
use quorate_compare::outages::{Case, Cell, Column, Site};
use quorate_compare::ranking::Within;
use quorate_databases::topology::{Domain, Outage};
use quorate_harness::support::time::{MILLISECOND, Nanos};
use quorate_harness::support::wording::{millis, percent_in_table};

/// Times that differ by less than this share, or than a millisecond, count as one.
const ALIKE: f64 = 0.08;

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Outcome {
    /// What goes wrong, such as "writes stop".
    pub(super) harm: Option<&'static str>,
    /// Whether the requirements are met.
    pub(super) within: Within,
    /// Whether the harm is one that they rule out.
    is_harm_marked: bool,
    /// Of reads and of writes, the least and the most; `None` if that was not timed.
    times: Option<[Option<[Nanos; 2]>; 2]>,
    /// The highest share of stale reads, if it may exceed its limit.
    stale: Option<f64>,
}

fn are_alike(one: Nanos, other: Nanos) -> bool {
    one.abs_diff(other) < MILLISECOND.max((one.max(other) as f64 * ALIKE) as Nanos)
}

pub(super) fn in_millis(time: Nanos) -> String {
    millis(time as f64, usize::from(time < 9_950_000))
}

fn range(all: impl Iterator<Item = Nanos> + Clone) -> Option<[Nanos; 2]> {
    Some([all.clone().min()?, all.max()?])
}

impl Outcome {
    pub(super) fn of(
        plan: &Benchmark,
        site: &Site,
        column: &Column,
        cell: &Cell,
        needs_durability: bool,
    ) -> Self {
        // `No` if it happens wherever the leader is, and `Unknown` if that decides.
        let happens = |is_bad: &dyn Fn(&Case) -> bool| {
            let is_bad_under = |case: &Case| {
                cell.cases
                    .iter()
                    .any(|other| other.first_leader == case.first_leader && is_bad(other))
            };
            match (cell.cases.iter().any(is_bad), cell.cases.iter().all(is_bad_under)) {
                (false, _) => Within::Yes,
                (true, false) => Within::Unknown,
                (true, true) => Within::No,
            }
        };
        let domain = match cell.outage {
            Outage::Rack { .. } => Some(Domain::Rack),
            Outage::Region(_) => Some(Domain::Region),
            _ => None,
        };
        let zones = domain
            .filter(|_| column.unplaced_electors.is_some())
            .map(|domain| site.topology().zones(domain).names.len());
        let (reads, writes) = (
            happens(&|case| !case.effect.service.reads),
            happens(&|case| !case.effect.service.writes),
        );
        let loses = happens(&|case| case.effect.loses_data);
        let (harm, within) = match (reads, writes, loses) {
            (Within::No, Within::No, _) => (Some("both stop"), Within::No),
            (_, Within::No, _) => (Some("writes stop"), Within::No),
            (Within::No, ..) => (Some("reads stop"), Within::No),
            _ if zones == Some(2) => (Some("may stop"), Within::No),
            (Within::Unknown, ..) | (_, Within::Unknown, _) => (Some("may stop"), Within::Unknown),
            (.., Within::No) => {
                (Some("loses writes"), if needs_durability { loses } else { Within::Yes })
            }
            (.., Within::Unknown) => {
                (Some("may lose writes"), if needs_durability { loses } else { Within::Yes })
            }
            _ => (None, Within::Yes),
        };
        let is_harm_marked = cell.is_required && within != Within::Yes;
        let of_rule = within.max(zones.map_or(Within::Yes, |_| Within::Unknown));
        let figures = cell.cases.iter().filter_map(|case| case.figures.as_ref());
        let limit = |of: &dyn Fn(&Case) -> Option<Within>| {
            let open = cell.cases.iter().any(|case| of(case) == Some(Within::Unknown));
            let within = happens(&|case| of(case) == Some(Within::No)).max(if open {
                Within::Unknown
            } else {
                Within::Yes
            });
            if cell.is_named { within } else { Within::Yes }
        };
        let (is_fast, is_fresh) = (
            limit(&|case| case.figures.as_ref()?.is_fast),
            limit(&|case| case.figures.as_ref()?.is_fresh),
        );
        let times = |kind: usize| match plan.objective {
            Some(_) => range(figures.clone().filter_map(|figures| figures.tails[kind])),
            None => range(
                figures
                    .clone()
                    .flat_map(|figures| &figures.medians)
                    .filter_map(|(_, times)| times[kind]),
            ),
        };
        let stale =
            figures.clone().filter_map(|figures| Some(figures.stale?.value)).reduce(f64::max);
        Self {
            harm,
            within: is_fast.max(is_fresh).max(if cell.is_required { of_rule } else { Within::Yes }),
            is_harm_marked,
            times: figures.clone().next().map(|_| [times(0), times(1)]),
            stale: stale.filter(|_| is_fresh != Within::Yes),
        }
    }

    fn ends(&self) -> Vec<[Nanos; 2]> {
        self.times.into_iter().flatten().flatten().collect()
    }

    /// Whether another outage does the same.
    pub(super) fn is_like(&self, other: &Self) -> bool {
        let (own, others) = (self.ends().concat(), other.ends().concat());
        (self.harm, self.within, own.len()) == (other.harm, other.within, others.len())
            && own.into_iter().zip(others).all(|(one, other)| are_alike(one, other))
    }

    /// Whether another outage does nothing that this one does not.
    pub(super) fn covers(&self, other: &Self) -> bool {
        let is_as_slow = |([_, own], [_, others]): ([Nanos; 2], [Nanos; 2])| {
            own >= others || are_alike(own, others)
        };
        other.harm.is_none_or(|harm| Some(harm) == self.harm)
            && self.within >= other.within
            && self.ends().into_iter().zip(other.ends()).all(is_as_slow)
    }

    pub(super) fn has_range(&self) -> bool {
        !self.is_harm_marked && self.ends().iter().any(|[least, most]| !are_alike(*least, *most))
    }

    /// The times of reads and writes.
    pub(super) fn times(&self) -> Option<[String; 2]> {
        Some(self.times?.map(|ends| match ends {
            None => "-".to_owned(),
            Some([least, most]) if are_alike(least, most) => in_millis(most),
            Some([least, most]) => format!("{}-{}", in_millis(least), in_millis(most)),
        }))
    }

    pub(super) fn text(&self) -> String {
        let times = self.times().filter(|_| !self.is_harm_marked).map(|times| times.join(" / "));
        let stale = self
            .stale
            .filter(|_| !self.is_harm_marked)
            .map(|share| format!("{} stale", percent_in_table(share)));
        let parts: Vec<String> =
            [times, self.harm.map(str::to_owned), stale].into_iter().flatten().collect();
        let sign = match self.within {
            Within::Yes => "",
            Within::Unknown => "? ",
            Within::No => "✗ ",
        };
        format!("{sign}{}", if parts.is_empty() { "works".to_owned() } else { parts.join(", ") })
    }
}
