//! Runs the command of a model of the user's, and carries the checker's questions to it.

mod hidden;

use std::borrow::Cow;
use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::os::fd::AsFd;
use std::process::{ChildStdin, ChildStdout, Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use quorate_checker::{Cancel, Program};
use quorate_databases::cluster::secrets::{Secrets, hidden_in, restored_in};
use quorate_harness::support::escape::shell_word;
use quorate_platform::mask::Mask;
use quorate_platform::os::unnamed_file;
use quorate_platform::process::{Process, Supervisor};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{Errno, ioctl_fionbio};
use serde_json::Value as Json;

pub use hidden::WithHiddenResults;

/// How long an answer may take. The first one includes the start of the program.
const ANSWER_MAX: Duration = Duration::from_secs(20);
/// How often a wait looks whether the check was cancelled.
const LOOK_EVERY: Timespec = Timespec { tv_sec: 0, tv_nsec: 100_000_000 };
/// How long a program may take to exit once one of its pipes is closed.
const EXIT_MAX: Duration = Duration::from_secs(1);
const LINE_BYTES_MAX: usize = 16 << 20;
const LOG_BYTES_MAX: u64 = 256 << 20;
/// The size of its log is looked at after so many questions, and during every long wait.
const QUESTIONS_PER_LOOK: u64 = 256;

/// A shell command that is a model. It starts with the first question.
#[derive(Debug)]
pub struct ModelCommand {
    command: String,
    /// The history has a mark for each of these, whereas the program only knows what the store has said.
    secrets: Secrets,
    running: Mutex<Option<Running>>,
}

#[derive(Debug)]
struct Running {
    process: Process,
    input: ChildStdin,
    output: ChildStdout,
    /// Its standard error.
    log: File,
    questions: u64,
    buffer: Box<[u8]>,
}

/// Why there is no answer. Each message follows "your model".
#[derive(Debug, thiserror::Error)]
enum Silence {
    #[error("cannot be run: {0}")]
    Io(#[from] io::Error),
    #[error("closed its output")]
    Closed,
    #[error("did not answer within {ANSWER_MAX:?}; does it flush its output after each line?")]
    Late,
    #[error("wrote more than one line for one question; logs belong on standard error")]
    SeveralLines,
    #[error("wrote a line of more than 16 MiB")]
    LongLine,
    #[error("wrote more than 256 MiB to standard error")]
    LongLog,
    #[error("was interrupted")]
    Cancelled,
}

impl ModelCommand {
    pub fn program(command: &str) -> Arc<Self> {
        Self::with_secrets(command, Secrets::default())
    }

    /// The model of a run with these secrets.
    pub(crate) fn with_secrets(command: &str, secrets: Secrets) -> Arc<Self> {
        Arc::new(Self { command: command.to_owned(), secrets, running: Mutex::new(None) })
    }

    /// The option that names it, as in a shell.
    pub fn as_option(&self) -> String {
        format!("--model-command {}", shell_word(&self.command))
    }

    fn start(&self) -> io::Result<Running> {
        let mut shell = Command::new("sh");
        shell.args(["-c", &self.command]).envs(self.secrets.variables());
        // The supervisor ends all that the command has started, also if Quorate is killed.
        let mut command = Supervisor::new(&std::env::current_exe()?).command(&shell);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let (log, log_path) = unnamed_file()?;
        let mut process =
            Process::start_supervised(command, &log_path)?.with_mask(self.secrets.mask());
        let child = process.child();
        let (input, output) = child.stdin.take().zip(child.stdout.take()).ok_or(Errno::PIPE)?;
        // A program that does not read must not block a long question.
        ioctl_fionbio(&input, true)?;
        Ok(Running { process, input, output, log, questions: 0, buffer: vec![0; 64 << 10].into() })
    }
}

impl Program for ModelCommand {
    fn ask(&self, line: &str, cancel: Cancel) -> io::Result<String> {
        let mut slot = self.running.lock().unwrap_or_else(PoisonError::into_inner);
        let running = match &mut *slot {
            Some(running) => running,
            None => {
                slot.insert(self.start().map_err(|error| io::Error::other(Silence::Io(error)))?)
            }
        };
        let mask = self.secrets.mask();
        let question = translated(line, mask, restored_in);
        let answer =
            running.exchange(&question, cancel).map_err(|silence| running.explain(&silence));
        // A late answer must not be taken for the next one.
        slot.take_if(|_| answer.is_err());
        if mask.is_empty() {
            answer
        } else {
            Ok(translated(&answer?, mask, hidden_in).into_owned())
        }
    }
}

/// A line whose secrets are hidden, or restored. The checker quotes a line that is no JSON, so that loses its secrets.
fn translated<'l>(
    line: &'l str,
    mask: &Mask,
    translate: for<'j> fn(&'j Json, &Mask) -> Cow<'j, Json>,
) -> Cow<'l, str> {
    if mask.is_empty() {
        return line.into();
    }
    let Ok(json) = serde_json::from_str(line) else { return mask.text(line).into() };
    match translate(&json, mask) {
        Cow::Owned(changed) => changed.to_string().into(),
        Cow::Borrowed(_) => line.into(),
    }
}

/// Takes the place of a model that only a stored file names, which must not run.
#[derive(Debug)]
pub struct NotRun;

impl Program for NotRun {
    fn ask(&self, _: &str, _: Cancel) -> io::Result<String> {
        Err(io::Error::other("was not run for this report"))
    }
}

impl Drop for ModelCommand {
    /// The end of its input lets the program exit by itself.
    fn drop(&mut self) {
        let running = self.running.get_mut().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(Running { mut process, input, .. }) = running {
            drop(input);
            process.wait(EXIT_MAX);
        }
    }
}

impl Running {
    fn exchange(&mut self, line: &str, cancel: Cancel) -> Result<String, Silence> {
        let (question, deadline) = ([line, "\n"].concat(), Instant::now() + ANSWER_MAX);
        self.questions += 1;
        if self.questions.is_multiple_of(QUESTIONS_PER_LOOK) {
            self.check_log()?;
        }
        let mut unsent = question.as_bytes();
        while !unsent.is_empty() {
            match self.input.write(unsent) {
                Ok(count) => unsent = &unsent[count..],
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    self.wait(&self.input, PollFlags::OUT, deadline, cancel)?;
                }
                Err(_) => return Err(Silence::Closed),
            }
        }
        let mut answer = Vec::new();
        while answer.len() <= LINE_BYTES_MAX {
            self.wait(&self.output, PollFlags::IN, deadline, cancel)?;
            let count = self.output.read(&mut self.buffer)?;
            let part = &self.buffer[..count];
            answer.extend_from_slice(part);
            match part.iter().position(|byte| *byte == b'\n') {
                _ if count == 0 => return Err(Silence::Closed),
                Some(end) if end + 1 < count => return Err(Silence::SeveralLines),
                Some(_) => return Ok(String::from_utf8_lossy(answer.trim_ascii_end()).into_owned()),
                None => {}
            }
        }
        Err(Silence::LongLine)
    }

    fn wait(
        &self,
        pipe: &impl AsFd,
        until: PollFlags,
        deadline: Instant,
        cancel: Cancel,
    ) -> Result<(), Silence> {
        while !cancel.is_requested() {
            if Instant::now() > deadline {
                return Err(Silence::Late);
            }
            match poll(&mut [PollFd::new(pipe, until)], Some(&LOOK_EVERY)) {
                Ok(0) | Err(Errno::INTR) => self.check_log()?,
                ready => return Ok(ready.map(drop).map_err(io::Error::from)?),
            }
        }
        Err(Silence::Cancelled)
    }

    fn check_log(&self) -> Result<(), Silence> {
        let is_long = self.log.metadata()?.len() > LOG_BYTES_MAX;
        if is_long { Err(Silence::LongLog) } else { Ok(()) }
    }

    /// The error, with the exit status and the end of the log.
    fn explain(&mut self, silence: &Silence) -> io::Error {
        let status =
            matches!(silence, Silence::Closed).then(|| self.process.wait(EXIT_MAX)).flatten();
        let what =
            status.map_or_else(|| silence.to_string(), |status| format!("exited ({status})"));
        let log = self.process.last_lines();
        let last: Vec<&str> = log.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
        io::Error::other(match &last[last.len().saturating_sub(4)..] {
            [] => what,
            last => format!("{what}, after it wrote `{}`", last.join(" | ")),
        })
    }
}
