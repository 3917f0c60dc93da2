//! The width and colours of standard output, and the log on standard error.

use std::io::{self, IsTerminal as _, Write};

use quorate_harness::support::escape;
use quorate_harness::support::text::notify_once;
use quorate_output::view::Extent;

/// Minimum width of text, even on a narrower terminal.
const LEAST: usize = 60;
/// Maximum width of text, since longer lines are hard to read.
const MOST: usize = 100;
/// Width of text if standard output is not a terminal.
const USUAL: usize = 80;

/// How much background an answer has. `QUORATE_LINES=0` means `--details`, as suits a log. Another number is room for it.
pub(super) fn extent(has_details: bool) -> Extent {
    let given = std::env::var("QUORATE_LINES").ok();
    match given.as_deref().map(str::parse) {
        _ if has_details => Extent::All,
        None => Extent::Essential,
        Some(Ok(0)) => Extent::All,
        Some(Ok(lines)) => Extent::Lines(lines),
        Some(Err(_)) => {
            notify_once(&format!(
                "QUORATE_LINES={} is ignored; expected a number",
                given.unwrap_or_default()
            ));
            Extent::Essential
        }
    }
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

/// Colours the verdict signs at the beginning of lines, if standard output shows colours.
pub(super) fn painted(text: &str) -> String {
    if !shows_colours() {
        return text.to_owned();
    }
    text.split_inclusive('\n').map(with_sign).collect()
}

fn with_sign(whole: &str) -> String {
    let line = whole.strip_prefix("result ").unwrap_or(whole).trim_start_matches(' ');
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
