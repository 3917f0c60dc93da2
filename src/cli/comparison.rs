//! Shows a comparison, for `compare` and for `recommend` on real nodes.

use anyhow::Result;
use quorate_commands::comparison::Comparison;
use quorate_compare::verdict::Provenance;
use quorate_harness::support::escape;
use quorate_run::store;
use quorate_run::support::machine;

use crate::cli::failure::without_password;
use crate::cli::next::{self, after_comparison, with_a_style};
use crate::cli::output::{CiArgs, OutputArgs};
use crate::cli::{Exit, print};

/// That of this process, without passwords.
pub(super) fn command_line() -> String {
    let arguments = std::env::args_os().skip(1).map(|it| without_password(&it.to_string_lossy()));
    arguments
        .fold("quorate".to_owned(), |line, word| format!("{line} {}", escape::shell_word(&word)))
}

/// That of this process.
pub(super) fn provenance() -> Provenance {
    Provenance {
        date: store::date(store::now()),
        command: command_line(),
        machine: machine::description(),
    }
}

pub(super) fn show(comparison: &Comparison, ci: &CiArgs, output: OutputArgs) -> Result<Exit> {
    if comparison.request.is_dry_run {
        return comparison.dry_run(&provenance(), &print).map(|()| Exit::AsExpected);
    }
    let reply = comparison.run(&provenance(), &|answer, compared| {
        next::add_to(answer, &|line| after_comparison(comparison, compared, &line));
    })?;
    Ok(ci.show_reply(output, "compare", reply, &|line| {
        with_a_style(&line).filter(|_| comparison.has_open_style())
    })?)
}
