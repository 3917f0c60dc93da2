//! The pages of `quorate serve`: the list of runs, single runs and comparisons.

use std::fs;

use serde_json::json;

use super::super::browser::LOOKS;
use super::super::{in_browser, looks};
use super::{Reports, Site, runs};

/// A store with a run that keeps its guarantee and one with stale reads, in this order.
fn store() -> (Reports, [String; 2]) {
    let reports = Reports::new();
    reports.of_run("store", "--seed 1 --ops 300");
    let kept = runs(&reports, "store").remove(0);
    let stale = super::super::project("workloads/first-steps/stale-read.toml");
    reports.quorate(&format!("run {stale} --seed 1 --store store --quiet"));
    let stale = runs(&reports, "store").into_iter().find(|name| *name != kept).expect("two");
    (reports, [kept, stale])
}

/// Twelve nights in `store/nights`: a bug appears and is accepted, a second one appears, and both are fixed.
fn twelve_nights(reports: &Reports) {
    let write =
        |name: &str, text: &str| fs::write(reports.path(name), text).expect("it is writable");
    let known = "[[known]]\nid = \"cache.new-old-inversion.no-write-back\"\nreason = \"<b>\"";
    for day in 1..=12 {
        let mutant = |days: std::ops::Range<u32>, name| {
            if days.contains(&day) {
                format!("[cluster]\nmutant = \"{name}\"")
            } else {
                String::new()
            }
        };
        write("cache.toml", &mutant(3..10, "no-write-back"));
        write("orders.toml", &mutant(7..9, "first-write-only"));
        write("known.toml", if day > 4 { known } else { "" });
        let (runs, store) = (6 + day % 3 * 2, format!("night-{day}"));
        reports.quorate(&format!("torture cache.toml orders.toml --runs {runs} --ops 200 --seed {day}00 --store {store} --quiet"));
        let about = fs::read(reports.path(&format!("{store}/about.json"))).expect("it is written");
        let mut about: serde_json::Value = serde_json::from_slice(&about).expect("it is JSON");
        about["started"] = format!("2026-11-{day:02}T02:17:00Z").into();
        write(&format!("{store}/about.json"), &about.to_string());
        reports
            .quorate(&format!("merge {store} --archive store/nights --known known.toml --quiet"));
    }
}

mod slow {
    use super::*;

    #[test]
    fn runs_can_be_listed_and_filtered() {
        let (reports, [kept, stale]) = store();
        let site = Site::of(&reports, "store");
        let listed = |query: &str| {
            let text = site.get(query).text();
            [&kept, &stale].map(|run| text.contains(&format!("name=\"run\" value=\"{run}\"")))
        };
        assert_eq!(listed("/"), [true, true]);
        let list = site.get("/").text();
        assert!(list.matches(">Simulated<").count() == 2 && list.contains("amber"), "{list}");
        assert_eq!(listed("/?result=passed"), [true, false]);
        assert_eq!(listed("/?verdict=valid"), [true, false]);
        assert_eq!(listed("/?verdict=invalid&workload=&configuration="), [false, true]);
        assert_eq!(listed("/?workload=stale-read"), [false, true]);
        assert_eq!(
            listed("/?configuration=abd%20with%20N%20%3D%203%2C%20R%20%3D%202%2C%20W%20%3D%202"),
            [true, false]
        );
        assert_eq!(listed("/?verdict=invalid&workload=majority-abd"), [false, false]);
        // The list is updated on every request.
        fs::rename(reports.path(&format!("store/{kept}")), reports.path("gone"))
            .expect("it can be renamed");
        assert_eq!(listed("/"), [false, true]);
        assert_eq!(site.get(&format!("/runs/{kept}")).status, 404);
    }

    #[test]
    #[cfg(feature = "zip")]
    fn an_archive_has_the_files_of_a_run() {
        use std::io::{Cursor, Read as _};

        let (reports, [kept, _]) = store();
        let site = Site::of(&reports, "store");
        assert!(site.get(&format!("/runs/{kept}")).text().contains("/archive.zip\""));
        assert_eq!(site.get("/runs/none/archive.zip").status, 404);
        let answer = site.get(&format!("/runs/{kept}/archive.zip"));
        assert!(answer.head.contains("content-type: application/zip"), "{}", answer.head);
        let mut archive = zip::ZipArchive::new(Cursor::new(answer.body)).expect("it is an archive");
        for name in ["run.json", "history.jsonl", "report.html", "plots/latency.svg"] {
            let name = format!("{kept}/{name}");
            let mut bytes = Vec::new();
            archive
                .by_name(&name)
                .expect("it is there")
                .read_to_end(&mut bytes)
                .expect("it is whole");
            let stored = fs::read(reports.path("store").join(&name)).expect("it is readable");
            assert!(bytes == stored, "{name}");
        }
    }

    #[test]
    #[cfg(not(feature = "zip"))]
    fn an_archive_names_the_missing_feature() {
        let (reports, [kept, _]) = store();
        let answer = Site::of(&reports, "store").get(&format!("/runs/{kept}/archive.zip"));
        assert_eq!(answer.status, 501);
        assert!(answer.text().contains("lacks the cargo feature `zip`"), "{}", answer.text());
    }

    #[test]
    fn comparisons_show_the_differences_of_two_runs() {
        let (reports, [kept, stale]) = store();
        let site = Site::of(&reports, "store");
        let text = site.get(&format!("/compare?run={kept}&run={stale}")).text();
        for row in [
            "<th>cluster.r</th><td>2</td><td>1</td>",
            "<th>guaranteed</th><td class=\"number\">linearizable</td><td class=\"number\">nothing</td>",
            "<th>violated registers</th><td class=\"number\">0</td>",
        ] {
            assert!(text.contains(row), "no {row} in {text}");
        }
        assert!(!text.contains("<th>cluster.protocol</th>"), "equal settings are omitted: {text}");
        let one = site.get(&format!("/compare?run={kept}"));
        assert_eq!((one.status, one.text().contains("expected two")), (400, true));
        assert_eq!(site.get(&format!("/compare?run={kept}&run=nowhere")).status, 404);
    }

    #[test]
    fn a_browser_can_navigate_from_the_list_to_a_report() {
        in_browser(|browser| {
            let (reports, [kept, stale]) = store();
            let site = Site::of(&reports, "store");
            for look in LOOKS {
                browser.look(look);
                let compared = format!("/compare?run={kept}&run={stale}");
                let pages =
                    [("list", "/"), ("run", &format!("/runs/{stale}")), ("compare", &compared)];
                for (name, path) in pages {
                    browser.visit(&site.url(path));
                    looks::fits(browser, name, look);
                    let picture = looks::album().join(format!("site-{name}-{}.png", look.name));
                    browser.screenshot(&picture);
                }
            }
            browser.look(LOOKS[0]);
            browser.visit(&site.url("/"));
            browser.select("select[name=result]", "expected");
            browser.click("header button");
            browser.until("document.querySelectorAll('.runs tbody tr').length === 1");
            browser.visit(&site.url("/"));
            browser.click(&format!("input[value='{kept}']"));
            browser.click(&format!("input[value='{stale}']"));
            browser.click("section button");
            browser.until("document.querySelector('h1').textContent === 'Comparison'");
            // The plots are loaded, so the content security policy allows them.
            let drawn =
                "[...document.images].every(image => image.complete && image.naturalWidth > 0)";
            browser.until(&format!("document.images.length === 8 && {drawn}"));
            browser.click(&format!("thead a[href='/runs/{}']", stale.replace('-', "%2D")));
            browser.until("document.querySelector('a.button') !== null");
            browser.click("a.button");
            // The script of the report also runs when the site serves it.
            browser.until("document.querySelector('#lanes')?.width > 0");
            browser.click("#zoom-in");
            browser.until("Number(document.querySelector('#lanes').dataset.from) > 0");
            assert_eq!(browser.value("document.querySelectorAll('.spacetime').length"), json!(1));
        });
    }

    #[test]
    fn an_archive_shows_its_trend_and_links_each_finding_to_its_counterexample() {
        let reports = Reports::new();
        twelve_nights(&reports);
        let (site, own) = (Site::of(&reports, "store"), Site::of(&reports, "store/nights"));
        assert!(site.get("/").text().contains("href=\"/campaigns/nights\""));
        assert_eq!(site.get("/campaigns/..").status, 404);
        let page =
            fs::read_to_string(reports.path("store/nights/index.html")).expect("it is written");
        // The commands of a served page work in any folder.
        let whole = reports.path("store/nights").canonicalize().expect("it exists");
        let served = page.replace("regress store/nights", &format!("regress {}", whole.display()));
        assert!(site.get("/campaigns/nights").text() == served && own.get("/").text() == served);
        assert!(page.contains("&lt;b&gt;") && !page.contains("<b>"));
        assert!(page.contains("All runs were simulated.") && !page.contains(" ms to "), "{page}");
        assert_eq!(reports.quorate("report night-3 -o one.html"), 0);
        let one = fs::read_to_string(reports.path("one.html")).expect("it is written");
        assert!(one.contains("<th>seen</th>") && !one.contains("latest night"), "{one}");
        in_browser(|browser| {
            for look in LOOKS {
                browser.look(look);
                browser.visit(&own.url("/"));
                looks::fits(browser, "nights", look);
                browser.screenshot(&looks::album().join(format!("nights-{}.png", look.name)));
            }
            let marks = |class| {
                browser.value(&format!("document.querySelectorAll('.trend .{class}').length"))
            };
            assert_eq!(
                ["failing", "known", "unseen"].map(marks),
                [4, 5, 7].map(|count| json!(count))
            );
            if std::env::var_os("UPDATE_EXPECT").is_some() {
                browser.look(LOOKS[0]);
                browser.screenshot_of(
                    "#trend",
                    super::super::super::project("docs/nightly-trend.png").as_ref(),
                );
            }
            browser.click("td a");
            assert!(browser.text(":target").contains("A contradiction."));
            browser.until("document.querySelector(':target img').naturalWidth > 0");
            assert_eq!(browser.console(), [""; 0]);
        });
    }
}
