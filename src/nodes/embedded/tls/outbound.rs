//! Connections to nodes, from clients and peers.

use std::io;
use std::sync::Arc;

use quorate_harness::protocol::NodeId;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::client::Resumption;
use tokio_rustls::rustls::pki_types::ServerName;

use super::proof::VERSIONS;
use super::stream::{encrypted, in_time, plain};
use super::{CertificateError, Proof, Reader, Writer};

/// How to connect to the nodes of a cluster; by default without TLS.
#[derive(Debug, Clone, Default)]
pub struct Outbound(Option<Arc<Client>>);

#[derive(Debug)]
struct Client {
    config: Arc<ClientConfig>,
    /// The names of all nodes.
    names: Vec<ServerName<'static>>,
}

impl Outbound {
    /// With TLS, to nodes with these names.
    pub fn sealed(proof: &Proof, nodes: &[String]) -> Result<Self, CertificateError> {
        let mut config = ClientConfig::builder_with_provider(Arc::clone(&proof.provider))
            .with_protocol_versions(VERSIONS)
            .map(|config| config.with_root_certificates(Arc::clone(&proof.authority)))
            .and_then(|config| {
                config.with_client_auth_cert(proof.chain.clone(), proof.key.clone_key())
            })
            .map_err(|error| proof.error(error))?;
        // Every connection shows its certificate.
        config.resumption = Resumption::disabled();
        Ok(Self(Some(Arc::new(Client { config: Arc::new(config), names: proof.names(nodes)? }))))
    }

    /// Performs the handshake on a new connection to the node `to`, if there is one.
    pub async fn begin(&self, stream: TcpStream, to: NodeId) -> io::Result<(Reader, Writer)> {
        let Some(client) = &self.0 else { return Ok(plain(stream)) };
        let name = client.names[usize::from(to)].clone();
        let connector = TlsConnector::from(Arc::clone(&client.config));
        Ok(encrypted(in_time(connector.connect(name, stream)).await?))
    }
}
