//! Registers that are each sequential or linearizable, whatever the isolation level of their transactions: Elle's
//! `:sequential-keys?` and `:linearizable-keys?`.

use rustc_hash::FxHashMap;

use super::accesses::{Accesses, Found, INITIAL};
use crate::call::OPEN;
use crate::model::KeyOrder;

/// A version that a transaction read or wrote.
#[derive(Debug, Clone, Copy)]
pub(super) struct Access {
    pub(super) by: u32,
    pub(super) key: u32,
    /// A write, or [`INITIAL`].
    pub(super) version: u32,
}

fn of_transaction(accesses: &Accesses, by: u32) -> impl Iterator<Item = Access> {
    let reads = accesses.reads_of(by).iter().filter_map(move |read| match read.found {
        Found::Write(version) => Some(Access { by, key: read.key, version }),
        Found::OneOf(_) => None,
    });
    let writes = accesses.of(by).writes.clone().zip(accesses.writes_of(by));
    reads.chain(writes.map(move |(version, write)| Access { by, key: write.key, version }))
}

impl KeyOrder {
    /// Only accesses of the same group order each other.
    fn group(self, accesses: &Accesses, access: Access) -> (u32, Option<u32>) {
        (access.key, (self == Self::Sequential).then_some(accesses.of(access.by).process))
    }

    /// All pairs of an earlier and a later access that say something about the order of versions. Quadratic.
    pub(super) fn pairs(self, accesses: &Accesses) -> impl Iterator<Item = (Access, Access)> {
        let all = move || accesses.places().flat_map(move |by| of_transaction(accesses, by));
        let pairs = all().flat_map(move |earlier| all().map(move |later| (earlier, later)));
        pairs.filter(move |(earlier, later)| {
            self.group(accesses, *earlier) == self.group(accesses, *later)
                && accesses.of(earlier.by).ret < accesses.of(later.by).call
                && ![INITIAL, later.version].contains(&earlier.version)
        })
    }

    /// Pairs of an earlier access and a later one to an older version, given the rank of each write among those to its
    /// key. O(n log n).
    pub(super) fn inversions(self, accesses: &Accesses, ranks: &[u32]) -> Vec<(Access, Access)> {
        let rank = |access: &Access| ranks.get(access.version as usize);
        let mut completed: Vec<u32> =
            accesses.places().filter(|by| accesses.of(*by).ret != OPEN).collect();
        completed.sort_unstable_by_key(|by| std::cmp::Reverse(accesses.of(*by).ret));
        let (mut newest, mut inversions) = (FxHashMap::default(), Vec::new());
        for by in accesses.places() {
            let call = accesses.of(by).call;
            while let Some(earlier) = completed.pop_if(|earlier| accesses.of(*earlier).ret < call) {
                for access in of_transaction(accesses, earlier) {
                    let newest = newest.entry(self.group(accesses, access)).or_insert(access);
                    if rank(newest) < rank(&access) {
                        *newest = access;
                    }
                }
            }
            inversions.extend(of_transaction(accesses, by).filter_map(|later| {
                let earlier = newest.get(&self.group(accesses, later))?;
                (rank(earlier) > rank(&later)).then_some((*earlier, later))
            }));
        }
        inversions
    }
}
