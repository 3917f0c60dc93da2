//! Whether the final balances of banks follow from their transfers. A bank that forgets all of them keeps its total, too.

use std::collections::{BTreeMap, BTreeSet};

use quorate_checker::{Datum, EventKind};
use quorate_harness::client::{
    Action, GROUP_SIZE, OPENING_BALANCE, Operation, Procedure, Response,
};
use quorate_harness::protocol::{Key, Object, Value};
use quorate_workload::Workload;

/// With more transfers of unknown outcome, some choice of them explains too many balances to show a loss.
const UNKNOWN_MAX: usize = 12;

pub(crate) type Balances = [Value; GROUP_SIZE as usize];

/// The transfers of all banks of a run.
#[derive(Debug, Clone, Default)]
pub struct Ledgers {
    pub(crate) banks: BTreeMap<Key, Ledger>,
    is_final: bool,
}

#[derive(Debug, Clone)]
pub(crate) struct Ledger {
    /// The balances after all acknowledged transfers, and their number.
    pub(crate) expected: Balances,
    pub(crate) acknowledged: u64,
    /// What each transfer of unknown outcome would add to the balances.
    pub(crate) unknown: Vec<Balances>,
    /// What the last round of final reads has found.
    pub(crate) found: BTreeSet<Balances>,
}

impl Ledger {
    const OPENING: Self = Self {
        expected: [OPENING_BALANCE; _],
        acknowledged: 0,
        unknown: Vec::new(),
        found: BTreeSet::new(),
    };

    /// Whether some final read has the acknowledged transfers and a choice of the others; `None` if there are too many
    /// others. Further reads may be stale.
    pub(crate) fn is_explained(&self) -> Option<bool> {
        (self.unknown.len() <= UNKNOWN_MAX).then(|| {
            let mut possible = vec![self.expected];
            for change in &self.unknown {
                possible.extend(possible.clone().into_iter().map(|before| sum(before, *change)));
            }
            possible.iter().any(|balances| self.found.contains(balances))
        })
    }
}

impl Ledgers {
    /// `None` unless the clients use banks on a real store that must keep its transfers.
    pub(crate) fn new(workload: &Workload) -> Option<Self> {
        let must_last = workload.own_server().is_some() || workload.durability().is_required();
        let has_banks = workload.clients.registers.object == Object::Bank;
        (has_banks && must_last && workload.is_real()).then(Self::default)
    }

    /// Notes that a round of final reads begins.
    pub(crate) fn settle(&mut self) {
        self.is_final = true;
        self.banks.values_mut().for_each(|bank| bank.found.clear());
    }

    pub(crate) fn add(&mut self, operation: Operation, kind: EventKind, response: &Response) {
        let bank = self.banks.entry(operation.key).or_insert(Ledger::OPENING);
        match (operation.action, response) {
            _ if kind == EventKind::Fail => {}
            (Action::Call(Procedure::Transfer { from, to, amount }), _) => {
                let mut change = [0; _];
                (change[usize::from(from)], change[usize::from(to)]) = (-amount, amount);
                if kind == EventKind::Info {
                    bank.unknown.push(change);
                    return;
                }
                bank.expected = sum(bank.expected, change);
                bank.acknowledged += 1;
                // Earlier reads cannot have it.
                bank.found = bank.found.iter().map(|found| sum(*found, change)).collect();
            }
            (_, Response::Answer(answer)) if self.is_final => bank.found.extend(balances(answer)),
            _ => {}
        }
    }

    /// Whether the final reads of some bank contradict its transfers so far.
    pub(crate) fn is_any_wrong(&self) -> bool {
        self.banks.values().any(|bank| !bank.found.is_empty() && bank.is_explained() == Some(false))
    }
}

fn sum(one: Balances, other: Balances) -> Balances {
    std::array::from_fn(|account| one[account].saturating_add(other[account]))
}

fn balances(answer: &Datum) -> Option<Balances> {
    let Datum::List(all) = answer else { return None };
    let integer = |datum: &Datum| if let Datum::Int(value) = datum { Some(*value) } else { None };
    all.iter().map(integer).collect::<Option<Vec<Value>>>()?.try_into().ok()
}
