//! How a night differs from earlier nights, with which every view of it begins.

use maud::{Markup, html};
use quorate_harness::support::escape;
use quorate_harness::support::toml_text::TomlText as _;
use quorate_runs::campaigns::nightly::{Change, Direction, Night, Status};
use quorate_runs::support::fit::{fit, fit_line};

use super::day;
use crate::report::text::entry;

/// A line of a view.
pub(super) struct Line {
    label: &'static str,
    text: String,
    /// The class that colours it on a page.
    tone: &'static str,
}

fn line(change: &Change) -> Line {
    let (label, tone) = match change.direction {
        Direction::Worse if change.is_open() => ("worse", "bad"),
        Direction::Worse => ("accepted", "open"),
        Direction::Better => ("better", "good"),
        Direction::Neither if change.unneeded_entry.is_some() => ("undone", "good"),
        Direction::Neither => ("changed", "plain"),
    };
    let mut text = change.text.clone();
    match (change.status, &change.since) {
        (Some(Status::Expired), _) => text += "; its acceptance has expired",
        (Some(Status::StillOpen), Some(since)) => text += &format!("; since {}", day(since)),
        _ => {}
    }
    text.extend(change.reason.as_ref().map(|reason| format!("; reason: {}", fit(reason))));
    Line { label, text, tone }
}

/// The lines of one workload, or of all. There are none unless the night is in an archive or has a predecessor.
pub(super) fn lines(night: &Night, only: Option<&str>) -> Vec<Line> {
    let is_chosen = |name: &str| only.is_none_or(|only| only == name);
    let named = |name: &str, line: Line| match only {
        None if night.workloads.len() > 1 => {
            Line { text: format!("{name}: {}", line.text), ..line }
        }
        _ => line,
    };
    let changes = night.changes.iter().filter(|change| is_chosen(&change.workload));
    let mut lines: Vec<Line> =
        changes.map(|change| named(&change.workload, line(change))).collect();
    for workload in night.workloads.iter().filter(|one| one.runs > 0 && is_chosen(&one.name)) {
        let text = match &workload.previous_night {
            _ if night.changes.iter().any(|change| change.workload == workload.name) => continue,
            Some(previous) => format!("nothing since the night of {}", day(previous)),
            None if night.is_in_archive => "unknown, since this is its first night".to_owned(),
            None => continue,
        };
        lines.push(named(&workload.name, Line { label: "changed", text, tone: "plain" }));
    }
    lines
}

pub(super) fn text(lines: &[Line]) -> String {
    let mut out = String::new();
    for Line { label, text, .. } in lines {
        entry(&mut out, label, &fit_line(text));
    }
    out
}

pub(super) fn markdown(lines: &[Line]) -> String {
    let mut out = String::new();
    for Line { label, text, .. } in lines {
        out += &format!("- **{label}**: {}\n", escape::markdown(&fit_line(text)));
    }
    if out.is_empty() { out } else { out + "\n" }
}

pub(super) fn markup(lines: &[Line]) -> Markup {
    html! {
        @if !lines.is_empty() {
            dl.changes { @for Line { label, text, tone } in lines {
                dt { span class={ "badge " (tone) } { (label) } } dd { (fit_line(text)) }
            } }
        }
    }
}

/// The entries for the file of known findings that would accept the changes for the worse.
pub(super) fn known_entries(night: &Night) -> Vec<String> {
    let mut entries = Vec::new();
    for id in night
        .changes
        .iter()
        .filter(|change| change.reason.is_none())
        .filter_map(|change| change.id.as_deref())
    {
        let mut text = String::new();
        text.array_table(&["known"]);
        text.field("id", id);
        text.field("reason", "");
        entries.push(text.trim().to_owned());
    }
    entries
}
