//! Old methods of today's types.

use quorate_harness::compat::api::nemesis::Fault;
use quorate_harness::renamed;
use quorate_harness::support::time::Nanos;
use quorate_harness::world::TrafficTimeline;

use crate::record::{RecordError, Recorder};
use crate::store::RunDir;

impl RunDir {
    renamed! {
        fn ledger(self: &Self) -> anyhow::Result<Option<TrafficTimeline>> = Self::traffic_timeline;
    }
}

impl Recorder<'_> {
    /// Records a fault or its end. `changed` is false if the fault had no effect.
    pub fn fault(
        &mut self,
        time: Nanos,
        fault: &Fault,
        node_names: &[String],
        changed: bool,
    ) -> Result<(), RecordError> {
        self.nemesis(time, &fault.to_inner(), node_names, changed)
    }
}
