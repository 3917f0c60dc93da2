//! Initial values by key, given as an object such as `{"x": 1, "y": 2}`.

use rustc_hash::FxHashMap;

use crate::datum::Datum;
use crate::field::listed;
use crate::history::History;
use crate::value::{Value, ValueId};

/// The initial values of the registers that an object names. All others begin with null.
pub(crate) struct InitialByKey<'v>(FxHashMap<&'v str, &'v Datum>);

impl<'v> InitialByKey<'v> {
    /// `None` if the value is no object.
    pub(crate) fn new(initial: &'v Value) -> Option<Self> {
        let Value::Document(document) = initial else { return None };
        let Datum::Map(entries) = &**document else { return None };
        let named = entries.iter().map(|(name, value)| Some((name.as_name()?, value)));
        named.collect::<Option<_>>().map(Self)
    }

    /// The name of a key in the object, and its value. Names in JSON are strings, whatever the type of the key.
    pub(crate) fn of(&self, key: &Value) -> Option<(&'v str, &'v Datum)> {
        let find = |name: &str| self.0.get_key_value(name).map(|(name, value)| (*name, *value));
        match key {
            Value::Text(name) => find(name).or_else(|| find(name.strip_prefix(':')?)),
            Value::Keyword(name) => find(&format!(":{name}")).or_else(|| find(name)),
            other => find(&other.to_string()),
        }
    }

    /// Whether a value is an object with the same names.
    fn is_like(&self, value: &Value) -> bool {
        InitialByKey::new(value).is_some_and(|other| {
            other.0.len() == self.0.len() && other.0.keys().all(|name| self.0.contains_key(name))
        })
    }

    /// The initial value of each register of a history, and a note. There are none if the object is itself the value of
    /// all registers: if it names no key, or if registers hold such objects.
    pub(super) fn in_history(&self, history: &History) -> (Option<Vec<Value>>, Option<String>) {
        let mut values = (0..history.values.len() as u32).map(|id| history.values.get(ValueId(id)));
        if values.any(|value| self.is_like(value)) {
            return (None, None);
        }
        let found: Vec<_> = history.keys.iter().map(|key| self.of(key.key.as_ref()?)).collect();
        let mut unused = self.0.clone();
        for (name, _) in found.iter().flatten() {
            unused.remove(name);
        }
        if unused.len() == self.0.len() {
            let note = "--initial names no key of the history, so each register begins with the whole object";
            return (None, Some(note.to_owned()));
        }
        let mut unused: Vec<&str> = unused.into_keys().collect();
        unused.sort_unstable();
        let note = (!unused.is_empty())
            .then(|| format!("--initial names keys that the history lacks: {}", listed(&unused)));
        let value = |found: Option<(&str, &Datum)>| Value::from_datum(found?.1);
        (Some(found.into_iter().map(|found| value(found).unwrap_or(Value::Nil)).collect()), note)
    }
}
