//! Follows which nodes lead.

use std::time::Duration;

use tokio::time::timeout;

use super::Installed;
use super::logs::LogTail;
use crate::databases::own::leads;
use crate::model::protocol::NodeSet;
use crate::support::process::Process;
use crate::worlds::live::leaders::says_it_leads;

/// The shortest pause before a node is asked again.
pub(super) const PAUSE: Duration = Duration::from_millis(250);
/// A command that waits for a leader to exist does not show that its node leads.
const COMMAND_MAX: Duration = Duration::from_millis(1500);

impl Installed {
    /// The nodes that lead, as far as that is known without waiting; `None` if Quorate cannot find it out.
    pub(super) fn follow_leaders(&mut self) -> Option<NodeSet> {
        let server = self.system.setup().server.as_deref();
        for id in self.cluster.ids().filter(|_| self.internals.has_leader) {
            let node = &mut self.nodes[usize::from(id)];
            let announcement =
                server.and_then(|server| server.leader_log).filter(|_| !node.logs.is_empty());
            if let Some(line) = announcement {
                let tail = node.elections.get_or_insert_with(|| LogTail::from_start(&node.logs));
                if std::iter::from_fn(|| tail.find(&[line])).count() > 0 {
                    self.leaders.elect(id);
                }
            }
            if node.running.is_empty() || !self.members.ids().contains(id) {
                self.leaders.reset(id, true);
            } else if announcement.is_none() && !node.running.iter().any(Process::is_paused) {
                let (system, members) = (self.system, &self.members);
                self.leaders.poll(id, &self.health_checks, || {
                    let (cluster, position) = (members.cluster(), members.position(id));
                    match server {
                        Some(_) => Box::pin(async move {
                            timeout(COMMAND_MAX, leads(&cluster, position)).await.unwrap_or(false)
                        }),
                        None => says_it_leads(system, &cluster, position),
                    }
                });
            }
        }
        self.internals.has_leader.then(|| self.leaders.all())
    }
}
