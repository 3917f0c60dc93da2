//! Introduces a few operations in words and as a timeline.

use super::{Bar, timeline};
use crate::call::{Call, OPEN};
use crate::datum::brief;
use crate::event::NO_TIME;

/// An operation that an explanation refers to by name.
pub(super) struct Named {
    pub(super) name: String,
    /// The operation, described so that the text can follow "process 3's".
    pub(super) call: Call<String>,
    /// A note on its outcome, such as ", which failed"; may be empty.
    pub(super) note: &'static str,
}

/// One line per operation: "Let A be process 3's read of 7, from event 5 to event 6, and B be ….".
pub(super) fn introduce(operations: &[Named]) -> Vec<String> {
    let line = |(place, Named { name, call, note }): (usize, &Named)| {
        let lead = if place == 0 { "Let" } else { "and" };
        let end = if place + 1 == operations.len() { '.' } else { ',' };
        format!(
            "{lead} {name} be process {}'s {}{note}, {}{end}",
            call.process,
            call.op,
            span(call)
        )
    };
    operations.iter().enumerate().map(line).collect()
}

/// The number of lines at the start of a story that [`introduce`] has written.
pub(super) fn introduced_lines(story: &[String]) -> usize {
    let has_introduction = story.first().is_some_and(|line| line.starts_with("Let A be process "));
    let last = story.iter().position(|line| line.ends_with('.')).filter(|_| has_introduction);
    last.map_or(0, |last| last + 1)
}

/// Introduces the operations with these indices as A, B and so on, and draws their timeline. `describe` describes an
/// operation in a few words.
pub(super) fn cite<O>(
    calls: &[Call<O>],
    cited: &[u32],
    describe: impl Fn(u32) -> String,
) -> (Vec<String>, String) {
    let named = |(place, number): (usize, &u32)| Named {
        name: name(place),
        call: calls[*number as usize].with(brief(&describe(*number))),
        note: "",
    };
    let named: Vec<Named> = cited.iter().enumerate().map(named).collect();
    let bar = |Named { name, call, .. }: &Named| Bar::of(call, format!("{name} {}", call.op));
    (introduce(&named), timeline(&named.iter().map(bar).collect::<Vec<_>>()))
}

/// A, B, …, Z, A1, B1, ….
pub(super) fn name(index: usize) -> String {
    let letter = char::from(b'A' + (index % 26) as u8);
    match index / 26 {
        0 => letter.to_string(),
        round => format!("{letter}{round}"),
    }
}

/// Describes when an operation ran: by times, or by event numbers if the history has no times.
pub(super) fn span<O>(operation: &Call<O>) -> String {
    let Call { call, ret, call_time, ret_time, .. } = *operation;
    match (ret, ret_time) {
        (OPEN, _) if call_time == NO_TIME => format!("called at event {call} and never returned"),
        _ if call_time == NO_TIME => format!("from event {call} to event {ret}"),
        (OPEN, _) => format!("called at {} and never returned", Millis(call_time)),
        (_, NO_TIME) => format!("from {}", Millis(call_time)),
        // A script may count in a coarser unit, so that whole operations fit into one microsecond.
        (_, ret) if ret != call_time && ret / 1000 == call_time / 1000 => {
            format!("from time {call_time} to time {ret}")
        }
        (_, ret) => format!("from {} to {}", Millis(call_time), Millis(ret)),
    }
}

/// Nanoseconds, displayed as milliseconds.
struct Millis(i64);

impl std::fmt::Display for Millis {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (sign, nanos) =
            if self.0 < 0 { ("-", self.0.unsigned_abs()) } else { ("", self.0 as u64) };
        write!(f, "{sign}{}.{:03} ms", nanos / 1_000_000, nanos / 1000 % 1000)
    }
}
