//! A comparison as one SVG file.

use maud::html;

use super::ComparisonReport;
use super::heat::METRICS;
use crate::report::chart::svg::{Picture, moved, text};
use crate::report::chart::{LETTER, THEME};

/// Space around the picture and between its parts.
const MARGIN: f64 = 12.0;
const HEADING: f64 = 30.0;

impl ComparisonReport<'_> {
    /// For each condition, a row of heat maps for each protocol and N. Other configurations have their overview.
    pub fn picture(&self) -> String {
        let (groups, chosen) = (self.groups(), self.choice().row());
        let mut rows: Vec<(String, Vec<Picture>)> = Vec::new();
        for scenario in &self.plan.scenarios {
            for group in groups.iter().filter(|group| group.is_counted) {
                let maps = METRICS.iter().map(|metric| self.heat_map(metric, group, *scenario));
                rows.push((format!("{}: {}", scenario.name(), group.name), maps.collect()));
            }
            if let Some(group) = groups.iter().find(|group| !group.is_counted) {
                let name =
                    if groups.len() == 1 { format!("{}; ", group.name) } else { String::new() };
                rows.push((
                    format!("{name}{}: {}", scenario.name(), self.condition(*scenario)),
                    vec![self.overview(*scenario, chosen, &[])],
                ));
            }
        }
        let (mut parts, mut y, mut width) = (Vec::new(), MARGIN, 0.0_f64);
        for (heading, pictures) in rows {
            parts.push(text("title", (MARGIN, y + 16.0), &heading));
            let (mut x, mut height) = (MARGIN, 0.0_f64);
            for picture in pictures {
                parts.push(moved((x, y + HEADING), &picture.element()));
                x += picture.size.0 + MARGIN;
                height = height.max(picture.size.1);
            }
            width = width.max(x).max(2.0 * MARGIN + 1.1 * LETTER * heading.chars().count() as f64);
            y += HEADING + height + MARGIN;
        }
        let label = "Latency and consistency by configuration".to_owned();
        let content = html! { @for part in parts { (part) } };
        Picture { class: "comparison", label, size: (width, y), content }
            .file(&[THEME, include_str!("heat.css")].concat())
    }
}
