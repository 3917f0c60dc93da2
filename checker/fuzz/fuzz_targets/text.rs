//! Encodings, line ends, tables and numbers.
#![no_main]

use std::io::{BufReader, Read};

use libfuzzer_sys::fuzz_target;
use quorate_checker::Decoded;
use quorate_checker::text::{DecimalMark, Table, decode};

fn streamed(bytes: &[u8], capacity: usize) -> Option<Vec<u8>> {
    let mut text = Vec::new();
    let input = Decoded::new(BufReader::with_capacity(capacity, bytes)).ok()?;
    input.take(1 << 20).read_to_end(&mut text).ok()?;
    Some(text)
}

fuzz_target!(|bytes: &[u8]| {
    // Compression is recognised by the first four bytes.
    let (whole, in_pieces) = (streamed(bytes, 1 << 16), streamed(bytes, 4 + bytes.len() % 5));
    if let (Some(whole), Some(in_pieces)) = (whole, in_pieces) {
        assert_eq!(whole, in_pieces, "the text depends on the size of reads");
    }
    let Ok(text) = decode(bytes) else { return };
    assert!(!text.contains(['\r', '\0']));
    let Ok(mut table) = Table::open(text.as_bytes(), |cells| cells.len() > 1) else { return };
    let mut last = table.header_line();
    while let Ok(Some(row)) = table.next_row() {
        assert!(row.line > last, "rows are out of order");
        last = row.line;
        for cell in &row.cells {
            if let Ok(plain) = DecimalMark::read(None, cell) {
                assert!(plain.parse::<f64>().is_ok(), "{plain} is not in plain notation");
                assert_eq!(DecimalMark::read(Some(DecimalMark::Point), &plain), Ok(plain));
            }
        }
    }
});
