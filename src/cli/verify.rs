//! `quorate verify`.

use std::fs::File;
use std::io::BufReader;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context, Result, bail, ensure};
use clap::Args;
use quorate_checker::{Assessment, Budget, Certificate, LoadedHistory, Object, Property, Verdict};
use quorate_commands::history::source::{self, load};
use quorate_run::answer::{Answer, Facts, Rank};
use quorate_run::judge::{KeyCounts, Mark, of_certificate};
use quorate_run::own_model::ModelCommand;
use serde_json::json;

use super::Exit;
use super::output::{CiArgs, OutputArgs, completed};
use crate::cli::options::reading::{FileArgs, as_options, parse_model_command};

const EXAMPLES: &str = "Examples:
  quorate verify store/20261123T201500-atomic-n3-r2-w2-42
      verify the certificate of a run against its history
  quorate verify history.jsonl proof.json
      the same for a certificate written by `quorate check --certificate`

Exit codes: 0 the certificate is correct, 1 it is incorrect, 2 it is correct but
leaves keys undecided.";

#[derive(Debug, Clone, Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct VerifyArgs {
    /// A history, or a run directory (default: the latest run).
    #[arg(value_name = "RUN|HISTORY")]
    history: PathBuf,
    /// The certificate to verify (default: that of the run).
    certificate: Option<PathBuf>,
    /// The program that is the model, as for `quorate check`. A certificate never names one.
    #[arg(long, value_name = "COMMAND", value_parser = parse_model_command)]
    model_command: Option<Arc<ModelCommand>>,
    #[command(flatten)]
    file: FileArgs,
    #[command(flatten)]
    ci: CiArgs,
    #[command(flatten)]
    output: OutputArgs,
}

impl VerifyArgs {
    fn history(&self) -> PathBuf {
        if self.history.is_dir() {
            self.history.join("history.jsonl")
        } else {
            self.history.clone()
        }
    }

    /// The given certificate, or that of the run.
    fn certificate(&self) -> Result<PathBuf> {
        match &self.certificate {
            Some(path) => Ok(path.clone()),
            None if self.history.is_dir() => Ok(self.history.join("certificate.json")),
            None => bail!(
                "{0}: no certificate; expected `quorate verify {1} CERTIFICATE`, or a run directory",
                self.history.display(),
                quorate_harness::support::escape::shell_path(&self.history)
            ),
        }
    }
}

/// Earlier releases counted positions by lines, even where times go back. Such a certificate stands if the times lead
/// to its verdict, too.
fn verified_by_lines(
    args: &VerifyArgs,
    certificate: &Certificate,
    by_time: &LoadedHistory,
) -> Option<Verdict> {
    let reading = certificate.reading.to_reading();
    let by_lines = source::open(&args.history(), &args.file.options(), true)
        .ok()?
        .load_by_lines(&reading)
        .ok()?;
    let proved = by_lines.verify(certificate).ok()?;
    let found = match certificate.isolation {
        Some(level) => by_time.at_level(level, Budget::GENEROUS)?.verdict(),
        None => by_time.check(Budget::GENEROUS).map(|key| key.verdict()).max()?,
    };
    (found == proved).then_some(proved)
}

pub(super) fn verify(args: &VerifyArgs) -> Result<Exit> {
    let path = args.certificate()?;
    let file = File::open(&path).with_context(|| format!("cannot open {}", path.display()))?;
    let certificate =
        Certificate::read(BufReader::new(file)).with_context(|| path.display().to_string())?;
    let mut reading = certificate.reading.to_reading();
    reading.program = args.model_command.clone().map(|command| command as _);
    let model = certificate.reading.model;
    ensure!(
        model == Object::Own || reading.program.is_none(),
        "{}: its proofs are for the model {model}; expected no --model-command",
        path.display()
    );
    let loaded =
        load(&args.history(), &args.file.options(), &reading, args.output.hides_progress())?;
    let verified = loaded.recorded.verify(&certificate).or_else(|rejection| {
        verified_by_lines(args, &certificate, &loaded.recorded).ok_or(rejection)
    });
    let counts = KeyCounts::of(&certificate);
    let property = certificate.isolation.map_or(Property::Specification, Property::Isolation);
    let assessment = loaded.assess(Assessment::of_certificate(&certificate), property);
    let headline = of_certificate(&verified, certificate.isolation, counts, &assessment);
    let json = || {
        json!({
            "headline": headline,
            "condition": certificate.isolation,
            "reading": certificate.reading,
            "accepted": headline.mark != Mark::Violated,
            "verdict": verified.as_ref().ok().map(|verdict| verdict.name()),
            "rejection": verified.as_ref().err().map(ToString::to_string),
            "valid": counts.valid,
            "invalid": counts.invalid,
            "unknown": counts.unknown,
        })
    };
    let mut facts = Facts::default();
    // The author of the proof chose them, and they may decide the verdict.
    facts.entry(Rank::Weakens, "read with", &as_options(&reading, &args.file).join(" "));
    facts.append(loaded.run.facts());
    let answer = completed(Answer::new(headline.clone(), facts), &|_| None);
    Ok(args.ci.show(args.output, ("verify", "certificate"), &answer, &json)?)
}
