//! Faults have the same effect in the simulator and in live worlds.

use quorate_harness::client::{Action, Response};
use quorate_harness::latency::Latency;
use quorate_harness::nemesis::FaultAction;
use quorate_harness::protocol::{Configuration, Protocol};
use quorate_harness::simulator::{NetworkSettings, SimSettings, Simulation};
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::MILLISECOND;
use quorate_harness::world::{World, WorldKind};

use super::left::is_possible;
use super::world::Client;

/// Injects every kind of fault except slow links. During a fault, the client asks once; after a recovery, which takes a
/// moment, it retries.
fn story<W: World>(mut client: Client<W>) -> Vec<Response> {
    let mut learned = Vec::new();
    learned.push(client.insist(0, Action::Write(1)));
    client.apply(&FaultAction::Kill { nodes: vec![2], lose_unsynced: true });
    learned.push(client.ask(2, Action::Read));
    learned.push(client.insist(0, Action::Write(2)));
    client.apply(&FaultAction::Kill { nodes: vec![1], lose_unsynced: false });
    learned.push(client.ask(0, Action::Write(3)));
    client.apply(&FaultAction::Start(vec![1, 2]));
    learned.push(client.insist(2, Action::Read));
    let cuts = vec![(0, 1), (1, 0), (0, 2), (2, 0)];
    client.apply(&FaultAction::Cut(cuts.clone()));
    learned.push(client.ask(0, Action::Read));
    learned.push(client.insist(1, Action::Write(4)));
    client.apply(&FaultAction::Heal(cuts));
    learned.push(client.insist(0, Action::Read));
    client.apply(&FaultAction::Pause(vec![0]));
    learned.push(client.ask(0, Action::Read));
    learned.push(client.insist(2, Action::Write(6)));
    client.apply(&FaultAction::Resume(vec![0]));
    client.apply(&FaultAction::SetClocks(vec![(1, -1_000_000_000)]));
    learned.push(client.insist(1, Action::Write(7)));
    learned.push(client.insist(0, Action::Read));
    learned
}

fn simulated() -> Vec<Response> {
    let settings = SimSettings {
        network: NetworkSettings { reordering: false, ..NetworkSettings::of(Latency::Constant(0)) },
        client_latency: Latency::Constant(MILLISECOND),
        sync_latency: Latency::Constant(0),
        timeout: 300 * MILLISECOND,
    };
    let config = Configuration::new(Protocol::Abd, 3, 2, 2);
    story(Client::of(Simulation::new(config, &settings, Seed(1))))
}

#[test]
fn faults_have_the_same_effect_in_every_world() {
    use Response::{Refused, TimedOut, Value, Written};
    let expected = [
        Written,
        Refused,
        Written,
        // The write is lost: it starts by querying a majority, which does not exist.
        TimedOut,
        Value(Some(2)),
        TimedOut,
        Written,
        Value(Some(4)),
        TimedOut,
        Written,
        Written,
        Value(Some(7)),
    ];
    assert_eq!(simulated(), expected);
    let live =
        |kind| story(Client::in_world(kind, "r = 2\nw = 2", "300ms", "latency = \"constant 0ms\""));
    assert_eq!(live(WorldKind::Processes), expected);
    if is_possible() {
        assert_eq!(live(WorldKind::Netns), expected);
    }
}
