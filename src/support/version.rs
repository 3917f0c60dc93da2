//! Identifies this build, in `--version` and in what it stores.

/// The version of Quorate.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The commit that it was built from, abbreviated; `unknown` if the source came without one.
pub const COMMIT: &str = env!("QUORATE_COMMIT");

/// Both, such as `0.2.0 (1a2b3c4)`.
pub const FULL: &str = concat!(env!("CARGO_PKG_VERSION"), " (", env!("QUORATE_COMMIT"), ")");
