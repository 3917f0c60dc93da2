//! Installs systems: Debian packages with `apt-get`, everything else into a folder of the user.

use std::env;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::facts::{Program, SystemInfo, apt_get};
use super::find::{Found, NotFound};
use super::release::Release;

/// The packages that networks of nodes need.
const NETWORK: [(&str, &str); 2] = [("ip", "iproute2"), ("nft", "nftables")];
/// Debian asks this script whether an installed service may start.
const POLICY: &str = "/usr/sbin/policy-rc.d";

/// A download from a package registry, which works offline afterwards.
#[derive(Debug)]
pub struct Download {
    /// The version.
    pub version: &'static str,
    /// Where it comes from.
    pub source: Source,
    /// A program that replaces the download if it is already installed.
    pub instead: Option<Program>,
}

/// A package registry, and what to take from it.
#[derive(Debug)]
pub enum Source {
    /// Java archives with all their dependencies, as `group:artifact:version`. They are in the folder `lib`.
    Maven(&'static [&'static str]),
    /// A Go program: the files of its main package, `go.mod` included. The program is called `server`.
    /// Without a `main.go`, it is the `tool` that `go.mod` names, under its own name in the folder `bin`.
    Go(&'static [(&'static str, &'static str)]),
    /// A Python package that contains a program, as `name==version`.
    Python(&'static str),
}

/// The reason why a system could not be installed.
#[derive(Debug, thiserror::Error)]
pub enum InstallError {
    /// Packages can only be installed by root.
    #[error("{system} needs packages, which only root can install: `sudo {install}`")]
    NotRoot {
        /// The system.
        system: &'static str,
        /// The command that installs them.
        install: String,
    },
    /// A tool failed, and has said why on the standard error.
    #[error("cannot install {system}: `{command}` {how}")]
    Failed {
        /// The system.
        system: &'static str,
        /// The tool and its arguments.
        command: String,
        /// How it ended.
        how: String,
    },
    /// A file or folder cannot be written.
    #[error("cannot install {system}: {error}")]
    Io {
        /// The system.
        system: &'static str,
        /// The cause.
        error: io::Error,
    },
    /// The installed system cannot be used.
    #[error(transparent)]
    Unusable(#[from] NotFound),
}

impl SystemInfo {
    /// The folder into which the system is downloaded: in `$QUORATE_SYSTEMS`, or in the user's cache.
    pub fn home(&self) -> PathBuf {
        let version = self.download.as_ref().map_or("", |download| download.version);
        folder().join(format!("{}-{version}", self.name))
    }

    /// Installs what is missing of the system and of the tools that run its nodes. Tools print to the standard error.
    pub fn install(&self) -> Result<Found, InstallError> {
        let mut missing: Vec<&str> = NETWORK
            .into_iter()
            .filter_map(|(program, package)| {
                super::find::path(program).is_none().then_some(package)
            })
            .collect();
        if self.programs.iter().any(|program| program.path().is_none()) {
            missing.extend(self.packages);
        }
        if !missing.is_empty() {
            self.install_packages(&missing)?;
        }
        if let Some(release) = Release::usual(self.name).filter(|_| self.find().is_err()) {
            let failed =
                |error| InstallError::Io { system: self.name, error: io::Error::other(error) };
            release.install().map_err(failed)?;
        }
        if let Some(download) = &self.download
            && !self.home().exists()
            && self.installed_program().is_none()
        {
            self.download(&download.source)?;
        }
        Ok(self.find()?)
    }

    fn install_packages(&self, packages: &[&str]) -> Result<(), InstallError> {
        if !rustix::process::geteuid().is_root() {
            let install = apt_get(packages);
            return Err(InstallError::NotRoot { system: self.name, install });
        }
        // Only the harness may start servers.
        let policy = Path::new(POLICY);
        let is_ours = !policy.exists() && fs::write(policy, "#!/bin/sh\nexit 101\n").is_ok();
        if is_ours {
            self.run(Command::new("chmod").arg("+x").arg(policy))?;
        }
        // The lists of a new machine are empty. An old list may still do.
        let _ = self.run(Command::new("apt-get").args(["update", "--quiet"]));
        let mut apt_get = Command::new("apt-get");
        apt_get.args(["install", "--yes", "--quiet", "--no-install-recommends"]).args(packages);
        let installed = self.run(apt_get.env("DEBIAN_FRONTEND", "noninteractive"));
        if is_ours {
            let _ = fs::remove_file(policy);
        }
        installed
    }

    /// Downloads into a folder of its own, which gets its final name once it is complete.
    fn download(&self, source: &Source) -> Result<(), InstallError> {
        let home = self.home();
        let partial = home.with_file_name(format!("{}.partial", self.name));
        let cannot = |error| InstallError::Io { system: self.name, error };
        if partial.exists() {
            fs::remove_dir_all(&partial).map_err(cannot)?;
        }
        fs::create_dir_all(&partial).map_err(cannot)?;
        match source {
            Source::Maven(artifacts) => fetch_archives(self.name, artifacts, &partial)?,
            Source::Go(files) => {
                for (name, text) in *files {
                    let path = partial.join(name);
                    path.parent().map_or(Ok(()), fs::create_dir_all).map_err(cannot)?;
                    fs::write(path, text).map_err(cannot)?;
                }
                let mut build = Command::new("go");
                build.args(["build", "-trimpath", "-ldflags", "-s -w"]);
                if files.iter().any(|(name, _)| *name == "main.go") {
                    self.run(Command::new("go").args(["get", "."]).current_dir(&partial))?;
                    build.args(["-o", "server", "."]);
                } else {
                    // `go get` would upgrade the tool.
                    build.args(["-mod=mod", "-o", "bin/", "tool"]);
                }
                self.run(build.current_dir(&partial))?;
            }
            Source::Python(package) => {
                let mut pip = Command::new("python3");
                pip.args(["-m", "pip", "install", "--quiet", "--no-deps", "--target", "."]);
                self.run(pip.arg(package).current_dir(&partial))?;
            }
        }
        fs::rename(&partial, &home).map_err(cannot)
    }

    fn run(&self, tool: &mut Command) -> Result<(), InstallError> {
        run(self.name, tool)
    }
}

/// The folder of all downloads: `$QUORATE_SYSTEMS`, or one in the user's cache.
pub(crate) fn folder() -> PathBuf {
    let folder = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let cache = || folder("XDG_CACHE_HOME").or_else(|| Some(folder("HOME")?.join(".cache")));
    let folder = folder("QUORATE_SYSTEMS")
        .unwrap_or_else(|| cache().unwrap_or_else(env::temp_dir).join("quorate/systems"));
    std::path::absolute(&folder).unwrap_or(folder)
}

/// Runs a tool, whose output goes to the standard error.
pub(crate) fn run(system: &'static str, tool: &mut Command) -> Result<(), InstallError> {
    let ended = tool.stdin(Stdio::null()).stdout(io::stderr()).status();
    let how = match ended {
        Ok(status) if status.success() => return Ok(()),
        Ok(status) => format!("ended with {status}"),
        Err(error) => format!("does not start: {error}"),
    };
    let words = std::iter::once(tool.get_program()).chain(tool.get_args());
    let words: Vec<_> = words.map(|word| word.to_string_lossy()).collect();
    Err(InstallError::Failed { system, command: words.join(" "), how })
}

/// Downloads Java archives with their dependencies into the folder `lib` of a directory.
pub(crate) fn fetch_archives(
    system: &'static str,
    artifacts: &[&str],
    dir: &Path,
) -> Result<(), InstallError> {
    fs::write(dir.join("pom.xml"), pom(artifacts))
        .map_err(|error| InstallError::Io { system, error })?;
    let mut maven = Command::new("mvn");
    maven.args(["--batch-mode", "--quiet", "dependency:copy-dependencies"]);
    maven.args(["-DoutputDirectory=lib", "-DincludeScope=runtime"]);
    run(system, maven.current_dir(dir))
}

/// A project of Maven that only has dependencies.
fn pom(artifacts: &[&str]) -> String {
    let mut dependencies = String::new();
    for artifact in artifacts {
        dependencies += "<dependency>";
        for (tag, text) in ["groupId", "artifactId", "version"].iter().zip(artifact.split(':')) {
            dependencies += &format!("<{tag}>{text}</{tag}>");
        }
        dependencies += "</dependency>\n";
    }
    format!(
        "<project><modelVersion>4.0.0</modelVersion>\n\
         <groupId>quorate</groupId><artifactId>system</artifactId><version>1</version><packaging>pom</packaging>\n\
         <dependencies>\n{dependencies}</dependencies></project>\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn coordinates_become_dependencies() {
        let text = pom(&["org.apache.kafka:kafka_2.13:4.4.0"]);
        let dependency = "<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId>\
                          <version>4.4.0</version></dependency>";
        assert!(text.contains(dependency), "{text}");
    }
}
