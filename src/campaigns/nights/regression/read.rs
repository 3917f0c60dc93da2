//! Reads saved findings and other workload files as regression tests.

use std::path::{Path, PathBuf};

use anyhow::{Context, Error, Result, ensure};
use quorate_checker::{Anomaly, Assessment};
use quorate_harness::support::escape::file_name;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::warnings::warn;
use quorate_run::judge::{Headline, NODE_FAILURE, UNAVAILABLE};
use quorate_stored::identifier;
use quorate_workload::{Aspect, Caveats, Expectation, File, Workload};

use super::{Regression, RegressionTest, Regressions};
use crate::nights::saved::{Record, Saved, without_bug};
use crate::nights::{FINDINGS, Known, has_nights, or_damage, toml_files, with_way_out};

/// What a user can do about a damaged test, besides restoring it.
const WAY_OUT: &str = "delete it to stop testing it";

/// The regression tests in some files.
#[derive(Debug, Default)]
pub struct Tests {
    pub ready: Vec<RegressionTest>,
    pub unreadable: Vec<Unreadable>,
}

/// A regression test that cannot run, and therefore is inconclusive.
#[derive(Debug, Clone)]
pub struct Unreadable {
    pub id: String,
    /// The file, what is wrong with it, and the way out.
    why: String,
}

impl Unreadable {
    /// Also warns of it, since a night reports its tests only at its end.
    pub(in crate::nights) fn new(id: String, why: &Error) -> Self {
        let why = format!("{why:#}").split_whitespace().collect::<Vec<_>>().join(" ");
        warn(&why);
        Self { id, why }
    }
}

impl Regressions {
    /// Adds a test that could not run. It may be the only one that shows a bug, so no campaign passes without it.
    pub fn add_unreadable(&mut self, test: &Unreadable) {
        let mut assessment = Assessment::default();
        assessment.add_undecided(test.why.clone());
        self.tests.push(Regression {
            id: test.id.clone(),
            assessment,
            headline: Headline::inconclusive(&test.why),
            runs: 0,
            chance: None,
            seconds: 0.0,
            is_required: true,
            is_other_bug: false,
            counterexample: String::new(),
            run: None,
            caveats: Caveats::default(),
        });
    }
}

fn stem(path: &Path) -> String {
    path.file_stem().unwrap_or_default().to_string_lossy().into_owned()
}

/// Whether Quorate has saved a file as a finding, to judge by its place, or by its name and its first field. Findings
/// of earlier releases have no other sign once they have lost their table `finding`.
fn was_finding(path: &Path, text: &str) -> bool {
    let folder = path.parent().filter(|folder| folder.ends_with(FINDINGS));
    let is_failure = |name: &str| {
        Anomaly::try_from(name.to_owned()).is_ok() || [UNAVAILABLE, NODE_FAILURE].contains(&name)
    };
    let has_identifier = stem(path).split('.').nth(1).is_some_and(is_failure);
    has_identifier
        && (["version = ", "seed = "].iter().any(|field| text.starts_with(field))
            || folder.and_then(Path::parent).is_some_and(has_nights))
}

/// Today's workload for a finding that failed with this expectation. `promise` may allow a loss, so a finding under
/// `durable` could never fail with it.
fn asking_for(current: &Workload, expect: &str) -> Workload {
    let mut current = current.clone();
    if expect == Expectation::Durable.name() && current.expect == Expectation::Promise {
        (current.expect, current.clients.final_reads) = (Expectation::Durable, true);
    }
    current
}

impl RegressionTest {
    /// Reads a file, or the files in a folder. A finding of one of these `workloads` gets that one's cluster. One bad
    /// file in a folder does not keep the others from running.
    pub fn read_all(path: &Path, workloads: &[Workload]) -> Result<Tests> {
        if path.is_dir() {
            return Self::read_each(&toml_files(path)?, workloads);
        }
        Ok(Tests { ready: vec![Self::read(path, workloads)?], unreadable: Vec::new() })
    }

    /// Reads only the findings of these workloads in the folder of an archive.
    pub fn read_of(dir: &Path, workloads: &[Workload]) -> Result<Tests> {
        let is_of = |path: &PathBuf| match Saved::read(path) {
            Ok(saved) => workloads.iter().any(|it| it.name == saved.finding.signature.workload),
            // An identifier starts with its workload.
            Err(_) => workloads.iter().any(|it| {
                identifier(&stem(path)).starts_with(&(identifier(&file_name(&it.name)) + "."))
            }),
        };
        let own: Vec<PathBuf> = toml_files(dir)?.into_iter().filter(is_of).collect();
        let mut tests = Self::read_each(&own, workloads)?;
        tests.ready.retain(|test| test.against.is_some());
        Ok(tests)
    }

    fn read_each(paths: &[PathBuf], workloads: &[Workload]) -> Result<Tests> {
        let mut tests = Tests::default();
        for path in paths {
            match or_damage(Self::read(path, workloads))? {
                Ok(test) => tests.ready.push(test),
                Err(damage) => {
                    tests
                        .unreadable
                        .push(Unreadable::new(stem(path), &with_way_out(&damage, WAY_OUT)));
                }
            }
        }
        Ok(tests)
    }

    /// Leaves it only a few runs of the workload that has failed.
    pub fn make_quick(&mut self) {
        (self.is_quick, self.varied) = (true, None);
    }

    fn read(path: &Path, workloads: &[Workload]) -> Result<Self> {
        let TestFile { file, saved } = TestFile::read(path)?;
        let seed = file.seed();
        let record = saved.as_ref().map(|saved| &saved.finding);
        let current = record.and_then(|record| current_workload(record, &file, workloads));
        let (saved_run, search) = saved_run_and_search(file, record)?;
        let mut lacks_saved_run = false;
        let campaign = current.clone().map_or_else(|| search.resolve_to_run(), Ok)?;
        let (exact, workload) = match &current {
            None => {
                let exact = saved_run.resolve_to_run()?;
                (Some(exact.clone()), if exact.is_real() { exact } else { campaign.clone() })
            }
            // What a cluster that already runs may be subjected to is the user's decision of today.
            Some(current) if current.existing().is_some() => (None, current.clone()),
            Some(current) => {
                let exact = on_cluster_of(current, path, &saved_run);
                lacks_saved_run = exact.is_none();
                let real = exact.clone().filter(Workload::is_real);
                (exact, real.unwrap_or_else(|| current.clone()))
            }
        };
        let expecting =
            |workload: Workload| Workload { expect: without_bug(&workload), ..workload };
        let exact = exact.and_then(|exact| {
            let seed = seed.or(exact.script.as_ref().map(|_| Seed(0)))?;
            Some((expecting(exact), seed))
        });
        let saved_is_finding = saved.is_some();
        Ok(Self {
            id: saved.as_ref().map_or_else(|| stem(path), Saved::id),
            path: path.to_owned(),
            file: saved_run,
            against: current.map(|current| current.name),
            shows: Some(workload.expect).filter(|expect| expect.is_found() && saved.is_none()),
            saved,
            exact,
            lacks_saved_run,
            known: Known::default(),
            is_quick: false,
            // An experiment brings about its flaw on purpose, so other faults would say little about its fix.
            varied: (saved_is_finding && !workload.is_experiment())
                .then(|| with_other_faults(expecting(campaign)))
                .flatten(),
            workload: expecting(workload),
        })
    }
}

/// The workload from which runs with other faults are drawn; `None` unless Quorate starts real nodes, and has faults for them.
fn with_other_faults(mut campaign: Workload) -> Option<Workload> {
    if !campaign.is_real() || campaign.existing().is_some() {
        return None;
    }
    if campaign.nemesis.is_empty() && campaign.varied.is_empty() {
        campaign.vary(
            [Aspect::Faults, Aspect::Time, Aspect::Clients, Aspect::Keys, Aspect::Rate].into(),
        );
    }
    Some(campaign).filter(|it| !it.nemesis.is_empty() || !it.varied.is_empty())
}

/// The file of a regression test.
struct TestFile {
    file: File,
    /// `None` for a workload of the user's own.
    saved: Option<Saved>,
}

impl TestFile {
    /// Refuses a finding that is damaged: what is left of it describes another cluster, usually one without the bug.
    fn read(path: &Path) -> Result<Self> {
        let shown = path.display();
        let text = quorate_harness::support::text::read(path)
            .with_context(|| format!("cannot read {shown}"))?;
        let is_blank = |line: &str| line.trim().is_empty() || line.trim().starts_with('#');
        ensure!(
            !text.lines().all(is_blank),
            "{shown} has no settings; expected a finding or a workload"
        );
        let saved = Saved::parse(&text);
        let file = File::parse(path, &text);
        let (file, saved) = match or_damage(saved.with_context(|| shown.to_string()))? {
            // The errors of a workload file name the line and the field.
            Err(damage) => return Err(file.err().map_or(damage, Error::from)),
            Ok(saved) => (file?, saved),
        };
        ensure!(
            saved.is_some() || !was_finding(path, &text),
            "{shown} is cut short; expected a table `finding`, or another name for a workload of your own"
        );
        Ok(Self { file, saved })
    }
}

/// Today's version of the workload in which a finding in this file was found, if it has the same kind of nodes.
/// That a simulated cluster passes says nothing about a program of the same name.
fn current_workload(record: &Record, file: &File, workloads: &[Workload]) -> Option<Workload> {
    let named = workloads.iter().find(|one| one.name == record.signature.workload)?;
    let current = asking_for(named, &record.expect);
    file.has_nodes_like(&current).then_some(current)
}

/// Divides a test into the run that failed, and the search that follows it.
fn saved_run_and_search(mut saved_run: File, record: Option<&Record>) -> Result<(File, File)> {
    saved_run.make_script_lenient();
    let has_search = record.is_some_and(|record| !record.search.is_empty());
    let mut search = if has_search { saved_run.search()? } else { saved_run.without_script() };
    if let Some(record) = record {
        for file in [&mut saved_run, &mut search] {
            file.set_name_and_expectation(&record.signature.workload, &record.expect);
        }
    }
    Ok((saved_run, search))
}

/// The run that failed, on the cluster of today's workload. Warns and returns `None` if it does not fit that cluster.
fn on_cluster_of(current: &Workload, path: &Path, saved_run: &File) -> Option<Workload> {
    let resolved = saved_run.on_cluster_of(current).inspect_err(|error| {
        warn(&format!(
            "the saved run of {} does not fit the cluster of {} any more, so the test only has new runs: {error:#}",
            path.display(),
            current.name
        ));
    });
    resolved.ok()
}
