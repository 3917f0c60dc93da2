//! The lines that a program reads and writes.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::value::RawValue;

use crate::datum::{Datum, brief};

/// A function with its argument.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Question(Arc<Asked>);

#[derive(Debug, PartialEq, Eq, Hash, Serialize)]
struct Asked {
    f: String,
    value: Datum,
}

impl Question {
    pub(super) fn new(f: &str, value: &Datum) -> Self {
        Self(Arc::new(Asked { f: f.to_owned(), value: as_json(value, &|datum| datum) }))
    }

    pub(super) fn function(&self) -> &str {
        &self.0.f
    }

    /// The line that asks it in a state, which is JSON.
    pub(super) fn line(&self, state: &str) -> String {
        let fields = serde_json::to_string(&*self.0).expect("a datum is JSON");
        format!("{{\"state\":{state},{}", &fields[1..])
    }
}

impl fmt::Display for Question {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0.value {
            Datum::Nil => f.write_str(&brief(&self.0.f)),
            value => write!(f, "{} {}", brief(&self.0.f), value.brief()),
        }
    }
}

/// One outcome of an answer.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `state` and `result`")]
pub(super) struct Written<'a> {
    /// The program gets it back as it wrote it, since the order of its fields or the form of a number may matter there.
    #[serde(borrow)]
    pub(super) state: &'a RawValue,
    /// `None` if the field is missing, so that any result fits.
    #[serde(default, deserialize_with = "present")]
    pub(super) result: Option<Datum>,
}

fn present<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Datum>, D::Error> {
    Datum::deserialize(deserializer).map(|result| Some(comparable(&result)))
}

/// The outcomes of an answer: one, or a list of them.
pub(super) fn outcomes(line: &str) -> serde_json::Result<Vec<Written<'_>>> {
    if line.trim_start().starts_with('[') {
        serde_json::from_str(line)
    } else {
        serde_json::from_str(line).map(|one| vec![one])
    }
}

/// A result without what depends on the language that wrote it: the order of fields, and whether 1 is 1.0.
pub(super) fn comparable(result: &Datum) -> Datum {
    /// Beyond it, a float does not tell integers apart.
    const EXACT_MAX: f64 = (1_u64 << f64::MANTISSA_DIGITS) as f64;
    as_json(result, &|datum| match datum {
        Datum::Float(number) if number.get().fract() == 0.0 && number.get().abs() <= EXACT_MAX => {
            Datum::Int(number.get() as i64)
        }
        Datum::Map(mut fields) => {
            fields.sort();
            Datum::Map(fields)
        }
        other => other,
    })
}

/// A value with strings for the keywords and keys of EDN. `finish` is applied to it and to all its parts.
fn as_json(value: &Datum, finish: &dyn Fn(Datum) -> Datum) -> Datum {
    let field = |(name, value): &(Datum, Datum)| {
        let name = name.as_name().map_or_else(|| Datum::text(&name.to_string()), Datum::text);
        (name, as_json(value, finish))
    };
    finish(match value {
        Datum::Keyword(name) => Datum::Text(name.clone()),
        Datum::List(items) => Datum::List(items.iter().map(|item| as_json(item, finish)).collect()),
        Datum::Map(fields) => Datum::Map(fields.iter().map(field).collect()),
        other => other.clone(),
    })
}
