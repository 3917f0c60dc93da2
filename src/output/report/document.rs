//! One document for each result. The terminal, Markdown, JUnit and the head of a page are all written from it, and each
//! of them gets every caveat.

use maud::{Markup, html};
use quorate_harness::support::escape;
use quorate_knowledge::workloads::Caveats;
use quorate_runs::judge::{Headline, Mark};
use quorate_runs::support::fit::{fit, fit_line, fit_lines};
use quorate_runs::verdict::VerdictFile;

use super::ci::{Name, TestCase, suite};
use super::layout::{items, wrap};
use super::{Rank, Screen};

const FOUND: &str = "found";
const FAILURES: &str = "failures";

#[derive(Debug, Clone, Copy)]
pub struct Document<'d> {
    headline: &'d Headline,
    /// Plain text that explains the headline. It may state caveats in their context, and those are not repeated.
    body: &'d str,
    caveats: &'d Caveats,
}

/// A text without its line breaks and indentation.
fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

impl<'d> Document<'d> {
    pub fn new(headline: &'d Headline, caveats: &'d Caveats) -> Self {
        Self { headline, body: "", caveats }
    }

    #[must_use]
    pub fn with_body(self, body: &'d str) -> Self {
        Self { body, ..self }
    }

    /// The caveats that the body does not state, with their labels. Their texts may come from a file.
    pub(super) fn entries(&self) -> Vec<(&'static str, Vec<String>)> {
        let (Caveats { found, failures, not_tested, assumes }, body) =
            (self.caveats, unwrapped(self.body));
        let mut entries = Vec::new();
        for (label, texts) in
            [(FOUND, found), (FAILURES, failures), ("not tested", not_tested), ("assumes", assumes)]
        {
            // A body lists the anomalies in an order of its own.
            let is_stated = |text: &String| match label {
                FOUND => text.split(", ").all(|name| body.contains(name)),
                _ => body.contains(&unwrapped(text)),
            };
            let missing = texts.iter().filter(|text| !is_stated(text));
            entries.push((label, missing.map(|text| fit_line(text)).collect::<Vec<_>>()));
        }
        entries.retain(|(_, texts)| !texts.is_empty());
        entries
    }

    /// For a terminal.
    pub fn text(&self) -> String {
        wrap(&self.headline.to_string(), 0, 2) + &self.details()
    }

    /// The text below the headline.
    pub fn details(&self) -> String {
        let mut out = self.body.to_owned();
        self.entries().iter().for_each(|(label, texts)| items(&mut out, label, texts));
        out
    }

    /// The caveats that the body does not state. They qualify a pass, whereas a violation stands without them.
    pub(super) fn caveats_screen(&self) -> Screen {
        let mark = self.headline.mark;
        let last = if mark == Mark::Violated { Rank::Background } else { Rank::Important };
        let mut screen = Screen::default();
        for (label, texts) in self.entries() {
            // Operations always fail under faults. That only needs attention if it may have prevented an answer.
            if label == FAILURES && mark != Mark::Inconclusive {
                items(screen.optional(Rank::Detail), label, &texts);
            } else {
                screen.caveats(label, &texts, last);
            }
        }
        screen
    }

    /// The details for a CI server, which limits their size. Only the body is ever cut.
    fn short_details(&self) -> String {
        let mut body = fit_lines(self.body);
        if !body.is_empty() && !body.ends_with('\n') {
            body.push('\n');
        }
        Document { body: &body, ..*self }.details()
    }

    /// Texts from a history are in a code block, where markup has no effect.
    pub fn markdown(&self) -> String {
        format!(
            "### {}\n\n{}",
            escape::markdown(&fit(&self.headline.to_string())),
            self.markdown_details()
        )
    }

    pub(super) fn markdown_details(&self) -> String {
        let details = self.short_details();
        if details.is_empty() { details } else { escape::markdown_block(&details) }
    }

    /// A test that passes or fails with the headline. An inconclusive result is an error.
    pub(super) fn test_case(&self, name: Name<'_>, seconds: f64, message: &str) -> TestCase {
        let (exit_code, details) = (self.headline.exit_code(), self.short_details());
        let result = html! {
            @match exit_code {
                0 if details.is_empty() => {}
                0 => system-out { (details) }
                1 => failure message=(fit(message)) { (details) }
                _ => error message=(fit(message)) { (details) }
            }
        };
        TestCase::new(name, seconds, Some(exit_code), &result)
    }

    /// JUnit XML with one test.
    pub fn junit(&self, name: Name<'_>) -> String {
        suite(name.0, &[self.test_case(name, 0.0, &self.headline.to_string())])
    }

    /// The caveats, as entries of a description list.
    pub(crate) fn markup(&self) -> Markup {
        html! { @for (label, texts) in self.entries() { dt { (label) } dd { @for text in texts { p { (text) } } } } }
    }
}

impl<'d> From<&'d VerdictFile> for Document<'d> {
    fn from(result: &'d VerdictFile) -> Self {
        Self::new(&result.headline, &result.caveats)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_format_has_every_caveat_once_however_long_the_body_is() {
        let mut caveats = Caveats::default();
        let lines = ["one loss", "two timeouts", "a failover", "clocks agree"];
        caveats
            .lists_mut()
            .into_iter()
            .zip(lines)
            .for_each(|(list, line)| list.push(line.to_owned()));
        for headline in [
            Headline::violated("no", true),
            Headline::violated("no", false),
            Headline::inconclusive("why"),
        ] {
            for (length, stated) in
                [0, 10, 1_000_000].into_iter().flat_map(|length| lines.map(|line| (length, line)))
            {
                let body = format!("{}\n{stated}\n", "x".repeat(length));
                let (page, document) = (
                    Document::new(&headline, &caveats),
                    Document::new(&headline, &caveats).with_body(&body),
                );
                for text in [
                    document.text(),
                    document.markdown(),
                    document.junit(("a", "b")),
                    page.markup().into_string(),
                ] {
                    assert_eq!(lines.map(|line| text.matches(line).count()), [1; 4]);
                }
            }
        }
    }
}
