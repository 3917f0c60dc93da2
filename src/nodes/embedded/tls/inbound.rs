//! Connections that a node accepts.

use std::io;
use std::sync::Arc;

use quorate_harness::protocol::NodeId;
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::client::verify_server_name;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::rustls::server::{
    NoServerSessionStorage, ParsedCertificate, WebPkiClientVerifier,
};

use super::proof::VERSIONS;
use super::stream::{encrypted, in_time, plain};
use super::{CertificateError, Proof, Reader, Writer};

/// How a node accepts connections; by default without TLS.
#[derive(Clone, Default)]
pub(crate) struct Inbound(Option<Arc<Server>>);

struct Server {
    acceptor: TlsAcceptor,
    /// The names of all nodes.
    names: Vec<ServerName<'static>>,
}

/// What is known about the other end of a connection.
pub(crate) enum Identity {
    /// Nothing: without TLS, it is trusted.
    Unchecked,
    /// Its certificate is from the authority, and has the names of these nodes. That of the clients has none.
    Certified(Vec<NodeId>),
}

impl Inbound {
    /// With TLS, and only from parties that have a certificate of the authority.
    pub(crate) fn sealed(proof: &Proof, nodes: &[String]) -> Result<Self, CertificateError> {
        let (authority, provider) = (Arc::clone(&proof.authority), Arc::clone(&proof.provider));
        let verifier = WebPkiClientVerifier::builder_with_provider(authority, provider).build();
        let verifier = verifier.map_err(|error| proof.error(error))?;
        let mut config = ServerConfig::builder_with_provider(Arc::clone(&proof.provider))
            .with_protocol_versions(VERSIONS)
            .map(|config| config.with_client_cert_verifier(verifier))
            .and_then(|config| config.with_single_cert(proof.chain.clone(), proof.key.clone_key()))
            .map_err(|error| proof.error(error))?;
        // Every connection shows its certificate.
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        let server = Server { acceptor: Arc::new(config).into(), names: proof.names(nodes)? };
        Ok(Self(Some(Arc::new(server))))
    }

    /// Performs the handshake on a new connection, if there is one.
    pub(crate) async fn begin(&self, stream: TcpStream) -> io::Result<(Reader, Writer, Identity)> {
        let Some(server) = &self.0 else {
            let (reader, writer) = plain(stream);
            return Ok((reader, writer, Identity::Unchecked));
        };
        let stream =
            in_time(server.acceptor.accept(stream)).await.map_err(|error| match error.kind() {
                io::ErrorKind::InvalidData => {
                    io::Error::other(format!("it is not of this cluster: {error}"))
                }
                _ => error,
            })?;
        let shown = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
        let shown = shown.ok_or_else(|| io::Error::other("it has no certificate"))?;
        let shown = ParsedCertificate::try_from(shown).map_err(io::Error::other)?;
        let nodes =
            (0..).zip(&server.names).filter(|(_, name)| verify_server_name(&shown, name).is_ok());
        let identity = Identity::Certified(nodes.map(|(node, _)| node).collect());
        let (reader, writer) = encrypted(stream);
        Ok((reader, writer, identity))
    }
}

impl Identity {
    /// Whether it may send messages as this node.
    pub(crate) fn may_be(&self, node: NodeId) -> bool {
        match self {
            Self::Unchecked => true,
            Self::Certified(nodes) => nodes.contains(&node),
        }
    }
}
