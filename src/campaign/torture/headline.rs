//! The headline of a campaign. A violation outranks everything else; an incomplete campaign, or one that tested
//! nothing, is inconclusive.

use super::findings::Inconclusive;
use super::{Group, Tally, UNDECIDED};
use crate::campaign::listed;
use crate::judge::{Headline, NO_RESPONSE};
use crate::promise::{Condition, data_centre_guarantees};
use crate::workload::{Expectation, Workload};

impl Tally {
    /// The headline for all workloads. `missing` says in a clause why the campaign is incomplete, if it is.
    pub fn headline(&self, workloads: &[Workload], missing: Option<&str>) -> Headline {
        let of_each: Vec<Headline> =
            (0..workloads.len()).map(|place| self.headline_of(workloads, place, missing)).collect();
        let failures: Vec<&Group> = self.groups.iter().filter(|group| group.is_failure).collect();
        if !failures.is_empty() {
            return violated(&failures, self.trials);
        }
        let worst = of_each.into_iter().filter(|one| one.exit_code() != 0);
        // An inconclusive workload may hide something worse than one that did not show its expected anomaly.
        worst.max_by_key(Headline::exit_code).unwrap_or_else(|| as_expected(self.trials))
    }

    /// The headline for the workload at index `place`.
    pub fn headline_of(
        &self,
        workloads: &[Workload],
        place: usize,
        missing: Option<&str>,
    ) -> Headline {
        let (name, runs) = (&workloads[place].name, self.runs[place]);
        let failures: Vec<&Group> = (self.groups.iter())
            .filter(|group| group.workload_index == place && group.is_failure)
            .collect();
        if !failures.is_empty() {
            return violated(&failures, runs);
        }
        if let Some(missing) = missing {
            return Headline::inconclusive(missing);
        }
        if runs == 0 {
            return Headline::inconclusive(format!("no runs of {name}"));
        }
        let workload = &workloads[place];
        if workload.expect == Expectation::Promise
            && workload.promise().condition <= Condition::WrittenValues
            && data_centre_guarantees(&workload.config, workload.hazards())
                .iter()
                .all(|within| within.condition <= Condition::WrittenValues)
        {
            return Headline::inconclusive(format!("nothing is guaranteed by {name}"));
        }
        if let Some(why) = self.doubt(place, workload.is_real()) {
            return Headline::inconclusive(why);
        }
        if self.shown.get(name) == Some(&false) {
            let expected = workloads[place].expect;
            let text = format!("Not as expected: none of {} of {name} shows", shown(runs));
            return Headline::violated(format!("{text} the expected {expected}"), false);
        }
        as_expected(runs)
    }

    /// Why the runs of a workload are inconclusive: some may hide a violation, or most tested nothing.
    fn doubt(&self, place: usize, is_real: bool) -> Option<String> {
        let runs = self.runs[place];
        let of_it = || self.inconclusive.iter().filter(|alike| alike.workload_index == place);
        let told = |alike: &Inconclusive, count: u64| {
            format!("{} of {} of {}: {}", grouped(count), shown(runs), alike.workload, alike.why)
        };
        // Only simulated runs always check recovery. A real node that never returns may have lost its data.
        let may_hide = |why: &str| why == UNDECIDED || is_real && why.starts_with(NO_RESPONSE);
        if let Some(undecided) = of_it().find(|alike| may_hide(&alike.why)) {
            return Some(told(undecided, undecided.count));
        }
        let untested: u64 = of_it().map(|alike| alike.count).sum();
        let most = of_it().max_by_key(|alike| alike.count)?;
        (2 * untested > runs).then(|| told(most, most.count))
    }
}

fn as_expected(runs: u64) -> Headline {
    Headline::holds(format!("As expected in {}", shown(runs)))
}

fn violated(failures: &[&Group], runs: u64) -> Headline {
    let mut names: Vec<&str> = Vec::new();
    for group in failures {
        if !names.contains(&group.finding.as_str()) {
            names.push(&group.finding);
        }
    }
    let is_bug = failures.iter().any(|group| group.is_broken_promise);
    let what = if is_bug { "BUG: a guarantee was violated" } else { "Not as expected" };
    let count = grouped(failures.iter().map(|group| group.count).sum());
    let text = format!("{what}: {} in {count} of {}", listed(&names), shown(runs));
    Headline::violated(text, false)
}

pub(super) fn shown(runs: u64) -> String {
    format!("{} run{}", grouped(runs), if runs == 1 { "" } else { "s" })
}

/// A number with thousands separators: 100,000.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::with_capacity(digits.len() + digits.len() / 3);
    for (place, digit) in digits.chars().enumerate() {
        if place > 0 && (digits.len() - place).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::grouped;

    #[test]
    fn thousands_are_apart() {
        let cases = [(0, "0"), (999, "999"), (1000, "1,000"), (100_000, "100,000")];
        for (number, text) in cases.into_iter().chain([(1_234_567, "1,234,567")]) {
            assert_eq!(grouped(number), text);
        }
    }
}
