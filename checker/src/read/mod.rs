//! Readers for history files, which return one event at a time in bounded memory.
//!
//! The format is detected from the start of the file ([`sniff`]): `history.jsonl` and other JSON ([`json`]),
//! Jepsen's EDN ([`edn`]) and text output ([`jepsen_log`]), or the binary format for large histories
//! ([`mod@binary`]). Errors name the line and field ([`ReadError`]). A file that ends within an event is read up to
//! that event, and [`Reader::truncated`] reports it.
//!
//! Events are normalised: the key is in its own field ([`keyed`]), and every event has a process number
//! ([`processes`]).

mod binary;
mod blocks;
mod collection;
mod decoded;
mod edn;
mod jepsen_log;
mod json;
mod keyed;
mod plume;
mod porcupine;
mod processes;
mod sniff;
mod source;

use std::io::BufRead;
use std::vec;

use crate::error::ReadError;
use crate::event::Event;
use crate::named::named;
use crate::plain::Entry;

pub use blocks::{Batch, Blocks};
use collection::Nesting;
pub use decoded::Decoded;
use keyed::Keyed;
use source::Source;

/// Number of events read at a time when the caller takes them one by one.
const BATCH_EVENTS: usize = 64;
/// Number of events to examine for the place of keys before assuming the more common one.
const AHEAD_MAX: usize = 10_000;

named! {
    /// The file format of a history.
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    pub enum Format {
        /// One JSON object per line with Jepsen's field names: Quorate's interchange format.
        Jsonl = "jsonl",
        /// JSON objects in an array, or spanning several lines.
        Json = "json",
        /// Jepsen's EDN: maps in a vector or list, or in sequence.
        Edn = "edn",
        /// Jepsen's `history.txt`, and the same lines in its log.
        JepsenLog = "jepsen-log",
        /// The text format of Plume, PolySI and AWDIT for transactions: `r(key,value,session,transaction)`.
        Plume = "plume",
        /// Porcupine's operations as JSON, as in the reports of etcd's robustness tests.
        Porcupine = "porcupine",
        /// Quorate's columnar binary format for large histories.
        Binary = "binary",
    }
}

/// Reads the events of one file in order. Memory is bounded by the longest single event, except for
/// [`Format::Porcupine`], whose events must be sorted.
pub struct Reader<R: BufRead> {
    source: Source<R>,
    format: Format,
    nesting: Nesting,
    lines: jepsen_log::Lines,
    sessions: plume::Sessions,
    /// Whether the first block of the binary format was read.
    has_begun: bool,
    order: IndexOrder,
    keyed: Keyed,
    /// Events already read but not yet returned, followed by `error`, if any.
    ahead: vec::IntoIter<Entry>,
    error: Option<ReadError>,
    truncated: Option<u64>,
    done: bool,
}

impl<R: BufRead> Reader<R> {
    /// Reads `input` as `format`, or as the format detected from its first event. Gzip, zstd and UTF-16 are decoded.
    pub fn new(input: R, format: Option<Format>) -> Result<Self, ReadError> {
        let mut input = Decoded::new(input).map_err(|error| ReadError::io(1, error))?;
        let (head, sniffed) = sniff::sniff(&mut input)?;
        let format = match (format, sniffed) {
            (Some(format), _) => format,
            (None, sniffed) => sniffed?,
        };
        Ok(Self {
            source: Source::new(head, input),
            format,
            nesting: Nesting::default(),
            lines: jepsen_log::Lines::default(),
            sessions: plume::Sessions::default(),
            has_begun: false,
            order: IndexOrder::default(),
            // Events in the binary format are already normalised.
            keyed: if format == Format::Binary { Keyed::ByField } else { Keyed::Unknown },
            ahead: Vec::new().into_iter(),
            error: None,
            truncated: None,
            done: false,
        })
    }

    /// Numbers lines from `line` on, for an input that is a part of a file for which [`Reader::has_parts`] is true.
    #[must_use]
    pub fn counting_from(mut self, line: u64) -> Self {
        self.source.line = line - 1;
        self.source.processes.settle();
        self.keyed = Keyed::ByField;
        self
    }

    /// Whether parts of the file can be read separately: each event names its process and key, and is on a single
    /// line.
    pub fn has_parts(&mut self) -> bool {
        self.look_ahead();
        matches!(self.format, Format::Jsonl | Format::Binary)
            && self.keyed == Keyed::ByField
            && !self.source.processes.is_used()
    }

    /// The format, as given or detected.
    pub fn format(&self) -> Format {
        self.format
    }

    /// The line of the event within which the file ended. Only set once the end has been reached.
    pub fn truncated(&self) -> Option<u64> {
        self.truncated
    }

    /// The events in a compact form that is faster to read.
    pub fn entries(&mut self) -> impl Iterator<Item = Result<Entry, ReadError>> + '_ {
        std::iter::from_fn(|| self.next_entry())
    }

    /// Appends events until `entries` holds about `count_max`, the file ends, or an error occurs; events before the
    /// error are kept in `entries`. Several times faster than reading events one by one. Adds nothing at the end of
    /// the file.
    pub fn read_batch(
        &mut self,
        entries: &mut Vec<Entry>,
        count_max: usize,
    ) -> Result<(), ReadError> {
        self.look_ahead();
        entries.extend(self.ahead.by_ref().take(count_max.saturating_sub(entries.len())));
        while entries.len() < count_max {
            if let Some(error) = self.error.take() {
                return Err(error);
            }
            if self.done {
                break;
            }
            self.read_some(entries, count_max);
        }
        Ok(())
    }

    fn next_entry(&mut self) -> Option<Result<Entry, ReadError>> {
        self.look_ahead();
        loop {
            if let Some(entry) = self.ahead.next() {
                return Some(Ok(entry));
            }
            if let Some(error) = self.error.take() {
                return Some(Err(error));
            }
            if self.done {
                return None;
            }
            let mut entries = Vec::new();
            self.read_some(&mut entries, BATCH_EVENTS);
            self.ahead = entries.into_iter();
        }
    }

    /// Determines the place of keys before the first event is returned.
    fn look_ahead(&mut self) {
        if self.keyed != Keyed::Unknown {
            return;
        }
        let (mut entries, mut seen) = (Vec::new(), 0);
        while self.keyed == Keyed::Unknown && !self.done && seen < AHEAD_MAX {
            self.read_some(&mut entries, BATCH_EVENTS);
            self.keyed = Keyed::told_by(&entries[seen..]);
            seen = entries.len();
        }
        if self.keyed == Keyed::Unknown {
            // If the whole file is ambiguous, the choice does not matter.
            self.keyed = if self.done { Keyed::ByField } else { Keyed::ByTuple };
        }
        self.settle_keys(&mut entries, 0);
        self.ahead = entries.into_iter();
    }

    /// Reads at least one entry, unless the file ends or an error occurs. An error ends the reading and is kept
    /// until all earlier events have been returned.
    fn read_some(&mut self, entries: &mut Vec<Entry>, count_max: usize) {
        let before = entries.len();
        if let Err(error) = self.read_unchecked(entries, count_max) {
            self.fail(error);
        }
        if entries.len() > before {
            self.source.processes.settle();
        }
        // Check in order, to keep the events before an error.
        let mut rest = entries[before..].iter().zip(before..);
        let wrong = rest.find_map(|(entry, place)| {
            let order = self.order.check(entry.line(), entry.index());
            order.err().map(|error| (place, error))
        });
        if let Some((place, error)) = wrong {
            entries.truncate(place);
            self.fail(error);
        }
        self.settle_keys(entries, before);
    }

    fn fail(&mut self, error: ReadError) {
        self.error = Some(error);
        self.done = true;
    }

    /// Normalises the keys of these entries.
    fn settle_keys(&mut self, entries: &mut Vec<Entry>, from: usize) {
        if matches!(self.keyed, Keyed::Unknown | Keyed::ByField) {
            return;
        }
        for place in from..entries.len() {
            let Entry::Whole(event) = &mut entries[place] else { continue };
            if let Err(error) = keyed::settle(self.keyed, event) {
                entries.truncate(place);
                return self.fail(error);
            }
        }
    }

    /// Reads at least one entry, if there is one, without checking indices.
    fn read_unchecked(
        &mut self,
        entries: &mut Vec<Entry>,
        count_max: usize,
    ) -> Result<(), ReadError> {
        let source = &mut self.source;
        let step = match self.format {
            Format::Binary => {
                let step = binary::next(source, &mut self.has_begun, entries)?;
                self.settle(step);
                return Ok(());
            }
            Format::Porcupine => {
                porcupine::read(source, entries)?;
                Step::End
            }
            Format::Jsonl => {
                let before = entries.len();
                json::take_plain(source, entries, count_max)?;
                if entries.len() > before {
                    return Ok(());
                }
                json::next(source)?
            }
            Format::Json => collection::next(source, &mut self.nesting, json::event)?,
            Format::Edn => collection::next(source, &mut self.nesting, edn::event)?,
            Format::JepsenLog => jepsen_log::next(source, &mut self.lines)?,
            Format::Plume => plume::next(source, &mut self.sessions)?,
        };
        entries.extend(self.settle(step));
        Ok(())
    }

    /// Returns the result of a step, and records the end of the file.
    fn settle<T>(&mut self, step: Step<T>) -> Option<T> {
        match step {
            Step::Entry(found) => return Some(found),
            Step::End => {}
            Step::Truncated(line) => self.truncated = Some(line),
        }
        self.done = true;
        None
    }
}

/// Checks that event indices are strictly increasing.
#[derive(Debug, Clone, Copy, Default)]
pub struct IndexOrder {
    last: Option<u64>,
}

impl IndexOrder {
    /// Rejects an event whose index is not above the previous one.
    pub fn check(&mut self, line: u64, index: Option<u64>) -> Result<(), ReadError> {
        let Some(index) = index else { return Ok(()) };
        match self.last {
            Some(last) if index == last => Err(ReadError::field(
                line,
                "index",
                format!("duplicate index {index}"),
                "each index once, in the order of the events",
            )),
            Some(last) if index < last => Err(ReadError::field(
                line,
                "index",
                format!("index {index} follows index {last}"),
                "increasing indices: the order of the events is their real-time order",
            )),
            _ => {
                self.last = Some(index);
                Ok(())
            }
        }
    }
}

impl<R: BufRead> Iterator for Reader<R> {
    type Item = Result<Event, ReadError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.next_entry().map(|entry| entry.map(Event::from))
    }
}

/// The result of reading one entry.
enum Step<T = Entry> {
    Entry(T),
    End,
    /// The file ends inside the event that begins on this line.
    Truncated(u64),
}
