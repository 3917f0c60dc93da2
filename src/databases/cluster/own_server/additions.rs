//! What a team adds to the usual test of its server: shared services, faults, lines to forbid or reach, and a rule.

use std::time::Duration;

use quorate_harness::nemesis::FaultKind;
use quorate_harness::protocol::Object;
use quorate_harness::support::interned;
use regex::Regex;

#[derive(Debug, Clone, Default)]
pub struct Additions {
    /// In the order in which they start.
    pub services: Vec<SharedService>,
    /// The user's own faults, and then those of the services.
    pub faults: Vec<&'static FaultKind>,
    pub forbidden_logs: Vec<LinePattern>,
    pub must_reach: Vec<MustReach>,
    pub rule: Option<OwnRule>,
    /// How long a queue takes to deliver an element again whose delivery has failed.
    pub redelivery: Option<Duration>,
}

/// A program that all nodes use, such as an object store. Its commands are among those of the server.
#[derive(Debug, Clone)]
pub struct SharedService {
    /// Also its host name.
    pub name: &'static str,
    pub port: u16,
}

/// A line that shows that a test has reached some code, such as that of snapshots.
#[derive(Debug, Clone)]
pub struct MustReach {
    pub name: &'static str,
    pub log: LinePattern,
    /// The kind of fault that must have begun before the line.
    pub after: Option<&'static str>,
}

impl MustReach {
    pub fn is_in(&self, line: &str) -> bool {
        self.log.matches(line)
    }

    /// That it was not reached, as a clause.
    pub fn missed(&self) -> String {
        let after = self.after.map_or_default(|kind| format!(" after a fault of kind {kind}"));
        format!("{} was never reached: no node logged `{}`{after}", self.name, self.log.shown)
    }
}

/// A regular expression for the lines of a log.
#[derive(Debug, Clone)]
pub struct LinePattern {
    pub regex: Regex,
    /// Its text without secrets.
    pub shown: String,
}

impl LinePattern {
    /// A text such as `assert(n > 0)` is rarely meant as a regular expression, so a line that contains a pattern as it stands
    /// matches, too.
    fn matches(&self, line: &str) -> bool {
        line.contains(self.regex.as_str()) || self.regex.is_match(line)
    }

    /// Whether it has brackets, and a single letter matches it. `[snapshot]` matches every line with an `s` or an `n`.
    fn is_class_of_letters(&self) -> bool {
        let mut letters = ('a'..='z').chain('A'..='Z');
        self.regex.as_str().contains('[')
            && letters.any(|letter| {
                [letter.to_string(), format!(" {letter} ")]
                    .iter()
                    .any(|line| self.regex.is_match(line))
            })
    }
}

/// A command that judges the history of a run.
#[derive(Debug, Clone)]
pub struct OwnRule {
    pub command: String,
    pub timeout: Duration,
    /// The operations that only this command understands: first those that clients draw, and then the final ones.
    pub operations: Vec<&'static str>,
    /// The number of those that clients draw.
    pub drawn: usize,
    /// The objects in whose runs it judges.
    pub objects: Vec<Object>,
}

/// The name of a command of a service or a fault, such as `faults.split.start`.
pub fn command_of(table: &str, name: &str, field: &str) -> &'static str {
    interned::text(&format!("{table}.{name}.{field}"))
}

impl Additions {
    pub fn forbids_lines(&self) -> bool {
        !self.forbidden_logs.is_empty()
    }

    /// The place and the text of each pattern that a line of a log matches.
    pub fn forbidding<'a>(&'a self, line: &'a str) -> impl Iterator<Item = (usize, &'a str)> {
        let patterns = self.forbidden_logs.iter().enumerate();
        patterns
            .filter(move |(_, pattern)| pattern.matches(line))
            .map(|(place, pattern)| (place, pattern.shown.as_str()))
    }

    /// Fails for a pattern that almost any line would match. A stored run with one must still open, so only a new run asks this.
    pub fn check_patterns(&self) -> Result<(), String> {
        let forbidden = self.forbidden_logs.iter().map(|pattern| ("forbidden_logs", pattern));
        let required = self.must_reach.iter().map(|line| ("must_reach", &line.log));
        match forbidden.chain(required).find(|(_, pattern)| pattern.is_class_of_letters()) {
            Some((field, LinePattern { shown, .. })) => Err(format!(
                "`{field}` in [server]: \"{shown}\" is a class of letters, and matches every line that has one of them. For \
                 the text with its brackets, write '{}'",
                shown.replace('[', "\\[").replace(']', "\\]")
            )),
            None => Ok(()),
        }
    }
}
