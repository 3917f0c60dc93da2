//! The result of a campaign as text, JSON, JUnit XML and Markdown.

use quorate_harness::promise::Condition;
use quorate_harness::support::escape;
use quorate_harness::support::time::show_duration;
use quorate_knowledge::workloads::{Expectation, RunSpec};
use quorate_runs::campaigns::torture::live::{EpisodeCoverage, NearMisses, Scope};
use quorate_runs::campaigns::torture::{
    CampaignManifest, Group, Inconclusive, PLATEAU, Tally, grouped,
};
use quorate_runs::judge::{Headline, Mark};
use quorate_runs::verdict::Tested;
use serde_json::{Value as Json, json};

use super::ci::suite;
use super::text::{command_entry, counted, entry, subject, wrap};
use super::{Document, Rank, Screen};

/// The result of a campaign as plain text. `missing` says why it is incomplete, if it is.
pub fn campaign_text(
    workloads: &[RunSpec],
    tally: &Tally,
    headline: &Headline,
    missing: Option<&str>,
) -> String {
    wrap(&headline.to_string(), 0, 2)
        + "\n"
        + &campaign_screen(workloads, tally, headline, missing).whole()
}

/// The same without its headline.
pub fn campaign_screen(
    workloads: &[RunSpec],
    tally: &Tally,
    headline: &Headline,
    missing: Option<&str>,
) -> Screen {
    let mut screen = Screen::default();
    // A shard may have no runs of some.
    let has_runs = |(index, _): &(usize, &RunSpec)| tally.trials == 0 || tally.runs_of(*index) > 0;
    let names: Vec<&str> =
        workloads.iter().enumerate().filter(has_runs).map(|(_, it)| it.name.as_str()).collect();
    let place = if workloads.iter().any(RunSpec::is_real) { "" } else { ", simulated" };
    entry(
        screen.part(),
        "runs",
        &format!("{} of {}{place}", grouped(tally.trials), names.join(", ")),
    );
    entry(screen.optional(Rank::Helpful), "operations", &grouped(tally.ops));
    if tally.injected() > 0 {
        entry(
            screen.optional(Rank::Helpful),
            "injected",
            &counted(tally.injected(), "confirmed fault"),
        );
    }
    if tally.branches > 0 {
        entry(
            screen.optional(Rank::Background),
            "search",
            &format!(
                "{} further short runs, with faults aimed at steps of the protocol",
                grouped(tally.branches)
            ),
        );
    }
    // Without a violation, the headline says it.
    if let Some(missing) = missing.filter(|_| headline.mark == Mark::Violated) {
        entry(screen.part(), "incomplete", missing);
    }
    let mut reasons = Vec::new();
    for Inconclusive { workload, why, count, seed, .. } in &tally.inconclusive {
        reasons.push(format!(
            "{} of {workload}, the first with seed {seed}: {why}",
            counted(*count, "run")
        ));
    }
    screen.caveats("inconclusive", &reasons, Rank::Helpful);
    if tally.overloaded() > 0 {
        let runs = counted(tally.overloaded(), "inconclusive run");
        entry(
            screen.optional(Rank::Important),
            "overload",
            &format!(
                "The machine was overloaded during {runs}, which may be the cause. Repeat the campaign on an idle machine."
            ),
        );
    }
    entry(screen.optional(Rank::Background), "coverage", &coverage(tally));
    let out = screen.optional(Rank::Detail);
    for (place, miss) in tally.near_misses().enumerate() {
        entry(out, if place == 0 { "near misses" } else { "" }, miss.about());
    }
    for (place, group) in tally.groups.iter().enumerate() {
        let title = wrap(&title(workloads, tally, group), 0, 2);
        let out = screen.part();
        *out += &format!("\n{title}");
        entry(out, "first", &format!("seed {} of the campaign", group.seed));
        if let Some(file) = &group.file {
            command_entry(out, "reproduce", &run_command(file));
        }
        if place > 0 {
            *screen.shorter(if group.is_failure { Rank::Important } else { Rank::Helpful }) +=
                &title;
        }
    }
    screen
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

fn title(workloads: &[RunSpec], tally: &Tally, group: &Group) -> String {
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
    crate::report::earlier::json::campaign(result, manifest, tally)
}

/// The result of a campaign as JUnit XML, with a test case for each workload. `missing` says why the campaign is
/// incomplete, if it is; no test case passes then.
pub fn campaign_junit(workloads: &[RunSpec], tally: &Tally, missing: Option<&str>) -> String {
    let cases = workloads.iter().enumerate().map(|(workload_index, workload)| {
        let headline = tally.workload_headline(workloads, workload_index, missing);
        let failures: Vec<String> = (tally.groups.iter())
            .filter(|group| group.workload_index == workload_index && group.is_failure)
            .map(|group| reproduction(workloads, tally, group))
            .collect();
        Document::new(&headline, &workload.caveats()).with_body(&failures.join("\n")).test_case(
            ("torture", &workload.name),
            0.0,
            &headline.text,
        )
    });
    suite("torture", &cases.collect::<Vec<_>>())
}

fn reproduction(workloads: &[RunSpec], tally: &Tally, group: &Group) -> String {
    let again = match &group.file {
        Some(file) => run_command(file),
        None => format!("seed {}", group.seed),
    };
    format!("{}\nreproduce: {again}\n", title(workloads, tally, group))
}

/// The system of a campaign and what its runs have tested, as entries of its text.
pub fn scope_screen(workload: &RunSpec, version: Option<&str>, scope: &Scope) -> Screen {
    let mut screen = Screen::default();
    if let Some(choice) = workload.real().filter(|_| workload.own_server().is_none()) {
        super::tested::write(
            &Tested::of(choice).with_version(version.unwrap_or_default()),
            screen.part(),
        );
    }
    let in_runs = |name: &str, runs: &u64| format!("{name} in {}", counted(*runs, "run"));
    let guarantees: Vec<String> =
        scope.by_guarantee.iter().rev().map(|(it, runs)| in_runs(it.name(), runs)).collect();
    if guarantees.is_empty() {
        return screen;
    }
    let expects_more = workload.expect == Expectation::Linearizable
        && scope.by_guarantee.keys().any(|it| *it != Condition::Linearizable);
    let expected = if expects_more { "linearizability, and the guarantee of " } else { "" };
    entry(screen.part(), "checked", &format!("{expected}{}", guarantees.join(", ")));
    entry(screen.optional(Rank::Important), "audited", &counted(scope.audited, "run"));
    if let [first, others @ ..] = &scope.cut_off[..] {
        let runs = format!("{} that did not end in time", counted(others.len() as u64 + 1, "run"));
        let example = if others.is_empty() { ":" } else { ", such as" };
        entry(screen.part(), "not counted", &format!("{runs}{example} {}", first.display()));
        entry(screen.shorter(Rank::Helpful), "not counted", &runs);
        screen.shorter(Rank::Important);
    }
    let used: Vec<String> = scope
        .offered
        .iter()
        .filter(|(_, runs)| **runs > 0)
        .map(|(name, runs)| in_runs(name, runs))
        .collect();
    let unused: Vec<&str> = scope
        .offered
        .iter()
        .filter(|(_, runs)| **runs == 0)
        .map(|(name, _)| name.as_str())
        .collect();
    for (label, text) in [("with", used.join(", ")), ("not tested", unused.join(", "))]
        .iter()
        .filter(|(_, text)| !text.is_empty())
    {
        entry(screen.part(), label, text);
    }
    if let (templates @ 1.., sequences) = scope.logged {
        entry(
            screen.optional(Rank::Detail),
            "logged",
            &format!(
                "{} so far, in {} with each other, with roles and with faults",
                counted(templates, "template"),
                counted(sequences, "sequence")
            ),
        );
    }
    if scope.lacks_probe {
        entry(
            screen.part(),
            "not tested",
            "the sizes of the quorums; a longer campaign begins with them, as does `quorate probe`",
        );
    }
    screen
}

/// The episodes that a campaign has confirmed as entries of its text; empty if it can have none.
pub fn episodes_screen(all: &[EpisodeCoverage]) -> Screen {
    let mut screen = Screen::default();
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
        text += &format!(", {} remaining (--json lists them)", sum(|one| one.remaining.len()));
        entry(screen.part(), "episodes", &text);
        let (mut begun, mut untouched) = (Vec::new(), Vec::new());
        for EpisodeCoverage { activity, confirmed, confirmed_earlier, remaining, .. } in activities
        {
            match confirmed.len() + confirmed_earlier.len() {
                0 => untouched.push(activity.as_str()),
                count => begun.push(format!("{activity} {count}/{}", count + remaining.len())),
            }
        }
        if !begun.is_empty() {
            entry(screen.optional(Rank::Background), "", &begun.join(", "));
        }
        if !untouched.is_empty() {
            entry(
                screen.optional(Rank::Helpful),
                "",
                &format!("none yet of: {}", untouched.join(", ")),
            );
        }
    }
    screen
}

/// The nearest misses of a campaign as an entry of its text; empty if there were none.
pub fn near_misses_text(misses: NearMisses) -> String {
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
    let mut out = String::new();
    for (place, line) in lines.iter().flatten().enumerate() {
        entry(&mut out, if place == 0 { "near misses" } else { "" }, line);
    }
    out
}

/// The result of a campaign as Markdown.
pub fn campaign_markdown(workloads: &[RunSpec], tally: &Tally, headline: &Headline) -> String {
    let mut out =
        format!("### {}\n\n{}\n\n", escape::markdown(&headline.to_string()), coverage(tally));
    if !tally.groups.is_empty() {
        out += "| workload | finding | runs | first seed | reproduce |\n|---|---|---|---|---|\n";
    }
    for group in &tally.groups {
        let again = group.file.as_ref().map(|file| escape::markdown_code_cell(&run_command(file)));
        let sign = if group.is_failure { "✗ " } else { "" };
        out += &format!(
            "| {} | {sign}{} | {} | {} | {} |\n",
            escape::markdown(&workloads[group.workload_index].name),
            escape::markdown(&tally.names_of(group).join(" or ")),
            group.count,
            group.seed,
            again.unwrap_or_default()
        );
    }
    out
}
