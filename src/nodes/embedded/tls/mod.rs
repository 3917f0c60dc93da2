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

#[cfg(not(feature = "tls"))]
pub(crate) use absent::Inbound;
#[cfg(not(feature = "tls"))]
pub use absent::{Outbound, Proof, Reader, Writer, issue};
pub use files::{CertificateError, Party};
#[cfg(feature = "tls")]
pub(crate) use inbound::Inbound;
#[cfg(feature = "tls")]
pub use issue::issue;
#[cfg(feature = "tls")]
pub use outbound::Outbound;
#[cfg(feature = "tls")]
pub use proof::Proof;
#[cfg(feature = "tls")]
pub use stream::{Reader, Writer};
