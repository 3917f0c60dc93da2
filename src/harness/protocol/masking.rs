//! Masking quorums (Malkhi and Reiter, "Byzantine quorum systems", Distributed Computing 11(4), 1998). Up to f replicas
//! are Byzantine, so a value counts only if more than f replicas return exactly the same.

use super::prelude::*;
use super::versioned::{self, Goal, Versioning, ask_first, store};

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Masking;

impl Versioning for Masking {
    fn start(_: &NodeContext) -> Self {
        Self
    }

    fn write(&mut self, _: Nanos, writer: u32, value: Value) -> (Goal, Phase<Stored>) {
        ask_first(writer, value)
    }

    fn go_on(config: &Configuration, goal: &mut Goal, gathered: &Gathered<Stored>) -> Next<Stored> {
        match *goal {
            Goal::Read if config.is_read_quorum(gathered.nodes) => {
                let Some(latest) = vouched(config, gathered) else {
                    // A write is in progress or was abandoned: one more answer may settle it.
                    let all = gathered.nodes.len() == config.n;
                    return if all { Next::Reply(ClientReply::Unavailable) } else { Next::Wait };
                };
                versioned::reply(config, goal, latest)
            }
            Goal::Write { writer, value } if config.is_write_quorum(gathered.nodes) => {
                let counter = believable_counter(config, gathered) + 1;
                let (next, phase) = store(Stored::new(counter, writer, value));
                *goal = next;
                Next::Phase(phase)
            }
            Goal::Stored(_) => versioned::go_on(config, goal, gathered),
            Goal::Digests | Goal::Read | Goal::Write { .. } => Next::Wait,
        }
    }
}

/// The latest value that more than f replicas return, unless a completed write may be newer.
fn vouched(config: &Configuration, gathered: &Gathered<Stored>) -> Option<Stored> {
    let reached = believable_counter(config, gathered);
    let votes = |stored: &Stored| gathered.found.iter().filter(|(_, s)| s == stored).count();
    let found = gathered.found.iter().map(|(_, stored)| *stored);
    found
        .filter(|stored| stored.version.counter >= reached)
        .filter(|stored| votes(stored) > believed(config))
        .max()
}

/// The number of equal answers that may all be forged.
fn believed(config: &Configuration) -> usize {
    if config.is(TRUSTS_ONE_REPLICA) { 0 } else { usize::from(config.byzantine) }
}

/// A counter that at least one honest replica has reached, and that no completed write exceeds.
fn believable_counter(config: &Configuration, gathered: &Gathered<Stored>) -> u64 {
    let mut counters: Vec<u64> =
        gathered.found.iter().map(|(_, stored)| stored.version.counter).collect();
    counters.sort_unstable_by(|a, b| b.cmp(a));
    counters.get(usize::from(config.byzantine)).copied().unwrap_or(0)
}

mutants! { MUTANTS:
    TRUSTS_ONE_REPLICA = "trusts-one-replica", Trust, "A read trusts a value that only one replica returns.", if |config| config.byzantine > 0;
}

pub(super) type StateMachine = Phases<Versions<Masking>>;

pub(super) const FACTS: ProtocolInfo = ProtocolInfo {
    writes_back: true,
    quorums: Setting::SIZES,
    shared: &[
        Setting::WRITE_BACK,
        Setting::READ_REPAIR,
        Setting::BYZANTINE,
        Setting::BYZANTINE_REPLIES,
    ],
    mutants: &[
        mutant::DURABILITY,
        mutant::REPLICAS,
        mutant::MERGES,
        &[versioned::NO_WRITE_BACK],
        MUTANTS,
    ],
    ..ProtocolInfo::register(|config, _| promise(config))
};

pub(super) const SOURCE: &str = "Malkhi and Reiter 1998";

/// The size of quorums that mask Byzantine replicas; `None` if there are too many of these.
fn masking_size(config: &Configuration) -> Option<u16> {
    Some(config.n / 2 + config.byzantine + 1).filter(|size| *size <= config.n)
}

fn promise(config: &Configuration) -> Promise {
    let Configuration { n, r, w, byzantine, .. } = *config;
    let (met, needed) = ((r + w).min(w + w), n + 2 * byzantine);
    if met <= needed {
        return Promise::because(format!("R + W or W + W = {met} <= N + 2 f = {needed}"))
            .explained(
                "Any two quorums must share more honest replicas than Byzantine ones, or forged \
                 values can outvote correct ones.",
                SOURCE,
            )
            .only(
                Condition::NoGuarantee,
                masking_size(config)
                    .map_or_else(|| "byzantine = 0".into(), |size| format!("R = W = {size}")),
            );
    }
    let because = format!("R + W and W + W = {met} > N + 2 f = {needed}");
    if config.write_back {
        return Promise::because(because).explained(
            "Any two quorums share more honest replicas than Byzantine ones. A read returns only a \
             value that an honest replica vouches for, and writes it back first.",
            SOURCE,
        );
    }
    Promise::because(format!("{because}, but reads do not write back"))
        .explained(
            "Any two quorums share more honest replicas than Byzantine ones, so a read finds every \
             completed write. While a write is in progress, one read may return its value and a \
             later one the previous value.",
            SOURCE,
        )
        .only(Condition::WeaklyRegular, "write_back = true")
}

/// The remedy of masking quorums for a protocol that trusts single replicas, with the further change that they need.
pub(super) fn remedy(config: &Configuration) -> String {
    let masked = promise(config);
    let remedy = "protocol = \"masking\", which outvotes forged values";
    match masked.condition {
        Condition::NoGuarantee if masking_size(config).is_none() => masked.remedy,
        Condition::NoGuarantee => format!("{remedy}; and {}", masked.remedy),
        _ => remedy.to_owned(),
    }
}
