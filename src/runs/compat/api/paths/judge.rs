//! The headline of a run, and its evidence.

pub use crate::judge::{
    CheckedProperty, Evidence, Examined, FaultEvidence, Headline, Hierarchy, HistoryResult,
    InDataCentre, Judged, Judgement, Mark, NO_RESPONSE, OUT_OF_BUDGET, Outcomes, OverallStaleness,
    OverallTimes, Row, Summary, Until, Violation, WeakerModels, checked_as, combined, examine,
    in_words, most_telling, quantile, read_as, symptoms, untested,
};

use quorate_checker::Budget;
use quorate_knowledge::compat::api::workload::Workload;

use crate::judge as inner;
use crate::run::Run;

quorate_harness::renamed! {
    type Glance = Summary;
    type Ladder = Hierarchy;
    type More = WeakerModels;
}

quorate_harness::renamed! {
    fn glance(workload: &Workload, run: Run, budget: Budget) -> Summary = summarize;
}

/// Checks a run and judges it. `on_key` is called after each object.
pub fn judge(workload: &Workload, run: Run, budget: Budget, on_key: impl FnMut()) -> Judged {
    inner::judge(&workload.to_spec(), run, budget, on_key)
}

/// Checks a run and judges it.
pub fn summarize(workload: &Workload, run: Run, budget: Budget) -> Summary {
    inner::summarize_with_grounds(&workload.to_spec(), run, budget).0
}

/// The headline of a run whose history was streamed to a file instead of kept in memory, and optionally checked while
/// recording. `None` if it was not checked, unless no operation succeeded.
pub fn streamed(workload: &Workload, run: &Run) -> Option<Headline> {
    inner::streamed(&workload.to_spec(), run)
}
