//! The plan of a campaign, as `--dry-run` prints it.

use anyhow::Result;
use quorate_campaigns::torture::Plan;
use quorate_campaigns::torture::real::{Choices, Outline};
use quorate_harness::support::time::{Nanos, show_duration};
use quorate_harness::support::wording::{all_of, counted};
use quorate_output::report::entry;
use quorate_workload::Workload;

pub(super) fn text(
    plan: &Plan,
    workload: &Workload,
    time_limit: Option<Nanos>,
    choices: &Choices,
) -> Result<String> {
    let mut text = String::new();
    entry(&mut text, "workload", &workload.name);
    let limits =
        [plan.trial_count().map(|runs| counted(runs, "run")), time_limit.map(show_duration)];
    entry(&mut text, "ends after", &limits.into_iter().flatten().collect::<Vec<_>>().join(" or "));
    let mut kinds: Vec<String> =
        workload.nemesis.iter().map(|fault| fault.kind.name.to_owned()).collect();
    kinds.dedup();
    let faults = if kinds.is_empty() { "no faults".to_owned() } else { all_of(&kinds) };
    if !workload.is_real() {
        let each = counted(plan.ops, "operation");
        entry(&mut text, "runs", &format!("simulated, each with {each}; they start from {faults}"));
        return Ok(text);
    }
    let outline = Outline::of(plan, workload, time_limit, choices)?;
    if !outline.experiments.is_empty() {
        let when = if outline.is_probe_alone { "before" } else { "beside" };
        let names = outline.experiments.join(", ");
        entry(&mut text, "probe", &format!("{when} the first runs: {names}"));
    }
    for (place, object) in outline.objects.iter().enumerate() {
        let own = if place == 0 && !outline.own_faults.is_empty() {
            format!(", under {}", all_of(&outline.own_faults))
        } else {
            String::new()
        };
        entry(&mut text, if place == 0 { "first runs" } else { "" }, &format!("{object}{own}"));
    }
    let later = if outline.activities.is_empty() {
        format!("with {faults}")
    } else {
        format!("take turns among {}", outline.activities.join(", "))
    };
    entry(&mut text, if outline.objects.is_empty() { "runs" } else { "later runs" }, &later);
    Ok(text)
}
