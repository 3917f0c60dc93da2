//! What a test must show: what the user has stated, and otherwise the default requirement.

use anyhow::{Error, Result, ensure};
use quorate_checker::Anomaly;
use quorate_databases::cluster::Deployment;
use quorate_harness::promise::Condition;
use quorate_harness::protocol::Object;
use quorate_harness::support::warnings::warn;
use quorate_harness::world::WorldKind;
use quorate_output::report::{Required, cluster};
use quorate_run::answer::{Answer, Content, Facts, NOT_TESTED, Rank};
use quorate_run::judge::Mark;
use quorate_run::judge::gate::{Obstacle, Shortfall};
use quorate_workload::guarantee::{Question, Requirement, Requirements, Syncing, Unmet};
use quorate_workload::{Expectation, Workload};
use serde_json::json;

use crate::Reply;
use crate::request::Request;
use crate::request::resolve::Resolved;
use crate::request::sizes::deployment_of;
use crate::request::wanted::{as_options, waiver};

impl Request {
    /// Its workload for `run` and `torture`, which hold it to the default requirement unless something replaces that.
    pub fn test(&self, world: Option<WorldKind>) -> Result<Resolved> {
        self.hold_to_requirement(self.resolve(world)?)
    }

    /// Finds what the settings miss of that requirement, and lets the run look for a violation of it.
    pub(crate) fn hold_to_requirement(&self, mut resolved: Resolved) -> Result<Resolved> {
        if self.wanted.has_limit() {
            warn("a test checks no limit on latency or stale reads; `quorate compare` does");
        }
        let workload = &resolved.workload;
        let has_expectation = self.expect.is_some()
            || self.file.as_ref().is_some_and(|file| file.content.has("expect"));
        let deployment = resolved.deployment().ok().filter(|_| has_rule(workload));
        let required = match &deployment {
            None => None,
            Some(deployment) if !has_expectation => usual_of(workload, deployment)
                .map(|usual| self.wanted.over(usual))
                .transpose()
                .map_err(Error::msg)?,
            // As in `explain`, a write that only one disk has is not durable.
            Some(_) => (workload.expect == Expectation::Durable)
                .then(|| Requirements { durability: true, ..Requirements::default() }),
        };
        let Some((required, deployment)) = required.zip(deployment) else {
            resolved.ensure_requirements_for_clients()?;
            return Ok(resolved);
        };
        let shortfall = resolved.shortfall(&deployment, &required)?;
        if !has_expectation && self.wanted.consistency.is_none() {
            resolved.look_for_violations_of(&required, shortfall.as_ref());
        }
        resolved.missed = shortfall.map(|shortfall| (required, shortfall));
        Ok(resolved)
    }
}

/// Whether the rule of a database or a protocol is about what this workload does. A script and a runbook have a purpose
/// of their own, and the user's own store says itself what it promises.
fn has_rule(workload: &Workload) -> bool {
    let usual_object =
        workload.real().map_or(Some(&Object::Register), |real| real.system.facts().objects.first());
    let object = workload.clients.registers.object;
    (object == Object::Register || Some(&object) == usual_object)
        && !workload.has_fixed_steps()
        && !workload.has_declared_guarantee()
}

/// The default requirement; `None` for a protocol that the user has named, which is expected to be linearizable.
fn usual_of(workload: &Workload, deployment: &Deployment) -> Option<Requirements> {
    let config = deployment.config(deployment.datasets.first()?).ok()?;
    Requirements::usual(&config.choice().ok()?).or_else(|| {
        let store = workload.plain_store().filter(|_| workload.like.is_none())?;
        Some(Requirements {
            syncing: Syncing::BeforeAck,
            ..Requirements::of_quorums(Condition::Linearizable, store.n)
        })
    })
}

impl Resolved {
    pub fn ensure_requirements_for_clients(&self) -> Result<()> {
        ensure!(
            self.stated.is_some() || self.clients_in.is_none(),
            "--clients-in says whom requirements are for; expected --consistency or --failures as well"
        );
        Ok(())
    }

    pub(crate) fn deployment(&self) -> Result<Deployment> {
        match &self.cluster {
            Some(options) => {
                options.clone().at_start_of(&self.workload).deployment().map_err(Error::msg)
            }
            None => deployment_of(&self.workload),
        }
    }

    /// The clients and the faults that the settings are held to. What a fault does to real nodes is for the run to show: a
    /// wiped member of etcd is replaced, whereas the simulator restarts it empty.
    pub fn question(&self) -> Question {
        let question = if self.workload.is_real() {
            Question::default()
        } else {
            Question::of(&self.workload)
        };
        Question { clients_in: self.clients_in.clone(), ..question }
    }

    fn shortfall(
        &self,
        deployment: &Deployment,
        required: &Requirements,
    ) -> Result<Option<Shortfall>> {
        if let Some(region) = &self.clients_in {
            let has_regions = deployment.topology.nodes.iter().any(|node| !node.region.is_empty());
            ensure!(has_regions, "--clients-in {region}: needs several data centres in --rf");
        }
        Shortfall::find(deployment, &self.question(), required).map_err(Error::msg)
    }

    /// Chooses what the run expects, so that it shows a counterexample of whatever is required and may be violated.
    fn look_for_violations_of(&mut self, required: &Requirements, shortfall: Option<&Shortfall>) {
        let workload = &mut self.workload;
        let misses = |kind| shortfall.is_some_and(|shortfall| shortfall.misses(kind));
        let needs_fresh_reads =
            required.condition.is_some_and(|condition| condition.forbids(Anomaly::StaleRead));
        let is_for_all_clients =
            required.condition == Some(Condition::Linearizable) && self.clients_in.is_none();
        if workload.clients.registers.object == Object::Register
            && (is_for_all_clients || needs_fresh_reads && misses(Requirement::Consistency))
        {
            workload.expect = Expectation::Linearizable;
            return;
        }
        workload.expect = Expectation::Promise;
        if required.durability {
            workload.look_for_lost_writes();
        }
    }

    /// The answer if no test could pass, since the settings miss what the user has stated, or cannot serve clients.
    pub fn obstacle(&self) -> Result<Option<Reply>> {
        if self.stated.is_none() && (self.cluster.is_none() || self.workload.is_real()) {
            return Ok(None);
        }
        let found = Obstacle::find(
            &self.workload,
            &self.deployment()?,
            self.stated.as_ref(),
            self.clients_in.as_deref(),
        );
        let Some(Obstacle { headline, unmet, marks }) = found.map_err(Error::msg)? else {
            return Ok(None);
        };
        let name = &self.workload.name;
        let mut facts = Facts::default();
        facts.paragraph(Rank::Decides, &cluster(&self.workload, false, None));
        if let Some(requirements) = &self.stated {
            facts.append(
                Required::of(requirements).facts(&|kind| marks.get(kind), &reasons(&unmet)),
            );
        }
        facts.entry(Rank::Weakens, NOT_TESTED, "Anything, since no test could change this answer.");
        let json = json!({ "headline": headline, "workload": name, "unmet": unmet });
        Ok(Some(Reply::new(name, Answer::new(headline, facts), json)))
    }

    /// What the settings lack, and how to accept that. Beside a counterexample, the rule is only background.
    pub fn shortfall_facts(&self, has_counterexample: bool) -> Facts {
        let mut facts = Facts::default();
        let Some((required, shortfall)) = &self.missed else { return facts };
        let mark = |kind| if shortfall.misses(kind) { Mark::Violated } else { Mark::Inconclusive };
        let all = Required::of(required).facts(&mark, &reasons(&shortfall.unmet));
        let missed = all.such(&|fact| {
            matches!(fact.content, Content::Requirement { mark: Mark::Violated, .. })
        });
        facts.append_at_most(Rank::Decides.only_if(!has_counterexample), missed);
        // An expectation cannot be waived, and whoever tries plain quorums wants to see them fail.
        let is_demonstration = has_counterexample && self.workload.plain_store().is_some();
        if let Some(waiver) = waiver(shortfall).filter(|_| required.condition.is_some()) {
            let text = format!("If these settings are intended, add{}.", as_options(&waiver));
            facts.entry(Rank::Decides.only_if(!is_demonstration), "to accept", &text);
        }
        facts
    }
}

fn reasons(unmet: &[Unmet]) -> Vec<(Requirement, String)> {
    unmet.iter().map(|unmet| (unmet.requirement, unmet.why.clone())).collect()
}
