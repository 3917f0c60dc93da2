//! Power failures of installed systems.
//!
//! Each node has an ext4 file system of its own, in a sparse file. A power failure shuts it down without another write,
//! as the developers of Linux do to test their file systems. When the node restarts, it has what it had synced, and
//! what the kernel happened to write back.
//!
//! The file systems are mounted in a mount namespace that ends with the run, however it ends.

use std::fs::{self, File};
use std::io;
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::netns::call;

/// The size of a file system, most of which is never allocated.
const BYTES: u64 = 8 << 30;
/// How long a file system may remain in use after its node was killed.
const MAX_WAIT: Duration = Duration::from_secs(10);
/// Contains the id of the process that has its own mount namespace.
const OWN_MOUNTS: &str = "QUORATE_OWN_MOUNTS";

/// Executes this program again in a mount namespace of its own, where mounts are visible to its nodes, but not outside.
/// Returns if it already has one, or if that fails.
pub fn enter_own_mounts() -> io::Result<()> {
    const ENTER: &str = "mount --make-rshared / && exec \"$@\"";
    if has_own_mounts() {
        return Ok(());
    }
    let mut command = Command::new("unshare");
    command.args(["--mount", "--propagation", "slave", "sh", "-c", ENTER, "sh"]);
    command.arg(std::env::current_exe()?).args(std::env::args_os().skip(1));
    Err(command.env(OWN_MOUNTS, std::process::id().to_string()).exec())
}

fn has_own_mounts() -> bool {
    std::env::var(OWN_MOUNTS).is_ok_and(|of| of == std::process::id().to_string())
}

/// The file system of a node.
#[derive(Debug)]
pub(super) struct Disk {
    /// Where it is mounted.
    dir: PathBuf,
    /// The file that contains it.
    image: PathBuf,
    is_mounted: bool,
}

impl Disk {
    /// Mounts an empty file system.
    pub(super) fn new(dir: PathBuf) -> io::Result<Self> {
        if !has_own_mounts() {
            return Err(io::Error::other("they need a mount namespace: see `enter_own_mounts`"));
        }
        fs::create_dir_all(&dir)?;
        let mut disk = Self { image: dir.with_extension("ext4"), dir, is_mounted: false };
        disk.format()?;
        Ok(disk)
    }

    /// Replaces the file system, which is not mounted, by an empty one.
    pub(super) fn format(&mut self) -> io::Result<()> {
        // The old file may still be in use for a moment.
        let _ = fs::remove_file(&self.image);
        File::create_new(&self.image)?.set_len(BYTES)?;
        call("mkfs.ext4", &["-q", "-E", "nodiscard", &self.image.to_string_lossy()])?;
        self.mount()?;
        fs::remove_dir(self.dir.join("lost+found"))
    }

    /// Mounts the file system, unless it is mounted.
    pub(super) fn mount(&mut self) -> io::Result<()> {
        if self.is_mounted {
            return Ok(());
        }
        let (image, dir) = (self.image.to_string_lossy(), self.dir.to_string_lossy());
        // Until the last process of the node has ended, the kernel would mount what was shut down.
        let began = Instant::now();
        while !call("losetup", &["--associated", &image])?.is_empty() {
            if began.elapsed() > MAX_WAIT {
                return Err(io::Error::other(format!("{dir} is still in use")));
            }
            sleep(Duration::from_millis(10));
        }
        call("mount", &["-o", "loop", &image, &dir])?;
        self.is_mounted = true;
        Ok(())
    }

    /// Writes everything to the disk.
    pub(super) fn sync(&self) -> io::Result<()> {
        call("sync", &["--file-system", &self.dir.to_string_lossy()]).map(|_| ())
    }

    /// Discards what is not on the disk. The processes of the node have been killed.
    pub(super) fn lose_power(&mut self) -> io::Result<()> {
        let dir = self.dir.to_string_lossy().into_owned();
        call("xfs_io", &["-x", "-c", "shutdown", &dir])?;
        if File::create(self.dir.join("after-shutdown")).is_ok() {
            return Err(io::Error::other(format!("{dir} accepts writes after its shutdown")));
        }
        self.unmount()
    }

    fn unmount(&mut self) -> io::Result<()> {
        self.is_mounted = false;
        call("umount", &["--lazy", &self.dir.to_string_lossy()]).map(|_| ())
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        if self.is_mounted {
            // Otherwise it ends with the mount namespace.
            let _ = self.unmount();
        }
    }
}
