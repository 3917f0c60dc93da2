//! TLS connections.

use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::{fmt, io};

use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::client::danger::{
    HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier,
};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::{
    CryptoProvider, WebPkiSupportedAlgorithms, ring, verify_tls12_signature, verify_tls13_signature,
};
use tokio_rustls::rustls::pki_types::pem::{self, PemObject as _};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::rustls::{
    CertificateError, ClientConfig, ConfigBuilder, DigitallySignedStruct, Error, InconsistentKeys,
    RootCertStore, SignatureScheme, WantsVerifier,
};

use super::trusted::TrustedCertificate;
use super::{Duplex, HostCheck, Stream, TlsFiles};

/// Makes a certificate that every client accepts. An extension makes it version 3.
const ISSUE_CERTIFICATE: &str = "echo subjectAltName=DNS:localhost,IP:127.0.0.1 > names.txt && openssl x509 -req -in \
                                 server.csr -CA ca.pem -CAkey ca.key -days 365 -extfile names.txt -out server.pem";

/// How to connect to one server with TLS.
#[derive(Clone)]
pub(super) struct Tls {
    connector: TlsConnector,
    /// The name in the certificate of the server.
    host: ServerName<'static>,
}

impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Tls({:?})", self.host)
    }
}

impl Tls {
    pub(super) fn new(files: &TlsFiles, host: &str, host_check: HostCheck) -> io::Result<Self> {
        let trusted = certificates(&files.ca)?;
        let mut roots = RootCertStore::empty();
        for certificate in &trusted {
            roots.add(certificate.clone()).map_err(|error| in_file(&files.ca, &error))?;
        }
        let (config, algorithms) = builder().map_err(io::Error::other)?;
        let verifier = Verifier { trusted, roots, host_check, algorithms };
        let config = config.dangerous().with_custom_certificate_verifier(Arc::new(verifier));
        let config = match &files.identity {
            None => config.with_no_client_auth(),
            Some((certificate, key)) => {
                let identity = identity(certificate, key, config.crypto_provider())?;
                config.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(identity)))
            }
        };
        let host = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        Ok(Self { connector: TlsConnector::from(Arc::new(config)), host })
    }

    /// Accepts any certificate. That protects against eavesdroppers, but not against an impostor.
    pub(super) fn unverified(host: &str) -> Option<Self> {
        let (config, algorithms) = builder().ok()?;
        let verifier = Arc::new(AnyCertificate(algorithms));
        let config =
            config.dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth();
        // The name only lets a proxy choose the server, and none is sent for an address.
        let host = ServerName::try_from(host.to_owned()).unwrap_or(Ipv4Addr::UNSPECIFIED.into());
        Some(Self { connector: TlsConnector::from(Arc::new(config)), host })
    }

    pub(super) async fn encrypt(&self, stream: impl Duplex + 'static) -> io::Result<Stream> {
        let connected = self.connector.connect(self.host.clone(), stream).await;
        Ok(Box::new(connected.map_err(with_remedy)?))
    }
}

fn builder()
-> Result<(ConfigBuilder<ClientConfig, WantsVerifier>, WebPkiSupportedAlgorithms), Error> {
    #[expect(deprecated, reason = "the default provider takes a minute to build")]
    let provider = Arc::new(ring::default_provider());
    let algorithms = provider.signature_verification_algorithms;
    let config =
        ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    Ok((config, algorithms))
}

/// The certificate of the client with its key. Only the server has to read that certificate, so it may have any version.
fn identity(certificate: &Path, key: &Path, provider: &CryptoProvider) -> io::Result<CertifiedKey> {
    let private = PrivateKeyDer::from_pem_file(key).map_err(|error| in_file(key, &error))?;
    let private =
        provider.key_provider.load_private_key(private).map_err(|error| in_file(key, &error))?;
    let identity = CertifiedKey::new(certificates(certificate)?, private);
    match identity.keys_match() {
        Err(error @ Error::InconsistentKeys(InconsistentKeys::KeyMismatch)) => {
            Err(in_file(certificate, &error))
        }
        _ => Ok(identity),
    }
}

/// Adds to the error of a handshake what the user can do about it.
fn with_remedy(error: io::Error) -> io::Error {
    let remedy = match error.get_ref().and_then(|cause| cause.downcast_ref()) {
        Some(Error::InvalidCertificate(
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
        )) => "expected a host that it names, or --tls-skip-hostname",
        Some(Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        )) => "expected --tls-ca with the authority that has issued it",
        Some(Error::InvalidCertificate(CertificateError::Other(other))) => {
            let what = match other.0.downcast_ref() {
                Some(webpki::Error::CaUsedAsEndEntity) => "is that of an authority",
                Some(webpki::Error::UnsupportedCertVersion) => "has X.509 version 1",
                _ => return error,
            };
            let problem = format!(
                "TLS: the certificate of the server {what}, and is not in --tls-ca. This may be another server \
                 than you mean. Otherwise, copy the certificate from its own files to --tls-ca, or issue a new one with the server's own names, as in `{ISSUE_CERTIFICATE}`"
            );
            return io::Error::new(error.kind(), problem);
        }
        Some(Error::InvalidMessage(_)) => "expected a port with TLS",
        _ => return error,
    };
    io::Error::new(error.kind(), format!("TLS: {error}; {remedy}"))
}

/// Accepts the trusted certificates themselves, and the certificates that they have issued.
#[derive(Debug)]
struct Verifier {
    trusted: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    host_check: HostCheck,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    fn is_trusted(&self, certificate: &CertificateDer<'_>) -> bool {
        self.trusted.iter().any(|trusted| **trusted == **certificate)
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if self.is_trusted(certificate) {
            let trusted = TrustedCertificate::parse(certificate)?;
            trusted.verify_time(now)?;
            if self.host_check == HostCheck::Always {
                trusted.verify_name(host)?;
            }
            return Ok(ServerCertVerified::assertion());
        }
        let issued = ParsedCertificate::try_from(certificate)?;
        verify_server_cert_signed_by_trust_anchor(
            &issued,
            &self.roots,
            intermediates,
            now,
            self.algorithms.all,
        )?;
        if self.host_check != HostCheck::Never {
            verify_server_name(&issued, host)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        if self.is_trusted(certificate) {
            let trusted = TrustedCertificate::parse(certificate)?;
            return trusted.verify_signature(message, signed, &self.algorithms);
        }
        verify_tls12_signature(message, certificate, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        if self.is_trusted(certificate) {
            let trusted = TrustedCertificate::parse(certificate)?;
            return trusted.verify_signature(message, signed, &self.algorithms);
        }
        verify_tls13_signature(message, certificate, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

/// Does not even read the certificate: a signature by an unknown key proves nothing, and rustls cannot parse the
/// certificates of X.509 version 1, which `openssl x509 -req` makes.
#[derive(Debug)]
struct AnyCertificate(WebPkiSupportedAlgorithms);

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _own: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _name: &ServerName<'_>,
        _ocsp: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _message: &[u8],
        _certificate: &CertificateDer<'_>,
        _signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _message: &[u8],
        _certificate: &CertificateDer<'_>,
        _signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}

/// The certificates in a file, of which there must be one.
fn certificates(path: &Path) -> io::Result<Vec<CertificateDer<'static>>> {
    let all = CertificateDer::pem_file_iter(path).and_then(Iterator::collect);
    let all: Vec<_> = all.map_err(|error: pem::Error| in_file(path, &error))?;
    if all.is_empty() {
        return Err(in_file(path, &"expected a certificate in PEM format"));
    }
    Ok(all)
}

fn in_file(path: &Path, error: &dyn fmt::Display) -> io::Error {
    io::Error::other(format!("{}: {error}", path.display()))
}
