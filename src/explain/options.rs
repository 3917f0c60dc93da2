//! Builds a deployment from files and options. Options replace what files say, and nothing is dropped silently.

use quorate_databases::cluster::{Dataset, Deployment, Replication};
use quorate_databases::settings::behaviour::Given;
use quorate_databases::settings::{DatabaseConfig, Settings, Variant};
use quorate_databases::topology::{Origin, Placement};
use quorate_databases::{Database, files};
use quorate_harness::support::wording::some_of;

use super::{Checkout, file};

/// A cluster as the command line describes it. Lists of nodes, racks and regions are as the user typed them.
#[derive(Debug, Clone, Default)]
pub struct Options {
    /// The system; `None` to take it from the files.
    pub system: Option<String>,
    /// The path and the text of a deployment, or of the system's own files.
    pub files: Vec<(String, String)>,
    /// What a cluster has reported, instead of files.
    pub discovered: Option<Deployment>,
    /// The datasets to keep; all if empty.
    pub only: Vec<String>,
    /// The number of replicas.
    pub replicas: Option<Replication>,
    /// Settings by name.
    pub settings: Vec<(String, String)>,
    /// The number of nodes, such as `12`, or that of each region, such as `us=6`.
    pub counts: Vec<String>,
    /// The number of racks in each region, or their names.
    pub racks: Vec<String>,
    /// Nodes that fail together, such as `east=n1,n2`.
    pub zones: Vec<String>,
    /// Single nodes, such as `db3:region=eu,role=arbiter`.
    pub nodes: Vec<String>,
    /// The number of separate controllers, monitors or Sentinels, like [`counts`](Self::counts).
    pub controllers: Vec<String>,
    /// The nodes, racks and regions that are down, or `none`. The others are then known to be up.
    pub down: Vec<String>,
    /// The node, rack or region that has the leader.
    pub leader_in: Option<String>,
}

impl From<&DatabaseConfig> for Options {
    fn from(config: &DatabaseConfig) -> Self {
        Self {
            system: Some(config.system.clone()),
            replicas: Some(config.replicas.clone()),
            settings: config.settings.clone(),
            ..Self::default()
        }
    }
}

impl Options {
    /// The deployment, in which every dataset has its number of replicas, and there are nodes.
    ///
    /// # Errors
    /// If a file or an option is wrong, or does not apply to the system.
    pub fn deployment(&self) -> Result<Deployment, String> {
        let mut deployment = self.read()?;
        let name = self.system.as_ref().unwrap_or(&deployment.system);
        let system = match Variant::named(name) {
            Some((system, _)) => system,
            None => Settings::find(name, self.replicas.as_ref())?,
        };
        if !deployment.system.is_empty() {
            let of_files = Settings::find(&deployment.system, None)?;
            if of_files.name != system.name && !Database::has_both(of_files, system) {
                let (found, expected) = (of_files.name, system.name);
                return Err(format!("the files are those of {found}, not of {expected}"));
            }
        }
        system.name.clone_into(&mut deployment.system);
        self.select(&mut deployment.datasets)?;
        let concerns =
            |name: &String| name.is_empty() || self.only.is_empty() || self.only.contains(name);
        deployment.knowledge.unknowns.retain(|unknown| concerns(&unknown.dataset));
        let in_system = |problem| format!("{}: {problem}", system.name);
        if let Some(variant) = self.variant() {
            (variant.describe)(&mut deployment);
        }
        let mut settings = self.settings.clone();
        (system.behaviour.configure_dependencies)(&mut settings, &mut deployment)
            .map_err(in_system)?;
        for dataset in &mut deployment.datasets {
            take_size(dataset, system).map_err(in_system)?;
            let overwritten = apply_options(dataset, system, self.replicas.as_ref(), &settings);
            deployment.notes.extend(overwritten.map_err(in_system)?);
        }
        merge_dependencies(&mut deployment);
        self.arrange(system, &mut deployment)?;
        if let Ok(config) = deployment.config(&deployment.datasets[0])
            && let Ok(choice) = config.choice()
        {
            deployment.notes.extend(
                (system.behaviour.overruled)(&choice, &config.settings)
                    .into_iter()
                    .map(str::to_owned),
            );
        }
        Ok(deployment)
    }

    /// The form of the database that its name stands for. Files and clusters that run say more than a name.
    pub(super) fn variant(&self) -> Option<&'static Variant> {
        let (_, variant) = Variant::named(self.system.as_ref()?)?;
        (self.files.is_empty() && self.discovered.is_none()).then_some(variant)
    }

    fn read(&self) -> Result<Deployment, String> {
        if let Some(discovered) = &self.discovered {
            return Ok(discovered.clone());
        }
        match (&self.files[..], self.files.iter().find(|(_, text)| file::is_deployment(text))) {
            ([], _) if self.system.is_none() => {
                Err("expected a database, or its files after --from".to_owned())
            }
            ([], _) => {
                Ok(Deployment { datasets: vec![Dataset::described()], ..Deployment::default() })
            }
            ([(path, text)], Some(_)) => file::read(path, text),
            (_, Some((path, _))) => {
                Err(format!("{path} describes a whole deployment; expected no other file"))
            }
            (files, None) if quorate_manifests::are_among(files) => {
                Checkout::of_files(files, false)?.chosen(None)?.deployment.clone()
            }
            (files, None) => files::read(files),
        }
    }

    fn select(&self, datasets: &mut Vec<Dataset>) -> Result<(), String> {
        let names: Vec<&str> = datasets
            .iter()
            .map(|dataset| dataset.name.as_str())
            .filter(|name| !name.is_empty())
            .collect();
        if let Some(unknown) = self.only.iter().find(|name| !names.contains(&name.as_str())) {
            let expected = if names.is_empty() {
                "files with keyspaces or topics".to_owned()
            } else {
                some_of(&names)
            };
            return Err(format!("--only {unknown}: no such dataset; expected {expected}"));
        }
        datasets.retain(|dataset| self.only.is_empty() || self.only.contains(&dataset.name));
        if datasets.is_empty() {
            datasets.push(Dataset::default());
        }
        Ok(())
    }
}

/// A dataset stands for the dependency of its name, unless the servers read it at another level than the clients do.
fn merge_dependencies(deployment: &mut Deployment) {
    let level = |it: &Dataset| it.settings.iter().rfind(|(name, _)| name == "read").cloned();
    deployment.dependencies.retain_mut(|needed| {
        let Some(own) = deployment.datasets.iter().find(|it| it.name == needed.name) else {
            return true;
        };
        (needed.replicas, needed.placement) = (own.replicas.clone(), own.placement.clone());
        level(needed).zip(level(own)).is_some_and(|(needed, own)| needed != own)
    });
}

/// Takes the number of replicas from the setting that the system has for it.
fn take_size(dataset: &mut Dataset, system: &Settings) -> Result<(), String> {
    let is_size = |(name, _): &mut (String, String)| {
        system.behaviour.size_names.iter().any(|size| size.eq_ignore_ascii_case(name))
    };
    for (name, text) in dataset.settings.extract_if(.., is_size) {
        let size: Replication = text.parse().map_err(|problem| format!("{name}: {problem}"))?;
        dataset.origins.replicas = dataset.origins.settings.remove(&name).unwrap_or(Origin::Given);
        if let Some(other) = dataset.replicas.replace(size.clone()).filter(|other| *other != size) {
            return Err(format!(
                "{name}={text} conflicts with {other} replicas; expected one of the two"
            ));
        }
    }
    Ok(())
}

/// Replaces each mode that stands for several settings by these, so that one of them can change alone.
fn spell_out_modes(dataset: &mut Dataset, system: &Settings) {
    for (name, text) in std::mem::take(&mut dataset.settings) {
        let Some(row) = system.mode(&name, &text).filter(|row| row.settings.len() > 1) else {
            dataset.settings.push((name, text));
            continue;
        };
        let origin = dataset.origins.settings.get(&name).cloned().unwrap_or(Origin::Given);
        for (name, value) in row.settings {
            dataset.set(name, value, origin.clone());
        }
    }
}

/// Replaces the settings of a tool by those that it writes, among the old and the new ones. Returns what that overwrites.
fn spell_out_manager(
    dataset: &mut Dataset,
    system: &Settings,
    new: &mut Given,
) -> Result<Vec<String>, String> {
    let Some(manager) = system.behaviour.manager else { return Ok(Vec::new()) };
    let in_old = (manager.translate)(&Vec::new(), &mut dataset.settings)?;
    let in_new = (manager.translate)(&dataset.settings, new)?;
    Ok(in_old.into_iter().chain(in_new).collect())
}

/// Replaces the number of replicas and settings, under whichever of their names they were given. Returns a sentence for each
/// setting that a tool overwrites.
pub(super) fn apply_options(
    dataset: &mut Dataset,
    system: &Settings,
    replicas: Option<&Replication>,
    settings: &[(String, String)],
) -> Result<Vec<String>, String> {
    let mut new =
        Dataset { replicas: replicas.cloned(), settings: settings.to_vec(), ..Dataset::default() };
    take_size(&mut new, system)?;
    spell_out_modes(dataset, system);
    let overwritten = spell_out_manager(dataset, system, &mut new.settings)?;
    if let Some(replicas) = new.replicas {
        if matches!(dataset.placement, Some(Placement::Listed(_)))
            && dataset.replicas.as_ref() != Some(&replicas)
        {
            return Err(format!(
                "the files say where the replicas are; expected --change rf={replicas}"
            ));
        }
        dataset.set_replicas(replicas, Origin::Given);
    }
    for settings in [&mut dataset.settings, &mut dataset.strictest] {
        settings.retain(|old| !new.settings.iter().any(|new| system.is_same_setting(old, new)));
    }
    for (name, value) in new.settings {
        dataset.set(&name, value, Origin::Given);
    }
    Ok(overwritten)
}
