//! The report of a real run that has failed. If a node has ended it, or a campaign of an earlier release has stored it, its
//! history has yet to be checked.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Result;
use quorate_campaigns::nights::FINDINGS;
use quorate_checker::{Budget, Format, HistoryOptions};
use quorate_harness::promise::Condition;
use quorate_harness::protocol::Object;
use quorate_harness::support::escape::shell_path;
use quorate_output::report::{Subject, VerdictFile};
use quorate_run::judge::{Headline, read_as};
use quorate_run::own_model::NotRun;
use quorate_run::store::{FAILURE, RunDir};
use quorate_run::support::extra;

use crate::pages::{of_history, of_run, save_page};
use crate::request::read_workload;

/// Where an archive has the report of a finding.
pub fn of_finding(archive: &Path, id: &str) -> PathBuf {
    archive.join(FINDINGS).join(id).join("report.html")
}

pub fn is_failure(dir: &Path) -> bool {
    dir.join(FAILURE).is_file()
}

/// Without a certificate, checks the history for the counterexamples. The headline stays that of the run, which knew more.
pub fn subject(dir: &Path) -> Result<Subject> {
    if dir.join("certificate.json").is_file() {
        return of_run(&RunDir::open(dir)?);
    }
    let stored = VerdictFile::read(&dir.join("verdict.json")).ok();
    let file = dir.join("workload.toml");
    let (workload, failure) =
        (read_workload(&file)?.resolve_to_run()?, fs::read_to_string(dir.join(FAILURE))?);
    let object = workload.clients.registers.object;
    let reading = match object {
        Object::Own(_) => HistoryOptions { program: Some(Arc::new(NotRun)), ..read_as(object) },
        _ if object.has_invariant() => read_as(object),
        _ => HistoryOptions::default(),
    };
    let mut subject = of_history(
        &dir.join("history.jsonl"),
        &reading,
        &Some(Format::Jsonl).into(),
        &[],
        Budget::GENEROUS,
    )?;
    let (headline, evidence) = failure.split_once("\n\n").unwrap_or((&failure, ""));
    let result = &mut subject.result;
    // The page begins with the counterexample that the output has shown.
    result.begin_with(evidence.lines().next().unwrap_or_default());
    // A weaker guarantee may allow the counterexamples of this check.
    let is_shown =
        workload.promise().condition == Condition::Linearizable && !result.violations.is_empty();
    let has_node_failed = stored.as_ref().map_or_else(
        || quorate_stored::run::is_node_failure(&failure),
        |stored| stored.verdict.is_none(),
    );
    if !is_shown || has_node_failed {
        result.add_evidence(evidence);
    }
    result.headline = Headline::violated(headline.trim(), false);
    result.caveats = stored.map_or_else(|| workload.caveats(), |stored| stored.caveats);
    result.workload.clone_from(&workload.name);
    subject.title = workload.name;
    subject.origin.retain(|(name, _)| *name != "reproduce");
    subject.origin.insert(0, ("reproduce", format!("quorate run {}", shell_path(&file))));
    Ok(subject)
}

/// Writes `report.html` into the directory of such a run, and returns its result. A finding must be reported even if its
/// page cannot be written.
pub fn try_to_write(dir: &Path, title: &str) -> Option<VerdictFile> {
    let written = extra::catch("drawing", || {
        let titled = Subject { title: title.to_owned(), ..subject(dir)? };
        save_page(dir, &titled).map(|()| titled.result)
    });
    written.inspect_err(|error| tracing::warn!("{} has no report: {error:#}", dir.display())).ok()
}

/// The same, unless the run has a report, or is one of an earlier release.
pub fn write(dir: &Path, title: &str) {
    if is_failure(dir) && !dir.join("report.html").exists() {
        try_to_write(dir, title);
    }
}
