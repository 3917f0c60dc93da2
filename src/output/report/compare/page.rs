//! A comparison as a self-contained page without scripts: the recommendation, and then charts and all figures for each
//! condition.

use maud::{Markup, html};
use quorate_compare::recommend::{Candidate, Ranked};
use quorate_compare::verdict::{Provenance, row_name};
use quorate_compare::{ClientStats, Point, Scenario};
use quorate_harness::promise::Condition;
use quorate_harness::support::statistics::Estimate;
use quorate_run::answer::{Answer, Content};
use quorate_workload::guarantee::Missed;

use super::chart::inked;
use super::choice::ChoiceReport;
use super::heat::LEGEND;
use super::names::troubles;
use super::overview::Loss;
use super::risks::{LOSS_COLUMNS, Losses};
use super::{ComparisonReport, margin, millis_in_table, percent_in_table, rate, shown};
use crate::report::chart::dark_style;
use crate::report::chart::svg::{Picture, path};
use crate::report::{Head, STYLE, diagram};
use crate::view;

const OWN_STYLE: &str = concat!(include_str!("page.css"), include_str!("heat.css"));

/// The top of a page.
#[derive(Debug, Clone)]
pub struct PageHead {
    title: String,
    body: Markup,
    /// The row that is marked in the charts.
    chosen: Option<usize>,
    losses: Vec<Loss>,
}

impl PageHead {
    /// The head of a page is the answer. The page draws the grids over R and W by itself, and has a footer.
    pub fn of(answer: &Answer, chosen: Option<usize>) -> Self {
        let is_drawn = |content: &Content| match content {
            // A table of outages or failovers has a title in its corner.
            Content::Grid { rows, .. } => rows[0][0].is_empty(),
            Content::Review { .. } => true,
            Content::Paragraph { text } => text.contains('◀'),
            _ => false,
        };
        let body = view::markup(&answer.facts.such(&|fact| !is_drawn(&fact.content)));
        Self { title: answer.first_line(), body, chosen, losses: Vec::new() }
    }

    /// The same with the reason why each other candidate of a recommendation lost.
    #[must_use]
    pub fn with_losses(self, ranked: &[Ranked], candidates: &[Candidate]) -> Self {
        let best = ranked.iter().find(|one| Some(one.candidate) == self.chosen);
        let others = ranked.iter().filter(|one| Some(one.candidate) != self.chosen);
        let losses = others.map(|one| (one.candidate, loss(one, &candidates[one.candidate], best)));
        Self { losses: losses.collect(), ..self }
    }
}

/// Why a candidate is not the best one, as a clause.
fn loss(one: &Ranked, candidate: &Candidate, best: Option<&Ranked>) -> String {
    let condition = candidate.promise.condition;
    let clause = |missed: &Missed| match missed {
        Missed::Consistency if !candidate.missed.contains(missed) => {
            "it violated its guarantee in the simulation".to_owned()
        }
        Missed::Consistency if condition == Condition::Linearizable => {
            "it is only linearizable with perfect clocks".to_owned()
        }
        Missed::Consistency => format!("its guarantee is too weak ({})", condition.name()),
        Missed::Durability => "it can lose acknowledged writes".to_owned(),
        Missed::Failures => "it survives too few failures".to_owned(),
        Missed::DataCentre => "it stops if a data centre is lost".to_owned(),
        Missed::Latency => "its latency exceeds the limit".to_owned(),
        Missed::Staleness => "its stale reads may exceed the limit".to_owned(),
        Missed::Downtime => "its failovers take too long".to_owned(),
    };
    if !one.missed.is_empty() {
        return one.missed.iter().map(clause).collect::<Vec<_>>().join(", and ");
    }
    match one.mean.zip(best.and_then(|best| best.mean)).filter(|_| candidate.untimed().is_none()) {
        None => "its speed is unknown".to_owned(),
        Some((own, best)) => format!(
            "it meets the requirements, but is not measurably faster (a mean of {} ms, against {} ms)",
            millis_in_table(own),
            millis_in_table(best)
        ),
    }
}

fn definitions(entries: &[(&str, String)]) -> Markup {
    html! { dl { @for (label, text) in entries { dt { (label) } dd { (text) } } } }
}

fn lost_writes(Losses { about, rows }: &Losses) -> Markup {
    html! {
        section {
            h2 { "lost writes" }
            p.note { (about) }
            div.wide { table.counts {
                thead { tr { th { "configuration" } @for column in LOSS_COLUMNS { th { (column) } } } }
                @for (name, counts) in rows { tr { td { (name) } @for count in counts { td { (count) } } } }
            } }
        }
    }
}

impl ComparisonReport<'_> {
    /// `answer` replaces the headline and the recommendation.
    pub fn page(&self, answer: Option<PageHead>) -> String {
        let PageHead { title, body, chosen, losses } =
            answer.unwrap_or_else(|| self.head(&self.answer(&self.plan.scenarios[..1])));
        let (first, site) = (self.plan.scenarios[0], self.outages().map(|table| table.site()));
        let body = html! {
            main {
                header { h1 { (title) } p.source { (self.source()) } p.note { (first.name()) ": " (self.condition(first)) }
                    @let (grids, chart) = (self.grids_of_page(chosen), self.main_chart(first, chosen, &losses));
                    @if let Some(site) = site { (body) div.wide { (diagram::plain_picture(site.topology()).element()) } (grids) (chart) }
                    @else if grids.0.is_empty() { (chart) (body) } @else { (grids) (body) (chart) }
                }
                @for scenario in &self.plan.scenarios { "\n" (self.section_of_page(*scenario, chosen))
                }
                @if let Some(note) = self.visibility_note() { p.note { (note) } }
                @if let Some(losses) = self.losses() { (lost_writes(&losses)) }
                footer { (definitions(&self.facts_of_page())) }
            }
        };
        let style =
            [STYLE, OWN_STYLE, site.map_or("", |_| diagram::STYLE), &dark_style(&body.0)].concat();
        Head { title: "Quorate: comparison", style: &style, policy: None }.page(&body)
    }

    /// The head of the page for an answer of this comparison.
    pub fn head(&self, answer: &Answer) -> PageHead {
        let choice = ChoiceReport(self.choice());
        let losses = (0..self.plan.rows.len()).filter_map(|row| Some((row, choice.lost(row)?)));
        PageHead { losses: losses.collect(), ..PageHead::of(answer, choice.row()) }
    }

    fn source(&self) -> &'static str {
        if self.plan.is_simulated() {
            "All figures are simulated. No real database was measured."
        } else if self.is_predicted() {
            "The figures were measured on real nodes. The predictions are simulated."
        } else {
            "All figures were measured on real nodes."
        }
    }

    /// How it was measured, and when, with what and where.
    fn facts_of_page(&self) -> Vec<(&'static str, String)> {
        let mut facts = self.facts();
        if let Some(Provenance { date, command, machine }) = self.provenance.cloned() {
            let version = format!("quorate {}", env!("CARGO_PKG_VERSION"));
            facts.extend([
                ("date", date),
                ("version", version),
                ("command", command),
                ("machine", machine),
            ]);
        }
        facts
    }

    /// A narrow screen shows the cards instead of the overview.
    fn main_chart(&self, scenario: Scenario, chosen: Option<usize>, losses: &[Loss]) -> Markup {
        html! { div.wide { (self.overview(scenario, chosen, losses).element()) } (self.cards(scenario, chosen, losses)) }
    }

    fn section_of_page(&self, scenario: Scenario, chosen: Option<usize>) -> Markup {
        let mut groups = self.groups();
        groups.retain(|group| group.is_counted && group.rows.len() > 1);
        html! {
            section {
                h2 { (scenario.name()) }
                p.note { (self.condition(scenario)) }
                @if let Some((heading, capacities)) = self.capacities(scenario) {
                    h3 { (heading) }
                    ul { @for (row, rate) in capacities { li { (self.name(row)) ": " (rate) } } }
                    p.note { "Charts without an axis for throughput show the lowest rate." }
                }
                @if scenario != self.plan.scenarios[0] { (self.main_chart(scenario, chosen, &[])) }
                @if let Some(ties) = self.ties(scenario) { p.note { (ties) } }
                ul.keys { @for row in 0..self.plan.rows.len() { (self.key(row)) } }
                div.maps {
                    @for chart in self.load_curves(scenario) { (chart) }
                    @for chart in self.percentile_curves(scenario) { (chart) }
                    @if let Some(chart) = self.staleness_chart(scenario, chosen) { (chart) }
                }
                @for (heading, maps) in groups.iter().flat_map(|group| self.heat_maps(group, scenario)) {
                    h3 { (heading) }
                    div.maps { @for map in maps { (map.element()) } }
                }
                @if !groups.is_empty() { p.note { (LEGEND) } }
                h3 { "All figures" }
                div.wide { (self.figures_of_page(scenario, chosen)) }
            }
        }
    }

    /// The entry of a configuration in the legend of the charts.
    fn key(&self, row: usize) -> Markup {
        let content = inked(row, &self.name(row), &path("curve", "M0 5 H26"));
        let sample = Picture { class: "key", label: String::new(), size: (26.0, 10.0), content };
        html! { li { (sample.element()) " " (row + 1) "\u{2002}" (self.name(row)) } }
    }

    fn figures_of_page(&self, scenario: Scenario, chosen: Option<usize>) -> Markup {
        html! {
            table.figures {
                thead {
                    tr {
                        th rowspan="2" { "configuration" }
                        th.remark rowspan="2" { "guarantee and verdict" }
                        th colspan="2" { "per second" }
                        th colspan="3" { "reads, ms" }
                        th colspan="3" { "writes, ms" }
                        th rowspan="2" { "errors" }
                        th colspan="2" { "stale reads" }
                    }
                    tr {
                        th { "offered" } th { "achieved" }
                        @for _ in ["reads", "writes"] { th { "p50" } th { "p99" } th { "p99.9" } }
                        th { "share" } th { "age, ms" }
                    }
                }
                @for group in self.groups() {
                    tr { th colspan="13" { (group.name) } }
                    @for point in group.rows.iter().flat_map(|row| self.results.of(*row, scenario)) {
                        (self.lines(point, chosen == Some(point.row)))
                    }
                }
            }
        }
    }

    /// A line for a point, followed by one for each zone and each prediction.
    fn lines(&self, point: &Point, is_chosen: bool) -> Markup {
        let row = self.row(point);
        let rates = [
            rate(point.rate),
            shown(point.measured.throughput().map(|achieved| achieved.value), rate),
        ];
        let messages = point
            .measured
            .messages()
            .map(|count| format!("{:.1} messages per operation", count.value));
        let remarks: Vec<String> = [self.verdict(&[point])]
            .into_iter()
            .chain(troubles(self.row(point), point))
            .chain(messages)
            .collect();
        let class = if is_chosen { "chosen" } else { "" };
        if let Some(why) = row.untimed {
            return html! { tr class=(class) { td { (row_name(row)) } td.remark { (self.verdict(&[point])) } td colspan="11" { "not modelled: " (why) } } };
        }
        let line = |class, name: &str, rates, seen, remark: &str| {
            line([class, name], rates, seen, [&self.stale_share(point, seen), remark])
        };
        let predicted =
            |seen| line("predicted", "predicted", Default::default(), seen, "simulated");
        let zones = row.zones.iter().zip(&point.measured.zones);
        html! {
            (line(class, &row_name(row), rates, &point.measured.all, &remarks.join("; ")))
            @if let Some(model) = &point.predicted { (predicted(&model.all)) }
            @for (zone, seen) in zones.filter(|(_, seen)| seen.availability().is_some()) {
                (line("zone", &format!("in {}", zone.name), Default::default(), seen, ""))
                @if let Some(seen) = point.predicted_in(row, &zone.name) { (predicted(seen)) }
            }
        }
    }
}

fn line(
    [class, name]: [&str; 2],
    rates: [String; 2],
    seen: &ClientStats,
    [stale, remark]: [&str; 2],
) -> Markup {
    let value = |estimate: Option<Estimate>| estimate.map(|estimate| estimate.value);
    html! {
        tr class=(class) {
            td { (name) }
            td.remark { (remark) }
            @for rate in rates { td { (rate) } }
            @for times in [&seen.reads, &seen.writes] {
                @for time in times.percentiles() {
                    td { (shown(value(time), millis_in_table)) " " small { (margin(time)) } }
                }
                td { (shown(times.quantile(0.999).map(|time| time as f64), millis_in_table)) }
            }
            td { (shown(value(seen.availability()).map(|ok| 1.0 - ok), percent_in_table)) }
            td { (stale) }
            td { (shown(seen.ages.quantile(0.99).map(|age| age as f64), millis_in_table)) }
        }
        "\n"
    }
}

#[cfg(test)]
mod tests {
    use quorate_compare::recommend::candidates_of;
    use quorate_databases::settings::DatabaseConfig;
    use quorate_explain::{Options, only_dataset};
    use quorate_workload::guarantee::{Question, Requirements};

    use super::*;

    #[test]
    fn each_other_candidate_has_a_reason() {
        let config = DatabaseConfig {
            system: "cassandra".to_owned(),
            replicas: "3".parse().unwrap(),
            settings: Vec::new(),
        };
        let required = Requirements::of_quorums(Condition::Linearizable, 3);
        let deployment = Options::from(&config).deployment().unwrap();
        let all = candidates_of(
            &deployment,
            &only_dataset(&deployment).unwrap(),
            &required,
            &Question::default(),
        )
        .unwrap();
        let place = |name: &str| all.iter().position(|it| it.settings == name).expect(name);
        let ranked = ["SERIAL/SERIAL", "QUORUM/QUORUM", "ONE/QUORUM"].map(place).map(|candidate| {
            let missed = all[candidate].missed.clone();
            Ranked {
                candidate,
                reads: None,
                writes: None,
                mean: Some(1e6),
                staleness: None,
                missed,
                judged: Vec::new(),
            }
        });
        let answer = PageHead {
            title: String::new(),
            body: html! {},
            chosen: Some(ranked[0].candidate),
            losses: Vec::new(),
        }
        .with_losses(&ranked, &all);
        let reasons: Vec<&str> = answer.losses.iter().map(|(_, why)| why.as_str()).collect();
        let expected = [
            "it is only linearizable with perfect clocks",
            "its guarantee is too weak (eventual consistency)",
        ];
        assert_eq!(reasons, expected);
    }
}
