//! The column `exact` of a CSV table: what the other cells do not say, so that the history can be read back.

use quorate_checker::{Datum, Event, EventKind};
use quorate_harness::support::escape;

/// The fields of the JSON object in one cell. In most rows, there are none.
#[derive(Default)]
pub(super) struct Exact {
    fields: Vec<(Datum, Datum)>,
}

impl Exact {
    pub(super) fn add(&mut self, name: &str, datum: Datum) {
        self.fields.push((Datum::text(name), datum));
    }

    /// Adds a value if its cell would be read as another, as the string "2" would.
    pub(super) fn of_cell(&mut self, name: &str, cell: &str, datum: Option<&Datum>) {
        let Some(datum) = datum else { return };
        // An empty cell is an absent field, except in these columns.
        let is_lost = cell.is_empty() && !matches!(name, "value" | "expected" | "error");
        let is_spelled = match datum {
            // A cell with a list or a map is JSON itself.
            Datum::List(_) | Datum::Map(_) => true,
            // Programs convert the line ends within cells.
            _ => Datum::from_cell(cell) == *datum && !cell.contains(['\r', '\n']),
        };
        if is_lost || !is_spelled {
            self.add(name, datum.clone());
        }
    }

    /// Adds the values and fields of an operation's events that have no column. `value` is what the columns show.
    pub(super) fn of_events(&mut self, call: &Event, end: Option<&Event>, value: &Datum) {
        let is = |names: &[&str]| names.iter().any(|name| name.eq_ignore_ascii_case(&call.f));
        if call.value != *if is(&["read", "get"]) { &Datum::Nil } else { value } {
            self.add("argument", call.value.clone());
        }
        if let Some(Event { value: result, kind, .. }) = end {
            let is_idle = *kind != EventKind::Ok || is(&["write", "cas"]);
            if result != value && !(is_idle && *result == Datum::Nil) {
                self.add("result", result.clone());
            }
        }
        for (name, event, in_column) in [("call", Some(call), None), ("return", end, Some("error"))]
        {
            let others = event.iter().flat_map(|event| &event.extra);
            let others: Vec<_> = others
                .filter(|(name, _)| Some(&**name) != in_column)
                .map(|(name, datum)| (Datum::text(name), datum.clone()))
                .collect();
            if !others.is_empty() {
                self.add(name, Datum::Map(others));
            }
        }
    }

    pub(super) fn cell(self) -> String {
        if self.fields.is_empty() {
            return String::new();
        }
        escape::json(&serde_json::to_string(&Datum::Map(self.fields)).unwrap_or_default())
            .into_owned()
    }
}
