//! The example workloads, which are built into the program so that it needs no checkout.

use std::path::Path;
use std::process::{Command, Stdio};

use quorate_databases::driver::Existing;
use quorate_workload::{File, WorkloadError};

use crate::cli::vocabulary::is_database;

/// The files of `workloads/`, by their path in the repository.
const FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/workloads.rs"));

/// An example workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BuiltIn {
    path: &'static str,
    text: &'static str,
}

impl BuiltIn {
    /// All of them, by folder and name.
    pub fn all() -> impl Iterator<Item = Self> {
        let is_workload = |path: &str| Path::new(path).extension() == Some("toml".as_ref());
        Self::files()
            .filter(move |(path, _)| is_workload(path))
            .map(|(path, text)| Self { path, text })
    }

    /// The path and text of every file of `workloads/`, including the programs that some workloads start.
    pub fn files() -> impl Iterator<Item = (&'static str, &'static str)> {
        FILES.iter().copied()
    }

    /// Those with this name in any letter case, which may begin with the folder. The name of a database alone selects no
    /// real servers.
    pub fn named(name: &str) -> Vec<Self> {
        Self::all()
            .filter(|one| {
                let means_database = is_database(name) && one.text.contains("\n[system]");
                one.full_name().eq_ignore_ascii_case(name)
                    || (one.name().eq_ignore_ascii_case(name) && !means_database)
            })
            .collect()
    }

    /// Its folder and name, such as `first-steps/stale-read`.
    pub fn full_name(self) -> &'static str {
        self.path.trim_start_matches("workloads/").trim_end_matches(".toml")
    }

    /// Its name, such as `stale-read`. Two folders may have the same.
    pub fn name(self) -> &'static str {
        self.full_name().rsplit('/').next().unwrap_or_default()
    }

    /// The shortest name that selects it.
    pub fn unique_name(self) -> &'static str {
        let is_unique = Self::named(self.name()).len() == 1 && !is_database(self.name());
        if is_unique { self.name() } else { self.full_name() }
    }

    /// The text of its file.
    pub fn text(self) -> &'static str {
        self.text
    }

    /// Its field `about`.
    pub fn about(self) -> String {
        self.parse().and_then(|file| file.get_or("about", String::new())).unwrap_or_default()
    }

    /// The file of `workloads/` that its nodes run, if any.
    pub fn program(self) -> Option<&'static str> {
        let file = self.parse().ok()?;
        let start =
            |table| file.get_or(&format!("{table}.start"), String::new()).unwrap_or_default();
        let command = start("maelstrom") + &start("http");
        Self::files().map(|(path, _)| path).find(|path| command.contains(path))
    }

    /// Whether it has fixed addresses, and nothing shows that the example's cluster is there. They could lead to anybody's servers.
    pub(super) fn lacks_cluster(self) -> bool {
        let url = self.parse().ok().and_then(|file| file.text_of_system("url").ok()?);
        let Some(cluster) = url.and_then(|url| Existing::parse(&url).ok()) else { return false };
        // The script that starts such a cluster sets this variable.
        if self.text.contains("$FAULTS") {
            return std::env::var_os("FAULTS").is_none();
        }
        let has_all = |engine: &&str| {
            let mut command = Command::new(engine);
            command
                .args(["container", "inspect"])
                .args(cluster.nodes.iter().map(|node| &node.name));
            let output = command.stdin(Stdio::null()).output().map_or_default(|it| it.stdout);
            cluster.nodes.iter().all(|node| {
                String::from_utf8_lossy(&output).contains(&format!("\"{}\"", node.host))
            })
        };
        !["docker", "podman"].iter().any(has_all)
    }

    /// Parses it.
    pub fn parse(self) -> Result<File, WorkloadError> {
        File::parse(Path::new(self.path), self.text)
    }
}

/// The files of `examples/`, by their path in the repository.
const EXAMPLE_FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/examples.rs"));

/// The path and the text of each file that `init --examples` writes.
pub(super) fn example_files() -> Vec<(&'static str, &'static str)> {
    EXAMPLE_FILES.iter().copied().chain(BuiltIn::files()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_has_a_description_and_a_name_that_selects_it() {
        assert!(BuiltIn::all().count() > 100);
        for one in BuiltIn::all() {
            assert_eq!(BuiltIn::named(one.unique_name()), [one]);
            assert!(!one.about().is_empty(), "{}", one.full_name());
        }
    }
}
