//! `quorate regress`: runs saved findings as regression tests.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use quorate_campaigns::nights::{
    FINDINGS, Known, Regression, RegressionTest, Tests, has_nights, warn_of_deleted_findings,
};
use quorate_harness::support::time::Nanos;
use quorate_output::report::regressions_answer;
use quorate_run::answer::Rank;
use quorate_workload::{File, Workload};
use serde_json::json;

use crate::Reply;
use crate::interrupt::Interrupt;
use crate::night::suite::{Suite, discovered};
use crate::pages::failure_page;
use crate::request::NamedFile;
use crate::request::database::DatabaseOptions;
use crate::request::sizes::Sizes;

/// Each field is the option of the same name.
#[derive(Debug, Clone)]
pub struct Regress {
    pub against: Vec<NamedFile>,
    pub is_quiet: bool,
    pub findings: Vec<PathBuf>,
    pub known: Option<PathBuf>,
    pub like: Option<String>,
    pub database: DatabaseOptions,
    pub time: Option<Nanos>,
    pub quick: bool,
    pub jobs: Option<u16>,
    pub store: PathBuf,
}

/// The findings in files, folders, campaigns and archives.
fn read(paths: &[PathBuf], against: &[Workload]) -> Result<Tests> {
    let mut tests = Tests::default();
    for given in paths {
        let path = if has_nights(given) { given.join(FINDINGS) } else { given.clone() };
        if has_nights(given) {
            warn_of_deleted_findings(given)?;
        }
        let is_without = given.is_dir() && !path.is_dir();
        let found =
            if is_without { Tests::default() } else { RegressionTest::read_all(&path, against)? };
        ensure!(
            !found.ready.is_empty() || !found.unreadable.is_empty(),
            "{} has no saved findings; expected files that end in .toml",
            given.display()
        );
        tests.ready.extend(found.ready);
        tests.unreadable.extend(found.unreadable);
    }
    Ok(tests)
}

/// Gives the one workload of `--like` the expectation under which its findings were failures.
fn expect_as_found(against: &mut [Workload], tests: &[RegressionTest]) -> Result<()> {
    let names: BTreeSet<&str> = tests.iter().filter_map(RegressionTest::found_in).collect();
    match (against, tests.first()) {
        ([workload], Some(first)) if names.len() == 1 && !first.workload.is_real() => {
            workload.expect = first.workload.expect;
            Ok(())
        }
        _ => bail!(
            "--like tests one simulated cluster; expected the findings of one simulated workload, and no --against"
        ),
    }
}

/// The tests that the options name, and the workloads whose clusters they get.
fn tests_of(args: &Regress) -> Result<(Tests, Vec<Workload>)> {
    let against = args.against.iter().map(|file| discovered(file.content.clone()));
    let mut against = against.collect::<Result<Vec<_>>>().context("--against")?;
    let mut file = File::standard();
    if args.database.simulate(args.like.as_deref(), &Sizes::default(), &mut file)?.is_some()
        || args.database.is_any()
    {
        against.push(file.resolve_to_run()?);
        expect_as_found(&mut against, &read(&args.findings, &[])?.ready)?;
    }
    let Tests { ready: mut tests, unreadable } = read(&args.findings, &against)?;
    let names: BTreeSet<&str> = tests.iter().filter_map(RegressionTest::found_in).collect();
    if let ([workload], [name]) = (&mut against[..], &Vec::from_iter(names)[..]) {
        // There is no doubt what is meant, whatever the file is called.
        (*name).clone_into(&mut workload.name);
        tests = read(&args.findings, &against)?.ready;
    }
    let is_used = |workload: &&Workload| {
        tests.iter().any(|test| test.against.as_ref() == Some(&workload.name))
    };
    if let Some((NamedFile { path, .. }, _)) =
        args.against.iter().zip(&against).find(|(_, workload)| !is_used(workload))
        // A finding that cannot be read may be of that workload.
        && unreadable.is_empty()
    {
        let names: BTreeSet<&str> = tests.iter().filter_map(RegressionTest::found_in).collect();
        bail!(
            "--against: no finding is of {}; expected the workload {}, with the same kind of nodes",
            path.display(),
            Vec::from_iter(names).join(" or ")
        );
    }
    Ok((Tests { ready: tests, unreadable }, against))
}

/// Also returns the result of each test.
pub fn run_tests(args: &Regress) -> Result<(Reply, Vec<Regression>)> {
    let (Tests { ready, unreadable }, against) = tests_of(args)?;
    let mut suite = Suite::new(unreadable, args.jobs);
    let known = args.known.as_deref().map(Known::read).transpose().context("--known")?;
    for mut test in ready {
        test.known = known.clone().unwrap_or_default();
        if args.quick {
            test.make_quick();
        }
        let runs = test.runs_needed();
        suite.add(test, (runs, runs), true)?;
    }
    let limit = Interrupt::listen()?.limit(args.time.map(Duration::from_nanos));
    let results = suite.run(&args.store, limit.cancel(), args.is_quiet, &|_| Ok(()));
    limit.end();
    let (results, headline) = results.map(|results| (results.tests.clone(), results.headline()))?;
    for (run, id) in results.iter().filter_map(|test| Some((test.run.as_deref()?, &test.id))) {
        failure_page::write(run, id);
    }
    let mut answer = regressions_answer(&headline, &results);
    if headline.exit_code() == 1 && against.is_empty() {
        let hint = "Each test ran the cluster in its own file; --against WORKLOAD or --like DATABASE runs today's cluster instead.";
        answer.facts.paragraph(Rank::Weakens, hint);
    }
    if args.quick && headline.exit_code() == 0 {
        let hint = "A quick test can miss the bug. Confirm the fix without --quick.";
        answer.facts.paragraph(Rank::Weakens, hint);
    }
    let json = json!({ "version": 1, "headline": headline, "regressions": results });
    Ok((Reply::new("regressions", answer, json), results))
}
