//! Detects the format of a file from its first bytes, and recognises common files that are not histories.

use std::io::BufRead;

use super::source::{EVENT_BYTES_MAX, read_line};
use super::{FieldName, Format, Syntax, jepsen_log, plume, porcupine, table};
use crate::binary::MAGIC;
use crate::datum::brief;
use crate::error::ReadError;

const EXPECTED: &str = "history.jsonl, JSON, CSV with a header, Jepsen's history.edn, history.txt or jepsen.log, or Plume's text format";
/// Number of significant bytes that determine the format.
const SNIFFED_MAX: usize = 3;
/// Number of lines, and of their cells, in which the header of a table is sought.
const TITLES_MAX: u64 = 100;
const COLUMNS_MAX: usize = 200;

/// The result of examining the start of a file.
enum Sniffed {
    Format(Format),
    /// Undecided: the first event has not been reached yet.
    More,
    Not(ReadError),
}

/// Reads up to the first event and detects the format. Returns the bytes read as well.
pub(super) fn sniff(
    input: &mut impl BufRead,
    renamed: &[FieldName],
) -> Result<(Vec<u8>, Result<Syntax, ReadError>), ReadError> {
    let (mut head, mut places) = (Vec::new(), Vec::new());
    loop {
        let start = head.len();
        let read = read_line(input, &mut head).map_err(|error| ReadError::io(1, error))?;
        if start == 0 && is_header(&head, renamed) {
            return Ok((head, Ok(Syntax::Csv)));
        }
        // Examine only the new line, and only as far as needed.
        places.extend(significant(&head, start).take(SNIFFED_MAX - places.len()));
        let found = match look(&head, start, &places) {
            Sniffed::Format(format) => Ok(format),
            Sniffed::Not(error) => Err(error),
            Sniffed::More if read > 0 && head.len() < EVENT_BYTES_MAX => continue,
            Sniffed::More if head.trim_ascii().is_empty() => {
                Err(ReadError::new(0, "the file is empty", "at least one event"))
            }
            Sniffed::More if places.first().is_some_and(|at| !is_bracket(head[*at])) => {
                Err(beginning(&head))
            }
            Sniffed::More => Ok(Format::Edn),
        };
        return Ok((head, found.map(Syntax::Format)));
    }
}

/// Whether the first line is the header of a table, whatever its cells contain. With tabs, Jepsen's lines may follow:
/// such a table, and one below a title, is found once the file is nothing else.
fn is_header(line: &[u8], renamed: &[FieldName]) -> bool {
    significant(line, 0).next().is_none_or(|at| !is_bracket(line[at]))
        && names_fields(line, &[',', ';', '|'], renamed)
}

/// Whether one of the first lines is the header of a table. Adds the lines that it reads to `head`.
pub(super) fn has_header(
    head: &mut Vec<u8>,
    input: &mut impl BufRead,
    renamed: &[FieldName],
) -> Result<bool, ReadError> {
    let mut start = 0;
    for line in 1..=TITLES_MAX {
        if start == head.len() && head.len() < EVENT_BYTES_MAX {
            read_line(input, head).map_err(|error| ReadError::io(line, error))?;
        }
        let Some(text) = head[start..].split_inclusive(|byte| *byte == b'\n').next() else { break };
        if names_fields(text, &[',', ';', '|', '\t'], renamed) {
            return Ok(true);
        }
        start += text.len();
    }
    Ok(false)
}

/// A quick look at a line, which does without the rules for quotes: names of fields need none.
fn names_fields(line: &[u8], delimiters: &[char], renamed: &[FieldName]) -> bool {
    let line = String::from_utf8_lossy(line);
    let cells = line.split(delimiters).take(COLUMNS_MAX);
    let cells = cells.map(|cell| cell.trim().trim_matches(['"', '#']).to_owned());
    table::is_header(&cells.collect::<Vec<_>>(), renamed)
}

fn is_bracket(byte: u8) -> bool {
    matches!(byte, b'{' | b'[' | b'(')
}

/// Examines a file up to the line that begins at `start`. `places` are the offsets of the first bytes that are
/// neither whitespace nor in a comment.
fn look(head: &[u8], start: usize, places: &[usize]) -> Sniffed {
    // The magic number contains a line break, so the first line may hold only a part of it.
    if start == 0 && !head.is_empty() && head.iter().zip(&MAGIC).all(|(a, b)| a == b) {
        return Sniffed::Format(Format::Binary);
    }
    if start == 0
        && let Some((_, found, expected)) = OTHERS.into_iter().find(|(at, _, _)| at.is_in(head))
    {
        return Sniffed::Not(ReadError::new(0, found, expected));
    }
    let Some(at) = places.first().copied() else { return Sniffed::More };
    let nth = |n: usize| places.get(n).map(|at| head[*at]);
    if places.iter().any(|at| porcupine::is_first_field(&head[*at..])) {
        return Sniffed::Format(Format::Porcupine);
    }
    match (head[at], nth(1), nth(2)) {
        // A tagged literal or a discarded form. In other files, `#` begins a comment or a title.
        (b'#', ..) => match head.get(at + 1) {
            Some(b) if b.is_ascii_alphabetic() || *b == b'_' => Sniffed::Format(Format::Edn),
            Some(_) => Sniffed::Not(beginning(&head[at..])),
            None => Sniffed::More,
        },
        (b'{', Some(b'\''), _) | (b'(' | b'[', Some(b'{'), Some(b'\'')) => {
            Sniffed::Not(ReadError::new(
                0,
                "names are in single quotes, as Python prints a dict",
                "JSON, with double quotes: write each record with json.dumps",
            ))
        }
        (b'^', ..) => Sniffed::Format(Format::Edn),
        (b'{', Some(b'"'), _) => Sniffed::Format(json(&head[at..])),
        (b'(' | b'[', Some(b'{'), Some(b'"')) => Sniffed::Format(Format::Json),
        (b'(' | b'[', Some(b'{'), None) | (b'{' | b'(' | b'[', None, _) => Sniffed::More,
        // A log line may begin with a time in brackets.
        (b'{' | b'(' | b'[', second, _) if !second.is_some_and(|b| b.is_ascii_digit()) => {
            Sniffed::Format(Format::Edn)
        }
        (first, ..) if !first.is_ascii_graphic() => Sniffed::Not(beginning(&head[at..])),
        _ if jepsen_log::is_event(&head[start..]) => Sniffed::Format(Format::JepsenLog),
        (b'r' | b'w', Some(b'('), _) if plume::is_access(&head[start..]) => {
            Sniffed::Format(Format::Plume)
        }
        _ => Sniffed::More,
    }
}

/// JSON Lines if the first object ends on its line.
fn json(head: &[u8]) -> Format {
    let line = head.split_inclusive(|byte| *byte == b'\n').next().unwrap_or_default();
    let is_cut = !line.ends_with(b"\n");
    let last = line.trim_ascii_end().strip_suffix(b",").unwrap_or(line).trim_ascii_end();
    if is_cut || last.ends_with(b"}") { Format::Jsonl } else { Format::Json }
}

/// How to recognise a file type.
enum Beginning {
    With(&'static [u8]),
    /// A tar archive has its magic number after the name of the first file.
    Tar,
}

impl Beginning {
    fn is_in(&self, head: &[u8]) -> bool {
        match self {
            Self::With(bytes) => head.starts_with(bytes),
            Self::Tar => head.get(257..262) == Some(b"ustar"),
        }
    }
}

/// Files often found next to histories, with what to pass instead.
const OTHERS: [(Beginning, &str, &str); 13] = [
    (
        Beginning::With(b"JEPSEN"),
        "this is test.jepsen, which only Jepsen can read",
        "history.edn or history.txt, which Jepsen writes next to it",
    ),
    (
        Beginning::With(b"PK\x03\x04"),
        "this is a ZIP archive",
        "the history in it: `unzip -p FILE NAME | quorate check -`",
    ),
    (
        Beginning::Tar,
        "this is a tar archive",
        "the history in it: `tar -xOf FILE NAME | quorate check -`",
    ),
    (
        Beginning::With(b"\xfd7zXZ"),
        "this is compressed with xz",
        "gzip, zstd or no compression: `xz -dc FILE | quorate check -`",
    ),
    (
        Beginning::With(b"BZh"),
        "this is compressed with bzip2",
        "gzip, zstd or no compression: `bzip2 -dc FILE | quorate check -`",
    ),
    (Beginning::With(b"\x89PNG"), "this is an image (PNG)", EXPECTED),
    (Beginning::With(b"\xff\xd8\xff"), "this is an image (JPEG)", EXPECTED),
    (Beginning::With(b"GIF8"), "this is an image (GIF)", EXPECTED),
    (Beginning::With(b"%PDF"), "this is a PDF document", EXPECTED),
    (Beginning::With(b"<"), "this is an HTML, XML or SVG file", EXPECTED),
    (Beginning::With(b"PAR1"), "this is a Parquet file", EXPECTED),
    (Beginning::With(b"SQLite format 3"), "this is an SQLite database", EXPECTED),
    (Beginning::With(b"\x7fELF"), "this is an executable", EXPECTED),
];

/// Reports how a file that is not a history begins.
fn beginning(text: &[u8]) -> ReadError {
    let text = text.trim_ascii_start();
    let found = match text.first() {
        Some(byte) if !byte.is_ascii_graphic() => format!("begins with byte 0x{byte:02x}"),
        _ => {
            let line = text.split(|byte| *byte == b'\n').next().unwrap_or_default();
            format!("begins with `{}`", brief(String::from_utf8_lossy(line).trim_end()))
        }
    };
    ReadError::new(1, format!("not a history: {found}"), EXPECTED)
}

/// Offsets of the bytes, from the line at `start` on, that are neither whitespace nor part of an EDN comment.
fn significant(head: &[u8], start: usize) -> impl Iterator<Item = usize> {
    let is_mark = start == 0 && head.starts_with(b"\xef\xbb\xbf");
    let start = if is_mark { 3 } else { start };
    let mut comment = false;
    let bytes = (start..).zip(&head[start..]).filter(move |(_, byte)| {
        comment = (comment || **byte == b';') && !matches!(**byte, b'\n' | b'\r');
        !comment && !byte.is_ascii_whitespace() && **byte != b','
    });
    bytes.map(|(at, _)| at)
}
