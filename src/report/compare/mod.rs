//! A comparison of configurations as a table, CSV, JSON, SVG and HTML.

mod answer;
mod csv;
mod heat;
mod page;
mod picture;
mod table;

use serde_json::{Value as Json, json};

pub use answer::comparison_headline;
pub use csv::comparison_csv;
pub use page::comparison_page;
pub use picture::comparison_picture;
pub use table::comparison_table;

use crate::campaign::compare::{
    Cell, ClientStats, Comparison, ComparisonPlan, Times, promised, stale_at_most,
};
use crate::campaign::statistics::Estimate;
use crate::compat;
use crate::protocol::{Configuration, Setting};
use crate::time::{MILLISECOND, Nanos};
use crate::workload::Workload;

/// Configurations that differ only in their quorums or read mode.
struct Group {
    /// The protocol and N, preceded by the workload's name if workloads differ.
    name: String,
    n: u16,
    /// Whether its quorums are given by R and W.
    is_counted: bool,
    /// Indices into [`ComparisonPlan::candidates`].
    candidates: Vec<usize>,
}

fn groups(question: &ComparisonPlan) -> Vec<Group> {
    let mut groups: Vec<Group> = Vec::new();
    for (place, workload) in question.candidates.iter().enumerate() {
        let config = &workload.config;
        let system = Some(&workload.name).filter(|name| **name != question.candidates[0].name);
        let system = system.map(|name| format!("{name}: ")).unwrap_or_default();
        let name = format!("{system}{}, N = {}", config.protocol.name(), config.n);
        match groups.iter_mut().find(|group| group.name == name) {
            Some(group) => group.candidates.push(place),
            None => groups.push(Group {
                name,
                n: config.n,
                is_counted: is_counted(config) && workload.like.is_none(),
                candidates: vec![place],
            }),
        }
    }
    groups
}

/// The cells of a group.
fn of_group<'a>(group: &Group, cells: impl IntoIterator<Item = &'a Cell>) -> Vec<&'a Cell> {
    cells.into_iter().filter(|cell| group.candidates.contains(&cell.candidate)).collect()
}

/// Whether quorums are any R and any W nodes.
fn is_counted(config: &Configuration) -> bool {
    config.system.is_none() && config.protocol.has(Setting::R)
}

/// The name of a configuration within its group, such as `R = 1, W = 2`, `reads = log` or `QUORUM/ONE`.
fn row_name(workload: &Workload) -> String {
    let config = &workload.config;
    match &config.system {
        _ if workload.like.as_ref().is_some_and(|like| !like.settings.is_empty()) => {
            workload.like.as_ref().map(|like| like.settings.clone()).unwrap_or_default()
        }
        Some(system) => system.to_string(),
        None if is_counted(config) => format!("R = {}, W = {}", config.r, config.w),
        None => format!("reads = {}", config.reads.name()),
    }
}

/// A comparison as JSON. Times are in nanoseconds; estimates have 95 % confidence intervals.
pub fn comparison_json(question: &ComparisonPlan, comparison: &Comparison) -> Json {
    let cell = |cell: &Cell| {
        let workload = &question.candidates[cell.candidate];
        let measured = &cell.measured;
        let zones = question.zones[cell.candidate].iter().zip(&measured.zones);
        let zones =
            zones.map(|(zone, zone_seen)| json!({ "zone": zone.name, "seen": seen(zone_seen) }));
        compat::output::cell(json!({
            "configuration": configuration(workload),
            "condition": cell.condition.name(),
            "rounds": measured.runs(),
            "client_interval_ns": cell.interval,
            "throughput": measured.throughput(),
            "all": seen(&measured.all),
            "zones": zones.collect::<Vec<_>>(),
            "stale_at_most": stale_at_most(workload, cell.condition),
            "versions_behind_at_most": measured.behind,
            "age_ns": times(&measured.ages),
            "messages_per_operation": measured.messages(),
            "bytes_per_operation": measured.bytes(),
            "promise": promised(workload, cell.condition).condition,
            "judgement": measured.judgement,
            "anomalies": measured.anomalies,
            "on_pareto_front": cell.is_best,
        }))
    };
    json!({
        "version": 2,
        "headline": comparison_headline(question, comparison),
        "recommendation": comparison.advice(question).map(|advice| json!({
            "configuration": configuration(&question.candidates[advice.choice]),
            "guaranteed": advice.guaranteed,
            "fastest": configuration(&question.candidates[advice.fastest]),
        })),
        "rounds": comparison.rounds,
        "tight": comparison.is_tight,
        "first_seed": question.seed,
        "cells": comparison.cells.iter().map(cell).collect::<Vec<_>>(),
    })
}

fn seen(seen: &ClientStats) -> Json {
    json!({
        "read_ns": times(&seen.reads),
        "write_ns": times(&seen.writes),
        "availability": seen.availability(),
        "stale": seen.stale(),
    })
}

fn configuration(workload: &Workload) -> Json {
    let config = &workload.config;
    let has = |setting| config.protocol.has(setting);
    json!({
        "name": workload.name,
        "protocol": config.protocol.name(),
        "n": config.n,
        "r": has(Setting::R).then_some(config.r),
        "w": has(Setting::W).then_some(config.w),
        "reads": has(Setting::READS).then(|| config.reads.name()),
        "write_back": has(Setting::WRITE_BACK).then_some(config.write_back),
    })
}

fn times(times: &Times) -> Json {
    json!({
        "p50": times.quantile(0.5),
        "p95": times.quantile(0.95),
        "p99": times.quantile(0.99),
        "p999": times.quantile(0.999),
        "p50_of_a_run": times.median(),
        "p99_of_a_run": times.p99(),
    })
}

/// A time in milliseconds, without the unit.
fn millis(time: Nanos) -> String {
    format!("{:.2}", time as f64 / MILLISECOND as f64)
}

/// A share in percent.
fn percent(share: f64) -> String {
    match share * 100.0 {
        0.0 => "0%".to_owned(),
        p if p < 9.995 => format!("{p:.2}%"),
        p if p < 99.95 => format!("{p:.1}%"),
        p if p < 100.0 => format!("{p:.2}%"),
        _ => "100%".to_owned(),
    }
}

fn shared(estimate: Option<Estimate>) -> String {
    estimate.map_or("-".to_owned(), |estimate| percent(estimate.value))
}
