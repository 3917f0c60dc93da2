//! Kills a node as soon as a file appears or a line is logged.

use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use quorate_harness::nemesis::Trigger;
use quorate_platform::process::prepare_kill;

use super::confirmation::Flag;
use super::files::matching;
use super::logs::LogTail;

/// The shortest pause between two looks.
const LOOK_EVERY: Duration = Duration::from_millis(1);
/// A pause is at least this many times as long as the last look, since a node may have thousands of files.
const PAUSE_FACTOR: u32 = 4;

/// A thread that watches a node. Dropping it ends the thread.
#[derive(Debug)]
pub(super) struct TimedKill {
    /// Set before the node is killed, so that its exit is never taken for a failure.
    pub(super) has_fired: Flag,
    pub(super) lose_unsynced: bool,
    watcher: Option<(Sender<()>, JoinHandle<()>)>,
}

impl TimedKill {
    /// Watches the directory and the logs of a node, whose programs run below these supervisors.
    pub(super) fn arm(
        trigger: Trigger,
        lose_unsynced: bool,
        (dir, mut tail): (&Path, LogTail),
        supervisors: Vec<u32>,
    ) -> Self {
        let mut has_happened: Box<dyn FnMut() -> bool + Send> = match trigger {
            Trigger::Log(text) => Box::new(move || tail.find(&[&text]).is_some()),
            Trigger::File(pattern) => {
                let (dir, mut known) = (dir.to_owned(), matching(dir, &pattern));
                Box::new(move || {
                    let before = std::mem::replace(&mut known, matching(&dir, &pattern));
                    known.iter().any(|file| before.binary_search(file).is_err())
                })
            }
        };
        let (has_fired, (stop, stopped)) = (Flag::default(), channel());
        let kills: Vec<_> = supervisors.into_iter().map(prepare_kill).collect();
        let flag = has_fired.clone();
        let watcher = thread::spawn(move || {
            let mut pause = LOOK_EVERY;
            while stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
                let begun = Instant::now();
                if has_happened() {
                    flag.set();
                    for kill in kills {
                        kill();
                    }
                    return;
                }
                pause = LOOK_EVERY.max(PAUSE_FACTOR * begun.elapsed());
            }
        });
        Self { has_fired, lose_unsynced, watcher: Some((stop, watcher)) }
    }

    /// Stops watching. Afterwards, it is certain whether it has fired.
    pub(super) fn disarm(&mut self) {
        if let Some((stop, watcher)) = self.watcher.take() {
            drop(stop);
            let _ = watcher.join();
        }
    }
}

impl Drop for TimedKill {
    fn drop(&mut self) {
        self.disarm();
    }
}
