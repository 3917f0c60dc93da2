//! `quorate regress`.

use std::path::PathBuf;

use anyhow::{Context, Result};
use clap::Args;
use quorate_campaigns::nights::Regression;
use quorate_commands::Reply;
use quorate_commands::interrupt::was_signalled;
use quorate_commands::regress::{Regress, run_tests};
use quorate_harness::support::time::{Nanos, parse_duration};
use quorate_harness::world::LiveError;
use quorate_output::report::regressions_junit;
use quorate_output::view;

use super::Exit;
use super::failure::report_error;
use super::next::Next;
use super::output::{CiArgs, OutputArgs, completed};
use crate::cli::options::database::DatabaseArgs;
use crate::cli::options::named::named_file;
use crate::cli::options::number::number_in;

const EXAMPLES: &str = "Examples:
  quorate regress findings
      each finding with the cluster that its file describes
  quorate regress findings --against workload.toml
      the same with the cluster that this workload describes today
  quorate regress findings --like cassandra --read QUORUM --write QUORUM
      the same with other settings of a simulated database
  quorate regress findings --quick
      while you work on a fix: a few runs of the faults around each failure
  quorate regress f.toml --known known.toml
      confirms one fix while other known bugs remain
  git bisect run sh -c 'make || exit 125; quorate regress f.toml --quick --bisect'
      finds the commit that has brought a bug

A test fails with its first run that fails. It passes after as many runs as
would almost surely show the unchanged bug. Real nodes then have 8 runs with
other faults, unless the test is an experiment of a probe. A simulated test
has its script and 20 to 1,000 further runs.
A fix that only makes the bug rarer can pass, and the result says how rare.

Exit codes: 0 all tests passed, 1 a bug exists, 2 too few runs or a damaged file.";

#[derive(Debug, Clone, Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct RegressArgs {
    /// Saved findings, or folders of them.
    #[arg(required = true, value_name = "FILE|DIR")]
    findings: Vec<PathBuf>,
    /// Test the cluster of this workload with its findings, instead of the cluster that they were saved with; repeat for
    /// several workloads.
    #[arg(long, value_name = "WORKLOAD")]
    against: Vec<PathBuf>,
    /// File of known findings, as `accept` writes it. On real nodes, these only fail their own tests.
    #[arg(long, value_name = "FILE")]
    known: Option<PathBuf>,
    /// Test a simulated database with these settings, instead of the cluster that the findings were saved with.
    #[arg(long, value_name = "SYSTEM", conflicts_with = "against")]
    like: Option<String>,
    #[command(flatten)]
    database: DatabaseArgs,
    /// Time limit; tests that it cuts short are inconclusive.
    #[arg(long = "time-limit", value_name = "TIME", value_parser = parse_duration)]
    time: Option<Nanos>,
    /// Run only the workload that has failed, a few times at once. A pass is less sure.
    #[arg(long)]
    quick: bool,
    /// Exit as `git bisect run` expects: with 125 if the result is open, or if the cluster does not start.
    #[arg(long)]
    bisect: bool,
    /// Number of parallel runs of real nodes (default: 1; for an experiment or with --quick, as the machine has room).
    #[arg(long, value_name = "COUNT", value_parser = number_in(1_u16..=1024))]
    jobs: Option<u16>,
    /// Directory for the histories and logs of real runs that fail.
    #[arg(long, value_name = "DIR", default_value = "store")]
    store: PathBuf,
    #[command(flatten)]
    ci: CiArgs,
    #[command(flatten)]
    output: OutputArgs,
}

/// Runs saved findings as regression tests.
pub(super) fn regress(args: &RegressArgs) -> Result<Exit> {
    let ended = run_and_print(args);
    if !args.bisect {
        return ended.map(|(exit, _)| exit);
    }
    match ended {
        // A code above 127 ends the search, as Ctrl-C is meant to.
        _ if was_signalled() => Ok(Exit::BadInput),
        Ok((Exit::NotAsExpected, tests)) => {
            let has_its_bug =
                |test: &Regression| test.headline.exit_code() == 1 && !test.is_other_bug;
            Ok(if tests.iter().any(has_its_bug) { Exit::NotAsExpected } else { Exit::Untestable })
        }
        Ok((Exit::Unknown, _)) => Ok(Exit::Untestable),
        Ok((exit, _)) => Ok(exit),
        // Other errors are those of the machine or the arguments, and would be the same for every commit.
        Err(error)
            if matches!(
                error.downcast_ref(),
                Some(LiveError::Node { .. } | LiveError::Unprepared { .. })
            ) =>
        {
            let _ = report_error(&format!("{error:#}"), Exit::Untestable.code());
            Ok(Exit::Untestable)
        }
        Err(error) => Err(error),
    }
}

impl RegressArgs {
    pub(super) fn plain(&self) -> Result<Regress> {
        let against = self
            .against
            .iter()
            .map(|path| named_file(path))
            .collect::<Result<_>>()
            .context("--against")?;
        Ok(Regress {
            against,
            is_quiet: self.output.hides_progress(),
            findings: self.findings.clone(),
            known: self.known.clone(),
            like: self.like.clone(),
            database: self.database.plain(),
            time: self.time,
            quick: self.quick,
            jobs: self.jobs,
            store: self.store.clone(),
        })
    }
}

fn run_and_print(args: &RegressArgs) -> Result<(Exit, Vec<Regression>)> {
    let (Reply { answer, json, .. }, results) = run_tests(&args.plain()?)?;
    let is_open = answer.exit_code() == 2;
    let answer =
        completed(answer, &|line| match results.iter().find_map(|test| test.run.as_ref()) {
            Some(run) => Some(Next::page(run)),
            None if is_open && args.time.is_some() => Next::checked(
                "This gives each test the runs that it needs",
                &line.without(&["time-limit"]),
            ),
            None => None,
        });
    args.ci.files().write(&regressions_junit(&results), &view::markdown(&answer));
    let exit = args.output.print_answer(&answer, args.ci.details, &|| json.clone())?;
    Ok((exit, results))
}
