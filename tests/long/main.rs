//! Tests that take minutes: `cargo test --profile long --test long`.

mod campaigns;
mod documents;
mod library;
mod promises;
mod prove;
mod releases;
mod scripts;
mod vocabulary;
mod workloads;
