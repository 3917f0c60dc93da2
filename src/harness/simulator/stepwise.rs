//! Running a simulation one step of a node at a time, and what a search can observe in between.

use std::hash::{Hash, Hasher};
use std::mem::discriminant;

use rustc_hash::FxHasher;

use super::Simulation;
use crate::protocol::{Effect, Input, LogStatus, NodeId};
use crate::support::rng::Rng;

/// A node has handled an input.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct NodeStep {
    /// The node.
    pub node: NodeId,
    /// The sender of the input, or else the node itself.
    pub peer: NodeId,
    /// A hash of the types of the input and its effects, without their content. "Wins an election" and "completes a
    /// write quorum" are kinds, though no protocol names them.
    pub kind: u64,
}

impl NodeStep {
    /// The step before its effects are known.
    #[inline]
    pub(super) fn begin(node: NodeId, input: &Input) -> Self {
        let (mut hasher, mut peer) = (FxHasher::with_seed(1), node);
        discriminant(input).hash(&mut hasher);
        match input {
            Input::Request(request) => discriminant(&request.request).hash(&mut hasher),
            Input::Message { from, message } => {
                peer = *from;
                message.hash_type(&mut hasher);
            }
            Input::Persisted { slot, .. } => slot.kind.hash(&mut hasher),
            Input::Timer(timer) => timer.kind.hash(&mut hasher),
        }
        Self { node, peer, kind: hasher.finish() }
    }

    /// Adds the effects as a set: their order and number do not make another kind.
    #[inline]
    pub(super) fn with_effects(self, effects: &[Effect]) -> Self {
        let mut set = 0_u64;
        for effect in effects {
            let mut hasher = FxHasher::with_seed(1);
            discriminant(effect).hash(&mut hasher);
            match effect {
                Effect::Send { message, .. } => message.hash_type(&mut hasher),
                Effect::Persist { slot, .. } => slot.kind.hash(&mut hasher),
                Effect::Reply { reply, .. } => discriminant(reply).hash(&mut hasher),
                Effect::SetTimer { timer, .. } => timer.kind.hash(&mut hasher),
            }
            // Two bits each, as in a Bloom filter.
            let hash = hasher.finish();
            set |= 1 << (hash % 64) | 1 << (hash / 64 % 64);
        }
        Self { kind: super::number((self.kind, set as u32, set >> 32)), ..self }
    }
}

impl Simulation {
    /// Sets whether `next` also returns after each step that has effects.
    pub fn set_stepwise(&mut self, is_stepwise: bool) {
        (self.is_stepwise, self.step) = (is_stepwise, None);
    }

    /// The step after which `next` has returned. The simulation does not continue before it is taken.
    pub fn take_step(&mut self) -> Option<NodeStep> {
        self.step.take()
    }

    /// Draws all further latencies, losses and timers from another source of randomness.
    pub fn reseed(&mut self, rng: &mut Rng) {
        let Self { network_rng, client_rng, disk_rng, timer_rng, .. } = self;
        for own in [network_rng, client_rng, disk_rng, timer_rng] {
            *own = rng.split();
        }
    }

    /// The role and the log of each node; `None` if it is down, or if the protocol has no leader.
    pub fn log_statuses(&self) -> impl Iterator<Item = Option<LogStatus>> + Clone {
        self.hosts.iter().map(|host| host.log_status())
    }
}
