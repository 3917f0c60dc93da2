//! Reads a deployment from the configuration files of a system, and from what its tools print.
//!
//! Such text is often copied from a terminal, so prompts and lines that mean nothing to a system are skipped. A line that
//! is about something that matters must be understood, though, or it is refused.

pub mod file;
mod foreign;
#[cfg(test)]
mod tests;

pub use crate::cluster::is_loopback;

use quorate_harness::support::wording::and_more;

use crate::DATABASES;
use crate::cluster::{Dataset, Deployment, Otherwise, Source, Unknown};
use crate::topology::{Node, Role, Topology};
use file::{File, Line};

/// The files of a system.
pub struct Format {
    pub system: &'static str,
    /// What they are, for a user who gave something else.
    pub kinds: &'static str,
    /// Whether no file of another system has such a line.
    pub is_typical: fn(&str) -> bool,
    /// Reads at least one file. Each has a typical line, or is included by another one.
    pub read: fn(&[File<'_>]) -> Result<Deployment, String>,
    /// Whether one of these files includes this one.
    pub is_included: fn(File<'_>, &[File<'_>]) -> bool,
    /// Whether one of its files is in YAML.
    pub takes_yaml: bool,
    /// The system whose nodes may be its controllers, so that their files can be given, too.
    pub coordinator: &'static str,
}

impl Format {
    pub(crate) const BASE: Self = Self {
        system: "",
        kinds: "",
        is_typical: |_| false,
        read: |_| Ok(Deployment::default()),
        is_included: |_, _| false,
        takes_yaml: false,
        coordinator: "",
    };
}

fn formats() -> impl Iterator<Item = &'static Format> {
    DATABASES.iter().filter_map(|database| database.files)
}

/// The format of a file, and the line that shows it.
type Evidence<'a> = (&'static Format, Line<'a>);

fn conflict((format, line): Evidence<'_>, (known, shown): Evidence<'_>) -> String {
    let (found, expected) = (format.system, known.system);
    format!("{line}: found a line of {found}; expected only {expected}, as in {shown}")
}

fn recognise(file: File<'_>) -> Result<Option<Evidence<'_>>, String> {
    let typical = |format: &'static Format| {
        Some((format, file.lines().find(|line| (format.is_typical)(line.text))?))
    };
    let all: Vec<Evidence<'_>> = formats().filter_map(typical).collect();
    foreign::refuse(file, all.iter().any(|(format, _)| format.takes_yaml))?;
    match all[..] {
        [first, second, ..] => Err(conflict(second, first)),
        _ => Ok(all.first().copied()),
    }
}

/// The system to which a file belongs, if it is one of the databases' own.
pub fn system_of(path: &str, text: &str) -> Option<&'static str> {
    Some(recognise(File::new(path, &file::without_colours(text))).ok()??.0.system)
}

/// Whether a file has lines, but none of a known format.
pub fn is_unrecognised(path: &str, text: &str) -> bool {
    !text.trim().is_empty() && matches!(recognise(File::new(path, text)), Ok(None))
}

/// The deployment that files describe together, each given by its path and its text.
pub fn read(files: &[(String, String)]) -> Result<Deployment, String> {
    let mut texts: Vec<(&str, String)> =
        files.iter().map(|(path, text)| (&path[..], file::without_colours(text))).collect();
    // No answer may depend on the order in which the shell lists files.
    texts.sort();
    texts.dedup();
    let files: Vec<File<'_>> = texts.iter().map(|(path, text)| File::new(path, text)).collect();
    let found = files.iter().map(|file| recognise(*file)).collect::<Result<Vec<_>, _>>()?;
    let known = || found.iter().flatten().copied();
    let is_coordinator =
        |(own, _): &Evidence<'_>| known().any(|(it, _)| it.coordinator == own.system);
    let main = known().find(|one| !is_coordinator(one));
    let (mut own, mut others, mut coordinator) = (Vec::new(), Vec::new(), None);
    for (file, found) in files.iter().zip(&found) {
        match (*found, main) {
            (Some(found), Some(main)) if found.0.system == main.0.system => own.push(*file),
            (Some(found), _) if is_coordinator(&found) => {
                others.push(*file);
                coordinator = Some(found.0);
            }
            (Some(found), Some(main)) => return Err(conflict(found, main)),
            (_, Some((format, _))) if (format.is_included)(*file, &files) => own.push(*file),
            _ => {
                let is_empty = file.lines().all(|line| line.text.is_empty());
                let found =
                    if is_empty { "the file is empty" } else { "found nothing that is known" };
                return Err(format!("{}: {found}; {}", file.path, expected()));
            }
        }
    }
    let (format, _) = main.ok_or_else(|| format!("found no file; {}", expected()))?;
    let mut deployment = (format.read)(&own)?;
    if deployment.system.is_empty() {
        format.system.clone_into(&mut deployment.system);
    }
    deployment.knowledge.source = deployment.knowledge.source.max(Source::Configuration);
    if let Some(coordinator) = coordinator {
        add_controllers(&mut deployment, (coordinator.read)(&others)?)?;
    }
    Ok(deployment)
}

/// Takes the voters of another system as the controllers.
fn add_controllers(deployment: &mut Deployment, coordinator: Deployment) -> Result<(), String> {
    let nodes = coordinator.topology.nodes;
    if deployment.topology.has(Role::Controller) || nodes.iter().any(|node| !node.group.is_empty())
    {
        let origin = nodes.first().map_or_default(|node| node.origins.member.to_string());
        return Err(format!(
            "{origin}: found controllers that cannot be counted; expected one list of them, without groups"
        ));
    }
    let controller = |node: Node| Node { roles: vec![Role::Controller], ..node };
    deployment.topology.nodes.extend(nodes.into_iter().filter(Node::votes).map(controller));
    deployment.knowledge.unknowns.extend(coordinator.knowledge.unknowns);
    deployment.knowledge.unknowns.push(controllers_apart());
    Ok(())
}

/// For controllers whose hosts cannot be compared with those of the other nodes.
pub(crate) fn controllers_apart() -> Unknown {
    let remedy = "if they do, give their number with --controllers";
    Unknown::new("the controllers have hosts of their own", remedy, Otherwise::Beside)
}

fn expected() -> String {
    let outputs = DATABASES.iter().filter_map(|database| database.tool_outputs);
    let all = formats().map(|format| (format.system, format.kinds)).chain(outputs);
    let mut kinds: Vec<String> = all.map(|(name, kinds)| format!("\n  {name}: {kinds}")).collect();
    kinds.sort();
    format!("expected a deployment as TOML, or one of{}", kinds.concat())
}

/// A cluster whose settings apply to all of its data. If it has nodes, these are taken to be all.
pub fn uniform(nodes: Vec<Node>, mut dataset: Dataset, notes: Vec<String>) -> Deployment {
    if let Some(node) = nodes.first() {
        dataset.origins.replicas = node.origins.member.clone();
    }
    Deployment {
        topology: Topology { nodes, ..Topology::default() },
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
