//! The page of one run: its state, result and files.

use std::path::Path;

use maud::{Markup, html};
use quorate_harness::support::escape::shell_path;
use quorate_harness::world::WorldKind;

use super::index::{Entry, RunState};
use super::page::{Page, badge, headline, way_back};
use super::{address_of, compare, encoded};
use crate::report::{caveats_markup, fit};

const LIVE: &str = include_str!("live.js");

pub(super) fn page(entry: &Entry, files: &[(String, u64)]) -> Page {
    let address = address_of(&entry.name);
    let has = |name: &str| files.iter().any(|(path, _)| path == name);
    let body = html! {
        header {
            (way_back())
            h1 { (fit(&entry.title)) " " (badge(&entry.state)) }
            p { strong { (entry.nodes) } @if entry.configuration != entry.title { "\u{2003}" (fit(&entry.configuration)) } }
            p { (headline(entry)) }
            p.tools {
                @if has("report.html") { a.button href={ (address) "/files/report.html" } { "Open the report" } }
                a.button href={ (address) "/archive.zip" } { "Download as zip" }
            }
            (origin(entry))
        }
        @if entry.state.is_live() { (live(&address)) }
        @if let Some(result) = entry.result() {
            section { h2 { "Figures" } (compare::figures(&[result], None)) }
        }
        (plots(&address, files))
        section {
            h2 { "Files" }
            table { tbody {
                @for (path, size) in files {
                    tr { td { a href={ (address) "/files/" (encoded_path(path)) } download[path == "history.jsonl"] { (fit(path)) } }
                        td.number { (bytes(*size)) } }
                }
            } }
        }
    };
    let page = Page::new(&entry.title, body);
    if entry.state.is_live() { page.with_script(LIVE) } else { page }
}

fn origin(entry: &Entry) -> Markup {
    let directory = entry.dir.path().display().to_string();
    html! {
        @if let Some(result) = entry.result() { (caveats_markup(result)) }
        dl.facts {
            dt { "directory" } dd { code { (fit(&directory)) } }
            @if let Some(info) = &entry.info {
                dt { "started" } dd { (fit(&info.started)) }
                dt { "seed" } dd { (info.seed) }
                dt { "world" } dd { (info.world.name()) }
                @if info.world == WorldKind::Sim {
                    dt { "reproduce" } dd { code { "quorate replay " (shell_path(entry.dir.path())) } }
                }
            }
            @if matches!(entry.state, RunState::Aborted) {
                dt { "check" } dd { code { "quorate check " (shell_path(entry.dir.file("history.jsonl"))) } }
            }
        }
    }
}

/// The values that the script fills in.
fn live(address: &str) -> Markup {
    let rows = [
        ("state", "state"),
        ("progress", "done"),
        ("operations", "operations"),
        ("rate", "rate"),
        ("time", "time"),
        ("faults", "active faults"),
        ("verdict", "verdict so far"),
        ("problem", ""),
    ];
    html! {
        section #live data-address={ (address) "/live" } {
            h2 { "In progress" }
            progress max="1000" value="0" aria-label="Progress of the run" {}
            dl.facts aria-live="off" {
                @for (name, label) in rows { dt { (label) } dd data-live=(name) {} }
            }
        }
    }
}

fn plots(address: &str, files: &[(String, u64)]) -> Markup {
    let plots: Vec<&str> = (files.iter().map(|(path, _)| path.as_str()))
        .filter(|path| {
            path.starts_with("plots/") && Path::new(path).extension() == Some("svg".as_ref())
        })
        .collect();
    html! {
        @if !plots.is_empty() {
            section { h2 { "Over time" } div.plots {
                @for path in plots {
                    img src={ (address) "/files/" (encoded_path(path)) } alt=(fit(path)) loading="lazy";
                }
            } }
        }
    }
}

fn encoded_path(path: &str) -> String {
    path.split('/').map(encoded).collect::<Vec<_>>().join("/")
}

fn bytes(size: u64) -> String {
    match size {
        0..10_000 => format!("{size} B"),
        10_000..10_000_000 => format!("{} kB", size / 1000),
        _ => format!("{} MB", size / 1_000_000),
    }
}
