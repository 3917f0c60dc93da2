//! The credentials of a node or of the clients.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio_rustls::rustls::client::WebPkiServerVerifier;
use tokio_rustls::rustls::client::danger::ServerCertVerifier as _;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{
    CertificateDer, DnsName, PrivateKeyDer, ServerName, UnixTime,
};
use tokio_rustls::rustls::{RootCertStore, SupportedProtocolVersion, version};

use super::{CertificateError, Party};

/// Both ends are this program, so older versions are not needed.
pub(super) const VERSIONS: &[&SupportedProtocolVersion] = &[&version::TLS13];

/// The certificate and key of a party, and the authority that it trusts.
#[derive(Debug)]
pub struct Proof {
    pub(super) provider: Arc<CryptoProvider>,
    pub(super) authority: Arc<RootCertStore>,
    pub(super) chain: Vec<CertificateDer<'static>>,
    pub(super) key: PrivateKeyDer<'static>,
    /// The file of the certificate, for errors.
    file: PathBuf,
}

impl Proof {
    /// Reads the files of a party from a directory.
    pub fn read(dir: &Path, party: Party<'_>) -> Result<Self, CertificateError> {
        let [authority_file, file, key_file] = party.files(dir);
        let mut authority = RootCertStore::empty();
        for certificate in certificates(&authority_file)? {
            authority
                .add(certificate)
                .map_err(|error| CertificateError::new(&authority_file, error))?;
        }
        let key = PrivateKeyDer::from_pem_file(&key_file)
            .map_err(|error| CertificateError::new(&key_file, error))?;
        #[expect(deprecated, reason = "the default provider takes a minute to build")]
        let provider = Arc::new(ring::default_provider());
        Ok(Self {
            provider,
            authority: Arc::new(authority),
            chain: certificates(&file)?,
            key,
            file,
        })
    }

    /// Fails unless the authority has issued the certificate to this node. Its peers would reject it, too, but could
    /// not tell the user who started it.
    pub(in crate::embedded) fn check(&self, node: &str) -> Result<(), CertificateError> {
        let (authority, provider) = (Arc::clone(&self.authority), Arc::clone(&self.provider));
        let verifier = WebPkiServerVerifier::builder_with_provider(authority, provider).build();
        let verifier = verifier.map_err(|error| self.error(error))?;
        let (first, others) = (&self.chain[0], &self.chain[1..]);
        let verified =
            verifier.verify_server_cert(first, others, &self.name(node)?, &[], UnixTime::now());
        verified.map(drop).map_err(|error| {
            self.error(format!(
                "{error}; expected a certificate of node {node}, issued by authority.pem"
            ))
        })
    }

    /// The names of nodes as certificates have them.
    pub(super) fn names(
        &self,
        nodes: &[String],
    ) -> Result<Vec<ServerName<'static>>, CertificateError> {
        nodes.iter().map(|node| self.name(node)).collect()
    }

    fn name(&self, node: &str) -> Result<ServerName<'static>, CertificateError> {
        let name = DnsName::try_from(node.to_owned()).map(ServerName::DnsName);
        name.map_err(|_| self.error(format!("\"{node}\" is not a DNS name")))
    }

    pub(super) fn error(&self, problem: impl std::fmt::Display) -> CertificateError {
        CertificateError::new(&self.file, problem)
    }
}

/// The certificates in a file; at least one.
fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, CertificateError> {
    let read = CertificateDer::pem_file_iter(file).and_then(Iterator::collect);
    let all: Vec<_> = read.map_err(|error| CertificateError::new(file, error))?;
    if all.is_empty() {
        return Err(CertificateError::new(file, "no certificate; expected one in PEM"));
    }
    Ok(all)
}
