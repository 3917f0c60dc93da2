//! Reads the files of a run that may be too large for memory.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader};
use std::path::Path;

/// The lines of a file; none if it cannot be read.
pub fn lines(path: &Path) -> impl Iterator<Item = String> + use<> {
    try_lines(path).into_iter().flat_map(|lines| lines.map_while(Result::ok))
}

/// The lines of a file. Stores log raw keys, so bytes that are not UTF-8 are replaced.
pub(crate) fn try_lines(
    path: &Path,
) -> io::Result<impl Iterator<Item = io::Result<String>> + use<>> {
    let text = |line: Vec<u8>| String::from_utf8_lossy(&line).trim_end_matches('\r').to_owned();
    Ok(BufReader::new(File::open(path)?).split(b'\n').map(move |line| line.map(text)))
}
