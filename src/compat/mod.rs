//! What earlier releases stored and offered. No other module spells an old name or knows an old format.

pub mod api;
pub(crate) mod campaign;
pub(crate) mod database;
pub(crate) mod format;
pub(crate) mod names;
pub(crate) mod output;
pub(crate) mod release;
pub(crate) mod run;
pub(crate) mod verdict;
pub(crate) mod workload;
