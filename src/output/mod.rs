//! Results as text, JSON, pages, tables and a local website. Nothing here decides a verdict.

pub mod export;
pub(crate) mod report;
pub mod serve;
