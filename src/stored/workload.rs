//! Workload files. Quorate writes a `version` into each. A file without one is a user's, or from release 0.4.0 or an
//! earlier one. Only what those releases wrote themselves counts as a sign of its age.

use std::borrow::Cow;
use std::fs;
use std::path::Path;

use serde_json::Value as Json;
use toml_edit::{DocumentMut, InlineTable, Item, TableLike, value};

use crate::run::simulator_of;
use crate::{NewerVersion, names};

/// The version that is written.
pub const VERSION: i64 = 1;

/// The revision of the simulator in release 0.2.0.
const SIMULATOR_OF_0_2: u64 = 3;

/// The text of the workload at `path`, in today's format. Unless something is added, all lines keep their numbers.
pub fn migrate<'t>(text: &'t str, path: &Path) -> Result<Cow<'t, str>, NewerVersion> {
    // The reader of workloads reports what is wrong with it.
    let Ok(mut file) = text.parse::<DocumentMut>() else { return Ok(text.into()) };
    if let Some(version) = file.get("version") {
        return match version.as_integer() {
            Some(found) if found > VERSION => Err(NewerVersion(format!(
                "written by a newer version of quorate: found format version {found}; expected at most {VERSION}. \
                 Upgrade quorate to read it"
            ))),
            _ => Ok(text.into()),
        };
    }
    let before = file.to_string();
    rename(&mut file);
    drop_idle_settings(&mut file);
    keep_query(&mut file);
    keep_ballots(&mut file, path);
    keep_expectation(&mut file, path);
    keep_steps(&mut file, path);
    keep_durable_setting(&mut file, path);
    require_downtime(&mut file);
    let after = file.to_string();
    Ok(if after == before { text.into() } else { after.into() })
}

/// Whether this text is the beginning of a workload that `shrink`, `prove` or `explain` has saved.
pub fn is_reproduction(text: &str) -> bool {
    /// Parts of the `about` that they have written, in any release.
    const REPRODUCTIONS: [&str; 6] = [
        "shrunk from ",
        "Found by exhaustive exploration",
        " in the model of ",
        "The smallest part of ",
        "Found by trying every",
        "from quorate explain",
    ];
    // Only a version, a name and a seed may come before it.
    let about = text.lines().take(4).find_map(|line| line.strip_prefix("about = "));
    about.is_some_and(|about| REPRODUCTIONS.iter().any(|phrase| about.contains(phrase)))
}

fn cluster(file: &mut DocumentMut) -> Option<&mut dyn TableLike> {
    file.get_mut("cluster")?.as_table_like_mut()
}

fn field<'f>(file: &'f DocumentMut, table: &str, name: &str) -> Option<&'f Item> {
    file.get(table)?.get(name)
}

fn protocol(file: &DocumentMut) -> &str {
    field(file, "cluster", "protocol").and_then(Item::as_str).unwrap_or("abd")
}

/// Replaces a string, if that changes it.
fn edit(item: Option<&mut Item>, change: impl FnOnce(&str) -> String) {
    let Some(old) = item.and_then(Item::as_value_mut) else { return };
    if let Some(new) = old.as_str().map(change).filter(|new| old.as_str() != Some(new)) {
        let decor = old.decor().clone();
        *old = new.into();
        *old.decor_mut() = decor;
    }
}

/// Gives the fields, values and steps of dff405d today's names. No later release has used one of those names again.
fn rename(file: &mut DocumentMut) {
    let current = |name: &str| names::value(name).to_owned();
    edit(file.get_mut("expect"), current);
    edit(file.get_mut("script"), |script| script.split_inclusive('\n').map(step).collect());
    for table in ["maelstrom", "http"] {
        let table = file.get_mut(table).and_then(Item::as_table_like_mut);
        edit(table.and_then(|table| table.get_mut("promise")), current);
    }
    let Some(cluster) = cluster(file) else { return };
    for (old, new) in names::SETTINGS {
        // If the file has both, the old one is an unknown field.
        if !cluster.contains_key(new)
            && let Some(setting) = cluster.remove(old)
        {
            cluster.insert(new, setting);
        }
    }
    for name in ["contact", "mutant"] {
        edit(cluster.get_mut(name), current);
    }
}

/// A line of a script with today's names. Only its first word, and the word before the sender of a message, are names.
fn step(line: &str) -> String {
    let (code, comment) = line.split_at(line.find('#').unwrap_or(line.len()));
    let spaced = code.replace("->", " -> ");
    let mut words: Vec<&str> = spaced.split_whitespace().collect();
    let before = words.clone();
    let message = words.iter().position(|word| *word == "->").filter(|arrow| *arrow > 2);
    for place in [Some(0), message.map(|arrow| arrow - 2)].into_iter().flatten() {
        if let Some(word) = words.get_mut(place) {
            *word = names::in_script(word);
        }
    }
    if words == before {
        return line.to_owned();
    }
    format!("{}{}{comment}", words.join(" "), &code[code.trim_end().len()..])
}

/// dff405d stored two settings with sloppy quorums, although they had no effect.
fn drop_idle_settings(file: &mut DocumentMut) {
    if protocol(file) == "sloppy" {
        let is_stored = is_stored(file);
        let Some(cluster) = cluster(file) else { return };
        for name in ["read_repair", "write_back"] {
            if is_stored || cluster.get(name).and_then(Item::as_bool) == Some(false) {
                cluster.remove(name);
            }
        }
    }
}

/// Whether it has fields that every release writes, and that people hardly ever give together.
fn is_stored(file: &DocumentMut) -> bool {
    [
        ("cluster", "write_back"),
        ("clients", "settle"),
        ("network", "duplication"),
        ("disk", "fsync"),
    ]
    .iter()
    .all(|(table, name)| field(file, table, name).is_some())
}

/// Before 0.2.0, a write of ABD queried a write quorum, and later releases store their `query`. The steps of a script
/// depend on it, so every release has given that variant to a script which names none.
fn keep_query(file: &mut DocumentMut) {
    let setting = |name| field(file, "cluster", name);
    let is_stored =
        is_stored(file) && setting("missing_value").is_some() && setting("digests").is_some();
    let [r, w] = ["r", "w"].map(|name| setting(name).and_then(Item::as_integer));
    let has_no_effect = r == w
        && ["read_quorums", "quorum_system", "read_level"]
            .iter()
            .all(|name| setting(name).is_none())
        && setting("mutant").is_none()
        && setting("contact").and_then(Item::as_str) != Some("random-quorum");
    if protocol(file) == "abd"
        && (is_stored || file.contains_key("script"))
        && !has_no_effect
        && let Some(cluster) = cluster(file)
    {
        cluster.entry("query").or_insert(value("write-quorum"));
    }
}

/// Before 0.2.0, CASPaxos had a ballot for each request, and later releases store their `batching`. It also had other
/// timers, so a step of a script that was generated for it may be impossible.
fn keep_ballots(file: &mut DocumentMut, path: &Path) {
    if protocol(file) != "caspaxos" || field(file, "cluster", "batching").is_some() {
        return;
    }
    let about = file.get("about").and_then(Item::as_str).unwrap_or_default();
    if ["A minimal reproduction", "Found by exhaustive"]
        .iter()
        .any(|start| about.starts_with(start))
    {
        edit(file.get_mut("script"), |script| format!("{script}\nlenient"));
    }
    if is_of_run_before_0_2(path)
        && let Some(cluster) = cluster(file)
    {
        cluster.insert("batching", value(false));
    }
}

/// Before 0.2.0, most stale reads were called lost writes. Expecting a stale read includes those.
fn keep_expectation(file: &mut DocumentMut, path: &Path) {
    if file.get("expect").and_then(Item::as_str) == Some("lost-write")
        && (is_of_run_before_0_2(path) || is_of_campaign_before_0_2(path))
    {
        edit(file.get_mut("expect"), |_| "stale-read".to_owned());
    }
}

/// Runs of 0.3.0 and earlier have ignored the word `nodetool` in a runbook, and later ones store none.
fn keep_steps(file: &mut DocumentMut, path: &Path) {
    const WORD: &str = "nodetool";
    let without = |line: &str| match line.to_ascii_lowercase().find(WORD) {
        Some(at) if !line[..at].contains('#') => {
            [&line[..at], line[at + WORD.len()..].trim_start()].concat()
        }
        _ => line.to_owned(),
    };
    if path.ends_with("workload.toml") && path.with_file_name("history.jsonl").exists() {
        edit(file.get_mut("runbook"), |runbook| {
            runbook.split('\n').map(without).collect::<Vec<_>>().join("\n")
        });
    }
}

/// Up to 0.4.0, three databases were started with a safer setting than the default of their vendor.
fn keep_durable_setting(file: &mut DocumentMut, path: &Path) {
    let is_of_run =
        path.ends_with("workload.toml") && path.with_file_name("history.jsonl").exists();
    let is_of_campaign =
        path.parent().is_some_and(|dir| dir.with_file_name("campaign.json").exists());
    let text = |name| field(file, "system", name).and_then(Item::as_str);
    if !(is_of_run || is_of_campaign || file.contains_key("finding")) || text("url").is_some() {
        return;
    }
    let nodes = field(file, "cluster", "nodes").and_then(Item::as_integer).unwrap_or(3);
    let replicas = text("rf").and_then(|rf| rf.parse().ok()).unwrap_or(nodes.min(3));
    let (name, old) = match text("name").and_then(|name| name.split('@').next()) {
        Some("cassandra") => ("commitlog_sync", "batch".to_owned()),
        Some("redis" | "redis-cluster") => ("appendonly", "yes".to_owned()),
        Some("kafka") if text("write").is_none_or(|mode| mode == "all") => {
            ("min.insync.replicas", (replicas / 2 + 1).to_string())
        }
        _ => return,
    };
    let settings = file["system"]["settings"].or_insert(value(InlineTable::new()));
    if let Some(settings) =
        settings.as_table_like_mut().filter(|all| !all.contains_key(&format!("server.{name}")))
    {
        settings.entry(name).or_insert(value(old));
    }
}

/// Up to 0.4.0, the limit on downtime was in the table `system`.
fn require_downtime(file: &mut DocumentMut) {
    let system = file.get_mut("system").and_then(Item::as_table_like_mut);
    if let Some(limit) = system.and_then(|system| system.remove("max_downtime"))
        && let Some(required) =
            file.entry("require").or_insert(toml_edit::table()).as_table_like_mut()
    {
        required.entry("max_downtime").or_insert(limit);
    }
}

fn is_of_run_before_0_2(path: &Path) -> bool {
    let run = path.parent().filter(|_| path.ends_with("workload.toml"));
    run.and_then(simulator_of).is_some_and(|revision| revision < SIMULATOR_OF_0_2)
}

fn is_of_campaign_before_0_2(path: &Path) -> bool {
    let Some(dir) = path.parent().filter(|dir| dir.ends_with("workloads")) else { return false };
    let manifest = fs::read(dir.with_file_name("campaign.json")).unwrap_or_default();
    serde_json::from_slice::<Json>(&manifest)
        .is_ok_and(|manifest| manifest["quorate"].as_str().is_some_and(|by| by.starts_with("0.1.")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn migrated(text: &str) -> String {
        migrate(text, Path::new("w.toml")).unwrap().into_owned()
    }

    const STORED: &str = "[clients]\nsettle = '1s'\n[network]\nduplication = 0.0\n[disk]\nfsync = true\n\
        [cluster]\nr = 4\nw = 2\nwrite_back = true\nmissing_value = 'wait'\ndigests = false\n";

    #[test]
    fn no_expectation_makes_a_file_old() {
        for expect in ["violation", "stale-read", "lost-write", "promise"] {
            let text = format!("expect = '{expect}'\r\n[cluster]\nnodes = 5\nr = 4 # most\nw = 2");
            assert_eq!(migrated(&text), text);
        }
    }

    #[test]
    fn only_a_stored_file_without_a_version_and_a_query_gets_the_first_variant() {
        assert_eq!(migrated(STORED), format!("{STORED}query = \"write-quorum\"\n"));
        for text in [format!("version = 1\n{STORED}"), format!("{STORED}query = 'read-quorum'\n")] {
            assert_eq!(migrated(&text), text);
        }
    }

    #[test]
    fn a_newer_version_is_refused() {
        let error = migrate(&format!("version = {}", VERSION + 1), Path::new("")).unwrap_err();
        assert!(error.0.contains("a newer version"), "{error}");
    }

    #[test]
    fn a_node_or_a_comment_keeps_a_name_that_a_message_had() {
        for (old, new) in [
            ("patience 5s\n", "timeout 5s\n"),
            ("deliver vote vote -> here # vote\n", "deliver vote-granted vote -> here # vote\n"),
            ("deliver all beat a->b", "deliver all heartbeat a -> b"),
            ("  deliver   here -> vote\n", "  deliver   here -> vote\n"),
            ("crash here", "crash here"),
        ] {
            assert_eq!(step(old), new);
        }
    }
}
