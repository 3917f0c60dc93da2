//! Mutants: protocols with one known bug each. How many of them a harness detects measures its power. A mutant is only
//! enabled by name.
//!
//! Each is declared by `mutants!` in the file that has the bug. This file has those of the code that protocols share.

use std::hash::{Hash, Hasher};

use super::setting::names;
use super::{Configuration, Protocol};

names! {
    /// The kind of bug of a mutant.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize)]
    #[serde(rename_all = "kebab-case")]
    MutantClass => {
        /// Too few nodes count as a quorum.
        Quorum = "quorum",
        /// State is lost, or acknowledged before it is durable.
        Durability = "durability",
        /// Versions, ballots or terms are ordered wrongly.
        Order = "order",
        /// A step of the protocol is omitted.
        Step = "step",
        /// A node trusts what it should check.
        Trust = "trust",
    }
}

/// A known bug that can be injected into a protocol.
#[derive(Debug, Clone, Copy)]
pub struct Mutant {
    pub(super) name: &'static str,
    pub(super) class: MutantClass,
    pub(super) about: &'static str,
    /// Whether it has an effect in a configuration of a protocol that has it.
    pub(super) applies: fn(&Configuration) -> bool,
}

impl Mutant {
    /// All mutants, by protocol.
    pub fn all() -> Vec<Self> {
        let mut all = Vec::new();
        for mutant in Protocol::ALL.iter().flat_map(|protocol| protocol.mutants()) {
            if !all.contains(&mutant) {
                all.push(mutant);
            }
        }
        all
    }

    /// The name used on the command line and in workload files.
    pub fn name(self) -> &'static str {
        self.name
    }

    /// A description of the bug, in one sentence.
    pub fn about(self) -> &'static str {
        self.about
    }

    /// The kind of bug.
    pub fn class(self) -> MutantClass {
        self.class
    }

    /// Whether the bug has an effect in a configuration.
    pub fn applies_to(self, config: &Configuration) -> bool {
        config.protocol.mutants().any(|mutant| mutant == self) && (self.applies)(config)
    }
}

impl PartialEq for Mutant {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl Eq for Mutant {}

impl Hash for Mutant {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl Configuration {
    /// Whether the protocol has this bug.
    pub fn is(&self, mutant: Mutant) -> bool {
        self.mutant == Some(mutant)
    }
}

/// Declares mutants, and a list of them: the name of each, its class, what it does, and in which configurations, unless
/// in all.
macro_rules! mutants {
    ($list:ident: $(
        $constant:ident = $name:literal, $class:ident, $about:literal $(, if $applies:expr)?;
    )+) => {
        $(
            pub(in crate::protocol) const $constant: $crate::protocol::Mutant =
                $crate::protocol::Mutant {
                    name: $name,
                    class: $crate::protocol::MutantClass::$class,
                    about: $about,
                    applies: $crate::protocol::mutant::mutants!(@ $($applies)?),
                };
        )+
        pub(in crate::protocol) const $list: &[$crate::protocol::Mutant] = &[$($constant),+];
    };
    (@) => { |_| true };
    (@ $applies:expr) => { $applies };
}

pub(super) use mutants;

mutants! { DURABILITY:
    ACKS_BEFORE_SYNC = "ack-before-sync", Durability, "A replica acknowledges a write before it is on disk.";
}

mutants! { REPLICAS:
    FORGETS_ON_RESTART = "forgets-on-restart", Durability, "A replica ignores its disk after a restart and starts with empty registers.";
    FIRST_WRITE_ONLY = "first-write-only", Durability, "A replica writes only the first value of a register to disk, but acknowledges all.";
    READ_QUORUM_OFF_BY_ONE = "read-quorum-off-by-one", Quorum, "A read continues after one answer too few.", if |config| config.r > 1;
    WRITE_QUORUM_OFF_BY_ONE = "write-quorum-off-by-one", Quorum, "A write returns after one acknowledgement too few.", if |config| config.w > 1;
}

mutants! { MERGES:
    ACCEPTS_STALE_VALUES = "accepts-stale-values", Order, "A replica accepts any value, even if its own is newer.";
}

mutants! { LEVELS:
    COUNTS_REMOTE = "counts-remote", Quorum, "A coordinator counts answers from other data centres towards its local quorum.", if |config| config.levels.is_some();
}
