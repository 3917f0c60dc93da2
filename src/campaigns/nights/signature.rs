//! The identity of a finding: what went wrong, and what that takes. It has nothing of the seed, the time or the shard.

use std::collections::BTreeSet;

use quorate_checker::Anomaly;
use quorate_harness::nemesis::FaultKind;
use quorate_harness::protocol::Object;
use quorate_harness::support::escape::file_name;
use quorate_platform::process::Crash;
use quorate_run::judge::{DEFECTS, NODE_FAILURE, cause_in};
use quorate_stored::identifier;
use quorate_workload::{FaultSource, POWER_FAILURE, Workload};
use serde::{Deserialize, Serialize};

use crate::log_words::{all_words, dates, words_and_dates};

/// The number of words of an error message that identify it.
const WORDS_MAX: usize = 6;
/// What a shell prints after the last line of a program that a signal has ended.
const OF_SHELL: [&str; 6] =
    ["aborted", "killed", "terminated", "segmentation fault", "bus error", "illegal instruction"];
/// Enough for each weekday in each month, in both halves of a day and with two names of a zone.
const DATES_MAX: usize = 7 * 12 * 2 * 2;

/// What the failures of one finding have in common.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signature {
    /// The name of the workload.
    pub workload: String,
    /// The name of an anomaly, `unavailable`, `node-failure` or `unexpected`.
    pub(crate) anomaly: String,
    /// The faults that change the state of a node, and without which it was not seen.
    #[serde(default)]
    pub(crate) needs: BTreeSet<String>,
    /// The error with which a node failed, the cause that the run has named, or the mutant that a simulated cluster runs.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) detail: String,
}

impl Signature {
    /// The signature of a failure of `reproduction`, which is a variant of the workload with this name.
    pub(super) fn new(
        workload: &str,
        reproduction: &Workload,
        anomaly: &str,
        evidence: &str,
    ) -> Self {
        let object = reproduction.clients.registers.object;
        let detail = match reproduction.config.mutant {
            _ if anomaly == NODE_FAILURE => Crash::in_error(evidence)
                .map_or_else(|| error_words(evidence), |it| crash_words(&it)),
            _ if let Some(cause) = cause_in(evidence) => cause.to_owned(),
            Some(mutant) => mutant.name().to_owned(),
            // Two objects of a store may have the same anomaly by different bugs.
            None if reproduction.stated_promise().is_some()
                && object != Object::Register
                && !DEFECTS.contains(&anomaly) =>
            {
                object.name().to_owned()
            }
            None => String::new(),
        };
        let (workload, anomaly) = (workload.to_owned(), anomaly.to_owned());
        Self { workload, anomaly, needs: state_faults(reproduction), detail }
    }

    /// The signature that release 0.2 gave to this crash, if it named its message. That of Python only lacked the frame.
    pub(super) fn former(&self, evidence: &str) -> Option<Self> {
        let (crash, detail) = (Crash::in_error(evidence)?, error_words(evidence));
        (!detail.is_empty() && detail == words(&crash.message))
            .then(|| Self { detail, ..self.clone() })
    }

    /// The signatures that releases up to 0.3 gave to this failure of a node on any day, with the words of its timestamp.
    pub(super) fn dated(&self, evidence: &str) -> Vec<Self> {
        let crash = Crash::in_error(evidence);
        let line = crash.as_ref().map_or_else(|| telling_line(evidence), |crash| &crash.message);
        let words = words_and_dates(line);
        if self.anomaly != NODE_FAILURE || words.iter().all(|(_, is_date)| !is_date) {
            return Vec::new();
        }
        let mut details = vec![Vec::new()];
        for (word, is_date) in words.iter().take(WORDS_MAX) {
            let choices = dates::alternatives(word).filter(|_| *is_date);
            let choices = choices.unwrap_or_else(|| vec![word.as_str()]);
            let longer = |detail: &Vec<_>| -> Vec<Vec<&str>> {
                choices.iter().map(|choice| [&detail[..], &[*choice]].concat()).collect()
            };
            details = details.iter().flat_map(longer).take(DATES_MAX).collect();
        }
        let frame = crash.as_ref().map_or("", |crash| &crash.frame);
        let with =
            |words: &Vec<&str>| Self { detail: with_frame(words.join("-"), frame), ..self.clone() };
        details.iter().map(with).collect()
    }

    /// The identifier, such as `raft.stale-read.after-crash`. It is also a file name.
    pub(crate) fn id(&self) -> String {
        let needs: Vec<&str> = self.needs.iter().map(String::as_str).collect();
        let needs =
            if needs.is_empty() { String::new() } else { format!("after-{}", needs.join("+")) };
        // Signatures are also read from files.
        let needs = needs.split('+').map(file_name).collect::<Vec<_>>().join("+");
        let parts = [
            identifier(&file_name(&self.workload)),
            file_name(&self.anomaly),
            needs,
            file_name(&self.detail),
        ];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(".")
    }

    /// Whether the bug behind this signature may also have caused a failure with the other one.
    pub(super) fn explains(&self, other: &Self) -> bool {
        (&self.workload, &self.detail) == (&other.workload, &other.detail)
            && self.needs.is_subset(&other.needs)
            && other.causes().contains(&self.anomaly.as_str())
    }

    /// Whether a run with this kind of fault, and with no other, would have this signature or one that explains it.
    pub(super) fn allows(&self, kind: &FaultKind) -> bool {
        !kind.changes_state || self.needs.contains(kind.name)
    }

    /// Its anomaly, followed by those whose bugs show as this one in some runs.
    fn causes(&self) -> Vec<&str> {
        let [stale, lost] = [Anomaly::StaleRead, Anomaly::LostWrite].map(Anomaly::name);
        let others: &[&str] = match Anomaly::try_from(self.anomaly.clone()) {
            Ok(Anomaly::NewOldInversion) => &[stale],
            Ok(Anomaly::LostCas) => &[lost],
            Ok(Anomaly::Contradiction) => &[stale, lost],
            _ => &[],
        };
        [&[self.anomaly.as_str()], others].concat()
    }

    /// Sorts a signature before those that it explains.
    pub(super) fn rank(&self) -> (usize, usize) {
        (self.causes().len(), self.needs.len())
    }

    /// The signatures that explain this one, the closest first. If `needs_are_certain`, they have the same needs.
    pub(super) fn explained_by(&self, needs_are_certain: bool) -> Vec<Self> {
        let mut subsets = vec![self.needs.clone()];
        for need in self.needs.iter().filter(|_| !needs_are_certain) {
            let without =
                |needs: &BTreeSet<String>| needs.iter().filter(|it| *it != need).cloned().collect();
            subsets.extend(subsets.iter().map(without).collect::<Vec<_>>());
        }
        subsets.sort_by_key(|needs| std::cmp::Reverse(needs.len()));
        let with = |anomaly: &str, needs: &BTreeSet<String>| Self {
            anomaly: anomaly.to_owned(),
            needs: needs.clone(),
            ..self.clone()
        };
        let causes = self.causes();
        subsets
            .iter()
            .flat_map(|needs| causes.iter().map(move |anomaly| with(anomaly, needs)))
            .collect()
    }
}

/// The names of the faults of a workload that change the state of a node. In a runbook, repairs, cleanups, rebuilds and reads at ALL are remedies.
pub(super) fn state_faults(workload: &Workload) -> BTreeSet<String> {
    let is_remedy = |kind: &FaultKind| {
        [&FaultKind::REPAIR, &FaultKind::READ_AT_ALL, &FaultKind::CLEANUP, &FaultKind::REBUILD]
            .contains(&kind)
    };
    let faults = workload.faults().filter(|fault| {
        fault.kind.changes_state && !(fault.source == FaultSource::Runbook && is_remedy(fault.kind))
    });
    faults.map(|fault| fault.kind.name.to_owned()).collect()
}

/// The names that releases up to 5447476 gave to any finding of a workload: all its faults, but none of a runbook.
pub(super) fn former_faults(workload: &Workload) -> BTreeSet<String> {
    let faults = workload.faults().filter(|fault| {
        fault.kind.changes_state
            && ![FaultSource::Runbook, FaultSource::Audit].contains(&fault.source)
    });
    faults.map(|fault| fault.kind.name.to_owned()).collect()
}

/// Those of some kinds, as a row names them, that change the state of a node.
pub(super) fn state_faults_among(kinds: &BTreeSet<String>) -> BTreeSet<String> {
    let is_named = |kind: &FaultKind| {
        kinds.contains(kind.name) || *kind == FaultKind::CRASH && kinds.contains(POWER_FAILURE)
    };
    let named = FaultKind::recorded().filter(|kind| kind.changes_state && is_named(kind));
    named.map(|kind| kind.name.to_owned()).collect()
}

/// The first words of the message of a crash, and the last parts of the name of its frame.
fn crash_words(Crash { message, frame }: &Crash) -> String {
    with_frame(words(message), frame)
}

fn with_frame(words: String, frame: &str) -> String {
    let parts = frame.split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
    let parts: Vec<&str> = parts.filter(|part| (1..=40).contains(&part.len())).collect();
    let name = parts[parts.len().saturating_sub(2)..].join("-").to_ascii_lowercase();
    match (words, name) {
        (words, name) if name.is_empty() => words,
        (words, name) if words.is_empty() => format!("in-{name}"),
        (words, name) => format!("{words}-in-{name}"),
    }
}

/// The words that identify the failure of a node without a trace: of the last line that it logged before it exited, or
/// else of what it did wrong.
fn error_words(error: &str) -> String {
    words(telling_line(error))
}

fn telling_line(error: &str) -> &str {
    let (first, log) = error.split_once('\n').unwrap_or((error, ""));
    let problem =
        first.split(';').next().unwrap_or_default().splitn(3, ' ').last().unwrap_or_default();
    let is_of_program = |line: &&str| {
        let words = all_words(line).join(" ");
        !words.is_empty() && !OF_SHELL.contains(&words.trim_end_matches(" core dumped"))
    };
    log.lines()
        .rfind(is_of_program)
        .or(log.lines().last())
        .filter(|_| problem.starts_with("exited"))
        .unwrap_or(problem)
}

pub(crate) fn words(line: &str) -> String {
    all_words(line).into_iter().take(WORDS_MAX).collect::<Vec<_>>().join("-")
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::log_words::is_same_crash;

    pub(in crate::nights) fn signature(anomaly: &str, needs: &[&str]) -> Signature {
        let needs = needs.iter().map(ToString::to_string).collect();
        Signature { workload: "a/b".into(), anomaly: anomaly.into(), needs, detail: String::new() }
    }

    #[test]
    fn the_signatures_that_explain_one_are_exactly_those_listed() {
        let needs: [&[&str]; 4] = [&[], &["crash"], &["wipe"], &["crash", "wipe"]];
        let all: Vec<Signature> = (Anomaly::REGISTER.iter())
            .flat_map(|anomaly| needs.map(|needs| signature(anomaly.name(), needs)))
            .collect();
        for one in &all {
            let listed = one.explained_by(false);
            assert_eq!(listed[0], *one);
            for other in &all {
                assert_eq!(other.explains(one), listed.contains(other), "{one:?} {other:?}");
                assert_eq!(other.id() == one.id(), other == one);
                assert!(other == one || !other.explains(one) || other.rank() < one.rank());
            }
        }
        assert_eq!(signature("lost-write", needs[3]).id(), "a-b.lost-write.after-crash+wipe");
        assert!(!signature("stale-read", &[]).explains(&signature("lost-write", &[])));
    }

    #[test]
    fn a_crash_is_identified_by_its_message_and_its_frame() {
        let error = |crash: &str, last: &str| {
            format!(
                "node n1 exited unexpectedly (2) with {crash}; the last lines of /n1:\n  {last}"
            )
        };
        let detail = |error: &str| crash_words(&Crash::in_error(error).unwrap());
        let go = error("`index 7 is gone` in `a/b.(*Node).step`", "/a.go:1 +0x1");
        assert_eq!(detail(&go), "index-is-gone-in-node-step");
        assert!(is_same_crash(&go, &error("`index 9 is gone` in `a/b.(*Node).step`", "")));
        assert!(!is_same_crash(&go, &error("`index 7 is gone` in `c/d.(*Node).step`", "")));
        let python = error("`KeyError: 'a'` in `step`", "KeyError: 'a'");
        assert_eq!(detail(&python), "keyerror-in-step");
        let former = |error| signature(NODE_FAILURE, &[]).former(error).map(|it| it.detail);
        assert_eq!([former(&go), former(&python)], [None, Some("keyerror".to_owned())]);
    }

    #[test]
    fn an_identifier_is_the_same_on_every_day_and_one_with_a_date_still_matches() {
        let months =
            ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
        for (form, accepted) in [
            ("{weekday} {month} {day} 10:11:12 UTC 2027", "tue-jan-utc-the-log-may"),
            ("7:N {day} {month} 2027 10:11:12.013 #", "jan-the-log-may-be-torn"),
            ("{weekday}, {day} {month} 2027 10:11:12 GMT", "tue-jan-gmt-the-log-may"),
            ("{month} {day}, 2027 1:02:03 PM", "jan-am-the-log-may-be"),
        ] {
            for day in 1..29 {
                let weekday = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"][day % 7];
                let stamp = form.replace("{weekday}", weekday).replace("{month}", months[day % 12]);
                let stamp = stamp.replace("{day}", &day.to_string());
                let error = format!(
                    "node n1 exited unexpectedly (1); the last lines of /n1:\n  {stamp} the log may be torn"
                );
                assert_eq!(error_words(&error), "the-log-may-be-torn");
                let dated = signature(NODE_FAILURE, &[]).dated(&error);
                assert!(dated.iter().any(|former| former.detail == accepted), "{error}");
            }
        }
    }

    #[test]
    fn an_error_is_identified_without_its_numbers_and_values() {
        let exited = |node: &str, line: &str| {
            error_words(&format!(
                "node {node} exited unexpectedly (1); the last lines of /{node}:\n  x\n  {line}"
            ))
        };
        assert_eq!(exited("n1", "KeyError: 'a b'"), "keyerror");
        for after in ["Aborted", "Aborted (core dumped)", "+-----", "#\n  Killed"] {
            assert_eq!(exited("n1", &format!("double free\n  {after}")), "double-free");
        }
        assert_eq!(exited("n2", "12:01 [n2] KeyError: 7"), "keyerror");
        assert_eq!(
            exited("n2", "IndexError: list index out of range"),
            "indexerror-list-index-out-of-range"
        );
        assert_eq!(
            error_words("node n3 wrote \"x\", which is no JSON; lines:\n  y"),
            "wrote-which-is-no-json"
        );
    }
}
