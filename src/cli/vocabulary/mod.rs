//! Understands the words that people guess: other names of commands and options, a database as the first argument, and a
//! database's own settings as options. They are translated before the command line is parsed.
//!
//! Only words that would be an error are translated, so a command line that is valid keeps its meaning.

mod databases;
mod line;
mod repeats;
mod results;
mod retyped;
mod shape;
mod synonyms;
#[cfg(test)]
mod tests;
mod tips;

use std::ffi::OsString;
use std::path::Path;

use clap::{ArgAction, ArgMatches, Command};

pub(super) use self::databases::{is_database, real_name};
use self::line::Line;
pub(super) use self::retyped::Retyped;

/// Parses a command line. An error has tips that lead to what was probably meant.
pub(super) fn parse(all: &Command, arguments: &[OsString]) -> Result<ArgMatches, clap::Error> {
    let Some(mut line) = Line::read(all, arguments) else {
        return all.clone().try_get_matches_from(arguments).map_err(tips::without_command);
    };
    let typed = line.clone();
    quorate_output::report::set_words(shape::own_words(&typed));
    translate(&mut line);
    // The settings of a server in that file are options, too, so the line is translated again.
    let mut in_file = typed.clone();
    databases::usual_file(&mut in_file, &line);
    if in_file.words != typed.words {
        translate(&mut in_file);
        line = in_file;
    }
    grammar(all, &line)
        .try_get_matches_from(line.arguments())
        .map_err(|error| tips::add(error, all, [&typed, &line]))
}

/// `compare` only takes several arguments if they are files. Any other stray word is an error that has a tip.
fn grammar(all: &Command, line: &Line<'_>) -> Command {
    let is_path = |name: &str| name.contains(['.', '/']) || Path::new(name).is_file();
    if line.name() != "compare" || line.positionals().all(is_path) {
        return all.clone();
    }
    all.clone().mut_subcommand("compare", |compare| {
        compare.mut_arg("workload", |workload| workload.num_args(1).action(ArgAction::Set))
    })
}

fn translate(line: &mut Line<'_>) {
    repeats::bare_settings(line);
    shape::numbered_zones(line);
    databases::own_server(line);
    synonyms::of_clusters(line);
    databases::name_cluster(line);
    shape::standbys(line);
    databases::native_settings(line);
    results::outputs(line);
    synonyms::of_options(line);
    databases::levels(line);
    shape::data_centres(line);
    shape::roles(line);
    shape::replicas_on_nodes(line);
    results::name_runs(line);
    repeats::last_values(line);
}
