//! The rules of `ARCHITECTURE.md` and `CONTRIBUTING.md` that the compiler cannot enforce.

use std::fs;
use std::path::{Path, PathBuf};

use petgraph::algo::{has_path_connecting, tarjan_scc};
use petgraph::graphmap::DiGraphMap;
use quorate_harness::nemesis::FaultKind;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Whether a file only has tests.
fn is_test(path: &Path) -> bool {
    let inside = path.strip_prefix(root()).expect("it is inside");
    inside.iter().any(|part| part == "tests" || part == "tests.rs")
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

/// The paths in a tree such as `a::{b, c::{d, e}}` at the start of `text`, and the text after the tree.
fn paths(text: &str) -> (Vec<Vec<&str>>, &str) {
    let text = text.trim_start();
    if let Some(mut rest) = text.strip_prefix('{') {
        let mut all = Vec::new();
        loop {
            let (some, after) = paths(rest);
            all.extend(some.into_iter().filter(|path| !path.is_empty()));
            // A name may be followed by `as other`.
            let end = after.find([',', '}']).expect("the group is closed");
            rest = &after[end + 1..];
            if after[end..].starts_with('}') {
                return (all, rest);
            }
        }
    }
    let end = text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len());
    let (name, rest) = text.split_at(end);
    match rest.strip_prefix("::") {
        _ if name.is_empty() => (vec![Vec::new()], rest),
        Some(rest) => {
            let (tails, rest) = paths(rest);
            (tails.into_iter().map(|tail| [vec![name], tail].concat()).collect(), rest)
        }
        None => (vec![vec![name]], rest),
    }
}

/// What the code of a module names by `crate::` or `super::`, as paths from the root of the crate.
fn named<'a>(module: &[&'a str], code: &'a str) -> Vec<Vec<&'a str>> {
    let starts = code.match_indices("crate::").chain(code.match_indices("super::"));
    let is_inside =
        |at: usize| code[..at].ends_with(|c: char| c.is_alphanumeric() || "_:".contains(c));
    let absolute =
        |path: Vec<&'a str>| match path.iter().take_while(|name| **name == "super").count() {
            0 => path[1..].to_vec(),
            up => [&module[..module.len().saturating_sub(up)], &path[up..]].concat(),
        };
    starts
        .filter(|(at, _)| !is_inside(*at))
        .flat_map(|(at, _)| paths(&code[at..]).0)
        .map(absolute)
        .collect()
}

#[test]
fn every_way_to_name_a_module_counts_and_only_tests_do_not() {
    let text = "use crate::{a, b::{x as y, z::*}};\n#[cfg(test)]\nuse crate::f;\nfn one() {\n    $crate::c::f();\n}\n\
        #[cfg(test)]\nmod tests {\n    fn two() {\n    }\n    use crate::f;\n}\n// crate::f\nuse super::super::d::x;\n\
        use super::{e, super::g};\nuse other_crate::h;\n";
    let code = without_tests(text);
    let found: Vec<String> = named(&["m", "n"], &code).iter().map(|path| path.join("::")).collect();
    assert_eq!(found, ["a", "b::x", "b::z", "c::f", "d::x", "m::e", "g", "m::g"]);
}

/// A module, and a path that its code names.
type Import = (Vec<String>, Vec<String>);

/// All imports of the crate whose source is in this folder.
fn imports(src: &Path) -> Vec<Import> {
    let owned = |path: &[&str]| path.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
    let mut imports = Vec::new();
    for (path, text) in files(src) {
        let file = path.strip_prefix(src).expect("it is inside").to_string_lossy();
        let Some(file) = file.strip_suffix(".rs") else { continue };
        let module: Vec<&str> = file.split('/').filter(|name| *name != "mod").collect();
        let is_other = |name: &&str| ["build", "lib", "tests"].contains(name);
        if !module.iter().any(is_other) {
            let code = without_tests(&text);
            imports.extend(named(&module, &code).iter().map(|path| (owned(&module), owned(path))));
        }
    }
    assert!(imports.len() > 20, "too few imports found");
    imports
}

/// The dependencies between the members of a module. `prefix` is its path.
fn graph<'a>(imports: &'a [Import], prefix: &[&str]) -> DiGraphMap<&'a str, ()> {
    let member = |path: &'a [String]| {
        let name = path.get(prefix.len()).filter(|_| path[..prefix.len()] == *prefix)?;
        // The runner performs experiments, and a probe starts runners.
        if path.starts_with(&["probe", "experiments"].map(str::to_owned)) {
            return Some("experiments");
        }
        Some(if name == "promise" { "protocol" } else { name.as_str() })
    };
    let edges = imports.iter().filter_map(|(from, to)| member(from).zip(member(to)));
    edges.filter(|(from, to)| from != to).collect()
}

fn assert_acyclic(graph: &DiGraphMap<&str, ()>) {
    let cycles: Vec<_> = tarjan_scc(graph).into_iter().filter(|scc| scc.len() > 1).collect();
    assert!(cycles.is_empty(), "modules use each other: {cycles:?}");
}

#[test]
fn the_modules_of_a_crate_have_no_cyclic_dependencies() {
    let crates =
        ["checker/src", "src/campaigns", "src/harness", "src/output", "src/run"].map(Path::new);
    for folder in crates {
        let imports = imports(&root().join(folder));
        assert_acyclic(&graph(&imports, &[]));
    }
    assert_acyclic(&graph(&imports(&root().join("src/harness")), &["support"]));
    assert_acyclic(&graph(&imports(&root().join("src/databases")), &["cluster"]));
}

#[test]
fn a_repository_lies_below_its_readers_and_renderers() {
    let imports = imports(&root().join("src/manifests"));
    let graph = graph(&imports, &[]);
    for (below, above) in
        [("repository", "readers"), ("repository", "render"), ("readers", "render")]
    {
        assert!(has_path_connecting(&graph, above, "repository", None));
        assert!(!has_path_connecting(&graph, below, above, None), "{below} uses {above}");
    }
}

#[test]
fn no_command_imports_another() {
    let commands = [
        "checking",
        "explain",
        "init",
        "merge",
        "probe",
        "prove",
        "recommend",
        "regress",
        "run",
        "torture",
    ];
    let imports = imports(&root().join("src/commands"));
    let graph = graph(&imports, &[]);
    for (one, other) in commands.iter().flat_map(|one| commands.map(|other| (*one, other))) {
        assert!(graph.contains_node(one), "{one} is no module");
        assert!(
            one == other || !has_path_connecting(&graph, one, other, None),
            "{one} uses {other}"
        );
    }
    let imports = self::imports(&root().join("src"));
    let is_command = |path: &[String]| {
        path.len() > 1 && path[0] == "cli" && COMMAND_LINES.contains(&path[1].as_str())
    };
    for (from, to) in imports.iter().filter(|(from, to)| is_command(from) && is_command(to)) {
        assert_eq!(from[1], to[1]);
    }
}

const COMMAND_LINES: [&str; 18] = [
    "accept",
    "calibrate",
    "check",
    "compare",
    "convert",
    "doctor",
    "explain",
    "init",
    "measure",
    "merge",
    "probe",
    "prove",
    "recommend",
    "regress",
    "replay",
    "run",
    "shrink",
    "torture",
];

#[test]
fn the_architecture_names_only_files_that_exist() {
    let page = fs::read_to_string(root().join("ARCHITECTURE.md")).expect("it is readable");
    let is_path = |word: &&str| word.starts_with("src/") || word.starts_with("checker/");
    let paths: Vec<&str> = page.split('`').filter(is_path).collect();
    assert!(paths.len() > 20, "too few paths found");
    for path in paths {
        let exists = root().join(path).exists();
        assert!(exists, "{path} does not exist");
    }
}

#[test]
fn only_its_folder_its_reader_and_their_rows_know_a_database() {
    let src = root().join("src");
    let homes = ["databases/mongodb", "manifests/readers/mongodb.rs"].map(|home| src.join(home));
    let others = files(&src)
        .into_iter()
        .filter(|(path, _)| !homes.iter().any(|home| path.starts_with(home)) && !is_test(path));
    // Examples in the help and citations may mention it. Code would name its module, its type or its name.
    let is_naming = |text: &str| {
        let code = without_tests(text).to_lowercase();
        ["mongodb::", "::mongodb", "\"mongodb\""].iter().any(|name| code.contains(name))
    };
    let mut naming: Vec<PathBuf> =
        others.filter(|(_, text)| is_naming(text)).map(|(path, _)| path).collect();
    naming.sort();
    assert_eq!(
        naming,
        ["databases/lib.rs", "manifests/readers/mod.rs"].map(|table| src.join(table))
    );
}

#[test]
fn a_run_is_described_by_a_value() {
    let src = root().join("src");
    let writers = ["workload/write.rs", "run/store/workload_file.rs"];
    for (path, text) in files(&src) {
        // It keeps each distinct value once, so its memory does not grow with the number of runs.
        if is_test(&path) || path.ends_with("support/interned.rs") {
            continue;
        }
        let mut forbidden = vec!["leak(", ".setup()"];
        if !writers.iter().any(|writer| path.ends_with(writer)) {
            forbidden.extend([".to_toml()", ".to_toml_with_seed("]);
        }
        let code = without_tests(&text);
        forbidden.retain(|call| code.contains(call));
        assert!(forbidden.is_empty(), "{} has {forbidden:?}", path.display());
    }
}

/// Whether code searches a text for several words, or searches a headline or a reason for anything.
fn reads_a_sentence(code: &str) -> bool {
    const SEARCHES: [&str; 7] = [
        "contains",
        "starts_with",
        "ends_with",
        "strip_prefix",
        "strip_suffix",
        "split_once",
        "split",
    ];
    const SENTENCES: [&str; 6] =
        ["headline.text", ".because", ".what", ".why", "explanation.title", "weakness.text"];
    // The formatter breaks a chain of calls into lines.
    let code: String = code.lines().map(str::trim).collect();
    for search in SEARCHES {
        for (at, call) in code.match_indices(&format!(".{search}(")) {
            let argument = code[at + call.len()..].strip_prefix('"').unwrap_or_default();
            let literal = argument.split('"').next().unwrap_or_default();
            let is_word = |word: &&str| !word.is_empty() && word.chars().all(char::is_alphabetic);
            if literal.split(' ').filter(is_word).count() > 1
                || SENTENCES.iter().any(|sentence| code[..at].ends_with(sentence))
            {
                return true;
            }
        }
    }
    [".because == ", ".because != ", "headline.text == "].iter().any(|test| code.contains(test))
}

#[test]
fn sentences_are_told_from_other_texts() {
    for code in [
        r#"why.contains("is a single server")"#,
        "headline\n    .text\n    .starts_with(BUG)",
        "old.because != new.because",
    ] {
        assert!(reads_a_sentence(code), "{code}");
    }
    for code in [r#"url.contains("://")"#, r#"text.contains("kind: Pod")"#, "all.contains(&one)"] {
        assert!(!reads_a_sentence(code), "{code}");
    }
}

/// Rewording a sentence must not change a result, so whatever words it also provides the fact as a type.
#[test]
fn no_decision_reads_a_sentence_of_quorate() {
    // Folders and files of these names read what an earlier release has stored, or are tests.
    let earlier_or_tests = ["stored", "matrix", "tests", "tests.rs"];
    // These read the words of databases and of other programs.
    let foreign = [
        "src/harness/support",
        "src/databases",
        "src/manifests",
        "src/nodes",
        "src/platform",
        "src/run/support",
    ];
    // These lie among them, but pass on Quorate's own errors.
    let own = ["manifests/survey.rs", "manifests/render/mod.rs", "own_server/model.rs"];
    let mut found = Vec::new();
    for (path, text) in files(&root().join("src")) {
        let path = path.strip_prefix(root()).expect("it is inside");
        let is_exempt = path.iter().any(|part| earlier_or_tests.iter().any(|name| part == *name))
            || foreign.iter().any(|folder| path.starts_with(folder))
                && !own.iter().any(|file| path.ends_with(file));
        if !is_exempt && reads_a_sentence(&without_tests(&text)) {
            found.push(path.to_owned());
        }
    }
    // That page only shortens a stored counterexample for display.
    found.retain(|path| !path.ends_with("report/nights/page.rs"));
    assert!(found.is_empty(), "{found:?}");
}

/// A migration that named one of today's types would change with it.
#[test]
fn migrations_only_use_the_helpers_of_the_harness() {
    for (path, text) in files(&root().join("src/stored")) {
        let code = without_tests(&text).replace("quorate_harness::support::", "");
        assert!(!code.contains("quorate_"), "{}", path.display());
    }
}

#[test]
fn protocols_perform_no_io() {
    let code = code(&root().join("src/harness"), "protocol");
    for word in ["std::net", "std::thread", "std::time", "std::fs", "tokio", "rand::", "::rng"] {
        assert!(!code.contains(word), "src/harness/protocol names {word}");
    }
}

#[test]
fn a_fault_is_one_file_and_one_row() {
    let src = root().join("src");
    let files = fs::read_dir(src.join("harness/nemesis/faults")).expect("it is readable").count();
    assert_eq!(
        files - 1,
        FaultKind::KINDS.len(),
        "src/harness/nemesis/faults has files without a row"
    );
    for world in ["harness/scheduler", "harness/simulator", "harness/world", "nodes"] {
        assert!(!code(&src, world).contains("FaultKind"), "{world} may only know actions");
    }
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

/// Whether a line of code has a tag of HTML or XML. Placeholders such as `<FILE>` and types look different.
fn has_tag(line: &str) -> bool {
    let begins_tag = |rest: &str| {
        let after =
            rest.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "/{}".contains(c));
        let name = &rest[..rest.len() - after.len()];
        let attribute =
            after.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || " -".contains(c));
        let has_attribute = after.starts_with(' ')
            && ["=\\\"", "=\"", "='"].iter().any(|it| attribute.starts_with(it));
        !name.is_empty() && (has_attribute || name.contains('/') && after.starts_with('>'))
    };
    line.split('<').skip(1).any(begins_tag)
}

#[test]
fn tags_are_told_from_other_angle_brackets() {
    for line in
        [r#"format!("<p class=\"{a}\">")"#, r#"out += "</svg>""#, r#""<br/>""#, "<{a} b='c'"]
    {
        assert!(has_tag(line), "{line}");
    }
    for line in
        ["Vec<u8>", "a < b / c && d > e", r#""run <FILE> <name>""#, "impl Iterator<Item = u8>"]
    {
        assert!(!has_tag(line), "{line}");
    }
}

#[test]
fn only_the_owner_of_files_replaces_a_file_for_a_command() {
    let cli = root().join("src/cli");
    // The matrix is a test, and shards are downloaded into a temporary directory.
    let exempt = ["files", "matrix", "shard"].map(|name| cli.join(name));
    for (path, text) in files(&cli) {
        let code = without_tests(&text);
        let calls = ["fs::write(", "fs::rename(", "File::create", "File::options(", "OpenOptions"];
        let call = calls.iter().find(|call| code.contains(*call));
        assert!(
            call.is_none() || exempt.iter().any(|dir| path.starts_with(dir)),
            "{}: {call:?}",
            path.display()
        );
    }
}

#[test]
fn only_maud_writes_markup() {
    let src = root().join("src");
    // These insert the program's own style sheets and scripts, its diagrams, escaped JSON, and the XML declaration.
    let trusted = [
        "view/junit.rs",
        "view/markdown.rs",
        "report/frame.rs",
        "report/html/mod.rs",
        "serve/page.rs",
    ];
    // These write the XML settings of Logback, Hadoop and Maven, which nobody views.
    let settings = ["cassandra/driver/node.rs", "driver/hadoop.rs", "install/mod.rs"];
    let (mut found, mut writers) = (Vec::new(), 0);
    for (path, text) in files(&src) {
        let is_exempt = settings.iter().chain(&["tests.rs"]).any(|file| path.ends_with(file));
        if is_exempt || path.extension().is_some_and(|end| end == "md") {
            continue;
        }
        writers += usize::from(text.contains("html! {"));
        let is_trusted = trusted.iter().any(|file| path.ends_with(file));
        for line in without_tests(&text).lines() {
            let only_reads =
                [".matches(\"<", ".contains(\"<"].iter().any(|call| line.contains(call));
            let is_template = line.contains("include_str!")
                && [".html", ".svg"].iter().any(|it| line.contains(it));
            if has_tag(line) && !only_reads
                || is_template
                || line.contains("PreEscaped") && !is_trusted
            {
                found.push(format!("{}: {}", path.display(), line.trim()));
            }
        }
    }
    assert!(writers > 10, "too few files with markup found");
    assert!(found.is_empty(), "use `maud::html!`, which escapes text:\n{}", found.join("\n"));
}

#[test]
fn only_the_theme_has_colours() {
    let (mut open, mut found) = (vec![root().join("src/output")], Vec::new());
    let has_colour = |text: &str| {
        let digits = |rest: &str| rest.chars().take_while(char::is_ascii_hexdigit).count();
        text.contains("rgba(") || text.split('#').skip(1).any(|rest| [6, 8].contains(&digits(rest)))
    };
    while let Some(path) = open.pop() {
        if path.is_dir() {
            let entries = fs::read_dir(&path).expect("it is readable");
            open.extend(entries.map(|entry| entry.expect("an entry").path()));
        } else if !path.ends_with("tests.rs")
            && has_colour(&fs::read_to_string(&path).expect("it is text"))
        {
            found.push(path);
        }
    }
    assert_eq!(found, [root().join("src/output/report/style/theme.css")]);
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
            let own = src.join("harness/protocol").join(protocol);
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
    let (mut found, mut read) = (Vec::new(), 0);
    for (path, text) in folders.into_iter().flatten() {
        if path.starts_with(root.join("src/stored")) {
            continue;
        }
        let text = text.to_lowercase();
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
