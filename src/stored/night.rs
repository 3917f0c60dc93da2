//! The files that a campaign adds for an archive of nights.

use anyhow::{Context, Result, bail};
use serde_json::{Value as Json, json};

use crate::format::{Format, unchanged};

/// The table `finding` of a saved finding. Versions 2 to 4 only added fields that are optional.
pub const FINDING_VERSION: u32 = 4;

/// `archive.json`.
pub const ARCHIVE: Format = Format { name: "an archive of campaigns", version: 1, earlier: &[] };

/// `about.json`.
pub const ABOUT: Format = Format {
    name: "the origin of a campaign",
    version: 5,
    earlier: &[(1, unchanged), (2, unchanged), (3, unchanged), (4, unchanged)],
};

/// `summary.json`.
pub const SUMMARY: Format = Format {
    name: "the summary of a campaign",
    version: 6,
    earlier: &[
        (1, |file, _| assess_tests(&mut file["regressions"])),
        (2, unchanged),
        (3, unchanged),
        (4, unchanged),
        (5, unchanged),
    ],
};

/// `regressions.json`.
pub const REGRESSIONS: Format = Format {
    name: "the results of regression tests",
    version: 3,
    earlier: &[(1, |file, _| assess_tests(&mut file["tests"])), (2, unchanged)],
};

/// Version 1 has only the headline of each regression test.
fn assess_tests(tests: &mut Json) -> Result<()> {
    for test in tests.as_array_mut().into_iter().flatten() {
        let text = test["headline"]["text"].as_str().context("a test has no headline")?;
        let why = text.strip_prefix("Inconclusive: ").unwrap_or(text);
        let (keys, violated, gaps) = match test["headline"]["mark"].as_str() {
            Some("holds") => (1, 0, json!([])),
            Some("violated") => (1, 1, json!([])),
            Some("inconclusive") => (0, 0, json!([{ "kind": "untested", "details": why }])),
            _ => bail!("a headline has no known mark"),
        };
        test["assessment"] = json!({
            "keys": keys, "violated": violated, "undecided": 0, "anomalies": [], "why": "", "gaps": gaps,
            "may_lack_writes": false,
        });
    }
    Ok(())
}
