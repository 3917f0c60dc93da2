//! The ways to name a database, and its own settings as options.

use std::path::Path;

use quorate_commands::request::USUAL_FILE;
use quorate_commands::request::database::is_server_file;
use quorate_databases::driver::{self, Existing};
use quorate_databases::install::release::Release;
use quorate_databases::settings::{DatabaseSetting, Settings, Variant};
use quorate_databases::{MODELLED_SYSTEMS, settings_of};
use quorate_workload::File;

use super::line::{Line, Word};
use crate::cli::builtin::BuiltIn;
use crate::cli::options::named::load;

/// The commands whose first argument is a database.
const OF_A_DATABASE: [&str; 3] = ["explain", "recommend", "init"];
/// The options that name a real cluster, or files that describe one.
const CLUSTERS: [&str; 5] = ["system", "connect", "compose", "kubernetes", "from"];
/// Values of --consistency that are models, even if a database also has a level of that name.
const MODELS: [&str; 4] = ["linearizable", "serializable", "eventual", "none"];

/// The settings of the database that the line names, if it says which one.
pub(super) fn named(line: &Line<'_>) -> Option<&'static Settings> {
    let of_url = |url| Existing::parse(url).ok().and_then(|it| settings_of(it.real.system));
    let of_release = |name: &str| {
        let name = name.split(['@', ',']).next()?;
        Settings::named(name).or_else(|| Some(Variant::named(name)?.0))
    };
    let first = line.positionals().next().filter(|_| OF_A_DATABASE.contains(&line.name()));
    let name = line.value("like").or(first).or(line.value("system"));
    name.and_then(of_release).or_else(|| of_url(line.value("connect")?))
}

/// Whether the line is about a database, rather than about one of the protocols.
pub(super) fn is_named(line: &Line<'_>) -> bool {
    named(line).is_some()
        || line.has(&["like"])
        || line.has(&CLUSTERS) && line.name() != "explain"
        || line.has(&CLUSTERS[1..])
}

/// The name of an installed system for one of its usual names, such as `postgres`; `None` if it needs no translation.
pub(in crate::cli) fn real_name(typed: &str) -> Option<String> {
    let (name, version) = typed
        .split_once('@')
        .map_or((typed, String::new()), |(name, version)| (name, format!("@{version}")));
    let is_known =
        driver::named(name).is_some() || Release::parse(&format!("{name}@1.0.0")).is_ok();
    let system =
        Settings::named(name).and_then(|it| driver::named(it.name)).filter(|_| !is_known)?;
    Some(format!("{}{version}", system.facts().name))
}

/// Whether a name is that of a database, perhaps with a version. Such a name alone never starts a server.
pub(in crate::cli) fn is_database(typed: &str) -> bool {
    let name = typed.split('@').next().unwrap_or_default();
    Settings::named(name).is_some()
        || Variant::named(name).is_some()
        || driver::named(name).is_some()
}

/// Whether a path is a directory or a file of a database, as `--from` reads them, and so no workload.
fn describes_cluster(path: &Path) -> bool {
    let is_toml = || {
        quorate_harness::support::text::read(path)
            .is_ok_and(|text| text.parse::<toml::Table>().is_ok())
    };
    path.is_dir() && !path.join("run.json").exists()
        || path.is_file() && path.extension().is_some_and(|it| it != "toml") && !is_toml()
}

/// The option that a positional argument stands for.
fn option_for(line: &Line<'_>, text: &str) -> Option<&'static str> {
    let path = Path::new(text);
    let is_variant = Variant::named(text).is_some() && !path.exists();
    let is_database = Settings::named(text).is_some() || is_variant;
    // The name of a database means that database. The example of the same name has a folder, as in `existing/redis`.
    let means_database = is_database && line.takes("like");
    let is_workload = !BuiltIn::named(text).is_empty() && !means_database;
    if text.contains("://") && !path.exists() {
        return Some("connect");
    }
    match () {
        () if is_workload && line.name() != "prove"
            || path.is_file() && !describes_cluster(path) =>
        {
            None
        }
        () if is_database && !path.is_file() => line.takes("like").then_some("like"),
        () if path.exists() => {
            describes_cluster(path).then_some("from").filter(|_| line.takes("rf"))
        }
        () => None,
    }
}

/// Lets every command take a database as its first argument or after `--like`, under any of its usual names.
pub(super) fn name_cluster(line: &mut Line<'_>) {
    if OF_A_DATABASE.contains(&line.name()) {
        line.replace(|line, word| {
            let (name, value) = word.as_option()?;
            let is_meant = name == "like"
                || name == "system"
                    && line.name() != "init"
                    && (!line.takes(name) || Settings::named(value?).is_some());
            is_meant.then(|| value.map(|it| vec![Word::Positional(it.to_owned())]))?
        });
    }
    let is_alone = line.positionals().count() == 1
        && !line.has(&["like"])
        && !line.has(&CLUSTERS)
        && line.name() != "regress";
    line.replace(|line, word| match word {
        Word::Positional(text) if line.name() == "systems" => {
            Some(vec![Word::Positional(real_name(text)?)])
        }
        Word::Positional(text) if is_alone && (line.takes("rf") || line.takes("connect")) => {
            let option = option_for(line, text).filter(|it| line.takes(it))?;
            Some(vec![Word::option(option, text)])
        }
        Word::Positional(_) | Word::Option { .. } | Word::Untouched(_) => None,
    });
    line.replace(|_, word| {
        let names: Vec<&str> =
            word.as_option().filter(|(name, _)| *name == "system")?.1?.split(',').collect();
        let real: Vec<String> = names
            .iter()
            .map(|it| real_name(it.trim()).unwrap_or_else(|| (*it).to_owned()))
            .collect();
        (real != names).then(|| vec![Word::option("system", real.join(","))])
    });
}

/// Whether two names differ only in their case and punctuation, as `min.insync.replicas` and `min-insync-replicas` do.
fn is_alike(one: &str, other: &str) -> bool {
    let letters = |name: &str| {
        name.chars().filter(char::is_ascii_alphanumeric).collect::<String>().to_ascii_lowercase()
    };
    letters(one) == letters(other)
}

/// The name of a setting that only the real servers of a database have.
fn of_servers(database: Option<&'static Settings>, name: &str) -> Option<&'static str> {
    let is_meant = |system: &&driver::Driver| {
        database.is_none_or(|it| settings_of(system).is_some_and(|own| own.name == it.name))
    };
    let names = driver::Driver::startable().filter(is_meant).flat_map(|system| {
        let own = system.db.settings().iter().filter(|it| !it.has_option()).map(|it| it.name);
        own.chain(system.internals.settings.unwrap_or_default().iter().map(|it| it.name))
    });
    names.into_iter().find(|it| is_alike(it, name))
}

/// Translates a database's own setting, such as `--acks all`, to `--write` or `--set`.
pub(super) fn native_settings(line: &mut Line<'_>) {
    let database = named(line);
    line.replace_unknown(|line, word, (name, value)| {
        let systems =
            MODELLED_SYSTEMS.iter().filter(|it| database.is_none_or(|own| own.name == it.name));
        let is_called =
            |it: &&DatabaseSetting| is_alike(it.option, name) || is_alike(it.name(), name);
        let setting = systems.flat_map(|system| system.settings).find(is_called);
        if let Some(setting) = setting.filter(|it| !it.is_flag() && line.takes(it.option)) {
            return Some(vec![word.renamed(setting.option)]);
        }
        let is_size = database
            .is_some_and(|it| it.behaviour.size_names.iter().any(|own| is_alike(own, name)));
        if is_size && line.takes("rf") && name != "n" {
            return Some(vec![word.renamed("rf")]);
        }
        let value = value.or(setting.filter(|it| it.is_flag()).map(|_| "true"))?;
        let is_native = |it: &Settings| {
            (it.behaviour.native)(&name.to_ascii_lowercase(), value, u16::MAX).is_some()
        };
        let name = (setting.map(DatabaseSetting::name).or_else(|| of_servers(database, name)))
            .or(database.filter(|it| is_native(it)).map(|_| name))?;
        line.takes("set").then(|| vec![Word::option("set", format!("{name}={value}"))])
    });
}

/// Lets `--r` and `--read` stand for each other, and one level stand for both reads and writes.
pub(super) fn levels(line: &mut Line<'_>) {
    let (database, is_database) = (named(line), is_named(line));
    let is_level = |value: &str| {
        let words = || database.iter().filter_map(|it| it.setting("write")).flat_map(|it| it.words);
        value
            .split(',')
            .all(|part| !MODELS.contains(&part) && words().any(|it| it.eq_ignore_ascii_case(part)))
    };

    let has_protocol_too = line.name() == "compare" && line.has(&["protocol"]);
    // A file may name a database, too.
    let is_protocol = !is_database && line.positionals().next().is_none();
    line.replace(|line, word| {
        let (name, value) = word.as_option().filter(|_| line.takes("read"))?;
        let is_count = value?.split(',').all(|it| it.trim().parse::<u16>().is_ok());
        // A single letter is a formula of `explain`, and `compare` takes `all` for every size.
        let is_word = |part: &str| {
            part.len() > 1
                && part.chars().all(|letter| letter.is_ascii_alphabetic() || letter == '_')
        };
        let has_level = value?.split(',').any(is_word)
            && !(line.name() == "compare" && value?.eq_ignore_ascii_case("all"));
        let options: &[&str] = match name {
            // Beside a database, `compare` can have a protocol with these quorum sizes.
            "r" | "w" if has_protocol_too && (is_count || value?.eq_ignore_ascii_case("all")) => {
                return None;
            }
            // In a comparison, `-r all` lists all sizes, whereas `--read all` may be a level.
            "r" | "w" if is_database && line.name() == "compare" && *value? == *"all" => {
                return Some(vec![Word::option(
                    if name == "r" { "read" } else { "write" },
                    "every",
                )]);
            }
            "r" if is_database || has_level => &["read"],
            "w" if is_database || has_level => &["write"],
            "read" if is_protocol && is_count && line.takes("r") => &["r"],
            "write" if is_protocol && is_count && line.takes("w") => &["w"],
            "consistency-level" | "cl" => &["read", "write"],
            "consistency" if is_level(value?) && !line.has(&["read", "write"]) => {
                &["read", "write"]
            }
            _ => return None,
        };
        Some(options.iter().map(|it| word.renamed(it)).collect())
    });
}

/// Gives the server of a workload file its settings as options, and lets `--world sim` simulate it.
pub(super) fn own_server(line: &mut Line<'_>) {
    /// Such a server has no other use for these options.
    const OF_QUORUMS: [&str; 6] = ["r", "w", "read", "write", "pr", "pw"];
    let names = line.value("like").into_iter().chain(line.positionals());
    let files: Vec<File> = names
        .filter(|name| line.takes("set") && is_server_file(name))
        .filter_map(|name| load(Path::new(name)).ok())
        .collect();
    let is_simulated = line.value("world") == Some("sim")
        && !line.has(&["like"])
        && matches!(&files[..], [one] if one.has("server.quorums"));
    // Several files may each have a name of their own for it.
    let setting = |name: &str| {
        files
            .iter()
            .find_map(|file| file.setting_called(name))
            .map(|own| if files.len() == 1 { own } else { name.to_owned() })
    };
    line.replace(|line, word| match (word, word.as_option()) {
        (Word::Positional(name), _) if is_simulated && is_server_file(name) => {
            Some(vec![Word::option("like", name)])
        }
        (_, Some(("world", _))) if is_simulated => Some(Vec::new()),
        (_, Some((name, Some(value)))) if OF_QUORUMS.contains(&name) || !line.takes(name) => {
            Some(vec![Word::option("set", format!("{}={value}", setting(name)?))])
        }
        _ => None,
    });
}

/// Names `quorate.toml` if it is here, and nothing else in the translated `line` says which cluster is meant.
pub(super) fn usual_file(typed: &mut Line<'_>, line: &Line<'_>) {
    const COMMANDS: [&str; 7] =
        ["explain", "run", "torture", "compare", "recommend", "probe", "prove"];
    const OF_ANOTHER_CLUSTER: [&str; 11] = [
        "like",
        "n",
        "nodes",
        "r",
        "w",
        "protocol",
        "maelstrom",
        "reads",
        "quorums",
        "search",
        "style",
    ];
    let is_named = line.has(&CLUSTERS)
        || line.has(&OF_ANOTHER_CLUSTER)
        || line.words.iter().any(|word| !matches!(word, Word::Option { .. }) && !word.is_verbose());
    if COMMANDS.contains(&line.name()) && !is_named && Path::new(USUAL_FILE).is_file() {
        typed.words.insert(0, Word::Positional(USUAL_FILE.to_owned()));
    }
}
