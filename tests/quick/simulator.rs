//! The simulator: the effect of each fault, with exact times.

use quorate_harness::client::{Action, Operation, Response};
use quorate_harness::latency::Latency;
use quorate_harness::nemesis::FaultAction;
use quorate_harness::protocol::{Configuration, Durability, NodeId, Protocol};
use quorate_harness::simulator::{NetworkSettings, SimSettings, Simulation};
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{MILLISECOND, Nanos, SECOND};
use quorate_harness::world::{Bandwidth, Completion, World};

const CLIENT: Nanos = MILLISECOND;
const LINK: Nanos = 5 * MILLISECOND;
const SYNC: Nanos = 2 * MILLISECOND;
const TIMEOUT: Nanos = 100 * MILLISECOND;

/// Round trip between a client and a node.
const ASK: Nanos = 2 * CLIENT;
/// Round trip between two nodes.
const ROUND: Nanos = 2 * LINK;

fn configuration(protocol: Protocol) -> Configuration {
    Configuration::new(protocol, 3, 2, 2)
}

fn settings() -> SimSettings {
    SimSettings {
        network: NetworkSettings::of(Latency::Constant(LINK)),
        client_latency: Latency::Constant(CLIENT),
        sync_latency: Latency::Constant(SYNC),
        timeout: TIMEOUT,
    }
}

/// Clients wait for as long as twenty ballots of CASPaxos take.
fn patient() -> SimSettings {
    SimSettings { timeout: 20 * 2 * (ROUND + SYNC), ..settings() }
}

/// A client with one operation at a time.
struct Client {
    world: Simulation,
    process: u32,
}

impl Client {
    fn of(config: Configuration, settings: &SimSettings) -> Self {
        Self { world: Simulation::new(config, settings, Seed(1)), process: 0 }
    }

    fn new(protocol: Protocol) -> Self {
        Self::of(configuration(protocol), &settings())
    }

    fn begin(&mut self, node: NodeId, action: Action) {
        self.process += 1;
        self.world.invoke(self.process, node, Operation { key: 0, action });
    }

    /// The next response, and the time until it arrives.
    fn wait(&mut self) -> (Response, Nanos) {
        let begun = self.world.now();
        let (_, Completion { process, response }) = self.world.next(Nanos::MAX).expect("an answer");
        assert_eq!(process, self.process);
        (response, self.world.now() - begun)
    }

    fn ask(&mut self, node: NodeId, action: Action) -> (Response, Nanos) {
        self.begin(node, action);
        self.wait()
    }

    fn write(&mut self, node: NodeId, value: i64) -> (Response, Nanos) {
        self.ask(node, Action::Write(value))
    }

    fn read(&mut self, node: NodeId) -> Response {
        self.ask(node, Action::Read).0
    }

    fn pass(&mut self, time: Nanos) {
        let until = self.world.now() + time;
        assert_eq!(self.world.next(until), None);
        assert_eq!(self.world.now(), until);
    }
}

fn cut(cuts: &[(NodeId, NodeId)]) -> FaultAction {
    FaultAction::Cut(cuts.to_vec())
}

fn crash(nodes: &[NodeId], lose_unsynced: bool) -> FaultAction {
    FaultAction::Kill { nodes: nodes.to_vec(), lose_unsynced }
}

/// All links of node 0, in both directions.
const AROUND_NODE_0: [(NodeId, NodeId); 4] = [(0, 1), (1, 0), (0, 2), (2, 0)];

#[test]
fn operations_take_as_long_as_their_messages_and_syncs() {
    let mut lww = Client::new(Protocol::Lww);
    assert_eq!(lww.write(0, 1), (Response::Written, ASK + ROUND + SYNC));
    assert_eq!(lww.ask(1, Action::Read), (Response::Value(Some(1)), ASK + ROUND));
    let mut abd = Client::new(Protocol::Abd);
    assert_eq!(abd.ask(0, Action::Read), (Response::Value(None), ASK + ROUND));
    assert_eq!(abd.write(0, 1), (Response::Written, ASK + 2 * ROUND + SYNC));
    abd.pass(TIMEOUT);
    // Replicas acknowledge a value at once if it is already synced.
    assert_eq!(abd.ask(1, Action::Read), (Response::Value(Some(1)), ASK + 2 * ROUND));
}

#[test]
fn a_partitioned_node_times_out_until_the_partition_heals() {
    let directions: [&[(NodeId, NodeId)]; 3] =
        [&AROUND_NODE_0, &[(0, 1), (0, 2)], &[(1, 0), (2, 0)]];
    for cuts in directions {
        let mut client = Client::new(Protocol::Lww);
        assert!(client.world.apply(&cut(cuts)));
        assert!(!client.world.apply(&cut(cuts)), "it is already partitioned");
        assert_eq!(client.ask(0, Action::Read), (Response::TimedOut, TIMEOUT));
        assert!(client.world.traffic().cut >= 2);
        assert_eq!(client.read(1), Response::Value(None), "the others have a quorum");
        assert!(client.world.apply(&FaultAction::Heal(cuts.to_vec())));
        assert_eq!(client.read(0), Response::Value(None));
    }
}

#[test]
fn a_partition_drops_messages_in_flight() {
    let mut client = Client::new(Protocol::Lww);
    client.begin(0, Action::Read);
    client.pass(CLIENT + LINK / 2);
    client.world.apply(&cut(&AROUND_NODE_0));
    client.world.apply(&FaultAction::Heal(AROUND_NODE_0.to_vec()));
    assert_eq!(client.wait().0, Response::Value(None), "the partition healed before the arrival");
    client.begin(0, Action::Read);
    client.pass(CLIENT + LINK / 2);
    client.world.apply(&cut(&AROUND_NODE_0));
    assert_eq!(client.wait().0, Response::TimedOut);
}

#[test]
fn a_fault_can_follow_right_after_a_message() {
    let mut client = Client::new(Protocol::Lww);
    client.write(0, 1);
    assert_eq!(client.world.message_kinds(), ["store", "stored"]);
    client.begin(1, Action::Write(2));
    client.world.await_message(Some("store"));
    assert_eq!(client.world.next(Nanos::MAX), None);
    let link = client.world.take_awaited().expect("a replica has received the value");
    assert_eq!(link.0, 1, "the coordinator has sent it");
    client.world.apply(&crash(&[1], false));
    assert_eq!(client.wait().0, Response::ConnectionLost);
    client.world.await_message(Some("store"));
    client.world.await_message(None);
    assert_eq!(client.write(2, 3).0, Response::Written, "no message is awaited any more");
}

#[test]
fn a_crash_breaks_connections_and_refuses_new_ones() {
    let mut client = Client::new(Protocol::Lww);
    client.begin(0, Action::Write(1));
    client.pass(CLIENT + LINK);
    assert!(client.world.apply(&crash(&[0], true)));
    assert!(!client.world.apply(&crash(&[0], true)), "it is down already");
    assert_eq!(client.wait(), (Response::ConnectionLost, CLIENT));
    assert_eq!(client.write(0, 2), (Response::Refused, ASK));
    assert_eq!(client.read(1), Response::Value(Some(1)), "the other replicas have the write");
    assert!(client.world.apply(&FaultAction::Start(vec![0])));
    assert_eq!(client.read(0), Response::Value(Some(1)));
}

#[test]
fn a_restart_keeps_synced_writes_and_unsynced_ones_if_configured() {
    let durability = [Durability::SyncBeforeAck, Durability::AckBeforeSync];
    for (durability, lose_unsynced) in durability.into_iter().flat_map(|d| [(d, false), (d, true)])
    {
        let config = Configuration { durability, ..configuration(Protocol::Lww) };
        let slow_disk = SimSettings { sync_latency: Latency::Constant(TIMEOUT / 2), ..settings() };
        let mut client = Client::of(config, &slow_disk);
        assert_eq!(client.write(0, 1).0, Response::Written);
        let all = vec![0, 1, 2];
        client.world.apply(&crash(&all, lose_unsynced));
        client.world.apply(&FaultAction::Start(all));
        let kept = durability == Durability::SyncBeforeAck || !lose_unsynced;
        let read = client.read(0);
        assert_eq!(read, Response::Value(kept.then_some(1)), "{durability:?}, {lose_unsynced}");
    }
}

#[test]
fn a_paused_node_continues_after_a_resume() {
    let mut client = Client::new(Protocol::Lww);
    client.begin(0, Action::Write(1));
    client.pass(CLIENT + LINK);
    assert!(client.world.apply(&FaultAction::Pause(vec![0])));
    assert!(!client.world.apply(&FaultAction::Pause(vec![0])), "it is paused already");
    client.pass(TIMEOUT / 2);
    assert!(client.world.apply(&FaultAction::Resume(vec![0])));
    assert_eq!(client.wait(), (Response::Written, CLIENT), "the answers were waiting for it");
    client.world.apply(&FaultAction::Pause(vec![0]));
    assert_eq!(client.write(0, 2), (Response::TimedOut, TIMEOUT));
    assert!(!client.world.apply(&FaultAction::Start(vec![0])), "it is not down");
    assert!(client.world.apply(&crash(&[0], false)), "paused nodes can crash");
    assert!(!client.world.apply(&FaultAction::Resume(vec![0])), "it is down");
}

#[test]
fn writes_with_a_slow_clock_are_lost() {
    let skew = FaultAction::SetClocks(vec![(0, -(TIMEOUT as i64))]);
    let mut client = Client::new(Protocol::Lww);
    assert_eq!(client.write(1, 1).0, Response::Written);
    assert!(client.world.apply(&skew));
    assert_eq!(client.write(0, 2).0, Response::Written);
    assert_eq!(client.read(2), Response::Value(Some(1)));
    assert!(client.world.apply(&FaultAction::SetClocks(vec![(0, 0)])));
    assert!(!client.world.apply(&FaultAction::SetClocks(vec![(0, 0)])), "it has no offset");
    assert_eq!(client.write(0, 3).0, Response::Written);
    assert_eq!(client.read(2), Response::Value(Some(3)));
}

#[test]
fn slow_links_multiply_latencies_by_their_factor() {
    let links = AROUND_NODE_0.to_vec();
    let mut client = Client::new(Protocol::Lww);
    assert!(client.world.apply(&FaultAction::SlowLinks { links: links.clone(), factor: 4 }));
    assert_eq!(client.ask(0, Action::Read).1, ASK + 4 * ROUND);
    assert_eq!(client.ask(1, Action::Read).1, ASK + ROUND, "the link to node 2 is not slow");
    assert!(client.world.apply(&FaultAction::SlowLinks { links, factor: 1 }));
    assert_eq!(client.ask(0, Action::Read).1, ASK + ROUND);
}

#[test]
fn slow_disks_multiply_sync_times_by_their_factor() {
    let nodes = vec![1, 2];
    let mut client = Client::new(Protocol::Lww);
    assert!(client.world.apply(&FaultAction::SlowDisks { nodes: nodes.clone(), factor: 4 }));
    assert_eq!(client.write(0, 1).1, ASK + ROUND + 4 * SYNC);
    assert!(client.world.apply(&FaultAction::SlowDisks { nodes: nodes.clone(), factor: 1 }));
    assert!(!client.world.apply(&FaultAction::SlowDisks { nodes, factor: 1 }), "they are not slow");
    client.pass(TIMEOUT);
    assert_eq!(client.write(0, 2).1, ASK + ROUND + SYNC);
}

#[test]
fn nodes_with_full_disks_stop_at_the_next_write() {
    let nodes = vec![1, 2];
    let full = FaultAction::FillDisks(nodes.clone());
    let free = FaultAction::FreeDisks(nodes);
    let mut client = Client::new(Protocol::Lww);
    assert_eq!(client.write(0, 1).0, Response::Written);
    client.pass(TIMEOUT);
    assert!(client.world.apply(&full));
    assert!(!client.world.apply(&full), "they are full already");
    assert_eq!(client.read(1), Response::Value(Some(1)), "reads need no space");
    assert_eq!(client.write(0, 2).0, Response::TimedOut);
    assert_eq!(client.read(1), Response::Refused);
    assert!(client.world.apply(&free));
    assert!(!client.world.apply(&free), "there is space already");
    assert_eq!(client.read(1), Response::Value(Some(2)), "from node 0, which had space");
    assert_eq!(client.write(1, 3).0, Response::Written);
    // A node that was restarted while its disk is full stops again.
    assert!(client.world.apply(&full));
    assert_eq!(client.write(0, 4).0, Response::TimedOut);
    assert!(client.world.apply(&FaultAction::Start(vec![1])));
    assert_eq!(client.read(1), Response::Value(Some(4)));
    assert_eq!(client.write(1, 5).0, Response::ConnectionLost);
    assert!(client.world.apply(&free));
    assert_eq!(client.write(1, 6).0, Response::Written);
}

#[test]
fn latencies_can_be_set_per_link() {
    let links = vec![(0, 1, Latency::Constant(MILLISECOND)), (1, 0, Latency::Constant(0))];
    let network = NetworkSettings { links, ..settings().network };
    let mut client =
        Client::of(configuration(Protocol::Lww), &SimSettings { network, ..settings() });
    assert_eq!(client.ask(0, Action::Read).1, ASK + MILLISECOND);
    assert_eq!(client.ask(2, Action::Read).1, ASK + ROUND);
}

#[test]
fn messages_share_the_bandwidth_of_a_link() {
    // One second per byte, so that times show sizes.
    let network = NetworkSettings { bandwidth: Some(Bandwidth(1)), ..settings().network };
    let settings = SimSettings { network, timeout: 1000 * SECOND, ..settings() };
    let mut narrow = Client::of(configuration(Protocol::Lww), &settings);
    let alone = narrow.ask(0, Action::Read).1;
    let bytes = (alone - ASK - ROUND) / SECOND;
    assert_eq!(alone, ASK + ROUND + bytes * SECOND);
    assert!(bytes > 2, "a request and a response of {bytes} bytes");
    // With two requests at a time, the second one is sent after the first.
    let mut narrow = Client::of(configuration(Protocol::Lww), &settings);
    let both = narrow.world.now();
    narrow.begin(0, Action::Read);
    narrow.begin(0, Action::Read);
    let answers = [(); 2].map(|()| narrow.world.next(Nanos::MAX).expect("an answer").0 - both);
    assert_eq!(answers[0], alone);
    assert!(answers[1] > alone, "{answers:?}");
    // A slow link also has less bandwidth.
    let mut slow = Client::of(configuration(Protocol::Lww), &settings);
    assert!(slow.world.apply(&FaultAction::SlowLinks { links: AROUND_NODE_0.to_vec(), factor: 3 }));
    assert_eq!(slow.ask(0, Action::Read).1, ASK + 3 * (ROUND + bytes * SECOND));
}

#[test]
fn lost_messages_never_arrive_and_duplicates_have_no_effect() {
    let network = NetworkSettings { loss: 1.0, ..settings().network };
    let mut lossy =
        Client::of(configuration(Protocol::Lww), &SimSettings { network, ..settings() });
    assert_eq!(lossy.ask(0, Action::Read), (Response::TimedOut, TIMEOUT));
    let traffic = lossy.world.traffic();
    assert_eq!((traffic.messages, traffic.lost), (2, 2));

    let network = NetworkSettings { duplication: 1.0, ..settings().network };
    let mut doubling =
        Client::of(configuration(Protocol::Abd), &SimSettings { network, ..settings() });
    assert_eq!(doubling.write(0, 1), (Response::Written, ASK + 2 * ROUND + SYNC));
    assert_eq!(doubling.read(1), Response::Value(Some(1)));
    doubling.pass(TIMEOUT);
    let traffic = doubling.world.traffic();
    assert_eq!(traffic.messages, traffic.duplicated);
}

#[test]
fn simultaneous_compare_and_sets_of_caspaxos_all_get_their_true_answer() {
    let mut cluster = Client::of(configuration(Protocol::CasPaxos), &patient());
    for round in 0..20 {
        // Each begins while the one before is being accepted, and preempts it.
        let mut responses = Vec::new();
        for node in 0..3 {
            let expected = (round > 0).then_some(round - 1);
            cluster.begin(node, Action::Cas { expected, new: round });
            let until = cluster.world.now() + round as Nanos * MILLISECOND;
            responses.extend(std::iter::from_fn(|| cluster.world.next(until)));
        }
        while responses.len() < 3 {
            responses.extend(cluster.world.next(Nanos::MAX));
        }
        let count = |response| responses.iter().filter(|(_, it)| it.response == response).count();
        let counts = (count(Response::Written), count(Response::Differs(Some(round))));
        assert_eq!(counts, (1, 2), "round {round}: {responses:?}");
    }
}

#[test]
fn caspaxos_serves_every_client_of_a_contended_key() {
    let mut world = Simulation::new(configuration(Protocol::CasPaxos), &patient(), Seed(1));
    let write = |value| Operation { key: 0, action: Action::Write(value) };
    for process in 0..12 {
        world.invoke(process, (process % 3) as NodeId, write(0));
    }
    for value in 1..300 {
        let (_, Completion { process, response }) = world.next(Nanos::MAX).expect("an answer");
        assert_eq!(response, Response::Written, "write {value}");
        world.invoke(process, (process % 3) as NodeId, write(value));
    }
}

#[test]
fn caspaxos_repeats_a_lost_ballot_for_which_requests_wait() {
    let mut cluster = Client::new(Protocol::CasPaxos);
    cluster.world.apply(&cut(&AROUND_NODE_0));
    assert_eq!(cluster.write(0, 1).0, Response::TimedOut);
    cluster.world.apply(&FaultAction::Heal(AROUND_NODE_0.to_vec()));
    assert_eq!(cluster.write(0, 2).0, Response::Written);
    assert_eq!(cluster.read(1), Response::Value(Some(2)));
}
