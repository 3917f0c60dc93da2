//! Subset sums of added amounts.

use super::Fit;
use crate::effort::Effort;

/// Maximum number of sums tried for one read, over all amounts.
const TRIED_MAX: u128 = 20_000_000;

/// Whether `seen` is the sum of all required amounts and a subset of the optional ones.
pub(crate) fn fit(seen: i128, required: &[i128], optional: &[i128], effort: &Effort) -> Fit {
    let base: i128 = required.iter().sum();
    let wanted = seen - base;
    let below: i128 = optional.iter().filter(|amount| **amount < 0).sum();
    let above: i128 = optional.iter().filter(|amount| **amount > 0).sum();
    if wanted < below && !required.is_empty() {
        // Any required add will do.
        return Fit::Misses(required.len() - 1);
    }
    if wanted < below || wanted > above {
        return Fit::Differs;
    }
    let mut sizes: Vec<u128> =
        optional.iter().map(|amount| amount.unsigned_abs()).filter(|size| *size > 0).collect();
    sizes.sort_unstable();
    // Relative to the lowest sum, leaving out a negative amount is an addition too.
    let Some(wanted) = take_forced(&mut sizes, (wanted - below).unsigned_abs()) else {
        return Fit::Differs;
    };
    if is_complete(&sizes) || wanted == 0 {
        return Fit::Fits;
    }
    let Some(tried) = (wanted + 1).checked_mul(sizes.len() as u128).filter(|n| *n <= TRIED_MAX)
    else {
        return Fit::Unclear;
    };
    if effort.look_at(tried as usize / 64 + sizes.len()).is_err() {
        return Fit::Unclear;
    }
    if comes_to(&sizes, wanted as usize) { Fit::Fits } else { Fit::Differs }
}

/// Removes the largest of these ascending amounts, as long as the sum `wanted` leaves no choice about them. Returns what
/// the others must add up to; `None` if they are too small for that.
fn take_forced(rising: &mut Vec<u128>, mut wanted: u128) -> Option<u128> {
    let mut total: u128 = rising.iter().sum();
    while let Some(largest) = rising.pop_if(|size| *size > wanted || total - *size < wanted) {
        total -= largest;
        wanted = wanted.checked_sub(largest).unwrap_or(wanted);
    }
    (wanted <= total).then_some(wanted)
}

/// Whether subsets of these ascending amounts reach every sum up to their total: each is at most one more than the
/// sum of all before it.
fn is_complete(rising: &[u128]) -> bool {
    let mut reach = 0;
    rising.iter().all(|size| {
        let is_next = *size <= reach + 1;
        reach += size;
        is_next
    })
}

/// Whether a subset adds up to `wanted`.
fn comes_to(sizes: &[u128], wanted: usize) -> bool {
    // One bit for each sum.
    let mut reached = vec![0_u64; wanted / 64 + 1];
    reached[0] = 1;
    for size in sizes.iter().filter(|size| **size <= wanted as u128) {
        let (words, bits) = (*size as usize / 64, *size as u32 % 64);
        for word in (words..reached.len()).rev() {
            let below = if word > words { reached[word - words - 1] } else { 0 };
            reached[word] |= reached[word - words] << bits | below.unbounded_shr(64 - bits);
        }
    }
    reached[wanted / 64] >> (wanted % 64) & 1 == 1
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::budget::Budget;

    #[test]
    fn a_count_fits_exactly_if_a_subset_of_the_amounts_has_that_sum() {
        const AMOUNTS: [i128; 7] = [-40, -3, 2, 2, 7, 25, 90];
        let subsets = |amounts: &[i128]| -> Vec<Vec<i128>> {
            let pick = |mask: u32| {
                let chosen = amounts.iter().enumerate().filter(|(bit, _)| mask >> bit & 1 == 1);
                chosen.map(|(_, amount)| *amount).collect()
            };
            (0..1 << amounts.len()).map(pick).collect()
        };
        for optional in subsets(&AMOUNTS) {
            let sums: Vec<i128> = subsets(&optional).iter().map(|it| it.iter().sum()).collect();
            for seen in -50..130 {
                let right = if sums.contains(&seen) { Fit::Fits } else { Fit::Differs };
                let found = fit(seen, &[], &optional, &Effort::of(Budget::GENEROUS));
                assert_eq!(found, right, "{seen} from {optional:?}");
            }
        }
    }

    #[test]
    fn amounts_that_dwarf_all_others_need_no_search() {
        let (huge, effort) = (1 << 60, Effort::of(Budget::GENEROUS));
        assert_eq!(fit(2 * huge + 3, &[], &[1, 2, huge, huge], &effort), Fit::Fits);
        assert_eq!(fit(2 * huge - 1, &[], &[1, 2, huge, huge], &effort), Fit::Differs);
    }
}
