//! Checks histories of transactions over several keys against isolation levels.
//!
//! Two kinds of transactions are supported, in the form of Jepsen's workloads: appends to lists, where reads reveal
//! the order of the versions (Kingsbury and Alvaro, "Elle: inferring isolation anomalies from experimental
//! observations", VLDB 2020); and registers, where reads only identify the observed write. A level holds if it
//! allows some commit order; a [solver](solver) finds one or proves that there is none. So every result is exact:
//! either a commit order of all transactions, or a few transactions that have none.

mod accesses;
mod argument;
mod builder;
mod commit_order;
mod first_order;
mod history;
mod isolation;
mod key_order;
mod lists;
mod local_anomalies;
mod missed;
mod objects;
mod order;
mod precedences;
mod predicate;
mod prefix;
mod registers;
mod sightings;
mod solver;

pub(crate) use argument::{Argument, Lemma, Link, Premise, Why};
pub(crate) use builder::TransactionBuilder;
pub(crate) use history::{Act, Kind, Step, TransactionHistory};
pub use isolation::Isolation;
pub(crate) use isolation::Visible;
pub(crate) use local_anomalies::LocalAnomaly;
pub(crate) use sightings::{HalfApplied, Sightings};

use std::sync::{Arc, Mutex, PoisonError};

use accesses::{Accesses, Found, Read};
use commit_order::{Searched, search};

use crate::anomaly::{Anomaly, Scope};
use crate::effort::Effort;
use crate::model::MultiRegister;
use crate::verdict::{Budget, GaveUp, OutOf, Proof};

/// The objects that the transactions access.
#[derive(Debug, Clone)]
pub(crate) enum Workload {
    /// Lists: append and read.
    Lists,
    /// Registers: write and read.
    Registers(MultiRegister),
}

/// The evidence that a level is violated. Transactions are indices in the history.
#[derive(Debug, Clone)]
pub(crate) struct Evidence {
    pub(crate) anomaly: Anomaly,
    pub(crate) transactions: Vec<u32>,
    pub(crate) reason: Reason,
    /// Whether every transaction is necessary.
    pub(crate) is_minimal: bool,
}

#[derive(Debug, Clone)]
pub(crate) enum Reason {
    Local(LocalAnomaly),
    /// The transactions have no commit order.
    Argument(Argument),
    /// As above, but only an exhaustive search proves it, not cycles.
    NoOrder,
}

/// The result for an isolation level: a commit order, or the evidence that it is violated. Without a number of steps,
/// a search that gave up means that the level is undecidable for this history, whatever the budget.
pub(crate) type LevelProof = Proof<Evidence>;

/// Lazily computed results for every isolation level of a history.
pub(crate) struct Levels {
    /// The reason why the history cannot be judged, if it cannot.
    accesses: Result<Accesses, &'static str>,
    local_anomalies: Vec<LocalAnomaly>,
    has_real_time: bool,
    /// The results so far.
    known: Mutex<Vec<(Isolation, Arc<LevelProof>)>>,
}

impl Levels {
    /// Determines the reads-from relations. With `allows_internal`, a transaction may miss its own writes.
    pub(crate) fn new(
        history: &TransactionHistory,
        workload: &Workload,
        allows_internal: bool,
    ) -> Self {
        let read = match workload {
            Workload::Lists => lists::accesses(history, allows_internal),
            Workload::Registers(model) => registers::accesses(history, model, allows_internal),
        };
        let (accesses, mut local_anomalies) = match read {
            Ok((accesses, local_anomalies))
                if accesses.key_order.is_some() && accesses.is_ambiguous() =>
            {
                (
                    Err("a key has the same value twice, so its order cannot be checked"),
                    local_anomalies,
                )
            }
            Ok((accesses, local_anomalies)) => (Ok(accesses), local_anomalies),
            Err(why) => (Err(why), Vec::new()),
        };
        local_anomalies.extend(accesses.as_ref().ok().and_then(local_anomalies::lost_update));
        // The most severe first: those that the weakest levels forbid.
        local_anomalies.sort_by_key(|local| {
            let allowed = |level: &Isolation| !level.forbids(local.anomaly());
            Isolation::ALL.iter().filter(|level| allowed(level)).count()
        });
        let has_real_time = history.has_real_time;
        Self { accesses, local_anomalies, has_real_time, known: Mutex::default() }
    }

    /// The reason why the history can or cannot be decided.
    pub(crate) fn why(&self) -> &'static str {
        match &self.accesses {
            Err(why) => why,
            Ok(accesses) if accesses.shows_all => "reads of lists reveal the order of the appends",
            Ok(accesses) if accesses.is_ambiguous() => {
                "reads identify the writes they observed, except for values written twice"
            }
            Ok(_) => "each value is written once, so reads identify the writes they observed",
        }
    }

    /// Checks the history against a level.
    pub(crate) fn at(&self, level: Isolation, budget: Budget) -> Arc<LevelProof> {
        let has_predicates =
            |accesses: &Accesses| accesses.reads.iter().any(|read| read.by_predicate);
        let level = match level {
            Isolation::RepeatableRead if !self.accesses.as_ref().is_ok_and(has_predicates) => {
                Isolation::Serializable
            }
            level => level.checkable(self.has_real_time),
        };
        let known = self.known.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if let Some((_, proof)) = known.iter().find(|(other, _)| *other == level) {
            return Arc::clone(proof);
        }
        let proof = self.judge(level, &known, budget);
        if !matches!(&*proof, LevelProof::GaveUp(gave_up) if *gave_up != GaveUp::NOTHING) {
            let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
            known.push((level, Arc::clone(&proof)));
        }
        proof
    }

    /// The most severe violation of a history that is not strictly serializable, as far as it is cheap to find.
    pub(crate) fn worst(&self, budget: Budget) -> Arc<LevelProof> {
        let levels = [Isolation::ReadUncommitted, Isolation::ReadCommitted];
        let levels = levels.into_iter().map(|level| self.at(level, budget));
        let mut violated = levels.filter(|proof| matches!(**proof, LevelProof::Counterexample(_)));
        violated.next().unwrap_or_else(|| self.at(Isolation::StrictSerializable, budget))
    }

    /// All anomalies that one or two transactions prove on their own, without duplicates, the most severe first.
    pub(crate) fn anomalies(&self) -> Vec<Anomaly> {
        let mut anomalies: Vec<Anomaly> = Vec::new();
        for local in &self.local_anomalies {
            if !anomalies.contains(&local.anomaly()) {
                anomalies.push(local.anomaly());
            }
        }
        anomalies
    }

    fn judge(
        &self,
        level: Isolation,
        known: &[(Isolation, Arc<LevelProof>)],
        budget: Budget,
    ) -> Arc<LevelProof> {
        if let Some(local) =
            self.local_anomalies.iter().find(|local| level.forbids(local.anomaly()))
        {
            let (anomaly, transactions) = (local.anomaly(), local.transactions());
            let reason = Reason::Local(*local);
            return Arc::new(LevelProof::Counterexample(Evidence {
                anomaly,
                transactions,
                reason,
                is_minimal: true,
            }));
        }
        let Ok(accesses) = &self.accesses else {
            return Arc::new(LevelProof::GaveUp(GaveUp::NOTHING));
        };
        let settled = known.iter().find(|(other, proof)| match **proof {
            LevelProof::Linearization(_) => other.implies(level),
            LevelProof::Counterexample(_) => level.implies(*other),
            LevelProof::GaveUp(_) => false,
        });
        if let Some((_, proof)) = settled {
            return Arc::clone(proof);
        }
        // Transactions that violate another level often violate this one.
        let effort = Effort::of(budget);
        let shown = known.iter().find_map(|(_, proof)| match &**proof {
            LevelProof::Counterexample(evidence) => {
                shown_by(accesses, level, &evidence.transactions, &effort)
            }
            _ => None,
        });
        if let Some(evidence) = shown {
            return Arc::new(LevelProof::Counterexample(evidence));
        }
        let searched = shortcut(accesses, level, budget, &effort);
        Arc::new(match searched.unwrap_or_else(|| search(accesses, level, budget)) {
            Searched::Order(order) => LevelProof::Linearization(
                order.iter().map(|place| accesses.of(*place).number).collect(),
            ),
            Searched::Impossible(places) => {
                let places = simplest(accesses, level, &places, &effort);
                LevelProof::Counterexample(evidence(accesses, level, &places, &effort))
            }
            Searched::GaveUp => {
                let gave_up = if budget.cancel.is_requested() {
                    GaveUp { out_of: OutOf::Time, ..GaveUp::NOTHING }
                } else {
                    GaveUp { steps: budget.steps, ..GaveUp::NOTHING }
                };
                LevelProof::GaveUp(gave_up)
            }
        })
    }
}

/// The steps of a short search, besides one for each access.
const STEPS_QUICK: u64 = 20_000;
/// Enough for a guided search among a hundred clients.
const GUIDED_STEPS_PER_ACCESS: u64 = 20;

/// Decides a level that does not respect real time, if a short search or a [`guided`] one can.
fn shortcut(
    accesses: &Accesses,
    level: Isolation,
    budget: Budget,
    effort: &Effort,
) -> Option<Searched> {
    let is_polynomial = level.visible() < Visible::Conflicts;
    if is_polynomial || level.scope() == Scope::RealTime {
        return None;
    }
    let at_most = |steps: u64| Budget { steps: steps.min(budget.steps), ..budget };
    match search(accesses, level, at_most(STEPS_QUICK + accesses.count())) {
        Searched::GaveUp => {
            let steps = (GUIDED_STEPS_PER_ACCESS * accesses.count()).max(budget.steps / 8);
            guided(accesses, level, at_most(steps), effort)
        }
        searched => Some(searched),
    }
}

/// How often real time is relaxed around a contradiction.
const RELAXED_MAX: u32 = 20;

/// Searches for an order that also respects real time, apart from the transactions that rule this out. Most stores commit
/// in real time, which leaves few orders to try. `None` if this decides nothing.
fn guided(
    accesses: &Accesses,
    level: Isolation,
    budget: Budget,
    effort: &Effort,
) -> Option<Searched> {
    let mut timed = accesses.clone();
    for _ in 0..RELAXED_MAX {
        let places = match search(&timed, level.in_real_time(), budget) {
            Searched::Order(order) => return Some(Searched::Order(order)),
            Searched::Impossible(places) => places,
            Searched::GaveUp => return None,
        };
        if let Some(places) = impossible(accesses, level, &places, effort) {
            return Some(Searched::Impossible(places));
        }
        let before = timed.untimed.len();
        // A replica that lags answers thousands of transactions that only read, too many to find one by one.
        let only_reads = |place: &u32| accesses.writes_of(*place).is_empty();
        if places.iter().any(|place| only_reads(place) && !timed.untimed.contains(place)) {
            timed.untimed.extend(accesses.places().filter(only_reads));
        } else {
            timed.untimed.extend(places);
        }
        if timed.untimed.len() == before || level.scope() == Scope::Process {
            return None;
        }
    }
    None
}

/// Larger counterexamples are neither minimised one transaction at a time nor explained by cycles.
const MINIMISED_MAX: usize = 100;

/// Maximum number of steps for checking a few transactions.
const STEPS_SMALL: u64 = 100_000;

/// Number of accesses to look at when the history is restricted to these transactions.
fn size(accesses: &Accesses, places: &[u32]) -> usize {
    let sources = |read: &Read| match &read.found {
        Found::Write(_) => 1,
        Found::OneOf(writes) => writes.len() * places.len(),
    };
    let reads = places.iter().flat_map(|place| accesses.reads_of(*place));
    accesses.versions.len() + accesses.writes.len() + reads.map(sources).sum::<usize>()
}

/// Whether a few transactions, given by their indices, have no order that the level allows. Returns those that
/// prove it.
fn impossible(
    accesses: &Accesses,
    level: Isolation,
    places: &[u32],
    effort: &Effort,
) -> Option<Vec<u32>> {
    let budget = effort.next_search(size(accesses, places)).ok()?;
    let part = accesses.restricted_to(places, level.scope() == Scope::RealTime);
    let small = Budget { steps: STEPS_SMALL.min(budget.steps), ..budget };
    let Searched::Impossible(shown) = search(&part, level, small) else { return None };
    let shown: Vec<u32> = shown.into_iter().map(|place| places[place as usize]).collect();
    if shown.len() == places.len() {
        return Some(shown);
    }
    // Transactions that rule out a source by real time may be missing from the reduced set.
    impossible(accesses, level, &shown, effort).or_else(|| Some(places.to_vec()))
}

/// Removes transactions while the others still have no valid order.
fn smallest(accesses: &Accesses, level: Isolation, places: &[u32], effort: &Effort) -> Vec<u32> {
    let all = places;
    // Real time may only rule out sources by transactions that remain at the end.
    let part = accesses.restricted_to(all, false);
    let accesses = &part;
    let mut places: Vec<u32> = part.places().collect();
    if let Some(fewer) = impossible(accesses, level, &places, effort) {
        places = fewer;
    }
    let mut kept = 0;
    while kept < places.len() && places.len() <= MINIMISED_MAX {
        let mut fewer = places.clone();
        fewer.remove(kept);
        match impossible(accesses, level, &fewer, effort) {
            Some(fewer) => places = fewer,
            None => kept += 1,
        }
    }
    places.into_iter().map(|place| all[place as usize]).collect()
}

/// A counterexample of so many transactions is easy to read and to verify.
const SIMPLE_MAX: usize = 6;
/// How often a simpler counterexample is looked for in each way, and among how many successive transactions.
const FURTHER_MAX: usize = 20;
const FURTHER_AMONG: u32 = 2_000;

/// A minimal counterexample. The search ends at the first contradiction in the order, with any proof of it, which may be
/// intricate. So a simpler contradiction that follows soon is preferred, and then a simpler proof.
fn simplest(accesses: &Accesses, level: Isolation, places: &[u32], effort: &Effort) -> Vec<u32> {
    let stretch = |from: u32| from..(from + FURTHER_AMONG).min(accesses.transactions.len() as u32);
    let among = |places: Vec<u32>| {
        Some(smallest(accesses, level, &impossible(accesses, level, &places, effort)?, effort))
    };
    let middle = |places: &[u32]| (places.len() > SIMPLE_MAX).then(|| places[places.len() / 2]);
    let first = smallest(accesses, level, places, effort);
    let all = std::iter::successors(Some(first), |last| among(stretch(middle(last)?).collect()));
    let mut best = all.take(FURTHER_MAX).min_by_key(Vec::len).unwrap_or_default();
    for attempt in 0..FURTHER_MAX {
        let (Some(middle), Some(avoided)) = (middle(&best), best.get(attempt)) else { break };
        let around = stretch(middle.saturating_sub(FURTHER_AMONG / 2));
        let other = among(around.filter(|place| place != avoided).collect());
        best = other.filter(|other| other.len() < best.len()).unwrap_or(best);
    }
    best
}

/// The evidence that a few transactions violate a level: the most severe anomaly, which the weakest level reveals.
fn evidence(accesses: &Accesses, level: Isolation, places: &[u32], effort: &Effort) -> Evidence {
    let is_small = places.len() <= MINIMISED_MAX;
    let is_minimal = is_small && effort.look_at(0).is_ok();
    let weakest = Isolation::ALL.into_iter().rev();
    let weakest = weakest.filter(|weaker| is_small && level.implies(*weaker));
    let mut arguments = weakest.filter_map(|level| {
        effort.look_at(size(accesses, places)).ok()?;
        let part = accesses.restricted_to(places, level.scope() == Scope::RealTime);
        argument::argue(&part, level, effort)
    });
    let transactions = places.iter().map(|place| accesses.of(*place).number).collect();
    let (anomaly, reason) = match arguments.next() {
        Some(argument) => (argument.anomaly(), Reason::Argument(argument)),
        None => (Anomaly::Contradiction, Reason::NoOrder),
    };
    Evidence { anomaly, transactions, reason, is_minimal }
}

/// Reuses the transactions that violate another level if they violate this one too.
fn shown_by(
    accesses: &Accesses,
    level: Isolation,
    numbers: &[u32],
    effort: &Effort,
) -> Option<Evidence> {
    let place = |number: &u32| {
        accesses.transactions.binary_search_by_key(number, |transaction| transaction.number)
    };
    let mut places: Vec<u32> = numbers.iter().filter_map(|n| Some(place(n).ok()? as u32)).collect();
    places.sort_unstable();
    // Two incompatible reads may be of one transaction.
    places.dedup();
    let places = impossible(accesses, level, &places, effort)?;
    Some(evidence(accesses, level, &smallest(accesses, level, &places, effort), effort))
}
