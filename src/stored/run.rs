//! `run.json`, and the other files of a run that have no version.

use std::fs;
use std::path::Path;

use serde_json::Value as Json;

use crate::Format;

/// `run.json`.
pub const INFO: Format = Format {
    name: "the description of a run",
    version: 2,
    earlier: &[(1, |info, dir| {
        add_revision(info, dir);
        Ok(())
    })],
};

/// The hashes of the script and the style in the `report.html` of each release, which `serve` lets run.
pub const REPORT_FINGERPRINTS: [[&str; 2]; 6] = [
    // dff405d
    [
        "sha256-o1JCG3kA+0QkWp8TDGOCOMYwkkLsw20aRDq8EtHhn1Y=",
        "sha256-2QXtfMqUGYfirjen6Dxy0aldelbSE769p2vlu5/VZLQ=",
    ],
    // 7e51d23 and 6f2761d
    [
        "sha256-2IADzcBj2Ex2qoyRsStFhKmlhG0M/kx6S5AVkgxl2l0=",
        "sha256-HzAoDkxyHfcVbELP5sQaxUZMJMd29WgxqmYLGe1eo50=",
    ],
    // a3ca010
    [
        "sha256-bBAptCT3Z4JvH+qO+f8kVVpvEimlRSEQtv1p19tCd9g=",
        "sha256-ks+iJ5I4299kwovjjHzmzs0PQ2gE4hOvg+DFr7FMPco=",
    ],
    // 5447476
    [
        "sha256-vTX9Xau4ec6GlF94d36YTbxevwgPSzYcvouyxOR7pko=",
        "sha256-fmVLDA+HxORg5bOwDyrZppzo+Ej0o+w4AHnQOH2tvoQ=",
    ],
    // ccf41c1
    [
        "sha256-vHAf/aO6lqnwI34g98qhafYbKlez0XHnYTY2H+9fyu0=",
        "sha256-1EW49k7afqV+hdTvYWiPxpeSK5WXQUvwM/BEmoNm3H0=",
    ],
    // ac36769a
    [
        "sha256-Lhq1X+PeENKXv4h07D9zYQY1Yv1DLg4OICgNIIITNUE=",
        "sha256-53lrbaYjZYrp5/cjBjAo1zUUmp9jq3cKKOnHUwfYV2U=",
    ],
];

/// Version 1 does not name its simulator, and two releases wrote it. Only the later one has `start_timeout` in its
/// workloads, or for scripts, which have no such setting, a headline in its verdicts.
fn add_revision(info: &mut Json, dir: &Path) {
    let has = |file: &str, start: &str| {
        let text = fs::read_to_string(dir.join(file)).unwrap_or_default();
        text.lines().any(|line| line.starts_with(start))
    };
    let is_later =
        has("workload.toml", "start_timeout = ") || has("verdict.json", "  \"headline\":");
    info["simulator"] = if is_later { 2 } else { 1 }.into();
}

/// The revision of the simulator that made the run in a directory; `None` if that is no run.
pub(crate) fn simulator_of(dir: &Path) -> Option<u64> {
    let mut info: Json = serde_json::from_slice(&fs::read(dir.join("run.json")).ok()?).ok()?;
    if info.get("version")? == 1 {
        add_revision(&mut info, dir);
    }
    info["simulator"].as_u64()
}

/// Whether this `failure.txt` is about a node that failed. Up to a3ca010, such a run had no other record of that.
pub fn is_node_failure(failure: &str) -> bool {
    failure.starts_with("BUG: node")
}

/// The error of that node with the end of its log, as a campaign has it. Between the two, the file has a title.
pub fn node_error(failure: &str) -> Option<String> {
    let (headline, evidence) = failure.split_once("\n\n").filter(|_| is_node_failure(failure))?;
    let (_, log) = evidence.split_once('\n')?;
    Some(format!("{}; {}", headline.strip_prefix("BUG: ")?, log.trim_end()))
}
