//! What the text of a finding takes from the merged log of its run.

use quorate_harness::support::sort::StableSort as _;
use quorate_harness::support::sorted::SortedMap;
use quorate_harness::support::text::without_middle;
use quorate_harness::support::time::Nanos;
use quorate_nodes::live::{LEADER, LogLine, NEMESIS};

use crate::support::log_template::template;

/// How servers mark their errors and their warnings, in lower case.
const LEVELS: [&[&str]; 2] =
    [&["err", "error", "fatal", "ftl", "panic"], &["warn", "warning", "wrn"]];
const WARNINGS_MAX: usize = 12;
/// A warning that is more frequent usually only tells of the faults.
const RARE_MAX: u64 = 2;
const LINE_MAX: usize = 300;

#[derive(Debug, Default)]
pub(super) struct Timeline {
    /// Faults and new leaders, each with its time in the run and on the clock.
    pub(super) events: Vec<(Nanos, String, String)>,
    leaders: Vec<(Nanos, String)>,
    /// By template: its level, the number of its lines, and the nearest of them with its time.
    warnings: SortedMap<String, (usize, u64, Nanos, String)>,
    /// The time from which lines are near or far.
    moment: Nanos,
    pub(super) end: Nanos,
}

impl Timeline {
    /// Leaves out what happened after the run had failed.
    pub(super) fn read(
        lines: impl Iterator<Item = String>,
        moment: Option<Nanos>,
        failed_at: Option<Nanos>,
    ) -> Self {
        let mut all = Self { moment: moment.unwrap_or(Nanos::MAX), ..Self::default() };
        for line in lines {
            let Some(LogLine { at: Some(at), source, text }) = LogLine::parse(&line) else {
                continue;
            };
            all.end = at;
            if source == LEADER {
                all.leaders.push((at, text.to_owned()));
            }
            if failed_at.is_some_and(|failed_at| at > failed_at) {
                continue;
            }
            let event = match (source, text.strip_prefix("quorate: ")) {
                (NEMESIS, _) => text.to_owned(),
                (LEADER, _) => format!("leader: {text}"),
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
            let (_, count, nearest, line) =
                self.warnings.entry(words.join(" ")).or_insert((level, 0, at, String::new()));
            *count += 1;
            if at.abs_diff(self.moment) <= nearest.abs_diff(self.moment) {
                (*nearest, *line) = (at, format!("{source} {}", without_middle(text, LINE_MAX)));
            }
        }
    }

    /// One line of each kind of error, then of rare warnings, and then of the nearest others.
    pub(super) fn warnings(&self) -> Vec<(Nanos, &str)> {
        let mut all: Vec<_> = self.warnings.values().collect();
        all.sort_unstable_by_key(|(level, count, at, _)| {
            (*level, *count > RARE_MAX, at.abs_diff(self.moment))
        });
        let mut chosen: Vec<_> =
            all.into_iter().take(WARNINGS_MAX).map(|(.., at, line)| (*at, line.as_str())).collect();
        chosen.stable_sort();
        chosen
    }

    pub(super) fn leader_at(&self, time: Nanos) -> &str {
        let last =
            self.leaders.iter().rfind(|(at, _)| *at <= time).filter(|(_, leader)| leader != "none");
        last.map_or("not known", |(_, leader)| leader)
    }
}
