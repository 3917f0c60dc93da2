//! The clusters in a folder, or in the files that the user has listed.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use quorate_harness::support::wording::some_of;
use quorate_manifests::clients::{FILE, Found};
use quorate_manifests::paths::{BYTES_MAX, extension, file_name};
use quorate_manifests::tree::Tree;
use quorate_manifests::{Cluster, Input, Skip};
use rayon::prelude::*;
use walkdir::{DirEntry, WalkDir};

use crate::file;

/// Folders with what tools have fetched or built.
const FOREIGN: [&str; 7] =
    [".git", "node_modules", "target", "vendor", ".terraform", ".venv", "__pycache__"];

#[derive(Debug, Default)]
pub struct Checkout {
    /// The folder that all paths begin in; empty for listed files.
    root: PathBuf,
    pub(super) clusters: Vec<Cluster>,
    pub(super) skipped: Vec<(String, Skip)>,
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
    quorate_harness::support::text::read_lossy(path).map_err(|error| error.to_string())
}

/// A file that is not read, with as much as can be seen of it; `None` if that has no sign of a cluster.
fn suspect(root: &Path, path: &str) -> Option<Tree> {
    let (whole, mut bytes) = (root.join(path), Vec::new());
    if !["yml", "yaml", "tf", "properties"].contains(&extension(path)) {
        return None;
    }
    let is_seen = whole.is_file()
        && File::open(whole).and_then(|it| it.take(16 * BYTES_MAX).read_to_end(&mut bytes)).is_ok();
    let text = String::from_utf8_lossy(&bytes);
    (!is_seen || quorate_manifests::may_hold_cluster(&text)).then(|| Tree::of_file(path, &text))
}

/// Whether a file is a workload, a job or a result of Quorate. Its settings are those of a test.
fn is_of_quorate(path: &Path, text: &str) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let has_table = || {
        text.lines()
            .any(|line| ["[like]", "[system]", "[[accept]]", "[[known]]"].contains(&line.trim()))
    };
    let is_result = |folder: &Path| {
        ["run.json", "campaign.json"].iter().any(|name| folder.join(name).is_file())
    };
    name.contains("quorate.")
        || extension(&name) == "toml" && (file::is_deployment(text) || has_table())
        || ["json", "toml"].contains(&extension(&name))
            && path.ancestors().skip(1).take(3).any(is_result)
}

impl Checkout {
    /// Reads a folder, without the checkout `other` if that is inside, and without the unchanged `examples`, each a path and a text.
    pub fn of_folder(
        root: &Path,
        other: Option<&Path>,
        examples: &[(&str, &str)],
        may_fetch: bool,
    ) -> Result<Self, String> {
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
            if is_foreign && entry.file_name() == "vendor" {
                skipped.push((relative(entry.path()), Skip::Vendored));
            }
            !(is_foreign || is_folder && other.as_deref() == Some(entry.path()))
        };
        for entry in WalkDir::new(root).into_iter().filter_entry(is_own) {
            match entry {
                Ok(entry) if entry.file_type().is_dir() => {}
                Ok(entry) => paths.push(entry.into_path()),
                Err(error) => unread.push((
                    Tree::of_file(&relative(error.path().unwrap_or(root)), ""),
                    "this folder cannot be read".to_owned(),
                )),
            }
        }
        let read = |path: &PathBuf| {
            Some(relative(path))
                .filter(|name| quorate_manifests::paths::may_describe(name))
                .map(|name| (name, text_of(path)))
        };
        let mut texts = BTreeMap::new();
        for (path, text) in paths.par_iter().filter_map(read).collect::<Vec<_>>() {
            match text {
                Ok(text) if examples.contains(&(&path, &text)) => {
                    let folder = path.split('/').next().unwrap_or_default();
                    if skipped.iter().all(|(other, _)| other != folder) {
                        skipped.push((folder.to_owned(), Skip::Example));
                    }
                }
                Ok(text) => drop(texts.insert(path, text)),
                Err(why) => unread.extend(suspect(root, &path).map(|file| (file, why))),
            }
        }
        let search = |path: &PathBuf| {
            let (name, text) = (relative(path), text_of(path).ok()?);
            let is_client = !is_of_quorate(path, &text) && !examples.contains(&(&name, &text));
            is_client.then(|| Found::in_file(&name, &text))
        };
        paths.sort();
        let mut found = Found::stated(root, &texts.get(FILE).cloned().unwrap_or_default())?;
        paths
            .par_iter()
            .filter_map(search)
            .collect::<Vec<_>>()
            .into_iter()
            .for_each(|own| found.append(own));
        let mut checkout =
            Self::of_texts(texts, Input { root: Some(root.to_owned()), may_fetch, found });
        let unread = unread.into_iter().map(|(file, why)| {
            Cluster::new(
                file_name(&file.path),
                &file,
                Err(format!("{why}; correct that, or accept this finding")),
            )
        });
        checkout.clusters.extend(unread);
        checkout.skipped.extend(skipped);
        Ok(Self { root: root.to_owned(), ..checkout })
    }

    fn of_texts(texts: BTreeMap<String, String>, input: Input) -> Self {
        let is_own = |(path, text): &(String, String)| {
            extension(path) == "toml" && file::is_deployment(text)
        };
        let (own, others): (BTreeMap<_, _>, _) = texts.into_iter().partition(is_own);
        let quorate_manifests::Survey { mut clusters, skipped } =
            quorate_manifests::survey(others, input);
        clusters.extend(own.iter().map(|(path, text)| Self::of_deployment(path, text)));
        Self { root: PathBuf::new(), clusters, skipped }
    }

    fn of_deployment(path: &str, text: &str) -> Cluster {
        let deployment = file::read(path, text)
            .map_err(|error| quorate_manifests::own_files::without_quote(&error));
        Cluster::new(
            file_name(path).trim_end_matches(".toml"),
            &Tree::of_file(path, text),
            deployment,
        )
    }

    /// Each of these files must be part of a cluster. The user means it even if it is a single server.
    pub fn of_files(files: &[(String, String)], may_fetch: bool) -> Result<Self, String> {
        let mut clusters = match files {
            [(path, text)] if file::is_deployment(text) => vec![Self::of_deployment(path, text)],
            _ => quorate_manifests::read(files, may_fetch)?,
        };
        if clusters.iter().all(|cluster| cluster.is_single) {
            for cluster in &mut clusters {
                cluster.is_single = false;
            }
        }
        Ok(Self { clusters, ..Self::default() })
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

    /// Each cluster with the name that [`Self::chosen`] takes, the one that users most likely care about first.
    pub fn ranked(&self) -> Vec<(&Cluster, String)> {
        // Beside another database, these usually only hold its locks.
        let is_lock_store = |it: &Cluster| {
            it.deployment.as_ref().is_ok_and(|it| ["etcd", "zookeeper"].contains(&&*it.system))
        };
        let mut all: Vec<&Cluster> = self.clusters.iter().collect();
        // A variant of a file has a longer name.
        all.sort_by_key(|it| {
            (
                it.deployment.is_err() && it.services.is_none(),
                it.is_single,
                is_lock_store(it),
                it.services.is_none(),
                it.deployment.is_err(),
                it.place.home().len(),
            )
        });
        all.into_iter().map(|it| (it, self.full_name(it))).collect()
    }

    /// `FILE:NAME`, with the file that deploys a cluster if its own does not tell it from others.
    fn full_name(&self, cluster: &Cluster) -> String {
        let is_shared = self
            .clusters
            .iter()
            .filter(|it| (&it.path, &it.name) == (&cluster.path, &cluster.name))
            .count()
            > 1;
        format!(
            "{}:{}",
            self.shown(cluster.deployed_by().filter(|_| is_shared).unwrap_or(&cluster.path)),
            cluster.name
        )
    }

    /// The cluster with this name, file or `FILE:NAME`, or else the only one.
    pub fn chosen(&self, wanted: Option<&str>) -> Result<&Cluster, String> {
        let full = |cluster: &Cluster| self.full_name(cluster);
        let is_meant = |cluster: &&Cluster| match wanted {
            Some(wanted) => [
                cluster.name.clone(),
                self.shown(&cluster.path),
                self.shown(cluster.deployed_by().unwrap_or(&cluster.path)),
                full(cluster),
            ]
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
            _ if self.clusters.is_empty() => Err(
                "the files describe no cluster that Quorate reads; docs/validate.md lists those"
                    .to_owned(),
            ),
            ([], wanted) => Err(format!(
                "--cluster {}: expected one of {}",
                wanted.unwrap_or_default(),
                names(&mut self.clusters.iter())
            )),
            (several, _) => Err(format!(
                "the files describe several clusters; expected --cluster with one of {}",
                names(&mut several.iter().copied())
            )),
        }
    }

    /// For each cluster of `head`, the index of what it was in this checkout. It may have moved, or have another name.
    pub(super) fn counterparts(&self, head: &Self) -> Vec<Option<usize>> {
        type Likeness = fn(&Cluster, &Cluster) -> bool;
        const FROM_THE_SUREST: [Likeness; 6] = [
            |old, new| {
                (&old.path, old.deployed_by(), old.digest)
                    == (&new.path, new.deployed_by(), new.digest)
            },
            |old, new| {
                (&old.path, old.deployed_by(), &old.name)
                    == (&new.path, new.deployed_by(), &new.name)
            },
            |old, new| old.digest == new.digest,
            |old, new| (&old.path, &old.name) == (&new.path, &new.name),
            |old, new| old.name == new.name || old.path == new.path,
            |old, new| {
                old.deployment.is_ok()
                    && !old.is_single
                    && (new.is_single || old.deployment == new.deployment)
            },
        ];
        let mut found = vec![None; head.clusters.len()];
        for is_like in FROM_THE_SUREST {
            for (place, new) in head.clusters.iter().enumerate() {
                let fits = |(index, old): &(usize, &Cluster)| {
                    let systems = old.deployment.as_ref().ok().zip(new.deployment.as_ref().ok());
                    is_like(old, new)
                        && systems.is_none_or(|(old, new)| old.system == new.system)
                        && !found.contains(&Some(*index))
                };
                found[place] =
                    found[place].or_else(|| Some(self.clusters.iter().enumerate().find(fits)?.0));
            }
        }
        found
    }
}
