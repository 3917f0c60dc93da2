//! Starts a project, and undoes exactly that. `compose down` would go by the name of the project, and so could remove
//! what another file has created.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use quorate_harness::support::escape::shell_word;
use quorate_harness::support::text::notify_once;
use quorate_harness::support::warnings::warn;

use super::super::Search;
use super::choice::{Candidate, Role, choose};
use super::data::{may_have_data, written_by};
use super::engine::{Engine, Inspected, Resource, run};
use super::host::Host;
use super::project::{Containers, Project};
use super::servers::role;
use super::stated::Lifetimes;
use crate::running::shell::{Watchdog, output, shell};

/// Each container may take its whole grace period.
const UNDO_MAX: Duration = Duration::from_secs(600);

/// Dropping it undoes the start.
#[derive(Debug)]
pub(super) struct Started {
    /// A script of the shell.
    undo: String,
    watchdog: Option<Watchdog>,
    /// The ids of the containers that were started without Compose, and so without its health checks.
    servers: Vec<String>,
}

/// The command of the engine for these containers; `None` if there are none.
fn for_all(project: &Project, command: &str, containers: &[Inspected]) -> Option<String> {
    let ids: Vec<&str> = containers.iter().map(|inspected| &*inspected.container.id).collect();
    (!ids.is_empty()).then(|| format!("{} {command} {}", project.engine.name, ids.join(" ")))
}

/// Podman refuses to remove a container on which another depends, so each pass tries those that are left.
fn container_removal(engine: &str, ids: &[&str]) -> String {
    let pass = format!(r#"for id in $ids; do {engine} rm -f $id || left="$left $id"; done"#);
    format!(
        r#"(left='{}'; for _ in $left; do ids=$left; left=; {pass}; done; [ -z "$left" ])"#,
        ids.join(" ")
    )
}

impl Started {
    pub(super) fn start(
        project: &Project,
        containers: &Containers,
        search: Search<'_>,
    ) -> Result<Self, String> {
        if let Some(other) = containers.others.iter().find(|other| project.has_service_of(other)) {
            return Err(format!(
                "its service {} would replace the container {}, which comes from {}; expected that file, or \
                 another name for this project in the variable COMPOSE_PROJECT_NAME",
                other.container.service,
                other.container.name,
                other.origin()
            ));
        }
        if containers.own.is_empty() {
            Self::create(project, search)
        } else {
            Self::restart(project, containers, search)
        }
    }

    /// Containers that exist may have the user's data, so they are not removed.
    fn restart(
        project: &Project,
        containers: &Containers,
        search: Search<'_>,
    ) -> Result<Self, String> {
        let started = Self::undone_by(for_all(project, "stop", &containers.own).into_iter())?;
        started.with_servers(project, containers, search)
    }

    /// Starts only the database. A job or an application could change its data.
    fn with_servers(
        mut self,
        project: &Project,
        containers: &Containers,
        search: Search<'_>,
    ) -> Result<Self, String> {
        let (engine, own) = (project.engine, &containers.own);
        let mut servers = servers_of(project, containers, search)?;
        let is_left =
            |one: &&Inspected| servers.iter().all(|server| server.container.id != one.container.id);
        let others: Vec<&Inspected> = own.iter().filter(is_left).collect();
        if let Some(job) = others.iter().find(|other| {
            servers.iter().any(|server| server.required.contains(&other.container.id))
        }) {
            return Err(format!(
                "{} would start {} with the database, which could change your data; expected a database that is up",
                engine.name, job.container.name
            ));
        }
        let names = |all: &[&Inspected]| {
            all.iter().map(|one| &*one.container.service).collect::<Vec<_>>().join(", ")
        };
        notify_once(&format!(
            "starting the database ({}); it is stopped again at the end",
            names(&servers)
        ));
        if !others.is_empty() {
            warn(&format!(
                "these services are not started, since they could change your data: {}. To have them, start the project yourself",
                names(&others)
            ));
        }
        // Compose creates a container after those on which it depends.
        servers.sort_by_key(|server| server.created.clone());
        self.servers = servers.iter().map(|server| server.container.id.clone()).collect();
        self.start_servers(engine, own)?;
        Ok(self)
    }

    /// Whether it has left some of these containers stopped on purpose.
    pub(super) fn is_partial(&self, own: &[Inspected]) -> bool {
        (1..own.len()).contains(&self.servers.len())
    }

    /// Starts those of its servers that do not run, and returns the name of one. A server may exit if another one is not ready yet.
    pub(super) fn start_servers<'a>(
        &self,
        engine: Engine,
        own: &'a [Inspected],
    ) -> Result<Option<&'a str>, String> {
        let mut last = None;
        for id in &self.servers {
            if let Some(stopped) =
                own.iter().find(|one| one.container.id == *id && !one.container.is_running)
            {
                run(&[engine.name, "start"], &[id])?;
                last = Some(&*stopped.container.name);
            }
        }
        Ok(last)
    }

    /// Creates everything first, so that nothing runs before the watchdog knows it.
    fn create(project: &Project, search: Search<'_>) -> Result<Self, String> {
        if let Some(removed) = project.removed_by_up()? {
            return Err(format!(
                "starting it would replace the {removed}, which has other settings; expected another name for \
                 this project in the variable COMPOSE_PROJECT_NAME"
            ));
        }
        notify_once(
            "starting the project; its containers and its new volumes are removed at the end",
        );
        let engine = project.engine;
        let before = engine.resources(&[])?;
        // Until the ids are known, what is new with the label of the project counts as its own.
        let mut started = Self::undone_by(removal_by_label(project)?.into_iter())?;
        project.compose_until(&["up", "--no-start", "--no-recreate"], search.cancel)?;
        let created = project.containers()?;
        let own = &created.own;
        let used: BTreeSet<_> = own.iter().flat_map(|one| one.resources.clone()).collect();
        let after = engine.resources(&[])?;
        let caused = after.difference(&before).filter(|resource| used.contains(resource));
        let removal = |Resource { kind, name }: &Resource| {
            resource_removal(engine.name, kind, &shell_word(name))
        };
        let ids: Vec<&str> = own.iter().map(|one| &*one.container.id).collect();
        let containers =
            [for_all(project, "stop", own), Some(container_removal(engine.name, &ids))];
        started.set_undo(containers.into_iter().flatten().chain(caused.map(removal)))?;
        // An empty database may need the jobs, for example to form its replica set.
        if has_data(engine, own, &before, search) {
            return started.with_servers(project, &created, search);
        }
        project.compose_until(&["up", "-d", "--no-recreate"], search.cancel)?;
        Ok(started)
    }

    fn undone_by(commands: impl Iterator<Item = String>) -> Result<Self, String> {
        let mut started = Self { undo: String::new(), watchdog: None, servers: Vec::new() };
        started.set_undo(commands)?;
        Ok(started)
    }

    fn set_undo(&mut self, commands: impl Iterator<Item = String>) -> Result<(), String> {
        let lines: Vec<_> = commands.map(|command| command + " > /dev/null || status=1").collect();
        let undo = format!("status=0\n{}\nexit $status", lines.join("\n"));
        // If the harness dies, the watchdogs of its faults first start containers again.
        let watchdog =
            Watchdog::start(Path::new("/dev/null"), &format!("sleep 5; {undo}"), &[], &[]);
        let earlier = self.watchdog.replace(watchdog.map_err(|error| error.to_string())?);
        earlier.into_iter().for_each(Watchdog::dismiss);
        self.undo = undo;
        Ok(())
    }
}

/// The containers of the database, which can be started without repeating a job.
fn servers_of<'c>(
    project: &Project,
    Containers { own, others }: &'c Containers,
    search: Search<'_>,
) -> Result<Vec<&'c Inspected>, String> {
    const WAY_OUT: &str = "`explain --from` reads the file, and starts nothing";
    let (engine, lifetimes) = (project.engine, project.lifetimes()?);
    let is_local = Host::of(engine, own) == Ok(Host::Local);
    let mut candidates = Vec::new();
    for one in own {
        let (name, role) = (&*one.container.name, role(engine, one, own, &lifetimes, search.url));
        let mut named = search.url.into_iter().flat_map(|url| &url.nodes);
        if role == Role::Awaited && named.any(|node| one.container.is_called(node)) {
            return Err(format!(
                "{name} is a job, since another service awaits its completion; expected only servers in --connect"
            ));
        }
        candidates.push(Candidate { name, role, data: written_by(one, is_local) });
    }
    let chosen = choose(&candidates).map_err(|conflict| {
        format!(
            "{conflict}, so starting the wrong one, or both, could change your data; expected a database that is up, or \
             --connect with only the server, as in SYSTEM://SERVICE. {WAY_OUT}"
        )
    })?;
    if chosen.is_empty() {
        return Err(format!(
            "no service was recognised as a database, and starting them all could repeat a job on your data; expected a \
             database that is up, or --connect with its services, as in SYSTEM://SERVICE,SERVICE. {WAY_OUT}"
        ));
    }
    for running in others.iter().filter(|other| other.container.is_running) {
        for data in written_by(running, is_local) {
            if let Some(place) =
                chosen.iter().find(|place| candidates[**place].data.contains(&data))
            {
                return Err(format!(
                    "{} runs, and writes to {}, as {} would; expected a database that is up. {WAY_OUT}",
                    running.container.name,
                    data.display(),
                    candidates[*place].name
                ));
            }
        }
    }
    Ok(chosen.into_iter().map(|place| &own[place]).collect())
}

/// Whether new containers have storage that is older than they are.
fn has_data(
    engine: Engine,
    own: &[Inspected],
    before: &BTreeSet<Resource>,
    search: Search<'_>,
) -> bool {
    let mut volumes =
        own.iter().flat_map(|one| &one.resources).filter(|resource| resource.kind == "volume");
    if volumes.any(|volume| before.contains(volume) || !engine.is_plain_volume(&volume.name)) {
        return true;
    }
    if own.iter().all(|one| one.bind_mounts().next().is_none()) {
        return false;
    }
    // An application often mounts its source code, which is no data. Whatever may start a server counts, even a job.
    let may_serve = |one: &&Inspected| {
        role(engine, one, own, &Lifetimes::default(), search.url) >= Role::Doubtful
    };
    let mut servers: Vec<&Inspected> = own.iter().filter(may_serve).collect();
    if servers.is_empty() {
        servers = own.iter().collect();
    }
    let is_elsewhere = Host::of(engine, own) != Ok(Host::Local);
    servers
        .iter()
        .flat_map(|server| server.bind_mounts())
        .any(|path| is_elsewhere || may_have_data(path))
}

/// A container that someone else creates in the meantime may need the resource, even while that container is stopped.
fn resource_removal(engine: &str, kind: &str, name: &str) -> String {
    let users = format!("users=$({engine} ps -aq --filter {kind}={name})");
    format!(r#"{users} && {{ [ -n "$users" ] || {engine} {kind} rm {name}; }}"#)
}

/// Commands that remove whatever gets the label of the project from now on, except containers that have been started.
fn removal_by_label(project: &Project) -> Result<Vec<String>, String> {
    let engine = project.engine.name;
    let name = project.name();
    let label = format!("--filter label=com.docker.compose.project={name}");
    let for_new = |list: &str, only: &str, removal: &str| {
        let old = output(shell(list, &[]), UNDO_MAX)?.replace('\n', " ");
        let old = shell_word(format!(" {old} "));
        Ok::<_, String>(format!(
            r#"for id in $({list}{only}); do case {old} in *" $id "*) ;; *) {removal} ;; esac; done"#
        ))
    };
    // Podman refuses to remove a container on which another depends. It alone has `--depend`.
    let removal = format!("{engine} rm -v $id || {engine} rm -v --depend --ignore $id");
    let mut commands =
        vec![for_new(&format!("{engine} ps -aq {label}"), " --filter status=created", &removal)?];
    // The pod of podman-compose has no label, and Docker has no pods.
    let pods = format!("{engine} pod ps -q --filter 'name=^pod_{name}$'");
    commands.extend(for_new(&pods, "", &resource_removal(engine, "pod", "$id")));
    for kind in ["network", "volume"] {
        let list = format!("{engine} {kind} ls --format '{{{{.Name}}}}' {label}");
        commands.push(for_new(&list, "", &resource_removal(engine, kind, "$id"))?);
    }
    Ok(commands)
}

impl Drop for Started {
    fn drop(&mut self) {
        if let Err(why) = output(shell(&self.undo, &[]), UNDO_MAX) {
            tracing::error!("a part of the project may be left: {why}");
        }
        self.watchdog.take().into_iter().for_each(Watchdog::dismiss);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chain_of_dependent_containers_is_removed_in_any_order() {
        // Each container is a file, and depends on the one with the next lower number.
        let engine = "engine() { [ ! -e $(($3 + 1)) ] && rm $3; }";
        for order in ["1 2 3", "1 3 2", "2 1 3", "2 3 1", "3 1 2", "3 2 1"] {
            for (containers, left) in [("1 2 3", 0), ("1 2 3 4", 4)] {
                let dir = tempfile::tempdir().unwrap();
                let removal = container_removal("engine", &order.split(' ').collect::<Vec<_>>());
                let status = std::process::Command::new("sh")
                    .args(["-c", &format!("touch {containers}; {engine}; {removal}")])
                    .current_dir(&dir)
                    .status();
                assert_eq!(status.unwrap().success(), left == 0, "{order}");
                assert_eq!(dir.path().read_dir().unwrap().count(), left, "{order}");
            }
        }
    }
}
