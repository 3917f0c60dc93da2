//! Lightweight transactions in a repository. They have a level of their own, and are only safe on rows without plain writes.

use quorate_databases::cluster::{Deployment, Otherwise, Unknown};

use crate::clients::applications::Application;
use crate::clients::letters;
use crate::tree::Tree;

const KEY_OF_LEVEL: &str = "serial-level";
const KEY_OF_MIX: &str = "mixed-transactions";

pub(super) fn is_level(name: &str) -> bool {
    name.ends_with(".serial.consistency") || name.ends_with(".serial.consistency.level")
}

/// Whether a line has a statement that changes a row under a condition.
pub(super) fn is_in_code(line: &str) -> bool {
    let upper = line.to_ascii_uppercase();
    let has_condition = |start: &str, middle: &str| {
        let rest = upper.split_once(start).and_then(|(_, rest)| rest.split_once(middle));
        // A quote ends the statement, so the `if` of the language does not count.
        rest.and_then(|(_, rest)| rest.split(['"', '`']).next())
            .is_some_and(|it| it.contains(" IF "))
    };
    has_condition("INSERT INTO ", "VALUES")
        || has_condition("UPDATE ", " WHERE ")
        || has_condition("DELETE ", " WHERE ")
        || letters(line).contains("insertinto") && upper.contains(".IFNOTEXISTS")
}

fn at_level(line: &Tree, level: &'static str) -> Unknown {
    let assumed = format!("the application can do without lightweight transactions at {level}");
    let remedy = if level == "SERIAL" {
        "they need a quorum of all replicas, so add replicas, or use LOCAL_SERIAL if each row is changed in one data centre"
    } else {
        "they need a quorum of the local replicas, so add replicas"
    };
    Unknown {
        otherwise: Otherwise::Transactions(level),
        ..line.doubt(assumed, remedy).keyed(KEY_OF_LEVEL)
    }
}

/// Adds the strictest serial level that the applications name.
pub(super) fn add_level(deployment: &mut Deployment, applications: &[&Application]) {
    let settings = applications.iter().flat_map(|it| &it.settings);
    let mut lines = settings.filter(|(name, _)| is_level(name)).map(|(_, line)| line);
    let global = lines.clone().find(|line| letters(line.text()) != "localserial");
    // An application without the key has the driver's default, which `add_code` assumes.
    let is_everywhere =
        applications.iter().all(|it| it.settings.iter().any(|(name, _)| is_level(name)));
    deployment.knowledge.unknowns.extend(match global {
        Some(line) => Some(at_level(line, "SERIAL")),
        None => lines.next().filter(|_| is_everywhere).map(|line| at_level(line, "LOCAL_SERIAL")),
    });
}

/// The first transaction in the code stands for the others.
pub(super) fn add_code(deployment: &mut Deployment, line: &Tree) {
    let assumed = format!(
        "rows with lightweight transactions, as in {}, get no plain writes or deletes",
        line.origin()
    );
    let mix = line.doubt(assumed, "give every change of such a row a condition").keyed(KEY_OF_MIX);
    let unknowns = &mut deployment.knowledge.unknowns;
    for new in [mix.stated(), at_level(line, "SERIAL")] {
        if unknowns.iter().all(|known| known.key != new.key) {
            unknowns.push(new);
        }
    }
}
