//! Campaigns of release dff405d, which have format version 1.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use serde_json::{Value as Json, json};

use super::format::Migration;
use super::names;
use crate::campaign::torture::{Shard, UNDECIDED};

/// The migrations of `campaign.json`.
pub(crate) const EARLIER: &[(u32, Migration)] = &[(1, add_parts)];

/// What version 1 calls the shard of a merged campaign.
pub(super) const MERGED: &str = "all";

/// Version 1 names one shard, and has no progress. It wrote `result.json` unless it was killed.
fn add_parts(manifest: &mut Json, dir: &Path) -> Result<()> {
    let shard = manifest.as_object_mut().and_then(|fields| fields.remove("shard"));
    let shard = match shard.as_ref().and_then(Json::as_str).context("missing field `shard`")? {
        MERGED => Shard::WHOLE,
        shard => shard.parse().map_err(|problem: String| anyhow!(problem))?,
    };
    let part = json!({ "runs": null, "has_ended": dir.join("result.json").is_file() });
    manifest["shards"] = shard.count.into();
    manifest["parts"] = json!({ shard.number.to_string(): part });
    Ok(())
}

/// Converts a line of `rows.jsonl` if it is of version 1. A campaign that was continued has lines of both versions.
pub(crate) fn migrate_row(row: &mut Json) {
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
        fields.insert("inconclusive".to_owned(), UNDECIDED.into());
    } else if is_vacuous && !has_finding {
        fields.insert("inconclusive".to_owned(), "no violation could have been observed".into());
    }
}

/// Where version 1 has a workload or a finding whose name is not made safe for a path.
pub(crate) fn file(dir: &Path, name: &str) -> Option<PathBuf> {
    Some(dir.join(name)).filter(|path| !name.contains('/') && path.is_file())
}

/// The names under which a finding may have been saved, today's first.
pub(crate) fn finding_names(finding: &str) -> [&str; 2] {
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
        assert_eq!(migrated(json!({ "unknown": true })), json!({ "inconclusive": UNDECIDED }));
        assert!(migrated(json!({ "vacuous": true }))["inconclusive"].is_string());
        let found = json!({ "vacuous": true, "found": ["phantom-value"] });
        assert_eq!(migrated(found), json!({ "found": ["unwritten-value"] }));
    }
}
