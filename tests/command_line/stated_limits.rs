//! Every limit of `docs/reference/limits.md` is enforced just beyond its value, under a cap on memory and time.

use super::{Called, Shell};
use crate::size::all_or_each;

const FREQUENT: &str = "[[nemesis]]\nfault = \"pause\"\ninterval = \"1us\"\nduration = \"{}us\"";
/// Five lists of seven values.
const MANY_SETTINGS: &str = "probe riak --rf 7 --nodes 7,8,9,10,11,12,13 --read 1,2,3,4,5,6,7 --write 1,2,3,4,5,6,7 --pr 1,2,3,4,5,6,7 --pw 1,2,3,4,5,6,7";

/// The file that a call reads, which is its second word.
#[derive(Clone, Copy)]
enum Input {
    None,
    /// `{}` stands for the value.
    Text(&'static str),
    Made(fn(usize) -> Vec<u8>),
}

/// How to try a limit.
#[derive(Clone, Copy)]
struct Probe {
    /// `{}` stands for the value.
    call: &'static str,
    input: Input,
    /// The last value that is accepted; `None` if that is expensive, or needs more than this call.
    at: Option<usize>,
    beyond: usize,
    /// What the message says, if not the limit.
    says: Option<&'static str>,
}

fn option(call: &'static str, most: usize) -> Probe {
    Probe { call, input: Input::None, at: Some(most), beyond: most + 1, says: None }
}

fn field(text: &'static str, most: usize) -> Probe {
    Probe { input: Input::Text(text), ..option("run w.toml --ops 10 --seed 1", most) }
}

fn file(call: &'static str, most: usize, make: fn(usize) -> Vec<u8>) -> Probe {
    Probe { input: Input::Made(make), ..option(call, most) }
}

impl Probe {
    fn only_beyond(self) -> Self {
        Self { at: None, ..self }
    }

    fn saying(self, says: &'static str) -> Self {
        Self { says: Some(says), ..self }
    }

    fn with(self, value: usize) -> Called {
        let shell = Shell::new();
        let filled = |text: &str| text.replace("{}", &value.to_string());
        let name = self.call.split(' ').nth(1).expect("a second word");
        match self.input {
            Input::None => {}
            Input::Text(text) => shell.write(name, filled(text)),
            Input::Made(make) => shell.write(name, make(value)),
        }
        let url = || format!("redis://{}", super::fake_redis::FakeRedis::start(1, &[]).address(0));
        let call = if self.call.contains("URL") {
            self.call.replace("URL", &url())
        } else {
            self.call.to_owned()
        };
        shell.capped("-v 4000000", &filled(&call))
    }
}

fn nested(open: &str, inner: &str, close: &str, depth: usize) -> String {
    format!("{}{inner}{}", open.repeat(depth), close.repeat(depth))
}

fn nested_quorums(depth: usize) -> Vec<u8> {
    format!("[cluster]\nread_quorums = \"{}\"", nested("(", "a", ")", depth - 1)).into()
}

fn weighted_quorums(weight: usize) -> Vec<u8> {
    format!("[cluster]\nread_quorums = \"weighted 2 of (a: {weight}, b: 1, c: 1)\"").into()
}

fn many_faults(count: usize) -> Vec<u8> {
    "[[nemesis]]\nfault = \"pause\"\n".repeat(count).into()
}

fn runbook(steps: &str) -> Vec<u8> {
    format!("runbook = \'\'\'\n{steps}\'\'\'\n[like]\ndatabase = 'cassandra'\nrf = 3\n").into()
}

fn many_steps(count: usize) -> Vec<u8> {
    runbook(&"wait 1s\n".repeat(count))
}

fn waiting_days(days: usize) -> Vec<u8> {
    runbook(&format!("{}wait {}d\n", "wait 30d\n".repeat(days / 30), days % 30))
}

fn serving_hours(hours: usize) -> Vec<u8> {
    runbook(&"serve 1h\n".repeat(hours))
}

fn real_waiting_days(days: usize) -> Vec<u8> {
    format!("runbook = \'\'\'\n{}\'\'\'\n[system]\nname = 'cassandra'\n", "wait 1d\n".repeat(days))
        .into()
}

fn long_comment(bytes: usize) -> Vec<u8> {
    vec![b'#'; bytes]
}

fn json_write(value: &str) -> String {
    format!(r#"{{"process":0,"type":"invoke","f":"write","value":{value}}}"#)
}

fn long_event(bytes: usize) -> Vec<u8> {
    let text = "a".repeat(bytes - json_write("\"\"").len());
    (json_write(&format!("\"{text}\"")) + "\n").into()
}

fn nested_json(depth: usize) -> Vec<u8> {
    (json_write(&nested("[", "1", "]", depth - 1)) + "\n").into()
}

fn nested_edn(depth: usize) -> Vec<u8> {
    format!("{{:process 0 :type :invoke :f :write :value {}}}\n", nested("[", "1", "]", depth - 1))
        .into()
}

/// An empty frame with a window of 2 to this power.
fn zstd_window(power: usize) -> Vec<u8> {
    vec![0x28, 0xb5, 0x2f, 0xfd, 0, (power as u8 - 10) << 3, 1, 0, 0]
}

/// What is limited, the limit, how to try it, and what a user who needs more can do.
#[rustfmt::skip]
fn limits() -> Vec<(&'static str, &'static str, Probe, &'static str)> {
    vec![
        ("Replicas of a key: `--n`, `cluster.nodes`, `--rf`", "64", option("run --ops 10 --n {}", 64),
            "Test a single replica set. `explain` accepts clusters with more nodes."),
        ("Nodes of a deployment: `--nodes`", "10,000", option("explain cassandra --rf 3 --nodes {}", 10_000),
            "Describe fewer nodes with the same regions and racks."),
        ("Racks: `--racks`", "10,000", option("explain cassandra --nodes 6 --racks {}", 10_000).only_beyond(),
            "Describe a smaller cluster."),
        ("Nesting of a quorum expression", "100", file("run w.toml --ops 10", 100, nested_quorums),
            "Write the expression with fewer levels."),
        ("Weight in a quorum expression", "10,000", file("run w.toml --ops 10", 10_000, weighted_quorums),
            "Divide all weights by the same number."),
        ("Clients: `--clients`, `clients.count`", "100,000", option("run --ops 10 --clients {}", 100_000), ""),
        ("Keys: `--keys`, `clients.keys`", "10,000,000", option("run --ops 10 --keys {}", 10_000_000),
            "Set `ops_per_key`, which replaces a key with a new key after that many operations."),
        ("Operations: `--ops`, `clients.ops`", "1,000,000,000", option("run --time-limit 10ms --ops {}", 1_000_000_000),
            "Make several runs, or use `torture`."),
        ("Operations per key: `clients.ops_per_key`", "4,294,967,295", field("[clients]\nops_per_key = {}", 4_294_967_295),
            "Omit the setting."),
        ("Operations per second: `--rate`, `clients.rate`", "100,000,000", option("run --ops 10 --rate {}", 100_000_000),
            "Omit the rate. Clients then send operations without a pause."),
        ("Distinct values: `clients.values`", "1,000,000", field("[clients]\nvalues = {}", 1_000_000),
            "Set `values = \"unique\"`, so that every write has a new value."),
        ("Weight in `clients.mix`", "1,000", field("[clients]\nmix = { read = {}, write = 1 }", 1000),
            "Divide all weights by the same number."),
        ("Durations in a workload: its time limit, timeouts, recovery, faults, steps", "30 days", option("run --ops 10 --time-limit {}days", 30),
            "Make several runs."),
        ("Pause before the final reads: `clients.settle`", "60 days", field("[clients]\nsettle = \"{}days\"", 60), ""),
        ("Bytes per second: `network.bandwidth`", "1,000,000,000,000", field("[network]\nbandwidth = {}", 1_000_000_000_000),
            "Omit the setting."),
        ("`[[nemesis]]` tables", "1,000", file("run w.toml --ops 10", 1000, many_faults),
            "List several targets in one table."),
        ("`interval` plus `duration` of a fault", "at least 10us", Probe { beyond: 8, ..field(FREQUENT, 9) },
            "To hit a short moment, set `at_message`, which starts a fault right after a message."),
        ("Slowdown of links or disks: `factor`", "1,000,000", field("[[nemesis]]\nfault = \"slow-links\"\nfactor = {}", 1_000_000),
            "Use the fault `partition` or `pause` instead."),
        ("`schedule.change_points`", "100", field("[schedule]\nchange_points = {}", 100), ""),
        ("Operations of a run: `--ops` of `torture` and `calibrate`", "10,000,000", option("torture --runs 1 --ops {}", 10_000_000).only_beyond(),
            "Use `quorate run`, which allows more operations."),
        ("Parallel runs: `--jobs`", "1,024", option("torture --runs 1 --jobs {}", 1024).only_beyond(),
            "Split the campaign across several machines with `--shard`."),
        ("Shards: `--shard`", "100,000", option("torture --runs 1 --ops 50 --shard 1/{}", 100_000), ""),
        ("`torture --shrink-runs`", "1,000", option("torture --runs 1 --shrink-runs {}", 1000).only_beyond(), ""),
        ("`compare --rounds`", "100,000", option("compare --n 3 --rounds {}", 100_000).only_beyond(),
            "Make each round longer with `--ops` or `--duration`."),
        ("`compare --rate`, also the end of a sweep", "10,000,000", option("compare --n 3 --ops 10 --rounds 1 --rate {}", 10_000_000), ""),
        ("`compare --value-size`, in bytes", "512,000", option("compare --n 3 --value-size {}", 512_000).only_beyond(), ""),
        ("`compare --threads`", "1,024", option("compare --n 3 --threads {}", 1024).only_beyond(), ""),
        ("Keys of `compare --preload`", "500,000,000", option("compare --connect URL --allow-full --dry-run --preload {}", 500_000_000), ""),
        ("Bytes of all values of a preload", "1,000,000,000,000", option("compare --connect URL --allow-full --dry-run --value-size 100k --preload {}", 10_000_000),
            "Preload fewer keys, or smaller values. A cluster that already runs must also have [room](../your-cluster.md#room-for-the-load)."),
        ("Duration of a preload at `--preload-rate`", "30 days", option("compare --connect URL --allow-full --dry-run --preload-rate 1 --preload {}", 2_592_000),
            "Raise the rate."),
        ("Nodes of a probe", "64", option("probe --n {}", 64).only_beyond(),
            "Probe a single replica set. The work grows with the cube of the nodes."),
        ("Combinations of the lists of a probe", "10,000", option(MANY_SETTINGS, 10_000).only_beyond(),
            "Split the lists across several commands."),
        ("Timeout of a probe", "at least 1us", Probe { beyond: 999, ..option("probe --n 3 --timeout {}ns", 1000) }, ""),
        ("Timeout of a probe on real nodes", "1 hour", option("probe --system etcd --dry-run --timeout {}min", 60),
            "Shorten the timeouts of the store."),
        ("`probe --timeout` in the simulator, which waits an hour at most", "30 days", option("probe --n 3 --timeout {}days", 30), ""),
        ("Steps of a runbook", "100,000", file("explain w.toml", 100_000, many_steps).only_beyond(),
            "Split the runbook after a repair."),
        ("Time of all steps of a runbook", "100 years", file("explain w.toml", 36_500, waiting_days), ""),
        ("Time of all steps of a runbook on real nodes", "30 days", file("run w.toml --dry-run", 30, real_waiting_days).only_beyond(),
            "Use simulated nodes, or `explain`."),
        ("Time of all `serve` steps of a run, if they need more than its `--ops`", "1 day", file("run w.toml --ops 10", 24, serving_hours),
            "Use `wait` for most of the time, a lower `--rate`, or `explain`."),
        ("Operations of all clients in `prove`", "32", option("prove --states 10 --writers 1 --readers 0 --ops-per-client {}", 32),
            "Use `quorate torture`, which tests random runs instead of all interleavings."),
        ("A workload, deployment, table or other text file", "64 MiB", file("run w.toml", 64 << 20, long_comment).only_beyond(), ""),
        ("An event of a history", "4 MiB", file("check h.jsonl", 4 << 20, long_event).only_beyond(),
            "Record a hash instead of the value."),
        ("Nesting of an EDN event", "64", file("check h.edn", 64, nested_edn).only_beyond(),
            "Record the value as text."),
        ("Nesting of a JSON event", "127", file("check h.jsonl", 127, nested_json).saying("recursion limit"),
            "Record the value as text."),
        ("Window of a zstd file", "2 GiB", file("check h.zst", 31, zstd_window).only_beyond(),
            "Compress with `--long=31` or less."),
    ]
}

/// The rows of the page.
pub(crate) fn stated() -> Vec<[&'static str; 3]> {
    limits().into_iter().map(|(what, limit, _, advice)| [what, limit, advice]).collect()
}

#[test]
fn a_value_beyond_a_limit_is_refused_with_that_limit() {
    let mut wrong = Vec::new();
    for (what, limit, probe, _) in limits() {
        let called = probe.with(probe.beyond);
        let limit = probe.says.map_or_else(|| limit.replace(',', ""), str::to_owned);
        // With more digits, it would be another number.
        let is_named = called.err.match_indices(&limit).any(|(at, _)| {
            !called.err[at + limit.len()..].starts_with(|next: char| next.is_ascii_digit())
        });
        if called.code != Some(254) || !is_named {
            wrong.push(format!("{what}: {:?} {:.300}", called.code, called.err));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_value_at_a_limit_is_accepted() {
    let mut wrong = Vec::new();
    for (what, _, probe, _) in all_or_each(limits(), 5) {
        let Some(called) = probe.at.map(|at| probe.with(at)) else { continue };
        // Only the refusal of the value is tested. Most of these runs are too short for a verdict.
        if !matches!(called.code, Some(0..=2)) {
            wrong.push(format!("{what}: {:?} {:.300}", called.code, called.err));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
