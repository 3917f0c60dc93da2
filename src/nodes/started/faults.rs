//! How faults reach the nodes of an installed system.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use quorate_databases::driver::Start;
use quorate_harness::nemesis::{FaultAction, Link, Maintenance};
use quorate_harness::protocol::{NodeId, NodeSet};
use quorate_harness::world::servers::Servers;
use quorate_harness::world::{LiveError, each};
use quorate_platform::process::{Process, Signal, signal_descendants};

use super::confirmation::Proof;
use super::logs::LogTail;
use super::power::Disk;
use super::{Installed, leader_among, own_faults, upkeep};
use crate::hosts::{Hosts, remove_dir};
use crate::node_error;
use crate::programs::faketime::FakeTime;

impl Hosts for Installed {
    fn apply_special(&mut self, change: &FaultAction) -> Result<bool, LiveError> {
        Ok(match change {
            FaultAction::KillWhen { nodes, trigger, watched, lose_unsynced } => each(nodes, |id| {
                self.kill_when(*id, (watched.unwrap_or(*id), trigger.clone()), *lose_unsynced)
            }),
            FaultAction::Stop(nodes) => each(nodes, |id| self.shut_down(*id)),
            FaultAction::Upgrade(nodes) => each(nodes, |id| self.upgrade(*id)),
            FaultAction::Damage(nodes, damage) => {
                each(nodes, |id| self.plan_damage(*id, damage.clone()))
            }
            FaultAction::Event(event) => self.undergo(*event)?,
            FaultAction::Own { kind, nodes, is_on } => self.apply_own(*kind, nodes, *is_on)?,
            FaultAction::Maintain(nodes, Maintenance::Compact)
                if self.real.system.upkeep.is_some() =>
            {
                self.assign(upkeep::Task::Compact(nodes.clone()));
                true
            }
            FaultAction::EndMaintenance(_, Maintenance::Compact)
                if self.real.system.upkeep.is_some() =>
            {
                true
            }
            FaultAction::Maintain(nodes, what) => each(nodes, |id| self.maintain(*id, *what)),
            FaultAction::EndMaintenance(nodes, what) => {
                each(nodes, |id| self.end_maintenance(*id, *what))
            }
            FaultAction::RemoveMembers(nodes) => each(nodes, |id| self.decommission(*id)),
            FaultAction::AddMembers(nodes) => each(nodes, |id| self.recommission(*id, true)),
            FaultAction::Isolate(id, links) => {
                if let Some((_, logged)) = self.real.snapshot_transfer() {
                    let transfer = self.real.system.internals.snapshot_transfer;
                    let logs = if transfer.is_some_and(|transfer| transfer.is_logged_by_sender) {
                        self.nodes.iter().flat_map(|node| node.logs.clone()).collect()
                    } else {
                        self.nodes[usize::from(*id)].logs.clone()
                    };
                    let tail = LogTail::from_now(&logs).with_mask(self.real.spec.secrets.mask());
                    self.confirmations.expect(Proof::Logged(tail, logged.to_owned()));
                }
                self.set_cuts(links, true).map_err(LiveError::partition)?
            }
            _ => false,
        })
    }

    fn is_applying(&self) -> bool {
        self.tasks.is_busy()
            || self.own_faults.iter().any(own_faults::InForce::is_ending)
            || self.nodes.iter().any(|node| node.lifecycle.is_awaited())
    }

    fn is_under_way(&self, fault: &str, is_end: bool) -> bool {
        self.own_faults.iter().any(|own| own.is_under_way(fault, is_end))
    }

    fn start(&mut self, id: NodeId) -> Result<bool, LiveError> {
        if self.prepare_start(id)? {
            return Ok(true);
        }
        let node = &self.nodes[usize::from(id)];
        let is_down = node.running.is_empty() && !node.reconfiguration.is_pending();
        // Its configuration could not be written. It starts once there is space again.
        if !is_down || node.lifecycle.disk.is_full || !self.members.ids().contains(id) {
            return Ok(false);
        }
        if node.is_wiped {
            self.remove_member(id);
            self.add_member(id, Start::Wiped);
            self.reconfigure(id, Duration::ZERO)?;
        } else {
            self.launch(id, Start::Again)?;
        }
        Ok(true)
    }

    fn kill(&mut self, id: NodeId, lose_unsynced: bool) -> bool {
        self.leaders.reset(id, true);
        let node = &mut self.nodes[usize::from(id)];
        if let Some(disk) = self.disks.get_mut(usize::from(id))
            && lose_unsynced
            && !node.running.is_empty()
        {
            let kill = || {
                for process in &node.running {
                    signal_descendants(process.id(), Signal::KILL);
                }
            };
            // The power failure that follows does the same more slowly, and reports errors.
            let _ = disk.shut_down_after(kill);
        }
        // A node that waits to be replaced stays down, too. Its next start begins the replacement anew.
        let was_returning = node.is_wiped
            && !node.reconfiguration.is_planned()
            && std::mem::take(&mut node.reconfiguration).is_pending();
        node.stop() || was_returning
    }

    fn lose_power(&mut self, id: NodeId) -> Result<(), LiveError> {
        let failed = self.disks.get_mut(usize::from(id)).map(Disk::lose_power);
        failed
            .unwrap_or(Ok(()))
            .map_err(|error| LiveError::SetUp { what: "a power failure", error })
    }

    fn wipe(&mut self, id: NodeId) -> Result<(), LiveError> {
        self.nodes[usize::from(id)].is_wiped = true;
        if self.disks.is_empty() {
            return remove_dir(&self.cluster.node(id).dir);
        }
        self.lose_power(id)?;
        let formatted = self.disks[usize::from(id)].format();
        formatted.map_err(|error| LiveError::SetUp { what: "an empty disk", error })
    }

    fn set_disk_slowness(&mut self, id: NodeId, factor: u32) -> bool {
        self.delay_syncs(id, factor)
    }

    fn fill_disk(&mut self, id: NodeId) -> Result<bool, LiveError> {
        let Some(disk) = self.disks.get(usize::from(id)) else { return Ok(false) };
        let node = &mut self.nodes[usize::from(id)];
        let state = &mut node.lifecycle.disk;
        if state.is_full || node.running.is_empty() {
            return Ok(false);
        }
        (state.is_full, state.was_full) = (true, true);
        disk.fill().map_err(|error| LiveError::SetUp { what: "a full disk", error })
    }

    /// Many servers refuse writes after such an error until they are restarted, so an operator restarts them.
    fn free_disk(&mut self, id: NodeId) -> Result<bool, LiveError> {
        if !self.lifecycle(id).disk.is_full {
            return Ok(false);
        }
        self.kill(id, false);
        self.lifecycle(id).disk.is_full = false;
        self.start(id)
    }

    fn pause(&mut self, id: NodeId) -> bool {
        each(&mut self.nodes[usize::from(id)].running, Process::pause)
    }

    fn resume(&mut self, id: NodeId) -> bool {
        self.leaders.reset(id, false);
        each(&mut self.nodes[usize::from(id)].running, Process::resume)
    }

    fn set_cuts(&mut self, links: &[Link], is_cut: bool) -> io::Result<bool> {
        // New rules count from zero.
        for (number, cut) in std::mem::take(&mut self.cuts) {
            let receivers: BTreeSet<NodeId> = cut.iter().map(|(_, to)| *to).collect();
            let mut dropped = receivers.into_iter().map(|node| self.netns.has_dropped(node));
            if dropped.find(|dropped| !matches!(dropped, Ok(false))).transpose()?.is_some() {
                self.unconfirmed.retain(|other| *other != number);
            } else if is_cut || cut != links {
                self.cuts.push((number, cut));
            }
        }
        self.new_cut = is_cut.then(|| links.to_vec());
        self.netns.set_cuts(links, is_cut)
    }

    fn set_slowness(&mut self, links: &[Link], slowness: u32) -> io::Result<bool> {
        let has_changed = self.delays.set_slowness(links, slowness);
        self.delays.apply(&self.netns).map(|()| has_changed)
    }

    fn watch(&mut self, number: usize) {
        self.confirmations.watch(number);
        if let Some(cut) = self.new_cut.take() {
            self.cuts.push((number, cut));
            self.unconfirmed.push(number);
        }
    }

    fn unconfirmed(&self) -> Vec<usize> {
        self.services.iter().for_each(|service| service.look_for_users(&self.netns));
        self.unconfirmed.iter().copied().chain(self.confirmations.unconfirmed()).collect()
    }

    fn set_clock_offset(&mut self, id: NodeId, offset: i64) -> bool {
        let is_said = self.fake_time.is_some() && FakeTime::set(&self.clock(id), offset).is_ok();
        self.steering().set_clock_offset(id, offset);
        if self.real.spec.server.is_some() && offset != 0 {
            let is_seen = self.confirmations.expect_flag();
            if self.follows_fake_time(id) {
                is_seen.set();
            }
        }
        let node = &mut self.nodes[usize::from(id)];
        is_said && std::mem::replace(&mut node.clock_offset, offset) != offset
    }

    fn failure(&mut self) -> Option<LiveError> {
        for id in self.cluster.ids() {
            if let Err(error) =
                self.reconfigure(id, Duration::ZERO).and_then(|()| self.look_after(id))
            {
                return Some(error);
            }
        }
        self.look_after_tasks();
        if let Err(error) = self.look_after_services().and_then(|()| self.look_after_own_faults()) {
            return Some(error);
        }
        let nodes = self.cluster.nodes.iter().zip(&mut self.nodes);
        // A member that learns of its removal may exit by itself.
        nodes.filter(|(_, node)| !node.reconfiguration.is_leaving()).find_map(|(member, node)| {
            node.running.iter_mut().find_map(|process| {
                // In this order, since a timed kill may fire in between.
                let how = process.ended().filter(|_| !node.lifecycle.expects_exit())?.to_string();
                let is_own = self.real.spec.server.is_some() && how == "exit status: 0";
                let hint = if is_own { "; expected `start` to stay in the foreground" } else { "" };
                Some(node_error::ended(&member.name, &(how + hint), process))
            })
        })
    }

    fn leader(&mut self) -> Option<NodeId> {
        if self.real.spec.server.is_some() {
            // The run must not wait for a script.
            return self.follow_leaders().and(self.leaders.latest());
        }
        // Clients begin no operation meanwhile, so a node that cannot answer is not asked.
        let can_answer = |position: &NodeId| {
            self.members.at(*position).is_some_and(|id| {
                self.nodes[usize::from(id)].running.iter().any(|it| !it.is_paused())
            })
        };
        let cluster = self.members.cluster();
        let mut asked: Vec<NodeId> = cluster.ids().filter(can_answer).collect();
        asked.sort_by_key(|position| self.members.at(*position) != self.leaders.latest());
        self.members.at(leader_among(asked, self.real.system, &cluster, &self.health_checks)?)
    }

    fn leaders(&mut self) -> Option<NodeSet> {
        self.follow_leaders()
    }

    fn servers(&mut self) -> Option<&mut dyn Servers> {
        Some(self)
    }

    fn process(&self, id: NodeId) -> Option<u32> {
        self.nodes[usize::from(id)].running.first().map(Process::id)
    }
}
