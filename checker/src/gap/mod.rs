//! Gaps in the evidence: what a history lacks for a pass, or what makes even a violation uncertain.

mod clock;
mod fields;

use std::fmt;

use crate::caveat::Caveat;
use crate::hierarchy::Consistency;
use crate::plain::Entry;
use clock::Clock;
use fields::Fields;

/// A gap in the evidence, displayed as a clause.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Gap {
    /// The history has no operations.
    NoOperations,
    /// No operation could have missed a write.
    NothingRead,
    /// No operation has a result that could be wrong.
    NoRead,
    /// Only completions were recorded, but the property depends on real time.
    NoInvocations,
    /// The order of a client's operations is unknown, but the property depends on it.
    NoSessions,
    /// The model forbids nothing that these operations could have returned.
    Unconstrained(Consistency),
    /// The model also constrains the order across keys, which is not checked.
    AcrossKeys(Consistency),
    /// The file ends in the middle of an event.
    Truncated,
    /// The check was ended while the history was being read.
    PartlyRead,
    /// The times contradict the order of the lines.
    Unordered {
        /// The line of the event that is late.
        line: u64,
        /// The latest time before it.
        from: i64,
        /// Its time.
        to: i64,
        /// Whether that is more than the jitter between threads, as if several logs were concatenated.
        is_joined: bool,
    },
    /// Events lack a field, and have another one that probably stands for it.
    IgnoredField {
        /// The field that was ignored.
        found: String,
        /// The field that is missing: `key` or `value`.
        expected: &'static str,
    },
    /// No write has a value.
    NoValues,
    /// The model of the object, or whoever recorded the history, misses something else for a pass.
    Untested(String),
    /// Whoever read the history doubts that it was understood.
    Misread(String),
}

impl Gap {
    /// Whether even a violation is uncertain, because the history may not say what happened.
    pub fn voids_violations(&self) -> bool {
        matches!(
            self,
            Self::Unordered { is_joined: true, .. } | Self::IgnoredField { .. } | Self::Misread(_)
        )
    }

    /// Whether events are missing, so that a value without a write proves nothing.
    pub fn lacks_events(&self) -> bool {
        matches!(self, Self::Truncated | Self::PartlyRead)
    }

    /// Gaps with a lower rank are reported first.
    pub(crate) fn rank(&self) -> u8 {
        match self {
            _ if self.voids_violations() => 0,
            Self::PartlyRead => 1,
            Self::Truncated => 2,
            Self::Unordered { .. } | Self::NoValues => 3,
            _ => 4,
        }
    }
}

impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoOperations => f.write_str("it contains no operations"),
            Self::NothingRead => Caveat::NOTHING_READ.fmt(f),
            Self::NoRead => {
                f.write_str("no read succeeded, so no violation could have been observed")
            }
            Self::NoInvocations => {
                f.write_str("without invocations, the real-time order of operations is unknown")
            }
            Self::NoSessions => {
                f.write_str("operations of a client overlap or touch, so their order is unknown")
            }
            Self::Unconstrained(model) => write!(f, "no operation could have violated `{model}`"),
            Self::AcrossKeys(model) => {
                write!(f, "{model} on each key, but the order across keys is not checked")
            }
            Self::Truncated => Caveat::TRUNCATED.fmt(f),
            Self::PartlyRead => Caveat::PARTLY_READ.fmt(f),
            Self::Unordered { line, from, to, .. } => write!(
                f,
                "time goes back from {from} to {to} in line {line}, and events must be in chronological \
                 order: if several logs were concatenated, sort their events by time first"
            ),
            Self::IgnoredField { found, expected } => write!(
                f,
                "the field `{found}` was ignored, and `{expected}` is missing: rename it to `{expected}`, or \
                 remove it if it means something else"
            ),
            Self::NoValues => {
                f.write_str("no write has a value; expected one in the field `value`")
            }
            Self::Untested(why) | Self::Misread(why) => f.write_str(why),
        }
    }
}

impl From<&Gap> for Caveat {
    fn from(gap: &Gap) -> Self {
        let why = gap.to_string();
        if gap.voids_violations() { Self::OutOfOrder(why) } else { Self::Untested(why.into()) }
    }
}

impl From<&Caveat> for Gap {
    fn from(caveat: &Caveat) -> Self {
        let named = [Self::NothingRead, Self::Truncated, Self::PartlyRead];
        named.into_iter().find(|gap| Caveat::from(gap) == *caveat).unwrap_or_else(|| match caveat {
            Caveat::Untested(why) => Self::Untested(why.to_string()),
            Caveat::OutOfOrder(why) => Self::Misread(why.clone()),
        })
    }
}

/// Looks for signs that the events of a history do not mean what they are read as.
#[derive(Debug, Clone, Default)]
pub(crate) struct Inspector {
    clock: Clock,
    fields: Fields,
}

impl Inspector {
    /// Processes the next event.
    #[inline]
    pub(crate) fn see(&mut self, entry: &Entry) {
        self.clock.see(entry);
        self.fields.see(entry);
    }

    pub(crate) fn gaps(&self) -> impl Iterator<Item = Gap> + use<> {
        [self.fields.gap(), self.clock.gap()].into_iter().flatten()
    }
}
