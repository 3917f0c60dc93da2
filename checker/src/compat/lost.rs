//! What releases before 0.2.0 called a lost write.

use crate::history::History;
use crate::linear::{Action, InternedRules, Item, RegisterOptions, stale};

/// Whether some write to a register was missed by two reads, and never read again. It may have been overwritten, so
/// this is no evidence of a loss.
pub fn was_called_lost(history: &History) -> bool {
    /// How many operations after a stale read may have the second one.
    const LOOKED_AT: usize = 256;
    let interned = InternedRules::new(&RegisterOptions::default(), &history.values);
    history.keys.iter().any(|key| {
        let items: Vec<Item> = interned.items(&key.ops).collect();
        let index = stale::Index::new(items.iter().copied());
        let is_lost = |(at, read): (usize, &Item)| {
            let missed = index.stale(read)?.missed as usize;
            let write = interned.item(missed, &key.ops[missed])?;
            let value = write.action.leaves()?;
            let misses = |other: &&Item| {
                other.call > write.ret
                    && matches!(other.action, Action::Read(found) if found != value)
            };
            let around = items[at.saturating_sub(LOOKED_AT)..].iter().take(2 * LOOKED_AT);
            Some(!index.is_seen_after(value, read.call) && around.filter(misses).count() > 1)
        };
        items.iter().enumerate().any(|read| is_lost(read) == Some(true))
    })
}
