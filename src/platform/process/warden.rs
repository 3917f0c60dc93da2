//! The warden: one process for each run, which ends the run's short commands and all that they leave in the background.
//!
//! A [`Supervisor`](super::Supervisor) for each command would cost a start of this program, several times a second. So the
//! commands only get the warden's mark, which all their descendants inherit. The warden kills whatever has that mark at the
//! end of the run, and when the harness dies. Only Linux has such marks.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use tokio::runtime::Builder;

use super::supervisor::Orders;
use super::table::{end_marked, mark_own};
use super::{Process, Signal, hear_of_death};
use crate::os;

/// Dropping it kills all processes with its mark.
#[derive(Debug)]
pub struct Warden {
    mark: Option<Mark>,
    _process: Option<Process>,
}

/// What tells the processes of a run from all others.
#[derive(Debug, Clone, Copy)]
pub struct Mark(u64);

impl Warden {
    /// One that does nothing, for a run without commands.
    pub const NONE: Self = Self { mark: None, _process: None };

    /// `program` is the path of this program.
    pub fn start(program: &Path) -> io::Result<Self> {
        if !os::IS_LINUX {
            return Ok(Self::NONE);
        }
        let mut command = Command::new(program);
        command.args(["supervise", "--parent", &std::process::id().to_string()]);
        command.stdin(Stdio::null()).stdout(Stdio::piped());
        let mut process = Process::start_supervised(command, Path::new("/dev/null"))?;
        let mut line = String::new();
        if let Some(output) = process.child().stdout.take() {
            BufReader::new(output).read_line(&mut line)?;
        }
        // A sandbox may forbid marks. Commands then still end with their process groups.
        Ok(Self { mark: line.trim().parse().ok().map(Mark), _process: Some(process) })
    }

    pub fn mark(&self) -> Option<Mark> {
        self.mark
    }
}

impl Mark {
    /// Marks a process, and those that it starts from now on.
    pub fn give(self, child: &Child) -> io::Result<()> {
        os::set_mark(Some(child.id()), self.0)
    }
}

/// The work of the warden of the process `parent`. It prints its mark once it is ready.
pub fn guard(parent: u32) -> io::Result<()> {
    Builder::new_current_thread().enable_all().build()?.block_on(async {
        let mut orders = Orders::listen()?;
        hear_of_death(parent, Signal::HUP)?;
        let mark = mark_own()?;
        writeln!(io::stdout(), "{mark}")?;
        orders.end().await;
        end_marked(mark);
        Ok(())
    })
}
