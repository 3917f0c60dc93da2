//! The public modules. Each re-exports the items of the private modules that implement it, and adds their old names.

pub use crate::cluster::{endpoint, http};
pub use crate::model::{generator, object, topology};
pub use crate::output::{export, serve};
pub use crate::runs::{record, store, timing};
pub use crate::support::{escape, feature, leftovers, process, rng, text, time, version};
pub use protocol::promise;

pub mod campaign;

/// The operations of clients, and whether a response means ok, fail or info.
pub mod client {
    pub use crate::model::client::*;

    renamed! {
        type Completion = Classified;
        type Question = Request;
    }
}

/// A user's cluster: what holds, what stops it, and which changes are safe.
pub mod deployment {
    pub use crate::cluster::{Dataset, Deployment};
    pub use crate::explain::*;
}

pub mod judge;

/// Distributions of latencies.
pub mod latency {
    pub use crate::model::latency::*;

    renamed! {
        type Measured = LatencyMatrix;
    }
}

/// Faults as data, and their schedules.
pub mod nemesis {
    pub use crate::model::nemesis::*;

    pub use crate::compat::api::nemesis::{Fault, FaultSchedule, Nemesis};

    renamed! {
        type Disturbance = FaultSchedule;
        type Shape = Targets;
    }
}

/// One replica as a process, with a real disk and real connections.
pub mod node {
    pub use crate::worlds::node::*;

    renamed! {
        type Order = NodeCommand;
    }

    /// The messages between nodes and their clients.
    pub mod wire {
        pub use crate::worlds::node::wire::*;

        renamed! {
            type Ask = WireRequest;
            type Who = Origin;
        }
    }
}

/// External programs as nodes, by Maelstrom's protocol or HTTP.
pub mod program {
    pub use crate::worlds::program::*;

    renamed! {
        type Contract = Interface;
    }
}

/// Replication protocols as state machines without I/O.
pub mod protocol {
    pub use crate::model::protocol::*;
    pub use crate::support::wording::list;

    renamed! {
        type Asks = Contact;
        type Facts = ProtocolInfo;
        type Lies = ByzantineReplies;
        type Seat = NodeContext;
        type Slot = RecordId;
    }

    /// What a configuration guarantees.
    pub mod promise {
        pub use crate::model::promise::*;

        use crate::model::protocol::Configuration;
        use crate::model::quorum::Weaknesses;

        renamed! {
            fn doubts(config: &Configuration) -> Weaknesses = weaknesses;
        }
    }
}

/// Quorum systems and their properties.
pub mod quorum {
    pub use crate::model::quorum::*;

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

pub mod report;

pub mod run;

/// What a real cluster consists of besides the modes of its clients: what the user has chosen, and what its nodes report.
pub mod setup {
    pub use crate::cluster::view::*;
    pub use crate::compat::api::setup::Setup;
}

/// Real databases: how to find, start and query each, and what it guarantees.
pub mod systems {
    pub use crate::compat::api::existing::{Existing, TestData};
    pub use crate::compat::api::system::{SYSTEMS, System, SystemWithModes, configured, named};
    pub use crate::databases::live::*;

    renamed! {
        type Choice = SystemWithModes;
        type Facts = SystemInfo;
    }
}

/// Workloads: which cluster runs, what clients do, which faults are injected, and the expected outcome.
pub mod workload {
    pub use crate::cluster::Replication;
    pub use crate::compat::api::workload::Workload;
    pub use crate::databases::MODELLED_SYSTEMS as SYSTEMS;
    pub use crate::databases::settings::{
        Assumption, DatabaseConfig, DatabaseSetting, DatabaseSettings, System, Translation, Value,
    };
    pub use crate::workloads::*;
}

/// Where a cluster runs: the simulator, processes or scripts.
pub mod world {
    pub use crate::worlds::*;

    pub use crate::compat::api::world::World;

    renamed! {
        type Account = NodeTraffic;
        type Happening = Completion;
        type Ledger = TrafficTimeline;
        type Sent = TrafficSample;
    }

    #[doc(hidden)]
    pub mod stage {
        use crate::worlds::scheduler;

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

    /// Clusters of real processes.
    pub mod live {
        pub use crate::worlds::live::*;

        pub use crate::compat::api::elsewhere::Elsewhere;
        pub use crate::compat::api::live::{LiveNodes, discover, measure, remove_registers};

        renamed! {
            type Place = RunPaths;
        }
    }

    /// What happened in a simulated run, message by message.
    pub mod trace {
        pub use crate::worlds::trace::*;

        renamed! {
            type Asked = OperationSpan;
            type Carried = MessageSpan;
            type Holding = ReplicaValue;
            type Loss = LossReason;
        }
    }
}
