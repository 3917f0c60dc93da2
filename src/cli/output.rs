//! Output: text or JSON on standard output, and files.

use std::io;

use clap::Args;
use quorate_harness::support::escape;
use quorate_knowledge::workloads::Caveats;
use quorate_output::report::Document;
use quorate_runs::compat::json::to_json;
use quorate_runs::judge::Headline;
use serde::Serialize;

use super::files::{Kind, OutputFile, Provisional};
use super::print;

/// What is printed on standard output.
#[derive(Debug, Clone, Copy, Args)]
pub(super) struct OutputArgs {
    /// Print one JSON document.
    #[arg(long)]
    pub(super) json: bool,
    /// Print only errors.
    #[arg(long, conflicts_with = "json")]
    quiet: bool,
}

impl OutputArgs {
    /// Whether progress is hidden.
    pub(super) fn hides_progress(self) -> bool {
        self.json || self.quiet
    }

    /// Prints the result as JSON or text, or not at all.
    pub(super) fn print<J: Serialize>(
        self,
        json: impl FnOnce() -> J,
        text: impl FnOnce() -> String,
    ) -> io::Result<()> {
        self.print_serialized(|| to_json(&json()), text)
    }

    /// Like [`Self::print`], for JSON that is text already.
    pub(super) fn print_serialized(
        self,
        json: impl FnOnce() -> serde_json::Result<String>,
        text: impl FnOnce() -> String,
    ) -> io::Result<()> {
        if self.json {
            print(&escape::json(&json()?))
        } else if self.quiet {
            Ok(())
        } else {
            print(&text())
        }
    }
}

/// Files for continuous integration.
#[derive(Debug, Clone, Args)]
pub(super) struct CiArgs {
    /// Also write the result as JUnit XML.
    #[arg(long, value_name = "FILE", value_parser = Kind::Junit.option())]
    junit: Option<OutputFile>,
    /// Also append the result as Markdown to this file, such as a CI job summary.
    #[arg(long, value_name = "FILE", value_parser = Kind::Markdown.option())]
    markdown: Option<OutputFile>,
}

impl CiArgs {
    /// Writes the requested files for a result that is one test, with the text of the terminal.
    pub(super) fn write_result(
        &self,
        name: (&str, &str),
        headline: &Headline,
        text: impl FnOnce() -> String,
    ) {
        if self.junit.is_none() && self.markdown.is_none() {
            return;
        }
        let text = text();
        let document = Document::new(headline, Caveats::NONE).with_body(&text);
        self.write(&document.junit(name), &document.markdown());
    }

    /// Writes them for a result that may still change. Returns the Markdown, which the final result must withdraw.
    pub(super) fn write_provisional(&self, junit: &str, markdown: &str) -> Option<Provisional> {
        if let Some(file) = &self.junit {
            file.write_view(|| junit.to_owned());
        }
        Provisional::append(self.markdown.as_ref()?, markdown)
    }

    /// Writes the requested files.
    pub(super) fn write(&self, junit: &str, markdown: &str) {
        for (file, text) in [(&self.junit, junit), (&self.markdown, markdown)] {
            if let Some(file) = file {
                file.write_view(|| text.to_owned());
            }
        }
    }
}
