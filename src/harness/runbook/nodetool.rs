//! Translates a command of `nodetool` into a step, by the vendor's grammar and defaults. What has no step is refused.
//!
//! A command that works on one node needs that node. Others stand for a run on every node.

use crate::support::wording::list;

/// The options of every command that only say how to log in. Each has a value.
const LOGIN: &str = "-p --port -u --username -pw --password -pwf --password-file";

const CLUSTER_REPAIR: &str = "cluster repair";
const INCREMENTAL_MODE: &str = "--incremental-mode";

/// Whose `nodetool` it is. The same words repair different data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Nodetool {
    Cassandra,
    /// Its keyspaces have tablets by default.
    Scylla,
}

/// The nodes that a command runs on.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reach {
    One,
    /// All, unless one is named.
    Any,
    /// The step does not exist for a single node.
    All,
    /// Any node does it for the whole cluster.
    Cluster,
}

struct Command {
    name: &'static str,
    step: &'static str,
    reach: Reach,
    /// The options that do not change its effect on the data, without and with a value.
    harmless: [&'static str; 2],
}

const COMMANDS: [Command; 9] = [
    Command { name: "cleanup", step: "cleanup", reach: Reach::Any, harmless: ["", "-j --jobs"] },
    Command { name: CLUSTER_REPAIR, step: "repair all", reach: Reach::Cluster, harmless: ["", ""] },
    Command {
        name: "compact",
        step: "compact",
        reach: Reach::All,
        harmless: ["-s --split-output", ""],
    },
    Command {
        name: "decommission",
        step: "remove-member",
        reach: Reach::One,
        harmless: ["-f --force", ""],
    },
    Command { name: "drain", step: "stop", reach: Reach::One, harmless: ["", ""] },
    Command { name: "rebuild", step: "rebuild", reach: Reach::Any, harmless: ["", ""] },
    Command { name: "removenode", step: "remove-dead", reach: Reach::Any, harmless: ["", ""] },
    Command {
        name: "repair",
        step: "repair all",
        reach: Reach::All,
        harmless: [
            "-full --full -force --force -pr --partitioner-range -seq --sequential -dcpar --dc-parallel -tr --trace -os --optimise-streams",
            "-j --job-threads",
        ],
    },
    Command { name: "snapshot", step: "back-up", reach: Reach::One, harmless: ["", "-t --tag"] },
];

fn has(names: &str, word: &str) -> bool {
    names.split(' ').any(|name| name == word)
}

fn is_node(word: &str) -> bool {
    word.strip_prefix('n').is_some_and(|number| number.parse::<u16>().is_ok())
}

/// The parts of a command line.
#[derive(Default)]
struct Line<'w> {
    command: Option<&'static Command>,
    host: Option<&'w str>,
    keyspace: Option<&'w str>,
    incremental_mode: Option<&'w str>,
    flags: Vec<&'w str>,
    arguments: Vec<&'w str>,
}

impl<'w> Line<'w> {
    fn read(words: &[&'w str]) -> Result<Self, String> {
        let mut line = Self::default();
        let mut words = words.iter().copied().take_while(|word| *word != "while");
        while let Some(whole) = words.next() {
            let (word, mut joined) =
                whole.split_once('=').map_or((whole, None), |(name, value)| (name, Some(value)));
            let mut value = || {
                joined.take().or_else(|| words.next()).ok_or(format!("`{word}` lacks its value"))
            };
            match line.command {
                _ if word == "--" || word == "node" => {}
                _ if has("-h --host", word) => line.host = Some(value()?),
                _ if has(LOGIN, word) => drop(value()?),
                None => {
                    let name = match word {
                        "cluster" => format!("{word} {}", value()?),
                        _ => word.to_owned(),
                    };
                    line.command = Some(COMMANDS.iter().find(|command| command.name == name).ok_or_else(|| {
                        format!("no step has the meaning of `nodetool {name}`; expected {}, or a step without `nodetool`", list(&COMMANDS.map(|command| command.name)))
                    })?);
                }
                Some(command) if has(command.harmless[0], word) => line.flags.push(word),
                Some(command) if command.name == CLUSTER_REPAIR && word == INCREMENTAL_MODE => {
                    line.incremental_mode = Some(value()?);
                }
                Some(_) if has("-ks --keyspace", word) => line.keyspace = Some(value()?),
                Some(command) if has(command.harmless[1], word) => drop(value()?),
                Some(Command { name, step, .. }) if word.starts_with('-') => {
                    let step = step.split(' ').next().unwrap_or_default();
                    return Err(format!(
                        "`{word}` may change what `nodetool {name}` does; expected no such option, or the step `{step}`"
                    ));
                }
                Some(_) => line.arguments.push(word),
            }
            if joined.is_some() {
                return Err(format!("`{word}` takes no value; expected it without one"));
            }
        }
        Ok(line)
    }

    /// A runbook is about one keyspace of an application, with all its tables, and each step ends before the next begins.
    fn check_scope(&self, name: &str) -> Result<(), String> {
        let is_plain = |word: &&str| {
            word.chars().all(|letter| letter.is_alphanumeric() || "_-.".contains(letter))
        };
        if let Some(word) = self.arguments.iter().copied().find(|word| !is_plain(word)) {
            return Err(format!(
                "`{word}` means something to the shell; expected only the command, which must end before the next step"
            ));
        }
        let mut names = self
            .arguments
            .iter()
            .copied()
            .filter(|word| !is_node(word) && name != "rebuild")
            .chain(self.keyspace);
        match (names.next(), names.next()) {
            (Some(keyspace), _) if keyspace == "system" || keyspace.starts_with("system_") => {
                Err(format!(
                    "{keyspace} has no data of an application; expected the keyspace that the runbook is about, or none"
                ))
            }
            (_, Some(table)) => {
                Err(format!("naming {table} leaves out other tables; expected at most a keyspace"))
            }
            _ => Ok(()),
        }
    }

    /// The node that it runs on, if it names one. The argument of `removenode` is another node.
    fn node(&self, name: &str) -> Result<Option<&'w str>, String> {
        let arguments = self.arguments.iter().copied().filter(|word| is_node(word));
        let mut nodes = self.host.into_iter().chain(arguments);
        match (nodes.next(), nodes.next()) {
            (Some(host), Some(dead)) if name == "removenode" && host == dead => {
                Err(format!("{dead} cannot remove itself; expected a node that is up after -h"))
            }
            (Some(one), Some(other)) if name != "removenode" && one != other => Err(format!(
                "`nodetool {name}` runs on one node, not on {one} and {other}; expected a step for each"
            )),
            (node, _) => Ok(node),
        }
    }

    fn has_flag(&self, names: &str) -> bool {
        self.flags.iter().any(|flag| has(names, flag))
    }
}

/// Refuses a repair that this vendor lacks, or that skips its keyspaces. Other commands mean the same for both.
pub(super) fn check_vendor(words: &[&str], vendor: Nodetool) -> Result<(), String> {
    match (vendor, Line::read(words)?.command.map(|command| command.name)) {
        (Nodetool::Scylla, Some("repair")) => {
            Err("even with --full, Scylla's `nodetool repair` skips keyspaces with tablets, which are the default; \
                 expected `nodetool cluster repair`, or for a keyspace without tablets the step `repair all`".to_owned())
        }
        (Nodetool::Cassandra, Some(CLUSTER_REPAIR)) => {
            Err("only Scylla has `nodetool cluster repair`; expected `nodetool repair --full`".to_owned())
        }
        _ => Ok(()),
    }
}

/// Whether it is a repair that is incremental in some releases of Scylla, and full in others.
pub(super) fn leaves_mode_open(words: &[&str]) -> bool {
    Line::read(words).is_ok_and(|line| {
        line.command.is_some_and(|command| command.name == CLUSTER_REPAIR)
            && line.incremental_mode.is_none()
    })
}

/// The step for the words that follow `nodetool`.
pub(super) fn step(words: &[&str]) -> Result<String, String> {
    const SKIPS: &str =
        "it skips data that is marked as repaired, even for a node that has lost it";
    let end = words.iter().position(|word| *word == "while").unwrap_or(words.len());
    let line = Line::read(words)?;
    let Command { name, step, reach, .. } = *line.command.ok_or("`nodetool` lacks its command")?;
    line.check_scope(name)?;
    let node = line.node(name)?;
    // With -pr, each node repairs only its own ranges. Even with --force, nobody then repairs those of a node that is down.
    let skips_dead_nodes =
        line.has_flag("-force --force") && !line.has_flag("-pr --partitioner-range");
    let text = match (name, node, &line.arguments[..]) {
        ("repair", ..) if !line.has_flag("-full --full") => {
            return Err(format!(
                "without --full, Cassandra's repair is incremental: {SKIPS}. Expected `nodetool repair --full`, or the step `repair`"
            ));
        }
        ("repair", None, _) if skips_dead_nodes => "repair".to_owned(),
        _ if line.incremental_mode.is_some_and(|mode| !has("full disabled", mode)) => {
            return Err(format!(
                "an incremental repair is refused: {SKIPS}. Expected {INCREMENTAL_MODE} full or disabled"
            ));
        }
        _ if reach == Reach::Cluster => step.to_owned(),
        ("removenode", _, [dead]) => format!("{step} {dead}"),
        ("removenode", ..) => {
            return Err(
                "expected the name of the dead node, as in `nodetool removenode n2`".to_owned()
            );
        }
        ("rebuild", _, [source]) => {
            format!("{step} {} from {source}", line.host.unwrap_or_default())
        }
        ("rebuild", ..) => {
            return Err("without a source, nodes may copy from their empty neighbours; expected one data centre, as in `nodetool rebuild eu`, or the step `rebuild`".to_owned());
        }
        (_, None, _) if reach == Reach::One => {
            return Err(format!(
                "`nodetool {name}` works on one node; expected that node, as in `nodetool -h n1 {name}`"
            ));
        }
        (_, Some(node), _) if reach == Reach::All => {
            return Err(format!(
                "`nodetool {name}` on {node} leaves out the keys of other nodes; expected no node, for a run on each"
            ));
        }
        (_, node, _) => format!("{step} {}", node.unwrap_or_default()),
    };
    Ok(text.split_whitespace().chain(words[end..].iter().copied()).collect::<Vec<_>>().join(" "))
}

#[cfg(test)]
mod tests {
    use rand::seq::{IndexedRandom as _, SliceRandom as _};

    use super::*;
    use crate::support::rng::Seed;

    #[test]
    fn harmless_options_change_nothing_in_any_order_and_others_are_refused() {
        let rng = &mut Seed(1).fork("nodetool");
        for _ in 0..500 {
            let (command, parts, expected): (_, &[&str], _) = *[
                ("repair", &["--full", "-pr", "-j 2"][..], "repair all"),
                ("repair", &["-full", "--force", "shop"], "repair"),
                ("repair", &["--full", "-force", "--partitioner-range"], "repair all"),
                ("cluster repair", &["-h n2", "--incremental-mode=full", "-ks shop"], "repair all"),
                ("rebuild", &["-ks shop", "-- eu"], "rebuild from eu"),
                ("rebuild", &["--host=n4", "eu"], "rebuild n4 from eu"),
                ("cleanup", &["shop", "--jobs 1"], "cleanup"),
                ("drain", &["-h n2"], "stop n2"),
                ("removenode", &["-h n1", "n2"], "remove-dead n2"),
            ]
            .choose(rng)
            .unwrap();
            let mut parts = [parts, &["-u admin", "-p 7199"]].concat();
            parts.shuffle(rng);
            let text = format!("{command} {}", parts.join(" "));
            let of = |text: &str| step(&text.split(' ').collect::<Vec<_>>());
            assert_eq!(of(&text).as_deref(), Ok(expected), "{text}");
            assert_eq!(
                of(&format!("{text} while serving")),
                Ok(format!("{expected} while serving"))
            );
            let other = [
                "-local",
                "-dc eu",
                "-st 0",
                "--skip-flush",
                "&",
                "-ks system_auth",
                "shop orders",
                "--full=false",
                "--incremental-mode incremental",
                "n5 n6",
            ]
            .choose(rng)
            .unwrap();
            assert!(of(&format!("{text} {other}")).is_err(), "{text} {other}");
        }
    }
}
