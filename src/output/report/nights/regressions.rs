//! The results of regression tests as text, Markdown and JUnit XML.

use quorate_harness::support::escape;
use quorate_harness::support::wording::percent;
use quorate_runs::campaigns::nightly::Regression;
use quorate_runs::judge::{Headline, Mark};
use quorate_runs::support::fit::{fit, fit_lines};

use crate::report::Document;
use crate::report::ci::{TestCase, suite};
use crate::report::text::wrap;

const CONFIDENCE: f64 = 0.95;

fn line(test: &Regression) -> String {
    let Regression { id, headline, runs, .. } = test;
    let text = &test.why_inconclusive().unwrap_or_else(|| headline.text.clone());
    // The rate before a fix says nothing about a fix that only makes the bug rarer. This is what the runs rule out.
    let limit = (headline.mark == Mark::Holds && *runs > 1).then(|| {
        let rate = 1.0 - libm::pow(1.0 - CONFIDENCE, 1.0 / *runs as f64);
        format!("; a bug in under {} of runs may remain", percent((100.0 * rate).ceil() / 100.0, 0))
    });
    format!("{} {}: {}{}", headline.mark.sign(), fit(id), fit(text), limit.unwrap_or_default())
}

fn document(test: &Regression) -> Document<'_> {
    Document::new(&test.headline, &test.caveats).with_body(&test.counterexample)
}

pub(super) fn case(test: &Regression) -> TestCase {
    document(test).test_case(("regressions", &test.id), test.seconds, &test.headline.text)
}

pub fn regressions_text(headline: &Headline, tests: &[Regression]) -> String {
    let mut out = wrap(&fit(&headline.to_string()), 0, 2);
    for test in tests {
        out += &format!("\n{}", wrap(&line(test), 0, 2));
        for line in fit_lines(&test.counterexample).lines() {
            out += format!("  {line}").trim_end();
            out.push('\n');
        }
        out += &document(test).with_body("").details();
        out.extend(
            test.run.as_ref().map(|run| format!("  history, logs and report: {}\n", run.display())),
        );
    }
    out
}

pub fn regressions_markdown(headline: &Headline, tests: &[Regression]) -> String {
    let mut out = format!("### {}\n\n", escape::markdown(&fit(&headline.to_string())));
    for test in tests {
        out += &format!("{}\n\n", escape::markdown(&line(test)));
        out += &document(test).markdown_details();
    }
    out
}

pub fn regressions_junit(tests: &[Regression]) -> String {
    suite("regress", &tests.iter().map(case).collect::<Vec<_>>())
}
