//! Reads a deployment from the configuration files of a system, and from what its tools print.
//!
//! Such text is often copied from a terminal, so lines that mean nothing to a system are skipped. A line that starts
//! like one that matters must be right, though.

pub(crate) mod file;
#[cfg(test)]
mod tests;

use crate::cluster::{Dataset, Deployment};
use crate::databases::DATABASES;
use crate::model::topology::{Node, Topology};
use crate::support::wording::and_more;
use file::{File, Line};

/// The files of a system.
pub(crate) struct Format {
    pub(crate) system: &'static str,
    /// What they are, for a user who gave something else.
    pub(crate) kinds: &'static str,
    /// Whether no file of another system has such a line.
    pub(crate) is_typical: fn(&str) -> bool,
    /// Reads at least one file, each with a typical line.
    pub(crate) read: fn(&[File<'_>]) -> Result<Deployment, String>,
}

fn formats() -> impl Iterator<Item = &'static Format> {
    DATABASES.iter().filter_map(|database| database.files)
}

/// The deployment that files describe together, each given by its path and its text.
pub(crate) fn read(files: &[(String, String)]) -> Result<Deployment, String> {
    let files: Vec<File<'_>> = files.iter().map(|(path, text)| File::new(path, text)).collect();
    let mut first: Option<(&Format, Line<'_>)> = None;
    for file in &files {
        let mut is_known = false;
        for format in formats() {
            let Some(line) = file.lines().find(|line| (format.is_typical)(line.text)) else {
                continue;
            };
            is_known = true;
            let (known, shown) = *first.get_or_insert((format, line));
            if known.system != format.system {
                let (found, expected) = (format.system, known.system);
                return Err(format!(
                    "{line}: found a line of {found}; expected only {expected}, as in {shown}"
                ));
            }
        }
        if !is_known {
            let is_empty = file.lines().all(|line| line.text.is_empty());
            let found = if is_empty { "the file is empty" } else { "found nothing that is known" };
            return Err(format!("{}: {found}; {}", file.path, expected()));
        }
    }
    let (format, _) = first.ok_or_else(|| format!("found no file; {}", expected()))?;
    Ok(Deployment { system: format.system.to_owned(), ..(format.read)(&files)? })
}

fn expected() -> String {
    let kinds: Vec<String> =
        formats().map(|format| format!("\n  {}: {}", format.system, format.kinds)).collect();
    format!("expected one of{}", kinds.concat())
}

/// A cluster whose settings apply to all of its data. If it has nodes, these are taken to be all.
pub(crate) fn uniform(nodes: Vec<Node>, mut dataset: Dataset, notes: Vec<String>) -> Deployment {
    if let Some(node) = nodes.first() {
        dataset.origins.replicas = node.origins.member.clone();
    }
    Deployment {
        topology: Topology { nodes },
        datasets: vec![dataset],
        notes,
        ..Deployment::default()
    }
}

/// Adds a note that ends with the first few `names`, unless there are none.
pub(crate) fn note_on(
    notes: &mut Vec<String>,
    text: &str,
    names: impl IntoIterator<Item = impl ToString>,
) {
    let mut names = names.into_iter();
    let first: Vec<String> = names.by_ref().take(3).map(|name| name.to_string()).collect();
    if !first.is_empty() {
        notes.push(format!("{text}: {}.", and_more(first.join(", "), names.count())));
    }
}

pub(crate) fn is_loopback(host: &str) -> bool {
    host.starts_with("127.") || matches!(host, "localhost" | "::1" | "[::1]")
}
