//! The width and colours of standard output, and the log on standard error.

use std::io::{self, IsTerminal as _, Write};

use quorate_harness::support::escape;

/// Minimum width of text, even on a narrower terminal.
const LEAST: usize = 60;
/// Maximum width of text, since longer lines are hard to read.
const MOST: usize = 100;
/// Width of text if standard output is not a terminal.
const USUAL: usize = 80;

/// The lines of one screen.
const LINES: usize = 30;

/// The most lines of an answer; `None` if `QUORATE_LINES=0` asks for whole answers, as suits a log.
pub(super) fn lines() -> Option<usize> {
    let Ok(given) = std::env::var("QUORATE_LINES") else { return Some(LINES) };
    let lines = given.parse().unwrap_or_else(|_| {
        quorate_harness::support::text::warn_once(&format!(
            "QUORATE_LINES={given} is ignored; expected a number"
        ));
        LINES
    });
    (lines > 0).then_some(lines)
}

/// The width of text in columns.
pub(super) fn columns() -> usize {
    width().map_or(USUAL, |width| width.clamp(LEAST, MOST))
}

fn width() -> Option<usize> {
    let size = rustix::termios::tcgetwinsize(io::stdout()).ok()?;
    Some(usize::from(size.ws_col)).filter(|width| *width > 0)
}

/// Whether to print colours: on a terminal, unless disabled (<https://no-color.org>).
fn shows_colours() -> bool {
    let is_set = |name: &str| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    let is_dumb = std::env::var_os("TERM").is_none_or(|term| term == "dumb");
    io::stdout().is_terminal() && !is_set("NO_COLOR") && !is_dumb
}

/// Colours the verdict signs at the beginning of lines and of requirements, if standard output shows colours.
pub(super) fn painted(text: &str) -> String {
    if !shows_colours() {
        return text.to_owned();
    }
    text.split_inclusive('\n').map(with_sign).collect()
}

fn with_sign(whole: &str) -> String {
    let labels = ["required ", "result "];
    let line = labels
        .iter()
        .find_map(|label| whole.strip_prefix(label))
        .unwrap_or(whole)
        .trim_start_matches(' ');
    let margin = &whole[..whole.len() - line.len()];
    for (sign, colour) in [("✓", 32), ("✗", 31), ("?", 33)] {
        if let Some(rest) = line.strip_prefix(sign).filter(|rest| rest.starts_with(' ')) {
            return format!("{margin}\u{1b}[1;{colour}m{sign}\u{1b}[0m{rest}");
        }
    }
    whole.to_owned()
}

/// Standard error for a log, which quotes servers and programs: hidden characters are spelled out.
pub(super) struct Log;

impl Write for Log {
    /// Each event is written at once, so no character is cut in two.
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        // The logger would report an error on the same stream, and panic when that fails too.
        let _ =
            io::stderr().write_all(escape::terminal(&String::from_utf8_lossy(event)).as_bytes());
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        io::stderr().flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_signs_are_painted() {
        assert_eq!(with_sign("✗ Not linearizable\n"), "\u{1b}[1;31m✗\u{1b}[0m Not linearizable\n");
        for line in ["verdict: ✓ valid\n", "?\n", "\n", "why? ✗\n"] {
            assert_eq!(with_sign(line), line);
        }
    }
}
