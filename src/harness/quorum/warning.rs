//! Warnings about common misconceptions that apply to a quorum system.

use super::explanation::{Explanation, Zone};
use super::failures::Failures;
use crate::support::wording::plural;

/// A warning about a quorum system.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Warning {
    /// Stable identifier for programs.
    pub name: &'static str,
    /// Explanation in one or two sentences.
    pub text: String,
}

impl Warning {
    fn new(name: &'static str, text: impl Into<String>) -> Self {
        Self { name, text: text.into() }
    }
}

/// All warnings that apply to a system and to the protocol that uses it, the most severe first.
pub fn warnings(explanation: &Explanation<'_>) -> Vec<Warning> {
    let mut warnings = Vec::new();
    warnings.extend(missing(explanation));
    warnings.extend(survival(explanation));
    warnings.extend(number_of_nodes(explanation));
    warnings.extend(explanation.subject.failures.and_then(|f| share_of_failures(explanation, f)));
    warnings.extend(zones(explanation));
    warnings.extend(idle_nodes(explanation));
    warnings.extend(what_meeting_does_not_buy(explanation));
    warnings
}

/// Quorums that do not intersect.
fn missing(explanation: &Explanation<'_>) -> Vec<Warning> {
    let names = &explanation.subject.system.names;
    let mut warnings = Vec::new();
    if let Ok(meeting) = explanation.reads_meet_writes
        && !meeting.always()
    {
        let (read, write) = (names.show(meeting.first), names.show(meeting.second));
        let text = format!(
            "A read from {read} misses a completed write to {write}: reads may be stale with any protocol."
        );
        warnings.push(Warning::new("reads-miss-writes", text));
    }
    if let Ok(meeting) = explanation.writes_meet_writes
        && !meeting.always()
        && explanation.subject.weaknesses.queries
    {
        let (first, second) = (names.show(meeting.first), names.show(meeting.second));
        let remedy = match explanation.reads_meet_writes {
            Ok(meeting) if meeting.always() => "read it from a read quorum, or use a single writer",
            _ => "use a single writer",
        };
        let text = format!(
            "Write quorums {first} and {second} do not intersect. A coordinator that reads the latest \
             version from a write quorum may choose too low a version, and its write is lost; {remedy}."
        );
        warnings.push(Warning::new("writes-miss-writes", text));
    }
    warnings
}

/// Single failures that stop operations or lose writes.
fn survival(explanation: &Explanation<'_>) -> Vec<Warning> {
    let mut warnings = Vec::new();
    if explanation.writes.smallest == Ok(1) {
        warnings.push(Warning::new(
            "single-copy",
            "A write may be acknowledged by a single node. It cannot be read while that node is down, \
             and is lost if the node loses its disk.",
        ));
    }
    for (side, operations) in [(&explanation.reads, "reads"), (&explanation.writes, "writes")] {
        if side.resilience == Ok(0) && explanation.subject.system.n() > 1 {
            let text = format!("The failure of a single node can stop all {operations}.");
            warnings.push(Warning::new("no-failure-survived", text));
        }
    }
    warnings
}

/// Two nodes, or majorities of an even number of nodes.
fn number_of_nodes(explanation: &Explanation<'_>) -> Option<Warning> {
    let n = explanation.subject.system.n();
    let majority = n / 2 + 1;
    let thresholds = explanation.subject.system.as_thresholds();
    if n == 2 {
        return Some(Warning::new(
            "two-nodes",
            "The majority of two nodes is both: they survive no more failures than a single node, and \
             fail twice as often. Three nodes survive one failure.",
        ));
    }
    (n.is_multiple_of(2) && thresholds == Some((majority, majority))).then(|| {
        let (survived, fewer) = (n - majority, n - 1);
        Warning::new(
            "even-nodes",
            format!(
                "A majority of {n} nodes survives f = {survived} failures, the same as with {fewer} nodes, \
                 but contacts one node more."
            ),
        )
    })
}

/// Quorums that survive fewer failures than requested.
fn share_of_failures(explanation: &Explanation<'_>, failures: Failures) -> Option<Warning> {
    let n = explanation.subject.system.n();
    let survived = explanation.resilience().ok()?;
    let meant = match failures {
        Failures::Count(count) => count,
        Failures::Share(share) => (share * f64::from(n)).floor() as u32,
    };
    (survived < meant).then(|| {
        let text = match failures {
            Failures::Count(count) => {
                format!("The quorums survive at most f = {survived} failures, not f = {count}.")
            }
            Failures::Share(share) => format!(
                "f = {share} is a fraction of the nodes in floor(N f) + 1, not a number of failures: the quorums \
                 survive {survived} of {n} nodes failing, not {meant}. To survive f failures, use N - f nodes."
            ),
        };
        Warning::new("failures-share-or-count", text)
    })
}

/// Zones that contain a write quorum, or without which there is no quorum.
fn zones(explanation: &Explanation<'_>) -> Vec<Warning> {
    let system = &explanation.subject.system;
    let mut warnings = Vec::new();
    for Zone { name, nodes } in &explanation.subject.zones {
        let rest = system.names.nodes().without(*nodes);
        let stopped: Vec<&str> = [(&system.reads, "reads"), (&system.writes, "writes")]
            .into_iter()
            .filter(|(rule, _)| !rule.is_quorum(rest))
            .map(|(_, operations)| operations)
            .collect();
        if !stopped.is_empty() {
            let text = format!("If zone {name} fails, there are no {}.", stopped.join(" and no "));
            warnings.push(Warning::new("zone-stops", text));
        }
        if system.is_write_quorum(*nodes) {
            let text = format!(
                "A write may be acknowledged with all copies in zone {name}, and is then lost with the zone."
            );
            warnings.push(Warning::new("one-zone", text));
        }
    }
    warnings
}

/// Nodes in no quorum, or only in read or write quorums.
fn idle_nodes(explanation: &Explanation<'_>) -> Vec<Warning> {
    let system = &explanation.subject.system;
    let (reading, writing) = (system.reads.nodes(), system.writes.nodes());
    let all = system.names.nodes();
    let idle = [
        (all.without(reading.union(writing)), "in no quorum"),
        (writing.without(reading), "in write quorums only: their data is never read"),
        (reading.without(writing), "in read quorums only: they never receive any data"),
    ];
    let told = idle.into_iter().filter(|(nodes, _)| !nodes.is_empty());
    told.map(|(nodes, place)| {
        let are = plural(nodes.len().into(), "is", "are");
        let text = format!("{} {are} {place}.", system.names.show(nodes));
        Warning::new("idle-nodes", text)
    })
    .collect()
}

/// Common misconceptions about R + W > N.
fn what_meeting_does_not_buy(explanation: &Explanation<'_>) -> Vec<Warning> {
    let Ok(meeting) = explanation.reads_meet_writes else { return Vec::new() };
    if !meeting.always() {
        return Vec::new();
    }
    let mut warnings = Vec::new();
    let weaknesses = explanation.subject.weaknesses;
    if let Ok(smallest) = explanation.reads.smallest
        && weaknesses.counts_votes
        && smallest > meeting.nodes
    {
        let of = meeting.nodes;
        let (nodes, have) = match of {
            1 => ("one node".to_owned(), "has"),
            _ => (format!("{of} nodes"), "have"),
        };
        warnings.push(Warning::new(
            "same-value",
            format!(
                "Possibly only {nodes} in a read quorum of {smallest} {have} the last write, so a read must return \
                 the highest version. Waiting for all or most responses to match returns stale values or blocks."
            ),
        ));
    }
    let mut warn = |applies: bool, name, text| {
        warnings.extend(applies.then(|| Warning::new(name, text)));
    };
    warn(
        weaknesses.no_write_back,
        "not-linearizable",
        "Intersecting quorums do not make reads linearizable: during a write, one read may return the new \
         value and a later one the old value. A read must write the value back to a write quorum before \
         returning it.",
    );
    warn(
        weaknesses.clocks,
        "clocks-as-versions",
        "Intersecting quorums do not order writes: with clock timestamps as versions, clock skew loses \
         acknowledged writes. A coordinator must first read the highest version from a quorum.",
    );
    warn(
        weaknesses.sloppy_quorums,
        "sloppy-quorums",
        "Sloppy quorums with hinted handoff may not intersect: the substitute nodes are not part of the \
         quorum.",
    );
    warnings
}
