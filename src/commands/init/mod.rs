//! `quorate init`.

mod github;
mod gitlab;
pub mod job;
mod subject;
mod workload;

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Result, bail, ensure};
use quorate_harness::support::escape::shell_path;
use quorate_harness::support::warnings;
use quorate_harness::support::wording::{sentence, some_of};
use quorate_output::report::{command_entry, counted, entry, wrap};
use quorate_workload::File;
use quorate_workload::guarantee::Wanted;
use serde_json::json;

use crate::files::{edit, write_new};
use crate::init::job::{Job, Service, Source};
use crate::init::subject::Subject;
use crate::night::KNOWN;
use crate::request::connection::TlsOptions;
use crate::request::database::DatabaseOptions;
use crate::request::wanted::{as_options, waiver};
use crate::request::{NamedFile, Request, USUAL_FILE};

const NO_KNOWN_FINDINGS: &str = "# The findings and changes that do not fail the nightly job of Quorate. A night that fails prints their entries.\n";

/// What a nightly job is to test, and where. Each field is the option of the same name.
#[derive(Debug, Clone)]
pub struct Init {
    /// A database to simulate, or a workload with a table `server`.
    pub system: Option<String>,
    /// A database that the job starts.
    pub real: Option<String>,
    pub compose: Option<PathBuf>,
    pub kubernetes: Option<String>,
    pub context: Option<String>,
    pub helper_image: Option<String>,
    pub wanted: Wanted,
    pub connect: Option<String>,
    pub tls: TlsOptions,
    pub nodes: Vec<String>,
    pub database: DatabaseOptions,
    pub ci: Option<Service>,
    pub source: Option<String>,
    pub force: bool,
}

/// What was written, for people and for programs.
#[derive(Debug)]
pub struct Written {
    pub text: String,
    pub json: serde_json::Value,
}

/// What the user has stated about clients, which stays, and whether the usual file has nothing else.
fn stated_levels() -> (Vec<String>, bool) {
    let old = quorate_harness::support::text::read(Path::new(USUAL_FILE)).unwrap_or_default();
    let (stated, others): (Vec<_>, Vec<_>) =
        old.lines().map(str::to_owned).partition(|line| line.starts_with("levels."));
    let only_states = !stated.is_empty() && others.iter().all(|line| line.trim().is_empty());
    (stated, only_states)
}

/// Writes a workload and a CI job.
pub fn write_job(args: &Init) -> Result<Written> {
    let service = args.ci.unwrap_or_else(Service::of_this_directory);
    let own_file = args.own_file()?;
    let paths = [own_file.unwrap_or(USUAL_FILE), service.path()].map(PathBuf::from);
    // The user's own workload is never replaced.
    let written = &paths[usize::from(own_file.is_some())..];
    let (stated, only_states) = stated_levels();
    let may_replace = |path: &Path| args.force || only_states && path == Path::new(USUAL_FILE);
    if let Some(path) = written.iter().find(|path| path.exists() && !may_replace(path)) {
        bail!("{} exists; expected --force to replace it", path.display());
    }
    let checkout = args.checkout()?;
    let clusters = checkout.ranked();
    let (subject, chosen) = match own_file {
        Some(path) => (Subject::Own(path.to_owned()), None),
        None => args.subject(&clusters)?,
    };
    let (found, mut workload) = (subject.about()?, workload::text(&subject, args)?);
    if own_file.is_none() && !stated.is_empty() {
        workload = format!("{}\n\n{workload}", stated.join("\n"));
    }
    // Nothing is written that would not run. Containers without a URL are only known once they run.
    let file = File::parse(&paths[0], &workload)?;
    if subject.url().is_some() || file.location()?.is_none() {
        file.resolve_to_run()?;
    }
    let request = Request {
        file: Some(NamedFile { path: paths[0].clone(), content: file }),
        ..Request::default()
    }
    .with_requirements_of_files();
    let is_simulated = matches!(subject, Subject::Simulated { .. });
    let missed = is_simulated
        .then(|| warnings::trying(|| request.test(None)))
        .transpose()?
        .and_then(|test| test.missed);
    let has_gate = clusters.iter().any(|it| !it.0.is_single);
    let is_single = chosen.is_some_and(|it| it.is_single);
    let job = Job {
        subject: &subject,
        service,
        source: Source::of(args.source.as_deref()),
        has_gate,
        is_single,
        required: as_options(&args.wanted),
    };
    let others: Vec<&str> = clusters
        .iter()
        .filter(|it| chosen.is_some_and(|own| !std::ptr::eq(own, it.0)))
        .map(|it| &*it.1)
        .collect();
    for (path, text) in
        paths.iter().zip([&workload, &job.text()]).filter(|(path, _)| written.contains(path))
    {
        if may_replace(path) && path.exists() { edit(path, text)? } else { write_new(path, text)? }
    }
    if !Path::new(KNOWN).exists() {
        write_new(Path::new(KNOWN), NO_KNOWN_FINDINGS)?;
    }
    let text = || {
        let mut text = wrap(&found, 0, 0) + "\n";
        entry(&mut text, "workload", &shell_path(&paths[0]));
        entry(&mut text, "CI job", &shell_path(&paths[1]));
        let accepted = format!("{KNOWN}, for findings and changes that are not to fail the job");
        entry(&mut text, "accepted", &accepted);
        if has_gate {
            entry(
                &mut text,
                "also",
                "A pull request fails if it weakens a cluster in these files. `quorate explain --from .` shows today's weaknesses.",
            );
        }
        if let Some((_, shortfall)) = &missed {
            let waiver = waiver(shortfall).map(|it| {
                format!(
                    " If that is intended, repeat this command with --force{}.",
                    as_options(&it)
                )
            });
            let why = sentence(shortfall.why()) + &waiver.unwrap_or_default();
            entry(&mut text, "will fail", &why);
        }
        if !others.is_empty() {
            entry(&mut text, "not chosen", &some_of(&others));
        }
        for step in job.steps_left() {
            for (place, line) in step.lines().enumerate() {
                match line.strip_prefix("  ") {
                    Some(_) => command_entry(&mut text, "", line),
                    None => entry(&mut text, if place == 0 { "to do" } else { "" }, line),
                }
            }
        }
        command_entry(&mut text, "try it", &job.trial());
        text
    };
    Ok(Written {
        json: json!({ "workload": paths[0], "job": paths[1], "known": KNOWN, "about": found }),
        text: text(),
    })
}

/// Writes the example files, unless one of them would replace a different file.
pub fn write_examples(files: &[(&str, &str)]) -> Result<Written> {
    for (path, text) in files {
        let is_free =
            !Path::new(path).exists() || fs::read(path).is_ok_and(|found| found == text.as_bytes());
        ensure!(is_free, "{path} exists and differs from the example; expected another directory");
    }
    for (path, text) in files.iter().filter(|(path, _)| !Path::new(path).exists()) {
        write_new(Path::new(path), text)?;
    }
    let count = counted(files.len() as u64, "example file");
    Ok(Written {
        text: format!("The directories examples and workloads have {count}.\n"),
        json: json!({ "files": files.len() }),
    })
}
