//! The headline of a campaign. A violation outranks everything else; an incomplete campaign, or one that tested
//! nothing, is inconclusive.

use std::cmp::Reverse;

use quorate_checker::{Anomaly, Assessment, Conclusion, Gap, Pass, Tolerance};
use quorate_harness::promise::{Condition, data_centre_guarantees};
use quorate_harness::support::wording::{capitalised, plural};
use quorate_run::judge::{Headline, Mark};
use quorate_workload::{Expectation, Workload};

use super::findings::Inconclusive;
use super::{Group, Reach, Tally};
use crate::listed;

impl Tally {
    /// The headline for the workload at index `place`.
    pub(crate) fn workload_headline(
        &self,
        workloads: &[Workload],
        place: usize,
        missing: Option<&str>,
    ) -> Headline {
        with_reservations(self.result_of(workloads, place, missing), &self.reach[place..=place])
    }

    /// The headline for all workloads, without [its reservations](with_reservations). `missing` says in a clause why the
    /// campaign is incomplete, if it is.
    pub(crate) fn result(&self, workloads: &[Workload], missing: Option<&str>) -> Headline {
        let of_each: Vec<Headline> =
            (0..workloads.len()).map(|place| self.result_of(workloads, place, missing)).collect();
        let failures: Vec<&Group> = self.groups.iter().filter(|group| group.is_failure).collect();
        if !failures.is_empty() {
            return violated(self, &failures, self.trials, workloads);
        }
        let worst = of_each.into_iter().filter(|one| one.exit_code() != 0);
        // An inconclusive workload may hide something worse than one that did not show its expected anomaly.
        worst.max_by_key(Headline::exit_code).unwrap_or_else(|| {
            let each: Vec<Assessment> =
                (0..workloads.len()).map(|index| self.assessment(index)).collect();
            let conclusions = each.iter().map(|workload| (workload.conclusion(), 1));
            match Assessment::of_tests(conclusions, Tolerance::None).conclusion() {
                Conclusion::Pass(pass) => as_expected(
                    pass,
                    workloads,
                    self.reach.iter().map(|runs| runs.conclusive).sum(),
                ),
                _ => Headline::inconclusive("there are no workloads"),
            }
        })
    }

    /// The same for one workload.
    pub(crate) fn result_of(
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
            return violated(self, &failures, runs, &workloads[place..=place]);
        }
        if let Some(missing) = missing {
            return Headline::inconclusive(missing);
        }
        if runs == 0 {
            return Headline::inconclusive(format!("no runs of {name}"));
        }
        let workload = &workloads[place];
        if workload.expect == Expectation::Promise
            && workload.varied.is_empty()
            && workload.promise().condition <= Condition::WrittenValues
            && data_centre_guarantees(&workload.config, workload.hazards())
                .iter()
                .all(|within| within.condition <= Condition::WrittenValues)
        {
            return Headline::inconclusive(format!(
                "nothing is guaranteed by {name}, so there is nothing to check; to count lost writes, add --expect durable"
            ));
        }
        let pass = match self.assessment(place).conclusion() {
            Conclusion::Pass(pass) => pass,
            Conclusion::Violation => {
                return violated(self, &failures, runs, &workloads[place..=place]);
            }
            Conclusion::Undecided(_) | Conclusion::Inconclusive(_) => {
                return self.why_inconclusive(place);
            }
        };
        if self.shown.get(name) == Some(&false) {
            let expected = workloads[place].expect;
            let text = format!("Not as expected: none of {} of {name} shows", shown(runs));
            return Headline::violated(format!("{text} the expected {expected}"), false);
        }
        let reach = &self.reach[place];
        // A workload that is to show an anomaly has done so by now, and claims nothing about other faults.
        match reach.untested_fault(name).or_else(|| reach.unreached(workload)) {
            Some(why) if !workload.expect.is_found() => Headline::inconclusive(why),
            _ => as_expected(pass, &workloads[place..=place], reach.conclusive),
        }
    }

    /// The assessment of the runs of a workload. It is only asked for if their failures, if any, are known findings.
    fn assessment(&self, index: usize) -> Assessment {
        let mut known = Assessment::default();
        known.add_keys(1, 0);
        let decided = self.decided[index].iter().map(|(assessment, count)| (assessment, *count));
        let inconclusive =
            self.inconclusive_of(index).map(|alike| (&alike.assessment, alike.count));
        let all = decided.chain(inconclusive).chain([(&known, self.failed[index])]);
        Assessment::of_tests(
            all.map(|(run, count)| (run.conclusion(), count as usize)),
            Tolerance::Half,
        )
    }

    fn inconclusive_of(&self, index: usize) -> impl Iterator<Item = &Inconclusive> {
        self.inconclusive.iter().filter(move |alike| alike.workload_index == index)
    }

    /// Why the runs of a workload do not pass together: some may hide a violation, or most tested nothing.
    fn why_inconclusive(&self, index: usize) -> Headline {
        let weight = |alike: &&Inconclusive| Reverse((alike.is_undecided(), alike.count));
        let Some(Inconclusive { count, workload, why, .. }) =
            self.inconclusive_of(index).min_by_key(weight)
        else {
            return Headline::inconclusive(Gap::NoOperations);
        };
        Headline::inconclusive(format!(
            "{} of {} of {workload}: {why}",
            grouped(*count),
            shown(self.runs[index])
        ))
    }
}

/// Adds the bad news of these runs to their headline, if that is a pass.
pub(crate) fn with_reservations(mut headline: Headline, reach: &[Reach]) -> Headline {
    if headline.mark == Mark::Holds {
        headline.text += &Reach::reservations(reach);
    }
    headline
}

/// A pass says what has held, if that is the same for all workloads.
fn as_expected(pass: Pass, workloads: &[Workload], runs: u64) -> Headline {
    let mut all: Vec<String> = workloads.iter().map(held).collect();
    all.dedup();
    let has_demonstration = workloads.iter().any(|workload| workload.expect.is_found());
    let what = match &all[..] {
        _ if has_demonstration => "As expected",
        [only] => only,
        _ => GUARANTEES_HELD,
    };
    let needs_clocks =
        all.len() == 1 && !has_demonstration && workloads.iter().any(Workload::needs_clocks);
    let clocks = if needs_clocks { ", if clocks agree" } else { "" };
    Headline::passed(pass, format!("{what} in {}{clocks}", shown(runs)))
}

const GUARANTEES_HELD: &str = "The guarantees held";

/// What has held if the runs of a workload pass.
fn held(workload: &Workload) -> String {
    let condition = workload.promise().condition;
    match workload.expect {
        Expectation::Linearizable => {
            capitalised(Condition::strongest(workload.clients.registers.object).adjective())
        }
        Expectation::Durable => "Durable".to_owned(),
        _ if workload.varied.is_empty() && condition > Condition::WrittenValues => {
            capitalised(condition.adjective())
        }
        _ => GUARANTEES_HELD.to_owned(),
    }
}

fn violated(tally: &Tally, failures: &[&Group], runs: u64, workloads: &[Workload]) -> Headline {
    let mut names: Vec<&str> = Vec::new();
    for name in failures.iter().flat_map(|group| tally.names_of(group)) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    let is_bug = failures.iter().any(|group| group.is_broken_promise);
    let what = if is_bug {
        format!("{}: a guarantee was violated", Headline::accusation(workloads))
    } else if workloads.iter().all(|workload| workload.expect == Expectation::Linearizable)
        && failures.iter().all(|group| Anomaly::from_name(&group.finding).is_some())
    {
        "Not linearizable".to_owned()
    } else {
        "Not as expected".to_owned()
    };
    let count = grouped(failures.iter().map(|group| group.count).sum());
    let text = format!("{what}: {} in {count} of {}", listed(&names), shown(runs));
    Headline::violated(text, false)
}

pub(super) fn shown(runs: u64) -> String {
    format!("{} {}", grouped(runs), plural(runs, "run", "runs"))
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
