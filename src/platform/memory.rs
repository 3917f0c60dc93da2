//! How much more memory this process may use.
//!
//! A failed allocation aborts a Rust program, and the kernel kills one that exceeds its cgroup. So commands ask here
//! before they begin, and again while they grow.

use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;
use std::sync::OnceLock;
use std::{env, fmt};

use rustix::process::{Resource, getrlimit};

/// One mebibyte.
pub const MIB: u64 = 1 << 20;
/// The address space that glibc reserves for the allocations of a thread.
const ARENA: u64 = 64 * MIB;
/// The stack of a thread.
const STACK: u64 = 2 * MIB;

/// What limits the memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Limiter {
    AddressSpace,
    Data,
    Cgroup,
    Machine,
}

impl Limiter {
    /// Whether it counts memory that is reserved, rather than memory that is written to.
    fn counts_reserved(self) -> bool {
        matches!(self, Self::AddressSpace | Self::Data)
    }
}

/// One limit, and how close this process is to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limit {
    by: Limiter,
    /// The bytes that are left.
    free: u64,
    /// The bytes of this process's data that count towards it.
    pub held: u64,
}

impl Limit {
    /// The bytes by which this process can safely grow. A vector or a hash table that is full reserves as much again at
    /// once, but writes to it bit by bit.
    pub fn room(self) -> u64 {
        if self.by.counts_reserved() {
            self.free.saturating_sub(self.held) / 2
        } else {
            self.free.saturating_sub(self.held / 16)
        }
    }

    /// Whether there is no time left for a graceful stop.
    pub fn is_exhausted(self) -> bool {
        self.free < self.held / if self.by.counts_reserved() { 8 } else { 64 }
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.by {
            Limiter::AddressSpace => "the limit of address space (ulimit -v)",
            Limiter::Data => "the limit of data (ulimit -d)",
            Limiter::Cgroup => "the memory limit of the container (cgroup)",
            Limiter::Machine => "the available memory of this machine",
        })
    }
}

/// The memory of this process at one moment.
#[derive(Debug, Clone, Default)]
pub struct Memory {
    /// The bytes of data that it has written to, without mapped files.
    pub resident: u64,
    limits: Vec<Limit>,
}

/// The limits of address space and of data.
fn rlimits() -> [Option<u64>; 2] {
    [Resource::As, Resource::Data].map(|resource| getrlimit(resource).current)
}

impl Memory {
    /// Asks the operating system. What it does not tell is taken as unlimited.
    pub fn now() -> Self {
        let read = |path: &Path| crate::os::kernel_file(path);
        Self::of_linux(&read, rlimits()).or_else(Self::of_macos).unwrap_or_default()
    }

    fn of_linux(read: Read<'_>, [address_space, data]: [Option<u64>; 2]) -> Option<Self> {
        let status = read(Path::new("/proc/self/status"))?;
        let own = |name| field(&status, name).map(|kib| kib << 10);
        let (resident, reserved) = (own("RssAnon:").or(own("VmRSS:"))?, own("VmData:")?);
        let rlimit = |by, most: Option<u64>, used: u64| {
            most.map(|most| Limit { by, free: most.saturating_sub(used), held: reserved })
        };
        let written = |by, free: Option<u64>| free.map(|free| Limit { by, free, held: resident });
        let machine = read(Path::new("/proc/meminfo")).and_then(|info| {
            Some((field(&info, "MemAvailable:")? + field(&info, "SwapFree:").unwrap_or(0)) << 10)
        });
        let limits = [
            rlimit(Limiter::AddressSpace, address_space, own("VmSize:")?),
            rlimit(Limiter::Data, data, reserved),
            written(Limiter::Cgroup, free_in_cgroups(read)),
            written(Limiter::Machine, machine),
        ];
        Some(Self { resident, limits: limits.into_iter().flatten().collect() })
    }

    /// macOS enforces no resource limits on memory, and swaps other programs out.
    fn of_macos() -> Option<Self> {
        static INSTALLED: OnceLock<Option<u64>> = OnceLock::new();
        let number = |program: &str, arguments: &[&str]| {
            let output = Command::new(program).args(arguments).output().ok()?;
            String::from_utf8(output.stdout).ok()?.trim().parse::<u64>().ok()
        };
        let installed = (*INSTALLED.get_or_init(|| number("sysctl", &["-n", "hw.memsize"])))?;
        let held = number("ps", &["-o", "rss=", "-p", &std::process::id().to_string()])? << 10;
        let machine = Limit { by: Limiter::Machine, free: installed.saturating_sub(held), held };
        Some(Self { resident: held, limits: vec![machine] })
    }

    /// The limit that leaves the least room; `None` if none is known.
    pub fn tightest(&self) -> Option<Limit> {
        self.limits.iter().copied().min_by_key(|limit| limit.room())
    }

    /// The bytes that are left for this process and its children together.
    pub fn shared_free(&self) -> Option<u64> {
        self.limits.iter().filter(|limit| !limit.by.counts_reserved()).map(|limit| limit.free).min()
    }

    /// The room under the limits that fail a single large allocation, which no watching can foresee.
    pub fn room_at_once_now() -> Option<u64> {
        // Such limits are rare, and reading the kernel's files is a noticeable part of a short check.
        let is_limited = rlimits().iter().any(Option::is_some);
        is_limited.then(|| Self::now().room_at_once()).flatten()
    }

    fn room_at_once(&self) -> Option<u64> {
        let sudden = self.limits.iter().filter(|limit| limit.by.counts_reserved());
        sudden.map(|limit| limit.room()).min()
    }

    /// The memory after starting so many threads.
    #[must_use]
    pub fn with_threads(mut self, threads: u64) -> Self {
        for limit in self.limits.iter_mut().filter(|limit| limit.by.counts_reserved()) {
            limit.free = limit.free.saturating_sub(threads * STACK);
        }
        self
    }
}

/// Under a limit of address space, replaces this process by one whose threads reserve an eighth of it at most. Call it
/// first in `main`.
///
/// Otherwise glibc lets a few idle threads take all of it. It only reads its setting when a program starts.
pub fn limit_arenas() {
    const SETTING: &str = "MALLOC_ARENA_MAX";
    let is_open = cfg!(target_env = "gnu") && env::var_os(SETTING).is_none();
    let Some(most) = getrlimit(Resource::As).current.filter(|_| is_open) else { return };
    let mut arguments = env::args_os();
    let (Ok(program), Some(name)) = (env::current_exe(), arguments.next()) else { return };
    let arenas = (most / 8 / ARENA).max(1).to_string();
    // If this fails, the process goes on as it is.
    let _ = Command::new(program).arg0(name).args(arguments).env(SETTING, arenas).exec();
}

/// The bytes of data that a process has written to, in memory or in swap.
pub(crate) fn resident_of(process: u32) -> Option<u64> {
    let status = crate::os::kernel_file(format!("/proc/{process}/status"))?;
    Some((field(&status, "RssAnon:")? + field(&status, "VmSwap:").unwrap_or(0)) << 10)
}

/// Reads a file of the kernel.
type Read<'a> = &'a dyn Fn(&Path) -> Option<String>;

/// The number after `name` at the start of a line.
fn field(text: &str, name: &str) -> Option<u64> {
    let mut lines = text.lines().map(str::split_whitespace);
    lines
        .find_map(|mut words| words.next().filter(|word| *word == name).and(words.next()))?
        .parse()
        .ok()
}

/// The least that is left in the cgroup of this process and those above it, in version 1 or 2. The page cache counts as
/// free, since the kernel reclaims it.
fn free_in_cgroups(read: Read<'_>) -> Option<u64> {
    let of_line = |line: &str| {
        let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
        let (root, most, used, total) = match controllers {
            "" => ("/sys/fs/cgroup", "memory.max", "memory.current", ""),
            _ if controllers.split(',').any(|name| name == "memory") => (
                "/sys/fs/cgroup/memory",
                "memory.limit_in_bytes",
                "memory.usage_in_bytes",
                "total_",
            ),
            _ => return None,
        };
        // A container may see its own cgroup as the root, under the path that the host gives it.
        let free = Path::new(path.trim_start_matches('/')).ancestors().filter_map(|group| {
            let text = |name: &str| read(&Path::new(root).join(group).join(name));
            let number = |name: &str| text(name)?.trim().parse::<u64>().ok();
            // Version 1 has a huge number for "no limit". The kernel takes long to count the use.
            let most = number(most).filter(|most| *most < 1 << 62)?;
            let used = number(used)?;
            let stat = text("memory.stat").unwrap_or_default();
            let cached = |name: &str| field(&stat, &format!("{total}{name}")).unwrap_or(0);
            let used = used.saturating_sub(cached("active_file") + cached("inactive_file"));
            Some(most.saturating_sub(used))
        });
        free.min()
    };
    read(Path::new("/proc/self/cgroup"))?.lines().filter_map(of_line).min()
}

/// An amount of memory as text, such as `300 MiB` or `5.6 GiB`.
pub fn show_bytes(bytes: u64) -> String {
    match bytes {
        ..MIB => format!("{} KiB", bytes >> 10),
        MIB..0x4000_0000 => format!("{} MiB", bytes / MIB),
        _ => format!("{:.1} GiB", bytes as f64 / (1024 * MIB) as f64),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A process with 300 MiB of address space, of which 100 are data and 64 are written, on a machine with 8 GiB left.
    fn memory(files: &[(&str, &str)], rlimits: [Option<u64>; 2]) -> Memory {
        let usual = [
            ("/proc/self/status", "VmSize:\t307200 kB\nRssAnon:\t65536 kB\nVmData:\t102400 kB\n"),
            ("/proc/meminfo", "MemFree: 1 kB\nMemAvailable: 7340032 kB\nSwapFree: 1048576 kB\n"),
        ];
        let read = |path: &Path| {
            let file = files.iter().chain(&usual).find(|(name, _)| Path::new(name) == path);
            file.map(|(_, text)| (*text).to_owned())
        };
        Memory::of_linux(&read, rlimits).expect("it is Linux")
    }

    fn tightest(memory: &Memory) -> (Limiter, u64) {
        let limit = memory.tightest().expect("there is a limit");
        (limit.by, limit.room() / MIB)
    }

    #[test]
    fn the_tightest_limit_counts() {
        let unlimited = memory(&[], [None; 2]);
        assert_eq!(tightest(&unlimited), (Limiter::Machine, 8192 - 4));
        assert_eq!(unlimited.room_at_once(), None);
        // At 400 MiB of data, 400 MiB are left for it to double.
        let limited = memory(&[], [Some(1000 * MIB), None]);
        assert_eq!(tightest(&limited), (Limiter::AddressSpace, 300));
        assert_eq!(limited.room_at_once(), Some(300 * MIB));
        assert_eq!(tightest(&limited.with_threads(4)), (Limiter::AddressSpace, 300 - 4));
        let both = memory(&[], [Some(1000 * MIB), Some(150 * MIB)]);
        assert_eq!(tightest(&both), (Limiter::Data, 0));
    }

    #[test]
    fn cgroups_of_both_versions_limit_all_but_the_page_cache() {
        let second = [
            ("/proc/self/cgroup", "0::/pod/job\n"),
            ("/sys/fs/cgroup/pod/job/memory.max", "max\n"),
            ("/sys/fs/cgroup/pod/job/memory.current", "1\n"),
            ("/sys/fs/cgroup/pod/memory.max", "536870912\n"),
            ("/sys/fs/cgroup/pod/memory.current", "536870912\n"),
            ("/sys/fs/cgroup/pod/memory.stat", "inactive_file 104857600\nactive_file 4194304\n"),
        ];
        assert_eq!(tightest(&memory(&second, [None; 2])), (Limiter::Cgroup, 100));
        let first = [
            ("/proc/self/cgroup", "5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n0::/\n"),
            ("/sys/fs/cgroup/memory/memory.limit_in_bytes", "536870912\n"),
            ("/sys/fs/cgroup/memory/memory.usage_in_bytes", "268435456\n"),
            ("/sys/fs/cgroup/memory/memory.stat", "active_file 9\ntotal_active_file 4194304\n"),
        ];
        assert_eq!(tightest(&memory(&first, [None; 2])), (Limiter::Cgroup, 256));
    }

    #[test]
    fn this_machine_tells_its_memory() {
        let memory = Memory::now();
        assert!(memory.resident > 0 && memory.tightest().is_some(), "{memory:?}");
        assert_eq!(
            [1 << 10, 300 * MIB, 1536 * MIB].map(show_bytes),
            ["1 KiB", "300 MiB", "1.5 GiB"]
        );
    }
}
