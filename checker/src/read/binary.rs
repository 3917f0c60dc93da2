//! The columnar binary format ([`crate::binary`]). The number of an event serves as its line.

use std::io::{self, BufRead, Read};

use super::source::Source;
use super::{Step, json};
use crate::binary::{MAGIC, decode, next_block};
use crate::error::ReadError;
use crate::plain::Entry;

const EXPECTED: &str = "an undamaged history in the binary format";

/// Appends all entries of the next block. `has_begun` must be false before the first block.
pub(super) fn next<R: BufRead>(
    source: &mut Source<R>,
    has_begun: &mut bool,
    entries: &mut Vec<Entry>,
) -> Result<Step<()>, ReadError> {
    let number = source.line + 1;
    if !std::mem::replace(has_begun, true) && !skip_magic(source, number)? {
        return Ok(Step::Truncated(number));
    }
    let block = next_block(&mut source.input).map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData => ReadError::new(number, error.to_string(), EXPECTED),
        _ => ReadError::io(number, error),
    })?;
    let Some(block) = block else { return Ok(Step::End) };
    if block.truncated {
        return Ok(Step::Truncated(number));
    }
    let wrong = |number, problem| ReadError::new(number, problem, EXPECTED);
    let line = |line: &[u8]| json::line(number, line);
    decode(&block.bytes, number, entries, line, wrong)?;
    source.line = entries.last().map_or(source.line, Entry::line);
    Ok(Step::Entry(()))
}

/// Reads the magic number. Returns false if the file ends within it, and an error if it differs.
fn skip_magic<R: BufRead>(source: &mut Source<R>, number: u64) -> Result<bool, ReadError> {
    let mut magic = Vec::new();
    let read = source.input.by_ref().take(MAGIC.len() as u64).read_to_end(&mut magic);
    read.map_err(|error| ReadError::io(number, error))?;
    if MAGIC.starts_with(&magic) {
        return Ok(magic.len() == MAGIC.len());
    }
    let [start @ .., version] = MAGIC;
    if let Some(&[found]) = magic.strip_prefix(&start)
        && found > version
    {
        let problem =
            format!("written by a newer version of quorate: found format version {found}");
        return Err(ReadError::new(0, problem, format!("at most {version}")));
    }
    Err(ReadError::new(number, "the file does not begin with the magic number", EXPECTED))
}
