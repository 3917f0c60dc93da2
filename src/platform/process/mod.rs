//! Child processes: start, pause and kill, with cleanup if the harness dies.
//!
//! An embedded node exits with its parent and starts no processes. Any other node runs under a [`Supervisor`], which pauses
//! and kills all its descendants, too. The [`Warden`] ends the commands and clients of a run.

mod crash;
mod log;
mod out_of_memory;
mod relay;
mod supervisor;
mod table;
mod waits;
mod warden;

use std::fs::File;
use std::io;
use std::os::unix::process::{CommandExt, ExitStatusExt as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::LazyLock;
use std::sync::mpsc::{Receiver, SyncSender, channel, sync_channel};
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, getppid, kill_process, kill_process_group};

use log::last_bytes;
use table::stop_descendants;

use crate::mask::Mask;

pub use crash::Crash;
pub use log::{last_lines, without_colours};
pub use rustix::process::Signal;
pub use supervisor::{OnParentDeath, STOP, Supervisor, supervise};
pub use table::{Identity, descendants, end_orphans, exists, prepare_kill, signal_descendants};
pub use waits::ThreadWaits;
pub use warden::{Mark, Warden, guard};

/// How much of the end of a log is searched for a recent line.
const LAST_BYTES: u64 = 4 << 10;
/// How much is read for a crash. Go may print the stacks of all goroutines after its message.
const CRASH_BYTES: u64 = 8 << 20;
/// Polling interval for process exit.
const LOOK_EVERY: Duration = Duration::from_millis(2);
/// Timeout for a supervisor to exit.
const SUPERVISOR_GONE: Duration = Duration::from_secs(15);

/// A child process. Dropping it kills the process and its descendants.
#[derive(Debug)]
pub struct Process {
    child: Child,
    log: PathBuf,
    /// Where its part of the log begins, after that of earlier processes.
    log_start: u64,
    /// Whether the child is a supervisor, with the program below it.
    has_supervisor: bool,
    is_paused: bool,
    /// For what is quoted from its log.
    mask: Mask,
}

impl Process {
    /// Starts a program that starts no processes itself. Its standard error is appended to `log`.
    pub fn start(command: Command, log: &Path) -> io::Result<Self> {
        Self::start_as(command, log, false)
    }

    /// Like `start`, for a command from [`Supervisor::command`].
    pub fn start_supervised(command: Command, log: &Path) -> io::Result<Self> {
        Self::start_as(command, log, true)
    }

    /// Like `start_supervised`, but without standard input, and with standard output in `log`, too.
    pub fn start_alone(mut command: Command, log: &Path) -> io::Result<Self> {
        command.stdin(Stdio::null()).stdout(Stdio::from(end_of(log)?));
        Self::start_supervised(command, log)
    }

    fn start_as(mut command: Command, log: &Path, has_supervisor: bool) -> io::Result<Self> {
        let file = end_of(log)?;
        let log_start = file.metadata()?.len();
        // In its own process group, it does not receive a Ctrl-C from the terminal.
        command.stderr(Stdio::from(file)).process_group(0);
        let child = spawn(command)?;
        let (log, mask) = (log.to_owned(), Mask::default());
        Ok(Self { child, log, log_start, has_supervisor, is_paused: false, mask })
    }

    /// Keeps secrets out of what is quoted from its log.
    #[must_use]
    pub fn with_mask(mut self, mask: &Mask) -> Self {
        self.mask = mask.clone();
        self
    }

    /// The process id.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// The child, for access to its pipes.
    pub fn child(&mut self) -> &mut Child {
        &mut self.child
    }

    /// The exit status; `None` if it is still running.
    pub fn ended(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().ok().flatten()
    }

    /// Kills the process and waits for its exit. False if it had already exited.
    pub fn kill(&mut self) -> bool {
        let has_run = self.ended().is_none();
        if self.has_supervisor {
            self.signal(Signal::TERM);
            self.ends_within(SUPERVISOR_GONE);
        }
        self.signal(Signal::KILL);
        let was_killed = self.child.wait().is_ok_and(|status| status.signal().is_some());
        if self.has_supervisor && was_killed {
            end_orphans();
        }
        has_run
    }

    /// Sends SIGTERM, and kills the process if it is still running after `max_wait`.
    pub fn stop(&mut self, max_wait: Duration) -> Option<ExitStatus> {
        self.signal(Signal::TERM);
        // A paused process cannot handle SIGTERM.
        self.signal(Signal::CONT);
        self.wait(max_wait)
    }

    /// Waits for the process to exit, and kills it if it is still running after `max_wait`.
    pub fn wait(&mut self, max_wait: Duration) -> Option<ExitStatus> {
        let status = self.ends_within(max_wait);
        if status.is_none() {
            self.kill();
        }
        status
    }

    fn ends_within(&mut self, max_wait: Duration) -> Option<ExitStatus> {
        let deadline = Instant::now() + max_wait;
        loop {
            let status = self.ended();
            if status.is_some() || Instant::now() >= deadline {
                return status;
            }
            thread::sleep(LOOK_EVERY);
        }
    }

    pub fn is_paused(&self) -> bool {
        self.is_paused
    }

    /// Pauses the process. False if it is already paused.
    pub fn pause(&mut self) -> bool {
        // The id of an exited process may have been reused.
        if self.has_supervisor && self.ended().is_none() {
            stop_descendants(self.id());
        } else {
            self.signal(Signal::STOP);
        }
        !std::mem::replace(&mut self.is_paused, true)
    }

    /// Resumes the process. False if it is not paused.
    pub fn resume(&mut self) -> bool {
        if self.has_supervisor && self.ended().is_none() {
            signal_descendants(self.id(), Signal::CONT);
        } else {
            self.signal(Signal::CONT);
        }
        std::mem::take(&mut self.is_paused)
    }

    /// Sends a signal to the first process of the PID namespace in which the program runs.
    pub fn signal_init(&mut self, signal: Signal) {
        if self.ended().is_none() {
            table::signal_init_below(self.id(), signal);
        }
    }

    pub fn log(&self) -> &Path {
        &self.log
    }

    /// The last lines of its log, each after a line break; empty if there are none.
    pub fn last_lines(&self) -> String {
        self.mask.text(&last_lines(&self.log).unwrap_or_default())
    }

    /// Whether it has lately written this text to its log. What earlier processes wrote there does not count.
    pub fn has_logged(&self, text: &str) -> bool {
        last_bytes(&self.log, self.log_start, LAST_BYTES).is_ok_and(|own| own.contains(text))
    }

    /// Why it has crashed, as far as its log or its exit status tells.
    pub fn crash(&self, status: &str) -> Option<Crash> {
        let log = last_bytes(&self.log, self.log_start, CRASH_BYTES).unwrap_or_default();
        Crash::of(&self.mask.text(&log), status)
    }

    /// How much memory it held, as a clause, if its supervisor has stopped it for that.
    pub fn memory_at_stop(&self) -> Option<String> {
        let log = last_bytes(&self.log, self.log_start, LAST_BYTES).ok()?;
        log.lines().find_map(|line| line.strip_prefix(out_of_memory::LOGGED)).map(str::to_owned)
    }

    /// The end of an error message: its log, with the last lines.
    pub fn log_end(&self) -> String {
        let log = self.log.display();
        match self.last_lines().as_str() {
            "" => format!("its log {log} is empty"),
            lines => format!("the last lines of {log}:{lines}"),
        }
    }

    /// Signals the process group of the child. The id cannot have been reused, as the child has not been reaped.
    fn signal(&mut self, signal: Signal) {
        if self.ended().is_none()
            && let Some(group) = Pid::from_raw(self.child.id() as i32)
        {
            let _ = kill_process_group(group, signal);
        }
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

fn end_of(log: &Path) -> io::Result<File> {
    File::options().create(true).append(true).open(log)
}

type Order = (Command, SyncSender<io::Result<Child>>);

/// Starts all processes from one thread, as a parent-death signal is sent when the thread that started the process
/// exits.
static STARTER: LazyLock<std::sync::mpsc::Sender<Order>> = LazyLock::new(|| {
    let (orders, queue): (_, Receiver<Order>) = channel();
    thread::Builder::new()
        .name("starter".to_owned())
        .spawn(move || {
            for (mut command, reply) in queue {
                let _ = reply.send(command.spawn());
            }
        })
        .expect("the system can start a thread");
    orders
});

fn spawn(command: Command) -> io::Result<Child> {
    let (reply, started) = sync_channel(1);
    let gone = || io::Error::other("the thread that starts processes has exited");
    STARTER.send((command, reply)).map_err(|_| gone())?;
    started.recv().map_err(|_| gone())?
}

/// Makes this process die with its parent, which must be `parent`.
pub fn die_with(parent: u32) -> io::Result<()> {
    hear_of_death(parent, Signal::KILL)
}

/// Requests a signal for the death of the parent. Fails if the parent is not `parent`, as it has already died.
fn hear_of_death(parent: u32, signal: Signal) -> io::Result<()> {
    crate::os::signal_at_parent_death(signal)?;
    if getppid().is_some_and(|pid| pid.as_raw_nonzero().get() as u32 == parent) {
        Ok(())
    } else {
        Err(io::Error::other("the parent process has exited"))
    }
}

/// Sends a signal to a process that need not be a child. Ignored if it does not exist.
pub fn signal(id: u32, signal: Signal) {
    if let Some(pid) = Pid::from_raw(id as i32) {
        let _ = kill_process(pid, signal);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_has_not_logged_what_an_earlier_one_wrote() {
        let log = tempfile::NamedTempFile::new().unwrap();
        let ended = |script: &str| {
            let mut command = Command::new("sh");
            command.args(["-c", script]);
            let mut process = Process::start(command, log.path()).unwrap();
            assert!(process.wait(Duration::from_secs(60)).is_some());
            process
        };
        assert!(ended("echo blocked >&2").has_logged("blocked"));
        assert!(!ended("true").has_logged("blocked"));
    }
}
