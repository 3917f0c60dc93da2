//! The boundary to the operating system. What only Linux has is in `linux.rs`, and `portable.rs` does without it, as on macOS.
//!
//! Code that starts nodes in namespaces uses Linux's programs and files directly. It is only reached after [`need_linux`].
//! `QUORATE_PORTABLE=1 cargo build` chooses the portable side on Linux, too, so that it can be tested there.

#[cfg(linux)]
mod linux;
#[cfg(any(test, not(linux)))]
#[cfg_attr(
    linux,
    expect(dead_code, unreachable_pub, reason = "on Linux, it is only compiled for its tests")
)]
mod portable;

#[cfg(linux)]
pub use linux::*;
#[cfg(not(linux))]
pub use portable::*;

pub const IS_LINUX: bool = cfg!(linux);

/// Debian keeps these out of the `PATH` of other users than root.
pub const SYSTEM_FOLDERS: &str = "/usr/sbin:/sbin";

/// What to do instead of starting a database.
pub const USE_A_CLUSTER: &str =
    "test a cluster in containers with --compose FILE, or one that already runs with --connect URL";

/// Fails without Linux, with one sentence that says what to do instead.
pub fn need_linux(what: &str, instead: &str) -> anyhow::Result<()> {
    anyhow::ensure!(IS_LINUX, "{what} needs Linux; on this machine, {instead}");
    Ok(())
}

/// A process that runs. Zombies do not count.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Running {
    pub(crate) id: u32,
    pub parent: u32,
    /// Differs between processes that have had the same id.
    pub(crate) started: u64,
}
