//! Certificates: proofs as files, written by one program and verified by another.

use std::io::{Read, Write};

use serde::{Deserialize, Serialize};

use crate::anomaly::Anomaly;
use crate::datum::Datum;
use crate::linear::{FailedCas, NilRead};
use crate::model::{HistoryOptions, KeyOrder, Object};
use crate::transactions::Isolation;
use crate::verdict::Verdict;

/// The latest version. It adds the model `own`, so certificates of other models keep version 1.
const VERSION: u32 = 2;

/// Proofs for all keys of one history. Operations are identified by the position of their invocation among all
/// events of the file, counting from 1.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// The format version.
    pub version: u32,
    /// How the history is interpreted.
    pub reading: CertifiedReading,
    /// Number of events in the history.
    pub events: u32,
    /// The isolation level that the proofs refer to; `None` for linearizability, which is strict serializability
    /// for transactions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub isolation: Option<Isolation>,
    /// One proof per key, in the order of the history.
    pub keys: Vec<KeyCertificate>,
}

/// The interpretation of a history on which a proof relies.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CertifiedReading {
    /// The type of object.
    pub model: Object,
    /// The initial value, or the initial values by name of a multi-register.
    pub initial: Datum,
    /// The meaning of a failed compare-and-set.
    pub failed_cas: FailedCas,
    /// The meaning of a read that returned null.
    pub nil_read: NilRead,
    /// Whether a transaction may miss its own writes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_internal_anomalies: bool,
    /// The field by which the writes to each key are ordered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version_order: Option<String>,
    /// What is guaranteed for each register.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_order: Option<KeyOrder>,
}

impl CertifiedReading {
    pub(crate) fn of(model: Object, reading: &HistoryOptions) -> Self {
        let HistoryOptions {
            initial,
            failed_cas,
            nil_read,
            allow_internal_anomalies,
            version_order,
            key_order,
            ..
        } = reading.clone();
        let initial = initial.unwrap_or(Datum::Nil);
        Self {
            model,
            initial,
            failed_cas,
            nil_read,
            allow_internal_anomalies,
            version_order,
            key_order,
        }
    }

    /// The [`HistoryOptions`] with which to read the history.
    pub fn to_reading(&self) -> HistoryOptions {
        HistoryOptions {
            object: Some(self.model),
            initial: Some(self.initial.clone()).filter(|initial| *initial != Datum::Nil),
            failed_cas: self.failed_cas,
            nil_read: self.nil_read,
            allow_internal_anomalies: self.allow_internal_anomalies,
            version_order: self.version_order.clone(),
            key_order: self.key_order,
            program: None,
        }
    }
}

/// The proof for one key.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeyCertificate {
    /// The key; null if the history does not name one.
    pub key: Datum,
    /// The verdict with its proof.
    pub proof: KeyProof,
}

/// A verdict with its proof.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "verdict", rename_all = "lowercase", deny_unknown_fields)]
pub enum KeyProof {
    /// The history is valid: these operations, in this order, explain it.
    Valid {
        /// The operations, by the positions of their invocations.
        order: Vec<u32>,
    },
    /// The history is invalid: no order explains these operations.
    Invalid {
        /// The anomaly.
        anomaly: Anomaly,
        /// The operations of the counterexample.
        operations: Vec<CitedCall>,
        /// The position of the event that completes the contradiction.
        until: u32,
        /// The elements to which the operations are restricted; `None` for the whole object.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        elements: Option<Vec<Datum>>,
    },
    /// No proof.
    Unknown,
}

impl KeyProof {
    /// The verdict that is proved.
    pub fn verdict(&self) -> Verdict {
        match self {
            Self::Valid { .. } => Verdict::Valid,
            Self::Invalid { .. } => Verdict::Invalid,
            Self::Unknown => Verdict::Unknown,
        }
    }
}

/// An operation of a counterexample.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CitedCall {
    /// The position of the operation's invocation.
    pub call: u32,
    /// Whether this compare-and-set counts only as a write: its expected value is ignored.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub as_write: bool,
}

impl Certificate {
    /// A certificate without proofs for a history of `events` events.
    pub(crate) fn new(reading: CertifiedReading, events: u32) -> Self {
        let version = if reading.model == Object::Own { VERSION } else { 1 };
        Self { version, reading, events, isolation: None, keys: Vec::new() }
    }

    /// Writes the certificate as one line of JSON.
    pub fn write(&self, out: &mut impl Write) -> std::io::Result<()> {
        self.write_to(out)
    }

    /// Not generic, so that it is compiled and optimised once, in this crate.
    fn write_to(&self, out: &mut dyn Write) -> std::io::Result<()> {
        let mut out = std::io::BufWriter::new(out);
        serde_json::to_writer(&mut out, self)?;
        out.write_all(b"\n")?;
        out.into_inner().map(drop).map_err(std::io::IntoInnerError::into_error)
    }

    /// Reads a certificate in the format of [`write`](Self::write).
    pub fn read(mut input: impl Read) -> Result<Self, UnreadableCertificate> {
        let mut text = Vec::new();
        input.read_to_end(&mut text).map_err(serde_json::Error::io)?;
        Self::parse(&text)
    }

    fn parse(text: &[u8]) -> Result<Self, UnreadableCertificate> {
        #[derive(Deserialize)]
        struct Versioned {
            version: u32,
        }
        let read = serde_json::from_slice::<Self>(text);
        // Another version may have other fields, which are then not the reason.
        let version = match &read {
            Ok(certificate) => certificate.version,
            Err(_) => serde_json::from_slice(text).map_or(VERSION, |Versioned { version }| version),
        };
        if (1..=VERSION).contains(&version) {
            Ok(read?)
        } else {
            Err(UnreadableCertificate::Version(version))
        }
    }
}

/// The reason why a file is not a readable certificate.
#[derive(Debug, thiserror::Error)]
pub enum UnreadableCertificate {
    /// The input is not in the JSON format of [`Certificate::write`].
    #[error("not a certificate: {0}")]
    Json(#[from] serde_json::Error),
    /// The certificate has another format version.
    #[error(
        "{}certificate version {version}; expected version 1 or {VERSION}",
        if *.0 > VERSION { "written by a newer version of quorate: " } else { "" },
        version = .0
    )]
    Version(u32),
}
