//! Old variants and methods of today's types.

#![expect(non_upper_case_globals, reason = "these constants stand for variants, also in patterns")]

use quorate_harness::{renamed, variants};

use crate::workloads::{File, Overrides, Symptom};

variants!(Symptom:
    FracturedRead = NonMonotonicRead,
    PhantomValue = UnwrittenValue,
    Regression = Amnesia,
);

impl File {
    renamed! { fn overrule(self: &mut Self, overrides: Overrides) = Self::apply_overrides; }
}
