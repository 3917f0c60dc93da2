//! Settings of databases as release dff405d accepted them.

/// Today's name and value of a setting that a system with `n` replicas does not know; `None` if it has no effect.
pub(crate) fn setting(system: &str, n: u16, name: &str, value: &str) -> Option<(String, String)> {
    let word = value.to_ascii_lowercase();
    let is_level = matches!(name, "read" | "write");
    let (name, value) = match (system, name, word.as_str()) {
        ("cassandra", "blocking-repair", "on") => ("read_repair", "BLOCKING".to_owned()),
        // Scylla always repairs before a read returns.
        ("scylla", "blocking-repair", "on") => return None,
        ("redis", "write", "0") => (name, "async".to_owned()),
        ("hdfs", "read", "tail") => (name, "active".to_owned()),
        ("hdfs", "read", "any") => (name, "observer".to_owned()),
        // Every way to write a number of replicas stood for that number, in each of these systems.
        ("cassandra" | "scylla", ..) if is_level => {
            let level = match count(&word, n) {
                Some(count) if count == n => "ALL",
                Some(count) if count == n / 2 + 1 => "QUORUM",
                Some(count @ 1..=3) => ["ONE", "TWO", "THREE"][usize::from(count) - 1],
                _ => value,
            };
            (name, level.to_owned())
        }
        ("riak" | "dynamo" | "voldemort" | "glusterfs", ..) if is_level => {
            (name, count(&word, n).map_or_else(|| value.to_owned(), |count| count.to_string()))
        }
        _ => (name, value.to_owned()),
    };
    Some((name.to_owned(), value))
}

fn count(word: &str, n: u16) -> Option<u16> {
    match word.trim_start_matches("local_") {
        "one" => Some(1),
        "two" => Some(2),
        "three" => Some(3),
        "quorum" => Some(n / 2 + 1),
        "all" => Some(n),
        number => number.parse().ok(),
    }
}
