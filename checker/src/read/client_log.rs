//! Tells the logs of one run's clients from independent histories.

use std::io::BufRead;

use rustc_hash::FxHashSet;

use super::Reader;
use crate::error::ReadError;
use crate::event::{Event, EventKind};
use crate::gap::{Role, Step};

use crate::vocabulary::for_any_object;

/// The number of events that are looked at.
const SAMPLE: usize = 20_000;
/// A clock did not start with the history if it had run so many times as long before.
const EARLIER: i128 = 100;

/// Who did what in the first part of a history, and when.
#[derive(Debug, Default)]
pub struct ClientLog {
    processes: FxHashSet<u32>,
    /// Whether the file has only one client, or does not say which.
    is_single: bool,
    keys: FxHashSet<u64>,
    changed: FxHashSet<u64>,
    /// Keys with the values that were written to them, and with the other values that were read.
    written: FxHashSet<(u64, u64)>,
    unexplained: FxHashSet<(u64, u64)>,
    /// The earliest and the latest time, as they are written.
    span: Option<(i128, i128)>,
}

impl ClientLog {
    /// Reads the first events of a history.
    pub fn read(reader: &mut Reader<impl BufRead>) -> Result<Self, ReadError> {
        let mut entries = Vec::new();
        reader.read_batch(&mut entries, SAMPLE)?;
        let (mut log, times) = (Self::default(), &reader.input.records().times);
        // A client may continue under a new number, but only after an unknown outcome.
        let (mut current, mut has_others) = (None, false);
        for entry in entries {
            let mut event = Event::from(entry);
            for_any_object(&mut event);
            // The reader gives a row that touches another of its process a number of its own.
            let is_moved = event.extra("overlaps").is_some();
            let Some(step) = Step::of(&event.into()) else { continue };
            if step.kind == EventKind::Invoke && !is_moved {
                has_others |= current.replace(step.process).is_some_and(|it| it != step.process);
                log.processes.insert(step.process);
            } else if step.kind == EventKind::Info && current == Some(step.process) {
                current = None;
            }
            if let Some(time) = step.time.map(|time| times.written(time)) {
                let (first, last) = log.span.unwrap_or((time, time));
                log.span = Some((first.min(time), last.max(time)));
            }
            let value = step.value.map(|value| (step.key, value));
            if step.kind == EventKind::Invoke {
                log.keys.insert(step.key);
                if step.role != Role::Read {
                    log.changed.insert(step.key);
                    log.written.extend(value);
                }
            } else {
                log.unexplained.extend(
                    value.filter(|_| (step.kind, step.role) == (EventKind::Ok, Role::Read)),
                );
            }
        }
        log.unexplained.retain(|read| !log.written.contains(read));
        let is_unnamed = reader.input.records().lacks_processes();
        log.is_single = is_unnamed || !has_others;
        if is_unnamed {
            log.processes = [0].into_iter().collect();
        }
        Ok(log)
    }

    /// Whether the two seem to have different clients of one run. Neither has a verdict of its own then.
    pub fn is_of_same_run(&self, other: &Self) -> bool {
        let spans = self.span.zip(other.span);
        let overlap = spans.is_some_and(|(one, other)| one.0 <= other.1 && other.0 <= one.1);
        // Independent histories whose clocks start with them overlap, too.
        let is_absolute = |(first, last): (i128, i128)| first / EARLIER > last - first;
        let at_once =
            overlap && spans.is_some_and(|(one, other)| is_absolute(one) && is_absolute(other));
        let are_single = self.is_single && other.is_single;
        let are_apart = self.processes.is_disjoint(&other.processes);
        // Runs of one script write the same values, and its clients write different ones.
        let write_apart = || self.written.is_disjoint(&other.written);
        let reads_from = |one: &Self, other: &Self| !one.unexplained.is_disjoint(&other.written);
        if reads_from(self, other) || reads_from(other, self) {
            // Small histories without times may read the same few values by chance.
            let are_clients = match spans {
                Some(_) => are_apart || are_single,
                None => are_single && write_apart(),
            };
            return are_clients || at_once || overlap && write_apart();
        }
        let changes = |one: &Self, other: &Self| !one.changed.is_disjoint(&other.keys);
        let only_reads = self.changed.is_empty() || other.changed.is_empty();
        (overlap || spans.is_some() && only_reads)
            && (are_apart || are_single && (at_once || write_apart()))
            && (changes(self, other) || changes(other, self))
    }
}
