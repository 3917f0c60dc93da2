//! The default requirement: settings must be as safe as the usual safe setting of their database.

use quorate_databases::cluster::{Dataset, Deployment};
use quorate_databases::settings::DatabaseSettings;
use quorate_harness::promise::Condition;

use super::{Question, Requirements, UsualReads, answer_for, guarantee_for};

impl Requirements {
    /// What is required of these settings unless the user says otherwise; `None` if they have no vendor.
    ///
    /// They must have the consistency of the usual safe setting, with its assumptions. That is found without any fault of
    /// the user's question, so that naming one voids no requirement.
    pub fn usual(settings: &DatabaseSettings<'_>) -> Option<Self> {
        let config = settings.usual_safe_setting()?;
        let safe = config.choice().ok()?;
        let deployment = Deployment { topology: safe.topology(), ..Deployment::default() };
        let guarantee = guarantee_for(&deployment, &safe, &Question::default()).ok()?;
        let reads =
            UsualReads { needs_clocks: guarantee.needs_clocks(), may_lag: guarantee.may_lag };
        Some(Self {
            usual_reads: Some(reads),
            syncing: guarantee.syncing,
            ..Self::of_quorums(guarantee.promise.condition, settings.n())
        })
    }

    /// Whether settings meet these requirements if each replica has a node.
    pub fn are_met_by(&self, settings: &DatabaseSettings<'_>, question: &Question) -> bool {
        let deployment = Deployment { topology: settings.topology(), ..Deployment::default() };
        answer_for(&deployment, &Dataset::default(), settings, question)
            .is_ok_and(|answer| self.unmet(&answer).is_empty())
    }

    /// This consistency, and what majorities of so many replicas give: acknowledged writes survive a failover and one
    /// lost disk, and three or more replicas survive a failed node.
    pub fn of_quorums(condition: Condition, replicas: u16) -> Self {
        Self {
            spares_only_disk: replicas == 1,
            ..Self::new(Some(condition), true, (replicas > 2).into(), Vec::new())
        }
    }
}
