//! Measurements on the simulator agree with theory.

use quorate_checker::Cancel;
use quorate_compare::{Backend, Benchmark, Length, Point, Results, Row, Scenario, stale_bound};
use quorate_harness::latency::Latency;
use quorate_harness::quorum::{Zone, exponential_order_statistic};
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::MILLISECOND;
use quorate_workload::Workload;

use super::resolve;

/// Compares these configurations, with all nodes in one zone.
const WITH_ALL_NODES: [Scenario; 3] =
    [Scenario::Healthy, Scenario::Partitioned, Scenario::OneSlowNode];

fn question(candidates: Vec<Workload>, scenarios: Vec<Scenario>, rounds: u32) -> Benchmark {
    let rows = candidates.into_iter().map(|workload| Row::new(workload, Vec::new())).collect();
    Benchmark {
        scenarios,
        rounds,
        seed: Seed(1),
        length: Length::Operations,
        ..Benchmark::new(rows, Backend::Simulated)
    }
}

fn compare(question: &Benchmark) -> Results {
    let results = question.run(Cancel::NEVER, &mut |_| true);
    assert!(results.failure.is_none(), "{:?}", results.failure);
    results
}

fn healthy(candidates: Vec<Workload>, rounds: u32) -> (Benchmark, Results) {
    let question = question(candidates, vec![Scenario::Healthy], rounds);
    let comparison = compare(&question);
    (question, comparison)
}

/// Without replication, a read misses a write as often as their quorums do not intersect. Clients take turns, which is
/// not quite random; hence the tolerance of 0.01.
#[test]
fn stale_reads_are_as_frequent_as_disjoint_quorums() {
    let alone = |n: u16| {
        resolve(
            "alone.toml",
            &format!(
                "[cluster]\nprotocol = \"lww\"\nnodes = {n}\nr = 1\nw = 1\n\
                     [clients]\ncount = {n}\nkeys = 60\nops = 30000\nrate = 1000.0\npace = \"fixed\"\n\
                     latency = \"constant 10us\"\nfinal_reads = false\ntime_limit = \"1h\"\n\
                     [network]\nloss = 0.9999999\n[disk]\nsync = \"constant 10us\"\n"
            ),
        )
    };
    let (question, comparison) = healthy([2, 3, 5].map(alone).to_vec(), 2);
    for cell in &comparison.points {
        let workload = &question.rows[cell.row].workload;
        let measured = cell.measured.all.stale().expect("there were reads").value;
        let predicted = stale_bound(workload, Scenario::Healthy).expect("uniform links");
        let n = workload.config.n;
        assert!((measured - predicted).abs() < 0.01, "N = {n}: {measured}, not {predicted}");
    }
}

/// A read waits for the R - 1 fastest of N - 1 answers.
#[test]
fn read_latency_is_the_order_statistic_of_its_quorum() {
    const N: u16 = 5;
    let links: Vec<String> = (2..=N)
        .map(|to| {
            format!(
                "[[network.links]]\nfrom = \"n1\"\nto = \"n{to}\"\nlatency = \"exponential 1ms\"\n\
                     [[network.links]]\nfrom = \"n{to}\"\nto = \"n1\"\nlatency = \"constant 0ns\"\n"
            )
        })
        .collect();
    let links = links.concat();
    let reading = |r: u16| {
        resolve(
            "reading.toml",
            &format!(
                "[cluster]\nprotocol = \"lww\"\nnodes = {N}\nr = {r}\nw = 1\n\
                     [clients]\ncount = 1\nkeys = 1\nops = 5000\nmix = {{ read = 1 }}\n\
                     latency = \"constant 10us\"\nfinal_reads = false\ntime_limit = \"1h\"\n\
                     [network]\n{links}"
            ),
        )
    };
    let (question, comparison) = healthy((1..=N).map(reading).collect(), 4);
    for cell in &comparison.points {
        let r = question.rows[cell.row].workload.config.r;
        let measured = cell.measured.all.reads.mean().expect("there were reads") - 20_000.0;
        let waits = exponential_order_statistic(u32::from(N) - 1, u32::from(r) - 1);
        let predicted = waits * MILLISECOND as f64;
        // 2 % is far more than four standard errors.
        let most = 0.02 * predicted + 100.0;
        assert!((measured - predicted).abs() < most, "R = {r}: {measured}, not {predicted}");
    }
}

#[test]
fn larger_quorums_trade_latency_and_availability_for_freshness() {
    let of = |r: u16, w: u16| {
        resolve(
            "grid.toml",
            &format!(
                "[cluster]\nprotocol = \"lww\"\nnodes = 3\nr = {r}\nw = {w}\n\
                     [clients]\nops = 1000\nfinal_reads = false\n"
            ),
        )
    };
    let candidates = vec![of(1, 1), of(2, 2), of(3, 3), of(1, 3)];
    let question = question(candidates, WITH_ALL_NODES.to_vec(), 4);
    let comparison = compare(&question);
    assert_eq!(comparison.points.len(), 12);
    let cell = |condition, place| {
        let is_it = |cell: &&Point| cell.scenario == condition && cell.row == place;
        comparison.points.iter().find(is_it).expect("one cell per candidate and condition")
    };
    let [one, majority, all] = [0, 1, 2].map(|place| cell(Scenario::Healthy, place));
    assert!(
        one.measured.latency() < majority.measured.latency()
            && majority.measured.latency() < all.measured.latency()
    );
    assert!(one.measured.staleness() > 0.01, "{}", one.measured.staleness());
    assert!(one.is_best, "nothing is faster");
    let available = |place| {
        let cell = cell(Scenario::Partitioned, place);
        cell.measured.all.availability().expect("there were operations").value
    };
    assert!(available(0) > available(1) && available(1) > available(2));
    let slow = |place| cell(Scenario::OneSlowNode, place).measured.latency();
    assert!(
        slow(2) > Some(3.0 * all.measured.latency().expect("it has one")),
        "it waits for the slow node"
    );
    let again = compare(&question);
    let same = comparison.points.iter().zip(&again.points);
    for (one, other) in same {
        assert_eq!(one.measured.throughput(), other.measured.throughput());
        let p99 = |cell: &Point| cell.measured.all.reads.quantile(0.99);
        assert_eq!(p99(one), p99(other));
    }
    let advice = comparison.advice(&question).expect("there is a choice");
    assert_eq!((advice.choice, advice.fastest), (1, 0), "R = W = 3 of 3 survives no failure");
}

/// The bound holds under every condition and for nodes of any speed; in particular, there are no stale reads where R +
/// W > N.
#[test]
fn stale_reads_never_exceed_the_theoretical_bound() {
    let of = |protocol: &str, r: u16, w: u16| {
        let cluster = format!("protocol = \"{protocol}\"\nnodes = 3\nr = {r}\nw = {w}\n");
        resolve(
            "grid.toml",
            &format!("[cluster]\n{cluster}[clients]\nops = 1500\nfinal_reads = false\n"),
        )
    };
    let sizes = (1..=3).flat_map(|r| (1..=3).map(move |w| (r, w)));
    let candidates = sizes.flat_map(|(r, w)| [of("lww", r, w), of("abd", r, w)]).collect();
    let question = question(candidates, WITH_ALL_NODES.to_vec(), 4);
    let comparison = compare(&question);
    let mut without_any = 0;
    for cell in &comparison.points {
        let workload = &question.rows[cell.row].workload;
        let Some(most) = stale_bound(workload, cell.scenario) else { continue };
        let (config, stale) = (&workload.config, cell.measured.staleness());
        assert!(stale <= most, "{config:?}, {:?}: {stale} > {most}", cell.scenario);
        without_any += u32::from(most == 0.0);
    }
    assert!(without_any > 20, "{without_any}");
}

/// Two nodes are close to each other and one is far away. Each node has the same number of clients, and they perform
/// the same number of operations, however long these take.
#[test]
fn distant_clients_count_as_much_as_close_ones() {
    let of = |r: u16, w: u16| {
        let text = format!(
            "[cluster]\nprotocol = \"lww\"\nnodes = 3\nr = {r}\nw = {w}\n\
                 [clients]\ncount = 9\nops = 900\nfinal_reads = false\ntimeout = \"4s\"\ntime_limit = \"1h\"\n"
        );
        let mut workload = resolve("zones.toml", &text);
        let links = [(0, 1, 1), (0, 2, 40), (1, 2, 40)];
        let both = links.iter().flat_map(|(a, b, ms)| [(*a, *b, *ms), (*b, *a, *ms)]);
        let slow = |(from, to, ms)| (from, to, Latency::Constant(ms * MILLISECOND));
        workload.sim.network.links = both.map(slow).collect();
        workload
    };
    let zone = |name: &str, nodes: &[usize]| Zone {
        name: name.to_owned(),
        nodes: nodes.iter().copied().collect(),
    };
    let zones = vec![zone("near", &[0, 1]), zone("far", &[2])];
    let mut question = question(vec![of(2, 2), of(1, 3)], vec![Scenario::Healthy], 3);
    for row in &mut question.rows {
        *row = Row::new(row.workload.clone(), zones.clone());
    }
    let comparison = compare(&question);
    for cell in &comparison.points {
        let [near, far] = cell.measured.zones.as_slice() else { panic!("two zones") };
        let count =
            |seen: &quorate_compare::ClientStats| (seen.reads.count() + seen.writes.count()) as f64;
        let share = count(far) / (count(near) + count(far));
        assert!((share - 1.0 / 3.0).abs() < 0.02, "a third of the clients have {share}");
        let median = |times: &quorate_compare::Times| {
            times.quantile(0.5).expect("there were some") / MILLISECOND
        };
        let of =
            [median(&near.reads), median(&far.reads), median(&near.writes), median(&far.writes)];
        let expected = if cell.row == 0 { [2, 80, 2, 80] } else { [0, 0, 80, 80] };
        let is_near = |(found, expected): (&u64, &u64)| found.abs_diff(*expected) <= 2;
        assert!(of.iter().zip(&expected).all(is_near), "{of:?}, not {expected:?}");
    }
}

mod timed {
    use super::*;

    /// Links of 5 ms and 30 ms distinguish the configurations.
    #[cfg(target_os = "linux")]
    #[test]
    #[ignore = "it depends on real time"]
    fn two_comparisons_of_processes_give_the_same_ranking() {
        let of = |r: u16, w: u16| {
            let link = |to: &str, latency: &str| {
                format!(
                    "[[network.links]]\nfrom = \"n1\"\nto = \"{to}\"\nlatency = \"{latency}\"\n"
                )
            };
            resolve(
                "grid.toml",
                &format!(
                    "[cluster]\nprotocol = \"lww\"\nnodes = 3\nr = {r}\nw = {w}\n\
                     [clients]\ncount = 1\nops = 60\nfinal_reads = false\n[disk]\nfsync = false\n{}{}",
                    link("n2", "constant 5ms"),
                    link("n3", "constant 30ms")
                ),
            )
        };
        let scratch = tempfile::tempdir().expect("it is writable");
        let backend = Backend::Processes {
            program: env!("CARGO_BIN_EXE_quorate").into(),
            scratch: scratch.path().to_owned(),
        };
        let candidates = vec![of(3, 3), of(1, 1), of(2, 2)];
        let question = Benchmark { backend, ..question(candidates, vec![Scenario::Healthy], 2) };
        let ranking = || {
            let comparison = compare(&question);
            let mut cells = comparison.points;
            let bytes = cells[0].measured.bytes().expect("there were runs");
            assert!(bytes.value > 20.0, "{bytes:?}, although writes go to all nodes");
            cells.sort_by(|a, b| {
                a.measured.latency().partial_cmp(&b.measured.latency()).expect("a number")
            });
            cells.iter().map(|cell| cell.row).collect::<Vec<_>>()
        };
        assert_eq!(ranking(), [1, 2, 0], "smaller quorums are faster");
        assert_eq!(ranking(), [1, 2, 0], "the second comparison agrees");
        let left = std::fs::read_dir(scratch.path()).expect("it is readable").count();
        assert_eq!(left, 0, "files are left");
    }
}
