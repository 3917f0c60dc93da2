//! What earlier releases offered under other names. No other module spells an old name.

pub mod api;
pub(crate) mod names;
