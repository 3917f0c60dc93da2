//! A comparison as a self-contained page without scripts: the recommendation, and then charts and all figures for each
//! condition.

use std::fmt::Write;

use super::chart::{inked, path, svg};
use super::heat::{LEGEND, METRICS};
use super::names::{row_name, troubles};
use super::{Compared, margin, millis, percent, rate, shown};
use crate::campaigns::compare::{ClientStats, Point, Scenario};
use crate::campaigns::statistics::Estimate;
use crate::runs::judge::Mark;
use crate::support::escape::xml;

const STYLE: &str = concat!(
    include_str!("../style/theme.css"),
    include_str!("../style/base.css"),
    include_str!("page.css"),
    include_str!("heat.css"),
);

/// The top of a page.
#[derive(Debug, Clone)]
pub(crate) struct Answer {
    title: String,
    /// As HTML.
    body: String,
    /// The row that is marked in the charts.
    chosen: Option<usize>,
}

impl Answer {
    /// From a text for the terminal: a headline, an empty line, and entries whose labels stand in a margin.
    pub(crate) fn of_text(text: &str, chosen: Option<usize>) -> Self {
        let (title, rest) = text.split_once("\n\n").unwrap_or((text, ""));
        let mut entries: Vec<(&str, String)> = Vec::new();
        for line in rest.lines().filter(|line| !line.trim().is_empty()) {
            match (entries.last_mut(), line.split_once("  ").unwrap_or(("", line))) {
                (Some((_, text)), ("", more)) => *text += &format!(" {}", more.trim()),
                (_, (label, text)) => entries.push((label, text.trim().to_owned())),
            }
        }
        let title = title.split_whitespace().collect::<Vec<_>>().join(" ");
        Self { title, body: definitions(&entries), chosen }
    }
}

fn definitions(entries: &[(&str, String)]) -> String {
    let entries = entries
        .iter()
        .map(|(label, text)| format!("<dt>{}</dt><dd>{}</dd>\n", xml(label), xml(text)));
    format!("<dl>\n{}</dl>\n", entries.collect::<String>())
}

fn paragraph(class: &str, text: &str) -> String {
    format!("<p class=\"{class}\">{}</p>\n", xml(text))
}

impl Compared<'_> {
    /// `answer` replaces the headline and the recommendation.
    pub(crate) fn page(&self, answer: Option<Answer>) -> String {
        let Answer { title, body, chosen } = answer.unwrap_or_else(|| self.answer());
        let sections: String = self
            .plan
            .scenarios
            .iter()
            .map(|scenario| self.section_of_page(*scenario, chosen))
            .collect();
        format!(
            "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
             <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
             <meta name=\"color-scheme\" content=\"light dark\">\n\
             <title>Quorate: comparison</title>\n<style>{STYLE}</style>\n</head>\n<body>\n<main>\n\
             <header>\n<h1>{}</h1>\n{body}{}</header>\n{sections}</main>\n</body>\n</html>\n",
            xml(&title),
            definitions(&self.facts()),
        )
    }

    fn answer(&self) -> Answer {
        let (headline, advice) = (self.headline(), self.advice());
        let chosen = advice.as_ref().and_then(|(chosen, ..)| *chosen);
        let tone = match headline.mark {
            Mark::Holds => "verdict good",
            Mark::Violated => "verdict bad",
            Mark::Inconclusive => "verdict open",
        };
        let title = match chosen {
            Some(row) => format!("Recommended: {}", self.title(row)),
            None => "Latency and consistency by configuration".to_owned(),
        };
        let mut body = String::new();
        if let Some((_, choice, more)) = advice {
            let own = chosen.and_then(|row| choice.strip_prefix(&format!("{}: ", self.title(row))));
            let why =
                own.map_or_else(|| format!("Recommended: {choice}"), |why| format!("It is {why}"));
            body += &paragraph("answer", &format!("{why} {}", more.join(" ")));
        }
        if let Some((name, (label, text))) = self.grounds() {
            body += &paragraph("note", &format!("{name}, {label}: {text}"));
        }
        body += &paragraph(tone, &headline.to_string());
        body.extend(
            self.regressions
                .iter()
                .flat_map(|all| all.lines())
                .map(|line| paragraph("answer", &line)),
        );
        Answer { title, body, chosen }
    }

    fn section_of_page(&self, scenario: Scenario, chosen: Option<usize>) -> String {
        let mut out = format!(
            "<section>\n<h2>{}</h2>\n{}",
            scenario.name(),
            paragraph("note", &self.condition(scenario))
        );
        if let Some((heading, capacities)) = self.capacities(scenario) {
            let lines = capacities
                .iter()
                .map(|(row, rate)| format!("<li>{}: {rate}</li>", xml(&self.name(*row))));
            let _ = writeln!(out, "<h3>{heading}</h3>\n<ul>{}</ul>", lines.collect::<String>());
            out +=
                &paragraph("note", "Charts without an axis for throughput show the lowest rate.");
        }
        let _ = writeln!(out, "<div class=\"wide\">{}</div>", self.overview(scenario, chosen).0);
        out.extend(self.ties(scenario).map(|ties| paragraph("note", &ties)));
        let key = (0..self.plan.rows.len()).map(|row| {
            let line = svg(
                "key",
                "",
                (26.0, 10.0),
                &inked(row, &self.name(row), &path("curve", "M0 5 H26")),
            );
            format!("<li>{line} {}&ensp;{}</li>", row + 1, xml(&self.name(row)))
        });
        let charts = [self.load_curves(scenario), self.percentile_curves(scenario)].concat();
        let charts: String =
            charts.into_iter().chain(self.staleness_chart(scenario, chosen)).collect();
        let _ = writeln!(
            out,
            "<ul class=\"keys\">{}</ul>\n<div class=\"maps\">{charts}</div>",
            key.collect::<String>()
        );
        let mut groups = self.groups();
        groups.retain(|group| group.is_counted && group.rows.len() > 1);
        for group in &groups {
            let maps: Vec<String> =
                METRICS.iter().map(|metric| self.heat_map(metric, group, scenario)).collect();
            let _ = writeln!(
                out,
                "<h3>{}</h3>\n<div class=\"maps\">{}</div>",
                xml(&group.name),
                maps.join("\n")
            );
        }
        out.extend(groups.first().map(|_| paragraph("note", LEGEND)));
        out + &self.figures_of_page(scenario, chosen) + "</section>\n"
    }

    fn figures_of_page(&self, scenario: Scenario, chosen: Option<usize>) -> String {
        let mut out = "<h3>All figures</h3>\n<div class=\"wide\"><table>\n<thead>\n\
                       <tr><th rowspan=\"2\">configuration</th><th colspan=\"2\">per second</th>\
                       <th colspan=\"3\">reads, ms</th><th colspan=\"3\">writes, ms</th><th rowspan=\"2\">errors</th>\
                       <th colspan=\"2\">stale reads</th><th rowspan=\"2\">guarantee and verdict</th></tr>\n\
                       <tr><th>offered</th><th>achieved</th><th>p50</th><th>p99</th><th>p99.9</th>\
                       <th>p50</th><th>p99</th><th>p99.9</th><th>share</th><th>by, ms</th></tr>\n</thead>\n"
            .to_owned();
        for group in self.groups() {
            let _ = writeln!(out, "<tr><th colspan=\"13\">{}</th></tr>", xml(&group.name));
            for point in group.rows.iter().flat_map(|row| self.results.of(*row, scenario)) {
                out += &self.lines(point, chosen == Some(point.row));
            }
        }
        out + "</table></div>\n"
    }

    /// A line for a point, followed by one for each zone and each prediction.
    fn lines(&self, point: &Point, is_chosen: bool) -> String {
        let row = self.row(point);
        let rates = [
            rate(point.rate),
            shown(point.measured.throughput().map(|achieved| achieved.value), rate),
        ];
        let messages = point
            .measured
            .messages()
            .map(|count| format!("{:.1} messages per operation", count.value));
        let remarks: Vec<String> =
            [self.verdict(&[point])].into_iter().chain(troubles(point)).chain(messages).collect();
        let class = if is_chosen { "chosen" } else { "" };
        let mut out = line(class, &row_name(row), rates, &point.measured.all, &remarks.join("; "));
        let predicted = |seen: Option<&ClientStats>| {
            seen.map(|seen| line("predicted", "predicted", Default::default(), seen, "simulated"))
                .unwrap_or_default()
        };
        out += &predicted(point.predicted.as_ref().map(|model| &model.all));
        for (zone, seen) in row
            .zones
            .iter()
            .zip(&point.measured.zones)
            .filter(|(_, seen)| seen.availability().is_some())
        {
            out += &line("zone", &format!("in {}", zone.name), Default::default(), seen, "");
            out += &predicted(point.predicted_in(row, &zone.name));
        }
        out
    }
}

fn line(class: &str, name: &str, rates: [String; 2], seen: &ClientStats, remark: &str) -> String {
    let value = |estimate: Option<Estimate>| estimate.map(|estimate| estimate.value);
    let mut cells: Vec<String> = [xml(name)].into_iter().chain(rates).collect();
    for times in [&seen.reads, &seen.writes] {
        cells.extend(
            times.percentiles().map(|time| {
                format!("{} <small>{}</small>", shown(value(time), millis), margin(time))
            }),
        );
        cells.push(shown(times.quantile(0.999).map(|time| time as f64), millis));
    }
    let shares = [value(seen.availability()).map(|ok| 1.0 - ok), value(seen.stale())];
    cells.extend(shares.map(|share| xml(&shown(share, percent))));
    cells.extend([shown(seen.ages.quantile(0.99).map(|age| age as f64), millis), xml(remark)]);
    format!("<tr class=\"{class}\"><td>{}</td></tr>\n", cells.join("</td><td>"))
}
