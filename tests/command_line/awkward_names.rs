//! Names and paths stay text wherever they are written, and printed commands can be pasted into a shell.

use std::fs;
use std::path::Path;
use std::process::Command;

use pulldown_cmark::{Event, Options, Parser};
use serde_json::json;

use super::{Called, Shell};

const NAME: &str = "=1+1 ../<b>it's \"a\"|`b`\u{1b}[31m\u{202e}$(touch pwned)";
/// Long enough for a command to be wrapped, if it were prose.
const FOLDER: &str = "-my runs <b>it's \"a\"|`b` \u{1b}[31m $(touch pwned) and some more words";

/// A shell with `w.toml`: a cluster that has stale reads, and awkward names.
fn shell() -> Shell {
    let shell = Shell::new();
    let nodes = json!([NAME, "a\nb\u{1}", "\"c d"]);
    let (name, about) = (json!(NAME), json!("first\n[finding]\nlast"));
    let cluster = format!("[cluster]\nprotocol = \"lww\"\nnodes = {nodes}\nr = 1\nw = 1\n");
    shell.write(
        "w.toml",
        format!("name = {name}\nabout = {about}\n{cluster}[clients]\nops = 300\n"),
    );
    shell
}

fn assert_visible(text: &str) {
    assert!(!text.contains(|c: char| c.is_control() && c != '\n' || c == '\u{202e}'), "{text:?}");
}

fn ended(mut command: Command) -> Called {
    let output = command.output().expect("it starts");
    let [out, err] = [output.stdout, output.stderr].map(|it| String::from_utf8(it).expect("text"));
    assert_visible(&out);
    assert_visible(&err);
    Called { code: output.status.code(), out, err }
}

/// Runs the program with words that are separated by spaces, and then with some that are not.
fn quorate(shell: &Shell, plain: &str, awkward: &[&str]) -> Called {
    let mut command = shell.command(plain);
    command.args(awkward);
    ended(command)
}

fn paste(shell: &Shell, line: &str) -> Called {
    let mut command = Command::new("bash");
    command.args(["-c", &format!("quorate() {{ \"$PROGRAM\" \"$@\"; }}; {line}")]);
    command
        .env("PROGRAM", env!("CARGO_BIN_EXE_quorate"))
        .env("XDG_STATE_HOME", shell.path("state"));
    command.current_dir(shell.path(""));
    let called = ended(command);
    assert!(!shell.path("pwned").exists(), "{line}");
    called
}

/// Pastes the commands of a text, of which there must be one, and returns their exit codes.
fn paste_all(shell: &Shell, text: &str) -> Vec<i32> {
    let command = |line: &str| {
        let at = line.find("quorate r").or_else(|| line.find("quorate check"))?;
        let called = paste(shell, &line[at..]);
        // A command that has found its file gives a verdict. The callers know which one.
        assert!(matches!(called.code, Some(0 | 1)), "{line}: {called:#?}");
        called.code
    };
    let codes: Vec<i32> = super::next::unwrapped(text).lines().filter_map(command).collect();
    assert!(!codes.is_empty(), "{text}");
    codes
}

/// The text of a Markdown file, which must have no HTML.
fn rendered(shell: &Shell, name: &str) -> String {
    let document = fs::read_to_string(shell.path(name)).expect("it is written");
    assert_visible(&document);
    let text = |event| match event {
        Event::Text(text) | Event::Code(text) => text.into_string(),
        Event::Html(tag)
            if ["<details><summary>Details</summary>", "</details>"].contains(&tag.trim()) =>
        {
            "\n".to_owned()
        }
        Event::Html(_) | Event::InlineHtml(_) => panic!("{document}"),
        _ => "\n".to_owned(),
    };
    Parser::new_ext(&document, Options::ENABLE_TABLES).map(text).collect()
}

/// Asserts that all XML in a folder is well formed, and has no element from a name. Returns the number of files.
fn well_formed(path: &Path) -> usize {
    if path.is_dir() {
        let entries = fs::read_dir(path).expect("it is readable");
        return entries.map(|entry| well_formed(&entry.expect("an entry").path())).sum();
    }
    if !path.extension().is_some_and(|end| end == "svg" || end == "xml") {
        return 0;
    }
    let text = fs::read_to_string(path).expect("it is text");
    let document = roxmltree::Document::parse(&text);
    let document = document.unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    assert!(!document.descendants().any(|node| node.has_tag_name("b")), "{}", path.display());
    1
}

#[test]
fn a_run_is_replayed_and_checked_as_printed() {
    let (shell, store) = (shell(), format!("--store={FOLDER}"));
    let run = quorate(&shell, "run w.toml --seed 1", &[&store]).ends(1);
    assert!(run.out.contains("\\u{1b}[31m"), "{}", run.out);
    assert_eq!(paste_all(&shell, &run.out), [0, 0]);
    assert!(well_formed(&shell.path(FOLDER)) > 3);
    let recorded = quorate(&shell, "run w.toml --seed 1 --record-only", &[&store]);
    assert_eq!(paste_all(&shell, &recorded.out), [1]);
    let json = quorate(&shell, "run w.toml --seed 1 --json", &[]).ends(1).json();
    assert_eq!(json["workload"], NAME);
}

#[test]
fn a_shrunk_script_is_run_as_printed() {
    let (shell, save) = (shell(), format!("--save={FOLDER}.toml"));
    for more in [&[&*save][..], &[]] {
        let called = quorate(&shell, "shrink w.toml --seed 1", more).ends(0);
        assert_eq!(paste_all(&shell, &called.out), [0]);
    }
    assert!(well_formed(&shell.path("")) > 1);
}

#[test]
fn a_quorum_system_is_saved_with_its_names() {
    let (shell, nodes) = (Shell::new(), json!([NAME, "10.0.0.1:80", "majority"]));
    shell.write("w.toml", format!("[cluster]\nnodes = {nodes}\nquorum_system = \"majority:3\"\n"));
    let run = quorate(&shell, "run w.toml --seed 1 --ops 200", &[]).ends(0);
    assert_eq!(paste_all(&shell, &run.out), [0]);
}

#[test]
fn a_comparison_has_no_formula_unless_it_is_raw() {
    let shell = Shell::new();
    let centres =
        format!("data_centres = {{ {} = [\"a\", \"b\"], \"'\\\"\" = [\"c\"] }}", json!(NAME));
    shell.write("w.toml", format!("[cluster]\nprotocol = \"lww\"\n{centres}\n"));
    let arguments = "compare w.toml --ops 100 --rounds 2 --nemesis healthy --csv t.csv --svg t.svg";
    for (more, zone) in [
        (
            &[][..],
            format!("'{}", NAME.replace('\u{1b}', "\\u{1b}").replace('\u{202e}', "\\u{202e}")),
        ),
        (&["--raw"], NAME.to_owned()),
    ] {
        quorate(&shell, arguments, more).ends(0);
        let mut table = csv::Reader::from_path(shell.path("t.csv")).expect("it is written");
        let rows: Vec<Vec<String>> = table.deserialize().map(|row| row.expect("a row")).collect();
        assert!(rows.concat().contains(&zone), "{rows:?}");
    }
    quorate(&shell, "run w.toml --ops 100 --seed 1 --expect promise", &[]).ends(0);
    quorate(&shell, "replay", &[&shell.only_run()]).ends(0);
    assert!(well_formed(&shell.path("")) > 1);
}

#[test]
fn a_review_shows_names_as_text() {
    let shell = Shell::new();
    let racks = "<b>a</b>|`b`\u{1b}[31m,*c*,d";
    quorate(&shell, "explain cassandra --nodes 3 --markdown m.md --racks", &[racks]).ends(0);
    let page = rendered(&shell, "m.md");
    assert!(page.contains("<b>a</b>|`b`\\u{1b}[31m") && page.contains("*c*"), "{page}");
}

#[test]
fn errors_show_control_characters() {
    let shell = Shell::new();
    for arguments in ["run", "run --protocol", "run --world", "check", "check --json", "systems"] {
        let called = quorate(&shell, arguments, &["a\u{1b}]0;b\u{7}\u{9b}\u{202e}c"]).ends(254);
        assert!((called.out + &called.err).contains("202e"), "{arguments}");
    }
}

#[test]
fn a_campaign_is_reproduced_as_printed_and_summarized() {
    for place in ["--store", "--archive"] {
        let shell = shell();
        let arguments = "torture w.toml --runs 2 --ops 300 --seed 1 --markdown m.md --junit j.xml";
        let called = quorate(&shell, arguments, &[&format!("{place}={FOLDER}")]).ends(1);
        let printed = paste_all(&shell, &called.out);
        assert!(printed.contains(&1) || place == "--store", "{}", called.out);
        assert_eq!(paste_all(&shell, &rendered(&shell, "m.md")), printed);
        assert!(well_formed(&shell.path("")) > 1);
    }
}

#[test]
fn names_that_are_no_file_names_get_one() {
    let shell = Shell::new();
    let long = "long ".repeat(100);
    for (file, name) in [("a", "тест"), ("b", "試験"), ("c", &long), ("d", "x y"), ("e", "x/y")]
    {
        let text = format!("name = \"{name}\"\n[cluster]\nprotocol = \"lww\"\nr = 1\nw = 1\n");
        shell.write(&format!("{file}.toml"), text);
    }
    let called = shell.quorate("torture a.toml b.toml c.toml --runs 3 --ops 300").ends(1);
    assert!(paste_all(&shell, &called.out).len() >= 3);
    shell.quorate("run c.toml --seed 1 --ops 300").ends(1);
    let refused = shell.quorate("torture d.toml e.toml --runs 2").ends(254).err;
    assert!(refused.contains("`x y` and `x/y` would both be called x-y"), "{refused}");
}
