//! Checks each consistency model by its definition: every read against the adds that it must and may include.

use std::collections::BTreeMap;

use super::super::Call;
use super::{Fit, Growing, Kind};
use crate::anomaly::Anomaly;
use crate::budget::Budget;
use crate::call::OPEN;
use crate::effort::{Effort, Exhausted};
use crate::event::NO_TIME;
use crate::hierarchy::{Consistency, Hierarchy, ModelResult, Violation};

const STRANGE: &str = "only adds and reads of the whole object are supported";
const UNCLEAR: &str = "too many possible sums of the amounts";
const TAKES_AWAY: &str = "amounts are also subtracted, so a smaller count may be newer";

/// The adds and reads of one object, by index.
struct Parts<'c, M: Growing> {
    model: &'c M,
    calls: &'c [Call<M::Op>],
    adds: Vec<u32>,
    reads: Vec<u32>,
    /// Position of the `settled` event.
    settled: Option<u32>,
    effort: &'c Effort,
}

impl<'c, M: Growing> Parts<'c, M> {
    fn new(
        model: &'c M,
        calls: &'c [Call<M::Op>],
        settled: Option<u32>,
        effort: &'c Effort,
    ) -> Result<Self, &'static str> {
        let mut parts = Self { model, calls, adds: Vec::new(), reads: Vec::new(), settled, effort };
        for (number, call) in (0..).zip(calls) {
            match model.kind(&call.op) {
                Kind::Adds => parts.adds.push(number),
                Kind::Shows => parts.reads.push(number),
                Kind::Neither => return Err(STRANGE),
            }
        }
        Ok(parts)
    }

    fn call(&self, number: u32) -> &'c Call<M::Op> {
        &self.calls[number as usize]
    }

    /// Whether every read includes the adds that `must` selects, and no adds that began after the read had ended.
    /// `must` takes the read and the add.
    fn each_read(&self, must: impl Fn(&Call<M::Op>, &Call<M::Op>) -> bool) -> ModelResult {
        let mut result = ModelResult::Holds;
        for read in &self.reads {
            match self.explained(*read, &must) {
                Ok(()) => {}
                Err(open @ ModelResult::Undecided(_)) => result = open,
                Err(broken) => return broken,
            }
        }
        result
    }

    fn explained(
        &self,
        read: u32,
        must: impl Fn(&Call<M::Op>, &Call<M::Op>) -> bool,
    ) -> Result<(), ModelResult> {
        let over = |Exhausted| ModelResult::Undecided(Exhausted::WHY);
        self.effort.look_at(self.adds.len()).map_err(over)?;
        let shown = self.call(read);
        let may = self.adds.iter().copied().filter(|add| self.call(*add).call < shown.ret);
        let (required, optional): (Vec<u32>, Vec<u32>) =
            may.partition(|add| must(shown, self.call(*add)));
        let ops = |numbers: &[u32]| numbers.iter().map(|n| &self.call(*n).op).collect::<Vec<_>>();
        match self.model.fit(&shown.op, &ops(&required), &ops(&optional), self.effort) {
            Fit::Fits => Ok(()),
            Fit::Unclear => Err(ModelResult::Undecided(UNCLEAR)),
            Fit::Misses(place) => {
                Err(ModelResult::Violated(Violation::Stale { read, missed: required[place] }))
            }
            Fit::Differs => Err(ModelResult::Violated(Violation::UnwrittenValue { read })),
        }
    }

    fn monotonic(&self) -> ModelResult {
        let takes_away = self.adds.iter().any(|add| self.model.takes_away(&self.call(*add).op));
        if takes_away {
            return ModelResult::Undecided(TAKES_AWAY);
        }
        let mut last: BTreeMap<u32, u32> = BTreeMap::new();
        for read in &self.reads {
            let then = self.call(*read);
            if let Some(first) = last.insert(then.process, *read)
                && !self.model.shows_all_of(&then.op, &self.call(first).op)
            {
                return ModelResult::Violated(Violation::Diverged { first, second: *read });
            }
        }
        ModelResult::Holds
    }

    /// The last read of each process among those that began after every add had returned or timed out. Fails if
    /// that is unknown.
    fn last_reads(&self) -> Result<Vec<u32>, &'static str> {
        let is_timed = self.calls.iter().all(|call| call.call_time != NO_TIME);
        let is_open = |add: &&u32| {
            let add = self.call(**add);
            add.ret == OPEN && (!is_timed || add.ret_time == NO_TIME)
        };
        if self.adds.iter().any(|add| is_open(&add)) {
            return Err("an add of unknown outcome may still be in progress");
        }
        let ended = |add: &u32| {
            let add = self.call(*add);
            if is_timed { add.ret_time } else { i64::from(add.ret) }
        };
        let quiet_from = self.adds.iter().map(ended).max();
        let began = |call: &Call<M::Op>| if is_timed { call.call_time } else { call.call.into() };
        let mut last = BTreeMap::new();
        for read in &self.reads {
            let call = self.call(*read);
            let is_settled = self.settled.is_none_or(|settled| call.call > settled);
            if is_settled && quiet_from.is_none_or(|from| began(call) > from) {
                last.insert(call.process, *read);
            }
        }
        Ok(last.into_values().collect())
    }

    /// Whether the last reads of all processes miss an acknowledged add. If one of them has it, other replicas only lag.
    fn is_lost(&self, add: u32) -> bool {
        let last = self.last_reads().unwrap_or_default();
        let is_it = |_: &Call<M::Op>, other: &Call<M::Op>| other.call == self.call(add).call;
        // A count does not say which add it lacks.
        last.iter().all(|read| self.explained(*read, is_it).is_err())
            || last.iter().all(|read| self.call(*read).op == self.call(last[0]).op)
    }

    fn converges(&self) -> ModelResult {
        let last = match self.last_reads() {
            Ok(last) => last,
            Err(why) => return ModelResult::Undecided(why),
        };
        let Some(first) = last.first().copied() else {
            return ModelResult::Undecided("no process read after the last add");
        };
        let acknowledged = |_: &Call<M::Op>, add: &Call<M::Op>| add.ret != OPEN;
        for read in &last {
            if let Err(result) = self.explained(*read, acknowledged) {
                return result;
            }
        }
        if last.len() < 2 {
            return ModelResult::Undecided("only one process read after the last add");
        }
        let differs = |read: &u32| self.call(*read).op != self.call(first).op;
        match last.iter().copied().find(differs) {
            None => ModelResult::Holds,
            // One of the reads shows that the add took effect, but it may have done so between the reads.
            Some(_) if self.adds.iter().any(|add| self.call(*add).ret == OPEN) => {
                ModelResult::Undecided("an add of unknown outcome may have taken effect in between")
            }
            Some(second) => ModelResult::Violated(Violation::Diverged { first, second }),
        }
    }
}

/// Checks the consistency models that apply to such objects. `settled` is the position of the `settled` event, if
/// there is one.
pub(in crate::model) fn hierarchy<M: Growing>(
    model: &M,
    calls: &[Call<M::Op>],
    settled: Option<u32>,
    effort: &Effort,
) -> Hierarchy {
    const MODELS: [Consistency; 4] = [
        Consistency::WeaklyRegular,
        Consistency::ReadYourWrites,
        Consistency::MonotonicReads,
        Consistency::Convergence,
    ];
    let parts = match Parts::new(model, calls, settled, effort) {
        Ok(parts) => parts,
        Err(why) => {
            return MODELS.map(|consistency| (consistency, ModelResult::Undecided(why))).to_vec();
        }
    };
    // This takes little work, so the other models must not use up the budget first.
    let converges = parts.converges();
    let stands = |consistency| match consistency {
        Consistency::WeaklyRegular => parts.each_read(is_before),
        Consistency::ReadYourWrites => {
            parts.each_read(|read, add| is_before(read, add) && add.process == read.process)
        }
        Consistency::MonotonicReads => parts.monotonic(),
        _ => converges.clone(),
    };
    MODELS.map(|consistency| (consistency, stands(consistency))).to_vec()
}

/// Determines the anomaly of an invalid history.
pub(in crate::model) fn anomaly<M: Growing>(
    model: &M,
    calls: &[Call<M::Op>],
    budget: Budget,
) -> Anomaly {
    let effort = &Effort::after(0, budget);
    let Ok(parts) = Parts::new(model, calls, None, effort) else { return Anomaly::Contradiction };
    let is_lost = matches!(
        parts.converges(),
        ModelResult::Violated(Violation::Stale { missed, .. }) if parts.is_lost(missed)
    );
    // The last reads most likely show the violation, and the effort may not last for all.
    let mut irregular = None;
    for read in parts.reads.iter().rev() {
        if let Err(ModelResult::Violated(violation)) = parts.explained(*read, is_before) {
            if matches!(parts.explained(*read, |_, _| false), Err(ModelResult::Violated(_))) {
                return Anomaly::UnwrittenValue;
            }
            irregular = Some(violation);
        }
    }
    match irregular {
        _ if is_lost => Anomaly::LostWrite,
        Some(Violation::Stale { .. }) => Anomaly::StaleRead,
        None if matches!(parts.monotonic(), ModelResult::Violated(_)) => Anomaly::NewOldInversion,
        _ => Anomaly::Contradiction,
    }
}

/// Whether an add had returned when a read was called.
fn is_before<O>(read: &Call<O>, add: &Call<O>) -> bool {
    add.ret < read.call
}
