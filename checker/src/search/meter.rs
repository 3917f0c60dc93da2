//! Counts the steps and bytes of searches against a budget, and ends their turns.

use super::memory::Memory;
use crate::effort::Effort;
use crate::verdict::{Budget, OutOf};

/// This many looks take about as long as a move.
const LOOKS_PER_MOVE: u64 = 16;

/// What one step has cost.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Cost {
    /// Number of moves applied.
    pub(crate) moves: usize,
    /// Number of configurations compared, or elements looked at.
    pub(crate) looks: u64,
    /// The size of the search afterwards.
    pub(crate) bytes: u64,
}

pub(crate) struct Meter {
    budget: Budget,
    pub(super) steps: u64,
    effort: Effort,
    memory: Memory,
    /// Bytes held besides those of the search whose turn it is.
    held: u64,
    /// Looks left in this turn.
    turn: u64,
    /// The resource that has run out, if any.
    pub(super) out_of: Option<OutOf>,
}

impl Meter {
    pub(super) fn new(budget: Budget) -> Self {
        let (effort, memory) = (Effort::of(budget), Memory::new(budget.bytes));
        Self { budget, steps: 0, effort, memory, held: 0, turn: 0, out_of: None }
    }

    /// Begins a turn that lasts about as long as this many moves.
    pub(super) fn begin_turn(&mut self, moves: u64, held: u64) {
        (self.turn, self.held, self.out_of) = (moves.saturating_mul(LOOKS_PER_MOVE), held, None);
    }

    /// Counts one step. Returns whether the search may go on.
    pub(crate) fn step(&mut self, Cost { moves, looks, bytes }: Cost) -> bool {
        self.steps += 1;
        self.turn = self.turn.saturating_sub(moves.max(1) as u64 * LOOKS_PER_MOVE + looks);
        let has_effort = self.effort.look_at(looks as usize).is_ok();
        if self.is_cancelled() {
            return false;
        }
        if !has_effort || self.steps >= self.budget.steps {
            self.out_of = Some(OutOf::Steps);
        } else if !self.memory.hold(self.held + bytes) {
            self.out_of = Some(OutOf::Memory);
        }
        self.out_of.is_none() && self.turn > 0
    }

    /// Whether the search was cancelled since the last step.
    pub(super) fn is_cancelled(&mut self) -> bool {
        if self.budget.cancel.is_requested() {
            self.out_of = Some(OutOf::Time);
        }
        self.out_of == Some(OutOf::Time)
    }
}
