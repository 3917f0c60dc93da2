//! Transparent decoding of gzip and zstd, and of UTF-16 as written by Windows.

use std::io::{self, BufRead, BufReader, Read};

use flate2::bufread::MultiGzDecoder;
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

/// A reader that decodes gzip, zstd and UTF-16 and passes on all other input unchanged.
pub struct Decoded<R: BufRead>(Coding<R>);

enum Coding<R: BufRead> {
    None(R),
    Gzip(Box<BufReader<MultiGzDecoder<R>>>),
    Zstd(Box<BufReader<Zstd<R>>>),
    Utf16(Box<BufReader<Utf16<R>>>),
}

impl<R: BufRead> Decoded<R> {
    /// Detects the encoding from the first bytes.
    ///
    /// # Errors
    /// If the first bytes cannot be read.
    pub fn new(mut input: R) -> io::Result<Self> {
        let utf16 = |input, is_little| {
            Coding::Utf16(Box::new(BufReader::new(Utf16 { input, is_little, rest: Vec::new() })))
        };
        Ok(Self(match input.fill_buf()? {
            [0x1f, 0x8b, ..] => Coding::Gzip(Box::new(BufReader::with_capacity(
                1 << 18,
                MultiGzDecoder::new(input),
            ))),
            // A frame with data, or one to skip.
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => {
                Coding::Zstd(Box::new(BufReader::new(Zstd { input, frame: FrameDecoder::new() })))
            }
            // A byte-order mark, or a bracket in two bytes.
            [0xff, 0xfe, ..] | [b'{' | b'[' | b'(', 0, ..] => utf16(input, true),
            [0xfe, 0xff, ..] | [0, b'{' | b'[' | b'(', ..] => utf16(input, false),
            _ => Coding::None(input),
        }))
    }
}

impl<R: BufRead> BufRead for Decoded<R> {
    #[inline]
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        match &mut self.0 {
            Coding::None(input) => input.fill_buf(),
            Coding::Gzip(input) => input.fill_buf().map_err(|error| damaged(&error)),
            Coding::Zstd(input) => input.fill_buf().map_err(|error| damaged(&error)),
            Coding::Utf16(input) => input.fill_buf(),
        }
    }

    #[inline]
    fn consume(&mut self, count: usize) {
        match &mut self.0 {
            Coding::None(input) => input.consume(count),
            Coding::Gzip(input) => input.consume(count),
            Coding::Zstd(input) => input.consume(count),
            Coding::Utf16(input) => input.consume(count),
        }
    }
}

impl<R: BufRead> Read for Decoded<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if let Coding::None(input) = &mut self.0 {
            return input.read(buffer);
        }
        let count = self.fill_buf()?.read(buffer)?;
        self.consume(count);
        Ok(count)
    }
}

fn damaged(error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("the compressed file is damaged or truncated ({error})"))
}

/// Decodes all frames of a zstd file, and verifies their checksums.
struct Zstd<R> {
    input: R,
    frame: FrameDecoder,
}

impl<R: BufRead> Read for Zstd<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        // Without its type, all inputs share one copy of the decoder.
        let (frame, input): (_, &mut dyn BufRead) = (&mut self.frame, &mut self.input);
        while frame.can_collect() == 0 {
            if !frame.is_finished() {
                let one = BlockDecodingStrategy::UptoBlocks(1);
                frame.decode_blocks(&mut *input, one).map_err(io::Error::other)?;
                continue;
            }
            let stored = frame.get_checksum_from_data();
            if stored.is_some() && stored != frame.get_calculated_checksum() {
                return Err(io::Error::other("wrong checksum"));
            }
            if input.fill_buf()?.is_empty() {
                return Ok(0);
            }
            match frame.reset(&mut *input) {
                Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame {
                    length,
                    ..
                })) => {
                    let length = u64::from(length);
                    if io::copy(&mut input.take(length), &mut io::sink())? < length {
                        return Err(io::ErrorKind::UnexpectedEof.into());
                    }
                }
                begun => begun.map_err(io::Error::other)?,
            }
        }
        frame.read(buffer)
    }
}

/// Converts UTF-16 to UTF-8.
struct Utf16<R> {
    input: R,
    is_little: bool,
    /// The rest of a character that did not fit into the buffer.
    rest: Vec<u8>,
}

impl<R: BufRead> Utf16<R> {
    /// The next code unit. Half a unit at the end of the file is ignored.
    fn unit(&mut self) -> io::Result<Option<u16>> {
        let mut pair = [0; 2];
        match self.input.read_exact(&mut pair) {
            Ok(()) if self.is_little => Ok(Some(u16::from_le_bytes(pair))),
            Ok(()) => Ok(Some(u16::from_be_bytes(pair))),
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn character(&mut self) -> io::Result<Option<char>> {
        let Some(first) = self.unit()? else { return Ok(None) };
        let is_half = (0xd800..0xdc00).contains(&first);
        let units = [Some(first), if is_half { self.unit()? } else { None }];
        let next = char::decode_utf16(units.into_iter().flatten()).next();
        Ok(next.map(|decoded| decoded.unwrap_or(char::REPLACEMENT_CHARACTER)))
    }
}

impl<R: BufRead> Read for Utf16<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.rest.len() < buffer.len() {
            let Some(character) = self.character()? else { break };
            self.rest.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
        }
        let count = self.rest.len().min(buffer.len());
        buffer[..count].copy_from_slice(&self.rest[..count]);
        self.rest.drain(..count);
        Ok(count)
    }
}
