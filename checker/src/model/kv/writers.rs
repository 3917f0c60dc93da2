//! The writes of each value, by time. Real time often tells which of several equal writes a get shows.

use rustc_hash::FxHashMap;

use crate::call::Call;

/// Writes of one value that are looked at for a question. The rest count as candidates.
const LOOKS_MAX: usize = 64;

struct Write {
    op: u32,
    call: u32,
    ret: u32,
    /// The latest return of this and all earlier writes of the value.
    ret_max: u32,
}

/// The puts or the appends of one key.
#[derive(Default)]
pub(super) struct Writers<'c>(FxHashMap<&'c str, Vec<Write>>);

impl<'c> Writers<'c> {
    /// Adds a write, in the order of the calls.
    pub(super) fn add<O>(&mut self, value: &'c str, op: u32, &Call { call, ret, .. }: &Call<O>) {
        let writes = self.0.entry(value).or_default();
        let ret_max = writes.last().map_or(ret, |last| last.ret_max.max(ret));
        writes.push(Write { op, call, ret, ret_max });
    }

    pub(super) fn is_repeated(&self, value: &str) -> bool {
        self.0.get(value).is_some_and(|writes| writes.len() > 1)
    }

    /// The writes of a value that are called before a position.
    fn called(&self, value: &str, before: u32) -> &[Write] {
        let writes = self.0.get(value).map_or(&[][..], Vec::as_slice);
        &writes[..writes.partition_point(|write| write.call < before)]
    }

    /// The last return of the writes of a value that are called before a position.
    pub(super) fn last_return(&self, value: &str, before: u32) -> Option<u32> {
        self.called(value, before).last().map(|write| write.ret_max)
    }

    /// Collects the writes of a value that can take effect between two positions, the last called first. Returns
    /// whether these are all.
    pub(super) fn between(
        &self,
        value: &str,
        (from, to): (u32, u32),
        found: &mut Vec<u32>,
    ) -> bool {
        let mut recent =
            self.called(value, to).iter().rev().take_while(|write| write.ret_max > from);
        found.clear();
        found.extend(recent.by_ref().take(LOOKS_MAX).filter(|w| w.ret > from).map(|w| w.op));
        recent.next().is_none()
    }
}
