//! The links, the workloads and the tables of the documents. `tests/transcripts` runs their commands.

#![cfg(unix)]

use std::fs;
use std::path::Path;

use expect_test::expect_file;
use quorate_harness::protocol::{Configuration, Protocol, Setting};
use quorate_workload::File;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

#[test]
fn links_to_files_are_not_broken() {
    let mut folders = vec![root().to_owned()];
    let mut broken = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("it is readable") {
            let path = entry.expect("it is readable").path();
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            if path.is_dir() && !name.starts_with('.') && name != "target" {
                folders.push(path);
            } else if Path::new(&name).extension().is_some_and(|end| end == "md") {
                let text = fs::read_to_string(&path).expect("it is readable");
                for link in text.split("](").skip(1).filter_map(|rest| rest.split(')').next()) {
                    let file = link.split('#').next().unwrap_or_default();
                    let is_here = !link.contains("://") && !file.is_empty();
                    if is_here && !folder.join(file).exists() {
                        broken.push(format!("{}: {link}", path.display()));
                    }
                }
            }
        }
    }
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}

#[test]
fn the_workload_reference_is_a_valid_workload() {
    let path = root().join("workloads/README.md");
    let text = fs::read_to_string(&path).expect("it is readable");
    let blocks = text.split("```toml\n").skip(1).filter_map(|rest| rest.split("```").next());
    for block in blocks {
        let file = File::parse(&path, block).expect("valid TOML");
        file.resolve_to_run().expect("a valid workload");
    }
}

/// The table of settings in the documentation.
fn settings() -> String {
    let mut table =
        "| setting | protocols | values | default | meaning |\n|---|---|---|---|---|\n".to_owned();
    let mut all: Vec<Setting> = Vec::new();
    for setting in Protocol::ALL.iter().flat_map(|protocol| protocol.settings()) {
        if !all.contains(&setting) {
            all.push(setting);
        }
    }
    for setting in all {
        let users: Vec<Protocol> =
            Protocol::ALL.iter().copied().filter(|protocol| protocol.has(setting)).collect();
        let default = |protocol: &Protocol, n: u16| {
            let names: Vec<String> = (1..=n).map(|node| format!("n{node}")).collect();
            setting.show(&Configuration::new(*protocol, n, 2, 2), &names)
        };
        let defaults = users.iter().flat_map(|user| [default(user, 3), default(user, 5)]);
        let mut defaults: Vec<Option<String>> = defaults.collect();
        defaults.dedup();
        let default = match &defaults[..] {
            [Some(default)] => format!("`{default}`"),
            _ => String::new(),
        };
        let values = users.iter().map(|user| setting.valid(*user)).max_by_key(String::len);
        let names: Vec<String> = users.iter().map(|user| format!("`{}`", user.name())).collect();
        let protocols =
            if users.len() == Protocol::ALL.len() { "all".to_owned() } else { names.join(", ") };
        let (name, about, values) = (setting.name, setting.about, values.unwrap_or_default());
        table += &format!("| `{name}` | {protocols} | {values} | {default} | {about} |\n");
    }
    table
}

#[test]
fn every_setting_is_documented() {
    let path = root().join("workloads/README.md");
    let text = fs::read_to_string(&path).expect("it is readable");
    let (before, rest) = text.split_once("| setting |").expect("it has the table");
    let (_, after) = rest.split_once("\n\n").expect("text after the table");
    expect_file![path].assert_eq(&format!("{before}{}\n{after}", settings()));
}

#[test]
fn the_guide_is_short_and_quotes_its_rust_test() {
    let read = |path: &str| fs::read_to_string(root().join(path)).expect("it is readable");
    let contents = read("docs/README.md");
    let guide = contents.split("\n## ").find(|section| section.starts_with("Guide")).unwrap();
    let pages = guide.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    let words: usize =
        pages.map(|page| read(&format!("docs/{page}")).split_whitespace().count()).sum();
    assert!((10_000..=30_000).contains(&words), "{words}");
    assert!(read("docs/histories.md").contains(&read("checker/tests/own_history.rs")));
}
