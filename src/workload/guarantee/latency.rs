//! A limit on the latency of reads, of writes, or of both.

use std::fmt;
use std::str::FromStr;

use quorate_harness::support::time::{Nanos, exact_duration, parse_duration, show_duration};
use serde::{Deserialize, Serialize};

/// As a text, it is `20ms`, `write=250ms` or `read=20ms,write=250ms`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct LatencyLimit {
    pub read: Option<Nanos>,
    pub write: Option<Nanos>,
}

impl LatencyLimit {
    /// The limit of both, if they have the same one.
    pub fn of_both(self) -> Option<Nanos> {
        self.read.filter(|_| self.read == self.write)
    }

    /// Such as "20ms for reads and 250ms for writes".
    pub fn in_words(self) -> String {
        if let Some(time) = self.of_both() {
            return show_duration(time);
        }
        let parts = [(self.read, "reads"), (self.write, "writes")].into_iter();
        let parts =
            parts.filter_map(|(time, kind)| Some(format!("{} for {kind}", show_duration(time?))));
        parts.collect::<Vec<_>>().join(" and ")
    }
}

impl FromStr for LatencyLimit {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let time = |text: &str| parse_duration(text.trim());
        if !text.contains('=') {
            let both = Some(time(text)?);
            return Ok(Self { read: both, write: both });
        }
        let mut limit = Self { read: None, write: None };
        for part in text.split(',') {
            let (kind, value) = part.split_once('=').unwrap_or(("", part));
            let own = match kind.trim().to_ascii_lowercase().as_str() {
                "read" | "reads" => &mut limit.read,
                "write" | "writes" => &mut limit.write,
                _ => {
                    return Err(format!(
                        "found `{part}`; expected one time, or read=20ms,write=250ms"
                    ));
                }
            };
            if own.replace(time(value)?).is_some() {
                return Err(format!("found two limits for {}; expected one", kind.trim()));
            }
        }
        Ok(limit)
    }
}

impl fmt::Display for LatencyLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(time) = self.of_both() {
            return f.write_str(&exact_duration(time));
        }
        let parts = [("read", self.read), ("write", self.write)].into_iter();
        let parts =
            parts.filter_map(|(kind, time)| Some(format!("{kind}={}", exact_duration(time?))));
        f.write_str(&parts.collect::<Vec<_>>().join(","))
    }
}

impl TryFrom<String> for LatencyLimit {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<LatencyLimit> for String {
    fn from(limit: LatencyLimit) -> Self {
        limit.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_survives_being_written() {
        let times = [None, Some(1), Some(20_000_000), Some(1_500_000_000)];
        for (read, write) in
            times.into_iter().flat_map(|read| times.map(|write| (read, write))).skip(1)
        {
            let limit = LatencyLimit { read, write };
            assert_eq!(limit.to_string().parse(), Ok(limit));
        }
        assert_eq!("Writes = 2s, read=1s".parse(), "read=1s,write=2s".parse::<LatencyLimit>());
        for wrong in ["", "read=", "cas=1s", "read=1s,2s", "read=1s,read=2s"] {
            assert!(wrong.parse::<LatencyLimit>().is_err(), "{wrong}");
        }
    }
}
