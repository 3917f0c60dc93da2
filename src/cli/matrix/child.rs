//! Runs one command of Quorate on a store of the matrix. Signals and time limits are global, so each command gets a
//! process of its own: this test program, started again.

use std::path::Path;
use std::process::Command;
use std::time::Duration;
use std::{env, fs, thread};

use clap::FromArgMatches as _;
use quorate_compare::verdict::Compared;
use quorate_compare::{Backend, Benchmark, Length, Rates, Row, Scenario};
use quorate_harness::protocol::Object;
use quorate_harness::world::World;
use quorate_run::runner::STAND_IN;
use quorate_workload::{File, Workload};
use rustix::process::{Signal, getpid, kill_process};

use super::faults::Flawed;
use super::objects::Journal;
use super::stores::{DESIGNS, Moment, Store};
use crate::cli::{Cli, Exit, help, interrupt, print, run_command};

const ARGUMENTS: &str = "QUORATE_MATRIX_ARGUMENTS";
const ENDING: &str = "QUORATE_MATRIX_ENDING";

/// How a run ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Normal,
    /// While clients still write.
    TimeLimit,
    /// During the final reads.
    CtrlC,
}

impl Ending {
    pub(super) const ALL: [Self; 3] = [Self::Normal, Self::TimeLimit, Self::CtrlC];
}

/// Runs a command in a folder. Returns its exit code, and its output in one line.
pub(super) fn quorate(test: &str, dir: &Path, ending: Ending, arguments: &str) -> (i32, String) {
    let mut command = Command::new(env::current_exe().expect("the test program has a path"));
    command.args([test, "--exact", "--nocapture"]).current_dir(dir);
    // The tests also look at the background of an answer.
    command.env("QUORATE_LINES", "0");
    let output = command.env(ARGUMENTS, arguments).env(ENDING, format!("{ending:?}")).output();
    let output = output.expect("the test program starts");
    let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    (output.status.code().unwrap_or(-1), text.split_whitespace().collect::<Vec<_>>().join(" "))
}

/// In a process that [`quorate`] has started, carries out the command and exits.
pub(super) fn obey_parent() {
    let Ok(arguments) = env::var(ARGUMENTS) else { return };
    STAND_IN.set(store).expect("there is one command in a process");
    let result = match arguments.strip_prefix("compare ") {
        Some(path) => compare(Path::new(path)),
        None => command(&arguments),
    };
    let code = result.map_or_else(
        |error| {
            eprintln!("{error:#}");
            Exit::BadInput.code()
        },
        Exit::code,
    );
    std::process::exit(code.into());
}

fn command(arguments: &str) -> anyhow::Result<Exit> {
    let matches = help::command()
        .try_get_matches_from(["quorate"].into_iter().chain(arguments.split(' ')))?;
    run_command(Cli::from_arg_matches(&matches)?.command, &matches)
}

/// The command line compares no external programs, so this starts where it has chosen the rows.
fn compare(path: &Path) -> anyhow::Result<Exit> {
    let workload = File::parse(path, &fs::read_to_string(path)?)?.resolve_to_run()?;
    let backend = Backend::Processes { program: "quorate".into(), scratch: ".".into() };
    let plan = Benchmark {
        scenarios: vec![Scenario::Healthy],
        rounds: 1,
        rates: Rates::These(vec![100.0]),
        length: Length::Operations,
        ..Benchmark::new(vec![Row::new(workload, Vec::new())], backend)
    };
    let limit = interrupt::Interrupt::listen()?.limit(None);
    let results = plan.run(limit.cancel(), &mut |_| true);
    let headline =
        Compared { plan: &plan, results: &results, regressions: None, provenance: None }.headline();
    print(&headline.to_string())?;
    Ok(Exit::of_headline(&headline))
}

/// The store whose name or number is the description of this workload.
fn store(workload: &Workload) -> Box<dyn World> {
    if let Some(store) = Flawed::named(&workload.about) {
        return Box::new(store);
    }
    let number = workload.about.parse::<usize>().expect("the workload names a store");
    let is = |ending: Ending| env::var(ENDING).is_ok_and(|name| name == format!("{ending:?}"));
    let stop: Option<(Moment, fn())> = if is(Ending::TimeLimit) {
        Some((Moment::During(150), interrupt::reach_time_limit))
    } else if is(Ending::CtrlC) {
        Some((Moment::FinalReads, press_ctrl_c))
    } else {
        None
    };
    match workload.clients.registers.object {
        Object::Register => Box::new(Store::new(DESIGNS[number], stop)),
        object => Box::new(Journal::new(number, object, stop.map(|(_, stop)| stop))),
    }
}

fn press_ctrl_c() {
    kill_process(getpid(), Signal::INT).expect("a process may signal itself");
    while !interrupt::is_over() {
        thread::sleep(Duration::from_millis(1));
    }
}
