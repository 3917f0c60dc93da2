//! Mutual TLS between embedded nodes and their clients.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use quorate_harness::protocol::{ClientReply, NodeId, Request};
use quorate_nodes::embedded::tls::{Outbound, Party, Proof, Reader, Writer, issue};
use quorate_nodes::embedded::wire::{Answer, Hello, Incoming, Origin, Outgoing, WireRequest, send};

use super::cluster::{Client, Cluster, Node, read};
use super::shell::{Shell, project};

/// A value that is easy to find in the bytes of a frame.
const MARKER: i64 = 0x0123_4567_89ab_cdef;

/// Timeout of a request.
const AGAIN: Duration = Duration::from_secs(5);

/// A cluster with certificates, and those of another authority for the same names.
struct Certified {
    cluster: Cluster,
    runtime: tokio::runtime::Runtime,
}

impl Certified {
    fn new(count: u8) -> Self {
        let cluster = Cluster::new(count, "");
        let names = names(count);
        for dir in ["own", "foreign"] {
            issue(&cluster.path(dir), &names).expect("they are made");
        }
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        Self { cluster, runtime: runtime.expect("a runtime") }
    }

    fn start(&self, node: u8, dir: &str) -> Node {
        let dir = self.cluster.path(dir).display().to_string();
        self.cluster.start(node, &["--certificates", &dir])
    }

    /// Connects as `origin` and sends a request. Returns the response, if there is one.
    fn ask(
        &self,
        node: u8,
        with: &Outbound,
        origin: Origin,
        request: Request,
    ) -> Option<ClientReply> {
        let task = async {
            let stream = tokio::net::TcpStream::connect(self.cluster.address(node)).await;
            let begun = with.begin(stream.expect("it listens"), NodeId::from(node) - 1).await;
            let (reader, mut writer): (Reader, Writer) = begun.ok()?;
            let mut out = Outgoing::new();
            out.add(&Hello::new(origin)).expect("it fits");
            out.add(&WireRequest { number: 1, process: 1, key: 0, request }).expect("it fits");
            send(&mut writer, &mut out).await.ok()?;
            let answer: Option<Answer> = Incoming::new(reader).next("answer").await.ok()?;
            Some(answer?.reply)
        };
        // Messages sent before the nodes are connected are lost.
        self.runtime.block_on(async { tokio::time::timeout(AGAIN, task).await.ok().flatten() })
    }

    /// How clients with the certificates in `dir` connect.
    fn clients(&self, dir: &str) -> Outbound {
        party(&self.cluster.path(dir), Party::Clients)
    }

    /// A directory with the cluster's authority, and a party's certificate from the other one.
    fn mixed(&self, party: Party<'_>) -> PathBuf {
        let [own, foreign, mixed] = ["own", "foreign", "mixed"].map(|dir| self.cluster.path(dir));
        std::fs::create_dir_all(&mixed).expect("it is writable");
        for (from, to) in party.files(&foreign).iter().zip(party.files(&mixed)) {
            std::fs::copy(from, to).expect("it is there");
        }
        let authority = std::fs::copy(Party::authority(&own), Party::authority(&mixed));
        authority.expect("it is there");
        mixed
    }
}

/// How a party with the certificates in `dir` connects.
fn party(dir: &Path, party: Party<'_>) -> Outbound {
    let proof = Proof::read(dir, party).expect("it is there");
    Outbound::sealed(&proof, &names(3)).expect("it is right")
}

/// The log of a node, once `text` is in it this often: a node logs a rejection after it has closed the connection.
fn log_with(node: &Node, text: &str, count: usize) -> String {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let log = node.log();
        if log.matches(text).count() >= count {
            return log;
        }
        assert!(Instant::now() < deadline, "no {count} times `{text}`: {log}");
        thread::sleep(Duration::from_millis(10));
    }
}

fn names(count: u8) -> Vec<String> {
    (1..=count).map(|node| format!("n{node}")).collect()
}

#[test]
fn clients_without_a_valid_certificate_are_rejected_and_others_go_on() {
    let certified = Certified::new(1);
    let node = certified.start(1, "own");
    let clients = certified.clients("own");
    let write = Request::Write(1);
    assert_eq!(certified.ask(1, &clients, Origin::Client, write), Some(ClientReply::Written));
    // Without a certificate.
    let mut stranger = Client::connect(&certified.cluster.address(1));
    let mut heard = Vec::new();
    let _ = stranger.stream.read_to_end(&mut heard);
    assert!(heard.len() < 16, "it answers {heard:?}");
    // With one of another authority: first the client rejects the node, then the node rejects the client.
    assert_eq!(certified.ask(1, &certified.clients("foreign"), Origin::Client, write), None);
    let mixed = party(&certified.mixed(Party::Clients), Party::Clients);
    assert_eq!(certified.ask(1, &mixed, Origin::Client, write), None);
    assert_eq!(
        certified.ask(1, &clients, Origin::Client, Request::Read),
        Some(ClientReply::Value(Some(1)))
    );
    let log = log_with(&node, "it is not of this cluster: ", 3);
    // Both authorities have the same name, and only one of them the key.
    assert!(log.contains("invalid peer certificate: BadSignature"), "{log}");
    node.stop();
}

#[test]
fn a_peer_must_have_the_certificate_of_its_name() {
    let certified = Certified::new(3);
    let node = certified.start(1, "own");
    let own = certified.cluster.path("own");
    let second = party(&own, Party::Node("n2"));
    let clients = certified.clients("own");
    for (with, origin) in
        [(&second, Origin::Peer(2)), (&clients, Origin::Peer(1)), (&second, Origin::Peer(7))]
    {
        assert_eq!(certified.ask(1, with, origin, Request::Read), None);
    }
    let log = log_with(&node, "not a node of this cluster", 1);
    assert_eq!(log.matches("the certificate is not that of this peer").count(), 2, "{log}");
    // A client rejects a node other than the one that it has asked for.
    let to_second = certified.runtime.block_on(async {
        let stream = tokio::net::TcpStream::connect(certified.cluster.address(1)).await;
        clients.begin(stream.expect("it listens"), 1).await.err()
    });
    let error = to_second.expect("n1 is not n2").to_string();
    assert!(error.contains("not valid for name"), "{error}");
    node.stop();
}

#[test]
fn a_majority_goes_on_without_a_node_of_another_authority() {
    let certified = Certified::new(3);
    let [first, second] = [1, 2].map(|node| certified.start(node, "own"));
    let mut third = certified.start(3, "foreign");
    let clients = certified.clients("own");
    let written = (0..100).any(|_| {
        certified.ask(1, &clients, Origin::Client, Request::Write(1)) == Some(ClientReply::Written)
    });
    assert!(written, "{}", first.log());
    third.order("clock 0", "it is not of this cluster: ");
    for node in [first, second, third] {
        node.stop();
    }
}

#[test]
fn unusable_certificates_are_named() {
    let certified = Certified::new(2);
    let fails = |node: u8, dir: &Path, text: &str| {
        let options = ["--certificates", &dir.display().to_string()];
        let output = certified.cluster.command(node, &options).output().expect("it starts");
        let said = String::from_utf8(output.stderr).expect("text");
        assert_eq!(output.status.code(), Some(254), "{said}");
        assert!(said.contains(text), "{said}");
    };
    fails(1, &certified.cluster.path("none"), "none/authority.pem: ");
    let foreign = certified.mixed(Party::Node("n1"));
    fails(
        1,
        &foreign,
        "node-n1.pem: invalid peer certificate: BadSignature; expected a certificate of node n1",
    );
    let [own, mixed] = ["own", "mixed"].map(|dir| certified.cluster.path(dir));
    for file in ["pem", "key"] {
        let [from, to] =
            [own.join(format!("node-n1.{file}")), mixed.join(format!("node-n2.{file}"))];
        std::fs::copy(from, to).expect("it is there");
    }
    fails(2, &mixed, "expected a certificate of node n2, issued by authority.pem");
    std::fs::write(own.join("node-n2.pem"), "not in PEM").expect("it is writable");
    fails(2, &own, "node-n2.pem: no certificate; expected one in PEM");
}

#[test]
fn links_are_encrypted() {
    for has_tls in [false, true] {
        let certified = Certified::new(2);
        let recorded = Arc::new(Mutex::new(Vec::new()));
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let tapped = listener.local_addr().expect("it has one").to_string();
        let (target, record) = (certified.cluster.address(2), Arc::clone(&recorded));
        thread::spawn(move || {
            for near in listener.incoming().map_while(Result::ok) {
                let Ok(far) = TcpStream::connect(&target) else { continue };
                tap(&near, &far, &record);
            }
        });
        let dir = certified.cluster.path("own").display().to_string();
        let options = ["--certificates", &dir];
        let options = if has_tls { &options[..] } else { &[] };
        let second = certified.cluster.start(2, options);
        let peer = format!("n2={tapped}");
        let first = certified.cluster.start(1, &[options, &["--peer", &peer]].concat());
        let with = if has_tls { certified.clients("own") } else { Outbound::default() };
        let write = Request::Write(MARKER);
        let written = (0..100)
            .any(|_| certified.ask(1, &with, Origin::Client, write) == Some(ClientReply::Written));
        assert!(written, "{}", first.log());
        let bytes = recorded.lock().expect("nobody panics").clone();
        let marker = postcard::to_stdvec(&MARKER).expect("it fits");
        let is_readable = bytes.windows(marker.len()).any(|window| window == marker);
        assert_eq!(is_readable, !has_tls, "{} bytes", bytes.len());
        // The header of a TLS handshake record.
        assert_eq!(bytes.starts_with(&[0x16, 0x03]), has_tls, "{:?}", &bytes[..4]);
        first.stop();
        second.stop();
    }
}

/// Forwards a connection, and records what `near` sends.
fn tap(near: &TcpStream, far: &TcpStream, record: &Arc<Mutex<Vec<u8>>>) {
    let both = || (near.try_clone().expect("a socket"), far.try_clone().expect("a socket"));
    let ((mut near_reader, mut far_writer), (mut near_writer, mut far_reader)) = (both(), both());
    let record = Arc::clone(record);
    thread::spawn(move || {
        let mut bytes = [0; 4096];
        while let Ok(count @ 1..) = near_reader.read(&mut bytes) {
            record.lock().expect("nobody panics").extend_from_slice(&bytes[..count]);
            if far_writer.write_all(&bytes[..count]).is_err() {
                return;
            }
        }
    });
    thread::spawn(move || std::io::copy(&mut far_reader, &mut near_writer));
}

#[test]
fn certificates_are_never_overwritten_and_keys_are_private() {
    let shell = Shell::new();
    shell.write("two.toml", "[cluster]\nnodes = [\"a\", \"b\"]\n[network]\ntls = true\n");
    let said = shell.quorate("certificates two.toml made").ends(0).out;
    assert_eq!(said, "made: for a, b, and clients\n");
    for key in ["node-a.key", "node-b.key", "clients.key"] {
        let mode = std::fs::metadata(shell.path(&format!("made/{key}"))).expect("it is there");
        assert_eq!(mode.permissions().mode() & 0o777, 0o600, "{key}");
    }
    let again = shell.quorate("certificates two.toml made").ends(254).err;
    assert!(again.contains("made/authority.pem: File exists"), "{again}");
    let open = shell.quorate("node two.toml --node a --listen 127.0.0.1:0 --data a").ends(254).err;
    assert!(open.contains("expected --certificates DIR"), "{open}");
}

#[test]
fn a_run_with_tls_survives_faults_and_leaves_no_keys() {
    let shell = Shell::new();
    let workload = project("workloads/live/tls.toml");
    // On a busy machine, restarts and handshakes take longer than the workload's faults leave them.
    let slower = "interval = \"3s\"\nduration = \"200ms\"";
    shell.write("tls.toml", read(workload.as_ref()).replace("interval = \"1s\"", slower));
    let called =
        shell.quorate("run tls.toml --world processes --ops 1500 --rate 100 --seed 3").ends(0);
    assert!(called.out.contains("\nfound        every key is linearizable"), "{}", called.out);
    let run = shell.only_run();
    let verdict = shell.json(&format!("{run}/verdict.json"));
    for fault in ["crash", "partition"] {
        assert!(verdict["evidence"]["faults"][fault]["ops"].as_u64() > Some(0), "{verdict:#}");
    }
    assert!(read(&shell.path(&format!("{run}/workload.toml"))).contains("tls = true"));
    assert!(read(&shell.path(&format!("{run}/log/n1.log"))).contains("tls=true"));
    assert!(!shell.path(&format!("{run}/disks")).exists(), "keys are left");
}
