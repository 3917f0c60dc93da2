//! The requirements of a user in words, each with its mark.

use quorate_checker::Anomaly;
use quorate_databases::topology::Domain;
use quorate_explain::Sides;
use quorate_harness::promise::Condition;
use quorate_run::answer::{Content, Facts, Rank};
use quorate_run::judge::Mark;
use quorate_workload::guarantee::{RequiredModel, Requirement, Requirements, Syncing};

use super::counted;

#[derive(Debug, Clone, Default)]
pub struct Required(Vec<(Requirement, String)>, Option<Condition>);

/// What every requirement includes.
const WORKING: &str = "reads and writes work";

/// A reason says by itself what the writes do not survive.
const DURABLE: &str = "acknowledged writes survive";

/// The requirement to survive the loss of such a zone, and the zone's noun.
fn zone(domain: Domain) -> (Requirement, &'static str) {
    match domain {
        Domain::Region => (Requirement::DataCentre, "data centre"),
        _ => (Requirement::Rack, domain.name()),
    }
}

impl Required {
    pub fn of(requirements: &Requirements) -> Self {
        let condition = requirements.model().and_then(|model| match model {
            RequiredModel::Condition(condition) => Some(condition),
            RequiredModel::Implied(_) => None,
        });
        let mut all = Self(Vec::new(), condition);
        if let Some(model) = requirements.model() {
            let mut words = model.to_string();
            if let Some(usual) = requirements.usual_reads {
                let allows_stale_reads = !model.condition().forbids(Anomaly::StaleRead);
                words += if usual.needs_clocks { " if clocks agree" } else { "" };
                words += if allows_stale_reads && !usual.may_lag {
                    ", with reads only at the leader"
                } else {
                    ""
                };
            }
            all.add(Requirement::Consistency, words);
        }
        if requirements.durability {
            let zones =
                requirements.zones.iter().map(|domain| format!(" or a {}", zone(*domain).1));
            let zones: String = zones.collect();
            let needs_sync = requirements.syncing == Syncing::BeforeAck;
            let words = match (requirements.spares_only_disk, needs_sync) {
                (true, false) => format!("{DURABLE} a restart"),
                (true, true) => format!("{DURABLE} a power failure"),
                (false, false) => format!("{DURABLE} failovers and the loss of a disk{zones}"),
                (false, true) => {
                    format!("{DURABLE} failovers, power failures and the loss of a disk{zones}")
                }
            };
            all.add(Requirement::Durability, words);
        }
        if requirements.failures > 0 {
            let nodes = counted(requirements.failures.into(), "failed node");
            all.add(Requirement::Failures, format!("reads and writes survive {nodes}"));
        }
        for domain in &requirements.zones {
            let (kind, zone) = zone(*domain);
            all.add(kind, format!("reads and writes survive the loss of a {zone}"));
        }
        all
    }

    /// The required consistency, unless that is only implied by another model.
    pub(super) fn condition(&self) -> Option<Condition> {
        self.1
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

    /// A table with a mark for each requirement on both sides, and why the one side fails.
    pub(super) fn on_both_sides(
        &self,
        subject: &str,
        Sides { sides, remedy, .. }: &Sides,
    ) -> Facts {
        let mut rows =
            vec![vec![subject.to_owned(), sides[0].title.clone(), sides[1].title.clone()]];
        let is_measured =
            |kind: &Requirement| matches!(kind, Requirement::Latency | Requirement::Staleness);
        for (kind, words) in self.0.iter().filter(|(kind, _)| !is_measured(kind)) {
            let mut row = vec![if *kind == Requirement::Durability {
                DURABLE.to_owned()
            } else {
                words.clone()
            }];
            for side in sides {
                let depends_on_clocks = side.needs_clocks
                    && matches!(kind, Requirement::Consistency | Requirement::Durability);
                let is_missed = side.unmet.iter().any(|unmet| unmet.requirement == *kind);
                let mark = match (is_missed, depends_on_clocks) {
                    (true, _) => "✗",
                    (false, true) => "✓ if clocks agree",
                    (false, false) => "✓",
                };
                row.push(mark.to_owned());
            }
            rows.push(row);
        }
        let mut facts = Facts::default();
        facts.table(Rank::Decides, rows);
        for side in sides {
            for unmet in &side.unmet {
                facts.entry(Rank::Decides, "why", &format!("{}: {}.", side.title, unmet.why));
            }
        }
        facts.entry(Rank::Decides, "unknown", remedy);
        facts
    }

    /// After a campaign or a probe, whose settings meet the requirements. A finding leaves all of them in doubt.
    pub fn after_test(&self, has_passed: bool) -> Facts {
        self.facts(&|_| if has_passed { Mark::Holds } else { Mark::Inconclusive }, &[])
    }

    /// A fact for each requirement. One that is missed has all of its `reasons`, which are clauses.
    pub fn facts(
        &self,
        mark_of: &dyn Fn(Requirement) -> Mark,
        reasons: &[(Requirement, String)],
    ) -> Facts {
        let mut all = self.0.clone();
        let is_listed = all.iter().any(|(kind, _)| *kind == Requirement::Failures);
        if all.is_empty() || !is_listed && mark_of(Requirement::Failures) == Mark::Violated {
            all.push((Requirement::Failures, WORKING.to_owned()));
        }
        let mut facts = Facts::default();
        for (kind, words) in all {
            let own = reasons.iter().filter(|(other, _)| *other == kind);
            let why = own.map(|(_, why)| why.as_str()).collect::<Vec<_>>().join("; ");
            let text = match kind {
                // The headline or a finding has the reason, which may be a power failure.
                Requirement::Durability if why.is_empty() && mark_of(kind) == Mark::Violated => {
                    DURABLE.to_owned()
                }
                _ if why.is_empty() => words,
                Requirement::Durability => format!("{DURABLE}: {why}"),
                _ => format!("{words}: {why}"),
            };
            facts.add(Rank::Decides, Content::Requirement { mark: mark_of(kind), text });
        }
        facts
    }
}

/// Requirements in words, without marks.
pub(super) fn required(requirements: &Requirements) -> Vec<String> {
    Required::of(requirements).words()
}
