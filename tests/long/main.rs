//! The main claims, which take minutes at their full size: `QUORATE_FULL=1 cargo test --test long`.

mod campaigns;
mod databases;
mod documents;
mod durability;
mod library;
mod program;
mod promises;
mod prove;
mod scripts;
#[path = "../common/size.rs"]
mod size;
mod vocabulary;
mod workloads;

// Links the drivers.
