//! Several runs as one page and one JUnit file.

use std::path::{Path, PathBuf};

use maud::html;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use super::nights::{document, tone};
use super::run::{run_case, stored_answer};
use super::{VerdictFile, caveats_markup, fit, one_line};
use crate::view::suite;

/// What is escaped in the path of a link.
const IN_PATH: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'-').remove(b'_');

/// The link to a file.
pub fn href(path: &Path) -> String {
    utf8_percent_encode(&path.to_string_lossy(), IN_PATH).to_string()
}

/// One of several runs.
pub struct ListedRun {
    /// The name of its directory.
    pub name: String,
    pub result: VerdictFile,
    pub is_simulated: bool,
    /// The path of its own report, from the page.
    pub report: Option<PathBuf>,
}

/// A page that links to the report of each run, the failed ones first.
pub fn runs_page(runs: &[ListedRun]) -> String {
    let groups =
        [(1, "not as expected"), (2, "inconclusive"), (0, "as expected")].map(|(code, name)| {
            (
                runs.iter()
                    .filter(|run| run.result.headline.exit_code() == code)
                    .collect::<Vec<_>>(),
                name,
            )
        });
    let counts = groups.iter().filter(|(runs, _)| !runs.is_empty());
    let counts: Vec<String> = counts.map(|(runs, name)| format!("{} {name}", runs.len())).collect();
    let sorted = || groups.iter().flat_map(|(runs, _)| runs);
    let body = html! {
        header class=[sorted().next().map(|worst| tone(&worst.result.headline))] {
            h1 { (runs.len()) " runs: " (counts.join(", ")) }
        }
        section { div.wide { table {
            thead { tr { th { "run" } th { "cluster" } th { "nodes" } th { "result" } } }
            tbody { @for ListedRun { name, result, is_simulated, report } in sorted() { tr {
                td { @match report {
                    Some(path) => a href=(href(path)) { (fit(name)) }
                    None => (fit(name)),
                } }
                td { (fit(&result.cluster())) }
                td { @if *is_simulated { "simulated" } @else { "real" } }
                td class={ "result " (tone(&result.headline)) } { (one_line(result)) div.note { (caveats_markup(result)) } }
            } } }
        } } }
    };
    document("runs", &body)
}

/// The runs as JUnit XML, with one test for each.
pub fn runs_junit(runs: &[ListedRun]) -> String {
    suite(
        "runs",
        &runs
            .iter()
            .map(|run| run_case(&run.name, &run.result, &stored_answer(&run.result)))
            .collect::<Vec<_>>(),
    )
}
