//! Attiya, Bar-Noy and Dolev, "Sharing memory robustly in message-passing systems", JACM 42(1), 1995; for multiple
//! writers Lynch and Shvartsman, 1997.
//!
//! A write first queries a read quorum for the latest version and then stores a higher one at a write quorum. A read
//! writes its value back before it returns, unless `write_back` is off.

use super::prelude::*;
use super::versioned::{self, Goal, Versioning, ask_first, store};
use super::{masking, phases};

words! {
    /// The quorum that a write asks for the latest version.
    Query => {
        /// A read quorum, as in the paper.
        ReadQuorum = "read-quorum",
        /// A write quorum, so write quorums must intersect each other.
        WriteQuorum = "write-quorum",
    }
}

settings! { abd, |_n|
    /// The quorum that a write asks for the latest version. With `write-quorum`, linearizability also needs 2W > N.
    pub query: Query = Query::ReadQuorum;
}

/// Whether the first phase of a write waits for a read quorum.
pub(super) fn queries_read_quorum(config: &Configuration) -> bool {
    config.protocol == Protocol::Abd && config.own.abd.query == Query::ReadQuorum
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Abd {
    by_clock: bool,
}

impl Versioning for Abd {
    fn start(node_context: &NodeContext) -> Self {
        Self { by_clock: node_context.config.is(CLOCK_AS_VERSION) }
    }

    fn write(&mut self, now: Nanos, writer: u32, value: Value) -> (Goal, Phase<Stored>) {
        if self.by_clock {
            return store(Stored::new(now, writer, value));
        }
        ask_first(writer, value)
    }
}

mutants! { MUTANTS:
    CLOCK_AS_VERSION = "clock-as-version", Order, "A write takes its version from the coordinator's clock instead of querying the latest one.";
}

pub(super) type StateMachine = Phases<Versions<Abd>>;

pub(super) const FACTS: ProtocolInfo = ProtocolInfo {
    writes_back: true,
    shared: &[
        Setting::WRITE_BACK,
        Setting::READ_REPAIR,
        Setting::ANTI_ENTROPY,
        Setting::CONTACT,
        Setting::DIGESTS,
        Setting::BYZANTINE,
        Setting::BYZANTINE_REPLIES,
        Setting::WITNESSES,
        Setting::MISSING_VALUE,
    ],
    mutants: &[
        mutant::DURABILITY,
        mutant::REPLICAS,
        mutant::MERGES,
        phases::MUTANTS,
        versioned::MUTANTS,
        versioned::QUERIES,
        MUTANTS,
    ],
    own: Settings::ALL,
    check: check_witnesses,
    survived: |config| {
        let mut survived = quorums_survive(config)?;
        if queries_read_quorum(config) {
            survived.writes = survived.writes.min(survived.reads);
        }
        Some(survived)
    },
    // The query of a write must find every completed write.
    orders_writes: |config, _| {
        let has_honest_quorums = config.byzantine == 0 && config.contact != Contact::LiveMajority;
        let meet = if queries_read_quorum(config) { reads_meet_writes } else { writes_meet_writes };
        has_honest_quorums && meet(config)
    },
    weaknesses: |config| Weaknesses {
        queries: !queries_read_quorum(config),
        ..usual_weaknesses(config)
    },
    ..ProtocolInfo::register(promise)
};

const SOURCE: &str = "Attiya, Bar-Noy and Dolev 1995; Lynch and Shvartsman 1997";

pub(super) fn promise(config: &Configuration, hazards: Hazards) -> Promise {
    let Configuration { n, r, w, .. } = *config;
    if config.byzantine > 0
        && let Some(promise) = with_byzantine(config)
    {
        return promise;
    }
    if !reads_meet_writes(config) {
        return missed_reads(config);
    }
    let queries_reads = queries_read_quorum(config);
    if !queries_reads && !writes_meet_writes(config) {
        return missed_writes(config);
    }
    if let Some(promise) = witnesses_only(config) {
        return promise;
    }
    let queries_all = !config.write_back && n == if queries_reads { r } else { w };
    if queries_all && reads_repeat(config, hazards) {
        let sizes = if w == n { "R = W" } else { "R" };
        return Promise::because(format!("{sizes} = N = {n}")).explained(
            "Every operation queries every replica, so what one read returned, every later \
             operation finds.",
            SOURCE,
        );
    }
    // A power failure can erase a version that was read, while it is still on its way to another replica. The next write
    // does not find it, and may choose a lower one.
    let may_return = hazards.lost_unsynced && n > 1;
    if queries_all && w == n && !may_return {
        return Promise::because(format!("W = N = {n}, but reads do not write back"))
            .explained(
                "A read finds every completed write, and a write finds every version that was \
                 read. While a write is in progress, one read may return its value and a later \
                 one, from other replicas, the previous value.",
                SOURCE,
            )
            .only(Condition::Regular, "write_back = true");
    }
    if !config.write_back {
        return Promise::by_quorums(config, &[Pair::ReadWrite], ", but reads do not write back")
            .explained(
                "A read finds every completed write. While a write is in progress, one read may \
                 return its value and a later one, from other replicas, the previous value; and a \
                 write that begins in between may choose a lower version than the one that was \
                 read.",
                SOURCE,
            )
            .only(Condition::WeaklyRegular, "write_back = true");
    }
    let pairs: &[Pair] =
        if queries_reads { &[Pair::ReadWrite] } else { &[Pair::ReadWrite, Pair::WriteWrite] };
    let mut promise = Promise::by_quorums(config, pairs, "");
    promise.because += ", and reads write back";
    promise.explained(
        "Every read finds every completed write, every write chooses a higher version than all \
         completed ones, and a read writes its value back before it returns.",
        SOURCE,
    )
}

/// The guarantee with Byzantine replicas; `None` if they do not weaken it.
fn with_byzantine(config: &Configuration) -> Option<Promise> {
    let Configuration { n, r, w, byzantine, .. } = *config;
    let queried = if queries_read_quorum(config) { r } else { w };
    let promise = match config.byzantine_replies {
        ByzantineReplies::Forged => Promise {
            condition: Condition::NoGuarantee,
            reason: "A read returns the highest version that any replica reports, and a Byzantine \
                     replica can report anything."
                .into(),
            remedy: masking::remedy(config),
            ..Promise::because(format!(
                "{byzantine} of N = {n} replicas forge values, and reads trust a single answer"
            ))
        },
        ByzantineReplies::Forgotten if r.min(queried) + w > n + byzantine => return None,
        ByzantineReplies::Forgotten => {
            let enough = n.midpoint(byzantine) + 1;
            let rest = format!(
                ", but {byzantine} of the replicas that two quorums share may be Byzantine"
            );
            Promise {
                condition: Condition::WrittenValues,
                reason: "Signed values cannot be forged, but a Byzantine replica can withhold \
                         them: any two quorums must share at least one honest replica."
                    .into(),
                remedy: if enough <= n {
                    format!("R = W = {enough}, so that R + W > N + f")
                } else {
                    "byzantine = 0".into()
                },
                ..Promise::by_quorums(config, &[Pair::ReadWrite], &rest)
            }
        }
    };
    Some(Promise { source: masking::SOURCE, ..promise })
}

/// The guarantee if reads return older values while only witnesses know the latest version; `None` if that cannot
/// happen.
fn witnesses_only(config: &Configuration) -> Option<Promise> {
    let Configuration { n, r, w, witnesses, .. } = *config;
    let common = (r + w).saturating_sub(n);
    let is_told = config.missing_value == MissingValue::Wait || common > witnesses;
    (!is_told).then(|| {
        Promise::because(format!(
            "missing_value = \"return-older\", and R + W - N = {common} <= {witnesses} witnesses"
        ))
        .explained(
            "The quorums of a read and of the last write may share only witnesses, which know the \
             latest version but do not store its value.",
            "Pâris, \"Voting with witnesses\", ICDCS 1986",
        )
        .only(Condition::WrittenValues, "missing_value = \"wait\"")
    })
}

fn check_witnesses(config: &Configuration) -> Result<(), Impossible> {
    let Configuration { n, witnesses, .. } = *config;
    if witnesses == 0 {
        return Ok(());
    }
    let beside = [
        (config.byzantine > 0, "byzantine = 0"),
        (config.anti_entropy, "anti_entropy = false"),
        (config.system.is_some(), "r and w instead of a system"),
    ];
    let problem = if witnesses >= n {
        let most = n - 1;
        format!("{witnesses} witnesses >= N = {n}: no replica stores values; expected 0 to {most}")
    } else if let Some((_, expected)) = beside.into_iter().find(|(is_there, _)| *is_there) {
        format!(
            "witnesses are the last nodes and have no values to send to other replicas; expected \
             {expected} with witnesses"
        )
    } else {
        return Ok(());
    };
    Err(Impossible { field: "witnesses", problem })
}
