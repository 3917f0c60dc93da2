//! Generates operations on registers and other objects.

use std::num::NonZeroU32;

use rand::RngExt as _;

use crate::client::{ACCESSES_MAX, Action, Operation, OwnAction, Transaction};
use crate::object::{Draw, Drawn, Values};
use crate::protocol::{Key, Object};
use crate::support::rng::Rng;

/// The relative frequency of each function.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mix {
    /// Reads, dequeues for a queue, or polls for a log. In transactions, the frequency of reads and writes.
    pub read: u32,
    /// Writes, adds for a counter or set, enqueues for a queue, or sends for a log.
    pub write: u32,
    /// Compare-and-sets.
    pub cas: u32,
}

impl Mix {
    /// The highest frequency in a workload.
    pub const WEIGHT_MAX: u32 = 1000;
}

/// Which workers may write to a register.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Writers {
    /// All workers.
    All,
    /// One worker per register. Other workers read instead.
    One,
}

impl Writers {
    /// All variants.
    pub const ALL: [Self; 2] = [Self::All, Self::One];

    /// The name used in workload files.
    pub fn name(self) -> &'static str {
        match self {
            Self::All => "all",
            Self::One => "one",
        }
    }
}

/// How to generate operations.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RegisterSettings {
    /// The type of object.
    pub object: Object,
    /// The relative frequency of each function.
    pub mix: Mix,
    /// The number of objects in use at a time.
    pub keys: u32,
    /// After how many operations an object is replaced by a new one; `None` for never. A full set is always replaced.
    pub ops_per_key: Option<u32>,
    /// Which values are written.
    pub values: Values,
    /// Which workers write.
    pub writers: Writers,
}

/// An endless generator of operations.
#[derive(Debug, Clone)]
pub struct Registers {
    settings: RegisterSettings,
    /// The relative frequency of deletes, beside those of the mix.
    deletes: u32,
    /// Whether each transaction has a single access, since the store has no transactions.
    has_single_accesses: bool,
    active: Vec<Register>,
    next_key: Key,
}

#[derive(Debug, Clone, Copy)]
struct Register {
    key: Key,
    op_count: u32,
    drawn: Drawn,
}

impl Register {
    fn new(key: Key) -> Self {
        Self { key, op_count: 0, drawn: Drawn::default() }
    }
}

impl Registers {
    /// Creates a generator that starts with untouched objects.
    pub fn new(settings: RegisterSettings) -> Self {
        let active = (0..settings.keys).map(Register::new).collect();
        Self { settings, deletes: 0, has_single_accesses: false, active, next_key: settings.keys }
    }

    #[must_use]
    pub fn with_deletes(self, deletes: u32) -> Self {
        Self { deletes, ..self }
    }

    #[must_use]
    pub fn with_single_accesses(self, has_single_accesses: bool) -> Self {
        Self { has_single_accesses, ..self }
    }

    /// Draws the next operation for a worker.
    pub(super) fn draw(&mut self, worker: u32, workers: u32, rng: &mut Rng) -> Operation {
        let kind = self.settings.object.kind();
        match kind.draw {
            Draw::Transaction => return self.transact(rng),
            Draw::Group => return self.long_fork(rng),
            Draw::Value(_) | Draw::Action(_) | Draw::Own(_) => {}
        }
        let (settings, deletes) = (self.settings, self.deletes);
        let register = self.choose(rng);
        let Mix { read, write, cas } = settings.mix;
        let draw = rng.random_range(0..read + write + cas + deletes);
        let values = settings.values;
        let may_change = settings.writers == Writers::All || register.key % workers == worker;
        let action = if let Draw::Own(functions) = kind.draw {
            Action::Modelled(OwnAction::draw(functions, draw < read, &mut register.drawn, rng))
        } else if draw < read || !may_change {
            kind.read
        } else if draw >= read + write + cas {
            Action::Delete
        } else if draw >= read + write {
            let expected = register.drawn.old_value(values, rng);
            Action::Cas { expected, new: register.drawn.new_value(values, rng) }
        } else {
            match kind.draw {
                Draw::Value(value) => (kind.write)(value(&mut register.drawn, values, rng)),
                Draw::Action(action) => action(rng),
                Draw::Transaction | Draw::Group | Draw::Own(_) => {
                    unreachable!("these are drawn above")
                }
            }
        };
        Operation { key: register.key, action }
    }

    /// A key that no operation has used, or will.
    pub(super) fn take_key(&mut self) -> Key {
        self.next_key += 1;
        self.next_key - 1
    }

    /// Chooses an object, which is replaced first if it has had all its operations.
    fn choose(&mut self, rng: &mut Rng) -> &mut Register {
        let register = &mut self.active[rng.random_range(0..self.settings.keys as usize)];
        let is_full =
            self.settings.object.kind().capacity.is_some_and(|most| register.drawn.last >= most);
        if is_full || self.settings.ops_per_key.is_some_and(|most| register.op_count >= most) {
            *register = Register::new(self.next_key);
            self.next_key += 1;
        }
        register.op_count += 1;
        register
    }

    /// Draws the only write of a register, or a read of its whole group. Reads start at different registers, so that
    /// those without a snapshot can disagree on the order of two writes.
    fn long_fork(&mut self, rng: &mut Rng) -> Operation {
        let Mix { read, write, .. } = self.settings.mix;
        let group = self.choose(rng);
        let first_key = group.key * ACCESSES_MAX as Key;
        let key = |place: usize| first_key + (place % ACCESSES_MAX) as Key;
        if rng.random_range(0..read + write) >= read {
            let place = group.drawn.unique() as usize - 1;
            return Operation { key: key(place), action: Action::Transact(Transaction::write(1)) };
        }
        let start = rng.random_range(0..ACCESSES_MAX);
        let others = std::array::from_fn(|place| Some((key(start + place + 1), None)));
        Operation { key: key(start), action: Action::Transact(Transaction { first: None, others }) }
    }

    /// Draws a transaction.
    fn transact(&mut self, rng: &mut Rng) -> Operation {
        let Mix { read, write, .. } = self.settings.mix;
        let count = if self.has_single_accesses { 0 } else { rng.random_range(0..ACCESSES_MAX) };
        let mut access = || {
            let register = self.choose(rng);
            let value =
                (rng.random_range(0..read + write) >= read).then(|| register.drawn.unique());
            (register.key, value.and_then(|value| NonZeroU32::new(value as u32)))
        };
        let ((key, first), mut others) = (access(), [None; ACCESSES_MAX - 1]);
        others[..count].fill_with(|| Some(access()));
        Operation { key, action: Action::Transact(Transaction { first, others }) }
    }
}
