//! A timer that is precise to microseconds. Those of tokio round up to a millisecond, which is more than many
//! operations take.

use std::future::poll_fn;
use std::io;
use std::task::{Context, Poll, ready};
use std::time::Instant;

use rustix::time::{
    Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
    timerfd_settime,
};
use tokio::net::unix::pipe::Receiver;

#[derive(Debug)]
pub(super) struct Alarm {
    /// Not a pipe, but this is how tokio waits for any descriptor without unsafe code.
    timer: Receiver,
    set_for: Instant,
}

impl Alarm {
    /// Must be called within a runtime.
    pub(super) fn new() -> io::Result<Self> {
        let flags = TimerfdFlags::NONBLOCK | TimerfdFlags::CLOEXEC;
        let timer = timerfd_create(TimerfdClockId::Monotonic, flags)?;
        Ok(Self { timer: Receiver::from_owned_fd_unchecked(timer)?, set_for: Instant::now() })
    }

    pub(super) fn poll_until(
        &mut self,
        at: Instant,
        context: &mut Context<'_>,
    ) -> Poll<io::Result<()>> {
        loop {
            let now = Instant::now();
            if now >= at {
                return Poll::Ready(Ok(()));
            }
            // Waking up once too often is cheaper than a system call for every later time.
            if self.set_for <= now || at < self.set_for {
                let it_value = Timespec::try_from(at - now).map_err(io::Error::other)?;
                let once = Itimerspec { it_interval: Timespec::default(), it_value };
                timerfd_settime(&self.timer, TimerfdTimerFlags::empty(), &once)?;
                self.set_for = at;
            }
            // Every expiry is a new edge, so the timer need not be read.
            ready!(self.timer.poll_read_ready(context))?;
            let _ = self.timer.try_io(|| io::Result::<()>::Err(io::ErrorKind::WouldBlock.into()));
        }
    }

    pub(super) async fn until(&mut self, at: Instant) -> io::Result<()> {
        poll_fn(|context| self.poll_until(at, context)).await
    }
}
