//! Each function against published values, or against its definition.

use quorate_checker::Visible;

use super::*;

#[track_caller]
fn assert_close(found: f64, expected: f64, tolerance: f64) {
    assert!((found - expected).abs() <= tolerance, "found {found}; expected {expected}");
}

#[test]
fn intervals_are_those_of_the_textbook() {
    let mean = Estimate::mean(&[4.0, 5.0, 6.0, 7.0, 8.0]).unwrap();
    // 6 ± 2.776 √(2.5 / 5)
    assert_close(mean.value, 6.0, 1e-9);
    assert_close(mean.half_width(), 1.963, 1e-3);
    assert_eq!(Estimate::mean(&[]), None);
    assert!(Estimate::mean(&[3.0]).unwrap().half_width().is_infinite());
    let share = Estimate::share(8, 10);
    assert_close(share.low, 0.490, 1e-3);
    assert_close(share.high, 0.943, 1e-3);
}

#[test]
fn each_quantile_of_student_encloses_95_percent() {
    const STEPS: u32 = 10_000;
    for (degrees, bound) in (1..).map(f64::from).zip(STUDENT_95) {
        let scale = libm::tgamma(f64::midpoint(degrees, 1.0))
            / libm::tgamma(degrees / 2.0)
            / (degrees * std::f64::consts::PI).sqrt();
        let density = |t: f64| scale * (1.0 + t * t / degrees).powf(-f64::midpoint(degrees, 1.0));
        let width = bound / f64::from(STEPS);
        let half: f64 = (0..STEPS).map(|step| density((f64::from(step) + 0.5) * width)).sum();
        assert_close(2.0 * half * width, 0.95, 1e-4);
    }
}

/// The checker is a crate of its own, so it has its own interval for the visibility of writes.
#[test]
fn the_bounds_of_a_share_pass_the_score_test_and_are_those_of_the_checker() {
    for of in 0..60 {
        for hits in 0..=of {
            let Estimate { value, low, high } = Estimate::share(hits, of);
            assert_eq!((low, high), Visible { reads: of, seen: hits }.interval());
            for bound in [low, high] {
                let variance = bound * (1.0 - bound);
                assert_close(
                    (value - bound).powi(2) * of as f64,
                    NORMAL_95.powi(2) * variance,
                    1e-9,
                );
            }
        }
    }
}

#[test]
fn a_mean_follows_its_weights() {
    assert_eq!(weighted_mean([(10.0, 3.0), (2.0, 1.0), (99.0, 0.0)].into_iter()), Some(8.0));
    assert_eq!(weighted_mean([(1.0, 0.0)].into_iter()), None);
}

#[test]
fn rare_events_take_many_trials() {
    assert_eq!(trials_for_99_percent(0.0), None);
    assert_eq!(trials_for_99_percent(1.0), Some(1));
    assert_eq!(trials_for_99_percent(0.9), Some(2));
    assert_eq!(trials_for_99_percent(0.001), Some(4603));
    assert_close(at_least_once(0.5, 3), 0.875, 0.0);
    assert_close(cautious_rate(1, 1), 0.5, 0.0);
}

#[test]
fn no_fewer_trials_give_99_percent() {
    for trials in 1..100 {
        for events in 1..=trials {
            let rate = cautious_rate(events, trials);
            let fewest = (1..1000).find(|count| at_least_once(rate, *count) >= 0.99 - 1e-12);
            assert_eq!(trials_for_99_percent(rate), fewest, "{events} of {trials}");
        }
    }
}

#[test]
fn binomial_coefficients_count_subsets() {
    for of in 0..=12 {
        for taken in 0..=of + 1 {
            let subsets = (0..1_u32 << of).filter(|set| set.count_ones() == taken).count();
            assert_close(binomial(of, taken), subsets as f64, 0.0);
        }
    }
}

#[test]
fn normal_quantiles_are_those_of_the_tables() {
    for (p, z) in [(0.5, 0.0), (0.975, NORMAL_95), (0.99, 2.326_348), (0.001, -3.090_232)] {
        assert_close(normal_quantile(p), z, 1e-6);
    }
}

#[test]
fn quantiles_are_values_that_occur() {
    let rising: Vec<u32> = (1..=100).collect();
    assert_eq!([0.5, 0.99, 1.0].map(|share| quantile(&rising, share)), [51, 100, 100].map(Some));
    assert_eq!(quantile(&[7], 0.5), Some(7));
    assert_eq!(quantile::<u32>(&[], 0.5), None);
    assert_eq!(select_quantile::<u32>(&mut [], 0.5), None);
    for count in 1..400 {
        let mut falling: Vec<usize> = (0..count).rev().collect();
        assert_eq!(select_quantile(&mut falling, 0.99), Some(count * 99 / 100));
    }
}

#[test]
fn merged_histograms_are_right_to_their_digits() {
    let mut halves = [TimeHistogram::new(3), TimeHistogram::new(3)];
    assert_eq!((halves[0].quantile(0.5), halves[0].mean()), (None, None));
    for step in 1..=1000 {
        halves[usize::from(step > 500)].record(step * 1000);
    }
    let [mut all, later] = halves;
    all.merge(&later);
    assert_eq!(all.count(), 1000);
    assert_close(all.mean().unwrap(), 500_500.0, 500.0);
    for (share, expected) in [(0.5, 500_000.0), (0.9, 900_000.0), (1.0, 1_000_000.0)] {
        assert_close(all.quantile(share).unwrap() as f64, expected, expected / 1000.0);
    }
}
