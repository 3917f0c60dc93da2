//! Measurements on the simulator agree with theory.

use quorate::campaign::compare::{
    Backend, Cell, Comparison, ComparisonPlan, FaultScenario, compare, stale_at_most,
};
use quorate::latency::Latency;
use quorate::quorum::{Zone, exponential_order_statistic};
use quorate::rng::Seed;
use quorate::time::MILLISECOND;
use quorate::workload::Workload;
use quorate_checker::Cancel;

use super::resolve;

/// Compares these configurations, with all nodes in one zone.
fn question(
    candidates: Vec<Workload>,
    conditions: Vec<FaultScenario>,
    rounds: u32,
) -> ComparisonPlan {
    let zones = vec![Vec::new(); candidates.len()];
    ComparisonPlan {
        candidates,
        zones,
        conditions,
        backend: Backend::Simulated,
        rounds,
        seed: Seed(1),
    }
}

fn healthy(candidates: Vec<Workload>, rounds: u32) -> (ComparisonPlan, Comparison) {
    let question = question(candidates, vec![FaultScenario::Healthy], rounds);
    let comparison = compare(&question, Cancel::NEVER, &mut |_| true).expect("it completes");
    (question, comparison)
}

mod slow {
    use super::*;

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
        for cell in &comparison.cells {
            let workload = &question.candidates[cell.candidate];
            let measured = cell.measured.all.stale().expect("there were reads").value;
            let predicted = stale_at_most(workload, FaultScenario::Healthy).expect("uniform links");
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
        for cell in &comparison.cells {
            let r = question.candidates[cell.candidate].config.r;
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
        let question = question(candidates, FaultScenario::ALL.to_vec(), 4);
        let comparison = compare(&question, Cancel::NEVER, &mut |_| true).expect("it completes");
        assert_eq!(comparison.cells.len(), 12);
        let cell = |condition, place| {
            let is_it = |cell: &&Cell| cell.condition == condition && cell.candidate == place;
            comparison.cells.iter().find(is_it).expect("one cell per candidate and condition")
        };
        let [one, majority, all] = [0, 1, 2].map(|place| cell(FaultScenario::Healthy, place));
        assert!(one.latency() < majority.latency() && majority.latency() < all.latency());
        assert!(one.staleness() > 0.01, "{}", one.staleness());
        assert!(one.is_best, "nothing is faster");
        let available = |place| {
            let cell = cell(FaultScenario::Partitioned, place);
            cell.measured.all.availability().expect("there were operations").value
        };
        assert!(available(0) > available(1) && available(1) > available(2));
        let slow = |place| cell(FaultScenario::OneSlowNode, place).latency();
        assert!(
            slow(2) > Some(3.0 * all.latency().expect("it has one")),
            "it waits for the slow node"
        );
        let again = compare(&question, Cancel::NEVER, &mut |_| true).expect("it completes");
        let same = comparison.cells.iter().zip(&again.cells);
        for (one, other) in same {
            assert_eq!(one.measured.throughput(), other.measured.throughput());
            let p99 = |cell: &Cell| cell.measured.all.reads.quantile(0.99);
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
        let question = question(candidates, FaultScenario::ALL.to_vec(), 4);
        let comparison = compare(&question, Cancel::NEVER, &mut |_| true).expect("it completes");
        let mut without_any = 0;
        for cell in &comparison.cells {
            let workload = &question.candidates[cell.candidate];
            let Some(most) = stale_at_most(workload, cell.condition) else { continue };
            let (config, stale) = (&workload.config, cell.staleness());
            assert!(stale <= most, "{config:?}, {:?}: {stale} > {most}", cell.condition);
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
        let question = ComparisonPlan {
            zones: vec![zones; 2],
            ..question(vec![of(2, 2), of(1, 3)], vec![FaultScenario::Healthy], 3)
        };
        let comparison = compare(&question, Cancel::NEVER, &mut |_| true).expect("it completes");
        for cell in &comparison.cells {
            let [near, far] = cell.measured.zones.as_slice() else { panic!("two zones") };
            let count = |seen: &quorate::campaign::compare::ClientStats| {
                (seen.reads.count() + seen.writes.count()) as f64
            };
            let share = count(far) / (count(near) + count(far));
            assert!((share - 1.0 / 3.0).abs() < 0.02, "a third of the clients have {share}");
            let median = |times: &quorate::campaign::compare::Times| {
                times.quantile(0.5).expect("there were some") / MILLISECOND
            };
            let of = [
                median(&near.reads),
                median(&far.reads),
                median(&near.writes),
                median(&far.writes),
            ];
            let expected = if cell.candidate == 0 { [2, 80, 2, 80] } else { [0, 0, 80, 80] };
            let is_near = |(found, expected): (&u64, &u64)| found.abs_diff(*expected) <= 2;
            assert!(of.iter().zip(&expected).all(is_near), "{of:?}, not {expected:?}");
        }
    }

    /// Links of 5 ms and 30 ms distinguish the configurations, however busy the machine is.
    #[cfg(target_os = "linux")]
    #[test]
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
        let question =
            ComparisonPlan { backend, ..question(candidates, vec![FaultScenario::Healthy], 2) };
        let ranking = || {
            let comparison =
                compare(&question, Cancel::NEVER, &mut |_| true).expect("processes can be started");
            let mut cells = comparison.cells;
            let bytes = cells[0].measured.bytes().expect("there were runs");
            assert!(bytes.value > 20.0, "{bytes:?}, although writes go to all nodes");
            cells.sort_by(|a, b| a.latency().partial_cmp(&b.latency()).expect("a number"));
            cells.iter().map(|cell| cell.candidate).collect::<Vec<_>>()
        };
        assert_eq!(ranking(), [1, 2, 0], "smaller quorums are faster");
        assert_eq!(ranking(), [1, 2, 0], "the second comparison agrees");
        let left = std::fs::read_dir(scratch.path()).expect("it is readable").count();
        assert_eq!(left, 0, "files are left");
    }
}
