//! Dependencies between modules: each uses only modules above it in the table of `lib.rs`.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use petgraph::algo::tarjan_scc;
use petgraph::graphmap::DiGraphMap;
use quorate::nemesis::FaultKind;

/// The module with the names and formats of earlier releases. An old name stands at its old path and leads to today's
/// item, so this module and any other may use each other. In return, no other may have the old words.
const COMPAT: &str = "compat";

/// The modules in the order of the table in `lib.rs`.
fn table(lib: &str) -> Vec<&str> {
    let module = |row| str::trim_start_matches(row, '[').strip_prefix('`')?.split('`').next();
    lib.lines().filter_map(|line| module(line.strip_prefix("//! | ")?)).collect()
}

/// The code of a module, without comments and tests.
fn code(src: &Path, module: &str) -> String {
    let mut code = String::new();
    let mut open = vec![src.join(format!("{module}.rs")), src.join(module)];
    while let Some(path) = open.pop() {
        if path.is_dir() {
            let entries = fs::read_dir(&path).expect("it is readable");
            open.extend(entries.map(|entry| entry.expect("an entry").path()));
        } else if path.exists() && !path.ends_with("tests.rs") {
            let text = fs::read_to_string(&path).expect("it is readable");
            code += &without_tests(&text);
        }
    }
    code
}

/// A formatted file without its comments, and without the items that only tests have.
fn without_tests(text: &str) -> String {
    let indent = |line: &str| line.len() - line.trim_start().len();
    let (mut code, mut lines) =
        (String::new(), text.lines().filter(|it| !it.trim().starts_with("//")));
    while let Some(line) = lines.next() {
        if ["#[cfg(test)]", "#[cfg(all(test,"].iter().any(|it| line.trim().starts_with(it)) {
            // An item ends where it began. A line of a raw string may look like that, but then too much is read.
            lines.find(|end| indent(end) == indent(line) && end.ends_with([';', '}', ',']));
        } else {
            code += line;
            code.push('\n');
        }
    }
    code
}

/// The first names of the paths that follow `crate::`: one, or those of a group such as `{a, b::{c, d}}`.
fn first_names(rest: &str) -> Vec<&str> {
    fn name(path: &str) -> &str {
        path.trim_start()
            .split(|c: char| !c.is_alphanumeric() && c != '_')
            .next()
            .unwrap_or_default()
    }
    let (mut names, mut depth) = (vec![name(rest)], 0);
    for (at, letter) in rest.char_indices() {
        depth += i32::from(letter == '{') - i32::from(letter == '}');
        match (depth, letter) {
            (0, _) => break,
            (1, '{' | ',') => names.push(name(&rest[at + 1..])),
            _ => {}
        }
    }
    names
}

/// The modules that `code` refers to by `crate::`, also through the names that `lib` exports from them.
fn used<'a>(code: &str, modules: &[&'a str], lib: &str) -> Vec<&'a str> {
    let exports: Vec<(&str, &str)> = lib
        .split("\npub use ")
        .skip(1)
        .filter_map(|rest| rest.split(';').next()?.split_once("::"))
        .collect();
    let module = |name: &str| {
        let has_name = |paths: &str| {
            paths.split(|c: char| !c.is_alphanumeric() && c != '_').any(|it| it == name)
        };
        let home = exports
            .iter()
            .find(|(_, paths)| !name.is_empty() && has_name(paths))
            .map(|(home, _)| *home);
        let find = |name: &str| modules.iter().find(|module| **module == name).copied();
        find(name).or_else(|| find(home?))
    };
    let mut used: Vec<&str> =
        code.split("crate::").skip(1).flat_map(first_names).filter_map(module).collect();
    used.sort_unstable();
    used.dedup();
    used
}

#[test]
fn every_way_to_name_a_module_counts_and_only_tests_do_not() {
    let text = "use crate::{a, b::{x, f}};\n#[cfg(test)]\nuse crate::f;\nfn one() {\n    crate::exported();\n}\n\
        #[cfg(test)]\nmod tests {\n    fn two() {\n    }\n    use crate::f;\n}\n// crate::f\nuse crate::d::x;\n";
    let found =
        used(&without_tests(text), &["a", "b", "c", "d", "f"], "\npub use c::{exported, y};");
    assert_eq!(found, ["a", "b", "c", "d"]);
}

/// The dependency graph of the modules, without [`COMPAT`].
fn uses<'a>(src: &Path, modules: &[&'a str]) -> DiGraphMap<&'a str, ()> {
    let mut graph = DiGraphMap::new();
    let lib = fs::read_to_string(src.join("lib.rs")).expect("it is readable");
    for module in modules {
        for used in used(&code(src, module), modules, &lib) {
            if used != *module && used != COMPAT && *module != COMPAT {
                graph.add_edge(*module, used, ());
            }
        }
    }
    assert!(graph.edge_count() > modules.len(), "too few dependencies found");
    graph
}

fn assert_acyclic(graph: &DiGraphMap<&str, ()>) {
    let cycles: Vec<_> = tarjan_scc(graph).into_iter().filter(|scc| scc.len() > 1).collect();
    assert!(cycles.is_empty(), "modules use each other: {cycles:?}");
}

/// The modules that a `lib.rs` declares.
fn declared(lib: &str) -> Vec<&str> {
    let module = |line| str::strip_prefix(line, "pub ").unwrap_or(line).strip_prefix("mod ");
    lib.lines().filter_map(|line| module(line)?.strip_suffix(';')).collect()
}

#[test]
fn modules_use_only_what_is_above_them() {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let lib = fs::read_to_string(src.join("lib.rs")).expect("it is readable");
    let modules = table(&lib);
    let (mut listed, mut declared) = (modules.clone(), declared(&lib));
    listed.sort_unstable();
    declared.sort_unstable();
    assert_eq!(listed, declared, "the table has every module once");

    let place: BTreeMap<&str, usize> = modules.iter().copied().zip(0..).collect();
    let graph = uses(&src, &modules);
    assert_acyclic(&graph);
    let upwards: Vec<_> = graph.all_edges().filter(|(a, b, ())| place[a] < place[b]).collect();
    assert!(upwards.is_empty(), "modules use what is below them: {upwards:?}");
}

#[test]
fn the_checker_has_no_cyclic_dependencies() {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("checker/src");
    let lib = fs::read_to_string(src.join("lib.rs")).expect("it is readable");
    assert_acyclic(&uses(&src, &declared(&lib)));
}

#[test]
fn protocols_perform_no_io() {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let code = code(&src, "protocol");
    for word in ["std::net", "std::thread", "std::time", "std::fs", "tokio", "rand::", "crate::rng"]
    {
        assert!(!code.contains(word), "src/protocol names {word}");
    }
}

#[test]
fn a_fault_is_one_file_and_one_row() {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let files = fs::read_dir(src.join("nemesis/faults")).expect("it is readable").count();
    assert_eq!(files - 1, FaultKind::every().count(), "src/nemesis/faults has files without a row");
    assert!(!code(&src, "world").contains("FaultKind"), "worlds know only actions");
}

/// The Rust and Markdown files in a folder, with their text.
fn files(folder: &Path) -> Vec<(PathBuf, String)> {
    let (mut open, mut files) = (vec![folder.to_owned()], Vec::new());
    while let Some(path) = open.pop() {
        if path.is_dir() {
            let entries = fs::read_dir(&path).expect("it is readable");
            open.extend(entries.map(|entry| entry.expect("an entry").path()));
        } else if path.extension().is_some_and(|end| end == "rs" || end == "md") {
            let text = fs::read_to_string(&path).expect("it is readable");
            files.push((path, text));
        }
    }
    files
}

#[test]
fn only_a_protocol_knows_its_own_settings() {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let (mut known, mut found) = (0, Vec::new());
    for (path, text) in files(&src) {
        // Such as `config.own.sloppy.pr`. Other files may only call methods.
        for place in text.split(".own.").skip(1) {
            let end = place.find(|c: char| !c.is_alphanumeric() && c != '_' && c != '.');
            let (used, rest) = place.split_at(end.unwrap_or(place.len()));
            let protocol = used.split('.').next().unwrap_or_default();
            let own = src.join("protocol").join(protocol);
            let is_protocol = own.exists() || own.with_extension("rs").exists();
            if path.starts_with(&own) || path == own.with_extension("rs") {
                known += 1;
            } else if is_protocol && !rest.starts_with('(') {
                found.push(format!("{}: {used}", path.display()));
            }
        }
    }
    assert!(known > 20, "too few settings found");
    assert!(found.is_empty(), "{}", found.join("\n"));
}

/// Coined terms that were replaced by those of papers and other systems.
const REPLACED: [&str; 8] =
    ["canvass", "errand", "footing", "ladder", "loyalty", "patience", "rung", "whoever leads"];

#[test]
fn replaced_terms_are_not_used() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let folders = ["src", "checker/src", "docs"].map(|part| files(&root.join(part)));
    let sources = ["src", "checker/src"].map(|part| root.join(part).join(COMPAT));
    let homes = [&sources[0], &sources[1], &root.join("docs/upgrading.md")];
    let (mut found, mut read) = (Vec::new(), 0);
    for (path, text) in folders.into_iter().flatten() {
        if homes.iter().any(|home| path.starts_with(home)) {
            continue;
        }
        let text = text.to_lowercase();
        // Scripts may still use the old field name.
        let text = text.replace("\"timeout\" | \"patience\"", "").replace("say \"patience\"", "");
        let is_word = |at: usize, term: &str| {
            let neighbours = [text[..at].chars().last(), text[at + term.len()..].chars().next()];
            !neighbours.into_iter().flatten().any(char::is_alphanumeric)
        };
        let occurs = |term: &&&str| text.match_indices(**term).any(|(at, _)| is_word(at, term));
        let terms = REPLACED.iter().filter(occurs);
        found.extend(terms.map(|term| format!("{}: {term}", path.display())));
        read += 1;
    }
    assert!(read > 100, "only {read} files were read");
    assert!(found.is_empty(), "{}", found.join("\n"));
}
