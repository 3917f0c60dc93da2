//! A comparison in brief: as grids over R and W, or else with one line for each row of a table.

use quorate_runs::campaigns::compare::{ClientStats, Point, Scenario};

use super::choice::ChoiceReport;
use super::names::distortions;
use super::risks::{LOSS_COLUMNS, Losses};
use super::table::cells;
use super::{ComparisonReport, margin, rate};
use crate::report::{entry_at, wrap};

/// The width of the first column.
const NAME: usize = 33;

/// A name loses its middle if it is too long, since its number identifies it.
fn line(name: &str, figures: &str) -> String {
    let mut letters: Vec<char> = name.chars().collect();
    if letters.len() > NAME {
        letters.splice(NAME / 2..letters.len() - NAME / 2, ['…']);
    }
    format!("{:NAME$}{figures}", String::from_iter(letters)).trim_end().to_owned() + "\n"
}

fn columns([times, others]: &[[String; 4]; 2]) -> String {
    let times = times.iter().map(|it| format!(" {it:>7}"));
    times.chain(others[1..3].iter().map(|it| format!(" {it:>6}"))).collect()
}

impl ComparisonReport<'_> {
    /// `shown` are the scenarios that get grids.
    pub fn brief(&self, shown: &[Scenario]) -> String {
        let (mut out, grids, chosen) = (self.head(), self.grids(), self.choice().row());
        let mut details = "confidence intervals, throughput and the age of stale reads";
        if grids.is_empty() {
            out += &self.guarantees();
            out.extend(self.plan.scenarios.iter().map(|it| self.brief_section(*it)));
            out += &self.table_of_losses();
        } else {
            for scenario in shown {
                out += &self.heading(*scenario);
                out += &grids
                    .iter()
                    .map(|grid| self.grid_as_text(grid, *scenario, chosen))
                    .collect::<Vec<_>>()
                    .join("\n");
            }
            out += &self.grid_legend();
            // A cell has no room for several rates or zones.
            if self.plan.rates.are_several()
                || self.plan.objective.is_some()
                || !self.plan.rows[0].zones.is_empty()
            {
                out.extend(shown.iter().map(|it| self.brief_section(*it)));
            }
            if shown == self.plan.scenarios {
                details = "p99, throughput and the guarantee of each cell";
                out += &self.table_of_losses();
            } else {
                details = "p99, the guarantee of each cell, and its figures under faults";
            }
        }
        format!("{out}{}\n--details adds {details}.\n", self.foot())
    }

    fn heading(&self, scenario: Scenario) -> String {
        format!("\n{}", wrap(&format!("{}: {}", scenario.name(), self.condition(scenario)), 0, 2))
    }

    /// The rows as a numbered list.
    fn guarantees(&self) -> String {
        let (mut out, choice) = ("\n".to_owned(), ChoiceReport(self.choice()));
        // If there are several groups, the name of each row includes its own.
        if let [only] = &self.groups()[..] {
            out += &wrap(&only.name, 0, 2);
        }
        for row in 0..self.plan.rows.len() {
            let verdict = |it: &Scenario| self.verdict(&self.results.of(row, *it));
            let first = verdict(&self.plan.scenarios[0]);
            // Other anomalies that the guarantee allows make no difference.
            let result = |scenario: Scenario| {
                (
                    self.standing(&self.results.of(row, scenario)),
                    self.plan.rows[row].guarantee(scenario),
                )
            };
            let differs =
                |scenario: &&Scenario| result(**scenario) != result(self.plan.scenarios[0]);
            let others = self
                .plan
                .scenarios
                .iter()
                .filter(differs)
                .map(|it| format!("{}: {}", it.name(), verdict(it)));
            let untimed = self.plan.rows[row]
                .untimed
                .map(|why| format!("not modelled, so without figures: {why}"));
            let rank = (choice.row() == Some(row))
                .then(|| "recommended".to_owned())
                .or(choice.lost(row).map(|why| format!("not recommended: {why}")));
            let all: Vec<String> =
                [first.clone()].into_iter().chain(others).chain(untimed).chain(rank).collect();
            entry_at(
                &mut out,
                3,
                &(row + 1).to_string(),
                &format!("{}: {}", self.name(row), all.join("; ")),
            );
        }
        out
    }

    fn table_of_losses(&self) -> String {
        let mut out = String::new();
        if let Some(Losses { about, rows }) = self.losses() {
            out += &format!("\n{}", wrap(&format!("lost writes: {about}"), 0, 2));
            let [all, restarted, disk] = LOSS_COLUMNS;
            out += &format!("{all:>39}{restarted:>21}{disk:>20}\n");
            for (row, (_, [all, restarted, disk])) in rows.iter().enumerate() {
                out += &line(&self.numbered(row), &format!(" {all:>5}{restarted:>21}{disk:>20}"));
            }
        }
        out
    }

    fn numbered(&self, row: usize) -> String {
        format!("{:<2} {}", row + 1, self.name(row))
    }

    fn brief_section(&self, scenario: Scenario) -> String {
        let mut out = self.heading(scenario);
        let measure = if self.plan.is_simulated() { "simulated" } else { "measured" };
        out += &line(measure, &format!("{:>16}{:>16}{:>14}", "reads, ms", "writes, ms", "stale"));
        out += &line(
            "",
            &columns(
                &[["p50", "p99", "p50", "p99"], ["", "errors", "reads", ""]]
                    .map(|it| it.map(str::to_owned)),
            ),
        );
        let mut notes = String::new();
        for row in (0..self.plan.rows.len()).filter(|row| self.plan.rows[*row].untimed.is_none()) {
            let points = self.results.of(row, scenario);
            for point in &points {
                out += &self.brief_lines(point, points.len() > 1);
                notes.extend(
                    distortions(self.row(point), point)
                        .iter()
                        .map(|it| wrap(&format!("Row {}: {it}", row + 1), 0, 2)),
                );
            }
        }
        out + &notes + &self.below(scenario)
    }

    /// Each rate of a configuration is a row, or else each zone with clients.
    fn brief_lines(&self, point: &Point, has_rates: bool) -> String {
        let (name, zones) = (self.numbered(point.row), &self.row(point).zones);
        let figures = |name: &str, seen: &ClientStats| {
            let spread = line("", &columns(&[seen.percentiles().map(margin), Default::default()]));
            let has_spread = !self.plan.is_simulated() && !spread.trim().is_empty();
            line(name, &columns(&cells(point, seen, None))) + if has_spread { &spread } else { "" }
        };
        if has_rates || zones.is_empty() {
            let name = if has_rates { format!("{name}, {}/s", rate(point.rate)) } else { name };
            return figures(&name, &point.measured.all);
        }
        let served = zones
            .iter()
            .zip(&point.measured.zones)
            .filter(|(_, seen)| seen.availability().is_some());
        served.map(|(zone, seen)| figures(&format!("{name}, {}", zone.name), seen)).collect()
    }
}
