use proptest::prelude::*;
use quorate_checker::{Format, Reader};
use quorate_harness::world::TrafficSample;

use super::*;
use crate::report::chart::tests::{hostile_names, seeded, texts};

fn trace(lines: &str) -> Trace {
    let events = Reader::new(lines.as_bytes(), Some(Format::Jsonl)).unwrap();
    Trace::read(events).unwrap()
}

/// Two operations at once for a second, then one that fails after half a second more.
fn two_then_one() -> String {
    [
        r#"{"time":0,"process":0,"type":"invoke","f":"write","value":1}"#,
        r#"{"time":0,"process":1,"type":"invoke","f":"read","value":null}"#,
        r#"{"time":1000000000,"process":0,"type":"ok","f":"write","value":1}"#,
        r#"{"time":1000000000,"process":1,"type":"ok","f":"read","value":1}"#,
        r#"{"time":1000000000,"process":0,"type":"invoke","f":"write","value":2}"#,
        r#"{"time":1500000000,"process":0,"type":"fail","f":"write","value":2}"#,
        "",
    ]
    .join("\n")
}

fn named<'a>(plots: &'a [Plot], name: &str) -> &'a Plot {
    plots.iter().find(|plot| plot.name == name).unwrap()
}

fn values(series: &Series) -> Vec<f64> {
    series.points.iter().filter_map(|(_, value)| *value).collect()
}

#[test]
fn figures_are_those_of_the_history() {
    let plots = plots(&trace(&two_then_one()), None);
    let latencies: Vec<(&str, Vec<f64>)> = named(&plots, "latency")
        .series
        .iter()
        .map(|series| (series.name.as_str(), values(series)))
        .collect();
    assert_eq!(latencies, [("ok", vec![1e9, 1e9]), ("write fail", vec![5e8])]);
    assert_eq!(values(&named(&plots, "availability").series[0]), [1.0, 0.0]);
    let under_way = values(&named(&plots, "concurrency").series[0]);
    assert_eq!((under_way[0], under_way[40], under_way[100]), (2.0, 2.0, 1.0));
    let throughput: f64 = values(&named(&plots, "throughput").series[0]).iter().sum();
    assert!((throughput * 1.5 / 120.0 - 2.0).abs() < 1e-3, "two in all: {throughput}");
    let quantiles = &named(&plots, "quantiles").series;
    let names: Vec<&str> = quantiles.iter().map(|series| series.name.as_str()).collect();
    let expected =
        ["write ok, p50", "write ok, p99", "write fail, p50", "read ok, p50", "read ok, p99"];
    assert_eq!(names, expected);
}

#[test]
fn without_times_there_is_no_latency() {
    let lines = two_then_one().replace("\"time\":1500000000,", "");
    let plots = plots(&trace(&lines), None);
    let names: Vec<&str> = plots.iter().map(|plot| plot.name).collect();
    assert_eq!(names, ["availability", "concurrency"]);
    assert!(super::plots(&trace(""), None).is_empty());
}

#[test]
fn files_are_pictures_with_faults_shaded() {
    let nemesis = |f: &str| {
        format!(
            "{{\"time\":5,\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"{f}\",\"value\":{{}}}}\n"
        )
    };
    let trace = trace(&(nemesis("pause") + &two_then_one() + &nemesis("resume")));
    let mut traffic_timeline =
        TrafficTimeline::new(2, 1 << 20).named(&["n1".to_owned(), "n2".to_owned()]);
    traffic_timeline.add(1, 0, TrafficSample::one(100, true));
    let plots = plots(&trace, Some(&traffic_timeline));
    assert!(plots.iter().any(|plot| plot.name == "bytes"));
    for plot in plots {
        let svg = plot.svg(&trace).unwrap();
        assert!(svg.starts_with("<svg ") && svg.trim_end().ends_with("</svg>"), "{svg}");
        assert!(svg.contains(plot.title), "{svg}");
        assert!(svg.contains("opacity=\"0.16\""), "{}: no shade", plot.name);
        assert!(texts(&svg).contains(&"fault: pause".to_owned()), "{}: no legend", plot.name);
    }
}

fn plot_of(unit: AxisUnit, series: Vec<Series>) -> Plot {
    Plot { name: "plot", title: "Plot", unit, series }
}

fn series_of(name: &str, outcome: Option<Outcome>) -> Series {
    let points = vec![(0, Some(1.0))];
    Series { name: name.to_owned(), outcome, is_line: true, stands_out: false, points }
}

proptest! {
    #![proptest_config(seeded(40))]

    #[test]
    fn any_series_can_be_drawn(
        name in hostile_names(),
        points in prop::collection::vec((any::<i64>(), prop::option::of(prop::num::f64::ANY)), 0..5),
        is_line in any::<bool>(),
        unit in prop::sample::select(&[AxisUnit::Nanos, AxisUnit::PerSecond, AxisUnit::Share, AxisUnit::Offset][..]),
        end in any::<i64>(),
    ) {
        let mut trace = trace(&two_then_one());
        trace.end = end;
        let plot = plot_of(unit, vec![Series { is_line, points, ..series_of(&name, None) }]);
        let shown = texts(&plot.svg(&trace).unwrap());
        let name = quorate_harness::support::escape::line(&name);
        prop_assert!(name.ends_with(shown.last().unwrap().trim_start_matches('…')), "{shown:?}");
        #[cfg(feature = "png")]
        prop_assert!(plot.png(&trace).unwrap().starts_with(b"\x89PNG"));
    }
}

#[test]
fn a_legend_counts_the_series_that_do_not_fit() {
    let series = (1..=20).map(|number| series_of(&format!("n{number}"), None)).collect();
    let shown = texts(&plot_of(AxisUnit::Count, series).svg(&trace(&two_then_one())).unwrap());
    assert_eq!(shown[shown.len() - 2..], ["n15", "and 5 more"]);
}

#[test]
fn times_of_a_wall_clock_count_from_the_first_operation() {
    let mut trace = trace(&two_then_one());
    let start = 1_700_000_000_123_456_789;
    (trace.operations[0].from, trace.end) = (start, start + 1_500_000_000);
    let shown = texts(&plot_of(AxisUnit::Count, Vec::new()).svg(&trace).unwrap()).join(" ");
    assert_eq!(shown, "Plot 0 1 0 0.2 0.4 0.6 0.8 1 1.2 1.4 seconds since the first operation");
}

#[test]
fn the_page_gets_the_axis_and_the_colours_of_the_files() {
    let outcomes = [Outcome::Ok, Outcome::Fail, Outcome::Ok, Outcome::Info];
    let mut series: Vec<Series> = outcomes.map(|outcome| series_of("a", Some(outcome))).into();
    series.push(Series { stands_out: true, points: vec![(0, Some(1e3))], ..series_of("b", None) });
    let json = plot_of(AxisUnit::Nanos, series).json(0);
    assert_eq!(json["levels"], json!([[0.0, "1ns"], [1.0, "10ns"], [2.0, "100ns"], [3.0, "1us"]]));
    assert_eq!(json["range"], json!([0.0, 3.0]));
    let colours: Vec<&Json> = (0..5).map(|number| &json["series"][number]["colour"]).collect();
    assert_eq!(colours, ["line-1", "fail", "line-1", "info", "text"]);
}

#[test]
fn the_hue_is_the_outcome_and_the_shade_is_the_function() {
    let pens = |series: &[(&str, Option<Outcome>)]| -> Vec<(&str, f64)> {
        let series = series.iter().map(|(name, outcome)| series_of(name, *outcome)).collect();
        let pens = plot_of(AxisUnit::Nanos, series).pens();
        pens.iter().map(|pen| (pen.colour.name(), pen.width)).collect()
    };
    let (ok, fail) = (Some(Outcome::Ok), Some(Outcome::Fail));
    let failed = pens(&[("write fail, p50", fail), ("read fail, p50", fail)]);
    assert_eq!(failed, [("fail-2", 1.6), ("fail", 3.6)]);
    let succeeded = pens(&[("read ok, p50", ok), ("read ok, p99", ok), ("cas ok, p50", ok)]);
    assert_eq!(succeeded, [("line-3", 1.8), ("line-3", 0.9), ("ok-3", 1.8)]);
    assert_eq!(pens(&[("n1", None), ("n2", None)]), [("line-3", 1.8), ("line-4", 1.8)]);
}

fn sent(traffic_timeline: &TrafficTimeline) -> Vec<(String, Vec<f64>)> {
    let plots = plots(&trace(&two_then_one()), Some(traffic_timeline));
    let series = plots.into_iter().find(|plot| plot.name == "messages").map(|plot| plot.series);
    let named = |series: Series| (series.name.clone(), values(&series));
    series.into_iter().flatten().map(named).collect()
}

#[test]
fn what_nodes_sent_is_told_by_the_second() {
    let names: Vec<String> = (1..=7).map(|number| format!("n{number}")).collect();
    // The run takes one second and a half, so the third piece is cut in the middle.
    let width = 600_000_000;
    let mut traffic_timeline = TrafficTimeline::new(2, width).named(&names);
    assert!(sent(&traffic_timeline).is_empty());
    for (now, node) in [(0, 0), (1, 0), (width, 0), (2 * width, 0), (2 * width, 1)] {
        traffic_timeline.add(now, node, TrafficSample::one(0, false));
    }
    let rate = |count: f64, seconds: f64| count / seconds;
    let line = |name: &str, values: [f64; 3]| (name.to_owned(), values.to_vec());
    let n1 = line("n1", [rate(2.0, 0.6), rate(1.0, 0.6), rate(1.0, 0.3)]);
    let n2 = line("n2", [0.0, 0.0, rate(1.0, 0.3)]);
    assert_eq!(sent(&traffic_timeline), [n1.clone(), n2.clone()]);
    traffic_timeline.add(width, 1, TrafficSample::one(0, true));
    let told = sent(&traffic_timeline);
    assert_eq!(told[0], n1);
    assert_eq!(told[1], line("n2", [0.0, rate(1.0, 0.6), rate(1.0, 0.3)]));
    assert_eq!(told[2], line("repair, all nodes", [0.0, rate(1.0, 0.6), 0.0]));
    // No bytes were recorded.
    let plots = plots(&trace(&two_then_one()), Some(&traffic_timeline));
    assert!(plots.iter().all(|plot| plot.name != "bytes"));
}

#[test]
fn of_many_nodes_the_extremes_are_told() {
    let names: Vec<String> = (1..=7).map(|number| format!("n{number}")).collect();
    let mut traffic_timeline = TrafficTimeline::new(7, 2_000_000_000).named(&names);
    for node in 0..7 {
        (0..=node).for_each(|_| traffic_timeline.add(0, node, TrafficSample::one(0, false)));
    }
    let line = |name: &str, count: f64| (name.to_owned(), vec![count / 1.5]);
    let expected = [line("busiest node", 7.0), line("median", 4.0), line("idlest node", 1.0)];
    assert_eq!(sent(&traffic_timeline), expected);
}
