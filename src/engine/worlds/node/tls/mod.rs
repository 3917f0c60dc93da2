//! Mutual TLS between the nodes of a cluster and their clients.
//!
//! Each cluster has its own certificate authority. A node is identified by the name in its certificate, and a client
//! by having any certificate of that authority. The frames on a connection are the same with and without TLS.

#[cfg(not(feature = "tls"))]
mod absent;
mod files;
#[cfg(feature = "tls")]
mod inbound;
#[cfg(feature = "tls")]
mod issue;
#[cfg(feature = "tls")]
mod outbound;
#[cfg(feature = "tls")]
mod proof;
#[cfg(feature = "tls")]
mod stream;

pub use files::{CertificateError, Party};

#[cfg(not(feature = "tls"))]
pub(crate) use absent::{Inbound, is_valid_name};
#[cfg(not(feature = "tls"))]
pub use absent::{Outbound, Proof, Reader, Writer, issue};
#[cfg(feature = "tls")]
pub(crate) use {inbound::Inbound, proof::is_valid_name};
#[cfg(feature = "tls")]
pub use {
    issue::issue,
    outbound::Outbound,
    proof::Proof,
    stream::{Reader, Writer},
};
