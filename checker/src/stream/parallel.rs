//! Checks a stream on all cores.

use std::sync::mpsc::{Receiver, sync_channel};
use std::{iter, mem, thread};

use super::{RegisterEvent, StreamRegisters, StreamResult, StreamRouter};
use crate::by_time::TimeOrder;
use crate::datum::brief;
use crate::error::ReadError;
use crate::linear::RegisterOptions;
use crate::plain::Batches;
use crate::recorded::InitialByKey;

/// Shares of the registers per core, each small enough for its cache.
const SHARES_A_CORE: usize = 32;
/// Maximum number of acts sent to a share at once.
const ACTS_MAX: usize = 1 << 12;
/// Capacity of a core's queue, in batches of acts.
const ACTS_WAITING: usize = 32;

/// A batch of acts, and the number of the share that they belong to.
type Acts = (usize, Vec<RegisterEvent>);

/// Checks all events: this thread routes them, and each core checks its shares of the registers. Returns the router,
/// and the result for each register in the order of their numbers.
pub fn check_in_parallel(
    batches: Batches,
    rules: &RegisterOptions,
) -> Result<(StreamRouter, Vec<StreamResult>), ReadError> {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let count = cores * SHARES_A_CORE;
    thread::scope(|scope| {
        let (queues, workers): (Vec<_>, Vec<_>) = (0..cores)
            .map(|_| {
                let (acts, queue) = sync_channel(ACTS_WAITING);
                let registers = || StreamRegisters::new(rules, count as u32);
                let shares: Vec<_> = iter::repeat_with(registers).take(SHARES_A_CORE).collect();
                (acts, scope.spawn(move || check_shares(shares, &queue)))
            })
            .unzip();
        let router = route(batches, rules, count, |(share, acts)| {
            // A worker stops only after its queue is closed.
            let _ = queues[share % cores].send((share / cores, acts));
        });
        drop(queues);
        let mut of_core: Vec<_> = workers
            .into_iter()
            .map(|worker| match worker.join() {
                Ok(shares) => shares.into_iter(),
                Err(panic) => std::panic::resume_unwind(panic),
            })
            .collect();
        let shares: Vec<_> = (0..count).filter_map(|share| of_core[share % cores].next()).collect();
        let (router, mut results): (_, Vec<_>) =
            (router?, shares.iter().map(StreamRegisters::results).collect());
        let result = |key: u32| results[key as usize % count].next().unwrap_or(StreamResult::Valid);
        let results = (0..router.key_count()).map(result).collect();
        Ok((router, results))
    })
}

/// Routes all events to the shares of their registers, in batches.
fn route(
    batches: Batches,
    rules: &RegisterOptions,
    count: usize,
    mut send: impl FnMut(Acts),
) -> Result<StreamRouter, ReadError> {
    let mut router = StreamRouter::new(rules.clone());
    let mut waiting: Vec<Vec<RegisterEvent>> = iter::repeat_with(Vec::new).take(count).collect();
    let (mut order, mut batch) = (TimeOrder::default(), Vec::new());
    loop {
        order.next_batch(batches, &mut batch)?;
        if batch.is_empty() {
            break;
        }
        for entry in &batch {
            let Some(act) = router.push_entry(entry)? else { continue };
            let share = act.key() as usize % count;
            let acts = &mut waiting[share];
            acts.push(act);
            if acts.len() == ACTS_MAX {
                send((share, mem::replace(acts, Vec::with_capacity(ACTS_MAX))));
            }
        }
    }
    router.ordered_by(&order);
    // A register that was checked from the wrong value would be accused falsely.
    if let Some(initials) = InitialByKey::new(&rules.initial)
        && let Some((name, _)) =
            (0..router.key_count()).find_map(|key| initials.of(router.name(key)?))
    {
        let problem = format!("the initial value names the key `{}`", brief(name));
        return Err(ReadError::new(
            0,
            problem,
            "one value for all keys, or a check without --stream",
        ));
    }
    waiting.into_iter().enumerate().for_each(send);
    Ok(router)
}

/// Applies all queued acts to a core's shares.
fn check_shares(mut shares: Vec<StreamRegisters>, queue: &Receiver<Acts>) -> Vec<StreamRegisters> {
    for (share, acts) in queue {
        for act in &acts {
            shares[share].take(act);
        }
    }
    shares
}
