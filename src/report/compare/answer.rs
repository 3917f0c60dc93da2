//! The headline of a comparison, and its recommendation.

use quorate_checker::{Anomaly, Assessment, Conclusion, Tolerance};

use super::{millis, percent};
use crate::campaign::compare::{
    Advice, Cell, ClientStats, Comparison, ComparisonPlan, FaultScenario, Times, promised,
};
use crate::judge::{Headline, Judgement, NO_FAULTS};
use crate::promise::Condition;
use crate::report::{configuration, counted};
use crate::time::Nanos;

const READS: fn(&ClientStats) -> &Times = |seen| &seen.reads;
const WRITES: fn(&ClientStats) -> &Times = |seen| &seen.writes;

/// Whether every configuration kept its guarantee.
pub fn comparison_headline(question: &ComparisonPlan, comparison: &Comparison) -> Headline {
    let judged = |judgement| {
        let is_it = |cell: &&Cell| cell.measured.judgement == Some(judgement);
        let cell = comparison.cells.iter().find(is_it)?;
        let workload = &question.candidates[cell.candidate];
        let guaranteed = promised(workload, cell.condition).condition.name();
        Some((configuration(&workload.config), guaranteed))
    };
    if let Some((name, guaranteed)) = judged(Judgement::Broken) {
        let text = format!("BUG: {guaranteed} is guaranteed but was violated by {name}");
        return Headline::violated(text, false);
    }
    if comparison.is_interrupted {
        let rounds = counted(comparison.rounds.into(), "round");
        return Headline::inconclusive(format!("interrupted after {rounds}"));
    }
    if comparison.rounds == 0 {
        return Headline::inconclusive("stopped before the first round was complete");
    }
    if comparison.cells.iter().all(|cell| cell.latency().is_none()) {
        return Headline::inconclusive("no operation succeeded");
    }
    for (times, what) in [(READS, "read"), (WRITES, "write")] {
        if comparison.cells.iter().all(|cell| times(&cell.measured.all).count() == 0) {
            return Headline::inconclusive(format!("no {what} succeeded"));
        }
    }
    if let Some((name, _)) = judged(Judgement::Undecided) {
        return Headline::inconclusive(format!("the check of {name} ran out of budget"));
    }
    let all = question.candidates.len();
    let guarantees_nothing = |place: &usize| {
        let mut cells = comparison.cells.iter().filter(|cell| cell.candidate == *place);
        cells.all(|cell| {
            promised(&question.candidates[*place], cell.condition).condition
                <= Condition::WrittenValues
        })
    };
    let without = (0..all).filter(guarantees_nothing).count();
    if without == all {
        return Headline::inconclusive("nothing is guaranteed");
    }
    let cells = comparison.cells.iter().filter(|cell| !guarantees_nothing(&cell.candidate));
    let cells: Vec<(&Cell, Assessment)> =
        cells.map(|cell| (cell, cell.measured.assessment())).collect();
    let conclusions = cells.iter().map(|(_, assessment)| (assessment.conclusion(), 1));
    let pass = match Assessment::of_tests(conclusions, Tolerance::None).conclusion() {
        Conclusion::Pass(pass) => pass,
        Conclusion::Violation => return Headline::violated("BUG: a guarantee was violated", false),
        Conclusion::Undecided(why) => return Headline::inconclusive(why),
        Conclusion::Inconclusive(gap) => {
            let cell = cells.iter().find(|(_, assessment)| assessment.gaps().first() == Some(gap));
            let name = cell.map(|(cell, _)| {
                let name = configuration(&question.candidates[cell.candidate].config);
                format!("{name}, {}: ", cell.condition.name())
            });
            return Headline::inconclusive(format!(
                "{}{gap} (see --ops)",
                name.unwrap_or_default()
            ));
        }
    };
    let text = match (all - without, without) {
        (1, 0) => "The configuration kept its guarantee".to_owned(),
        (_, 0) => format!("All {all} configurations kept their guarantees"),
        (kept, _) => format!(
            "{} kept their guarantees, and {without} guarantee nothing",
            counted(kept as u64, "configuration")
        ),
    };
    let end = if question.conditions == [FaultScenario::Healthy] { NO_FAULTS } else { "" };
    Headline::passed(pass, text + end)
}

/// The recommended configuration, why, and what it costs; `None` if there is only one.
pub(super) fn advice(question: &ComparisonPlan, comparison: &Comparison) -> Option<String> {
    let Advice { choice, guaranteed, failures, fastest } = comparison.advice(question)?;
    if !guaranteed.forbids(Anomaly::StaleRead) {
        let text = "Recommended: none of these: with each, reads can miss acknowledged writes. R + W > N \
                    prevents that.";
        return Some(text.to_owned());
    }
    let name = |place: usize| configuration(&question.candidates[place].config);
    let cells = |place: usize| comparison.cells.iter().filter(move |cell| cell.candidate == place);
    let (chosen, guaranteed) = (name(choice), guaranteed.name());
    let survives = if failures > 0 { " and tolerates the failure of a node" } else { "" };
    let why = format!("the fastest that guarantees {guaranteed}{survives}");
    let cost = costs(question, cells(choice).next()?);
    if choice == fastest {
        return Some(format!("Recommended: {chosen}: {why}; {cost}."));
    }
    let stale = cells(fastest).filter_map(|cell| Some(cell.measured.all.stale()?.value));
    let stale = percent(stale.fold(0.0, f64::max));
    let (other, cheaper) = (name(fastest), costs(question, cells(fastest).next()?));
    Some(format!(
        "Recommended: {chosen}: {why}; {cost}. With {other}, {cheaper}, but up to {stale} of reads are stale."
    ))
}

/// The median latency of reads and writes.
fn costs(question: &ComparisonPlan, cell: &Cell) -> String {
    let reads = median(question, cell, |seen| &seen.reads);
    let writes = median(question, cell, |seen| &seen.writes);
    format!("reads take {reads} and writes {writes}")
}

/// The median latency; with clients in several zones, those of the fastest and the slowest zone.
fn median(
    question: &ComparisonPlan,
    cell: &Cell,
    times: impl Fn(&ClientStats) -> &Times,
) -> String {
    let of = |seen| times(seen).quantile(0.5).map(|time| format!("{} ms", millis(time)));
    let zones = question.zones[cell.candidate].iter().zip(&cell.measured.zones);
    let zones = zones.filter_map(|(zone, seen)| {
        Some((times(seen).quantile(0.5)?, format!("{} ({})", of(seen)?, zone.name)))
    });
    let mut zones: Vec<(Nanos, String)> = zones.collect();
    zones.sort_unstable();
    match zones.as_slice() {
        [(least, near), .., (most, far)] if millis(*least) != millis(*most) => {
            format!("{near} to {far}")
        }
        _ => of(&cell.measured.all).unwrap_or("an unknown time".to_owned()),
    }
}
