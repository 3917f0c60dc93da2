//! Reads, checks and verifies histories of any object, detecting the object from the functions.

mod examine;
mod initial;
mod keys;
mod log;
mod objects;
mod prepare;
mod program;
mod reading;
mod registers;
mod sniff;
mod summary;
mod total_queue;
mod transactions;

use crate::anomaly::Anomaly;
use crate::caveat::Caveat;
use crate::certificate::{Certificate, CertifiedReading, CitedCall, KeyCertificate, KeyProof};
use crate::datum::Datum;
use crate::effort::Exhausted;
use crate::explain::Explanation;
use crate::gap::Gap;
use crate::hierarchy::{Consistency, ModelResult};
use crate::model::{HistoryOptions, Object};
use crate::staleness::Staleness;
use crate::transactions::Isolation;
use crate::verdict::{Budget, Engine, GaveUp, OutOf, Verdict};
use crate::verify::Rejection;

pub use examine::{Examined, Until, WeakerModels};
pub(crate) use initial::InitialByKey;
use keys::{Keys, NO_REGISTER, OWN_RULE};

/// A history in memory, ready to be checked.
pub struct LoadedHistory {
    /// The object.
    pub object: Object,
    /// How the history was interpreted.
    pub reading: HistoryOptions,
    /// Number of events.
    pub event_count: u32,
    /// Number of relevant operations.
    pub op_count: usize,
    /// Number of keys.
    pub key_count: usize,
    /// Notes on how the history was read, one clause each.
    pub notes: Vec<String>,
    /// Whether invocations were recorded. Otherwise the real-time order of operations is unknown.
    pub has_invocations: bool,
    /// Whether the order of each client's operations is known. It is not if one `overlaps` its predecessor.
    pub has_sessions: bool,
    /// The first of its [gaps](Self::gaps), if there is one.
    pub caveat: Option<Caveat>,
    gaps: Vec<Gap>,
    /// Gaps that do not matter for a pass, but make a violation uncertain.
    pub(crate) doubts: Vec<Gap>,
    /// The numbers of operations in its file that succeeded, failed, and ended without an outcome.
    #[doc(hidden)]
    pub outcomes: [u64; 3],
    keys: Box<dyn Keys>,
}

/// The result for one key. Operations are identified by event positions.
#[derive(Debug, Clone)]
pub struct KeyResult {
    /// The key; `None` if the history has no keys.
    pub key: Option<Datum>,
    /// Number of operations.
    pub op_count: usize,
    /// The algorithm that decided.
    pub engine: Engine,
    /// The reason for choosing this engine.
    pub why: &'static str,
    /// The verdict with its proof.
    pub finding: Finding,
}

/// A verdict with its proof. Operations are identified by event positions.
#[derive(Debug, Clone)]
pub enum Finding {
    /// Linearizable.
    Valid {
        /// The operations in a legal order, given by the positions of their invocations.
        order: Vec<u32>,
    },
    /// Not linearizable.
    Invalid {
        /// The anomaly.
        anomaly: Anomaly,
        /// The operations that prove it.
        ops: Vec<CitedCall>,
        /// The position of the event that completes the contradiction.
        until: u32,
        /// The elements to which the operations are restricted; `None` for the whole object.
        elements: Option<Vec<Datum>>,
        /// Whether the counterexample is minimal: every operation of a register is necessary, or every element and
        /// read-only operation of another object.
        minimal: bool,
        /// The counterexample in words and as a timeline.
        explanation: Explanation,
    },
    /// Not decided within the budget.
    Unknown {
        /// How far the search got. `op` and `since` are the positions of a return and a call.
        gave_up: GaveUp,
        /// A description of where the search stopped.
        story: Vec<String>,
        /// Suggestions other than a larger budget.
        helps: Vec<String>,
    },
}

/// Whether a key satisfies a consistency model, with an explanation if not.
pub type Decision = ModelResult<Explanation>;

impl KeyResult {
    /// The verdict on this key.
    pub fn verdict(&self) -> Verdict {
        match self.finding {
            Finding::Valid { .. } => Verdict::Valid,
            Finding::Invalid { .. } => Verdict::Invalid,
            Finding::Unknown { .. } => Verdict::Unknown,
        }
    }

    /// The corresponding decision, without the proof.
    pub fn decision(&self) -> Decision {
        match &self.finding {
            Finding::Valid { .. } => Decision::Holds,
            Finding::Invalid { explanation, .. } => Decision::Violated(explanation.clone()),
            Finding::Unknown { helps, .. } if helps.is_empty() => {
                Decision::Undecided(Exhausted::WHY)
            }
            Finding::Unknown { .. } => Decision::Undecided(self.why),
        }
    }

    /// The result as a decision on linearizability.
    fn linearizability(&self) -> Decision {
        match &self.finding {
            Finding::Valid { .. } => Decision::Holds,
            Finding::Invalid { explanation, .. } => Decision::Violated(explanation.clone()),
            Finding::Unknown { gave_up, .. } if gave_up.out_of == OutOf::Time => {
                Decision::Undecided("the check was ended early")
            }
            Finding::Unknown { .. } => Decision::Undecided(Exhausted::WHY),
        }
    }

    /// The proof in the form of a certificate.
    pub fn certificate(&self) -> KeyCertificate {
        let proof = match &self.finding {
            Finding::Valid { order } => KeyProof::Valid { order: order.clone() },
            Finding::Invalid { anomaly, ops, until, elements, .. } => KeyProof::Invalid {
                anomaly: *anomaly,
                operations: ops.clone(),
                until: *until,
                elements: elements.clone(),
            },
            Finding::Unknown { .. } => KeyProof::Unknown,
        };
        KeyCertificate { key: self.key.clone().unwrap_or(Datum::Nil), proof }
    }
}

impl LoadedHistory {
    /// The gaps in its evidence that matter for every property, the most important first.
    pub fn gaps(&self) -> Vec<Gap> {
        // The field is public, so a caller may have set it.
        let set = self
            .caveat
            .as_ref()
            .filter(|set| self.gaps.iter().all(|gap| Caveat::from(gap) != **set));
        set.map(Gap::from).into_iter().chain(self.gaps.iter().cloned()).collect()
    }

    /// The gap that the checks so far have revealed: that the program which is its model has failed, or tests nothing.
    pub fn gap_of_check(&self) -> Option<Gap> {
        self.keys.gap_of_check()
    }

    /// Adds gaps that only the reader knows, such as a truncated file.
    pub fn add_gaps(&mut self, gaps: impl IntoIterator<Item = Gap>) {
        self.gaps = self.gaps().into_iter().chain(gaps).collect();
        self.gaps.sort_by_key(Gap::rank);
        self.caveat = self.gaps.first().map(Caveat::from);
    }

    /// The overall verdict, given the worst verdict of all keys. Takes [`caveat`](Self::caveat) into account.
    pub fn verdict(&self, worst: Verdict) -> Verdict {
        if worst == Verdict::Invalid && !self.doubts.is_empty() {
            return Verdict::Unknown;
        }
        let worst = self.gap_of_check().map_or(worst, |gap| Caveat::from(&gap).leaves(worst));
        self.caveat.as_ref().map_or(worst, |caveat| caveat.leaves(worst))
    }

    /// Whether any operation could reveal a violation, as reads can and plain writes cannot. Otherwise the history
    /// is trivially linearizable, which proves nothing.
    pub fn could_fail(&self) -> bool {
        self.keys.could_fail()
    }

    /// Whether any operation could reveal a violation of a consistency model weaker than linearizability.
    pub fn could_violate(&self, consistency: Consistency) -> bool {
        self.keys.could_violate(consistency)
    }

    /// Whether a session guarantee holds on some key only if the writes of a process took effect out of order.
    pub(crate) fn needs_reordered_writes(&self, consistency: Consistency) -> bool {
        self.keys.needs_reordered_writes(consistency)
    }

    /// Whether the counterexample of the key with this number is a read of deleted data.
    #[doc(hidden)]
    pub fn is_zombie_read(&self, number: usize, result: &KeyResult) -> bool {
        self.keys.is_zombie_read(number, &result.finding)
    }

    /// Lazily checks all keys in order.
    pub fn check(&self, budget: Budget) -> impl Iterator<Item = KeyResult> + '_ {
        self.check_keys(0..self.key_count, budget)
    }

    /// Lazily checks some keys, given by their indices in the history. Keys not yet checked when the budget is
    /// cancelled are unknown.
    pub fn check_keys(
        &self,
        keys: impl IntoIterator<Item = usize>,
        budget: Budget,
    ) -> impl Iterator<Item = KeyResult> {
        let keys: Vec<usize> = keys.into_iter().collect();
        let mut results = self.keys.check(keys.clone(), budget);
        let mut is_over = false;
        keys.into_iter().filter_map(move |number| {
            is_over |= budget.cancel.is_requested();
            if is_over { Some(self.not_checked(number)) } else { results.next() }
        })
    }

    fn not_checked(&self, number: usize) -> KeyResult {
        let why = "the check was ended before it reached them";
        KeyResult {
            key: Some(self.keys.name(number)).filter(|name| *name != Datum::Nil),
            op_count: self.keys.op_count(number),
            engine: Engine::None,
            why,
            finding: Finding::Unknown {
                gave_up: GaveUp { out_of: OutOf::Time, ..GaveUp::NOTHING },
                story: vec!["not checked: the check was ended early.".to_owned()],
                helps: Vec::new(),
            },
        }
    }

    /// Checks a key against each consistency model, given its result. Models weaker than linearizability are
    /// undecided for most objects other than registers.
    pub fn hierarchy(
        &self,
        number: usize,
        result: &KeyResult,
        budget: Budget,
    ) -> Vec<(Consistency, Decision)> {
        self.hierarchy_among(&Consistency::ALL, number, result, budget)
    }

    /// Like [`Self::hierarchy`], but faster: only for the `wanted` models.
    pub fn hierarchy_among(
        &self,
        wanted: &[Consistency],
        number: usize,
        result: &KeyResult,
        budget: Budget,
    ) -> Vec<(Consistency, Decision)> {
        let linearizable = match result.linearizability() {
            Decision::Holds if self.object.has_own_rule() => Decision::Undecided(OWN_RULE),
            decision => decision,
        };
        let mut known = self.keys.hierarchy(number, wanted, result.verdict(), budget);
        known.push((Consistency::Linearizable, linearizable));
        let decision = |consistency| {
            let found = known.iter().position(|(other, _)| *other == consistency);
            let undecided = (consistency, Decision::Undecided(NO_REGISTER));
            found.map_or(undecided, |found| known.swap_remove(found))
        };
        Consistency::ALL.into_iter().filter(|it| wanted.contains(it)).map(decision).collect()
    }

    /// Checks transactions against an isolation level; `None` for other objects.
    pub fn at_level(&self, level: Isolation, budget: Budget) -> Option<KeyResult> {
        self.keys.at_level(level, budget)
    }

    /// Checks transactions against every isolation level; empty for other objects.
    pub fn isolation(&self, budget: Budget) -> Vec<(Isolation, Decision)> {
        let decided = |level| {
            let result = self.at_level(level, budget)?;
            let stands = self.verdict(result.verdict()) == result.verdict();
            Some((
                level,
                if stands {
                    result.decision()
                } else {
                    Decision::Undecided("the history cannot show it")
                },
            ))
        };
        // If the strongest level holds, it implies the weaker ones; if a weaker one is violated, so are the
        // stronger ones.
        self.at_level(Isolation::StrictSerializable, budget);
        let mut levels: Vec<_> = Isolation::ALL.into_iter().rev().filter_map(decided).collect();
        levels.reverse();
        levels
    }

    /// Measures the staleness of a key's reads, or returns the reason why it is undefined.
    pub fn staleness(&self, number: usize, budget: Budget) -> Result<Staleness, &'static str> {
        self.keys.staleness(number, budget)
    }

    /// Stops taking the reads after a `settled` event for final ones, as after a run that did not wait for its replicas.
    /// A write that they miss is then not lost: it is a stale read, or leaves a queue or a log undecided.
    pub fn forget_final_reads(&mut self) {
        self.keys.forget_final_reads();
        if self.object == Object::Set {
            // The note of a set counts its lost elements.
            self.notes.retain(|note| !self.keys.notes().contains(note));
        }
    }

    /// A certificate for this history, without proofs.
    pub fn certificate(&self) -> Certificate {
        Certificate::new(CertifiedReading::of(self.object, &self.reading), self.event_count)
    }

    /// Verifies a certificate against this history: it must cover every key, and every proof must be correct.
    /// Returns the verdict that it proves.
    pub fn verify(&self, certificate: &Certificate) -> Result<Verdict, CertificateError> {
        if certificate.events != self.event_count {
            return Err(CertificateError::OtherHistory {
                certificate: certificate.events,
                history: self.event_count,
            });
        }
        if certificate.keys.len() != self.key_count {
            return Err(CertificateError::Keys {
                certificate: certificate.keys.len(),
                history: self.key_count,
            });
        }
        let mut verdict = Verdict::Valid;
        for (number, key) in certificate.keys.iter().enumerate() {
            verdict = verdict.max(key.proof.verdict());
            // Compare serialised keys: in JSON, a keyword is a string with a colon.
            let name = |datum: &Datum| serde_json::to_string(datum).unwrap_or_default();
            let shown = name(&key.key);
            if shown != name(&self.keys.name(number)) {
                return Err(CertificateError::OtherKey { key: shown });
            }
            match certificate.isolation {
                None => self.keys.verify(number, key),
                Some(level) => self.keys.verify_level(level, key),
            }
            .map_err(|rejection| CertificateError::Rejected { key: shown, rejection })?;
        }
        Ok(verdict)
    }
}

/// The reason for rejecting a certificate.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    /// The certificate belongs to another history.
    #[error("the certificate is for a history of {certificate} events, but this one has {history}")]
    OtherHistory {
        /// Number of events according to the certificate.
        certificate: u32,
        /// Number of events in the history.
        history: u32,
    },
    /// The certificate does not cover every key.
    #[error("the certificate covers {certificate} keys, but the history has {history}")]
    Keys {
        /// Number of keys in the certificate.
        certificate: usize,
        /// Number of keys in the history.
        history: usize,
    },
    /// The certificate names a key that the history does not have at this position.
    #[error("the certificate names key {key}, but the history has another key at this position")]
    OtherKey {
        /// The key.
        key: String,
    },
    /// A proof is incorrect.
    #[error("key {key}: {rejection}")]
    Rejected {
        /// The key.
        key: String,
        /// The reason.
        rejection: Rejection,
    },
}
