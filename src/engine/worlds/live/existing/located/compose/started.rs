//! Starts a project, and undoes exactly that. `compose down` would go by the name of the project, and so could remove
//! what another file has created.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use super::engine::{Inspected, Resource};
use super::project::{Containers, Project};
use crate::support::escape::shell_word;
use crate::support::text::warn_once;
use crate::worlds::live::existing::shell::{Watchdog, output, shell};

/// Each container may take its whole grace period.
const UNDO_MAX: Duration = Duration::from_secs(600);

/// Dropping it undoes the start.
#[derive(Debug)]
pub(super) struct Started {
    /// A script of the shell.
    undo: String,
    watchdog: Option<Watchdog>,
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
    pub(super) fn start(project: &Project, containers: &Containers) -> Result<Self, String> {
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
            Self::create(project)
        } else {
            Self::restart(project, &containers.own)
        }
    }

    /// Containers that exist may have the user's data, so they are not removed.
    fn restart(project: &Project, own: &[Inspected]) -> Result<Self, String> {
        let started = Self::undone_by(for_all(project, "stop", own).into_iter())?;
        let services: BTreeSet<&str> = own.iter().map(|one| &*one.container.service).collect();
        let names = Vec::from_iter(services.clone()).join(", ");
        warn_once(&format!(
            "starting the containers of the project ({names}); they are stopped again at the end"
        ));
        project.compose(&["start"].into_iter().chain(services).collect::<Vec<_>>())?;
        Ok(started)
    }

    /// Creates everything first, so that nothing runs before the watchdog knows it.
    fn create(project: &Project) -> Result<Self, String> {
        if let Some(removed) = project.removed_by_up()? {
            return Err(format!(
                "starting it would replace the {removed}, which has other settings; expected another name for \
                 this project in the variable COMPOSE_PROJECT_NAME"
            ));
        }
        warn_once(
            "starting the project; its containers and its new volumes are removed at the end",
        );
        let engine = project.engine;
        let before = engine.resources(&[])?;
        let created = project.compose(&["up", "--no-start", "--no-recreate"]);
        let own = project.containers()?.own;
        let mut used: BTreeSet<_> = own.iter().flat_map(|one| one.resources.clone()).collect();
        if created.is_err()
            && let Some(name) = project.name()
        {
            // No container may lead to these. The pod of podman-compose has no label.
            for filter in
                [format!("label=com.docker.compose.project={name}"), format!("name=^pod_{name}$")]
            {
                used.extend(engine.resources(&["--filter", &filter]).unwrap_or_default());
            }
        }
        let after = engine.resources(&[])?;
        let caused = after.difference(&before).filter(|resource| used.contains(resource));
        // A container that someone else creates in the meantime may need it, even while that is stopped.
        let removal = |Resource { kind, name }: &Resource| {
            let (engine, name) = (engine.name, shell_word(name));
            let users = format!("users=$({engine} ps -aq --filter {kind}={name})");
            format!(r#"{users} && {{ [ -n "$users" ] || {engine} {kind} rm {name}; }}"#)
        };
        let ids: Vec<&str> = own.iter().map(|one| &*one.container.id).collect();
        let containers =
            [for_all(project, "stop", &own), Some(container_removal(engine.name, &ids))];
        let started = Self::undone_by(containers.into_iter().flatten().chain(caused.map(removal)))?;
        created?;
        project.compose(&["up", "-d", "--no-recreate"])?;
        Ok(started)
    }

    fn undone_by(commands: impl Iterator<Item = String>) -> Result<Self, String> {
        let lines: Vec<_> = commands.map(|command| command + " > /dev/null || status=1").collect();
        let undo = format!("status=0\n{}\nexit $status", lines.join("\n"));
        // If the harness dies, the watchdogs of its faults first start containers again.
        let watchdog =
            Watchdog::start(Path::new("/dev/null"), &format!("sleep 5; {undo}"), &[], &[]);
        Ok(Self { undo, watchdog: Some(watchdog.map_err(|error| error.to_string())?) })
    }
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
