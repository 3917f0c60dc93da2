//! The properties that servers get as options of the JVM. They replace what the files of a database say.

use std::collections::BTreeSet;

use quorate_databases::cluster::Unknown;

use super::process::{Process, words};
use super::reader::Reader;
use super::tree::Tree;

/// One unknown for each property of these servers that a reader neither evaluates nor knows to be harmless.
pub(super) fn unknowns(readers: &[&Reader], servers: &[&Process]) -> Vec<Unknown> {
    let of_reader = |reader: &&Reader| {
        let own = servers.iter().filter(|server| (reader.directories)(server).is_some());
        // Each image has other names for the variables and the files with such options.
        let texts = own.flat_map(|server| {
            server
                .variables
                .iter()
                .chain(&server.files)
                .map(|(_, value)| value)
                .chain(&server.words)
        });
        in_texts(reader, &texts.cloned().collect::<Vec<_>>())
    };
    readers.iter().flat_map(of_reader).collect()
}

/// The same for the options in some values or files.
pub(super) fn in_texts(reader: &Reader, texts: &[Tree]) -> Vec<Unknown> {
    let (mut all, mut seen) = (Vec::new(), BTreeSet::new());
    for word in texts.iter().filter(|text| text.text().contains("-D")).flat_map(words) {
        // A script may have it right after the name of a variable.
        let text = word.text();
        let Some(property) =
            text.strip_prefix("-D").or(text.split_once("=-D").map(|(_, rest)| rest))
        else {
            continue;
        };
        let (name, value) = property.split_once('=').unwrap_or((property, ""));
        let unknown = (reader.of_property)(&word.with_text(&format!("-D{property}")), name, value);
        all.extend(unknown.filter(|_| seen.insert(name.to_owned())));
    }
    all
}

/// The unknown for a property that begins with the `prefix` of a database, unless one of the `harmless` words follows that.
pub(super) fn unless_harmless(
    word: &Tree,
    name: &str,
    prefix: &str,
    harmless: &str,
) -> Option<Unknown> {
    let own = name.strip_prefix(prefix)?;
    let is_harmless = harmless.split(' ').any(|start| own.starts_with(start));
    (!is_harmless).then(|| {
        doubt(word, name, format!("the option {} has no bearing on the quorum", word.text()))
    })
}

pub(super) fn doubt(word: &Tree, name: &str, assumed: String) -> Unknown {
    word.doubt(assumed, "remove that option, or review it and accept this finding")
        .keyed(format!("property {name}"))
}
