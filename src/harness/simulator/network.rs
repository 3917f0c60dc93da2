//! The simulated links between nodes: latency, loss, duplication and bandwidth.

use rand::Rng as _;

use crate::latency::{Latency, Sampler};
use crate::protocol::NodeId;
use crate::support::rng::Rng;
use crate::support::time::Nanos;
use crate::world::{Bandwidth, Traffic};

/// How the network behaves without faults.
#[derive(Debug, Clone, PartialEq)]
pub struct NetworkSettings {
    /// One-way latency of every link that `links` does not list.
    pub latency: Latency,
    /// Links with their own latency: from, to, latency.
    pub links: Vec<(NodeId, NodeId, Latency)>,
    /// Probability that a message is lost.
    pub loss: f64,
    /// Probability that a message is delivered twice.
    pub duplication: f64,
    /// Whether a message may overtake an earlier one on the same link.
    pub reordering: bool,
    /// Bandwidth of each link; `None` if unlimited.
    pub bandwidth: Option<Bandwidth>,
}

impl NetworkSettings {
    /// Links with this latency, and no loss, duplication or bandwidth limit.
    pub fn of(latency: Latency) -> Self {
        let (links, bandwidth) = (Vec::new(), None);
        Self { latency, links, loss: 0.0, duplication: 0.0, reordering: true, bandwidth }
    }
}

/// One direction of a link.
#[derive(Debug, Clone)]
struct Link {
    sampler: usize,
    cut: bool,
    /// Factor on latency and transmission time.
    slowness: u32,
    /// When the last message in flight arrives.
    busy_until: Nanos,
    /// When the last byte in the send queue has left.
    free_at: Nanos,
}

impl Link {
    fn fresh() -> Self {
        Self { sampler: 0, cut: false, slowness: 1, busy_until: 0, free_at: 0 }
    }

    /// When the last byte of a message has left, after all earlier messages.
    fn transmit(&mut self, now: Nanos, transmission: Nanos) -> Nanos {
        let transmission = transmission.saturating_mul(u64::from(self.slowness));
        self.free_at = self.free_at.max(now).saturating_add(transmission);
        self.free_at
    }

    /// When a message arrives whose last byte has left at `sent`.
    #[inline]
    fn arrival(&mut self, sent: Nanos, latency: Nanos, may_overtake: bool) -> Nanos {
        let at = sent + latency.saturating_mul(u64::from(self.slowness));
        if may_overtake {
            return at;
        }
        self.busy_until = at.max(self.busy_until);
        self.busy_until
    }
}

#[derive(Debug, Clone)]
pub struct Network {
    n: usize,
    links: Vec<Link>,
    samplers: Vec<Sampler>,
    /// Probabilities in units of 2^-32.
    loss: u64,
    duplication: u64,
    reordering: bool,
    bandwidth: Option<Bandwidth>,
    pub traffic: Traffic,
}

impl Network {
    pub fn new(n: u16, settings: &NetworkSettings) -> Self {
        let n = usize::from(n);
        let mut samplers = vec![Sampler::new(settings.latency)];
        let mut links = vec![Link::fresh(); n * n];
        for (from, to, latency) in &settings.links {
            links[usize::from(*from) * n + usize::from(*to)].sampler = samplers.len();
            samplers.push(Sampler::new(*latency));
        }
        let parts = |share: f64| (share * 4_294_967_296.0) as u64;
        Self {
            n,
            links,
            samplers,
            loss: parts(settings.loss),
            duplication: parts(settings.duplication),
            reordering: settings.reordering,
            bandwidth: settings.bandwidth,
            traffic: Traffic::default(),
        }
    }

    fn link(&mut self, from: NodeId, to: NodeId) -> &mut Link {
        &mut self.links[usize::from(from) * self.n + usize::from(to)]
    }

    pub fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.links[usize::from(from) * self.n + usize::from(to)].cut
    }

    /// Cuts or heals a link. False if unchanged.
    pub fn set_cut(&mut self, from: NodeId, to: NodeId, cut: bool) -> bool {
        std::mem::replace(&mut self.link(from, to).cut, cut) != cut
    }

    /// Sets the slowdown factor of a link. False if unchanged.
    pub fn set_slowness(&mut self, from: NodeId, to: NodeId, slowness: u32) -> bool {
        std::mem::replace(&mut self.link(from, to).slowness, slowness) != slowness
    }

    /// Whether message sizes matter.
    pub fn weighs(&self) -> bool {
        self.bandwidth.is_some()
    }

    /// The arrival times of a message that is sent now: none, one, or two if it is duplicated.
    #[inline]
    pub fn send(
        &mut self,
        now: Nanos,
        (from, to): (NodeId, NodeId),
        bytes: u64,
        rng: &mut Rng,
    ) -> [Option<Nanos>; 2] {
        self.traffic.messages += 1;
        let link = &mut self.links[usize::from(from) * self.n + usize::from(to)];
        if link.cut {
            self.traffic.cut += 1;
            return [None, None];
        }
        if self.loss > 0 && u64::from(rng.next_u32()) < self.loss {
            self.traffic.lost += 1;
            return [None, None];
        }
        let sent = self.bandwidth.map_or(now, |it| link.transmit(now, it.transmission(bytes)));
        let sampler = &self.samplers[link.sampler];
        let first = link.arrival(sent, sampler.draw(rng), self.reordering);
        if self.duplication > 0 && u64::from(rng.next_u32()) < self.duplication {
            self.traffic.duplicated += 1;
            return [Some(first), Some(link.arrival(sent, sampler.draw(rng), self.reordering))];
        }
        [Some(first), None]
    }
}
