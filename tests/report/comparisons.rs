//! The page of `quorate compare` is readable at any width.

use std::fs;

use serde_json::json;

use super::browser::LOOKS;
use super::looks::{album, fits};
use super::{Reports, in_browser};

/// Labels in SVG images that overlap or exceed their image.
pub(crate) const HIDDEN: &str = "[...document.querySelectorAll('svg')].flatMap(svg => {
    const box = element => element.getBoundingClientRect();
    const meet = (a, b) =>
        a.left < b.right - 1 && b.left < a.right - 1 && a.top < b.bottom - 1 && b.top < a.bottom - 1;
    const around = box(svg);
    const labels = [...svg.querySelectorAll('text')];
    const out = labels.filter(label =>
        box(label).left < around.left - 1 || box(label).right > around.right + 1);
    const over = labels.filter((label, place) =>
        labels.slice(0, place).some(other => meet(box(label), box(other))));
    return [...out, ...over].map(label => label.textContent);
})";

mod slow {
    use super::*;

    #[test]
    fn comparisons_fit_the_page_and_no_labels_overlap() {
        in_browser(|browser| {
            let reports = Reports::new();
            let zones = "rtt_ms,eu-west-1,us-east-1\neu-west-1,0.5,78\nus-east-1,78,0.5\n";
            fs::write(reports.path("rtt.csv"), zones).expect("it is writable");
            let common = "--ops 200 --rounds 2 --quiet --r all --w all";
            for (name, options) in [
                ("place", "--protocol lww,abd-single-writer --n 3,5"),
                ("zones", "--protocol abd,raft --n 3 --latencies rtt.csv"),
            ] {
                let page = reports.path(&format!("{name}.html"));
                let call = format!("compare {options} {common} --html {}", page.display());
                // So few operations may not test every configuration, but they fill the page.
                assert!(matches!(reports.quorate(&call), 0 | 2), "{call}");
                for width in [1280, 800, 400] {
                    let look = LOOKS[0].of_width(width);
                    browser.look(look);
                    browser.visit(&format!("file://{}", page.display()));
                    browser.screenshot(&album().join(format!("compare-{name}-{width}.png")));
                    fits(browser, name, look);
                    assert_eq!(browser.value(HIDDEN), json!([]), "{name}, {width}");
                    let is_shown = |css: &str| {
                        browser.value(&format!("document.querySelector('{css}').checkVisibility()"))
                    };
                    assert_eq!(
                        [".overview", ".cards"].map(is_shown),
                        [width > 900, width <= 900].map(|it| json!(it))
                    );
                }
            }
        });
    }
}
