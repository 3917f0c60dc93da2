//! External programs as nodes: started by a shell, and killed if the harness dies.

pub(crate) mod client_program;
pub(crate) mod faketime;
pub(crate) mod http;
pub mod http_interface;
pub mod maelstrom;
pub(crate) mod stdout;

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use quorate_checker::Cancel;
use quorate_harness::protocol::NodeId;
use quorate_harness::world::LiveError;
use quorate_platform::process::{OnParentDeath, Process, Supervisor};
use quorate_workload::LiveSettings;

use super::hosts::{LOGS, file_name, make_dir, remove_dir};
use super::node_error;
use super::world::{DISKS, RunPaths};

/// The programs of all nodes.
#[derive(Debug)]
pub(super) struct Programs {
    names: Vec<String>,
    /// The directory of the run, as an absolute path.
    dir: PathBuf,
    supervisor: Supervisor,
    /// Time limit for a node to become ready.
    pub(super) max_wait: Duration,
    /// Ends the wait for them.
    pub(super) cancel: Cancel,
    all: Vec<Option<Process>>,
}

impl Programs {
    /// Creates all nodes, down, with logs and disks in the run directory. `stop` is the command that shuts a node
    /// down if the harness is killed.
    pub(super) fn new(
        names: &[String],
        place: &RunPaths,
        live: LiveSettings,
        stop: Option<String>,
    ) -> Result<Self, LiveError> {
        make_dir(&place.dir.join(LOGS))?;
        let no_dir = |error| LiveError::Dir { dir: place.dir.clone(), error };
        let dir = place.dir.canonicalize().map_err(no_dir)?;
        let on_parent_death = OnParentDeath { stop, ..OnParentDeath::default() };
        let supervisor = Supervisor::new(&place.program).on_parent_death(on_parent_death);
        let all = names.iter().map(|_| None).collect();
        let (max_wait, cancel) = (live.start_timeout(), place.cancel);
        Ok(Self { names: names.to_vec(), dir, supervisor, max_wait, cancel, all })
    }

    pub(super) fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        0..self.names.len() as NodeId
    }

    pub(super) fn name(&self, id: NodeId) -> &str {
        &self.names[usize::from(id)]
    }

    /// The log of a node's standard error.
    pub(super) fn log(&self, id: NodeId) -> PathBuf {
        self.dir.join(LOGS).join(format!("{}.log", file_name(&self.names, id)))
    }

    /// Runs the shell command `start` as a node, in the current directory, with the node's name and data directory
    /// in its environment.
    pub(super) fn command(&self, id: NodeId, start: &str) -> Result<Command, LiveError> {
        let disk = self.disk(id);
        make_dir(&disk)?;
        let mut command = Command::new("sh");
        command.args(["-c", start]).env("QUORATE_NODE", self.name(id)).env("QUORATE_DIR", disk);
        Ok(self.supervisor.command(&command))
    }

    /// The data directory of a node.
    fn disk(&self, id: NodeId) -> PathBuf {
        self.dir.join(DISKS).join(file_name(&self.names, id))
    }

    /// Wipes the data directory of a node that is down.
    pub(super) fn wipe(&self, id: NodeId) -> Result<(), LiveError> {
        remove_dir(&self.disk(id))
    }

    pub(super) fn cannot(&self, id: NodeId, error: std::io::Error) -> LiveError {
        LiveError::Start { node: self.name(id).to_owned(), error }
    }

    /// Registers the process of a node that was started.
    pub(super) fn runs(&mut self, id: NodeId, process: Process) {
        self.all[usize::from(id)] = Some(process);
    }

    /// The process id of a node; `None` if it is down.
    pub(super) fn process(&self, id: NodeId) -> Option<u32> {
        self.all[usize::from(id)].as_ref().map(Process::id)
    }

    /// Kills a node. False if it is already down.
    pub(super) fn kill(&mut self, id: NodeId) -> bool {
        self.all[usize::from(id)].take().is_some_and(|mut process| {
            process.kill();
            true
        })
    }

    /// Pauses a node. False if it is not running.
    pub(super) fn pause(&mut self, id: NodeId) -> bool {
        self.all[usize::from(id)].as_mut().is_some_and(Process::pause)
    }

    /// Resumes a paused node. False if it is not paused.
    pub(super) fn resume(&mut self, id: NodeId) -> bool {
        self.all[usize::from(id)].as_mut().is_some_and(Process::resume)
    }

    /// The error for a node that exited unexpectedly, if any.
    pub(super) fn ended(&mut self) -> Option<LiveError> {
        self.names.iter().zip(&mut self.all).find_map(|(name, process)| {
            let process = process.as_mut()?;
            let how = process.ended()?.to_string();
            Some(node_error::ended(name, &how, process))
        })
    }

    /// Ends a node that violated the protocol of its interface, so that its log is complete. Returns the error.
    pub(super) fn wrong(&mut self, id: NodeId, what: String) -> LiveError {
        let mut process = self.all[usize::from(id)].take();
        process.as_mut().map(Process::kill);
        node_error::with_log(self.name(id), what, process.as_ref())
    }

    /// The error for a node that did not become ready in time.
    pub(super) fn not_ready(&self, id: NodeId, why: &str) -> LiveError {
        let process = self.all[usize::from(id)].as_ref();
        node_error::not_ready(self.name(id), self.max_wait, why, process)
    }
}
