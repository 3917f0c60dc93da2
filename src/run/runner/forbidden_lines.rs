//! Searches the logs of the nodes for lines that the workload forbids.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::Path;

use quorate_databases::cluster::own_server::Additions;
use quorate_nodes::hosts::{LOGS, file_name};
use quorate_nodes::world::TIMED_KILL;
use quorate_platform::mask::Mask;
use quorate_platform::process::without_colours;
use quorate_workload::Workload;

use super::start::Run;
use crate::evidence::ForbiddenLine;
use crate::support::fit::fit_line;
use crate::support::lines::try_lines;

/// The lines of context. A stack trace follows its message.
const BEFORE: usize = 3;
const AFTER: usize = 6;

impl Run {
    /// Adds what the logs in the directory of the run have, from the first start of each node on.
    pub(crate) fn search_logs(&mut self, workload: &Workload, dir: &Path) {
        (self.evidence.forbidden_lines, self.evidence.unread_log) = forbidden_lines(workload, dir);
    }
}

/// Whether a node has logged a forbidden line so far.
pub(crate) fn has_forbidden_line(workload: &Workload, dir: &Path) -> bool {
    !forbidden_lines(workload, dir).0.is_empty()
}

/// The first line of each pattern, and why a log could not be read.
fn forbidden_lines(workload: &Workload, dir: &Path) -> (Vec<ForbiddenLine>, Option<String>) {
    let Some(server) = workload.own_server().filter(|server| server.additions.forbids_lines())
    else {
        return (Vec::new(), None);
    };
    let mask = &workload.mask();
    let (mut found, mut problem) = (BTreeMap::new(), None);
    for id in 0..workload.config.n {
        let node = file_name(&workload.node_names, id);
        let searched = try_lines(&dir.join(LOGS).join(format!("{node}.log")))
            .and_then(|log| search(&server.additions, mask, &node, log, &mut found));
        if let Err(error) = searched {
            problem = Some(format!("the log of {node} cannot be read: {error}"));
        }
    }
    (found.into_values().collect(), problem)
}

/// Adds the matches in one log to `found`, which has the first one of each pattern, by its place.
fn search(
    additions: &Additions,
    mask: &Mask,
    node: &str,
    log: impl Iterator<Item = io::Result<String>>,
    found: &mut BTreeMap<usize, ForbiddenLine>,
) -> io::Result<()> {
    let mut recent = VecDeque::new();
    for (number, raw) in (1..).zip(log) {
        let raw = mask.restore(&raw?).into_owned();
        let said = without_colours(&raw);
        let line = mask.text(&said);
        for first in
            found.values_mut().filter(|first| first.node == node && number <= first.number + AFTER)
        {
            first.context.push(format!("  {}", fit_line(&line)));
        }
        // In raw data, an escape byte may seem to make a code of the text after it.
        let mut matches: BTreeMap<usize, &str> = additions.forbidding(&said).collect();
        if raw != said {
            matches.extend(additions.forbidding(&raw));
        }
        // That line is Quorate's own.
        for (place, pattern) in matches.into_iter().filter(|_| !line.ends_with(TIMED_KILL)) {
            let first = || {
                let before =
                    recent.iter().map(|earlier: &String| format!("  {}", fit_line(earlier)));
                let context = before.chain([format!("> {}", fit_line(&line))]).collect();
                ForbiddenLine {
                    pattern: pattern.to_owned(),
                    node: node.to_owned(),
                    number,
                    text: fit_line(line.trim()),
                    context,
                    count: 0,
                }
            };
            found.entry(place).or_insert_with(first).count += 1;
        }
        recent.push_back(line);
        recent.drain(..recent.len().saturating_sub(BEFORE));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use quorate_harness::support::rng::Seed;
    use quorate_workload::File;
    use rand::seq::IndexedRandom as _;

    use super::*;

    #[test]
    fn each_match_is_counted_and_the_first_has_the_lines_around_it() {
        let text = "[server]\nstart = 's'\nport = 1\nclient = 'c'\nforbidden_logs = ['assert(x)', 'lost [0-9]+']";
        let workload = File::parse("w.toml".as_ref(), text).unwrap().resolve_to_run().unwrap();
        let samples = [
            ("ok", None),
            ("lost none", None),
            ("assert(x) failed", Some(0)),
            ("lost 12 keys", Some(1)),
        ];
        for seed in 0..200 {
            let rng = &mut Seed(seed).fork("log");
            let log: Vec<_> = (0..seed % 20).map(|_| *samples.choose(rng).unwrap()).collect();
            let (mut found, lines) = (
                BTreeMap::new(),
                log.iter().map(|(line, _)| Ok(line.replace("lost", "\x1b[31mlost\x1b[0m"))),
            );
            search(
                &workload.own_server().unwrap().additions,
                &Mask::default(),
                "n1",
                lines,
                &mut found,
            )
            .unwrap();
            for pattern in 0..2 {
                let matches: Vec<usize> =
                    (0..log.len()).filter(|line| log[*line].1 == Some(pattern)).collect();
                assert_eq!(
                    found.get(&pattern).map_or(0, |first| first.count),
                    matches.len() as u64
                );
                let Some((first, line)) = found.get(&pattern).zip(matches.first()) else {
                    continue;
                };
                let around = &log[line.saturating_sub(BEFORE)..log.len().min(line + AFTER + 1)];
                assert!(
                    first
                        .context
                        .iter()
                        .map(|line| &line[2..])
                        .eq(around.iter().map(|(line, _)| *line))
                );
            }
        }
    }
}
