//! What a real store has done wrong, although the checker of its history may accept that.

use quorate_checker::{Explanation, Gap};
use quorate_harness::client::KnownError;
use quorate_harness::support::escape;
use quorate_harness::support::text::without_middle;
use quorate_harness::support::time::show_duration;
use quorate_harness::support::wording::{counted, list, sentence};
use quorate_workload::Workload;
use sha2::{Digest as _, Sha256};

use super::{beyond_rule, corruption, quorums};
use crate::evidence::{ForbiddenLine, Hang, LastingOutage, RuleAnswer, WrongForm};
use crate::runner::Run;
use crate::siblings::{Mistake, Verdict};

/// The names of the findings.
pub const DEFECTS: [&str; 17] = [
    corruption::DIVERGED,
    corruption::STUCK,
    corruption::REPORTED,
    quorums::TOO_FEW_REPLICAS,
    quorums::DISAGREEING_READS,
    MISSING_SIBLING,
    REPLACED_SIBLING,
    UNWRITTEN_SIBLING,
    HANG,
    OWN_RULE,
    FORBIDDEN_LOG,
    WRONG_FORM,
    beyond_rule::DELIVERED_TWICE,
    beyond_rule::OUT_OF_ORDER,
    beyond_rule::LOST_TRANSFER,
    beyond_rule::STALE_BALANCES,
    beyond_rule::EXTRA_INCREMENT,
];
const WRONG_FORM: &str = KnownError::WRONG_FORM.name;
const OWN_RULE: &str = "own-rule";
pub(super) const FORBIDDEN_LOG: &str = "forbidden-log";
const MISSING_SIBLING: &str = "missing-sibling";
const REPLACED_SIBLING: &str = "replaced-sibling";
const UNWRITTEN_SIBLING: &str = "unwritten-sibling";
const HANG: &str = "hang";
/// Finding: after the last fault some client could not complete any operation.
pub const UNAVAILABLE: &str = "unavailable";

/// The most letters of a line that a headline quotes. The context has all of them.
const QUOTE_MAX: usize = 120;
/// The last sentence of a story begins like this if its finding can have several causes.
const CAUSE: &str = "The cause is named ";
/// The most letters of the name of a cause, without its hash.
const CAUSE_MAX: usize = 60;

#[derive(Debug, Clone)]
pub struct Defect {
    pub finding: &'static str,
    /// What was found, as a clause.
    pub clause: String,
    pub explanation: Explanation,
}

impl Defect {
    pub(super) fn new(finding: &'static str, clause: String, story: Vec<String>) -> Self {
        let explanation =
            Explanation { title: format!("{finding}: {clause}"), story, timeline: String::new() };
        Self { finding, clause, explanation }
    }

    /// Names its cause after these texts, so that accepting this finding accepts no other.
    fn caused_by(mut self, texts: &[&str]) -> Self {
        let words = texts.iter().flat_map(|text| text.split(|c: char| !c.is_alphanumeric()));
        let whole =
            words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-").to_lowercase();
        let mut name: String = whole.chars().filter(char::is_ascii).take(CAUSE_MAX).collect();
        if name != whole || name.is_empty() {
            name += &format!("-{}", hex::encode(&Sha256::digest(texts.join("\n"))[..4]));
        }
        self.explanation.story.push(format!("{CAUSE}`{}`.", name.trim_start_matches('-')));
        self
    }

    /// Whether no expected anomaly can be another view of it.
    pub(super) fn is_apart(&self) -> bool {
        [OWN_RULE, FORBIDDEN_LOG, WRONG_FORM].contains(&self.finding)
    }

    /// Why the history alone cannot show that the store is correct. A later check sees nothing else.
    pub(super) fn gap(&self) -> Gap {
        let clause = &self.clause;
        Gap::Untested(format!(
            "the run found that {clause}, which a check of the values does not see"
        ))
    }
}

/// The name of the cause in the text of a finding.
pub fn cause_in(evidence: &str) -> Option<&str> {
    evidence
        .lines()
        .find_map(|line| line.strip_prefix(CAUSE)?.strip_prefix('`')?.strip_suffix("`."))
}

/// At most one of each finding.
pub(super) fn found(workload: &Workload, run: &Run) -> Vec<Defect> {
    if !workload.is_real() {
        return Vec::new();
    }
    let mut all = corruption::found(workload, run);
    all.extend(quorums::too_few_replicas(workload, run));
    all.extend(of_siblings(workload, run).or_else(|| quorums::disagreeing_reads(workload, run)));
    all.extend(run.evidence.hang.clone().map(|hang| of_hang(workload, hang)));
    all.extend(run.evidence.wrong_form.as_ref().map(|first| of_wrong_form(workload, first)));
    all.extend(of_rule(run));
    all.extend(of_forbidden_lines(&run.evidence.forbidden_lines));
    all.extend(of_outage(workload, run));
    all
}

/// Why the history alone cannot show that the store is correct. A later check sees nothing else.
pub(super) fn gap(workload: &Workload, run: &Run) -> Option<Gap> {
    Some(Gap::Untested(match (found(workload, run).first(), &run.evidence.siblings) {
        (Some(found), _) => return Some(found.gap()),
        (None, Some(Verdict::Unsettled)) => {
            "the nodes still returned different siblings at the end".to_owned()
        }
        (None, Some(Verdict::Ambiguous)) => {
            "siblings can only be checked if no value is written to a key twice".to_owned()
        }
        (None, _) => unjudged(workload, run).or_else(|| corruption::uncompared(workload, run))?,
    }))
}

/// Why the rule of the user has not vouched for the run.
fn unjudged(workload: &Workload, run: &Run) -> Option<String> {
    let (rule, store) = (workload.own_rule()?, &run.evidence);
    match &store.rule {
        Some(RuleAnswer::Unknown(why)) => Some(why.clone()),
        None => Some("the rule was not asked".to_owned()),
        Some(_) => rule.operations.iter().find_map(|name| {
            let Some(outcomes) = store.own_operations.get(name) else {
                return Some(format!("no `{name}` was sent, so the rule had none to judge"));
            };
            let which = match (outcomes.succeeded, outcomes.has_failed_finally) {
                (0, _) => "",
                (_, true) => "final ",
                _ => return None,
            };
            Some(format!(
                "no {which}`{name}` succeeded, so the rule had none to judge; the last one got `{}`",
                escape::line(outcomes.last_error.as_deref().unwrap_or("no answer"))
            ))
        }),
    }
}

fn of_wrong_form(workload: &Workload, first: &WrongForm) -> Defect {
    let WrongForm { node, operation, at, text, count } = first;
    let (node, function) = (&workload.node_names[usize::from(*node)], operation.action.name());
    let story = format!(
        "At {:.3}s, {node} answered `{function}` on key {} with {}.",
        *at as f64 / 1e9,
        operation.key,
        escape::line(text)
    );
    let clause = format!("{} had a result in the wrong form", counted(*count, "successful answer"));
    let object = workload.clients.registers.object.name();
    Defect::new(WRONG_FORM, clause, vec![story]).caused_by(&[object, function])
}

fn of_rule(run: &Run) -> Option<Defect> {
    let Some(RuleAnswer::Invalid { reason, cited, name }) = &run.evidence.rule else {
        return None;
    };
    let clause = if reason.is_empty() {
        "the rule of the workload is violated".to_owned()
    } else {
        reason.clone()
    };
    let story = if cited.is_empty() {
        "The rule in [server.rule] says so, and cites no operation."
    } else {
        "The rule in [server.rule] says so, and cites these operations."
    };
    let mut defect = Defect::new(OWN_RULE, clause, vec![story.to_owned()]);
    defect.explanation.timeline.clone_from(cited);
    // The numbers in a reason differ from run to run.
    let cause = name.clone().unwrap_or_else(|| reason.replace(|c: char| c.is_ascii_digit(), ""));
    Some(if cause.is_empty() { defect } else { defect.caused_by(&[&cause]) })
}

fn of_forbidden_lines(all: &[ForbiddenLine]) -> Option<Defect> {
    let first = all.first()?;
    let story = all.iter().map(|ForbiddenLine { pattern, node, number, count, .. }| {
        format!("The logs have {} with `{}`, which `forbidden_logs` lists, such as line {number} of log/{node}.log.", counted(*count, "line"), escape::line(pattern))
    });
    let clause = format!(
        "{} logged `{}`",
        first.node,
        without_middle(&first.text, QUOTE_MAX).replace('`', "'")
    );
    let mut defect = Defect::new(FORBIDDEN_LOG, clause, story.collect());
    let context = |line: &ForbiddenLine| {
        line.context
            .iter()
            .map(|text| format!("  {} {text}\n", line.node))
            .collect::<Vec<_>>()
            .concat()
    };
    defect.explanation.timeline = all.iter().map(context).collect::<Vec<_>>().join("\n");
    Some(defect.caused_by(&all.iter().map(|line| line.pattern.as_str()).collect::<Vec<_>>()))
}

fn of_siblings(workload: &Workload, run: &Run) -> Option<Defect> {
    let Some(Verdict::Violated(flaw)) = &run.evidence.siblings else { return None };
    let finding = match flaw.mistake {
        Mistake::Unwritten(_) => UNWRITTEN_SIBLING,
        Mistake::Missing(_) => MISSING_SIBLING,
        Mistake::Replaced(..) => REPLACED_SIBLING,
    };
    Some(Defect::new(finding, flaw.clause().to_owned(), flaw.story(&workload.node_names)))
}

fn of_hang(workload: &Workload, Hang { node, operation, waited, error }: Hang) -> Defect {
    let (node, function) = (&workload.node_names[usize::from(node)], operation.action.name());
    let story = vec![
        format!(
            "{node} had served {function}s earlier in the run, and then one of key {} stalled.",
            operation.key
        ),
        format!(
            "After the load had ended, another {function} of that key did not succeed within {} ({}).",
            show_duration(waited),
            escape::line(&error)
        ),
        "The usual cause is a deadlock, which a stack dump of the nodes would show.".to_owned(),
    ];
    Defect::new(
        HANG,
        format!("{function}s through {node} hang, although no fault was injected"),
        story,
    )
}

fn of_outage(workload: &Workload, run: &Run) -> Option<Defect> {
    let store = &run.evidence;
    let LastingOutage { nodes, function, waited, error } = store.lasting_outage.clone()?;
    let names: Vec<&str> =
        nodes.iter().map(|node| &*workload.node_names[usize::from(node)]).collect();
    let (names, waited) = (list(&names), show_duration(waited));
    let mut story = vec![format!(
        "All nodes ran, and the machine had time for them. The last {function} got `{}`.",
        escape::line(&error)
    )];
    story.extend(store.repeated_errors.iter().map(|clause| sentence(clause)));
    story.push(
        "If the store may take longer to recover, raise `restart_timeout` in [clients].".to_owned(),
    );
    let when =
        if run.faults.is_empty() { "without any fault" } else { "after all faults had ended" };
    let clause = format!("{names} served no {function} for {waited} {when}");
    Some(Defect::new(UNAVAILABLE, clause, story))
}
