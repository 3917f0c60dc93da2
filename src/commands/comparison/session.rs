//! Runs a comparison, shows its progress, and writes its results.

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use quorate_checker::Cancel;
use quorate_compare::verdict::{Baseline, Compared, Provenance, Regressions};
use quorate_compare::{Benchmark, Gate, Results, Step};
use quorate_databases::settings::{PLAIN_QUORUMS, Settings};
use quorate_explain::{name_a_store, other_style};
use quorate_harness::protocol::Configuration;
use quorate_harness::support::escape;
use quorate_harness::support::warnings::{self, warn};
use quorate_nodes::world::Testbed;
use quorate_output::report::{ComparisonReport, HDR_HEADER, entry, hdr_lines};
use quorate_platform::leftovers::TempDir;
use quorate_run::answer::{Answer, Rank};
use quorate_run::record::save_gaps_beside;

use crate::Reply;
use crate::comparison::{Comparison, Reports};
use crate::files::{Kind, OutputFile, after_verdict, is_same_file};
use crate::interrupt::Interrupt;
use crate::prepare::fit::rehearse;
use crate::progress::Progress;
use crate::request::Request;
use crate::styles::{OfStyle, both_styles};

/// By how much a figure may be worse, unless the user says so.
const TOLERANCE: f64 = 0.1;
/// An undecided gate gets up to so many times the rounds.
const LOOKS: u32 = 3;

/// The gate against a baseline, or against the first of several builds.
fn gate(args: &Comparison, planned: Compared<'_>) -> Result<(Option<Gate>, Option<Baseline>)> {
    let plan = planned.plan;
    let has_builds = plan.rows.iter().any(|row| row.build.is_some());
    match (&args.baseline, has_builds) {
        (Some(_), true) => bail!(
            "--baseline does not go with several builds, of which the first is the baseline; expected one of the two"
        ),
        (None, false)
            if args.max_rounds.is_some() || args.tolerance.is_some() && args.save.is_none() =>
        {
            bail!(
                "--tolerance and --max-rounds apply to a gate; expected --baseline as well, or several versions in --system"
            )
        }
        (None, false) => return Ok((None, None)),
        _ => {}
    }
    let rounds_most = args.max_rounds.unwrap_or(LOOKS * plan.rounds);
    if rounds_most < plan.rounds {
        bail!(
            "--max-rounds {rounds_most} is below the {} rounds that are measured anyway; expected at least that",
            plan.rounds
        );
    }
    let read = |path: &PathBuf| {
        Baseline::read(path, planned).with_context(|| format!("--baseline {}", path.display()))
    };
    let baseline = args.baseline.as_ref().map(read).transpose()?;
    let earlier = baseline.as_ref().map_or_default(|it| it.points(planned));
    let later = (0..plan.rows.len()).filter(|row| plan.in_first_build(*row).is_some()).count();
    let gate = Gate {
        tolerance: args.tolerance.unwrap_or(TOLERANCE),
        rounds_most,
        looks: rounds_most.div_ceil(plan.rounds),
        points: earlier.len() + later * plan.scenarios.len() * plan.rates.count(),
        earlier,
        is_paired: baseline.as_ref().is_none_or(|it| it.is_paired(planned)),
    };
    Ok((Some(gate), baseline))
}

/// A gate must compare like with like, so a benchmark gets the defaults that its baseline had.
fn like_baseline(mut plan: Benchmark, baseline: Option<&Baseline>) -> Benchmark {
    if plan.has_vendor_defaults && baseline.is_some_and(|baseline| !baseline.vendor_defaults) {
        plan.has_vendor_defaults = false;
        if plan.rows.iter().any(|row| row.workload.is_real() || row.workload.like.is_some()) {
            warn(
                "the baseline has the settings and the models of an earlier release, so this comparison has them too; a new baseline would have the vendor's defaults",
            );
        }
    }
    plan.tune_clusters();
    if let Some((then, now)) = baseline
        .and_then(|baseline| baseline.changed_defaults.as_ref())
        .zip(plan.changed_defaults())
    {
        let (then, now): (BTreeSet<&str>, _) =
            (then.iter().map(String::as_str).collect(), BTreeSet::from_iter(now));
        let different: Vec<&str> = then.symmetric_difference(&now).copied().collect();
        if !different.is_empty() {
            warn(&format!(
                "only one of the baseline and this comparison has these settings: {}",
                different.join(", ")
            ));
        }
    }
    plan
}

/// Adds the next command to the answer about these figures, before any page shows it.
pub(super) type Advise<'a> = &'a dyn Fn(&mut Answer, Compared<'_>);

impl Comparison {
    /// Its benchmark with the gate, and the baseline of that gate.
    fn gated(&self, scratch: &TempDir) -> Result<(Benchmark, Option<Baseline>)> {
        let plan = self.plan(scratch.path())?;
        let planned = Compared {
            plan: &plan,
            results: &Results::default(),
            regressions: None,
            provenance: None,
        };
        let (gate, baseline) = gate(self, planned)?;
        Ok((like_baseline(Benchmark { gate, ..plan }, baseline.as_ref()), baseline))
    }

    /// Prints what would be measured, and fails if that would be refused.
    pub fn dry_run(
        &self,
        provenance: &Provenance,
        print: &dyn Fn(&str) -> std::io::Result<()>,
    ) -> Result<()> {
        let (plan, _) = &self.gated(&scratch()?)?;
        let planned = Compared {
            plan,
            results: &Results::default(),
            regressions: None,
            provenance: Some(provenance),
        };
        let mut text = ComparisonReport(planned).plan_as_text();
        let mut clusters = plan.rows.iter().filter_map(|row| row.workload.existing());
        let Some(existing) = clusters.next() else { return Ok(print(&text)?) };
        clusters.try_for_each(|other| Testbed::check_settings(other, Cancel::NEVER))?;
        if self.has_faults() {
            entry(&mut text, "faults reach", &crate::prepare::reach::members(existing));
        }
        rehearse(existing, &plan.volume(), &|room| print(&format!("{text}{room}")))
    }

    /// Whether it is about plain N, R and W, and nothing says for which store. A baseline is about one store.
    pub fn has_open_style(&self) -> bool {
        let Request { file, cluster, .. } = &self.request;
        let (database, like) = (&cluster.database, cluster.like.as_deref());
        let content = file.as_ref().map_or_default(|file| file.content.clone());
        let are_quorums =
            |name: &str| Settings::named(name).is_some_and(|system| system.name == PLAIN_QUORUMS);
        // As in the rows, a database in the options replaces the cluster of the workload.
        let is_plain = if !database.from.is_empty() {
            let deployment = database.without_settings().deployment(like, Vec::new());
            deployment.is_ok_and(|deployment| other_style(&deployment).is_some())
        } else if let Some(like) = like {
            are_quorums(like)
        } else if let Some(config) = content.database() {
            are_quorums(&config.system) && !name_a_store(&config.settings)
        } else {
            let config = database.plain_quorums(&content);
            !content.has("cluster.protocol")
                && config.is_some_and(|config| !name_a_store(&config.settings))
        };
        is_plain
            && !self.request.is_real()
            && self.protocol.is_empty()
            && self.baseline.is_none()
            && self.save.is_none()
            && !name_a_store(&database.of("").settings)
    }

    /// Measures all rows, for each store that the user may have.
    pub fn run(&self, provenance: &Provenance, advise: Advise<'_>) -> Result<Reply> {
        if !self.has_open_style() {
            return Ok(self.run_one(provenance, advise)?.reply);
        }
        let half = self.with(|half| half.time = self.time.map(|time| time / 2));
        let other = half.with(|other| {
            other.request = self.request.for_last_write_wins();
            (other.reports, other.hdr) = (Reports::default(), None);
        });
        let atomic = half.run_one(provenance, advise)?;
        if atomic.is_final {
            return Ok(atomic.reply);
        }
        let mut reply = both_styles(atomic, other.run_one(provenance, advise)?);
        if self.reports.is_any() || self.hdr.is_some() {
            reply.answer.facts.entry(Rank::Weakens, "files", "They show the atomic store.");
        }
        Ok(reply)
    }

    fn run_one(&self, provenance: &Provenance, advise: Advise<'_>) -> Result<OfStyle> {
        let scratch = scratch()?;
        let (plan, baseline) = &self.gated(&scratch)?;
        let planned = Compared {
            plan,
            results: &Results::default(),
            regressions: None,
            provenance: Some(provenance),
        };
        // If this shard is killed, the merge can tell.
        self.save_shard(planned)?;
        let mut results = measure(self, planned)?;
        after_verdict("writing", || self.save_shard(Compared { results: &results, ..planned }));
        if let Some(failure) =
            results.failure.take_if(|_| results.rounds == 0 && results.violation.is_none())
        {
            return Err(failure.into());
        }
        let compared = Compared { results: &results, ..planned };
        let regressions = Regressions::of(compared, baseline.as_ref());
        let compared = Compared { regressions: regressions.as_ref(), ..compared };
        Ok(OfStyle {
            reply: report(self, compared, advise),
            choice: compared.choice().row().map(|row| sizes_of(plan, row)),
            is_final: results.is_interrupted || results.violation.is_some(),
        })
    }
}

/// A row of plain quorums, without its store.
fn sizes_of(plan: &Benchmark, row: usize) -> String {
    let Configuration { n, r, w, .. } = plan.rows[row].workload.config;
    let is_shared = plan.rows.iter().all(|other| other.workload.config.n == n);
    format!("{}R = {r}, W = {w}", if is_shared { String::new() } else { format!("N = {n}, ") })
}

fn scratch() -> Result<TempDir> {
    TempDir::anywhere().context("cannot create a temporary directory")
}

pub(super) fn report(args: &Comparison, compared: Compared<'_>, advise: Advise<'_>) -> Reply {
    let Compared { plan, results, .. } = compared;
    // Scenarios that nobody has asked for, and that cost no real time, would fill several screens.
    let is_first_enough = plan.is_simulated() && args.conditions.is_empty() && !args.lost_writes;
    let shown = if is_first_enough { &plan.scenarios[..1] } else { &plan.scenarios[..] };
    let history = results
        .violation
        .as_ref()
        .and_then(|_| after_verdict("writing", || save_violation(args, compared)));
    let report = ComparisonReport(compared);
    let json = || {
        let mut json = report.json();
        json["violating_history"] = history.as_ref().map(|path| path.display().to_string()).into();
        json
    };
    let mut answer = report.answer(shown);
    answer.facts.warn(&warnings::so_far());
    advise(&mut answer, compared);
    let files: [(&Option<OutputFile>, &dyn Fn() -> String); 3] = [
        (&args.reports.csv, &|| {
            report.csv(if args.reports.raw { escape::raw_csv_cell } else { escape::csv_cell })
        }),
        (&args.reports.html, &|| report.page(Some(report.head(&answer)))),
        (&args.reports.svg, &|| report.picture_of(&answer)),
    ];
    for (file, contents) in files {
        if let Some(file) = file {
            file.write_view(contents);
        }
    }
    let saved = args.save.as_ref().map(|path| saved_as(path, args.baseline.as_deref(), compared));
    let saved = saved.filter(|file| file.write_view(|| format!("{:#}\n", json())));
    if let Some(path) = saved.as_ref().filter(|_| saved == args.save) {
        let text = format!(
            "{}; {}",
            path.display(),
            compared.as_baseline(args.tolerance.unwrap_or(TOLERANCE))
        );
        answer.facts.entry(Rank::Decides, "saved", &text);
    }
    if let Some(path) = &history {
        answer.facts.code(
            Rank::Decides,
            "evidence",
            &format!("quorate check {}", escape::shell_path(path)),
        );
    }
    Reply::new("comparison", answer, json())
}

/// Where results are saved. An existing file may be a baseline, so incomplete results do not replace it. Nor do results
/// replace the baseline that they have not passed, or a second attempt would pass.
fn saved_as(path: &OutputFile, baseline: Option<&Path>, compared: Compared<'_>) -> OutputFile {
    let results = compared.results;
    let is_baseline = baseline.is_some_and(|it| is_same_file(it, path));
    let is_incomplete = results.is_interrupted
        || is_baseline && compared.regressions.is_some_and(|it| it.lacks_rows)
        || results.failure.is_some()
        || results.points.iter().all(|point| point.measured.latency().is_none())
        || compared.has_tested_too_little();
    let (suffix, what) = if !path.is_file() {
        return path.to_owned();
    } else if is_incomplete {
        (".partial", "the incomplete results")
    } else if is_baseline && compared.headline().exit_code() != 0 {
        (".rejected", "the results that did not pass")
    } else {
        return path.to_owned();
    };
    let mut beside = path.as_os_str().to_owned();
    beside.push(suffix);
    let beside = OutputFile::unnamed_or_next(Path::new(&beside), Kind::Baseline);
    tracing::warn!("{} stays as it is; {what} are in {}", path.display(), beside.display());
    beside
}

/// Runs all rounds. The log of histograms grows with each, so that it survives a kill.
fn measure(args: &Comparison, planned: Compared<'_>) -> Result<Results> {
    let plan = planned.plan;
    let in_log =
        || format!("cannot write {}", args.hdr.as_deref().unwrap_or(Path::new("")).display());
    let mut log = args.hdr.as_ref().map(OutputFile::open_log).transpose().with_context(in_log)?;
    log.iter_mut().try_for_each(|log| log.write_all(HDR_HEADER.as_bytes())).with_context(in_log)?;
    let interrupt = Interrupt::listen()?;
    let limit = interrupt.limit(args.time.map(Duration::from_nanos));
    let total = plan.run_count();
    let mut progress = Progress::begin("comparing", total, args.is_quiet);
    let (mut runs, mut start, mut logged) = (0.., Duration::ZERO, Ok(()));
    let begun = Instant::now();
    let results = plan.run(limit.cancel(), &mut |step| {
        match step {
            Step::Begins { point, round } => {
                let done = runs.next().unwrap_or_default();
                if let Some(total) = total {
                    progress.set(total.min(done));
                }
                progress.describe(|| {
                    let round =
                        if round == 0 { "warm-up".to_owned() } else { format!("round {round}") };
                    let (name, condition) = (planned.name(point.row), point.scenario.name());
                    format!(
                        "{name}, {condition}, {:.0}/s, {round}, after {} s",
                        point.rate,
                        begun.elapsed().as_secs()
                    )
                });
            }
            Step::Preloads { done, total } => {
                progress.explain_wait(|| format!("preloading, {done} of {total} keys"));
            }
            Step::Waits { shard } => progress.explain_wait(|| format!("waiting for shard {shard}")),
            Step::TimesOutage { row } => {
                progress.describe(|| format!("outages of {}", planned.name(row)));
            }
            Step::CountsLosses { row } | Step::FailsOver { row, .. } => {
                let what = if let Step::FailsOver { kind, .. } = step {
                    kind.name()
                } else {
                    "lost writes"
                };
                let done = runs.next().unwrap_or_default();
                if let Some(total) = total {
                    progress.set(total.min(done));
                }
                progress.describe(|| format!("{}, {what}", planned.name(row)));
            }
            Step::Measured { point, sample } => {
                if let Some(log) = &mut log {
                    logged = hdr_lines(planned, point, sample, start)
                        .and_then(|lines| Ok(log.write_all(&lines)?));
                    start += Duration::from_nanos(sample.duration);
                }
            }
        }
        logged.is_ok()
    });
    logged.with_context(in_log)?;
    let write_back = results.write_back_cost(plan, limit.cancel());
    Ok(Results { write_back, is_interrupted: interrupt.pressed(), ..results })
}

/// Writes the history that has violated a guarantee to a new file, and returns its path.
fn save_violation(args: &Comparison, compared: Compared<'_>) -> Result<PathBuf> {
    let store = args.store.as_deref().unwrap_or(Path::new("store"));
    let save = || {
        fs::create_dir_all(store)?;
        let (file, path) = tempfile::Builder::new()
            .prefix("violation-")
            .suffix(".jsonl")
            .tempfile_in(store)?
            .keep()?;
        let mut out = BufWriter::new(file);
        if let Some((_, (.., gaps))) = &compared.results.violation {
            save_gaps_beside(&path, gaps)?;
        }
        ComparisonReport(compared).write_violation(&mut out)?;
        out.flush().map(|()| store.join(path.file_name().unwrap_or_default()))
    };
    save().with_context(|| format!("cannot save the history of a violation in {}", store.display()))
}
