//! Runs the command of a model of the user's, and carries the checker's questions to it.

use std::io::{self, Read as _, Write as _};
use std::os::fd::AsFd;
use std::process::{ChildStdin, ChildStdout, Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use quorate_checker::{Cancel, Program};
use quorate_harness::support::escape::shell_word;
use quorate_platform::process::Process;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::{Errno, ioctl_fionbio};
use tempfile::NamedTempFile;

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
    running: Mutex<Option<Running>>,
}

#[derive(Debug)]
struct Running {
    process: Process,
    input: ChildStdin,
    output: ChildStdout,
    /// Its standard error.
    log: NamedTempFile,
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
        Arc::new(Self { command: command.to_owned(), running: Mutex::new(None) })
    }

    /// The option that names it, as in a shell.
    pub fn as_option(&self) -> String {
        format!("--model-command {}", shell_word(&self.command))
    }

    fn start(&self) -> io::Result<Running> {
        let (mut command, log) = (Command::new("sh"), NamedTempFile::new()?);
        command.args(["-c", &self.command]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = Process::start(command, log.path())?;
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
        let answer = running.exchange(line, cancel).map_err(|silence| running.explain(&silence));
        // A late answer must not be taken for the next one.
        slot.take_if(|_| answer.is_err());
        answer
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
        let is_long = self.log.as_file().metadata()?.len() > LOG_BYTES_MAX;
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
