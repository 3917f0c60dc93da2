//! A node's disk: a thread that writes and syncs records, and reports its progress.
//!
//! Records that arrive while it is busy are written and synced together (group commit). *Written* records survive a
//! crash of the process; *safe* records survive a power failure, too.

mod backend;
mod store;
mod undo;

use std::path::PathBuf;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use quorate_harness::latency::{Latency, Sampler};
use quorate_harness::protocol::{Record, RecordId};
use quorate_harness::support::rng::Rng;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use store::Store;

pub(super) use store::Found;

/// Most records in one commit.
const TOGETHER_MAX: usize = 1024;

/// The settings of a node's disk.
#[derive(Debug, Clone)]
pub struct DiskSettings {
    /// The data directory, used by this node only.
    pub dir: PathBuf,
    /// Whether to fsync. Without it, no write survives a power failure.
    pub fsync: bool,
    /// Minimum latency of a sync, to simulate a slow disk.
    pub sync: Latency,
    /// Whether to discard unsynced writes of the previous start, as after a power failure.
    pub lose_unsynced: bool,
}

/// A report from the disk. Reports are in the order of the writes.
#[derive(Debug)]
pub(super) enum Report {
    /// Total number of records written since the start.
    Written(u64),
    /// These records are synced.
    Safe(Vec<(RecordId, Record)>),
    /// The disk failed. No more reports follow.
    Failed(anyhow::Error),
}

enum Order {
    Write(RecordId, Record),
    SetFull(bool),
    SetSlowness(u32),
}

/// A handle to the disk thread.
#[derive(Debug)]
pub(super) struct Disk {
    orders: Sender<Order>,
    reports: UnboundedReceiver<Report>,
    thread: JoinHandle<()>,
    /// Number of records passed to the disk.
    given: u64,
    safe: u64,
}

impl Disk {
    /// Opens the disk. `rng` draws the latencies of syncs.
    pub(super) fn open(settings: &DiskSettings, rng: Rng) -> Result<(Self, Found)> {
        let (store, found) = Store::open(&settings.dir, settings.fsync, settings.lose_unsynced)?;
        let (orders, queue) = channel();
        let (sender, reports) = unbounded_channel();
        let slowness = Slowness { sampler: Sampler::new(settings.sync), rng, factor: 1 };
        let work = move || {
            if let Err(error) = work(&store, slowness, &queue, &sender) {
                let _ = sender.send(Report::Failed(error));
            }
        };
        let thread = thread::Builder::new().name("disk".to_owned()).spawn(work);
        let thread = thread.context("cannot start the disk thread")?;
        Ok((Self { orders, reports, thread, given: 0, safe: 0 }, found))
    }

    /// Queues a record for writing. Returns the number of records queued so far.
    pub(super) fn write(&mut self, slot: RecordId, record: Record) -> u64 {
        self.given += 1;
        // If the disk has failed, `report` returns the error.
        let _ = self.orders.send(Order::Write(slot, record));
        self.given
    }

    /// Makes writes fail as on a full disk, or work again.
    pub(super) fn set_full(&self, is_full: bool) {
        let _ = self.orders.send(Order::SetFull(is_full));
    }

    /// Sets the factor on the latency of a sync.
    pub(super) fn set_slowness(&self, factor: u32) {
        let _ = self.orders.send(Order::SetSlowness(factor));
    }

    /// Number of records that are not synced.
    pub(super) fn unsafe_count(&self) -> u64 {
        self.given - self.safe
    }

    /// The next report. Cancel-safe.
    pub(super) async fn report(&mut self) -> Report {
        let report = self.reports.recv().await;
        let report =
            report.unwrap_or_else(|| Report::Failed(anyhow::anyhow!("its thread has exited")));
        if let Report::Safe(records) = &report {
            self.safe += records.len() as u64;
        }
        report
    }

    /// Syncs everything, and stops the thread.
    pub(super) fn close(self) {
        drop(self.orders);
        let _ = self.thread.join();
    }
}

/// The simulated latency of syncs.
struct Slowness {
    sampler: Sampler,
    rng: Rng,
    factor: u32,
}

impl Slowness {
    fn draw(&mut self) -> Duration {
        Duration::from_nanos(self.sampler.draw(&mut self.rng)).saturating_mul(self.factor)
    }
}

/// Writes and syncs records until the queue closes.
fn work(
    store: &Store,
    mut slowness: Slowness,
    queue: &Receiver<Order>,
    reports: &UnboundedSender<Report>,
) -> Result<()> {
    let mut unsynced: Vec<(RecordId, Record)> = Vec::new();
    let (mut written, mut due) = (0, None);
    loop {
        let fresh = unsynced.len();
        let is_over = take(store, queue, due, &mut unsynced, &mut slowness.factor);
        if unsynced.len() > fresh {
            store.write(unsynced[fresh..].iter()).context("cannot write")?;
            written += (unsynced.len() - fresh) as u64;
            let _ = reports.send(Report::Written(written));
            due = due.or_else(|| Instant::now().checked_add(slowness.draw()));
        }
        if !unsynced.is_empty() && (is_over || due.is_some_and(|due| due <= Instant::now())) {
            store.sync()?;
            due = None;
            let _ = reports.send(Report::Safe(std::mem::take(&mut unsynced)));
        }
        if is_over {
            return Ok(());
        }
    }
}

/// Collects records to write, waiting until `due`. Returns true if the queue is closed.
fn take(
    store: &Store,
    queue: &Receiver<Order>,
    due: Option<Instant>,
    records: &mut Vec<(RecordId, Record)>,
    factor: &mut u32,
) -> bool {
    let first = match due {
        None => queue.recv().map_err(|_| RecvTimeoutError::Disconnected),
        Some(due) => queue.recv_timeout(due.saturating_duration_since(Instant::now())),
    };
    let mut next = match first {
        Ok(order) => Some(order),
        Err(RecvTimeoutError::Timeout) => None,
        Err(RecvTimeoutError::Disconnected) => return true,
    };
    let enough = records.len() + TOGETHER_MAX;
    while let Some(order) = next {
        match order {
            Order::Write(slot, record) => records.push((slot, record)),
            Order::SetFull(is_full) => store.backend().set_full(is_full),
            Order::SetSlowness(times) => *factor = times,
        }
        next = if records.len() < enough { queue.try_recv().ok() } else { None };
    }
    false
}
