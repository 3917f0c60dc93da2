//! The supervisor: a process between the harness and an external program that cleans up the program's descendants.
//!
//! It is a subreaper, so descendants stay below it in spite of sessions, process groups and double forks. It kills
//! them when the program exits, when it receives a signal, and when the harness dies, even by SIGKILL. If the
//! supervisor itself is killed, [`end_orphans`](super::end_orphans) finds them by a mark.
//! Without Linux, it only reaches the processes that are still below the program, or in its process group.

use std::io::{self, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use rustix::process::{Pid, WaitOptions, WaitStatus, kill_process_group, wait};
use tokio::runtime::Builder;
use tokio::signal::unix::{Signal as Signals, SignalKind, signal};
use tokio::time::timeout;

use super::relay::Relay;
use super::table::{mark_own, signal_descendants};
use super::{LOOK_EVERY, Signal, hear_of_death};

/// Timeout for killed processes to exit. Processes of another user cannot be killed.
const GONE: Duration = Duration::from_secs(10);
/// Timeout of a command that stops a program.
pub const STOP: Duration = Duration::from_secs(10);
/// Offset of the exit code of a process killed by a signal, as in shells.
const BY_SIGNAL: i32 = 128;

/// Builds commands that run a program under a supervisor.
#[derive(Debug, Clone)]
pub struct Supervisor {
    program: PathBuf,
    on_parent_death: OnParentDeath,
}

/// How to stop a program if the harness dies, before its processes are killed.
#[derive(Debug, Clone, Default)]
pub struct OnParentDeath {
    /// A shell command that stops it.
    pub stop: Option<String>,
    /// How long the program may take to exit afterwards.
    pub grace: Duration,
}

impl Supervisor {
    /// `program` is the path of this program.
    pub fn new(program: &Path) -> Self {
        Self { program: program.to_owned(), on_parent_death: OnParentDeath::default() }
    }

    /// Sets how to stop the program if the harness dies.
    #[must_use]
    pub fn on_parent_death(self, on_parent_death: OnParentDeath) -> Self {
        Self { on_parent_death, ..self }
    }

    /// Wraps a command in a supervisor. Redirections of its standard streams are not copied.
    pub fn command(&self, of: &Command) -> Command {
        let mut command = Command::new(&self.program);
        command.args(["supervise", "--parent", &std::process::id().to_string()]);
        if let Some(stop) = &self.on_parent_death.stop {
            command.args(["--stop", stop]);
        }
        command.args(["--grace", &format!("{}ms", self.on_parent_death.grace.as_millis())]);
        command.arg("--").arg(of.get_program()).args(of.get_args());
        for (name, value) in of.get_envs() {
            match value {
                Some(value) => command.env(name, value),
                None => command.env_remove(name),
            };
        }
        if let Some(dir) = of.get_current_dir() {
            command.current_dir(dir);
        }
        command
    }
}

/// Runs a program on behalf of the process `parent`, and kills its descendants at the end. Returns its exit code.
pub fn supervise(
    parent: u32,
    mut program: Command,
    on_parent_death: &OnParentDeath,
) -> io::Result<u8> {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let (mut group, mut relay) = (None, None);
    let code = runtime.block_on(async {
        let mut children = signal(SignalKind::child())?;
        let mut orders = Orders::listen()?;
        let adopts = crate::os::adopt_orphans()?;
        if let Err(error) = mark_own() {
            tracing::info!(%error, "cannot mark processes; they outlive a killed supervisor");
        }
        hear_of_death(parent, Signal::HUP)?;
        // In its own process group, the program's signals to its group do not reach the supervisor.
        relay = Relay::of(&mut program)?;
        let started = program.process_group(0).spawn();
        // It holds the pipe of the relay open.
        drop(program);
        let id = started?.id();
        group = Pid::from_raw(id as i32).filter(|_| !adopts);
        let has_lost_parent = tokio::select! {
            code = end_of(id, &mut children) => return Ok(code),
            line = super::out_of_memory::wait() => {
                // After its end, so that this is the last line of its log.
                end_all();
                relay = None;
                let _ = writeln!(io::stderr(), "\n{line}");
                false
            }
            has_lost_parent = orders.end() => has_lost_parent,
        };
        if has_lost_parent {
            if let Some(stop) = &on_parent_death.stop {
                let stop = Command::new("sh").args(["-c", stop]).stdin(Stdio::null()).spawn()?;
                let _ = timeout(STOP, end_of(stop.id(), &mut children)).await;
            }
            let _ = timeout(on_parent_death.grace, end_of(id, &mut children)).await;
        }
        Ok((BY_SIGNAL + Signal::KILL.as_raw()) as u8)
    });
    end_all();
    if let Some(group) = group {
        let _ = kill_process_group(group, Signal::KILL);
    }
    drop(relay);
    code
}

/// The signals that end a supervisor.
pub(super) struct Orders([Signals; 3]);

impl Orders {
    pub(super) fn listen() -> io::Result<Self> {
        let [terminate, interrupt, hangup] =
            [SignalKind::terminate(), SignalKind::interrupt(), SignalKind::hangup()].map(signal);
        Ok(Self([terminate?, interrupt?, hangup?]))
    }

    /// Waits for a signal. True if the parent has died, which `/proc` may not show yet, as its threads exit one by one.
    pub(super) async fn end(&mut self) -> bool {
        let [terminate, interrupt, hangup] = &mut self.0;
        tokio::select! {
            _ = terminate.recv() => false,
            _ = interrupt.recv() => false,
            _ = hangup.recv() => true,
        }
    }
}

/// Waits for a child to exit. Returns its exit code.
async fn end_of(id: u32, children: &mut Signals) -> u8 {
    loop {
        // Orphaned descendants become children of the supervisor, too.
        while let Ok(Some((child, status))) = wait(WaitOptions::NOHANG) {
            if child.as_raw_nonzero().get() as u32 == id {
                return exit_code(status);
            }
        }
        children.recv().await;
    }
}

fn exit_code(status: WaitStatus) -> u8 {
    let by_signal = || status.terminating_signal().map(|signal| BY_SIGNAL + signal);
    status.exit_status().or_else(by_signal).unwrap_or(BY_SIGNAL) as u8
}

/// Kills all descendants, and waits for their exit.
fn end_all() {
    let deadline = Instant::now() + GONE;
    loop {
        match wait(WaitOptions::NOHANG) {
            Ok(Some(_)) => {}
            // No children are left.
            Err(_) => return,
            Ok(None) if Instant::now() > deadline => {
                tracing::error!("some processes could not be killed");
                return;
            }
            Ok(None) => {
                signal_descendants(std::process::id(), Signal::KILL);
                sleep(LOOK_EVERY);
            }
        }
    }
}
