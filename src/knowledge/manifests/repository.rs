//! The files in which clusters are looked for, and which of them were used.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use rayon::prelude::*;

use super::labels::{selects, share_namespace};
use super::process::Process;
use super::render::files::{Documents, Files};
use super::render::helm::CHART;
use super::render::{Rendered, is_object, objects_in, render};
use super::terraform::{self, Resource, Source};
use super::tree::Tree;
use super::{Cluster, Input, compose, kubernetes, settings, signs, yaml};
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
    /// What could not be rendered.
    pub(super) unread: Vec<Cluster>,
    /// The paths of the files that belong to tests.
    pub(super) of_tests: BTreeSet<String>,
    /// The settings of clients, by names such as `spring.kafka.producer.acks`.
    pub(crate) settings: Vec<(String, Tree)>,
    /// Why files could not be parsed, by path.
    pub(super) broken: BTreeMap<String, String>,
    used: RefCell<BTreeSet<String>>,
    /// The versions and kinds of the objects that readers have taken.
    read: RefCell<BTreeSet<[String; 2]>>,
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
        || file_name(path) == "Kustomization"
        || extension(path) == "json" && text.contains("\"apiVersion\"")
        || extension(path) == "conf" && text.lines().any(|line| line.trim_end() == "bootstrap:")
        || is_listed && text.lines().any(|line| starts.iter().any(|it| line.starts_with(it)))
}

/// The candidates that belong to an object: those that are deployed with it, or else the nearest, and those of its own file first.
pub(crate) fn closest<T>(
    object: &Tree,
    candidates: impl IntoIterator<Item = T>,
    tree_of: impl Fn(&T) -> &Tree,
) -> Vec<T> {
    let prefer = |all: &mut Vec<T>, is_preferred: &dyn Fn(&Tree) -> bool| {
        if all.iter().any(|it| is_preferred(tree_of(it))) {
            all.retain(|it| is_preferred(tree_of(it)));
        }
    };
    let mut all: Vec<T> = candidates.into_iter().collect();
    prefer(&mut all, &|it| it.deployer.is_some() && it.deployer == object.deployer);
    let mut all = nearest(object.home(), all, |it| tree_of(it).home());
    // The overlays of one environment are usually in folders of the same name.
    prefer(&mut all, &|it| {
        it.deployer.is_some() && file_name(folder(it.home())) == file_name(folder(object.home()))
    });
    prefer(&mut all, &|it| it.path == object.path);
    all
}

/// The last of some ConfigMaps, unless they have different data.
pub(super) fn unambiguous<'a>(all: &[&'a Tree]) -> Option<&'a Tree> {
    let (last, others) = all.split_last()?;
    others.iter().all(|it| it.get("data").digest() == last.get("data").digest()).then_some(*last)
}

fn type_of(object: &Tree) -> [String; 2] {
    ["apiVersion", "kind"].map(|name| object.get(name).text().to_owned())
}

fn is_namesake(one: &Tree, other: &Tree) -> bool {
    one.at("metadata.name").is(other.at("metadata.name").text())
}

/// Whether a file belongs to tests. Beside a folder for production, `test` is an environment.
fn is_of_tests(path: &str, texts: &BTreeMap<String, String>) -> bool {
    let has = |start: String| {
        texts.range(start.clone()..).next().is_some_and(|(path, _)| path.starts_with(&start))
    };
    let is_theirs = |own: &str| match file_name(own) {
        "test" => {
            !["prod", "prd", "stag", "dev/"]
                .iter()
                .any(|it| has(format!("{}{it}", own.trim_end_matches("test"))))
                && !own.ends_with("overlays/test")
        }
        name => [
            "tests",
            "testdata",
            "__tests__",
            "fixtures",
            "e2e",
            "integrationTest",
            "integration-tests",
        ]
        .contains(&name),
    };
    path.match_indices('/').any(|(end, _)| is_theirs(&path[..end]))
        || file_name(path).starts_with("application-test.")
}

/// The words of files that name no database, but may change one.
const INDIRECT: [&str; 9] = [
    "kind: poddisruptionbudget",
    "kind: configmap",
    "kind: secret",
    "scaletargetref",
    "kustomization",
    "fluxcd.io",
    "argoproj.io",
    "services:",
    "compose",
];

impl Repository {
    pub(super) fn new(mut texts: BTreeMap<String, String>, input: Input) -> Self {
        // The output of a tool may have been copied from a terminal or a web page.
        for (_, text) in
            texts.iter_mut().filter(|(path, _)| ["txt", "out", ""].contains(&extension(path)))
        {
            *text = without_colours(text).replace('\u{a0}', " ");
        }
        let is_listed = input.root.is_none();
        let of_tests =
            texts.keys().filter(|path| !is_listed && is_of_tests(path, &texts)).cloned().collect();
        let mut all = Self { texts, is_listed, of_tests, ..Self::default() };
        let parsed = all.parse();
        let or_empty = |(path, own): (&String, &Documents)| {
            own.clone().unwrap_or_else(|_| vec![Tree::of_file(path, "")])
        };
        let mut documents: Vec<Tree> = parsed.iter().flat_map(or_empty).collect();
        all.broken = parsed
            .iter()
            .filter_map(|(path, it)| Some((path.clone(), it.as_ref().err()?.clone())))
            .collect();
        let unparsed: Vec<String> = all
            .candidates()
            .map(|it| it.0.to_owned())
            .filter(|it| !parsed.contains_key(it))
            .collect();
        let files = Files {
            root: &input.root.unwrap_or_default(),
            texts: &all.texts,
            parsed: parsed.into(),
        };
        let Rendered { mut objects, projects, unread, consumed } =
            render(files, &documents, input.may_fetch);
        all.broken.retain(|path, _| !consumed.contains(path));
        documents.retain(|it| !consumed.contains(&*it.path));
        // A patch that its kustomization does not list is no object.
        let is_leftover = |own: &Tree| {
            all.texts.contains_key(&beside(&own.path, "kustomization.yaml"))
                && objects.iter().any(|it| {
                    is_namesake(it, own)
                        && type_of(it) == type_of(own)
                        && folder(it.home()) == folder(&own.path)
                })
        };
        let plain: Vec<Tree> =
            objects_in(documents.clone()).into_iter().filter(|it| !is_leftover(it)).collect();
        objects.extend(plain);
        for object in objects {
            all.objects.entry(object.get("kind").text().to_owned()).or_default().push(object);
        }
        documents.retain(|it| !is_object(it) && all.is_relevant(it));
        let of_objects = all
            .objects
            .values()
            .flatten()
            .filter(|it| all.is_relevant(it))
            .flat_map(|it| kubernetes::processes(&all, it));
        let processes =
            projects.iter().flat_map(|it| compose::processes(&all, it)).chain(of_objects);
        let processes: Vec<Process> = processes.filter(|it| !it.instances.is_empty()).collect();

        let unparsed = unparsed.iter().filter(|it| !consumed.contains(*it));
        let mut found: Vec<_> = unparsed
            .flat_map(|it| settings::of_file(it, &Tree::of_file(it, &all.texts[it])))
            .collect();
        found.extend(documents.iter().flat_map(settings::of_document));
        found.extend(all.settings_of_objects(&processes));
        found.retain(|(name, value)| {
            !name.starts_with("%test")
                && super::all().any(|it| settings::is_of_client(it, name, value))
        });
        let deployers = all
            .objects
            .values()
            .flatten()
            .filter_map(|it| Some(it.deployer.as_ref()?.path.clone()));
        // A plain Compose file is only used if a reader takes one of its services.
        let is_part = |path: &String| {
            projects.iter().all(|it| it.document.deployer.is_some() || *it.document.path != **path)
        };
        all.used.get_mut().extend(consumed.into_iter().filter(is_part).chain(deployers));
        all.add_modules();
        Self { documents, processes, settings: found, unread, ..all }
    }

    pub(super) fn is_of_tests(&self, path: &str) -> bool {
        is_of_tests(path, &self.texts)
    }

    fn is_relevant(&self, document: &Tree) -> bool {
        self.is_listed || document.deployer.is_some() || self.relevant.contains(&*document.path)
    }

    /// The settings that these processes, and all other objects, may have for their clients.
    fn settings_of_objects(&self, processes: &[Process]) -> Vec<(String, Tree)> {
        let mut found = Vec::new();
        let mut add = |owner: &Tree, own: Vec<(String, Tree)>| {
            found.extend(
                own.into_iter()
                    .map(|(name, it)| (name, Tree { deployer: owner.deployer.clone(), ..it })),
            );
        };
        for process in processes {
            add(&process.place, settings::of_process(process));
        }
        // Any other kind may have the variables of a client, as a CronJob and the values of a release do.
        let others = self
            .objects
            .iter()
            .filter(|(kind, _)| !kubernetes::WORKLOADS.contains(&kind.as_str()))
            .flat_map(|it| it.1);
        for object in others.filter(|it| self.is_relevant(it)) {
            add(object, settings::of_object(object));
        }
        for map in self.objects("ConfigMap").filter(|it| self.is_relevant(it)) {
            add(map, map.get("data").entries().iter().flat_map(settings::of_entry).collect());
        }
        found
    }

    /// Notes which files name a database. Returns the documents of these, and of the files that may change them.
    fn parse(&mut self) -> BTreeMap<String, Documents> {
        let (is_listed, of_tests) = (self.is_listed, &self.of_tests);
        let has_charts = self.texts.keys().any(|path| file_name(path) == CHART);
        let parsed = self.texts.par_iter().map(|(path, text)| {
            let lower = format!("{path}\n{text}").to_ascii_lowercase();
            let is_yaml = is_yaml(path, text, is_listed);
            let is_relevant = super::names_database(&lower)
                || extension(path) != "js" && signs::may_name_product(&lower);
            let is_wanted = || {
                is_listed
                    || is_relevant
                    || has_charts
                    || INDIRECT.iter().any(|it| lower.contains(it))
            };
            (
                path,
                is_relevant,
                (is_yaml && !of_tests.contains(path) && is_wanted())
                    .then(|| yaml::documents(path, text)),
            )
        });
        let parsed: Vec<_> = parsed.collect();
        self.relevant = parsed.iter().filter(|it| it.1).map(|it| it.0.clone()).collect();
        parsed
            .into_iter()
            .filter_map(|(path, _, documents)| Some((path.clone(), documents?)))
            .collect()
    }

    /// The other objects that are deployed with one, and whose pods a selector matches.
    pub(super) fn neighbours(&self, object: &Tree, selector: &Tree) -> Vec<&Tree> {
        let is_selected = |it: &&Tree| {
            let labels = it.at("spec.template").or((*it).clone()).at("metadata.labels");
            selects(selector, &labels)
                && it.scope() == object.scope()
                && share_namespace(it, object)
                && !is_namesake(it, object)
        };
        kubernetes::WORKLOADS
            .iter()
            .filter(|it| **it != "Job")
            .flat_map(|kind| self.objects(kind))
            .filter(is_selected)
            .collect()
    }

    /// Whether something is deployed with another variant of an object, and so not with this one.
    pub(crate) fn is_of_variant(&self, part: &Tree, object: &Tree) -> bool {
        part.deployer != object.deployer
            && match part.deployer {
                Some(_) => self.objects(object.get("kind").text()).any(|it| {
                    it.deployer == part.deployer
                        && (is_namesake(it, object) || it.path == object.path)
                }),
                // The kustomization beside it leaves it out.
                None => self.texts.contains_key(&beside(&part.path, "kustomization.yaml")),
            }
    }

    fn add_modules(&mut self) {
        let is_of_terraform = |path: &&String| {
            ["tf", "tfvars"].contains(&extension(path)) && !self.of_tests.contains(*path)
        };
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
        self.resources = terraform::resources(&modules, |kind| {
            signs::product(kind).is_some() || signs::is_hosted_cluster(kind)
        });
    }

    pub(crate) fn objects(&self, kind: &str) -> impl Iterator<Item = &Tree> + use<'_> {
        self.objects.get(kind).into_iter().flatten()
    }

    /// The path and the text of each file, apart from those of tests.
    pub(crate) fn texts(&self) -> impl Iterator<Item = (&str, &str)> {
        self.texts
            .iter()
            .filter(|it| !self.of_tests.contains(it.0))
            .map(|(path, text)| (&**path, &**text))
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
            is_fit.then(|| quorate_harness::support::text::read(path.as_ref()).ok()).flatten()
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

    /// The objects of a kind whose API group begins with one of these. The caller answers for them.
    pub(crate) fn take(&self, kind: &str, groups: &[&str]) -> Vec<&Tree> {
        let is_own =
            |it: &&Tree| groups.iter().any(|group| it.get("apiVersion").text().starts_with(group));
        let all: Vec<&Tree> =
            self.objects(kind).filter(is_own).inspect(|it| self.mark(it)).collect();
        self.read.borrow_mut().extend(all.iter().map(|it| type_of(it)));
        all
    }

    pub(super) fn has_read(&self, object: &Tree) -> bool {
        self.read.borrow().contains(&type_of(object))
    }

    pub(crate) fn mark_path(&self, path: &str) {
        self.used.borrow_mut().insert(path.to_owned());
    }

    /// The same for all files that describe a process.
    pub(crate) fn mark_process(&self, process: &Process) {
        self.taken.borrow_mut().insert((process.scope.clone(), process.name.clone()));
        let values = process.variables.iter().chain(&process.files).map(|(_, value)| value);
        let budget = process.pods.iter().flat_map(|pods| &pods.budget).map(|it| &it.place);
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
