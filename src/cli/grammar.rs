//! Parses a command line with the options of its own command alone. Building those of all commands takes longer than most
//! short commands do.

use std::ffi::OsString;
use std::sync::OnceLock;

use clap::{Arg, ArgAction, ArgMatches, Args as _, Command};

use super::names::lenient;
use super::{help, vocabulary};

type AddOptions = fn(Command) -> Command;

const COMMANDS: [(&str, AddOptions); 27] = [
    ("run", super::run::RunArgs::augment_args),
    ("check", super::check::CheckArgs::augment_args),
    ("verify", super::verify::VerifyArgs::augment_args),
    ("convert", super::convert::ConvertArgs::augment_args),
    ("explain", super::explain::ExplainArgs::augment_args),
    ("probe", super::probe::ProbeArgs::augment_args),
    ("prove", super::prove::ProveArgs::augment_args),
    ("torture", super::torture::TortureArgs::augment_args),
    ("calibrate", super::calibrate::CalibrateArgs::augment_args),
    ("compare", super::compare::CompareArgs::augment_args),
    ("recommend", super::recommend::RecommendArgs::augment_args),
    ("measure", super::measure::MeasureArgs::augment_args),
    ("shrink", super::shrink::ShrinkArgs::augment_args),
    ("merge", super::merge::MergeArgs::augment_args),
    ("regress", super::regress::RegressArgs::augment_args),
    ("accept", super::accept::AcceptArgs::augment_args),
    ("report", super::report::ReportArgs::augment_args),
    ("serve", super::serve::ServeArgs::augment_args),
    ("replay", super::replay::ReplayArgs::augment_args),
    ("init", super::init::InitArgs::augment_args),
    ("doctor", super::doctor::DoctorArgs::augment_args),
    ("systems", super::systems::SystemsArgs::augment_args),
    ("workloads", super::workloads::WorkloadsArgs::augment_args),
    ("certificates", super::certificates::CertificatesArgs::augment_args),
    ("node", super::node::NodeArgs::augment_args),
    ("supervise", super::supervise::SuperviseArgs::augment_args),
    ("pod-fault", super::pod_fault::PodFaultArgs::augment_args),
];

/// None of these names a cluster, so a valid line needs no translation.
const LITERAL: [&str; 5] = ["check", "verify", "convert", "node", "supervise"];

/// The program with only this command; `None` for a synonym, and for any other word.
fn with_only(name: &str) -> Option<&'static Command> {
    static BUILT: [OnceLock<Command>; COMMANDS.len()] = [const { OnceLock::new() }; COMMANDS.len()];
    let place = COMMANDS.iter().position(|(own, _)| *own == name)?;
    Some(BUILT[place].get_or_init(|| {
        let (name, add_options) = COMMANDS[place];
        let verbose =
            Arg::new("verbose").short('v').long("verbose").action(ArgAction::Count).global(true);
        lenient(Command::new("quorate").arg(verbose).subcommand(add_options(Command::new(name))))
    }))
}

/// A definition of the program that has this command.
pub(super) fn with(name: &str) -> &'static Command {
    with_only(name).unwrap_or_else(|| &help::ALL)
}

/// The first argument, which usually names the command.
pub(super) fn first_word(arguments: &[OsString]) -> &str {
    arguments.get(1).and_then(|word| word.to_str()).unwrap_or_default()
}

/// Only help, synonyms of commands and mistakes need the whole definition.
pub(super) fn parse(arguments: &[OsString]) -> Result<ArgMatches, clap::Error> {
    let name = first_word(arguments);
    let alone = with_only(name).and_then(|program| {
        if LITERAL.contains(&name) {
            program.clone().try_get_matches_from(arguments).ok()
        } else {
            vocabulary::parse(program, arguments).ok()
        }
    });
    alone.map_or_else(|| vocabulary::parse(&help::ALL, arguments), Ok)
}

#[cfg(test)]
mod tests {
    use clap::FromArgMatches as _;

    use super::*;
    use crate::cli::Cli;

    #[test]
    fn each_command_has_its_own_options() {
        let options = |command: &Command| {
            let mut ids: Vec<String> =
                command.get_arguments().map(|arg| arg.get_id().to_string()).collect();
            ids.sort_unstable();
            ids
        };
        for whole in help::ALL.get_subcommands().filter(|whole| whole.get_name() != "completions") {
            let alone = with_only(whole.get_name()).unwrap().find_subcommand(whole.get_name());
            assert_eq!(options(alone.unwrap()), options(whole));
        }
    }

    #[test]
    fn it_parses_as_the_whole_definition_does() {
        for line in [
            "check a.jsonl -vv --format EDN --json",
            "verify a.jsonl proof.json",
            "explain kafka --rf 3 --acks all",
            "run --runs 3",
            "bench -n 3,5",
            "systems install etcd",
            "convert a.jsonl b.edn",
            "check --help",
            "run --max-latency 1ms",
            "-v check a.jsonl",
        ] {
            let arguments: Vec<_> =
                ["quorate"].into_iter().chain(line.split(' ')).map(Into::into).collect();
            let shown = |parsed: Result<ArgMatches, clap::Error>| match parsed {
                Ok(matches) => format!("{:?}", Cli::from_arg_matches(&matches)),
                Err(error) => error.to_string(),
            };
            assert_eq!(shown(parse(&arguments)), shown(vocabulary::parse(&help::ALL, &arguments)));
        }
    }
}
