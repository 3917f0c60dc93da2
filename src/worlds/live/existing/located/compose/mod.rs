//! The cluster of a Compose file.

mod commands;
mod engine;

use std::ffi::OsStr;
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use self::engine::{Engine, Inspected};
use super::recognise::{Recognised, recognise};
use super::{Found, Search};
use crate::databases::live::Existing;
use crate::support::text::warn_once;
use crate::worlds::live::existing::shell::Watchdog;
use crate::worlds::live::existing::{Members, discover};

const LOOK_EVERY: Duration = Duration::from_secs(1);
/// A wait that is longer says what it is for.
const SILENCE_MAX: Duration = Duration::from_secs(15);
/// If the harness dies, the watchdogs of its faults first start containers again.
const STOP_LATER: &str = "sleep 5; exec \"$@\"";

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

/// Finds the cluster of a project, and starts that first if none of its containers runs.
pub(super) fn find(file: &Path, search: Search<'_>) -> Result<Found, String> {
    std::fs::File::open(file).map_err(|error| error.to_string())?;
    let engine = Engine::find(search.engine, file)?;
    let mut inspected = engine.containers()?;
    let mut started = None;
    if !inspected.iter().any(|it| it.container.is_running) {
        if !search.may_start {
            return Err("none of its containers runs, and a dry run starts none; expected a project that is up".to_owned());
        }
        started = Some(Started::start(&engine, !inspected.is_empty())?);
        await_cluster(&engine, search)?;
        inspected = engine.containers()?;
    }
    let mut found = cluster_in(&inspected, search)?;
    let mut nodes = inspected.iter().filter(|it| found.ports.contains_key(&it.container.name));
    if search.faults.contains(&"cut")
        && search.helper_image.is_none()
        && !nodes.all(Inspected::is_within_reach)
    {
        return Err("partitions need root, `nsenter` and `nft` on the host of the containers; expected that, or \
                    --helper-image with an image that has `nft`"
            .to_owned());
    }
    for stopped in inspected.iter().map(|it| &it.container).filter(|it| !it.is_running) {
        warn_once(&format!("the container {} does not run, so it is not tested", stopped.name));
    }
    let needs_pod = inspected.iter().any(|it| it.has_pod);
    let helper = search.helper_image.map(|image| commands::HelperContainers { image, needs_pod });
    found.existing.commands = commands::commands(engine.name, helper, found.is_direct);
    Ok(Found::new(found, false, started))
}

fn cluster_in(inspected: &[Inspected], search: Search<'_>) -> Result<Recognised, String> {
    recognise(&inspected.iter().map(|it| it.container.clone()).collect::<Vec<_>>(), search.url)
}

/// Waits until two looks in a row find the same cluster, and all its nodes answer. Containers may first run scripts.
fn await_cluster(engine: &Engine, search: Search<'_>) -> Result<(), String> {
    let (begun, mut last, mut has_told) = (Instant::now(), None, false);
    loop {
        let found = cluster_in(&engine.containers()?, search);
        let why = match &found {
            Ok(cluster) if last.as_ref() == Some(cluster) => match all_answer(&cluster.existing) {
                Ok(()) => return Ok(()),
                Err(why) => why,
            },
            Ok(_) => "its containers are starting".to_owned(),
            Err(why) => why.clone(),
        };
        if search.cancel.is_requested() || begun.elapsed() > search.start_timeout {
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
