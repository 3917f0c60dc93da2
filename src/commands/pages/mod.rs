//! The pages of runs and histories.

pub mod failure_page;
pub mod script;

use std::fs::{self, File};
use std::io::BufReader;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use quorate_checker::{
    Assessment, Budget, Certificate, Format, HistoryOptions, KeyResult, ReadOptions, Until, Verdict,
};
use quorate_harness::protocol::Object;
use quorate_harness::support::escape::shell_path;
use quorate_harness::world::WorldKind;
use quorate_output::report::{
    Contexts, SpaceTimePicture, Subject, Trace, VerdictFile, behind, conditions, isolation_levels,
    page_with, plots,
};
use quorate_run::judge::{CheckedProperty, combined, examine};
use quorate_run::own_model::ModelCommand;
use quorate_run::source::ensure_readable_twice;
use quorate_run::store::{RunDir, RunInfo, replace};

use crate::files::OutputFile;
use crate::history::repeat::{again, why_not_repeatable};
use crate::history::source::{self, load};
use crate::progress::Progress;
use crate::request::read_workload;

/// The name of the wall-clock time from which the times of a history count.
const TIME_ZERO: &str = "time 0";

/// Writes the page of a run to another file, with links that lead from there to the files of the run.
pub fn copy_page(dir: &Path, path: &OutputFile) -> Result<()> {
    let subject = if failure_page::is_failure(dir) {
        failure_page::subject(dir)?
    } else {
        of_run(&RunDir::open(dir)?)?
    };
    path.write(&page_with(&subject, &contexts(dir, &relative(dir, path)?, &subject)))
}

/// The path by which a page links to a file, so that both can be moved together.
pub fn relative(file: &Path, page: &Path) -> Result<PathBuf> {
    let page = std::path::absolute(page)?;
    let (file, base) = (file.canonicalize()?, page.parent().unwrap_or(&page).canonicalize()?);
    let shared = file.iter().zip(&base).take_while(|(one, other)| one == other).count();
    Ok(base.iter().skip(shared).map(|_| "..".as_ref()).chain(file.iter().skip(shared)).collect())
}

/// `base` is the path from the page to the directory of the run.
pub fn contexts(dir: &Path, base: &Path, subject: &Subject) -> Contexts {
    Contexts::read(dir, base, &subject.result, &subject.certificate, &subject.trace)
}

/// Writes `report.html` into the directory of a run.
pub fn save_page(dir: &Path, subject: &Subject) -> Result<()> {
    save_page_with(dir, subject, &contexts(dir, Path::new(""), subject))
}

fn save_page_with(dir: &Path, subject: &Subject, contexts: &Contexts) -> Result<()> {
    replace(&dir.join("report.html"), |out| out.write_all(page_with(subject, contexts).as_bytes()))
}

/// Writes `report.html` into the directory of a run that has been checked, and returns what it shows.
pub fn write_into(
    dir: &RunDir,
    result: VerdictFile,
    certificate: Certificate,
    trace: Trace,
    contexts: &Contexts,
) -> Result<Subject> {
    let subject = subject(dir, result, certificate, trace)?;
    save_page_with(dir.path(), &subject, contexts)?;
    Ok(subject)
}

/// Writes the plots of a run into its directory.
pub fn write_plots(dir: &RunDir, subject: &Subject) -> Result<()> {
    fs::create_dir_all(dir.file("plots"))
        .with_context(|| format!("cannot create plots in {}", dir.path().display()))?;
    for plot in plots(&subject.trace, subject.traffic_timeline.as_ref()) {
        let svg = plot.svg(&subject.trace)?;
        dir.replace(&format!("plots/{}.svg", plot.name), |out| out.write_all(svg.as_bytes()))?;
        #[cfg(feature = "png")]
        {
            let png = plot.png(&subject.trace)?;
            dir.replace(&format!("plots/{}.png", plot.name), |out| out.write_all(&png))?;
        }
    }
    #[cfg(not(feature = "png"))]
    tracing::info!(
        "plots are only saved as SVG: {}",
        quorate_harness::support::feature::missing_feature("png")
    );
    Ok(())
}

/// The report of a run, from the files in its directory alone.
pub fn of_run(dir: &RunDir) -> Result<Subject> {
    dir.info()?;
    let path = dir.path().display();
    let verdict = dir.file("verdict.json");
    ensure!(
        verdict.exists(),
        "{path} has no verdict; expected `quorate report {}`, which checks its history",
        shell_path(dir.file("history.jsonl"))
    );
    let result = VerdictFile::read(&verdict)?;
    let certificate = dir.file("certificate.json");
    let in_certificate = || certificate.display().to_string();
    let file = File::open(&certificate).with_context(in_certificate)?;
    let certificate = Certificate::read(BufReader::new(file)).with_context(in_certificate)?;
    let trace = trace(&dir.file("history.jsonl"), &Some(Format::Jsonl).into())?;
    subject(dir, result, certificate, trace)
}

/// The report of a run with this result.
fn subject(
    dir: &RunDir,
    result: VerdictFile,
    certificate: Certificate,
    trace: Trace,
) -> Result<Subject> {
    let (info, path) = (dir.info()?, dir.path().display());
    let spacetimes = spacetimes(dir, &info, &result, &certificate, &trace)?;
    let commit = dir.build()?.commit.map_or_default(|commit| format!(" ({commit})"));
    let [history, proof] =
        ["history.jsonl", "certificate.json"].map(|name| shell_path(dir.file(name)));
    let mut verify = format!("quorate verify {history} {proof}");
    if certificate.reading.model == quorate_checker::Object::Own
        && let Object::Own(own) =
            read_workload(&dir.file("workload.toml"))?.resolve_to_run()?.clients.registers.object
    {
        verify += &format!(" {}", ModelCommand::program(&own.model).as_option());
    }
    let mut origin = vec![
        ("run", path.to_string()),
        ("reproduce", again(dir, &info)),
        ("world", info.world.name().to_owned()),
        ("started", info.started),
        ("seed", info.seed.to_string()),
        ("proof", verify),
        ("version", format!("quorate {}{commit}", info.quorate)),
    ];
    origin.extend(trace.origin.clone().map(|time| (TIME_ZERO, time)));
    let (title, traffic_timeline) = (result.workload.clone(), dir.traffic_timeline()?);
    Ok(Subject { title, origin, result, certificate, trace, traffic_timeline, spacetimes })
}

/// Space-time diagrams of the counterexamples; none unless the simulator can repeat the run.
fn spacetimes(
    dir: &RunDir,
    info: &RunInfo,
    result: &VerdictFile,
    certificate: &Certificate,
    trace: &Trace,
) -> Result<Vec<SpaceTimePicture>> {
    if info.world != WorldKind::Sim
        || result.verdict != Some(Verdict::Invalid)
        || why_not_repeatable(dir)?.is_some()
    {
        return Ok(Vec::new());
    }
    let workload = read_workload(&dir.file("workload.toml"))?.resolve()?;
    Ok(behind(&workload, info.seed, result, certificate, trace))
}

/// The report of a history, which is checked for all conditions. `options` are those that gave `reading` and `format`.
pub fn of_history(
    path: &Path,
    reading: &HistoryOptions,
    format: &ReadOptions,
    options: &[String],
    budget: Budget,
) -> Result<Subject> {
    ensure_readable_twice(path)?;
    let loaded = load(path, format, reading, false)?;
    let recorded = &loaded.recorded;
    let mut progress = Progress::begin("checking", recorded.key_count as u64, false);
    let mut done = 0;
    let examined = examine(recorded, budget, Until::AllDecided, true, || {
        done += 1;
        progress.set(done);
    });
    drop(progress);
    let (results, hierarchy, staleness) = combined(examined);
    let mut certificate = recorded.certificate();
    certificate.keys.extend(results.iter().map(KeyResult::certificate));
    let levels = recorded.isolation(budget);
    let conditions =
        if levels.is_empty() { conditions(&hierarchy) } else { isolation_levels(&levels) };
    let trace = trace(path, format)?;
    let asked = CheckedProperty::of(recorded.object);
    let assessment = loaded.assess(Assessment::of_results(&results), asked.property());
    let (headline, verdict) =
        (asked.headline(&assessment, None), assessment.conclusion().verdict());
    let mut result =
        VerdictFile::of_history(headline, verdict, &results, &trace, conditions, &staleness);
    result.caveats = loaded.run.caveats.clone();
    let mut origin = vec![
        ("history", path.display().to_string()),
        ("format", loaded.format.name().to_owned()),
        ("object", recorded.object.name().to_owned()),
        ("initial", reading.initial.as_ref().map_or_default(ToString::to_string)),
        (
            "reproduce",
            [&[format!("quorate check {}", shell_path(path))], options].concat().join(" "),
        ),
        ("version", format!("quorate {}", quorate_run::support::version::full())),
    ];
    origin.extend(trace.origin.clone().map(|time| (TIME_ZERO, time)));
    if let Some(line) = loaded.truncated {
        origin.push(("truncated", format!("the file ends in the middle of line {line}")));
    }
    origin.retain(|(_, text)| !text.is_empty());
    let title = path.file_name().map(|name| name.to_string_lossy().into_owned());
    let title = title.unwrap_or_default();
    let (traffic_timeline, spacetimes) = (None, Vec::new());
    Ok(Subject { title, origin, result, certificate, trace, traffic_timeline, spacetimes })
}

/// Reads a history again for the timeline and plots.
fn trace(path: &Path, options: &ReadOptions) -> Result<Trace> {
    source::open(path, options, true)?.trace().with_context(|| path.display().to_string())
}
