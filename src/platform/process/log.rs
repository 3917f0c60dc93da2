//! The end of a program's log, as errors quote it.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::Path;

/// How much is read for the last lines. A usage text may follow the error.
const LAST_LINES_BYTES: u64 = 256 << 10;
/// Most lines of a log in an error message.
const LAST_LINES: usize = 5;

/// A line without the codes that colour it in a terminal.
pub fn without_colours(line: &str) -> String {
    anstream::adapter::strip_str(line).to_string()
}

/// At most `count` bytes from the end of a log, and none before `start`.
pub(super) fn last_bytes(log: &Path, start: u64, count: u64) -> io::Result<String> {
    let mut file = File::open(log)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(count).max(start)))?;
    let mut bytes = Vec::new();
    file.read_to_end(&mut bytes)?;
    // Line by line, since an escape byte in raw data begins a code that may never end.
    let lines: Vec<String> = String::from_utf8_lossy(&bytes).lines().map(without_colours).collect();
    Ok(lines.join("\n"))
}

/// The last lines of a log, each after a line break.
pub fn last_lines(log: &Path) -> io::Result<String> {
    // Reports would escape the tabs that indent a trace.
    let text = last_bytes(log, 0, LAST_LINES_BYTES)?.replace("\n\t", "\n    ");
    let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();
    let lines = before_usage(&lines);
    let last = &lines[lines.len().saturating_sub(LAST_LINES)..];
    Ok(last.iter().flat_map(|line| ["\n  ", line]).collect())
}

/// Many programs say why they fail, and then print their usage. That is a heading, and mostly indented lines after it.
fn before_usage<'l>(lines: &'l [&'l str]) -> &'l [&'l str] {
    let is_heading = |line: &&str| {
        line.starts_with("Usage:") || line.starts_with("Usage of ") || *line == "USAGE:"
    };
    let Some(heading @ 1..) = lines.iter().rposition(is_heading) else { return lines };
    let (before, usage) = lines.split_at(heading);
    let indented = usage.iter().filter(|line| line.starts_with(char::is_whitespace)).count();
    // Only a line such as `Use "store --help" for more` follows the last option.
    let after = usage.iter().rev().take_while(|line| !line.starts_with(char::is_whitespace));
    let is_last = after.take(2).all(|line| line.contains("help"));
    if is_last && 2 * indented >= usage.len() { before } else { lines }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_line_is_the_error_whatever_usage_follows_it() {
        let log = tempfile::NamedTempFile::new().unwrap();
        for heading in ["Usage:", "Usage: store [OPTIONS]", "Usage of /bin/store:", "USAGE:"] {
            for flags in [1, 10, 3000] {
                let usage = format!("{heading}\n{}", "    --flag   does something\n".repeat(flags));
                let served = "served\n".repeat(flags % 10);
                for (text, last) in [
                    (format!("up\n\x1b[31mError\x1b[0m: torn\n{usage}"), "Error: torn"),
                    (format!("up\n{usage}{served}the disk is full\n"), "the disk is full"),
                ] {
                    std::fs::write(&log, text).unwrap();
                    assert!(last_lines(log.path()).unwrap().ends_with(last), "{heading} {flags}");
                }
            }
        }
    }
}
