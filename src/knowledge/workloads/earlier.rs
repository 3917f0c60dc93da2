//! Workloads that were written for the defaults and definitions of earlier releases.

use std::path::Path;

use quorate_checker::compat::was_called_lost;
use quorate_checker::{Anomaly, History};
use quorate_harness::compat::release::before_0_2;
use quorate_harness::promise::{Condition, reads_meet_writes, writes_meet_writes};
use quorate_harness::protocol::{Configuration, Contact, Object};

use crate::compat::run::simulator_of;
use crate::workloads::{Expectation, RunSpec};

/// The setting that releases before 0.2.0 lack.
const QUERY: &str = "cluster.query";

/// The first revision of the simulator whose CASPaxos has batching.
const FIRST_WITH_BATCHING: u64 = 3;

/// Fields that every release writes into a stored workload, and that people hardly ever give together.
const OF_STORED: [&str; 6] = [
    "cluster.write_back",
    "cluster.missing_value",
    "cluster.digests",
    "clients.settle",
    "network.duplication",
    "disk.fsync",
];

/// Whether a script may have been generated for the CASPaxos of releases before 0.2.0, which had other timers and a ballot
/// for each request.
pub(crate) fn may_be_of_earlier_caspaxos(config: &Configuration, about: &str) -> bool {
    config.protocol.name() == "caspaxos"
        && ["A minimal reproduction", "Found by exhaustive"].iter().any(|it| about.starts_with(it))
}

/// The configuration with the ABD of releases before 0.2.0, whose writes query a write quorum; `None` for other
/// protocols.
pub fn with_earlier_query(config: &Configuration) -> Option<Configuration> {
    config.clone().with("query", "write-quorum").ok()
}

/// The configuration that a file without `query` stands for, if that is not the default. Stored workloads keep their
/// variant, and so do scripts, whose steps depend on it, and files that expect what only this variant shows. `has`
/// tells which fields the file has.
pub(crate) fn keep_query(
    config: &Configuration,
    has: impl Fn(&str) -> bool,
    expects_violation: bool,
) -> Option<Configuration> {
    let is_same = config.r == config.w
        && config.system.is_none()
        && config.mutant.is_none()
        && config.contact != Contact::RandomQuorum;
    let needs_it = || expects_violation && reads_meet_writes(config) && !writes_meet_writes(config);
    let is_earlier =
        || before_0_2() || has("script") || OF_STORED.into_iter().all(&has) || needs_it();
    (!has(QUERY) && !is_same && is_earlier()).then(|| with_earlier_query(config))?
}

/// The configuration that a file without `batching` stands for, if that is not the default. The workload of a stored run
/// has the CASPaxos of the simulator that made the run. Any other has that of the release which is asked for.
pub(crate) fn keep_ballots(
    config: &Configuration,
    has: impl Fn(&str) -> bool,
    path: &Path,
) -> Option<Configuration> {
    let unbatched = config.clone().with("batching", false).ok()?;
    let run = path.parent().filter(|_| path.ends_with("workload.toml"));
    let is_earlier = run
        .and_then(simulator_of)
        .map_or_else(before_0_2, |revision| revision < FIRST_WITH_BATCHING);
    (is_earlier && !has("cluster.batching")).then_some(unbatched)
}

/// Whether a cluster that already runs gets a gentle rate if the workload has none. Release 7e51d23 only sets one if there
/// is no workload file.
pub(crate) fn has_gentle_rate(path: &Path) -> bool {
    !before_0_2() || path.as_os_str().is_empty()
}

/// Whether a real run of a campaign ends at its first violation of linearizability, as in releases before 0.2.0.
pub fn stops_at_violation(workload: &RunSpec) -> bool {
    before_0_2()
        && workload.clients.registers.object == Object::Register
        && !workload.expect.is_found()
        && workload.promise().condition == Condition::Linearizable
}

/// Whether the text of a stored workload is from a release before 0.2.0.
pub fn lacks_query(text: &str) -> bool {
    !text.lines().any(|line| line.starts_with("query = "))
}

/// The expectation of a run in today's names. Releases before 0.2.0 called a write lost if two reads missed it, and
/// none returned it later. Expecting a stale read includes lost writes.
pub fn expectation(expect: Expectation, history: &History) -> Expectation {
    if expect == Expectation::Anomaly(Anomaly::LostWrite) && was_called_lost(history) {
        return Expectation::Anomaly(Anomaly::StaleRead);
    }
    expect
}

/// Whether a finding among many runs meets an expectation as releases before 0.2.0 named it. They called most stale
/// reads lost writes.
pub fn was_shown_by(expect: Expectation, finding: &str) -> bool {
    expect == Expectation::Anomaly(Anomaly::LostWrite) && finding == Anomaly::StaleRead.name()
}

/// The runbook in the workload at a path. Runs of 0.3.0 and earlier have ignored the word `nodetool`, and later ones store none.
pub(crate) fn keep_steps(runbook: String, path: &Path) -> String {
    const WORD: &str = "nodetool";
    if !path.ends_with("workload.toml") || !path.with_file_name("history.jsonl").exists() {
        return runbook;
    }
    let without = |line: &str| match line.to_ascii_lowercase().find(WORD) {
        Some(at) if !line[..at].contains('#') => {
            [&line[..at], line[at + WORD.len()..].trim_start()].concat()
        }
        _ => line.to_owned(),
    };
    runbook.split('\n').map(without).collect::<Vec<_>>().join("\n")
}
