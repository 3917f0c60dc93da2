//! The targets of a fault in words, from the value that a history has for it.

use quorate_checker::Datum;

use crate::support::time::show_duration;

/// Such as `n1, n2`, or `n1 cannot reach n2, n3`. A value of another harness is shown as it is.
pub fn targets_in_words(value: &Datum) -> String {
    let Datum::Map(entries) = value else { return value.to_string() };
    let entry = |(name, value): &(Datum, Datum)| match (name.as_name().unwrap_or_default(), value) {
        ("shape", _) | ("lose-unsynced", Datum::Bool(false)) => None,
        ("lose-unsynced", _) => Some("with a power failure".to_owned()),
        ("service", service) => Some(names([service].into_iter())),
        ("nodes", Datum::List(nodes)) => Some(names(nodes.iter())),
        ("cuts", Datum::List(links)) => Some(by_sender(links, "cannot reach")),
        ("links", Datum::List(links)) => Some(by_sender(links, "to")),
        ("offsets-ns", Datum::Map(offsets)) => {
            Some(offsets.iter().map(skew).collect::<Vec<_>>().join(", "))
        }
        (name, value) => Some(format!("{name} {value}")),
    };
    entries.iter().filter_map(entry).collect::<Vec<_>>().join(", ")
}

/// The same, but the smaller of two sides says enough about a partition.
pub fn targets_in_short(value: &Datum) -> String {
    if let Datum::Map(entries) = value
        && let Some((_, Datum::List(cuts))) =
            entries.iter().find(|(name, _)| name.as_name() == Some("cuts"))
        && let [(one, other), (senders, receivers)] = &grouped(cuts)[..]
        && (senders, receivers) == (other, one)
    {
        let smaller = if other.len() < one.len() { other } else { one };
        return names(smaller.iter().copied());
    }
    targets_in_words(value)
}

fn names<'a>(nodes: impl Iterator<Item = &'a Datum>) -> String {
    let name = |node: &Datum| node.as_name().map_or_else(|| node.to_string(), str::to_owned);
    nodes.map(name).collect::<Vec<_>>().join(", ")
}

/// Such as `the clock of n1 is 200ms behind`.
fn skew((node, offset): &(Datum, Datum)) -> String {
    let node = names([node].into_iter());
    let Datum::Int(offset) = offset else { return format!("{node} {offset}") };
    format!(
        "the clock of {node} is {} {}",
        show_duration(offset.unsigned_abs()),
        if *offset < 0 { "behind" } else { "ahead" }
    )
}

/// Links, with the senders that have the same receivers together.
fn grouped(links: &[Datum]) -> Vec<(Vec<&Datum>, Vec<&Datum>)> {
    let mut pairs: Vec<(&Datum, &Datum)> = links.iter().filter_map(Datum::as_pair).collect();
    pairs.sort_unstable();
    let mut groups: Vec<(Vec<&Datum>, Vec<&Datum>)> = Vec::new();
    for of_sender in pairs.chunk_by(|one, other| one.0 == other.0) {
        let receivers: Vec<&Datum> = of_sender.iter().map(|(_, to)| *to).collect();
        match groups.iter_mut().find(|(_, others)| *others == receivers) {
            Some((senders, _)) => senders.push(of_sender[0].0),
            None => groups.push((vec![of_sender[0].0], receivers)),
        }
    }
    groups
}

fn by_sender(links: &[Datum], verb: &str) -> String {
    let clause = |(senders, receivers): (Vec<&Datum>, Vec<&Datum>)| {
        format!("{} {verb} {}", names(senders.into_iter()), names(receivers.into_iter()))
    };
    grouped(links).into_iter().map(clause).collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn only_a_partition_with_two_sides_goes_by_its_smaller_side() {
        let short = |cuts: &[(&str, &str)]| {
            let value = serde_json::json!({ "shape": "any", "cuts": cuts }).to_string();
            targets_in_short(&serde_json::from_str(&value).unwrap())
        };
        assert_eq!(short(&[("a", "c"), ("b", "c"), ("c", "a"), ("c", "b")]), "c");
        assert_eq!(short(&[("a", "c"), ("b", "c")]), "a, b cannot reach c");
    }

    #[test]
    fn the_words_for_any_partition_of_three_nodes_name_exactly_its_links() {
        let all = [("a", "b"), ("a", "c"), ("b", "a"), ("b", "c"), ("c", "a"), ("c", "b")];
        for chosen in 1..1 << all.len() {
            let cuts: BTreeSet<_> =
                (0..).zip(all).filter(|(bit, _)| chosen >> bit & 1 == 1).map(|it| it.1).collect();
            let value = serde_json::json!({ "shape": "any", "cuts": cuts }).to_string();
            let words = targets_in_words(&serde_json::from_str(&value).unwrap());
            let clauses =
                words.split("; ").map(|clause| clause.split_once(" cannot reach ").unwrap());
            let named = clauses.flat_map(|(from, to)| {
                from.split(", ").flat_map(move |from| to.split(", ").map(move |to| (from, to)))
            });
            assert_eq!(named.collect::<BTreeSet<_>>(), cuts, "{words}");
        }
    }
}
