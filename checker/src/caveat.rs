//! Reasons to distrust a verdict.

use std::borrow::Cow;
use std::fmt;

use crate::verdict::Verdict;

/// A reason to distrust a verdict, displayed as a clause.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Caveat {
    /// The history might not have revealed a violation.
    Untested(Cow<'static, str>),
    /// The history may not say what happened, as if several logs were concatenated.
    OutOfOrder(String),
}

impl Caveat {
    /// No operation could have missed a write.
    pub const NOTHING_READ: Self =
        Self::Untested(Cow::Borrowed("nothing was read after it was written"));
    /// The file ends in the middle of an event.
    pub const TRUNCATED: Self = Self::Untested(Cow::Borrowed(
        "the file is truncated, and the missing part may contain a violation",
    ));
    /// The check was ended while the history was being read.
    pub const PARTLY_READ: Self =
        Self::Untested(Cow::Borrowed("the check was ended before the whole history was read"));

    /// The verdict that remains justified.
    pub fn leaves(&self, verdict: Verdict) -> Verdict {
        match self {
            Self::Untested(_) if verdict == Verdict::Invalid => verdict,
            Self::Untested(_) | Self::OutOfOrder(_) => Verdict::Unknown,
        }
    }
}

impl fmt::Display for Caveat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Untested(why) => why,
            Self::OutOfOrder(why) => why,
        })
    }
}
