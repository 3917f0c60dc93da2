//! The file of accepted findings. The entries of version 2 have a sentence, but no key.

/// The version that is written.
pub const VERSION: i64 = 3;

/// Whether a sentence of release 5447476 stood for the finding with this key. Rarer sentences only match an equal text.
pub fn stood_for(text: &str, key: &str) -> bool {
    let fact = match text {
        "a failover can lose acknowledged writes" => "failover",
        "losing one disk can lose acknowledged writes" => "one-disk",
        "acknowledged writes can be lost, also with more nodes" => "any-size",
        "a pod that is replaced forgets acknowledged writes, since its data is in no persistent volume" => {
            "no-volume"
        }
        "it is unknown how many nodes the cluster has" => "size",
        "it is unknown whether the other members run" => "other-members",
        "this cluster of the base branch is gone, or is now defined in a way that Quorate does not see" => {
            "gone"
        }
        _ => return key_of_outage(text).is_some_and(|own| own == key),
    };
    // A sentence only named the first of several ways to lose a write.
    key.split(' ').next() == Some(fact)
}

/// The key for "losing 2 nodes stops writes", or for "3 pods may share one machine, whose loss stops reads and writes".
fn key_of_outage(text: &str) -> Option<String> {
    let (cause, stopped) = text.split_once(" stops ")?;
    let stopped = stopped.replace(" and ", "+");
    if let Some((before, _)) = cause.split_once(" pods ") {
        return Some(format!("pods={} stops={stopped}", before.rsplit(' ').next()?));
    }
    let nodes = match cause.strip_prefix("losing ")? {
        "one node" => "1",
        several => several.strip_suffix(" nodes")?,
    };
    Some(format!("nodes={nodes} stops={stopped}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_released_sentence_stands_for_its_key_and_for_no_other() {
        let pairs = [
            ("losing one node stops writes", "nodes=1 stops=writes"),
            ("losing one node stops reads and writes", "nodes=1 stops=reads+writes"),
            ("losing 2 nodes stops writes", "nodes=2 stops=writes"),
            ("3 pods may share one machine, whose loss stops writes", "pods=3 stops=writes"),
            ("an update replaces 2 pods at once, which stops writes", "pods=2 stops=writes"),
            ("a failover can lose acknowledged writes", "failover one-disk"),
            ("losing one disk can lose acknowledged writes", "one-disk"),
        ];
        for (text, own) in pairs {
            for (_, key) in pairs {
                assert_eq!(stood_for(text, key), key == own, "{text}: {key}");
            }
        }
    }
}
