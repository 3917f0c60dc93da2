//! A comparison with one line for each row of a table. The guarantees stand once, in a numbered list.

use quorate_engine::campaigns::compare::{Point, Scenario};

use super::choice::ChoiceReport;
use super::names::distortions;
use super::risks::{LOSS_COLUMNS, Losses};
use super::table::cells;
use super::{ComparisonReport, rate};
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
    pub fn brief(&self) -> String {
        let (mut out, choice) = (self.head() + "\n", ChoiceReport(self.choice()));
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
        out.extend(self.plan.scenarios.iter().map(|it| self.brief_section(*it)));
        if let Some(Losses { about, rows }) = self.losses() {
            out += &format!("\n{}", wrap(&format!("lost writes: {about}"), 0, 2));
            let [all, restarted, disk] = LOSS_COLUMNS;
            out += &format!("{all:>39}{restarted:>21}{disk:>20}\n");
            for (row, (_, [all, restarted, disk])) in rows.iter().enumerate() {
                out += &line(&self.numbered(row), &format!(" {all:>5}{restarted:>21}{disk:>20}"));
            }
        }
        out + &self.foot()
            + "\n--details adds confidence intervals, throughput and the age of stale reads.\n"
    }

    fn numbered(&self, row: usize) -> String {
        format!("{:<2} {}", row + 1, self.name(row))
    }

    fn brief_section(&self, scenario: Scenario) -> String {
        let mut out = format!(
            "\n{}",
            wrap(&format!("{}: {}", scenario.name(), self.condition(scenario)), 0, 2)
        );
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
                    distortions(point)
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
        let figures = |seen| columns(&cells(point, seen, None));
        if has_rates || zones.is_empty() {
            let name = if has_rates { format!("{name}, {}/s", rate(point.rate)) } else { name };
            return line(&name, &figures(&point.measured.all));
        }
        let served = zones
            .iter()
            .zip(&point.measured.zones)
            .filter(|(_, seen)| seen.availability().is_some());
        served.map(|(zone, seen)| line(&format!("{name}, {}", zone.name), &figures(seen))).collect()
    }
}
