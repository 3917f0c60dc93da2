//! `quorate supervise`, which only `quorate` itself calls.

use std::ffi::OsString;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Args;
use quorate_harness::support::time::{Nanos, parse_duration};
use quorate_platform::process::{OnParentDeath, guard, supervise as until_its_end};

use super::Exit;

#[derive(Debug, Clone, Args)]
pub(super) struct SuperviseArgs {
    /// ID of the parent process.
    #[arg(long, value_name = "PROCESS")]
    parent: u32,
    /// Shell command that stops the program if the parent dies.
    #[arg(long, value_name = "COMMAND")]
    stop: Option<String>,
    /// How long the program may take to exit by itself if the parent dies.
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "0ms")]
    grace: Nanos,
    /// The program and its arguments. Without one, this process is the warden of a run.
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

/// Runs a program, kills the processes that it leaves behind, and exits with its exit code.
pub(super) fn supervise(args: &SuperviseArgs) -> Result<Exit> {
    let Some((program, arguments)) = args.command.split_first() else {
        guard(args.parent)?;
        return Ok(Exit::AsExpected);
    };
    let mut command = Command::new(program);
    command.args(arguments);
    let on_parent_death =
        OnParentDeath { stop: args.stop.clone(), grace: Duration::from_nanos(args.grace) };
    let code = until_its_end(args.parent, command, &on_parent_death)
        .with_context(|| format!("cannot run {}", program.display()))?;
    std::process::exit(code.into())
}
