//! Requests that wait for a response.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use quorate_harness::protocol::{ClientReply, ClientRequest, NodeId, RequestId};
use rustc_hash::FxHashMap;
use tokio::sync::mpsc;

use super::wire::{Answer, WireRequest};

/// Client requests without a response.
#[derive(Debug)]
pub(super) struct Waiting {
    /// The upper half of request ids, unique to this start of this node.
    start: u64,
    count: u32,
    /// How long a request is kept.
    timeout: Duration,
    clients: FxHashMap<RequestId, (u64, mpsc::Sender<Answer>)>,
    /// The timeout of each request, in the order of arrival.
    deadlines: VecDeque<(Instant, RequestId)>,
}

impl Waiting {
    pub(super) fn new(id: NodeId, incarnation: u32, timeout: Duration) -> Self {
        let start = (u64::from(id) << 58) | (u64::from(incarnation & 0x03ff_ffff) << 32);
        Self { start, count: 0, timeout, clients: FxHashMap::default(), deadlines: VecDeque::new() }
    }

    /// Registers a request, and gives it an id.
    pub(super) fn begin(
        &mut self,
        ask: WireRequest,
        answers: mpsc::Sender<Answer>,
    ) -> ClientRequest {
        let now = Instant::now();
        while let Some((at, id)) = self.deadlines.front()
            && *at <= now
        {
            self.clients.remove(id);
            self.deadlines.pop_front();
        }
        self.count = self.count.wrapping_add(1);
        let id = RequestId(self.start | u64::from(self.count));
        self.clients.insert(id, (ask.number, answers));
        self.deadlines.push_back((now + self.timeout, id));
        ClientRequest { id, process: ask.process, key: ask.key, request: ask.request }
    }

    /// Responds to a request, unless it has timed out.
    pub(super) fn answer(&mut self, id: RequestId, reply: ClientReply) {
        if let Some((number, answers)) = self.clients.remove(&id)
            && answers.try_send(Answer { number, reply }).is_err()
        {
            tracing::debug!("a client is not reading its responses");
        }
    }
}
