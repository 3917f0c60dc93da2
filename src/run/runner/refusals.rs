//! Decides when a correct refusal shows that a store still takes writes.
//!
//! For example, an answer gets lost, and so a lock stays held. The store rightly refuses each further acquire, and is not
//! down. But a store that has lost its quorum may also refuse a held lock, while every acquire of a free lock fails. So a
//! refusal only counts once each key whose write has failed has had an answer since.

use std::collections::BTreeSet;

use quorate_harness::client::Response;
use quorate_harness::protocol::Key;
use quorate_workload::Workload;

#[derive(Debug, Clone)]
pub(super) struct Refusals {
    /// The keys on which a write has failed since the last success of any write, and that have had no refusal since.
    unanswered: BTreeSet<Key>,
    /// No state refuses a plain write, so these show by themselves whether the store takes writes.
    has_plain_writes: bool,
}

impl Refusals {
    pub(super) fn new(workload: &Workload) -> Self {
        Self {
            unanswered: BTreeSet::new(),
            has_plain_writes: workload.clients.registers.mix.write > 0,
        }
    }

    /// Notes the response to an operation that may write. Returns whether it is a refusal that counts as service.
    pub(super) fn add(&mut self, key: Key, response: &Response, is_ok: bool) -> bool {
        let differs = matches!(response, Response::Differs(_));
        if differs && self.has_plain_writes {
            false
        } else if differs || *response == Response::REJECTED {
            self.unanswered.remove(&key);
            self.unanswered.is_empty()
        } else {
            if is_ok {
                self.unanswered.clear();
            } else {
                self.unanswered.insert(key);
            }
            false
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_only_service_if_no_other_key_still_fails() {
        let mut refusals = Refusals { unanswered: BTreeSet::new(), has_plain_writes: true };
        for (key, response, is_service) in [
            (1, Response::REJECTED, true),
            (1, Response::TimedOut, false),
            (2, Response::TimedOut, false),
            (1, Response::REJECTED, false),
            (2, Response::Differs(None), false),
            (2, Response::REJECTED, true),
            (3, Response::Unavailable, false),
            (1, Response::REJECTED, false),
            (2, Response::Written, false),
            (1, Response::REJECTED, true),
        ] {
            let is_ok = response == Response::Written;
            assert_eq!(refusals.add(key, &response, is_ok), is_service, "{key} {response:?}");
        }
    }
}
