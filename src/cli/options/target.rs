//! The options that say which cluster is tested and how, for `run`, `torture` and `probe`.

use std::path::{Path, PathBuf};

use anyhow::Result;
use clap::Args;
use quorate_commands::request::faults::Faults;
use quorate_commands::request::sizes::Sizes;
use quorate_commands::request::wanted::share;
use quorate_commands::request::{ClientLoad, Cluster, Request};
use quorate_harness::support::time::{Nanos, parse_duration};
use quorate_workload::guarantee::Wanted;

use crate::cli::options::connection::{AllowFullArgs, ContainerArgs, TlsArgs};
use crate::cli::options::database::DatabaseArgs;
use crate::cli::options::named::named_file;
use crate::cli::options::number::{number, rate};
use crate::cli::options::requirements::ToleranceArgs;

#[derive(Debug, Clone, Args)]
pub(in crate::cli) struct TargetArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Start the real database on this machine: etcd, etcd@3.7, …; `quorate systems` lists all.
    #[arg(long, value_name = "SYSTEM", conflicts_with_all = ["like", "protocol", "r", "w"])]
    system: Option<String>,
    /// With --system: the program of the server, or a folder with the programs, instead of the installed ones.
    #[arg(long, value_name = "PATH")]
    program: Option<PathBuf>,
    /// With --system: upgrade one node after the other to this version, such as 3.6, while clients work.
    #[arg(long, value_name = "VERSION")]
    upgrade_to: Option<String>,
    /// Test a cluster that already runs: etcd://HOST, or cassandra, consul, kafka, mongodb, mysql, nats, postgres, redis,
    /// valkey or zookeeper. The other members are discovered. Quorate only touches data of its own, which it removes, and injects no faults unless asked.
    #[arg(long, value_name = "URL", conflicts_with_all = ["like", "protocol", "r", "w", "system"])]
    connect: Option<String>,
    #[command(flatten)]
    containers: ContainerArgs,
    /// Fail if clients go longer than this without a successful read, or write, while enough nodes are up and connected.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    max_downtime: Option<Nanos>,
    /// Print what would be done, and fail if that would be refused. It writes nothing. `run` needs --connect for it.
    #[arg(long)]
    pub(in crate::cli) dry_run: bool,
    /// How to inject faults into a cluster that already runs: docker, podman, systemd or chaos-mesh. A workload file can
    /// have other commands.
    #[arg(long, value_name = "PLATFORM")]
    commands: Option<String>,
    #[command(flatten)]
    tls: TlsArgs,
    #[command(flatten)]
    allow_full: AllowFullArgs,
    /// A program that replaces Quorate's client of a real cluster, such as one with your own driver. With
    /// --connect tcp://HOST:PORT,HOST:PORT, the store can be any. See docs/your-store.md.
    #[arg(long, value_name = "COMMAND", conflicts_with_all = ["like", "protocol", "r", "w", "maelstrom"])]
    client: Option<String>,
    /// Test a program that speaks Maelstrom's protocol over standard input and output. The command starts one node.
    #[arg(long, value_name = "COMMAND", conflicts_with_all = ["like", "protocol", "r", "w", "system", "connect"])]
    maelstrom: Option<String>,
    /// The workload of Maelstrom that the program implements: lin-kv, broadcast, g-set, kafka, g-counter, pn-counter,
    /// unique-ids, txn-list-append, txn-rw-register, lin-mutex or echo (default: lin-kv).
    #[arg(long, value_name = "NAME", requires = "maelstrom")]
    maelstrom_workload: Option<String>,
    /// The weakest acceptable guarantee, as in `quorate explain` (default: that of the database's usual safe setting). For your own
    /// program or store, the model or isolation level that it must satisfy (default: linearizable, or the one that Maelstrom checks).
    #[arg(long = "consistency", value_name = "MODEL")]
    condition: Option<String>,
    #[command(flatten)]
    tolerance: ToleranceArgs,
    /// The data centre whose clients the requirements are for. The run has clients everywhere.
    #[arg(long, value_name = "NAME")]
    clients_in: Option<String>,
    /// Simulate a database: cassandra, riak, etcd, redis, kafka, …, or a file with [server.quorums]; an unknown name lists all.
    #[arg(long, value_name = "SYSTEM", conflicts_with_all = ["protocol", "r", "w"])]
    like: Option<String>,
    #[command(flatten)]
    database: DatabaseArgs,
    /// What clients operate on: register, set, counter, list, rw-register, bank, queue, log, mutex, fenced-mutex, lease,
    /// id-generator, … (default: that of the workload).
    #[arg(long, value_name = "OBJECT")]
    object: Option<String>,
    /// Number of clients, each with one operation at a time.
    #[arg(long, value_name = "COUNT", value_parser = number::<i64>, allow_negative_numbers = true)]
    clients: Option<i64>,
    /// Number of keys.
    #[arg(long, value_name = "COUNT", value_parser = number::<i64>, allow_negative_numbers = true)]
    keys: Option<i64>,
    /// Share of reads among the operations, such as 0.9; the others are writes (default: the mix of the workload).
    #[arg(id = "share_of_reads", long = "read-fraction", value_name = "SHARE", value_parser = share)]
    reads: Option<f64>,
    /// Share of deletes among the operations, such as 0.1 (default: none, or the mix of the workload).
    #[arg(long, value_name = "SHARE", value_parser = share)]
    delete_fraction: Option<f64>,
    /// Number of operations started per second (default: each client starts one as soon as its last one completes).
    #[arg(long, value_name = "PER_SECOND", value_parser = rate, allow_negative_numbers = true)]
    rate: Option<f64>,
    /// Faults to inject, instead of the workload's: partition, crash (or kill), power-failure, wipe, pause, slow-links,
    /// clock-skew, slow-disks, full-disks, for --maelstrom also hold-messages and replay-messages, for
    /// --kubernetes also delete-pod; or none; or all, with exceptions as in all,-clock-skew.
    /// `quorate systems NAME` lists further ones for --system. Without a workload file, the default is partition,crash
    /// in turns for `run --system`, and partition for --maelstrom.
    #[arg(long, value_name = "FAULTS", value_delimiter = ',')]
    nemesis: Option<Vec<String>>,
    /// CSV file of round-trip times between nodes or zones, or one time, as for `quorate compare`. With --system, the real links are
    /// delayed.
    #[arg(long, value_name = "FILE")]
    latencies: Option<PathBuf>,
    /// Time that a node process may take to become ready (default: 2m).
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    start_timeout: Option<Nanos>,
    /// The expected outcome, instead of the default requirement: linearizable, promise (whatever theory guarantees), durable (that, and no
    /// lost write, even with one lost disk), violation, or an anomaly such as stale-read.
    #[arg(long, value_name = "OUTCOME")]
    pub(in crate::cli) expect: Option<String>,
}

/// The replicas of a cluster.
#[derive(Debug, Clone, Args)]
pub(in crate::cli) struct ClusterArgs {
    /// Number of nodes; for a database also per region, such as us=6,eu=6.
    #[arg(long, visible_alias = "nodes", value_name = "N", value_parser = nodes, allow_negative_numbers = true)]
    n: Vec<Nodes>,
    /// Read quorum size, or a level such as quorum or all (default: a majority).
    #[arg(long, value_name = "R", value_parser = number::<i64>, allow_negative_numbers = true)]
    r: Option<i64>,
    /// Write quorum size (default: a majority).
    #[arg(long, value_name = "W", value_parser = number::<i64>, allow_negative_numbers = true)]
    w: Option<i64>,
    /// Replication protocol: abd, lww, caspaxos, raft, … (all are listed in workloads/README.md).
    #[arg(long)]
    protocol: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Nodes {
    Count(i64),
    ByRegion(String),
}

fn nodes(text: &str) -> Result<Nodes, String> {
    if text.contains(['=', ',']) {
        Ok(Nodes::ByRegion(text.to_owned()))
    } else {
        number(text).map(Nodes::Count)
    }
}

impl ClusterArgs {
    pub(in crate::cli) fn sizes(&self) -> Sizes {
        Sizes {
            nodes: self.counts(),
            replicas: None,
            r: self.r,
            w: self.w,
            protocol: self.protocol.clone(),
        }
    }

    /// The nodes of a database.
    fn counts(&self) -> Vec<String> {
        let counts = |nodes: &Nodes| match nodes {
            Nodes::Count(count) => vec![count.to_string()],
            Nodes::ByRegion(text) => text.split(',').map(|count| count.trim().to_owned()).collect(),
        };
        self.n.iter().flat_map(counts).collect()
    }
}

impl TargetArgs {
    /// The request of these options, and of the workload at this path.
    pub(in crate::cli) fn request(&self, path: Option<&Path>) -> Result<Request> {
        let cluster = Cluster {
            like: self.like.clone(),
            sizes: self.cluster.sizes(),
            database: self.database.plain(),
            system: self.system.clone(),
            program: self.program.clone(),
            upgrade_to: self.upgrade_to.clone(),
            connect: self.connect.clone(),
            containers: self.containers.plain(),
            tls: self.tls.plain(),
            allow_full: self.allow_full.plain(),
            client: self.client.clone(),
            maelstrom: self.maelstrom.clone(),
            maelstrom_workload: self.maelstrom_workload.clone(),
            latencies: self.latencies.clone(),
            start_timeout: self.start_timeout,
        };
        let load = ClientLoad {
            object: self.object.clone(),
            clients: self.clients,
            keys: self.keys,
            reads: self.reads,
            deletes: self.delete_fraction,
            rate: self.rate,
            ..ClientLoad::default()
        };
        let request = Request {
            file: path.map(named_file).transpose()?,
            cluster,
            load,
            faults: Faults { nemesis: self.nemesis.clone(), commands: self.commands.clone() },
            wanted: Wanted {
                consistency: self.condition.clone(),
                clients_in: self.clients_in.clone(),
                max_downtime: self.max_downtime,
                ..self.tolerance.wanted()
            },
            expect: self.expect.clone(),
            is_dry_run: self.dry_run,
        };
        Ok(request.with_requirements_of_files())
    }
}
