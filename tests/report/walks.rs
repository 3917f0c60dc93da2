//! Interactive parts of a report: zoom, search and steps.

use serde_json::json;

use super::{Reports, in_browser};

const FROM: &str = "Number(document.querySelector('#lanes').dataset.from)";
const TO: &str = "Number(document.querySelector('#lanes').dataset.to)";

mod slow {
    use super::*;

    #[test]
    fn the_timeline_zooms_and_moves() {
        in_browser(|browser| {
            let reports = Reports::new();
            browser.open(&reports.valid());
            browser.until(&format!("{FROM} === 0 && {TO} > 0"));
            let whole = browser.value(TO).as_f64().expect("a number");
            let names = browser.value("document.querySelector('#lanes').dataset.names");
            assert_eq!(names.as_str().expect("a text").matches("process ").count(), 10, "{names}");
            browser.click("#zoom-in");
            browser.until(&format!("{TO} - {FROM} === {whole} / 2 && {FROM} === {whole} / 4"));
            browser.click("#later");
            browser.until(&format!("{FROM} === {whole} / 2"));
            browser.click("#earlier");
            browser.click("#earlier");
            browser.until(&format!("{FROM} === 0"));
            browser.type_into("#lanes", "+");
            browser.until(&format!("{TO} - {FROM} === {whole} / 4"));
            browser.click("#all");
            browser.until(&format!("{FROM} === 0 && {TO} === {whole}"));
            browser.click("#zoom-out");
            browser.until(&format!("{FROM} === 0 && {TO} === {whole}"));
        });
    }

    #[test]
    fn searching_for_a_value_shows_its_operation() {
        in_browser(|browser| {
            let reports = Reports::new();
            browser.open(&reports.valid());
            browser.type_into("#search-text", "17");
            browser.until("document.querySelector('#search-status').value.startsWith('1 of ')");
            let detail = browser.text("#detail");
            assert!(detail.contains("write 17"), "{detail}");
            assert!(detail.contains("the register held"), "{detail}");
            assert!(detail.contains("then 17"), "{detail}");
            browser.click("#search-next");
            browser.until("document.querySelector('#search-status').value.startsWith('2 of ')");
            assert!(browser.text("#detail").contains("17"));
            browser.click("#search-previous");
            browser.until("document.querySelector('#search-status').value.startsWith('1 of ')");
            browser.type_into("#search-text", "nonsense");
            browser.until("document.querySelector('#search-status').value === 'nothing found'");
        });
    }

    #[test]
    fn the_steps_of_a_linearization_can_be_browsed() {
        in_browser(|browser| {
            let reports = Reports::new();
            browser.open(&reports.valid());
            browser.click("#step-on");
            let step = "document.querySelector('#step').value";
            browser.until(&format!("{step}.startsWith('step 1 of ')"));
            browser.click("#step-on");
            browser.click("#step-on");
            browser.until(&format!("{step}.startsWith('step 3 of ')"));
            browser.click("#step-back");
            browser.until(&format!("{step}.startsWith('step 2 of ')"));
            // With the keyboard.
            browser.type_into("#step-on", "\u{e014}");
            browser.until(&format!("{step}.startsWith('step 3 of ')"));
            browser.type_into("#lanes", "p");
            browser.until(&format!("{step}.startsWith('step 2 of ')"));
            let current = browser.text(".steps [aria-current]");
            assert!(current.starts_with("2 process "), "{current}");
            // Each read returns the state after the previous step.
            let holds = "[...document.querySelectorAll('.steps tbody tr')].every((row, i, rows) => { \
                         const read = row.cells[2].textContent.match(/^read → (.*)$/); \
                         return !read || row.cells[3].textContent === read[1]; })";
            assert_eq!(browser.value(holds), json!(true));
        });
    }

    #[test]
    fn the_steps_of_a_counterexample_are_shown_in_the_timeline() {
        in_browser(|browser| {
            let reports = Reports::new();
            browser.open(&reports.invalid());
            let bars = browser.value("document.querySelectorAll('.picture .bar').length");
            let count = bars.as_u64().expect("a number");
            assert!((2..=26).contains(&count), "{count} operations");
            browser.click("#show-in-timeline");
            let step = "document.querySelector('#step').value";
            browser.until(&format!("{step} === 'step 1 of {count}'"));
            let detail = browser.text("#detail");
            assert!(detail.contains("A of the counterexample"), "{detail}");
            // The last step stays selected.
            for _ in 0..count {
                browser.click("#step-on");
            }
            browser.until(&format!("{step} === 'step {count} of {count}'"));
            let last = char::from(b'A' + (count - 1) as u8);
            let detail = browser.text("#detail");
            assert!(detail.contains(&format!("{last} of the counterexample")), "{detail}");
        });
    }

    #[test]
    fn an_operation_shows_its_messages() {
        in_browser(|browser| {
            let reports = Reports::new();
            browser.open(&reports.invalid());
            let count = |css: &str| format!("document.querySelectorAll('{css}').length");
            assert_eq!(browser.value(&count(".behind .spacetime")), json!(1));
            // The counterexample and the space-time diagram have the same operations and labels.
            let labels = |css: &str| {
                format!(
                    "[...document.querySelectorAll('{css} text')].map(text => text.textContent).sort().join()"
                )
            };
            let above = browser.value(&labels(".bar"));
            assert_eq!(browser.value(&labels(".spacetime .operation")), above);
            browser.point(".bar[data-op='0'] rect", (0, 0), false);
            browser.until(&format!("{} === 2", count(".chosen:not(.message)")));
            let others = ".spacetime .message.chosen:not([data-op=\"0\"])";
            assert_eq!(browser.value(&count(others)), json!(0));
            assert_ne!(browser.value(&count(".spacetime .message.chosen")), json!(0));
            // A click selects an operation until the next click on it.
            browser.point(".spacetime .operation[data-op='1'] rect", (0, 0), true);
            browser.point("h1", (0, 0), false);
            browser.until(&format!("{} === 2", count(".chosen:not(.message)[data-op=\"1\"]")));
            browser.point(".spacetime .operation[data-op='1'] rect", (0, 0), true);
            browser.point("h1", (0, 0), false);
            browser.until(&format!("{} === 0", count(".chosen")));
        });
    }

    #[test]
    fn hovering_shows_a_tooltip_and_clicking_selects_an_operation() {
        in_browser(|browser| {
            let reports = Reports::new();
            browser.open(&reports.valid());
            browser.until("document.querySelector('#lanes').width > 0");
            browser.point("#lanes", (0, 10), false);
            browser.until("!document.querySelector('.tip').hidden");
            let tooltip = browser.text(".tip");
            assert!(tooltip.contains("process ") && tooltip.contains("on key "), "{tooltip}");
            browser.point("#lanes", (0, 10), true);
            browser.until("document.querySelector('#detail .operation') !== null");
            let detail = browser.text("#detail");
            let first = tooltip.lines().next().expect("a line");
            assert!(detail.starts_with(first), "{tooltip}\n{detail}");
        });
    }
}
