//! Operations whose clients have levels of their own, or retry.
//!
//! The coordinator retries on behalf of the client. So a history has one operation, as the application sees it.

use super::message::OpId;
use super::participants::{Need, Participants};
use super::{Phases, RETRY};
use crate::protocol::Ring;
use crate::protocol::clients::{ClientGroup, Quorum, Retries};
use crate::protocol::prelude::*;

/// A client retries after the operation timeout divided by this.
const RETRY_SHARE: u64 = 8;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct OwnClient {
    request: ClientRequest,
    /// Those of reads and of writes; `None` for those of the cluster.
    quorums: Option<[Quorum; 2]>,
    replicas: NodeSet,
    retries: Retries,
    restamps: bool,
    has_retried: bool,
}

impl OwnClient {
    /// `None` if the settings of the cluster say all about the operation.
    pub(super) fn of(
        group: Option<ClientGroup>,
        request: ClientRequest,
        config: &Configuration,
        coordinator: NodeId,
    ) -> Option<Box<Self>> {
        // The quorums of a cluster with data centres are fixed when it starts.
        let has_quorums =
            group.is_some() || config.levels.is_some() && config.own.lww.changed_ring().is_some();
        if !has_quorums && config.retries() == Retries::None {
            return None;
        }
        let group = group.unwrap_or_default();
        let ring = config.own.lww.changed_ring().unwrap_or_else(|| Ring::of(config));
        Some(Box::new(Self {
            request,
            quorums: has_quorums.then(|| group.quorums(config, ring, coordinator, request.key)),
            replicas: ring.replicas(request.key),
            retries: group.retries(config),
            restamps: group.restamps(config),
            has_retried: false,
        }))
    }

    pub(super) fn has_quorums(&self) -> bool {
        self.quorums.is_some()
    }

    fn is_lowered(&self) -> bool {
        self.has_retried && self.retries == Retries::Lower
    }

    /// `None` if the quorums of the cluster decide.
    pub(super) fn is_enough(&self, need: Need, answered: NodeSet) -> Option<bool> {
        if self.is_lowered() {
            return Some(!answered.is_empty());
        }
        Some(self.quorums.as_ref()?[need as usize].is_met(answered))
    }

    /// `None` if the settings of the cluster decide.
    pub(super) fn participants(&self, need: Need) -> Option<Participants> {
        let [read, _] = self.quorums.as_ref()?;
        let nodes = if need == Need::Read { read.nodes() } else { self.replicas };
        Some(Participants { contacted: nodes, expected: nodes })
    }
}

impl<P: Phased> Phases<P> {
    /// Sets the timer for the retry of an operation that has just begun, if its client retries.
    pub(super) fn plan_retry(&mut self, op: OpId, cx: &mut Context<'_, Self>) {
        let client = self.pending(op).and_then(|pending| pending.gathered.client.as_ref());
        if client.is_some_and(|client| client.retries != Retries::None) {
            cx.set_timer(cx.timeout() / RETRY_SHARE, 0, Timer { kind: RETRY, number: op.serial });
        }
    }

    /// Retries the operation with this serial number, unless it has ended.
    pub(super) fn retry(&mut self, serial: u64, cx: &mut Context<'_, Self>) {
        let mut slots = self.slots.iter_mut().enumerate();
        let found = slots
            .find_map(|(slot, it)| Some((slot, it.as_mut().filter(|it| it.serial == serial)?)));
        let Some((slot, pending)) = found else { return };
        let Some(client) = &mut pending.gathered.client else { return };
        client.has_retried = true;
        let op = OpId { serial, slot: slot as u32 };
        if client.is_lowered() && !pending.gathered.nodes.is_empty() {
            return self.go_on(op, cx);
        }
        let phase = match client.request.request {
            Request::Write(value) if client.restamps => {
                self.protocol.write(cx.now, client.request.process, value).1
            }
            _ => pending.phase.clone(),
        };
        self.ask(op, phase, cx);
    }
}
