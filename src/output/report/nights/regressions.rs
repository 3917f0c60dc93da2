//! The results of regression tests as text, Markdown and JUnit XML.

use super::percent_at_least;
use crate::campaigns::nightly::Regression;
use crate::output::report::ci::{TestCase, block, suite, test_case};
use crate::output::report::text::wrap;
use crate::output::report::trace::{fit, fit_lines};
use crate::runs::judge::{Headline, Mark};
use crate::support::escape;

fn line(test: &Regression) -> String {
    let Regression { id, headline, chance, .. } = test;
    let text = &test.why_inconclusive().unwrap_or_else(|| headline.text.clone());
    let chance = chance.filter(|_| headline.mark != Mark::Violated);
    let chance = chance
        .map(|chance| format!("; the chance to see the bug was {}", percent_at_least(chance)));
    format!("{} {}: {}{}", headline.mark.sign(), fit(id), fit(text), chance.unwrap_or_default())
}

pub(super) fn case(test: &Regression) -> TestCase {
    let Regression { id, headline, seconds, counterexample, .. } = test;
    test_case(("regressions", id), *seconds, headline, &headline.text, counterexample)
}

pub(crate) fn regressions_text(headline: &Headline, tests: &[Regression]) -> String {
    let mut out = wrap(&fit(&headline.to_string()), 0, 2);
    for test in tests {
        out += &format!("\n{}", wrap(&line(test), 0, 2));
        for line in fit_lines(&test.counterexample).lines() {
            out += format!("  {line}").trim_end();
            out.push('\n');
        }
        out.extend(test.run.as_ref().map(|run| format!("  history and logs: {}\n", run.display())));
    }
    out
}

pub(crate) fn regressions_markdown(headline: &Headline, tests: &[Regression]) -> String {
    let mut out = format!("### {}\n\n", escape::markdown(&fit(&headline.to_string())));
    for test in tests {
        out += &format!("{}\n\n", escape::markdown(&line(test)));
        out.extend((!test.counterexample.is_empty()).then(|| block(&test.counterexample)));
    }
    out
}

pub(crate) fn regressions_junit(tests: &[Regression]) -> String {
    suite("regress", &tests.iter().map(case).collect::<Vec<_>>())
}
