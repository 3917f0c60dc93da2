//! Register values and their interning: operations hold the number of a value.

use std::cmp::Ordering;
use std::collections::HashMap;
use std::fmt;

use crate::datum::Datum;

/// A value that a register can hold.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Value {
    /// Never written: JSON `null`, EDN `nil`.
    Nil,
    /// A boolean.
    Bool(bool),
    /// A 64-bit integer.
    Int(i64),
    /// A string.
    Text(Box<str>),
    /// An EDN keyword.
    Keyword(Box<str>),
    /// Any other value: a list, a map with sorted keys, or a non-integer number.
    Document(Box<Datum>),
}

/// The values that [`Value::from_datum`] accepts, for error messages.
pub(crate) const EXPECTED_VALUE: &str = "exact numbers: 64-bit integers, or larger ones as strings";
/// From 2^53 on, different integers may map to the same float.
pub(crate) const EXACT_BELOW: f64 = 9_007_199_254_740_992.0;

impl Value {
    /// Makes a string value.
    pub fn text(text: &str) -> Self {
        Self::Text(text.into())
    }

    /// Converts a parsed value. `None` if it contains a number that is not exact, such as an integer beyond 64
    /// bits.
    pub fn from_datum(datum: &Datum) -> Option<Self> {
        Some(match datum {
            Datum::Nil => Self::Nil,
            Datum::Bool(value) => Self::Bool(*value),
            Datum::Int(value) => Self::Int(*value),
            Datum::Text(text) => Self::Text(text.clone()),
            Datum::Keyword(name) => Self::Keyword(name.clone()),
            Datum::Float(_) | Datum::List(_) | Datum::Map(_) => match document(datum)? {
                Datum::Int(value) => Self::Int(value),
                document => Self::Document(Box::new(document)),
            },
        })
    }

    /// The kind and the contents of a value, except for an integer.
    fn sort_key(&self) -> (u8, &str, Option<&Datum>) {
        match self {
            Self::Nil => (0, "", None),
            Self::Bool(value) => (1 + u8::from(*value), "", None),
            Self::Int(_) => (3, "", None),
            Self::Text(text) => (4, text, None),
            Self::Keyword(name) => (5, name, None),
            Self::Document(datum) => (6, "", Some(datum)),
        }
    }

    /// Converts the value back to its form in an event.
    pub fn to_datum(&self) -> Datum {
        match self {
            Self::Nil => Datum::Nil,
            Self::Bool(value) => Datum::Bool(*value),
            Self::Int(value) => Datum::Int(*value),
            Self::Text(text) => Datum::Text(text.clone()),
            Self::Keyword(name) => Datum::Keyword(name.clone()),
            Self::Document(datum) => (**datum).clone(),
        }
    }
}

/// Kinds of values are ordered as they are declared. Large sets mostly hold integers, so that case is inlined.
impl Ord for Value {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        match (self, other) {
            (Self::Int(one), Self::Int(other)) => one.cmp(other),
            _ => compare_others(self, other),
        }
    }
}

#[inline(never)]
fn compare_others(one: &Value, other: &Value) -> Ordering {
    one.sort_key().cmp(&other.sort_key())
}

impl PartialOrd for Value {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Normalises a document: map keys are sorted, and 3.0 becomes 3. `None` if it contains an inexact number.
fn document(datum: &Datum) -> Option<Datum> {
    Some(match datum {
        Datum::Float(number) => match number.get() {
            number if number.fract() == 0.0 && number.abs() < EXACT_BELOW => {
                Datum::Int(number as i64)
            }
            number => (number.abs() < EXACT_BELOW).then(|| datum.clone())?,
        },
        Datum::List(items) => Datum::List(items.iter().map(document).collect::<Option<_>>()?),
        Datum::Map(entries) => {
            let entry = |(key, value): &(Datum, Datum)| Some((document(key)?, document(value)?));
            let mut entries: Vec<_> = entries.iter().map(entry).collect::<Option<_>>()?;
            entries.sort();
            Datum::Map(entries)
        }
        other => other.clone(),
    })
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nil => f.write_str("null"),
            Self::Bool(value) => value.fmt(f),
            Self::Int(value) => value.fmt(f),
            Self::Text(text) => write!(f, "{text:?}"),
            Self::Keyword(name) => write!(f, ":{name}"),
            Self::Document(datum) => datum.fmt(f),
        }
    }
}

/// The number of an interned value within one history.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ValueId(pub u32);

impl ValueId {
    /// No value: the operation has no such argument, or the result is unknown.
    pub const NONE: Self = Self(u32::MAX);

    /// The number as an index.
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

/// The interned values of a history.
#[derive(Debug, Default, Clone)]
pub struct Values {
    list: Vec<Value>,
    /// Numbers of small non-negative integers, indexed by the integer: distinct values usually count upwards, and
    /// an array is several times faster than a map. `u32::MAX` for unseen integers.
    small: Vec<u32>,
    others: HashMap<Value, u32>,
}

impl Values {
    pub(crate) fn intern_scalar(&mut self, scalar: Scalar) -> ValueId {
        let small = scalar.integer().and_then(|integer| self.find_small(integer));
        small.unwrap_or_else(|| self.intern(&scalar.value()))
    }

    /// Interns a value and returns its number.
    pub fn intern(&mut self, value: &Value) -> ValueId {
        let next = self.list.len() as u32;
        let number = match value {
            Value::Int(integer) if self.is_small(*integer) => {
                let index = *integer as usize;
                if index >= self.small.len() {
                    self.small.resize(index + 1, u32::MAX);
                }
                let slot = &mut self.small[index];
                if *slot == u32::MAX {
                    // The value may have been interned before the array covered it.
                    *slot = self.others.get(value).copied().unwrap_or(next);
                }
                *slot
            }
            other => match self.others.get(other) {
                Some(number) => *number,
                None => {
                    self.others.insert(other.clone(), next);
                    next
                }
            },
        };
        if number == next {
            self.list.push(value.clone());
        }
        ValueId(number)
    }

    /// Whether an array indexed by this integer stays proportional to the number of values.
    fn is_small(&self, integer: i64) -> bool {
        (0..4 * self.list.len() as i64 + 1024).contains(&integer)
    }

    /// The number of a value, if it was interned.
    pub fn find(&self, value: &Value) -> Option<ValueId> {
        if let Value::Int(integer) = value
            && let Some(number) = self.find_small(*integer)
        {
            return Some(number);
        }
        self.others.get(value).copied().map(ValueId)
    }

    pub(crate) fn find_scalar(&self, scalar: Scalar) -> Option<ValueId> {
        let small = scalar.integer().and_then(|integer| self.find_small(integer));
        small.or_else(|| self.find(&scalar.value()))
    }

    #[inline]
    fn find_small(&self, integer: i64) -> Option<ValueId> {
        let number = self.small.get(usize::try_from(integer).ok()?)?;
        (*number != u32::MAX).then_some(ValueId(*number))
    }

    /// The value with this number.
    ///
    /// # Panics
    /// If the number was not returned by this interner.
    pub fn get(&self, id: ValueId) -> &Value {
        &self.list[id.index()]
    }

    /// Number of distinct values.
    pub fn len(&self) -> usize {
        self.list.len()
    }

    /// Whether no value was interned.
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    pub(crate) fn shrink_to_fit(&mut self) {
        self.list.shrink_to_fit();
        self.small.shrink_to_fit();
    }
}

/// An integer or null. `i64::MIN` marks null and is not representable as an integer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Scalar(i64);

impl Scalar {
    pub(crate) const NOTHING: Self = Self(i64::MIN);

    #[inline]
    pub(crate) fn new(integer: i64) -> Option<Self> {
        (integer != i64::MIN).then_some(Self(integer))
    }

    /// `None` if the datum is neither an integer nor null.
    pub(crate) fn of(datum: &Datum) -> Option<Self> {
        match datum {
            Datum::Nil => Some(Self::NOTHING),
            Datum::Int(integer) => Self::new(*integer),
            _ => None,
        }
    }

    #[inline]
    pub(crate) fn integer(self) -> Option<i64> {
        (self != Self::NOTHING).then_some(self.0)
    }

    pub(crate) fn value(self) -> Value {
        self.integer().map_or(Value::Nil, Value::Int)
    }

    #[inline]
    pub(crate) fn datum(self) -> Datum {
        self.integer().map_or(Datum::Nil, Datum::Int)
    }

    /// Whether the scalar equals a value.
    pub(crate) fn is(self, value: &Value) -> bool {
        match value {
            Value::Nil => self == Self::NOTHING,
            Value::Int(integer) => self.integer() == Some(*integer),
            Value::Bool(_) | Value::Text(_) | Value::Keyword(_) | Value::Document(_) => false,
        }
    }
}
