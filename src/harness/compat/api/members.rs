//! Old variants and methods of today's types.

#![expect(non_upper_case_globals, reason = "these constants stand for variants, also in patterns")]

use std::sync::Arc;

use quorate_checker::Consistency;

use crate::client::Action;
use crate::nemesis::FaultKind;
use crate::promise::Condition;
use crate::protocol::{Configuration, Contact, Object, Setting, Value};
use crate::quorum::{Explanation, TooMany};
use crate::scheduler::{Scheduler, Script, ScriptLine, ScriptRecorder, ScriptRun};
use crate::simulator::{Detail, SimSettings, Simulation};
use crate::support::rng::Seed;
use crate::support::time::Nanos;
use crate::trace::Recording;

variants!(Condition:
    Anything = NoGuarantee,
    ConvergentRegular = ConvergentWeaklyRegular,
    Nothing = WrittenValues,
    WeakRegular = WeaklyRegular,
);
variants!(Contact: Alive = LiveMajority, Chance = RandomQuorum, Enough = Quorum);
variants!(FaultKind:
    ClockSkew = CLOCK_SKEW,
    Crash = CRASH,
    FullDisks = FULL_DISKS,
    Partition = PARTITION,
    Pause = PAUSE,
    SlowDisks = SLOW_DISKS,
    SlowLinks = SLOW_LINKS,
    Wipe = WIPE,
);
variants!(Setting:
    AntiEntropy = ANTI_ENTROPY,
    Asks = CONTACT,
    Digests = DIGESTS,
    Liars = BYZANTINE,
    Lies = BYZANTINE_REPLIES,
    MissingValue = MISSING_VALUE,
    ReadRepair = READ_REPAIR,
    Reads = READS,
    System = SYSTEM,
    Witnesses = WITNESSES,
    WriteBack = WRITE_BACK,
);

impl Action {
    renamed! {
        fn change(object: Object, value: Value) -> Self = Self::write_of;
        fn look(object: Object) -> Self = Self::read_of;
    }
}

impl Condition {
    renamed! { fn rungs(self: Self) -> &'static [Consistency] = Self::consistencies; }
}

impl Configuration {
    renamed! { fn is_liar(self: &Self, node: crate::protocol::NodeId) -> bool = Self::is_byzantine; }
}

impl Explanation<'_> {
    renamed! { fn liars(self: &Self) -> Result<(u32, u32), TooMany> = Self::byzantine_tolerance; }
}

impl FaultKind {
    #[doc(hidden)]
    #[deprecated = "use the field `name`"]
    pub fn name(&self) -> &'static str {
        self.name
    }
}

impl Setting {
    #[doc(hidden)]
    #[deprecated = "use the field `name`"]
    pub fn name(self) -> &'static str {
        self.name
    }
}

impl Recording {
    renamed! { fn of_performance(run: &ScriptRun) -> Self = Self::of_script; }
}

impl Scheduler {
    renamed! {
        fn with_patience(config: &Arc<Configuration>, timeout: Nanos) -> Self = Self::with_timeout;
    }
}

impl Script {
    renamed! {
        fn cues(self: &Self) -> impl Iterator<Item = &ScriptLine> = Self::lines;
        fn of_cues(lines: impl IntoIterator<Item = ScriptLine>, names: &[String]) -> Self = Self::of_lines;
    }
}

impl ScriptRecorder {
    renamed! {
        fn cues(self: Self) -> Vec<ScriptLine> = Self::lines;
        fn stage(self: &Self) -> &Scheduler = Self::scheduler;
    }
}

impl Simulation {
    #[doc(hidden)]
    #[deprecated = "use `detailed` with `Detail::TrafficTimeline`"]
    pub fn accounting(config: Configuration, settings: &SimSettings, seed: Seed) -> Self {
        // Only a trace needs the number of clients.
        Self::detailed(config, settings, seed, Detail::TrafficTimeline, 0)
    }

    #[doc(hidden)]
    #[deprecated = "use `limit_messages`"]
    #[must_use]
    pub fn limited(mut self, most: u64) -> Self {
        self.limit_messages(most);
        self
    }
}
