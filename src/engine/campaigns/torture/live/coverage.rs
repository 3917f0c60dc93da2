//! Coverage of servers that have no instrumentation: what they log, in which role, after which fault and in which order.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hash;

use serde::{Deserialize, Serialize};

use crate::worlds::live::{LEADER, LogLine, NEMESIS};
use crate::worlds::sim::number;

/// The rest of a line mostly has its details.
const WORDS_MAX: usize = 14;

/// Hashes of what was reached.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Coverage {
    pub(super) templates: BTreeSet<u32>,
    /// Of two templates on one node, and of a fault, a role and a template.
    pub(super) sequences: BTreeSet<u32>,
}

fn point(what: impl Hash) -> u32 {
    (number(what) >> 16) as u32
}

/// Whether a programmer has written this, such as `applying`, `LOOKING` or `QuorumPeer`, and no generator of identifiers.
fn is_word(token: &str) -> bool {
    let is_plain = |part: &str| {
        let mut humps = part.split(|letter: char| letter.is_ascii_uppercase()).skip(1);
        part.bytes().all(|letter| letter.is_ascii_uppercase())
            || part.bytes().all(|letter| letter.is_ascii_alphabetic())
                && humps.all(|hump| hump.len() >= 2)
    };
    (3..=40).contains(&token.len())
        && !token.bytes().all(|letter| letter.is_ascii_hexdigit())
        && token.split(['-', '_']).all(is_plain)
}

/// A line without its numbers, times, identifiers and absolute paths.
pub(super) fn template(line: &str) -> Vec<&str> {
    let parts = line.split([' ', '"', '\'', '=']).filter(|part| !part.starts_with('/'));
    let tokens = parts.flat_map(|part| {
        part.split(|letter: char| !letter.is_alphanumeric() && !matches!(letter, '-' | '_'))
    });
    tokens.filter(|token| is_word(token)).take(WORDS_MAX).collect()
}

impl Coverage {
    /// What the nodes have logged since the run began, by the lines of its merged log.
    pub(super) fn of(lines: impl Iterator<Item = String>) -> Self {
        let (mut all, mut previous) = (Self::default(), BTreeMap::new());
        let (mut fault, mut leaders) = (0, String::new());
        for line in lines {
            match LogLine::parse(&line).filter(|line| line.at.is_some()) {
                Some(LogLine { source: NEMESIS, text, .. }) => {
                    fault = point(text.split(':').next());
                }
                Some(LogLine { source: LEADER, text, .. }) => text.clone_into(&mut leaders),
                // The frames of a stack trace belong to the line before them.
                Some(LogLine { source, text, .. }) if !text.starts_with(char::is_whitespace) => {
                    let (own, leads) = (
                        point(template(text)),
                        leaders.split(' ').any(|leader| source.split('-').next() == Some(leader)),
                    );
                    all.templates.insert(own);
                    all.sequences.extend([
                        point((fault, leads, own)),
                        point((previous.insert(source.to_owned(), own), own)),
                    ]);
                }
                _ => {}
            }
        }
        all
    }

    pub(super) fn add(&mut self, other: &Self) {
        self.templates.extend(&other.templates);
        self.sequences.extend(&other.sequences);
    }

    pub(super) fn remove(&mut self, other: &Self) {
        self.templates.retain(|point| !other.templates.contains(point));
        self.sequences.retain(|point| !other.sequences.contains(point));
    }
}

#[cfg(test)]
mod tests {
    use rand::RngExt as _;

    use super::*;
    use crate::support::rng::Seed;

    #[test]
    fn the_values_in_a_line_never_change_its_template() {
        let (rng, mut all) = (&mut Seed(1).fork("lines"), BTreeSet::new());
        for _ in 0..2000 {
            let (id, count) = (rng.random::<u64>() >> rng.random_range(0..60), rng.random::<u16>());
            let name: String =
                (0..8).map(|_| char::from(rng.sample(rand::distr::Alphanumeric))).collect();
            let lines = [
                format!(
                    r#"{{"level":"info","ts":"2026-01-01T00:00:{count}Z","msg":"{id:x} became leader at term {count}"}}"#
                ),
                format!(
                    r#"{{"level":"info","ts":"2026-01-01T00:00:{count}Z","msg":"{id:x} became follower at term {count}"}}"#
                ),
                format!(
                    "[{count}] [WRN] RAFT [S-R3F-{name}] Resetting WAL state in /tmp/{name}/data after {count}ms"
                ),
                format!(
                    "[QuorumPeer[myid={count}]] INFO Learner - Getting a diff from the leader {id:#x} 10.77.0.{count}"
                ),
            ];
            all.extend(lines.map(|line| template(&line).join(" ")));
        }
        assert_eq!(all.len(), 4, "{all:#?}");
    }

    #[test]
    fn another_role_or_fault_is_a_new_sequence_but_no_new_template() {
        let of = |leader: &str, fault: &str| {
            Coverage::of(
                [
                    format!("(leader) {leader}"),
                    format!("(nemesis) {fault}"),
                    "n1 lost the quorum".to_owned(),
                ]
                .into_iter()
                .map(|line| format!("T 1.000000 {line}")),
            )
        };
        let first = of("n2", "crash: n2");
        assert_eq!(of("n3", "crash: n3"), first);
        for mut other in [of("n1", "crash: n2"), of("n2", "pause: n2")] {
            other.remove(&first);
            assert_eq!((other.templates.len(), other.sequences.len()), (0, 1));
        }
    }
}
