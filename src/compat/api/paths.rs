//! Old names of types and functions, by the module that re-exports them.

pub(crate) mod calibrate {
    use crate::campaign::calibrate::{CalibrationPlan, DetectionRate};

    renamed! {
        type Bench = CalibrationPlan;
        type Caught = DetectionRate;
    }
}

pub(crate) mod compare {
    use crate::campaign::compare::{Backend, ComparisonPlan, FaultScenario, Measurements};

    renamed! {
        type Condition = FaultScenario;
        type Ground = Backend;
        type Measured = Measurements;
        type Question = ComparisonPlan;
    }
}

pub(crate) mod prove {
    use crate::campaign::prove::{ExplorationPlan, ExplorationResult, PlannedOperation};

    renamed! {
        type Ask = PlannedOperation;
        type Proof = ExplorationResult;
        type Question = ExplorationPlan;
    }
}

pub(crate) mod torture {
    use std::path::Path;

    use crate::campaign::torture::{CampaignManifest, CampaignStore, read_manifest};

    renamed! {
        type Charter = CampaignManifest;
        type Ledger = CampaignStore;
    }

    renamed! {
        fn read_charter(dir: &Path) -> anyhow::Result<CampaignManifest> = read_manifest;
    }
}

pub(crate) mod client {
    use crate::client::{Classified, Request};

    renamed! {
        type Completion = Classified;
        type Question = Request;
    }
}

pub(crate) mod judge {
    use quorate_checker::Budget;

    use crate::judge::{Hierarchy, Summary, WeakerModels, summarize};
    use crate::run::Run;
    use crate::workload::Workload;

    renamed! {
        type Glance = Summary;
        type Ladder = Hierarchy;
        type More = WeakerModels;
    }

    renamed! {
        fn glance(workload: &Workload, run: Run, budget: Budget) -> Summary = summarize;
    }
}

pub(crate) mod latency {
    use crate::latency::LatencyMatrix;

    renamed! {
        type Measured = LatencyMatrix;
    }
}

pub(crate) mod nemesis {
    use crate::nemesis::{FaultSchedule, Targets};

    renamed! {
        type Disturbance = FaultSchedule;
        type Shape = Targets;
    }
}

pub(crate) mod node {
    use crate::node::NodeCommand;

    renamed! {
        type Order = NodeCommand;
    }
}

pub(crate) mod wire {
    use crate::node::wire::{Origin, WireRequest};

    renamed! {
        type Ask = WireRequest;
        type Who = Origin;
    }
}

pub(crate) mod program {
    use crate::program::Interface;

    renamed! {
        type Contract = Interface;
    }
}

pub(crate) mod promise {
    use crate::promise::weaknesses;
    use crate::protocol::Configuration;
    use crate::quorum::Weaknesses;

    renamed! {
        fn doubts(config: &Configuration) -> Weaknesses = weaknesses;
    }
}

pub(crate) mod protocol {
    use crate::protocol::{ByzantineReplies, Contact, NodeContext, ProtocolInfo, RecordId};

    renamed! {
        type Asks = Contact;
        type Facts = ProtocolInfo;
        type Lies = ByzantineReplies;
        type Seat = NodeContext;
        type Slot = RecordId;
    }
}

pub(crate) mod quorum {
    use crate::quorum::{
        BestStrategy, Intersection, NodeProperties, QuorumDistribution, QuorumProperties,
        StrategyRequirements, Weaknesses, miss_probability,
    };

    renamed! {
        type Best = BestStrategy;
        type Choice = QuorumDistribution;
        type Doubts = Weaknesses;
        type Figures = NodeProperties;
        type Meeting = Intersection;
        type Side = QuorumProperties;
        type Wanted<'a> = StrategyRequirements<'a>;
    }

    #[doc(hidden)]
    #[deprecated = "use the `k`th power of `miss_probability`"]
    pub fn miss_last(n: u32, r: u32, w: u32, k: i32) -> f64 {
        miss_probability(n, r, w).powi(k)
    }

    #[doc(hidden)]
    #[deprecated = "use `miss_probability`, of which this is an upper bound"]
    pub fn miss_bound(n: u32, size: u32) -> f64 {
        (-(f64::from(size).powi(2)) / f64::from(n)).exp()
    }
}

pub(crate) mod report {
    use quorate_checker::{Footing, KeyResult};
    use serde_json::Value as Json;

    use crate::campaign::calibrate::{self, DetectionRate, Power};
    use crate::judge::Hierarchy;
    use crate::promise::Promise;
    use crate::quorum::Explanation;
    use crate::report::{
        AxisUnit, Diagram, detection_power, guarantee_json, guarantee_text, hierarchy,
        key_of_consistency,
    };
    use crate::workload::Workload;

    renamed! {
        type Story<'a> = Diagram<'a>;
        type Unit = AxisUnit;
    }

    renamed! {
        fn false_alarms(rates: &[DetectionRate]) -> impl Iterator<Item = &DetectionRate> = calibrate::false_alarms;
        fn ladder(results: &Hierarchy) -> String = hierarchy;
        fn promised(workload: &Workload, promise: &Promise, remarks: &[&str]) -> String = guarantee_text;
        fn quoted(power: &Power, workload: &str, ops: u64, runs: u64) -> Vec<String> = detection_power;
        fn survivors(rates: &[DetectionRate]) -> Vec<&'static str> = calibrate::survivors;
    }

    #[doc(hidden)]
    #[deprecated = "use `key_of_consistency`"]
    pub fn key_on_rung(result: &KeyResult, footing: &Footing) -> Json {
        key_of_consistency(result, &footing.clone().into())
    }

    #[doc(hidden)]
    #[deprecated = "use `guarantee_json`"]
    pub fn promised_json(
        workload: &Workload,
        promise: &Promise,
        remarks: &[&str],
        quorums: &Explanation,
    ) -> Json {
        guarantee_json(workload, promise, remarks, Some(quorums))
    }
}

pub(crate) mod run {
    use crate::record::Recorder;
    use crate::rng::Seed;
    use crate::run::{NodeAssignment, ObjectOp, Progress, Run, RunError, simulate_with};
    use crate::workload::Workload;
    use crate::world::sim::Detail;

    renamed! {
        type Asked = NodeAssignment;
        type Done<'r> = ObjectOp<'r>;
    }

    #[doc(hidden)]
    #[deprecated = "use `simulate_with`"]
    pub fn simulate_into(
        recorder: Recorder<'_>,
        workload: &Workload,
        seed: Seed,
        watch: &mut dyn FnMut(Progress) -> bool,
    ) -> Result<Run, RunError> {
        simulate_with(workload, seed, recorder, Detail::TrafficTimeline, watch)
    }

    #[doc(hidden)]
    #[deprecated = "use `simulate_with`"]
    pub fn simulate_weighing(workload: &Workload, seed: Seed) -> Result<Run, RunError> {
        simulate_into(Recorder::new(None), workload, seed, &mut |_| true)
    }
}

pub(crate) mod systems {
    use crate::systems::{SystemInfo, SystemWithModes};

    renamed! {
        type Choice = SystemWithModes;
        type Facts = SystemInfo;
    }
}

pub(crate) mod world {
    use crate::world::{Completion, NodeTraffic, TrafficSample, TrafficTimeline};

    renamed! {
        type Account = NodeTraffic;
        type Happening = Completion;
        type Ledger = TrafficTimeline;
        type Sent = TrafficSample;
    }

    #[doc(hidden)]
    pub mod stage {
        use crate::world::scheduler;

        renamed! {
            type Cue = scheduler::ScriptLine;
            type Envelope = scheduler::Envelope;
            type Fate = scheduler::Fate;
            type Impossible = scheduler::StepError;
            type Machine = scheduler::Machine;
            type Mistake = scheduler::ScriptError;
            type Performance = scheduler::ScriptRun;
            type Played = scheduler::TakenStep;
            type Scribe = scheduler::ScriptRecorder;
            type Script = scheduler::Script;
            type Stage = scheduler::Scheduler;
            type Step = scheduler::Step;
            type Which = scheduler::Which;
        }
    }
}

pub(crate) mod live {
    pub use crate::compat::api::elsewhere::Elsewhere;

    use crate::world::live::RunPaths;

    renamed! {
        type Place = RunPaths;
    }
}

pub(crate) mod trace {
    use crate::world::trace::{LossReason, MessageSpan, OperationSpan, ReplicaValue};

    renamed! {
        type Asked = OperationSpan;
        type Carried = MessageSpan;
        type Holding = ReplicaValue;
        type Loss = LossReason;
    }
}
