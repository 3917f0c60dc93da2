//! Probabilities and latencies of quorums: probabilistically bounded staleness and random quorums.

use crate::support::statistics::binomial;

/// The probability that a read from R random nodes of N misses a write to W random nodes, without further propagation:
/// C(N - W, R) / C(N, R) (Bailis et al. 2012).
pub fn miss_probability(n: u32, r: u32, w: u32) -> f64 {
    binomial(n - w, r) / binomial(n, r)
}

/// The expected time until `k` of `n` nodes have responded, for independent, exponentially distributed latencies, in
/// units of their mean: 1/n + 1/(n-1) + ... + 1/(n-k+1).
pub fn exponential_order_statistic(n: u32, k: u32) -> f64 {
    (0..k).map(|answered| 1.0 / f64::from(n - answered)).sum()
}

/// The expected time until a quorum has responded, in the same units, where the first `k` responses contain a quorum
/// with probability `enough[k]`.
pub fn exponential_latency(enough: &[f64]) -> f64 {
    let n = enough.len() as u32 - 1;
    (1..=n)
        .map(|k| {
            let now = enough[k as usize] - enough[k as usize - 1];
            now * exponential_order_statistic(n, k)
        })
        .sum()
}
