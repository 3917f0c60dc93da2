//! The workloads in the file of a saved finding: the run that failed, and the search that found it.

use quorate_databases::cluster::own_server::Chosen;
use quorate_harness::nemesis::FaultKind;
use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::file::{File, Place};
use super::resolve::Resolved;
use super::{Aspect, Expectation, Workload, system};
use crate::Target;

/// The tables of a workload file that say what is tested. The others say how.
pub const CLUSTER_TABLES: [&str; 6] = ["cluster", "system", "server", "sql", "maelstrom", "http"];

/// Where a file has the tables of a workload.
#[derive(Debug, Clone, Copy)]
pub(super) enum Part {
    Whole,
    /// In `finding.search`.
    Search,
}

impl Part {
    pub(super) fn parse<T: DeserializeOwned>(self, text: &str) -> Result<T, toml::de::Error> {
        #[derive(Deserialize)]
        struct Saved<T> {
            finding: Finding<T>,
        }
        #[derive(Deserialize)]
        struct Finding<T> {
            search: T,
        }
        match self {
            Self::Whole => toml::from_str(text),
            Self::Search => Ok(toml::from_str::<Saved<T>>(text)?.finding.search),
        }
    }
}

fn is_of_cluster(field: &str) -> bool {
    field.split_once('.').is_some_and(|(table, _)| CLUSTER_TABLES.contains(&table))
}

impl File {
    /// Its cluster, with the clients, the network and the faults of its table `finding.search`.
    pub fn search(&self) -> Resolved<Self> {
        let mut search = Self::parse_part(&self.source.path, &self.source.text, Part::Search)?;
        search
            .fields
            .extend(self.fields.clone().into_iter().filter(|(name, _)| is_of_cluster(name)));
        Ok(search)
    }

    #[must_use]
    pub fn without_script(&self) -> Self {
        let mut file = self.clone();
        file.fields.remove("script");
        file
    }

    /// Lets its script skip the steps that a fix has made impossible.
    pub fn make_script_lenient(&mut self) {
        if let Some(field) = self.fields.get_mut("script")
            && let toml::Value::String(script) = &mut field.value
        {
            script.push_str("\nlenient");
        }
    }

    pub fn set_name_and_expectation(&mut self, name: &str, expect: &str) {
        self.set("name", Place::Default, Some(name));
        self.set("expect", Place::Default, Some(expect));
    }

    /// Whether it has the same kind of nodes as a run.
    pub fn has_nodes_like(&self, other: &Workload) -> bool {
        let table = match &other.target {
            Target::Simulated => None,
            Target::Program(program) => Some(program.interface.name()),
            _ if other.own_server().is_some() => Some("server"),
            Target::Installed(_) | Target::Existing(_) => Some("system"),
        };
        let mut tables = self.given().filter_map(|(field, _)| Some(field.split_once('.')?.0));
        table == tables.find(|name| ["system", "server", "maelstrom", "http"].contains(name))
    }

    /// A campaign of a built-in system, with the cluster that was drawn for this run. On another one, a finding would not come
    /// back at its known rate.
    fn with_its_choices(&self, campaign: &Workload) -> Resolved<Workload> {
        let mut chosen = campaign.clone();
        let is_drawn = !campaign.varied.is_empty() && campaign.own_server().is_none();
        let Some(own) = is_drawn.then(|| self.resolve_to_run().ok()).flatten() else {
            return Ok(chosen);
        };
        let varies = |aspect| campaign.varied.contains(&aspect);
        if varies(Aspect::Nodes) {
            chosen
                .resize(own.config.n)
                .map_err(|conflict| self.source.problem(conflict.to_string()))?;
        }
        if let Some((real, own)) = chosen.target.real_mut().zip(own.real())
            && real.system == own.system
        {
            if varies(Aspect::Read) {
                real.modes.read = own.modes.read;
            }
            if varies(Aspect::Write) {
                real.modes.write = own.modes.write;
            }
            let spec = real.spec_mut();
            if varies(Aspect::Values) {
                (spec.clients.value_size, spec.clients.extra_keys) =
                    (own.spec.clients.value_size, own.spec.clients.extra_keys);
            }
            for (name, value) in &own.spec.server_settings {
                // The user may have removed any other setting as the fix.
                if varies(Aspect::Settings) && own.system.internals.may_draw(name, value) {
                    spec.server_settings.entry(name.clone()).or_insert_with(|| value.clone());
                }
            }
        }
        Ok(chosen)
    }

    /// Its load and its faults, on the cluster of another run.
    pub fn on_cluster_of(&self, other: &Workload) -> Resolved<Workload> {
        let mut file = self.clone();
        file.fields.retain(|name, _| !is_of_cluster(name));
        let Workload { mut target, config, node_names, like, varied, expect, .. } =
            self.with_its_choices(other)?;
        // The next release belongs to the faults, and the isolation level to the load.
        let has_upgrade = self.nemesis.iter().any(|raw| raw.is_of(&FaultKind::UPGRADE));
        if !has_upgrade && let Some(real) = target.real_mut() {
            real.spec_mut().programs.upgrade_to = None;
        }
        // A finding may only show with its settings, so it keeps those that the other run allows.
        if let Some((real, server)) = target.real_mut().zip(other.own_server()) {
            let own: Chosen = self.get_or("server.set", Chosen::new()).unwrap_or_default();
            let differences = |chosen: &Chosen| {
                own.iter().filter(|(name, value)| chosen.get(*name) != Some(value)).count()
            };
            let nearest = server
                .settings
                .combinations(&real.spec.settings, expect == Expectation::Promise)
                .into_iter()
                .min_by_key(differences);
            real.choose(nearest.unwrap_or_default());
        }
        // So it does with the setting that a campaign has drawn to make writes durable.
        if let Some(real) =
            target.real_mut().filter(|_| varied.contains(&Aspect::Settings) && other.draws_modes())
        {
            let own: toml::Table =
                self.get_or("system.settings", toml::Table::new()).unwrap_or_default();
            let drawn = real
                .system
                .lifecycle
                .and_then(|it| it.durable_setting(real.modes, real.spec(), config.n.into()));
            if let Some((name, value)) =
                drawn.and_then(|(name, _)| Some((name, own.get(name)?.as_str()?)))
            {
                real.spec_mut().settings.entry(name.to_owned()).or_insert_with(|| value.to_owned());
            }
        }
        let mut run = file.with_cluster(target, config, node_names)?;

        let has_transactions = run.clients.registers.object.has_transactions();
        if let Some(real) = run.target.real_mut() {
            if !has_transactions {
                real.modes.isolation = None;
            } else if real.modes.isolation.is_none() || varied.contains(&Aspect::Isolation) {
                real.modes.isolation = system::isolation(self, real.system)?;
            }
        }
        run.check().map_err(|conflict| self.source.problem(conflict.to_string()))?;
        run.live.start_timeout = other.live.start_timeout;
        Ok(Workload { like, varied, expect, ..run })
    }
}
