//! Nodes without a harness: processes on different addresses.

use std::io::{Read, Write};
use std::net::TcpStream;

use quorate_harness::protocol::Request;
use quorate_nodes::embedded::wire::{FRAME_BYTES_MAX, Origin, WireRequest};

use super::cluster::{Client, Cluster};

#[test]
fn three_nodes_survive_the_crash_of_one_and_a_restart_of_all() {
    let cluster = Cluster::new(3, "protocol = \"abd\"\nr = 2\nw = 2");
    let mut nodes = cluster.start_all();
    cluster.client(1).write(1);
    assert_eq!(cluster.client(2).read(), Some(1));
    nodes.remove(2).kill();
    assert!(TcpStream::connect(cluster.address(3)).is_err(), "a dead node listens");
    cluster.client(1).write(2);
    // All nodes with the last write crash, and still have it after their restart.
    nodes.remove(1).kill();
    nodes.remove(0).kill();
    let mut third = cluster.start(3, &[]);
    let second = cluster.start(2, &["--lose-unsynced"]);
    assert_eq!(cluster.client(3).read(), Some(2), "{}", second.log());
    third.order("clock 5000000000", "order received order=clock 5000000000");
    third.order("what is this", "unknown order `what is this`; expected `clock NANOSECONDS`");
    cluster.client(3).write(3);
    assert_eq!(cluster.client(2).read(), Some(3));
    third.stop();
    second.stop();
}

#[test]
fn a_kill_loses_nothing_and_a_power_failure_loses_unsynced_writes() {
    let cluster = Cluster::new(1, "r = 1\nw = 1\ndurability = \"ack-before-sync\"");
    let slow = ["--sync", "constant 1h"];
    let node = cluster.start(1, &slow);
    cluster.client(1).write(1);
    // A clean exit syncs everything, however slow the disk is.
    node.stop();
    let node = cluster.start(1, &[&slow[..], &["--lose-unsynced"]].concat());
    assert_eq!(cluster.client(1).read(), Some(1), "{}", node.log());
    cluster.client(1).write(2);
    node.kill();
    let node = cluster.start(1, &slow);
    assert_eq!(cluster.client(1).read(), Some(2), "{}", node.log());
    cluster.client(1).write(3);
    node.kill();
    let node = cluster.start(1, &[&slow[..], &["--lose-unsynced"]].concat());
    assert_eq!(cluster.client(1).read(), Some(2), "{}", node.log());
    drop(node);
}

#[test]
fn an_invalid_frame_closes_only_its_own_connection() {
    let cluster = Cluster::new(1, "r = 1\nw = 1");
    let node = cluster.start(1, &[]);
    let mut good = cluster.client(1);
    good.write(1);
    let too_long = ((FRAME_BYTES_MAX + 1) as u32).to_be_bytes();
    for garbage in [&b"GET / HTTP/1.1\r\n\r\n"[..], &too_long, b"\0\0\0\x0anot quorate", &[0; 400]]
    {
        let mut stream = TcpStream::connect(cluster.address(1)).expect("it listens");
        stream.write_all(garbage).expect("it is sent");
        assert_closed(stream);
    }
    let mut stranger = Client::connect(&cluster.address(1));
    stranger.send(&(u64::MAX, "no question"));
    assert_closed(stranger.stream);
    let peer = Client::greeting(&cluster.address(1), Origin::Peer(7));
    assert_closed(peer.stream);
    assert_eq!(good.read(), Some(1));
    let log = node.log();
    assert!(log.matches("connection closed").count() >= 5, "{log}");
    assert!(log.contains("is not a valid request"), "{log}");
    node.stop();
}

/// Asserts that the connection was closed, cleanly or by a reset.
fn assert_closed(mut stream: TcpStream) {
    let mut bytes = Vec::new();
    match stream.read_to_end(&mut bytes) {
        Ok(_) => assert!(bytes.is_empty(), "it answers {bytes:?}"),
        Err(error) => assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset),
    }
}

#[test]
fn a_node_that_cannot_start_reports_the_reason() {
    let cluster = Cluster::new(2, "r = 1\nw = 1");
    let first = cluster.start(1, &[]);
    let fails = |node, options: &[&str]| {
        let output = cluster.command(node, options).output().expect("it starts");
        assert_eq!(output.status.code(), Some(254));
        String::from_utf8(output.stderr).expect("text")
    };
    let taken = format!("cannot listen on {}: Address already in use", cluster.address(1));
    let error = fails(1, &[]);
    assert!(error.contains(&taken), "{error}");
    let error = fails(2, &["--peer", "n3=127.0.0.1:1"]);
    assert!(error.contains("--peer: no node \"n3\"; expected one of n1, n2"), "{error}");
    std::fs::write(cluster.path("n2"), "in the way").expect("it is writable");
    let error = fails(2, &[]);
    assert!(error.contains(&cluster.path("n2").display().to_string()), "{error}");
    let error = fails(2, &["--parent", "1"]);
    assert!(error.contains("the parent process has exited"), "{error}");
    first.stop();
}

#[test]
fn a_full_disk_stops_a_node_without_losing_acknowledged_writes() {
    let cluster = Cluster::new(1, "r = 1\nw = 1");
    let mut node = cluster.start(1, &[]);
    cluster.client(1).write(1);
    node.order("disk full", "order received order=disk full");
    let mut client = cluster.client(1);
    client.send(&WireRequest { number: 1, process: 1, key: 0, request: Request::Write(2) });
    let status = node.child.wait().expect("it ends");
    assert_eq!(status.code(), Some(254));
    let log = node.log();
    assert!(log.contains("the disk failed: cannot write"), "{log}");
    assert!(log.contains("no storage space"), "{log}");
    let node = cluster.start(1, &["--lose-unsynced"]);
    assert_eq!(cluster.client(1).read(), Some(1), "{}", node.log());
}
