//! The capacity of simulated nodes: each request and each message takes time on a core, and waits for one in a queue.

use super::{Event, Simulation};
use crate::latency::{Latency, Sampler};
use crate::protocol::{Input, Request};
use crate::support::rng::{Rng, Seed};
use crate::support::time::{Nanos, SECOND};

/// The standard deviation of the logarithm of a service time.
const SPREAD: f64 = 0.4;

/// The median times that a node spends on its inputs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ServiceTimes {
    /// On a read of a client.
    pub read: Nanos,
    /// On any other request of a client.
    pub write: Nanos,
    /// On a message of another node.
    pub message: Nanos,
    /// The number of inputs that it works on at once; 0 for unlimited capacity, where nothing takes time.
    pub cores: u16,
}

/// The cores of all nodes.
#[derive(Debug, Clone)]
pub(super) struct Processors {
    times: ServiceTimes,
    /// Draws a service time with a median of one second.
    spread: Sampler,
    rng: Rng,
    /// For each node, when each of its cores has done all the work that has arrived.
    free_at: Vec<Vec<Nanos>>,
}

impl Processors {
    /// When a node is done with work that arrives now.
    fn finish(&mut self, now: Nanos, node: usize, median: Nanos) -> Nanos {
        let factor = self.spread.draw(&mut self.rng) as f64 / SECOND as f64;
        let Some(core) = self.free_at[node].iter_mut().min() else { return now };
        *core = now.max(*core) + (median as f64 * factor) as Nanos;
        *core
    }
}

impl Simulation {
    /// Makes the nodes take time for their work from now on.
    pub fn set_service_times(&mut self, times: ServiceTimes, seed: Seed) {
        self.processors = (times.cores > 0).then(|| {
            Box::new(Processors {
                times,
                spread: Sampler::new(Latency::LogNormal(SECOND, SPREAD)),
                rng: seed.fork("service"),
                free_at: vec![vec![0; times.cores.into()]; self.hosts.len()],
            })
        });
    }

    /// Queues an input at its node. Returns the event if it is due now.
    pub(super) fn serve(&mut self, event: usize) -> Option<usize> {
        let processors = self.processors.as_mut()?;
        let ServiceTimes { read, write, message, .. } = processors.times;
        let (node, median) = match self.queue[event] {
            Event::Served(served) => {
                self.queue.release(event);
                return Some(served);
            }
            Event::Input { to, input: Input::Message { from, .. } } if from != to => (to, message),
            Event::Input { to, input: Input::Request(request) } => {
                (to, if request.request == Request::Read { read } else { write })
            }
            _ => return Some(event),
        };
        let at = processors.finish(self.now, node.into(), median);
        self.queue.push(at, Event::Served(event));
        None
    }
}
