//! Online checking of one register, based on Gibbons and Korach's zones.
//!
//! A value is forgotten once it was replaced before the oldest open operation was called: observing it would be a
//! contradiction.

use std::collections::VecDeque;

use rustc_hash::FxHashMap;

use super::act::{Effect, RegisterEvent};
use crate::call::OPEN;
use crate::value::Value;

/// A value that took effect, with its write and the reads that returned it.
#[derive(Debug, Clone)]
struct Cluster {
    value: Value,
    /// The first return among its operations; [`OPEN`] if there is none yet.
    first_return: u32,
    /// The last call among its operations.
    last_call: u32,
}

/// A chain of values, each replaced by the next one in a compare-and-set. Initially a single plain write.
#[derive(Debug, Clone)]
struct Chain {
    head: Cluster,
    /// The other values in order; the last one is current.
    rest: Vec<Cluster>,
    first_return: u32,
    last_call: u32,
}

impl Chain {
    fn clusters(&self) -> impl Iterator<Item = &Cluster> {
        std::iter::once(&self.head).chain(&self.rest)
    }

    fn cluster(&mut self, place: usize) -> &mut Cluster {
        if place == 0 { &mut self.head } else { &mut self.rest[place - 1] }
    }
}

/// A write or compare-and-set whose effect has not been observed.
#[derive(Debug, Clone)]
struct UnobservedWrite {
    call: u32,
    value: Value,
    /// The value that a compare-and-set expects.
    expected: Option<Value>,
}

/// The current result for a register.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum StreamResult {
    /// Linearizable so far.
    Valid,
    /// Not linearizable since the event at this position, a completion that no order explains.
    Invalid(u32),
    /// Undecided since the event at this position, for this reason.
    Undecided(u32, &'static str),
}

/// The state of a register, limited to what can still matter.
#[derive(Debug, Clone)]
pub(super) struct Register {
    /// Calls of operations, oldest first, and whether they have ended. Starts with an open one.
    open: VecDeque<(u32, bool)>,
    /// Writes that may still return. They are few, so a linear search is faster than a map.
    unobserved: Vec<UnobservedWrite>,
    rare: Option<Box<Rare>>,
    live: Vec<Chain>,
    /// Number of chains that triggers the next cleanup.
    max_chains: usize,
    pub(super) result: StreamResult,
}

/// Data that most registers lack, stored separately to keep registers compact.
#[derive(Debug, Clone, Default)]
struct Rare {
    /// Writes and compare-and-sets of unknown outcome whose effect has not been observed, by new value.
    lost: FxHashMap<Value, UnobservedWrite>,
    /// New values of the compare-and-sets in `lost`, and of some no longer there.
    lost_cas: Vec<Value>,
    /// Number of unobserved compare-and-sets that expect each value, even if it is not in place: they would succeed
    /// if it were written again.
    expected: FxHashMap<Value, u32>,
}

/// A completion that no order explains.
struct Contradiction;

impl Register {
    pub(super) fn new(initial: Value) -> Self {
        let head = Cluster { value: initial, first_return: 0, last_call: 0 };
        let chain = Chain { head, rest: Vec::new(), first_return: 0, last_call: 0 };
        Self {
            open: VecDeque::new(),
            unobserved: Vec::new(),
            rare: None,
            live: vec![chain],
            max_chains: 2,
            result: StreamResult::Valid,
        }
    }

    /// Applies an event. Events after the first violation are ignored.
    pub(super) fn take(&mut self, act: &RegisterEvent) {
        let RegisterEvent { call, now, ref effect, .. } = *act;
        if self.result != StreamResult::Valid {
            return;
        }
        match effect {
            Effect::ReadCalled | Effect::WriteCalled { .. } => self.open.push_back((call, false)),
            Effect::Observed(_)
            | Effect::Ended
            | Effect::Failed { .. }
            | Effect::Impossible
            | Effect::Unknown(_) => self.close(call),
        }
        match effect {
            Effect::ReadCalled | Effect::Ended => {}
            Effect::WriteCalled { value, expected } => self.write(call, value, expected.clone()),
            Effect::Observed(value) => self.touch(call, now, value),
            Effect::Failed { value, met, met_another } => {
                if let Some(value) = value {
                    self.fail(now, value);
                }
                if let Some(met) = met {
                    self.touch(call, now, met);
                } else if *met_another {
                    self.give_up(now, "a failed cas does not tell which value it found");
                }
            }
            Effect::Impossible => self.refute(now),
            Effect::Unknown(value) => self.leave_open(value),
        }
    }

    /// Handles the call of a write of `value`, or of a compare-and-set from `expected` to `value`.
    fn write(&mut self, call: u32, value: &Value, expected: Option<Value>) {
        if self.rare.as_ref().is_some_and(|rare| rare.expected.contains_key(value)) {
            self.give_up(call, "a value is written while an open compare-and-set expects it");
            return;
        }
        if let Some(expected) = &expected {
            *self.rare().expected.entry(expected.clone()).or_default() += 1;
        }
        if self.find(value).is_some() || self.is_unobserved(value) {
            self.give_up(call, "a value is written again while its first write still matters");
            return;
        }
        self.unobserved.push(UnobservedWrite { call, value: value.clone(), expected });
    }

    fn rare(&mut self) -> &mut Rare {
        self.rare.get_or_insert_default()
    }

    /// Marks an operation as ended.
    fn close(&mut self, call: u32) {
        if let Ok(place) = self.open.binary_search_by_key(&call, |(call, _)| *call) {
            self.open[place].1 = true;
        }
        while self.open.front().is_some_and(|(_, closed)| *closed) {
            self.open.pop_front();
        }
    }

    /// Handles a write of unknown outcome.
    fn leave_open(&mut self, value: &Value) {
        if let Some(unobserved) = self.take_open(value) {
            let rare = self.rare();
            rare.lost_cas.extend(unobserved.expected.is_some().then(|| value.clone()));
            rare.lost.insert(value.clone(), unobserved);
        }
    }

    /// Handles a failed write, whose value must not have been observed.
    fn fail(&mut self, now: u32, value: &Value) {
        if self.take_unobserved(value).is_none() {
            self.refute(now);
        }
    }

    fn is_unobserved(&self, value: &Value) -> bool {
        self.unobserved.iter().any(|unobserved| unobserved.value == *value)
            || self.rare.as_ref().is_some_and(|rare| rare.lost.contains_key(value))
    }

    /// Whether a compare-and-set of unknown outcome may still succeed. If not, it is dropped.
    fn may_succeed(&mut self, value: &Value) -> bool {
        let lost = self.rare.as_ref().and_then(|rare| rare.lost.get(value));
        let Some(unobserved) = lost else { return false };
        let is_possible = |value: &Value| self.find(value).is_some() || self.is_unobserved(value);
        let may_succeed = unobserved.expected.as_ref().is_some_and(is_possible);
        if !may_succeed {
            self.rare().lost.remove(value);
        }
        may_succeed
    }

    fn take_open(&mut self, value: &Value) -> Option<UnobservedWrite> {
        let place = self.unobserved.iter().position(|unobserved| unobserved.value == *value)?;
        Some(self.unobserved.swap_remove(place))
    }

    /// Removes and returns an unobserved write, which was observed or failed.
    fn take_unobserved(&mut self, value: &Value) -> Option<UnobservedWrite> {
        let unobserved =
            self.take_open(value).or_else(|| self.rare.as_mut()?.lost.remove(value))?;
        if let Some(expected) = &unobserved.expected
            && let Some(rare) = &mut self.rare
            && let Some(count) = rare.expected.get_mut(expected)
        {
            *count -= 1;
            if *count == 0 {
                rare.expected.remove(expected);
            }
        }
        Some(unobserved)
    }

    /// Handles an operation called at `call` that returns at `now` and wrote or read this value.
    fn touch(&mut self, call: u32, now: u32, value: &Value) {
        if self.result == StreamResult::Valid && self.observe(call, now, value).is_err() {
            self.refute(now);
        }
        if self.live.len() > self.max_chains {
            self.forget(now);
        }
    }

    fn give_up(&mut self, now: u32, why: &'static str) {
        if self.result == StreamResult::Valid {
            self.result = StreamResult::Undecided(now, why);
            self.clear();
        }
    }

    fn refute(&mut self, now: u32) {
        if self.result == StreamResult::Valid {
            self.result = StreamResult::Invalid(now);
            self.clear();
        }
    }

    /// Drops all data, since the result is final.
    fn clear(&mut self) {
        (self.live, self.unobserved) = (Vec::new(), Vec::new());
        self.rare = None;
    }

    /// Finds the chain of a value, and its index there.
    fn find(&self, value: &Value) -> Option<(usize, usize)> {
        // The value is usually a recent one.
        self.live.iter().enumerate().rev().find_map(|(chain, clusters)| {
            let place = clusters.clusters().position(|cluster| cluster.value == *value)?;
            Some((chain, place))
        })
    }

    /// Finds a value, or activates its write on first observation. This also activates the values that its
    /// compare-and-sets expected.
    fn activate(&mut self, value: &Value) -> Result<(usize, usize), Contradiction> {
        let mut activated = Vec::new();
        let mut wanted = value.clone();
        let mut found = loop {
            if let Some(found) = self.find(&wanted) {
                break Some(found);
            }
            // This also detects a cycle of compare-and-sets, since each write is activated only once.
            let unobserved = self.take_unobserved(&wanted).ok_or(Contradiction)?;
            let head = Cluster { value: wanted, first_return: OPEN, last_call: unobserved.call };
            match unobserved.expected {
                Some(expected) => {
                    activated.push(head);
                    wanted = expected;
                }
                None => {
                    let last_call = head.last_call;
                    self.live.push(Chain { head, rest: Vec::new(), first_return: OPEN, last_call });
                    break None;
                }
            }
        };
        while let Some(cluster) = activated.pop() {
            let (number, place) = found.unwrap_or((self.live.len() - 1, 0));
            let chain = &mut self.live[number];
            if place != chain.rest.len() {
                // Two compare-and-sets replaced the same value.
                return Err(Contradiction);
            }
            chain.last_call = chain.last_call.max(cluster.last_call);
            chain.rest.push(cluster);
            found = Some((number, place + 1));
        }
        Ok(found.unwrap_or((self.live.len() - 1, 0)))
    }

    fn observe(&mut self, call: u32, now: u32, value: &Value) -> Result<(), Contradiction> {
        let (number, place) = match self.find(value) {
            Some(found) => found,
            None => self.activate(value)?,
        };
        let chain = &mut self.live[number];
        let cluster = chain.cluster(place);
        cluster.first_return = cluster.first_return.min(now);
        cluster.last_call = cluster.last_call.max(call);
        let last_call = cluster.last_call;
        let later = &chain.rest[place..];
        if later.iter().any(|later| later.first_return < last_call) {
            return Err(Contradiction);
        }
        chain.first_return = chain.first_return.min(now);
        chain.last_call = chain.last_call.max(last_call);
        let (first_return, last_call) = (chain.first_return, chain.last_call);
        let conflicts = |(other, chain): (usize, &Chain)| {
            other != number && chain.first_return < last_call && first_return < chain.last_call
        };
        if self.live.iter().enumerate().any(conflicts) { Err(Contradiction) } else { Ok(()) }
    }

    /// Drops values that can no longer be observed without a contradiction. Determines all of them before dropping
    /// any, since one may be the reason for dropping another.
    fn forget(&mut self, now: u32) {
        let oldest = self.open.front().map_or(now + 1, |(call, _)| *call);
        let replaced = |(number, chain): (usize, &Chain)| {
            let by = |(other, later): (usize, &Chain)| {
                other != number
                    && chain.first_return < later.last_call
                    && later.first_return < oldest
            };
            self.live.iter().enumerate().any(by)
        };
        let mut drop: Vec<bool> = self.live.iter().enumerate().map(replaced).collect();
        drop.reverse();
        self.live.retain(|_| !drop.pop().unwrap_or_default());
        for chain in &mut self.live {
            chain.forget(oldest);
        }
        if let Some(rare) = &mut self.rare {
            let mut lost_cas = std::mem::take(&mut rare.lost_cas);
            lost_cas.retain(|value| self.may_succeed(value));
            self.rare().lost_cas = lost_cas;
        }
        self.max_chains = 2 * self.live.len();
    }
}

impl Chain {
    /// Drops all clusters before the last one that had been observed when the oldest open operation was called.
    fn forget(&mut self, oldest: u32) {
        let Some(seen) = self.rest.iter().rposition(|cluster| cluster.first_return < oldest) else {
            return;
        };
        let mut rest = self.rest.drain(..=seen);
        if let Some(head) = rest.next_back() {
            drop(rest);
            self.head = head;
        }
    }
}
