//! How much the tests of the main claims try. `.ci/run` sets `QUORATE_SAMPLE`, and gets a fixed part of each.

fn is_sampled() -> bool {
    std::env::var_os("QUORATE_SAMPLE").is_some_and(|value| !value.is_empty())
}

/// `full`, or `sample` for a sample.
pub(crate) fn full_or<T>(full: T, sample: T) -> T {
    if is_sampled() { sample } else { full }
}

/// All items, or each `step`th one for a sample. A prime step avoids the periods of the loops that made the items.
pub(crate) fn all_or_each<T>(items: Vec<T>, step: usize) -> Vec<T> {
    items.into_iter().step_by(full_or(1, step)).collect()
}
