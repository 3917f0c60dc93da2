//! Paths within a repository, and which files are worth reading.

/// Larger files are data, not configuration.
pub const BYTES_MAX: u64 = 4 << 20;

pub fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

pub fn extension(path: &str) -> &str {
    file_name(path).rsplit_once('.').map_or("", |(_, end)| end)
}

pub fn folder(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// The path that one file means by `other`.
pub(super) fn beside(path: &str, other: &str) -> String {
    let mut parts: Vec<&str> =
        if other.starts_with('/') { vec![""] } else { path.split('/').collect() };
    parts.truncate(parts.len() - usize::from(!other.starts_with('/')));
    for part in other.split('/').filter(|part| !["", "."].contains(part)) {
        if part == ".." && parts.last().is_some_and(|last| !["", ".", ".."].contains(last)) {
            parts.pop();
        } else {
            parts.push(part);
        }
    }
    parts.join("/")
}

/// The candidates whose files share the most folders with a path, and of these the closest.
pub fn nearest<T>(
    path: &str,
    candidates: impl IntoIterator<Item = T>,
    path_of: impl Fn(&T) -> &str,
) -> Vec<T> {
    let closeness = |candidate: &T| {
        let other = folder(path_of(candidate));
        (
            folder(path)
                .split('/')
                .zip(other.split('/'))
                .take_while(|(one, other)| one == other)
                .count(),
            other == folder(path),
        )
    };
    let mut all: Vec<T> = candidates.into_iter().collect();
    let best = all.iter().map(closeness).max();
    all.retain(|candidate| Some(closeness(candidate)) == best);
    all
}

pub(super) fn is_dockerfile(path: &str) -> bool {
    let name = file_name(path).to_ascii_lowercase();
    name.contains("dockerfile") || name.starts_with("containerfile")
}

/// The name of the files in a ConfigMap that the repository lacks.
pub(crate) const UNNAMED: &str = "*";

/// Whether a file with this name is worth reading.
pub fn may_describe(path: &str) -> bool {
    const EXTENSIONS: [&str; 23] = [
        "options",
        "jsonnet",
        "libsonnet",
        "cue",
        "nomad",
        "yml",
        "yaml",
        "tf",
        "tfvars",
        "properties",
        "conf",
        "cfg",
        "config",
        "dynamic",
        "cql",
        "toml",
        "env",
        "ini",
        "js",
        "json",
        "sh",
        "txt",
        "out",
    ];
    // A copy for one node, or a template, has a further ending.
    let is_variant = file_name(path)
        .split('.')
        .rev()
        .skip(1)
        .any(|part| ["conf", "cfg", "properties", "yml", "yaml"].contains(&part));
    EXTENSIONS.contains(&extension(path))
        || is_variant
        || file_name(path).starts_with(".env")
        || ["Kustomization", "Makefile", "hosts", "inventory"].contains(&file_name(path))
        || is_dockerfile(path)
}

/// Whether a file is prose or data, in which no client gets its settings.
pub(crate) fn is_documentation(path: &str) -> bool {
    const ENDINGS: &str = "md mdx markdown rst adoc tex txt out log csv tsv svg map lock sum jsonl edn html css patch diff";
    ENDINGS.split(' ').any(|ending| ending.eq_ignore_ascii_case(extension(path)))
        || folder(path).split('/').any(|name| ["doc", "docs"].contains(&name))
        || ["README", "CHANGELOG", "NOTES"].contains(&file_name(path))
}

/// Whether a file is named like a test.
pub(crate) fn is_test(path: &str) -> bool {
    let name = file_name(path);
    // Maven's integration tests have names such as `OrdersIT`.
    let start = name.split('.').next().unwrap_or_default().strip_suffix("IT");
    start.is_some_and(|start| start.ends_with(|letter: char| letter.is_ascii_lowercase()))
        || name.starts_with("test_")
        || ["_test.", ".test.", ".spec.", "_spec.", "Test.", "Tests."]
            .iter()
            .any(|part| name.contains(part))
}
