//! An exhaustive model of one replicated register. It uses nothing of Quorate.
//!
//! Two clients write once each, in every order and interleaving. Any message may be lost, delayed or repeated, so a
//! write that was sent can reach any replica at any later time. That also covers what a write-back or a background repair
//! may do before the end: they only bring such a write to another replica, and nothing says when.

use std::collections::HashSet;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Versions {
    /// A write asks R replicas, and adds one to their highest version. Either write may win a tie.
    Counters,
    /// A write has the time at which it began, by the clock of its client.
    Timestamps,
    /// A write asks R replicas, and replaces their values. All other values stay as siblings.
    VectorClocks,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "every combination is tried")]
pub(super) struct Register {
    pub(super) n: usize,
    pub(super) r: usize,
    pub(super) w: usize,
    pub(super) versions: Versions,
    /// Each replica has a stand-in, which may answer in its place, and hands its hints over later.
    pub(super) is_sloppy: bool,
    /// Whether all replicas get all writes in the end.
    pub(super) repairs: bool,
    pub(super) syncs_before_ack: bool,

    pub(super) has_clock_skew: bool,
    /// Any node may forget what it has not synced, at any time.
    pub(super) has_power_failures: bool,
    /// Any node may forget everything, at any time, and go on serving.
    pub(super) has_wipes: bool,
    /// One node may lose its disk. It is then down until it has copied all other replicas, while no write is in progress.
    pub(super) loses_a_disk: bool,
}

/// A set of the two writes, as bits.
type Writes = u8;

fn only(write: usize) -> Writes {
    1 << write
}

/// What a node has received. Which of these values it returns follows from their versions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Replica {
    memory: Writes,
    disk: Writes,
    /// What its stand-in keeps for it.
    hints: Writes,
    /// The writes that have its answer, or that of its stand-in, for their current phase.
    answered: Writes,
    is_down: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
enum Phase {
    #[default]
    Unbegun,
    Asking,
    Storing,
    Acknowledged,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
struct State {
    replicas: [Replica; 3],
    phases: [Phase; 2],
    /// Whether the second write began after the first was acknowledged.
    are_sequential: bool,
    /// Whether the second write has found the first. The reverse makes them concurrent, so that either may win.
    has_found_first: bool,
    has_lost_a_disk: bool,
}

impl Register {
    /// Whether any execution loses an acknowledged write.
    pub(super) fn can_lose_a_write(&self) -> bool {
        let mut open = vec![State::default()];
        let mut seen = HashSet::from([State::default()]);
        while let Some(state) = open.pop() {
            if self.has_lost_a_write(&state) {
                return true;
            }
            for mut next in self.successors(&state) {
                // Replicas have no names, so their order does not matter.
                next.replicas[..self.n].sort_unstable();
                if seen.insert(next) {
                    open.push(next);
                }
            }
        }
        false
    }

    /// Ends all faults in this state, and lets hints and repairs arrive. A write is lost if a read of some R replicas then
    /// returns nothing, or only a value that the write should have replaced.
    fn has_lost_a_write(&self, state: &State) -> bool {
        if !state.phases.contains(&Phase::Acknowledged) {
            return false;
        }
        let replicas = &state.replicas[..self.n];
        let anywhere = replicas.iter().fold(0, |all, one| all | one.memory | one.hints);
        let in_the_end = |replica: &Replica| {
            if self.repairs || replica.is_down { anywhere } else { replica.memory | replica.hints }
        };
        let mut quorums = (0..1_usize << self.n).filter(|set| set.count_ones() as usize == self.r);
        quorums.any(|quorum| {
            let asked = (0..self.n).filter(|node| quorum >> node & 1 == 1);
            let found = asked.fold(0, |all, node| all | in_the_end(&replicas[node]));
            let must_return_second = state.are_sequential && state.phases[1] == Phase::Acknowledged;
            let hides_second = found & only(0) != 0 && self.may_first_win(state);
            found == 0 || must_return_second && (found & only(1) == 0 || hides_second)
        })
    }

    /// Whether replicas that have both writes may drop the second.
    fn may_first_win(&self, state: &State) -> bool {
        match self.versions {
            Versions::Counters => !state.has_found_first,
            Versions::Timestamps => self.has_clock_skew,
            Versions::VectorClocks => false,
        }
    }

    fn successors(&self, state: &State) -> Vec<State> {
        let mut all = Vec::new();
        if let Some(write) = state.phases.iter().position(|phase| *phase == Phase::Unbegun) {
            let mut next = *state;
            let asks = self.versions != Versions::Timestamps;
            next.phases[write] = if asks { Phase::Asking } else { Phase::Storing };
            next.are_sequential = state.phases[0] == Phase::Acknowledged;
            all.push(next);
        }
        for node in 0..self.n {
            for write in 0..2 {
                self.add_messages(state, node, write, &mut all);
            }
            self.add_events(state, node, &mut all);
        }
        all
    }

    /// What a replica, or its stand-in, can do for a write.
    fn add_messages(&self, state: &State, node: usize, write: usize, all: &mut Vec<State>) {
        let (replica, phase) = (state.replicas[node], state.phases[write]);
        let is_awaited = replica.answered & only(write) == 0;
        if phase == Phase::Asking && is_awaited {
            let own = (!replica.is_down).then_some(replica.memory);
            for found in own.into_iter().chain(self.is_sloppy.then_some(replica.hints)) {
                let mut next = *state;
                next.has_found_first |= write == 1 && found & only(0) != 0;
                all.push(self.answered(next, node, write));
            }
        }
        if matches!(phase, Phase::Storing | Phase::Acknowledged) && !replica.is_down {
            let mut next = *state;
            next.replicas[node].memory |= only(write);
            // Only a power failure tells memory from disk.
            if !self.has_power_failures {
                next.replicas[node].disk |= only(write);
            }
            all.push(next);
        }
        if phase == Phase::Storing && is_awaited {
            let stored = if self.syncs_before_ack { replica.disk } else { replica.memory };
            if stored & only(write) != 0 {
                all.push(self.answered(*state, node, write));
            }
            if self.is_sloppy {
                let mut next = *state;
                next.replicas[node].hints |= only(write);
                all.push(self.answered(next, node, write));
            }
        }
    }

    /// Counts an answer. With a quorum of them, the write goes on to its next phase.
    fn answered(&self, mut state: State, node: usize, write: usize) -> State {
        state.replicas[node].answered |= only(write);
        let answers = state.replicas.iter().filter(|one| one.answered & only(write) != 0).count();
        let (quorum, next) = match state.phases[write] {
            Phase::Asking => (self.r, Phase::Storing),
            _ => (self.w, Phase::Acknowledged),
        };
        if answers == quorum {
            state.phases[write] = next;
            for replica in &mut state.replicas {
                replica.answered &= !only(write);
            }
        }
        state
    }

    /// What can happen to a replica, or to its stand-in, without a client.
    fn add_events(&self, state: &State, node: usize, all: &mut Vec<State>) {
        let old = state.replicas[node];
        let with = |replica: Replica| {
            let mut next = *state;
            next.replicas[node] = replica;
            next
        };
        let holding = |writes| Replica { memory: writes, disk: writes, ..old };
        let without_hints = Replica { hints: 0, ..old };
        if !old.is_down {
            // A sync, and a hand-off of hints.
            all.push(with(holding(old.memory)));
            all.push(with(Replica { hints: 0, ..holding(old.memory | old.hints) }));
        } else if !state.phases.iter().any(|phase| matches!(phase, Phase::Asking | Phase::Storing))
        {
            let copied = state.replicas.iter().fold(0, |all, other| all | other.memory);
            all.push(with(Replica { is_down: false, ..holding(copied) }));
        }
        if self.has_power_failures {
            all.push(with(holding(old.disk)));
            if !self.syncs_before_ack {
                all.push(with(without_hints));
            }
        }
        if self.has_wipes {
            all.extend([with(holding(0)), with(without_hints)]);
        }
        if self.loses_a_disk && !state.has_lost_a_disk {
            all.push(State {
                has_lost_a_disk: true,
                ..with(Replica { is_down: true, ..holding(0) })
            });
            if old.hints != 0 {
                all.push(State { has_lost_a_disk: true, ..with(without_hints) });
            }
        }
    }
}
