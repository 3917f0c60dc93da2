//! Looks at the servers themselves: their copies of the data, and their logs.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc::RecvTimeoutError;
use std::time::Duration;

use quorate_harness::client::StoredValue;
use quorate_harness::protocol::{NodeId, NodeSet};
use quorate_harness::support::time::Nanos;
use quorate_harness::world::servers::{CorruptionReport, Replica, Servers, Setup};
use quorate_platform::process::Process;

use super::logs::LogTail;
use super::{ASK_EVERY, Installed};

impl Servers for Installed {
    fn leaders_so_far(&self) -> NodeSet {
        self.leaders.so_far
    }

    fn latest_leader(&self) -> Option<NodeId> {
        self.leaders.latest()
    }

    fn is_maintaining(&self) -> bool {
        self.tasks.is_busy()
            || self
                .nodes
                .iter()
                .flat_map(|node| &node.requests)
                .any(|request| !request.is_done.is_set())
    }

    fn expect_healthy(&mut self) {
        self.nodes.iter_mut().for_each(|node| node.lifecycle.await_return());
    }

    fn take_siblings(&self, process: u32) -> Option<Vec<StoredValue>> {
        self.clients.seen.take(process)
    }

    fn halt(&mut self) {
        self.nodes.iter_mut().for_each(|node| _ = node.stop());
    }

    fn setups(&self) -> Vec<Setup> {
        self.nodes.iter().map(|node| node.setup.clone()).collect()
    }

    fn pack(&mut self, id: NodeId, file: &Path, bytes_max: u64) -> io::Result<()> {
        if let Some(disk) = self.disks.get_mut(usize::from(id)) {
            disk.mount()?;
            disk.free();
        }
        super::setup::pack(self.cluster.node(id), self.real.spec.secrets.mask(), file, bytes_max)
    }

    fn replica(&mut self, id: NodeId, limit: Nanos) -> Result<Option<Replica>, String> {
        let Some(replicas) = self.real.system.replicas else { return Ok(None) };
        if !self.members.ids().contains(id) {
            return Err("it is no member".to_owned());
        }
        let request = replicas.read(&self.members.cluster(), self.members.position(id));
        let answer = self.health_checks.answer(request, Duration::from_nanos(limit));
        loop {
            match answer.recv_timeout(ASK_EVERY) {
                Ok(replica) => return replica,
                Err(RecvTimeoutError::Timeout) if !self.cancel.is_requested() => {}
                Err(_) => return Err("it does not answer".to_owned()),
            }
        }
    }

    fn corruption_reports(&self) -> Vec<CorruptionReport> {
        let texts = self.real.system.internals.corruption_reports;
        let nodes = (0..).zip(&self.nodes).filter(|_| !texts.is_empty());
        // A node whose disk was tampered with is right to complain.
        let sound = nodes
            .filter(|(_, node)| !node.lifecycle.disk.is_damaged && !node.lifecycle.disk.was_full);
        sound
            .filter_map(|(node, state)| {
                let (log, line) = LogTail::from_offsets(&state.logs, &state.log_starts)
                    .find_corruption(self.real.system.internals)?;
                let log = log.strip_prefix(&self.dir).unwrap_or(&log).to_owned();
                Some(CorruptionReport { node, log, line })
            })
            .collect()
    }

    fn excused_crashes(&self) -> Vec<String> {
        let mut clauses = Vec::new();
        for (member, node) in self.cluster.nodes.iter().zip(&self.nodes) {
            for (crash, count) in &node.lifecycle.excused_crashes {
                let times = if *count > 1 { format!(" {count} times") } else { String::new() };
                clauses.push(format!("{} crashed{times} {crash}", member.name));
            }
        }
        clauses
    }

    fn processes(&self) -> Vec<u32> {
        self.nodes.iter().flat_map(|node| &node.running).map(Process::id).collect()
    }

    fn has_been_healthy(&mut self, id: NodeId) -> bool {
        self.check_first_health(id)
    }

    fn set_group(&mut self, process: u32, group: quorate_harness::protocol::ClientGroup) {
        self.steering().set_group(process, group);
    }

    fn expect_ready(&mut self) {
        self.tasks.expect_ready();
    }

    fn take_upkeep_error(&mut self) -> Option<String> {
        self.tasks.error.take()
    }

    fn take_lines(&mut self) -> Vec<(NodeId, String)> {
        let mut lines = Vec::new();
        for (id, node) in (0..).zip(&mut self.nodes) {
            let tail = node.unread.get_or_insert_with(|| {
                LogTail::from_offsets(&node.logs, &node.log_starts)
                    .with_mask(self.real.spec.secrets.mask())
            });
            lines.extend(tail.take_lines().into_iter().map(|line| (id, line)));
        }
        lines
    }

    fn files(&self, id: NodeId, pattern: &str) -> Vec<PathBuf> {
        super::files::matching(&self.cluster.node(id).dir, pattern)
    }

    fn damaged(&self) -> NodeSet {
        self.cluster
            .ids()
            .filter(|id| self.nodes[usize::from(*id)].lifecycle.disk.is_damaged)
            .collect()
    }

    fn struck(&self) -> NodeSet {
        (0..)
            .zip(&self.nodes)
            .filter(|(_, node)| node.lifecycle.is_struck)
            .map(|(id, _)| id)
            .collect()
    }

    fn refusing(&self) -> NodeSet {
        let (nodes, refusal) = ((0..).zip(&self.nodes), self.real.system.internals.refusal);
        nodes
            .filter(|(_, node)| node.lifecycle.disk.is_damaged)
            .filter(|(_, node)| {
                node.running.iter().all(|it| refusal.is_some_and(|line| it.has_logged(line)))
            })
            .map(|(id, _)| id)
            .collect()
    }
}
