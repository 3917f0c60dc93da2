//! The public modules. Each re-exports the items of the private modules that implement it, and adds their old names.
//!
//! They list each item, because `pub` alone only offers an item to the other crates of Quorate.

pub use protocol::promise;

pub mod campaign;

/// The operations of clients, and whether a response means ok, fail or info.
pub mod client {
    pub use quorate_harness::client::{
        ACCESSES_MAX, Action, Classified, Client, GROUP_SIZE, KnownError, LockAction,
        OPENING_BALANCE, Operation, Procedure, Request, Response, Transaction, Version, classify,
    };

    quorate_harness::renamed! {
        type Completion = Classified;
        type Question = Request;
    }
}

/// A user's cluster: what holds, what stops it, and which changes are safe.
pub mod deployment {
    pub use quorate_knowledge::cluster::{Dataset, Deployment};
    pub use quorate_knowledge::explain::{
        Answer, Change, Group, Guarantee, Hazard, Options, Question, Requirement, Requirements,
        Restart, Review, Severity, Unmet, Weakness, Within, is_deployment,
    };
}

pub mod judge;

/// Distributions of latencies.
pub mod latency {
    pub use quorate_harness::latency::{Latency, LatencyMatrix, MeasuredError, QUANTILES, Sampler};

    quorate_harness::renamed! {
        type Measured = LatencyMatrix;
    }
}

/// Faults as data, and their schedules.
pub mod nemesis {
    pub use quorate_harness::compat::api::nemesis::{Fault, FaultSchedule, Nemesis};
    pub use quorate_harness::nemesis::{
        FaultAction, FaultKind, FaultSetting, Link, MessageAction, Part, SettingUnit, Staleness,
        Targets,
    };

    quorate_harness::renamed! {
        type Disturbance = FaultSchedule;
        type Shape = Targets;
    }
}

/// One replica as a process, with a real disk and real connections.
pub mod node {
    pub use quorate_harness::world::frame_bytes;
    pub use quorate_nodes::embedded::{
        DiskSettings, LISTENING, NodeCommand, NodeSettings, TRAFFIC, run, run_with_tls,
    };

    /// Mutual TLS between the nodes of a cluster and their clients.
    pub mod tls {
        pub use quorate_nodes::embedded::tls::{
            CertificateError, Outbound, Party, Proof, Reader, Writer, issue,
        };
    }

    quorate_harness::renamed! {
        type Order = NodeCommand;
    }

    /// The messages between nodes and their clients.
    pub mod wire {
        pub use quorate_harness::world::frame_bytes;
        pub use quorate_nodes::embedded::wire::{
            Answer, FRAME_BYTES_MAX, Hello, Incoming, Origin, Outgoing, WireError, WireRequest,
            send,
        };

        quorate_harness::renamed! {
            type Ask = WireRequest;
            type Who = Origin;
        }
    }
}

/// External programs as nodes, by Maelstrom's protocol or HTTP.
pub mod program {
    pub use quorate_harness::program::{Interface, Program};

    /// A small HTTP interface: `GET /KEY`, `PUT /KEY`, and a conditional `PUT` for compare-and-set. Values are decimal
    /// integers. `docs/reference/your-store.md` describes it for implementers.
    pub mod http {
        pub use quorate_nodes::http_interface::{
            HttpClient, NO_DECIMAL_INTEGER, PRECONDITION_FAILED, STATUSES, Status, answers,
        };
    }

    /// Maelstrom's protocol: a JSON object a line over standard input and output
    /// (<https://github.com/jepsen-io/maelstrom/blob/main/doc/protocol.md>), and its workloads.
    pub mod maelstrom {
        pub use quorate_harness::program::maelstrom::{
            Body, ERRORS, ErrorCode, HARNESS, MaelstromWorkload, Message, Service, Services, init,
            records,
        };
    }

    quorate_harness::renamed! {
        type Contract = Interface;
    }
}

/// Replication protocols as state machines without I/O.
pub mod protocol {
    pub use quorate_harness::protocol::{
        ByzantineReplies, ClientReply, ClientRequest, Cluster, Configuration, Contact, Disk,
        Durability, Effect, Input, Key, Level, Levels, LogStatus, Message, MissingValue, Mutant,
        MutantClass, NODE_COUNT_MAX, Node, NodeContext, NodeId, NodeSet, Object, Protocol,
        ProtocolInfo, ProtocolSettings, Reads, Record, RecordId, Request, RequestId, Setting,
        SettingValue, Stored, Timer, Value, Version, in_plain_words, named, typed, within,
        within_a_month,
    };
    pub use quorate_harness::support::wording::list;

    quorate_harness::renamed! {
        type Asks = Contact;
        type Facts = ProtocolInfo;
        type Lies = ByzantineReplies;
        type Seat = NodeContext;
        type Slot = RecordId;
    }

    /// What a configuration guarantees.
    pub mod promise {
        pub use quorate_harness::promise::{
            Condition, DataCentreGuarantee, Hazards, Impossible, Promise, QuorumCondition,
            Survived, check, copies, data_centre_guarantees, goes_on_without, keeps_acknowledged,
            promise, reads_meet_writes, survived, survived_for_good, weaknesses,
            writes_meet_writes,
        };

        use quorate_harness::protocol::Configuration;
        use quorate_harness::quorum::Weaknesses;

        quorate_harness::renamed! {
            fn doubts(config: &Configuration) -> Weaknesses = weaknesses;
        }
    }
}

/// Quorum systems and their properties.
pub mod quorum {
    pub use quorate_harness::quorum::{
        BestStrategy, Explanation, ExpressionError, FAMILIES, Failures, Formula, Found, Goal,
        Intersection, Limits, NODES_MAX, Names, NoStrategy, NodeProperties, NodeSet, Outcome,
        QuorumDistribution, QuorumProperties, ReadFraction, ReadWriteSystem, Rule, Search, Shown,
        Strategy, StrategyRequirements, Subject, SystemError, TooMany, Unknown, Warning,
        Weaknesses, Zone, binomial, exponential_latency, exponential_order_statistic,
        fewest_in_common, fewest_in_common_among, latency_of, miss_probability, parse, quorum_size,
        search, warnings,
    };

    quorate_harness::renamed! {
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
    pub use quorate_knowledge::cluster::view::{Discovered, Peer, Stored, View};
    pub use quorate_knowledge::compat::api::setup::Setup;
}

/// Real databases: how to find, start and query each, and what it guarantees.
pub mod systems {
    pub use quorate_harness::world::NotFound;
    pub use quorate_knowledge::compat::api::existing::{Existing, TestData};
    pub use quorate_knowledge::compat::api::system::{System, SystemWithModes, configured};
    pub use quorate_knowledge::databases::live::{
        Address, AnyClient, BuildError, COMMAND_SETS, COMMANDS, Cluster, CommandSet,
        DataLossHazard, Dialect, Download, Found, InstallError, IsolationMode, Member, Mode, Modes,
        PASSWORD, PASSWORD_FILE, Pending, Program, Release, Role, STATEMENTS, Service, Setting,
        Source, Start, Statements, SystemInfo, UrlOption, VERIFY,
    };

    quorate_harness::renamed! {
        type Choice = SystemWithModes;
        type Facts = SystemInfo;
    }
}

/// Workloads: which cluster runs, what clients do, which faults are injected, and the expected outcome.
pub mod workload {
    pub use quorate_knowledge::cluster::Replication;
    pub use quorate_knowledge::compat::api::workload::Workload;
    pub use quorate_knowledge::databases::MODELLED_SYSTEMS as SYSTEMS;
    pub use quorate_knowledge::databases::settings::{
        Assumption, DatabaseConfig, DatabaseSetting, DatabaseSettings, System, Translation, Value,
    };
    pub use quorate_knowledge::workloads::{
        Branch, Clients, Expectation, File, ModeledSystem, NeedsRegisters, Overrides, Remedies,
        Remedy, Schedule, Symptom, Symptoms, WorkloadError, slug,
    };
}

/// Where a cluster runs: the simulator, processes or scripts.
pub mod world {
    pub use quorate_harness::world::{
        Bandwidth, Completion, NodeTraffic, Traffic, TrafficSample, TrafficTimeline, WorldError,
        WorldKind,
    };

    /// Capabilities of this machine, found by probing.
    pub mod machine {
        pub use quorate_nodes::machine::{
            Feature, features, missing_for_namespaces, syncs_per_second,
        };
    }

    /// A controlled scheduler: a cluster in which nothing happens unless a `Step` says so.
    pub mod scheduler {
        pub use quorate_harness::scheduler::{
            Envelope, Fate, Machine, Scheduler, Script, ScriptError, ScriptLine, ScriptRecorder,
            ScriptRun, Step, StepError, TakenStep, Which,
        };
    }

    /// The simulated world: a cluster in virtual time, determined by one seed.
    pub mod sim {
        pub use quorate_harness::simulator::{
            Coverage, Detail, NetworkSettings, NodeStep, REVISION, SimSettings, Simulation, number,
        };
    }

    pub use crate::compat::api::world::World;

    quorate_harness::renamed! {
        type Account = NodeTraffic;
        type Happening = Completion;
        type Ledger = TrafficTimeline;
        type Sent = TrafficSample;
    }

    #[doc(hidden)]
    pub mod stage {
        use quorate_harness::scheduler;

        quorate_harness::renamed! {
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
        pub use quorate_harness::world::LiveError;
        pub use quorate_knowledge::workloads::{Cut, LiveSettings};
        pub use quorate_nodes::live::{
            Clients, DISKS, ExternalStore, Links, Live, Members, NodeLatencies, RemoteSettings,
            RunPaths, enter_own_mounts, remove_left_behind,
        };

        /// A network namespace for each node, joined by a bridge, with partitions by nftables.
        pub mod netns {
            pub use quorate_nodes::live::netns::Netns;
        }

        pub use crate::compat::api::elsewhere::Elsewhere;
        pub use quorate_nodes::compat::{LiveNodes, discover, measure, remove_registers};

        quorate_harness::renamed! {
            type Place = RunPaths;
        }
    }

    /// What happened in a simulated run, message by message.
    pub mod trace {
        pub use quorate_harness::trace::{
            Ending, Incident, LossReason, MessageSpan, Moment, OperationSpan, Recording,
            ReplicaValue, SpaceTime,
        };

        quorate_harness::renamed! {
            type Asked = OperationSpan;
            type Carried = MessageSpan;
            type Holding = ReplicaValue;
            type Loss = LossReason;
        }
    }
}

/// The servers that clients connect to, which may need a login or TLS.
pub mod endpoint {
    pub use quorate_knowledge::cluster::endpoint::{
        Access, Duplex, Endpoint, Login, Stream, TlsFiles,
    };
}

/// An HTTP client with one connection.
pub mod http {
    pub use quorate_knowledge::cluster::http::{Answer, Http, NoAnswer};
}

/// Generators decide which client starts which operation when. They are plain values that can be composed. A
/// `Generator` knows nothing of the cluster: its `Context` holds only the time and the idle workers.
pub mod generator {
    pub use quorate_harness::generator::{
        Context, Generator, Mix, Next, Pace, RegisterSettings, Registers, SET_SIZE, Values,
        Writers, interval_of_rate,
    };
}

/// The kinds of objects that clients operate on. Each is declared in one place: how its operations are drawn, its
/// defaults, its final reads, its model and guarantee, what a test of it requires, and its words.
pub mod object {
    pub use quorate_harness::object::{ObjectOp, SET_SIZE, Values};
}

/// The nodes of a cluster, where its replicas are, and which failures it tolerates.
pub mod topology {
    pub use quorate_knowledge::topology::{
        BlockingSets, Clients, Domain, Layout, NODES_MAX, Node, Placement, ReplicaSet, Replicas,
        Role, Rules, Service, Spread, Tolerance, Topology, ZoneFailure, Zones, some_of,
    };
}

/// Records the events of a run: in memory for the checker, optionally to a file, and optionally to the streaming
/// checker.
pub mod record {
    pub use crate::record::{RecordError, Recorder};
}

/// Run directories: the files that a run writes.
pub mod store {
    pub use crate::store::{Build, Compared, Comparison, HistoryFile, RunDir, RunInfo, Status};
}

/// Latencies of completed operations, measured from their scheduled start.
pub mod timing {
    pub use crate::timing::{Quantiles, Timing};
}

/// Makes any text safe for the place that it is written to, with one function for each destination.
pub mod escape {
    pub use quorate_harness::support::escape::file_name;
}

/// The error for a cargo feature that this build lacks.
pub mod feature {
    pub use quorate_harness::support::feature::MissingFeature;
}

/// Temporary directories that are removed even if the process that uses them is killed.
pub mod leftovers {
    pub use quorate_platform::leftovers::{TempDir, remove_left_behind};
}

/// Child processes: start, pause and kill, with cleanup if the harness dies.
pub mod process {
    pub use quorate_platform::process::{
        Identity, OnParentDeath, Process, STOP, Signal, Supervisor, die_with, end_orphans, exists,
        signal, supervise,
    };
}

/// Random number generators: every purpose has its own, derived from the seed of the run and a name.
pub mod rng {
    pub use quorate_harness::support::rng::{Rng, Seed};
}

/// Reads the text files that users write, whatever their editor made of them.
pub mod text {
    pub use quorate_harness::support::text::{FILE_BYTES_MAX, read, read_from};
}

/// Times of a run in whole nanoseconds since its start, simulated or real.
pub mod time {
    pub use quorate_harness::support::time::{
        MILLISECOND, Nanos, SECOND, exact_duration, parse_duration, show_duration,
    };
}

/// Identifies this build, in `--version` and in what it stores.
pub mod version {
    pub use crate::support::version::{COMMIT, FULL, VERSION, set_commit};
}
