//! The next command after a gate of `explain` has not passed.

use quorate_databases::settings::{DatabaseSettings, Settings};
use quorate_explain::{Asked, Group, Proposal, Search, nearest_first};
use quorate_harness::promise::Condition;
use quorate_workload::guarantee::{CONDITIONS, RequiredModel, Requirements};

use super::{Next, Retyped};
use crate::cli::Command;

fn proposed(line: &Retyped, search: Search<'_>, purpose: &str) -> Option<Next> {
    let Proposal { shape, settings, assumed } = search.propose()?;
    let mut line = line.with_settings(Settings::named(&search.deployment.system)?, &settings);
    for (option, value) in shape {
        line = line.without(if option == "rf" { &["n"] } else { &[] }).with(option, value);
    }
    let condition = if assumed.is_empty() {
        String::new()
    } else {
        format!(", but only use it if {}", assumed.join(", and "))
    };
    let reminder = if search.options.files.is_empty() && search.options.discovered.is_none() {
        ""
    } else {
        ". It changes neither your files nor your cluster"
    };
    Next::checked(format!("{purpose}{condition}{reminder}"), &line)
}

/// A cluster that passes. Only if there is none, the strongest requirements that one can meet.
pub(in crate::cli) fn for_gate(line: &Retyped, search: Search<'_>) -> Option<Next> {
    let goal = if search.asked.restart {
        "This can be restarted node by node"
    } else {
        "This meets the requirements"
    };
    proposed(line, search, goal).or_else(|| {
        let required = search.asked.requirements?;
        let is_weaker = |it: &&(_, &str)| {
            required.condition.is_some_and(|own| own != it.0 && own.implies(it.0))
        };
        let weaker = CONDITIONS.iter().filter(is_weaker).map(Some);
        let mut all =
            [None].into_iter().chain(weaker).flat_map(|it| [(it, false), (it, true)]).skip(1);
        all.find_map(|(weaker, loses)| {
            let condition = weaker.map(|it| it.0).or(required.condition);
            let less = Requirements {
                durability: required.durability && !loses,
                ..required.clone().with_model(condition.map(RequiredModel::Condition))
            };
            let (mut line, mut accepted) = (line.clone(), Vec::new());
            if let Some((condition, name)) = weaker {
                line = line.with("consistency", name);
                accepted.push(condition.name());
            }
            if loses {
                line = required.durability.then(|| line.with("may-lose-writes", ""))?;
                accepted.push("lost writes");
            }
            let purpose = format!(
                "No change was found that meets the requirements. This passes, since it accepts {}",
                accepted.join(" and ")
            );
            proposed(
                &line,
                Search { asked: Asked { requirements: Some(&less), ..search.asked }, ..search },
                &purpose,
            )
        })
    })
}

/// A cluster with the zones that the requirements need. Only a simulation could tell whether it keeps their limits.
pub(in crate::cli) fn for_zones(line: &Retyped, search: Search<'_>) -> Option<Next> {
    let unlimited = line.without(&["max-latency", "max-stale", "latencies"]);
    proposed(
        &unlimited,
        search,
        "This meets the requirements, apart from the limits on latency and stale reads",
    )
}

/// A cluster that passes after `recommend` or `compare` has found no settings. `explain` can also change the cluster.
pub(in crate::cli) fn for_requirements(line: &Retyped, required: &Requirements) -> Option<Next> {
    let unlimited = line.without(&["max-latency", "max-stale", "max-downtime"]);
    if unlimited.to_string() != line.to_string() {
        return Next::checked(
            "This shows the best settings without the limits",
            &unlimited.without(&["percentile"]),
        );
    }
    let mut gate = line
        .without(&["latencies", "html", "svg", "junit", "markdown", "rounds", "seed"])
        .for_command("explain")?
        .with("failures", required.failures);
    // A gate cannot state that clocks agree. What else is required of the usual safe setting is then in its settings.
    let model = match required.usual_reads {
        Some(usual) if usual.needs_clocks => Some(RequiredModel::Condition(Condition::Regular)),
        _ => required.model(),
    };
    if let Some((_, name)) =
        CONDITIONS.iter().find(|(condition, _)| Some(RequiredModel::Condition(*condition)) == model)
    {
        gate = gate.with("consistency", name);
    }
    let Command::Explain(args) = gate.parsed().filter(|_| gate.is_repeatable())? else {
        return None;
    };
    let (options, question) = args.plain().ok()?.described()?;
    let asked = Asked { requirements: Some(required), ..Asked::default() };
    for_gate(
        &gate,
        Search {
            options: &options,
            deployment: &options.deployment().ok()?,
            question: &question,
            asked,
        },
    )
}

/// Without a gate: the command with the strongest remedy that still survives a failure, or else with the nearest one.
pub(in crate::cli) fn for_remedy(group: &Group) -> Option<Next> {
    let (all, own) = (&group.remedies.changes, group.answer.guarantee.config.choice().ok()?);
    let Some(remedy) = all.iter().rfind(|remedy| !remedy.is_fragile).or(all.first()) else {
        return for_majorities(group, &own);
    };
    let changed = nearest_first(&own).into_iter().find(|it| it.arguments() == remedy.arguments)?;
    let line = Retyped::own()?.with_settings(own.system, &changed.changes_from(&own));
    Next::checked(remedy.to_string(), &line)
}

/// For plain quorums that stop at the first failure, although majorities would not.
fn for_majorities(group: &Group, own: &DatabaseSettings<'_>) -> Option<Next> {
    let (reads, writes) = group.answer.tolerance.survived();
    let n = own
        .plain_store()
        .map(|store| store.n)
        .filter(|n| *n > 2 && reads.min(writes) == 0 && group.answer.tolerance.down.is_empty())?;
    let line =
        Retyped::own()?.without(&["read", "write"]).with("r", n / 2 + 1).with("w", n / 2 + 1);
    Next::checked("With majorities, reads and writes survive a failed node", &line)
}

/// Without a gate, a weakness in the user's files does not fail the command. This makes it one.
pub(in crate::cli) fn for_files() -> Option<Next> {
    Next::checked(
        "Nothing was required, so nothing has failed. This requires durability and surviving one failure, and names the lines to change",
        &Retyped::own()?.with("failures", 1),
    )
}
