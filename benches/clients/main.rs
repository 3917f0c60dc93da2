//! Compares the clients of `quorate compare` with `redis-benchmark`, `pgbench` and `latte`. Both take turns on the same server,
//! with the same statements and connections. The server counts the operations, and the CPU time is that of the whole
//! process, for Quorate with recording and checking. Needs Debian's `redis-server` and `postgresql-15`, the crate
//! `latte-cli`, and `quorate systems install cassandra`.
//!
//! `cargo bench --features bench --bench clients [DATABASE]`

mod cassandra;

use std::collections::BTreeMap;
use std::fs;
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

/// Turns of each tool, of which the median counts. The weekly trend fails after six misses in a row.
const TURNS: usize = 6;
const MANUAL: &str = include_str!("../../docs/measurements.md");
const QUORATE: &str = env!("CARGO_BIN_EXE_quorate");
const POSTGRESQL: &str = "/usr/lib/postgresql/15/bin";
/// PostgreSQL refuses to run as root.
const AS_NOBODY: &str = "unshare --user --map-user=65534 --map-group=65534";
/// The statements of Quorate's client.
const TABLE: &str = "CREATE TABLE quorate_registers (key int PRIMARY KEY, value bigint NOT NULL); \
                     INSERT INTO quorate_registers SELECT generate_series(1, 1000), 0";
const READ: &str = "\\set key random(1, 1000)\n\
                    SELECT pg_is_in_recovery(), (SELECT value::bigint FROM quorate_registers WHERE key = :key)\n";
const WRITE: &str = "\\set key random(1, 1000)\n\\set value random(1, 1000)\n\
                     INSERT INTO quorate_registers VALUES (:key, :value) \
                     ON CONFLICT (key) DO UPDATE SET value = excluded.value\n";

fn main() {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let chosen = std::env::args().skip(1).find(|word| !word.starts_with('-'));
    for (name, measure) in ["redis", "postgresql", "cassandra"].into_iter().zip([
        redis,
        postgresql,
        cassandra::cassandra,
    ]) {
        if chosen.as_ref().is_none_or(|chosen| chosen == name) {
            measure(dir.path());
        }
    }
}

fn free_port() -> u16 {
    TcpListener::bind("127.0.0.1:0").and_then(|free| free.local_addr()).expect("a port").port()
}

/// A server on the loopback interface, which stops when this is dropped.
struct Server {
    process: Child,
    port: u16,
}

impl Server {
    /// `command` ends with the option for the port.
    fn start(dir: &Path, command: &str) -> Self {
        let port = free_port();
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!("exec {command} {port}")]).current_dir(dir);
        let process = shell.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it starts");
        let (server, begun) = (Self { process, port }, Instant::now());
        while TcpStream::connect(("127.0.0.1", port)).is_err() {
            assert!(begun.elapsed() < Duration::from_secs(120), "{command} does not listen");
            sleep(Duration::from_millis(100));
        }
        sleep(Duration::from_secs(1));
        server
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = kill_process(Pid::from_child(&self.process), Signal::INT);
        let _ = self.process.wait();
    }
}

/// The output of a shell command, which must succeed.
fn shell(dir: &Path, command: &str) -> String {
    let output = Command::new("sh")
        .args(["-c", command])
        .current_dir(dir)
        .output()
        .expect("there is a shell");
    assert!(output.status.success(), "{command}: {output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// The CPU seconds of all children that have ended.
fn cpu_of_children() -> f64 {
    const TICKS: f64 = 100.0;
    let stat = fs::read_to_string("/proc/self/stat").expect("this is Linux");
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ');
    fields.skip(13).take(2).map(|ticks| ticks.parse::<f64>().expect("a number") / TICKS).sum()
}

/// Operations per CPU second of a command, given the number of operations that the server has done so far.
fn efficiency(dir: &Path, command: &str, operations: &dyn Fn() -> f64) -> f64 {
    let (before, cpu) = (operations(), cpu_of_children());
    shell(dir, command);
    let cpu = cpu_of_children() - cpu;
    (operations() - before) / cpu
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    f64::midpoint(values[(values.len() - 1) / 2], values[values.len() / 2])
}

/// Prints the medians of pairs of Quorate's figure and the peer's, and the range of their ratios.
fn report(what: &str, peer: &str, pairs: &[(f64, f64)]) {
    let (own, others): (Vec<f64>, Vec<f64>) = pairs.iter().copied().unzip();
    let ratios: Vec<f64> = pairs.iter().map(|(own, other)| own / other).collect();
    let [least, most] =
        [f64::min, f64::max].map(|pick| ratios.iter().copied().reduce(pick).unwrap_or(0.0));
    let (own, other, ratio) = (median(own), median(others), median(ratios));
    println!(
        "{what:42} quorate {own:7.0}, {peer} {other:7.0}: ratio {ratio:.2} ({least:.2} to {most:.2})"
    );
}

/// Tells the weekly trend in how many turns Quorate has reached the lowest ratio that a row of the manual reports.
fn hold(what: &str, pairs: &[(f64, f64)], row: &str) {
    let line = MANUAL.lines().find(|line| line.starts_with(&format!("| {row}")));
    let least = line.and_then(|line| line.rsplit_once('(')?.1.split_once(" to ")?.0.parse().ok());
    let least: f64 = least.expect("the manual has this row, with a range of ratios");
    let reached = pairs.iter().filter(|(own, other)| *own >= least * other).count();
    println!(
        "measured: {what}: {reached} of {}; turns with a ratio of {least} or more",
        pairs.len()
    );
}

fn redis(dir: &Path) {
    let server = Server::start(dir, "redis-server --bind 127.0.0.1 --save '' --port");
    let port = server.port;
    let operations = || {
        let count = shell(
            dir,
            &format!("redis-cli -p {port} INFO stats | sed -n 's/^total_commands_processed://p'"),
        );
        count.trim().parse().expect("a number")
    };
    let peer = format!("redis-benchmark -p {port} -c 50 -n 300000 -r 32 -q");
    let hash = "peer:__rand_int__ __rand_int__";
    let peer = format!("{peer} HSET {hash} 123 && {peer} HGET {hash}");
    let own = format!(
        "{QUORATE} compare --connect redis://127.0.0.1:{port} --read any --clients 50 --threads 1 --keys 1000 \
         --rate 200k --duration 2s --warm-up 0s --rounds 1 --quiet"
    );
    let recording = format!(
        "{QUORATE} run --connect redis://127.0.0.1:{port} --read any --record-only --clients 50 --keys 1000 --rate 1M --ops 500k --quiet"
    );
    for (name, own, row) in [
        ("compare", own, "Redis 7.0, operations per CPU second"),
        ("run --record-only", recording, "the same with `run --record-only`"),
    ] {
        let turn = |_| (efficiency(dir, &own, &operations), efficiency(dir, &peer, &operations));
        let (what, pairs): (_, Vec<_>) =
            (format!("Redis, {name}, per CPU second"), (0..TURNS).map(turn).collect());
        report(&what, "redis-benchmark", &pairs);
        hold(&what, &pairs, row);
    }
    let turn = |clients: u32, count: usize| {
        let own = format!(
            "{QUORATE} run --connect redis://127.0.0.1:{port} --read any --record-only --clients {clients} --keys 1000 --rate 1M \
             --ops {count} --quiet --store runs && cat runs/*/history.jsonl && rm -r runs"
        );
        let [rate, latency] = recorded_rate_and_median(&shell(dir, &own), count);
        let table = shell(
            dir,
            &format!("redis-benchmark -p {port} -c {clients} -n {count} -r 32 --csv HSET {hash} 1"),
        );
        let row: Vec<&str> = table.lines().last().expect("a row").split(',').collect();
        let column = |place: usize| row[place].trim_matches('"').parse::<f64>().expect("a number");
        [(rate, column(1)), (latency, column(4) * 1e3)]
    };
    let rates: Vec<_> = (0..TURNS).map(|_| turn(50, 100_000)[0]).collect();
    report("Redis, operations per second", "redis-benchmark", &rates);
    // `redis-benchmark` cannot be given a rate. On one connection, no request waits for another, whatever the rate is.
    let medians: Vec<_> = (0..TURNS).map(|_| turn(1, 30_000)[1]).collect();
    report("Redis, median latency on one connection, us", "redis-benchmark", &medians);
}

/// The operations per second in a history, and the median of their microseconds from invocation to completion. Only the first
/// `count` are the load, since the final reads follow a pause.
fn recorded_rate_and_median(history: &str, count: usize) -> [f64; 2] {
    let (mut invoked, mut times, mut end) = (BTreeMap::new(), Vec::new(), 0.0);
    for event in history.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
        let Some((process, at)) = event["process"].as_u64().zip(event["time"].as_f64()) else {
            continue;
        };
        match invoked.remove(&process) {
            Some(begun) => times.push((at - begun) / 1e3),
            None => _ = invoked.insert(process, at),
        }
        end = at;
        if times.len() == count {
            break;
        }
    }
    [times.len() as f64 * 1e9 / end, median(times)]
}

fn postgresql(dir: &Path) {
    shell(
        dir,
        &format!("{AS_NOBODY} {POSTGRESQL}/initdb --auth=trust --username=postgres --no-sync data"),
    );
    let server = Server::start(
        dir,
        &format!("{AS_NOBODY} {POSTGRESQL}/postgres -D data -h 127.0.0.1 -k '' -p"),
    );
    let login = format!("-h 127.0.0.1 -p {} -U postgres", server.port);
    shell(
        dir,
        &format!("psql {login} -c 'CREATE DATABASE peer' && psql {login} peer -c '{TABLE}'"),
    );
    for (name, script) in [("read.sql", READ), ("write.sql", WRITE)] {
        fs::write(dir.join(name), script).expect("it is writable");
    }
    let operations = || {
        // A session reports its counts when it ends.
        sleep(Duration::from_millis(500));
        let count = shell(
            dir,
            &format!("psql {login} -Atc 'SELECT sum(xact_commit) FROM pg_stat_database'"),
        );
        count.trim().parse().expect("a number")
    };
    let peer = |commit: &str, load: &str| {
        // Linux lets timers be 50 us late, which pgbench counts as latency. Those of Quorate are exact.
        format!(
            "echo 1 > /proc/$$/timerslack_ns && PGOPTIONS='-c synchronous_commit={commit}' pgbench {login} -n -M prepared -f read.sql -f write.sql {load} peer"
        )
    };
    let own = |commit: &str, load: &str| {
        let url = format!("postgresql://postgres@127.0.0.1:{}", server.port);
        format!(
            "{QUORATE} compare --connect {url} --write {commit} --threads 1 --keys 1000 --rounds 1 --json {load}"
        )
    };
    let commands = [
        own("off", "--clients 16 --rate 50k --duration 2s --warm-up 0s"),
        peer("off", "-c 16 -T 6"),
    ];
    let turn = |_| commands.each_ref().map(|command| efficiency(dir, command, &operations)).into();
    let (what, pairs): (_, Vec<_>) =
        ("PostgreSQL, operations per CPU second", (0..TURNS).map(turn).collect());
    report(what, "pgbench", &pairs);
    hold(what, &pairs, "PostgreSQL 15, operations per CPU second");
    let (mut reads, mut writes) = (Vec::new(), Vec::new());
    for _ in 0..TURNS {
        let json = shell(dir, &own("on", "--clients 4 --rate 500 --duration 3s --warm-up 0s"));
        let json: Value = serde_json::from_str(&json).expect("it is JSON");
        let own =
            |times: &str| json["cells"][0]["all"][times]["p50"].as_f64().expect("a time") / 1e3;
        shell(dir, &peer("on", "-c 4 -R 500 -T 3 --log --log-prefix=log"));
        let log = shell(dir, "cat log.* && rm log.*");
        reads.push((own("read_ns"), logged_median(&log, "0")));
        writes.push((own("write_ns"), logged_median(&log, "1")));
    }
    report("PostgreSQL, median read at 500/s, us", "pgbench", &reads);
    report("PostgreSQL, median write at 500/s, us", "pgbench", &writes);
}

/// The median time of a script in a log of pgbench, which under a rate counts from the scheduled start.
fn logged_median(log: &str, script: &str) -> f64 {
    let lines = log.lines().map(|line| line.split(' ').collect::<Vec<_>>());
    median(
        lines
            .filter(|fields| fields[3] == script)
            .map(|fields| fields[2].parse().expect("a time"))
            .collect(),
    )
}
