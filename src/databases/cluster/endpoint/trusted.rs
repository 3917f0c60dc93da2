//! A certificate that the user trusts by itself, as a self-signed one in `--tls-ca`.
//!
//! OpenSSL accepts such a certificate from a server. The verifier of rustls refuses it if it is also an authority, as that
//! of `openssl req -x509` is, and cannot read it if it has X.509 version 1, as that of `openssl x509 -req` may.

use tokio_rustls::rustls::client::danger::HandshakeSignatureValid;
use tokio_rustls::rustls::client::verify_server_name;
use tokio_rustls::rustls::crypto::WebPkiSupportedAlgorithms;
use tokio_rustls::rustls::pki_types::{
    CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime,
};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{CertificateError, DigitallySignedStruct, Error};
use webpki::RawPublicKeyEntity;
use yasna::{ASN1Result, BERReader, Tag, tags};

/// The object identifier of a common name.
const COMMON_NAME: [u64; 4] = [2, 5, 4, 3];

/// The fields of a certificate that still matter once it is trusted (RFC 5280, section 4.1).
#[derive(Debug)]
pub(super) struct TrustedCertificate<'a> {
    encoded: &'a CertificateDer<'a>,
    /// In seconds since 1970.
    not_before: i64,
    not_after: i64,
    common_names: Vec<Vec<u8>>,
    public_key: SubjectPublicKeyInfoDer<'static>,
}

impl<'a> TrustedCertificate<'a> {
    pub(super) fn parse(encoded: &'a CertificateDer<'a>) -> Result<Self, Error> {
        let parsed = yasna::parse_der(encoded, |certificate| {
            certificate.read_sequence(|parts| {
                let signed = Self::parse_signed_part(encoded, parts.next())?;
                let _algorithm = parts.next().read_der()?;
                let _signature = parts.next().read_der()?;
                Ok(signed)
            })
        });
        parsed.map_err(|_| CertificateError::BadEncoding.into())
    }

    #[expect(
        clippy::redundant_closure_for_method_calls,
        reason = "these methods only fit one lifetime"
    )]
    fn parse_signed_part(
        encoded: &'a CertificateDer<'a>,
        part: BERReader<'_, '_>,
    ) -> ASN1Result<Self> {
        part.read_sequence(|fields| {
            fields
                .read_optional(|version| version.read_tagged(Tag::context(0), |it| it.read_u8()))?;
            for _ in ["serial number", "algorithm", "issuer"] {
                fields.next().read_der()?;
            }
            let (not_before, not_after) = (fields.next())
                .read_sequence(|validity| Ok((time(validity.next())?, time(validity.next())?)))?;
            let common_names = common_names(fields.next())?;
            let public_key = fields.next().read_der()?.into();
            while fields.read_optional(|extensions| extensions.read_der())?.is_some() {}
            Ok(Self { encoded, not_before, not_after, common_names, public_key })
        })
    }

    pub(super) fn verify_time(&self, now: UnixTime) -> Result<(), Error> {
        match now.as_secs() as i64 {
            now if now < self.not_before => Err(CertificateError::NotValidYet.into()),
            now if now > self.not_after => Err(CertificateError::Expired.into()),
            _ => Ok(()),
        }
    }

    /// As in libpq, the common name counts if the certificate has no other names.
    pub(super) fn verify_name(&self, host: &ServerName<'_>) -> Result<(), Error> {
        if let Ok(parsed) = ParsedCertificate::try_from(self.encoded) {
            match verify_server_name(&parsed, host) {
                Err(Error::InvalidCertificate(CertificateError::NotValidForNameContext {
                    presented,
                    ..
                })) if presented.is_empty() => {}
                verified => return verified,
            }
        }
        let host = host.to_str();
        if self.common_names.iter().any(|name| name.eq_ignore_ascii_case(host.as_bytes())) {
            Ok(())
        } else {
            Err(CertificateError::NotValidForName.into())
        }
    }

    /// Checks that the server has the private key of the certificate.
    pub(super) fn verify_signature(
        &self,
        message: &[u8],
        signed: &DigitallySignedStruct,
        algorithms: &WebPkiSupportedAlgorithms,
    ) -> Result<HandshakeSignatureValid, Error> {
        let key = RawPublicKeyEntity::try_from(&self.public_key)
            .map_err(|_| CertificateError::BadEncoding)?;
        let of_scheme = algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
        let is_valid = of_scheme
            .flat_map(|(_, algorithms)| *algorithms)
            .any(|algorithm| key.verify_signature(*algorithm, message, signed.signature()).is_ok());
        if is_valid {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            Err(CertificateError::BadSignature.into())
        }
    }
}

fn time(field: BERReader<'_, '_>) -> ASN1Result<i64> {
    Ok(if field.lookahead_tag()? == tags::TAG_UTCTIME {
        field.read_utctime()?.datetime().unix_timestamp()
    } else {
        field.read_generalized_time()?.datetime().unix_timestamp()
    })
}

fn common_names(subject: BERReader<'_, '_>) -> ASN1Result<Vec<Vec<u8>>> {
    let mut names = Vec::new();
    subject.read_sequence_of(|attributes| {
        attributes.read_set_of(|attribute| {
            attribute.read_sequence(|pair| {
                let kind = pair.next().read_oid()?;
                let value = pair.next().read_tagged_der()?;
                if *kind.components() == COMMON_NAME {
                    names.push(value.value().to_vec());
                }
                Ok(())
            })
        })
    })?;
    Ok(names)
}
