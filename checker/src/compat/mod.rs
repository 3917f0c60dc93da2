//! What earlier releases offered under other names. No other module spells an old name.

pub mod api;
mod lost;
pub(crate) mod names;

pub use lost::was_called_lost;
