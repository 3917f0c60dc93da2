//! Generates operations on registers and other objects.

use std::num::NonZeroU32;

use rand::RngExt as _;

use crate::client::{
    ACCESSES_MAX, Action, GROUP_SIZE, OPENING_BALANCE, Operation, Procedure, Transaction,
};
use crate::protocol::{Key, Object, Value};
use crate::rng::Rng;

/// The largest element of a set; a set fits into one value as a bit mask. This element is only added after all faults
/// have ended.
pub const SET_SIZE: Value = 62;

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

/// Which values are written. Values added to a set, queue or log are always unique.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Values {
    /// 1, 2, 3, … for each register, so that histories are checked in near-linear time. Counters are incremented by 1.
    Unique,
    /// Random values from 1 to this number. Counters change by up to this amount in either direction.
    Domain(u32),
    /// Counters grow by 1 to this number.
    Increments(u32),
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
    active: Vec<Register>,
    next_key: Key,
}

#[derive(Debug, Clone, Copy)]
struct Register {
    key: Key,
    op_count: u32,
    last_value: Value,
}

impl Register {
    fn new(key: Key) -> Self {
        Self { key, op_count: 0, last_value: 0 }
    }
}

impl Registers {
    /// Creates a generator that starts with untouched objects.
    pub fn new(settings: RegisterSettings) -> Self {
        let active = (0..settings.keys).map(Register::new).collect();
        Self { settings, active, next_key: settings.keys }
    }

    /// Draws the next operation for a worker.
    pub(super) fn draw(&mut self, worker: u32, workers: u32, rng: &mut Rng) -> Operation {
        match self.settings.object {
            Object::List | Object::RwRegister => return self.transact(rng),
            Object::LongFork => return self.long_fork(rng),
            _ => {}
        }
        let settings = self.settings;
        let register = self.choose(rng);
        let Mix { read, write, cas } = settings.mix;
        let draw = rng.random_range(0..read + write + cas);
        let values = settings.values;
        let may_change = settings.writers == Writers::All || register.key % workers == worker;
        let action = if draw < read || !may_change {
            Action::read_of(settings.object)
        } else if draw < read + write {
            register.change(settings, rng)
        } else {
            let expected = register.old_value(values, rng);
            Action::Cas { expected, new: register.new_value(values, rng) }
        };
        Operation { key: register.key, action }
    }

    /// Chooses an object, which is replaced first if it has had all its operations.
    fn choose(&mut self, rng: &mut Rng) -> &mut Register {
        let register = &mut self.active[rng.random_range(0..self.settings.keys as usize)];
        let is_full = match self.settings.object {
            Object::Set | Object::CausalReverse | Object::AdyaG2 => register.last_value >= SET_SIZE,
            Object::LongFork => register.last_value >= ACCESSES_MAX as Value,
            _ => false,
        };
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
            let place = group.new_value(Values::Unique, rng) as usize - 1;
            return Operation { key: key(place), action: Action::Transact(Transaction::write(1)) };
        }
        let start = rng.random_range(0..ACCESSES_MAX);
        let others = std::array::from_fn(|place| Some((key(start + place + 1), None)));
        Operation { key: key(start), action: Action::Transact(Transaction { first: None, others }) }
    }

    /// Draws a transaction.
    fn transact(&mut self, rng: &mut Rng) -> Operation {
        let Mix { read, write, .. } = self.settings.mix;
        let count = rng.random_range(0..ACCESSES_MAX);
        let mut access = || {
            let register = self.choose(rng);
            let value = (rng.random_range(0..read + write) >= read)
                .then(|| register.new_value(Values::Unique, rng));
            (register.key, value.and_then(|value| NonZeroU32::new(value as u32)))
        };
        let ((key, first), mut others) = (access(), [None; ACCESSES_MAX - 1]);
        others[..count].fill_with(|| Some(access()));
        Operation { key, action: Action::Transact(Transaction { first, others }) }
    }
}

impl Register {
    /// Draws an operation that changes the object.
    fn change(&mut self, settings: RegisterSettings, rng: &mut Rng) -> Action {
        let RegisterSettings { object, values, .. } = settings;
        let value = match (object, values) {
            (Object::Register, _) => self.new_value(values, rng),
            (Object::Counter, Values::Unique) => 1,
            (Object::Counter, Values::Domain(most)) => {
                let amount = rng.random_range(1..=Value::from(most));
                if rng.random() { amount } else { -amount }
            }
            (Object::Counter, Values::Increments(most)) => rng.random_range(1..=Value::from(most)),
            (Object::Bank, _) => {
                let from = rng.random_range(0..GROUP_SIZE);
                let to = (from + rng.random_range(1..GROUP_SIZE)) % GROUP_SIZE;
                // Large enough that two concurrent transfers often overdraw an account.
                let amount = rng.random_range(1..=OPENING_BALANCE);
                return Action::Call(Procedure::Transfer { from, to, amount });
            }
            (Object::Monotonic, _) => rng.random_range(0..GROUP_SIZE).into(),
            (Object::AdyaG2 | Object::LongFork, _) => self.new_value(Values::Unique, rng),
            (Object::Set | Object::CausalReverse, _) => self.new_value(Values::Unique, rng) - 1,
            (Object::Queue | Object::Log | Object::List | Object::RwRegister | Object::Echo, _) => {
                self.new_value(Values::Unique, rng)
            }
            (Object::IdGenerator | Object::Mutex | Object::FencedMutex | Object::Lease, _) => 0,
        };
        Action::write_of(object, value)
    }

    fn new_value(&mut self, values: Values, rng: &mut Rng) -> Value {
        match values {
            Values::Unique => {
                self.last_value += 1;
                self.last_value
            }
            Values::Domain(size) | Values::Increments(size) => {
                rng.random_range(1..=Value::from(size))
            }
        }
    }

    /// Draws a value that the register may hold; `None` before the first write.
    fn old_value(self, values: Values, rng: &mut Rng) -> Option<Value> {
        match values {
            Values::Unique => Some(self.last_value).filter(|value| *value > 0),
            Values::Domain(size) | Values::Increments(size) => {
                Some(rng.random_range(0..=Value::from(size))).filter(|v| *v > 0)
            }
        }
    }
}
