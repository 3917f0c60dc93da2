//! Reads events that may span several lines, either in one vector, list or array, or in sequence.
//!
//! Events are read one at a time, so memory is bounded by the longest event.

use std::io::BufRead;

use super::source::Source;
use super::{Step, edn};
use crate::error::ReadError;

/// The position of the reader relative to the collection of events.
#[derive(Debug, Default, Clone, Copy, PartialEq)]
pub(super) enum Nesting {
    /// Before the first event: a bracket opens the collection.
    #[default]
    Before,
    /// The events are not in a collection.
    Bare,
    /// Inside a collection, which this byte closes.
    Inside(u8),
    /// After the collection.
    After,
}

/// The reason why reading stopped.
pub(super) enum Stop {
    /// The file ends within the value.
    Truncated,
    Wrong(ReadError),
}

impl From<ReadError> for Stop {
    fn from(error: ReadError) -> Self {
        Self::Wrong(error)
    }
}

/// Reads the next event. `read` parses it, starting at its opening bracket. Comments, tags and discarded forms
/// follow EDN syntax.
pub(super) fn next<R: BufRead, T: Into<U>, U>(
    source: &mut Source<R>,
    nesting: &mut Nesting,
    read: impl Fn(&mut Source<R>) -> Result<T, Stop>,
) -> Result<Step<U>, ReadError> {
    if source.line == 0 {
        source.line = 1;
        skip_byte_order_mark(source)?;
    }
    loop {
        let line = source.line;
        let Some(byte) = source.peek()? else {
            return Ok(match nesting {
                Nesting::Inside(_) => Step::Truncated(line),
                _ => Step::End,
            });
        };
        let stopped = match byte {
            b',' => {
                source.take(byte);
                Ok(())
            }
            _ if byte.is_ascii_whitespace() => {
                source.take(byte);
                Ok(())
            }
            b';' => edn::skip_comment(source).map_err(Stop::from),
            _ if *nesting == Nesting::After => {
                return Err(ReadError::new(
                    line,
                    "text after the end of the history",
                    "nothing after the closing bracket",
                ));
            }
            b'[' | b'(' if *nesting == Nesting::Before => {
                source.take(byte);
                *nesting = Nesting::Inside(if byte == b'[' { b']' } else { b')' });
                Ok(())
            }
            b']' | b')' if *nesting == Nesting::Inside(byte) => {
                source.take(byte);
                *nesting = Nesting::After;
                Ok(())
            }
            b'#' | b'^' => edn::skip_mark(source),
            b'{' => {
                if *nesting == Nesting::Before {
                    *nesting = Nesting::Bare;
                }
                match read(source) {
                    Ok(event) => return Ok(Step::Entry(event.into())),
                    Err(stop) => Err(stop),
                }
            }
            _ => return Err(no_event(line, byte)),
        };
        match stopped {
            Ok(()) => {}
            Err(Stop::Truncated) => return Ok(Step::Truncated(line)),
            Err(Stop::Wrong(error)) => return Err(error),
        }
    }
}

fn no_event(line: u64, byte: u8) -> ReadError {
    let found = if byte.is_ascii_graphic() {
        format!("`{}`", byte as char)
    } else {
        format!("0x{byte:02x}")
    };
    ReadError::new(
        line,
        format!("found {found} instead of an event"),
        "a map, such as {:process 3, :type :invoke, :f :write, :value 7}",
    )
}

fn skip_byte_order_mark<R: BufRead>(source: &mut Source<R>) -> Result<(), ReadError> {
    for expected in *b"\xef\xbb\xbf" {
        if source.peek()? == Some(expected) {
            source.take(expected);
        }
    }
    Ok(())
}
