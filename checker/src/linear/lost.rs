//! Evidence that an acknowledged write is gone, and was not only missed by replicas that lag.

use super::item::{Action, InternedRules, Item};
use super::stale::{Index, Stale};
use crate::function::Function;
use crate::history::Op;
use crate::value::ValueId;

/// The first operation on a register that shows a lost write, with that write. `settled` is the position after which
/// the last final reads begin, if the history marks them. Without that mark, the last reads may have gone to replicas
/// that lag, or the history may have been cut short.
pub(super) fn find(ops: &[Op], interned: InternedRules, settled: Option<u32>) -> Option<Stale> {
    let items: Vec<Item> = interned.items(ops).collect();
    let register = Register { ops, interned, index: Index::new(items.iter().copied()) };
    let mut found: Vec<Stale> = items.iter().filter_map(|item| register.built_on(item)).collect();
    if let Some(settled) = settled {
        let is_read = |item: &Item| ops[item.op as usize].function() == Function::Read;
        for reads in items.split(|item| !is_read(item)) {
            let first = reads.iter().position(|read| ops[read.op as usize].is_final_read());
            found.extend(first.into_iter().flat_map(|first| register.missed_by(&reads[first..])));
            // An earlier round may still have reached a deposed primary, which discards its writes later.
            let is_last = |read: &Item| {
                let op = &ops[read.op as usize];
                op.is_final_read() && op.call > settled
            };
            let last = reads.iter().position(is_last);
            found.extend(last.into_iter().flat_map(|last| register.missed_by(&reads[last..])));
        }
    }
    found.into_iter().min_by_key(|stale| stale.read)
}

struct Register<'a> {
    ops: &'a [Op],
    interned: InternedRules,
    index: Index,
}

impl Register<'_> {
    /// The write that a successful compare-and-set skipped, if no later operation saw it either.
    fn built_on(&self, item: &Item) -> Option<Stale> {
        let stale = self.index.stale(item).filter(|_| matches!(item.action, Action::Cas(..)))?;
        (!self.is_seen_after(stale, item.ret)).then_some(stale)
    }

    /// These reads, if they are several, all are stale, and no later operation saw what they missed.
    fn missed_by(&self, reads: &[Item]) -> Vec<Stale> {
        let all: Option<Vec<Stale>> = reads.iter().map(|read| self.index.stale(read)).collect();
        let is_gone = |all: &Vec<Stale>| {
            all.len() > 1 && all.iter().all(|stale| !self.is_seen_after(*stale, reads[0].call))
        };
        all.filter(is_gone).unwrap_or_default()
    }

    fn value(&self, stale: Stale) -> Option<ValueId> {
        let write = stale.missed as usize;
        self.interned.item(write, &self.ops[write])?.action.leaves()
    }

    fn is_seen_after(&self, stale: Stale, position: u32) -> bool {
        self.value(stale).is_some_and(|value| self.index.is_seen_after(value, position))
    }
}

#[cfg(test)]
mod tests {
    use crate::{Anomaly, Budget, Builder, Proof, Reader, RegisterOptions, check};

    /// The anomaly of operations in a row after `w1` and `w2`: `PROCESS` followed by `wVALUE`, `rVALUE` or `cFROM,TO`; or
    /// `settled`.
    fn anomaly(operations: &str) -> Anomaly {
        let mut text = String::new();
        for operation in ["0w1", "0w2"].into_iter().chain(operations.split(' ')) {
            if operation == "settled" {
                text += "{\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"settled\"}\n";
                continue;
            }
            let (process, value) = (&operation[..1], &operation[2..]);
            let (f, value) = match &operation[1..2] {
                "w" => ("write", value.to_owned()),
                "r" => ("read", value.to_owned()),
                _ => ("cas", format!("[{value}]")),
            };
            for kind in ["invoke", "ok"] {
                text += &format!(
                    "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n"
                );
            }
        }
        let mut builder = Builder::default();
        for event in Reader::new(text.as_bytes(), None).unwrap() {
            builder.push(&event.unwrap()).unwrap();
        }
        let report = check(&builder.finish(), &RegisterOptions::default(), Budget::GENEROUS);
        let Proof::Counterexample(found) = &report.keys[0].proof else { panic!("{operations}") };
        found.anomaly
    }

    #[test]
    fn a_write_is_lost_if_the_history_shows_that_it_is_gone() {
        for operations in [
            "settled 1r1 2r1",
            "1c1,3 2r3",
            "1r2 settled 1r1 2r1",
            "settled 1r2 2r1 settled 1r1 2r1",
            "settled 1r1 2r1 0w3 settled 1r3 2r3",
        ] {
            assert_eq!(anomaly(operations), Anomaly::LostWrite, "{operations}");
        }
    }

    #[test]
    fn otherwise_reads_of_old_values_are_stale() {
        for operations in [
            "1r1",
            "1r1 2r1",
            "1r1 1r1",
            "1r2 2r1 3r1",
            "1r1 2r1 1r2",
            "1r1 2r1 0w3 1r3",
            "1r1 2r1 0w3",
            "1r2 2r1 2r1",
            "1c1,3 2r2",
            "1r1 2r1 settled",
            "settled 1r2 2r1 3r1",
            "settled 1r1 2r1 settled 1r2 2r2",
        ] {
            assert_eq!(anomaly(operations), Anomaly::StaleRead, "{operations}");
        }
    }
}
