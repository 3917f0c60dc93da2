//! How often each key is used.

use rand::RngExt as _;

use crate::support::rng::Rng;

/// The exponent of YCSB's Zipfian distribution.
const SKEW: f64 = 0.99;

/// The distribution of operations over keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum)]
pub(crate) enum KeyDistribution {
    /// All keys are equally likely.
    #[default]
    Uniform,
    /// The key of rank k is used in proportion to 1 / k^0.99.
    Zipfian,
    /// Writes take the keys in turn, and reads are Zipfian by how recently a key was written.
    Latest,
}

impl KeyDistribution {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Zipfian => "zipfian",
            Self::Latest => "latest",
        }
    }
}

/// Draws keys below `count`.
#[derive(Debug, Clone)]
pub(super) struct Keys {
    distribution: KeyDistribution,
    count: u32,
    newest: u32,
}

impl Keys {
    pub(super) fn new(distribution: KeyDistribution, count: u32) -> Self {
        Self { distribution, count, newest: 0 }
    }

    pub(super) fn draw(&mut self, is_write: bool, rng: &mut Rng) -> u32 {
        match self.distribution {
            KeyDistribution::Uniform => rng.random_range(0..self.count),
            KeyDistribution::Zipfian => zipfian(self.count, rng),
            KeyDistribution::Latest if is_write => {
                self.newest = (self.newest + 1) % self.count;
                self.newest
            }
            KeyDistribution::Latest => {
                (self.newest + self.count - zipfian(self.count, rng)) % self.count
            }
        }
    }
}

/// A rank from 0, without a table. A real number with the density x^-SKEW is rounded. The density is convex, so that
/// favours every rank a little, which a rejection corrects.
fn zipfian(count: u32, rng: &mut Rng) -> u32 {
    let area = |x: f64| libm::pow(x, 1.0 - SKEW) / (1.0 - SKEW);
    let (from, to) = (area(0.5), area(f64::from(count) + 0.5));
    loop {
        let drawn = from + (to - from) * rng.random::<f64>();
        let real = libm::pow(drawn * (1.0 - SKEW), 1.0 / (1.0 - SKEW));
        let rank = real.round().clamp(1.0, count.into());
        if area(rank + 0.5) - drawn <= libm::pow(rank, -SKEW) {
            return rank as u32 - 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::rng::Seed;

    #[test]
    fn zipfian_keys_have_their_exact_probabilities() {
        const DRAWS: u32 = 40_000;
        let (mut rng, mut counts) = (Seed(1).fork("keys"), [0_u32; 8]);
        for _ in 0..DRAWS {
            counts[zipfian(8, &mut rng) as usize] += 1;
        }
        let weight = |rank: u32| libm::pow(rank.into(), -SKEW);
        let sum: f64 = (1..=8).map(weight).sum();
        for (rank, count) in (1..).zip(counts) {
            let expected = f64::from(DRAWS) * weight(rank) / sum;
            assert!((f64::from(count) - expected).abs() < 3.5 * expected.sqrt(), "{counts:?}");
        }
    }

    #[test]
    fn reads_prefer_the_latest_key() {
        let (mut rng, mut keys) = (Seed(1).fork("keys"), Keys::new(KeyDistribution::Latest, 100));
        let mut hits = 0;
        for _ in 0..2000 {
            let written = keys.draw(true, &mut rng);
            hits += u32::from(keys.draw(false, &mut rng) == written);
        }
        // The first of 100 ranks has a share of 18.9 %.
        assert!((320..440).contains(&hits), "{hits}");
    }
}
