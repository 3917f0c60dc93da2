//! How much the rounds of a benchmark differ from those of another. A round is the unit, since its operations are not independent.

use super::Estimate;

/// The difference of two means, new less old.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Change {
    pub value: f64,
    standard_error: f64,
    degrees_of_freedom: u32,
}

/// The mean, and the variance of that mean; `None` with fewer than two values.
fn mean_and_variance(values: &[f64]) -> Option<(f64, f64)> {
    let (count, mean) = (values.len() as f64, Estimate::mean(values)?.value);
    let squares: f64 = values.iter().map(|one| (one - mean).powi(2)).sum();
    (values.len() > 1).then(|| (mean, squares / (count - 1.0) / count))
}

impl Change {
    /// For independent rounds, after Welch (1947).
    pub fn between(old: &[f64], new: &[f64]) -> Option<Self> {
        let (before, now) = (mean_and_variance(old)?, mean_and_variance(new)?);
        let variance = before.1 + now.1;
        let parts =
            before.1.powi(2) / (old.len() - 1) as f64 + now.1.powi(2) / (new.len() - 1) as f64;
        let degrees_of_freedom = ((variance.powi(2) / parts) as u32).max(1);
        Some(Self { value: now.0 - before.0, standard_error: variance.sqrt(), degrees_of_freedom })
    }

    /// For rounds that share their noise in pairs. Those without a partner do not count.
    pub fn paired(old: &[f64], new: &[f64]) -> Option<Self> {
        let differences: Vec<f64> = old.iter().zip(new).map(|(old, new)| new - old).collect();
        let (value, variance) = mean_and_variance(&differences)?;
        Some(Self {
            value,
            standard_error: variance.sqrt(),
            degrees_of_freedom: differences.len() as u32 - 1,
        })
    }

    /// The distance from the value to a bound on one side, which the truth is beyond with this probability.
    pub fn margin(&self, risk: f64) -> f64 {
        student_quantile(1.0 - risk, self.degrees_of_freedom) * self.standard_error
    }
}

/// A quantile above the median of Student's t-distribution, by bisection of its distribution function.
pub fn student_quantile(p: f64, degrees_of_freedom: u32) -> f64 {
    // More degrees change little, and each is a term of the sum.
    let degrees = degrees_of_freedom.min(200);
    // The probability of |t| < sqrt(degrees) tan(angle): Abramowitz and Stegun, 26.7.3 and 26.7.4.
    let within = |angle: f64| {
        let (sine, cosine) = libm::sincos(angle);
        let (mut term, mut sum) = (if degrees % 2 == 1 { cosine } else { 1.0 }, 0.0);
        for power in (degrees % 2..degrees - 1).step_by(2) {
            sum += term;
            term *= cosine * cosine * f64::from(power + 1) / f64::from(power + 2);
        }
        if degrees % 2 == 1 {
            (angle + sine * sum) / std::f64::consts::FRAC_PI_2
        } else {
            sine * sum
        }
    };
    let (mut low, mut high) = (0.0, std::f64::consts::FRAC_PI_2);
    for _ in 0..40 {
        let middle = f64::midpoint(low, high);
        *if within(middle) < 2.0 * p - 1.0 { &mut low } else { &mut high } = middle;
    }
    f64::from(degrees).sqrt() * libm::tan(low)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_those_of_the_printed_table() {
        for (degrees, expected) in (1..).zip(super::super::STUDENT_95) {
            assert!((student_quantile(0.975, degrees) - expected).abs() < 1e-3, "{degrees}");
        }
        assert!((student_quantile(0.999, 8) - 4.501).abs() < 1e-3);
    }
}
