//! Docker or Podman, through its command line.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use serde_json::Value as Json;

use super::super::recognise::{Container, is_about_roles, word};
use crate::worlds::live::existing::COMMAND;
use crate::worlds::live::existing::shell::output;

/// Each engine with the command that reads Compose files, in the order in which they are tried.
const ENGINES: [(&str, &[&str]); 4] = [
    ("docker", &["docker", "compose"]),
    ("docker", &["docker-compose"]),
    ("podman", &["podman-compose"]),
    ("podman", &["podman", "compose"]),
];
/// Starting a project may include pulling or building its images.
const COMPOSE_MAX: Duration = Duration::from_secs(1800);

#[derive(Debug, Clone)]
pub(super) struct Engine {
    pub(super) name: &'static str,
    /// The command of Compose, up to the file of the project.
    pub(super) compose: Vec<String>,
}

/// A container, with what only its engine knows.
#[derive(Debug, Clone)]
pub(super) struct Inspected {
    pub(super) container: Container,
    /// The process id on the engine's host.
    pid: u64,
    /// Whether it is in a pod of Podman.
    pub(super) has_pod: bool,
}

fn run(words: &[impl AsRef<str>], more: &[&str], max_wait: Duration) -> Result<String, String> {
    let mut command = Command::new(words[0].as_ref());
    command.args(words[1..].iter().map(AsRef::as_ref)).args(more);
    output(command, max_wait)
}

impl Engine {
    /// The first engine that works, or the one of this name.
    pub(super) fn find(wanted: Option<&str>, file: &Path) -> Result<Self, String> {
        let mut problems = BTreeMap::new();
        for (name, compose) in
            ENGINES.into_iter().filter(|(name, _)| wanted.is_none_or(|it| it == *name))
        {
            match run(compose, &["version"], COMMAND)
                .and_then(|_| run(&[name], &["ps", "-q"], COMMAND))
            {
                Ok(_) => {
                    let words = compose.iter().copied().chain(["-f"]).map(str::to_owned);
                    return Ok(Self {
                        name,
                        compose: words.chain([file.display().to_string()]).collect(),
                    });
                }
                Err(why) => drop(
                    problems
                        .entry(name)
                        .or_insert_with(|| format!("`{}`: {why}", compose.join(" "))),
                ),
            }
        }
        if problems.is_empty() {
            return Err("--commands: expected docker or podman with a Compose file".to_owned());
        }
        Err(format!(
            "no engine with Compose works here. {}",
            problems.into_values().collect::<Vec<_>>().join(". ")
        ))
    }

    pub(super) fn compose(&self, arguments: &[&str]) -> Result<String, String> {
        run(&self.compose, arguments, COMPOSE_MAX).map_err(|why| {
            format!("`{} {}` has failed: {why}", self.compose.join(" "), arguments.join(" "))
        })
    }

    /// The containers of the project by name, also those that are stopped.
    pub(super) fn containers(&self) -> Result<Vec<Inspected>, String> {
        // podman-compose lists all of them anyway, and has no option for that.
        let listed = self.compose(&["ps", "-q", "-a"]).or_else(|_| self.compose(&["ps", "-q"]))?;
        let is_id =
            |line: &&str| line.len() >= 12 && line.bytes().all(|byte| byte.is_ascii_hexdigit());
        let ids: Vec<&str> = listed.lines().map(str::trim).filter(is_id).collect();
        if ids.is_empty() {
            return Ok(Vec::new());
        }
        let inspected = run(&[self.name, "container", "inspect"], &ids, COMMAND)?;
        let all: Vec<Json> = serde_json::from_str(&inspected)
            .map_err(|error| format!("`{} inspect`: {error}", self.name))?;
        let mut containers: Vec<Inspected> = all.iter().map(Inspected::of).collect();
        for container in
            containers.iter_mut().map(|it| &mut it.container).filter(|it| it.is_running)
        {
            let processes = run(&[self.name, "top"], &[&container.id], COMMAND).unwrap_or_default();
            container.words.extend(processes.split_whitespace().map(word).map(str::to_owned));
        }
        containers.sort_by(|one, other| one.container.name.cmp(&other.container.name));
        Ok(containers)
    }
}

impl Inspected {
    fn of(json: &Json) -> Self {
        let text = |json: &Json| json.as_str().unwrap_or_default().to_owned();
        let entries = |name: &str| json["NetworkSettings"][name].as_object().into_iter().flatten();
        let published = entries("Ports").filter_map(|(port, bindings)| {
            let host = match bindings[0]["HostIp"].as_str().unwrap_or_default() {
                "" | "0.0.0.0" => "127.0.0.1",
                "::" => "::1",
                host => host,
            };
            let outside = bindings[0]["HostPort"].as_str()?.parse().ok()?;
            Some((port.strip_suffix("/tcp")?.parse().ok()?, (host.to_owned(), outside)))
        });
        let mut ips = entries("Networks").map(|(_, network)| text(&network["IPAddress"]));
        let pid = json["State"]["Pid"].as_u64().unwrap_or(0);
        let variables = json["Config"]["Env"].as_array().into_iter().flatten().map(text);
        let container = Container {
            id: text(&json["Id"]),
            name: text(&json["Name"]).trim_start_matches('/').to_owned(),
            service: text(&json["Config"]["Labels"]["com.docker.compose.service"]),
            is_running: pid != 0,
            ip: ips.find(|ip| !ip.is_empty()).unwrap_or_default(),
            published: published.collect(),
            words: variables.filter(|variable| pid != 0 && is_about_roles(variable)).collect(),
        };
        Self { container, pid, has_pod: !text(&json["Pod"]).is_empty() }
    }

    /// Whether this process can change the packet filter of the container. If the engine is in a virtual machine or on
    /// another host, the same process id belongs to something else here.
    pub(super) fn is_within_reach(&self) -> bool {
        let groups =
            std::fs::read_to_string(format!("/proc/{}/cgroup", self.pid)).unwrap_or_default();
        groups.contains(&self.container.id)
            && run(
                &["nsenter", "-n", "-t", &self.pid.to_string()],
                &["nft", "list", "tables"],
                COMMAND,
            )
            .is_ok()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_tcp_ports_with_a_binding_are_published() {
        let Inspected { container, .. } = Inspected::of(&json!({
            "Name": "/demo-db-1",
            "NetworkSettings": {
                "Networks": { "a": { "IPAddress": "" }, "b": { "IPAddress": "172.18.0.2" } },
                "Ports": {
                    "2379/tcp": [{ "HostIp": "0.0.0.0", "HostPort": "22371" }, { "HostIp": "::", "HostPort": "22371" }],
                    "2380/tcp": null,
                    "53/udp": [{ "HostIp": "", "HostPort": "53" }],
                },
            },
        }));
        assert_eq!(
            (&*container.name, &*container.ip, container.is_running),
            ("demo-db-1", "172.18.0.2", false)
        );
        assert_eq!(container.published, [(2379, ("127.0.0.1".to_owned(), 22371))].into());
    }
}
