//! Helpers that know nothing of clusters or consistency.

pub mod escape;
pub mod feature;
pub mod interned;
pub mod rng;
pub mod statistics;
pub mod text;
pub mod time;
pub mod toml_text;
pub mod warnings;
pub mod wording;
