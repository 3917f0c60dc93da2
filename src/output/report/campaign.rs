//! The result of a campaign as facts and as JSON.

use quorate_campaigns::torture::real::{CutOff, EpisodeCoverage, NearMisses, Scope};
use quorate_campaigns::torture::{CampaignManifest, Group, Inconclusive, PLATEAU, Tally, grouped};
use quorate_harness::promise::Condition;
use quorate_harness::support::escape;
use quorate_harness::support::time::show_duration;
use quorate_harness::support::wording::{all_of, plural, some_of};
use quorate_run::answer::{Facts, NOT_TESTED, Rank};
use quorate_run::judge::{Headline, Mark};
use quorate_run::verdict::{Tested, VerdictFile};
use quorate_workload::{Expectation, Workload};
use serde_json::{Value as Json, json};

use super::run::cluster;
use super::text::{counted, subject};

/// An answer names at most this many activities without an episode. It counts more, and `--details` names them.
const ACTIVITIES_MAX: usize = 3;

/// What the runs of a campaign were. `version` is that of the first workload's software.
pub fn campaign_facts(
    workloads: &[Workload],
    tally: &Tally,
    headline: &Headline,
    missing: Option<&str>,
    version: Option<&str>,
) -> Facts {
    let mut facts = Facts::default();
    let is_simulated = !workloads.iter().any(Workload::is_real);
    // A shard may have no runs of some.
    let has_runs = |(index, _): &(usize, &Workload)| tally.trials == 0 || tally.runs_of(*index) > 0;
    let tested: Vec<&Workload> =
        workloads.iter().enumerate().filter(has_runs).map(|(_, one)| one).collect();
    let names: Vec<&str> = tested.iter().map(|workload| workload.name.as_str()).collect();
    let place = if is_simulated { "simulated " } else { "" };
    let subject = match tested[..] {
        [only] => cluster(only, is_simulated, version),
        _ => format!("{} {place}workloads: {}", names.len(), some_of(&names)),
    };
    let runs = format!("{} {}", grouped(tally.trials), plural(tally.trials, "run", "runs"));
    facts.paragraph(Rank::Decides, &format!("{subject}; {runs}"));
    let is_violated = headline.mark == Mark::Violated;
    let faults = match (tally.kinds_of_faults(), tally.injected()) {
        (kinds, _) if kinds.is_empty() => String::new(),
        (kinds, 0) => format!(", under these faults: {}", all_of(&kinds)),
        (kinds, count) => {
            format!(", under {}: {}", counted(count, "confirmed fault"), all_of(&kinds))
        }
    };
    facts.entry(Rank::Decides, "tested", &format!("{} operations{faults}.", grouped(tally.ops)));
    let reached = super::run::evidence::lines_reached(&tally.reached(), &tally.first_reached());
    facts.entries(Rank::Decides.only_if(!is_violated), "reached", &reached);
    if tally.branches > 0 {
        let text = format!(
            "{} further short runs, with faults aimed at steps of the protocol",
            grouped(tally.branches)
        );
        facts.entry(Rank::Background, "search", &text);
    }
    // Without a violation, the headline says it.
    facts.entry(Rank::Weakens, "incomplete", missing.filter(|_| is_violated).unwrap_or_default());
    // If only the settings fail it, the inconclusive runs may be all those that had the fault in question.
    let has_failed_run = tally.groups.iter().any(|group| group.is_failure);
    let qualifies = Rank::Weakens.only_if(!(is_violated && has_failed_run));
    for Inconclusive { workload, why, count, seed, .. } in &tally.inconclusive {
        let of = if names.len() > 1 { format!(" of {workload}") } else { String::new() };
        let text = format!(
            "{}{of}, the first with seed {seed}: {why}.",
            counted(*count, "inconclusive run")
        );
        facts.entry(qualifies, "not counted", &text);
    }
    if tally.overloaded() > 0 {
        let runs = counted(tally.overloaded(), "inconclusive run");
        let text = format!(
            "The machine was overloaded during {runs}, which may be the cause. Repeat the campaign on an idle machine."
        );
        facts.entry(qualifies, "overload", &text);
    }
    facts.entry(Rank::Background, "coverage", &coverage(tally));
    tally.near_misses().for_each(|miss| facts.entry(Rank::Background, "near misses", miss.about()));
    facts
}

/// The runs that have found something, in groups, and how to reproduce each. `of_failures` is the rank of those that failed.
pub fn groups_facts(workloads: &[Workload], tally: &Tally, of_failures: Rank) -> Facts {
    let mut facts = Facts::default();
    for group in &tally.groups {
        let rank = of_failures.only_if(group.is_failure);
        facts.heading(rank, &title(workloads, tally, group));
        facts.entry(rank, "first", &format!("seed {} of the campaign", group.seed));
        if let Some(file) = &group.file {
            facts.code(rank, "reproduce", &run_command(file));
        }
    }
    facts
}

/// The command for [`Group::file`]: a path that ends in `.toml`, and perhaps `--seed` with a number.
fn run_command(file: &str) -> String {
    let end = file.rfind(".toml --seed ").filter(|_| file.ends_with(|c: char| c.is_ascii_digit()));
    let (path, seed) = file.split_at(end.map_or(file.len(), |end| end + ".toml".len()));
    format!("quorate run {}{seed}", escape::shell_path(path))
}

fn coverage(tally: &Tally) -> String {
    if tally.covered == 0 && tally.trials > 0 {
        return "None was recorded. A run that ends early at a finding records no coverage."
            .to_owned();
    }
    let so_far = format!("{} different behaviours of the nodes were seen", tally.covered);
    if tally.is_plateau() {
        let last = tally.nothing_new;
        return format!(
            "{so_far}. The last {last} runs added none, so more runs are unlikely to help."
        );
    }
    match tally.nothing_new {
        _ if tally.trials == 0 => so_far + ".",
        0 => format!("{so_far}. The last run still added a new one."),
        runs => format!("{so_far}. The last new one came {} ago.", counted(runs, "run")),
    }
}

fn title(workloads: &[Workload], tally: &Tally, group: &Group) -> String {
    let sign = if group.is_failure { "FAILED" } else { "found" };
    let Group { workload, workload_index, count, .. } = group;
    let finding = tally.names_of(group).join(" or ");
    let title = format!("{sign}: {finding} in {} of {workload}", counted(*count, "run"));
    // Each run of a varied workload has a cluster of its own.
    let base = &workloads[*workload_index];
    if base.varied.is_empty() && base.like.is_none() && !base.is_named_after_cluster() {
        format!("{title}, {}", subject(base))
    } else {
        title
    }
}

/// The result of a campaign as JSON: `result.json`, and what `--json` prints.
pub fn campaign_json(manifest: &CampaignManifest, tally: &Tally, headline: &Headline) -> Json {
    let mut result = json!(tally);
    result["version"] = json!(1);
    result["headline"] = json!(headline);
    result["campaign"] = json!(manifest);
    let is_known = headline.mark != Mark::Inconclusive;
    result["as_expected"] = json!(is_known.then_some(headline.as_expected));
    result["plateau"] = json!({ "after": PLATEAU, "reached": tally.is_plateau() });
    result
}

/// The system of a campaign, and what its runs have tested.
pub fn scope_facts(workload: &Workload, version: Option<&str>, scope: &Scope) -> Facts {
    let mut facts = Facts::default();
    if let Some(real) = workload.real().filter(|_| workload.own_server().is_none()) {
        facts = super::tested::facts(&Tested::of(real).with_version(version.unwrap_or_default()));
    }
    let in_runs = |name: &str, runs: &u64| format!("{name} in {}", counted(*runs, "run"));
    let guarantees: Vec<String> = scope
        .by_guarantee
        .iter()
        .rev()
        .map(|(condition, runs)| in_runs(condition.name(), runs))
        .collect();
    if guarantees.is_empty() {
        return facts;
    }
    let expects_more = workload.expect == Expectation::Linearizable
        && scope.by_guarantee.keys().any(|condition| *condition != Condition::Linearizable);
    let expected = if expects_more { "linearizability, and the guarantee of " } else { "" };
    facts.entry(Rank::Decides, "checked", &format!("{expected}{}", guarantees.join(", ")));
    facts.entry(Rank::Background, "audited", &counted(scope.audited, "run"));
    let (used, unused): (Vec<_>, Vec<_>) = scope.offered.iter().partition(|(_, runs)| **runs > 0);
    let used: Vec<String> = used.into_iter().map(|(name, runs)| in_runs(name, runs)).collect();
    facts.entry(Rank::Decides, "with", &used.join(", "));
    let unused: Vec<&str> = unused.into_iter().map(|(name, _)| name.as_str()).collect();
    facts.entry(Rank::Weakens, NOT_TESTED, &unused.join(", "));
    if scope.lacks_probe {
        let text = "The sizes of the quorums. `quorate probe` measures them, as does a longer campaign of all activities.";
        facts.entry(Rank::Weakens, NOT_TESTED, text);
    }
    if let (templates @ 1.., sequences) = scope.logged {
        let (templates, sequences) =
            (counted(templates, "template"), counted(sequences, "sequence"));
        let text = format!(
            "{templates} so far, in {sequences} with each other, with roles and with faults"
        );
        facts.entry(Rank::Background, "logged", &text);
    }
    facts
}

/// What the runs saw that did not end in time.
pub fn cut_off_facts(runs: &[CutOff]) -> Facts {
    let mut facts = Facts::default();
    for CutOff { dir, verdict } in runs {
        let seen = verdict.as_ref().map_or_default(|VerdictFile { evidence, .. }| {
            let outcomes = || evidence.outcomes.values();
            let all = outcomes().map(|count| count.ok + count.fail + count.info).sum();
            let ok: u64 = outcomes().map(|count| count.ok).sum();
            let faults = Some(evidence.faults_in_words()).filter(|words| !words.is_empty());
            format!(
                " It had {}, of which {ok} succeeded, and {}. Nothing failed until then.",
                counted(all, "operation"),
                faults.as_deref().unwrap_or("no fault")
            )
        });
        let text = format!("The run in {} did not end in time.{seen}", dir.display());
        facts.entry(Rank::Weakens, "not counted", &text);
    }
    facts
}

/// The episodes that a campaign has confirmed; empty if it can have none.
pub fn episodes_facts(all: &[EpisodeCoverage]) -> Facts {
    let mut facts = Facts::default();
    for activities in all.chunk_by(|one, next| one.workload == next.workload) {
        let sum =
            |count: fn(&EpisodeCoverage) -> usize| activities.iter().map(count).sum::<usize>();
        let mut text = if activities.len() < all.len() {
            format!("{}: ", activities[0].workload)
        } else {
            String::new()
        };
        text += &format!("{} confirmed", sum(|one| one.confirmed.len()));
        if let earlier @ 1.. = sum(|one| one.confirmed_earlier.len()) {
            text += &format!(", {earlier} more in earlier nights");
        }
        text += &format!(", {} remaining", sum(|one| one.remaining.len()));
        let (mut begun, mut untouched) = (Vec::new(), Vec::new());
        for EpisodeCoverage { activity, confirmed, confirmed_earlier, remaining, .. } in activities
        {
            match confirmed.len() + confirmed_earlier.len() {
                0 => untouched.push(activity.as_str()),
                count => begun.push(format!("{activity} {count}/{}", count + remaining.len())),
            }
        }
        let are_named = untouched.len() <= ACTIVITIES_MAX;
        if !are_named {
            text += &format!("; {} of {} activities have none", untouched.len(), activities.len());
        }
        text += ". An episode is a fault during a rare activity of a server.";
        facts.entry(Rank::Weakens, "episodes", &text);
        if !untouched.is_empty() {
            let text = format!("These activities have none: {}.", untouched.join(", "));
            facts.entry(Rank::Weakens.only_if(are_named), "episodes", &text);
        }
        facts.entry(Rank::Background, "episodes", &begun.join(", "));
    }
    facts
}

pub fn near_misses_facts(misses: NearMisses) -> Facts {
    let NearMisses { stale_margin_ns, versions, split_brain_ns } = misses;
    let lines = [
        stale_margin_ns.map(|margin| match margin {
            0 => "a read returned a value that had been overwritten".to_owned(),
            _ => format!("a read was {} from being stale", show_duration(margin)),
        }),
        (versions > 1)
            .then(|| format!("{versions} versions of one key were being read at the same time")),
        (split_brain_ns > 0).then(|| {
            format!(
                "both sides of a partition served clients for {}",
                show_duration(split_brain_ns)
            )
        }),
    ];
    let mut facts = Facts::default();
    lines.iter().flatten().for_each(|line| facts.entry(Rank::Background, "near misses", line));
    facts
}
