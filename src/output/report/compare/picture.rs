//! A comparison as one SVG file.

use super::Compared;
use super::chart::{LETTER, text};
use super::heat::METRICS;

const STYLE: &str = concat!(
    include_str!("../style/theme.css"),
    "svg { font-family: system-ui, \"DejaVu Sans\", sans-serif; }\n.paper { fill: var(--surface); }\n",
    include_str!("heat.css"),
);
/// Space around the picture and between its parts.
const MARGIN: f64 = 12.0;
const HEADING: f64 = 30.0;

impl Compared<'_> {
    /// For each condition, a row of heat maps for each protocol and N. Other configurations have their overview.
    pub(crate) fn picture(&self) -> String {
        let (groups, chosen) = (self.groups(), self.advice().and_then(|(chosen, ..)| chosen));
        // Each row has a heading, and parts of one size.
        let mut rows: Vec<(String, Vec<String>, (f64, f64))> = Vec::new();
        for scenario in &self.plan.scenarios {
            for group in groups.iter().filter(|group| group.is_counted) {
                let maps = METRICS.iter().map(|metric| self.heat_map(metric, group, *scenario));
                let (across, down) = self.heat_size(group);
                rows.push((
                    format!("{}: {}", scenario.name(), group.name),
                    maps.collect(),
                    (across as f64, down as f64),
                ));
            }
            if let Some(group) = groups.iter().find(|group| !group.is_counted) {
                let (overview, size) = self.overview(*scenario, chosen);
                let name =
                    if groups.len() == 1 { format!("{}; ", group.name) } else { String::new() };
                rows.push((
                    format!("{name}{}: {}", scenario.name(), self.condition(*scenario)),
                    vec![overview],
                    size,
                ));
            }
        }
        let (mut out, mut y, mut width) = (String::new(), MARGIN, 0.0_f64);
        for (heading, parts, (across, down)) in rows {
            out += &text((MARGIN, y + 16.0), "title", &heading);
            width =
                width.max((2.0 * MARGIN + 1.1 * LETTER * heading.chars().count() as f64).round());
            for (place, part) in parts.iter().enumerate() {
                let x = MARGIN + place as f64 * (across + MARGIN);
                out += &format!("\n<g transform=\"translate({x} {})\">{part}</g>\n", y + HEADING);
                width = width.max(x + across + MARGIN);
            }
            y += HEADING + down + MARGIN;
        }
        format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {y}\" width=\"{width}\" height=\"{y}\" \
             role=\"img\" aria-label=\"Latency and consistency by configuration\">\n<style>\n{STYLE}</style>\n\
             <rect class=\"paper\" width=\"{width}\" height=\"{y}\"/>\n{out}</svg>\n"
        )
    }
}
