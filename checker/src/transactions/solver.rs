//! Finds an order of nodes that satisfies clauses such as "a precedes b, or c precedes d", or proves that there is
//! none: conflict-driven clause learning (Marques-Silva and Sakallah, "GRASP", IEEE Transactions on Computers 1999)
//! modulo the theory of total orders.
//!
//! The solver always maintains an order and prefers decisions that agree with it, so a good initial order changes
//! only where necessary.

use rustc_hash::{FxHashMap, FxHashSet};

use super::order::{Order, Step};
use crate::budget::Cancel;

/// A variable or its negation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Literal(u32);

impl Literal {
    fn new(variable: u32, value: bool) -> Self {
        Self(2 * variable + u32::from(value))
    }

    fn variable(self) -> usize {
        self.0 as usize / 2
    }

    fn value(self) -> bool {
        self.0 % 2 == 1
    }
}

impl std::ops::Not for Literal {
    type Output = Self;

    fn not(self) -> Self {
        Self(self.0 ^ 1)
    }
}

struct Variable {
    /// An ordering variable is true if the first node precedes the second, and false if the second precedes the
    /// first; `None` for a plain Boolean variable.
    pair: Option<(u32, u32)>,
    value: Option<bool>,
    /// The decision level at which it was assigned.
    level: u32,
    /// The clause that implied the value; [`NONE`] for a decision.
    reason: u32,
    /// Its last position in [`Solver::recent`], counting from 1.
    stamp: usize,
}

const NONE: u32 = u32::MAX;

/// The justification of a clause.
enum Why {
    /// The clause follows from these nodes.
    Shown(Vec<u32>),
    /// The clause follows from other clauses and from values fixed without decisions.
    Learned(Vec<Premise>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Premise {
    Clause(u32),
    Fixed(u32),
}

struct Clause {
    /// The first two literals are watched: at least one of them is true or unassigned, except during propagation.
    literals: Vec<Literal>,
    why: Why,
}

/// The state of the solver when it made a decision.
struct Decision {
    trail: usize,
    next_given: usize,
}

/// The result of a search.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Search {
    /// The order satisfies all clauses.
    Found,
    /// No order satisfies all clauses, as these nodes prove.
    Impossible(Vec<u32>),
    /// The budget ran out.
    GaveUp,
}

/// Number of conflicts before the first restart; the limit grows by half with each restart.
const CONFLICTS_FIRST: u64 = 100;

pub(super) struct Solver {
    order: Order<Option<Literal>>,
    helpers_from: u32,
    variables: Vec<Variable>,
    pairs: FxHashMap<(u32, u32), u32>,
    clauses: Vec<Clause>,
    /// Number of literals in all clauses.
    literal_count: usize,
    /// The original clauses, and the length of their prefix known to be satisfied.
    given: Vec<u32>,
    next_given: usize,
    /// For each literal, the clauses that watch it.
    watches: Vec<Vec<u32>>,
    /// True literals in the order of their assignment, and how many of them have been propagated.
    trail: Vec<Literal>,
    propagated: usize,
    decisions: Vec<Decision>,
    /// Variables of recent conflicts, the latest last, and the length of the prefix that may contain unassigned
    /// ones.
    recent: Vec<u32>,
    recent_open: usize,
    /// A clause that is false without any decision.
    refuted: Option<u32>,
    looked_at: u64,
    /// The limits of the current search.
    effort_max: u64,
    cancel: Cancel,
}

impl Solver {
    /// `places` is the initial order. Nodes from `helpers_from` on are auxiliary and are omitted from proofs.
    pub(super) fn new(places: Vec<u32>, helpers_from: u32) -> Self {
        Self {
            order: Order::new(places, helpers_from),
            helpers_from,
            variables: Vec::new(),
            pairs: FxHashMap::default(),
            clauses: Vec::new(),
            literal_count: 0,
            given: Vec::new(),
            next_given: 0,
            watches: Vec::new(),
            trail: Vec::new(),
            propagated: 0,
            decisions: Vec::new(),
            recent: Vec::new(),
            recent_open: 0,
            refuted: None,
            looked_at: 0,
            effort_max: u64::MAX,
            cancel: Cancel::NEVER,
        }
    }

    /// The position of a node in the order.
    pub(super) fn place(&self, node: u32) -> u32 {
        self.order.place(node)
    }

    /// Number of nodes and clauses examined so far.
    pub(super) fn effort(&self) -> u64 {
        self.order.visited + self.looked_at
    }

    /// Approximate size of all variables and clauses in bytes.
    pub(super) fn bytes(&self) -> u64 {
        const OF_VARIABLE: usize = size_of::<Variable>() + 2 * size_of::<Vec<u32>>() + 16;
        const OF_CLAUSE: usize = size_of::<Clause>() + 32;
        let of_literals = self.literal_count * size_of::<Literal>();
        (self.variables.len() * OF_VARIABLE + self.clauses.len() * OF_CLAUSE + of_literals) as u64
    }

    /// Whether the current search must give up.
    fn is_over(&self) -> bool {
        self.cancel.is_requested() || self.effort() > self.effort_max
    }

    /// Whether a literal is true.
    pub(super) fn is_true(&self, literal: Literal) -> bool {
        self.value(literal) == Some(true)
    }

    /// The literal for "one node precedes another".
    pub(super) fn before(&mut self, first: u32, then: u32) -> Literal {
        let pair = (first.min(then), first.max(then));
        let variable = match self.pairs.get(&pair) {
            Some(variable) => *variable,
            None => {
                let variable = self.variable(Some(pair));
                self.pairs.insert(pair, variable);
                variable
            }
        };
        Literal::new(variable, first < then)
    }

    /// A new Boolean variable, as a literal.
    pub(super) fn choice(&mut self) -> Literal {
        Literal::new(self.variable(None), true)
    }

    fn variable(&mut self, pair: Option<(u32, u32)>) -> u32 {
        self.variables.push(Variable { pair, value: None, level: 0, reason: NONE, stamp: 0 });
        self.watches.extend([Vec::new(), Vec::new()]);
        self.variables.len() as u32 - 1
    }

    /// Requires that one node precedes another.
    pub(super) fn require(&mut self, first: u32, then: u32) {
        if self.refuted.is_some() {
            return;
        }
        self.go_back(0);
        if let Err(cycle) = self.order.add(first, then, None) {
            let clause = self.cycle(&cycle);
            self.refuted.get_or_insert(clause);
        }
    }

    /// Adds a clause, which follows from `nodes`.
    pub(super) fn add(&mut self, mut literals: Vec<Literal>, nodes: Vec<u32>) {
        self.go_back(0);
        literals.sort_by_key(|literal| self.value(*literal) == Some(false));
        let (first, second) = (literals.first().copied(), literals.get(1).copied());
        let clause = self.push(literals, Why::Shown(nodes));
        let is_open = |literal: &Literal| self.value(*literal) != Some(false);
        match (first.filter(is_open), second.filter(is_open)) {
            (None, _) => drop(self.refuted.get_or_insert(clause)),
            (Some(only), None) => self.set(only, clause),
            (Some(_), Some(_)) => self.given.push(clause),
        }
    }

    fn push(&mut self, literals: Vec<Literal>, why: Why) -> u32 {
        let clause = self.clauses.len() as u32;
        if literals.len() > 1 {
            for watched in &literals[..2] {
                self.watches[watched.0 as usize].push(clause);
            }
        }
        self.keep(Clause { literals, why });
        clause
    }

    fn keep(&mut self, clause: Clause) {
        self.literal_count += clause.literals.len();
        self.clauses.push(clause);
    }

    fn value(&self, literal: Literal) -> Option<bool> {
        self.variables[literal.variable()].value.map(|value| value == literal.value())
    }

    /// Assigns a literal to true, unless its variable is already assigned.
    fn set(&mut self, literal: Literal, reason: u32) {
        let level = self.decisions.len() as u32;
        let variable = &mut self.variables[literal.variable()];
        if variable.value.is_none() {
            *variable = Variable { value: Some(literal.value()), level, reason, ..*variable };
            self.trail.push(literal);
        }
    }

    /// The pair of nodes that a literal orders.
    fn pair(&self, literal: Literal) -> Option<(u32, u32)> {
        let (first, then) = self.variables[literal.variable()].pair?;
        Some(if literal.value() { (first, then) } else { (then, first) })
    }

    /// Backtracks to a decision level.
    fn go_back(&mut self, level: usize) {
        let Some(Decision { trail, next_given }) = self.decisions.drain(level..).next() else {
            return;
        };
        self.next_given = next_given;
        while self.trail.len() > trail {
            let Some(literal) = self.trail.pop() else { break };
            if self.trail.len() < self.propagated && self.pair(literal).is_some() {
                self.order.take_back();
            }
            let variable = &mut self.variables[literal.variable()];
            variable.value = None;
            self.recent_open = self.recent_open.max(variable.stamp);
        }
        self.propagated = self.propagated.min(trail);
    }

    /// Searches for an order that satisfies all clauses, up to a maximum effort.
    pub(super) fn solve(&mut self, effort_max: u64, cancel: Cancel) -> Search {
        (self.effort_max, self.cancel) = (effort_max, cancel);
        let (mut conflicts, mut conflicts_max) = (0, CONFLICTS_FIRST);
        loop {
            if let Some(conflict) = self.refuted.or_else(|| self.propagate()) {
                if self.decisions.is_empty() || self.refuted.is_some() {
                    self.go_back(0);
                    self.refuted = Some(conflict);
                    return Search::Impossible(self.core(conflict));
                }
                self.learn(conflict);
                conflicts += 1;
            } else if self.is_over() {
                return Search::GaveUp;
            } else if conflicts > conflicts_max {
                self.go_back(0);
                (conflicts, conflicts_max) = (0, conflicts_max + conflicts_max / 2);
            } else if let Some(literal) = self.open_literal() {
                let decision = Decision { trail: self.trail.len(), next_given: self.next_given };
                self.decisions.push(decision);
                self.set(literal, NONE);
            } else {
                return Search::Found;
            }
        }
    }

    /// Chooses the next decision: a variable of a recent conflict, or a literal that satisfies the next clause.
    fn open_literal(&mut self) -> Option<Literal> {
        while let Some(variable) = self.recent[..self.recent_open].last().copied() {
            let Variable { pair, value, stamp, .. } = self.variables[variable as usize];
            if value.is_none() && stamp == self.recent_open {
                let agrees = pair.is_some_and(|(first, then)| self.place(first) < self.place(then));
                return Some(Literal::new(variable, agrees));
            }
            self.recent_open -= 1;
        }
        while let Some(clause) = self.given.get(self.next_given) {
            let literals = &self.clauses[*clause as usize].literals;
            self.looked_at += 1;
            if !literals.iter().any(|literal| self.is_true(*literal)) {
                let open = literals.iter().filter(|literal| self.value(**literal).is_none());
                return open.min_by_key(|literal| self.distance(**literal)).copied();
            }
            self.next_given += 1;
        }
        None
    }

    /// The distance that nodes must move for a literal to become true. For Boolean variables, false is free and
    /// true is most expensive.
    fn distance(&self, literal: Literal) -> u32 {
        let Some((first, then)) = self.pair(literal) else {
            return if literal.value() { u32::MAX } else { 0 };
        };
        self.place(first).saturating_sub(self.place(then))
    }

    /// Unit propagation. Returns a clause that has become false, if any. Ends early if the search must give up.
    fn propagate(&mut self) -> Option<u32> {
        while let Some(literal) = self.trail.get(self.propagated).copied() {
            if self.is_over() {
                return None;
            }
            if let Some((first, then)) = self.pair(literal)
                && let Err(cycle) = self.order.add(first, then, Some(literal))
            {
                return Some(self.cycle(&cycle));
            }
            self.propagated += 1;
            let watching = std::mem::take(&mut self.watches[(!literal).0 as usize]);
            let mut conflict = None;
            let mut kept = Vec::with_capacity(watching.len());
            for clause in watching {
                if conflict.is_some() {
                    kept.push(clause);
                    continue;
                }
                self.looked_at += 1;
                match self.look_at(clause, !literal) {
                    Watch::Moved => {}
                    Watch::Kept => kept.push(clause),
                    Watch::False => {
                        kept.push(clause);
                        conflict = Some(clause);
                    }
                }
            }
            self.watches[(!literal).0 as usize].append(&mut kept);
            if conflict.is_some() {
                return conflict;
            }
        }
        None
    }

    /// Handles a watched literal that has become false: the clause watches another one, or implies its last
    /// remaining literal.
    fn look_at(&mut self, clause: u32, falsified: Literal) -> Watch {
        let literals = &mut self.clauses[clause as usize].literals;
        if literals[0] == falsified {
            literals.swap(0, 1);
        }
        let other = literals[0];
        let variables = &self.variables;
        let value = |literal: Literal| {
            variables[literal.variable()].value.map(|value| value == literal.value())
        };
        if value(other) == Some(true) {
            return Watch::Kept;
        }
        let next = literals[2..].iter().position(|literal| value(*literal) != Some(false));
        if let Some(next) = next {
            literals.swap(1, next + 2);
            let watched = literals[1];
            self.watches[watched.0 as usize].push(clause);
            return Watch::Moved;
        }
        if value(other) == Some(false) {
            return Watch::False;
        }
        self.set(other, clause);
        Watch::Kept
    }

    /// The clause that forbids a cycle.
    fn cycle(&mut self, cycle: &[Step<Option<Literal>>]) -> u32 {
        let literals = cycle.iter().filter_map(|(.., label)| label.map(|literal| !literal));
        let nodes = cycle.iter().map(|(from, ..)| *from).filter(|node| *node < self.helpers_from);
        // The clause is currently false, so it cannot be watched.
        let clause = Clause { literals: literals.collect(), why: Why::Shown(nodes.collect()) };
        self.keep(clause);
        self.clauses.len() as u32 - 1
    }

    /// Learns a clause from a conflict (first unique implication point), and backtracks to the level at which it
    /// implies a literal.
    fn learn(&mut self, conflict: u32) {
        let level = self.decisions.len() as u32;
        let (mut learned, mut premises) = (Vec::new(), vec![Premise::Clause(conflict)]);
        let mut seen: FxHashSet<usize> = FxHashSet::default();
        let (mut clause, mut open, mut at) = (conflict, 0_u32, self.trail.len());
        let last = loop {
            for literal in &self.clauses[clause as usize].literals {
                let variable = literal.variable();
                if self.is_true(*literal) || !seen.insert(variable) {
                    continue;
                }
                match self.variables[variable].level {
                    0 => premises.push(Premise::Fixed(variable as u32)),
                    of if of == level => open += 1,
                    _ => learned.push(*literal),
                }
            }
            let is_seen = |literal: &Literal| seen.contains(&literal.variable());
            at = self.trail[..at].iter().rposition(is_seen).unwrap_or_default();
            open = open.saturating_sub(1);
            if open == 0 {
                break self.trail[at];
            }
            clause = self.variables[self.trail[at].variable()].reason;
            premises.push(Premise::Clause(clause));
        };
        let level_of = |literal: &Literal| self.variables[literal.variable()].level;
        learned.sort_unstable_by_key(|literal| std::cmp::Reverse(level_of(literal)));
        let back_to = learned.first().map_or(0, level_of);
        learned.insert(0, !last);
        self.go_back(back_to as usize);
        let clause = self.push(learned, Why::Learned(premises));
        self.set(!last, clause);
        let mut seen: Vec<usize> = seen.into_iter().collect();
        seen.sort_unstable();
        self.remember(seen);
    }

    /// Gives the variables of a conflict priority in later decisions.
    fn remember(&mut self, variables: Vec<usize>) {
        for variable in variables {
            self.recent.push(variable as u32);
            self.variables[variable].stamp = self.recent.len();
        }
        if self.recent.len() > 4 * self.variables.len() + 1000 {
            let recent = std::mem::take(&mut self.recent);
            for (place, variable) in (1..).zip(recent) {
                if self.variables[variable as usize].stamp == place {
                    self.recent.push(variable);
                    self.variables[variable as usize].stamp = self.recent.len();
                }
            }
        }
        self.recent_open = self.recent.len();
    }

    /// The nodes that prove why a clause is false without any decision.
    fn core(&self, conflict: u32) -> Vec<u32> {
        let mut nodes = Vec::new();
        let mut work = vec![Premise::Clause(conflict)];
        work.extend(self.fixed(conflict));
        let mut seen: FxHashSet<Premise> = work.iter().copied().collect();
        while let Some(premise) = work.pop() {
            let premises: Vec<Premise> = match premise {
                Premise::Fixed(variable) => {
                    let reason = self.variables[variable as usize].reason;
                    self.fixed(reason).chain([Premise::Clause(reason)]).collect()
                }
                Premise::Clause(clause) => match &self.clauses[clause as usize].why {
                    Why::Learned(premises) => premises.clone(),
                    Why::Shown(shown) => {
                        nodes.extend(shown);
                        continue;
                    }
                },
            };
            work.extend(premises.into_iter().filter(|premise| seen.insert(*premise)));
        }
        nodes.sort_unstable();
        nodes.dedup();
        nodes
    }

    /// The variables of a clause whose fixed values falsify its literals.
    fn fixed(&self, clause: u32) -> impl Iterator<Item = Premise> + '_ {
        let literals = self.clauses[clause as usize].literals.iter();
        let fixed = literals.filter(|literal| self.value(**literal) == Some(false));
        fixed.map(|literal| Premise::Fixed(literal.variable() as u32))
    }
}

/// The effect of a falsified literal on a clause that watched it.
enum Watch {
    /// The clause watches another literal.
    Moved,
    /// The clause still watches this literal.
    Kept,
    /// All literals of the clause are false.
    False,
}
