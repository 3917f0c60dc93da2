//! Explains violations of consistency models by registers.

use super::introduce::name;
use super::{Bar, Citation, Explainer, Explanation, TOLD_MAX, timeline, title_of_violation};
use crate::anomaly::Anomaly;
use crate::hierarchy::{Consistency, Link, Violation};
use crate::history::KeyHistory;
use crate::linear::{Action, InternedRules, RegisterOptions};
use crate::value::{Value, Values};

/// Explains why a register violates a consistency model.
pub fn explain_violation(
    key: &KeyHistory,
    values: &Values,
    rules: &RegisterOptions,
    consistency: Consistency,
    violation: &Violation,
) -> Explanation {
    let interned = InternedRules::new(rules, values);
    let cited: Vec<Citation> = cited(key, interned, violation)
        .into_iter()
        .enumerate()
        .filter_map(|(i, number)| {
            let op = key.ops[number as usize];
            Some(Citation { name: name(i), op, item: interned.item(number as usize, &op)? })
        })
        .collect();
    let explainer = Explainer { key, values, initial: &rules.initial, interned, cited };
    let name = key.key.as_ref().map(Value::to_datum);
    let title = title_of_violation(consistency, name.as_ref());
    if explainer.cited.len() > TOLD_MAX {
        return explainer.in_short(title);
    }
    let mut story = explainer.introductions();
    story.extend(match violation {
        Violation::UnwrittenValue { .. } => explainer.sourceless(),
        Violation::Stale { .. } => explainer.stale(Anomaly::StaleRead),
        Violation::BeforeOwnWrite { read, write } => explainer.before_own_write(*read, *write),
        Violation::Cycle(links) => explainer.cycle(links, consistency),
        Violation::Diverged { first, second } => explainer.diverged(*first, *second),
    });
    let bars: Vec<Bar> = explainer.cited.iter().map(|cited| explainer.bar(cited)).collect();
    Explanation { title, story, timeline: timeline(&bars) }
}

/// The operations to show, in the order of their calls.
fn cited(key: &KeyHistory, interned: InternedRules, violation: &Violation) -> Vec<u32> {
    let mut ops = match violation {
        Violation::UnwrittenValue { read } => vec![*read],
        Violation::Stale { read, missed } => {
            // Include the write of the old value.
            let old = interned.item(*read as usize, &key.ops[*read as usize]);
            let old = old.and_then(|item| item.action.observes());
            let writer = interned.items(&key.ops).find(|item| item.action.leaves() == old);
            let writer = writer.map(|item| item.op);
            [*read, *missed].into_iter().chain(writer).collect()
        }
        Violation::BeforeOwnWrite { read, write } => vec![*read, *write],
        Violation::Cycle(links) => {
            links.iter().flat_map(|link| [link.first, link.then]).flatten().collect()
        }
        Violation::Diverged { first, second } => vec![*first, *second],
    };
    ops.sort_unstable();
    ops.dedup();
    ops
}

impl Explainer<'_> {
    fn named(&self, op: u32) -> &str {
        self.cited.iter().find(|cited| cited.item.op == op).map_or("it", |cited| &cited.name)
    }

    fn before_own_write(&self, read: u32, write: u32) -> Vec<String> {
        let (read, write) = (self.named(read), self.named(write));
        vec![format!(
            "However, no other process wrote that value, and {write} began only after {read} had \
             returned. A contradiction."
        )]
    }

    fn cycle(&self, links: &[Link], consistency: Consistency) -> Vec<String> {
        let mut story: Vec<String> =
            links.iter().map(|link| self.link(link, consistency)).collect();
        if let Some(last) = story.last_mut() {
            last.replace_range(..4, "However");
            last.insert(7, ',');
            last.push_str(" A contradiction.");
        }
        story
    }

    /// Explains one link; the line begins with "Then".
    fn link(&self, link: &Link, consistency: Consistency) -> String {
        let (from, to) = (self.value(link.from), self.value(link.to));
        let for_whom = if self.is_for_one(link, consistency) { " for that process" } else { "" };
        let came = format!("so {from} came before {to}{for_whom}.");
        match (link.first, link.then) {
            (Some(first), Some(then)) if consistency == Consistency::Regular => {
                format!(
                    "Then {} returned before {} began, {came}",
                    self.named(first),
                    self.named(then)
                )
            }
            (Some(first), Some(then)) => format!(
                "Then {} came before {} in the same process, {came}",
                self.named(first),
                self.named(then)
            ),
            _ => format!("Then {from} is the initial value, {came}"),
        }
    }

    /// Whether other processes may see the values of this link in a different order.
    fn is_for_one(&self, link: &Link, consistency: Consistency) -> bool {
        let is_read = |op: Option<u32>| {
            let cited = self.cited.iter().find(|cited| Some(cited.item.op) == op);
            cited.is_some_and(|cited| matches!(cited.item.action, Action::Read(_)))
        };
        match consistency {
            Consistency::Causal | Consistency::WeaklyCausal => is_read(link.then),
            Consistency::Pram => is_read(link.first) || is_read(link.then),
            _ => false,
        }
    }

    fn diverged(&self, first: u32, second: u32) -> Vec<String> {
        vec![format!(
            "However, {} and {} began after the last write, and each is the last read of its \
             process: they should have returned the same value.",
            self.named(first),
            self.named(second)
        )]
    }
}
