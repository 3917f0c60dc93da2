//! Old names of anomalies, engines, formats and models, as certificates and other stored results have them.

/// Names of release dff405d, each with today's.
const RENAMED: [(&str, &str); 4] = [
    ("phantom-value", "unwritten-value"),
    ("frontier", "breadth-first"),
    ("etcd-log", "jepsen-log"),
    ("append-list", "append-only-list"),
];

/// Today's name for a name of any release.
pub(crate) fn current(name: &str) -> &str {
    RENAMED.iter().find(|(old, _)| *old == name).map_or(name, |(_, new)| new)
}
