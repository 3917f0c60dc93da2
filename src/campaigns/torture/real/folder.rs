//! Makes the directory of a failed run a folder that can be handed to the makers of the system.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::Result;
use quorate_harness::nemesis::{FaultSchedule, Occurrence, Recording, recorded};
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::Nanos;
use quorate_harness::world::servers::{Servers, Setup};
use quorate_nodes::world::MERGED_LOG;
use quorate_run::judge::{Judgement, NODE_FAILURE, UNAVAILABLE};
use quorate_run::known_bugs::{Symptoms, resembled};
use quorate_run::store::{RunDir, replace, workload_file};
use quorate_run::support::lines::lines;
use quorate_workload::Workload;

use super::affected::Affected;
use super::issue::{self, Issue};
use super::kills::Kills;
use super::timeline::Timeline;
use super::{Finished, Repeats, causes};
use crate::disk_usage::size;
use crate::torture::evidence_of;

/// The text that could be filed.
pub const ISSUE: &str = "issue.md";
/// The workload with the faults that really happened, and the one with only those around the first affected write.
pub(super) const SCHEDULE: &str = "schedule.toml";
pub(super) const SUSPECTS: &str = "suspects.toml";
/// A sentence for each published bug that the finding resembles.
pub const KNOWN_BUGS: &str = "known.txt";
pub(super) const REPRODUCTION: &str = "reproduce.toml";
const SERVERS: &str = "servers";
/// The compressed data of one node, and that of all runs of a campaign.
const NODE_BYTES_MAX: u64 = 25_000_000;
const STORE_BYTES_MAX: u64 = 500_000_000;

pub(super) fn fill(
    dir: &RunDir,
    (workload, seed): (&Workload, Seed),
    (run, affected, positions): (&Finished, Affected, &BTreeMap<String, u32>),
    faults: &[Occurrence],
    servers: &mut dyn Servers,
) -> Result<()> {
    let Some(real) = workload.real() else { return Ok(()) };
    let fates = affected.fates(lines(&dir.file("history.jsonl")));
    let findings = run.row.failures(workload);
    let first_write = fates.first().and_then(|fate| Some(fate.write.as_ref()?.time));
    let seen_by_clients =
        causes::failed_at(workload, &findings, positions, lines(&dir.file("history.jsonl")));
    let failed_at =
        seen_by_clients.into_iter().chain(affected.reported_at(lines(&dir.file(MERGED_LOG)))).min();
    let first_write = first_write.filter(|at| failed_at.is_none_or(|failed_at| *at <= failed_at));
    let timeline = Timeline::read(lines(&dir.file(MERGED_LOG)), first_write, failed_at);
    let failed_at = failed_at.or(findings.contains(&NODE_FAILURE).then_some(timeline.end));
    let moment = first_write.or(failed_at);
    let recording = recorded(&workload.nemesis, faults);
    save_schedules(dir, (workload, seed), &recording, moment)?;
    let has_crash = findings.contains(&NODE_FAILURE);
    let has_wrong_data =
        findings.iter().any(|finding| ![NODE_FAILURE, UNAVAILABLE].contains(finding));
    let known_bugs = resembled(workload, dir.path(), Symptoms { has_crash, has_wrong_data });
    if !known_bugs.is_empty() {
        dir.replace(KNOWN_BUGS, |out| writeln!(out, "{}", known_bugs.join("\n")))?;
    }

    let setups = servers.setups();
    let left_out = save_servers(dir, &setups, servers)?;
    let evidence =
        findings.iter().map(|finding| evidence_of(&run.evidence, &run.row, finding)).collect();
    let issue = Issue {
        workload,
        real,
        evidence,
        fates,
        replicas: affected.replicas,
        timeline,
        kills: Kills::read(lines(&dir.file(MERGED_LOG)), &workload.node_names, moment, failed_at),
        known_bugs,
        first_write,
        failed_at,
        findings,
        is_weaker_by_design: run.row.judgement.as_deref() == Some(Judgement::WeakerByDesign.name()),
        lost_keys: affected.lost_keys,
        setups,
        left_out,
    };
    dir.replace(ISSUE, |out| write!(out, "{issue}"))?;
    add_reproduction(dir.path(), &workload_file::text(workload, Some(seed)), None)
}

fn save_schedules(
    dir: &RunDir,
    (workload, seed): (&Workload, Seed),
    Recording { beside, turns }: &Recording,
    moment: Option<Nanos>,
) -> Result<()> {
    let save = |name: &str, turns: &[(Nanos, Vec<FaultSchedule>)]| {
        let nemesis =
            beside.iter().chain(turns.iter().flat_map(|(_, steps)| steps)).cloned().collect();
        let text = workload_file::text(&Workload { nemesis, ..workload.clone() }, Some(seed));
        dir.replace(name, |out| out.write_all(text.as_bytes()))
    };
    if let Some(moment) = moment.filter(|_| turns.len() > 2) {
        let next = turns.partition_point(|(at, _)| *at <= moment).clamp(1, turns.len() - 1);
        save(SUSPECTS, &turns[next - 1..=next])?;
    }
    if turns.is_empty() { Ok(()) } else { save(SCHEDULE, turns) }
}

/// Returns a sentence for each node whose data is missing.
fn save_servers(dir: &RunDir, setups: &[Setup], servers: &mut dyn Servers) -> Result<Vec<String>> {
    let runs = dir
        .path()
        .parent()
        .and_then(|runs| fs::read_dir(runs).ok())
        .into_iter()
        .flatten()
        .flatten();
    let is_full = runs.map(|run| size(&run.path().join(SERVERS))).sum::<u64>() >= STORE_BYTES_MAX;
    let mut left_out = Vec::new();
    for (node, Setup { name, commands, files, .. }) in (0..).zip(setups) {
        let own = dir.file(SERVERS).join(name);
        for (path, text) in
            files.iter().chain([&("command.txt".into(), commands.join("\n") + "\n")])
        {
            fs::create_dir_all(own.join(path).parent().unwrap_or(&own))?;
            fs::write(own.join(path), text)?;
        }
        let why = if is_full {
            Some(format!("earlier findings take {} MB", STORE_BYTES_MAX / 1_000_000))
        } else {
            servers
                .pack(node, &own.join("data.tar.gz"), NODE_BYTES_MAX)
                .err()
                .map(|error| error.to_string())
        };
        left_out.extend(why.map(|why| format!("The data of {name} is left out: {why}.")));
    }
    Ok(left_out)
}

/// Gives a folder the workload that reproduces its finding, and says in its text how often that did. Other runs stay as they are.
pub(crate) fn add_reproduction(dir: &Path, workload: &str, repeats: Option<Repeats>) -> Result<()> {
    let Ok(text) = fs::read_to_string(dir.join(ISSUE)) else { return Ok(()) };
    replace(&dir.join(REPRODUCTION), |out| out.write_all(workload.as_bytes()))?;
    let text = issue::with_reproduction(
        &text,
        &super::read_workload(&dir.join(REPRODUCTION))?,
        repeats,
        dir.join(SUSPECTS).exists(),
    );
    replace(&dir.join(ISSUE), |out| out.write_all(text.as_bytes()))
}
