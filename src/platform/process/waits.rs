//! Tells a program that is stuck from one that waits for a busy machine.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

use super::descendants;
use crate::os::kernel_file;

/// A thread that waits for a processor for one in so many parts of its time is held up by the machine.
const HELD_UP_SHARE: u32 = 5;

/// How long the threads below some processes have waited for a processor, up to one moment.
#[derive(Debug, Clone)]
pub struct ThreadWaits {
    at: Instant,
    /// By the id of the thread. It is empty if the kernel does not tell.
    for_processor: BTreeMap<u32, Duration>,
    is_waiting_for_disk: bool,
}

impl ThreadWaits {
    /// Those of all descendants of these processes.
    pub fn below(processes: &[u32]) -> Self {
        let mut waits =
            Self { at: Instant::now(), for_processor: BTreeMap::new(), is_waiting_for_disk: false };
        for process in processes.iter().flat_map(|process| descendants(*process)) {
            let threads = fs::read_dir(format!("/proc/{process}/task"));
            for thread in threads.into_iter().flatten().flatten() {
                waits.add(&thread.path());
            }
        }
        waits
    }

    /// A thread may end at any time, and is then left out.
    fn add(&mut self, thread: &Path) -> Option<()> {
        let id = thread.file_name()?.to_str()?.parse().ok()?;
        let nanos = kernel_file(thread.join("schedstat"))?.split(' ').nth(1)?.parse().ok()?;
        self.for_processor.insert(id, Duration::from_nanos(nanos));
        let status = kernel_file(thread.join("stat"))?;
        self.is_waiting_for_disk |= status.rsplit(") ").next()?.starts_with('D');
        Some(())
    }

    /// Whether the machine has left these threads the time to do their work since an earlier moment. False if that is unknown.
    pub fn had_room_since(&self, earlier: &Self) -> bool {
        let allowed = self.at.duration_since(earlier.at) / HELD_UP_SHARE;
        let has_waited_little = self.for_processor.iter().all(|(thread, waited)| {
            let before = earlier.for_processor.get(thread).copied().unwrap_or_default();
            waited.saturating_sub(before) <= allowed
        });
        let is_disk_slow = self.is_waiting_for_disk && earlier.is_waiting_for_disk;
        !self.for_processor.is_empty() && has_waited_little && !is_disk_slow
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_thread_that_is_held_up_excuses_all_and_so_does_a_silent_kernel() {
        let begun = Instant::now();
        let sample = |seconds: u64, waits: &[(u32, u64)], is_waiting_for_disk| ThreadWaits {
            at: begun + Duration::from_secs(seconds),
            for_processor: waits.iter().map(|(id, s)| (*id, Duration::from_secs(*s))).collect(),
            is_waiting_for_disk,
        };
        for waited in 0..60 {
            let before = sample(0, &[(1, 100), (2, 0)], true);
            for later in [[(1, 100 + waited), (2, 1)], [(1, 100), (3, waited)]] {
                assert_eq!(sample(60, &later, false).had_room_since(&before), waited <= 12);
                assert!(!sample(60, &later, true).had_room_since(&before));
            }
            assert!(!sample(60, &[], false).had_room_since(&before));
        }
    }
}
