//! The files in the store of a campaign, and calibrations.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use quorate_harness::support::escape;
use serde_json::{Value as Json, json};

use crate::format::{Format, unchanged};
use crate::names;
use crate::verdict::OUT_OF_BUDGET;

/// `campaign.json`. `rows.jsonl` has its version.
pub const MANIFEST: Format = Format {
    name: "a campaign",
    version: 9,
    earlier: &[
        (1, add_parts),
        (4, unchanged),
        (5, unchanged),
        (6, unchanged),
        (7, unchanged),
        (8, unchanged),
    ],
};

/// `schedules.json`.
pub const SCHEDULES: Format = Format {
    name: "the schedules of a campaign",
    version: 4,
    earlier: &[(1, unchanged), (2, forget_confirmations), (3, unchanged)],
};

/// How often runs detect each mutant.
pub const CALIBRATION: Format =
    Format { name: "a file of `quorate calibrate --save`", version: 1, earlier: &[] };

/// Version 1 names one shard, and has no progress. It wrote `result.json` unless it was killed.
fn add_parts(manifest: &mut Json, dir: &Path) -> Result<()> {
    let shard = manifest.as_object_mut().and_then(|fields| fields.remove("shard"));
    let (number, count) =
        match shard.as_ref().and_then(Json::as_str).context("missing field `shard`")? {
            "all" => ("1", "1"),
            shard => shard.split_once('/').with_context(|| format!("`{shard}` is not a shard"))?,
        };
    let part = json!({ "runs": null, "has_ended": dir.join("result.json").is_file() });
    manifest["shards"] = count.parse::<u64>()?.into();
    manifest["parts"] = json!({ number: part });
    Ok(())
}

/// Version 2 also confirmed an episode whose fault had come before its activity.
#[expect(clippy::unnecessary_wraps, reason = "every migration has this type")]
fn forget_confirmations(document: &mut Json, _: &Path) -> Result<()> {
    let workloads =
        document["workloads"].as_object_mut().into_iter().flat_map(|all| all.values_mut());
    for records in
        workloads.filter_map(|corpus| corpus.pointer_mut("/episodes/records")?.as_object_mut())
    {
        records.retain(|_, record| record["is_confirmed"] != true);
    }
    Ok(())
}

/// Converts a line of `rows.jsonl` if it is of version 1. A campaign that was continued has lines of both versions.
pub fn migrate_row(row: &mut Json) {
    let Some(fields) = row.as_object_mut() else { return };
    let [is_unknown, is_vacuous] =
        ["unknown", "vacuous"].map(|name| fields.remove(name) == Some(true.into()));
    let found = fields.get_mut("found").and_then(Json::as_array_mut);
    let has_finding = found.as_ref().is_some_and(|found| !found.is_empty());
    for finding in found.into_iter().flatten() {
        if let Json::String(name) = finding {
            *name = names::value(name).to_owned();
        }
    }
    if is_unknown {
        fields.insert("inconclusive".to_owned(), OUT_OF_BUDGET.into());
    } else if is_vacuous && !has_finding {
        fields.insert("inconclusive".to_owned(), "no violation could have been observed".into());
    }
}

/// Where version 1 has a workload or a finding whose name is not made safe for a path.
pub fn file(dir: &Path, name: &str) -> Option<PathBuf> {
    Some(dir.join(name)).filter(|path| !name.contains('/') && path.is_file())
}

/// The file of a workload in `dir`, under any name that a release has given it. `slug` is today's.
pub fn workload_file(dir: &Path, name: &str, slug: &str) -> Option<PathBuf> {
    [name, slug, &escape::ascii_words(name)]
        .iter()
        .find_map(|name| file(dir, &format!("{name}.toml")))
}

/// The names under which a finding may have been saved, today's first.
pub fn finding_names(finding: &str) -> [&str; 2] {
    [finding, names::old_value(finding)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_that_showed_nothing_stays_inconclusive() {
        let migrated = |mut row: Json| {
            migrate_row(&mut row);
            row
        };
        assert_eq!(migrated(json!({ "unknown": true })), json!({ "inconclusive": OUT_OF_BUDGET }));
        assert!(migrated(json!({ "vacuous": true }))["inconclusive"].is_string());
        let found = json!({ "vacuous": true, "found": ["phantom-value"] });
        assert_eq!(migrated(found), json!({ "found": ["unwritten-value"] }));
    }
}
