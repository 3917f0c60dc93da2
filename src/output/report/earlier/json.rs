//! Output for programs that were written against an earlier release.
//!
//! An old JSON field stands beside the one that replaced it. Where releases disagree on the value of one field or on the
//! place of one column, no output suits both, and `QUORATE_COMPAT` chooses the release.

use quorate_harness::compat::release::Release;
use quorate_runs::campaigns::earlier;
use quorate_runs::campaigns::torture::{CampaignManifest, Tally, UNDECIDED};
use quorate_runs::compat::json::copy;
use serde_json::Value as Json;

/// Adds the old fields to the figures of a quorum system.
pub(crate) fn explanation(mut explanation: Json) -> Json {
    copy(&mut explanation, "byzantine_tolerance", "liars");
    explanation
}

/// Adds the old fields to a cell of a comparison.
pub(crate) fn cell(mut cell: Json) -> Json {
    for name in ["read_ns", "write_ns", "availability", "stale"] {
        cell[name] = cell["all"][name].clone();
    }
    copy(&mut cell, "stale_at_most", "stale_predicted_at_most");
    cell
}

/// Adds the old fields to the result of a campaign.
pub(crate) fn campaign(mut result: Json, manifest: &CampaignManifest, tally: &Tally) -> Json {
    let count = |is_undecided: bool| -> u64 {
        let alike =
            tally.inconclusive.iter().filter(|runs| (runs.why == UNDECIDED) == is_undecided);
        alike.map(|runs| runs.count).sum()
    };
    result["unknown"] = count(true).into();
    result["vacuous"] = count(false).into();
    result["campaign"]["shard"] = match manifest.parts.len() {
        1 => manifest.shown_parts().into(),
        _ => earlier::MERGED.into(),
    };
    result
}

/// The headings in the CSV of a comparison, each with today's name of its column. `columns` has these names, and
/// new ones are added at its end.
pub(crate) fn comparison_columns(columns: &[&'static str]) -> Vec<(&'static str, &'static str)> {
    let mut headings: Vec<_> = columns.iter().map(|name| (*name, *name)).collect();
    let place = |name: &str| columns.iter().position(|other| *other == name);
    let (Some(stale), Some(zone)) = (place("stale_at_most"), place("zone")) else {
        return headings;
    };
    let today = headings[stale];
    match Release::asked() {
        Release::First => {
            headings.truncate(zone);
            headings[stale].0 = "stale_predicted_at_most";
        }
        Release::Second => {
            headings.truncate(zone + 1);
            headings[5..].rotate_right(1);
        }
        release => {
            if release < Release::Fifth {
                headings.truncate(place("t_visibility_ns").unwrap_or(usize::MAX));
            }
            headings[stale].0 = "stale_predicted_at_most";
            headings.insert(zone + 1, today);
        }
    }
    headings
}
