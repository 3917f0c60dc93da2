//! Explanations of counterexamples: a short proof ("Let…, then…, however…") and a plain-text timeline.

mod attempts;
mod calls;
mod growing;
mod hints;
mod introduce;
mod log;
mod program;
mod stopped;
mod timeline;
mod total_queue;
mod transactions;
mod violation;

use crate::anomaly::{Anomaly, CycleKind};
use crate::call::{OPEN, Outcome};
use crate::datum::{Datum, brief};
use crate::function::Function;
use crate::hierarchy::Consistency;
use crate::history::{KeyHistory, Op};
use crate::linear::{Action, InternedRules, Item, RegisterOptions, failed_writer, stale};
use crate::value::{Value, ValueId, Values};
use crate::verdict::Counterexample;

use attempts::{Attempt, attempts};
pub(crate) use calls::explain_calls;
use calls::{SHOWN_MAX, involved};
pub(crate) use growing::explain_growing;
use introduce::{Named, introduce, name, span};
pub(crate) use log::{explain_log, explain_unclear};
pub(crate) use program::explain_by_program;
pub(crate) use stopped::explain_stop;
pub use timeline::{Bar, timeline};
pub(crate) use total_queue::{explain_excused, explain_left, explain_repeated, explain_total};
pub(crate) use transactions::{also, explain_evidence};
pub use violation::explain_violation;

/// A counterexample in words and as a timeline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Explanation {
    /// A one-line summary.
    pub title: String,
    /// The argument, one or two sentences per line.
    pub story: Vec<String>,
    /// The operations over time, as drawn by [`timeline`].
    pub timeline: String,
}

impl Explanation {
    /// The story after the lines that name its operations.
    #[doc(hidden)]
    pub fn argument(&self) -> &[String] {
        &self.story[introduce::introduced_lines(&self.story)..]
    }
}

/// Counterexamples with more operations are not explained in full.
const TOLD_MAX: usize = 50;

/// Explains why the operations of a register's counterexample have no valid order.
pub fn explain(
    key: &KeyHistory,
    values: &Values,
    rules: &RegisterOptions,
    counterexample: &Counterexample,
) -> Explanation {
    let interned = InternedRules::new(rules, values);
    let cited: Vec<Citation> = (counterexample.ops.iter().enumerate())
        .filter_map(|(i, cited)| {
            let item = interned.cited(&key.ops, *cited, counterexample.until)?;
            Some(Citation { name: name(i), op: key.ops[cited.op as usize], item })
        })
        .collect();
    let explainer = Explainer { key, values, initial: &rules.initial, interned, cited };
    let title = title(counterexample.anomaly, key.key.as_ref().map(Value::to_datum).as_ref());
    if explainer.cited.len() > TOLD_MAX {
        return explainer.in_short(title);
    }
    let (title, story) = explainer
        .zombie_read(counterexample.anomaly)
        .unwrap_or_else(|| (title, explainer.story(counterexample.anomaly)));
    let bars: Vec<Bar> = explainer.cited.iter().map(|cited| explainer.bar(cited)).collect();
    Explanation { title, story, timeline: timeline(&bars) }
}

/// The read and the delete that it has missed, if the operations of a counterexample show that.
fn missed_delete(
    anomaly: Anomaly,
    items: &[Item],
    key: &KeyHistory,
    values: &Values,
) -> Option<stale::Stale> {
    if !matches!(anomaly, Anomaly::StaleRead | Anomaly::LostWrite) || items.len() > TOLD_MAX {
        return None;
    }
    stale::find(items.iter().copied())
        .filter(|stale| is_delete(&key.ops[stale.missed as usize], values))
}

impl Counterexample {
    /// Whether a read returned deleted data. Its anomaly is then a stale read or a lost write.
    #[doc(hidden)]
    pub fn is_zombie_read(
        &self,
        key: &KeyHistory,
        values: &Values,
        rules: &RegisterOptions,
    ) -> bool {
        let interned = InternedRules::new(rules, values);
        let items: Vec<Item> = self
            .ops
            .iter()
            .filter_map(|cited| interned.cited(&key.ops, *cited, self.until))
            .collect();
        missed_delete(self.anomaly, &items, key, values).is_some()
    }
}

/// The title of a counterexample, such as "stale-read on key 7: a read missed a write …".
fn title(anomaly: Anomaly, key: Option<&Datum>) -> String {
    format!("{anomaly}{}: {}", on_key(key), meaning(anomaly))
}

/// The title of a violation of a weaker consistency model: "no monotonic reads", but "not causal".
fn title_of_violation(consistency: Consistency, key: Option<&Datum>) -> String {
    let lacks = if consistency < Consistency::ReadYourWrites { "not" } else { "no" };
    format!("{lacks} {consistency}{}", on_key(key))
}

fn on_key(key: Option<&Datum>) -> String {
    key.map_or_default(|key| format!(" on key {}", key.brief()))
}

/// Describes an anomaly in one clause.
fn meaning(anomaly: Anomaly) -> &'static str {
    match anomaly {
        Anomaly::UnwrittenValue => "a read returned a value that was never written",
        Anomaly::DirtyRead => "a read returned a value whose write had failed",
        Anomaly::FutureRead => "a read returned a value before its write began",
        Anomaly::LostCas => "two compare-and-sets replaced the same value, written once",
        Anomaly::LostWrite => "an acknowledged write disappeared without being overwritten",
        Anomaly::LostElement => {
            "an acknowledged element was never dequeued, though the queue was emptied"
        }
        Anomaly::StaleRead => "a read missed a write that had completed before it began",
        Anomaly::NewOldInversion => {
            "a read returned an old value after a newer one had taken effect"
        }
        Anomaly::VersionOrder => {
            "no order of these operations explains their versions, though one explains their values"
        }
        Anomaly::Contradiction => "no order of these operations explains what they returned",
        Anomaly::IntermediateRead => {
            "a transaction read a value that its writer overwrote before completing"
        }
        Anomaly::InternalRead => "a transaction's reads contradict its own writes",
        Anomaly::UnrepeatableRead => "a transaction read one key twice and saw two versions",
        Anomaly::IncompatibleOrder => "two reads of a list disagree on its order",
        Anomaly::DuplicateElement => "a list contains an element twice",
        Anomaly::DuplicateId => "an identifier was generated twice",
        Anomaly::WrongTotal => "the balances of a read do not add up to the total",
        Anomaly::NegativeValue => "an account had a negative balance",
        Anomaly::NilBalance => "an account had no balance",
        Anomaly::InconsistentOffsets => "two records have the same offset",
        Anomaly::DuplicateRecord => "a record that was sent once has two offsets",
        Anomaly::NonmonotonicPoll => "a process's polls went backwards",
        Anomaly::PollSkip => "a process's polls skipped a record",
        Anomaly::NonmonotonicSend => {
            "a process sent two records, and the later one got the lower offset"
        }
        Anomaly::LostUpdate => "two transactions overwrote the same version",
        Anomaly::G2 => "transactions missed each other's writes in predicate reads",
        Anomaly::LongFork => "two transactions saw two writes in opposite orders",
        Anomaly::Cycle(kind, _) => match kind {
            CycleKind::G0 => "transactions overwrote each other's writes in a cycle",
            CycleKind::G1c => "transactions read or overwrote each other's writes in a cycle",
            CycleKind::GSingle => {
                "a transaction saw some of the writes before it and missed others"
            }
            CycleKind::GNonadjacent => {
                "transactions missed each other's writes in a cycle, but never two in a row"
            }
            CycleKind::G2Item => "transactions missed each other's writes in a cycle",
        },
    }
}

struct Citation {
    name: String,
    op: Op,
    item: Item,
}

struct Explainer<'a> {
    key: &'a KeyHistory,
    values: &'a Values,
    initial: &'a Value,
    interned: InternedRules,
    cited: Vec<Citation>,
}

impl Explainer<'_> {
    /// Shows only the last operations to return.
    fn in_short(&self, title: String) -> Explanation {
        let mut last: Vec<&Citation> = self.cited.iter().collect();
        last.sort_by_key(|cited| std::cmp::Reverse((cited.item.ret != OPEN, cited.item.ret)));
        last.truncate(SHOWN_MAX);
        let bars: Vec<Bar> = last.into_iter().map(|cited| self.bar(cited)).collect();
        let story = vec![
            "No order of the operations explains what they returned.".to_owned(),
            involved(self.cited.len()),
        ];
        Explanation { title, story, timeline: timeline(&bars) }
    }

    fn story(&self, anomaly: Anomaly) -> Vec<String> {
        let mut story = self.introductions();
        story.extend(match anomaly {
            Anomaly::UnwrittenValue | Anomaly::DirtyRead | Anomaly::FutureRead => self.sourceless(),
            Anomaly::LostCas => self.lost_cas(),
            Anomaly::StaleRead | Anomaly::LostWrite => self.stale(anomaly),
            _ => (self.impossible().or_else(|| self.mutual_precedence()))
                .unwrap_or_else(|| self.dead_ends()),
        });
        let mut actions = self.cited.iter().map(|cited| cited.item.action);
        if actions.any(|action| matches!(action, Action::Differs(_))) {
            story.push(hints::failed_cas());
        }
        story
    }

    /// Introduces the operations: "Let A be…, and B be….".
    fn introductions(&self) -> Vec<String> {
        let named = |cited: &Citation| {
            let note = match (cited.op.outcome(), cited.item.action, cited.op.function()) {
                (Outcome::Info, ..) => ", whose outcome is unknown",
                _ if cited.item.is_optional() => ", still open when the others had returned",
                (_, Action::Write(_), Function::Cas) => " (only what it wrote matters here)",
                _ => "",
            };
            let call = cited.op.span().with(describe_op(&cited.op, self.values));
            Named { name: cited.name.clone(), call, note }
        };
        introduce(&self.cited.iter().map(named).collect::<Vec<_>>())
    }

    fn value(&self, value: ValueId) -> String {
        if value.index() >= self.values.len() {
            return "its initial value".to_owned();
        }
        brief(&self.values.get(value).to_string())
    }

    fn bar(&self, cited: &Citation) -> Bar {
        let op = &cited.op;
        let label = match op.function() {
            Function::Read if op.outcome() == Outcome::Ok => format!("read {}", self.value(op.a)),
            Function::Read => "read".to_owned(),
            Function::Write if is_delete(op, self.values) => "delete".to_owned(),
            Function::Write => format!("write {}", self.value(op.a)),
            Function::Cas => {
                let met = match op.outcome() {
                    Outcome::Fail if op.observed != ValueId::NONE => {
                        format!(" found {}", self.value(op.observed))
                    }
                    Outcome::Fail => " differed".to_owned(),
                    Outcome::Ok | Outcome::Info => String::new(),
                };
                format!("cas {} {}{met}", self.value(op.a), self.value(op.b))
            }
        };
        Bar::of(&op.span(), format!("{} {label}", cited.name))
    }

    /// The first cited operation that observes a value, and the value.
    fn observer(&self) -> Option<(&Citation, ValueId)> {
        self.cited.iter().find_map(|cited| Some((cited, cited.item.action.observes()?)))
    }

    fn sourceless(&self) -> Vec<String> {
        let Some((reader, value)) = self.observer() else { return Vec::new() };
        let (name, shown) = (&reader.name, self.value(value));
        let hint;
        let writer = self.interned.items(&self.key.ops).find(|i| i.action.leaves() == Some(value));
        let had_written = |op: &Op| {
            op.function() != Function::Read
                && op.outcome() == Outcome::Ok
                && op.ret < reader.op.call
        };
        let is_first = !self.key.ops.iter().any(had_written);
        let known =
            |value: ValueId| (value.index() < self.values.len()).then(|| self.values.get(value));
        let mistake = known(value).and_then(|read| {
            let written =
                self.interned.items(&self.key.ops).filter_map(|item| item.action.leaves());
            let held = written.filter_map(known).chain([self.initial]);
            hints::other_type(read, held)
                .or_else(|| hints::unwritten_register(self.key.key.as_ref(), read, is_first))
        });
        let however = if let Some(writer) = writer {
            hint = mistake.filter(|_| is_first);
            let op = &self.key.ops[writer.op as usize];
            format!(
                "However, {shown} was first written by process {}, {}, after {name} had returned.",
                op.process(),
                span(&op.span())
            )
        } else if let Some(failed) = failed_writer(&self.key.ops, value) {
            let op = &self.key.ops[failed];
            hint = Some(hints::dirty());
            format!(
                "However, the only write of {shown}, by process {}, {}, definitely failed.",
                op.process(),
                span(&op.span())
            )
        } else {
            hint = mistake;
            format!("However, {shown} was never written, and it is not the initial value.")
        };
        let so = format!("So {name} cannot have read it. A contradiction.");
        [however, so].into_iter().chain(hint).collect()
    }

    /// An operation that contradicts itself.
    fn impossible(&self) -> Option<Vec<String>> {
        let cas = self.cited.iter().find(|cited| self.interned.is_impossible(&cited.item))?;
        let (name, expected) = (&cas.name, self.value(cas.op.a));
        Some(vec![format!(
            "However, {name} expected {expected}, so it should have succeeded. A contradiction."
        )])
    }

    fn lost_cas(&self) -> Vec<String> {
        let cas = |cited: &&Citation| matches!(cited.item.action, Action::Cas(..));
        let mut both = self.cited.iter().filter(cas);
        let (Some(first), Some(second)) = (both.next(), both.next()) else { return Vec::new() };
        let Some(value) = first.item.action.observes() else { return Vec::new() };
        let value = self.value(value);
        vec![
            format!("Then {} and {} both found {value} and replaced it.", first.name, second.name),
            format!(
                "However, {value} was there only once: whichever took effect second cannot have \
                 found it. A contradiction."
            ),
        ]
    }

    fn stale(&self, anomaly: Anomaly) -> Vec<String> {
        let items = self.cited.iter().map(|cited| cited.item);
        let index = stale::Index::new(items.clone());
        let stale = items.into_iter().find_map(|item| index.stale(&item));
        let Some(stale) = stale else { return self.dead_ends() };
        let find = |op: u32| self.cited.iter().find(|cited| cited.item.op == op);
        let (Some(read), Some(missed)) = (find(stale.read), find(stale.missed)) else {
            return self.dead_ends();
        };
        let (Some(old), Some(new)) = (read.item.action.observes(), missed.item.action.leaves())
        else {
            return self.dead_ends();
        };
        let (r, m, old_shown, new) = (&read.name, &missed.name, self.value(old), self.value(new));
        let mut story = vec![format!(
            "Then {m} had returned before {r} began, so {r} must find {new} or newer."
        )];
        let writer = self.cited.iter().find(|cited| cited.item.action.leaves() == Some(old));
        story.push(match writer {
            Some(writer) => format!(
                "However, {r} found {old_shown}, the value of {}, which had returned \
                 before {m} began. A contradiction.",
                writer.name
            ),
            None if old == self.interned.initial => format!(
                "However, {r} found {old_shown}, the value from before the first write. \
                 A contradiction."
            ),
            None => format!(
                "However, {r} found {old_shown}, and every write of {old_shown} that had begun by \
                 then had returned before {m} began. A contradiction."
            ),
        });
        if anomaly == Anomaly::LostWrite {
            story.push(match read.item.action {
                Action::Cas(..) => format!(
                    "{r} built on the older value, and no later operation found {new}: {m} is lost."
                ),
                _ => format!(
                    "All final reads missed it, though nothing had overwritten it: {m} is lost."
                ),
            });
        }
        story
    }

    /// The title and the proof if the write that a read has missed is a delete.
    fn zombie_read(&self, anomaly: Anomaly) -> Option<(String, Vec<String>)> {
        let items: Vec<Item> = self.cited.iter().map(|cited| cited.item).collect();
        let stale::Stale { read, missed } = missed_delete(anomaly, &items, self.key, self.values)?;
        let find = |op: u32| self.cited.iter().find(|cited| cited.item.op == op);
        let (read, delete) = (find(read)?, find(missed)?);
        let (r, d, old) = (&read.name, &delete.name, self.value(read.item.action.observes()?));
        let mut story = self.introductions();
        story.push(format!("Then {d} had returned before {r} began, so {r} must find nothing, or a value that was written since."));
        story.push(format!(
            "However, {r} found {old}, which was only written before {d} began. A contradiction."
        ));
        let key = on_key(self.key.key.as_ref().map(Value::to_datum).as_ref());
        Some((format!("zombie-read{key}: deleted data came back"), story))
    }

    /// Two values, each of which must precede the other.
    fn mutual_precedence(&self) -> Option<Vec<String>> {
        if self.cited.iter().any(|c| matches!(c.item.action, Action::Cas(..) | Action::Differs(_)))
        {
            return None;
        }
        let value = |c: &Citation| c.item.action.observes().or(c.item.action.leaves());
        let precedes = |x: ValueId, y: ValueId| {
            let pairs = self.cited.iter().filter(move |c| value(c) == Some(x));
            pairs
                .flat_map(|f| self.cited.iter().map(move |s| (f, s)))
                .find(|(f, s)| value(s) == Some(y) && f.item.ret < s.item.call)
        };
        let values: Vec<ValueId> = self.cited.iter().filter_map(value).collect();
        let written_once = values.iter().all(|v| {
            let writes =
                self.interned.items(&self.key.ops).filter(|i| i.action.leaves() == Some(*v));
            writes.count() + usize::from(*v == self.interned.initial) == 1
        });
        if !written_once {
            return None;
        }
        let initial = self.interned.initial;
        let pairs = values.iter().flat_map(|x| values.iter().map(move |y| (*x, *y)));
        for (x, y) in pairs.filter(|(x, y)| x != y && *y != initial) {
            let Some((f2, s2)) = precedes(y, x) else { continue };
            let (shown_x, shown_y) = (self.value(x), self.value(y));
            let first = if x == initial {
                format!("Then {shown_x} came before {shown_y}: it is the initial value.")
            } else if let Some((f1, s1)) = precedes(x, y) {
                format!(
                    "Then {} ended before {} began, so {shown_x} came before {shown_y}. Each was \
                     written only once, so neither can come back.",
                    f1.name, s1.name
                )
            } else {
                continue;
            };
            return Some(vec![
                first,
                format!(
                    "However, {} ended before {} began, so {shown_y} came before {shown_x}. \
                     A contradiction.",
                    f2.name, s2.name
                ),
            ]);
        }
        None
    }

    /// Describes why every order of the operations fails.
    fn dead_ends(&self) -> Vec<String> {
        let next = |order: &[usize], holds: u32| {
            let leaves = |i: usize| self.cited[i].item.action.leaves().map_or(holds, |left| left.0);
            self.possible_next(order, ValueId(holds)).into_iter().map(|i| (i, leaves(i))).collect()
        };
        attempts(self.interned.initial.0, &next, &|end| self.dead_end(end))
    }

    fn possible_next(&self, order: &[usize], holds: ValueId) -> Vec<usize> {
        let waiting = |i: &usize| !order.contains(i);
        let rest = || (0..self.cited.len()).filter(waiting);
        let first_return = rest().map(|i| self.cited[i].item.ret).min().unwrap_or(OPEN);
        let fits = |i: &usize| {
            let item = &self.cited[*i].item;
            item.call < first_return
                && match item.action {
                    Action::Read(value) | Action::Cas(value, _) => value == holds,
                    Action::Write(_) => true,
                    Action::Differs(value) => value != holds,
                }
        };
        rest().filter(fits).collect()
    }

    fn dead_end(&self, end: &Attempt) -> String {
        let due = (0..self.cited.len())
            .filter(|i| !end.order.contains(i) && !self.cited[*i].item.is_optional())
            .min_by_key(|i| self.cited[*i].item.ret);
        let needs = due.map_or(String::new(), |i| {
            let cited = &self.cited[i];
            match cited.item.action {
                Action::Read(v) | Action::Cas(v, _) => {
                    format!(", but {} is due and found {}", cited.name, self.value(v))
                }
                Action::Differs(v) => {
                    format!(", but {} is due and did not find {}", cited.name, self.value(v))
                }
                Action::Write(_) => String::new(),
            }
        });
        let after = end.after(|i| &self.cited[i].name);
        format!("  {after} the register holds {}{needs};", self.value(ValueId(end.state)))
    }
}

fn is_delete(op: &Op, values: &Values) -> bool {
    op.function() == Function::Write && *values.get(op.a) == Value::Nil
}

/// Describes an operation on a register and its result.
pub(crate) fn describe_op(op: &Op, values: &Values) -> String {
    let value = |value| brief(&values.get(value).to_string());
    match (op.function(), op.outcome()) {
        (Function::Read, Outcome::Ok) => format!("read of {}", value(op.a)),
        (Function::Read, _) => "read".to_owned(),
        (Function::Write, _) if is_delete(op, values) => "delete".to_owned(),
        (Function::Write, _) => format!("write of {}", value(op.a)),
        (Function::Cas, outcome) => {
            let change = format!("cas from {} to {}", value(op.a), value(op.b));
            match outcome {
                Outcome::Fail if op.observed != ValueId::NONE => {
                    format!("{change}, which failed on {}", value(op.observed))
                }
                Outcome::Fail => format!("{change}, which found another value"),
                Outcome::Ok | Outcome::Info => change,
            }
        }
    }
}
