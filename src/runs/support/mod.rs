//! Helpers that only runs, campaigns and their output need.

pub(crate) mod digest;
pub mod extra;
pub mod fit;
pub mod json;
pub(crate) mod lines;
pub(crate) mod log_level;
pub(crate) mod log_template;
pub mod machine;
pub(crate) mod side_by_side;
pub mod version;
