//! The settings of Chubby, whose leader orders all writes in a replicated log.

use crate::databases::settings::System;
use crate::databases::settings::logs::{log, system};

pub(super) static CHUBBY: System = system(
    "chubby",
    "Chubby",
    &[],
    &[],
    |choice| Ok(log(choice, "lease")),
    "Burrows, \"The Chubby lock service\", 2006",
);
