//! What a guarantee takes for granted. Every command shows the same assumptions.

use std::fmt;

use quorate_harness::promise::{Condition, Hazards};
use serde::Serialize;

/// Something that an answer about a system depends on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Assumption {
    /// A name that programs can rely on, such as `clocks`.
    pub name: &'static str,
    /// What is assumed, as a clause.
    pub text: &'static str,
    /// What is guaranteed without it; `None` if only failures and durability depend on it.
    pub otherwise: Option<Condition>,
}

impl Assumption {
    /// The name of the assumption that clocks agree, where only durability needs it.
    pub const WRITE_ORDER: &str = "write-order";

    pub fn is_about_clocks(&self) -> bool {
        [Self::CLOCKS, Self::WRITE_ORDER].contains(&self.name)
    }

    /// The name of the assumption that clocks agree.
    pub const CLOCKS: &'static str = "clocks";
    /// That of the assumption that a tool promotes one of the standbys which are left.
    pub const FAILOVER: &'static str = "failover";
    /// That no client begins a new session, in which it may read older data than before.
    pub const SESSIONS: &'static str = "sessions";
    /// That no power failure hits writes before they are synced.
    pub const POWER: &'static str = "power";

    /// That no node takes part in a quorum without what it has acknowledged.
    pub const DISKS: &'static str = "disks";
    /// Its text for plain quorums.
    pub const REPAIRED_FIRST: &'static str =
        "a node that has lost its disk serves no read until it is repaired";

    pub const fn new(name: &'static str, text: &'static str) -> Self {
        Self { name, text, otherwise: None }
    }

    /// The same, with the guarantee that remains without it.
    #[must_use]
    pub const fn or_else(self, condition: Condition) -> Self {
        Self { otherwise: Some(condition), ..self }
    }

    /// Whether it adds anything to an answer with this guarantee.
    pub fn matters_for(&self, guarantee: Condition) -> bool {
        self.otherwise.is_none_or(|otherwise| !otherwise.implies(guarantee))
    }

    /// The assumptions that any cluster may need. `guarantee` has its condition under any hazards.
    pub fn general(
        hazards: Hazards,
        guarantee: impl Fn(Hazards) -> Option<Condition>,
    ) -> Vec<Self> {
        let general = [
            (Self::new(Self::CLOCKS, "clocks agree"), Hazards { clock_skew: true, ..hazards }),
            (
                Self::new(Self::POWER, "no power failure occurs before a write is on disk"),
                Hazards { lost_unsynced: true, ..hazards },
            ),
            (
                Self::new(
                    Self::DISKS,
                    "a node that loses its disk is replaced, not restarted empty",
                ),
                Hazards { wiped: true, ..hazards },
            ),
        ];
        general
            .into_iter()
            .filter_map(|(one, hazards)| Some(one.or_else(guarantee(hazards)?)))
            .collect()
    }
}

impl fmt::Display for Assumption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text)?;
        match self.otherwise {
            None | Some(Condition::NoGuarantee | Condition::WrittenValues) => Ok(()),
            Some(condition) => write!(f, "; otherwise only {} is guaranteed", condition.name()),
        }
    }
}
