//! The findings that a user has accepted, each with a reason.

use std::path::Path;

use serde::Deserialize;

use super::Finding;
use crate::support::wording::list;

/// The names of all rules.
const RULES: [&str; 17] = [
    "failures",
    "rack",
    "data-centre",
    "durability",
    "consistency",
    "invalid",
    "setting",
    "one-machine",
    "preferred-affinity",
    "one-zone",
    "evictions",
    "no-evictions",
    "no-budget",
    "ephemeral",
    "unsafe-change",
    "unknown",
    "unread",
];

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    /// A file or a folder.
    path: String,
    rule: Option<String>,
    cluster: Option<String>,
    dataset: Option<String>,
    reason: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Accepted {
    #[serde(default)]
    accept: Vec<Entry>,
}

impl Accepted {
    /// Its usual name, at the top of a repository.
    pub const FILE: &str = ".quorate-accepted.toml";

    pub fn parse(text: &str) -> Result<Self, String> {
        let all: Self = toml::from_str(text).map_err(|error| error.to_string())?;
        for Entry { path, rule, reason, .. } in &all.accept {
            if let Some(rule) = rule.as_ref().filter(|rule| !RULES.contains(&rule.as_str())) {
                return Err(format!("unknown rule `{rule}`; expected {}", list(&RULES)));
            }
            if path.trim().is_empty() || reason.trim().is_empty() {
                return Err(format!(
                    "the entry for `{path}` is incomplete; expected a path and a reason"
                ));
            }
        }
        Ok(all)
    }

    pub(super) fn len(&self) -> usize {
        self.accept.len()
    }

    /// The number and the reason of the first entry that covers a finding about the cluster in this file.
    pub(super) fn reason(&self, finding: &Finding, of_cluster: &str) -> Option<(usize, &str)> {
        debug_assert!(RULES.contains(&finding.rule), "{}", finding.rule);
        let covers = |(_, entry): &(usize, &Entry)| {
            let path = Path::new(&entry.path);
            let path = path.strip_prefix(".").unwrap_or(path);
            [&finding.path, of_cluster].iter().any(|own| Path::new(own).starts_with(path))
                && entry.rule.as_ref().is_none_or(|rule| rule == finding.rule)
                && entry.cluster.as_ref().is_none_or(|cluster| *cluster == finding.cluster)
                && entry.dataset.as_ref().is_none_or(|dataset| finding.datasets.contains(dataset))
        };
        self.accept.iter().enumerate().find(covers).map(|(place, entry)| (place, &*entry.reason))
    }

    /// A sentence for each entry that has covered nothing.
    pub(super) fn unused(&self, is_used: &[bool]) -> impl Iterator<Item = String> {
        let unused = self.accept.iter().zip(is_used).filter(|(_, is_used)| !**is_used);
        unused.map(|(entry, _)| {
            format!(
                "Nothing is left to accept of {} in {}.",
                entry.rule.as_deref().unwrap_or("any rule"),
                entry.path
            )
        })
    }
}
