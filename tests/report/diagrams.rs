//! The page of `quorate explain` gives the answers of `--down`, and nothing in its picture is hidden.

use std::process::Command;

use quorate_harness::support::rng::Seed;
use rand::RngExt as _;
use rand::seq::IndexedRandom as _;
use serde_json::{Value, json};

use super::browser::LOOKS;
use super::comparisons::HIDDEN;
use super::looks::{album, fits};
use super::{Reports, in_browser};

const CLUSTERS: [&str; 9] = [
    "cassandra --nodes 12 --racks 3 --rf 3 --read ONE --write QUORUM",
    "cassandra --nodes us=6,eu=4 --racks 2 --rf us=3,eu=3 --read LOCAL_QUORUM --write EACH_QUORUM",
    "kafka --nodes 6 --racks 3 --rf 3 --min-insync 2 --controllers 3",
    "kafka --nodes 4 --rf 2 --node n1:role=voter+controller --node n2:role=voter+controller --node n3:role=voter+controller",
    "mongodb --rf 5 --node n5:role=arbiter --zone east=n1,n2",
    "postgresql --rf 3 --set patroni=synchronous_mode_strict --controllers 3",
    "redis --rf 3 --sentinels 3",
    "etcd --rf 5 --racks 3 --down n2",
    "ceph --nodes 7 --racks 3 --rf 3 --monitors 3",
];

fn answer(cluster: &str, down: &str) -> Value {
    let arguments = format!("explain {cluster} --json --down {down}");
    let output = Command::new(env!("CARGO_BIN_EXE_quorate"))
        .args(arguments.split(' '))
        .output()
        .expect("it starts");
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{arguments}: {output:?}"))
}

mod slow {
    use super::*;

    #[test]
    fn a_click_on_a_node_or_a_zone_gives_the_answer_of_down() {
        in_browser(|browser| {
            let (reports, mut rng) = (Reports::new(), Seed(53).fork("clicks"));
            for (number, cluster) in CLUSTERS.into_iter().enumerate() {
                assert_eq!(
                    reports.quorate(&format!("explain {cluster} --html page.html")),
                    0,
                    "{cluster}"
                );
                let look = LOOKS[number % 2].of_width(1280);
                browser.look(look);
                browser.visit(&format!("file://{}", reports.path("page.html").display()));
                browser.screenshot(&album().join(format!("cluster-{number}.png")));
                fits(browser, cluster, look);
                assert_eq!(browser.value(HIDDEN), json!([]), "{cluster}");
                let parts = browser.value(
                    "[...document.querySelectorAll('[data-nodes]')].map(part => part.dataset.nodes)",
                );
                let cluster = cluster.trim_end_matches(" --down n2");
                for _ in 0..12 {
                    if rng.random_bool(0.25) {
                        browser.click("button[data-show='']");
                    }
                    let part = parts
                        .as_array()
                        .and_then(|all| all.choose(&mut rng)?.as_str())
                        .expect("there are nodes");
                    browser.click(&format!("[data-nodes='{part}'] > text"));
                    let down = browser
                        .text("#down")
                        .strip_prefix("Down: ")
                        .unwrap_or("none")
                        .replace(' ', "");
                    let shown =
                        ["#reads", "#writes"].map(|line| browser.text(line).contains("work"));
                    assert_eq!(
                        json!({ "reads": shown[0], "writes": shown[1] }),
                        answer(cluster, &down)["now"],
                        "{cluster} --down {down}"
                    );
                }
                assert_eq!(browser.console(), [""; 0], "{cluster}");
            }
        });
    }

    #[test]
    fn the_buttons_take_down_the_smallest_losses() {
        in_browser(|browser| {
            let reports = Reports::new();
            for cluster in CLUSTERS {
                reports.quorate(&format!("explain {cluster} --html page.html"));
                browser.visit(&format!("file://{}", reports.path("page.html").display()));
                for (place, line) in (1..).zip(["#reads", "#writes", "#data"]) {
                    browser.click(&format!("button:nth-child({place})"));
                    assert!(
                        browser.text(line).starts_with('✗'),
                        "{cluster}: {}",
                        browser.text("#state")
                    );
                }
            }
        });
    }
}
