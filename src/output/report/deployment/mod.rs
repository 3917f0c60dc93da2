//! What holds for a deployment, as an answer and as JSON.

mod facts;
mod group;
mod json;
mod plans;
mod settings;
mod steps;
mod survival;

use quorate_databases::cluster::{Deployment, Unknown};
use quorate_databases::settings::PlainStore;
use quorate_explain::{Answers, Conclusion, Outcome, Review, caveats_of, guessed_factor};
use quorate_harness::promise::Condition;
use quorate_harness::support::wording::{capitalised, sentence, some_of};
use quorate_run::answer::{Answer, Content, Facts, Lead, Rank};
use quorate_run::judge::gate::{self, assuming};
use quorate_run::judge::{Headline, Mark};
use quorate_workload::guarantee::{Requirement, Unmet, operations};

use super::{Required, counted};

pub(super) use group::assumptions;
pub use steps::steps_facts;

/// The answers to a user's questions about a deployment.
#[derive(Debug, Clone)]
pub struct Explained<'a> {
    pub deployment: &'a Deployment,
    pub review: &'a Review,
    /// `None` if nothing was required.
    pub required: Option<Required>,
    /// The changes of files that would meet the requirements, each with its place.
    pub fixes: Vec<String>,
    pub answers: Answers,
    /// What each outage does; empty unless that was asked.
    pub outages: Facts,
    /// `None` if nothing was asked that may be answered with no.
    pub conclusion: Option<Conclusion>,
    pub has_runbook: bool,
    /// Whether faults are assumed that can end a guarantee, such as clock skew.
    pub has_hazards: bool,
    /// What holds for a last-write-wins store, if the user has given only N, R and W.
    pub other_style: Option<quorate_workload::guarantee::Answer>,
    /// Whether lists have all of their names, and each group of datasets is described in full.
    pub is_detailed: bool,
}

impl Explained<'_> {
    /// The result, if something was asked that may be answered with no.
    pub(crate) fn verdict(&self) -> Option<Headline> {
        let conclusion = self.conclusion.as_ref()?;
        let headline = gate::headline(conclusion);
        if conclusion.sides.is_some() {
            return Some(headline);
        }
        let text = match (self.weak_consistency(), self.loses_by_sizes()) {
            (Some((required, why)), _) => format!("Not {}: {why}", required.adjective()),
            (None, Some(why)) => format!("Acknowledged writes can be lost: {why}"),
            (None, None) => return Some(headline),
        };
        Some(Headline { text: text + &assuming(conclusion.assumed()), ..headline })
    }

    /// The clause that the quorums of a plain store need not overlap, if that is why durability is missed, and nothing else is.
    fn loses_by_sizes(&self) -> Option<String> {
        let ([group], Some([unmet])) = (&self.review.groups[..], self.answers.unmet.as_deref())
        else {
            return None;
        };
        let is_caused = |unmet: &Unmet| {
            unmet.requirement == Requirement::Durability
                && group.answer.guarantee.promise.condition <= Condition::WrittenValues
        };
        let is_plain = self.answers.change.is_none() && self.review.problems().next().is_none();
        self.too_small().filter(|_| is_plain && !unmet.is_empty() && unmet.iter().all(is_caused))
    }

    /// The required consistency and why it is missed, if the settings of the only dataset are too weak for it.
    fn weak_consistency(&self) -> Option<(Condition, String)> {
        let ([group], Outcome::Failed(_)) =
            (&self.review.groups[..], self.conclusion.as_ref()?.outcome())
        else {
            return None;
        };
        let (required, promise) =
            (self.required.as_ref()?.condition()?, &group.answer.guarantee.promise);
        let is_missed = self
            .answers
            .unmet
            .iter()
            .flatten()
            .flatten()
            .any(|unmet| unmet.requirement == Requirement::Consistency);
        let is_plain = !self.has_runbook
            && self.answers.change.is_none()
            && self.review.problems().next().is_none();
        if !is_missed
            || !is_plain
            || !self.review.now().is_whole()
            || promise.condition.implies(required)
        {
            return None;
        }
        Some((required, self.too_small().unwrap_or_else(|| promise.because.clone())))
    }

    fn plain_store(&self) -> Option<PlainStore> {
        self.review.groups[0].answer.guarantee.config.choice().ok()?.plain_store()
    }

    /// A plain store whose guarantee follows from the sizes of its quorums.
    fn strict_store(&self) -> Option<PlainStore> {
        self.plain_store()
            .filter(|store| !store.is_sloppy() && !self.has_runbook && !self.has_hazards)
    }

    /// The clause that the quorums of a plain store need not overlap, if so.
    fn too_small(&self) -> Option<String> {
        let PlainStore { n, r, w, .. } = self.strict_store()?;
        (r + w <= n).then(|| format!("R + W = {} is not greater than N = {n}", r + w))
    }

    /// Whether the verdict already says that the quorums are too small.
    fn is_refuted_by_sizes(&self) -> bool {
        self.weak_consistency().is_some() && self.too_small().is_some()
            || self.loses_by_sizes().is_some()
    }

    /// What the input leaves open, and may make the answer wrong.
    fn unknown(&self) -> Vec<Unknown> {
        match self.conclusion.as_ref().map(Conclusion::outcome) {
            Some(Outcome::Inconclusive(open)) => open.clone(),
            _ => caveats_of(self.deployment),
        }
    }

    /// The assumptions that decide the headline.
    fn assumed(&self) -> Vec<Unknown> {
        match &self.conclusion {
            Some(conclusion) => conclusion.assumed().to_vec(),
            None => Vec::from_iter(guessed_factor(self.deployment)),
        }
    }

    /// The first line: the verdict, or else the guarantee and the worst weakness.
    pub(crate) fn headline(&self) -> String {
        if let Some(verdict) = self.verdict() {
            return verdict.to_string();
        }
        let groups = &self.review.groups;
        let is_sound = self.review.now().is_whole()
            && self.review.problems().next().is_none()
            && self.assumed().is_empty();
        if is_sound && self.strict_store().is_some() {
            return match self.too_small() {
                Some(sizes) => format!("{sizes}, so a read can miss an acknowledged write"),
                None => {
                    "R + W > N, so every read asks a replica that has the last acknowledged write"
                        .to_owned()
                }
            };
        }
        let weakest = groups
            .iter()
            .filter(|group| !group.is_only_needed)
            .map(|group| &group.answer.guarantee)
            .min_by_key(|one| one.promise.condition);
        let guarantee =
            weakest.map_or_else(String::new, |guarantee| match guarantee.promise.condition {
                condition if condition <= Condition::WrittenValues => "no guarantee".to_owned(),
                condition if guarantee.needs_clocks() => {
                    format!("{} if clocks agree", condition.name())
                }
                condition => condition.name().to_owned(),
            });
        let weakness = || Some(groups[0].about(&groups[0].weaknesses.first()?.text));
        let worst = self.review.problems().next().or_else(weakness);
        let (reads, writes) = self.survived();
        let survives =
            || format!("survives any {}", counted(reads.min(writes) as u64, "failed node"));
        let (worst, assuming) = (worst.unwrap_or_else(survives), assuming(&self.assumed()));
        format!("{}; {worst}{assuming}", capitalised(&guarantee))
    }

    /// How many failures the reads and the writes of all datasets survive.
    fn survived(&self) -> (usize, usize) {
        let all = self.review.groups.iter().map(|group| group.answer.tolerance.survived());
        all.reduce(|one, other| (one.0.min(other.0), one.1.min(other.1))).unwrap_or_default()
    }

    /// The names of the live nodes that may be stopped, and of those that may not.
    fn stoppable(&self) -> [Vec<&str>; 2] {
        let (nodes, needed) = (&self.deployment.topology.nodes, self.review.needed());
        let live = self.deployment.topology.such(|node| !node.is_down);
        let names = |is_needed| {
            live.iter()
                .filter(|node| needed.contains(node) == is_needed)
                .map(|node| nodes[*node].name.as_str())
                .collect()
        };
        [names(false), names(true)]
    }

    fn names(&self, names: &[impl AsRef<str>]) -> String {
        match names {
            [] => "none".to_owned(),
            _ if self.is_detailed => names.iter().map(AsRef::as_ref).collect::<Vec<_>>().join(", "),
            _ => some_of(names),
        }
    }

    /// What works with the nodes that are down, and what may still be stopped.
    fn state(&self) -> Facts {
        let mut facts = Facts::default();
        let nodes = self.deployment.topology.nodes.iter();
        let down: Vec<&str> =
            nodes.filter(|node| node.is_down).map(|node| node.name.as_str()).collect();
        if down.is_empty() {
            return facts;
        }
        let ([may, must_not], now) = (self.stoppable(), self.review.now());
        let works = operations(now.reads, now.writes).map(|what| format!("{what} work"));
        let fails = operations(!now.reads, !now.writes).map(|what| format!("{what} fail"));
        let service = works.into_iter().chain(fails).collect::<Vec<_>>().join(", ");
        let may = match (&may[..], &must_not[..]) {
            _ if !now.is_whole() => "none".to_owned(),
            ([], _) => "none".to_owned(),
            (_, []) => "any one node".to_owned(),
            _ => format!("one of {}; not {}", self.names(&may), self.names(&must_not)),
        };
        facts.entry(Rank::Decides, "down", &format!("{}: {service}", self.names(&down)));
        facts.entry(Rank::Decides, "may stop", &may);
        facts
    }

    /// Why each requirement is missed, as clauses.
    fn reasons(&self) -> Vec<(Requirement, String)> {
        let mut all = Vec::new();
        for (group, unmet) in self.review.groups.iter().zip(self.answers.unmet.iter().flatten()) {
            all.extend(unmet.iter().map(|unmet| (unmet.requirement, group.about(&unmet.why))));
        }
        if let (true, Some(store)) = (self.is_refuted_by_sizes(), self.plain_store()) {
            let PlainStore { n, r, w, .. } = store;
            let names: Vec<&str> =
                self.deployment.topology.nodes.iter().map(|node| &*node.name).collect();
            for (requirement, why) in all.iter_mut().filter(|_| names.len() == usize::from(n)) {
                let [written, read] =
                    [&names[..w.into()], &names[usize::from(n - r)..]].map(|set| set.join(", "));
                if *requirement == Requirement::Durability
                    && why.contains(&*self.review.groups[0].answer.guarantee.promise.because)
                {
                    if store.has_counters() {
                        "a later write can lose to an older one"
                    } else {
                        "nothing makes sure that a later read finds them"
                    }
                    .clone_into(why);
                }
                if *requirement == Requirement::Consistency {
                    *why =
                        format!("a write can reach {{{written}}}, and a later read ask {{{read}}}");
                }
            }
        }
        all
    }

    /// A mark for each requirement, with the reasons why it is missed.
    fn requirements(&self) -> Facts {
        let (Some(required), Some(conclusion)) = (&self.required, &self.conclusion) else {
            return Facts::default();
        };
        let marks = gate::Marks::of(conclusion, self.review, &self.answers);
        // One reason that the headline has is not repeated.
        let mut reasons = self.reasons();
        reasons.retain(|(_, why)| !self.headline().contains(why));
        let all = required.facts(&|kind| marks.get(kind), &reasons);
        // The table of outages shows what still holds, and a tick above it would distract from the limit that is missed.
        let is_told = !self.outages.is_empty()
            && !self.is_detailed
            && marks.get(Requirement::Latency) == Mark::Violated;
        let mut facts = Facts::default();
        for fact in all.iter() {
            let is_met = matches!(fact.content, Content::Requirement { mark: Mark::Holds, .. });
            facts.add(fact.rank.only_if(!(is_told && is_met)), fact.content.clone());
        }
        let is_open = |content: &Content| {
            matches!(content, Content::Requirement { mark: Mark::Inconclusive, .. })
        };
        if matches!(conclusion.outcome(), Outcome::Failed(_))
            && all.iter().any(|fact| is_open(&fact.content))
        {
            facts.paragraph(Rank::Background, "After ?, nothing was found against a requirement. It is only confirmed once the failure above is fixed.");
        }
        facts
    }

    /// The answer of a gate that only one of two usual stores or levels passes.
    fn on_both_sides(&self) -> Option<Answer> {
        let sides = self.conclusion.as_ref()?.sides.as_ref()?;
        let choice = self.review.groups[0].answer.guarantee.config.choice().ok()?;
        let subject = match choice.plain_store() {
            Some(store) => format!("N = {}, {}", store.n, store.quorums()),
            None => format!("{} {}", choice.system.name, choice.size()),
        };
        let mut facts = self.required.as_ref()?.on_both_sides(&subject, sides);
        if choice.plain_store().is_some() {
            facts.entry(Rank::Decides, "note", group::STYLES);
        }
        facts.append(self.state());
        facts.append(self.origins());
        Some(Answer::new(self.verdict()?, facts))
    }

    pub fn answer(&self) -> Answer {
        if let Some(answer) = self.on_both_sides() {
            return answer;
        }
        let (mut facts, groups, headline) =
            (Facts::default(), &self.review.groups, self.headline());
        if !self.has_two_columns() && self.answers.change.is_none() {
            facts.paragraph(Rank::Decides, &self.subject(&groups[0]));
        }
        facts.append(self.requirements());
        facts.append(self.outages.clone());
        facts.entries(Rank::Decides, "fix", &self.fixes);
        let problems = self.review.problems().filter(|problem| !headline.contains(problem));
        facts.entries(Rank::Decides, "invalid", &problems.collect::<Vec<_>>());
        for (label, start, all) in
            [("unknown", "whether", self.unknown()), ("assumed", "that", self.assumed())]
        {
            for Unknown { assumed, remedy, .. } in all {
                facts.entry(Rank::Weakens, label, &format!("{start} {assumed}; {remedy}"));
            }
        }
        for part in [self.state(), self.restart(), self.change()] {
            facts.append(part);
        }
        if self.answers.change.is_none() {
            let reasons = self.reasons().into_iter().map(|(_, why)| why);
            let told = [headline.clone()].into_iter().chain(reasons).collect::<Vec<_>>().join("\n");
            facts.append(steps_facts(&groups[0].answer.guarantee.steps, self.is_detailed));
            facts.append(self.group(&groups[0], &told));
            for note in &self.review.notes {
                facts.entry(Rank::Weakens, "notes", &sentence(note));
            }
            facts.append(self.table_of_settings());
            facts.append(self.other_groups(&told));
        } else {
            facts.sentences(Rank::Weakens, "notes", &self.review.notes);
        }
        facts.append(self.origins());
        let lead = self.verdict().map_or(Lead::Statement(headline), Lead::Verdict);
        Answer { lead, facts, next: None }
    }

    fn other_groups(&self, told: &str) -> Facts {
        let (mut facts, others) = (Facts::default(), &self.review.groups[1..]);
        if !others.is_empty() {
            facts.heading(Rank::Weakens, "Other datasets; --only NAME or --details shows more");
        }
        for group in others {
            facts.entry(Rank::Weakens, "dataset", &group::in_short(group));
        }
        for group in others.iter().filter(|_| self.is_detailed) {
            facts.heading(Rank::Background, &self.subject(group));
            facts.append_at_most(Rank::Background, self.group(group, told));
        }
        facts
    }
}
