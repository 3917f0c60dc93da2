//! Runs with real processes: crashes, partitions, and cleanup.

#![cfg(target_os = "linux")]

mod cluster;
mod data_loss;
mod http;
mod left;
mod links;
mod maelstrom;
mod netns;
mod nodes;
mod objects;
mod parity;
mod remote;
#[path = "../command_line/shell.rs"]
mod shell;
mod supervised;
mod survival;
#[cfg(feature = "tls")]
mod tls;
mod world;
