//! The next command after a comparison.

use quorate_commands::comparison::Comparison;
use quorate_compare::Benchmark;
use quorate_compare::outages::Column;
use quorate_compare::verdict::Compared;
use quorate_databases::settings::{STYLE, Style};
use quorate_harness::protocol::Setting;

use crate::cli::next::Next;
use crate::cli::next::gate::for_requirements;
use crate::cli::vocabulary::Retyped;

/// Whether only the majorities of plain quorums were measured, since the user has named no others.
fn has_one_pair(args: &Comparison, plan: &Benchmark) -> bool {
    let [only] = &plan.rows[..] else { return false };
    let config = &only.workload.config;
    let is_named = args.r.is_some() || args.w.is_some() || !args.pairs.is_empty();
    let is_plain =
        args.request.cluster.like.is_none() && args.files.is_empty() && plan.is_simulated();
    is_plain && !is_named && plan.gate.is_none() && config.n > 1 && config.protocol.has(Setting::R)
}

/// For a choice that an unknown leaves open.
pub(in crate::cli) fn more_rounds(line: &Retyped, rounds: u32) -> Option<Next> {
    let rounds = (rounds * 10).min(100_000);
    Next::checked(
        "More rounds may decide it",
        &line.without(&["time-limit"]).with("rounds", rounds),
    )
}

/// For a choice that depends on where the nodes are that elect the leader.
pub(in crate::cli) fn with_electors(line: &Retyped) -> Option<Next> {
    Next::checked(
        "Only use this if three separate nodes in different zones elect the leader",
        &line.with("controllers", 3),
    )
}

fn after_figures(compared: Compared<'_>, line: &Retyped) -> Option<Next> {
    let (checked, plan) = (compared.checked(), compared.plan);
    let is_open = checked.exit_code() == 0 && compared.headline().exit_code() == 2;
    let columns = || compared.results.outages.values().filter(|_| is_open);
    if let Some(column) = columns().find(|column| column.lacks_leader()) {
        return Next::checked(
            "This compares the places of the leader",
            &line.with("leader-in", column.open_places.join(",")),
        );
    }
    if columns().any(Column::lacks_electors) {
        return with_electors(line);
    }
    match checked.exit_code() {
        0 if compared.regressions.is_none() && compared.choice().open_question().is_some() => {
            more_rounds(line, plan.rounds)
        }
        0 | 2 if checked.as_expected || compared.headline().met().is_some() => {
            for_requirements(&line.without(&["nemesis"]), &plan.requirements())
        }
        // The text ends with the evidence, or with the figures that have regressed.
        1 => None,
        _ if compared.results.is_interrupted => {
            Some(Next::new("This repeats the comparison from the start", line))
        }
        _ if compared.has_tested_too_little() => Next::checked(
            "Longer rounds may decide it",
            &line.without(&["ops", "time-limit"]).with("duration", "10s"),
        ),
        _ => Next::checked(
            "More rounds may decide it",
            &line.without(&["max-rounds", "time-limit"]).with("rounds", plan.rounds * 3),
        )
        .filter(|_| compared.regressions.is_some()),
    }
}

/// For plain quorums that only one of the two usual stores passes with.
pub(in crate::cli) fn with_a_style(line: &Retyped) -> Option<Next> {
    Next::checked(
        "Name your store. For the other one, give --style atomic",
        &line.with(STYLE, Style::LastWriteWins.name()),
    )
}

pub(in crate::cli) fn after_comparison(
    args: &Comparison,
    compared: Compared<'_>,
    line: &Retyped,
) -> Option<Next> {
    if compared.headline().exit_code() != 0 {
        return after_figures(compared, line).filter(|_| compared.plan.shard.count == 1);
    }
    has_one_pair(args, compared.plan).then(|| {
        Next::checked("This compares every R and W", &line.with("r", "all").with("w", "all"))
    })?
}
