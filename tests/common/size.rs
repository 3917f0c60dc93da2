//! How much a test tries. A long test is a short test at a larger size, which `QUORATE_FULL=1` asks for.

fn is_full() -> bool {
    std::env::var_os("QUORATE_FULL").is_some_and(|value| !value.is_empty())
}

/// `full` at the full size, and otherwise `sample`.
pub(crate) fn full_or<T>(full: T, sample: T) -> T {
    if is_full() { full } else { sample }
}

/// All items at the full size, and otherwise each `step`th one. A prime step avoids the periods of the loops that made them.
pub(crate) fn all_or_each<T>(items: impl IntoIterator<Item = T>, step: usize) -> Vec<T> {
    items.into_iter().step_by(full_or(1, step)).collect()
}
