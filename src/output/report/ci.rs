//! Results for continuous integration: as one line, as JUnit XML, and as Markdown for a job summary.

use maud::{Markup, PreEscaped, html};
use quorate_harness::compat::release::before_0_2;
use quorate_harness::support::escape;
use quorate_runs::support::fit::{fit, fit_lines};
use quorate_runs::verdict::{Counterexample, VerdictFile};

use super::Document;

/// A summary shows at most this many counterexamples.
const COUNTEREXAMPLES_MAX: usize = 3;

/// The headline on one line.
pub fn one_line(result: &VerdictFile) -> String {
    fit(&result.headline.to_string())
}

/// A test of a JUnit file.
pub(super) struct TestCase {
    /// `None` if it is skipped.
    exit_code: Option<u8>,
    seconds: f64,
    markup: Markup,
}

/// The class and the name of a test.
pub(super) type Name<'a> = (&'a str, &'a str);

impl TestCase {
    pub(super) fn new(
        (class, name): Name,
        seconds: f64,
        exit_code: Option<u8>,
        result: &Markup,
    ) -> Self {
        // CI servers keep the history of a test by its class and its name.
        let class = (!before_0_2()).then(|| format!("quorate.{}", fit(class)));
        let markup = html! {
            testcase name=(fit(name)) classname=[class] time=(format!("{seconds:.3}")) { (result) }
        };
        Self { exit_code, seconds, markup }
    }

    /// A test whose result does not count, for this reason.
    pub(super) fn skipped(name: Name, seconds: f64, why: &str) -> Self {
        Self::new(name, seconds, None, &html! { skipped message=(fit(why)) {} })
    }
}

/// A suite of tests as JUnit XML. <https://github.com/testmoapp/junitxml>
pub(super) fn suite(name: &str, cases: &[TestCase]) -> String {
    let count = |exit_code| cases.iter().filter(|case| case.exit_code == exit_code).count();
    let (failures, errors, skipped) = (count(Some(1)), count(Some(2)), count(None));
    let time = format!("{:.3}", cases.iter().fold(0.0, |sum, case| sum + case.seconds));
    let suite = html! {
        (PreEscaped("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"))
        testsuites name="quorate" tests=(cases.len()) failures=(failures) errors=(errors) time=(time) {
            testsuite name=(fit(name)) tests=(cases.len()) failures=(failures) errors=(errors) skipped=(skipped) time=(time) {
                @for case in cases { (case.markup) }
            }
        }
    };
    escape::terminal(&suite.0).into_owned() + "\n"
}

/// JUnit XML with one test, which is skipped since nothing was judged.
pub fn skipped_junit(name: Name) -> String {
    suite(
        name.0,
        &[TestCase::skipped(name, 0.0, "nothing was required; --failures 1 is a requirement")],
    )
}

/// The result as JUnit XML, with one test.
pub fn junit(title: &str, result: &VerdictFile) -> String {
    suite(title, &[run_case(title, result)])
}

/// The test of a run, whose time is virtual if it was simulated.
pub(super) fn run_case(title: &str, result: &VerdictFile) -> TestCase {
    let counterexample = result.counterexamples().next().map(|first| text(first) + "\n");
    let details = counterexample.unwrap_or_default();
    let name = result.expected.as_ref().map(|expected| format!("expected {expected}"));
    let (name, seconds) = (name.as_deref().unwrap_or("valid"), result.duration_ns as f64 / 1e9);
    Document::from(result).with_body(&details).test_case(
        (title, name),
        seconds,
        &result.headline.to_string(),
    )
}

/// The result as Markdown. Texts from a history are put in code blocks, where markup has no effect.
pub fn markdown(title: &str, result: &VerdictFile) -> String {
    let mut body = fit(title) + "\n";
    if let Some(promise) = &result.promise {
        let (condition, because, reason) = (&promise.condition, &promise.because, &promise.reason);
        body += &format!("guaranteed {condition}: {because}\n{reason}\n");
    }
    let mut out = Document::from(result).with_body(&body).markdown();
    out += "| operation | succeeded | failed | unknown outcome |\n|---|---|---|---|\n";
    for (function, outcomes) in &result.evidence.outcomes {
        let name: String =
            function.chars().filter(|c| c.is_ascii_alphanumeric() || *c == '-').collect();
        out += &format!("| {name} | {} | {} | {} |\n", outcomes.ok, outcomes.fail, outcomes.info);
    }
    for counterexample in result.counterexamples().take(COUNTEREXAMPLES_MAX) {
        out += &format!("\n{}", block(&text(counterexample)));
    }
    out
}

fn text(counterexample: &Counterexample) -> String {
    let Counterexample { title, story, timeline } = counterexample;
    fit_lines(&format!("{title}\n{}\n\n{timeline}", story.join("\n")))
}

/// A code block, truncated if it is long.
pub(super) fn block(text: &str) -> String {
    escape::markdown_block(&fit_lines(text))
}

#[cfg(test)]
mod tests {
    use quorate_runs::judge::Headline;
    use serde_json::json;

    use super::*;

    fn result(headline: &Headline) -> VerdictFile {
        let json = json!({
            "headline": headline,
            "expected": "linearizable",
            "promise": { "condition": "linearizable", "because": "R + W > N", "reason": "So." },
            "evidence": { "keys": 2, "outcomes": { "read": { "ok": 3, "fail": 1, "info": 0 } } },
            "violations": [{
                "key": "0", "anomaly": "lost-write",
                "title": "a `b` ```c``` <d>", "story": ["\u{1b}[31m."], "timeline": "|-|",
            }],
        });
        serde_json::from_value(json).unwrap()
    }

    #[test]
    #[expect(clippy::disallowed_methods, reason = "any success will do")]
    fn junit_follows_from_the_headline() {
        let xml = |result: &VerdictFile| junit("a & b", result);
        let count =
            |xml: &str| ["<testcase", "<failure", "<error"].map(|tag| xml.matches(tag).count());
        let failed = xml(&result(&Headline::violated("lost write", false)));
        assert_eq!(count(&failed), [1, 1, 0], "{failed}");
        assert!(failed.contains("name=\"a &amp; b\"") && failed.contains("&lt;d&gt;"), "{failed}");
        assert!(
            failed.contains("message=\"✗ lost write\"") && !failed.contains('\u{1b}'),
            "{failed}"
        );
        let expected = xml(&result(&Headline::violated("lost write", true)));
        assert_eq!(count(&expected), [1, 0, 0], "{expected}");
        let open = xml(&result(&Headline::inconclusive("no read succeeded")));
        assert_eq!(count(&open), [1, 0, 1], "{open}");
        assert_eq!(count(&xml(&result(&Headline::holds("Linearizable")))), [1, 0, 0]);
        assert_eq!(count(&xml(&VerdictFile::default())), [1, 0, 1], "no headline");
    }

    #[test]
    fn markdown_keeps_foreign_text_in_blocks() {
        let text = markdown("title", &result(&Headline::violated("Not <b>`so`</b>", true)));
        assert!(text.starts_with("### ✗ Not &lt;b>\\`so\\`&lt;/b>\n"), "{text}");
        assert!(text.contains("| read | 3 | 1 | 0 |"), "{text}");
        assert!(text.contains("````text\na `b` ```c``` <d>\n\\u{1b}[31m."), "{text}");
    }
}
