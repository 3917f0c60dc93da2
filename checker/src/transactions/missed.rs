//! Finds visible writes that reads miss in a commit order: a transaction read the version of `a`, but a later
//! transaction `b` also wrote the key and is visible. Then either `b` must precede `a`, or the reason for its
//! visibility must not hold.

use std::collections::VecDeque;

use rustc_hash::FxHashMap;

use super::accesses::{Accesses, Found, INITIAL, Read};
use super::commit_order::sessions;
use super::isolation::{Isolation, Visible};
use super::solver::{Literal, Solver};
use crate::anomaly::Scope;
use crate::call::OPEN;
use crate::effort::Exhausted;

/// Visible transactions that take as much effort as one node of the solver.
const VISIBLE_PER_NODE: u64 = 8;

/// A clause: at least one of the literals in `unless` must be true, as the transactions in `shown` prove.
pub(super) struct Missed {
    pub(super) unless: Vec<Literal>,
    pub(super) shown: Vec<u32>,
}

/// A condition for the visibility of one transaction to another.
#[derive(Debug, Clone, Copy)]
enum Given {
    /// Unconditional.
    Always,
    /// The first transaction precedes the second.
    Order(u32, u32),
    /// The source of a read, as chosen by the solver.
    Chosen(Literal),
    /// The source of a read that the solver has not chosen yet: reader and read.
    Guessed(u32, u32),
}

/// A transaction that is visible to a reader, which missed it.
struct Newer {
    by: u32,
    given: Vec<Given>,
    shown: Vec<u32>,
}

/// The versions of all keys in the current order of the solver.
pub(super) struct VisibilityCheck<'a> {
    accesses: &'a Accesses,
    visible: Visible,
    allows_phantoms: bool,
    /// The previous transaction in the session of each transaction.
    session: Vec<Option<u32>>,
    /// Whether real time makes transactions visible.
    in_real_time: bool,
    /// The writes to each key in commit order, and the rank of each write.
    versions: Vec<Vec<u32>>,
    ranks: Vec<u32>,
    /// For each key, the completed writers in the order of their completions, each with the last invoked one so
    /// far. Empty if real time does not count.
    completed: Vec<Vec<(u32, u32)>>,
    /// For ambiguous reads, the possible writes, each with the literal that selects it.
    choices: FxHashMap<u32, Vec<(Literal, u32)>>,
    /// Number of writes and transactions examined.
    pub(super) effort: u64,
}

impl<'a> VisibilityCheck<'a> {
    pub(super) fn new(accesses: &'a Accesses, level: Isolation) -> Self {
        let mut versions = vec![Vec::new(); accesses.versions.len()];
        for (number, write) in (0..).zip(&accesses.writes) {
            versions[write.key as usize].push(number);
        }
        let mut session = vec![None; accesses.transactions.len()];
        if level.scope() >= Scope::Process {
            for (before, place) in sessions(accesses) {
                session[place as usize] = Some(before);
            }
        }
        let in_real_time = level.scope() == Scope::RealTime;
        Self {
            accesses,
            visible: level.visible(),
            allows_phantoms: level.allows_phantoms(),
            session,
            in_real_time,
            completed: if in_real_time { completed(accesses) } else { Vec::new() },
            versions,
            ranks: vec![0; accesses.writes.len()],
            choices: FxHashMap::default(),
            effort: 0,
        }
    }

    /// The clauses that the current order of the solver violates; empty if the level allows the order. `is_over` tells
    /// from the effort whether to give up.
    pub(super) fn missed(
        &mut self,
        solver: &mut Solver,
        is_over: impl Fn(u64) -> bool,
    ) -> Result<Vec<Missed>, Exhausted> {
        let mut missed = Vec::new();
        if misses_nothing(self.accesses, self.visible) {
            return Ok(missed);
        }
        self.sort(solver);
        let inversions =
            self.accesses.key_order.map(|order| order.inversions(self.accesses, &self.ranks));
        for (earlier, later) in inversions.unwrap_or_default() {
            let (by, shown) = (self.accesses.by(earlier.version), vec![earlier.by, later.by]);
            self.tell(solver, later.version, Newer { by, given: Vec::new(), shown }, &mut missed);
        }
        let completed = self.latest_completed(solver);
        for reader in self.accesses.places() {
            for read in self.accesses.of(reader).reads.clone() {
                if is_over(self.effort) {
                    return Err(Exhausted);
                }
                let Some((found, given)) = self.found(solver, (reader, read)) else {
                    self.choose(solver, (reader, read), &mut missed);
                    continue;
                };
                if self.allows_phantoms && self.accesses.reads[read as usize].by_predicate {
                    continue;
                }
                let Some(newer) = self.newer(solver, (reader, read), found) else { continue };
                let completed = completed.get(reader as usize).copied().flatten();
                if let Some(mut newer) = self.seen(solver, (reader, read), (newer, completed)) {
                    newer.given.push(given);
                    newer.shown.push(reader);
                    self.tell(solver, found, newer, &mut missed);
                }
            }
        }
        Ok(missed)
    }

    fn sort(&mut self, solver: &Solver) {
        for versions in &mut self.versions {
            versions.sort_unstable_by_key(|write| solver.place(self.accesses.by(*write)));
            for (rank, write) in (0..).zip(versions) {
                self.ranks[*write as usize] = rank;
            }
        }
        self.effort += (self.accesses.writes.len() + self.accesses.reads.len()) as u64;
    }

    /// For each transaction, the last one in the order that completed before it was invoked. Empty if real time
    /// does not count.
    fn latest_completed(&self, solver: &Solver) -> Vec<Option<u32>> {
        if !self.in_real_time || self.visible != Visible::Snapshot {
            return Vec::new();
        }
        let mut completions: Vec<(u32, u32)> = self
            .accesses
            .places()
            .map(|place| (self.accesses.of(place).ret, place))
            .filter(|(ret, place)| *ret != OPEN && !self.accesses.untimed.contains(place))
            .collect();
        completions.sort_unstable();
        let mut completions = completions.into_iter().peekable();
        let mut latest: Option<u32> = None;
        let of = |place: u32| {
            let call = self.accesses.of(place).call;
            while let Some((_, completed)) = completions.next_if(|(ret, _)| *ret < call) {
                let is_later = latest.is_none_or(|l| solver.place(l) < solver.place(completed));
                latest = if is_later { Some(completed) } else { latest };
            }
            latest.filter(|_| !self.accesses.untimed.contains(&place))
        };
        self.accesses.places().map(of).collect()
    }

    /// The write that a read observed. If several are possible and none is chosen, assumes the latest one before
    /// the reader; `None` if there is none.
    fn found(&self, solver: &Solver, (reader, read): (u32, u32)) -> Option<(u32, Given)> {
        let writes = match &self.accesses.reads[read as usize].found {
            Found::Write(write) => return Some((*write, Given::Always)),
            Found::OneOf(writes) => writes,
        };
        if let Some(choices) = self.choices.get(&read) {
            let chosen = choices.iter().find(|(chosen, _)| solver.is_true(*chosen));
            return chosen.map(|(chosen, write)| (*write, Given::Chosen(*chosen)));
        }
        // 0 for the initial value, which precedes all writes.
        let place = |write: u32| match write {
            INITIAL => 0,
            _ => solver.place(self.accesses.by(write)) + 1,
        };
        let before = writes.iter().copied().filter(|write| place(*write) <= solver.place(reader));
        let latest = before.max_by_key(|write| place(*write))?;
        Some((latest, Given::Guessed(reader, read)))
    }

    /// The transaction that proves by real time that a read cannot have observed a write.
    fn out_of_time(&self, write: u32, (reader, read): (u32, u32)) -> Option<u32> {
        let completed = self.completed.get(self.accesses.reads[read as usize].key as usize)?;
        if self.accesses.untimed.contains(&reader) {
            return None;
        }
        let call = self.accesses.of(reader).call;
        let before = completed.partition_point(|(by, _)| self.accesses.of(*by).ret < call);
        let latest = before.checked_sub(1).map(|last| completed[last].1);
        self.accesses.is_out_of_time(write, reader, latest).then(|| latest.unwrap_or(reader))
    }

    /// Lets the solver choose the write that a read observed.
    fn choose(
        &mut self,
        solver: &mut Solver,
        (reader, read): (u32, u32),
        missed: &mut Vec<Missed>,
    ) {
        let Found::OneOf(writes) = &self.accesses.reads[read as usize].found else { return };
        if self.choices.contains_key(&read) {
            return;
        }
        let by = |write: u32| (write != INITIAL).then(|| self.accesses.by(write));
        self.effort += writes.len() as u64;
        // The solver tries the first literal first.
        let place = solver.place(reader);
        let distance = |by: Option<u32>| by.map_or(place, |by| solver.place(by).abs_diff(place));
        let mut shown: Vec<u32> = writes.iter().filter_map(|write| by(*write)).collect();
        let excluded = writes.iter().filter_map(|write| self.out_of_time(*write, (reader, read)));
        shown.extend(excluded.chain([reader]));
        let possible = writes.iter().filter(|w| self.out_of_time(**w, (reader, read)).is_none());
        let mut writes: Vec<u32> = possible.copied().collect();
        writes.sort_by_key(|write| distance(by(*write)));
        let choices: Vec<_> = writes.iter().map(|write| (solver.choice(), *write)).collect();
        missed.push(Missed { unless: choices.iter().map(|(chosen, _)| *chosen).collect(), shown });
        for (chosen, write) in &choices {
            if let Some(by) = by(*write) {
                let unless = vec![!*chosen, solver.before(by, reader)];
                missed.push(Missed { unless, shown: vec![by, reader] });
            }
        }
        self.choices.insert(read, choices);
    }

    /// The transaction that overwrote the version that a read observed, if it precedes the reader.
    fn newer(&self, solver: &Solver, (reader, read): (u32, u32), found: u32) -> Option<u32> {
        let key = self.accesses.reads[read as usize].key as usize;
        let rank = if found == INITIAL { 0 } else { self.ranks[found as usize] as usize + 1 };
        let newer = self.accesses.by(*self.versions[key].get(rank)?);
        (solver.place(newer) < solver.place(reader)).then_some(newer)
    }

    /// A transaction that is visible to a read and wrote the key no earlier than `newer`, the first writer after
    /// the observed version.
    fn seen(
        &mut self,
        solver: &Solver,
        (reader, read): (u32, u32),
        (newer, completed): (u32, Option<u32>),
    ) -> Option<Newer> {
        let everything =
            Newer { by: newer, given: vec![Given::Order(newer, reader)], shown: vec![] };
        match self.visible {
            Visible::Nothing | Visible::Read => None,
            Visible::Everything => Some(everything),
            Visible::Replaced => {
                let later = self.accesses.of(reader).reads.end - read;
                self.effort += u64::from(later) / VISIBLE_PER_NODE;
                self.replaces(reader, read).then_some(everything)
            }
            Visible::Snapshot => {
                let (last, given) = self.last_seen(solver, reader, completed)?;
                let follows = match solver.place(newer).cmp(&solver.place(last)) {
                    std::cmp::Ordering::Less => Given::Order(newer, last),
                    std::cmp::Ordering::Equal => Given::Always,
                    std::cmp::Ordering::Greater => return None,
                };
                Some(Newer { by: newer, given: vec![given, follows], shown: vec![last] })
            }
            Visible::Conflicts => self
                .path(solver, (reader, read), newer)
                .or_else(|| self.conflicting(solver, (reader, read), newer)),
            _ => self.path(solver, (reader, read), newer),
        }
    }

    /// A writer of the key, from `newer` on, that precedes the reader and also wrote one of the keys that it writes.
    fn conflicting(
        &mut self,
        solver: &Solver,
        (reader, read): (u32, u32),
        newer: u32,
    ) -> Option<Newer> {
        let accesses = self.accesses;
        let (key, own) = (accesses.reads[read as usize].key, accesses.writes_of(reader));
        own.first()?;
        let rank = self.ranks[accesses.write_to(newer, key)? as usize] as usize;
        let writers = self.versions[key as usize][rank..].iter().map(|write| accesses.by(*write));
        let by = writers.take_while(|by| solver.place(*by) < solver.place(reader)).find(|by| {
            self.effort += own.len() as u64;
            own.iter().any(|write| accesses.write_to(*by, write.key).is_some())
        })?;
        Some(Newer { by, given: vec![Given::Order(by, reader)], shown: Vec::new() })
    }

    /// Whether the reader also wrote the key, and this is its last read of it.
    fn replaces(&self, reader: u32, read: u32) -> bool {
        let key = self.accesses.reads[read as usize].key;
        self.accesses.write_to(reader, key).is_some() && self.accesses.is_last_read(reader, read)
    }

    /// The last transaction in the order that a transaction's snapshot must contain.
    fn last_seen(
        &self,
        solver: &Solver,
        reader: u32,
        completed: Option<u32>,
    ) -> Option<(u32, Given)> {
        let sources = self.accesses.of(reader).reads.clone().filter_map(|read| {
            let (found, given) = self.found(solver, (reader, read))?;
            (found != INITIAL).then(|| (self.accesses.by(found), given))
        });
        let before = completed.into_iter().chain(self.session[reader as usize]);
        // `max_by_key` returns the last of several reasons for the same transaction, which is the least
        // conditional.
        let overwritten = self.overwritten(reader).map(|by| (by, Given::Order(by, reader)));
        let all = overwritten.chain(sources).chain(before.map(|by| (by, Given::Always)));
        all.max_by_key(|(by, _)| solver.place(*by))
    }

    /// The transactions whose versions a transaction overwrote.
    fn overwritten(&self, writer: u32) -> impl Iterator<Item = u32> + '_ {
        self.accesses.of(writer).writes.clone().filter_map(|write| {
            let rank = self.ranks[write as usize].checked_sub(1)?;
            let key = self.accesses.writes[write as usize].key;
            Some(self.accesses.by(self.versions[key as usize][rank as usize]))
        })
    }

    /// Searches the transactions visible to a read backwards, as far as they do not precede `newer` in the order.
    fn path(&mut self, solver: &Solver, of: (u32, u32), newer: u32) -> Option<Newer> {
        let (reader, read) = of;
        let Read { key, .. } = self.accesses.reads[read as usize];
        let mut reached: FxHashMap<u32, (u32, Given)> = FxHashMap::default();
        let mut work = VecDeque::from([reader]);
        while let Some(at) = work.pop_front() {
            let visible = self.visible_to(solver, at, of);
            self.effort += 1 + visible.len() as u64 / VISIBLE_PER_NODE;
            for (before, given) in visible {
                if solver.place(before) < solver.place(newer) || reached.contains_key(&before) {
                    continue;
                }
                reached.insert(before, (at, given));
                if self.accesses.write_to(before, key).is_some() {
                    let (mut at, mut given, mut shown) = (before, Vec::new(), Vec::new());
                    while let Some((next, because)) = reached.get(&at).filter(|_| at != reader) {
                        given.push(*because);
                        shown.push(at);
                        at = *next;
                    }
                    return Some(Newer { by: before, given, shown });
                }
                work.push_back(before);
            }
        }
        None
    }

    /// The transactions that a transaction makes visible to a read in one step.
    fn visible_to(
        &self,
        solver: &Solver,
        at: u32,
        (reader, read): (u32, u32),
    ) -> Vec<(u32, Given)> {
        let session = self.session[at as usize].map(|before| (before, Given::Always));
        let mut visible: Vec<(u32, Given)> = session.into_iter().collect();
        let mut reads = self.accesses.of(at).reads.clone();
        match self.visible {
            Visible::Earlier if at == reader => reads.end = read,
            Visible::Earlier | Visible::Sources | Visible::Conflicts if at != reader => {
                // Transactions visible to a source are not visible here, only those of the reader's own process.
                let is_own = self.accesses.of(at).process == self.accesses.of(reader).process;
                return if is_own { visible } else { Vec::new() };
            }
            Visible::Dependencies => {
                let overwritten = self.overwritten(at);
                visible.extend(overwritten.map(|by| (by, Given::Order(by, at))));
            }
            _ => {}
        }
        for source in reads {
            let Some((found, given)) = self.found(solver, (at, source)) else { continue };
            if found == INITIAL {
                continue;
            }
            if self.accesses.shows_all && self.visible != Visible::Dependencies {
                let key = self.accesses.reads[source as usize].key as usize;
                let shown = &self.versions[key][..=self.ranks[found as usize] as usize];
                visible.extend(shown.iter().map(|write| (self.accesses.by(*write), given)));
            } else {
                visible.push((self.accesses.by(found), given));
            }
        }
        visible
    }

    /// Adds a clause for a missed write, or lets the solver choose the sources on which it depends.
    fn tell(&mut self, solver: &mut Solver, found: u32, newer: Newer, missed: &mut Vec<Missed>) {
        let Newer { by, given, mut shown } = newer;
        let (mut unless, mut is_guessed) = (Vec::new(), false);
        for given in given {
            match given {
                Given::Always => {}
                Given::Order(first, then) => unless.push(solver.before(then, first)),
                Given::Chosen(chosen) => unless.push(!chosen),
                Given::Guessed(reader, read) => {
                    is_guessed = true;
                    self.choose(solver, (reader, read), missed);
                }
            }
        }
        if is_guessed {
            return;
        }
        shown.push(by);
        if found != INITIAL {
            let found = self.accesses.by(found);
            unless.push(solver.before(by, found));
            shown.push(found);
        }
        missed.push(Missed { unless, shown });
    }
}

/// For each key, the completed writers in the order of their completions, each with the last invoked one so far.
fn completed(accesses: &Accesses) -> Vec<Vec<(u32, u32)>> {
    let mut completed = vec![Vec::new(); accesses.versions.len()];
    if !accesses.is_ambiguous() {
        return completed;
    }
    let counts = |by: u32| accesses.of(by).ret != OPEN && !accesses.untimed.contains(&by);
    for write in accesses.writes.iter().filter(|write| counts(write.by)) {
        completed[write.key as usize].push((write.by, write.by));
    }
    for writers in &mut completed {
        writers.sort_unstable_by_key(|(by, _)| accesses.of(*by).ret);
        let mut latest = 0;
        for (by, last) in writers {
            // Transactions are in the order of their invocations.
            latest = latest.max(*by);
            *last = latest;
        }
    }
    completed
}

/// Whether no read can miss a visible write, as long as it follows the writes that it is known to have observed.
pub(super) fn misses_nothing(accesses: &Accesses, visible: Visible) -> bool {
    accesses.key_order.is_none()
        && (visible == Visible::Nothing || (visible == Visible::Read && !accesses.is_ambiguous()))
}
