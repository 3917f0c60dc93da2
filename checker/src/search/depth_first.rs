//! Depth-first search. If there is a linearization, it usually finds it within a few configurations per operation.
//! It remembers dead ends to avoid repeating them.
//!
//! A *cut* is an event before which no operation of known outcome is open. Once the search has passed a cut, it
//! forgets earlier dead ends. If it backtracks past the cut, it remembers them again, so nothing is tried more than
//! twice.

use std::cmp::Reverse;

use super::dead_ends::DeadEnds;
use super::layout::Event;
use super::meter::Cost;
use super::{Config, Ended, Meter, Move, Searcher, Slots, Step, System};

/// Which move is tried first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Order {
    /// The one that the system finds most promising.
    Promise,
    /// That of the operation that was called first, as in Wing and Gong's search. It uses operations of unknown
    /// outcome at once, instead of keeping them for a later need.
    Calls,
}

/// A choice point: an operation is about to return and has not been linearized.
struct Frame<S> {
    event: u32,
    config: Config<S>,
    /// Untried moves, the best last.
    moves: Vec<Move>,
    /// The goal and its obvious move, for as long as the other moves have not been looked for.
    obvious: Option<(u32, Move)>,
    /// Length of the path at this point.
    path_length: usize,
    /// Approximate size in bytes of the stack up to here.
    bytes: usize,
}

pub(super) struct DepthFirst<S, T> {
    system: T,
    order: Order,
    /// The next event, and the configuration before it.
    at: u32,
    config: Config<S>,
    path: Vec<Step>,
    stack: Vec<Frame<S>>,
    dead_ends: DeadEnds<S>,
    /// The last cut that the search has passed.
    cut: u32,
    furthest: u32,
}

impl<S: Slots, T: System<S>> DepthFirst<S, T> {
    pub(super) fn new(system: T, order: Order) -> Self {
        let (config, dead_ends) = (Config::initial(system.initial()), DeadEnds::none());
        let (path, stack) = (Vec::new(), Vec::new());
        Self { system, order, at: 0, config, path, stack, dead_ends, cut: 0, furthest: 0 }
    }

    /// Advances until an operation is about to return that has not been linearized, and returns it. `None` at the
    /// end of the history.
    fn advance(&mut self) -> Option<u32> {
        let Self { system, at, config, path, .. } = self;
        while let Some(event) = system.layout().events.get(*at as usize).copied() {
            match event {
                Event::Call(number) => {
                    system.set_open(number, true);
                    system.observe(config, path);
                }
                Event::Return(number) => {
                    if !config.let_return(system.layout().ops[number as usize].place as u16) {
                        config.forget(|class| system.is_useless(class, *at));
                        return Some(number);
                    }
                    config.state = system.settle(config.state, *at + 1);
                    system.set_open(number, false);
                }
            }
            *at += 1;
        }
        None
    }

    /// Makes the current configuration a choice point.
    fn push(&mut self, goal: u32) {
        let (event, config) = (self.at, self.config.clone());
        let obvious = match self.order {
            Order::Promise => self.system.obvious_move(&config, goal),
            Order::Calls => None,
        };
        let mut moves =
            obvious.map_or_else(|| self.system.moves(&config, event, goal), |step| vec![step]);
        if self.order == Order::Calls {
            moves.sort_by_key(|step| Reverse(self.system.open().number_of(&config, *step)));
        }
        let below =
            self.stack.last().map_or(0, |last| last.bytes + config.bytes_beside(&last.config));
        let bytes = below + size_of::<Frame<S>>() + moves.capacity() * size_of::<Move>();
        let (obvious, path_length) = (obvious.map(|step| (goal, step)), self.path.len());
        self.stack.push(Frame { event, config, moves, obvious, path_length, bytes });
    }

    /// Takes the latest untried move. Returns false if there is none.
    fn try_next(&mut self) -> bool {
        while let Some(frame) = self.stack.last_mut() {
            if let Some((goal, tried)) = frame.obvious.take_if(|_| frame.moves.is_empty()) {
                self.system.rewind(self.at, frame.event);
                self.at = frame.event;
                frame.moves = self.system.moves(&frame.config, frame.event, goal);
                frame.moves.retain(|step| *step != tried);
            }
            if let Some(step) = frame.moves.pop() {
                self.system.rewind(self.at, frame.event);
                self.at = frame.event;
                self.path.truncate(frame.path_length);
                self.config = self.system.apply(&frame.config, step, frame.event, &mut self.path);
                return true;
            }
            if let Some(Frame { event, config, .. }) = self.stack.pop() {
                self.dead_ends.add(event, config);
            }
        }
        false
    }
}

impl<S: Slots, T: System<S>> Searcher for DepthFirst<S, T> {
    fn resume(&mut self, meter: &mut Meter) -> Option<Ended> {
        loop {
            let Some(goal) = self.advance() else {
                return Some(Ended::Linearizable(std::mem::take(&mut self.path)));
            };
            let event = self.at;
            self.furthest = self.furthest.max(event);
            if !self.dead_ends.contains(event, &self.config) {
                self.push(goal);
            }
            let passed = self.system.layout().cut_before(event);
            if passed > self.cut {
                self.dead_ends.forget(self.cut, passed);
                self.cut = passed;
            }
            if !self.try_next() {
                return Some(Ended::Stuck { event: self.furthest });
            }
            let looks = self.system.take_looks();
            if !meter.step(Cost { moves: 1, looks, bytes: self.bytes() }) {
                return None;
            }
        }
    }

    fn furthest(&self) -> u32 {
        self.furthest
    }

    fn bytes(&self) -> u64 {
        let held = self.stack.last().map_or(0, |last| last.bytes) + size_of_val(&*self.path);
        self.system.bytes() + self.dead_ends.bytes() + held as u64
    }
}
