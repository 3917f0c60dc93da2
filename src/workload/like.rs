//! The simulated cluster that models a database with its settings, and what that cluster guarantees.

use quorate_databases::cluster::Replication;
use quorate_databases::config_in_modes;
use quorate_databases::driver::RealCluster;
use quorate_databases::settings::{
    Assumption, DatabaseConfig, DatabaseSettings, Differences, PlainStore, QuorumStore, Settings,
    Value,
};
use quorate_databases::topology::Topology;
use quorate_harness::nemesis::{FaultKind, Targets};
use quorate_harness::promise::{Condition, Hazards, Promise, Survived};
use quorate_harness::protocol::{Configuration, Protocol, Setting};
use quorate_harness::runbook::Runbook;

use super::{File, Remedies, Workload};
use crate::remedies::remedies_of;

/// The database that a simulated cluster models.
#[derive(Debug, Clone)]
pub struct SimulatedDatabase {
    system: &'static Settings,
    /// At the start of the run.
    replicas: Replication,
    values: Vec<Value>,
    /// The settings as users of the system write them.
    pub settings: String,
    /// The changes that would strengthen its guarantee.
    pub remedies: Remedies,
    /// How many failures it survives; `None` if it has too many quorums to compute this.
    pub survived: Option<Survived>,
    /// How it differs from the cluster that models it.
    pub differences: Differences,
}

impl SimulatedDatabase {
    /// The settings of plain quorums besides R and W, which come first; none for any other database.
    pub fn plain_properties(&self) -> &[Value] {
        if self.system.name == quorate_databases::settings::PLAIN_QUORUMS {
            &self.values[2..]
        } else {
            &[]
        }
    }

    pub fn choice(&self) -> DatabaseSettings<'_> {
        DatabaseSettings {
            system: self.system,
            replicas: &self.replicas,
            values: self.values.clone(),
        }
    }
}

/// Settings are the same if users write them alike.
impl PartialEq for SimulatedDatabase {
    fn eq(&self, other: &Self) -> bool {
        self.choice().to_string() == other.choice().to_string()
    }
}

/// The cluster as the simulator configures it.
///
/// # Errors
/// If the configuration is impossible.
pub fn configuration_of(settings: &DatabaseSettings<'_>) -> Result<Configuration, String> {
    if let Some(config) = settings.system.behaviour.protocol {
        return settings.model().map(|_| config.clone());
    }
    let workload = File::of_model(settings.system.name.to_owned(), &settings.model()?).resolve();
    workload.map(|workload| workload.config).map_err(|error| error.to_string())
}

/// What it guarantees under these hazards; `None` if it is impossible.
pub fn promise_of_settings(settings: &DatabaseSettings<'_>, hazards: Hazards) -> Option<Promise> {
    Some(settings.promise_of(
        &configuration_of(settings).ok()?,
        settings.model().ok()?.differences,
        hazards,
    ))
}

/// What its guarantee under these hazards, and its rule, take for granted if each replica has a node.
pub fn assumptions_of_settings(
    settings: &DatabaseSettings<'_>,
    hazards: Hazards,
) -> Vec<Assumption> {
    assumptions_on(settings, &settings.topology(), hazards, |hazards| {
        Some(promise_of_settings(settings, hazards)?.condition)
    })
}

/// What the guarantee of settings under these hazards, and their rule on these nodes, take for granted. `guarantee` has the
/// condition under any hazards.
pub(crate) fn assumptions_on(
    settings: &DatabaseSettings<'_>,
    topology: &Topology,
    hazards: Hazards,
    guarantee: impl Fn(Hazards) -> Option<Condition>,
) -> Vec<Assumption> {
    let Some(own) = guarantee(hazards) else { return Vec::new() };
    let mut all = Assumption::general(hazards, guarantee);
    let of_system = (settings.system.behaviour.assumes)(settings, topology);
    all.retain(|general| {
        general.name != Assumption::DISKS || of_system.iter().all(|own| own.name != general.name)
    });
    all.extend(of_system);
    all.retain(|one| one.matters_for(own));
    // Clock skew leaves eventual consistency as it is, but not durability.
    let loses =
        |has_skew| configuration_of(settings).is_ok_and(|config| config.loses_to_clocks(has_skew));
    if own == Condition::Eventual
        && all.iter().all(|one| one.name != Assumption::CLOCKS)
        && loses(true)
        && !loses(hazards.clock_skew)
    {
        all.insert(
            0,
            Assumption::new(
                Assumption::WRITE_ORDER,
                "clocks agree; otherwise acknowledged writes can be lost",
            ),
        );
    }
    all
}

impl Workload {
    /// Names the workload after the configuration that its cluster models, and takes over the suggested changes.
    pub(super) fn set_like(
        &mut self,
        terms: &DatabaseConfig,
        skips_remedies: bool,
    ) -> Result<(), String> {
        let given = terms.choice()?;
        // In these cases, the fields of the model do not say everything.
        if self.has_fault(&FaultKind::REPLICATION_FACTOR)
            || given.system.behaviour.protocol.is_some()
        {
            self.config = self.model_of(&given)?;
        }
        self.config = self.with_rules_of(&given, self.config.clone());
        let replicas = match self.runbook().and_then(Runbook::first_factor) {
            Some(factor) => Replication::new(factor.into()).map_err(|error| error.to_string())?,
            None => terms.replicas.clone(),
        };
        let choice =
            DatabaseSettings { system: given.system, replicas: &replicas, values: given.values };
        if self.runbook().is_none() {
            self.name = choice.to_string();
        }
        self.like = Some(SimulatedDatabase {
            differences: choice.model()?.differences,
            settings: choice.settings(),
            remedies: if skips_remedies {
                Remedies { changes: Vec::new(), limit: None }
            } else {
                remedies_of(&choice, self.hazards())
            },
            survived: choice.survived(),
            system: choice.system,
            values: choice.values,
            replicas,
        });
        Ok(())
    }

    /// The simulated cluster for these settings. If the replication factor changes, it has a node for each replica that
    /// there may be, and its levels keep their names.
    pub(crate) fn model_of(&self, choice: &DatabaseSettings<'_>) -> Result<Configuration, String> {
        let config = configuration_of(choice)?;
        if !self.has_fault(&FaultKind::REPLICATION_FACTOR) {
            return Ok(self.with_rules_of(choice, config));
        }
        if !config.has_plain_quorums() {
            return Err("a change of the replication factor needs plain levels in one data centre, and timestamps".to_owned());
        }
        let largest = self.runbook().map_or(choice.n(), Runbook::largest_factor);
        let nodes = self.runbook().map_or(choice.n(), |runbook| runbook.ring.replication_factor);
        let replicas = &Replication::new(largest.into()).map_err(|error| error.to_string())?;
        let config = configuration_of(&DatabaseSettings { replicas, ..choice.clone() })?;
        Ok(self.with_rules_of(choice, config.on_nodes(nodes, choice.scales())))
    }

    /// Adds the rules of a database that only a runbook can show.
    fn with_rules_of(
        &self,
        choice: &DatabaseSettings<'_>,
        mut config: Configuration,
    ) -> Configuration {
        if let Some(rules) = self.runbook().and((choice.system.behaviour.rules)(choice)) {
            config.follow(rules);
        }
        config
    }

    /// The store that its N, R and W stand for; `None` for a product, or a protocol that the user has named or tuned.
    pub fn plain_store(&self) -> Option<PlainStore> {
        const OF_ANY_STORE: [Setting; 5] = [
            Setting::R,
            Setting::W,
            Setting::WRITE_BACK,
            Setting::ANTI_ENTROPY,
            Setting::DURABILITY,
        ];
        if let Some(database) = &self.like {
            return database.choice().plain_store();
        }
        let (config, names) = (&self.config, &self.node_names);
        let usual = Configuration::new(Protocol::Abd, config.n, config.r, config.w);
        let is_usual = |setting: Setting| {
            OF_ANY_STORE.contains(&setting)
                || setting.show(config, names) == setting.show(&usual, names)
        };
        let is_plain = !self.is_real() && self.like.is_none() && config.levels.is_none();
        let properties = QuorumStore::of_protocol(config).filter(|_| {
            is_plain && config.protocol == Protocol::Abd && Protocol::Abd.settings().all(is_usual)
        })?;
        Some(PlainStore::new(config.n, properties))
    }

    /// With so many nodes up and connected, a limit on downtime applies. One failed node is no excuse, unless it is the only one.
    pub fn nodes_that_must_serve(&self) -> u16 {
        let n = self.config.n;
        let survived = match (self.real(), &self.like) {
            (Some(real), _) => real.terms(n).and_then(|terms| terms.choice().ok()?.survived()),
            (None, Some(like)) => like.survived,
            (None, None) => quorate_harness::promise::survived(&self.config),
        };
        n.saturating_sub(survived.map_or((n - 1) / 2, |it| it.reads.min(it.writes)).max(1)).max(1)
    }

    /// Whether its name comes from the user or from a built-in workload, and not from its cluster.
    pub fn has_own_name(&self) -> bool {
        let of_system = self.real().map(|real| real.system.facts().name);
        let is_default = self.name == super::name::DEFAULT || of_system == Some(&self.name);
        self.runbook().is_some() || !(is_default || self.is_named_after_cluster())
    }

    /// What the folder of a run is named after.
    pub fn name_of_runs(&self) -> String {
        if self.name == super::name::DEFAULT && !self.is_real() {
            super::name::of_cluster(&self.config)
        } else {
            self.name.clone()
        }
    }

    /// Whether it simulates a database that keeps acknowledged writes in the memory of its process.
    pub fn buffers_writes(&self) -> bool {
        self.like.as_ref().is_some_and(|like| like.differences.buffers_writes)
    }

    /// The simulated cluster that models this workload's real system, under the same kinds of faults.
    ///
    /// # Errors
    /// If there is no such model, with the reason as a clause.
    pub fn model(&self) -> Result<Self, String> {
        let Some(real @ RealCluster { system, modes, .. }) = self.real() else {
            return Err("the protocol of an external program is unknown".to_owned());
        };
        let name = system.facts().name;
        let terms = config_in_modes(real, self.config.n).ok_or_else(|| {
            format!("{name} with read = {} and write = {} has no model", modes.read, modes.write)
        })?;
        let mut file = File::default();
        let model = file.like(&terms).and_then(|_| file.resolve());
        let mut model = model.map_err(|error| error.to_string())?;
        if self.runbook().is_some() {
            return Err("its runbook already says each step".to_owned());
        }
        model.clients.deletes = self.delete_weight();
        let buffers = model.buffers_writes();
        model.nemesis.clone_from(&self.nemesis);
        for fault in &mut model.nemesis {
            // The search finds the leader by its steps.
            for targets in fault.targets.iter_mut().filter(|it| **it == Targets::Leader) {
                *targets = Targets::One;
            }
            fault.value |= u64::from(buffers && fault.kind == &FaultKind::CRASH);
        }
        Ok(model)
    }
}

/// The strongest guarantee that the system documents or its settings allow, and the assumption on which the one
/// differs from the other; `None` if they are the same.
pub fn conditional_guarantee(cluster: &RealCluster) -> Option<(Condition, Assumption)> {
    let (config, own) = (
        cluster.database_config()?,
        cluster.system.db.promise(cluster.modes, &cluster.spec).condition,
    );
    let choice = config.choice().ok()?;
    let explained = promise_of_settings(&choice, Hazards::default())?.condition;
    if let Some(assumption) = cluster.relied_on().filter(|_| own > explained) {
        return Some((own, assumption.or_else(explained)));
    }
    let mut assumptions = assumptions_of_settings(&choice, Hazards::default()).into_iter();
    Some((explained, assumptions.find(|one| one.otherwise == Some(own))?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remedies::variations_of;
    use quorate_databases::MODELLED_SYSTEMS;
    use quorate_databases::settings::DatabaseSetting;

    #[test]
    fn every_system_means_something_that_runs() {
        for system in MODELLED_SYSTEMS {
            for n in ["1", "2", "3", "5"] {
                let (name, replicas) = (system.name.to_owned(), n.parse().unwrap());
                let config = DatabaseConfig { system: name, replicas, settings: Vec::new() };
                configuration_of(&config.choice().unwrap())
                    .unwrap_or_else(|error| panic!("{config:?}: {error}"));
            }
        }
    }

    #[test]
    fn the_text_of_a_translation_is_the_same_cluster() {
        for system in MODELLED_SYSTEMS {
            for replicas in ["3", "east=2,the west=3"] {
                let (name, replicas) = (system.name.to_owned(), replicas.parse().unwrap());
                let config = DatabaseConfig { system: name, replicas, settings: Vec::new() };
                let levels = |setting: &DatabaseSetting| matches!(setting.option, "read" | "write");
                for choice in variations_of(&config.choice().unwrap(), levels) {
                    let Ok(translation) = choice.translate() else { continue };
                    let text = format!("[cluster]\n{}", translation.cluster);
                    let workload = File::parse("".as_ref(), &text).unwrap().resolve();
                    let config = workload.ok().map(|workload| workload.config);
                    assert_eq!(config, configuration_of(&choice).ok(), "{choice}");
                }
            }
        }
    }
}
