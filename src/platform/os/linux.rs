//! The calls and files that only Linux has.

use std::fs::{self, File};
use std::io;
use std::net::Ipv4Addr;
use std::os::fd::{AsFd as _, AsRawFd as _};
use std::path::{Path, PathBuf};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use rustix::fs::{MemfdFlags, memfd_create};
use rustix::io::Errno;
use rustix::process::{self, Pid, PidfdFlags, Resource, Rlimit, Signal};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use rustix::time::{self, Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec};
use tokio::net::TcpStream;
use tokio::net::unix::pipe::Receiver;

use super::Running;

/// A file in `/proc` or `/sys`.
pub fn kernel_file(path: impl AsRef<Path>) -> Option<String> {
    fs::read_to_string(path).ok()
}

fn parse(stat: &str) -> Option<Running> {
    let id = stat.split(' ').next()?.parse().ok()?;
    // The command name is in parentheses and may contain some itself.
    let fields: Vec<&str> = stat.rsplit(") ").next()?.split(' ').collect();
    let (parent, started) = (fields.get(1)?.parse().ok()?, fields.get(19)?.parse().ok()?);
    (!fields[0].starts_with(['Z', 'X'])).then_some(Running { id, parent, started })
}

pub fn process(id: u32) -> Option<Running> {
    parse(&kernel_file(format!("/proc/{id}/stat"))?)
}

/// Its id may be another one in `/proc`, if that belongs to another PID namespace.
pub(crate) fn own_process() -> Option<Running> {
    parse(&kernel_file("/proc/self/stat")?)
}

pub(crate) fn processes() -> Vec<Running> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| process(entry.file_name().to_str()?.parse().ok()?)).collect()
}

/// Sends a signal if the process with this id still `is_meant`. Returns whether it was sent.
pub(crate) fn signal_if(id: Pid, signal: Signal, is_meant: impl FnOnce() -> bool) -> bool {
    // A pidfd refers to one process even if its id is reused.
    match process::pidfd_open(id, PidfdFlags::empty()) {
        Ok(own) => is_meant() && process::pidfd_send_signal(own, signal).is_ok(),
        // Before Linux 5.3.
        Err(Errno::NOSYS) => is_meant() && process::kill_process(id, signal).is_ok(),
        Err(_) => false,
    }
}

/// Makes this process the parent of its descendants whose own parents exit. Returns whether the system can do that.
pub(crate) fn adopt_orphans() -> io::Result<bool> {
    process::set_child_subreaper(Some(process::getpid()))?;
    Ok(true)
}

pub(crate) fn signal_at_parent_death(signal: Signal) -> io::Result<()> {
    Ok(process::set_parent_process_death_signal(Some(signal))?)
}

/// Marks a process, or else this one, and all its future descendants.
///
/// The mark is the soft limit of file locks. Linux has ignored this limit since 2.4.25 but still passes it on to every
/// descendant, whatever that does to its environment, session and files.
pub(crate) fn set_mark(id: Option<u32>, mark: u64) -> io::Result<()> {
    let limit = Rlimit { current: Some(mark), ..process::getrlimit(Resource::Locks) };
    let pid = id.and_then(|id| Pid::from_raw(id as i32));
    Ok(process::prlimit(pid, Resource::Locks, limit).map(drop)?)
}

/// Closes a connection once its data has not been acknowledged for so long.
pub fn limit_silence(stream: &TcpStream, most: Duration) -> io::Result<()> {
    Ok(rustix::net::sockopt::set_tcp_user_timeout(stream, most.as_millis() as u32)?)
}

/// An address on this machine for a node. Its network is derived from the process id, so that no other process takes its ports.
pub fn loopback(node: u8) -> Ipv4Addr {
    let own = std::process::id();
    Ipv4Addr::new(127, (1 + own % 250) as u8, (own / 250 % 250) as u8, node)
}

/// Moves this thread into a network namespace.
pub fn enter_network(namespace: &File) -> io::Result<()> {
    Ok(move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network))?)
}

/// Creates a TUN device that does not block. Each read and each write is one packet.
pub fn tun_device(name: &str) -> io::Result<File> {
    let device = tun_rs::DeviceBuilder::new().name(name).inherit_enable_state().build_sync()?;
    device.set_nonblocking(true)?;
    Ok(device.as_fd().try_clone_to_owned()?.into())
}

/// A file in memory, and the path at which this process can open it.
pub fn unnamed_file() -> io::Result<(File, PathBuf)> {
    let file = memfd_create("output", MemfdFlags::CLOEXEC)?;
    let path = format!("/proc/self/fd/{}", file.as_raw_fd());
    Ok((file.into(), path.into()))
}

/// It is no pipe, but this is how tokio waits for any descriptor without unsafe code.
#[derive(Debug)]
pub struct Timer(Receiver);

impl Timer {
    /// Must be called within a runtime.
    pub fn new() -> io::Result<Self> {
        let flags = TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC;
        Receiver::from_owned_fd_unchecked(time::timerfd_create(TimerfdClockId::Monotonic, flags)?)
            .map(Self)
    }

    /// Replaces the time after which it expires.
    pub fn set(&self, after: Duration) -> io::Result<()> {
        let it_value = Timespec::try_from(after).map_err(io::Error::other)?;
        let once = Itimerspec { it_interval: Timespec::default(), it_value };
        Ok(time::timerfd_settime(&self.0, TimerfdTimerFlags::empty(), &once).map(drop)?)
    }

    pub fn poll_expired(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        // Every expiry is a new edge, so the timer need not be read.
        ready!(self.0.poll_read_ready(context))?;
        let _ = self.0.try_io(|| io::Result::<()>::Err(io::ErrorKind::WouldBlock.into()));
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_processes_may_have_brackets() {
        let stat = "7 (a) S (b)) R 5 7 7 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 4242 0 0";
        assert_eq!(parse(stat), Some(Running { id: 7, parent: 5, started: 4242 }));
        assert_eq!([parse(""), parse(&stat.replace('R', "Z"))], [None; 2]);
    }
}
