//! The message and the top frame of a crash, from what the runtime of the program has logged.

mod languages;
#[cfg(test)]
mod tests;

use std::fmt;

/// A trace after which the program has logged more unindented lines did not end it.
const LINES_AFTER_MAX: usize = 30;
const MESSAGE_MAX: usize = 200;
/// The signals of which a program without a handler dies at once, and in silence. A shell that has started it then exits
/// with this status.
const SILENT_SIGNALS: [(&str, u8); 4] =
    [("SIGSEGV", 139), ("SIGBUS", 135), ("SIGILL", 132), ("SIGFPE", 136)];

/// Why a program has crashed. It is displayed as ``with `MESSAGE` in `FRAME` ``, from which [`Crash::in_error`] reads it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Crash {
    pub message: String,
    /// The innermost function outside the runtime, or else its file. It is empty if the log has neither.
    pub frame: String,
}

impl Crash {
    fn new(message: &str, frame: &str) -> Self {
        let plain = |text: &str| {
            let words: Vec<&str> = text.split_whitespace().collect();
            words.join(" ").replace('`', "'").chars().take(MESSAGE_MAX).collect()
        };
        Self { message: plain(message), frame: plain(frame) }
    }

    /// The crash of a program that has logged this, and has ended with this exit status.
    pub(super) fn of(log: &str, status: &str) -> Option<Self> {
        let lines: Vec<&str> = log
            .lines()
            .map(languages::outside_group)
            .filter(|line| !line.trim().is_empty())
            .collect();
        let unindented = lines.iter().enumerate().rev();
        let mut unindented = unindented.filter(|(_, line)| !line.starts_with(char::is_whitespace));
        let recent = &lines[unindented.nth(LINES_AFTER_MAX).map_or(0, |(index, _)| index)..];
        // A script that starts a compiled program may add a trace of its own, so those of scripts come last.
        languages::go(&lines)
            .or_else(|| languages::go_signal(&lines))
            .or_else(|| languages::sanitizer(&lines))
            .or_else(|| languages::jvm_signal(recent))
            .or_else(|| languages::rust(recent))
            .or_else(|| languages::c(recent))
            .or_else(|| languages::python(recent))
            .or_else(|| languages::java_or_node(recent))
            .or_else(|| Self::of_status(status))
    }

    fn of_status(status: &str) -> Option<Self> {
        let is_cause = |(name, code): &&(&str, u8)| {
            status.contains(name) || status == format!("exit status: {code}")
        };
        SILENT_SIGNALS.iter().find(is_cause).map(|(name, _)| Self::new(name, ""))
    }

    /// The crash that the first line of an error names.
    pub fn in_error(error: &str) -> Option<Self> {
        let (before, rest) = error.lines().next()?.split_once(") with `")?;
        let (message, rest) = rest.split_once('`').filter(|_| !before.contains(';'))?;
        let frame = rest.strip_prefix(" in `").and_then(|rest| rest.split('`').next());
        Some(Self::new(message, frame.unwrap_or_default()))
    }
}

impl fmt::Display for Crash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "with `{}`", self.message)?;
        if self.frame.is_empty() { Ok(()) } else { write!(f, " in `{}`", self.frame) }
    }
}
