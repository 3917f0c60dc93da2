//! Last writer wins, as in most Dynamo-style stores: a write gets a timestamp of the coordinator's clock and is stored
//! in one phase; a read queries a quorum and returns the value with the latest timestamp.

use super::prelude::*;
use super::versioned::{self, Goal, Versioning, store};
use super::{Distances, Replacement, Retries, Ring, Scale, Timestamps, Upkeep};

words! {
    /// When a read with `write_back` stores its value before it returns.
    WriteBackOn => {
        /// Every time.
        Always = "always",
        /// Unless the replicas that answered agree, like Cassandra's blocking read repair.
        Mismatch = "mismatch",
    }
}

settings! { lww, [
    /// The replicas, once an operator has changed them.
    ring: Ring
], [
    /// Only known in timed runs.
    distances: Distances
], [
    /// When the last repair of all replicas began, if that lets tombstones expire.
    repaired_at: Nanos
], |_n|
    /// When a read writes back. With `mismatch`, it takes one round trip if the replicas agree.
    pub write_back_on: WriteBackOn = WriteBackOn::Always;
    /// Where timestamps come from: the coordinator's clock, one clock for all clients, the clock of each application host, or one that counts whole seconds. Default: `server`.
    timestamps: Option<Timestamps> = None;
    /// How long a tombstone counts. After that, reads and repairs ignore it. Default: for ever.
    gc_grace: Option<super::upkeep::Lifetime> = None;
    /// Whether an operator repairs all replicas at the end of a run, so that they converge without anti-entropy. Default: false.
    manual_repair: Option<bool> = None;
    /// How R follows a change of the replication factor. Default: a majority stays a majority, and all replicas stay all.
    r_scale: Option<Scale> = None;
    /// The same for W.
    w_scale: Option<Scale> = None;
    /// Whether a read asks only as many replicas as it needs, and the others if one is late. Writes go to all. Default: false.
    nearest_reads: Option<bool> = None;
    /// What a client does if too few replicas answer: fail, try once more at the same level, or settle for one replica. Default: `none`.
    retries: Option<Retries> = None;
    /// A repair of all replicas also ends the tombstones that are so much older than it. Default: it ends none.
    gc_after_repair: Option<Nanos> = None;
    /// Where a node that is replaced gets each key. Default: `one-peer`.
    replacement: Option<Replacement> = None;
}

impl Settings {
    pub(super) fn read_nearest(&mut self, distances: Distances) {
        (self.nearest_reads, self.distances) = (Some(true), Some(distances));
    }

    pub(super) fn timestamps(&self) -> Timestamps {
        self.timestamps.unwrap_or(Timestamps::Server)
    }

    pub(super) fn retries(&self) -> Retries {
        self.retries.unwrap_or(Retries::None)
    }

    pub(super) fn upkeep(&self) -> (Option<Nanos>, Option<Replacement>) {
        (self.gc_after_repair, self.replacement)
    }

    pub(super) fn set_upkeep(&mut self, rules: Upkeep) {
        self.gc_after_repair = rules.after_repair;
        self.replacement = Some(rules.replacement).filter(|it| *it != Replacement::OnePeer);
    }

    pub(super) fn has_manual_repair(&self) -> bool {
        self.manual_repair == Some(true)
    }

    pub(super) fn always_writes_back(&self) -> bool {
        self.write_back_on == WriteBackOn::Always
    }

    pub(super) fn scales(&self) -> [Option<Scale>; 2] {
        [self.r_scale, self.w_scale]
    }

    /// `None` while the ring is the one that the cluster began with.
    pub(super) fn changed_ring(&self) -> Option<Ring> {
        self.ring
    }

    pub(super) fn last_repair(&self) -> Option<Nanos> {
        self.repaired_at
    }

    pub(super) fn set_last_repair(&mut self, time: Nanos) {
        self.repaired_at = Some(time);
    }

    pub(super) fn set_ring(&mut self, ring: Ring) {
        self.ring = Some(ring);
    }

    pub(super) fn gc_grace(&self) -> Option<Nanos> {
        self.gc_grace.map(|lifetime| lifetime.0)
    }
}

/// Sets how R and W follow the replication factor, after a change of the number of nodes.
pub(super) fn set_scales(config: &mut Configuration, [r_scale, w_scale]: [Option<Scale>; 2]) {
    let own = Settings { r_scale, w_scale, ..config.own.lww.clone() };
    // The defaults of the other protocols depend on the number of nodes.
    config.own = super::ProtocolSettings::new(config.n);
    config.own.lww = own;
}

pub(super) fn reads_nearest(config: &Configuration) -> bool {
    config.own.lww.nearest_reads == Some(true)
        && config.contact == Contact::All
        && config.own.lww.ring.is_none()
}

/// Whether a read skips its write-back if all answers agree. Every later read must then meet one of those replicas, or
/// with consistency levels, the write-back would only reach these anyway.
pub(super) fn trusts_agreement(config: &Configuration) -> bool {
    let Configuration { n, r, w, .. } = *config;
    let is_enough = config.levels.is_some() || config.system.is_none() && (2 * r > n || r >= w);
    config.protocol == Protocol::Lww
        && config.write_back
        && config.own.lww.write_back_on == WriteBackOn::Mismatch
        && is_enough
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Lww(Timestamps);

impl Versioning for Lww {
    fn start(node: &NodeContext) -> Self {
        Self(node.config.timestamps())
    }

    fn write(&mut self, now: Nanos, writer: u32, value: Value) -> (Goal, Phase<Stored>) {
        store(self.0.stamp(now, writer, value))
    }

    fn go_on(config: &Configuration, goal: &mut Goal, gathered: &Gathered<Stored>) -> Next<Stored> {
        let agree = || gathered.found.iter().all(|(_, found)| *found == gathered.merged);
        if *goal == Goal::Read && trusts_agreement(config) && gathered.is_enough(config) && agree()
        {
            return Next::Reply(ClientReply::Value(gathered.merged.value));
        }
        versioned::go_on(config, goal, gathered)
    }
}

pub(super) type StateMachine = Phases<Versions<Lww>>;

pub(super) const FACTS: ProtocolInfo = ProtocolInfo {
    quorums: Setting::LEVELS,
    mutants: &[mutant::LEVELS],
    own: Settings::ALL,
    weaknesses: |config| Weaknesses {
        clocks: config.timestamps() != Timestamps::Client,
        queries: false,
        ..usual_weaknesses(config)
    },
    orders_writes: |_, _| true,
    ..ProtocolInfo::register(promise)
};

/// What retries leave of the guarantee of the first attempts.
pub(super) fn with_retries(config: &Configuration, promise: Promise) -> Promise {
    const SOURCE: &str =
        "the Java driver of Cassandra, ConsistencyDowngradingRetryPolicy and DefaultRetryPolicy";
    let restamps = super::ClientGroup::default().restamps(config);
    match config.retries() {
        Retries::Lower if config.n > 1 && promise.condition > Condition::Eventual => {
            Promise::because("retries downgrade the level to ONE")
                .explained("If too few replicas answer, a client settles for one. A write on one replica is then acknowledged, and a read at any level below ALL can miss it.", SOURCE)
                .only(Condition::Eventual, "retries = \"none\"")
        }
        Retries::Same if restamps && promise.condition > Condition::WeaklyRegular => {
            Promise::because("a write that is retried gets a new timestamp")
                .explained("The first attempt may have been read and overwritten. The second attempt then brings its value back.", SOURCE)
                .only(Condition::WeaklyRegular, "timestamps = \"client\"")
        }
        _ => promise,
    }
}

pub(super) fn promise(config: &Configuration, hazards: Hazards) -> Promise {
    const SOURCE: &str = "Dynamo-style stores; Kingsbury on Cassandra, 2013";
    if config.timestamps() == Timestamps::Seconds {
        return Promise::because("two writes can have the same timestamp").explained("At a tie, a delete wins, or else the greater value, whichever came later. The later write is then acknowledged but never read.", "Cassandra, Cells.reconcile").only(by_highest_version(config), "timestamps = \"client\"");
    }
    if hazards.clock_skew {
        return Promise::because("versions are timestamps of clocks that differ")
            .explained(
                "A write with a timestamp of a slow clock loses to an older write with a timestamp \
                 of a fast clock: it is acknowledged but never read.",
                SOURCE,
            )
            .only(by_highest_version(config), count_versions(config, hazards));
    }
    if !reads_meet_writes(config) {
        return missed_reads(config);
    }
    if !config.write_back && reads_repeat(config, hazards) {
        return Promise::because(format!("R = N = {}, and clocks agree", config.n)).explained(
            "As long as all clocks agree, timestamps order writes by real time. Every read \
             contacts every replica, so what one read returned, every later one finds.",
            SOURCE,
        );
    }
    if !config.write_back {
        let rest = ", clocks agree, but reads do not write back";
        return Promise::by_quorums(config, &[Pair::ReadWrite], rest)
            .explained(
                "As long as all clocks agree, a read finds every completed write. While a write is \
                 in progress, one read may return its value and a later one the previous value.",
                SOURCE,
            )
            .only(Condition::Regular, "write_back = true");
    }
    Promise::by_quorums(config, &[Pair::ReadWrite], ", clocks agree, and reads write back")
        .explained(
            "As long as all clocks agree, timestamps order writes by real time. Before a read returns, \
             it copies its value to a quorum, so no later read finds an older value.",
            SOURCE,
        )
}
