//! What a run has tested, and why its operations failed.

use std::collections::BTreeMap;

use quorate_campaigns::torture::grouped;
use quorate_harness::client::Action;
use quorate_harness::program::Interface;
use quorate_harness::protocol::Object;
use quorate_harness::support::time::show_duration;
use quorate_harness::support::wording::{counted, plural};
use quorate_run::answer::{FAILURES, Facts, Rank};
use quorate_run::judge::{Evidence, FaultEvidence, Judged, Mark};
use quorate_run::runner::FinalReads;
use quorate_run::support::fit::fit;
use quorate_run::verdict::error_counts;

use super::{RunReport, noun};

/// Such as "10,060 operations on 5 keys, and 93 % succeeded". The share is only 0 or 100 % if it is exactly that.
pub(super) fn operations(evidence: &Evidence, object: Object) -> String {
    let ok: u64 = evidence.outcomes.values().map(|outcomes| outcomes.ok).sum();
    let all: u64 = evidence.outcomes.values().map(|of| of.ok + of.fail + of.info).sum();
    let share = match ok {
        0 => "none".to_owned(),
        _ if ok == all => "all".to_owned(),
        _ if 10 * ok < all || all < 100 => grouped(ok),
        _ => format!("{} %", 100 * ok / all),
    };
    let (name, keys) =
        (plural(all, "operation", "operations"), counted(evidence.keys, noun(object)));
    format!("{} {name} on {keys}, and {share} succeeded", grouped(all))
}

/// Such as "snapshot 12 times, restore never".
pub(in crate::report) fn times_reached(reached: &BTreeMap<String, u64>) -> String {
    let one = |(name, count): (&String, &u64)| match count {
        0 => format!("{} never", fit(name)),
        _ => format!("{} {}", fit(name), counted(*count, "time")),
    };
    reached.iter().map(one).collect::<Vec<_>>().join(", ")
}

/// Such as "snapshot 12 times, first when n1 logged `took snapshot 7`", for each entry of `must_reach`.
pub(in crate::report) fn lines_reached(
    reached: &BTreeMap<String, u64>,
    first_lines: &BTreeMap<String, String>,
) -> Vec<String> {
    let mut lines = Vec::new();
    for (name, count) in reached {
        let times = times_reached(&BTreeMap::from([(name.clone(), *count)]));
        lines.push(match first_lines.get(name) {
            Some(line) => format!("{times}, first when {}", fit(line)),
            None => times,
        });
    }
    lines
}

impl RunReport<'_> {
    pub(super) fn tested(&self, facts: &mut Facts) {
        let Judged { evidence, object, final_reads, headline, .. } = self.result;
        let clients = counted(self.workload.clients.count.into(), "client");
        let made = if self.workload.script.is_some() { "The script" } else { &clients };
        facts.entry(
            Rank::Decides,
            "tested",
            &format!("{made} made {}.", operations(evidence, *object)),
        );
        // A violation has its proof. Any other result rests on what the run has seen.
        let rank = Rank::Decides.only_if(!self.is_violated());
        let faults = evidence.faults_in_words();
        let is_in_headline = headline.mark == Mark::Holds && faults == evidence.faults_in_short();
        if !faults.is_empty() && !is_in_headline {
            facts.entry(Rank::Decides, "tested", &format!("The run had {faults}."));
        }
        let reads = final_reads.as_ref().filter(|_| !evidence.faults.is_empty());
        let at_end = reads.map(|&FinalReads { keys, read, .. }| match noun(*object) {
            noun if read == keys => format!("Every {noun} was read after the faults."),
            noun => format!("{read} of {} were read after the faults.", counted(keys, noun)),
        });
        let seen: Vec<String> = contended(*object, evidence).into_iter().chain(at_end).collect();
        facts.entry(rank, "tested", &seen.join(" "));
        facts.entries(rank, "reached", &lines_reached(&evidence.reached, &evidence.first_reached));
        self.in_detail(facts);
    }

    fn in_detail(&self, facts: &mut Facts) {
        let evidence = &self.result.evidence;
        let outcomes = || evidence.outcomes.values();
        let [ok, fail, info] = outcomes()
            .fold([0; 3], |[ok, fail, info], of| [ok + of.ok, fail + of.fail, info + of.info]);
        // Messages of external programs are not counted.
        let messages = match self.traffic.messages {
            0 => String::new(),
            sent => format!(
                "; {:.1} messages per operation",
                sent as f64 / (ok + fail + info).max(1) as f64
            ),
        };
        let text = format!(
            "{} on {} in {}: {ok} succeeded, {fail} failed, {info} had an unknown outcome{messages}",
            counted(ok + fail + info, "operation"),
            counted(evidence.keys, noun(self.result.object)),
            show_duration(self.duration),
        );
        facts.entry(Rank::Background, "evidence", &text);
        for (kind, &FaultEvidence { times, overlapping, ops }) in &evidence.faults {
            let which =
                if overlapping == times { String::new() } else { format!("{overlapping} of ") };
            let overlap = match overlapping {
                0 => "which overlapped no operation".to_owned(),
                _ => format!("{which}which overlapped {}", counted(ops, "operation")),
            };
            let (how, faults) = (self.workload.what_happens(kind), counted(times, "fault"));
            // The headline counts all faults, although one that met no operation may have tested nothing.
            let rank =
                Rank::Weakens.only_if(!self.is_violated() && (overlapping == 0 || !how.is_empty()));
            facts.entry(rank, "evidence", &format!("{kind}{how}: {faults}, {overlap}"));
        }
    }

    /// The frequent failures, and the errors that no table explains, with how to classify those.
    pub(super) fn errors(&self, facts: &mut Facts) {
        let (workload, service) = (self.workload, &self.timing.service);
        let is_open = self.result.headline.mark == Mark::Inconclusive;
        facts.entries(
            Rank::Weakens.only_if(is_open),
            FAILURES,
            &error_counts(&service.frequent_failures()),
        );
        let errors = error_counts(&service.frequent_errors());
        if errors.is_empty() {
            return;
        }
        let advice = match workload.program().map(|program| program.interface) {
            _ if workload.client_program().is_some() => {
                "the client program should answer with the type fail"
            }
            _ if workload.own_server().is_some() => {
                "add its status or a part of its text to [server], as in fail = [\"not leader\"]. Other expected errors belong in info = [...]"
            }
            Some(Interface::Http) => "the node should respond with 409 or 421",
            Some(Interface::Maelstrom(_)) => {
                "the node should respond with a definite code, such as 11"
            }
            None => "",
        };
        let mut text = "If a write gets such an error, its outcome is unknown.".to_owned();
        if !advice.is_empty() {
            text += &format!(" If an error means that the write never takes effect, {advice}.");
        }
        let rank = Rank::Weakens.only_if(!self.is_violated());
        facts.entries(rank, "errors", &errors);
        facts.entry(rank, "errors", &text);
    }
}

/// How many reads overlapped an update of the same object.
fn contended(object: Object, evidence: &Evidence) -> Option<String> {
    let (read, count) = (Action::read_of(object).name(), evidence.concurrent_reads);
    let change = object.kind().words.change?;
    Some(format!("{} {read}{} overlapped {change}.", grouped(count), plural(count, "", "s")))
}
