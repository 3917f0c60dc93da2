//! The fields and types that several JSON values have together.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

/// A list has the fields of its elements, so a path needs no indices.
#[derive(Default)]
pub(super) struct Shape {
    /// Null is left out, since a few samples cannot show which fields may be null.
    types: BTreeSet<String>,
    pub(super) fields: BTreeMap<String, Self>,
}

impl Shape {
    /// Adds a sample. The objects named in `maps` have data as their keys, for which `*` stands.
    pub(super) fn add(&mut self, value: &Value, maps: &[String]) {
        self.add_at(value, maps, false, 0);
    }

    fn add_at(&mut self, value: &Value, maps: &[String], is_map: bool, depth: usize) {
        let name = match value {
            Value::Null => return,
            Value::Bool(_) => "boolean",
            Value::Number(_) => "number",
            Value::String(_) => "string",
            Value::Array(items) => {
                for item in items {
                    self.add_at(item, maps, false, depth + 1);
                }
                "list"
            }
            Value::Object(fields) => {
                for (name, field) in fields {
                    let own = self.fields.entry(if is_map { "*" } else { name }.to_owned());
                    own.or_default().add_at(field, maps, maps.contains(name), 0);
                }
                "object"
            }
        };
        self.types.insert(name.to_owned() + &"[]".repeat(depth));
    }

    pub(super) fn kind(&self) -> String {
        let has_elements = self.types.iter().any(|it| !it.starts_with("list"));
        let types = self.types.iter().filter(|it| !(has_elements && it.starts_with("list")));
        types.map(String::as_str).collect::<Vec<_>>().join(" or ")
    }

    /// Whether both have the same fields at all levels.
    pub(super) fn is_like(&self, other: &Self) -> bool {
        self.fields.keys().eq(other.fields.keys())
            && self
                .fields
                .values()
                .zip(other.fields.values())
                .all(|(own, other)| own.is_like(other))
    }

    pub(super) fn get(&mut self, path: &str) -> Option<&mut Self> {
        path.split_terminator('.').try_fold(self, |shape, name| shape.fields.get_mut(name))
    }

    /// Adds a field without a type. A type from a sample is dropped, since it may depend on the machine.
    pub(super) fn insert(&mut self, path: &str) {
        path.split('.')
            .fold(self, |shape, name| shape.fields.entry(name.to_owned()).or_default())
            .types
            .clear();
    }
}
