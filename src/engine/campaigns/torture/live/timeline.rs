//! What the text of a finding takes from the merged log of its run.

use std::collections::BTreeMap;

use super::coverage::template;
use crate::support::text::without_middle;
use crate::support::time::Nanos;
use crate::worlds::live::{LEADER, LogLine, NEMESIS};

/// How servers mark their errors and their warnings, in lower case.
const LEVELS: [&[&str]; 2] =
    [&["err", "error", "fatal", "ftl", "panic"], &["warn", "warning", "wrn"]];
const WARNINGS_MAX: usize = 12;
const LINE_MAX: usize = 300;

#[derive(Debug, Default)]
pub(super) struct Timeline {
    /// Faults and new leaders, each with its time in the run and on the clock.
    pub(super) events: Vec<(Nanos, String, String)>,
    leaders: Vec<(Nanos, String)>,
    /// By template: its level, the number of its lines, and the first of them with its time.
    warnings: BTreeMap<String, (usize, u64, Nanos, String)>,
    pub(super) end: Nanos,
}

impl Timeline {
    pub(super) fn read(lines: impl Iterator<Item = String>) -> Self {
        let mut all = Self::default();
        for line in lines {
            let Some(LogLine { at: Some(at), source, text }) = LogLine::parse(&line) else {
                continue;
            };
            all.end = at;
            let event = match (source, text.strip_prefix("quorate: ")) {
                (NEMESIS, _) => text.to_owned(),
                (LEADER, _) => {
                    all.leaders.push((at, text.to_owned()));
                    format!("leader: {text}")
                }
                (_, Some(done)) => format!("on {source}: {done}"),
                _ => {
                    all.note_warning(at, source, text);
                    continue;
                }
            };
            all.events.push((at, line.get(11..23).unwrap_or_default().to_owned(), event));
        }
        all
    }

    fn note_warning(&mut self, at: Nanos, source: &str, text: &str) {
        let words = template(text);
        let level_of = |word: &&str| {
            LEVELS.iter().position(|marks| marks.contains(&&*word.to_ascii_lowercase()))
        };
        if let Some(level) = words.iter().take(8).find_map(level_of) {
            self.warnings
                .entry(words.join(" "))
                .or_insert_with(|| {
                    (level, 0, at, format!("{source} {}", without_middle(text, LINE_MAX)))
                })
                .1 += 1;
        }
    }

    /// The first line of each kind of error, and of the rarest warnings. The frequent ones only tell of the faults.
    pub(super) fn warnings(&self) -> Vec<(Nanos, &str)> {
        let mut all: Vec<_> = self.warnings.values().collect();
        all.sort_unstable();
        let mut chosen: Vec<_> =
            all.into_iter().take(WARNINGS_MAX).map(|(.., at, line)| (*at, line.as_str())).collect();
        chosen.sort_unstable();
        chosen
    }

    pub(super) fn leader_at(&self, time: Nanos) -> &str {
        let last =
            self.leaders.iter().rfind(|(at, _)| *at <= time).filter(|(_, leader)| leader != "none");
        last.map_or("not known", |(_, leader)| leader)
    }
}
