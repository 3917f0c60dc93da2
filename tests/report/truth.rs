//! Each mark, filter and command of the pages, against the JSON of the same result.

use std::fs;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use serde_json::{Value, json};

use super::browser::Browser;
use super::site::{Site, runs};
use super::skip::skip;
use super::{Reports, in_browser, project};

/// The options of a run, and the name, the colour and the exit code that its result must have.
const RUNS: [(&str, &str, &str, i32); 6] = [
    ("--seed 1 --ops 300", "passed", "good", 0),
    ("cassandra --rf 3 --read ONE --expect durable --ops 1k --seed 1", "passed", "good", 0),
    ("-n 3 -r 1 -w 2 --nemesis partition --seed 1", "failed", "bad", 1),
    ("--expect violation --ops 2k --seed 3", "failed", "bad", 1),
    ("lifecycle/replace --seed 1", "expected", "open", 0),
    ("hard.toml --seed 1 --budget 10", "inconclusive", "open", 2),
];

/// Runs a line in a shell, as a user who pastes it.
fn paste(reports: &Reports, line: &str) -> Output {
    let folder = Path::new(env!("CARGO_BIN_EXE_quorate")).parent().expect("it has a folder");
    let path = format!("{}:{}", folder.display(), std::env::var("PATH").unwrap_or_default());
    let mut shell = Command::new("sh");
    shell.args(["-c", line]).env("PATH", path).current_dir(reports.path("")).stdin(Stdio::null());
    shell.output().expect("it starts")
}

/// Pastes each command of the page, and returns their number.
fn paste_all(browser: &Browser, reports: &Reports) -> usize {
    let all = browser.value(
        "[...new Set([...document.querySelectorAll('code')].map(code => code.textContent))]\
         .filter(text => text.startsWith('quorate ') && !/^quorate \\d|--open/.test(text))",
    );
    let all = all.as_array().expect("a list");
    for line in all {
        let output = paste(reports, line.as_str().expect("a text"));
        assert!(matches!(output.status.code(), Some(0..=2)), "{line}: {output:?}");
    }
    all.len()
}

/// The name of the folder of a new run, and its headline.
fn run(reports: &Reports, options: &str, code: i32) -> (String, Value) {
    fs::create_dir_all(reports.path("my store")).expect("it is writable");
    let before = runs(reports, "my store");
    let output = paste(reports, &format!("quorate run {options} --store 'my store' --json"));
    assert_eq!(output.status.code(), Some(code), "{options}: {output:?}");
    let result: Value = serde_json::from_slice(&output.stdout).expect("it is JSON");
    let name = runs(reports, "my store").into_iter().find(|name| !before.contains(name));
    (name.expect("it has made a folder"), result["headline"].clone())
}

fn assert_headline(browser: &Browser, headline: &Value, tone: &str) {
    browser.until("document.querySelector('footer') !== null");
    let sign = match headline["mark"].as_str() {
        Some("holds") => "✓",
        Some("violated") => "✗",
        _ => "?",
    };
    let shown = browser.value(
        "[document.querySelector('#verdict').className, \
         ...[...document.querySelectorAll('#verdict h1 span')].map(part => part.textContent)]",
    );
    assert_eq!(shown, json!([tone, sign, headline["text"]]));
    assert!(!browser.text("#report").contains('`'), "backticks show as code");
}

mod slow {
    use super::*;

    #[test]
    fn the_marks_filters_and_commands_of_runs_agree_with_their_results() {
        in_browser(|browser| {
            let reports = Reports::new();
            let hard = "[clients]\nvalues = 2\nkeys = 2\nops = 500\n";
            fs::write(reports.path("hard.toml"), hard).expect("it is writable");
            let runs = RUNS.map(|(options, _, _, code)| run(&reports, options, code));
            let site = Site::of(&reports, "my store");
            for (_, name, tone, _) in RUNS {
                browser.visit(&site.url(&format!("/?result={name}")));
                let rows = browser.value(
                    "[...document.querySelectorAll('.runs tbody tr')].map(row => [row.querySelector('input').value, \
                     row.querySelector('.badge').className, row.cells[4].textContent]).sort()",
                );
                let alike = RUNS.iter().zip(&runs).filter(|((_, other, ..), _)| *other == name);
                let mut expected: Vec<Value> = alike
                    .map(|(_, (run, headline))| {
                        json!([run, format!("badge {tone}"), headline["text"]])
                    })
                    .collect();
                expected.sort_by_key(ToString::to_string);
                assert_eq!(rows, json!(expected));
            }
            browser.visit(&site.url("/?result=expected"));
            let row = browser.text(".runs tbody");
            assert!(row.contains("cassandra RF 3") && row.contains("partition, replace"), "{row}");
            browser.visit(&site.url("/?result=expected&workload=hard"));
            assert!(browser.text("section").contains("No run matches"));
            for ((_, name, tone, _), (run, headline)) in RUNS.iter().zip(&runs) {
                browser.visit(&site.url(&format!("/runs/{run}/files/report.html")));
                assert_headline(browser, headline, tone);
                assert!(paste_all(browser, &reports) >= 2);
                assert!(browser.text("footer .files").contains("history.jsonl"));
                browser.click("#way a:last-child");
                browser.until("document.querySelector('h1 .badge') !== null");
                assert!(browser.text("h1 .badge").ends_with(name));
                assert!(paste_all(browser, &reports) >= 1);
            }
        });
    }

    #[test]
    fn a_counterexample_is_whole_in_the_timeline_and_names_its_faults() {
        in_browser(|browser| {
            let reports = Reports::new();
            browser.open(&reports.of_run("late", "lifecycle/replace --seed 1"));
            assert!(browser.text(".in-force").contains("lose-node (n2)"));
            browser.click("#show-in-timeline");
            // The write begins at 0, and the read ends after 3.021 s.
            browser.until(
                "(({ from, to }) => Number(from) <= 0 && Number(to) > 3.021e9)(document.querySelector('#lanes').dataset)",
            );

            let stale = "-n 3 -r 1 -w 2 --nemesis partition --seed 1";
            browser.open(&reports.of_run("early", stale));
            assert!(browser.text(".in-force").contains("before the first fault"));
            browser.type_into("#search-text", "17");
            browser.until("document.querySelector('#search-status').value.startsWith('1 of ')");
            let detail = browser.text("#detail");
            assert!(detail.contains("ok: succeeded") && !detail.contains("failed"), "{detail}");
        });
    }

    #[test]
    fn the_commands_of_an_archive_and_of_a_history_run_where_they_were_made() {
        in_browser(|browser| {
            let reports = Reports::new();
            let write = |name: &str, text: &str| {
                fs::write(reports.path(name), text).expect("it is writable");
            };
            write("cache.toml", "[cluster]\nmutant = 'no-write-back'");
            let night =
                "quorate torture cache.toml --runs 8 --ops 200 --seed 300 --archive 'my nights'";
            assert_eq!(paste(&reports, night).status.code(), Some(1));
            browser.visit(&format!("file://{}", reports.path("my nights/index.html").display()));
            assert_eq!(browser.value("document.querySelector('header').className"), json!("bad"));
            assert!(paste_all(browser, &reports) >= 1);

            let event = |kind: &str| json!({ "process": 0, "type": kind, "f": "read", "value": 7 });
            write("h.jsonl", &format!("{}\n{}\n", event("invoke"), event("ok")));
            assert_eq!(reports.quorate("report h.jsonl --initial 7 -o h.html"), 0);
            browser.open(&reports.path("h.html"));
            assert!(browser.text("footer").contains("quorate check h.jsonl --initial 7"));
        });
    }

    #[test]
    fn the_report_of_real_nodes_has_their_logs_and_leaders() {
        if !Command::new("unshare").args(["--net", "true"]).status().is_ok_and(|end| end.success())
        {
            return skip("network namespaces");
        }
        in_browser(|browser| {
            let reports = Reports::new();
            for name in ["store.py", "model.py", "store.toml"] {
                let text = fs::read_to_string(project(&format!("examples/own-model/{name}")));
                let text = text
                    .expect("it is readable")
                    .replace("exec python3", "echo leading; FLAWED=1 exec python3");
                let text = text.replace("port = 8000", "port = 8000\nleader_log = 'leading'");
                fs::write(reports.path(name), text).expect("it is writable");
            }
            let (run, headline) = run(&reports, "store.toml --seed 1 --start-timeout 20s", 1);
            browser.open(&reports.path(&format!("my store/{run}/report.html")));
            assert_headline(browser, &headline, "bad");
            let context = browser.text(".context");
            for part in ["In the cluster at those moments", "Leaders", "Logs", "crash"] {
                assert!(context.contains(part), "no {part} in {context}");
            }
            assert!(paste_all(browser, &reports) >= 2);
        });
    }
}
