//! The files in which clusters are looked for, and which of them were used.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use super::Cluster;
use super::labels::{selects, share_namespace};
use super::process::Process;
use super::reader::Reader;
use super::storage::Storage;
use super::terraform::Resource;
use super::tree::Tree;
use crate::paths::{BYTES_MAX, beside, file_name, folder, nearest};

#[derive(Default)]
pub struct Repository {
    /// The readers of all databases.
    pub(crate) readers: &'static [&'static Reader],
    /// By path.
    pub(crate) texts: BTreeMap<String, String>,
    /// Whether the user has named each file. Files that these refer to are then read from the disk.
    pub is_listed: bool,
    /// The paths of the files that name a database.
    pub(super) relevant: BTreeSet<String>,
    /// The documents of YAML that are neither Compose files nor objects of Kubernetes.
    pub documents: Vec<Tree>,
    /// The objects of Kubernetes, by their kind.
    pub(super) objects: BTreeMap<String, Vec<Tree>>,
    pub processes: Vec<Process>,
    pub resources: Vec<Resource>,
    /// What could not be rendered.
    pub(super) unread: Vec<Cluster>,
    /// The paths of the files that belong to tests.
    pub(super) of_tests: BTreeSet<String>,
    /// The settings of clients, by names such as `spring.kafka.producer.acks`.
    pub settings: Vec<(String, Tree)>,
    /// Why files could not be parsed, by path.
    pub(super) broken: BTreeMap<String, String>,
    pub(crate) used: RefCell<BTreeSet<String>>,
    /// The versions and kinds of the objects that readers have taken.
    pub(crate) read: RefCell<BTreeSet<[String; 2]>>,
    /// The processes that are part of any cluster, by their scope and name.
    pub(crate) taken: RefCell<BTreeSet<(String, String)>>,
    /// The processes that are part of the cluster of another database, by their scope and name.
    pub(crate) claimed: RefCell<BTreeSet<(String, String)>>,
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

pub(crate) fn type_of(object: &Tree) -> [String; 2] {
    ["apiVersion", "kind"].map(|name| object.get(name).text().to_owned())
}

/// Whether a file belongs to tests. Beside a folder for production, `test` is an environment.
pub(crate) fn is_of_tests(path: &str, texts: &BTreeMap<String, String>) -> bool {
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

impl Repository {
    pub(super) fn is_of_tests(&self, path: &str) -> bool {
        is_of_tests(path, &self.texts)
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
        crate::process::WORKLOADS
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

    /// What becomes of the data of a process when its container is replaced.
    pub(crate) fn storage_of(&self, process: &Process) -> Storage {
        process.storage(self.readers.iter().find_map(|reader| (reader.directories)(process)))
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
            is_fit.then(|| quorate_harness::support::text::read_lossy(path.as_ref()).ok()).flatten()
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
            .filter(|path| super::paths::may_describe(path))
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

pub(crate) fn is_namesake(one: &Tree, other: &Tree) -> bool {
    one.at("metadata.name").is(other.at("metadata.name").text())
}
