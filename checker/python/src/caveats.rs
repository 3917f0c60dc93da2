//! Why the verdict on a history may be unknown although all its keys are decided.

use quorate_checker::{Caveat, Verdict};
use serde::{Deserialize, Serialize};

use crate::source::Loaded;

/// The caveats about a history, or about partitions of one.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Caveats {
    /// Whether a read could have missed a write. One partition with such a read is enough.
    is_tested: bool,
    /// Why a violation may have gone unnoticed.
    incomplete: Option<String>,
    /// Why not even a violation is certain.
    out_of_order: Option<String>,
}

impl Caveats {
    pub(crate) fn of(Loaded { recorded, truncated }: &Loaded) -> Self {
        let is_tested = recorded.op_count > 0 && recorded.could_fail();
        let mut caveats = Self { is_tested, ..Self::default() };
        match recorded.caveat.clone() {
            Some(Caveat::OutOfOrder(why)) => caveats.out_of_order = Some(why),
            _ if truncated.is_some() => caveats.incomplete = Some(Caveat::TRUNCATED.to_string()),
            Some(caveat) if recorded.op_count == 0 || caveat == Caveat::NOTHING_READ => {
                caveats.is_tested = false;
            }
            Some(caveat) => caveats.incomplete = Some(caveat.to_string()),
            None => {}
        }
        if !recorded.has_invocations {
            let why = "without invocations, the real-time order of operations is unknown";
            caveats.incomplete.get_or_insert_with(|| why.to_owned());
        }
        caveats
    }

    pub(crate) fn merge(self, other: Self) -> Self {
        Self {
            is_tested: self.is_tested || other.is_tested,
            incomplete: self.incomplete.or(other.incomplete),
            out_of_order: self.out_of_order.or(other.out_of_order),
        }
    }

    pub(crate) fn worst(&self) -> Option<Caveat> {
        let incomplete = self.incomplete.clone().map(|why| Caveat::Untested(why.into()));
        let untested = (!self.is_tested).then_some(Caveat::NOTHING_READ);
        self.out_of_order.clone().map(Caveat::OutOfOrder).or(incomplete).or(untested)
    }

    /// The verdict that remains justified.
    pub(crate) fn leave(&self, verdict: Verdict) -> Verdict {
        self.worst().map_or(verdict, |caveat| caveat.leaves(verdict))
    }
}
