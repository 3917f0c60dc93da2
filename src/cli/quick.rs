//! Parses a command line with the options of its own command alone. Building those of all takes longer than checking a short history.

use clap::{Arg, ArgAction, ArgMatches, Args as _, Command};

use super::names::lenient;
use super::{check, convert, node, supervise, verify};

type AddOptions = fn(Command) -> Command;

/// The commands that scripts and nodes start many times. None names a cluster, so a valid line needs no translation.
const COMMANDS: [(&str, AddOptions); 5] = [
    ("check", check::CheckArgs::augment_args),
    ("verify", verify::VerifyArgs::augment_args),
    ("convert", convert::ConvertArgs::augment_args),
    ("node", node::NodeArgs::augment_args),
    ("supervise", supervise::SuperviseArgs::augment_args),
];

/// `None` for any other command, for help and for a mistake, which all need the whole definition.
pub(super) fn matches(arguments: &[std::ffi::OsString]) -> Option<ArgMatches> {
    let (name, add_options) =
        COMMANDS.into_iter().find(|(name, _)| arguments.get(1).is_some_and(|it| it == name))?;
    let verbose =
        Arg::new("verbose").short('v').long("verbose").action(ArgAction::Count).global(true);
    let command =
        Command::new("quorate").arg(verbose).subcommand(lenient(add_options(Command::new(name))));
    command.try_get_matches_from(arguments).ok()
}

#[cfg(test)]
mod tests {
    use clap::FromArgMatches as _;

    use super::*;
    use crate::cli::{Cli, help};

    #[test]
    fn it_parses_as_the_whole_definition_does() {
        for (line, is_quick) in [
            ("check a.jsonl -vv --format EDN --json", true),
            ("verify a.jsonl proof.json", true),
            ("explain cassandra --rf 3", false),
            ("convert a.jsonl b.edn", true),
            ("check --help", false),
            ("check --unheard-of", false),
            ("-v check a.jsonl", false),
        ] {
            let arguments: Vec<_> =
                ["quorate"].into_iter().chain(line.split(' ')).map(Into::into).collect();
            let parsed = |matches: ArgMatches| format!("{:?}", Cli::from_arg_matches(&matches));
            let whole = help::command().try_get_matches_from(&arguments).ok().map(parsed);
            assert_eq!(matches(&arguments).map(parsed), whole.filter(|_| is_quick), "{line}");
        }
    }
}
