//! Measures the latencies of the nodes of a cluster that already runs.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use quorate_databases::driver::{AnyClient, Existing, Volume};
use quorate_harness::client::{Action, Client as _, Operation, Request, Response};
use quorate_harness::protocol::{NodeId, Object, Value};
use quorate_harness::support::time::Nanos;
use quorate_harness::world::LiveError;
use quorate_workload::LiveSettings;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::{ExistingNodes, MAX_WAIT, test_data};
use crate::world::RunPaths;

/// The latencies of a node, as a client on this machine sees them, in nanoseconds.
#[derive(Debug, Clone, Default)]
pub struct NodeLatencies {
    /// The times to open a TCP connection, which takes one round trip.
    pub connects: Vec<Nanos>,
    /// Those of successful reads.
    pub reads: Vec<Nanos>,
    /// Those of successful writes.
    pub writes: Vec<Nanos>,
}

/// Measures the latencies of all nodes, one after the other, with this many operations of each kind. Calls `watch` before
/// each node with the number of previous ones.
pub fn measure(
    existing: &Existing,
    place: &RunPaths,
    samples: u32,
    watch: &mut dyn FnMut(u64),
) -> Result<Vec<NodeLatencies>, LiveError> {
    let real = &existing.real;
    let (port, object) = (test_data(real).port(), real.system.facts().objects[0]);
    let keys = existing.nodes.len() as u64;
    let volume = Volume {
        keys,
        writes: keys * (u64::from(samples) + 1),
        value_size: 0,
        is_appended: object != Object::Register,
        connections: 1,
        clients: 1,
        repetitions: 1,
    };
    let nodes = ExistingNodes::start(existing, place, LiveSettings::USUAL, &volume)?;
    let mut all = Vec::new();
    for node in nodes.cluster.ids().take_while(|_| !place.cancel.is_requested()) {
        watch(node.into());
        let address = nodes.cluster.node(node).at(port);
        let sampling = sample(nodes.clients.client(), object, node, address, samples);
        // Each operation has a time limit.
        let answer = nodes.requests.answer(sampling, Duration::MAX).recv();
        all.push(answer.unwrap_or_default());
        nodes.guard.confirm(&nodes.requests)?;
    }
    Ok(all)
}

async fn sample(
    mut client: AnyClient,
    object: Object,
    node: NodeId,
    address: SocketAddr,
    samples: u32,
) -> NodeLatencies {
    let mut latencies = NodeLatencies::default();
    let elapsed = |begin: Instant| begin.elapsed().as_nanos() as Nanos;
    // The first operations open connections.
    for place in 0..=samples {
        let begin = Instant::now();
        if let Ok(Ok(_)) = timeout(MAX_WAIT, TcpStream::connect(address)).await {
            latencies.connects.push(elapsed(begin));
        }
        let value = Value::from(place) + 1;
        let both = [
            (Action::write_of(object, value), &mut latencies.writes),
            (Action::read_of(object), &mut latencies.reads),
        ];
        for (action, times) in both {
            let operation = Operation { key: node.into(), action };
            let begin = Instant::now();
            let response =
                timeout(MAX_WAIT, client.invoke(Request { process: 0, node, operation })).await;
            let is_ok = matches!(
                response,
                Ok(Response::Value(_)
                    | Response::ValueAt(..)
                    | Response::Corrupt(_)
                    | Response::Written
                    | Response::WrittenAt(_))
            );
            if response.is_err() {
                client.disconnect();
            } else if is_ok && place > 0 {
                times.push(elapsed(begin));
            }
        }
    }
    latencies
}
