//! Preprocessing of histories, independent of the object.

use std::vec;

use rustc_hash::FxHashMap;

use crate::error::ReadError;
use crate::event::{EventKind, Process};
use crate::plain::{Batches, Entry};

/// Completions in a batch with added invocations.
const BATCH: usize = 512;

/// Reads the first batch of events. If it has no invocations, reads all events. If none of them is an invocation, also
/// returns what supplies the further batches.
pub(super) fn invoked(batches: Batches) -> Result<(Vec<Entry>, Option<Completions>), ReadError> {
    let mut entries = Vec::new();
    batches(&mut entries)?;
    if !is_without_invocation(&entries) {
        return Ok((entries, None));
    }
    let mut batch = Vec::new();
    loop {
        batches(&mut batch)?;
        if batch.is_empty() {
            break;
        }
        entries.append(&mut batch);
    }
    if !is_without_invocation(&entries) {
        return Ok((entries, None));
    }
    entries.retain(|entry| entry.process() != Process::Nemesis);
    let (first, completions) = Completions::new(entries);
    Ok((first, Some(completions)))
}

/// The rest of a history without invocations. Each completion gets one, as early as the order of its process allows:
/// operations of different processes are concurrent.
pub(super) struct Completions {
    entries: vec::IntoIter<Entry>,
    /// For each entry, how many others lie before the next one of its process.
    distances: vec::IntoIter<Option<u32>>,
}

impl Completions {
    /// Also returns the first invocation of each process.
    fn new(mut entries: Vec<Entry>) -> (Vec<Entry>, Self) {
        let (mut first, mut distances) = (Vec::new(), vec![None; entries.len()]);
        // The new number of each process, and its latest entry.
        let mut latest: FxHashMap<Process, (u32, usize)> = FxHashMap::default();
        for (place, entry) in entries.iter_mut().enumerate() {
            let process = entry.process();
            let earlier = latest.remove(&process);
            let client = earlier.map_or(first.len() as u32, |(client, _)| client);
            entry.set_process(client);
            match earlier {
                Some((_, earlier)) => distances[earlier] = Some((place - earlier - 1) as u32),
                None => first.push(entry.invocation()),
            }
            // An operation of unknown outcome never ends, so its process continues under another number.
            if entry.kind() != EventKind::Info {
                latest.insert(process, (client, place));
            }
        }
        (first, Self { entries: entries.into_iter(), distances: distances.into_iter() })
    }

    /// Replaces the contents of a batch with the next events.
    pub(super) fn next_batch(&mut self, batch: &mut Vec<Entry>) {
        batch.clear();
        for distance in self.distances.by_ref().take(BATCH) {
            batch.extend(self.entries.next());
            batch.extend(distance.map(|next| self.entries.as_slice()[next as usize].invocation()));
        }
    }
}

/// Whether there are completions, but no invocations.
fn is_without_invocation(entries: &[Entry]) -> bool {
    let clients = entries.iter().filter(|entry| entry.process() != Process::Nemesis);
    let mut kinds = clients.map(Entry::kind).peekable();
    kinds.peek().is_some() && kinds.all(|kind| kind != EventKind::Invoke)
}
