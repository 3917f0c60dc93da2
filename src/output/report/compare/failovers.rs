//! The table of settings against failovers.

use quorate_compare::verdict::{full_name, rate};
use quorate_harness::protocol::election_timeouts;
use quorate_harness::support::time::{Nanos, show_duration};
use quorate_harness::support::wording::{counted, short_time};
use quorate_run::answer::{ASSUMES, Facts, Rank};
use quorate_run::runner::{Failover, Failovers};
use serde_json::{Value as Json, json};

use super::ComparisonReport;
use crate::report::outages::columns::by_setting;

fn median_and_longest(failovers: &Failovers) -> Option<[Nanos; 2]> {
    let mut times = failovers.downtimes.clone();
    times.sort_unstable();
    let last = times.len().checked_sub(1)?;
    Some([times[last / 2].midpoint(times[times.len() / 2]), times[last]])
}

impl ComparisonReport<'_> {
    fn downtime(&self, failovers: &Failovers) -> String {
        let limit = self.plan.demands.downtime;
        let sign = |is_missed: bool| match (is_missed, failovers.gap) {
            (true, _) => "✗ ",
            (false, Some(_)) => "? ",
            (false, None) => "",
        };
        match median_and_longest(failovers) {
            _ if !failovers.has_resumed => {
                format!("{}over {}", sign(limit.is_some()), short_time(failovers.waited))
            }
            Some([median, longest]) => {
                format!(
                    "{}{} ({})",
                    sign(limit.is_some_and(|limit| longest > limit)),
                    short_time(median),
                    short_time(longest)
                )
            }
            None => "? not timed".to_owned(),
        }
    }

    fn lost_in_failovers(&self, row: usize) -> String {
        let all = || {
            self.plan
                .failovers
                .iter()
                .filter_map(move |kind| self.results.failovers.get(&(row, *kind)))
        };
        let (lost, acknowledged): (u64, u64) =
            (all().filter_map(|it| it.lost).sum(), all().map(|it| it.acknowledged).sum());
        if lost == 0 && all().any(|it| it.lost.is_none() || it.downtimes.is_empty()) {
            return "unknown".to_owned();
        }
        let sign = if lost > 0 && self.plan.requirements().durability { "✗ " } else { "" };
        format!("{sign}{lost} of {acknowledged}")
    }

    /// Empty unless failovers were timed.
    pub(super) fn failovers(&self, chosen: Option<usize>) -> Facts {
        let (mut facts, plan, all) = (Facts::default(), self.plan, &self.results.failovers);
        if all.is_empty() {
            return facts;
        }
        let line = |label: String, cell: &dyn Fn(usize) -> String| {
            [label].into_iter().chain((0..plan.rows.len()).map(cell)).collect()
        };
        let title = |row| self.name(row) + if Some(row) == chosen { " ◀" } else { "" };
        let has_leader = all.values().all(|it| it.has_leader);
        let mut rows: Vec<Vec<String>> =
            vec![line("writes stop: median (longest)".to_owned(), &title)];
        for kind in &plan.failovers {
            let cell = |row| all.get(&(row, *kind)).map_or("-".to_owned(), |it| self.downtime(it));
            rows.push(line(kind.in_words(has_leader), &cell));
        }
        rows.push(line("acknowledged writes lost".to_owned(), &|row| self.lost_in_failovers(row)));
        let (timeout, per_second) = plan.load_of_failovers(&plan.rows[0]);
        facts.paragraph(
            Rank::Decides,
            &format!(
                "{} for each cell; {} writes per second to all nodes in turn, with a timeout of {}",
                counted(plan.failover_count.into(), "failover"),
                rate(per_second),
                show_duration(timeout)
            ),
        );
        facts.add(Rank::Decides, by_setting(rows));
        for ((row, kind), failovers) in all {
            let gap = failovers.gap.map(|gap| {
                format!(
                    "with {}, {gap} when {}",
                    self.name(*row),
                    kind.in_words(failovers.has_leader)
                )
            });
            facts.sentences(Rank::Weakens, "not tested", &Vec::from_iter(gap));
        }
        if !has_leader {
            facts.entry(
                Rank::Weakens,
                "note",
                "Where no leader is known, the nodes failed in turn.",
            );
        }
        if !plan.is_real() && plan.rows.iter().any(|row| row.workload.config.has_leader()) {
            facts.sentences(Rank::Weakens, ASSUMES, &[election_timeouts(timeout)]);
        }
        facts
    }

    /// Times are in nanoseconds.
    pub(super) fn failovers_json(&self) -> Vec<Json> {
        let one = |((row, kind), it): (&(usize, Failover), &Failovers)| {
            let [median, longest] = median_and_longest(it)
                .filter(|_| it.has_resumed)
                .map_or([None; 2], |times| times.map(Some));
            json!({
                "name": full_name(&self.plan.rows[*row]), "condition": kind.name(), "downtimes_ns": it.downtimes,
                "median_ns": median, "longest_ns": longest, "resumed": it.has_resumed, "has_leader": it.has_leader,
                "acknowledged": it.acknowledged, "lost": it.lost, "incomplete": it.gap,
            })
        };
        self.results.failovers.iter().map(one).collect()
    }
}
