//! Finds clusters in what people keep in git: Compose files, resources of Kubernetes, Terraform, and the settings of clients.
//!
//! Each layer only uses those below it:
//!
//! | layer | modules |
//! |---|---|
//! | finds all clusters, and what was not read | [`survey()`], `unread`, `native` |
//! | parses the files once, and has the vendors' programs render overlays and charts | `loading`, `render`, `compose`, `kubernetes`, `signs` |
//! | picks the clusters of one database | `readers`, with `members`, `agreement`, `clients` and `risks` |
//! | what the files have | `repository`, `process`, `pods`, `tree` |
//!
//! **This crate is internal.** Any item may change in any release. Depend on `quorate`, which exports the stable ones.

#![expect(missing_docs, reason = "most public items are only for the other crates of Quorate")]
#![allow(rustdoc::private_intra_doc_links, reason = "these docs are for readers of the source")]

mod agreement;
pub mod clients;
mod cluster;
mod compose;
pub mod fields;
mod image;
mod kubernetes;
pub mod labels;
mod loading;
mod members;
pub mod native;
pub mod own_files;
pub mod paths;
pub mod pods;
pub mod process;
mod properties;
mod reader;
mod readers;
mod render;
pub mod repository;
pub mod risks;
mod script;
mod services;
mod signs;
pub mod storage;
mod survey;
pub(crate) mod terraform;
#[cfg(test)]
mod tests;
pub mod tree;
mod unread;
mod variables;
pub mod yaml;

pub use self::services::Services;
pub use self::signs::server_of_image;
pub use cluster::Cluster;
pub use loading::Input;
pub use survey::{Skip, Survey, are_among, may_hold_cluster, read, survey};
