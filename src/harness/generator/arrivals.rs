//! The operations of a benchmark, and when they arrive. They are drawn before the run, so nothing that a cluster does
//! can change them (open loop).

use std::ops::Range;

use rand::RngExt as _;
use rustc_hash::FxHashMap;

use super::keys::{KeyDistribution, Keys};
use super::{Mix, Pace, RegisterSettings};
use crate::support::rng::Rng;
use crate::support::time::{Nanos, SECOND};

/// What a load has besides the settings of a workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, serde::Serialize, serde::Deserialize)]
pub struct Shape {
    pub distribution: KeyDistribution,
    /// Whether each write first reads its key, as in YCSB's workload F.
    pub reads_before_writes: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Function {
    Read,
    Write,
    Cas,
    ReadModifyWrite,
}

/// An operation that is due at some time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Arrival {
    pub due: Nanos,
    /// Keys are numbered from 0, in the order of their first use.
    pub key: u32,
    pub function: Function,
    /// Chooses among the nodes that can serve it.
    pub turn: u16,
}

/// All operations of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Arrivals {
    pub all: Vec<Arrival>,
    /// How many of them only warm up.
    pub warm_up: usize,
    /// When the others arrive.
    pub window: Range<Nanos>,
    /// The number of keys that they use.
    pub keys: u32,
}

impl Arrivals {
    /// Draws the operations of the warm-up and the measured ones. Each of the two parts has exactly the given rate.
    pub fn draw(
        settings: &RegisterSettings,
        shape: Shape,
        (rate, is_poisson): (f64, bool),
        [warm_up, measured]: [usize; 2],
        rng: &mut Rng,
    ) -> Self {
        let time = |count: usize| (count as f64 * SECOND as f64 / rate) as Nanos;
        let window = time(warm_up)..time(warm_up + measured).max(time(warm_up) + 1);
        let mut times = spread(warm_up, 0..window.start, is_poisson, rng);
        times.extend(spread(measured, window.clone(), is_poisson, rng));
        let Mix { read, write, cas } = settings.mix;
        let mut ranks = Keys::new(shape.distribution, settings.keys);
        // For each rank, its key and the operations that this has had.
        let (mut active, mut keys) = (FxHashMap::<u32, (u32, u32)>::default(), 0);
        let arrival = |due| {
            let function = match rng.random_range(0..read + write + cas) {
                drawn if drawn < read => Function::Read,
                drawn if drawn >= read + write => Function::Cas,
                _ if shape.reads_before_writes => Function::ReadModifyWrite,
                _ => Function::Write,
            };
            let (key, used) =
                active.entry(ranks.draw(function != Function::Read, rng)).or_default();
            if *used == 0 || settings.ops_per_key.is_some_and(|most| *used >= most) {
                (*key, *used) = (keys, 0);
                keys += 1;
            }
            *used += 1;
            Arrival { due, key: *key, function, turn: rng.random() }
        };
        let all = times.into_iter().map(arrival).collect();
        Self { all, warm_up, window, keys }
    }

    /// Keeps the operations on every `count`th key from `first` on, and numbers these keys anew.
    pub fn keep_share(&mut self, first: u32, count: u32) {
        let is_own = |arrival: &Arrival| arrival.key % count == first;
        self.warm_up = self.all[..self.warm_up].iter().filter(|arrival| is_own(arrival)).count();
        self.all.retain(is_own);
        self.all.iter_mut().for_each(|arrival| arrival.key /= count);
        self.keys = self.keys.div_ceil(count);
    }
}

/// Rising times within a window. If the number of events of a Poisson process is known, their gaps are exponential ones
/// that are scaled to fill the window.
fn spread(count: usize, window: Range<Nanos>, is_poisson: bool, rng: &mut Rng) -> Vec<Nanos> {
    let pace = if is_poisson { Pace::Poisson(SECOND) } else { Pace::Fixed(SECOND) };
    let mut sum = 0;
    let mut next = || {
        sum += pace.draw(rng);
        sum
    };
    let sums: Vec<Nanos> = (0..count).map(|_| next()).collect();
    let scale = (window.end - window.start) as f64 / next().max(1) as f64;
    sums.into_iter().map(|sum| window.start + (sum as f64 * scale) as Nanos).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::generator::{Values, Writers};
    use crate::protocol::Object;
    use crate::support::rng::Seed;

    fn draw(keys: u32, ops_per_key: Option<u32>) -> Arrivals {
        let (mix, object) = (Mix { read: 3, write: 1, cas: 0 }, Object::Register);
        let settings = RegisterSettings {
            object,
            mix,
            keys,
            ops_per_key,
            values: Values::Unique,
            writers: Writers::All,
        };
        Arrivals::draw(
            &settings,
            Shape::default(),
            (1000.0, true),
            [500, 4000],
            &mut Seed(1).fork(""),
        )
    }

    #[test]
    fn arrivals_fill_their_window_with_exponential_gaps() {
        let Arrivals { all, warm_up, window, keys } = draw(10, None);
        assert_eq!((window.clone(), keys), (SECOND / 2..9 * SECOND / 2, 10));
        assert!(all.is_sorted_by_key(|arrival| arrival.due));
        assert_eq!(
            all.iter().filter(|arrival| window.contains(&arrival.due)).count(),
            all.len() - warm_up
        );
        let long = all.windows(2).filter(|pair| pair[1].due - pair[0].due > SECOND / 1000).count();
        // A share of 1 / e exceeds the mean.
        assert!((1550..1760).contains(&long), "{long}");
        let reads = all.iter().filter(|arrival| arrival.function == Function::Read).count();
        assert!((3270..3480).contains(&reads), "{reads}");
    }

    #[test]
    fn only_keys_that_are_used_get_a_number() {
        assert!((4450..=4500).contains(&draw(10_000_000, None).keys));
        assert_eq!(draw(1, Some(100)).keys, 45);
    }
}
