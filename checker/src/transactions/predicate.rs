//! Predicate reads, in the form of Elle's closed-predicate test.
//!
//! A predicate read observes a version of every key (Adya's version set), but returns only those that match. If a key
//! is missing, and only one of its values does not match, the read observed that value. So a predicate read becomes
//! a read of each key that could have matched.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashMap;

use super::history::{Act, Step, TransactionHistory};
use crate::call::Outcome;
use crate::datum::Datum;
use crate::value::{Value, ValueId};

/// Maximum number of values to compare with predicates, to limit time and memory.
const COMPARISONS_MAX: usize = 20_000_000;

/// A condition on the value of a key. A key without a value never matches.
#[derive(Debug, Clone)]
pub(super) enum Predicate {
    True,
    Equal(Value),
    Modulo { divisor: i64, remainder: i64 },
}

impl Predicate {
    pub(super) const EXPECTED: &str =
        "a predicate: true, [\"=\", value] or [\"mod\", positive divisor, remainder]";

    pub(super) fn parse(datum: &Datum) -> Option<Self> {
        let Datum::List(parts) = datum else {
            let is_true = *datum == Datum::Bool(true) || datum.as_function() == Some("true");
            return is_true.then_some(Self::True);
        };
        match (parts.first()?.as_function()?, &parts[1..]) {
            ("=", [value]) => Value::from_datum(value).map(Self::Equal),
            ("mod", &[Datum::Int(divisor @ 1..), Datum::Int(remainder)]) => {
                Some(Self::Modulo { divisor, remainder })
            }
            _ => None,
        }
    }

    pub(super) fn matches(&self, value: &Value) -> bool {
        match (self, value) {
            (_, Value::Nil) => false,
            (Self::True, _) => true,
            (Self::Equal(expected), _) => expected == value,
            (Self::Modulo { divisor, remainder }, Value::Int(value)) => {
                value.rem_euclid(*divisor) == *remainder
            }
            (Self::Modulo { .. }, _) => false,
        }
    }
}

/// A predicate read of a committed transaction.
#[derive(Debug)]
pub(super) struct PredicateRead {
    pub(super) predicate: Predicate,
    /// The predicate as it was recorded.
    pub(super) text: ValueId,
    /// The keys and values that it returned.
    pub(super) rows: Vec<(Value, Value)>,
}

/// A value that a key had, or would have had.
struct Version {
    value: ValueId,
    /// `None` for the initial value.
    by: Option<u32>,
    /// Whether other transactions may read it: its writer has neither failed nor overwritten it.
    is_installed: bool,
}

/// Works out what predicate reads observed of the keys that they did not return.
pub(super) struct VersionSets {
    versions: Vec<Vec<Version>>,
    nil: ValueId,
    allows_internal: bool,
    comparisons: usize,
    /// Why a violation may go unnoticed.
    pub(super) incomplete: Option<String>,
}

impl VersionSets {
    pub(super) fn new(
        history: &mut TransactionHistory,
        initial: &[(Value, Value)],
        allows_internal: bool,
    ) -> Self {
        let nil = history.values.intern(&Value::Nil);
        let intern = |(key, value): &(Value, Value)| {
            (history.keys.intern(key).index(), history.values.intern(value))
        };
        let initial: FxHashMap<usize, ValueId> = initial.iter().map(intern).collect();
        let first = |key| {
            vec![Version {
                value: initial.get(&key).copied().unwrap_or(nil),
                by: None,
                is_installed: true,
            }]
        };
        let mut versions: Vec<_> = (0..history.keys.len()).map(first).collect();
        for number in history.numbers() {
            for step in history.steps(number).iter().rev() {
                let Some(value) = step.act.leaves() else { continue };
                let (versions, by) = (&mut versions[step.key as usize], Some(number));
                let is_installed = history.of(number).op.outcome != Outcome::Fail
                    && versions.last().is_none_or(|later| later.by != by);
                versions.push(Version { value, by, is_installed });
            }
        }
        Self { versions, nil, allows_internal, comparisons: 0, incomplete: None }
    }

    /// The steps for the keys that a read did not return. `own` has the reader's writes so far.
    pub(super) fn unmatched(
        &mut self,
        history: &TransactionHistory,
        (reader, own): (u32, &BTreeMap<u32, ValueId>),
        read: &PredicateRead,
        returned: &BTreeSet<u32>,
    ) -> Vec<Step> {
        let matches = |value: &ValueId| read.predicate.matches(history.values.get(*value));
        let mut steps = Vec::new();
        for (key, versions) in (0..).zip(&self.versions).filter(|(key, _)| !returned.contains(key))
        {
            self.comparisons += versions.len();
            if self.comparisons > COMPARISONS_MAX {
                self.incomplete =
                    Some("there are too many keys to check every predicate read".to_owned());
                break;
            }
            let others = versions
                .iter()
                .filter(|version| version.is_installed && version.by != Some(reader));
            let others = others.map(|version| version.value);
            let misses_own = match own.get(&key) {
                Some(own) if !matches(own) => continue,
                own => own.is_some() && !self.allows_internal,
            };
            if !misses_own && !others.clone().any(|value| matches(&value)) {
                continue;
            }
            let mut possible = others.filter(|value| !matches(value));
            let first = possible.next();
            if !misses_own && possible.any(|value| Some(value) != first) {
                self.incomplete.get_or_insert_with(|| {
                    format!(
                        "predicate reads do not show which version of key {} they observed: change each key only once",
                        history.keys.get(ValueId(key))
                    )
                });
                continue;
            }
            // Without a possible version, this is a dirty read, or one of a value that the key never had.
            let dirty =
                || versions.iter().map(|version| version.value).find(|value| !matches(value));
            let value = first.or_else(dirty).unwrap_or(self.nil);
            steps.push(Step { key, act: Act::Unmatched { value, predicate: read.text } });
        }
        steps
    }
}
