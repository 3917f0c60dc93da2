//! The faults that a workload file defines. Their commands run in the background, so that clients go on meanwhile.

use std::io;
use std::sync::mpsc::{Receiver, TryRecvError};
use std::time::{Duration, Instant};

use quorate_databases::cluster::own_server::command_of;
use quorate_databases::own_server::run_command;
use quorate_harness::nemesis::{OwnEffect, OwnFault};
use quorate_harness::protocol::NodeId;
use quorate_harness::support::warnings::warn;
use quorate_harness::world::{LiveError, each};
use quorate_platform::process::Process;

use super::Installed;
use super::confirmation::{Flag, Proof};
use crate::hosts::Hosts as _;

/// The time limit of one command.
const COMMAND_MAX: Duration = Duration::from_secs(30);
/// The command `end` may fail while another fault keeps its node down, so it is repeated after this pause.
const RETRY_EVERY: Duration = Duration::from_millis(250);

/// A fault of the user on one node.
#[derive(Debug)]
pub(super) struct InForce {
    kind: OwnFault,
    node: NodeId,
    step: Step,
    has_taken_effect: Flag,
    /// When the nemesis has begun it, and how long its command `start` took.
    begun: Instant,
    delay: Duration,
    /// When the nemesis has ended it.
    over_since: Option<Instant>,
}

#[derive(Debug)]
enum Step {
    Starting(Receiver<Result<(), String>>),
    /// No command runs, and none will before this time.
    Waiting(Instant),
    Ending(Receiver<Result<(), String>>),
}

impl InForce {
    pub(super) fn is_ending(&self) -> bool {
        self.over_since.is_some()
    }

    pub(super) fn is_under_way(&self, name: &str, is_end: bool) -> bool {
        self.kind.name == name
            && (matches!(self.step, Step::Starting(_)) || is_end && self.is_ending())
    }
}

/// `None` while the command runs.
fn result_of(command: &Receiver<Result<(), String>>) -> Option<Result<(), String>> {
    match command.try_recv() {
        Ok(result) => Some(result),
        Err(TryRecvError::Empty) => None,
        Err(TryRecvError::Disconnected) => {
            Some(Err(format!("its command did not exit within {COMMAND_MAX:?}")))
        }
    }
}

impl Installed {
    /// Begins or ends a fault. False if that changes nothing.
    pub(super) fn apply_own(
        &mut self,
        kind: OwnFault,
        nodes: &[NodeId],
        is_on: bool,
    ) -> Result<bool, LiveError> {
        let name = match kind.effect {
            OwnEffect::Kill(name) | OwnEffect::Pause(name) | OwnEffect::Cut(name) => name,
            OwnEffect::Commands { .. } if is_on => {
                return Ok(each(nodes, |node| self.begin_own(kind, *node)));
            }
            OwnEffect::Commands { .. } => {
                let ended = self
                    .own_faults
                    .iter_mut()
                    .filter(|fault| fault.kind == kind && nodes.contains(&fault.node));
                return Ok(each(ended, |fault| {
                    let was_on = fault.over_since.is_none();
                    fault.over_since.get_or_insert_with(Instant::now);
                    was_on
                }));
            }
        };
        let Some(place) = self.services.iter().position(|service| service.member.name == name)
        else {
            return Ok(false);
        };
        let service = &mut self.services[place];
        if is_on && matches!(kind.effect, OwnEffect::Kill(_) | OwnEffect::Pause(_)) {
            service.look_for_users(&self.netns);
            self.confirmations.expect(Proof::Flag(service.is_used.clone()));
        }
        match (kind.effect, is_on) {
            (OwnEffect::Kill(_), true) => Ok(service.kill()),
            (OwnEffect::Kill(_), false) => self.launch_service(place),
            (OwnEffect::Pause(_), true) => Ok(service.process.as_mut().is_some_and(Process::pause)),
            (OwnEffect::Pause(_), false) => {
                Ok(service.process.as_mut().is_some_and(Process::resume))
            }
            _ => {
                let links = service.links(nodes);
                self.set_cuts(&links, is_on).map_err(LiveError::partition)
            }
        }
    }

    /// False if the node is down, or still has this fault.
    fn begin_own(&mut self, kind: OwnFault, node: NodeId) -> bool {
        let has_it = self.own_faults.iter().any(|fault| (fault.kind, fault.node) == (kind, node));
        if has_it || self.nodes[usize::from(node)].running.is_empty() {
            return false;
        }
        self.lifecycle(node).may_exit |= kind.restarts();
        let (step, has_taken_effect) =
            (Step::Starting(self.run_own(kind, node, "start")), self.confirmations.expect_flag());
        let (begun, delay) = (Instant::now(), Duration::ZERO);
        self.own_faults.push(InForce {
            kind,
            node,
            step,
            has_taken_effect,
            begun,
            delay,
            over_since: None,
        });
        true
    }

    /// A command that the fault lacks succeeds at once.
    fn run_own(&self, kind: OwnFault, node: NodeId, field: &str) -> Receiver<Result<(), String>> {
        self.health_checks.answer(
            run_command(&self.cluster, node, command_of("faults", kind.name, field)),
            COMMAND_MAX,
        )
    }

    /// Fails if a fault cannot be ended. The store would be blamed for what it still does.
    pub(super) fn look_after_own_faults(&mut self) -> Result<(), LiveError> {
        for mut fault in std::mem::take(&mut self.own_faults) {
            if self.advance_own(&mut fault)? {
                self.own_faults.push(fault);
            } else if fault.kind.restarts() {
                self.start(fault.node)?;
            }
        }
        for id in self.cluster.ids() {
            self.lifecycle(id).may_exit =
                self.own_faults.iter().any(|fault| fault.node == id && fault.kind.restarts());
        }
        Ok(())
    }

    /// Returns whether the fault is still in force.
    fn advance_own(&mut self, fault: &mut InForce) -> Result<bool, LiveError> {
        let InForce { kind, node, .. } = *fault;
        // Its duration counts from when it took effect.
        let over_since = fault.over_since.map(|since| since + fault.delay);
        match &fault.step {
            Step::Starting(command) => {
                match result_of(command) {
                    None => return Ok(true),
                    Some(Ok(())) => fault.has_taken_effect.set(),
                    Some(Err(why)) => {
                        warn(&format!("the fault {} did not begin: {why}", kind.name));
                    }
                }
                // Even a command that has failed may have done a part of its work, so `end` follows it.
                (fault.step, fault.delay) = (Step::Waiting(Instant::now()), fault.begun.elapsed());
            }
            Step::Waiting(until)
                if over_since.is_some_and(|since| Instant::now() >= since.max(*until)) =>
            {
                if kind.restarts() {
                    self.kill(node, false);
                }
                fault.step = Step::Ending(self.run_own(kind, node, "end"));
            }
            Step::Waiting(_) => {}
            Step::Ending(command) => match result_of(command) {
                None => {}
                Some(Ok(())) => return Ok(false),
                Some(Err(why))
                    if over_since.is_some_and(|since| since.elapsed() > self.max_wait) =>
                {
                    let error = io::Error::other(format!(
                        "{} on {}: {why}",
                        kind.name,
                        self.cluster.node(node).name
                    ));
                    return Err(LiveError::SetUp { what: "the end of a fault", error });
                }
                Some(Err(why)) => {
                    warn(&format!("the end of the fault {} is repeated: {why}", kind.name));
                    fault.step = Step::Waiting(Instant::now() + RETRY_EVERY);
                }
            },
        }
        Ok(true)
    }
}
