//! The clusters in a folder, or in the files that the user has listed.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use rayon::prelude::*;
use walkdir::{DirEntry, WalkDir};

use crate::databases::manifests::repository::{BYTES_MAX, extension, file_name, folder};
use crate::databases::manifests::tree::Tree;
use crate::databases::manifests::{self, Cluster, native};
use crate::explain::file;
use crate::support::wording::some_of;

/// Folders with what tools have fetched or built.
const FOREIGN: [&str; 7] =
    [".git", "node_modules", "target", "vendor", ".terraform", ".venv", "__pycache__"];

#[derive(Debug, Default)]
pub struct Checkout {
    /// The folder that all paths begin in; empty for listed files.
    root: PathBuf,
    texts: BTreeMap<String, String>,
    pub(super) clusters: Vec<Cluster>,
    pub(super) skipped: Vec<(String, String)>,
}

/// The text of a file. The error says why it is not read.
fn text_of(path: &Path) -> Result<String, String> {
    let found = std::fs::metadata(path).map_err(|error| error.to_string())?;
    if !found.is_file() {
        return Err("it is no regular file".to_owned());
    }
    if found.len() > BYTES_MAX {
        return Err(format!("it is larger than {} MiB", BYTES_MAX >> 20));
    }
    crate::support::text::read(path).map_err(|error| error.to_string())
}

impl Checkout {
    /// Reads a folder, without the checkout `other` if that is inside.
    pub fn of_folder(root: &Path, other: Option<&Path>) -> Result<Self, String> {
        std::fs::read_dir(root)
            .map_err(|error| format!("cannot read {}: {error}", root.display()))?;
        let other = other.and_then(|it| {
            Some(root.join(it.canonicalize().ok()?.strip_prefix(root.canonicalize().ok()?).ok()?))
        });
        let relative = |path: &Path| {
            path.strip_prefix(root).unwrap_or(path).to_string_lossy().replace('\\', "/")
        };
        let (mut paths, mut unread, mut skipped) = (Vec::new(), Vec::new(), Vec::new());
        let is_own = |entry: &DirEntry| {
            let is_folder = entry.depth() > 0 && entry.file_type().is_dir();
            let is_foreign = is_folder && FOREIGN.iter().any(|name| entry.file_name() == *name);
            if is_foreign && entry.file_name() != ".git" {
                skipped.push((
                    relative(entry.path()),
                    "tools fetch or build what is in this folder".to_owned(),
                ));
            }
            !(is_foreign || is_folder && other.as_deref() == Some(entry.path()))
        };
        for entry in WalkDir::new(root).into_iter().filter_entry(is_own) {
            match entry {
                Ok(entry) if entry.file_type().is_dir() => {}
                Ok(entry) => paths.push(entry.into_path()),
                Err(error) => unread.push((
                    relative(error.path().unwrap_or(root)),
                    "this folder cannot be read".to_owned(),
                )),
            }
        }
        let read = |path: &PathBuf| {
            Some(relative(path))
                .filter(|name| manifests::may_describe(name))
                .map(|name| (name, text_of(path)))
        };
        let mut texts = BTreeMap::new();
        for (path, text) in paths.par_iter().filter_map(read).collect::<Vec<_>>() {
            match text {
                Ok(text) => drop(texts.insert(path, text)),
                // Only these define clusters by themselves.
                Err(why) if ["yml", "yaml", "tf"].contains(&extension(&path)) => {
                    unread.push((path, why));
                }
                Err(why) => skipped.push((path, why)),
            }
        }
        let mut checkout = Self::of_texts(texts);
        let unread = unread
            .into_iter()
            .map(|(path, why)| Cluster::new(file_name(&path), &Tree::of_file(&path, ""), Err(why)));
        checkout.clusters.extend(unread);
        checkout.skipped.extend(skipped);
        Ok(Self { root: root.to_owned(), ..checkout })
    }

    fn of_texts(texts: BTreeMap<String, String>) -> Self {
        let is_own = |(path, text): &(String, String)| {
            extension(path) == "toml" && file::is_deployment(text)
        };
        let (own, others): (BTreeMap<_, _>, _) = texts.clone().into_iter().partition(is_own);
        let manifests::Survey { mut clusters, skipped } = manifests::survey(others, false);
        clusters.extend(own.iter().map(|(path, text)| Self::of_deployment(path, text)));
        Self { root: PathBuf::new(), texts, clusters, skipped }
    }

    fn of_deployment(path: &str, text: &str) -> Cluster {
        let deployment = file::read(path, text).map_err(|error| native::without_quote(&error));
        Cluster::new(
            file_name(path).trim_end_matches(".toml"),
            &Tree::of_file(path, ""),
            deployment,
        )
    }

    /// Each of these files must be part of a cluster. The user means it even if it is a single server.
    pub fn of_files(files: &[(String, String)]) -> Result<Self, String> {
        let mut clusters = match files {
            [(path, text)] if file::is_deployment(text) => vec![Self::of_deployment(path, text)],
            _ => manifests::read(files)?,
        };
        if clusters.iter().all(|cluster| cluster.is_single) {
            for cluster in &mut clusters {
                cluster.is_single = false;
            }
        }
        Ok(Self { texts: files.iter().cloned().collect(), clusters, ..Self::default() })
    }

    /// A path as the user would type it.
    pub(super) fn shown(&self, path: &str) -> String {
        let joined = self.root.join(path);
        joined.strip_prefix(".").unwrap_or(&joined).to_string_lossy().into_owned()
    }

    /// Whether [`Self::chosen`] needs a name.
    pub fn has_several(&self) -> bool {
        self.clusters.iter().filter(|cluster| !cluster.is_single).count() > 1
    }

    /// The first cluster that can be read, as [`Self::chosen`] names it, and its file and line; `None` if there is no cluster.
    pub fn first(&self) -> Result<Option<(String, String)>, String> {
        let best = self.clusters.iter().min_by_key(|it| (it.deployment.is_err(), it.is_single));
        let Some(Cluster { name, path, line, deployment, .. }) = best else { return Ok(None) };
        let path = self.shown(path);
        deployment.as_ref().map_err(|problem| format!("{path}:{line}: {problem}"))?;
        Ok(Some((format!("{path}:{name}"), format!("{path}:{line}"))))
    }

    /// The cluster with this name, file or `FILE:NAME`, or else the only one.
    pub fn chosen(&self, wanted: Option<&str>) -> Result<&Cluster, String> {
        let full = |cluster: &Cluster| format!("{}:{}", self.shown(&cluster.path), cluster.name);
        let is_meant = |cluster: &&Cluster| match wanted {
            Some(wanted) => [cluster.name.clone(), self.shown(&cluster.path), full(cluster)]
                .iter()
                .any(|name| name == wanted),
            None => !cluster.is_single || self.clusters.iter().all(|other| other.is_single),
        };
        let found: Vec<&Cluster> = self.clusters.iter().filter(is_meant).collect();
        let is_unique = |cluster: &Cluster| {
            self.clusters.iter().filter(|other| other.name == cluster.name).count() == 1
        };
        let names = |all: &mut dyn Iterator<Item = &Cluster>| {
            some_of(
                &all.map(|it| if is_unique(it) { it.name.clone() } else { full(it) })
                    .collect::<Vec<_>>(),
            )
        };
        match (&found[..], wanted) {
            ([only], _) => Ok(only),
            _ if self.clusters.is_empty() => Err("the files describe no cluster that Quorate reads; docs/repositories.md lists those".to_owned()),
            ([], wanted) => Err(format!("--cluster {}: expected one of {}", wanted.unwrap_or_default(), names(&mut self.clusters.iter()))),
            (several, _) => {
                Err(format!("the files describe several clusters; expected --cluster with one of {}", names(&mut several.iter().copied())))
            }
        }
    }

    /// What a cluster of `head` was in this checkout. It may have moved, or have another name.
    pub(super) fn counterpart(&self, cluster: &Cluster, head: &Self) -> Option<&Cluster> {
        let is_same =
            |one: &Cluster, other: &Cluster| (&one.path, &one.name) == (&other.path, &other.name);
        let system = |it: &Cluster| it.deployment.as_ref().map(|it| it.system.clone()).ok();
        let alike = || self.clusters.iter().filter(|old| system(old) == system(cluster));
        let gone = || alike().filter(|old| !head.clusters.iter().any(|new| is_same(old, new)));
        alike()
            .find(|old| is_same(old, cluster))
            .or_else(|| gone().find(|old| old.name == cluster.name || old.path == cluster.path))
    }

    /// Whether the files beside a path are the same in `head`. For a template, these are all of its chart.
    pub(super) fn is_unchanged_around(&self, path: &str, head: &Self) -> bool {
        let chart = format!("/{path}").rfind("/templates/").map(|end| &path[..end]);
        let is_near = |(other, _): &(&String, &String)| {
            chart.map_or_else(|| folder(other) == folder(path), |chart| other.starts_with(chart))
        };
        self.texts.contains_key(path)
            && self.texts.iter().filter(is_near).eq(head.texts.iter().filter(is_near))
    }
}
