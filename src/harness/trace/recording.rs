//! The steps of a run with their times.

use std::sync::Arc;

use crate::nemesis::FaultAction;
use crate::protocol::{Configuration, Input, Message, NodeId};
use crate::scheduler::{Envelope, Script, ScriptRecorder, ScriptRun, Step, TakenStep};
use crate::support::time::Nanos;
use crate::world::host::Host;

/// Everything that happened, in order. The same steps at the same times reproduce the run on a
/// [`Scheduler`](crate::scheduler::Scheduler) with the same timeout.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recording {
    /// Number of clients. Process `p` belongs to client `p % client_count`.
    pub client_count: u32,
    /// How long nodes keep an unfinished operation.
    pub timeout: Nanos,
    /// The steps, in the order of time.
    pub moments: Vec<Moment>,
    /// Faults injected and healed. Pauses, partitions and slow links are not steps: they show in which messages
    /// do not arrive.
    pub faults: Vec<(Nanos, FaultAction)>,
}

/// A step and its time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Moment {
    /// Time since the start of the run.
    pub at: Nanos,
    /// What happened.
    pub step: Step,
    /// For a dropped message, the reason.
    pub loss: Option<LossReason>,
}

/// Why a message never arrived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LossReason {
    /// The link was cut when it was sent or would have arrived.
    Cut,
    /// Random loss.
    Chance,
    /// The receiver was down, or crashed before it processed the message.
    Down,
}

impl Recording {
    pub(crate) fn new(client_count: u32, timeout: Nanos) -> Self {
        Self { client_count, timeout, moments: Vec::new(), faults: Vec::new() }
    }

    /// The trace of a script run.
    pub fn of_script(script_run: &ScriptRun) -> Self {
        let moment = |taken: &TakenStep| Moment {
            at: taken.at,
            step: taken.step.clone(),
            loss: matches!(taken.step, Step::Drop(_)).then_some(LossReason::Chance),
        };
        let moments = script_run.steps.iter().map(moment).collect();
        let ScriptRun { client_count, timeout, .. } = *script_run;
        Self { client_count, timeout, moments, faults: Vec::new() }
    }

    /// A script that reproduces this run to the nanosecond, with clients named c1, c2, ….
    ///
    /// # Panics
    /// If the recording is of a cluster with another configuration.
    pub fn script(&self, config: &Arc<Configuration>, names: &[String]) -> Script {
        let clients = (1..=self.client_count).map(|number| format!("c{number}")).collect();
        let mut recorder = ScriptRecorder::new(config, self.timeout, clients);
        recorder.pace(0);
        for Moment { at, step, .. } in &self.moments {
            let passed = at - recorder.scheduler().now();
            if passed > 0 {
                recorder.wait(passed);
            }
            recorder.write(step).expect("a recorded step is possible");
        }
        Script::of_lines(recorder.lines(), names)
    }

    pub(crate) fn step(&mut self, at: Nanos, step: Step) {
        self.moments.push(Moment { at, step, loss: None });
    }

    pub(crate) fn lost(&mut self, at: Nanos, envelope: Envelope, loss: LossReason) {
        self.moments.push(Moment { at, step: Step::Drop(envelope), loss: Some(loss) });
    }

    /// Records an input to a node. A paused node handles it on resume, and a node that is down never does.
    pub(crate) fn input(&mut self, at: Nanos, node: NodeId, host: &Host, input: &Input) {
        let envelope =
            |from: NodeId, message: &Message| Envelope { from, to: node, message: message.clone() };
        match input {
            Input::Message { from, message } if host.is_down() => {
                self.lost(at, envelope(*from, message), LossReason::Down);
            }
            _ if host.node().is_none() => {}
            Input::Message { from, message } => {
                self.step(at, Step::Deliver(envelope(*from, message)));
            }
            Input::Request(request) => self.step(at, Step::Arrive { request: request.id }),
            Input::Persisted { .. } => self.step(at, Step::Sync { node }),
            Input::Timer(timer) => self.step(at, Step::Timer { node, timer: *timer }),
        }
    }

    /// Records that a node stops. What a paused node has synced stays on disk, though the node never learns of
    /// it; its other pending inputs are lost.
    pub(crate) fn stop(
        &mut self,
        at: Nanos,
        node: NodeId,
        host: &Host,
        lose_unsynced: bool,
        step: Step,
    ) {
        if host.is_down() {
            return;
        }
        for input in host.arrived().into_iter().flatten() {
            match input {
                Input::Persisted { .. } if lose_unsynced => self.step(at, Step::Sync { node }),
                Input::Message { from, message } => {
                    let message = message.clone();
                    self.lost(at, Envelope { from: *from, to: node, message }, LossReason::Down);
                }
                Input::Persisted { .. } | Input::Request(_) | Input::Timer(_) => {}
            }
        }
        self.step(at, step);
    }
}
