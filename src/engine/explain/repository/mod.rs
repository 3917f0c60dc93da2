//! Judges all clusters in the files of a repository, and says which line is to blame for each weakness.
//!
//! [`Checkout`] finds the clusters. [`Lint`] turns each into [`Finding`]s, and sets aside those that the base branch has, too,
//! and those that the user has accepted.

mod accepted;
mod against;
mod checkout;
mod findings;
mod fixes;

use rayon::prelude::*;
use serde::Serialize;

pub use self::accepted::Accepted;
pub use self::checkout::Checkout;
use super::{Question, Requirements};

/// How much a finding counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Level {
    /// A requirement is missed.
    Error,
    /// One may be, for all that the files show.
    Unknown,
    /// It fails nothing.
    Advice,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case", tag = "state", content = "reason")]
pub enum State {
    Open,
    Accepted(String),
    /// The base branch has it, too.
    Old,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Finding {
    #[serde(flatten)]
    pub state: State,
    pub level: Level,
    pub path: String,
    pub line: usize,
    pub cluster: String,
    pub rule: &'static str,
    /// What happens, as a clause.
    pub text: String,
    /// The change that ends it; empty if none was found.
    pub fix: String,
    /// Empty if it concerns all data.
    pub datasets: Vec<String>,
    /// Of two findings of one rule, the worse one has more.
    #[serde(skip)]
    gravity: usize,
}

/// A cluster that was found.
#[derive(Debug, Clone, Serialize)]
pub struct Examined {
    pub name: String,
    pub path: String,
    pub line: usize,
    /// Empty if it cannot be read.
    pub system: String,
    pub nodes: usize,
    /// The assumptions that decide its result, as clauses.
    pub assumed: Vec<String>,
}

#[derive(Debug, Clone, Default)]
pub struct Report {
    pub clusters: Vec<Examined>,
    /// The open ones first, and of these the worst.
    pub findings: Vec<Finding>,
    /// Each path with its reason.
    pub skipped: Vec<(String, String)>,
    pub notes: Vec<String>,
    pub has_base: bool,
}

/// What is asked of every cluster.
#[derive(Debug, Clone, Copy)]
pub struct Lint<'a> {
    pub requirements: &'a Requirements,
    pub question: &'a Question,
}

impl Lint<'_> {
    pub fn report(self, head: &Checkout, base: Option<&Checkout>, accepted: &Accepted) -> Report {
        let results = head.clusters.par_iter().map(|cluster| {
            let old = base.and_then(|base| base.counterpart(cluster, head));
            if cluster.is_single && old.is_none_or(|old| old.is_single) {
                return None;
            }
            let mut judged = self.judge(cluster);
            if let Some((base, old)) = base.zip(old) {
                self.compare(&mut judged, old, base.is_unchanged_around(&cluster.path, head));
            }
            Some(judged)
        });
        let mut report =
            Report { skipped: head.skipped.clone(), has_base: base.is_some(), ..Report::default() };
        let mut is_used = vec![false; accepted.len()];
        for (cluster, judged) in head.clusters.iter().zip(results.collect::<Vec<_>>()) {
            let Some(mut judged) = judged else {
                let why = format!("{} is a single server, as for development", cluster.name);
                report.skipped.push((cluster.path.clone(), why));
                continue;
            };
            for finding in &mut judged.findings {
                if let Some((place, reason)) = accepted.reason(finding, &cluster.path) {
                    (is_used[place], finding.state) = (true, State::Accepted(reason.to_owned()));
                }
            }
            let notes = judged.deployment.iter().flat_map(|deployment| &deployment.notes);
            report.notes.extend(notes.map(|note| format!("{}: {note}", cluster.name)));
            report.findings.extend(judged.findings);
            report.clusters.push(judged.examined);
        }
        report.notes.extend(accepted.unused(&is_used));
        report.tidy(head);
        report
    }
}

/// Whether a repository passes.
#[derive(Debug, Clone, Copy)]
pub enum Gate<'r> {
    Failed { first: &'r Finding, count: usize },
    Unknown(&'r Finding),
    NoCluster,
    Passed { clusters: usize },
}

impl Report {
    pub fn gate(&self) -> Gate<'_> {
        if let Some(first) = self.open(Level::Error).next() {
            return Gate::Failed { first, count: self.open(Level::Error).count() };
        }
        if let Some(first) = self.open(Level::Unknown).next() {
            return Gate::Unknown(first);
        }
        match self.clusters.iter().filter(|cluster| !cluster.system.is_empty()).count() {
            0 => Gate::NoCluster,
            clusters => Gate::Passed { clusters },
        }
    }

    /// Joins the findings that only differ in their datasets, and gives all paths as the user would type them.
    fn tidy(&mut self, checkout: &Checkout) {
        self.findings.sort();
        self.findings.dedup_by(|next, kept| {
            let is_same =
                (&next.state, &next.path, next.line, &next.cluster, &next.text, &next.fix)
                    == (&kept.state, &kept.path, kept.line, &kept.cluster, &kept.text, &kept.fix);
            if is_same {
                kept.datasets.append(&mut next.datasets);
                kept.datasets.dedup();
            }
            is_same
        });
        self.skipped.sort();
        let paths = self.findings.iter_mut().map(|it| &mut it.path);
        let paths = paths.chain(self.clusters.iter_mut().map(|it| &mut it.path));
        for path in paths.chain(self.skipped.iter_mut().map(|(path, _)| path)) {
            *path = checkout.shown(path);
        }
    }

    pub(crate) fn open(&self, level: Level) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(move |it| it.state == State::Open && it.level == level)
    }
}
