//! The levels of clients. A client's level is what the user states, what a parsed configuration of its driver sets, or else the
//! default of that driver. A search can only lower it, or make a weak default unknown.

pub(crate) mod applications;
mod search;
pub(crate) mod settings;
mod stated;
pub(crate) mod table;

use std::path::Path;

use quorate_databases::cluster::{Deployment, Otherwise, Unknown};

pub use self::search::Found;
pub(crate) use self::search::{letters, without_comments};
pub use self::stated::FILE;
use self::table::{Driver, SETTINGS, Setting};
use crate::paths::folder;
use crate::tree::Tree;

/// What one line says about a setting of a client.
#[derive(Debug, Clone)]
pub(crate) struct Claim {
    /// The name of that setting in [`SETTINGS`].
    pub(crate) name: &'static str,
    /// The only one of its options that is meant, such as `read`.
    pub(crate) only: Option<&'static str>,
    pub(crate) line: Tree,
    pub(crate) evidence: Evidence,
}

#[derive(Debug, Clone)]
pub(crate) enum Evidence {
    /// The user states this level for the clients in this file or folder.
    Stated(String, &'static str),
    /// A parsed configuration sets it.
    Configured(&'static str),
    /// A parsed configuration sets none, so that it has this default.
    Unset(&'static str),
    /// A search has found that a program uses this driver.
    Driver(&'static Driver),
    /// A search has found this level.
    Written(&'static str),
    /// The line may set any level.
    Open,
}

impl Claim {
    pub(crate) fn new(name: &'static str, line: &Tree, evidence: Evidence) -> Self {
        Self { name, only: None, line: line.clone(), evidence }
    }

    pub(crate) fn level(&self) -> Option<&'static str> {
        match self.evidence {
            Evidence::Stated(_, level)
            | Evidence::Configured(level)
            | Evidence::Unset(level)
            | Evidence::Written(level) => Some(level),
            Evidence::Driver(driver) => Some(&driver.default),
            Evidence::Open => None,
        }
    }

    /// Whether it is a statement about the file with this path.
    pub(crate) fn covers(&self, path: &str) -> bool {
        matches!(&self.evidence, Evidence::Stated(own, _) if own == "." || Path::new(path).starts_with(own))
    }

    /// Whether it is a configuration of the driver that the file with this path uses.
    fn configures(&self, driver: &Driver, path: &str) -> bool {
        let module =
            |path| str::split_once(path, "src/").map_or(folder(path), |(module, _)| module);
        matches!(self.evidence, Evidence::Configured(_) | Evidence::Unset(_))
            && (*self.line.path == *path
                || driver.reads_files && module(&self.line.path) == module(path))
    }
}

/// How the user states a level for the clients at a path. Files that are listed have no `quorate.toml`.
pub(crate) fn statement(is_listed: bool, path: &str, name: &str, level: &str) -> String {
    let options: Vec<String> =
        SETTINGS[name].options.iter().map(|option| format!("--set {option}={level}")).collect();
    if is_listed {
        return format!("if it is {level}, add {}", options.join(" "));
    }
    format!(
        "if it is {level}, add this line at the top of {FILE}: {}",
        stated::line(path, name, level)
    )
}

/// Gives a cluster the levels of its clients, and an unknown for each line that may have a weaker one.
pub(crate) fn add(deployment: &mut Deployment, claims: &[Claim], is_listed: bool) {
    for (name, setting) in SETTINGS.iter() {
        for option in &setting.options {
            let is_own =
                |claim: &&Claim| claim.name == name && claim.only.is_none_or(|only| only == option);
            let own: Vec<&Claim> = claims.iter().filter(is_own).collect();
            let (facts, doubts) = weigh(setting, &own);
            set_level(deployment, (setting, option), &facts);
            for claim in &facts {
                let (path, level) = (&*claim.line.path, claim.level().unwrap_or_default());
                if let Evidence::Driver(Driver { fix: Some((change, advice)), .. }) = claim.evidence
                {
                    deployment.knowledge.fixes.insert(change, advice);
                }
                let note = match &claim.evidence {
                    Evidence::Stated(path, _) => format!(
                        "{} states {name} {level} for the clients in {path}.",
                        claim.line.origin()
                    ),
                    Evidence::Driver(driver) if setting.is_weak(level) => format!(
                        "{} has the default of {}, {name} {level}. A level in code also has to be stated: {}",
                        claim.line.origin(),
                        driver.name,
                        statement(is_listed, path, name, setting.usual())
                    ),
                    _ => continue,
                };
                deployment.notes.extend((!deployment.notes.contains(&note)).then_some(note));
            }
            for claim in doubts {
                add_doubt(deployment, unknown(claim, &own, option, is_listed));
            }
        }
    }
}

/// Divides the claims about one option into facts and doubts. The others change nothing.
fn weigh<'c>(setting: &'static Setting, claims: &[&'c Claim]) -> (Vec<&'c Claim>, Vec<&'c Claim>) {
    let rank = |claim: &Claim| claim.level().and_then(|level| setting.rank(level));
    let (mut facts, mut doubts) = (Vec::new(), Vec::new());
    for &claim in claims {
        let mut statements = claims.iter().filter(|other| other.covers(&claim.line.path));
        // For example, Sarama waits for one broker. If any file has `WaitForAll`, it is open whether that reaches this producer.
        let may_raise = |other: &&Claim| match (&other.evidence, &claim.evidence) {
            (Evidence::Written(_), _) | (Evidence::Configured(_), Evidence::Driver(_)) => {
                rank(other) > rank(claim)
            }
            (other, _) => matches!(other, Evidence::Open),
        };
        let is_weak = claim.level().is_some_and(|level| setting.is_weak(level));
        match claim.evidence {
            Evidence::Stated(..) | Evidence::Configured(_) => facts.push(claim),
            // No statement outweighs a weaker level in its files.
            Evidence::Written(_) if statements.all(|other| rank(other) > rank(claim)) => {
                doubts.push(claim);
            }
            _ if claims.iter().any(|other| other.covers(&claim.line.path)) => {}
            Evidence::Driver(driver)
                if claims.iter().any(|other| other.configures(driver, &claim.line.path)) => {}
            Evidence::Driver(driver) if driver.may_differ => doubts.push(claim),
            Evidence::Driver(_) | Evidence::Unset(_)
                if !is_weak || !claims.iter().any(may_raise) =>
            {
                facts.push(claim);
            }
            _ => doubts.push(claim),
        }
    }
    // A stronger level only matters for what it stops, and weak clients are the first thing to fix.
    let weakest = facts.iter().filter_map(|fact| fact.level()).find(|level| setting.is_weak(level));
    let is_moot =
        |level| !setting.is_weak(level) && (weakest.is_some() || setting.options.len() == 1);
    doubts.retain(|doubt| !matches!(doubt.evidence, Evidence::Written(level) if is_moot(level)));
    (facts, doubts)
}

/// The weakest client decides the guarantee, and the strictest what stops.
fn set_level(
    deployment: &mut Deployment,
    (setting, option): (&'static Setting, &str),
    facts: &[&Claim],
) {
    let levels = facts
        .iter()
        .filter_map(|fact| Some((setting.rank(fact.level()?)?, fact.level()?, &fact.line)));
    let Some((rank, weakest, line)) = levels.clone().min_by_key(|(rank, ..)| *rank) else { return };
    let strictest = levels.max_by_key(|(rank, ..)| *rank).filter(|(most, ..)| *most > rank);
    for dataset in &mut deployment.datasets {
        // Only writes to several replicas have a model of not waiting.
        let lacks_model = option == "read"
            || dataset.replicas.as_ref().is_some_and(|replicas| replicas.total() == 1);
        let level = if rank == 0 && lacks_model { setting.floor() } else { weakest };
        let given = dataset.settings.iter().find(|(name, _)| name == option);
        if given.is_none_or(|(_, given)| setting.rank(given) > Some(rank)) {
            dataset.settings.retain(|(name, _)| name != option);
            dataset.set(option, level, line.origin());
        }
        dataset
            .strictest
            .extend(strictest.map(|(_, level, _)| (option.to_owned(), level.to_owned())));
    }
}

fn unknown(claim: &Claim, all: &[&Claim], option: &'static str, is_listed: bool) -> Unknown {
    let (Claim { name, line, .. }, setting) = (claim, &SETTINGS[claim.name]);
    let (origin, path) = (line.origin(), &*line.path);
    let level = claim
        .level()
        .filter(|level| setting.rank(level) > setting.rank(setting.floor()))
        .unwrap_or(setting.floor());
    let written =
        all.iter().filter(|other| other.line.path == line.path).filter_map(|other| other.level());
    let likely =
        written.filter(|level| !setting.is_weak(level)).min_by_key(|level| setting.rank(level));
    let state = || {
        format!(
            "look up its level; {}",
            statement(is_listed, path, name, likely.unwrap_or(setting.usual()))
        )
    };
    let (assumed, remedy, key) = match claim.evidence {
        Evidence::Written(written) => (
            format!("the requests that matter do not use {name} {written}, as in {origin}"),
            format!(
                "write {} in that line, as its client spells that{}, or review it and accept this finding",
                setting.usual(),
                if *name == "acks" { " (often -1)" } else { "" }
            ),
            // Files of accepted findings have these keys.
            match *name {
                "acks" => format!("acks={written}"),
                "retries" => "a downgrading retry policy".to_owned(),
                "w" if level == "1" => "w=1 or less".to_owned(),
                "consistency" if setting.is_weak(written) => "a level of one replica".to_owned(),
                _ => written.to_owned(),
            },
        ),
        Evidence::Driver(Driver { name: driver, default, .. }) => (
            format!(
                "{driver} in {origin} uses a stronger level than its default, {name} {default}"
            ),
            state(),
            "driver".to_owned(),
        ),
        _ => (
            format!("the clients of {origin} use {name} {}", setting.usual()),
            state(),
            format!("open {name}"),
        ),
    };
    Unknown {
        otherwise: Otherwise::Set(vec![(option, level)]),
        ..line.doubt(assumed, remedy).keyed(format!("code {path} {key}"))
    }
}

/// The first line of a file stands for the others of its kind, and for all options.
fn add_doubt(deployment: &mut Deployment, new: Unknown) {
    let unknowns = &mut deployment.knowledge.unknowns;
    match (unknowns.iter_mut().find(|known| known.key == new.key), &new.otherwise) {
        (Some(Unknown { otherwise: Otherwise::Set(known), .. }), Otherwise::Set(more)) => {
            known.extend(
                more.iter()
                    .filter(|(option, _)| known.iter().all(|(own, _)| own != option))
                    .collect::<Vec<_>>(),
            );
        }
        _ => unknowns.push(new),
    }
}
