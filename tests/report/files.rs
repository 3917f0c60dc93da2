//! The files that `quorate report` writes, and the input that it rejects.

use std::fs;

use serde_json::{Value, json};

use super::Reports;

#[test]
fn regenerating_a_report_gives_the_same_file() {
    let reports = Reports::new();
    let page = reports.of_run("store", "--seed 7 --ops 300");
    let run = page.parent().expect("it is in a directory").to_owned();
    for plot in
        ["latency", "quantiles", "throughput", "availability", "concurrency", "messages", "bytes"]
    {
        let svg = fs::read_to_string(run.join(format!("plots/{plot}.svg"))).expect(plot);
        assert!(svg.starts_with("<svg "), "{plot}: {svg}");
        // Blue stands for operations that succeeded, and orange for unknown outcomes.
        let has_outcomes = !["concurrency", "messages", "bytes"].contains(&plot);
        // The quantiles of reads and of writes each have a hue of their own.
        let has_blue = has_outcomes && plot != "quantiles";
        assert!(svg.contains("<text ") && svg.contains("#1468ad") == has_blue, "{plot}: {svg}");
        assert!(has_outcomes || !svg.contains("#eda64b"), "{plot}: {svg}");
    }
    let made = fs::read_to_string(&page).expect("there is a report");
    // The page contains the path of the run as given on the command line.
    let store = run.strip_prefix(reports.path("")).expect("it is in there").display().to_string();
    assert_eq!(reports.quorate(&format!("report {store} -o again.html")), 0);
    let again = fs::read_to_string(reports.path("again.html")).expect("there is another");
    // Its links lead from its own place to the files of the run.
    assert!(made == again.replace(&format!("href=\"{store}/"), "href=\"") && made != again);
}

#[test]
#[cfg(feature = "png")]
fn every_plot_is_also_saved_as_png() {
    let reports = Reports::new();
    let plots = reports.of_run("store", "--seed 7 --ops 300").with_file_name("plots");
    let files = fs::read_dir(plots).expect("there are plots");
    let mut plots: Vec<_> = files.map(|file| file.expect("it is readable").path()).collect();
    plots.retain(|plot| plot.extension().is_some_and(|extension| extension == "svg"));
    assert!(plots.len() >= 7, "{plots:?}");
    for plot in plots {
        let file = fs::File::open(plot.with_extension("png")).expect("there is a PNG");
        let mut png = png::Decoder::new(std::io::BufReader::new(file)).read_info().expect("a PNG");
        let mut pixels = vec![0; png.output_buffer_size().expect("a size")];
        let frame = png.next_frame(&mut pixels).expect("it is complete");
        assert_eq!((frame.width, frame.height), (960, 320));
        // Only the title is in the top rows.
        let has_title = pixels[..3 * 960 * 32].iter().any(|brightness| *brightness < 64);
        let blue_or_green: [&[u8]; 2] = [&[0x14, 0x68, 0xad], &[0x0b, 0x7f, 0x63]];
        let has_data = pixels.chunks(3).any(|pixel| blue_or_green.contains(&pixel));
        assert!(has_title && has_data, "{}", plot.display());
    }
}

#[test]
fn pictures_and_pages_show_hostile_names_as_text() {
    let reports = Reports::new();
    let (name, shown) = ("<b>&nbsp;]]>'\u{1b}\u{ffff}", "<b>&nbsp;]]>'\\u{1b}\\u{ffff}");
    let read = |file: &str| fs::read_to_string(reports.path(file)).expect("it is written");
    assert_eq!(reports.quorate(&format!("explain --reads \"{name}\"*b+c --svg q.svg")), 0);
    let picture = read("q.svg");
    let picture = roxmltree::Document::parse(&picture).expect("it is well-formed");
    assert!(picture.descendants().any(|node| node.text() == Some(shown)));

    let zones = format!("rtt_ms,{name},b\n{name},0.5,9\nb,9,0.5\n");
    fs::write(reports.path("rtt.csv"), zones).expect("it is writable");
    let call = "compare --protocol abd,raft --n 3 --latencies rtt.csv --nemesis healthy --ops 100 \
                --rounds 2 --quiet --html c.html --svg c.svg";
    assert_eq!(reports.quorate(call), 0);
    roxmltree::Document::parse(&read("c.svg")).expect("it is well-formed");
    let page = read("c.html");
    assert!(page.contains("<td>in &lt;b&gt;&amp;nbsp;]]&gt;'\\u{1b}\\u{ffff}</td>"), "{page}");
    assert!(page.contains("All figures are simulated.") && !page.contains("Staleness against"));
    assert!(!page.contains("<b>") && !page.contains('\u{1b}'), "{page}");
}

/// The total of a counter over all nodes.
fn sent(ledger: &Value, what: &str) -> u64 {
    let nodes = ledger["nodes"].as_array().expect("there are nodes");
    let pieces = nodes.iter().flat_map(|node| node[what].as_array().expect("a list of counts"));
    pieces.map(|count| count.as_u64().expect("a number")).sum()
}

#[test]
fn report_writes_junit_and_markdown() {
    let reports = Reports::new();
    let run = reports.of_run("store", "--seed 7 --ops 300").with_file_name("");
    let arguments = format!("report {} --junit run.xml --markdown summary.md", run.display());
    for times in 1..=2 {
        assert_eq!(reports.quorate(&arguments), 0);
        let summary = fs::read_to_string(reports.path("summary.md")).expect("there is a summary");
        let headline = "### ✓ Linearizable under ";
        assert_eq!(summary.matches(headline).count(), times, "appended: {summary}");
    }
    let junit = fs::read_to_string(reports.path("run.xml")).expect("there is JUnit");
    assert!(junit.contains("<testcase name=\"expected linearizable\""), "{junit}");
    assert!(junit.contains("tests=\"1\" failures=\"0\" errors=\"0\""), "{junit}");
}

#[test]
fn invalid_input_is_rejected() {
    let reports = Reports::new();
    assert_eq!(reports.quorate("report ."), 254);
    assert_eq!(reports.quorate("report nowhere.jsonl"), 254);
    fs::write(reports.path("bad.jsonl"), "{\"process\": -1}\n").expect("it is writable");
    assert_eq!(reports.quorate("report bad.jsonl -o page.html"), 254);
    assert!(!reports.path("page.html").exists());
    let page = reports.of_run("store", "--seed 7 --ops 300");
    fs::remove_file(page.with_file_name("verdict.json")).expect("it was there");
    assert_eq!(reports.quorate(&format!("report {}", page.with_file_name("").display())), 254);
}

mod slow {
    use super::*;

    #[test]
    fn traffic_by_node_is_stored_and_plotted() {
        let reports = Reports::new();
        let protocols = ["anti-entropy", "lww-read-repair", "sloppy", "chain"];
        for protocol in protocols {
            let workload = super::super::project(&format!("workloads/protocols/{protocol}.toml"));
            let page = reports.of_run(protocol, &format!("{workload} --seed 1"));
            let read = |name: &str| -> Value {
                let text = fs::read_to_string(page.with_file_name(name)).expect("it is there");
                serde_json::from_str(&text).expect("it is JSON")
            };
            let (ledger, verdict) = (read("traffic.json"), read("verdict.json"));
            assert_eq!(ledger["nodes"][0]["name"], "n1");
            for what in ["messages", "bytes"] {
                assert_eq!(
                    json!(sent(&ledger, what)),
                    verdict["traffic"][what],
                    "{protocol}: {what}"
                );
            }
            let (repairs, all) = (sent(&ledger, "repairs"), sent(&ledger, "messages"));
            assert_eq!(repairs > 0, protocol != "chain", "{protocol}: {repairs}");
            assert!(repairs < all / 2, "{protocol}: {repairs} of {all}");
            let text = fs::read_to_string(&page).expect("there is a report");
            assert_eq!(text.contains("repair, all nodes"), repairs > 0, "{protocol}");
        }
        let run = reports.of_run("store", "--seed 7 --ops 300").with_file_name("");
        let again = |expected: i32| {
            assert_eq!(
                reports.quorate(&format!("report {} -o again.html", run.display())),
                expected
            );
            fs::read_to_string(reports.path("again.html")).expect("there is a report")
        };
        assert!(again(0).contains("Messages by node"));
        fs::write(run.join("traffic.json"), "{}").expect("it is writable");
        again(254);
        fs::remove_file(run.join("traffic.json")).expect("it was there");
        assert!(!again(0).contains("Messages by node"));
    }
}
