//! A comparison as JSON.

use quorate_compare::ranking::ties;
use quorate_compare::verdict::{database, full_name, row_name};
use quorate_compare::{
    Bottleneck, Capacity, ClientStats, Placed, Point, Row, Scenario, Standing, Times, stale_bound,
};
use quorate_harness::protocol::Setting;
use serde_json::{Value as Json, json};

use super::choice::ChoiceReport;
use super::{ComparisonReport, gate};

impl ComparisonReport<'_> {
    /// Times are in nanoseconds; estimates have 95 % confidence intervals.
    pub fn json(&self) -> Json {
        let (plan, results) = (self.plan, self.results);
        let capacity = |(scenario, row): (Scenario, usize)| {
            let Capacity { rate, failed_at } =
                Capacity::of(&results.of(row, scenario), plan.objective);
            let name = full_name(&plan.rows[row]);
            json!({ "name": name, "condition": scenario.name(), "rate": rate, "failed_at": failed_at })
        };
        let pairs = plan
            .scenarios
            .iter()
            .flat_map(|scenario| (0..plan.rows.len()).map(|row| (*scenario, row)));
        json!({
            "version": quorate_stored::comparison::BASELINE.version,
            "quorate": env!("CARGO_PKG_VERSION"),
            "date": self.provenance.map(|it| &it.date),
            "command": self.provenance.map(|it| &it.command),
            "machine": self.provenance.map(|it| &it.machine),
            "machine_load": results.machine_load(),
            "other_load": results.other_load,
            "vendor_defaults": plan.has_vendor_defaults,
            "changed_defaults": plan.changed_defaults(),
            "ranking": self.ranking(),
            "gate": self.regressions.map(gate::json),
            "headline": self.headline(),
            "recommendation": results.advice(plan).map(|advice| json!({
                "configuration": configuration(&plan.rows[advice.choice]),
                "guaranteed": advice.guaranteed,
                "fastest": configuration(&plan.rows[advice.fastest]),
            })),
            "rounds": results.rounds,
            "tight": results.is_tight,
            "first_seed": plan.seed,
            "simulated": plan.is_simulated(),
            "load": plan.rows.first().map(|row| self.load(row)),
            "about": self.facts().iter().map(|(label, text)| format!("{label}: {text}")).collect::<Vec<_>>(),
            "node_model": results.nodes,
            "limit": plan.objective.map(|one| json!({
                "latency_ns": one.latency.of_both(), "read_ns": one.latency.read, "write_ns": one.latency.write, "quantile": one.quantile,
            })),
            "outages": self.outages().map(|table| table.json()),
            "failovers": self.failovers_json(),
            "highest_rates": pairs.map(capacity).collect::<Vec<_>>(),
            "regressions": self.regressions.map(|regressions| &regressions.found),
            "cells": results.points.iter().map(|point| self.cell(point)).collect::<Vec<_>>(),
        })
    }

    /// The rows that could be recommended, the best first.
    fn ranking(&self) -> Vec<Json> {
        let choice = ChoiceReport(self.choice());
        let ties = ties(&choice.entries());
        let one = |(place, placed): (usize, &Placed)| {
            let unknown: Vec<&str> = placed.entry.unknown.iter().map(|it| it.name()).collect();
            let (entry, name) = (&placed.entry, full_name(&self.plan.rows[placed.row]));
            let missed: Vec<&str> = entry.missed.iter().map(|it| it.name()).collect();
            json!({
                "name": name, "unmet": missed, "failures": entry.safety.failures, "durable": entry.safety.is_durable,
                "typical_ns": entry.wait, "lost": choice.lost(placed.row), "unknown": unknown,
                "copies": entry.safety.copies.count, "tie": ties.contains(&place),
            })
        };
        choice.ranking.iter().enumerate().map(one).collect()
    }

    fn cell(&self, point: &Point) -> Json {
        let (row, measured) = (self.row(point), &point.measured);
        let zones = row.zones.iter().zip(&measured.zones).map(|(zone, zone_seen)| {
            let nodes: Vec<&String> = zone.nodes.iter().map(|node| &row.workload.node_names[node]).collect();
            let predicted = point.predicted_in(row, &zone.name).map(seen);
            json!({ "zone": zone.name, "nodes": nodes, "seen": seen(zone_seen), "predicted": predicted })
        });
        json!({
            "name": full_name(row),
            "configuration": configuration(row),
            "condition": point.scenario.name(),
            "rounds": measured.runs(),
            "client_interval_ns": point.client_interval(),
            "offered_rate": point.rate,
            "connections": point.connections,
            "throughput": measured.throughput(),
            "bottleneck": bottleneck(point),
            "errors": measured.errors,
            "all": seen(&measured.all),
            "predicted": point.predicted.as_ref().map(|model| seen(&model.all)),
            "zones": zones.collect::<Vec<_>>(),
            "stale_at_most": stale_bound(&row.workload, point.scenario),
            "versions_behind_at_most": measured.behind,
            "age_ns": times(&measured.ages),
            "t_visibility_ns": measured.visibility(),
            "predicted_t_visibility_ns": point.predicted.as_ref().and_then(quorate_compare::Measurements::visibility),
            "lost_writes": self.results.lost_writes.get(&point.row),
            "client_cpu_ns": measured.client_cpu(),
            "messages_per_operation": measured.messages(),
            "bytes_per_operation": measured.bytes(),
            "promise": row.guarantee(point.scenario),
            "verdict": verdict(&point.standing(self.plan)),
            "judgement": measured.judgement,
            "anomalies": measured.anomalies,
            "failover_can_lose_writes": row.loses_writes(),
            "echo_ns_of_runs": measured.figures().echoes,
            "not_modelled": row.untimed,
            "on_pareto_front": point.is_best,
        })
    }
}

pub(super) fn bottleneck(point: &Point) -> Option<&'static str> {
    point.measured.bottleneck().map(|bottleneck| match bottleneck {
        Bottleneck::Cluster => "cluster",
        Bottleneck::Client => "client",
    })
}

pub(super) fn verdict(standing: &Standing) -> &'static str {
    match standing {
        Standing::Kept => "kept",
        Standing::Violated => "violated",
        Standing::NothingGuaranteed => "nothing-guaranteed",
        Standing::Unavailable => "unavailable",
        Standing::Inconclusive(_) => "inconclusive",
    }
}

fn seen(seen: &ClientStats) -> Json {
    json!({
        "read_ns": times(&seen.reads),
        "write_ns": times(&seen.writes),
        "availability": seen.availability(),
        "stale": seen.stale_reads(),
        "stale_reads": seen.stale_reads(),
        "inversions": seen.inversions(),
        "availability_of_runs": seen.of_runs()[0],
        "stale_of_runs": seen.of_runs()[1],
    })
}

fn configuration(row: &Row) -> Json {
    let (workload, config) = (&row.workload, &row.workload.config);
    let has = |setting| !workload.target.is_database() && config.protocol.has(setting);
    json!({
        "name": workload.name,
        "system": database(row),
        "settings": row_name(row),
        "protocol": (!workload.target.is_database()).then(|| config.protocol.name()),
        "n": config.n,
        "r": has(Setting::R).then_some(config.r),
        "w": has(Setting::W).then_some(config.w),
        "reads": has(Setting::READS).then(|| config.reads.name()),
        "write_back": has(Setting::WRITE_BACK).then_some(config.write_back),
    })
}

fn times(times: &Times) -> Json {
    let [median, p99] = times.percentiles();
    json!({
        "count": times.count(),
        "p50": times.quantile(0.5),
        "p95": times.quantile(0.95),
        "p99": times.quantile(0.99),
        "p999": times.quantile(0.999),
        "max": times.quantile(1.0),
        "p50_interval": median,
        "p99_interval": p99,
        "p50_of_a_run": times.median(),
        "p99_of_a_run": times.p99(),
        "p50_of_runs": times.of_runs()[0],
        "p99_of_runs": times.of_runs()[1],
    })
}
