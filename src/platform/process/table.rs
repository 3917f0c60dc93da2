//! Reads the process table: descendants, and processes that have lost their supervisor.

use std::collections::{BTreeMap, BTreeSet};
use std::thread::sleep;
use std::time::{Duration, Instant};
use std::{fmt, fs, io};

use rustix::process::Pid;

use super::{LOOK_EVERY, Signal};
use crate::os::{self, Running, kernel_file};

/// A process, distinct from later ones with the same id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Identity {
    /// The process id.
    pub id: u32,
    /// Start time, in clock ticks since boot. Without Linux, a hash of the start time.
    pub started: u64,
}

impl Identity {
    /// This process.
    pub fn own() -> io::Result<Self> {
        let own = os::own_process()
            .ok_or_else(|| io::Error::other("the process table is not readable"))?;
        Ok(Self { id: std::process::id(), started: own.started })
    }

    /// Whether it is still running. Zombies do not count.
    pub fn exists(self) -> bool {
        os::process(self.id).is_some_and(|own| own.started == self.started)
    }

    /// Sends a signal. False if the process has exited or belongs to another user.
    pub(super) fn signal(self, signal: Signal) -> bool {
        Pid::from_raw(self.id as i32).is_some_and(|id| os::signal_if(id, signal, || self.exists()))
    }
}

/// `ID-STARTED`, for use in names.
impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.id, self.started)
    }
}

/// An entry of the process table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Entry {
    process: Identity,
    parent: u32,
}

/// All running processes, without zombies.
fn all() -> Vec<Entry> {
    let entry =
        |Running { id, parent, started }| Entry { process: Identity { id, started }, parent };
    os::processes().into_iter().map(entry).collect()
}

/// Whether a process with this id is running. Zombies do not count.
pub fn exists(id: u32) -> bool {
    os::process(id).is_some()
}

/// The descendants of `ancestors`, without these.
fn descendants_in(all: &[Entry], ancestors: &BTreeSet<u32>) -> Vec<Entry> {
    let mut family = ancestors.clone();
    loop {
        let known = family.len();
        let children = all.iter().filter(|entry| family.contains(&entry.parent));
        let children: Vec<u32> = children.map(|entry| entry.process.id).collect();
        family.extend(children);
        if family.len() == known {
            break;
        }
    }
    let is_below = |entry: &&Entry| {
        family.contains(&entry.process.id) && !ancestors.contains(&entry.process.id)
    };
    all.iter().filter(is_below).copied().collect()
}

/// The ids of all descendants of a process.
pub fn descendants(of: u32) -> Vec<u32> {
    descendants_in(&all(), &BTreeSet::from([of])).iter().map(|entry| entry.process.id).collect()
}

/// Returns a function that kills all descendants of a process. It reaches those of today at once, whereas a look at all processes
/// takes milliseconds.
pub fn prepare_kill(of: u32) -> impl FnOnce() {
    let known = descendants_in(&all(), &BTreeSet::from([of]));
    move || {
        for entry in known.iter().rev() {
            entry.process.signal(Signal::KILL);
        }
        signal_descendants(of, Signal::KILL);
    }
}

/// Signals all descendants of a process. Returns whether there are any.
pub fn signal_descendants(of: u32, signal: Signal) -> bool {
    let found = descendants_in(&all(), &BTreeSet::from([of]));
    for entry in &found {
        entry.process.signal(signal);
    }
    !found.is_empty()
}

/// Signals the descendants of a process that are the first of a PID namespace.
pub(super) fn signal_init_below(of: u32, signal: Signal) {
    for entry in descendants_in(&all(), &BTreeSet::from([of])) {
        if own_number(entry.process.id) == Some(1) {
            entry.process.signal(signal);
        }
    }
}

/// Whether a process serves a file system (FUSE). While it is stopped, no process that has one of its files open can
/// start another process, and reading the process table blocks.
fn serves_files(id: u32) -> bool {
    let files = fs::read_dir(format!("/proc/{id}/fd")).into_iter().flatten().flatten();
    files.filter_map(|file| fs::read_link(file.path()).ok()).any(|file| file.as_os_str() == DEVICE)
}

/// The device through which the kernel asks such a process.
const DEVICE: &str = "/dev/fuse";

/// Stops all descendants of a process, including those started in the meantime, but for servers of file systems.
pub(super) fn stop_descendants(of: u32) {
    let mut told = BTreeSet::new();
    loop {
        let mut found = descendants_in(&all(), &BTreeSet::from([of]));
        found.retain(|entry| told.insert(entry.process));
        if found.is_empty() {
            return;
        }
        for entry in found.into_iter().filter(|entry| !serves_files(entry.process.id)) {
            entry.process.signal(Signal::STOP);
        }
    }
}

/// The time for killed processes to exit.
const KILL_MAX: Duration = Duration::from_secs(10);

/// The upper bits of every mark, chosen to differ from any real limit.
const MARK: u64 = 0x51 << 56;
/// Bits of a process id.
const ID_BITS: u32 = 22;
/// Bits of the start time, enough for five years of clock ticks.
const STARTED_BITS: u32 = 56 - ID_BITS;

/// The mark of a supervisor's descendants: the supervisor's id and start time.
fn mark(supervisor: Identity) -> u64 {
    let started = supervisor.started & ((1 << STARTED_BITS) - 1);
    MARK | started << ID_BITS | u64::from(supervisor.id)
}

/// Marks this process and all its future descendants. Returns the mark.
pub(super) fn mark_own() -> io::Result<u64> {
    let mark = mark(Identity::own()?);
    os::set_mark(None, mark).map(|()| mark)
}

/// Kills all other processes that have this mark, and their descendants, and waits for their end.
pub(super) fn end_marked(mark: u64) {
    let (deadline, own) = (Instant::now() + KILL_MAX, os::own_process().map(|own| own.id));
    loop {
        let all = all();
        let is_marked = |id: &u32| Some(*id) != own && mark_of(*id) == Some(mark);
        let marked: BTreeSet<u32> =
            all.iter().map(|entry| entry.process.id).filter(is_marked).collect();
        let mut found = descendants_in(&all, &marked);
        found.extend(all.iter().filter(|entry| marked.contains(&entry.process.id)));
        // Those of another user cannot be killed.
        found.retain(|entry| entry.process.signal(Signal::KILL));
        if found.is_empty() || Instant::now() > deadline {
            return;
        }
        sleep(LOOK_EVERY);
    }
}

fn mark_of(id: u32) -> Option<u64> {
    let limits = kernel_file(format!("/proc/{id}/limits"))?;
    let locks = limits.lines().find_map(|line| line.strip_prefix("Max file locks"))?;
    let limit: u64 = locks.split_whitespace().next()?.parse().ok()?;
    (limit >> 56 == MARK >> 56).then_some(limit)
}

/// The process id within the process's own PID namespace, as in a container.
fn own_number(id: u32) -> Option<u32> {
    let status = kernel_file(format!("/proc/{id}/status"))?;
    let numbers = status.lines().find_map(|line| line.strip_prefix("NSpid:"));
    numbers.map_or(Some(id), |numbers| numbers.split_whitespace().last()?.parse().ok())
}

/// The processes whose supervisor has exited.
fn orphans() -> Vec<Entry> {
    let all = all();
    let mut marked: Vec<(&Entry, u64)> =
        all.iter().filter_map(|entry| Some((entry, mark_of(entry.process.id)?))).collect();
    let supervises = |(entry, found): &(&Entry, u64)| {
        let id = own_number(entry.process.id)?;
        (mark(Identity { id, ..entry.process }) == *found).then_some(*found)
    };
    let mut in_charge: BTreeSet<u64> = marked.iter().filter_map(supervises).collect();
    // The supervisor of this process may be in another PID namespace.
    in_charge.extend(mark_of(std::process::id()));
    marked.retain(|(_, mark)| !in_charge.contains(mark));
    let roots: BTreeSet<u32> = marked.iter().map(|(entry, _)| entry.process.id).collect();
    let mut orphans: Vec<Entry> = marked.into_iter().map(|(entry, _)| *entry).collect();
    // Some programs, such as su, reset the limit.
    orphans.extend(descendants_in(&all, &roots));
    orphans
}

/// Kills processes that outlived their supervisor. Returns their command lines.
pub fn end_orphans() -> Vec<String> {
    let deadline = Instant::now() + KILL_MAX;
    let (mut before, mut ended) = (BTreeSet::new(), BTreeMap::new());
    loop {
        let mut found: BTreeSet<Identity> = orphans().iter().map(|entry| entry.process).collect();
        // Reading the table is not atomic: a supervisor may have started meanwhile.
        // Only processes found twice are orphans.
        for process in found.clone().intersection(&before) {
            let command = command_line(*process);
            if process.signal(Signal::KILL) {
                ended.entry(*process).or_insert(command);
            } else {
                // It has exited, or belongs to another user.
                found.remove(process);
            }
        }
        if found.is_empty() || Instant::now() > deadline {
            return ended.into_values().collect();
        }
        before = found;
        sleep(LOOK_EVERY);
    }
}

/// Describes a process by its id and command line.
fn command_line(process: Identity) -> String {
    let line = fs::read(format!("/proc/{}/cmdline", process.id)).unwrap_or_default();
    let line = String::from_utf8_lossy(&line).replace('\0', " ");
    format!("process {} ({})", process.id, line.trim_end())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_is_known_by_its_number_and_its_start() {
        let own = Identity::own().expect("there is a /proc");
        assert!(own.exists());
        let later = Identity { started: own.started + 1, ..own };
        assert!(!later.exists());
        assert!(!later.signal(Signal::KILL), "a process is killed for one that had its number");
    }

    #[test]
    fn descendants_are_found_over_generations_in_any_order() {
        let entry = |id, parent| Entry { process: Identity { id, started: 0 }, parent };
        let all = [entry(9, 8), entry(8, 3), entry(3, 1), entry(4, 1), entry(2, 9)];
        let below: Vec<u32> =
            descendants_in(&all, &BTreeSet::from([3])).iter().map(|e| e.process.id).collect();
        assert_eq!(below, [9, 8, 2]);
    }

    #[test]
    fn a_mark_is_no_limit_that_people_set() {
        let supervisor = Identity { id: (1 << ID_BITS) - 1, started: u64::MAX };
        for mark in [mark(supervisor), mark(Identity { id: 1, started: 1 })] {
            assert_eq!(mark >> 56, MARK >> 56);
        }
        for limit in [0, 1024, 1 << 40, u64::MAX >> 1, u64::MAX] {
            assert_ne!(limit >> 56, MARK >> 56);
        }
    }
}
