//! How often each key is used.

use rand::RngExt as _;

use crate::support::rng::Rng;

/// The exponent of YCSB's Zipfian distribution.
const SKEW: f64 = 0.99;

/// The number of ranks that YCSB draws from, whatever the number of keys.
const YCSB_RANKS: f64 = 1e10;
/// The sum of their weights.
const YCSB_WEIGHT: f64 = 26.469_028_201_783_02;

/// The distribution of operations over keys.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    Default,
    clap::ValueEnum,
    serde::Serialize,
    serde::Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum KeyDistribution {
    /// All keys are equally likely.
    #[default]
    Uniform,
    /// The key of rank k is used in proportion to 1 / k^0.99.
    Zipfian,
    /// Writes take the keys in turn, and reads are Zipfian by how recently a key was written.
    Latest,
    /// As in YCSB: a Zipfian rank out of ten billion, hashed onto the keys.
    ScrambledZipfian,
}

impl KeyDistribution {
    pub fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Zipfian => "zipfian",
            Self::Latest => "latest",
            Self::ScrambledZipfian => "scrambled-zipfian",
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
            KeyDistribution::ScrambledZipfian => scrambled(self.count, rng),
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

/// Like YCSB, this uses the approximation of Gray et al. (1994), which is only exact for the first two ranks.
fn rank_of_ycsb(rng: &mut Rng) -> u64 {
    let (drawn, first_two) = (rng.random::<f64>(), 1.0 + libm::pow(0.5, SKEW));
    if drawn * YCSB_WEIGHT < first_two {
        return (drawn * YCSB_WEIGHT) as u64;
    }
    let slope = (1.0 - libm::pow(2.0 / YCSB_RANKS, 1.0 - SKEW)) / (1.0 - first_two / YCSB_WEIGHT);
    (YCSB_RANKS * libm::pow(1.0 - slope * (1.0 - drawn), 1.0 / (1.0 - SKEW))) as u64
}

/// YCSB hashes with FNV-1a onto one more key than there is, and draws again if it gets that one.
fn scrambled(count: u32, rng: &mut Rng) -> u32 {
    loop {
        let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
        let hash = rank_of_ycsb(rng).to_le_bytes().into_iter().fold(0xcbf2_9ce4_8422_2325, step);
        let key = (hash as i64).unsigned_abs() % (u64::from(count) + 1);
        if key < u64::from(count) {
            return key as u32;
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
    fn scrambled_keys_are_as_skewed_as_those_of_ycsb() {
        let (mut rng, mut shares) = (Seed(1).fork("keys"), vec![0.0_f64; 1000]);
        for _ in 0..100_000 {
            shares[scrambled(1000, &mut rng) as usize] += 1e-5;
        }
        shares.sort_by(|one, other| other.total_cmp(one));
        let (ten, shared): (f64, f64) =
            (shares[..10].iter().sum(), shares.iter().map(|it| it * it).sum());
        for (found, expected) in [(shares[0], 0.039), (ten, 0.13), (shared, 0.0037)] {
            assert!((found / expected - 1.0).abs() < 0.06, "{found} instead of {expected}");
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
