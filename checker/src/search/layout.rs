//! Prepares operations for a search: their calls and returns in order, a slot for each operation of known outcome
//! while it is open, and classes of equivalent operations of unknown outcome.

use std::hash::Hash;

use rustc_hash::FxHashMap;

/// The return event of an operation that may never have taken effect.
pub(crate) const NEVER: u32 = u32::MAX;

/// An operation as prepared for the search.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Planned<A> {
    pub(crate) act: A,
    /// The event of its call.
    pub(crate) call: u32,
    /// The event of its return; [`NEVER`] if it is of unknown outcome.
    pub(crate) ret: u32,
    /// Its slot, or the number of its class if its outcome is unknown.
    pub(crate) place: u32,
}

impl<A> Planned<A> {
    pub(crate) fn is_info(&self) -> bool {
        self.ret == NEVER
    }
}

/// The call or return of an operation, given by its number.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Event {
    Call(u32),
    Return(u32),
}

/// Equivalent operations of unknown outcome. They are interchangeable, so a configuration only counts how many have
/// taken effect.
#[derive(Debug)]
pub(crate) struct Class<A> {
    pub(crate) act: A,
    /// The members in the order of their calls.
    pub(crate) members: Vec<u32>,
}

/// All operations, prepared for a search.
#[derive(Debug)]
pub(crate) struct Layout<A> {
    pub(crate) ops: Vec<Planned<A>>,
    pub(crate) events: Vec<Event>,
    pub(crate) classes: Vec<Class<A>>,
    /// Cuts: events before which no operation of known outcome is open. The first event is one.
    cuts: Vec<u32>,
    /// Maximum number of operations of known outcome that are open at once.
    pub(crate) slot_count: usize,
}

impl<A: Copy + Eq + Hash> Layout<A> {
    /// Prepares operations, given as their effect, the position of their call, and that of their return if they
    /// certainly took effect. Positions are distinct, except for equivalent operations.
    pub(crate) fn new(ops: impl IntoIterator<Item = (A, u32, Option<u32>)>) -> Self {
        let mut layout = Self {
            ops: Vec::new(),
            events: Vec::new(),
            classes: Vec::new(),
            cuts: vec![0],
            slot_count: 0,
        };
        let mut timed: Vec<(u32, Event)> = Vec::new();
        for (number, (act, call, ret)) in ops.into_iter().enumerate() {
            timed.push((call, Event::Call(number as u32)));
            timed.extend(ret.map(|ret| (ret, Event::Return(number as u32))));
            // Marks a known outcome until the events are sorted.
            let ret = ret.map_or(NEVER, |_| 0);
            layout.ops.push(Planned { act, call: 0, ret, place: 0 });
        }
        timed.sort_unstable_by_key(|(position, _)| *position);
        layout.events = timed.into_iter().map(|(_, event)| event).collect();
        layout.place();
        layout
    }

    /// The event and the operation of each call, in order.
    pub(crate) fn calls(&self) -> impl Iterator<Item = (u32, u32)> {
        (0..).zip(&self.events).filter_map(|(index, event)| match event {
            Event::Call(number) => Some((index, *number)),
            Event::Return(_) => None,
        })
    }

    /// The last cut at or before this event.
    pub(super) fn cut_before(&self, event: u32) -> u32 {
        let cuts = self.cuts.partition_point(|cut| *cut <= event);
        self.cuts[cuts - 1]
    }

    fn place(&mut self) {
        let mut class_of = FxHashMap::default();
        let mut free: Vec<u32> = Vec::new();
        for (index, event) in self.events.iter().enumerate() {
            if let Event::Call(number) = *event {
                self.ops[number as usize].call = index as u32;
            }
            match *event {
                Event::Call(number) if self.ops[number as usize].is_info() => {
                    let op = &mut self.ops[number as usize];
                    let next = self.classes.len() as u32;
                    op.place = *class_of.entry(op.act).or_insert(next);
                    if op.place == next {
                        self.classes.push(Class { act: op.act, members: Vec::new() });
                    }
                    self.classes[op.place as usize].members.push(number);
                }
                Event::Call(number) => {
                    self.ops[number as usize].place = free.pop().unwrap_or_else(|| {
                        self.slot_count += 1;
                        self.slot_count as u32 - 1
                    });
                }
                Event::Return(number) => {
                    let op = &mut self.ops[number as usize];
                    op.ret = index as u32;
                    free.push(op.place);
                    if free.len() == self.slot_count {
                        self.cuts.push(index as u32 + 1);
                    }
                }
            }
        }
    }
}
