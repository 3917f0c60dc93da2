//! Campaigns of earlier releases. Those of dff405d have format version 1.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use quorate_checker::{Assessment, Gap};
use quorate_harness::compat::names;
use quorate_harness::protocol::promise::Condition;
use quorate_harness::support::escape;
use quorate_harness::support::format::Migration;
use quorate_knowledge::workloads::earlier::{lacks_query, with_earlier_query};
use quorate_knowledge::workloads::{Expectation, RunSpec, slug};
use serde_json::{Value as Json, json};

use crate::campaigns::torture::{Row, Shard, UNDECIDED, read_manifest, read_workloads};
use crate::judge::{Headline, Judgement, Mark, NO_RESPONSE};
use crate::store::workload_file;

/// The migrations of `campaign.json`.
pub(crate) const EARLIER: &[(u32, Migration)] =
    &[(1, add_parts), (4, unchanged), (5, unchanged), (6, unchanged)];

/// The migrations of `regressions.json` and `summary.json`.
pub(crate) const EARLIER_REGRESSIONS: &[(u32, Migration)] =
    &[(1, |file, _| assess_tests(&mut file["tests"])), (2, unchanged)];
pub(crate) const EARLIER_SUMMARIES: &[(u32, Migration)] = &[
    (1, |file, _| assess_tests(&mut file["regressions"])),
    (2, unchanged),
    (3, unchanged),
    (4, unchanged),
];

/// The migrations of `about.json`.
pub(crate) const EARLIER_ORIGINS: &[(u32, Migration)] =
    &[(1, unchanged), (2, unchanged), (3, unchanged)];

/// Version 1 has only the headline of each regression test.
fn assess_tests(tests: &mut Json) -> Result<()> {
    for test in tests.as_array_mut().into_iter().flatten() {
        let headline: Headline = serde_json::from_value(test["headline"].clone())?;
        let mut assessment = Assessment::default();
        match headline.mark {
            Mark::Holds => assessment.add_keys(1, 0),
            Mark::Violated => assessment.add_keys(0, 1),
            Mark::Inconclusive => {
                let why = headline.reason().unwrap_or(&headline.text);
                assessment = assessment.with([Gap::Untested(why.to_owned())]);
            }
        }
        test["assessment"] = json!(assessment);
    }
    Ok(())
}

/// What version 1 calls the shard of a merged campaign.
pub const MERGED: &str = "all";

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

/// The next version only adds fields, which may be missing.
#[expect(clippy::unnecessary_wraps, reason = "the signature is that of all migrations")]
fn unchanged(_: &mut Json, _: &Path) -> Result<()> {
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
pub fn file(dir: &Path, name: &str) -> Option<PathBuf> {
    Some(dir.join(name)).filter(|path| !name.contains('/') && path.is_file())
}

/// The file of a workload in `dir`, under any name that a release has given it.
pub(crate) fn workload_file(dir: &Path, name: &str) -> Option<PathBuf> {
    let names = [name.to_owned(), slug(name), escape::ascii_words(name)];
    names.iter().find_map(|name| file(dir, &format!("{name}.toml")))
}

/// What the files of a real run start with. Release 7e51d23 left out a name without ASCII letters or digits.
pub(crate) fn prefix_of_run(workload: &str) -> String {
    if escape::ascii_words(workload).is_empty() { String::new() } else { slug(workload) }
}

/// Gives workloads what an earlier release had when it started the campaign in `dir`, if one did: its ABD or Cassandra, or
/// the default campaign of a real system, which varied less and expected linearizability.
pub fn keep_variants(dir: &Path, workloads: &mut [RunSpec]) {
    let stored = read_manifest(dir).and_then(|manifest| read_workloads(dir, &manifest));
    let is_of_earlier_release =
        read_manifest(dir).is_ok_and(|manifest| manifest.is_of_another_version());
    // Opening the store reports what is wrong with it.
    for (workload, stored) in workloads.iter_mut().zip(stored.unwrap_or_default()) {
        let path = dir.join("workloads").join(format!("{}.toml", slug(&stored.name)));
        let is_earlier = fs::read_to_string(path).ok().is_none_or(|text| lacks_query(&text));
        let is_earlier_model = workload.like.is_some()
            && !workload.is_real()
            && workload.config.with_background_repair() == stored.config;
        if is_earlier && with_earlier_query(&workload.config).as_ref() == Some(&stored.config)
            || is_earlier_model
        {
            workload.config = stored.config;
        } else if workload.has_declared_guarantee()
            && (workload.expect, stored.expect) == (Expectation::Promise, Expectation::Linearizable)
            && workload.promise().condition < Condition::Linearizable
            && is_of_earlier_release
        {
            workload.expect = stored.expect;
        } else if workload.target.is_database() && stored.varied.is_empty() {
            let mut earlier = workload.clone();
            earlier.vary(BTreeSet::new());
            if !workload.varied.is_empty() && workload.expect == Expectation::Promise {
                earlier.expect = stored.expect;
            }
            if workload_file::text(&earlier, None) == workload_file::text(&stored, None) {
                *workload = earlier;
            }
        }
    }
}

/// The assessment of a row from before version 5, which only has words.
pub(crate) fn assessment_of(row: &Row, is_real: bool) -> Assessment {
    let mut assessment = Assessment::default();
    // Releases before 0.2.0 only say in the reason that a run may hide a violation.
    let may_hide_violation = |why: &str| {
        row.judgement.as_deref() == Some(Judgement::Undecided.name())
            || why == UNDECIDED
            || is_real && why.starts_with(NO_RESPONSE)
    };
    match &row.inconclusive {
        Some(why) if may_hide_violation(why) => assessment.add_undecided(why.clone()),
        Some(why) => assessment = assessment.with([Gap::Untested(why.clone())]),
        None if row.is_failure() => assessment.add_keys(0, 1),
        None => assessment.add_keys(1, 0),
    }
    assessment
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
        assert_eq!(migrated(json!({ "unknown": true })), json!({ "inconclusive": UNDECIDED }));
        assert!(migrated(json!({ "vacuous": true }))["inconclusive"].is_string());
        let found = json!({ "vacuous": true, "found": ["phantom-value"] });
        assert_eq!(migrated(found), json!({ "found": ["unwritten-value"] }));
    }
}
