//! The Rust interface of the releases. No other module uses it.

#![expect(deprecated, reason = "old names refer to each other")]

pub(crate) mod paths;

pub mod api {
    pub use quorate_harness::compat::api::displaced;
}
