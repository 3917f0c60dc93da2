//! Notices dequeues that found the queue empty, but were recorded as errors. These are just the dequeues that show a lost
//! element. With an unknown outcome, they even explain where it went.

use super::misses::{error, is_no_answer};
use super::{Gap, NO_ANSWER, STATED, quoted};
use crate::event::{Event, EventKind, Process};
use crate::failure::{found_empty, shown};
use crate::plain::Entry;
use crate::vocabulary::TAKES;

/// The operations on queues and stacks so far.
#[derive(Debug, Clone, Default)]
pub(super) struct Takes {
    /// Whether an element was put in. Logs have a `poll`, too, but it removes nothing.
    has_element: bool,
    /// The first failure that may be an empty answer.
    unclear: Option<Gap>,
}

impl Takes {
    /// Processes the next event.
    pub(super) fn see(&mut self, entry: &Entry) {
        let Entry::Whole(event) = entry else { return };
        if event.process == Process::Nemesis {
            return;
        }
        self.has_element |= matches!(&*event.f, "enqueue" | "push" | "insert");
        let has_failed = matches!(event.kind, EventKind::Fail | EventKind::Info);
        if has_failed && self.unclear.is_none() && TAKES.contains(&&*event.f) {
            self.unclear = unclear(event);
        }
    }

    pub(super) fn gap(&self) -> Option<Gap> {
        self.unclear.clone().filter(|_| self.has_element)
    }
}

fn unclear(event: &Event) -> Option<Gap> {
    let error = error(event).unwrap_or_default();
    let is_settled = [NO_ANSWER, STATED].iter().any(|mark| event.extra(mark).is_some());
    let is_understood = event.kind == EventKind::Fail && event.f != "drain" && found_empty(event);
    let never_ended = event.time.is_none() && error.is_empty();
    // A dequeue that blocks may report an empty queue together with its timeout.
    let got_no_answer = is_no_answer(&error) && !error.to_ascii_lowercase().contains("empty");
    if is_settled || is_understood || never_ended || got_no_answer {
        return None;
    }
    let (line, function, error) = (event.line, &event.f, shown(&error));
    let (how, mark) = match &*error {
        "" => ("without an error".to_owned(), format!("{function}:")),
        _ => (format!("with `{error}`"), quoted(&error)),
    };
    Some(Gap::Untested(format!(
        "the {function} in line {line} failed {how}, which may mean that it found no element: if it does, use \
         --not-found {mark}, and otherwise --no-answer {mark}"
    )))
}
