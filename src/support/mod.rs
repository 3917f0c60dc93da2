//! Helpers that know nothing of clusters or consistency.

pub mod escape;
pub mod feature;
pub(crate) mod fit;
pub(crate) mod format;
pub mod leftovers;
pub(crate) mod machine;
pub(crate) mod memory;
pub mod process;
pub mod rng;
pub(crate) mod sort;
pub(crate) mod statistics;
pub mod text;
pub mod time;
pub(crate) mod toml_text;
pub mod version;
pub(crate) mod wording;
