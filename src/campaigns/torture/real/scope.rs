//! What the runs of a campaign have tested, where each run draws its own guarantee and faults.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use quorate_harness::promise::Condition;
use quorate_run::verdict::VerdictFile;
use quorate_workload::Workload;

use super::corpus::Schedules;
use super::{offered, read_variant};
use crate::torture::{CampaignStore, Row};

/// Numbers of conclusive runs.
#[derive(Debug, Clone, Default)]
pub struct Scope {
    pub by_guarantee: BTreeMap<Condition, u64>,
    /// The runs without a finding that ended with an audit.
    pub audited: u64,
    /// Whether no run had the experiments of a probe, although they apply.
    pub lacks_probe: bool,
    /// By the further operations, and the values of settings, that the server of the user has.
    pub offered: BTreeMap<String, u64>,
    /// Not runs, but the templates in the logs of the servers and their sequences, with those of earlier nights.
    pub logged: (u64, u64),
}

impl Scope {
    /// `None` if the workload of a run is not in the store, as after a merge.
    pub fn of(store: &CampaignStore, rows: &[Row], base: &Workload) -> Option<Self> {
        let offered = offered::all(base).into_iter().map(|name| (name, 0)).collect();
        let mut scope =
            Self { offered, lacks_probe: super::probe::applies(base), ..Self::default() };
        for row in rows {
            let variant = read_variant(store, row.seed).ok()?;
            // The caveats of a probe name what it has left out.
            scope.lacks_probe &= !variant.is_probe();
            if row.inconclusive.is_some() {
                continue;
            }
            scope.audited += u64::from(variant.clients.audit.is_some() && row.found.is_empty());
            *scope.by_guarantee.entry(variant.promise().condition).or_default() += 1;
            for name in offered::used_by(&variant) {
                *scope.offered.entry(name).or_default() += 1;
            }
        }
        let mut schedules = Schedules::read(&store.file("")).ok()?;
        let seen = &schedules.of(&base.name).seen;
        Some(Self { logged: (seen.templates.len() as u64, seen.sequences.len() as u64), ..scope })
    }
}

/// A run that has begun, but has no row. It would have one if its history had a violation.
#[derive(Debug, Clone)]
pub struct CutOff {
    pub dir: PathBuf,
    /// The result of its history until then; `None` if it was not judged, as after `kill -9`.
    pub verdict: Option<VerdictFile>,
}

impl CutOff {
    pub fn all(store: &CampaignStore, rows: &[Row]) -> Vec<Self> {
        let ended: BTreeSet<u64> = rows.iter().map(|row| row.seed.0).collect();
        let mut all = Vec::new();
        for folder in std::fs::read_dir(store.file("runs")).into_iter().flatten().flatten() {
            let seed = folder.file_name().to_string_lossy().parse::<u64>();
            if seed.is_ok_and(|seed| !ended.contains(&seed)) {
                let verdict = VerdictFile::read(&folder.path().join("verdict.json")).ok();
                all.push(Self { dir: folder.path(), verdict });
            }
        }
        all.sort_by(|one, other| one.dir.cmp(&other.dir));
        all
    }
}
