//! The guarantee that a run is tested for.

use quorate_databases::driver::Existing;
use quorate_databases::settings::DatabaseSettings;
use quorate_harness::promise::{Condition, Hazards, Promise, promise};
use quorate_harness::protocol::Configuration;

use super::durability::OfRun;
use super::{Breach, Cause, Consistency, Failure, Guaranteed, StepAnswer, Syncing};
use crate::{Target, Workload, promise_for_objects};

impl Workload {
    /// The guarantee of the configuration: by theory, by the system's documentation, or as the workload states it.
    pub fn promise(&self) -> Promise {
        let (store, strongest) =
            (self.promise_of_store(), self.clients.registers.object.kind().strongest);
        // An object that a store promises by name relies on nothing else.
        if self.stated_promise() == Some(strongest)
            && store.condition == strongest
            && self.clients.fencing
        {
            return store;
        }
        promise_for_objects(&self.clients, store)
    }

    pub(crate) fn promise_of_store(&self) -> Promise {
        let promise = self.promise_of_settings();
        let condition = promise.condition;
        match self.breach(condition) {
            Some(breach) => {
                let search = || self.remedy(condition).unwrap_or_default();
                breach.remainder(promise, self.is_like_cassandra(), search)
            }
            // No check is known for one order of the writes if reads do not say which delete they saw.
            None if promise.condition == Condition::Regular && self.has_deletes() => {
                Promise { condition: Condition::WeaklyRegular, ..promise }
            }
            None => promise,
        }
    }

    fn is_like_cassandra(&self) -> bool {
        let has_rules = |it: DatabaseSettings<'_>| (it.system.behaviour.rules)(&it).is_some();
        !self.is_described() && self.like.as_ref().is_none_or(|it| has_rules(it.choice()))
    }

    fn promise_of_settings(&self) -> Promise {
        let promise = match &self.target {
            Target::Installed(real) | Target::Existing(Existing { real, .. }) => {
                return self.promise_of_system(real);
            }
            Target::Program(program) => return program.promise(),
            Target::Simulated => self.promise_under(self.hazards()),
        };
        match self.guarantee_at_home(&self.config, self.hazards()) {
            Some(home) if home.condition > promise.condition => Promise {
                condition: home.condition,
                because: format!(
                    "all clients are in {}",
                    self.config.data_centres[home.data_centre].name
                ),
                rule: None,
                reason: "Their reads intersect their writes.".into(),
                remedy: String::new(),
                ..promise
            },
            _ => promise,
        }
    }

    /// What the settings of a simulated cluster guarantee, in the terms of its database.
    pub fn promise_under(&self, hazards: Hazards) -> Promise {
        let config = &*self.at_start(&self.config);
        let Some(like) = &self.like else { return promise(config, hazards) };
        let mut promise = like.choice().promise_of(config, like.differences, hazards);
        if config.levels.is_none() {
            promise.remedy = like.remedies.to_string();
        }
        promise
    }

    /// The model of the replicas that deletes or events happen to.
    fn replicas_under_events(&self) -> Option<Configuration> {
        (self.has_deletes() || self.has_store_events())
            .then(|| self.modelled_config().or_else(|| self.store()))?
    }

    fn breach(&self, across: Condition) -> Option<Breach> {
        self.events(&self.replicas_under_events()?, across, self.buffers_writes()).breach()
    }

    fn remedy(&self, across: Condition) -> Option<String> {
        Some(self.events(&self.replicas_under_events()?, across, self.buffers_writes()).remedy())
    }

    /// What holds at each step of its runbook.
    pub fn step_answers(&self) -> Vec<StepAnswer> {
        let Some(config) = self.replicas_under_events() else { return Vec::new() };
        self.events(&config, self.promise_of_settings().condition, self.buffers_writes()).steps()
    }

    /// Whether its deletes or events end a guarantee of its settings. No data centre then has one of its own.
    pub fn is_weakened_by_events(&self) -> bool {
        self.breach(self.promise_of_settings().condition).is_some()
    }

    /// The first step of its runbook that stops operations.
    pub fn outage(&self) -> Option<Cause> {
        self.runbook()?.outage(&self.replicas_under_events()?).map(Cause::Outage)
    }

    /// What holds under its own faults. Only the rule of a database can tell what further failures would do.
    pub fn guaranteed(&self) -> Guaranteed {
        let of_settings = self.promise_of_settings();
        let mut calm = self.clone();
        calm.runbook = None;
        let is_weaker = of_settings.condition < calm.promise_of_settings().condition;
        let breach =
            self.breach(of_settings.condition).or(is_weaker.then_some(Breach::Hazard(of_settings)));
        let promise = self.promise();
        let loss = match self.acknowledged_writes(&promise) {
            OfRun::MayBeLost(cause) => Some(cause),
            OfRun::Kept => None,
            // A run that requires durability then tests it, provided that its store guarantees anything.
            OfRun::Unknown => (promise.condition <= Condition::WrittenValues)
                .then(|| Cause::NoGuarantee(promise.clone())),
        };
        Guaranteed {
            consistency: Consistency {
                condition: promise.condition,
                needs_clocks: self.needs_clocks(),
                // Only the answer for its settings has these two.
                may_lag: false,
                breach: breach.filter(Breach::is_of_runbook),
            },
            syncing: Syncing::BeforeAck,
            durability: Vec::from_iter(loss.map(|cause| (Failure::Assumed, cause))),
            availability: Vec::from_iter(self.outage().map(|cause| (Failure::Assumed, cause))),
        }
    }
}
