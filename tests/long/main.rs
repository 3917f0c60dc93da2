//! Tests that take minutes: `cargo test --profile long --test long`.

mod campaigns;
mod documents;
mod library;
mod promises;
mod prove;
mod releases;
mod scripts;
mod size;
mod vocabulary;
mod workloads;
