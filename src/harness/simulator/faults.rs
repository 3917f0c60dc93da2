//! Faults of the simulated world.
#![allow(
    clippy::match_wildcard_for_single_variants,
    reason = "a change for real systems needs no arm here"
)]

use super::{Event, Simulation};
use crate::client::Response;
use crate::nemesis::{FaultAction, Maintenance};
use crate::protocol::NodeId;
use crate::scheduler::Step;
use crate::world::each;
use crate::world::host::Host;

impl Simulation {
    /// Applies a change. False if that changed nothing.
    pub(super) fn change(&mut self, change: &FaultAction) -> bool {
        match change {
            FaultAction::Cut(links) => {
                each(links, |(from, to)| self.network.set_cut(*from, *to, true))
            }
            FaultAction::Heal(links) => {
                each(links, |(from, to)| self.network.set_cut(*from, *to, false))
            }
            FaultAction::SlowLinks { links, factor } => {
                each(links, |(from, to)| self.network.set_slowness(*from, *to, *factor))
            }
            FaultAction::Kill { nodes, lose_unsynced } => {
                each(nodes, |node| self.crash(*node, *lose_unsynced))
            }
            FaultAction::Stop(nodes) => each(nodes, |node| self.crash(*node, false)),
            FaultAction::Wipe(nodes) => each(nodes, |node| self.wipe(*node)),
            FaultAction::Start(nodes) => each(nodes, |node| self.restart(*node)),
            FaultAction::Pause(nodes) => each(nodes, |node| self.host(*node).pause()),
            FaultAction::Resume(nodes) => each(nodes, |node| self.resume(*node)),
            FaultAction::SetClocks(offsets) => {
                each(offsets, |(node, offset)| self.set_clock(*node, *offset))
            }
            FaultAction::SlowDisks { nodes, factor } => {
                each(nodes, |node| self.host(*node).set_disk_slowness(*factor))
            }
            FaultAction::FillDisks(nodes) => each(nodes, |node| self.host(*node).fill_disk()),
            FaultAction::FreeDisks(nodes) => each(nodes, |node| self.free_disk(*node)),
            FaultAction::Event(event) => self.undergo(*event),
            FaultAction::Maintain(nodes, Maintenance::Compact) => {
                each(nodes, |node| self.compact(*node))
            }
            FaultAction::EndMaintenance(_, Maintenance::Compact) => true,
            FaultAction::RemoveMembers(nodes) => each(nodes, |node| self.set_member(*node, false)),
            FaultAction::AddMembers(nodes) => each(nodes, |node| self.set_member(*node, true)),
            // Workloads refuse the faults that the simulator lacks.
            _ => false,
        }
    }

    fn restart(&mut self, node: NodeId) -> bool {
        if self.host(node).is_down() {
            self.note(|| Step::Restart { node });
        }
        self.start(node)
    }

    /// Crashes a node. False if it is already down.
    pub(super) fn crash(&mut self, node: NodeId, lose_unsynced: bool) -> bool {
        let step = Step::Crash { node, lose_unsynced };
        self.stop(node, lose_unsynced, step, &mut |host| host.crash(lose_unsynced))
    }

    fn wipe(&mut self, node: NodeId) -> bool {
        self.stop(node, true, Step::Wipe { node }, &mut Host::wipe)
    }

    /// Crashes a node with `stop` and breaks its client connections.
    fn stop(
        &mut self,
        node: NodeId,
        lose_unsynced: bool,
        step: Step,
        stop: &mut dyn FnMut(&mut Host) -> bool,
    ) -> bool {
        if let Some(recording) = &mut self.recording {
            recording.stop(self.now, node, &self.hosts[usize::from(node)], lose_unsynced, step);
        }
        if !stop(self.host(node)) {
            return false;
        }
        for process in 0..self.clients.len() {
            if let Some(waiting) = &mut self.clients[process].waiting
                && waiting.node == node
                && !std::mem::replace(&mut waiting.broken, true)
            {
                let id = waiting.id;
                self.answer(id, Response::ConnectionLost);
            }
        }
        true
    }

    fn resume(&mut self, node: NodeId) -> bool {
        let Some(arrived) = self.host(node).resume() else { return false };
        for input in arrived {
            let event = self.queue.hold();
            self.queue[event] = Event::Input { to: node, input };
            self.give(node, event);
            self.queue.release(event);
        }
        true
    }

    fn set_clock(&mut self, node: NodeId, offset: i64) -> bool {
        let changed = self.host(node).set_clock_offset(offset);
        if changed {
            self.note(|| Step::SetClock { node, offset });
        }
        changed
    }

    /// Frees disk space, and restarts a node that crashed for lack of it. False if the disk was not full.
    fn free_disk(&mut self, node: NodeId) -> bool {
        let (was_full, is_to_start) = self.host(node).free_disk();
        if is_to_start {
            self.restart(node);
        }
        was_full
    }
}
