//! The public modules. Each re-exports the items of the private modules that implement it, and adds their old names.
//!
//! They list each item, because `pub` alone only offers an item to the other crates of Quorate.

pub use protocol::promise;

pub mod campaign;

/// The operations of clients, and whether a response means ok, fail or info.
pub mod client {
    pub use crate::model::client::{
        ACCESSES_MAX, Action, Classified, Client, GROUP_SIZE, KnownError, LockAction,
        OPENING_BALANCE, Operation, Procedure, Request, Response, Transaction, Version, classify,
    };

    renamed! {
        type Completion = Classified;
        type Question = Request;
    }
}

/// A user's cluster: what holds, what stops it, and which changes are safe.
pub mod deployment {
    pub use crate::cluster::{Dataset, Deployment};
    pub use crate::explain::{
        Answer, Change, Group, Guarantee, Hazard, Options, Question, Requirement, Requirements,
        Restart, Review, Severity, Unmet, Weakness, Within, is_deployment,
    };
}

pub mod judge;

/// Distributions of latencies.
pub mod latency {
    pub use crate::model::latency::{Latency, LatencyMatrix, MeasuredError, QUANTILES, Sampler};

    renamed! {
        type Measured = LatencyMatrix;
    }
}

/// Faults as data, and their schedules.
pub mod nemesis {
    pub use crate::model::nemesis::{
        FaultAction, FaultKind, FaultSetting, Link, MessageAction, Part, SettingUnit, Staleness,
        Targets,
    };

    pub use crate::compat::api::nemesis::{Fault, FaultSchedule, Nemesis};

    renamed! {
        type Disturbance = FaultSchedule;
        type Shape = Targets;
    }
}

/// One replica as a process, with a real disk and real connections.
pub mod node {
    pub use crate::worlds::node::{
        DiskSettings, LISTENING, NodeCommand, NodeSettings, TRAFFIC, frame_bytes, run, run_with_tls,
    };

    /// Mutual TLS between the nodes of a cluster and their clients.
    pub mod tls {
        pub use crate::worlds::node::tls::{
            CertificateError, Outbound, Party, Proof, Reader, Writer, issue,
        };
    }

    renamed! {
        type Order = NodeCommand;
    }

    /// The messages between nodes and their clients.
    pub mod wire {
        pub use crate::worlds::node::wire::{
            Answer, FRAME_BYTES_MAX, Hello, Incoming, Origin, Outgoing, WireError, WireRequest,
            frame_bytes, send,
        };

        renamed! {
            type Ask = WireRequest;
            type Who = Origin;
        }
    }
}

/// External programs as nodes, by Maelstrom's protocol or HTTP.
pub mod program {
    pub use crate::worlds::program::{Interface, Program};

    /// A small HTTP interface: `GET /KEY`, `PUT /KEY`, and a conditional `PUT` for compare-and-set. Values are decimal
    /// integers. `docs/reference/your-store.md` describes it for implementers.
    pub mod http {
        pub use crate::worlds::program::http::{
            HttpClient, NO_DECIMAL_INTEGER, PRECONDITION_FAILED, STATUSES, Status, answers,
        };
    }

    /// Maelstrom's protocol: a JSON object a line over standard input and output
    /// (<https://github.com/jepsen-io/maelstrom/blob/main/doc/protocol.md>), and its workloads.
    pub mod maelstrom {
        pub use crate::worlds::program::maelstrom::{
            Body, ERRORS, ErrorCode, HARNESS, MaelstromWorkload, Message, Service, Services, init,
            records,
        };
    }

    renamed! {
        type Contract = Interface;
    }
}

/// Replication protocols as state machines without I/O.
pub mod protocol {
    pub use crate::model::protocol::{
        ByzantineReplies, ClientReply, ClientRequest, Cluster, Configuration, Contact, Disk,
        Durability, Effect, Input, Key, Level, Levels, LogStatus, Message, MissingValue, Mutant,
        MutantClass, NODE_COUNT_MAX, Node, NodeContext, NodeId, NodeSet, Object, Protocol,
        ProtocolInfo, ProtocolSettings, Reads, Record, RecordId, Request, RequestId, Setting,
        SettingValue, Stored, Timer, Value, Version, in_plain_words, named, typed, within,
        within_a_month,
    };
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
        pub use crate::model::promise::{
            Condition, DataCentreGuarantee, Hazards, Impossible, Promise, QuorumCondition,
            Survived, check, copies, data_centre_guarantees, goes_on_without, keeps_acknowledged,
            promise, reads_meet_writes, survived, survived_for_good, weaknesses,
            writes_meet_writes,
        };

        use crate::model::protocol::Configuration;
        use crate::model::quorum::Weaknesses;

        renamed! {
            fn doubts(config: &Configuration) -> Weaknesses = weaknesses;
        }
    }
}

/// Quorum systems and their properties.
pub mod quorum {
    pub use crate::model::quorum::{
        BestStrategy, Explanation, ExpressionError, FAMILIES, Failures, Formula, Found, Goal,
        Intersection, Limits, NODES_MAX, Names, NoStrategy, NodeProperties, NodeSet, Outcome,
        QuorumDistribution, QuorumProperties, ReadFraction, ReadWriteSystem, Rule, Search, Shown,
        Strategy, StrategyRequirements, Subject, SystemError, TooMany, Unknown, Warning,
        Weaknesses, Zone, binomial, exponential_latency, exponential_order_statistic,
        fewest_in_common, fewest_in_common_among, latency_of, miss_probability, parse, quorum_size,
        search, warnings,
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

pub mod run;

/// What a real cluster consists of besides the modes of its clients: what the user has chosen, and what its nodes report.
pub mod setup {
    pub use crate::cluster::view::{Discovered, Peer, Stored, View};
    pub use crate::compat::api::setup::Setup;
}

/// Real databases: how to find, start and query each, and what it guarantees.
pub mod systems {
    pub use crate::compat::api::existing::{Existing, TestData};
    pub use crate::compat::api::system::{SYSTEMS, System, SystemWithModes, configured, named};
    pub use crate::databases::live::{
        Address, AnyClient, BuildError, COMMAND_SETS, COMMANDS, Cluster, CommandSet,
        DataLossHazard, Dialect, Download, Found, InstallError, IsolationMode, Member, Mode, Modes,
        NotFound, PASSWORD, PASSWORD_FILE, Pending, Program, Release, Role, STATEMENTS, Service,
        Setting, Source, Start, Statements, SystemInfo, UrlOption, VERIFY,
    };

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
    pub use crate::workloads::{
        Branch, Clients, Expectation, File, ModeledSystem, NeedsRegisters, Overrides, Remedies,
        Remedy, Schedule, Symptom, Symptoms, WorkloadError, slug,
    };
}

/// Where a cluster runs: the simulator, processes or scripts.
pub mod world {
    pub use crate::worlds::{
        Bandwidth, Completion, NodeTraffic, Traffic, TrafficSample, TrafficTimeline, WorldError,
        WorldKind,
    };

    /// Capabilities of this machine, found by probing.
    pub mod machine {
        pub use crate::worlds::machine::{
            Feature, features, missing_for_namespaces, syncs_per_second,
        };
    }

    /// A controlled scheduler: a cluster in which nothing happens unless a `Step` says so.
    pub mod scheduler {
        pub use crate::worlds::scheduler::{
            Envelope, Fate, Machine, Scheduler, Script, ScriptError, ScriptLine, ScriptRecorder,
            ScriptRun, Step, StepError, TakenStep, Which,
        };
    }

    /// The simulated world: a cluster in virtual time, determined by one seed.
    pub mod sim {
        pub use crate::worlds::sim::{
            Coverage, Detail, NetworkSettings, NodeStep, REVISION, SimSettings, Simulation, number,
        };
    }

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
        pub use crate::worlds::live::{
            Clients, Cut, DISKS, ExternalStore, Links, Live, LiveError, LiveSettings, Members,
            NodeLatencies, RemoteSettings, RunPaths, enter_own_mounts, remove_left_behind,
        };

        /// A network namespace for each node, joined by a bridge, with partitions by nftables.
        pub mod netns {
            pub use crate::worlds::live::netns::Netns;
        }

        pub use crate::compat::api::elsewhere::Elsewhere;
        pub use crate::compat::api::live::{LiveNodes, discover, measure, remove_registers};

        renamed! {
            type Place = RunPaths;
        }
    }

    /// What happened in a simulated run, message by message.
    pub mod trace {
        pub use crate::worlds::trace::{
            Ending, Incident, LossReason, MessageSpan, Moment, OperationSpan, Recording,
            ReplicaValue, SpaceTime,
        };

        renamed! {
            type Asked = OperationSpan;
            type Carried = MessageSpan;
            type Holding = ReplicaValue;
            type Loss = LossReason;
        }
    }
}

/// The servers that clients connect to, which may need a login or TLS.
pub mod endpoint {
    pub use crate::cluster::endpoint::{Access, Duplex, Endpoint, Login, Stream, TlsFiles};
}

/// An HTTP client with one connection.
pub mod http {
    pub use crate::cluster::http::{Answer, Http, NoAnswer};
}

/// Generators decide which client starts which operation when. They are plain values that can be composed. A
/// `Generator` knows nothing of the cluster: its `Context` holds only the time and the idle workers.
pub mod generator {
    pub use crate::model::generator::{
        Context, Generator, Mix, Next, Pace, RegisterSettings, Registers, SET_SIZE, Values,
        Writers, interval_of_rate,
    };
}

/// The kinds of objects that clients operate on. Each is declared in one place: how its operations are drawn, its
/// defaults, its final reads, its model and guarantee, what a test of it requires, and its words.
pub mod object {
    pub use crate::model::object::{ObjectOp, SET_SIZE, Values};
}

/// The nodes of a cluster, where its replicas are, and which failures it tolerates.
pub mod topology {
    pub use crate::model::topology::{
        BlockingSets, Clients, Domain, Layout, NODES_MAX, Node, Placement, ReplicaSet, Replicas,
        Role, Rules, Service, Spread, Tolerance, Topology, ZoneFailure, Zones, some_of,
    };
}

/// Records the events of a run: in memory for the checker, optionally to a file, and optionally to the streaming
/// checker.
pub mod record {
    pub use crate::runs::record::{RecordError, Recorder};
}

/// Run directories: the files that a run writes.
pub mod store {
    pub use crate::runs::store::{
        Build, Compared, Comparison, HistoryFile, RunDir, RunInfo, Status,
    };
}

/// Latencies of completed operations, measured from their scheduled start.
pub mod timing {
    pub use crate::runs::timing::{Quantiles, Timing};
}

/// Makes any text safe for the place that it is written to, with one function for each destination.
pub mod escape {
    pub use crate::support::escape::file_name;
}

/// The error for a cargo feature that this build lacks.
pub mod feature {
    pub use crate::support::feature::MissingFeature;
}

/// Temporary directories that are removed even if the process that uses them is killed.
pub mod leftovers {
    pub use crate::support::leftovers::{TempDir, remove_left_behind};
}

/// Child processes: start, pause and kill, with cleanup if the harness dies.
pub mod process {
    pub use crate::support::process::{
        Identity, OnParentDeath, Process, STOP, Signal, Supervisor, die_with, end_orphans, exists,
        signal, supervise,
    };
}

/// Random number generators: every purpose has its own, derived from the seed of the run and a name.
pub mod rng {
    pub use crate::support::rng::{Rng, Seed};
}

/// Reads the text files that users write, whatever their editor made of them.
pub mod text {
    pub use crate::support::text::{FILE_BYTES_MAX, read, read_from};
}

/// Times of a run in whole nanoseconds since its start, simulated or real.
pub mod time {
    pub use crate::support::time::{
        MILLISECOND, Nanos, SECOND, exact_duration, parse_duration, show_duration,
    };
}

/// Identifies this build, in `--version` and in what it stores.
pub mod version {
    pub use crate::support::version::{COMMIT, FULL, VERSION, set_commit};
}
