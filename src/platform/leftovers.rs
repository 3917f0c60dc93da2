//! Temporary directories that are removed even if the process that uses them is killed.
//!
//! Next to each directory is a lock file that the process keeps locked. The kernel releases the lock however the
//! process ends, and other containers and machines that share the directory respect it, so data in use is never
//! removed. A symbolic link in the user's state directory points to each lock file.

use std::fs::{self, File, TryLockError};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::path::{Path, PathBuf, absolute};
use std::{env, io};

/// Appended to the name of the directory for the lock file.
const SUFFIX: &str = ".quorate-lock";

/// A directory that is removed on drop or, if the process is killed, by [`remove_left_behind`].
#[derive(Debug)]
pub struct TempDir {
    dir: PathBuf,
    lock: PathBuf,
    /// Holds the lock.
    _file: File,
}

impl TempDir {
    /// Creates the directory `dir`, unless it exists.
    pub fn new(dir: &Path) -> io::Result<Self> {
        let dir = absolute(dir)?;
        let mut lock = dir.clone().into_os_string();
        lock.push(SUFFIX);
        let lock = PathBuf::from(lock);
        let file = loop {
            let file = File::create(&lock)?;
            // If the file system has no locks, leftovers are never removed.
            let _ = file.lock();
            // Another process may have removed it as a leftover before it was locked.
            if fs::metadata(&lock).is_ok_and(|now| Some(now.ino()) == inode(&file)) {
                break file;
            }
        };
        Self::locked(dir, lock, file)
    }

    /// Creates a directory with a short name in the system's temporary directory.
    pub fn anywhere() -> io::Result<Self> {
        let file = tempfile::Builder::new().prefix("quorate-").suffix(SUFFIX).tempfile()?;
        let _ = file.as_file().lock();
        let (file, lock) = file.keep()?;
        Self::locked(directory(&lock).unwrap_or_default(), lock, file)
    }

    /// Creates the directory after its lock file, which is also removed last, so that it always has one.
    fn locked(dir: PathBuf, lock: PathBuf, file: File) -> io::Result<Self> {
        let new = Self { dir, lock, _file: file };
        if let Some(link) = link_to(&new.lock)
            && let Err(error) = link
                .parent()
                .map_or(Ok(()), fs::create_dir_all)
                .and_then(|()| symlink(&new.lock, &link))
        {
            let link = link.display();
            tracing::info!(%link, %error, "cannot link the lock file; leftovers are found only in their store");
        }
        fs::create_dir_all(&new.dir)?;
        Ok(new)
    }

    /// The path of the directory.
    pub fn path(&self) -> &Path {
        &self.dir
    }
}

impl Drop for TempDir {
    fn drop(&mut self) {
        if let Err(error) = remove(&self.dir, &self.lock) {
            tracing::warn!(dir = %self.dir.display(), %error, "cannot remove temporary directory");
        }
    }
}

fn inode(file: &File) -> Option<u64> {
    file.metadata().ok().map(|file| file.ino())
}

/// The directory that a lock file belongs to.
fn directory(lock: &Path) -> Option<PathBuf> {
    let name = lock.file_name()?.to_str()?.strip_suffix(SUFFIX)?;
    Some(lock.with_file_name(name))
}

/// Removes a directory, its link and its lock file, as far as they exist.
fn remove(dir: &Path, lock: &Path) -> io::Result<()> {
    let gone = |removed: io::Result<()>| match removed {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    };
    gone(fs::remove_dir_all(dir))?;
    gone(link_to(lock).map_or(Ok(()), fs::remove_file))?;
    gone(fs::remove_file(lock))
}

/// The directory of all links: `$XDG_STATE_HOME/quorate`, or `~/.local/state/quorate`.
fn links() -> Option<PathBuf> {
    let state = env::var_os("XDG_STATE_HOME").map(PathBuf::from).filter(|dir| dir.is_absolute());
    let state = state.or_else(|| Some(env::home_dir()?.join(".local/state")))?;
    Some(state.join("quorate"))
}

/// The link to a lock file.
fn link_to(lock: &Path) -> Option<PathBuf> {
    let mut hash = DefaultHasher::new();
    lock.hash(&mut hash);
    Some(links()?.join(format!("{:016x}", hash.finish())))
}

/// Removes the temporary directories of killed processes, both in the runs of `store` and wherever links point.
/// Returns their paths.
pub fn remove_left_behind(store: &Path) -> Vec<PathBuf> {
    let entries = |dir: &Path| fs::read_dir(dir).into_iter().flatten().flatten().map(|e| e.path());
    let links: Vec<PathBuf> = links().iter().flat_map(|dir| entries(dir)).collect();
    let mut locks: Vec<PathBuf> = entries(store).flat_map(|run| entries(&run)).collect();
    locks.extend(links.iter().filter_map(|link| fs::read_link(link).ok()));
    locks = locks.iter().filter_map(|lock| absolute(lock).ok()).collect();
    locks.sort();
    locks.dedup();
    let left = locks.iter().filter_map(|lock| {
        let dir = directory(lock)?;
        // Network file systems lock only files that are open for writing.
        let file = File::options().read(true).write(true).open(lock).ok()?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock | TryLockError::Error(_)) => return None,
        }
        let was_there = dir.exists();
        match remove(&dir, lock) {
            Ok(()) => was_there.then_some(dir),
            Err(error) => {
                tracing::warn!(dir = %dir.display(), %error, "cannot remove leftover directory");
                None
            }
        }
    });
    let left = left.collect();
    // Remove dangling links.
    for link in links.iter().filter(|link| !link.exists()) {
        let _ = fs::remove_file(link);
    }
    left
}
