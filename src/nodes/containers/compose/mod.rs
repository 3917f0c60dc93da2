//! The cluster of a Compose file.

mod choice;
mod commands;
mod data;
mod engine;
mod host;
mod ports;
mod project;
mod script;
mod servers;
mod started;
mod stated;

use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use quorate_databases::Database;
use quorate_databases::driver::Existing;
use quorate_harness::support::text::notify_once;
use quorate_harness::support::warnings::warn;
use quorate_platform::os::{IS_LINUX, need_linux};

use self::engine::{Engine, Inspected};
use self::host::Host;
use self::project::{Containers, Project};
use self::started::Started;
use super::recognise::{Container, Recognised, recognise};
use super::{Found, KeepLogs, Route, Search, ask};
use crate::running::Members;

const LOOK_EVERY: Duration = Duration::from_secs(1);
/// A wait that is longer says what it is for.
const SILENCE_MAX: Duration = Duration::from_secs(15);

/// Finds the cluster of a file, and starts that first if none of its containers runs.
pub(super) fn find(
    file: &Path,
    search: Search<'_>,
    keep_logs: KeepLogs<'_>,
) -> Result<Found, String> {
    std::fs::File::open(file).map_err(|error| error.to_string())?;
    let engine = Engine::find(search.engine)?;
    let project = Project::open(engine, file)?;
    let mut containers = project.containers()?;
    let mut started = None;
    if !containers.own.iter().any(|inspected| inspected.container.is_running) {
        if !search.may_start {
            let problem = "none of its containers runs, and a dry run starts none";
            return Err(format!("{problem}; expected a project that is up"));
        }
        let started = started.insert(Started::start(&project, &containers, search)?);
        await_cluster(&project, started, search).inspect_err(|_| {
            if !search.cancel.is_requested() {
                keep_logs(&logs_of(&project));
            }
        })?;
        containers = project.containers()?;
    }
    // A start has already said which services it has left stopped.
    announce(&containers, !search.is_inspection && started.is_none());
    let host = Host::of(engine, &containers.own)?;
    let all = host.view(&containers.own);
    let mut found = recognise(&all, search.url, search.is_inspection)?;
    host.check(&found, &all)?;
    warn_of_unpublished(&found);
    let mut nodes = containers.own.clone();
    nodes.retain(|inspected| found.ports.contains_key(&inspected.container.name));
    nodes.iter().try_for_each(|node| check_faults(engine, node, &found, search))?;
    if search.faults.contains(&"kill") {
        nodes.iter().try_for_each(|node| refuse_sidecars(&node.container, &containers))?;
    }
    let needs_pod = nodes.iter().any(Inspected::has_pod);
    let helper = search.helper_image.map(|image| commands::HelperContainers { image, needs_pod });
    found.existing.commands = commands::commands(engine.name, helper, &all, &found);
    let (published, follower) =
        ports::follow(engine, if host == Host::Enclosing { &[] } else { &nodes });
    Found::new(found, search, Route { is_forwarded: false, published }, (follower, started))
}

/// The name and the end of the log of each container.
fn logs_of(project: &Project) -> Vec<(String, String)> {
    let own = project.containers().map_or_default(|containers| containers.own);
    let log_of = |Inspected { container, .. }: Inspected| {
        // Most servers log to their standard error.
        let script = ["sh", "-c", "exec \"$0\" logs --tail 2000 \"$1\" 2>&1"];
        let log = engine::run(&script, &[project.engine.name, &container.name]);
        (container.name, log.unwrap_or_else(|why| why))
    };
    own.into_iter().map(log_of).collect()
}

/// Without Linux, the engine is in a virtual machine, whose addresses are usually out of reach.
fn warn_of_unpublished(cluster: &Recognised) {
    if !IS_LINUX
        && cluster.existing.nodes.iter().any(|node| cluster.ips.get(&node.name) == Some(&node.host))
    {
        notify_once(
            "Docker Desktop only lets clients reach published ports; if the nodes do not answer, add `ports` to their services",
        );
    }
}

/// Says which further files are used, and which containers are not.
fn announce(Containers { own, others }: &Containers, names_stopped: bool) {
    for inspected in own {
        let Container { name, is_running, .. } = &inspected.container;
        if inspected.files.len() > 1 {
            notify_once(&format!("Compose has merged {}", inspected.origin()));
        }
        if !is_running && names_stopped {
            warn(&format!("the container {name} does not run, so it is not tested"));
        }
    }
    if !others.is_empty() {
        let names: Vec<&str> = others.iter().map(|other| &*other.container.name).collect();
        warn(&format!(
            "these containers are left alone, since `up` does not start them from this file: {}",
            names.join(", ")
        ));
    }
}

/// Refuses faults that cannot be injected into a node, or that would do more than their names say.
fn check_faults(
    engine: Engine,
    node: &Inspected,
    cluster: &Recognised,
    search: Search<'_>,
) -> Result<(), String> {
    let name = &node.container.name;
    if search.faults.contains(&"cut") && search.helper_image.is_none() && !node.is_within_reach() {
        need_linux(
            "a partition without a helper",
            "add --helper-image with an image that has `nft`",
        )
        .map_err(|why| why.to_string())?;
        return Err("partitions need root, `nsenter` and `nft` on the host of the containers; expected that, or \
                    --helper-image with an image that has `nft`"
            .to_owned());
    }
    if search.faults.contains(&"kill") {
        match node.tmpfs_with(engine, Database::data_files_of(cluster.existing.real.system)) {
            Ok(None) => {}
            Ok(Some(mount)) => {
                return Err(format!(
                    "{name} would lose its data in a restart, since {mount} is a tmpfs; expected a volume \
                     there, or other faults than kill"
                ));
            }
            Err(why) => {
                return Err(format!(
                    "a kill would empty the tmpfs of {name}, which may have its data and could not be read: {why}; \
                     expected other faults than kill"
                ));
            }
        }
    }
    Ok(())
}

fn refuse_sidecars(
    node: &Container,
    Containers { own, others }: &Containers,
) -> Result<(), String> {
    let Some(sidecar) = own.iter().chain(others).find(|other| other.is_sidecar_of(node)) else {
        return Ok(());
    };
    let (node, sidecar) = (&node.name, &sidecar.container.name);
    Err(format!(
        "a kill of {node} would also break {sidecar}, which shares a namespace with it; expected {sidecar} to be \
         stopped, or other faults than kill"
    ))
}

/// Waits until two looks in a row find the same cluster, and all its nodes answer. Containers may first run scripts.
fn await_cluster(project: &Project, started: &Started, search: Search<'_>) -> Result<(), String> {
    let (begun, mut last, mut has_told) = (Instant::now(), None, false);
    loop {
        let own = project.containers()?.own;
        let host = Host::of(project.engine, &own)?;
        let all = host.view(&own);
        // A server that never stays up must not keep the question from its answer.
        let restarted = if begun.elapsed() < search.start_timeout / 4 {
            started.start_servers(project.engine, &own)?
        } else {
            None
        };
        let found = match restarted {
            Some(name) => Err(format!("{name} has exited")),
            None if !all.is_empty() && all.iter().all(|container| !container.is_running) => {
                Err("all its containers have exited".to_owned())
            }
            None => recognise(&all, search.url, false),
        };
        let why = match &found {
            Ok(cluster) if last.as_ref() == Some(cluster) => {
                host.check(cluster, &all)?;
                warn_of_unpublished(cluster);
                let may_lack_nodes = search.url.is_none() && started.is_partial(&own);
                match all_answer(&search.secure(cluster.existing.clone())?, may_lack_nodes) {
                    Ok(()) => return Ok(()),
                    Err(why) => why,
                }
            }
            Ok(_) => "its containers are starting".to_owned(),
            Err(why) => why.clone(),
        };
        if search.cancel.is_requested() {
            return Err("the cluster was still starting".to_owned());
        }
        if begun.elapsed() > search.start_timeout {
            return Err(format!(
                "the cluster was not ready after {} s (--start-timeout): {why}",
                begun.elapsed().as_secs()
            ));
        }
        if begun.elapsed() > SILENCE_MAX && !std::mem::replace(&mut has_told, true) {
            notify_once(&format!("still waiting for the cluster: {why}"));
        }
        last = found.ok();
        sleep(LOOK_EVERY);
    }
}

/// A member that was not started, because it was not recognised, must not count as a failure of the user's cluster.
fn all_answer(existing: &Existing, may_lack_nodes: bool) -> Result<(), String> {
    let found = ask(existing, Members::Listed)?;
    let down = found.spec().nodes.iter().find(|node| node.is_down);
    if let Some(node) = down {
        return Err(format!("{} is down", node.name));
    }
    if may_lack_nodes {
        let whole = ask(existing, Members::Answering)?;
        let mut members = whole.spec().view().into_iter().flat_map(|view| &view.members);
        if let Some(peer) = members.find(|peer| peer.node.is_down) {
            return Err(format!(
                "the member {} is down; if its service was not started, name all nodes in --connect",
                peer.node.name
            ));
        }
    }
    Ok(())
}
