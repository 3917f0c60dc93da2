//! PostgreSQL: `postgresql.conf` and `postgresql.auto.conf` of the primary.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

use crate::cluster::{Dataset, Deployment, Replication};
use crate::databases::files::file::{File, Line};
use crate::databases::files::{Format, note_on, uniform};
use crate::model::topology::Origin;

pub(super) const FORMAT: Format = Format {
    system: "postgresql",
    kinds: "postgresql.conf, postgresql.auto.conf",
    is_typical,
    read,
};

const AUTOMATIC: &str = ".auto.conf";
const INCLUDE_DIR: &str = "include_dir";
const COMMIT: &str = "synchronous_commit";
const STANDBYS: &str = "synchronous_standby_names";
const SETTINGS: [&str; 6] =
    [COMMIT, STANDBYS, "fsync", "full_page_writes", "max_wal_senders", "wal_level"];
/// Other parameters that most files have.
const COMMON: [&str; 6] = [
    "listen_addresses",
    "max_connections",
    "max_wal_senders",
    "primary_conninfo",
    "shared_buffers",
    "wal_level",
];

fn is_typical(line: &str) -> bool {
    let (name, rest) = split(line);
    SETTINGS.contains(&name.as_str()) && !rest.ends_with(',')
        || COMMON.contains(&name.as_str()) && rest.starts_with('=')
        || is_automatic(line)
}

/// Whether it is the comment at the start of `postgresql.auto.conf`.
fn is_automatic(line: &str) -> bool {
    line.starts_with('#') && line.contains("overwritten by the ALTER SYSTEM")
}

/// The name in lower case, and what follows it.
fn split(line: &str) -> (String, &str) {
    let (name, rest) = line.split_at(line.find([' ', '\t', '=', '\'']).unwrap_or(line.len()));
    (name.to_ascii_lowercase(), rest.trim_start())
}

fn value(line: Line<'_>, rest: &str) -> Result<String, String> {
    let rest = rest.strip_prefix('=').unwrap_or(rest).trim_start();
    let (value, after) = match rest.strip_prefix('\'') {
        Some(quoted) => unquote(quoted).ok_or_else(|| line.wrong(rest, "a closing quote"))?,
        None => match rest.split_at(rest.find([' ', '\t', '#']).unwrap_or(rest.len())) {
            ("", _) => return Err(line.wrong(line.text, "a value")),
            (word, after) => (word.to_owned(), after),
        },
    };
    match after.trim_start().chars().next() {
        None | Some('#') => Ok(value),
        Some(_) => Err(line.wrong(rest, "one word, or a value in single quotes")),
    }
}

/// The text up to the closing quote, and what follows that.
fn unquote(text: &str) -> Option<(String, &str)> {
    let (mut value, mut characters) = (String::new(), text.chars());
    loop {
        match characters.next()? {
            '\'' if !characters.as_str().starts_with('\'') => {
                return Some((value, characters.as_str()));
            }
            '\'' | '\\' => value.push(characters.next()?),
            character => value.push(character),
        }
    }
}

/// A truth value, of which any unambiguous start is enough.
fn truth(value: &str) -> Option<bool> {
    let value = value.to_ascii_lowercase();
    let starts = |words: [&str; 4]| words.iter().any(|word| word.starts_with(&value));
    let is_true = starts(["on", "true", "yes", "1"]);
    (is_true != starts(["off", "false", "no", "0"])).then_some(is_true)
}

/// An absolute path without `.` and `..`.
fn normalised(path: &Path) -> PathBuf {
    let mut parts = PathBuf::new();
    for part in std::path::absolute(path).unwrap_or_default().components() {
        if part == Component::ParentDir {
            parts.pop();
        } else {
            parts.push(part);
        }
    }
    parts
}

/// The given files that a line includes, in the server's order; `None` if it is no such directive. A relative path starts
/// at the file with the line. Users copy files from their servers, so an absolute path means the file that ends most like
/// it.
fn included_by(line: Line<'_>, files: &[File<'_>]) -> Result<Option<Vec<usize>>, String> {
    let (directive, rest) = split(line.text);
    if !["include", INCLUDE_DIR, "include_if_exists"].contains(&directive.as_str()) {
        return Ok(None);
    }
    let written = PathBuf::from(value(line, rest)?);
    let wanted = normalised(&Path::new(line.path).with_file_name(&written));
    // For each file that may be meant: how many last parts match, the path that has them, and the file.
    let mut matches = Vec::new();
    for (at, file) in files.iter().enumerate().filter(|(_, file)| file.path != line.path) {
        let mut path = normalised(Path::new(file.path));
        if directive == INCLUDE_DIR {
            let is_hidden =
                path.file_name().is_some_and(|it| it.to_string_lossy().starts_with('.'));
            if is_hidden || path.extension().is_none_or(|extension| extension != "conf") {
                continue;
            }
            path.pop();
        }
        let parts = path.iter().rev().zip(wanted.iter().rev());
        let alike = parts.take_while(|(own, other)| own == other).count();
        if path == wanted || written.is_absolute() && alike > 0 {
            matches.push((alike, path, at));
        }
    }
    let most = matches.iter().map(|(alike, ..)| *alike).max();
    matches.retain(|(alike, ..)| Some(*alike) == most);
    if matches.iter().any(|(_, path, _)| *path != matches[0].1) {
        return Err(line.wrong(line.text, "only one of the given paths to end like this one"));
    }
    matches.sort_by_key(|(.., at)| Path::new(files[*at].path).file_name());
    Ok(Some(matches.into_iter().map(|(.., at)| at).collect()))
}

/// Adds the lines of a file, with those of each included file in the place of its directive. `open` has the files that
/// are being read.
fn expand<'a>(files: &[File<'a>], open: &[usize], lines: &mut Vec<Line<'a>>) -> Result<(), String> {
    for line in open.last().into_iter().flat_map(|at| files[*at].lines()) {
        lines.push(line);
        for next in included_by(line, files)?.unwrap_or_default() {
            if open.contains(&next) {
                return Err(line.wrong(line.text, "no files that include each other"));
            }
            expand(files, &[open, &[next]].concat(), lines)?;
        }
    }
    Ok(())
}

/// The lines of each file that no other one includes, as the server reads them.
fn expanded<'a>(files: &[File<'a>]) -> Result<Vec<(File<'a>, Vec<Line<'a>>)>, String> {
    let (mut all, mut included) = (Vec::new(), Vec::new());
    for (at, file) in files.iter().enumerate() {
        let mut lines = Vec::new();
        expand(files, &[at], &mut lines)?;
        included.extend(lines.iter().map(|line| line.path).filter(|path| *path != file.path));
        all.push((*file, lines));
    }
    // The server reads the automatic file last, even if another one has included it.
    all.retain(|(file, _)| !included.contains(&file.path) || file.path.ends_with(AUTOMATIC));
    Ok(all)
}

fn read(files: &[File<'_>]) -> Result<Deployment, String> {
    let (mut lines, mut included, mut notes) = (Vec::new(), Vec::new(), Vec::new());
    let (mut has_main_file, mut is_standby) = (false, false);
    for (file, own_lines) in expanded(files)? {
        let mut is_last = file.path.ends_with(AUTOMATIC);
        for line in own_lines {
            is_last |= is_automatic(line.text);
            let (name, rest) = split(line.text);
            has_main_file |= !is_last && is_typical(line.text);
            is_standby |= name == "primary_conninfo";
            if SETTINGS.contains(&name.as_str()) {
                lines.push((is_last, name, (line, value(line, rest)?)));
            } else if let Some(given) = included_by(line, files)?
                // A directory may have more files than were given.
                && (given.is_empty() || name == INCLUDE_DIR)
            {
                included.push(value(line, rest)?);
            }
        }
    }
    // The server reads `postgresql.auto.conf` last, in whichever order the user gives the files.
    lines.sort_by_key(|(is_last, ..)| *is_last);
    let values: BTreeMap<_, _> = lines.into_iter().map(|(_, name, value)| (name, value)).collect();
    let is_off = |name: &str| match values.get(name) {
        Some((line, value)) => {
            truth(value).map(|is| !is).ok_or_else(|| line.wrong(value, "on or off"))
        }
        None => Ok(false),
    };
    let levels = ["off", "local", "remote_write", "on", "remote_apply"];
    let level = match values.get(COMMIT).map(|(line, value)| (line, value, truth(value))) {
        None | Some((.., Some(true))) => "on",
        Some((.., Some(false))) => "off",
        Some((line, value, None)) => levels[line.choice(value, &levels)?],
    };
    let standbys = values.get(STANDBYS).map(|(_, names)| names.trim());
    let standbys = standbys.filter(|names| !names.is_empty()).unwrap_or("''");
    // A setting that these files lack may be in an included file, in `postgresql.conf`, or in the files of the primary.
    let is_complete = included.is_empty() && has_main_file && !is_standby;
    let unset = if is_complete { Origin::VendorDefault } else { Origin::Assumed };
    let origin = |name: &str| values.get(name).map_or(unset.clone(), |(line, _)| line.origin());
    let mut dataset = Dataset::default();
    dataset.set(COMMIT, level, origin(COMMIT));
    dataset.set(STANDBYS, standbys, origin(STANDBYS));
    if is_off("fsync")? {
        dataset.set("fsync", "off", origin("fsync"));
    } else {
        dataset.set_origin("fsync", origin("fsync"));
    }
    if is_off("full_page_writes")? {
        notes.push("With full_page_writes = off, a power failure can corrupt a node.".to_owned());
    }
    note_on(&mut notes, "Included files count only if they are given, too", included);
    let is = |name: &str, text: &str| {
        values.get(name).is_some_and(|(_, value)| value.eq_ignore_ascii_case(text))
    };
    let isolating = [("max_wal_senders", "0"), ("wal_level", "minimal")];
    if let Some((name, _)) = isolating.into_iter().find(|(name, text)| is(name, text)) {
        notes.push("With these max_wal_senders and wal_level, no standby can connect.".to_owned());
        dataset.set_replicas(Replication::new(1).map_err(|error| error.to_string())?, origin(name));
    }
    Ok(uniform(Vec::new(), dataset, notes))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The line that decides `synchronous_commit`.
    fn decisive(files: &[File<'_>]) -> Result<Origin, String> {
        Ok(read(files)?.datasets[0].origins.settings[COMMIT].clone())
    }

    #[test]
    fn an_included_file_counts_in_the_place_of_its_directive() {
        let inner = File::new("copy/conf.d/b.conf", "synchronous_commit = off");
        for directive in [
            "include '/etc/b.conf'",
            "include_if_exists 'x/../conf.d/b.conf'",
            "include_dir 'conf.d/'",
        ] {
            for place in 0..=2 {
                let mut lines = vec!["synchronous_commit = local", "synchronous_commit = on"];
                lines.insert(place, directive);
                let text = lines.join("\n");
                let main = File::new("copy/postgresql.conf", &text);
                let last = if place == 2 { inner.lines().last() } else { main.lines().last() };
                for files in [[main, inner], [inner, main]] {
                    assert_eq!(decisive(&files), Ok(last.unwrap().origin()), "{text}");
                }
            }
        }
    }

    #[test]
    fn files_with_the_same_name_are_told_apart() {
        let inner = ["a/x.conf", "b/x.conf"].map(|path| File::new(path, "synchronous_commit = on"));
        let with = |text: &str| decisive(&[File::new("postgresql.conf", text), inner[0], inner[1]]);
        for root in ["", "./", "/etc/postgresql/"] {
            for [first, last] in [inner, [inner[1], inner[0]]] {
                let text = format!("include '{root}{}'\ninclude '{root}{}'", first.path, last.path);
                assert_eq!(with(&text), Ok(last.lines().last().unwrap().origin()), "{text}");
            }
        }
        assert!(with("include '/etc/x.conf'").unwrap_err().contains("only one of the given paths"));
    }

    #[test]
    fn files_that_include_each_other_are_refused() {
        let files = [File::new("a.conf", "include b.conf"), File::new("b.conf", "include a.conf")];
        assert!(decisive(&files).unwrap_err().contains("include each other"));
    }
}
