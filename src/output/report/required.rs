//! The requirements of a user in words, each on a line with its mark.

use quorate_knowledge::explain::{Requirement, Requirements};
use quorate_knowledge::topology::Domain;
use quorate_runs::judge::Mark;

use super::{counted, entry};

#[derive(Debug, Clone, Default)]
pub struct Required(Vec<(Requirement, String)>);

/// What every requirement includes.
const WORKING: &str = "reads and writes work";

impl Required {
    pub fn of(requirements: &Requirements) -> Self {
        let mut all = Self::default();
        if let Some(model) = requirements.model() {
            all.add(Requirement::Consistency, model.to_string());
        }
        if requirements.durability {
            let words = "acknowledged writes survive failovers and the loss of a disk";
            all.add(Requirement::Durability, words.to_owned());
        }
        if requirements.failures > 0 {
            let failures = counted(requirements.failures.into(), "failure");
            all.add(Requirement::Failures, format!("operations survive {failures}"));
        }
        for domain in &requirements.zones {
            let (kind, zone) = match domain {
                Domain::Region => (Requirement::DataCentre, "data centre"),
                _ => (Requirement::Rack, domain.name()),
            };
            all.add(kind, format!("the loss of a {zone} is survived"));
        }
        all
    }

    pub fn add(&mut self, kind: Requirement, words: String) {
        self.0.push((kind, words));
    }

    fn words(&self) -> Vec<String> {
        self.0.iter().map(|(_, words)| words.clone()).collect()
    }

    pub(super) fn in_one_line(&self) -> String {
        if self.0.is_empty() { WORKING.to_owned() } else { self.words().join(", ") }
    }

    pub(super) fn lines(&self, mark_of: &dyn Fn(Requirement) -> Mark) -> Vec<String> {
        let line = |kind, words: &str| format!("{} {words}", mark_of(kind).sign());
        let mut lines: Vec<String> =
            self.0.iter().map(|(kind, words)| line(*kind, words)).collect();
        let is_listed = self.0.iter().any(|(kind, _)| *kind == Requirement::Failures);
        if lines.is_empty() || !is_listed && mark_of(Requirement::Failures) == Mark::Violated {
            lines.push(line(Requirement::Failures, WORKING));
        }
        lines
    }

    /// After a campaign or a probe, whose settings meet the requirements. A finding leaves all of them in doubt.
    pub fn after_test(&self, has_passed: bool) -> String {
        self.text(&|_| if has_passed { Mark::Holds } else { Mark::Inconclusive })
    }

    /// As an entry of a text.
    pub fn text(&self, mark_of: &dyn Fn(Requirement) -> Mark) -> String {
        let mut text = String::new();
        for (place, line) in self.lines(mark_of).iter().enumerate() {
            entry(&mut text, if place == 0 { "required" } else { "" }, line);
        }
        text
    }
}

/// Requirements in words, without marks.
pub(super) fn required(requirements: &Requirements) -> Vec<String> {
    Required::of(requirements).words()
}
