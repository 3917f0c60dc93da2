//! Helpers that know nothing of clusters or consistency.

pub mod escape;
pub mod feature;
pub mod format;
pub mod rng;
pub mod sort;
pub mod sorted;
pub mod statistics;
pub mod text;
pub mod time;
pub mod toml_text;
mod updated;
pub mod wording;
