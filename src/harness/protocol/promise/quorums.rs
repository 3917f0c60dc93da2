//! What the guarantees of protocols over quorums have in common.

use super::theory::{Condition, Hazards, Pair, Promise, promise};
use super::{reads_meet_writes, writes_meet_writes};
use crate::protocol::{Configuration, Contact, Protocol, abd};
use crate::quorum::miss_probability;
use crate::support::wording::percent;

/// Quorums of the nodes believed alive; `None` if the configuration does not use them.
pub(super) fn believed_alive(config: &Configuration, hazards: Hazards) -> Option<Promise> {
    if config.contact != Contact::LiveMajority || config.n == 1 {
        return None;
    }
    let strict = promise(&Configuration { contact: Contact::Quorum, ..config.clone() }, hazards);
    let remedy = "contact = \"quorum\"";
    Some(
        Promise::because(
            "contact = \"live-majority\": a majority of the nodes believed alive suffices, not R or W",
        )
        .explained(
            "Each side of a partition believes the other one down and continues with its own \
             quorums, which do not intersect.",
            "Davčev and Burkhard, \"Consistency and recovery control for replicated files\", SOSP \
             1985, on how to shrink quorums safely",
        )
        .only(
            eventually(config),
            match strict.condition {
                Condition::WrittenValues | Condition::Eventual => {
                    format!("{remedy}; and {}", strict.remedy)
                }
                _ => remedy.to_owned(),
            },
        ),
    )
}

/// The guarantee if reads may miss acknowledged writes: replicas that missed one catch up only through anti-entropy.
pub(in crate::protocol) fn eventually(config: &Configuration) -> Condition {
    if config.anti_entropy || config.has_manual_repair() {
        Condition::Eventual
    } else {
        Condition::WrittenValues
    }
}

/// The guarantee if versions do not order writes by real time: if read quorums intersect write quorums, all reads find
/// the highest version.
pub(in crate::protocol) fn by_highest_version(config: &Configuration) -> Condition {
    if reads_meet_writes(config) { Condition::Eventual } else { eventually(config) }
}

/// The guarantee if read quorums need not intersect write quorums.
pub(in crate::protocol) fn missed_reads(config: &Configuration) -> Promise {
    let Configuration { n, r, w, .. } = *config;
    let mut rest = match config.contact {
        Contact::RandomQuorum => format!(
            ", so {} of reads miss the last write",
            percent(miss_probability(n.into(), r.into(), w.into()), 1)
        ),
        Contact::All | Contact::Quorum | Contact::LiveMajority => String::new(),
    };
    let later = if config.anti_entropy {
        rest += ", and replicas only catch up in the background";
        " Later reads find the write, because replicas repair each other (anti-entropy)."
    } else if config.has_manual_repair() {
        " A replica that missed the write is only sure to get it from the next repair."
    } else {
        " Nothing repairs a replica that missed the write."
    };
    Promise::by_quorums(config, &[Pair::ReadWrite], &rest)
        .explained(
            "A read can happen to ask only replicas that do not have the last write yet, and \
             then returns an old value."
                .to_owned()
                + later,
            "Gifford 1979; Bailis et al., \"Probabilistically bounded staleness\", 2012",
        )
        .only(
            eventually(config),
            if let Some(system) = &config.system {
                let dual = system.reads.dual();
                format!(
                    "write_quorums = \"{}\", which intersect all read quorums",
                    dual.show(&system.names)
                )
            } else if writes_meet_writes(config) {
                format!("R = {}, so that R + W > N", n - w + 1)
            } else {
                format!("R = W = {}, so that any two quorums intersect", n / 2 + 1)
            },
        )
}

/// The guarantee if write quorums need not intersect each other.
pub(in crate::protocol) fn missed_writes(config: &Configuration) -> Promise {
    Promise::by_quorums(config, &[Pair::WriteWrite], "")
        .explained(
            "The query quorum of a write need not intersect the previous write quorum, so a later \
             write may choose a lower version and never be read.",
            "Lynch and Shvartsman 1997; Gifford 1979",
        )
        .only(
            Condition::Eventual,
            if config.system.is_some() {
                "write quorums that intersect each other, such as majorities".into()
            } else {
                format!("W = {}, so that W + W > N", config.n / 2 + 1)
            },
        )
}

/// Whether reads never go back even without write-back: each contacts all replicas, and no replica loses what it
/// returned.
pub(in crate::protocol) fn reads_repeat(config: &Configuration, hazards: Hazards) -> bool {
    config.r == config.n && !hazards.lost_unsynced
}

/// The remedy of versions chosen by a query phase, with the further change that they need.
pub(in crate::protocol) fn count_versions(config: &Configuration, hazards: Hazards) -> String {
    let counted =
        abd::promise(&Configuration { protocol: Protocol::Abd, ..config.clone() }, hazards);
    let remedy = "protocol = \"abd\", which uses version counters";
    if counted.condition > Condition::Eventual {
        remedy.to_owned()
    } else {
        format!("{remedy}; and {}", counted.remedy)
    }
}
