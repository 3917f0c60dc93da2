//! Screenshots of reports, and the time to open large ones.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::json;

use super::browser::{Browser, LOOKS, Look};
use super::{Reports, in_browser};

/// The directory for screenshots.
pub(crate) fn album() -> PathBuf {
    let album = Path::new(env!("CARGO_TARGET_TMPDIR")).join("report");
    fs::create_dir_all(&album).expect("it can be made");
    album
}

/// Asserts that a page does not scroll horizontally.
pub(crate) fn fits(browser: &Browser, name: &str, look: Look) {
    let excess = "document.documentElement.scrollWidth - document.documentElement.clientWidth";
    assert_eq!(browser.value(excess), json!(0), "{name}, {}: too wide", look.name);
}

/// Opens a page in every look, and takes screenshots.
fn pictures(browser: &Browser, page: &Path, name: &str) {
    for look in LOOKS {
        browser.look(look);
        browser.open(page);
        browser.until("document.querySelector('#lanes').width > 0");
        fits(browser, name, look);
        browser.screenshot(&album().join(format!("{name}-{}.png", look.name)));
    }
}

#[test]
fn an_invalid_report_shows_a_counterexample() {
    in_browser(|browser| {
        let reports = Reports::new();
        pictures(browser, &reports.invalid(), "invalid");
        let heading = browser.text("h1");
        assert!(heading.contains("Not linearizable"), "{heading}");
        assert!(heading.contains("Not linearizable"), "{heading}");
        let story = browser.text(".story");
        assert!(story.contains("A contradiction."), "{story}");
        // Every operation in the explanation has a bar.
        let named = story.matches(" be process ").count();
        let bars = browser.value("document.querySelectorAll('.picture .bar').length");
        assert_eq!(bars, json!(named), "{story}");
        // All have succeeded, so they have the colour of ok, apart from the guilty read.
        let different = |property: &str| {
            let all = "[...document.querySelectorAll('.bar rect, .spacetime .operation rect')]";
            browser
                .value(&format!("new Set({all}.map(it => getComputedStyle(it).{property})).size"))
        };
        assert_eq!(["fill", "stroke"].map(different), [json!(2), json!(2)]);
        assert!(browser.text(".bar.guilty text").contains(": read"));
        // The first view leaves out the pause of 200 ms before the final reads.
        browser.until("document.querySelector('#lanes').dataset.to < 2e8");
        assert!(browser.text("#timeline").contains("The final reads follow a pause of 200 ms."));
    });
}

#[test]
fn both_quorums_and_the_cause_are_in_view_at_once() {
    in_browser(|browser| {
        for (n, r, w) in [(3, 1, 2), (5, 2, 3)] {
            let reports = Reports::new();
            let options = format!("-n {n} -r {r} -w {w} --nemesis partition --seed 2 --ops 3000");
            let page = reports.of_run("quorums", &options);
            for look in LOOKS {
                browser.look(look);
                browser.open(&page);
                let used = "[...document.querySelectorAll('.quorum')].map(card => card.querySelectorAll('.used').length)";
                assert_eq!(browser.value(used), json!([w, r]));
                for words in ["was acknowledged by {", "heard only from {", "need not overlap"] {
                    browser.until(&format!(
                        "[...document.querySelectorAll('p, dd, li')].find(part => part.textContent.includes('{words}'))
                            .getBoundingClientRect().bottom <= innerHeight"
                    ));
                }
            }
        }
    });
}

mod slow {
    use super::*;

    #[test]
    fn a_valid_report_starts_with_the_guarantee() {
        in_browser(|browser| {
            let page = Reports::new();
            let page = (page.valid(), page);
            pictures(browser, &page.0, "valid");
            let heading = browser.text("h1");
            assert!(heading.contains("Linearizable under "), "{heading}");
            assert!(browser.text(".facts").contains("R + W = 2 + 2 = 4 > N = 3"));
            assert_eq!(browser.value("document.querySelector('#counterexample')"), json!(null));
            assert_eq!(browser.value("document.querySelectorAll('.plot svg').length"), json!(7));
            assert_eq!(browser.text(".title .nodes"), "Simulated");
            for legend in ["#timeline .legend", "#plot-quantiles .legend"] {
                let legend = browser.text(legend);
                assert!(
                    legend.contains("fault: partition") && legend.contains("fault: crash"),
                    "{legend}"
                );
            }
            let tints = "new Set([...document.querySelectorAll('.strip')].map(it => getComputedStyle(it).fill)).size";
            assert_eq!(browser.value(tints), json!(2));
        });
    }

    #[test]
    fn an_inconclusive_report_has_no_proof() {
        in_browser(|browser| {
            let reports = Reports::new();
            pictures(browser, &reports.unknown(), "unknown");
            let heading = browser.text("h1");
            assert!(heading.contains("Inconclusive: the check ran out of its budget"), "{heading}");
            browser.click("#step-on");
            let detail = browser.text("#detail");
            assert!(detail.contains("there is no proof"), "{detail}");
        });
    }

    #[test]
    fn a_report_of_100_000_operations_opens() {
        in_browser(|browser| {
            let reports = Reports::new();
            let page = reports.of_run("large", "--seed 3 --ops 100000");
            let size = fs::metadata(&page).expect("it is there").len();
            assert!(size < 3_000_000, "{size} bytes");
            let took = browser.open(&page);
            browser.click("#zoom-in");
            browser.until("document.querySelector('#lanes').dataset.from > 0");
            println!(
                "100,000 operations: {size} bytes, opened and drawn in {} ms",
                took.as_millis()
            );
        });
    }
}
