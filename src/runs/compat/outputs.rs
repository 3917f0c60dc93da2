//! Recognises outputs that have no format version.

/// Parts of the `about` that `shrink`, `prove` and `explain` have given their workloads, in any release.
const REPRODUCTIONS: [&str; 6] = [
    "shrunk from ",
    "Found by exhaustive exploration",
    " in the model of ",
    "The smallest part of ",
    "Found by trying every",
    "from quorate explain",
];

/// Whether this text is the beginning of a workload that `shrink`, `prove` or `explain` has saved.
pub fn is_reproduction(text: &str) -> bool {
    // Only a name and a seed may come before it.
    let about = text.lines().take(3).find_map(|line| line.strip_prefix("about = "));
    about.is_some_and(|about| REPRODUCTIONS.iter().any(|phrase| about.contains(phrase)))
}
