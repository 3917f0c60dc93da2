//! The rows of a comparison with R down and W across: as text, and as a heat map for the page.

use maud::{Markup, html};
use quorate_compare::verdict::{Grid, GridCell, Of, READS, WRITES};
use quorate_compare::{Point, Scenario, Standing};

use super::choice::ChoiceReport;
use super::{ComparisonReport, margin, millis_in_table, percent_in_table, shown};
use crate::report::ranking::spread_of_zones;

const WIDTH: usize = 80;
/// A cell with the full bar is at least so many times as slow as the fastest.
const HEAT_RANGE_LEAST: f64 = 2.0;

/// What a cell shows.
struct Figures {
    /// Of reads and of writes; `None` if the cost of the row is not modelled.
    medians: Option<[String; 2]>,
    /// Empty for simulated figures, which the same command repeats exactly.
    spread: [String; 2],
    stale: String,
    is_stale: bool,
    failures: u16,
    troubles: Vec<String>,
}

impl Figures {
    /// A cell says what matters on its side of the line: how often reads are stale, or else how much it survives.
    fn lines(self, cell: GridCell, is_chosen: bool, allows_stale_reads: bool) -> Vec<String> {
        let medians = self.medians.map_or("not modelled".to_owned(), |medians| medians.join("/"));
        let mut lines = vec![medians + if is_chosen { " ◀" } else { "" }];
        lines.extend(Some(self.spread.join("/")).filter(|spread| spread.len() > 1));
        if !cell.overlaps || self.is_stale {
            lines.push(format!("{} stale", self.stale));
        }
        if cell.overlaps || allows_stale_reads {
            lines.push(format!("survives {}", self.failures));
        }
        lines.extend(self.troubles);
        lines
    }
}

/// The sign where borders meet, given whether they lead up, down, left and right.
fn corner(arms: [bool; 4]) -> char {
    let place = arms.into_iter().fold(0, |place, arm| 2 * place + usize::from(arm));
    " ───│┌┐┬│└┘┴│├┤┼".chars().nth(place).unwrap_or(' ')
}

impl ComparisonReport<'_> {
    fn point_of(&self, cell: GridCell, scenario: Scenario) -> &Point {
        self.results.of(cell.row, scenario)[0]
    }

    fn figures_of(&self, point: &Point) -> Figures {
        let (row, seen) = (self.row(point), &point.measured.all);
        let (is_timed, medians) = (
            row.untimed.is_none(),
            [&seen.reads, &seen.writes].map(|times| times.percentiles()[0]),
        );
        let errors =
            seen.availability().map(|ok| 1.0 - ok.value).filter(|share| is_timed && *share > 0.0);
        let is_violated = |scenario: &Scenario| {
            self.standing(&self.results.of(point.row, *scenario)) == Standing::Violated
        };
        let troubles = [
            errors.map(|share| format!("{} errors", percent_in_table(share))),
            point.measured.bottleneck().filter(|_| is_timed).map(|_| "overloaded".to_owned()),
            self.plan.scenarios.iter().any(is_violated).then(|| "VIOLATED".to_owned()),
        ];
        let median = |of: Of| {
            let zones = point.measured.zones.iter().filter_map(|seen| of(seen).quantile(0.5));
            match spread_of_zones(zones) {
                Some(ends) => ends.map(millis_in_table).join("-"),
                None => shown(of(seen).quantile(0.5).map(|time| time as f64), millis_in_table),
            }
        };
        Figures {
            medians: is_timed.then(|| [READS, WRITES].map(median)),
            spread: medians.map(|median| margin(median.filter(|_| !self.plan.is_simulated()))),
            stale: if is_timed { self.stale_share(point, seen) } else { "-".to_owned() },
            is_stale: seen.stale_reads().is_some_and(|stale| stale.value > 0.0),
            failures: row.failures(),
            troubles: troubles.into_iter().flatten().collect(),
        }
    }

    fn range_of_zones(&self) -> &'static str {
        let has_range = |scenario: &Scenario| !self.zones_that_differ(*scenario).is_empty();
        if self.plan.scenarios.iter().any(has_range) {
            " A range goes from the fastest zone to the slowest."
        } else {
            ""
        }
    }

    pub(super) fn grid_legend(&self) -> String {
        let (how, spread) = if self.plan.is_simulated() {
            ("simulated", "")
        } else {
            ("measured", " with their 95 % intervals")
        };
        let rate =
            if self.plan.rates.are_several() { " These are for the lowest rate." } else { "" };
        let zones = self.range_of_zones();
        format!(
            "Cells show the {how} median read/write in ms{spread}.{zones}{rate} Where R + W > N, below the line, a cell says how many failed nodes it survives. ◀ is recommended."
        )
    }

    fn cell_lines(&self, cell: GridCell, scenario: Scenario, chosen: Option<usize>) -> Vec<String> {
        let demands = &self.plan.demands;
        let allows_stale_reads = demands.staleness.is_some() || chosen == Some(cell.row);
        self.figures_of(self.point_of(cell, scenario)).lines(
            cell,
            chosen == Some(cell.row),
            allows_stale_reads,
        )
    }

    /// A grid as a table, which has no line.
    pub(super) fn grid_as_rows(
        &self,
        grid: &Grid,
        scenario: Scenario,
        chosen: Option<usize>,
    ) -> Vec<Vec<String>> {
        let mut rows = vec![[&[String::new()], &grid.writes[..]].concat()];
        for (read, name) in grid.reads.iter().enumerate() {
            let text = |write| {
                grid.cell(read, write)
                    .map(|cell| self.cell_lines(cell, scenario, chosen).join(", "))
            };
            let cells = (0..grid.writes.len()).map(|write| text(write).unwrap_or_default());
            rows.push([name.clone()].into_iter().chain(cells).collect());
        }
        rows
    }

    /// A grid that is too wide goes on below.
    pub(super) fn grid_as_text(
        &self,
        grid: &Grid,
        scenario: Scenario,
        chosen: Option<usize>,
    ) -> String {
        let lines = |cell: GridCell| self.cell_lines(cell, scenario, chosen);
        let columns: Vec<usize> = (0..grid.writes.len()).collect();
        let cells: Vec<Vec<Vec<String>>> = (0..grid.reads.len())
            .map(|read| {
                columns.iter().map(|write| grid.cell(read, *write).map_or_default(lines)).collect()
            })
            .collect();
        let left = 1 + grid.reads.iter().map(String::len).max().unwrap_or(0);
        let width = 1 + cells
            .iter()
            .flatten()
            .flatten()
            .chain(&grid.writes)
            .map(|text| text.chars().count())
            .max()
            .unwrap_or(0);
        let mut out = String::new();
        for part in columns.chunks((WIDTH.saturating_sub(left) / (width + 2)).max(1)) {
            let mut add = |label: &str, cell: &dyn Fn(usize) -> String| {
                let line = format!(
                    "{label:left$}{}",
                    part.iter().map(|write| cell(*write)).collect::<String>()
                );
                if !line.trim().is_empty() {
                    out.extend([line.trim_end(), "\n"]);
                }
            };
            add("", &|write| format!("  {:width$}", grid.writes[write]));
            for (read, (name, cells)) in grid.reads.iter().zip(&cells).enumerate() {
                add("", &|write| {
                    let [right, down] = grid.borders(read, write);
                    let (up, left) = (
                        grid.borders(read.wrapping_sub(1), write)[1],
                        grid.borders(read, write.wrapping_sub(1))[0],
                    );
                    format!(
                        "{}{}",
                        corner([up, down, left, right]),
                        if right { "─" } else { " " }.repeat(width + 1)
                    )
                });
                for line in 0..cells.iter().map(Vec::len).max().unwrap_or(0) {
                    add(if line == 0 { name } else { "" }, &|write| {
                        let border = if grid.borders(read, write)[1] { '│' } else { ' ' };
                        format!(
                            "{border} {:width$}",
                            cells[write].get(line).map_or("", String::as_str)
                        )
                    });
                }
            }
        }
        out
    }

    /// The bars of all grids have one logarithmic scale.
    pub(super) fn grids_of_page(&self, chosen: Option<usize>) -> Markup {
        let (grids, scenario) = (self.grids(), self.plan.scenarios[0]);
        let waits: Vec<f64> =
            self.timed(self.results.first(scenario)).into_iter().filter_map(Point::wait).collect();
        let least = waits.iter().copied().fold(f64::MAX, f64::min).max(1.0);
        let range = waits.iter().map(|wait| wait / least).fold(HEAT_RANGE_LEAST, f64::max);
        let choice = ChoiceReport(self.choice());
        let cell = |grid: &Grid, read: usize, write: usize| {
            let Some(cell) = grid.cell(read, write) else { return html! { td {} } };
            let (point, [above, left], is_chosen) = (
                self.point_of(cell, scenario),
                grid.borders(read, write),
                chosen == Some(cell.row),
            );
            let Figures { medians, spread, stale, failures, troubles, .. } = self.figures_of(point);
            let row = self.row(point);
            let is_violated =
                self.standing(&self.results.of(cell.row, scenario)) == Standing::Violated;
            let is_durable = self.safety(point, &choice).is_some_and(|safety| safety.is_durable);
            let is_safe = row.is_strong(row.guarantee(scenario)) && is_durable && !is_violated;
            let tone = match (is_safe, failures) {
                (false, _) => "bad",
                (true, 0) => "open",
                (true, _) => "good",
            };
            let heat = point
                .wait()
                .filter(|_| medians.is_some())
                .map_or(0.0, |wait| libm::log(wait.max(least) / least) / libm::log(range));
            html! {
                td.(tone).above[above].left[left].best[is_chosen] style=(format!("--heat:{heat:.3}")) {
                    @if let Some(medians) = medians {
                        @for ((name, median), spread) in ["read", "write"].into_iter().zip(medians).zip(spread) {
                            div { (name) " " b { (median) } " " (spread) }
                        }
                        div { (stale) " stale" }
                    } @else { div { "not modelled" } }
                    div { "survives " (failures) }
                    @if !is_durable { div { "not durable" } }
                    @for trouble in troubles { div { b { (trouble) } } }
                    @if is_chosen { div { b { "recommended" } } }
                }
            }
        };
        html! {
            @if !grids.is_empty() {
                div.maps {
                    @for grid in &grids {
                        div.wide { table.quorums {
                            caption { (grid.name) }
                            tr { th {} @for name in &grid.writes { th scope="col" { (name) } } }
                            @for (read, name) in grid.reads.iter().enumerate() {
                                tr { th scope="row" { (name) } @for write in 0..grid.writes.len() { (cell(grid, read, write)) } }
                            }
                        } }
                    }
                }
                p.note { "Each cell has the median latencies in ms, the share of stale reads, and the number of failed nodes that it survives. In a red cell, acknowledged writes can be lost, or reads can miss them. A green cell is safe, and a yellow one is safe but stops at the first failure. A longer bar is slower. R + W > N below the blue line." (self.range_of_zones()) }
            }
        }
    }
}
