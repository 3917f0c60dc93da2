//! Helpers that only runs, campaigns and their output need.

pub(crate) mod digest;
pub mod extra;
pub mod fit;
pub(crate) mod log_template;
pub mod machine;
pub mod version;
