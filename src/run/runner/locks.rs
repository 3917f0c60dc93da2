//! Clients of locks. Their next operation depends on the outcome of the last one, which generators do not know: those
//! only choose the locks to acquire.
//!
//! No operation is retried, since each release of unknown outcome can excuse a second holder. A lock may therefore stay
//! held until it expires, or until the generator replaces it.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use quorate_harness::client::{Action, LockAction, Operation, Response};
use quorate_harness::protocol::{Key, Object, Value};
use quorate_workload::Clients;

/// The holder of one in this many leases stalls, as if it were paused, until its successor has written.
const STALL_EVERY: u64 = 4;

/// What the clients of locks remember.
#[derive(Debug, Clone)]
pub(super) struct Locks {
    object: Object,
    /// Whether clients build the locks from registers.
    are_built: bool,
    fencing: bool,
    /// By worker.
    clients: Vec<LockClient>,
    /// The number of leases that were acquired.
    granted: u64,
    /// The highest token that each resource has accepted.
    accepted: BTreeMap<Key, Value>,
}

#[derive(Debug, Clone, Copy, Default)]
struct LockClient {
    /// The next operation on the lock that it holds.
    next: Option<(Key, LockAction)>,
    /// A lease that it lets expire, and the token with which it will write anyway.
    stalled: Option<(Key, Value)>,
    /// The token that its pending compare-and-set would grant.
    claimed: Option<Value>,
    /// Whether it has acquired a lock, and has not released it.
    holds: bool,
}

impl Locks {
    /// `None` if clients use other objects.
    pub(super) fn new(clients: &Clients, are_built: bool) -> Option<Self> {
        let object = clients.registers.object;
        object.is_lock().then(|| Self {
            object,
            are_built,
            fencing: clients.fencing,
            clients: vec![LockClient::default(); clients.count as usize],
            granted: 0,
            accepted: BTreeMap::new(),
        })
    }

    /// The operation that a worker has to perform before it acquires another lock.
    pub(super) fn take_due(&mut self, worker: u32) -> Option<Operation> {
        let client = &mut self.clients[worker as usize];
        let (key, action) = client.next.take().or_else(|| {
            let (key, token) =
                client.stalled.take_if(|(key, token)| self.accepted.get(key) > Some(token))?;
            Some((key, LockAction::Write(token)))
        })?;
        Some(Operation { key, action: Action::Lock(action) })
    }

    /// Whether a worker abandons a lock by beginning this operation. It must then become another process, since a
    /// re-entrant lock rightly lets its holder in again.
    pub(super) fn abandons(&mut self, worker: u32, action: Action) -> bool {
        !self.are_built
            && action == Action::Lock(LockAction::Acquire)
            && std::mem::take(&mut self.clients[worker as usize].holds)
    }

    /// The first request of an operation.
    ///
    /// A fenced mutex that clients build is a register that each acquire and each release increments: it is held while its value is odd,
    /// and that value is the token.
    pub(super) fn request(&self, Operation { key, action }: Operation) -> Operation {
        let action = match (self.are_built, action) {
            (true, Action::Lock(LockAction::Acquire)) => Action::Read,
            (true, Action::Lock(LockAction::Release(token))) => {
                Action::Cas { expected: Some(token), new: token.saturating_add(1) }
            }
            (_, Action::Lock(LockAction::Write(token))) if !self.fencing => Action::Write(token),
            _ => action,
        };
        Operation { key, action }
    }

    /// Handles the response to a request. Returns the next request of the operation, or its result.
    pub(super) fn step(
        &mut self,
        worker: u32,
        Operation { key, action }: Operation,
        response: Response,
    ) -> ControlFlow<Response, Operation> {
        let client = &mut self.clients[worker as usize];
        let claimed = client.claimed.take();
        let was_read =
            self.are_built && action == Action::Lock(LockAction::Acquire) && claimed.is_none();
        let result = match response {
            Response::Value(found) | Response::ValueAt(found, _) if was_read => {
                let count = found.unwrap_or(0);
                if count % 2 == 0 {
                    client.claimed = Some(count + 1);
                    let action = Action::Cas { expected: found, new: count + 1 };
                    return ControlFlow::Continue(Operation { key, action });
                }
                Response::REJECTED
            }
            // The compare-and-set was never sent.
            Response::TimedOut | Response::ConnectionLost if was_read => Response::Refused,
            Response::Written | Response::WrittenAt(_) if claimed.is_some() => {
                Response::Value(claimed)
            }
            Response::Differs(_) => Response::REJECTED,
            response => response,
        };
        self.plan(worker, Operation { key, action }, &result);
        ControlFlow::Break(result)
    }

    /// Decides what a worker does next with its lock.
    fn plan(&mut self, worker: u32, Operation { key, action }: Operation, result: &Response) {
        let client = &mut self.clients[worker as usize];
        let Action::Lock(action) = action else { return };
        match (action, result) {
            (LockAction::Acquire, Response::Value(_)) => client.holds = true,
            (LockAction::Release(_), Response::Written | Response::WrittenAt(_)) => {
                client.holds = false;
            }
            _ => {}
        }
        match (action, result) {
            (LockAction::Acquire, &Response::Value(Some(token)))
                if self.object == Object::Lease =>
            {
                self.granted += 1;
                if self.granted.is_multiple_of(STALL_EVERY) && client.stalled.is_none() {
                    client.stalled = Some((key, token));
                } else {
                    client.next = Some((key, LockAction::Write(token)));
                }
            }
            (LockAction::Acquire, Response::Value(token)) => {
                client.next = Some((key, LockAction::Release(token.unwrap_or(0))));
            }
            (LockAction::Write(token), Response::Written | Response::WrittenAt(_)) => {
                let accepted = self.accepted.entry(key).or_insert(token);
                *accepted = token.max(*accepted);
                client.next = Some((key, LockAction::Release(token)));
            }
            _ => {}
        }
    }
}
