//! Converts steps to the lines of a script.

use std::sync::Arc;

use super::{Envelope, Fate, Scheduler, ScriptLine, Step, StepError, Which};
use crate::protocol::{Configuration, NodeId, RequestId, Timer};
use crate::support::time::Nanos;
use crate::world::asker;

/// Takes steps and records each as a script line.
pub struct ScriptRecorder {
    scheduler: Scheduler,
    clients: Vec<String>,
    lines: Vec<ScriptLine>,
}

impl ScriptRecorder {
    /// Starts a new cluster with these clients. Process `p` belongs to client `p % clients.len()`.
    pub fn new(config: &Arc<Configuration>, timeout: Nanos, clients: Vec<String>) -> Self {
        let mut lines = vec![ScriptLine::Clients(clients.clone())];
        lines.extend((timeout < Nanos::MAX).then_some(ScriptLine::Timeout(timeout)));
        Self { scheduler: Scheduler::with_timeout(config, timeout), clients, lines }
    }

    /// Sets the duration of each following step.
    pub fn pace(&mut self, time: Nanos) {
        self.lines.push(ScriptLine::Pace(time));
    }

    /// Advances time, with a `wait` line.
    pub fn wait(&mut self, time: Nanos) {
        self.lines.push(ScriptLine::Wait(time));
        self.scheduler.pass(time);
    }

    /// Advances time, without a line.
    pub fn pass(&mut self, time: Nanos) {
        self.scheduler.pass(time);
    }

    /// The current state of the cluster.
    pub fn scheduler(&self) -> &Scheduler {
        &self.scheduler
    }

    /// Takes a step and records it. An impossible step is not recorded.
    pub fn write(&mut self, step: &Step) -> Result<(), StepError> {
        let line = self.line(step);
        self.scheduler.take(step)?;
        self.lines.push(line);
        Ok(())
    }

    /// The recorded lines.
    pub fn lines(self) -> Vec<ScriptLine> {
        self.lines
    }

    fn line(&self, step: &Step) -> ScriptLine {
        match step {
            Step::Begin { process, node, operation } => ScriptLine::Begin {
                client: self.client(*process),
                operation: *operation,
                node: *node,
                later: false,
            },
            Step::Ask { process, node, operation } => ScriptLine::Begin {
                client: self.client(*process),
                operation: *operation,
                node: *node,
                later: true,
            },
            Step::Arrive { request } => self.arrive(*request),
            Step::Answer { process } => ScriptLine::Answer { client: self.client(*process) },
            Step::Disconnect { process } => {
                ScriptLine::Disconnect { client: self.client(*process) }
            }
            Step::Deliver(envelope) => self.carry(Fate::Deliver, envelope),
            Step::Drop(envelope) => self.carry(Fate::Drop, envelope),
            Step::Duplicate(envelope) => self.carry(Fate::Duplicate, envelope),
            Step::Sync { node } => {
                ScriptLine::Sync { nodes: vec![*node], once: self.scheduler.unsynced(*node) > 1 }
            }
            Step::Timer { node, timer } => self.timer(*node, *timer),
            Step::Crash { node, lose_unsynced } => {
                ScriptLine::Crash { nodes: vec![*node], lose_unsynced: *lose_unsynced }
            }
            Step::Wipe { node } => ScriptLine::Wipe(vec![*node]),
            Step::Restart { node } => ScriptLine::Restart(vec![*node]),
            Step::SetClock { node, offset } => {
                ScriptLine::SetClock { node: *node, offset: *offset }
            }
            Step::GiveUp { process } => ScriptLine::GiveUp { client: self.client(*process) },
        }
    }

    fn client(&self, process: u32) -> String {
        self.clients[process as usize % self.clients.len()].clone()
    }

    fn arrive(&self, request: RequestId) -> ScriptLine {
        let count = self.clients.len() as u32;
        let of = |request: RequestId| asker(request) % count;
        let own = self.scheduler.requests().filter(|other| of(*other) == of(request));
        let before = own.take_while(|other| *other != request).count();
        ScriptLine::Arrive { client: self.client(asker(request)), number: before + 1 }
    }

    /// Names a timer only if several are pending.
    fn timer(&self, node: NodeId, timer: Timer) -> ScriptLine {
        let set = self.scheduler.timers().iter().filter(|(other, _)| *other == node).count();
        ScriptLine::Timer { node, timer: (set != 1).then_some(timer) }
    }

    /// Selects a message by its link, its type, and its position among those of its type.
    fn carry(&self, fate: Fate, envelope: &Envelope) -> ScriptLine {
        let alike = self.scheduler.wire().iter().filter(|other| {
            (other.from, other.to) == (envelope.from, envelope.to)
                && other.message.kind() == envelope.message.kind()
        });
        let before = alike.take_while(|other| *other != envelope).count();
        ScriptLine::Carry {
            fate,
            which: Which {
                kind: Some(envelope.message.kind().to_owned()),
                number: Some(before + 1),
            },
            from: envelope.from,
            to: vec![envelope.to],
        }
    }
}
