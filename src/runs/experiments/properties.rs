//! The experiments that each test one property of a store, on fresh keys.

use quorate_checker::EventKind;
use quorate_harness::client::Action;
use quorate_harness::nemesis::{Change, FaultKind};
use quorate_harness::protocol::NodeId;
use quorate_harness::support::time::{Nanos, SECOND, show_duration};
use serde::Serialize;

use super::driver::{ByKey, Driver, Stop, by_key, keys_of, reads, reads_through_each};
use super::observed::{Observation, as_set};
use super::{Reply, Request};
use crate::siblings::{Current, Verdict};

/// How far the fast clock is ahead. The two writes that it misorders must take less.
pub(super) const SKEW: Nanos = 10 * SECOND;
/// The number of sets of nodes through which a write is looked for.
const READ_SETS_MAX: usize = 4;

type Observed = Result<Observation, Stop>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Experiment {
    Ties,
    Siblings,
    Overwrite,
    Delete,
    WriteBack,
    Lease,
    Clocks,
    PowerCut,
}

impl Experiment {
    /// In the order in which they run. A store may keep the time of a fast clock, so no key is overwritten after `Clocks`.
    pub(super) const ALL: [Self; 8] = [
        Self::Siblings,
        Self::Ties,
        Self::Overwrite,
        Self::Delete,
        Self::WriteBack,
        Self::Lease,
        Self::Clocks,
        Self::PowerCut,
    ];

    /// What it tests.
    pub fn property(self) -> &'static str {
        match self {
            Self::Ties => "concurrent writes have one winner",
            Self::Siblings => "concurrent writes become siblings",
            Self::Overwrite => "a read finds the last write",
            Self::Delete => "a deleted value stays deleted",
            Self::WriteBack => "a value that was read stays",
            Self::Lease => "an old leader serves no stale read",
            Self::Clocks => "the later write wins despite clocks",
            Self::PowerCut => "a write survives a power cut",
        }
    }

    /// What it has shown if the property is violated.
    pub(crate) fn flaw(self) -> &'static str {
        match self {
            Self::Ties => "reads disagree after concurrent writes",
            Self::Siblings => "reads return the wrong siblings",
            Self::Overwrite => "a read misses an acknowledged write",
            Self::Delete => "a deleted value comes back",
            Self::WriteBack => "reads do not write back",
            Self::Lease => "an old leader serves stale reads",
            Self::Clocks => "clocks order the writes",
            Self::PowerCut => "a power cut loses acknowledged writes",
        }
    }

    /// `sizes` are the numbers of nodes that a read and a write were seen to need.
    pub(super) fn run(self, driver: &mut Driver<'_>, sizes: [usize; 2]) -> Observed {
        match self {
            Self::Ties => ties(driver),
            Self::Siblings => siblings(driver),
            Self::Overwrite => overlap(driver, sizes, false),
            Self::Delete => delete(driver, sizes),
            Self::WriteBack => write_back(driver, sizes),
            Self::Lease => lease(driver),
            Self::Clocks => clocks(driver),
            Self::PowerCut => power_cut(driver),
        }
    }
}

fn skipped(why: &str) -> Observation {
    Observation::Skipped(why.to_owned())
}

fn unanswered(driver: &Driver<'_>, what: &str, nodes: &[NodeId]) -> Observation {
    Observation::Unanswered(failure(driver, what, nodes))
}

/// A clause about operations that all failed.
fn failure(driver: &Driver<'_>, what: &str, nodes: &[NodeId]) -> String {
    let error = driver
        .last_error
        .map(|error| format!(" (the last got `{error:.120}`)"))
        .unwrap_or_default();
    format!("no {what} succeeded through {}{error}", as_set(&driver.names(nodes)))
}

/// Whether a read has returned the value in `old`, or none at all, instead of what has replaced it.
fn is_stale(read: &Reply, old: &ByKey, new: &ByKey) -> bool {
    let key = &read.request.key;
    read.value != new[key].value && (read.value.is_none() || read.value == old[key].value)
}

/// Writes each key through all nodes at once, and then reads it through each.
fn ties(driver: &mut Driver<'_>) -> Observed {
    let (nodes, writers) = (driver.nodes.clone(), driver.writers.clone());
    if writers.len() < 2 {
        return Ok(skipped("only one node accepts writes"));
    }
    let mut written = ByKey::new();
    for key in driver.fresh_keys() {
        let writes = driver.writes(&writers, &vec![key; writers.len()]);
        let replies = driver.ask(writes)?;
        // A write of unknown outcome may be on one replica, so that reads rightly differ.
        let is_known = replies.iter().all(|reply| reply.kind != EventKind::Info);
        let second = replies.into_iter().filter(Reply::is_ok).nth(1);
        written.extend(by_key(second.filter(|_| is_known)));
    }
    if written.is_empty() {
        return Ok(skipped("the store did not acknowledge concurrent writes"));
    }
    driver.settle()?;
    agreement(driver, &nodes, written)
}

/// Reads keys whose writes have all ended through each node. The keys that a store refuses may be just those with a conflict.
fn agreement(driver: &mut Driver<'_>, nodes: &[NodeId], mut unread: ByKey) -> Observed {
    let mut observation = skipped("only one node answered for each key");
    while let Some(&key) = unread.keys().next() {
        let replies = driver.insist(|_| reads_through_each(nodes, &unread))?;
        let last = by_key(replies.iter().copied());
        if let Some(Reply { request: Request { node, key, .. }, .. }) =
            replies.iter().find(|read| read.value != last[&read.request.key].value)
        {
            return Ok(Observation::Violated(format!(
                "Concurrent writes of key {key} had all ended. Reads through {} and {} then returned different values.",
                driver.name(*node),
                driver.name(last[key].request.node)
            )));
        }
        if replies.is_empty() {
            return Ok(unanswered(driver, &format!("read of key {key}"), nodes));
        }
        if replies.len() > last.len() {
            observation = Observation::Held;
        }
        unread.retain(|key, _| !last.contains_key(key));
    }
    Ok(observation)
}

/// Overwrites each key through all nodes at once, twice through one node at once, in a chain of overlapping writes, and alone.
/// Each node reads in between. In the chain, a context may include only one of two concurrent writes.
fn siblings(driver: &mut Driver<'_>) -> Observed {
    let (nodes, writers, mut keys) =
        (driver.nodes.clone(), driver.writers.clone(), driver.written_keys()?);
    let mut first_failure = None;
    for (through, width) in [
        (&writers[..], writers.len()),
        (&[writers[0]; 2], 2),
        (&[writers[0]; 7], 3),
        (&writers[..1], 1),
    ] {
        for key in keys_of(&keys) {
            let writes = driver.writes(through, &vec![key; through.len()]);
            if driver
                .ask_overlapping(writes, width)?
                .iter()
                .any(|write| write.kind == EventKind::Info)
            {
                keys.remove(&key);
            }
        }
        driver.settle()?;
        if let failure @ (Observation::Violated(_) | Observation::Unanswered(_)) =
            agreement(driver, &nodes, keys.clone())?
        {
            first_failure = Some(failure);
            break;
        }
    }
    let has_several =
        driver.operator.siblings().is_some_and(|siblings| siblings.has_several_values);
    Ok(match driver.operator.siblings().map(|siblings| siblings.check(Current::Always)) {
        Some(Verdict::Violated(flaw)) => {
            Observation::Violated(flaw.story(&driver.plan.workload.node_names))
        }
        _ => first_failure.unwrap_or_else(|| {
            if has_several && !keys.is_empty() {
                Observation::Held
            } else {
                skipped("no read returned several values of acknowledged writes")
            }
        }),
    })
}

/// The user's request for a delete may be wrong, so it must first work without faults.
fn delete(driver: &mut Driver<'_>, sizes: [usize; 2]) -> Observed {
    let (workload, nodes) = (&driver.plan.workload, driver.writers.clone());
    if !driver.plan.is_in_run
        && (workload.own_server().is_some() || workload.client_program().is_some())
    {
        let keys = driver.written_keys()?;
        let deletes = |_: &mut Driver<'_>| {
            keys.values().map(|write| Request { action: Action::DELETE, ..write.request }).collect()
        };
        let deleted = by_key(driver.insist(deletes)?);
        if deleted.is_empty() {
            return Ok(unanswered(driver, "delete", &nodes));
        }
        let until = driver.now() + driver.plan.retry_time;
        while !driver
            .ask(reads_through_each(&nodes, &deleted))?
            .iter()
            .any(|read| read.is_ok() && read.value.is_none())
        {
            if driver.now() >= until {
                return Ok(Observation::Unanswered("acknowledged deletes had no effect even without faults (the request or the store is wrong)".to_owned()));
            }
            driver.settle()?;
        }
    }
    overlap(driver, sizes, true)
}

/// Overwrites or deletes keys through one smallest set of nodes, and then reads them only through other smallest sets.
fn overlap(driver: &mut Driver<'_>, [r, w]: [usize; 2], deletes: bool) -> Observed {
    let nodes = driver.nodes.clone();
    let (writers, what) = (&nodes[..w], if deletes { "delete" } else { "write" });
    let mut sets = Vec::new();
    for readers in read_sets(&nodes, r, writers) {
        sets.push((readers, driver.written_keys()?));
    }
    driver.connect_only(writers)?;
    let keys: Vec<_> = sets.iter().flat_map(|(_, old)| keys_of(old)).collect();
    let changed = by_key(driver.insist(|driver| {
        let mut writes = driver.writes(writers, &keys);
        writes.iter_mut().filter(|_| deletes).for_each(|write| write.action = Action::DELETE);
        writes
    })?);
    driver.sleep(driver.plan.expiry)?;
    let mut observation = unanswered(driver, what, writers);
    for (readers, old) in sets {
        let new = by_key(old.keys().filter_map(|key| changed.get(key).copied()));
        if new.is_empty() {
            continue;
        }
        driver.connect_only(&readers)?;
        let replies = driver.insist(|_| reads(&readers, &new))?;
        if let Some(read) = replies.iter().find(|read| is_stale(read, &old, &new)) {
            let [writers, readers] =
                [writers, &readers[..]].map(|nodes| as_set(&driver.names(nodes)));
            return Ok(Observation::Violated(format!(
                "A {what} of key {} was acknowledged by {writers}. A later read through {readers} missed it.",
                read.request.key
            )));
        }
        if replies.is_empty() && driver.plan.workload.real().is_some_and(|real| !real.has_leader())
        {
            driver.unserved.insert(format!(
                "one read quorum, since {}; a longer --timeout may help",
                failure(driver, "read", &readers)
            ));
        }
        if !replies.is_empty() {
            observation = Observation::Held;
        } else if observation != Observation::Held {
            observation = unanswered(driver, "read", &readers);
        }
    }
    Ok(observation)
}

/// Sets of `size` neighbours, those with the fewest writers first. The last one begins with the first node, which may be
/// the only one that serves reads.
fn read_sets(nodes: &[NodeId], size: usize, writers: &[NodeId]) -> Vec<Vec<NodeId>> {
    let from = |first| nodes.iter().cycle().skip(first).take(size).copied().collect::<Vec<_>>();
    let shared = |first| from(first).iter().filter(|node| writers.contains(node)).count();
    let mut firsts: Vec<usize> = (1..nodes.len()).filter(|_| size < nodes.len()).collect();
    firsts.sort_unstable_by_key(|first| (shared(*first), *first));
    firsts.into_iter().take(READ_SETS_MAX - 1).chain([0]).map(from).collect()
}

/// Leaves a write on one replica, reads it there, and then reads without that replica.
fn write_back(driver: &mut Driver<'_>, [r, w]: [usize; 2]) -> Observed {
    let nodes = driver.nodes.clone();
    if w == 1 {
        return Ok(skipped("that test needs writes that wait for several replicas"));
    }
    if r == nodes.len() {
        return Ok(skipped("a read needs every node"));
    }
    let (lone, first, second) = (&nodes[..1], &nodes[..r], &nodes[nodes.len() - r..]);
    let old = driver.written_keys()?;
    let keys = keys_of(&old);
    let (early, late) =
        keys.split_at(if driver.plan.can_interrupt_writes() { keys.len() / 2 } else { 0 });
    if !early.is_empty() {
        let writes = driver.writes(lone, early);
        cut_after_first_round(driver, writes)?;
    }
    driver.connect_only(lone)?;
    let writes = driver.writes(lone, late);
    let partial = by_key(
        driver
            .ask(writes)?
            .into_iter()
            .filter(|write| !write.is_ok() || late.contains(&write.request.key)),
    );
    driver.sleep(driver.plan.expiry)?;
    driver.connect_only(first)?;
    let replies = driver.insist(|_| reads(lone, &old))?;
    if replies.is_empty() {
        return Ok(Observation::Skipped(failure(driver, "read", first)));
    }
    let seen = by_key(replies.into_iter().filter(|read| {
        partial.get(&read.request.key).is_some_and(|write| write.value == read.value)
    }));
    if seen.is_empty() {
        return Ok(skipped("no read returned a write that had missed its quorum"));
    }
    driver.connect_only(second)?;
    let replies = driver.insist(|_| reads(second, &seen))?;
    Ok(match replies.iter().find(|read| is_stale(read, &old, &seen)) {
        Some(read) => {
            let [lone, first, second] =
                [lone, first, second].map(|nodes| as_set(&driver.names(nodes)));
            Observation::Violated(format!(
                "A write of key {} only reached {lone}. A read through {first} returned it, but a later read through {second} did not.",
                read.request.key
            ))
        }
        None if replies.is_empty() => unanswered(driver, "read", second),
        None => Observation::Held,
    })
}

/// Lets writes through the first node have one round trip to the others. A store that asks a quorum for the latest version
/// then only stores them there. The questions wait in the buffers of paused nodes, until the links are cut in one direction.
fn cut_after_first_round(driver: &mut Driver<'_>, writes: Vec<Request>) -> Result<(), Stop> {
    let (lone, others) = (driver.nodes[0], driver.nodes[1..].to_vec());
    driver.inject(&FaultKind::PAUSE, Change::Pause(others.clone()))?;
    driver.send(writes)?;
    driver.sleep(driver.plan.settling / 4)?;
    driver.cut_only(others.iter().map(|other| (lone, *other)).collect())?;
    driver.end_faults()?;
    driver.settle()
}

/// Pauses the leader, writes through its successor, and resumes it, cut off, with reads waiting.
fn lease(driver: &mut Driver<'_>) -> Observed {
    let Some(leader) = driver.leader() else { return Ok(skipped("no leader is known")) };
    let others: Vec<NodeId> = driver.nodes.iter().copied().filter(|node| *node != leader).collect();
    let old = driver.written_keys()?;
    driver.inject(&FaultKind::PAUSE, Change::Pause(vec![leader]))?;
    driver.connect_only(&others)?;
    let new = by_key(driver.insist(|driver| driver.writes(&others, &keys_of(&old)))?);
    if new.is_empty() {
        return Ok(skipped("no other node took over"));
    }
    driver.send(reads(&[leader], &new))?;
    driver.sleep(driver.plan.settling / 2)?;
    driver.end_faults()?;
    let stale =
        driver.replies()?.into_iter().find(|read| read.is_ok() && is_stale(read, &old, &new));
    Ok(stale.map_or(Observation::Held, |read| {
        let (leader, others, key) = (driver.name(leader), as_set(&driver.names(&others)), read.request.key);
        Observation::Violated(format!(
            "While the leader {leader} was paused, {others} acknowledged a write of key {key}. A read through {leader} then missed it."
        ))
    }))
}

/// Writes through a fast clock, and then through a right one.
pub(super) fn clocks(driver: &mut Driver<'_>) -> Observed {
    let [fast, right, ..] = driver.writers[..] else {
        return Ok(skipped("only one node accepts writes"));
    };
    let nodes = driver.nodes.clone();
    driver.inject(&FaultKind::CLOCK_SKEW, Change::SetClocks(vec![(fast, SKEW.cast_signed())]))?;
    driver.sleep(driver.plan.expiry)?;
    if !driver.operator.is_last_change_confirmed() {
        return Ok(skipped("libfaketime does not reach the clock of this server"));
    }
    let begun = driver.now();
    let old = by_key(driver.insist(|driver| {
        let keys = driver.fresh_keys();
        driver.writes(&[fast], &keys)
    })?);
    if old.is_empty() {
        return Ok(skipped("a node with a fast clock accepts no write"));
    }
    driver.settle()?;
    let new = by_key(driver.insist(|driver| driver.writes(&[right], &keys_of(&old)))?);
    if new.is_empty() || driver.now() - begun >= SKEW {
        return Ok(skipped("no later write succeeded before the other clocks had caught up"));
    }
    driver.settle()?;
    let replies = driver.insist(|_| reads_through_each(&nodes, &new))?;
    // One stale read may come from a replica that lags.
    let current = by_key(replies.iter().copied().filter(|read| !is_stale(read, &old, &new)));
    Ok(match replies.iter().find(|read| !current.contains_key(&read.request.key)) {
        Some(read) => Observation::Violated(format!(
            "Key {} was written through {}, whose clock was {} ahead. A later write through {} was acknowledged, but no read returned it.",
            read.request.key,
            driver.name(fast),
            show_duration(SKEW),
            driver.name(right)
        )),
        None if replies.is_empty() => unanswered(driver, "read", &nodes),
        None => Observation::Held,
    })
}

/// Cuts the power of all nodes right after they have acknowledged writes.
fn power_cut(driver: &mut Driver<'_>) -> Observed {
    let nodes = driver.nodes.clone();
    let mut missing = driver.write_fresh_keys()?;
    driver.inject(&FaultKind::CRASH, Change::Kill { nodes: nodes.clone(), lose_unsynced: true })?;
    driver.recover()?;
    let until = driver.now() + driver.plan.retry_time;
    loop {
        let mut replies = driver.ask(reads_through_each(&nodes, &missing))?;
        replies.retain(Reply::is_ok);
        missing.retain(|_, write| replies.iter().all(|read| read.value != write.value));
        if missing.is_empty() {
            return Ok(Observation::Held);
        }
        if driver.now() >= until {
            let lost = replies.iter().find(|read| missing.contains_key(&read.request.key));
            return Ok(match lost {
                Some(read) => Observation::Violated(format!(
                    "A write of key {} was acknowledged, and then all nodes lost power. After their restart, no read returned it within {}.",
                    read.request.key,
                    show_duration(driver.plan.retry_time)
                )),
None if driver.plan.fails_on_missing_keys() => Observation::Unanswered("after the power cut, new writes succeeded, but acknowledged keys got errors as missing keys do".to_owned()),
                None => unanswered(driver, "read", &nodes),
            });
        }
        driver.settle()?;
    }
}
