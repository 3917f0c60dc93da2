//! The ways in which a node stops besides a plain kill: it is shut down, killed at a chosen moment, or gives up on a
//! damaged file or a full disk. None of them holds up the run, which looks after them now and then.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write as _};
use std::os::unix::process::ExitStatusExt as _;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, TryRecvError};
use std::time::{Duration, Instant};

use quorate_databases::cluster::endpoint::Access;
use quorate_databases::driver::{Cluster, Role};
use quorate_harness::nemesis::{Damage, Trigger};
use quorate_harness::protocol::NodeId;
use quorate_harness::world::LiveError;
use quorate_platform::process::{Process, Signal};

use super::confirmation::{Flag, Proof};
use super::logs::LogTail;
use super::trigger::TimedKill;
use super::{Installed, files};
use crate::hosts::Hosts as _;

/// A node that takes longer to shut down is killed, as a service manager does.
const SHUTDOWN_MAX: Duration = Duration::from_secs(30);
/// The next fault waits this long at most for a node to be healthy again.
const RETURN_MAX: Duration = Duration::from_secs(60);

/// What is under way on a node.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub(super) struct Lifecycle {
    shutdown: Option<Shutdown>,
    timed_kill: Option<TimedKill>,
    /// Whether it is down because that kill has fired.
    pub(super) is_struck: bool,
    /// What happens to its files before it starts next.
    damage: Vec<(Damage, Flag)>,
    pub(super) disk: DiskState,
    pub(super) is_upgraded: bool,
    /// Whether a fault of the user is in force, at whose end it restarts.
    pub(super) may_exit: bool,
    /// Whether an operator would wait for it after its next start.
    is_expected_back: bool,
    returning: Option<Returning>,
    first_health: FirstHealth,
    /// How it has crashed when an orderly exit would have been no failure, and how often.
    pub(super) excused_crashes: BTreeMap<String, u64>,
}

/// Whether a node has been healthy since its start. It is only asked while somebody wants to know.
#[derive(Debug, Default)]
enum FirstHealth {
    #[default]
    NotSeen,
    Asked(Receiver<Result<Role, String>>),
    Seen,
}

/// The worst that has been done to the disk of a node. Only a sound disk gives it no reason to exit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct DiskState {
    pub(super) is_damaged: bool,
    pub(super) is_full: bool,
    pub(super) was_full: bool,
}

#[derive(Debug)]
struct Shutdown {
    deadline: Instant,
    /// Whether the node starts again as soon as it has exited.
    restarts: bool,
}

#[derive(Debug)]
struct Returning {
    deadline: Instant,
    health: Option<Receiver<Result<Role, String>>>,
}

impl Lifecycle {
    /// Whether the exit of a program of the node is no failure, though the node is not known to be down yet.
    pub(super) fn expects_exit(&self) -> bool {
        self.shutdown.is_some()
            || self.may_exit
            || self.disk.is_damaged
            || self.disk.is_full
            || self.timed_kill.as_ref().is_some_and(|kill| kill.has_fired.is_set())
    }

    /// Whether an operator would wait for the node before the next step.
    pub(super) fn is_awaited(&self) -> bool {
        self.returning.is_some()
    }

    pub(super) fn is_shutting_down(&self) -> bool {
        self.shutdown.is_some()
    }

    pub(super) fn await_return(&mut self) {
        self.returning = Some(Returning { deadline: Instant::now() + RETURN_MAX, health: None });
    }

    /// Ends what only applies to a running node.
    pub(super) fn end(&mut self) {
        (self.shutdown, self.timed_kill) = (None, None);
        self.first_health = FirstHealth::NotSeen;
    }

    /// The reason that a fault has given the node to exit by itself.
    fn excuse(&self) -> Option<&'static str> {
        if self.disk.is_full {
            Some("while its disk was full")
        } else if self.disk.is_damaged {
            Some("after damage to its files")
        } else if self.may_exit {
            Some("during a fault that restarts it")
        } else {
            self.shutdown.as_ref().map(|_| "during its shutdown")
        }
    }

    /// Notes the end of a program that was no orderly exit, though a fault excuses that it has ended.
    pub(super) fn note_crash(&mut self, process: &mut Process) {
        let Some((status, excuse)) = process.ended().zip(self.excuse()) else { return };
        // A shell exits with 128 plus the signal of which its program has died.
        let signal = status.signal().or(status.code().map(|code| code - 128));
        let is_one_of = |signals: &[Signal]| signals.iter().any(|own| Some(own.as_raw()) == signal);
        if status.success() || is_one_of(&[Signal::KILL, Signal::TERM, Signal::INT]) {
            return;
        }
        let how = match process.crash(&status.to_string()) {
            Some(crash) => crash.to_string(),
            None if is_one_of(&[Signal::ABORT]) => "with `SIGABRT`".to_owned(),
            None => return,
        };
        *self.excused_crashes.entry(format!("{excuse}, {how}")).or_default() += 1;
    }
}

impl super::Node {
    /// Says in its log what was done to it.
    fn note(&self, what: &str) -> io::Result<()> {
        self.logs.first().map_or(Ok(()), |log| {
            writeln!(File::options().append(true).open(log)?, "quorate: {what}")
        })
    }
}

impl Installed {
    pub(super) fn lifecycle(&mut self, id: NodeId) -> &mut Lifecycle {
        &mut self.nodes[usize::from(id)].lifecycle
    }

    /// Asks a node to exit. False if it is down, or was asked before.
    pub(super) fn shut_down(&mut self, id: NodeId) -> bool {
        let node = &mut self.nodes[usize::from(id)];
        if node.running.is_empty() || node.lifecycle.shutdown.is_some() {
            return false;
        }
        for process in &mut node.running {
            process.signal_init(self.real.system.internals.stop_signal);
        }
        node.lifecycle.shutdown =
            Some(Shutdown { deadline: Instant::now() + SHUTDOWN_MAX, restarts: false });
        node.lifecycle.is_expected_back = true;
        true
    }

    /// A node that is down already just starts with the next version.
    pub(super) fn upgrade(&mut self, id: NodeId) -> bool {
        self.shut_down(id);
        self.lifecycle(id).is_expected_back = true;
        !std::mem::replace(&mut self.lifecycle(id).is_upgraded, true)
    }

    /// The cluster as a node sees it when it starts, with the release that it is to run.
    pub(super) fn cluster_to_start(&self, id: NodeId) -> Arc<Cluster> {
        let mut cluster = self.members.cluster();
        if self.nodes[usize::from(id)].lifecycle.is_upgraded {
            let mut next = self.real.spec().clone();
            (next.programs.path, next.programs.release) = (None, next.programs.upgrade_to.clone());
            let access = Arc::new(Access::of_cluster(Arc::new(next)));
            for member in &mut Arc::make_mut(&mut cluster).nodes {
                member.access = Arc::clone(&access);
            }
        }
        cluster
    }

    pub(super) fn kill_when(
        &mut self,
        id: NodeId,
        (watched, trigger): (NodeId, Trigger),
        lose_unsynced: bool,
    ) -> bool {
        let logs = self.nodes[usize::from(watched)].logs.clone();
        let node = &mut self.nodes[usize::from(id)];
        if node.running.is_empty() || node.lifecycle.timed_kill.is_some() {
            return false;
        }
        let supervisors = node.running.iter().map(Process::id).collect();
        let kill = TimedKill::arm(
            trigger,
            lose_unsynced,
            (
                &self.cluster.node(watched).dir,
                LogTail::from_now(&logs).with_mask(self.real.spec.secrets.mask()),
            ),
            supervisors,
        );
        self.confirmations.expect(Proof::Flag(kill.has_fired.clone()));
        node.lifecycle.timed_kill = Some(kill);
        true
    }

    pub(super) fn plan_damage(&mut self, id: NodeId, damage: Damage) -> bool {
        if !(damage.is_shut_down && self.shut_down(id)) {
            self.kill(id, false);
        }
        let done = self.confirmations.expect_flag();
        self.lifecycle(id).damage.push((damage, done));
        true
    }

    /// Does the planned damage to the files of a node that is about to start, and notes it in its log.
    pub(super) fn damage_files(&mut self, id: NodeId) -> io::Result<()> {
        let node = &mut self.nodes[usize::from(id)];
        for (damage, done) in std::mem::take(&mut node.lifecycle.damage) {
            let patterns =
                damage.files.as_deref().map_or(self.real.checksummed_files(), |own| vec![own]);
            let Some(what) = files::damage(&self.cluster.node(id).dir, &patterns, &damage)? else {
                continue;
            };
            node.lifecycle.disk.is_damaged = true;
            done.set();
            node.note(&what)?;
        }
        Ok(())
    }

    /// Ends the faults that wait for a node, since it is to start. Returns whether it still has to exit first.
    pub(super) fn prepare_start(&mut self, id: NodeId) -> Result<bool, LiveError> {
        self.lifecycle(id).timed_kill.iter_mut().for_each(TimedKill::disarm);
        self.notice_exit(id)?;
        let lifecycle = self.lifecycle(id);
        (lifecycle.timed_kill, lifecycle.is_struck) = (None, false);
        if std::mem::take(&mut lifecycle.is_expected_back) {
            lifecycle.await_return();
        }
        Ok(lifecycle.shutdown.as_mut().map(|shutdown| shutdown.restarts = true).is_some())
    }

    /// Takes the next steps with a node.
    pub(super) fn look_after(&mut self, id: NodeId) -> Result<(), LiveError> {
        if self.notice_exit(id)? {
            self.start(id)?;
        }
        self.check_return(id);
        Ok(())
    }

    /// Marks a node as down if it has exited as expected. Returns whether it is to start again at once.
    fn notice_exit(&mut self, id: NodeId) -> Result<bool, LiveError> {
        let node = &mut self.nodes[usize::from(id)];
        if !node.lifecycle.expects_exit() {
            return Ok(false);
        }
        let exited = node.running.iter_mut().filter_map(Process::ended).count();
        let fired = node.lifecycle.timed_kill.as_ref().filter(|kill| kill.has_fired.is_set());
        let loses_power = fired.is_some_and(|kill| kill.lose_unsynced);
        if fired.is_some() {
            // The trigger shows that the maintenance had begun, though no answer will come.
            node.requests.iter().for_each(|request| request.is_done.set());
        }
        let shutdown = node.lifecycle.shutdown.as_ref();
        let is_over = fired.is_some()
            || shutdown.map_or(exited > 0, |it| {
                exited == node.running.len() || Instant::now() > it.deadline
            });
        if !is_over {
            return Ok(false);
        }
        let restarts = shutdown.is_some_and(|shutdown| shutdown.restarts);
        node.lifecycle.is_struck = fired.is_some();
        node.stop();
        if node.lifecycle.is_struck {
            let _ = node.note(crate::world::TIMED_KILL);
        }
        if loses_power {
            self.lose_power(id)?;
        }
        Ok(restarts)
    }

    /// Takes the answer to the last health check of a node, and asks again until one has succeeded.
    pub(super) fn check_first_health(&mut self, id: NodeId) -> bool {
        let answer_max = self.answer_max();
        let node = &mut self.nodes[usize::from(id)];
        if node.running.is_empty() || !self.members.ids().contains(id) {
            return false;
        }
        let state = &mut node.lifecycle.first_health;
        match state {
            FirstHealth::Seen => {}
            FirstHealth::Asked(health) => match health.try_recv() {
                Ok(Ok(_)) => *state = FirstHealth::Seen,
                Ok(Err(_)) | Err(TryRecvError::Disconnected) => *state = FirstHealth::NotSeen,
                Err(TryRecvError::Empty) => {}
            },
            FirstHealth::NotSeen => {
                let health =
                    self.real.system.db.health(&self.members.cluster(), self.members.position(id));
                *state = FirstHealth::Asked(self.health_checks.answer(health, answer_max));
            }
        }
        matches!(state, FirstHealth::Seen)
    }

    /// Stops waiting for a node that is healthy, that has given up, or whose time is over.
    fn check_return(&mut self, id: NodeId) {
        let answer_max = self.answer_max();
        let node = &mut self.nodes[usize::from(id)];
        let Some(returning) = &mut node.lifecycle.returning else { return };
        let is_down = node.running.is_empty() && !node.reconfiguration.is_pending();
        let answer = returning.health.as_ref().map(Receiver::try_recv);
        if is_down || Instant::now() > returning.deadline || matches!(answer, Some(Ok(Ok(_)))) {
            node.lifecycle.returning = None;
        } else if !matches!(answer, Some(Err(TryRecvError::Empty)))
            && node.lifecycle.shutdown.is_none()
            && !node.reconfiguration.is_pending()
            && node.joining.as_ref().is_none_or(|joining| joining.refusal().is_none())
        {
            let health =
                self.real.system.db.health(&self.members.cluster(), self.members.position(id));
            returning.health = Some(self.health_checks.answer(health, answer_max));
        }
    }
}
