//! Converts a stream of text to UTF-8.

use std::io::{self, BufRead, Read};

use crate::binary::MAGIC;

/// Bytes converted at a time.
const CHUNK_BYTES: usize = 1 << 16;
/// Bytes that tell the encoding.
const SNIFFED_BYTES: usize = 4;
const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// The character for a byte of Windows-1252, which differs from Unicode only from 0x80 to 0x9f.
pub(super) fn windows_1252(byte: u8) -> char {
    const DIFFERENT: &str = "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8d}Ž\u{8f}\u{90}‘’“”•–—˜™š›œ\u{9d}žŸ";
    let different = byte.checked_sub(0x80).filter(|place| *place < 0x20);
    different.and_then(|place| DIFFERENT.chars().nth(place.into())).unwrap_or(char::from(byte))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Encoding {
    /// UTF-8, in which other bytes are Windows-1252: a log may have lines of both.
    Bytes,
    Utf16Little,
    Utf16Big,
    /// A binary history, or another file that is not text. It is passed on unchanged.
    Binary,
}

impl Encoding {
    /// The encoding of a file that begins like this, and the length of its byte order mark.
    fn of(head: &[u8]) -> io::Result<(Self, usize)> {
        Ok(match head {
            [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => {
                let problem = "the file is in UTF-32; expected UTF-8, UTF-16 or Windows-1252";
                return Err(io::Error::new(io::ErrorKind::InvalidData, problem));
            }
            [0xff, 0xfe, ..] => (Self::Utf16Little, 2),
            [0xfe, 0xff, ..] => (Self::Utf16Big, 2),
            [b'\t'..=b'~', 0, b'\t'..=b'~', 0, ..] => (Self::Utf16Little, 0),
            [0, b'\t'..=b'~', 0, b'\t'..=b'~', ..] => (Self::Utf16Big, 0),
            // PNG, JPEG and xz, which a reader recognises by these bytes.
            [0x89, b'P', b'N', b'G', ..]
            | [0xff, 0xd8, 0xff, ..]
            | [0xfd, b'7', b'z', b'X', ..] => (Self::Binary, 0),
            _ if head.starts_with(BYTE_ORDER_MARK) => (Self::Bytes, BYTE_ORDER_MARK.len()),
            _ if head.starts_with(&MAGIC[..SNIFFED_BYTES]) => (Self::Binary, 0),
            _ => (Self::Bytes, 0),
        })
    }
}

/// How the first line ends. Only if that is a lone carriage return do later ones end lines, since in other files
/// they are part of a value.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LineEnd {
    Unknown,
    LineFeed,
    CarriageReturn,
}

/// Reads UTF-8, UTF-16 or Windows-1252 as UTF-8 without a byte order mark. UTF-8 is not copied.
///
/// If the input ends within a UTF-8 character, so does the output: a reader then knows that it was cut off.
pub(crate) struct Utf8<R> {
    input: R,
    encoding: Option<Encoding>,
    line_end: LineEnd,
    /// Whether bytes that are not UTF-8 are converted here, or left to a later reader.
    pub(crate) converts_bytes: bool,
    /// Number of bytes at the start of the input's buffer that need no conversion.
    unchanged: usize,
    /// Input that cannot be converted until more has arrived.
    undecided: Vec<u8>,
    /// Whether a carriage return is held back, until it is known whether a line feed follows.
    has_return: bool,
    converted: Vec<u8>,
    /// Number of bytes of `converted` that were consumed.
    consumed: usize,
}

impl<R: BufRead> Utf8<R> {
    pub(crate) fn new(input: R) -> Self {
        Self {
            input,
            encoding: None,
            line_end: LineEnd::Unknown,
            converts_bytes: true,
            unchanged: 0,
            undecided: Vec::new(),
            has_return: false,
            converted: Vec::new(),
            consumed: 0,
        }
    }

    fn encoding(&mut self) -> io::Result<Encoding> {
        if let Some(encoding) = self.encoding {
            return Ok(encoding);
        }
        let head = self.input.fill_buf()?;
        let encoding = if head.len() >= SNIFFED_BYTES {
            let (encoding, mark) = Encoding::of(head)?;
            self.input.consume(mark);
            encoding
        } else {
            // A pipe may deliver single bytes.
            (&mut self.input).take(SNIFFED_BYTES as u64).read_to_end(&mut self.undecided)?;
            let (encoding, mark) = Encoding::of(&self.undecided)?;
            self.undecided.drain(..mark);
            encoding
        };
        self.encoding = Some(encoding);
        Ok(encoding)
    }

    /// Whether all further input is passed on as it is.
    fn is_transparent(&self) -> bool {
        let is_plain = !self.converts_bytes && self.line_end == LineEnd::LineFeed;
        self.undecided.is_empty()
            && (self.encoding == Some(Encoding::Binary)
                || self.encoding == Some(Encoding::Bytes) && is_plain)
    }

    /// The number of bytes at the start of the input's buffer that need no conversion.
    fn count_unchanged(&mut self, encoding: Encoding) -> io::Result<usize> {
        let is_transparent = self.is_transparent();
        let mut buffer = self.input.fill_buf()?;
        if is_transparent {
            return Ok(buffer.len());
        }
        let is_waiting = self.has_return || !self.undecided.is_empty();
        if encoding != Encoding::Bytes || is_waiting || self.line_end == LineEnd::CarriageReturn {
            return Ok(0);
        }
        let mut first_end = None;
        if self.line_end == LineEnd::Unknown {
            match buffer.iter().position(|byte| matches!(byte, b'\r' | b'\n')) {
                Some(at) if buffer[at] == b'\n' => first_end = Some(at),
                Some(at) => buffer = &buffer[..at],
                None => {}
            }
        }
        let valid = str::from_utf8(buffer).map_or_else(|error| error.valid_up_to(), str::len);
        if first_end.is_some_and(|at| at < valid) {
            self.line_end = LineEnd::LineFeed;
        }
        Ok(valid)
    }

    /// Makes at least one byte available, unless the input has ended.
    #[cold]
    fn refill(&mut self) -> io::Result<()> {
        let encoding = self.encoding()?;
        self.converted.clear();
        self.consumed = 0;
        loop {
            self.unchanged = self.count_unchanged(encoding)?;
            if self.unchanged > 0 {
                return Ok(());
            }
            let buffer = self.input.fill_buf()?;
            let count = buffer.len().min(CHUNK_BYTES);
            self.undecided.extend_from_slice(&buffer[..count]);
            self.input.consume(count);
            let is_last = count == 0;
            let used = match encoding {
                Encoding::Bytes => from_bytes(&self.undecided, is_last, &mut self.converted),
                Encoding::Utf16Little => self.convert_utf16(u16::from_le_bytes, is_last),
                Encoding::Utf16Big => self.convert_utf16(u16::from_be_bytes, is_last),
                Encoding::Binary => {
                    self.converted.append(&mut self.undecided);
                    return Ok(());
                }
            };
            self.undecided.drain(..used);
            self.end_lines(is_last);
            if is_last || !self.converted.is_empty() {
                return Ok(());
            }
        }
    }

    /// Returns the number of bytes used. Half a code unit at the end of the input is ignored.
    fn convert_utf16(&mut self, unit: fn([u8; 2]) -> u16, is_last: bool) -> usize {
        let mut pairs = self.undecided.as_chunks().0;
        if let [before @ .., last] = pairs
            && !is_last
            && (0xd800..0xdc00).contains(&unit(*last))
        {
            pairs = before;
        }
        for character in char::decode_utf16(pairs.iter().copied().map(unit)) {
            push(character.unwrap_or(char::REPLACEMENT_CHARACTER), &mut self.converted);
        }
        2 * pairs.len()
    }

    /// Replaces lone carriage returns in the converted text, if lines end with them.
    fn end_lines(&mut self, is_last: bool) {
        if self.line_end == LineEnd::LineFeed {
            return;
        }
        for byte in std::mem::take(&mut self.converted) {
            if self.line_end == LineEnd::LineFeed {
                self.converted.push(byte);
                continue;
            }
            if std::mem::take(&mut self.has_return) {
                if byte == b'\n' {
                    self.converted.push(b'\r');
                } else {
                    self.converted.push(b'\n');
                    self.line_end = LineEnd::CarriageReturn;
                }
            }
            match byte {
                b'\r' => self.has_return = true,
                _ => self.converted.push(byte),
            }
            if byte == b'\n' && self.line_end == LineEnd::Unknown {
                self.line_end = LineEnd::LineFeed;
            }
        }
        if is_last && std::mem::take(&mut self.has_return) {
            self.converted.push(b'\n');
        }
    }
}

fn push(character: char, text: &mut Vec<u8>) {
    text.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
}

/// Converts what is not UTF-8 from Windows-1252, and returns the number of bytes used.
fn from_bytes(bytes: &[u8], is_last: bool, text: &mut Vec<u8>) -> usize {
    let mut used = 0;
    for chunk in bytes.utf8_chunks() {
        text.extend_from_slice(chunk.valid().as_bytes());
        used += chunk.valid().len();
        let other = chunk.invalid();
        let is_incomplete = used + other.len() == bytes.len()
            && str::from_utf8(other).is_err_and(|error| error.error_len().is_none());
        match (is_incomplete, is_last) {
            (true, false) => break,
            (true, true) => text.extend_from_slice(other),
            (false, _) => other.iter().for_each(|byte| push(windows_1252(*byte), text)),
        }
        used += other.len();
    }
    used
}

impl<R: BufRead> BufRead for Utf8<R> {
    #[inline]
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.unchanged == 0 && self.consumed == self.converted.len() {
            self.refill()?;
        }
        if self.unchanged > 0 {
            return Ok(&self.input.fill_buf()?[..self.unchanged]);
        }
        Ok(&self.converted[self.consumed..])
    }

    #[inline]
    fn consume(&mut self, count: usize) {
        if self.unchanged > 0 {
            self.unchanged -= count;
            self.input.consume(count);
        } else {
            self.consumed += count;
        }
    }
}

impl<R: BufRead> Read for Utf8<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.is_transparent() && self.consumed == self.converted.len() {
            // A large read bypasses the buffer of the input.
            self.unchanged = 0;
            return self.input.read(buffer);
        }
        let count = self.fill_buf()?.read(buffer)?;
        self.consume(count);
        Ok(count)
    }
}
