//! The files in which clusters are looked for, and which of them were used.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use rayon::prelude::*;

use super::process::Process;
use super::terraform::{self, Resource, Source};
use super::tree::Tree;
use super::{compose, kubernetes, settings, yaml};
use crate::databases::files::file::without_colours;

/// Larger files are data, not configuration.
pub(crate) const BYTES_MAX: u64 = 4 << 20;

#[derive(Debug, Default)]
pub(crate) struct Repository {
    /// By path.
    texts: BTreeMap<String, String>,
    /// Whether the user has named each file. Files that these refer to are then read from the disk.
    pub(crate) is_listed: bool,
    /// The paths of the files that name a database.
    pub(super) relevant: BTreeSet<String>,
    /// The documents of YAML that are neither Compose files nor objects of Kubernetes.
    pub(crate) documents: Vec<Tree>,
    /// The objects of Kubernetes, by their kind.
    pub(super) objects: BTreeMap<String, Vec<Tree>>,
    pub(crate) processes: Vec<Process>,
    pub(crate) resources: Vec<Resource>,
    /// What may be the settings of clients, by names such as `spring.kafka.producer.acks`.
    pub(crate) settings: Vec<(String, Tree)>,
    /// Why files could not be parsed, by path.
    pub(super) broken: BTreeMap<String, String>,
    used: RefCell<BTreeSet<String>>,
    /// The processes that are part of any cluster, by their scope and name.
    taken: RefCell<BTreeSet<(String, String)>>,
    /// The processes that are part of the cluster of another database, by their scope and name.
    claimed: RefCell<BTreeSet<(String, String)>>,
}

pub(crate) fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

pub(crate) fn extension(path: &str) -> &str {
    file_name(path).rsplit_once('.').map_or("", |(_, end)| end)
}

pub(crate) fn folder(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// The path that one file means by `other`.
pub(super) fn beside(path: &str, other: &str) -> String {
    let mut parts: Vec<&str> =
        if other.starts_with('/') { vec![""] } else { path.split('/').collect() };
    parts.truncate(parts.len() - usize::from(!other.starts_with('/')));
    for part in other.split('/').filter(|part| !["", "."].contains(part)) {
        if part == ".." && parts.last().is_some_and(|last| !["", ".", ".."].contains(last)) {
            parts.pop();
        } else {
            parts.push(part);
        }
    }
    parts.join("/")
}

/// The candidates whose files share the most folders with a path, and of these the closest.
pub(crate) fn nearest<T>(
    path: &str,
    candidates: impl IntoIterator<Item = T>,
    path_of: impl Fn(&T) -> &str,
) -> Vec<T> {
    let closeness = |candidate: &T| {
        let other = folder(path_of(candidate));
        (
            folder(path)
                .split('/')
                .zip(other.split('/'))
                .take_while(|(one, other)| one == other)
                .count(),
            other == folder(path),
        )
    };
    let mut all: Vec<T> = candidates.into_iter().collect();
    let best = all.iter().map(closeness).max();
    all.retain(|candidate| Some(closeness(candidate)) == best);
    all
}

/// Standard input and files with other names may be YAML, too.
fn is_yaml(path: &str, text: &str, is_listed: bool) -> bool {
    let starts = ["apiVersion:", "services:", "scope:"];
    ["yml", "yaml"].contains(&extension(path))
        || extension(path) == "conf" && text.lines().any(|line| line.trim_end() == "bootstrap:")
        || is_listed && text.lines().any(|line| starts.iter().any(|it| line.starts_with(it)))
}

impl Repository {
    pub(super) fn new(mut texts: BTreeMap<String, String>, is_listed: bool) -> Self {
        // The output of a tool may have been copied from a terminal or a web page.
        for (_, text) in
            texts.iter_mut().filter(|(path, _)| ["txt", "out", ""].contains(&extension(path)))
        {
            *text = without_colours(text).replace('\u{a0}', " ");
        }
        let parsed = texts.par_iter().filter_map(|(path, text)| {
            let lower = format!("{path}\n{text}").to_ascii_lowercase();
            let is_relevant = super::names_database(&lower);
            let is_wanted = is_listed
                || is_relevant
                || ["kind: poddisruptionbudget", "kind: configmap", "kustomization"]
                    .iter()
                    .any(|it| lower.contains(it));
            is_wanted.then(|| {
                (
                    path.clone(),
                    is_relevant,
                    is_yaml(path, text, is_listed).then(|| yaml::documents(path, text)),
                )
            })
        });
        let (parsed, mut all) =
            (parsed.collect::<Vec<_>>(), Self { texts, is_listed, ..Self::default() });
        let mut projects = Vec::new();
        for (path, is_relevant, documents) in parsed {
            match documents {
                Some(Ok(documents)) => {
                    for document in documents {
                        all.add(document, &mut projects);
                    }
                }
                Some(Err(why)) => drop(all.broken.insert(path.clone(), why)),
                None => {
                    all.settings
                        .extend(settings::of_file(&Tree::of_file(&path, &all.texts[&path])));
                }
            }
            all.relevant.extend(is_relevant.then_some(path));
        }
        all.remove_patches();
        // An override is part of the file that it is named after.
        let is_override = |it: &Tree| it.path.contains(".override.") && !is_listed;
        let of_projects = projects
            .iter()
            .filter(|it| !is_override(it))
            .flat_map(|it| compose::processes(&all, it));
        let is_relevant = |object: &&Tree| is_listed || all.relevant.contains(&*object.path);
        let of_objects = all
            .objects
            .values()
            .flatten()
            .filter(is_relevant)
            .flat_map(|it| kubernetes::processes(&all, it));
        all.processes =
            of_projects.chain(of_objects).filter(|it| !it.instances.is_empty()).collect();
        let variables = all.processes.iter().flat_map(|process| &process.variables);
        all.settings.extend(variables.map(|(name, value)| (settings::dotted(name), value.clone())));
        all.settings.extend(all.documents.iter().flat_map(settings::of_document));
        all.add_modules();
        all
    }

    fn add(&mut self, document: Tree, projects: &mut Vec<Tree>) {
        let kind = document.get("kind");
        if kind.text().ends_with("List") {
            document.get("items").items().iter().for_each(|item| self.add(item.clone(), projects));
        } else if !kind.text().is_empty() && document.get("apiVersion").exists() {
            self.objects.entry(kind.text().to_owned()).or_default().push(document);
        } else if compose::services(&document).exists() {
            projects.push(document);
        } else {
            self.documents.push(document);
        }
    }

    /// A patch of Kustomize looks like an object, but is only a part of one.
    fn remove_patches(&mut self) {
        let overlays = self
            .objects("Kustomization")
            .chain(&self.documents)
            .filter(|it| file_name(&it.path).starts_with("kustomization."));
        let lists: Vec<Tree> =
            overlays.flat_map(|it| [it.get("patches"), it.get("patchesStrategicMerge")]).collect();
        let path = |entry: &Tree| beside(&entry.path, entry.get("path").or(entry.clone()).text());
        let patches: BTreeSet<String> = lists.iter().flat_map(Tree::items).map(path).collect();
        for objects in self.objects.values_mut() {
            objects.retain(|object| !patches.contains(&*object.path));
        }
    }

    fn add_modules(&mut self) {
        let is_of_terraform = |path: &&String| ["tf", "tfvars"].contains(&extension(path));
        let mut folders: BTreeSet<&str> =
            self.relevant.iter().filter(is_of_terraform).map(|path| folder(path)).collect();
        // The caller of a module need not name its database.
        let has_any = !folders.is_empty();
        let may_call = |(path, text): &(&String, &String)| {
            has_any
                && extension(path) == "tf"
                && text
                    .lines()
                    .any(|line| line.trim_start().starts_with("source") && line.contains("\"."))
        };
        folders.extend(self.texts.iter().filter(may_call).map(|(path, _)| folder(path)));
        let mut modules = BTreeMap::<&str, Vec<Source<'_>>>::new();
        for (path, text) in self
            .texts
            .iter()
            .filter(|(path, _)| is_of_terraform(path) && folders.contains(folder(path)))
        {
            match Source::parse(path, text) {
                Ok(source) => modules.entry(folder(path)).or_default().push(source),
                Err(why) => drop(self.broken.insert(path.clone(), why)),
            }
        }
        self.resources = terraform::resources(&modules, super::names_database);
    }

    pub(crate) fn objects(&self, kind: &str) -> impl Iterator<Item = &Tree> + use<'_> {
        self.objects.get(kind).into_iter().flatten()
    }

    /// The path and the text of each file.
    pub(crate) fn texts(&self) -> impl Iterator<Item = (&str, &str)> {
        self.texts.iter().map(|(path, text)| (&**path, &**text))
    }

    /// The files that name a database, or all if the user has listed them.
    pub(crate) fn candidates(&self) -> impl Iterator<Item = (&str, &str)> {
        self.texts().filter(|(path, _)| self.is_listed || self.relevant.contains(*path))
    }

    /// A file that another one refers to.
    pub(super) fn file(&self, path: &str) -> Option<Tree> {
        let on_disk = || {
            let is_fit = self.is_listed
                && std::fs::metadata(path).is_ok_and(|it| it.is_file() && it.len() <= BYTES_MAX);
            is_fit.then(|| crate::support::text::read(path.as_ref()).ok()).flatten()
        };
        Some(Tree::of_file(path, &self.texts.get(path).cloned().or_else(on_disk)?))
    }

    pub(super) fn files_in(&self, path: &str) -> Vec<Tree> {
        let start = if path.is_empty() { String::new() } else { format!("{path}/") };
        let known = self
            .texts
            .range(start.clone()..)
            .map(|(path, _)| path)
            .take_while(|it| it.starts_with(&start));
        let mut paths: BTreeSet<String> = known.filter(|it| folder(it) == path).cloned().collect();
        let on_disk = self
            .is_listed
            .then(|| std::fs::read_dir(if path.is_empty() { "." } else { path }).ok())
            .flatten();
        paths.extend(
            on_disk
                .into_iter()
                .flatten()
                .flatten()
                .map(|entry| format!("{start}{}", entry.file_name().display())),
        );
        paths
            .iter()
            .filter(|path| super::may_describe(path))
            .filter_map(|path| self.file(path))
            .collect()
    }

    /// Notes that the file of a value is part of an answer.
    pub(crate) fn mark(&self, value: &Tree) {
        self.mark_path(&value.path);
    }

    pub(crate) fn mark_path(&self, path: &str) {
        self.used.borrow_mut().insert(path.to_owned());
    }

    /// The same for all files that describe a process.
    pub(crate) fn mark_process(&self, process: &Process) {
        self.taken.borrow_mut().insert((process.scope.clone(), process.name.clone()));
        let values = process.variables.iter().chain(&process.files).map(|(_, value)| value);
        let budget = process.pods.iter().flat_map(|pods| &pods.budget).map(|(_, place)| place);
        values
            .chain(budget)
            .chain([&process.place, &process.count])
            .for_each(|value| self.mark(value));
    }

    /// Notes that a process is judged with the database that it serves, and not by itself.
    pub(crate) fn claim(&self, process: &Process) {
        self.claimed.borrow_mut().insert((process.scope.clone(), process.name.clone()));
    }

    pub(crate) fn is_claimed(&self, process: &Process) -> bool {
        self.claimed.borrow().contains(&(process.scope.clone(), process.name.clone()))
    }

    pub(super) fn has_taken(&self, process: &Process) -> bool {
        self.taken.borrow().contains(&(process.scope.clone(), process.name.clone()))
    }

    pub(crate) fn is_used(&self, path: &str) -> bool {
        self.used.borrow().contains(path)
    }
}
