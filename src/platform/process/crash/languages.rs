//! How the runtime of each language reports a crash. Each function gets the lines of a log that are not blank.

use super::Crash;

/// The frames that only raise or log the failure of their caller.
const GO_RUNTIME: [&str; 7] = [
    "panic",
    "runtime.",
    "internal/",
    "sync.",
    "log.",
    "go.uber.org/zap",
    "github.com/sirupsen/logrus",
];
const RUST_RUNTIME: [&str; 5] = ["std::", "core::", "alloc::", "__rust", "rust_"];
const C_RUNTIME: [&str; 4] = ["__", "std::", "operator ", "mem"];
const JAVA_RUNTIME: [&str; 3] = ["java.", "jdk.", "sun."];
/// The panics that another thread's panic causes.
const RUST_CONSEQUENCES: [&str; 6] = [
    "PoisonError",
    "poisoned",
    "JoinError",
    "Any { .. }",
    "cannot unwind",
    "panic in a destructor",
];

fn starts_with_any(text: &str, starts: &[&str]) -> bool {
    starts.iter().any(|start| text.starts_with(start))
}

/// A function without the arguments at its end.
fn without_arguments(call: &str) -> &str {
    call.rsplit_once('(').map_or(call, |(name, _)| name)
}

/// The name of the file in a place such as `/src/node.rs:88:9`. Lines change with every edit.
fn file_of(place: &str) -> &str {
    let name = place.rsplit('/').next().unwrap_or(place);
    name.split(':').next().unwrap_or(name)
}

/// The goroutine that has failed comes first, and any number of others may follow.
pub(super) fn go(lines: &[&str]) -> Option<Crash> {
    let start =
        lines.iter().position(|line| starts_with_any(line, &["panic: ", "fatal error: "]))?;
    let message = lines[start].split_once(": ")?.1;
    let header = lines[start..].iter().position(|line| line.starts_with("goroutine "))?;
    let own = lines[start + header + 1..].iter().take_while(|line| !line.starts_with("goroutine "));
    let mut calls =
        own.filter(|line| !line.starts_with(char::is_whitespace) && line.ends_with(')'));
    let frame = calls.find(|call| !starts_with_any(call, &GO_RUNTIME));
    let message = message.split(" [recovered").next().unwrap_or(message);
    Some(Crash::new(message, frame.map_or("", |call| without_arguments(call))))
}

/// A signal in a Go program, most often from a library in C. That may have said why in the lines before.
pub(super) fn go_signal(lines: &[&str]) -> Option<Crash> {
    let is_start = |two: &[&str]| two[0].starts_with("SIG") && two[1].starts_with("PC=");
    let start = lines.windows(2).position(is_start)?;
    let mut calls = lines[start..]
        .iter()
        .filter(|line| !line.starts_with(char::is_whitespace) && line.ends_with(')'));
    let frame = calls
        .find(|call| !starts_with_any(call, &GO_RUNTIME))
        .map_or("", |call| without_arguments(call));
    c(&lines[start.saturating_sub(2)..start]).or_else(|| Some(Crash::new(lines[start], frame)))
}

pub(super) fn rust(lines: &[&str]) -> Option<Crash> {
    let panic_at = |start: usize| {
        let rest = lines[start].split_once(" panicked at ")?.1;
        // Before Rust 1.73, the message came first.
        let (message, place) = match rest.strip_prefix('\'').and_then(|it| it.rsplit_once("', ")) {
            Some(both) => both,
            None => (*lines.get(start + 1)?, rest),
        };
        let own = lines[start + 1..].iter().take_while(|line| !line.contains(" panicked at "));
        let frame = own.filter_map(|line| rust_frame(line)).find(|name| {
            !starts_with_any(name.trim_start_matches('<'), &RUST_RUNTIME)
                && !name.contains(" as core::ops::")
        });
        Some(Crash::new(message, frame.as_deref().unwrap_or_else(|| file_of(place))))
    };
    let all: Vec<Crash> = (0..lines.len()).rev().filter_map(panic_at).collect();
    let is_cause = |one: &&Crash| RUST_CONSEQUENCES.iter().all(|it| !one.message.contains(it));
    all.iter().find(is_cause).or(all.first()).cloned()
}

/// The function in a line of a backtrace. A full one also has its address, and hashes that change with every build.
fn rust_frame(line: &str) -> Option<String> {
    let (number, call) = line.trim().split_once(": ")?;
    number.parse::<u32>().ok()?;
    let call = call.split_once(" - ").map_or(call, |(_, name)| name).trim();
    let is_hash = |text: &str| text.len() > 12 && text.chars().all(|it| it.is_ascii_hexdigit());
    let name: String = call.split(['[', ']']).filter(|part| !is_hash(part)).collect();
    let is_kept =
        |part: &&str| !part.starts_with('{') && !part.strip_prefix('h').is_some_and(is_hash);
    Some(name.split("::").filter(is_kept).collect::<Vec<_>>().join("::"))
}

/// A report of a sanitizer for C or C++, which ends with a long map of the memory.
pub(super) fn sanitizer(lines: &[&str]) -> Option<Crash> {
    let is_start = |line: &&str| line.contains("==ERROR: ") && line.contains("Sanitizer: ");
    let start = lines.iter().rposition(is_start)?;
    let message = lines[start].split_once("Sanitizer: ")?.1.split(" on ").next()?;
    let frames = lines[start..].iter().filter(|line| line.trim_start().starts_with('#'));
    let mut calls = frames.filter_map(|line| Some(line.split_once(" in ")?.1));
    let call = calls.find(|call| !starts_with_any(call, &C_RUNTIME)).unwrap_or_default();
    Some(Crash::new(message, call.split(['(', ' ']).next().unwrap_or_default()))
}

/// A failed `assert`, a failed check of glog or Abseil, or an exception that nothing has caught.
pub(super) fn c(lines: &[&str]) -> Option<Crash> {
    (0..lines.len()).rev().find_map(|index| {
        let line = lines[index];
        if let Some((place, condition)) = line.split_once(": Assertion `") {
            let function = place.rsplit(": ").next()?.split('(').next()?.rsplit(' ').next()?;
            return Some(Crash::new(&format!("Assertion '{condition}"), function));
        }
        if let Some((place, check)) = line.split_once("] Check failed: ") {
            let message = format!("Check failed: {check}");
            return Some(Crash::new(&message, file_of(place.rsplit(' ').next()?)));
        }
        let kind = line.strip_prefix("terminate called after throwing an instance of ")?;
        let what = lines.get(index + 1).and_then(|line| line.trim().strip_prefix("what():"));
        let kind = kind.trim().trim_matches('\'');
        Some(Crash::new(
            &what.map_or_else(|| kind.to_owned(), |what| format!("{kind}: {what}")),
            "",
        ))
    })
}

/// Python prints the tracebacks of a group of exceptions behind an indented bar.
pub(super) fn outside_group(line: &str) -> &str {
    line.trim_start().strip_prefix("| ").filter(|_| line.starts_with("  ")).unwrap_or(line)
}

/// The innermost frame comes last. Those in Python's own library only pass on what their caller did wrong.
pub(super) fn python(lines: &[&str]) -> Option<Crash> {
    let start = lines.iter().rposition(|line| line.starts_with("Traceback (most recent call"))?;
    let rest = &lines[start + 1..];
    let end = rest.iter().position(|line| !line.starts_with(char::is_whitespace))?;
    let frames = rest[..end].iter().filter_map(|line| {
        let (path, rest) = line.trim().strip_prefix("File \"")?.split_once('"')?;
        Some((path, rest.split_once(", in ")?.1))
    });
    let frames: Vec<(&str, &str)> = frames.collect();
    let is_own =
        |(path, _): &&(&str, &str)| !path.contains("/lib/python") || path.contains("-packages/");
    let frame = frames.iter().rev().find(is_own).or(frames.last());
    Some(Crash::new(rest[end], frame.map_or("", |(_, function)| function)))
}

/// A fatal signal in the JVM. Its frame is such as `# C  [libc.so.6+0x16b]  memcpy+0x1b`.
pub(super) fn jvm_signal(lines: &[&str]) -> Option<Crash> {
    let heading = lines.iter().rposition(|line| *line == "# Problematic frame:")?;
    let mut before = lines[..heading].iter().rev();
    let signal = before.find_map(|line| line.strip_prefix("#  SIG")?.split(' ').next());
    let mut words = lines.get(heading + 1)?.split_whitespace().skip(2);
    let is_name = |word: &&str| word.contains(['+', '(']) && !word.starts_with('[');
    let frame = words.clone().find(is_name).or_else(|| words.next())?;
    let frame = frame.trim_start_matches('[').split(['+', '(']).next()?;
    Some(Crash::new(&signal.map_or("fatal error".to_owned(), |name| format!("SIG{name}")), frame))
}

/// An exception, followed by frames that start with `at`. Java prints the first cause last.
pub(super) fn java_or_node(lines: &[&str]) -> Option<Crash> {
    let call = |line: &'_ str| {
        line.starts_with(char::is_whitespace) && line.trim_start().starts_with("at ")
    };
    let is_header = |line: &&str| {
        !line.starts_with(char::is_whitespace)
            && ["Error", "Exception", "Rejection", "Throwable"]
                .iter()
                .any(|word| line.contains(word))
    };
    let start = lines[..lines.iter().rposition(|line| call(line))?].iter().rposition(is_header)?;
    let header = lines[start].trim_start_matches("Caused by: ");
    let header = header.strip_prefix("Exception in thread \"").and_then(|it| it.split_once("\" "));
    let header = header.map_or(lines[start].trim_start_matches("Caused by: "), |(_, rest)| rest);
    // The package of an exception says little.
    let kind = header.split([':', ' ']).next().unwrap_or(header);
    let message = &header[kind.rfind('.').map_or(0, |dot| dot + 1)..];
    let calls = lines[start..].iter().filter(|line| call(line)).map(|line| &line.trim()[2..]);
    let mut calls = calls.map(str::trim).filter(|call| !call.contains("node:"));
    let frame = calls.find(|call| !starts_with_any(call, &JAVA_RUNTIME)).map_or("", |call| {
        let call = call.trim_start_matches("async ");
        // A function of Node may have no name.
        if call.contains('(') { without_arguments(call) } else { file_of(call) }
    });
    Some(Crash::new(message, frame))
}
