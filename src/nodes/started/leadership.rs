//! Follows which nodes lead.

use std::time::Duration;

use quorate_harness::protocol::NodeSet;
use quorate_platform::process::Process;

use super::Installed;
use super::logs::LogTail;

/// The shortest pause before a node is asked again.
pub(super) const PAUSE: Duration = Duration::from_millis(250);

impl Installed {
    /// The nodes that lead, as far as that is known without waiting; `None` if Quorate cannot find it out.
    pub(super) fn follow_leaders(&mut self) -> Option<NodeSet> {
        if !self.real.has_leader() {
            return None;
        }
        let server = self.real.spec.server.as_deref();
        for id in self.cluster.ids() {
            let node = &mut self.nodes[usize::from(id)];
            let announcement = server
                .and_then(|server| server.leader_log.as_deref())
                .filter(|_| !node.logs.is_empty());
            if let Some(line) = announcement {
                let tail = node.elections.get_or_insert_with(|| {
                    LogTail::from_start(&node.logs).with_mask(self.real.spec.secrets.mask())
                });
                if std::iter::from_fn(|| tail.find(&[line])).count() > 0 {
                    self.leaders.elect(id);
                }
            }
            if node.running.is_empty() || !self.members.ids().contains(id) {
                self.leaders.reset(id, true);
            } else if announcement.is_none() && !node.running.iter().any(Process::is_paused) {
                let (system, members) = (self.real.system, &self.members);
                self.leaders.poll(id, &self.health_checks, || {
                    system.db.leads(&members.cluster(), members.position(id))
                });
            }
        }
        Some(self.leaders.all())
    }
}
