//! Verifies proofs for transactions: a commit order, which is followed step by step, or a few transactions for
//! which every order fails.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::Rejection;
use super::key_order::Accessed;
use super::replay::{Effect, Found, Known, Replay};
use crate::anomaly::{Anomaly, Scope};
use crate::call::Outcome;
use crate::linear::NilRead;
use crate::model::MultiRegister;
use crate::transactions::{Act, Isolation, TransactionHistory, Visible};
use crate::value::{Value, ValueId};

/// Maximum number of attempts to place a transaction.
const TRIES_MAX: u32 = 100_000;

/// Verifies proofs about one history.
pub(crate) struct TransactionVerifier<'a> {
    history: &'a TransactionHistory,
    /// Initial values and the meaning of null reads; `None` for lists.
    registers: Option<&'a MultiRegister>,
    /// Whether a transaction may miss its own writes.
    allows_internal: bool,
    /// All value ids in order, so that a register can be represented as a slice of length one.
    numbers: Vec<ValueId>,
}

impl<'a> TransactionVerifier<'a> {
    pub(crate) fn new(
        history: &'a TransactionHistory,
        registers: Option<&'a MultiRegister>,
        allows_internal: bool,
    ) -> Self {
        let numbers = (0..history.values.len() as u32).map(ValueId).collect();
        Self { history, registers, allows_internal, numbers }
    }

    /// Verifies that a commit order satisfies the level.
    pub(crate) fn follow(&self, level: Isolation, order: &[u32]) -> Result<(), Rejection> {
        let known = if level.visible() == Visible::Nothing {
            self.check_sources()?;
            self.known_versions(|number| self.history.of(number).op.outcome != Outcome::Fail)
        } else {
            // Above the weakest level, the order of versions follows from the reads.
            self.registers.map_or_else(|| Known::Lists(HashMap::new()), |_| Known::Registers)
        };
        let mut replay = Replay::new(self.history, level, known);
        for number in order {
            replay.place(*number, &self.effect(*number))?;
        }
        let outcome = |number: &u32| self.history.of(*number).op.outcome;
        let is_ordered =
            |number: &u32| self.history.key_order.is_some() && outcome(number) != Outcome::Fail;
        let effects = self.history.numbers().filter(is_ordered).map(|n| (n, self.effect(n)));
        let accessed = Accessed::new(self.history, &effects.collect())?;
        accessed.check(|number| replay.position(number))?;
        let committed = self.history.numbers().filter(|number| outcome(number) == Outcome::Ok);
        let missing = committed.chain(accessed.sources()).find(|n| replay.position(*n).is_none());
        missing.map_or(Ok(()), |number| Err(Rejection::Missing(number)))
    }

    /// Checks that every value that was read was written, and no element twice: all that the weakest level requires of
    /// reads.
    fn check_sources(&self) -> Result<(), Rejection> {
        let written = |number| {
            let steps = self.history.steps(number).iter();
            steps.filter_map(|step| Some((step.key, step.act.leaves()?)))
        };
        let written: HashSet<(u32, ValueId)> = self.history.numbers().flat_map(written).collect();
        for op in self.history.numbers().filter(|n| self.history.of(*n).op.outcome == Outcome::Ok) {
            let impossible = |why: &str| Err(Rejection::Impossible { op, why: why.to_owned() });
            for step in self.history.steps(op) {
                let mut seen = HashSet::new();
                for value in self.found(step.act).into_iter().flatten() {
                    let is_written = written.contains(&(step.key, *value));
                    if !is_written && !self.initial(step.key).contains(value) {
                        return impossible("it read a value that was never written");
                    }
                    if !seen.insert(value) {
                        return impossible("it read a list with an element twice");
                    }
                }
            }
        }
        Ok(())
    }

    /// Number of versions of a register that have this value, apart from those that the reader wrote itself.
    fn sources(&self, reader: u32, key: u32, value: ValueId) -> usize {
        let leaves = |number: &u32| {
            *number != reader
                && self.history.of(*number).op.outcome != Outcome::Fail
                && self.written(*number, key).last() == Some(value)
        };
        let others = self.history.numbers().filter(leaves).count();
        others + usize::from(self.initial(key).contains(&value))
    }

    /// Verifies that these transactions violate the level.
    pub(crate) fn refute(
        &self,
        level: Isolation,
        anomaly: Anomaly,
        ops: &[u32],
    ) -> Result<(), Rejection> {
        if level.forbids(anomaly) && self.shows(anomaly, ops) {
            return Ok(());
        }
        if let Some(number) = ops.iter().find(|number| !self.happened(**number)) {
            return Err(Rejection::UnknownOperation(*number));
        }
        let effects = self.among_themselves(level, ops);
        let known = self.known_versions(|number| effects.contains_key(&number));
        let replay = Replay::new(self.history, level, known).of(&effects);
        let accessed = Accessed::new(self.history, &effects)?;
        let attempt = |is_short| {
            let mut tries = 0;
            match extend(&replay, &accessed, &mut tries, is_short) {
                Some(order) => Err(Rejection::Explicable(order)),
                None if tries > TRIES_MAX => Err(Rejection::TooHard),
                None => Ok(()),
            }
        };
        attempt(true)?;
        // Shortcuts may miss an order if values repeat.
        if repeats(&effects) { attempt(false) } else { Ok(()) }
    }

    /// The reads and writes of a transaction.
    fn effect(&self, number: u32) -> Effect {
        let mut effect = Effect::default();
        let is_ok = self.history.of(number).op.outcome == Outcome::Ok;
        for step in self.history.steps(number) {
            let place = effect.written.iter().position(|(written, _)| *written == step.key);
            if let Some(value) = step.act.leaves() {
                let place = place.unwrap_or_else(|| {
                    effect.written.push((step.key, Vec::new()));
                    effect.written.len() - 1
                });
                let (_, values) = &mut effect.written[place];
                if self.registers.is_some() {
                    values.clear();
                }
                values.push(value);
                continue;
            }
            let Some(found) = self.found(step.act).filter(|_| is_ok) else { continue };
            let own = place.map_or(&[][..], |place| &effect.written[place].1);
            if self.registers.is_some() && !own.is_empty() && found == own {
                continue;
            }
            let others = self.without_own(found, own);
            let contradicting = others.is_none().then(|| found.to_vec());
            // `NONE` is never written, so it never matches.
            let values = others.unwrap_or(&[ValueId::NONE]).to_vec();
            let is_initial = values == self.initial(step.key);
            let by_predicate = matches!(step.act, Act::Unmatched { .. });
            effect.found.push(Found {
                key: step.key,
                values,
                is_initial,
                by_predicate,
                contradicting,
            });
        }
        effect
    }

    /// Removes the transaction's own writes from the result of a read; `None` if it contradicts them.
    fn without_own<'f>(&self, found: &'f [ValueId], own: &[ValueId]) -> Option<&'f [ValueId]> {
        if self.registers.is_some() {
            return (own.is_empty() || self.allows_internal).then_some(found);
        }
        let hides_own = self.allows_internal && !own.iter().any(|element| found.contains(element));
        if hides_own { Some(found) } else { found.strip_suffix(own) }
    }

    /// The reads and writes of a few transactions, restricted to each other.
    fn among_themselves(&self, level: Isolation, ops: &[u32]) -> BTreeMap<u32, Effect> {
        let mut effects: BTreeMap<u32, Effect> =
            ops.iter().map(|number| (*number, self.effect(*number))).collect();
        let written = effects.values().flat_map(|effect| &effect.written);
        let written: HashSet<(u32, ValueId)> =
            written.flat_map(|(key, values)| values.iter().map(|value| (*key, *value))).collect();
        let others = self.found_elsewhere(level, &effects);
        for (number, effect) in &mut effects {
            if self.registers.is_some() {
                let of = |found: &Found| (*number, found.key, found.values[0]);
                effect.found.retain(|found| !others.contains(&of(found)));
                continue;
            }
            for found in &mut effect.found {
                let counts = |value: &ValueId| {
                    *value == ValueId::NONE || written.contains(&(found.key, *value))
                };
                found.values.retain(counts);
                found.is_initial = found.values.is_empty();
            }
        }
        effects
    }

    /// Reads of registers that may have observed transactions other than these, as reader, key and value.
    fn found_elsewhere(
        &self,
        level: Isolation,
        effects: &BTreeMap<u32, Effect>,
    ) -> HashSet<(u32, u32, ValueId)> {
        let mut readers: HashMap<(u32, ValueId), Vec<u32>> = HashMap::new();
        for (number, effect) in effects.iter().filter(|_| self.registers.is_some()) {
            for found in &effect.found {
                readers.entry((found.key, found.values[0])).or_default().push(*number);
            }
        }
        let is_other = |number: &u32| {
            self.history.of(*number).op.outcome != Outcome::Fail && !effects.contains_key(number)
        };
        let mut elsewhere = HashSet::new();
        for writer in self.history.numbers().filter(is_other) {
            for key in self.keys(writer) {
                let Some(value) = self.written(writer, key).last() else { continue };
                let readers = readers.get(&(key, value)).into_iter().flatten();
                let possible = readers.filter(|reader| {
                    level.scope() < Scope::RealTime
                        || !self.is_replaced_in_time((writer, key), **reader, effects)
                });
                elsewhere.extend(possible.map(|reader| (*reader, key, value)));
            }
        }
        elsewhere
    }

    /// Whether a write came too late for a reader, or one of these transactions overwrote it before the reader
    /// began.
    fn is_replaced_in_time(
        &self,
        (writer, key): (u32, u32),
        reader: u32,
        effects: &BTreeMap<u32, Effect>,
    ) -> bool {
        let (writer, reader) = (self.history.of(writer), self.history.of(reader));
        let replaced = |(number, effect): (&u32, &Effect)| {
            let between = self.history.of(*number);
            effect.written.iter().any(|(written, _)| *written == key)
                && writer.ret < between.call
                && between.ret < reader.call
        };
        reader.ret < writer.call || effects.iter().any(replaced)
    }

    /// The order of the writers of each key according to the longest reads, limited to transactions that count.
    fn known_versions(&self, counts: impl Fn(u32) -> bool) -> Known {
        if self.registers.is_some() {
            return Known::Registers;
        }
        let mut longest: HashMap<u32, Vec<ValueId>> = HashMap::new();
        for found in self.history.numbers().flat_map(|number| self.effect(number).found) {
            let values = found.contradicting.unwrap_or(found.values);
            let known = longest.entry(found.key).or_default();
            if known.len() < values.len() {
                *known = values;
            }
        }
        let counted = self.history.numbers().filter(|number| counts(*number));
        let written = counted.flat_map(|number| {
            let steps = self.history.steps(number).iter();
            steps.filter_map(move |step| Some(((step.key, step.act.leaves()?), number)))
        });
        let written: HashMap<(u32, ValueId), u32> = written.collect();
        let of_counted = |(key, list): (u32, Vec<ValueId>)| {
            let writers = list.iter().filter_map(|value| written.get(&(key, *value)).copied());
            let mut writers: Vec<u32> = writers.collect();
            writers.dedup();
            // If only the first appends of a transaction were read, the others come later.
            let list: HashSet<ValueId> = list.into_iter().collect();
            let is_torn = |writer: &u32| {
                !self.written(*writer, key).map(|value| list.contains(&value)).is_sorted()
            };
            writers.extend(writers.clone().into_iter().filter(is_torn));
            writers.dedup();
            let last: HashMap<u32, usize> = writers.iter().copied().zip(0..).collect();
            let adjacent = |(place, writer)| (last[&writer] == place).then_some(writer);
            (key, writers.into_iter().enumerate().map(adjacent).collect())
        };
        Known::Lists(longest.into_iter().map(of_counted).collect())
    }

    /// Whether transactions prove an anomaly on their own.
    fn shows(&self, anomaly: Anomaly, ops: &[u32]) -> bool {
        match (anomaly, ops) {
            (Anomaly::UnwrittenValue, [reader]) => {
                self.values_found(*reader).any(|(key, value)| {
                    !self.initial(key).contains(&value)
                        && !self.history.numbers().any(|other| self.writes(other, key, value))
                })
            }
            (Anomaly::DirtyRead, [writer, reader]) => {
                self.history.of(*writer).op.outcome == Outcome::Fail
                    && self.values_found(*reader).any(|(k, v)| {
                        self.writes(*writer, k, v) && !self.has_other_source(*reader, k, v)
                    })
            }
            (Anomaly::IntermediateRead, [writer, reader]) => self.is_intermediate(*writer, *reader),
            (Anomaly::InternalRead, [reader]) => self.contradicts_itself(*reader),
            (Anomaly::UnrepeatableRead, [reader]) => {
                let mut found = self.effect(*reader).found;
                found.retain(|found| !found.by_predicate);
                let differ = |(one, other): (&Found, &Found)| {
                    one.key == other.key && one.values != other.values
                };
                found.iter().any(|one| found.iter().any(|other| differ((one, other))))
            }
            (Anomaly::IncompatibleOrder, [first, second]) if self.registers.is_none() => {
                self.keys(*first).any(|key| self.is_incompatible(*first, *second, key))
            }
            (Anomaly::DuplicateElement, [reader]) => self.keys(*reader).any(|key| {
                let twice =
                    |list: &[ValueId]| (1..list.len()).any(|i| list[..i].contains(&list[i]));
                self.reads(*reader, key).any(twice)
            }),
            (Anomaly::LostUpdate, [first, second]) => {
                first != second && self.update(*first, *second)
            }
            _ => false,
        }
    }

    fn key(&self, key: u32) -> &Value {
        self.history.keys.get(ValueId(key))
    }

    fn initial(&self, key: u32) -> Vec<ValueId> {
        let Some(model) = self.registers else { return Vec::new() };
        let given = model.initial.iter().find(|(name, _)| name == self.key(key));
        let value = given.map_or(&Value::Nil, |(_, value)| value);
        self.history.values.find(value).into_iter().collect()
    }

    /// The result of a read: the elements of a list, or one value.
    fn found(&self, act: Act) -> Option<&[ValueId]> {
        match act {
            Act::List { from, len } => Some(self.history.list(from, len)),
            Act::Unmatched { value, .. } => Some(&self.numbers[value.index()..=value.index()]),
            Act::Read(value) => {
                let any = self.registers.is_some_and(|model| model.nil_read == NilRead::Any);
                let silent = any && *self.history.values.get(value) == Value::Nil;
                (!silent).then(|| &self.numbers[value.index()..=value.index()])
            }
            _ => None,
        }
    }

    fn keys(&self, number: u32) -> impl Iterator<Item = u32> + '_ {
        self.history.steps(number).iter().map(|step| step.key)
    }

    /// The results of all reads of a key, if the transaction completed.
    fn reads(&self, number: u32, key: u32) -> impl Iterator<Item = &[ValueId]> + '_ {
        let happened = self.history.of(number).op.outcome == Outcome::Ok;
        let steps = self.history.steps(number).iter().filter(move |s| happened && s.key == key);
        steps.filter_map(|step| self.found(step.act))
    }

    fn values_found(&self, number: u32) -> impl Iterator<Item = (u32, ValueId)> + '_ {
        self.keys(number)
            .flat_map(move |key| self.reads(number, key).flatten().map(move |value| (key, *value)))
    }

    /// The values that a transaction writes to a key, in order.
    fn written(&self, number: u32, key: u32) -> impl Iterator<Item = ValueId> + '_ {
        let steps = self.history.steps(number).iter().filter(move |step| step.key == key);
        steps.filter_map(|step| step.act.leaves())
    }

    fn writes(&self, number: u32, key: u32, value: ValueId) -> bool {
        self.written(number, key).any(|written| written == value)
    }

    /// Whether a transaction certainly took effect: it completed, or a completed transaction read one of its
    /// writes.
    fn happened(&self, number: u32) -> bool {
        let seen = |reader| self.values_found(reader).any(|(k, v)| self.writes(number, k, v));
        match self.history.of(number).op.outcome {
            Outcome::Ok => true,
            Outcome::Fail => false,
            Outcome::Info => self.history.numbers().any(seen),
        }
    }

    /// Whether a transaction did not see its own earlier write, or saw one that it made only later.
    fn contradicts_itself(&self, number: u32) -> bool {
        self.effect(number).found.iter().any(|found| {
            let others = || self.history.numbers().filter(|other| *other != number);
            let by_itself = |value: &ValueId| {
                let is_own = self.writes(number, found.key, *value);
                is_own && !found.is_initial && !others().any(|n| self.writes(n, found.key, *value))
            };
            found.values == [ValueId::NONE] || found.values.iter().any(by_itself)
        })
    }

    fn is_intermediate(&self, writer: u32, reader: u32) -> bool {
        writer != reader
            && self.keys(reader).any(|key| {
                let last = self.written(writer, key).last();
                self.reads(reader, key).any(|list| {
                    let shows = |value: &ValueId| {
                        self.writes(writer, key, *value)
                            && !self.has_other_source(reader, key, *value)
                    };
                    list.iter().any(shows) && last.is_some_and(|last| !list.contains(&last))
                })
            })
    }

    /// Whether two lists are incompatible: neither is a prefix of the other, or the one read by `second` shows the
    /// appends of `first` in a different order or with gaps.
    fn is_incompatible(&self, first: u32, second: u32, key: u32) -> bool {
        let [one, other] = [first, second].map(|number| self.effect(number).found);
        let of_key = |found: &&Found| found.key == key;
        other.iter().filter(of_key).any(|Found { values: list, .. }| {
            let is_apart =
                |found: &Found| !found.values.starts_with(list) && !list.starts_with(&found.values);
            let place = |value: ValueId| {
                list.iter().position(|element| *element == value).unwrap_or(list.len())
            };
            one.iter().filter(of_key).any(is_apart)
                || !self.written(first, key).map(place).is_sorted()
        })
    }

    /// Whether both read the same version of a key and overwrote it.
    fn update(&self, first: u32, second: u32) -> bool {
        let [one, other] = [first, second].map(|number| self.effect(number));
        let replaced = |effect: &Effect, key: u32| {
            let found =
                effect.found.iter().rev().find(|found| found.key == key && !found.by_predicate);
            found.map(|found| found.values.clone())
        };
        one.written.iter().any(|(key, _)| {
            let is_written = other.written.iter().any(|(written, _)| written == key);
            let found = replaced(&one, *key);
            // Equal values are the same version only if neither wrote it, and just one other transaction did.
            let is_one = |values: &Vec<ValueId>| {
                let value = values.first().filter(|_| self.registers.is_some());
                value.is_none_or(|value| {
                    let writes = |n: u32| self.written(n, *key).last() == Some(*value);
                    !writes(first) && !writes(second) && self.sources(first, *key, *value) == 1
                })
            };
            is_written && found == replaced(&other, *key) && found.as_ref().is_some_and(is_one)
        })
    }

    /// Whether a register may have held a value because of another transaction that took effect.
    fn has_other_source(&self, reader: u32, key: u32, value: ValueId) -> bool {
        self.registers.is_some() && self.sources(reader, key, value) > 0
    }
}

/// Whether a key gets a value twice.
fn repeats(effects: &BTreeMap<u32, Effect>) -> bool {
    let mut seen = HashSet::new();
    let mut written = effects.values().flat_map(|effect| &effect.written);
    written.any(|(key, values)| values.last().is_some_and(|value| !seen.insert((*key, *value))))
}

/// Completes a partial order of the transactions considered, if possible. `is_short` skips choices that cannot matter if
/// each value is written once.
fn extend(
    replay: &Replay<'_>,
    accessed: &Accessed,
    tries: &mut u32,
    is_short: bool,
) -> Option<Vec<u32>> {
    accessed.check(|number| replay.position(number)).ok()?;
    let left = replay.left();
    if left.is_empty() {
        return Some(Vec::new());
    }
    for (next, effect) in left {
        *tries += 1;
        let mut longer = replay.clone();
        if *tries > TRIES_MAX || longer.place(next, effect).is_err() {
            continue;
        }
        if is_short && !longer.is_possible() {
            continue;
        }
        let rest =
            extend(&longer, accessed, tries, is_short).map(|rest| [&[next], &rest[..]].concat());
        // If this choice cannot obstruct others, there is no need to try another one.
        if rest.is_some() || is_short && replay.is_free(next, effect) {
            return rest;
        }
    }
    None
}
