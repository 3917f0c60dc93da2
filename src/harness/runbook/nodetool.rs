//! Translates a command of `nodetool` into a step, by the vendor's grammar and defaults. What has no step is refused.
//!
//! A command that works on one node needs that node. Others stand for a run on every node.

use crate::support::wording::list;

/// The options of every command that only say how to log in. Each has a value.
const LOGIN: &str = "-p --port -u --username -pw --password -pwf --password-file";

/// The nodes that a command runs on.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reach {
    One,
    /// All, unless one is named.
    Any,
    /// The step does not exist for a single node.
    All,
}

struct Command {
    name: &'static str,
    step: &'static str,
    reach: Reach,
    /// The options that do not change its effect on the data, without and with a value.
    harmless: [&'static str; 2],
}

const COMMANDS: [Command; 8] = [
    Command { name: "cleanup", step: "cleanup", reach: Reach::Any, harmless: ["", "-j --jobs"] },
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
    flags: Vec<&'w str>,
    arguments: Vec<&'w str>,
}

impl<'w> Line<'w> {
    fn read(words: &[&'w str]) -> Result<Self, String> {
        let mut line = Self::default();
        let mut words = words.iter().flat_map(|word| word.splitn(2, '='));
        while let Some(word) = words.next() {
            let mut value = || words.next().ok_or(format!("`{word}` lacks its value"));
            match line.command {
                _ if word == "--" || word == "node" => {}
                _ if has("-h --host", word) => line.host = Some(value()?),
                _ if has(LOGIN, word) => drop(value()?),
                None => {
                    let name = word;
                    line.command = Some(COMMANDS.iter().find(|command| command.name == name).ok_or_else(|| {
                        format!("no step has the meaning of `nodetool {name}`; expected {}, or a step without `nodetool`", list(&COMMANDS.map(|command| command.name)))
                    })?);
                }
                Some(command) if has(command.harmless[0], word) => line.flags.push(word),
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

    fn has_flag(&self, names: &str) -> bool {
        self.flags.iter().any(|flag| has(names, flag))
    }
}

/// The step for the words that follow `nodetool`.
pub(super) fn step(words: &[&str]) -> Result<String, String> {
    let end = words.iter().position(|word| *word == "while").unwrap_or(words.len());
    let line = Line::read(&words[..end])?;
    let Command { name, step, reach, .. } = *line.command.ok_or("`nodetool` lacks its command")?;
    line.check_scope(name)?;
    let node = line.host.or(line.arguments.iter().copied().find(|word| is_node(word)));
    let text = match (name, node, &line.arguments[..]) {
        ("repair", ..) if !line.has_flag("-full --full") => {
            return Err("without --full, Cassandra's repair is incremental: it skips data that is marked as repaired, even for a node that has lost it. \
                        Scylla's skips tablets. Expected `nodetool repair --full`, or the step `repair`".to_owned());
        }
        ("repair", None, _) if line.has_flag("-force --force") => "repair".to_owned(),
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
            ]
            .choose(rng)
            .unwrap();
            assert!(of(&format!("{text} {other}")).is_err(), "{text} {other}");
        }
    }
}
