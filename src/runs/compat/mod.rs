//! What earlier releases offered.
//!
//! `api` has their Rust interface, and sits on top of all other modules. The other files map old names and formats to
//! today's, so any module may use them.

pub mod api;
pub mod json;
pub mod outputs;
