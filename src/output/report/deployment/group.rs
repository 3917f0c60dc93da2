//! What holds for a group of datasets.

use quorate_databases::settings::{
    Assumption, DatabaseSettings, STYLE, Settings, Style, is_assumption,
};
use quorate_explain::Group;
use quorate_harness::promise::Condition;
use quorate_harness::support::wording::{counted, sentence, some_of};
use quorate_run::answer::{ASSUMES, Facts, Rank, WARNING};
use quorate_workload::guarantee::{Guarantee, Requirement, Severity, Within};

use super::Explained;
use super::survival::{ROWS, overview};
use crate::report::text::guarantee;

pub(super) const STYLES: &str = "In an atomic store, a read writes its value back to W replicas, and a write first asks R replicas for the \
                      latest version. A last-write-wins store does neither.";
const LOWER_VERSION: &str = " With these quorums, a write to an atomic store can miss the latest version, and lose to an older write.";

pub(in crate::report) fn assumptions(facts: &mut Facts, rank: Rank, all: &[Assumption]) {
    facts.sentences(rank, ASSUMES, &all.iter().map(ToString::to_string).collect::<Vec<_>>());
}

/// A group in one entry.
pub(super) fn in_short(group: &Group) -> String {
    let (reads, writes) = group.answer.tolerance.survived();
    let survives = format!("survives any {}", counted(reads.min(writes) as u64, "failed node"));
    let weaknesses: Vec<&str> = group.weaknesses.iter().map(|weakness| &*weakness.text).collect();
    let names =
        if group.datasets.is_empty() { "default".to_owned() } else { some_of(&group.datasets) };
    let state = if weaknesses.is_empty() { survives } else { weaknesses.join("; ") };
    format!("{names}: {}: {state}", group.answer.guarantee.title)
}

/// Regions that only find their own writes share a line.
fn within(all: &[Within]) -> Vec<String> {
    let is_local =
        |one: &Within| one.writers == [one.region.clone()] && one.condition == all[0].condition;
    match all {
        [first, _, ..] if all.iter().all(is_local) => {
            let regions: Vec<&str> = all.iter().map(|one| one.region.as_str()).collect();
            vec![format!(
                "each of {}: {}, for writes made there",
                regions.join(", "),
                first.condition.name()
            )]
        }
        _ => all
            .iter()
            .map(|one| {
                format!(
                    "{}: {}, for writes made in {}",
                    one.region,
                    one.condition.name(),
                    one.writers.join(", ")
                )
            })
            .collect(),
    }
}

impl Explained<'_> {
    fn misses_other_than_consistency(&self) -> bool {
        let mut missed = self.answers.unmet.iter().flatten().flatten().peekable();
        missed.peek().is_some() && missed.all(|unmet| unmet.requirement != Requirement::Consistency)
    }

    /// Its datasets, its settings and its nodes.
    pub(super) fn subject(&self, group: &Group) -> String {
        let Guarantee { title, config, .. } = &group.answer.guarantee;
        let nodes = self.deployment.topology.nodes.len();
        let on = if nodes == usize::from(config.replicas.total()) {
            String::new()
        } else {
            format!(", on {}", counted(nodes as u64, "node"))
        };
        let datasets = if group.datasets.is_empty() {
            String::new()
        } else {
            format!("{}: ", self.names(&group.datasets))
        };
        let choice = config.choice().ok();
        match choice.as_ref().and_then(DatabaseSettings::plain_store) {
            Some(store) if self.has_two_columns() => {
                format!("N = {}, {}{on}", store.n, store.quorums())
            }
            Some(store) => format!("{datasets}{store}{on}"),
            None => {
                let levels = choice.map_or_default(|choice| choice.levels_in_words());
                format!("{datasets}{title}{on}{levels}")
            }
        }
    }

    /// Whether both usual stores stand side by side, since the user has chosen none and asked for no verdict.
    pub(super) fn has_two_columns(&self) -> bool {
        self.conclusion.is_none()
            && self.other_style.is_some()
            && overview(&self.review.groups[0].answer).is_some()
    }

    /// The table that answers a question without requirements; `None` if it takes more than that.
    fn table(&self, group: &Group) -> Option<Facts> {
        let has_availability =
            group.answer.tolerance.clients.iter().any(|own| own.availability.is_some());
        let own =
            overview(&group.answer).filter(|_| !has_availability || self.has_two_columns())?;
        let mut facts = Facts::default();
        let rows = ROWS.into_iter().map(str::to_owned).zip(own);
        if let Some(other) = self.other_style.as_ref().filter(|_| self.has_two_columns()) {
            let stores = Style::ALL.map(|style| format!("{} store", style.name()));
            let mut all = vec![[&[self.subject(group)], &stores[..]].concat()];
            let mut theirs = overview(other)?;
            // The line on consistency names this condition if it can.
            if !other.guarantee.needs_clocks() {
                theirs[3] += ", if clocks agree";
            }
            all.extend(rows.zip(theirs).map(|((name, own), other)| vec![name, own, other]));
            facts.table(Rank::Decides, all);

            let loss = if self.too_small().is_some() { LOWER_VERSION } else { "" };
            facts.paragraph(Rank::Decides, &format!("{STYLES}{loss} Name yours with --{STYLE}."));
        } else {
            // The line with the guarantee says more about consistency.
            let rows = rows.skip(1).map(|(name, cell)| vec![name, cell]);
            facts.table(Rank::Decides, [vec![String::new(); 2]].into_iter().chain(rows).collect());
        }
        Some(facts)
    }

    /// `told` are the clauses that the headline and the requirements have.
    pub(super) fn group(&self, group: &Group, told: &str) -> Facts {
        let (Guarantee { promise, remarks, .. }, tolerance) =
            (&group.answer.guarantee, &group.answer.tolerance);
        let has_failed = self.verdict().is_some_and(|headline| headline.exit_code() == 1);
        let (describes, qualifies) =
            (Rank::Decides.only_if(self.conclusion.is_none()), Rank::Weakens.only_if(!has_failed));
        let (mut facts, table) = (Facts::default(), self.table(group));
        let has_table = table.is_some() && self.conclusion.is_none();
        facts.append_at_most(describes, table.unwrap_or_default());
        for weakness in &group.weaknesses {
            let is_in_table =
                has_table && matches!(weakness.severity, Severity::NodeStops | Severity::NodeLoses);
            let is_new = !is_in_table && !told.contains(&weakness.text);
            facts.entry(Rank::Weakens.only_if(is_new), WARNING, &sentence(&weakness.text));
        }
        let is_told = self.has_two_columns()
            || has_failed && told.contains(&promise.because)
            || self.is_refuted_by_sizes();
        facts.entry(Rank::Decides.only_if(!is_told), "guaranteed", &guarantee(promise));
        facts.entry(Rank::Background, "guaranteed", &promise.reason);
        facts.entries(Rank::Decides, "within", &within(&group.answer.guarantee.within));
        if group.answer.guarantee.keeps_acknowledged == Some(true)
            && promise.condition > Condition::WrittenValues
            && !self.misses_other_than_consistency()
        {
            facts.entry(Rank::Background, "failover", "acknowledged writes survive");
        }
        let assumed = group.answer.guarantee.assumptions.iter().map(|one| {
            // Without it, the whole cluster keeps its guarantee, so it is about the stronger one of a region.
            let is_regional = !group.answer.guarantee.within.is_empty()
                && one.otherwise.is_some_and(|otherwise| otherwise > Condition::WrittenValues)
                && !one.matters_for(promise.condition);
            format!("{one}{}", if is_regional { " within a region" } else { "" })
        });
        facts.sentences(qualifies, ASSUMES, &assumed.collect::<Vec<_>>());
        let caveats = remarks.iter().filter(|remark| !is_assumption(remark));
        caveats.for_each(|remark| facts.entry(qualifies, "caveats", remark));
        facts.append(self.remedies(group));
        let has_availability = tolerance.clients.iter().any(|own| own.availability.is_some());
        let in_full = describes.only_if(!has_table);
        facts.table(
            if has_availability { Rank::Decides } else { in_full },
            self.survival(tolerance),
        );
        facts.append(self.zones(tolerance, in_full.only_if(self.outages.is_empty())));
        facts.entries(Rank::Background, "upkeep", &group.answer.guarantee.upkeep);
        if let Some(system) = Settings::named(&self.deployment.system) {
            facts.entry(Rank::Background, "source", system.behaviour.source);
        }
        facts.entry(
            Rank::Background,
            "source",
            &format!("for its kind of protocol: {}", promise.source),
        );
        facts
    }

    /// The next command has the best remedy, so these only matter by themselves where there may be none.
    fn remedies(&self, group: &Group) -> Facts {
        let (mut facts, promise) = (Facts::default(), &group.answer.guarantee.promise);
        let is_missed = self
            .answers
            .unmet
            .iter()
            .flatten()
            .flatten()
            .any(|unmet| unmet.requirement == Requirement::Consistency);
        let rank = Rank::Decides.only_if(
            self.has_runbook && self.verdict().is_some_and(|headline| !headline.as_expected),
        );
        group
            .remedies
            .changes
            .iter()
            .for_each(|remedy| facts.entry(rank, "remedy", &format!("{remedy}.")));
        // If another requirement is missed, it would read as if that had no remedy.
        if let Some(limit) =
            group.remedies.limit.as_ref().filter(|_| !self.misses_other_than_consistency())
        {
            facts.entry(Rank::Decides.only_if(is_missed), "remedy", limit);
        }
        if facts.is_empty() && !self.misses_other_than_consistency() {
            facts.entry(rank, "remedy", &promise.remedy);
        }
        facts
    }
}
