//! Results as text, JSON, pages, tables and a local website. Nothing here decides a verdict.

pub(crate) mod earlier;
pub mod export;
pub(crate) mod report;
pub mod serve;
