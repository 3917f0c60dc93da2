//! Resolves one configuration for each application: its files, then a profile, then the variables of its container.

use std::collections::BTreeMap;

use super::settings::{self, dotted};
use crate::paths::{beside, file_name, folder};
use crate::process::Process;
use crate::tree::{Setting, Tree};

/// The settings with which an application may run.
#[derive(Debug, Clone, Default)]
pub(crate) struct Application {
    /// Its variants, one for each profile or container, have the same name.
    pub name: String,
    /// A name has several values if it is open which of them applies.
    pub settings: Vec<Setting>,
    /// Whether other files may add settings, so that a missing one need not have its default.
    pub is_partial: bool,
}

/// The files of an application.
#[derive(Default)]
struct Layers {
    base: Vec<Setting>,
    profiles: BTreeMap<String, Vec<Setting>>,
}

/// The settings of `lower`, except for the names that `upper` has.
fn merged(lower: &[Setting], upper: &[Setting]) -> Vec<Setting> {
    let kept = lower.iter().filter(|(name, _)| upper.iter().all(|(other, _)| other != name));
    kept.chain(upper).cloned().collect()
}

/// The profile of a file that Spring and its relatives merge with others; empty for the base. `None` for other files.
fn profile_of(path: &str) -> Option<&str> {
    let stem = file_name(path).rsplit_once('.')?.0.strip_prefix("application")?;
    if stem.is_empty() { Some("") } else { stem.strip_prefix('-') }
}

/// By application. One with several files has the name of their folder.
fn layers(settings: &[&Setting]) -> BTreeMap<String, Layers> {
    let mut all = BTreeMap::<String, Layers>::new();
    for (name, value) in settings.iter().copied() {
        let is_included = settings.iter().any(|(_, other)| {
            folder(&other.path) == folder(&value.path)
                && profile_of(&other.path).is_some()
                && other.text().ends_with(file_name(&value.path))
        });
        let profile = profile_of(&value.path).or(is_included.then_some(""));
        let home =
            profile.map_or_else(|| value.path.to_string(), |_| format!("{}/", folder(&value.path)));
        let own = all.entry(home).or_default();
        // Quarkus has the profile in the name.
        let (profile, name) = name
            .strip_prefix('%')
            .and_then(|it| it.split_once('.'))
            .unwrap_or((profile.unwrap_or_default(), name));
        let layer = if profile.is_empty() {
            &mut own.base
        } else {
            own.profiles.entry(profile.to_owned()).or_default()
        };
        layer.push((name.to_owned(), value.clone()));
    }
    all
}

/// Whether a container is built from a folder that has these files.
fn builds(process: &Process, home: &str) -> bool {
    let build = process.place.get("build");
    let context = beside(&process.place.path, build.get("context").or(build.clone()).text());
    build.exists() && (context.is_empty() || home.starts_with(&format!("{context}/")))
}

impl Layers {
    /// The settings with the profiles of a container, or else with each profile. Without one, they are perhaps not all.
    fn variants(&self, container: Option<&Process>) -> Vec<(Vec<Setting>, bool)> {
        const ACTIVE: [&str; 3] =
            ["SPRING_PROFILES_ACTIVE", "QUARKUS_PROFILE", "MICRONAUT_ENVIRONMENTS"];
        let active = container.map_or_default(|it| it.any_variable(&ACTIVE));
        if !active.text().is_empty() && !active.text().contains('$') {
            let own = active.text().split(',').filter_map(|name| self.profiles.get(name.trim()));
            return vec![(own.fold(self.base.clone(), |all, own| merged(&all, own)), false)];
        }
        let base = (!self.base.is_empty()).then(|| (self.base.clone(), !self.profiles.is_empty()));
        base.into_iter()
            .chain(self.profiles.values().map(|own| (merged(&self.base, own), false)))
            .collect()
    }
}

/// Replaces each placeholder by all values that these containers give its variable, or else by its default.
fn with_variables(all: &[Setting], containers: &[&Process]) -> Vec<Setting> {
    let lookup = |name: &str| -> Vec<Tree> {
        let value = |it: &&Process| {
            it.variables.iter().rfind(|(own, _)| dotted(own) == dotted(name)).map(|it| it.1.clone())
        };
        containers.iter().filter_map(value).collect()
    };
    let of_one = |(name, value): &Setting| {
        settings::resolved(value, &lookup)
            .into_iter()
            .map(|value| (name.clone(), value))
            .collect::<Vec<_>>()
    };
    all.iter().flat_map(of_one).collect()
}

/// The applications with these settings. `containers` are those that run beside their cluster.
pub(crate) fn of(settings: &[&Setting], containers: &[&Process]) -> Vec<Application> {
    let is_same = |one: &Setting, other: &Setting| {
        (&one.0, &one.1.path, one.1.line) == (&other.0, &other.1.path, other.1.line)
    };
    let of_container = |process: &&Process| {
        let mut own = settings::of_process(process);
        own.retain(|it| settings.iter().any(|other| is_same(it, other)));
        own
    };
    let own: Vec<Vec<Setting>> = containers.iter().map(of_container).collect();
    let is_of_file = |it: &&Setting| !own.iter().flatten().any(|other| is_same(it, other));
    let files = layers(&settings.iter().copied().filter(is_of_file).collect::<Vec<_>>());
    let mut all = Vec::new();
    for (name, layers) in &files {
        let mut add = |container: Option<&Process>, upper: &[Setting], variables: &[&Process]| {
            for (lower, is_partial) in layers.variants(container) {
                let settings = with_variables(&merged(&lower, upper), variables);
                all.push(Application { name: name.clone(), settings, is_partial });
            }
        };
        let runners: Vec<_> =
            containers.iter().zip(&own).filter(|(it, _)| builds(it, name)).collect();
        for (container, upper) in &runners {
            add(Some(container), upper, &[container]);
        }
        if runners.is_empty() {
            add(None, &[], containers);
        }
    }
    for (container, own) in containers.iter().zip(&own) {
        if !own.is_empty() && !files.keys().any(|name| builds(container, name)) {
            let settings = with_variables(own, &[container]);
            all.push(Application {
                name: container.name.clone(),
                settings,
                is_partial: !files.is_empty(),
            });
        }
    }
    all
}
