//! Measured latencies between nodes or zones, and the links that they apply to.

use std::collections::BTreeMap;

use super::{Latency, table};
use crate::support::text::folded;
use crate::support::time::Nanos;
use crate::support::warnings::warn;

/// Measured one-way latencies between nodes or zones.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct LatencyMatrix {
    /// Latencies of links that are not listed in `links`.
    all: Vec<Nanos>,
    /// Latencies of individual links, by the [`folded`] names of both ends.
    links: BTreeMap<(String, String), Vec<Nanos>>,
    /// The first spelling of each folded name.
    spellings: BTreeMap<String, String>,
}

/// An error in a table of latencies.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {problem}")]
pub struct MeasuredError {
    line: u64,
    problem: String,
}

/// The pairs of nodes or zones that are needed, but not in a table.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Unmeasured<'a> {
    pub between: Vec<[&'a str; 2]>,
    /// Zones with several nodes, but without a time of their own.
    pub within: Vec<&'a str>,
    /// The zone whose time these take, if any has one.
    pub like: Option<&'a str>,
}

impl LatencyMatrix {
    /// Reads a table. Times of a link also apply to the reverse direction, unless that has its own.
    ///
    /// # Errors
    /// If the table is malformed, with the line and what was expected.
    pub fn read(text: &str) -> Result<Self, MeasuredError> {
        let mut measured = Self::default();
        let read = table::read(text, |sample| match sample.ends {
            Some(ends) => {
                let ends = ends.map(|name| measured.fold(name)).into();
                measured.links.entry(ends).or_default().push(sample.time);
            }
            None => measured.all.push(sample.time),
        });
        read.map_err(|mut error| {
            let line = std::mem::take(&mut error.line);
            MeasuredError { line, problem: error.to_string() }
        })?;
        Ok(measured)
    }

    /// Folds a name, and remembers how it is written.
    fn fold(&mut self, name: &str) -> String {
        let key = folded(name);
        let first = self.spellings.entry(key.clone()).or_insert_with(|| name.to_owned());
        if first != name {
            warn(&format!("in the table of latencies, `{name}` is taken as `{first}`"));
        }
        key
    }

    /// The names of all nodes or zones, sorted.
    pub fn names(&self) -> Vec<&str> {
        let mut names: Vec<&str> = self.spellings.values().map(String::as_str).collect();
        names.sort_unstable();
        names
    }

    /// Whether the table names nodes or zones.
    pub fn has_names(&self) -> bool {
        !self.links.is_empty()
    }

    /// Whether the table has times for a node or zone, in any letter case.
    pub fn knows(&self, name: &str) -> bool {
        self.spellings.contains_key(&folded(name))
    }

    /// Assigns a zone to each node: its own name if the table lists nodes, otherwise the zones of the table in turn; an
    /// empty name if the table has none.
    ///
    /// # Errors
    /// If the table lists some of the nodes, but not all.
    pub fn zones<'a>(&'a self, nodes: &'a [String]) -> Result<Vec<&'a str>, String> {
        let names = self.names();
        let known = nodes.iter().filter(|node| self.knows(node)).count();
        if known > 0 && known < nodes.len() {
            let (nodes, names) = (nodes.join(", "), names.join(", "));
            return Err(format!(
                "the table has times for {names}; expected all of {nodes}, or zones"
            ));
        }
        let zone = |(place, node): (usize, &'a String)| match (known, names.as_slice()) {
            (0, []) => "",
            (0, zones) => zones[place % zones.len()],
            _ => node.as_str(),
        };
        Ok(nodes.iter().enumerate().map(zone).collect())
    }

    /// The median latency of the slowest link.
    pub fn slowest(&self) -> Nanos {
        let all = self.links.values().chain(std::iter::once(&self.all));
        let medians =
            all.filter(|times| !times.is_empty()).map(|times| Latency::of_times(times).middle());
        medians.max().unwrap_or(0)
    }

    /// The latency of every link that has measurements, by the indices of its ends.
    ///
    /// # Errors
    /// See [`zones`](Self::zones).
    pub fn links(&self, nodes: &[String]) -> Result<Vec<(usize, usize, Latency)>, String> {
        let zones = self.zones(nodes)?;
        let mut latencies = BTreeMap::new();
        let mut links = Vec::new();
        for (from, to) in pairs(nodes.len()) {
            // Links within the same zones have the same times, which may be millions.
            let latency = latencies
                .entry([zones[from], zones[to]])
                .or_insert_with_key(|[from, to]| self.between(from, to));
            links.extend(latency.map(|latency| (from, to, latency)));
        }
        Ok(links)
    }

    /// The latency from one node or zone to another; `None` if nothing in the table applies.
    pub fn between(&self, from: &str, to: &str) -> Option<Latency> {
        let like = self.inside().filter(|_| from == to).map(|(_, times)| times);
        let all = (!self.all.is_empty()).then_some(&self.all[..]);
        self.own(from, to).or(like).or(all).map(Latency::of_times)
    }

    /// What the table lacks for nodes in these [`zones`](Self::zones).
    pub fn unmeasured<'a>(&'a self, zones: &[&'a str]) -> Unmeasured<'a> {
        let pairs = pairs(zones.len()).map(|(from, to)| [zones[from], zones[to]]);
        let mut pairs: Vec<_> = pairs.filter(|[from, to]| from <= to).collect();
        pairs.sort_unstable();
        pairs.dedup();
        pairs.retain(|[from, to]| self.has_names() && self.own(from, to).is_none());
        let (within, between): (Vec<_>, _) = pairs.into_iter().partition(|[from, to]| from == to);
        let within = within.into_iter().map(|[zone, _]| zone).collect();
        Unmeasured { between, within, like: self.inside().map(|(zone, _)| zone) }
    }

    /// The times of a link, or else those of its reverse.
    fn own(&self, from: &str, to: &str) -> Option<&[Nanos]> {
        let times = |from: &str, to: &str| self.links.get(&(folded(from), folded(to)));
        times(from, to).or_else(|| times(to, from)).map(Vec::as_slice)
    }

    /// The first zone that has times within itself. Unless measured, one zone is like another inside.
    fn inside(&self) -> Option<(&str, &[Nanos])> {
        let inside = self.links.iter().filter(|((one, other), _)| one == other);
        inside.map(|((zone, _), times)| (self.spellings[zone].as_str(), &times[..])).min()
    }
}

/// All ordered pairs of different nodes.
fn pairs(count: usize) -> impl Iterator<Item = (usize, usize)> {
    let all = (0..count).flat_map(move |from| (0..count).map(move |to| (from, to)));
    all.filter(|(from, to)| from != to)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes(names: &[&str]) -> Vec<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn a_table_is_of_all_links_of_some_or_of_zones() {
        let all = LatencyMatrix::read("rtt_us\n10\n10\n").unwrap();
        let links = all.links(&nodes(&["n1", "n2"])).unwrap();
        assert_eq!(links, [(0, 1, Latency::Constant(5_000)), (1, 0, Latency::Constant(5_000))]);

        let some = LatencyMatrix::read("from,to,rtt_ms\na,b,2\nb,a,4\na,c,6\n").unwrap();
        let links = some.links(&nodes(&["a", "b", "c"])).unwrap();
        let ms = |time: u64| Latency::Constant(time * 1_000_000);
        let expected = [(0, 1, ms(1)), (0, 2, ms(3)), (1, 0, ms(2)), (2, 0, ms(3))];
        assert_eq!(links, expected, "b and c have none");
        assert!(some.links(&nodes(&["a", "x"])).unwrap_err().contains("expected all of a, x"));

        let zones = LatencyMatrix::read("rtt_ms,eu,us\neu,1,80\nus,80,1\n").unwrap();
        let links = zones.links(&nodes(&["n1", "n2", "n3"])).unwrap();
        let half = Latency::Constant(500_000);
        assert_eq!(links[..2], [(0, 1, ms(40)), (0, 2, half)], "n1 and n3 are in eu");
    }

    #[test]
    fn what_a_table_lacks_is_known() {
        let table = LatencyMatrix::read("rtt_ms,eu,us,ap\neu,1,80,200\nUS,,,\n").unwrap();
        let lacking =
            Unmeasured { between: vec![["ap", "us"]], within: vec!["us"], like: Some("eu") };
        assert_eq!(table.unmeasured(&["eu", "us", "ap", "eu", "us"]), lacking);
        let all = LatencyMatrix::read("rtt_ms\n1\n").unwrap();
        assert_eq!(all.unmeasured(&["", ""]), Unmeasured::default());
    }

    #[test]
    fn a_triangle_and_an_empty_corner_change_nothing() {
        let whole = LatencyMatrix::read("rtt_ms,a,b,c\na,1,,\nb,80,2,\nc,150,220,3\n").unwrap();
        for text in [
            "rtt_ms,a,b,c\na,1\nb,80,2\nc,150,220,3\n",
            ",a,b,c\na,1ms\nb,80ms,2ms\nc,150ms,220ms,3ms\n",
        ] {
            assert_eq!(LatencyMatrix::read(text).unwrap(), whole, "{text}");
        }
        assert!(LatencyMatrix::read(",a,b\na,1,80\nb,80,1\n").is_err(), "it has no unit");
    }

    #[test]
    fn what_is_wrong_has_its_line() {
        for (text, expected) in [
            ("", "line 1: found ``; expected a header"),
            ("latency_ms\n1\n", "line 1: found `latency_ms`; expected a header"),
            ("rtt\n1\n", "line 2: found `1`; expected a unit"),
            ("a,b,rtt_ms\neu,us,80\n", "line 1: found the columns `a`, `b`, but not one `from`"),
            ("to,rtt_ms\nus,80\n", "line 1: found the columns `to`, but not one `from`"),
            ("rtt_ms,rtt_us\n1,1000\n", "line 1: both `rtt_ms` and `rtt_us` have times"),
            ("from,to,rtt_ms,\na,b,76,2\n", "line 2: found 4 fields; expected 3"),
            ("from,to,rtt_ms\n,b,76\n", "line 2: field 1 is empty"),
            ("rtt_ms,a,b\na,1,2\nTotal,1,2\n", "line 3: `Total` sums up other times"),
            ("rtt_us\n1,234\n", "line 2: `1,234` may have a decimal mark"),
            ("from;to;rtt_us\na;b;1.234\n", "line 2: `1.234` may have a decimal mark"),
            ("rtt_ms\n", "line 2: no times"),
            ("rtt_ms\n1\nfast\n", "line 3: found `fast`; expected a time"),
            ("rtt_ms\n-1\n", "line 2: found `-1`"),
            ("rtt_ms\nNaN\n", "line 2: found `NaN`"),
            ("rtt_s\n1e9\n", "line 2: found `1e9`"),
            ("from,to,rtt_ms\na,b\n", "line 2: found 2 fields; expected 3"),
            ("rtt_ms,a,b\na,1\n", "line 2: found 2 fields; expected 3"),
            ("rtt_ms,a,b\na,1,80\nb,1\n", "line 3: found 2 fields; expected 3"),
        ] {
            let error = LatencyMatrix::read(text).unwrap_err().to_string();
            assert!(error.starts_with(expected), "{text:?}: {error}");
        }
    }
}
