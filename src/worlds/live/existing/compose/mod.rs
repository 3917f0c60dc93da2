//! The cluster of a Compose file, as a cluster that already runs: its URL, its helpers and its fault commands.

mod commands;
mod engine;
mod recognise;

use std::ffi::OsStr;
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use quorate_checker::Cancel;

use self::engine::Engine;
use self::recognise::{Recognised, recognise};
use super::shell::Watchdog;
use super::{Members, discover};
use crate::cluster::setup::Helper;
use crate::databases::live::Existing;
use crate::support::text::warn_once;

const LOOK_EVERY: Duration = Duration::from_secs(1);
/// A wait that is longer says what it is for.
const SILENCE_MAX: Duration = Duration::from_secs(15);
/// If the harness dies, the watchdogs of its faults first start containers again.
const STOP_LATER: &str = "sleep 5; exec \"$@\"";

/// What the user has said about a project.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ComposeOptions<'a> {
    pub(crate) file: &'a Path,
    /// `docker` or `podman`; by default the first that works.
    pub(crate) engine: Option<&'a str>,
    /// The system and the services to test; by default those that are recognised.
    pub(crate) url: Option<&'a Existing>,
    /// An image with `nft`, for the containers from which links are cut.
    pub(crate) helper_image: Option<&'a str>,
    pub(crate) may_start: bool,
    pub(crate) start_timeout: Duration,
    pub(crate) cancel: Cancel,
}

/// A project that runs. Dropping it stops the project, if Quorate has started it.
#[derive(Debug)]
pub(crate) struct ComposeProject {
    pub(crate) existing: Existing,
    pub(crate) helpers: Vec<Helper>,
    /// Whether its commands can cut links.
    pub(crate) can_cut: bool,
    _started: Option<Started>,
}

#[derive(Debug)]
struct Started {
    engine: Engine,
    /// The command of Compose that undoes the start.
    stop: &'static str,
    watchdog: Option<Watchdog>,
}

impl Started {
    /// Containers that exist may have the user's data, so they are only stopped afterwards, and not removed.
    fn start(engine: &Engine, has_containers: bool) -> Result<Self, String> {
        let (start, stop): (&[&str], _) =
            if has_containers { (&["start"], "stop") } else { (&["up", "-d"], "down") };
        let words: Vec<&OsStr> =
            engine.compose.iter().map(OsStr::new).chain([OsStr::new(stop)]).collect();
        let watchdog = Watchdog::start(Path::new("/dev/null"), STOP_LATER, &words, &[])
            .map_err(|error| error.to_string())?;
        let started = Self { engine: engine.clone(), stop, watchdog: Some(watchdog) };
        warn_once(&format!(
            "starting the project with `{} {}`; `{stop}` follows at the end",
            engine.compose.join(" "),
            start.join(" ")
        ));
        engine.compose(start).map(|_| started)
    }
}

impl Drop for Started {
    fn drop(&mut self) {
        if let Err(why) = self.engine.compose(&[self.stop]) {
            tracing::error!("the project may still run: {why}");
        }
        self.watchdog.take().into_iter().for_each(Watchdog::dismiss);
    }
}

impl ComposeProject {
    /// Finds the cluster of a project, and starts that first if none of its containers runs.
    pub(crate) fn open(options: ComposeOptions<'_>) -> Result<Self, String> {
        let engine = Engine::find(options.engine, options.file)?;
        let mut containers = engine.containers()?;
        let mut started = None;
        if containers.iter().all(|container| container.pid == 0) {
            if !options.may_start {
                return Err("none of its containers runs, and a dry run starts none; expected a project that is up".to_owned());
            }
            started = Some(Started::start(&engine, !containers.is_empty())?);
            await_cluster(&engine, options)?;
            containers = engine.containers()?;
        }
        let Recognised { mut existing, helpers, is_direct } = recognise(&containers, options.url)?;
        let nodes = containers
            .iter()
            .filter(|container| existing.nodes.iter().any(|node| node.name == container.name));
        let can_cut = options.helper_image.is_some()
            || nodes.into_iter().all(engine::Container::is_within_reach);
        for stopped in containers.iter().filter(|container| container.pid == 0) {
            warn_once(&format!("the container {} does not run, so it is not tested", stopped.name));
        }
        let needs_pod = containers.iter().any(|container| container.has_pod);
        let helper =
            options.helper_image.map(|image| commands::HelperContainers { image, needs_pod });
        existing.commands = commands::commands(engine.name, helper, is_direct);
        Ok(Self { existing, helpers, can_cut, _started: started })
    }
}

/// Waits until two looks in a row find the same cluster, and all its nodes answer. Containers may first run scripts.
fn await_cluster(engine: &Engine, options: ComposeOptions<'_>) -> Result<(), String> {
    let (begun, mut last, mut has_told) = (Instant::now(), None, false);
    loop {
        let found = recognise(&engine.containers()?, options.url);
        let why = match &found {
            Ok(cluster) if last.as_ref() == Some(cluster) => match all_answer(&cluster.existing) {
                Ok(()) => return Ok(()),
                Err(why) => why,
            },
            Ok(_) => "its containers are starting".to_owned(),
            Err(why) => why.clone(),
        };
        if options.cancel.is_requested() || begun.elapsed() > options.start_timeout {
            return Err(format!(
                "the cluster was not ready after {} s (--start-timeout): {why}",
                begun.elapsed().as_secs()
            ));
        }
        if begun.elapsed() > SILENCE_MAX && !std::mem::replace(&mut has_told, true) {
            warn_once(&format!("still waiting for the cluster: {why}"));
        }
        last = found.ok();
        sleep(LOOK_EVERY);
    }
}

fn all_answer(existing: &Existing) -> Result<(), String> {
    let found = discover(existing, Members::Listed)
        .map_err(|error| format!("{:#}", anyhow::Error::from(error)))?;
    let down = found.system.setup().nodes.iter().find(|node| node.is_down);
    down.map_or(Ok(()), |node| Err(format!("{} is down", node.name)))
}
