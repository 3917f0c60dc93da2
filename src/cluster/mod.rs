//! The description of a user's cluster, and how clients reach its nodes.

mod description;
pub mod endpoint;
pub mod http;
mod replication;
pub mod setup;

pub use description::{Dataset, Deployment};
pub use replication::Replication;
