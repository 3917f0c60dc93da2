//! `old-names.md`: the names of earlier releases.

use std::fs;
use std::path::Path;

use quorate_harness::compat::names::{MAX_RUNS, MAX_TRIED};
use quorate_knowledge::databases::settings::System;

use super::databases::REPLICAS;
use super::page::{Page, code, codes};
use super::source;
use crate::{Shell, project};

/// Old options and their commands. Help hides them, so they cannot be collected from it.
const OPTIONS: [(&str, &str); 10] = [
    ("condition", "run torture check"),
    ("conditions", "compare"),
    ("from", "measure"),
    ("lose-region", "explain recommend compare"),
    ("model", "compare"),
    (MAX_RUNS, "calibrate"),
    ("run-time", "torture calibrate"),
    ("seed-from", "torture calibrate"),
    ("time", "torture compare shrink"),
    (MAX_TRIED, "explain"),
];

/// A database, and a setting with a value that `compat::database` translates.
const SETTINGS: [[&str; 3]; 5] = [
    ["cassandra", "blocking-repair", "on"],
    ["cassandra", "read", "2"],
    ["hdfs", "read", "tail"],
    ["hdfs", "read", "any"],
    ["redis", "write", "0"],
];

/// The current name of an option, which the program uses when it refuses the option's value.
fn current(shell: &Shell, command: &str, old: &str) -> String {
    // An option lacks its value here, and a flag has one too many.
    let error = shell.quorate(&format!("{command} --{old} --{old}=1")).ends(254).err;
    let name = error.split_once(" for '").and_then(|(_, rest)| rest.split([' ', '\'']).next());
    name.unwrap_or_else(|| panic!("{command} --{old}: {error}")).to_owned()
}

fn option((old, commands): (&str, &str)) -> [String; 3] {
    let shell = Shell::new();
    let mut names: Vec<String> = commands.split(' ').map(|it| current(&shell, it, old)).collect();
    names.dedup();
    [format!("`--{old}`"), codes(names), codes(commands.split(' '))]
}

fn setting([database, name, value]: [&str; 3]) -> [String; 3] {
    let system = System::named(database).expect("it is known");
    let resolved = system.resolve(name, value, REPLICAS, &Vec::new()).expect("it is accepted");
    let new = resolved.iter().map(|(at, value)| format!("{}={value}", system.settings[*at].option));
    [format!("`{name}={value}`"), codes(new), database.to_owned()]
}

/// The rows of a private table in `compat::names`, each with the comment on its group.
fn renamed(table: &str) -> Vec<[String; 3]> {
    let text = source("src/harness/compat/names.rs");
    let (_, rest) =
        text.split_once(&format!("const {table}: Renamed = &[\n")).expect("the table is there");
    let (mut rows, mut group) = (Vec::new(), "");
    for line in rest.lines().take_while(|line| *line != "];") {
        match line.split('"').collect::<Vec<_>>()[..] {
            [_, old, _, new, _] => rows.push([code(old), code(new), group.to_owned()]),
            _ => {
                group = line
                    .trim()
                    .strip_prefix("// ")
                    .expect("a row or a comment")
                    .trim_end_matches('.');
            }
        }
    }
    rows
}

#[test]
fn the_page_is_current() {
    let mut page = Page::new("Old names");
    page.text(
        "These names of earlier releases still work, but help and error messages only list the current names. \
         [Upgrading](../upgrading.md) describes the other differences between releases.",
    );
    page.section("Options");
    page.table(["Old", "Current", "Commands"], OPTIONS.map(option));
    page.section("Settings of databases");
    page.table(["Old", "Current, with three replicas", "Database"], SETTINGS.map(setting));
    page.section("JSON fields");
    page.text("The output has both the old field and the current field.");
    page.table(["Old", "Current", "Document"], super::json::old_fields());
    for (title, table) in [
        ("Fields of the table `cluster`", "SETTINGS"),
        ("Steps and messages in scripts", "IN_SCRIPTS"),
        ("Values", "VALUES"),
    ] {
        page.section(title);
        page.table(["Old", "Current", "Used for"], renamed(table));
    }
    page.check("old-names.md");
}

#[test]
fn every_hidden_alias_of_an_option_is_listed() {
    let mut left = vec![Path::new(&project("src/cli")).to_owned()];
    while let Some(path) = left.pop() {
        if path.is_dir() {
            left.extend(fs::read_dir(path).unwrap().map(|entry| entry.unwrap().path()));
            continue;
        }
        for rest in fs::read_to_string(&path).unwrap().split(" alias = \"").skip(1) {
            let (alias, _) = rest.split_once('"').unwrap();
            assert!(OPTIONS.iter().any(|(old, _)| *old == alias), "{}: {alias}", path.display());
        }
    }
}
