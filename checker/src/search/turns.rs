//! Lets several searches take turns. Each is quick on some histories on which the others take exponential time, and
//! nothing tells those apart beforehand.
//!
//! Turns are measured in work and not in time, so the result is the same on every machine.

use super::beam::Beam;
use super::depth_first::{DepthFirst, Order};
use super::frontier::Frontier;
use super::layout::Event;
use super::{CLASS, Ended, Layout, Meter, Search, Searched, Searcher, Slots, Step, System};
use crate::verdict::{Budget, Engine, GaveUp, OutOf};

/// The searches that serve every object, in the order of their turns.
pub(crate) const ENGINES: [Engine; 4] =
    [Engine::DepthFirst, Engine::CallOrder, Engine::Beam, Engine::BreadthFirst];

/// Moves in a short turn.
const TURN: u64 = 1024;
/// The turn of a search that is making headway is this many times as long.
const LONGER: u64 = 16;
/// A search is making headway if it passes an event within this many moves, on average.
const MOVES_PER_EVENT: u64 = 128;
/// If memory runs out, a search that holds one in this many bytes makes room for the breadth-first one.
const SHARE_WORTH_FREEING: u64 = 16;
/// The data of an object's own search may take one in this many bytes.
const SHARE_OF_OWN: u64 = 4;
/// Approximate size of an operation in a layout.
const BYTES_PER_OP: u64 = 64;

/// A search and its share of the work.
struct Player<'a> {
    engine: Engine,
    /// Most histories are decided in the first turn, so each search is only set up for its own first one.
    searcher: Option<Box<dyn Searcher + 'a>>,
    makes_headway: bool,
}

impl Player<'_> {
    fn bytes(&self) -> u64 {
        self.searcher.as_ref().map_or(0, |searcher| searcher.bytes())
    }

    fn moves(&self, short: u64) -> u64 {
        match self.engine {
            _ if self.makes_headway => short * LONGER,
            // It rarely recovers from a wrong choice long ago.
            Engine::DepthFirst | Engine::CallOrder => short.div_ceil(4),
            // They decide most of the valid histories that take long.
            Engine::LocalSearch | Engine::Sums => short * 4,
            _ => short,
        }
    }
}

/// What all searches of one object share.
pub(crate) trait Plan {
    /// A search for this kind of object alone, which has the last turn.
    const OWN: Option<Engine> = None;

    /// Maximum number of operations of known outcome that are open at once.
    fn slot_count(&self) -> usize;
    /// The object before its first operation.
    fn start<S: Slots>(&self) -> impl System<S>;
    /// Sets up [`OWN`](Self::OWN), unless it does not suit these operations, or needs more bytes.
    fn start_own(&self, _bytes: u64) -> Option<Box<dyn Searcher + '_>> {
        None
    }
}

/// Searches within the budget.
pub(crate) fn run<P: Plan>(plan: &P, budget: Budget) -> Searched {
    let engines: Vec<Engine> = ENGINES.into_iter().chain(P::OWN).collect();
    match plan.slot_count() {
        ..=64 => run_in_turns::<u64>(plan, &engines, TURN, budget),
        65..=128 => run_in_turns::<u128>(plan, &engines, TURN, budget),
        _ => run_in_turns::<[u64; 8]>(plan, &engines, TURN, budget),
    }
}

/// Searches with these engines, in short turns of this many moves.
pub(crate) fn run_in_turns<S: Slots>(
    plan: &impl Plan,
    engines: &[Engine],
    short: u64,
    budget: Budget,
) -> Searched {
    let start = || plan.start::<S>();
    let system = start();
    let layout = system.layout();
    let open_max = layout.slot_count;
    if open_max > S::CAPACITY {
        let gave_up = GaveUp { open_max, out_of: OutOf::Memory, ..GaveUp::NOTHING };
        return Searched { search: Search::GaveUp(gave_up), engine: Engine::DepthFirst, steps: 0 };
    }
    let begin = |engine| -> Option<Box<dyn Searcher + '_>> {
        Some(match engine {
            Engine::DepthFirst => Box::new(DepthFirst::new(start(), Order::Promise)),
            Engine::CallOrder => Box::new(DepthFirst::new(start(), Order::Calls)),
            Engine::Beam => Box::new(Beam::new(start())),
            Engine::BreadthFirst => Box::new(Frontier::new(start())),
            _ => plan.start_own(budget.bytes / SHARE_OF_OWN)?,
        })
    };
    let mut meter = Meter::new(budget);
    let shared = layout.ops.len() as u64 * BYTES_PER_OP;
    let (engine, outcome) = take_turns(engines, &begin, short, shared, budget, &mut meter);
    let op_at = |event: u32| {
        let (Event::Call(number) | Event::Return(number)) = layout.events[event as usize];
        number
    };
    let steps = meter.steps;
    let search = match outcome {
        Ok(Ended::Linearizable(path)) => Search::Linearization(resolve(layout, &path)),
        Ok(Ended::Stuck { event }) => Search::Counterexample(op_at(event)),
        Err((out_of, event)) => {
            let (op, since) = (op_at(event), op_at(layout.cut_before(event)));
            Search::GaveUp(GaveUp { op, since, open_max, out_of, steps })
        }
    };
    Searched { search, engine, steps }
}

/// Returns the engine of the last turn with its answer, or with what ran out and the furthest event of any search.
fn take_turns<'a>(
    engines: &[Engine],
    begin: &dyn Fn(Engine) -> Option<Box<dyn Searcher + 'a>>,
    short: u64,
    shared_bytes: u64,
    budget: Budget,
    meter: &mut Meter,
) -> (Engine, Result<Ended, (OutOf, u32)>) {
    let player = |engine: &Engine| Player { engine: *engine, searcher: None, makes_headway: true };
    let mut players: Vec<Player> = engines.iter().map(player).collect();
    let (mut next, mut furthest) = (0, 0);
    loop {
        let held = players.iter().map(Player::bytes).sum::<u64>() - players[next].bytes();
        let player = &mut players[next];
        let (engine, moves) = (player.engine, player.moves(short));
        player.searcher = player.searcher.take().or_else(|| begin(engine));
        let Some(searcher) = &mut player.searcher else {
            players.remove(next);
            if players.is_empty() {
                return (engine, Err((OutOf::Memory, furthest)));
            }
            next %= players.len();
            continue;
        };
        let (before, progress) = (searcher.furthest(), searcher.progress());
        meter.begin_turn(moves, shared_bytes + held);
        if let Some(ended) = searcher.resume(meter) {
            return (engine, Ok(ended));
        }
        let after = searcher.furthest();
        player.makes_headway = u64::from(searcher.progress() - progress) * MOVES_PER_EVENT >= moves;
        // The search in the lead keeps the turn while it is quick.
        let keeps_turn = after > furthest && u64::from(after - before) * LONGER >= moves;
        furthest = furthest.max(after);
        next += usize::from(!keeps_turn);
        if let Some(out_of) = meter.out_of {
            let is_spare = |place: &usize| {
                let player = &players[*place];
                out_of == OutOf::Memory
                    && players.len() > 1
                    && player.engine != Engine::BreadthFirst
                    && player.bytes() > budget.bytes / SHARE_WORTH_FREEING
            };
            let spare = (0..players.len()).filter(is_spare).max_by_key(|at| players[*at].bytes());
            let Some(spare) = spare else { return (engine, Err((out_of, furthest))) };
            players.remove(spare);
        }
        next %= players.len();
    }
}

/// Converts a path into operations. The k-th linearized operation of a class is the k-th that was called: by then,
/// at least k had been called.
fn resolve<A>(layout: &Layout<A>, path: &[Step]) -> Vec<u32> {
    let mut used = vec![0; layout.classes.len()];
    let number = |step: &Step| {
        if step & CLASS == 0 {
            return *step;
        }
        let class = (step & !CLASS) as usize;
        used[class] += 1;
        layout.classes[class].members[used[class] - 1]
    };
    path.iter().map(number).collect()
}
