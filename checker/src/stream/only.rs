//! Filters a history by register.

use rustc_hash::{FxHashMap, FxHashSet};

use crate::error::ReadError;
use crate::event::{Event, EventKind, Process};
use crate::shape::Shapes;
use crate::value::Value;
use crate::vocabulary::of_register;

/// Keeps the events of some registers. All others are replaced by nemesis events, which preserves positions.
#[derive(Debug)]
pub struct KeyFilter {
    keys: FxHashSet<Option<Value>>,
    shapes: Shapes,
    /// Processes with an open operation, and whether it is on one of the kept registers.
    open: FxHashMap<u32, bool>,
}

impl KeyFilter {
    /// Keeps these registers; `None` is the unnamed register.
    pub fn new(keys: impl IntoIterator<Item = Option<Value>>) -> Self {
        let keys = keys.into_iter().collect();
        Self { keys, shapes: Shapes::default(), open: FxHashMap::default() }
    }

    /// Returns the event, or a nemesis event in its place.
    ///
    /// # Errors
    /// If an invocation has a key and earlier ones have none, or vice versa.
    pub fn keep(&mut self, mut event: Event) -> Result<Event, ReadError> {
        let Process::Client(process) = event.process else { return Ok(event) };
        let is_kept = match (event.kind, of_register(&event.f.to_ascii_lowercase())) {
            (EventKind::Invoke, Some(_)) => {
                let is_kept = self.keys.contains(&self.shapes.key_of(&event)?);
                self.open.insert(process, is_kept);
                is_kept
            }
            // Keep completions without an invocation, for the checker to reject.
            _ => self.open.remove(&process).unwrap_or(true),
        };
        if !is_kept {
            event.process = Process::Nemesis;
        }
        Ok(event)
    }
}
