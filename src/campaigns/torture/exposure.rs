//! How much a run of real nodes has done. The rate of a bug only holds for runs that do about as much as those in which it
//! was seen, which a starved or broken node prevents.

use std::collections::BTreeMap;

use quorate_harness::support::wording::counted;
use quorate_workload::Workload;
use serde::{Deserialize, Serialize};

use super::Row;

/// A run may have this many times fewer successful operations, since a fix often refuses what used to succeed wrongly.
const FEWER_SUCCESSES: u64 = 4;
/// The same for the faults of each kind, which vary less.
const FEWER_FAULTS: u64 = 2;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Exposure {
    /// The operations that succeeded.
    successes: u64,
    /// The faults that were seen to take effect, by kind.
    faults: BTreeMap<String, u64>,
}

impl Exposure {
    /// `None` if the row does not say, and for a probe, whose experiments check their own conditions.
    pub(crate) fn of(row: &Row, workload: &Workload) -> Option<Self> {
        let known = row.circumstances.as_ref().filter(|_| !workload.is_probe())?;
        Some(Self { successes: known.successes?, faults: known.injected.clone() })
    }

    /// Why this run says little about the bug that another one has shown; `None` if it has done enough.
    pub(crate) fn shortfall(&self, failed: &Self) -> Option<String> {
        let faults = failed.faults.iter().map(|(kind, then)| {
            let now = self.faults.get(kind).copied().unwrap_or(0);
            (now, FEWER_FAULTS, *then, format!("{} of the kind {kind}", counted(now, "fault")))
        });
        let successes = counted(self.successes, "successful operation");
        let successes = (self.successes, FEWER_SUCCESSES, failed.successes, successes);
        let (.., then, what) =
            faults.chain([successes]).find(|(now, fewer, then, _)| now * fewer < *then)?;
        Some(format!(
            "a run had {what}, but the one that showed the bug had {then}. Use a machine that is less busy; if your \
             change has this effect, delete `finding.exposure` from the test"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_needs_a_quarter_of_the_successes_and_half_of_the_faults_of_each_kind() {
        let exposure = |successes, crashes, pauses| {
            let faults = [("crash".to_owned(), crashes), ("pause".to_owned(), pauses)];
            Exposure { successes, faults: faults.into_iter().filter(|it| it.1 > 0).collect() }
        };
        let failed = exposure(40, 1, 5);
        for (successes, crashes, pauses) in (0..50 * 3 * 8).map(|n| (n % 50, n / 50 % 3, n / 150)) {
            let is_enough = successes >= 10 && crashes >= 1 && pauses >= 3;
            let why = exposure(successes, crashes, pauses).shortfall(&failed);
            assert_eq!(why.is_none(), is_enough, "{successes} {crashes} {pauses}: {why:?}");
        }
    }
}
