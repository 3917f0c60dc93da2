//! Quorate's client of Cassandra beside `latte`, on one node. Each has one thread and up to 32 requests in flight.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;

use serde_json::Value;

use super::{QUORATE, Server, TURNS, efficiency, free_port, hold, report, shell};

const OPENED: &str = "java.io java.lang java.lang.reflect java.nio java.util java.util.concurrent \
                      java.util.concurrent.atomic jdk.internal.misc jdk.internal.ref sun.nio.ch";
/// The table and the statements of Quorate's client.
const WORKLOAD: &str = r#"
pub async fn schema(db) {
    db.execute("CREATE KEYSPACE peer WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}").await?;
    db.execute("CREATE TABLE peer.registers (k bigint PRIMARY KEY, v bigint, absent int)").await?;
}
pub async fn prepare(db) {
    db.prepare("read", "SELECT v FROM peer.registers WHERE k = ?").await?;
    db.prepare("write", "UPDATE peer.registers SET v = ? WHERE k = ?").await?;
}
pub async fn run(db, cycle) {
    let key = latte::hash(cycle) % 1000;
    if cycle % 2 == 0 { db.execute_prepared("read", [key]).await? } else { db.execute_prepared("write", [cycle, key]).await? }
}
"#;

fn start(dir: &Path) -> Server {
    let peers = free_port();
    let settings = format!(
        "partitioner: Murmur3Partitioner\nendpoint_snitch: SimpleSnitch\nnum_tokens: 1\nstorage_port: {peers}\n\
         listen_address: 127.0.0.1\nrpc_address: 127.0.0.1\ncommitlog_sync: periodic\ncommitlog_sync_period: 10000ms\n\
         seed_provider: [{{class_name: org.apache.cassandra.locator.SimpleSeedProvider, parameters: [{{seeds: 127.0.0.1}}]}}]\n"
    );
    let opened: String = OPENED
        .split_whitespace()
        .flat_map(|package| [" --add-opens=java.base/", package, "=ALL-UNNAMED"])
        .collect();
    let installed: Value =
        serde_json::from_str(&shell(dir, &format!("{QUORATE} systems install cassandra --json")))
            .expect("it is JSON");
    let home = installed[0]["home"].as_str().expect("a folder");
    let script = format!(
        "exec java -Xmx1g{opened} -Dcassandra-foreground=yes -Dcassandra.storagedir=cassandra -Dcassandra.native_transport_port=$1 \
         -cp \".:{home}/lib/*\" org.apache.cassandra.service.CassandraDaemon"
    );
    let logging = "<configuration><root level='OFF'/></configuration>";
    for (name, text) in [
        ("cassandra.yaml", &*settings),
        ("cassandra.sh", &script),
        ("logback.xml", logging),
        ("peer.rn", WORKLOAD),
    ] {
        fs::write(dir.join(name), text).expect("it is writable");
    }
    Server::start(dir, "sh cassandra.sh")
}

/// The prepared statements that the node has executed. Its archives have no shell to ask with.
fn executed(port: u16) -> f64 {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).expect("it listens");
    let with_length = |bytes: &[u8]| [&(bytes.len() as u32).to_be_bytes(), bytes].concat();
    let mut ask = |opcode: u8, body: &[u8]| {
        stream
            .write_all(&[vec![4, 0, 0, 0, opcode], with_length(body)].concat())
            .expect("it reads");
        let mut header = [0; 9];
        stream.read_exact(&mut header).expect("it answers");
        let mut answer = vec![0; u16::from_be_bytes([header[7], header[8]]).into()];
        stream.read_exact(&mut answer).expect("it answers");
        assert_ne!(header[4], 0, "{}", String::from_utf8_lossy(&answer));
        answer
    };
    ask(1, b"\0\x01\0\x0bCQL_VERSION\0\x053.0.0");
    let query = with_length(
        b"SELECT value FROM system_views.cql_metrics WHERE name = 'prepared_statements_executed'",
    );
    f64::from_be_bytes(*ask(7, &[query, vec![0, 1, 0]].concat()).last_chunk().expect("a double"))
}

pub(super) fn cassandra(dir: &Path) {
    let server = start(dir);
    let port = server.port;
    shell(dir, &format!("latte schema peer.rn 127.0.0.1:{port}"));
    for (connections, flag) in [("1 connection", "--multiplex"), ("32 connections", "")] {
        measure(dir, port, connections, flag);
    }
}

/// `flag` gives Quorate these connections. `latte` has one.
fn measure(dir: &Path, port: u16, connections: &str, flag: &str) {
    let own = |load: &str| {
        format!(
            "{QUORATE} compare --connect cassandra://127.0.0.1:{port} --clients 32 --threads 1 --keys 1000 --warm-up 0s --rounds 1 --json {flag} {load}"
        )
    };
    let peer = |load: &str| {
        format!(
            "latte run peer.rn 127.0.0.1:{port} -q -p 32 --consistency QUORUM -o peer.json {load}"
        )
    };
    // The JVM compiles its code meanwhile.
    shell(dir, &format!("{} && {}", peer("-d 20s"), own("--rate 20k --duration 5s")));
    for (name, loads) in [
        ("saturated", ["--rate 60k --duration 1s", "-d 4s"]),
        ("5000/s", ["--rate 5k --duration 2s", "-r 5000 -d 4s"]),
    ] {
        let turn = |_| {
            [own(loads[0]), peer(loads[1])]
                .map(|command| efficiency(dir, &command, &|| executed(port)))
                .into()
        };
        let what = format!("Cassandra, {connections}, {name}, per CPU second");
        let pairs: Vec<_> = (0..TURNS).map(turn).collect();
        report(&what, "latte", &pairs);
        let row = match (flag, name) {
            ("", "saturated") => "the same without `--multiplex`",
            ("", _) => continue,
            (_, "saturated") => "Cassandra 5.0.9 with `--multiplex`",
            _ => "Cassandra with `--multiplex`, operations per CPU second",
        };
        hold(&what, &pairs, row);
    }
    let json =
        |command: String| serde_json::from_str::<Value>(&shell(dir, &command)).expect("it is JSON");
    let turn = |_| {
        let own = json(own("--rate 1k --duration 2s"));
        let own = ["read_ns", "write_ns"]
            .map(|times| own["cells"][0]["all"][times]["p50"].as_f64().expect("a time"));
        let peer = json(peer("-r 1000 -d 3s > /dev/null && cat peer.json"));
        let middle = peer["percentiles"]
            .as_array()
            .and_then(|all| all.iter().position(|it| *it == 50.0))
            .expect("a median");
        let peer = peer["result"]["cycle_latency"]["percentiles"][middle]["value"]
            .as_f64()
            .expect("a time");
        (f64::midpoint(own[0], own[1]) / 1e3, peer * 1e3)
    };
    report(
        &format!("Cassandra, {connections}, median latency at 1000/s, us"),
        "latte",
        &(0..TURNS).map(turn).collect::<Vec<_>>(),
    );
}
