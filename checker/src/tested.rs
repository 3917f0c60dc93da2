//! Whether a history could have shown a violation.

use crate::call::{Call, OPEN};

/// Looks for a read of an object that could have missed a successful write. Without one, a store that loses everything
/// passes. Reads are all operations whose results depend on the state, writes all that change it.
#[derive(Debug, Clone, Default)]
pub(crate) struct ReadAfterWrite {
    first_write: Option<u32>,
    last_read: Option<u32>,
}

impl ReadAfterWrite {
    /// Adds an operation, given the positions of its call and its return.
    #[inline]
    pub(crate) fn add(&mut self, (call, ret): (u32, u32), is_read: bool, is_write: bool) {
        if ret == OPEN {
            return;
        }
        if is_write {
            self.first_write = Some(self.first_write.map_or(call, |first| first.min(call)));
        }
        if is_read {
            self.last_read = self.last_read.max(Some(ret));
        }
    }

    /// Whether there is such a read among these calls. `kind` tells whether an operation reads, and whether it writes.
    pub(crate) fn is_among<O>(calls: &[Call<O>], kind: impl Fn(&O) -> (bool, bool)) -> bool {
        let mut seen = Self::default();
        for call in calls {
            let (is_read, is_write) = kind(&call.op);
            seen.add((call.call, call.ret), is_read, is_write);
        }
        seen.is_found()
    }

    pub(crate) fn is_found(&self) -> bool {
        self.first_write.is_some_and(|call| self.last_read > Some(call))
    }
}

/// Looks for the same among many registers, one of which suffices.
#[derive(Debug, Clone, Default)]
pub(crate) struct AnyReadAfterWrite {
    /// By register; empty once it is found.
    registers: Vec<ReadAfterWrite>,
    is_found: bool,
}

impl AnyReadAfterWrite {
    /// Adds an operation on a register, given by its index.
    #[inline]
    pub(crate) fn add(&mut self, register: u32, at: (u32, u32), is_read: bool, is_write: bool) {
        if self.is_found || !(is_read || is_write) {
            return;
        }
        let register = register as usize;
        if self.registers.len() <= register {
            self.registers.resize_with(register + 1, ReadAfterWrite::default);
        }
        self.registers[register].add(at, is_read, is_write);
        if self.registers[register].is_found() {
            *self = Self { registers: Vec::new(), is_found: true };
        }
    }

    pub(crate) fn is_found(&self) -> bool {
        self.is_found
    }
}
