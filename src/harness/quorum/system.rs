//! Systems of read and write quorums, with constructors for well-known ones.

use std::fmt;

use thiserror::Error;

use super::expression::{ExpressionError, Unknown, parse};
use super::intersection::{Intersection, fewest_in_common};
use super::minimal::TooMany;
use super::names::Names;
use super::rule::Rule;
use super::set::{NODES_MAX, NodeSet};

/// Maximum number of votes, since some algorithms take time linear in it.
const VOTES_MAX: u64 = 1_000_000;

/// A quorum system with separate rules for reads and writes. Cheap to clone.
///
/// Quorums need not intersect; see [`ReadWriteSystem::reads_meet_writes`] and
/// [`ReadWriteSystem::writes_meet_writes`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReadWriteSystem {
    /// All nodes, including those in no quorum.
    pub names: Names,
    /// Defines the read quorums.
    pub reads: Rule,
    /// Defines the write quorums.
    pub writes: Rule,
}

/// Why a system is invalid.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum SystemError {
    /// An expression has a syntax error.
    #[error("{field}: {source}")]
    Expression {
        /// `reads` or `writes`.
        field: &'static str,
        /// The syntax error.
        source: ExpressionError,
    },
    /// The parameters are inconsistent.
    #[error("{0}")]
    Impossible(String),
}

fn impossible<T>(problem: impl Into<String>) -> Result<T, SystemError> {
    Err(SystemError::Impossible(problem.into()))
}

/// Checks that `number` is from 1 to `most`. `what` and `named` are their symbols.
fn within(what: &str, number: u32, most: u32, named: &str) -> Result<u32, SystemError> {
    match number {
        0 => impossible(format!("{what} = 0; expected 1 to {named} = {most}")),
        _ if number > most => {
            impossible(format!("{what} = {number} > {named} = {most}; expected 1 to {most}"))
        }
        _ => Ok(number),
    }
}

/// Consecutive groups of nodes with these sizes.
fn consecutive(sizes: &[usize]) -> Result<(Names, Vec<NodeSet>), SystemError> {
    if sizes.is_empty() || sizes.contains(&0) {
        return impossible(format!(
            "groups of {sizes:?} nodes; expected at least one node in each"
        ));
    }
    let count = nodes(sizes.iter().fold(0, |sum: usize, size| sum.saturating_add(*size)))?;
    let mut from = 0;
    let groups = sizes.iter().map(|size| {
        from += size;
        (from - size..from).collect()
    });
    let groups = groups.collect();
    Ok((Names::numbered(count), groups))
}

/// Checks the number of nodes.
fn nodes(count: usize) -> Result<usize, SystemError> {
    match count {
        1..=NODES_MAX => Ok(count),
        _ => impossible(format!("N = {count}; expected 1 to {NODES_MAX} nodes")),
    }
}

fn majorities(groups: &[NodeSet]) -> Vec<Rule> {
    groups.iter().map(|group| Rule::majority(*group)).collect()
}

impl ReadWriteSystem {
    /// Parses reads and writes as expressions. By default, writes are the dual of the reads: the smallest write quorums
    /// that intersect every read quorum.
    pub fn of_expressions(reads: &str, writes: Option<&str>) -> Result<Self, SystemError> {
        Self::over(Names::default(), Unknown::Added, reads, writes)
    }

    /// Like [`Self::of_expressions`], but refuses nodes that are not in `names`.
    pub fn over_nodes(
        names: Names,
        reads: &str,
        writes: Option<&str>,
    ) -> Result<Self, SystemError> {
        Self::over(names, Unknown::Refused, reads, writes)
    }

    fn over(
        mut names: Names,
        unknown: Unknown,
        reads: &str,
        writes: Option<&str>,
    ) -> Result<Self, SystemError> {
        let mut read = |field, text| {
            parse(text, &mut names, unknown)
                .map_err(|source| SystemError::Expression { field, source })
        };
        let reads = read("reads", reads)?;
        let writes = match writes {
            Some(text) => read("writes", text)?,
            None => reads.dual(),
        };
        Ok(Self { names, reads, writes })
    }

    /// Any R of N nodes are a read quorum, any W a write quorum.
    pub fn thresholds(n: usize, r: u32, w: u32) -> Result<Self, SystemError> {
        let names = Names::numbered(nodes(n)?);
        let all = names.nodes();
        let reads = Rule::threshold(within("R", r, n as u32, "N")?, all);
        let writes = Rule::threshold(within("W", w, n as u32, "N")?, all);
        Ok(Self { names, reads, writes })
    }

    /// Majority quorums for reads and writes.
    pub fn majority(n: usize) -> Result<Self, SystemError> {
        let more_than_half = nodes(n)? as u32 / 2 + 1;
        Self::thresholds(n, more_than_half, more_than_half)
    }

    /// Flexible Paxos: read quorums elect leaders, write quorums replicate. Only election and replication quorums must
    /// intersect (Howard, Malkhi and Spiegelman 2016).
    pub fn flexible(n: usize, election: u32, replication: u32) -> Result<Self, SystemError> {
        let system = Self::thresholds(n, election, replication)?;
        if election + replication <= n as u32 {
            return impossible(format!(
                "{election} + {replication} = {} <= N = {n}: an election could miss replicated \
                 entries; expected a sum above {n}",
                election + replication
            ));
        }
        Ok(system)
    }

    /// Weighted voting: nodes with at least `r` votes are a read quorum, with at least `w` votes a write quorum
    /// (Gifford 1979).
    pub fn weighted(votes: &[u64], r: u64, w: u64) -> Result<Self, SystemError> {
        let names = Names::numbered(nodes(votes.len())?);
        let sum = votes.iter().fold(0, |sum: u64, vote| sum.saturating_add(*vote));
        let rule = |what: &str, needed: u64| {
            if sum > VOTES_MAX {
                return impossible(format!("{sum} votes; expected {VOTES_MAX} at most"));
            }
            if needed == 0 || needed > sum {
                let problem = format!("{what} = {needed} of {sum} votes; expected 1 to {sum}");
                return impossible(problem);
            }
            let parts = votes.iter().enumerate().map(|(node, vote)| (Rule::node(node), *vote));
            Ok(Rule::weighted(needed, parts.filter(|(_, vote)| *vote > 0).collect()))
        };
        Ok(Self { names, reads: rule("r", r)?, writes: rule("w", w)? })
    }

    /// A grid: a read quorum has one node of each column, a write quorum a full column and one node of each other
    /// column (Cheung, Ammar and Ahamad 1992).
    pub fn grid(rows: usize, columns: usize) -> Result<Self, SystemError> {
        nodes(rows.saturating_mul(columns))?;
        let (names, columns) = consecutive(&vec![rows; columns])?;
        let any_of = |column: &NodeSet| Rule::threshold(1, *column);
        let cover = Rule::all(columns.iter().map(any_of).collect());
        let full = columns.iter().map(|column| Rule::threshold(column.len(), *column));
        let full = Rule::any(full.collect());
        Ok(Self { names, writes: Rule::all(vec![full, cover.clone()]), reads: cover })
    }

    /// Tree quorums: a path from the root to a leaf, where a failed node is replaced by paths from all of its children
    /// (Agrawal and El Abbadi 1991).
    pub fn tree(levels: usize, children: usize) -> Result<Self, SystemError> {
        if levels == 0 || children < 2 {
            return impossible(format!(
                "{levels} levels of {children} children; expected 1 level or more, and 2 children \
                 or more"
            ));
        }
        let counts = (0..levels.min(NODES_MAX) as u32).map(|level| children.saturating_pow(level));
        let count = nodes(counts.fold(0, usize::saturating_add))?;
        let rule = path_through(0, count, children);
        Ok(Self { names: Names::numbered(count), reads: rule.clone(), writes: rule })
    }

    /// Hierarchical quorums: majorities of majorities, with nodes at the lowest level. `branching` is the number of
    /// groups at each level, the highest first (Kumar 1991).
    pub fn hierarchical(branching: &[usize]) -> Result<Self, SystemError> {
        let count = branching.iter().fold(1, |count: usize, branch| count.saturating_mul(*branch));
        let count = nodes(count)?;
        let rule = majority_of_groups(0, count, branching);
        Ok(Self { names: Names::numbered(count), reads: rule.clone(), writes: rule })
    }

    /// A crumbling wall: a full row, and one node of each row below it (Peleg and Wool 1997).
    pub fn wall(widths: &[usize]) -> Result<Self, SystemError> {
        let (names, rows) = consecutive(widths)?;
        let from_row = |at: usize| {
            let below = rows[at + 1..].iter().map(|row| Rule::threshold(1, *row));
            let full = Rule::threshold(rows[at].len(), rows[at]);
            Rule::all([full].into_iter().chain(below).collect())
        };
        let rule = Rule::any((0..rows.len()).map(from_row).collect());
        Ok(Self { names, reads: rule.clone(), writes: rule })
    }

    /// Writes need a majority in each zone, reads a majority in any one zone.
    pub fn each_zone(sizes: &[usize]) -> Result<Self, SystemError> {
        let (names, zones) = consecutive(sizes)?;
        let (reads, writes) = (Rule::any(majorities(&zones)), Rule::all(majorities(&zones)));
        Ok(Self { names, reads, writes })
    }

    /// Reads and writes need a majority in any one zone, the client's. Quorums of different zones do not intersect.
    pub fn local_zone(sizes: &[usize]) -> Result<Self, SystemError> {
        let (names, zones) = consecutive(sizes)?;
        let local = Rule::any(majorities(&zones));
        Ok(Self { names, reads: local.clone(), writes: local })
    }

    /// Reads and writes need majorities in more than half of the zones.
    pub fn majority_of_zones(sizes: &[usize]) -> Result<Self, SystemError> {
        let (names, zones) = consecutive(sizes)?;
        let rule = Rule::choose(zones.len() as u32 / 2 + 1, majorities(&zones));
        Ok(Self { names, reads: rule.clone(), writes: rule })
    }

    /// Majorities with at least one node that stores data. The last `witnesses` nodes store only versions (Pâris 1986).
    pub fn with_witnesses(n: usize, witnesses: usize) -> Result<Self, SystemError> {
        if witnesses >= n {
            return impossible(format!(
                "{witnesses} witnesses of N = {n}; expected fewer than {n}, since a node must store data"
            ));
        }
        let names = Names::numbered(nodes(n)?);
        let majority = Rule::majority(names.nodes());
        let rule = Rule::all(vec![majority, Rule::threshold(1, NodeSet::first(n - witnesses))]);
        Ok(Self { names, reads: rule.clone(), writes: rule })
    }

    /// For `f` Byzantine nodes and signed data: quorums of ceil((N + f + 1) / 2) intersect in f + 1 nodes, one of which
    /// is honest (Malkhi and Reiter 1998).
    pub fn dissemination(n: usize, f: u32) -> Result<Self, SystemError> {
        Self::byzantine(n, f, 3, f)
    }

    /// For `f` Byzantine nodes and unsigned data: quorums of ceil((N + 2f + 1) / 2) intersect in 2f + 1 nodes, where
    /// honest nodes have the majority (Malkhi and Reiter 1998).
    pub fn masking(n: usize, f: u32) -> Result<Self, SystemError> {
        Self::byzantine(n, f, 4, f.saturating_mul(2))
    }

    fn byzantine(n: usize, f: u32, times: u64, more: u32) -> Result<Self, SystemError> {
        let least = times * u64::from(f) + 1;
        if (nodes(n)? as u64) < least {
            return impossible(format!(
                "N = {n} < {times}f + 1 = {least}; expected N >= {least} for f = {f} Byzantine nodes"
            ));
        }
        let size = (n as u32 + more + 1).div_ceil(2);
        Self::thresholds(n, size, size)
    }

    /// Random quorums of l √N nodes: two of them are disjoint with a probability of at most exp(-l²) (Malkhi, Reiter
    /// and Wright 1997).
    pub fn probabilistic(n: usize, l: f64) -> Result<Self, SystemError> {
        let size = (l * (nodes(n)? as f64).sqrt()).ceil();
        if !(size >= 1.0 && size <= n as f64) {
            return impossible(format!(
                "l = {l} gives quorums of {size} nodes; expected 1 to N = {n}"
            ));
        }
        Self::thresholds(n, size as u32, size as u32)
    }

    /// Number of nodes.
    pub fn n(&self) -> u32 {
        self.names.len() as u32
    }

    /// Whether `set` contains a read quorum.
    pub fn is_read_quorum(&self, set: NodeSet) -> bool {
        self.reads.is_quorum(set)
    }

    /// Whether `set` contains a write quorum.
    pub fn is_write_quorum(&self, set: NodeSet) -> bool {
        self.writes.is_quorum(set)
    }

    /// The smallest intersection of a read quorum and a write quorum.
    pub fn reads_meet_writes(&self) -> Result<Intersection, TooMany> {
        fewest_in_common(&self.reads, &self.writes)
    }

    /// The smallest intersection of two write quorums.
    pub fn writes_meet_writes(&self) -> Result<Intersection, TooMany> {
        fewest_in_common(&self.writes, &self.writes)
    }

    /// R and W, if any R nodes are a read quorum and any W nodes a write quorum.
    pub fn as_thresholds(&self) -> Option<(u32, u32)> {
        match (&self.reads, &self.writes) {
            (
                Rule::Threshold { needed: r, among: readers },
                Rule::Threshold { needed: w, among: writers },
            ) if *readers == self.names.nodes() && readers == writers => Some((*r, *w)),
            _ => None,
        }
    }
}

/// The tree quorums of the subtree at `node`. Nodes are numbered level by level.
fn path_through(node: usize, count: usize, children: usize) -> Rule {
    let below = children * node + 1..=children * node + children;
    if *below.start() >= count {
        return Rule::node(node);
    }
    // The node weighs as much as all children but one: with it one path below suffices, without it all are needed.
    let paths = below.map(|child| (path_through(child, count, children), 1));
    let own = (Rule::node(node), children as u64 - 1);
    let mut parts = vec![own];
    parts.extend(paths);
    if children == 2 {
        return Rule::choose(2, parts.into_iter().map(|(part, _)| part).collect());
    }
    Rule::weighted(children as u64, parts)
}

fn majority_of_groups(from: usize, to: usize, branching: &[usize]) -> Rule {
    let Some((groups, rest)) = branching.split_first() else { return Rule::node(from) };
    let size = (to - from) / groups;
    let group = |at: usize| majority_of_groups(from + at * size, from + (at + 1) * size, rest);
    Rule::choose(*groups as u32 / 2 + 1, (0..*groups).map(group).collect())
}

impl fmt::Display for ReadWriteSystem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some((r, w)) = self.as_thresholds() {
            return write!(f, "N = {}, R = {r}, W = {w}", self.n());
        }
        let (reads, writes) = (self.reads.show(&self.names), self.writes.show(&self.names));
        write!(f, "reads {reads}, writes {writes}")
    }
}
