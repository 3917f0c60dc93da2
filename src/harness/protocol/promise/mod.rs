//! What theory guarantees for a configuration, and whether the configuration is possible at all.

mod data_centres;
mod failures;
mod quorums;
mod theory;
mod weaknesses;

pub use data_centres::{DataCentreGuarantee, data_centre_guarantees, goes_on_without};
pub use failures::{
    Survived, copies, keeps_acknowledged, orders_writes, survived, survived_for_good,
};
pub(super) use failures::{copies_in_quorums, majorities_survive, quorums_survive};
pub(super) use quorums::{
    by_highest_version, count_versions, eventually, missed_reads, missed_writes, reads_repeat,
};
pub(super) use theory::Pair;
pub use theory::{Condition, Hazards, Promise, QuorumCondition, promise};
pub(super) use weaknesses::usual_weaknesses;
pub use weaknesses::weaknesses;

use super::{Configuration, Contact, NODE_COUNT_MAX, Setting};
use crate::quorum::ReadWriteSystem;

/// Why a configuration is impossible.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Impossible {
    /// The invalid field of the cluster.
    pub field: &'static str,
    /// What is wrong, such as the inequality that fails, and what is expected instead.
    pub problem: String,
}

/// Checks that a configuration is possible.
pub fn check(config: &Configuration) -> Result<(), Impossible> {
    let Configuration { n, r, w, byzantine, contact, .. } = *config;
    let impossible = |field, problem| Err(Impossible { field, problem });
    if n == 0 {
        return impossible("nodes", "N = 0 < 1: a cluster has at least one node".to_owned());
    }
    if usize::from(n) > NODE_COUNT_MAX {
        let problem = format!("N = {n} > {NODE_COUNT_MAX}, the maximum number of nodes");
        return impossible("nodes", problem);
    }
    if let Some(system) = &config.system {
        check_system(system, byzantine)?;
    }
    (config.protocol.facts().check)(config)?;
    if !config.protocol.has(Setting::R) {
        return Ok(());
    }
    if matches!(contact, Contact::RandomQuorum | Contact::LiveMajority) && config.system.is_some() {
        let problem = format!(
            "contact = \"{}\" needs quorums of a fixed size; expected r and w instead of a system",
            contact.name()
        );
        return impossible("contact", problem);
    }
    for (field, whose, quorum) in [("r", "read", r), ("w", "write", w)] {
        if quorum == 0 {
            let name = field.to_uppercase();
            let problem = format!(
                "{name} = 0 < 1: a {whose} must wait for at least one replica; expected 1 to {n}"
            );
            return impossible(field, problem);
        }
        check_size(field, whose, quorum, ("N", n))?;
    }
    Ok(())
}

/// Checks that a quorum is not greater than the number of nodes that can answer, which has a name of its own.
pub(super) fn check_size(
    field: &'static str,
    whose: &str,
    quorum: u16,
    (whole, most): (&str, u16),
) -> Result<(), Impossible> {
    if quorum <= most {
        return Ok(());
    }
    let name = field.to_uppercase();
    let problem = format!(
        "{name} = {quorum} > {whole} = {most}: no {whose} can ever complete; expected 1 to {most}"
    );
    Err(Impossible { field, problem })
}

/// Checks a quorum system.
fn check_system(system: &ReadWriteSystem, byzantine: u16) -> Result<(), Impossible> {
    let impossible =
        |problem: &str| Err(Impossible { field: "quorum_system", problem: problem.to_owned() });
    if byzantine > 0 {
        return impossible(
            "Byzantine replicas need quorums of a fixed size; expected byzantine = 0, or r and w \
             instead of a system",
        );
    }
    if system.reads_meet_writes().is_err() || system.writes_meet_writes().is_err() {
        let problem = "too many quorums to check that they intersect; expected fewer nodes or \
                       thresholds";
        return impossible(problem);
    }
    Ok(())
}

/// Whether every read quorum intersects every write quorum.
pub fn reads_meet_writes(config: &Configuration) -> bool {
    match &config.system {
        None => config.r + config.w > config.n,
        Some(system) => system.reads_meet_writes().is_ok_and(|meeting| meeting.always()),
    }
}

/// Whether every two write quorums intersect.
pub fn writes_meet_writes(config: &Configuration) -> bool {
    match &config.system {
        None => config.w + config.w > config.n,
        Some(system) => system.writes_meet_writes().is_ok_and(|meeting| meeting.always()),
    }
}
