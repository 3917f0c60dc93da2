//! The answer of a comparison.

use quorate_compare::{Capacity, Scenario, WriteBackCost};
use quorate_harness::support::wording::sentence;
use quorate_run::answer::{Answer, Facts, Rank};

use super::choice::ChoiceReport;
use super::{ComparisonReport, gate, millis_in_table, percent_in_table, percentile, rate};
use crate::report::deployment::assumptions;
use crate::report::text::guarantee;
use crate::report::{OutageTable, review};

/// The share of the cores from which other programs get a warning.
const BUSY: f64 = 0.4;

impl ComparisonReport<'_> {
    /// `shown` are the scenarios whose figures are more than background.
    pub fn answer(&self, shown: &[Scenario]) -> Answer {
        let (checked, headline, choice) =
            (self.checked(), self.headline(), ChoiceReport(self.choice()));
        let mut facts = Facts::default();
        facts.paragraph(Rank::Decides, &self.subject());
        // A gate answers with its own table.
        let (rank, outages) = (Rank::Decides.only_if(self.regressions.is_none()), self.outages());
        facts.append_at_most(
            rank,
            outages.as_ref().map_or_default(|table| table.facts(choice.row())),
        );
        facts.append(self.failovers(choice.row()));
        // Those tables have the healthy cluster at one rate, or else it was not asked for.
        let is_told = (outages.is_some() || !self.results.failovers.is_empty())
            && shown == [Scenario::Healthy]
            && !self.plan.rates.are_several();
        facts.append_at_most(rank.only_if(!is_told), self.figures(shown));
        facts.append(self.regressions.map_or_default(gate::facts));
        let is_in_headline = self.regressions.is_none() && headline.exit_code() == 0;
        if choice.row().is_some() && !is_in_headline {
            facts.entry(Rank::Decides, "best", &choice.name());
        }
        facts.append(choice.facts());
        if let Some(table) = &outages {
            facts.append(choice.row().map_or_default(|row| table.about_winner(row)));
        }
        facts.entry(
            Rank::Weakens,
            "inversions",
            &self.inversions(choice.row()).unwrap_or_default(),
        );
        if checked != headline {
            // Only the headline gives a verdict.
            facts.entry(
                Rank::Decides,
                "checked",
                &sentence(checked.reason().unwrap_or(&checked.text)),
            );
        }
        facts.entry(Rank::Decides, "write-back", &self.write_back().unwrap_or_default());
        for (label, text) in self.facts() {
            let rank = match label {
                "not tested" | "note" | "shards" => Rank::Weakens,
                "cluster" => Rank::Decides.only_if(!self.plan.is_simulated()),
                "clients" => Rank::Decides.only_if(outages.is_none()),
                "load" | "method" | "predicted" | "members" => Rank::Background,
                _ => Rank::Decides,
            };
            facts.entry(rank, label, &text);
        }
        facts.append(self.grounds());
        facts.append(outages.as_ref().map_or_default(OutageTable::assumptions));
        if let Some((site, provenance)) = outages.map(|table| table.site()).zip(self.provenance) {
            facts.add(
                Rank::Background,
                review(site.topology(), Some(&site.links), &provenance.command),
            );
        }
        facts.listing(Rank::Background, &self.in_full());
        facts.warn(&self.warnings());
        Answer::new(headline, facts)
    }

    /// The cluster and its load.
    fn subject(&self) -> String {
        let place = if self.plan.is_simulated() { "simulated" } else { "measured on" };
        let cluster = self.shared_cluster().unwrap_or_else(|| "several clusters".to_owned());
        match self.outages() {
            // The table counts the nodes.
            Some(table) => format!(
                "{place} {}; {}",
                cluster
                    .split_once(", ")
                    .filter(|_| cluster.ends_with(" nodes"))
                    .map_or(&*cluster, |(name, _)| name),
                table.subject()
            ),
            None => format!(
                "{place} {cluster}; {}",
                self.plan.rows.first().map_or_default(|row| self.load(row))
            ),
        }
    }

    fn write_back(&self) -> Option<String> {
        let WriteBackCost { row, with, without } = self.results.write_back?;
        let (config, [with, without]) = (
            &self.plan.rows[row].workload.config,
            [with, without].map(|time| millis_in_table(time as f64)),
        );
        Some(format!(
            "Reads also wait for W replicas: {with} ms instead of {without} ms at N = {}, R = {}, W = {}. To compare without that, add --style last-write-wins or --set write_back=false.",
            config.n, config.r, config.w
        ))
    }

    /// The new-old inversions of the recommended row, or else of the row with the most.
    fn inversions(&self, chosen: Option<usize>) -> Option<String> {
        let points = self.timed(self.results.first(*self.plan.scenarios.first()?)).into_iter();
        let points = points.filter(|point| chosen.is_none_or(|row| row == point.row));
        let shares = points.filter_map(|it| Some((it.row, it.measured.all.inversions()?.value)));
        let (row, share) = shares.max_by(|one, other| one.1.total_cmp(&other.1))?;
        (share > 0.0).then(|| {
            format!(
                "With {}, {} of reads returned an older value than an earlier read, while a write was under way. These new-old inversions do not count as stale.",
                self.name(row),
                percent_in_table(share)
            )
        })
    }

    /// What makes the figures less certain, as clauses.
    fn warnings(&self) -> Vec<String> {
        let is_single =
            !self.plan.is_simulated() && self.results.rounds == 1 && self.plan.rows.len() > 1;
        let single = is_single.then(|| {
            "one round cannot show how much the speed of this machine varies; more --rounds would".to_owned()
        });
        self.busy_machine().into_iter().chain(single).collect()
    }

    fn busy_machine(&self) -> Option<String> {
        let percent = self.results.other_load.filter(|load| *load > BUSY)? * 100.0;
        Some(format!(
            "this machine was busy: other programs used {percent:.0} % of its cores, so the latencies may be too high"
        ))
    }

    /// What the guarantee of the recommended row, or else of the first, rests on.
    fn grounds(&self) -> Facts {
        let mut facts = Facts::default();
        let place = self.results.advice(self.plan).map_or(0, |advice| advice.choice);
        let Some(row) = self.plan.rows.get(place) else { return facts };
        let promise = row.workload.promise();
        let text = format!("With {}: {}", self.name(place), guarantee(&promise));
        facts.entry(Rank::Decides.only_if(row.workload.target.is_database()), "guaranteed", &text);
        facts.entry(Rank::Background, "guaranteed", &promise.reason);
        assumptions(&mut facts, Rank::Weakens, &row.assumptions);
        facts
    }

    /// The groups of configurations whose latencies cannot be told apart under a condition, in words.
    pub(super) fn ties(&self, scenario: Scenario) -> Option<String> {
        let mut groups: Vec<Vec<usize>> = Vec::new();
        for point in self.results.first(scenario) {
            let is_timed = |row: &usize| {
                [*row, point.row].iter().all(|row| self.plan.rows[*row].untimed.is_none())
            };
            let alike: Vec<usize> = self
                .results
                .alike(point)
                .iter()
                .map(|other| other.row)
                .filter(is_timed)
                .filter(|row| self.plan.rows[*row].build == self.row(point).build)
                .collect();
            match groups.iter_mut().find(|group| group.iter().all(|row| alike.contains(row))) {
                Some(group) => group.push(point.row),
                None => groups.push(vec![point.row]),
            }
        }
        let is_noisy = |row: &usize| self.results.of(*row, scenario)[0].is_noisy();
        let sentence = |are_noisy: bool, start: &str, sign: &str| {
            let groups = groups
                .iter()
                .filter(|group| group.len() > 1 && group.iter().any(is_noisy) == are_noisy);
            let names = |group: &Vec<usize>| match group.len() {
                count @ 3.. if count == self.plan.rows.len() => {
                    format!("all {count} configurations")
                }
                _ => group.iter().map(|row| self.name(*row)).collect::<Vec<_>>().join(sign),
            };
            let ties: Vec<String> = groups.map(names).collect();
            (!ties.is_empty()).then(|| format!("{start}: {}.", ties.join("; ")))
        };
        let sentences = [
            sentence(false, "No measurable difference in the medians", " ≈ "),
            sentence(
                true,
                "Too noisy to tell apart (try more --rounds or a longer --duration)",
                " ≈ ",
            ),
        ];
        sentences.into_iter().flatten().reduce(|one, other| format!("{one} {other}"))
    }

    /// With several rates, a heading, and the highest rate of each configuration.
    pub(super) fn capacities(&self, scenario: Scenario) -> Option<(String, Vec<(usize, String)>)> {
        let objective = self.plan.objective;
        let limit = objective.map(|one| {
            format!(" with {} within {}", percentile(one.quantile), one.latency.in_words())
        });
        let of = |row: usize| {
            let text = match Capacity::of(&self.results.of(row, scenario), objective) {
                _ if self.plan.rows[row].untimed.is_some() => "not modelled".to_owned(),
                Capacity { rate: Some(most), failed_at: Some(next) } => {
                    format!("{}/s, but not {}/s", rate(most), rate(next))
                }
                Capacity { rate: Some(most), failed_at: None } => {
                    format!("at least {}/s", rate(most))
                }
                Capacity { rate: None, failed_at: Some(least) } => {
                    format!("not even {}/s", rate(least))
                }
                Capacity { rate: None, failed_at: None } => "not measured".to_owned(),
            };
            (row, text)
        };
        self.plan.rates.are_several().then(|| {
            (
                format!("Highest rate sustained{}", limit.unwrap_or_default()),
                (0..self.plan.rows.len()).map(of).collect(),
            )
        })
    }
}
