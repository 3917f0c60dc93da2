//! What earlier releases stored and offered. No other module spells an old name or knows an old format.

pub mod api;
