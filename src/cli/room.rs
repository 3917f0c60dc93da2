//! Refuses work that does not fit into memory: before it begins, or while a history is read.

use std::io::{self, BufRead, Read};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::thread::available_parallelism;

use anyhow::{Result, bail};

use crate::output::report::counted;
use crate::runs::run::Extent;
use crate::support::memory::{MIB, Memory, show_bytes};
use crate::support::rng::Seed;
use crate::workloads::RunSpec;
use crate::worlds::WorldKind;

/// The memory that reading a history may take.
static READING_BYTES_MAX: AtomicU64 = AtomicU64::new(u64::MAX);
/// The buffers of a reader take up to this much for each core, and for eight at least, whatever the history.
const BUFFERS: u64 = 4 * MIB;
/// So many events may be held back to find out what object they are of.
const HELD_BACK: usize = 10_000;
/// So many copies of their values are made at once while they are stored.
const COPIES: u64 = 4;
/// The most memory that a byte of a history takes, as in a list of digits.
const GROWTH_MAX: u64 = 64;

/// Limits the memory of every history that is read from now on.
pub(super) fn limit_reading(bytes: u64) {
    READING_BYTES_MAX.store(bytes, Relaxed);
}

/// Fails if the history of a run will not fit into memory. A run whose length cannot be foreseen passes.
pub(super) fn ensure_for_run(workload: &RunSpec, seed: Seed, world: WorldKind) -> Result<()> {
    let Some(limit) = Memory::now().tightest() else { return Ok(()) };
    let is_too_large = |extent: &Extent| extent.bytes(workload) > limit.room();
    if workload.script.is_some() || !is_too_large(&Extent::at_most(workload)) {
        return Ok(());
    }
    // The first operations of all clients are in flight together, so not even a sample would fit.
    let first = Extent { ops: workload.clients.ops.min(workload.clients.count.into()), time: 0 };
    if world == WorldKind::Sim
        && workload.clients.pace.is_none()
        && first.ops > 1000
        && is_too_large(&first)
    {
        bail!(
            "{} of {} need {} of memory, but {limit} leaves room for {}; expected fewer --clients",
            counted(first.ops, "client"),
            counted(workload.config.n.into(), "node"),
            show_bytes(first.bytes(workload)),
            show_bytes(limit.room()),
        );
    }
    let expected = match world {
        WorldKind::Sim => Extent::by_sample(workload, seed),
        _ => Extent::by_rate(workload),
    };
    let Some(extent) = expected.filter(is_too_large) else { return Ok(()) };
    bail!(
        "about {} and {} need {} of memory, but {limit} leaves room for {}; expected fewer --ops, a shorter \
         --duration or --time-limit, a --rate, or --record-only and then `quorate check --stream`",
        counted(extent.ops, "operation"),
        counted(extent.faults(workload), "fault"),
        show_bytes(extent.bytes(workload)),
        show_bytes(limit.room()),
    )
}

/// Fails if the threads of so many parallel runs do not fit into memory.
pub(super) fn ensure_for_jobs(jobs: usize) -> Result<()> {
    match Memory::now().with_threads(jobs as u64).tightest() {
        Some(limit) if limit.room() < jobs as u64 * 2 * MIB => {
            bail!("--jobs {jobs}: {limit} leaves no room for so many runs; expected fewer")
        }
        _ => Ok(()),
    }
}

fn cores() -> u64 {
    available_parallelism().map_or(1, |cores| cores.get() as u64)
}

/// Guards the memory of one history while it is read.
#[derive(Default)]
pub(super) struct Guard {
    /// The bytes of the events that may not have been stored yet.
    pending: Arc<AtomicU64>,
    /// The number of these events.
    events: usize,
}

impl Guard {
    /// Wraps the decompressed bytes of the history: a few compressed ones may stand for gigabytes.
    pub(super) fn watch<R>(&self, input: R) -> Guarded<R> {
        let is_limited = READING_BYTES_MAX.load(Relaxed) < u64::MAX;
        let before = if is_limited { Memory::now().resident } else { 0 };
        Guarded { input, before, pending: Arc::clone(&self.pending), read: 0, unchecked: MIB / 4 }
    }

    /// Counts the events that were passed on.
    pub(super) fn passed_on(&mut self, events: usize) {
        if self.events > HELD_BACK {
            self.events = 0;
            self.pending.store(0, Relaxed);
        }
        self.events += events;
    }
}

/// Input that fails in time before memory or the budget runs out.
pub(super) struct Guarded<R> {
    input: R,
    /// The resident memory before the history was read; measured only if the budget limits it.
    before: u64,
    pending: Arc<AtomicU64>,
    /// The bytes since they were last added to `pending`.
    read: u64,
    /// The bytes that may be read before memory is measured again.
    unchecked: u64,
}

impl<R> Guarded<R> {
    #[inline]
    fn count(&mut self, bytes: usize) {
        self.unchecked = self.unchecked.saturating_sub(bytes as u64);
        self.read += bytes as u64;
        if self.read >= MIB / 16 {
            self.pending.fetch_add(std::mem::take(&mut self.read), Relaxed);
        }
    }

    #[cold]
    fn measure(&mut self) -> io::Result<()> {
        const STREAM: &str = "`quorate check --stream`, which checks registers in little memory unless each row is a whole operation";
        let refuse = |problem| Err(io::Error::new(io::ErrorKind::OutOfMemory, problem));
        let (memory, budget) = (Memory::now(), READING_BYTES_MAX.load(Relaxed));
        let copies = |held: u64| COPIES * self.pending.load(Relaxed).min(held);
        let grown = memory.resident.saturating_sub(self.before);
        let taken = grown + copies(grown);
        let Some(mut room) = budget.max(BUFFERS * cores().max(8)).checked_sub(taken) else {
            let budget = show_bytes(budget);
            return refuse(format!(
                "the history takes more memory than the {budget} of --budget; expected more bytes there, or {STREAM}"
            ));
        };
        if let Some(limit) = memory.tightest() {
            // The check needs some memory, too.
            if limit.room() <= limit.held / 8 + copies(limit.held) {
                let held = show_bytes(limit.held);
                return refuse(format!(
                    "the history does not fit into memory: it takes {held} so far, and {limit} leaves no room for more; expected more \
                     memory, whatever the --budget, or {STREAM}"
                ));
            }
            room = room.min(limit.room());
        }
        self.unchecked = (room / GROWTH_MAX).max(MIB / 16);
        Ok(())
    }
}

impl<R: BufRead> BufRead for Guarded<R> {
    #[inline]
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.unchecked == 0 {
            self.measure()?;
        }
        self.input.fill_buf()
    }

    #[inline]
    fn consume(&mut self, count: usize) {
        self.count(count);
        self.input.consume(count);
    }
}

impl<R: BufRead> Read for Guarded<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.unchecked == 0 {
            self.measure()?;
        }
        let count = self.input.read(buffer)?;
        self.count(count);
        Ok(count)
    }
}
