//! Baselines, and the shards of a comparison.

use std::path::Path;

use anyhow::Result;
use quorate_harness::support::statistics::student_quantile;
use serde_json::{Value as Json, json};

use crate::format::{Format, unchanged};

/// The measured model of a node. It has had no other version.
pub const NODE_MODEL_VERSION: u32 = 1;

/// A baseline, which is also the JSON of `compare`.
pub const BASELINE: Format = Format {
    name: "a file that `quorate compare --save` has written",
    version: 6,
    // A gate does not use the figures that version 4 has added.
    earlier: &[(2, add_rounds), (3, unchanged), (4, unchanged), (5, split_limit)],
};

/// `comparison.json`.
pub const SHARD: Format = Format {
    name: "a shard of a comparison",
    version: 3,
    earlier: &[(1, unchanged), (2, name_requirements)],
};

/// Version 2 has its requirements as options, such as ` --failures 1 --lose-rack`, and one number as its limit on latency.
fn name_requirements(shard: &mut Json, _: &Path) -> Result<()> {
    let options = shard["requirements"].as_str().unwrap_or_default().to_owned();
    let mut required = json!({});
    for option in options.split(" --").skip(1) {
        let (name, value) = option.split_once(' ').unwrap_or((option, "true"));
        required[name.replace('-', "_")] =
            if name == "consistency" { value.into() } else { value.parse()? };
    }
    shard["requirements"] = required;
    if let Some(limit) = shard.pointer_mut("/method/objective/latency") {
        *limit = format!("{limit}ns").into();
    }
    Ok(())
}

/// Version 5 has one limit for reads and writes.
#[expect(clippy::unnecessary_wraps, reason = "other migrations can fail")]
fn split_limit(baseline: &mut Json, _: &Path) -> Result<()> {
    if let Some(limit) = baseline.get_mut("limit").filter(|limit| limit.is_object()) {
        for name in ["read_ns", "write_ns"] {
            limit[name] = limit["latency_ns"].clone();
        }
    }
    Ok(())
}

/// Rounds with the mean and the interval of an estimate. The gate needs no more of them than their mean and variance.
fn rounds_like(estimate: &Json, count: u32, is_latency: bool) -> Vec<f64> {
    let Some(mean) = estimate["value"].as_f64() else { return Vec::new() };
    let Some(high) = estimate["high"].as_f64().filter(|_| count > 1) else { return vec![mean] };
    let rounds = f64::from(count);
    let deviation = (high - mean) * rounds.sqrt() / student_quantile(0.975, count - 1);
    // Evenly spaced steps from 0 to n - 1 have the variance n (n + 1) / 12.
    let step = |round: u32| {
        (f64::from(round) - (rounds - 1.0) / 2.0) * deviation
            / (rounds * (rounds + 1.0) / 12.0).sqrt()
    };
    (0..count)
        .map(|round| {
            if is_latency {
                mean * libm::exp(step(round) / mean.max(1.0))
            } else {
                mean + step(round)
            }
        })
        .collect()
}

#[expect(clippy::unnecessary_wraps, reason = "other migrations can fail")]
fn add_rounds(document: &mut Json, _: &Path) -> Result<()> {
    for cell in document.get_mut("cells").and_then(Json::as_array_mut).into_iter().flatten() {
        let count = cell["rounds"].as_u64().unwrap_or(0).min(1 << 20) as u32;
        let Some(all) = cell.get_mut("all").filter(|all| all.is_object()) else { continue };
        for name in ["availability", "stale"] {
            all[format!("{name}_of_runs")] = json!(rounds_like(&all[name], count, false));
        }
        for (times, name) in
            ["read_ns", "write_ns"].into_iter().flat_map(|times| [(times, "p50"), (times, "p99")])
        {
            if let Some(times) = all.get_mut(times).filter(|times| times.is_object()) {
                times[format!("{name}_of_runs")] =
                    json!(rounds_like(&times[format!("{name}_of_a_run")], count, true));
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use quorate_harness::support::statistics::Estimate;

    use super::*;

    #[test]
    fn migrated_rounds_have_the_interval_that_was_stored() {
        for count in 2..12_u32 {
            let real: Vec<f64> =
                (0..count).map(|round| 1000.0 + f64::from(round * round % 7)).collect();
            let stored = Estimate::mean(&real).unwrap();
            for is_latency in [false, true] {
                let found =
                    Estimate::mean(&rounds_like(&json!(stored), count, is_latency)).unwrap();
                assert!(
                    (found.value - stored.value).abs() < 0.01
                        && (found.high - stored.high).abs() < 0.02,
                    "{found:?} {stored:?}"
                );
            }
        }
    }
}
