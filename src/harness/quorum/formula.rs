//! Monotone conditions on sets of nodes, for clusters of any size.
//!
//! A [`Rule`](super::Rule) enumerates quorums, and has at most 64 nodes. A [`Formula`] only answers questions that need
//! no enumeration. If no node occurs twice, they follow from its parts; otherwise both cases of such a node are tried.

use std::collections::{BTreeMap, BTreeSet};

/// A condition on which nodes are in a set, such as that of the live ones. It stays true if the set grows.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Formula(Term);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Term {
    Node(usize),
    /// The weights of the parts that hold add up to at least this.
    Threshold(u64, Vec<(u64, Formula)>),
}

impl From<usize> for Formula {
    fn from(node: usize) -> Self {
        Self(Term::Node(node))
    }
}

impl From<&usize> for Formula {
    fn from(node: &usize) -> Self {
        Self(Term::Node(*node))
    }
}

impl Formula {
    /// Always or never.
    pub fn constant(holds: bool) -> Self {
        Self(Term::Threshold((!holds).into(), Vec::new()))
    }

    /// Parts with a total weight of at least `least` hold.
    pub fn weighted(mut least: u64, parts: impl IntoIterator<Item = (u64, Self)>) -> Self {
        let (mut nodes, mut open) = (BTreeMap::<usize, u64>::new(), Vec::new());
        for (weight, part) in parts.into_iter().filter(|(weight, _)| *weight > 0) {
            match (&part.0, part.decided()) {
                (Term::Node(node), _) => *nodes.entry(*node).or_default() += weight,
                (_, Some(holds)) => least = least.saturating_sub(weight * u64::from(holds)),
                (_, None) => open.push((weight, part)),
            }
        }
        open.extend(nodes.into_iter().map(|(node, weight)| (weight, node.into())));
        if least == 0 || open.iter().map(|(weight, _)| weight).sum::<u64>() < least {
            return Self::constant(least == 0);
        }
        if open.len() == 1 { open.remove(0).1 } else { Self(Term::Threshold(least, open)) }
    }

    /// At least so many parts hold.
    pub fn at_least<P: Into<Self>>(count: usize, parts: impl IntoIterator<Item = P>) -> Self {
        Self::weighted(count as u64, parts.into_iter().map(|part| (1, part.into())))
    }

    /// One of the parts holds.
    pub fn any<P: Into<Self>>(parts: impl IntoIterator<Item = P>) -> Self {
        Self::at_least(1, parts)
    }

    /// All parts hold.
    pub fn all<P: Into<Self>>(parts: impl IntoIterator<Item = P>) -> Self {
        let parts: Vec<P> = parts.into_iter().collect();
        Self::at_least(parts.len(), parts)
    }

    /// More than half of the parts hold.
    pub fn majority<P: Into<Self>>(parts: impl IntoIterator<Item = P>) -> Self {
        let parts: Vec<P> = parts.into_iter().collect();
        Self::at_least(parts.len() / 2 + 1, parts)
    }

    /// Both hold.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self::all([self, other])
    }

    /// One of the two holds.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        Self::any([self, other])
    }

    /// Whether it holds, if that depends on no node.
    fn decided(&self) -> Option<bool> {
        match &self.0 {
            Term::Threshold(least, parts) if parts.is_empty() => Some(*least == 0),
            _ => None,
        }
    }

    /// Whether it holds for a set.
    pub fn holds(&self, contains: &impl Fn(usize) -> bool) -> bool {
        match &self.0 {
            Term::Node(node) => contains(*node),
            Term::Threshold(least, parts) => {
                let holding = parts.iter().filter(|(_, part)| part.holds(contains));
                holding.map(|(weight, _)| weight).sum::<u64>() >= *least
            }
        }
    }

    /// The index of its node, or the least weight followed by each part with its weight.
    pub fn to_json(&self) -> serde_json::Value {
        match &self.0 {
            Term::Node(node) => (*node).into(),
            Term::Threshold(least, parts) => {
                let parts =
                    parts.iter().map(|(weight, part)| serde_json::json!([weight, part.to_json()]));
                [(*least).into()].into_iter().chain(parts).collect()
            }
        }
    }

    /// Replaces each node by a formula, such as a constant or its rack.
    #[must_use]
    pub fn replace(&self, by: &impl Fn(usize) -> Self) -> Self {
        match &self.0 {
            Term::Node(node) => by(*node),
            Term::Threshold(least, parts) => Self::weighted(
                *least,
                parts.iter().map(|(weight, part)| (*weight, part.replace(by))),
            ),
        }
    }

    /// What remains if a node is in the set, or is not.
    fn given(&self, node: usize, is_in: bool) -> Self {
        self.replace(&|other| if other == node { Self::constant(is_in) } else { other.into() })
    }

    /// The formula that holds for a set if this one does not hold for the other nodes.
    #[must_use]
    pub fn dual(&self) -> Self {
        match &self.0 {
            Term::Node(_) => self.clone(),
            Term::Threshold(least, parts) => Self::weighted(
                parts.iter().map(|(weight, _)| weight).sum::<u64>() + 1 - least,
                parts.iter().map(|(weight, part)| (*weight, part.dual())),
            ),
        }
    }

    /// Its nodes, with how often each occurs.
    pub fn nodes(&self) -> BTreeMap<usize, usize> {
        let (mut nodes, mut open) = (BTreeMap::new(), vec![self]);
        while let Some(formula) = open.pop() {
            match &formula.0 {
                Term::Node(node) => *nodes.entry(*node).or_default() += 1,
                Term::Threshold(_, parts) => open.extend(parts.iter().map(|(_, part)| part)),
            }
        }
        nodes
    }

    fn repeated(&self) -> Option<usize> {
        self.nodes().into_iter().find(|(_, count)| *count > 1).map(|(node, _)| node)
    }

    /// A smallest set of nodes without which it does not hold; `None` if it always holds.
    pub fn smallest_blocking_set(&self) -> Option<Vec<usize>> {
        let mut set = self.block(&mut BTreeMap::new())?;
        set.sort_unstable();
        Some(set)
    }

    fn block(&self, known: &mut BTreeMap<Self, Option<Vec<usize>>>) -> Option<Vec<usize>> {
        let (least, parts) = match &self.0 {
            Term::Node(node) => return Some(vec![*node]),
            Term::Threshold(least, parts) if parts.is_empty() => {
                return (*least > 0).then(Vec::new);
            }
            Term::Threshold(least, parts) => (*least, parts),
        };
        if let Some(set) = known.get(self) {
            return set.clone();
        }
        let spare = parts.iter().map(|(weight, _)| weight).sum::<u64>() - least;
        let is_uniform = parts.iter().all(|(weight, _)| *weight == parts[0].0);
        let is_flat = parts.iter().all(|(_, part)| matches!(part.0, Term::Node(_)));
        let repeated = self.repeated();
        let set = if spare == 0 || (repeated.is_none() && (is_uniform || is_flat)) {
            let sets =
                parts.iter().filter_map(|(weight, part)| Some((*weight, part.block(known)?)));
            let mut sets: Vec<(u64, Vec<usize>)> = sets.collect();
            sets.sort_by_key(|(weight, set)| (set.len(), std::cmp::Reverse(*weight)));
            let (mut lost, mut all) = (0, Vec::new());
            for (weight, set) in sets {
                if lost <= spare {
                    lost += weight;
                    all.extend(set);
                }
            }
            Some(all)
        } else {
            let node = repeated.or_else(|| self.nodes().into_keys().next())?;
            let without =
                self.given(node, false).block(known).map(|set| [set, vec![node]].concat());
            without.into_iter().chain(self.given(node, true).block(known)).min_by_key(Vec::len)
        };
        known.insert(self.clone(), set.clone());
        set
    }

    /// The probability that it holds if each node is missing independently with its probability.
    pub fn probability(&self, missing: &[f64]) -> f64 {
        self.chance(missing, &mut BTreeMap::new())
    }

    fn chance(&self, missing: &[f64], known: &mut BTreeMap<Self, f64>) -> f64 {
        let (least, parts) = match &self.0 {
            Term::Node(node) => return 1.0 - missing[*node],
            Term::Threshold(least, parts) => (*least, parts),
        };
        if let Some(chance) = known.get(self) {
            return *chance;
        }
        let chance = if let Some(node) = self.repeated() {
            missing[node] * self.given(node, false).chance(missing, known)
                + (1.0 - missing[node]) * self.given(node, true).chance(missing, known)
        } else {
            let mut sums = BTreeMap::from([(0, 1.0)]);
            for (weight, part) in parts {
                let holds = part.chance(missing, known);
                for (sum, chance) in std::mem::take(&mut sums) {
                    *sums.entry(sum).or_default() += chance * (1.0 - holds);
                    *sums.entry(least.min(sum + weight)).or_default() += chance * holds;
                }
            }
            sums.get(&least).copied().unwrap_or_default()
        };
        known.insert(self.clone(), chance);
        chance
    }

    /// Whether each of its sets has a node in common with each set of `other`.
    pub fn intersects(&self, other: &Self) -> bool {
        let (mut seen, mut open) = (BTreeSet::new(), vec![(self.clone(), other.clone())]);
        while let Some((one, other)) = open.pop() {
            if one.decided() == Some(false) || other.decided() == Some(false) {
                continue;
            }
            let theirs = other.nodes();
            let Some(node) = one.nodes().into_keys().find(|node| theirs.contains_key(node)) else {
                return false;
            };
            for is_own in [false, true] {
                let pair = (one.given(node, is_own), other.given(node, !is_own));
                if seen.insert(pair.clone()) {
                    open.push(pair);
                }
            }
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const NODES: usize = 6;

    /// A formula, and by the bits of each set whether it holds, computed without it.
    fn formulas() -> impl Strategy<Value = (Formula, Vec<bool>)> {
        let node =
            (0..NODES).prop_map(|node| (node.into(), sets().map(|set| has(set, node)).collect()));
        node.prop_recursive(3, 20, 5, |part| {
            (0..6_u64, prop::collection::vec((0..3_u64, part), 0..5)).prop_map(|(least, parts)| {
                let weight = |set: usize| -> u64 {
                    let holds = |(_, (_, table)): &&(u64, (Formula, Vec<bool>))| table[set];
                    parts.iter().filter(holds).map(|(weight, _)| weight).sum()
                };
                let table = sets().map(|set| weight(set) >= least).collect();
                (
                    Formula::weighted(
                        least,
                        parts.into_iter().map(|(weight, part)| (weight, part.0)),
                    ),
                    table,
                )
            })
        })
    }

    fn sets() -> impl Iterator<Item = usize> {
        0..1 << NODES
    }

    fn has(set: usize, node: usize) -> bool {
        set >> node & 1 == 1
    }

    proptest! {
        #[test]
        fn answers_are_those_of_trying_every_set((one, table) in formulas(), (other, theirs) in formulas()) {
            let rest = |set: usize| (1 << NODES) - 1 - set;
            for set in sets() {
                prop_assert_eq!(one.holds(&|node| has(set, node)), table[set]);
                prop_assert_eq!(one.dual().holds(&|node| has(set, node)), !table[rest(set)]);
            }
            let blocking = one.smallest_blocking_set();
            let smallest = sets().filter(|set| !table[rest(*set)]).map(usize::count_ones).min();
            prop_assert_eq!(blocking.as_ref().map(|set| set.len() as u32), smallest);
            prop_assert!(blocking.is_none_or(|set| !one.holds(&|node| !set.contains(&node))));
            let missing = [0.1, 0.2, 0.3, 0.5, 0.0, 0.9];
            let chance = |set| -> f64 {
                (0..NODES).map(|node| if has(set, node) { 1.0 - missing[node] } else { missing[node] }).product()
            };
            let expected: f64 = sets().filter(|set| table[*set]).map(chance).sum();
            prop_assert!((one.probability(&missing) - expected).abs() < 1e-9);
            prop_assert_eq!(one.intersects(&other), !sets().any(|set| table[set] && theirs[rest(set)]));
        }
    }
}
