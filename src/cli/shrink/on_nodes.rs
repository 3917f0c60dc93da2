//! `quorate shrink` for a finding on nodes that Quorate starts.

use anyhow::Result;
use quorate_campaigns::nights::{Reduced, Sought};
use quorate_commands::interrupt::was_signalled;
use quorate_commands::reduce::{Reduce, reduce, sized};
use quorate_harness::support::escape::shell_path;
use quorate_harness::support::rng::Seed;
use quorate_output::report::{counted, entry, wrap};
use quorate_workload::{NamedAnomaly, Workload};
use serde_json::json;

use super::{REAL_TIME, ShrinkArgs};
use crate::cli::Exit;

pub(super) fn shrink(args: &ShrinkArgs, workload: Workload, seed: Seed) -> Result<Exit> {
    let (name, before) = (workload.name.clone(), sized(&workload));
    let nothing = |why: String, exit| {
        let json = || json!({ "workload": name, "seed": seed, "saved": null, "why": why });
        args.output.print(json, || wrap(&format!("{name}: {why}"), 0, 2))?;
        Ok(exit)
    };
    let (run, wanted) = (args.path.is_dir().then_some(&*args.path), args.anomaly);
    let sought = match run {
        Some(run) => Sought::of_run(run, &workload, wanted.map(|wanted| wanted.class.name()))?,
        None => Sought::of_file(&args.path)?,
    };
    if run.is_some() && sought.is_none() {
        let wanted = wanted.map_or("finding", NamedAnomaly::name);
        return nothing(format!("the run shows no {wanted}"), Exit::NotAsExpected);
    }
    let what = sought.as_ref().map_or("a finding", Sought::name).to_owned();
    let (Reduced { runs, is_cut_short, found }, path) = reduce(Reduce {
        workload,
        seed,
        sought,
        run,
        time: args.time_or(REAL_TIME),
        jobs: args.jobs,
        save: args.save.as_ref(),
        is_quiet: args.output.hides_progress(),
    })?;
    let Some(((smallest, saved), path)) = found.zip(path) else {
        let runs = counted(runs, "run");
        let why = format!(
            "none of {runs} showed {what}, so nothing was saved; a longer --time-limit may help"
        );
        return nothing(why, Exit::Unknown);
    };
    let repeats = saved.finding.repeats.unwrap_or_default();
    let kinds: Vec<&str> = smallest.nemesis.iter().map(|fault| fault.kind.name).collect();
    let json = || {
        json!({
            "workload": name,
            "seed": seed,
            "finding": saved.id(),
            "faults": kinds,
            "duration_ns": smallest.clients.time_limit,
            "repeats": repeats,
            "runs": runs,
            "out_of_time": is_cut_short,
            "interrupted": was_signalled(),
            "saved": path,
        })
    };
    let text = || {
        let mut text = format!("{name}: seed {seed}; {} on real nodes\n\n", counted(runs, "run"));
        let kinds =
            if kinds.is_empty() { String::new() } else { format!(": {}", kinds.join(", ")) };
        let rate = match repeats.runs {
            0 => "it failed once, and no time was left to repeat that".to_owned(),
            _ => repeats.to_string(),
        };
        entry(&mut text, "finding", &saved.id());
        entry(&mut text, "before", &before);
        entry(&mut text, "after", &(sized(&smallest) + &kinds));
        entry(&mut text, "rate", &rate);
        if is_cut_short {
            entry(
                &mut text,
                "not tried",
                "smaller workloads, which need a longer --time-limit or more --jobs",
            );
        }
        let (shown, word) = (path.display(), shell_path(&path));
        text + &format!(
            "\nsaved        {shown}\nreproduce    quorate run {word}\nafter a fix  quorate regress {word}\n"
        )
    };
    args.output.print(json, text)?;
    Ok(if was_signalled() { Exit::Unknown } else { Exit::AsExpected })
}
