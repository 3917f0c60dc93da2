//! Notices that a supervised program is about to use up the memory. The kernel would first stall the whole machine, and then
//! kill any process, without telling the run why.

use std::time::Duration;

use super::table::descendants;
use crate::memory::{MIB, Memory, resident_of, show_bytes};

/// How the supervisor's line in the log of such a program begins.
pub(super) const LOGGED: &str = "quorate: out of memory: ";
/// No program grows faster, in bytes per millisecond.
const GROWTH_MAX: u64 = 4 * MIB;

/// Waits until the descendants of this process have to be stopped. Returns the line for their log.
///
/// That is when they still grow, and hold eight times as much as is left. On a machine with 18 GiB free, a node that leaks
/// is stopped at 16 GiB. A healthy node beside it holds little, and so is not blamed.
pub(super) async fn wait() -> String {
    let mut most_free = 0;
    let mut held_before = u64::MAX;
    // The watch also ends on a system that does not tell what other processes use.
    while let Some(free) = crate::os::IS_LINUX.then(|| Memory::now().shared_free()).flatten() {
        most_free = most_free.max(free);
        let mut pause = (free / GROWTH_MAX).clamp(10, 1000);
        // Looking at all processes takes milliseconds, which a benchmark would notice.
        if free < most_free / 3 {
            let held: u64 =
                descendants(std::process::id()).into_iter().filter_map(resident_of).sum();
            if held > held_before && held / 8 > free {
                return format!(
                    "{LOGGED}it held {}, and only {} were left",
                    show_bytes(held),
                    show_bytes(free)
                );
            }
            held_before = held;
            pause = pause.min(250);
        }
        tokio::time::sleep(Duration::from_millis(pause)).await;
    }
    std::future::pending().await
}
