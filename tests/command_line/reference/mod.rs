//! Generates `docs/reference/` from the program. A test fails if its page is out of date, and `UPDATE_EXPECT=1` rewrites the page.

mod databases;
mod errors;
mod faults;
mod json;
mod limits;
mod options;
mod page;
mod real_systems;
mod shape;

use page::Page;

/// The text of a file in the repository.
fn source(path: &str) -> String {
    std::fs::read_to_string(crate::project(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Groups values by their keys, in the order in which the keys first appear.
fn grouped<K: PartialEq, V>(pairs: impl IntoIterator<Item = (K, V)>) -> Vec<(K, Vec<V>)> {
    let mut groups: Vec<(K, Vec<V>)> = Vec::new();
    for (key, value) in pairs {
        match groups.iter_mut().find(|(other, _)| *other == key) {
            Some((_, values)) => values.push(value),
            None => groups.push((key, vec![value])),
        }
    }
    groups
}

#[test]
fn the_overview_is_current() {
    let mut page = Page::new("Reference");
    page.text("The pages below are generated from the program. The [manual](../README.md) lists the others, and the guide.");
    page.table(
        ["Page", "Generated from"],
        [
            ["[Options](options.md)", "`--help` of each command"],
            [
                "[Databases](databases.md)",
                "the tables behind `quorate explain` and `quorate systems`",
            ],
            ["[Faults](faults.md)", "the table of faults"],
            ["[Errors](errors.md)", "the tables by which clients classify errors"],
            ["[Limits](limits.md)", "a test that exceeds each limit"],
            ["[JSON fields](json.md)", "the output of sample commands"],
        ],
    );
    page.text(
        "The generator is in `tests/command_line/reference/`, with the meanings of JSON fields and the wording of each database's rule. \
         A test fails if a page is out of date. `UPDATE_EXPECT=1 cargo test --test command_line reference::` rewrites the pages.",
    );
    page.check("README.md");
}
