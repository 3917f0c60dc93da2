//! The replication factor, for the cluster or per data centre.

use std::fmt;
use std::str::FromStr;

use crate::model::protocol::NODE_COUNT_MAX;

/// The number of replicas of each key, optionally per data centre.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Replication {
    total: u16,
    /// The number of replicas in each data centre, by name; empty if there is only one, without a name.
    centres: Vec<(String, u16)>,
}

impl Default for Replication {
    fn default() -> Self {
        Self { total: 3, centres: Vec::new() }
    }
}

impl Replication {
    /// The total number of replicas.
    pub fn total(&self) -> u16 {
        self.total
    }

    /// The number of replicas in each data centre, by name; empty if there is only one, without a name.
    pub fn centres(&self) -> &[(String, u16)] {
        &self.centres
    }
}

impl fmt::Display for Replication {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.centres.is_empty() {
            return write!(f, "{}", self.total);
        }
        let centres = self.centres.iter().map(|(name, count)| format!("{name}={count}"));
        f.write_str(&centres.collect::<Vec<_>>().join(","))
    }
}

impl FromStr for Replication {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let count = |text: &str| match text.trim().parse::<u16>() {
            Ok(count) if (1..=NODE_COUNT_MAX).contains(&usize::from(count)) => Ok(count),
            _ => Err(format!("found `{text}` replicas; expected 1 to {NODE_COUNT_MAX}")),
        };
        if !text.contains('=') {
            return Ok(Self { total: count(text)?, centres: Vec::new() });
        }
        let mut centres: Vec<(String, u16)> = Vec::new();
        for part in text.split(',') {
            let Some((name, replicas)) = part.split_once('=') else {
                return Err(format!("found `{part}`; expected data centres such as dc1=3,dc2=3"));
            };
            let name = name.trim();
            if name.is_empty() || centres.iter().any(|(other, _)| other == name) {
                return Err(format!(
                    "found `{part}`; expected a different name for each data centre"
                ));
            }
            centres.push((name.to_owned(), count(replicas)?));
        }
        let total = centres.iter().map(|(_, count)| u32::from(*count)).sum::<u32>();
        Ok(Self { total: count(&total.to_string())?, centres })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replication_factor_is_a_count_or_one_for_each_data_centre() {
        let parse = |text: &str| text.parse::<Replication>();
        assert_eq!(parse("5").map(|rf| (rf.total(), rf.centres().len())), Ok((5, 0)));
        let both = parse("east=3,west=2").expect("it is right");
        assert_eq!((both.total(), both.to_string().as_str()), (5, "east=3,west=2"));
        for wrong in ["", "0", "x", "65", "dc1=3,dc1=3", "dc1=3,3", "=3", "dc1=0", "a=40,b=40"] {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
    }
}
