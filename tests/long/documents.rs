//! Every command in a `console` block of the README and of the pages in `docs/` prints the output shown there.
//!
//! `UPDATE_EXPECT=1 cargo test --profile long --test long documents` updates the output.

#![cfg(unix)]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use expect_test::expect_file;
use quorate_harness::protocol::{Configuration, Protocol, Setting};
use quorate_workload::File;

/// The start time of every run in the documentation.
const BEGAN: &str = "20261123T201500";

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// The output of a quorate command, with start times replaced by [`BEGAN`].
fn output(command: &str, dir: &Path) -> String {
    let arguments = ["cargo run -- ", "quorate "]
        .iter()
        .find_map(|program| command.strip_prefix(program))
        .unwrap_or_else(|| panic!("not a quorate command: {command}"));
    let output = Command::new("sh")
        .args(["-c", &format!("\"$QUORATE\" {arguments}")])
        .env("QUORATE", env!("CARGO_BIN_EXE_quorate"))
        .env_remove("QUORATE_LINES")
        .current_dir(dir)
        .output()
        .expect("it starts");
    // On a busy machine, a command takes long enough to print its progress.
    let errors = String::from_utf8_lossy(&output.stderr);
    let is_progress = |line: &str| {
        let what = line.split_once(": ").map_or("quorate", |(what, _)| what);
        what != "quorate" && what.chars().all(|it| it.is_ascii_lowercase() || it == ' ')
    };
    assert_eq!(errors.lines().find(|line| !is_progress(line)), None, "{command}");
    let text = String::from_utf8(output.stdout).expect("it is text");
    let parts = text.split("store/").enumerate().map(|(place, part)| {
        let is_time = place > 0 && part.get(8..9) == Some("T") && part.len() > BEGAN.len();
        if is_time { format!("{BEGAN}{}", &part[BEGAN.len()..]) } else { part.to_owned() }
    });
    parts.collect::<Vec<_>>().join("store/")
}

/// Runs the commands of a page, compares their output, and returns their number.
fn check(page: &Path) -> usize {
    let dir = tempfile::tempdir().expect("a temporary directory");
    // Readers have an installed program, and no checkout.
    output("quorate init --examples", dir.path());
    let text = fs::read_to_string(page).expect("it is readable");
    for rest in text.split("<!-- file: ").skip(1) {
        let (name, rest) = rest.split_once(" -->").expect("the comment ends");
        let block = rest.split("```").nth(1).and_then(|block| block.split_once('\n'));
        fs::write(dir.path().join(name), block.expect("a block follows").1)
            .expect("it is writable");
    }
    let (mut regenerated, mut in_console, mut commands) = (String::new(), false, 0);
    let mut lines = text.lines();
    while let Some(line) = lines.next() {
        let mut line = line.to_owned();
        match line.as_str() {
            "```console" => in_console = true,
            "```" => in_console = false,
            _ => {}
        }
        while in_console && line.starts_with("$ ") && line.ends_with('\\') {
            line = format!("{line}\n{}", lines.next().expect("the command goes on"));
        }
        let command = line.strip_prefix("$ ").filter(|_| in_console);
        if !in_console || line == "```console" || command.is_some() {
            regenerated += &format!("{line}\n");
        }
        if let Some(command) = command {
            regenerated += &output(command, dir.path());
            commands += 1;
        }
    }
    expect_file![page].assert_eq(&regenerated);
    commands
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

mod slow {
    use super::*;

    #[test]
    fn commands_print_the_documented_output() {
        let pages = fs::read_dir(root().join("docs")).expect("it is readable");
        let pages = pages.map(|entry| entry.expect("it is readable").path());
        let mut pages: Vec<PathBuf> =
            pages.filter(|page| page.extension() == Some("md".as_ref())).collect();
        pages.push(root().join("README.md"));
        let commands: usize = pages.iter().map(|page| check(page)).sum();
        assert!(commands > 10, "only {commands} commands");
    }
}
