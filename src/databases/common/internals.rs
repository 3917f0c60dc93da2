//! What Quorate knows of the inside of a server that it starts: its maintenance, its files, its log and its settings.
//! None of this is used on a cluster that already runs.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use super::live::{Cluster, Pending, System};
use super::row::{MemberRequest, Server};
use crate::cluster::setup::Setup;
use crate::model::nemesis::{FaultKind, Maintenance, Trigger};
use crate::model::protocol::NodeId;
use crate::support::process::Signal;

/// A part of the error with which a server is set up whose version has no such mode. A campaign goes on without it.
pub(crate) const LACKS_READ_MODE: &str = "lacks the read mode";

/// The part of a row that says so. Each field may be left as in [`Self::UNKNOWN`].
pub(crate) struct Internals {
    /// The requests for the maintenance that it has.
    pub(crate) maintenance: &'static [(Maintenance, MemberRequest)],
    /// How an operator changes its members.
    pub(crate) membership: Option<Membership>,
    /// Asks the cluster to take in a node that runs with an empty disk; `None` if nodes join by themselves.
    pub(crate) join: Option<MemberRequest>,
    /// Whether Quorate can find out which node leads.
    pub(crate) has_leader: bool,
    /// Why it lacks a kind of fault, as a clause.
    pub(crate) why_lacking: &'static str,
    /// The signal that shuts it down.
    pub(crate) stop_signal: Signal,
    /// The patterns of the files in which it keeps checksums, so that it can notice their damage.
    pub(crate) checksummed_files: &'static [&'static str],
    /// The moments at which campaigns kill it. Those with the same cause are in the order in which they come.
    pub(crate) moments: &'static [Moment],
    /// When a follower needs a snapshot.
    pub(crate) snapshot_transfer: Option<SnapshotTransfer>,
    /// Parts of the log lines in which it reports corruption or a failed assertion.
    pub(crate) corruption_reports: &'static [&'static str],
    /// When such a report does not mean that data is damaged.
    pub(crate) false_alarms: Option<FalseAlarms>,
    /// Reads the copy of the test data on one node.
    pub(crate) read_replica: Option<ReplicaRequest>,
    /// The settings of its servers that leave its guarantee as it is; `None` if no setting can be passed to them.
    pub(crate) settings: Option<&'static [ServerSetting]>,
    /// Whether it may acknowledge a write before even the kernel has it, so that a plain kill loses it.
    pub(crate) defers_writes: fn(&Setup) -> bool,
    /// Whether each major version has its own format of data, so that it cannot be upgraded in place.
    pub(crate) has_data_per_major: bool,
    /// Whether its client can write values of a given size.
    pub(crate) has_value_sizes: bool,
    /// The most keys that its client can write in one request.
    pub(crate) batch_size_max: usize,
    /// How campaigns vary it; `None` if they only vary the workload that they are given.
    pub(crate) campaign: Option<CampaignScale>,
}

/// Returns `None` for a node that is not meant to have a copy.
type ReplicaRequest = fn(&Arc<Cluster>, NodeId) -> Pending<Result<Option<Replica>, String>>;

/// The copy of the test data on one node. Copies at the same position must have the same contents.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Replica {
    /// How much of the replicated log it has applied, in the words of the system.
    pub(crate) position: String,
    /// What it has, by name: keys with their versions, or digests.
    pub(crate) contents: BTreeMap<String, String>,
}

#[derive(Clone, Copy)]
pub(crate) struct Membership {
    /// Removes a member, which may still run.
    pub(crate) remove: MemberRequest,
    /// Adds a member, which then starts with an empty disk.
    pub(crate) add: MemberRequest,
}

/// A moment at which a node is in the middle of something.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Moment {
    pub(crate) trigger: Trigger,
    pub(crate) cause: Cause,
}

impl Moment {
    /// Whether it only comes when a follower gets a snapshot.
    pub(crate) fn needs_snapshot(&self) -> bool {
        matches!(self.cause, Cause::After(kind) if *kind == FaultKind::ISOLATE_UNTIL_SNAPSHOT)
    }
}

/// What brings a moment about.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Cause {
    /// This kind of fault is active on the node.
    During(&'static FaultKind),
    /// This kind of fault has ended on the node.
    After(&'static FaultKind),
}

#[derive(Clone, Copy)]
pub(crate) struct SnapshotTransfer {
    /// The number of writes after which the log of the leader no longer has what a follower lacks.
    pub(crate) writes: fn(&Setup) -> u64,
    /// A part of the line that a follower logs when it gets a snapshot.
    pub(crate) logged: &'static str,
}

/// A phase in which a healthy server may report corruption. Each field has parts of lines of its log.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FalseAlarms {
    /// The phase begins.
    pub(crate) from: &'static str,
    /// The phase ends, or has been interrupted.
    pub(crate) until: &'static [&'static str],
    /// How the server reports corruption once it has made its first report.
    pub(crate) repeated_as: &'static str,
}

/// A setting of the servers, for `--set`.
#[derive(Debug)]
pub(crate) struct ServerSetting {
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    /// The values from which campaigns choose. They make rare events common.
    pub(crate) small: &'static [&'static str],
}

/// How large and how quick the runs of a campaign can be.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CampaignScale {
    /// The factor on the times of faults and runs: about the seconds that a node takes to restart or to fail over.
    pub(crate) slowness: u64,
    /// The cores that one cluster needs.
    pub(crate) cores: usize,
}

impl fmt::Debug for Internals {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Internals").finish_non_exhaustive()
    }
}

impl Internals {
    pub(crate) const UNKNOWN: Self = Self {
        maintenance: &[],
        membership: None,
        join: None,
        has_leader: true,
        why_lacking: "Quorate has no such operation for it",
        stop_signal: Signal::TERM,
        checksummed_files: &[],
        moments: &[],
        snapshot_transfer: None,
        corruption_reports: &[],
        false_alarms: None,
        read_replica: None,
        settings: None,
        defers_writes: |_| false,
        has_data_per_major: false,
        has_value_sizes: false,
        batch_size_max: 1,
        campaign: None,
    };

    pub(crate) fn of(system: &dyn System) -> &'static Self {
        match &system.setup().server {
            Some(server) => super::own::internals(server),
            None => Server::of(system).map_or(&Self::UNKNOWN, |server| server.internals),
        }
    }

    pub(crate) fn request(&self, wanted: Maintenance) -> Option<MemberRequest> {
        self.maintenance.iter().find(|(what, _)| *what == wanted).map(|(_, request)| *request)
    }

    /// Why a kind of fault cannot be injected into this system, as a clause; `None` if it can.
    pub(crate) fn lacks(&self, kind: &FaultKind) -> Option<&'static str> {
        let is_missing = kind.maintenance.is_some_and(|what| self.request(what).is_none())
            || *kind == FaultKind::REMOVE_MEMBER && self.membership.is_none()
            || *kind == FaultKind::ISOLATE_UNTIL_SNAPSHOT && self.snapshot_transfer.is_none();
        is_missing.then_some(self.why_lacking)
    }

    /// The setting of the servers that has this name.
    pub(crate) fn setting(&self, name: &str) -> Option<&'static ServerSetting> {
        let is_called = |setting: &&ServerSetting| super::settings::table::same(setting.name, name);
        self.settings?.iter().find(is_called)
    }
}

/// A request to a cluster, with its error as text.
pub(crate) fn pending<T, E: ToString, F: Future<Output = Result<T, E>> + Send + 'static>(
    cluster: &Arc<Cluster>,
    request: impl FnOnce(Arc<Cluster>) -> F,
) -> Pending<Result<T, String>> {
    let answer = request(Arc::clone(cluster));
    Box::pin(async move { answer.await.map_err(|error| error.to_string()) })
}
