//! `quorate report`.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{fs, io};

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use quorate_campaigns::nights::{FINDINGS, Trend, has_nights};
use quorate_checker::Budget;
use quorate_commands::console::print_aside;
use quorate_commands::files::{Kind, OutputFile, is_same_file};
use quorate_commands::pages::{contexts, failure_page, of_history, of_run, relative};
use quorate_harness::world::WorldKind;
use quorate_output::report::{
    Contexts, ListedRun, NightReport, Subject, VerdictFile, diagram_count, fit, href, junit,
    markdown, one_line, page_with, runs_junit, runs_page, stored_answer, trend_page,
};
use quorate_output::view;
use quorate_run::answer::Answer;
use quorate_run::judge::Headline;
use quorate_run::store::{RunDir, replace};

use super::output::CiArgs;
use super::{Exit, print};
use crate::cli::options::budget::BudgetArgs;
use crate::cli::options::files::output_file;
use crate::cli::options::reading::ReadingArgs;

const EXAMPLES: &str = "Examples:
  quorate report
      open the report of the latest run
  quorate report store/20261123T201500-atomic-n3-r2-w2-42
      regenerate the report of a run
  quorate report history.edn --initial 0 --nil-read any -o register.html
      a report of a Jepsen history
  quorate report store/20261123T201500-atomic-n3-r2-w2-42 --junit run.xml \\
    --markdown summary.md
      for continuous integration: one test, with the outcome of the headline
  quorate report store/* --junit all.xml
      several runs: one page that links to their reports, and one test for each
  quorate report shard-1 -o trend.html
      a campaign, or the trend over the nights of an archive";

#[derive(Debug, Clone, Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct ReportArgs {
    /// Run directories, whose stored verdicts are shown; campaigns or an archive; or a history in any format, which is
    /// checked first (default: the latest run in the directory store).
    #[arg(required = true, value_name = "RUN|CAMPAIGN|HISTORY")]
    paths: Vec<PathBuf>,
    /// File for the page (default: report.html in the directory of one run or campaign, or in the current directory).
    #[arg(short, long, value_name = "FILE", value_parser = output_file(Kind::Page))]
    output: Option<OutputFile>,
    /// Show the page in a web browser. `quorate report` alone does that on a terminal.
    #[arg(long)]
    open: bool,
    #[command(flatten)]
    ci: CiArgs,
    #[command(flatten)]
    reading: ReadingArgs,
    #[command(flatten)]
    budget: BudgetArgs,
}

impl ReportArgs {
    /// The budget of a check, which also limits the reading from now on.
    fn budget(&self) -> Budget {
        self.budget.limit_reading();
        self.budget.within(quorate_checker::Cancel::NEVER)
    }
}

/// Writes a report. The exit code does not depend on the verdict.
pub(super) fn report(args: &ReportArgs) -> Result<Exit> {
    let paths: Vec<&Path> = args.paths.iter().map(PathBuf::as_path).collect();
    if let Some(dir) = paths.iter().find(|path| path.is_dir() && args.reading.is_any()) {
        bail!(
            "{0} is a run, whose stored verdict is shown; expected {0}/history.jsonl to check its history with \
             these options",
            dir.display()
        );
    }
    let beside = match paths[..] {
        [dir] if dir.is_dir() => dir.join("report.html"),
        _ => PathBuf::from("report.html"),
    };
    let path = &match &args.output {
        Some(file) => file.clone(),
        None => OutputFile::unnamed(beside.clone(), Kind::Page)
            .map_err(|error| anyhow::anyhow!("{error:#}; name another file with -o FILE"))?,
    };
    let exit = match (
        paths.iter().find(|path| has_nights(path)),
        paths.iter().find(|path| !has_nights(path)),
    ) {
        (Some(campaign), Some(other)) => bail!(
            "{} is a campaign, but {} is none; expected a report for each",
            campaign.display(),
            other.display()
        ),
        (Some(_), None) => of_nights(args, &paths, path),
        (None, _) if paths.len() > 1 => of_runs(args, &paths, path),
        (None, _) => of_one(args, paths[0], path, &beside),
    }?;
    if args.open {
        open_in_browser(path);
    }
    Ok(exit)
}

/// A machine without a desktop has no browser, and the path of the page is printed anyway.
fn open_in_browser(page: &Path) {
    let has_desktop =
        ["DISPLAY", "WAYLAND_DISPLAY"].iter().any(|name| std::env::var_os(name).is_some());
    let program = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
    let mut command = Command::new(program);
    command
        .arg(Path::new(".").join(page))
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    if !(has_desktop || cfg!(target_os = "macos")) || command.spawn().is_err() {
        print_aside("quorate: no web browser could be started; open the file above in one");
    }
}

/// Writes the page of campaigns or an archive. The files for continuous integration are those of the latest night.
fn of_nights(args: &ReportArgs, dirs: &[&Path], path: &OutputFile) -> Result<Exit> {
    let trend = Trend::read(dirs)?;
    let night =
        trend.nights.last().with_context(|| format!("{} has no nights yet", dirs[0].display()))?;
    let link = |id: &str| {
        let reports = dirs.iter().rev().map(|dir| failure_page::of_finding(dir, id));
        reports.filter_map(|report| relative(&report, path).ok()).map(|report| href(&report)).next()
    };
    let folders = dirs.iter().map(|dir| dir.join(FINDINGS));
    let has_all =
        |folder: &PathBuf| night.seen().all(|it| folder.join(format!("{}.toml", it.id)).exists());
    let folder = folders.rev().find(has_all).unwrap_or_default();
    let report = NightReport { night, saved: &trend.saved, folder: &folder };
    let answer = report.answer();
    args.ci.files().write(&report.junit(&answer), &view::markdown(&answer));
    path.write(&trend_page(&trend, &folder, &link))?;
    print_written(args, path, &answer)?;
    Ok(Exit::AsExpected)
}

/// Writes a page that lists runs. One that was not checked is listed as inconclusive.
fn of_runs(args: &ReportArgs, dirs: &[&Path], path: &OutputFile) -> Result<Exit> {
    let mut runs = Vec::new();
    for dir in dirs {
        ensure!(
            dir.is_dir(),
            "{} is no run directory; expected several runs, or one history",
            dir.display()
        );
        let run = RunDir::open(dir)?;
        let (is_simulated, verdict) =
            (run.info()?.world == WorldKind::Sim, run.file("verdict.json"));
        let unchecked = || {
            let mut result = VerdictFile::default();
            result.headline = Headline::inconclusive("the run has no verdict");
            Ok(result)
        };
        let result = if verdict.exists() { VerdictFile::read(&verdict) } else { unchecked() }?;
        let report = Some(run.file("report.html")).filter(|report| report.exists());
        let name = dir.file_name().unwrap_or(dir.as_os_str()).to_string_lossy().into_owned();
        runs.push(ListedRun {
            name,
            result,
            is_simulated,
            report: report.map(|report| relative(&report, path)).transpose()?,
        });
    }
    let summaries: String =
        runs.iter().map(|run| markdown(&run.name, &run.result) + "\n").collect();
    args.ci.files().write(&runs_junit(&runs), &summaries);
    path.write(&runs_page(&runs))?;
    let lines = runs.iter().map(|run| format!("{}: {}\n", fit(&run.name), one_line(&run.result)));
    print(&format!("{}{}: {} runs\n", lines.collect::<String>(), path.display(), runs.len()))?;
    Ok(Exit::AsExpected)
}

/// Writes the report of one run or history to `path`. `beside` is its default.
fn of_one(args: &ReportArgs, source: &Path, path: &OutputFile, beside: &Path) -> Result<Exit> {
    let is_run = source.is_dir();
    let subject = if !is_run {
        of_history(
            source,
            &args.reading.plain().for_history(source),
            &args.reading.format(),
            &args.reading.as_options(),
            args.budget(),
        )?
    } else if failure_page::is_failure(source) {
        failure_page::subject(source)?
    } else {
        of_run(&RunDir::open(source)?)?
    };
    let Subject { title, result, .. } = &subject;
    args.ci.files().write(&junit(title, result), &markdown(title, result));
    // The logs are beside a history that a run has recorded.
    let dir = if is_run {
        Some(source)
    } else {
        source.parent().filter(|_| source.ends_with("history.jsonl"))
    };
    let contexts = match dir.map(|dir| Path::new(".").join(dir)) {
        Some(dir) => contexts(&dir, &relative(&dir, path)?, &subject),
        None => Contexts::default(),
    };
    let page = page_with(&subject, &contexts);
    let stored = fs::read_to_string(beside).ok().filter(|_| is_run && is_same_file(path, beside));
    match stored {
        // They need the simulator that made the run, or messages that an archive does not keep.
        Some(stored) if diagram_count(&stored) > diagram_count(&page) => {
            print_aside(&format!(
                "quorate: {} is kept, since this version cannot draw its space-time diagrams again; -o FILE writes a \
             new page without them",
                path.display()
            ));
        }
        Some(_) => replace(beside, |out| out.write_all(page.as_bytes()))?,
        None => path.write(&page)?,
    }
    print_written(args, path, &stored_answer(result))?;
    Ok(Exit::AsExpected)
}

/// Prints the path of a page, and the answer with which it begins.
fn print_written(args: &ReportArgs, page: &Path, answer: &Answer) -> io::Result<()> {
    print(&format!(
        "{}: {}",
        page.display(),
        view::terminal(answer, super::terminal::extent(args.ci.details))
    ))
}
