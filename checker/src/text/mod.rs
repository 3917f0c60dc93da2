//! Text as people, editors and spreadsheets save it: its encoding and line ends, tables, and numbers.
//!
//! Histories, workloads, deployments and tables of latencies are all read through this module.

mod number;
mod table;
mod utf8;

use std::io::Read;

pub use number::{DecimalMark, NumberError, number};
pub use table::{Row, Table, column_name};
pub(crate) use utf8::Utf8;

use crate::error::ReadError;

/// Decodes a whole file of UTF-8, UTF-16 or Windows-1252. The result has no byte order mark, and its lines end in
/// line feeds.
///
/// # Errors
/// If the file is not text.
pub fn decode(bytes: &[u8]) -> Result<String, ReadError> {
    let mut decoded = Vec::with_capacity(bytes.len());
    let read = Utf8::new(bytes).read_to_end(&mut decoded);
    read.map_err(|error| ReadError::new(0, error.to_string(), ""))?;
    // Unlike a log, this file was not cut off within its last character.
    let mut text = String::with_capacity(decoded.len());
    for chunk in decoded.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().copied().map(utf8::windows_1252));
    }
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    if let Some(at) = text.find('\0') {
        let line = 1 + text[..at].matches('\n').count() as u64;
        let is_zip = bytes.starts_with(b"PK\x03\x04");
        return Err(if is_zip {
            ReadError::new(0, "this is a ZIP archive or a workbook", "text: save a sheet as CSV")
        } else {
            ReadError::new(line, "not text: a zero byte", "UTF-8, UTF-16 or Windows-1252")
        });
    }
    // Files that were joined keep their byte order marks, and DOS ends a file with Ctrl-Z.
    Ok(text.replace("\n\u{feff}", "\n").trim_end_matches('\x1a').to_owned())
}
