//! Compares the members of a cluster before they are counted. Members that disagree on what the cluster is may serve for months,
//! and only stop at the first failure.

use quorate_databases::cluster::Unknown;

use crate::process::Process;
use crate::tree::Tree;

/// A value without quotes and spaces. The order of a list does not count.
pub(crate) fn plain(value: &Tree) -> Tree {
    let text = value.text().to_ascii_lowercase();
    let mut items: Vec<&str> =
        text.split([',', ' ', '\n', '"', '\'']).filter(|item| !item.is_empty()).collect();
    items.sort_unstable();
    if value.exists() { value.with_text(&items.join(",")) } else { value.clone() }
}

/// The unknown for a member whose value is not the one that most have. A missing value stands for the `default`.
pub(crate) fn same<'a>(
    what: &str,
    default: &str,
    values: impl IntoIterator<Item = (&'a Process, Tree)>,
) -> Option<Unknown> {
    let all: Vec<(&Process, Tree)> = values.into_iter().collect();
    let text =
        |value: &Tree| if value.exists() { value.text().to_owned() } else { default.to_owned() };
    let count = |value: &Tree| all.iter().filter(|(_, other)| text(other) == text(value)).count();
    let (usual, expected) = all.iter().rev().max_by_key(|(_, value)| count(value))?;
    let (Process { name, .. }, value) =
        all.iter().find(|(_, value)| text(value) != text(expected))?;
    let assumed =
        format!("{name} and {} are one cluster, since they differ in their {what}", usual.name);
    let remedy = format!("give {name} the same {what} as {}", usual.name);
    Some(value.doubt(assumed, remedy).keyed(format!("same {what} {name}")))
}

/// The unknown for two members with one identity. A value that is missing, or that a variable gives, may be any.
pub(crate) fn distinct<'a>(
    what: &str,
    values: impl IntoIterator<Item = (&'a Process, Tree)>,
) -> Option<Unknown> {
    let mut seen = Vec::<(&String, Tree)>::new();
    for (process, value) in values {
        if value.text().is_empty() || value.text().contains(['$', '{', '%']) {
            continue;
        }
        // A script may give each instance another value.
        let is_fixed = process.has_usual_command() && process.files.is_empty();
        for name in process.instances.iter().take(if is_fixed { 2 } else { 1 }) {
            if let Some((other, _)) =
                seen.iter().find(|(other, own)| own.is(value.text()) && *other != name)
            {
                let assumed =
                    format!("{other} and {name} are two members, since they have the same {what}");
                let unknown = value.doubt(assumed, format!("give {name} its own {what}"));
                return Some(unknown.keyed(format!("distinct {what} {name}")));
            }
            seen.push((name, value.clone()));
        }
    }
    None
}

/// The unknown for a member whose identity is not the one that a list of `entries` has for its host.
pub(crate) fn listed(
    process: &Process,
    (what, own): (&str, &Tree),
    entries: &[(&str, &str)],
) -> Option<Unknown> {
    let (expected, _) = entries.iter().find(|(_, host)| process.is_at(host))?;
    let is_literal = |text: &str| !text.is_empty() && !text.contains(['$', '{', '%']);
    let is_own = |(id, host): &(&str, &str)| own.is(id) && process.is_at(host);
    let is_wrong = process.instances.len() == 1
        && is_literal(own.text())
        && is_literal(expected)
        && !entries.iter().any(is_own);
    is_wrong.then(|| {
        let assumed =
            format!("{} joins, since the list of members has another {what} for it", process.name);
        own.doubt(assumed, format!("give it the {what} {expected}"))
            .keyed(format!("listed {what} {}", process.name))
    })
}
