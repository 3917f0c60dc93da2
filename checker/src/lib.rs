//! Checks client histories for linearizability and other consistency models, with a proof for every verdict.
//!
//! `quorate-checker` decides whether a recorded history of a replicated register is linearizable: in near-linear
//! time if written values are distinct, by search otherwise. A valid history comes with a linearization, an invalid
//! one with a minimal counterexample; an independent [verifier](verify), which shares no code with the engines,
//! checks both. If a register is not linearizable, the [hierarchy](hierarchy()) shows which weaker consistency
//! models hold, and [`staleness()`] how stale its reads are. Other objects are checked against their
//! [models](model), transactions by their dependencies ([`Isolation`]), and histories larger than memory as a
//! [`Stream`].
//!
//! ```
//! use quorate_checker::{Budget, Builder, Reader, RegisterOptions, Verdict, check};
//!
//! let file = br#"{"process":0,"type":"invoke","f":"write","key":"x","value":1}
//! {"process":0,"type":"ok","f":"write","key":"x","value":1}
//! {"process":1,"type":"invoke","f":"read","key":"x","value":null}
//! {"process":1,"type":"ok","f":"read","key":"x","value":null}
//! "#;
//! let mut history = Builder::default();
//! for event in Reader::new(&file[..], None)? {
//!     history.push(&event?)?;
//! }
//! let history = history.finish();
//! let report = check(&history, &RegisterOptions::default(), Budget::GENEROUS);
//! assert_eq!(report.verdict(), Verdict::Invalid);
//! # Ok::<(), quorate_checker::ReadError>(())
//! ```
//!
//! See `examples/` for checking files of any format with a proof, defining your own model, and checking a history
//! while it is recorded.
//!
//! The crate uses no async code, files, clocks or randomness: it reads from [`std::io::BufRead`], and the
//! same history always gives the same verdict and proof.

// Unit tests share code with the integration tests, which refer to the crate by name.
#[cfg(test)]
extern crate self as quorate_checker;

mod anomaly;
mod assess;
mod binary;
mod budget;
mod by_number;
mod by_time;
mod call;
mod caveat;
mod certificate;
mod clusters;
mod datum;
mod effort;
mod error;
mod event;
mod explain;
mod failure;
mod field;
mod function;
mod gap;
mod hierarchy;
mod history;
mod linear;
pub mod model;
mod named;
mod pair;
mod plain;
mod read;
mod recorded;
mod renamed;
mod search;
mod shape;
mod staleness;
mod stream;
mod tested;
pub mod text;
mod transactions;
mod value;
mod verdict;
pub mod verify;
mod vocabulary;
mod write;

pub use anomaly::{Anomaly, CycleKind, Scope};
pub use assess::{Assessment, Conclusion, Pass, Property, Tolerance};
pub use binary::{BinaryWriter, Block, MAGIC, next_block};
pub use budget::{Budget, Cancel};
pub use by_time::by_time;
pub use call::{Call, OPEN, Outcome};
pub use caveat::Caveat;
pub use certificate::{
    Certificate, CertifiedReading, CitedCall, KeyCertificate, KeyProof, UnreadableCertificate,
};
pub use datum::{Datum, Float};
pub use error::ReadError;
pub use event::{Event, EventKind, NO_TIME, Name, PROCESS_MAX, Process};
pub use explain::{Bar, Explanation, explain, explain_violation, timeline};
pub use function::Function;
pub use gap::{Gap, StoredGaps};
pub use hierarchy::{Consistency, Hierarchy, Link, ModelResult, Violation, hierarchy};
pub use history::{Builder, History, KeyHistory, Op};
pub use linear::{FailedCas, NilRead, RegisterOptions, check, check_keys};
pub use model::{HistoryOptions, KeyOrder, Object, Program};
pub use plain::{Batches, Entry, PlainEvent};
pub use read::{
    Batch, Blocks, ClientLog, Decoded, FieldName, Format, IndexOrder, MergedLogs, ReadOptions,
    Reader, Syntax,
};
pub use recorded::{
    CertificateError, Decision, Examined, Finding, KeyResult, LoadedHistory, Until, WeakerModels,
};
pub use staleness::{Atomicity, Staleness, Times, Visibility, Visible, staleness};
pub use stream::{
    KeyFilter, RegisterEvent, Stream, StreamKey, StreamRegisters, StreamResult, StreamRouter,
    check_in_parallel,
};
pub use transactions::Isolation;
pub use value::{Value, ValueId, Values};
pub use verdict::{
    Cited, Counterexample, Engine, GaveUp, KeyReport, OutOf, Proof, Report, Verdict,
};
pub use write::{write_edn, write_jsonl};
