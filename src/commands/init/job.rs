//! The CI jobs that `quorate init` writes: one for the night, and one for pull requests.

use std::path::Path;

use clap::ValueEnum;
use quorate_harness::support::escape::{self, shell_word};
use quorate_manifests::Services;
use serde_json::Value;

use crate::init::gitlab::{OTHER_JOBS, SCHEDULE};
use crate::init::subject::Subject;
use crate::night::KNOWN;
use crate::request::USUAL_FILE;

/// A runner that has Quorate needs no source. The folder `.quorate/bin` is cached. Without `--no-track`, Cargo would write
/// the URL, and any token in it, beside that folder. Cargo runs outside the checkout, whose `rust-toolchain.toml` may name a
/// compiler that is too old.
pub const INSTALL: &str = r#"export PATH="$PATH:$PWD/.quorate/bin"
mkdir -p .quorate/bin
command -v quorate || case ${QUORATE_SOURCE:?set it to the URL of a release of Quorate, or to its Git URL} in
  *.tar.gz | *.tar.gz\?*) curl -fsSL --retry 3 "$QUORATE_SOURCE" | tar -xz --strip-components 1 -C .quorate/bin ;;
  *) (root=$PWD/.quorate && cd "$(mktemp -d)" && cargo install --locked --no-track --root "$root" --git "$QUORATE_SOURCE" quorate) ;;
esac"#;
/// Root can inject all faults. Without `sudo`, a night leaves out those that need it. A Compose file may use any variable, and Ubuntu's `sudo` only keeps those that are named.
const AS_ROOT: &str = r#"variables() { awk 'BEGIN { for (name in ENVIRON) print name }' | paste -sd , -; }
as_root() {
  if [ "$(id -u)" = 0 ] || ! sudo -n true 2> /dev/null; then "$@"; else sudo --preserve-env="$(variables)" env "PATH=$PATH" "$@"; fi
}"#;
const NFT: &str = "as_root sh -c 'command -v nft || test -x /usr/sbin/nft || { apt-get update && apt-get install --yes nftables; }'";
pub const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The folder with the earlier nights.
pub const ARCHIVE: &str = "quorate-nights";
pub const TIME_LIMIT: &str = "30m";
/// The time limit, a build of Quorate on a small runner, and the installation of a database.
pub const TIMEOUT_MINUTES: u32 = 180;

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Service {
    Github,
    Gitlab,
}

/// Where the job gets the URL of Quorate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Source<'a> {
    /// A variable or a secret of the CI service.
    Variable,
    /// The URL may have a password or a token, so it must not be in the repository.
    Secret,
    Url(&'a str),
}

impl<'a> Source<'a> {
    pub fn of(url: Option<&'a str>) -> Self {
        let Some(url) = url else { return Self::Variable };
        let (scheme, rest) = url.split_once("://").unwrap_or(("ssh", url));
        // Over HTTP, a token may stand in place of the user.
        let is_secret = |(login, _): (&str, &str)| login.contains(':') || !scheme.contains("ssh");
        if scheme != "file" && (rest.rsplit_once('@').is_some_and(is_secret) || rest.contains('?'))
        {
            Self::Secret
        } else {
            Self::Url(url)
        }
    }
}

impl Service {
    pub fn of_this_directory() -> Self {
        if Path::new(".gitlab-ci.yml").exists() { Self::Gitlab } else { Self::Github }
    }

    pub fn path(self) -> &'static str {
        match self {
            Self::Github => ".github/workflows/quorate.yml",
            Self::Gitlab => ".gitlab/quorate.yml",
        }
    }
}

pub struct Job<'a> {
    pub subject: &'a Subject,
    pub service: Service,
    pub source: Source<'a>,
    /// Whether the repository has clusters that `explain` can check.
    pub has_gate: bool,
    /// Whether the cluster is one server, which has no links to cut.
    pub is_single: bool,
    /// The options with the requirements, each after a space.
    pub required: String,
}

pub fn indented(script: &str, width: usize) -> String {
    script.lines().flat_map(|line| [" ".repeat(width), format!("{line}\n")]).collect()
}

impl Job<'_> {
    /// An assignment that takes the password from the Compose file, so that no other file has it.
    fn password(&self) -> Option<String> {
        let Subject::Compose {
            services: Services { file, names, login: Some((_, variable)) }, ..
        } = self.subject
        else {
            return None;
        };
        let path = shell_word(format!(
            ".services[{}].environment.{variable}",
            Value::from(&**names.first()?)
        ));
        Some(format!(
            "QUORATE_PASSWORD=$(docker compose -f {} config --format json | jq -r {path})",
            shell_word(file)
        ))
    }

    pub fn needs_secret(&self) -> bool {
        self.subject.url().is_some_and(|it| it.login.is_some()) && self.password().is_none()
    }

    /// One run from the user's shell. It injects no faults into the user's own cluster.
    pub fn trial(&self) -> String {
        let password = self.password().map_or_default(|it| it + " ");
        format!("{password}quorate run {}{}", shell_word(self.workload()), self.beyond_workload())
    }

    /// The requirements that the workload does not have, since it is the user's own file.
    fn beyond_workload(&self) -> &str {
        if matches!(self.subject, Subject::Own(_)) { &self.required } else { "" }
    }

    fn workload(&self) -> &str {
        if let Subject::Own(path) = self.subject { path } else { USUAL_FILE }
    }

    /// The name and the script of the nightly step. `label` and `summary` are words of a shell.
    pub fn night(&self, label: &str, summary: &str) -> (&'static str, String) {
        let torture = |options: &str| {
            format!(
                "quorate torture {} {options}{} \\\n  \
                 --archive {ARCHIVE} --max-size 100MB --known {KNOWN} \\\n  \
                 --label {label} --junit quorate.xml --markdown {summary}",
                shell_word(self.workload()),
                self.beyond_workload()
            )
        };
        let limit = "--time-limit \"$TIME_LIMIT\"";
        let faults = if self.is_single { "kill" } else { "partition,kill" };
        let with_faults = torture(&format!("--nemesis {faults} {limit}"));
        // The next job could not remove root's files, and the cache may not be able to read them.
        let as_root = |before: &str, command: &str| {
            format!(
                "{AS_ROOT}\n{before}status=0\nas_root {command} || status=$?\n\
                 as_root chown -f -R \"$(id -u):$(id -g)\" {ARCHIVE} quorate.xml {summary} || true\nexit \"$status\""
            )
        };
        match self.subject {
            Subject::Simulated { .. } => (
                "Simulate the settings, without the real database",
                torture(&format!("--runs 200 {limit}")),
            ),
            Subject::Running(_) => ("Test the cluster", torture(&format!("--runs 5 {limit}"))),
            Subject::Kubernetes { .. } => ("Test the cluster under faults", with_faults),
            Subject::Compose { .. } => {
                let password = self.password().map(|set| set + "\nexport QUORATE_PASSWORD\n");
                let before = format!("{NFT}\n{}", password.unwrap_or_default());
                ("Start the containers, and test them under faults", as_root(&before, &with_faults))
            }
            Subject::Installed(name) => {
                let before = format!("as_root quorate systems install {}\n", shell_word(name));
                ("Start the database, and test it under faults", as_root(&before, &torture(limit)))
            }
            Subject::Own(_) => {
                let before = format!("# Build your server here.\n{NFT}\n");
                ("Start the server, and test it under faults", as_root(&before, &torture(limit)))
            }
        }
    }

    pub fn gate(&self) -> String {
        format!("quorate explain --from . --against .base{}", self.required)
    }

    /// What only the user can do before the job runs. An indented line is code, which must not be wrapped.
    pub fn steps_left(&self) -> Vec<&'static str> {
        let (subject, is_gitlab) = (self.subject, self.service == Service::Gitlab);
        let all = [
            (is_gitlab, "Add `include: .gitlab/quorate.yml` to .gitlab-ci.yml."),
            (is_gitlab, OTHER_JOBS),
            (is_gitlab, SCHEDULE),
            (
                is_gitlab,
                "If you have several runners, let them share their cache, which keeps the archive. A night without the archive fails.",
            ),
            (
                self.source == Source::Secret,
                "Put the URL of --source into the CI secret QUORATE_SOURCE. It may have a token, so no file has it.",
            ),
            (
                self.source == Source::Variable,
                "Unless your runners have Quorate, set the CI variable or secret QUORATE_SOURCE to the URL of a release's .tar.gz, or to the Git URL of your copy.",
            ),
            (
                matches!(subject, Subject::Running(_)),
                "Let the job run on a runner that can reach the cluster. A hosted runner usually cannot.",
            ),
            (
                matches!(subject, Subject::Kubernetes { .. }),
                "Let the job run on a runner whose kubectl has that context.",
            ),
            (
                is_gitlab && matches!(subject, Subject::Compose { .. }),
                "Let the nightly job run on a shell runner with Docker, jq and sudo.",
            ),
            (
                is_gitlab && matches!(subject, Subject::Installed(_) | Subject::Own(_)),
                "Let the nightly job run on a privileged runner.",
            ),
            (
                matches!(subject, Subject::Own(_)),
                "If your server must be built, add that command to the job, where its comment says so.",
            ),
            (
                is_gitlab && self.has_gate,
                "If you have charts or overlays, give the job quorate-explain an image with helm and kustomize.",
            ),
            (self.needs_secret(), "Put the password into the CI secret QUORATE_PASSWORD."),
        ];
        all.into_iter().filter_map(|(is_needed, step)| is_needed.then_some(step)).collect()
    }

    pub fn text(&self) -> String {
        let head = format!(
            "# Tests the cluster of {} each night. The job fails for a finding, for a night that is worse than the earlier\n\
             # ones, for an inconclusive result, and if the earlier nights are lost. {KNOWN} accepts findings and changes.\n\
             # Quorate is cached until this file changes.\n",
            escape::line(self.workload())
        );
        head + &match self.service {
            Service::Github => self.github(),
            Service::Gitlab => self.gitlab(),
        }
    }
}
