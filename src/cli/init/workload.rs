//! The commented workload that `quorate init` writes.

use std::fmt::{Display, Write as _};

use anyhow::{Error, Result};
use quorate_engine::databases::live::Existing;
use quorate_engine::databases::settings::DatabaseConfig;
use quorate_engine::support::escape;
use toml::Value;

use super::Subject;

const HEAD: &str = r#"# A workload says which cluster Quorate tests, what the clients do, and which faults strike.
#   quorate run quorate.toml                   one run
#   quorate torture quorate.toml --runs 1000   many runs, each with other faults

# "promise" only fails for what your settings rule out. "linearizable" also fails for every stale read.
expect = "promise"
"#;

const SIMULATED_LOAD: &str = r#"
[clients]
count = 10    # each client has one operation in progress at a time
keys = 5      # few keys, so that reads and writes meet
ops = 10_000

# The nemesis injects these faults again and again.
[[nemesis]]
fault = "partition"

[[nemesis]]
fault = "crash"
lose_unsynced = false   # true is a power failure, which loses the writes that are not on disk yet
"#;

const REAL_LOAD: &str = r#"
# Quorate only reads and writes test data of its own, and removes it at the end.
[clients]
rate = 100          # operations per second
time_limit = "10s"

# Faults disturb all users of the cluster. On a test cluster, add `commands = "docker"` to [system] (or "podman",
# "systemd" or "chaos-mesh"), and remove the comment signs below.
# [[nemesis]]
# fault = "partition"
#
# [[nemesis]]
# fault = "crash"
"#;

fn quoted(text: impl Display) -> Value {
    format!("{text}").into()
}

fn simulated(config: &DatabaseConfig, origin: Option<&str>) -> Result<String> {
    let choice = config.choice().map_err(Error::msg)?;
    let mut text = "\n# The database is simulated, so nothing needs to be installed.\n".to_owned();
    if let Some(origin) = origin.map(escape::line) {
        writeln!(
            text,
            "# These settings are a copy of those in {origin}; `quorate init --force` copies them again."
        )?;
    }
    writeln!(text, "[like]\ndatabase = {}", quoted(choice.system.name))?;
    writeln!(
        text,
        "rf = {}   # the number of replicas, or \"dc1=3,dc2=3\"",
        quoted(&config.replicas)
    )?;
    text += if choice.values.is_empty() { "" } else { "\n[like.settings]\n" };
    for (setting, value) in choice.system.settings.iter().zip(&choice.values) {
        // A default that is written down would no longer follow the other settings.
        let is_given =
            *value != setting.default_for(choice.n()) || matches!(setting.option, "read" | "write");
        let (sign, name) = (if is_given { "" } else { "# " }, quoted(setting.name()));
        writeln!(text, "# {}: {}", setting.about, setting.expected(choice.n()))?;
        writeln!(text, "{sign}{name} = {}", quoted(value))?;
    }
    Ok(text + SIMULATED_LOAD)
}

fn running(cluster: &Existing, levels: &[Option<String>; 2]) -> Result<String> {
    let mut text = format!("name = \"my-cluster\"\n\n[system]\nurl = {}\n", quoted(&cluster.url));
    text += if cluster.login.is_some() {
        "# The password is in the environment variable QUORATE_PASSWORD.\n"
    } else {
        ""
    };
    if let Some(tls) = &cluster.tls {
        writeln!(text, "tls_ca = {}", quoted(tls.ca.display()))?;
        if let Some((cert, key)) = &tls.identity {
            writeln!(
                text,
                "tls_cert = {}\ntls_key = {}",
                quoted(cert.display()),
                quoted(key.display())
            )?;
        }
    }
    let facts = cluster.real.system.facts();
    for ((name, modes), level) in
        [("read", facts.reads), ("write", facts.writes)].into_iter().zip(levels)
    {
        let names: Vec<&str> = modes.iter().map(|mode| mode.name).collect();
        match level {
            Some(level) => writeln!(text, "{name} = {}", quoted(level))?,
            None if names.len() > 1 => {
                writeln!(text, "# {name} = {}   # one of {}", quoted(names[0]), names.join(", "))?;
            }
            None => {}
        }
    }
    Ok(text + REAL_LOAD)
}

pub(super) fn text(subject: &Subject) -> Result<String> {
    let rest = match subject {
        Subject::Simulated { config, origin, .. } => simulated(config, origin.as_deref())?,
        Subject::Running { cluster, levels } => running(cluster, levels)?,
    };
    Ok(format!("{HEAD}{rest}"))
}
