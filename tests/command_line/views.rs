//! Every fact that decides or weakens a verdict is in the terminal, Markdown, JUnit, the head of the page and the JSON.

use std::fs;

use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::Value;

use super::Shell;

/// Only letters and digits, without markup, since each view wraps and escapes a text in its own way.
fn letters(text: &str) -> String {
    let mut text = text.to_lowercase();
    for (entity, sign) in [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&amp;", "&")] {
        text = text.replace(entity, sign);
    }
    text.replace(|letter: char| !letter.is_alphanumeric(), "")
}

/// The texts of a fact. A grid has a layout of its own in each view, and `price.rs` checks its cells.
fn texts(fact: &Value) -> Vec<String> {
    let strings = |list: &Value| -> Vec<String> {
        list.as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned).collect()
    };
    match fact["kind"].as_str().expect("a kind") {
        "grid" => Vec::new(),
        "table" => fact["rows"].as_array().expect("rows").iter().flat_map(strings).collect(),
        "proof" => strings(&fact["sentences"]),
        _ => Vec::from_iter(
            fact["text"].as_str().filter(|text| !text.contains('◀')).map(str::to_owned),
        ),
    }
}

fn cluster(rng: &mut ChaCha8Rng) -> String {
    let n = rng.random_range(3..=5);
    let (r, w) = (rng.random_range(1..=n), rng.random_range(1..=n));
    let level =
        |rng: &mut ChaCha8Rng| *["ONE", "QUORUM", "ALL"].choose(rng).expect("there are some");
    match rng.random_range(0..5) {
        0 => format!("-n {n} -r {r} -w {w}"),
        1 => format!("-n {n} -r {r} -w {w} --style last-write-wins"),
        2 => format!(
            "cassandra --nodes 6 --racks 3 --rf 3 --read {} --write {}",
            level(rng),
            level(rng)
        ),
        3 => format!("kafka --rf 3 --acks {}", ["1", "all"].choose(rng).expect("there are some")),
        _ => format!("etcd --rf {n}"),
    }
}

/// A command line, and how to get its page.
fn question(rng: &mut ChaCha8Rng, number: usize) -> (String, &'static str) {
    let (cluster, seed) = (cluster(rng), rng.random_range(1..100));
    let expect = ["linearizable", "promise"].choose(rng).expect("there are some");
    match number % 6 {
        0 | 1 => (
            format!("explain {cluster} --failures {} --consistency regular", number / 6 % 2 + 1),
            "--html page.html",
        ),
        2 => {
            (format!("run {cluster} --ops 400 --seed {seed} --expect {expect}"), "--html page.html")
        }
        3 => (format!("torture {cluster} --runs 2 --ops 200 --seed {seed} --expect {expect}"), ""),
        4 => (format!("compare {cluster} --rounds 2 --ops 100"), "--html page.html"),
        _ => (format!("probe -n 3 -r {} -w 2", seed % 3 + 1), "--html page.html"),
    }
}

#[test]
fn each_deciding_or_weakening_fact_is_in_all_five_views() {
    let (rng, mut weakening) = (&mut ChaCha8Rng::seed_from_u64(120), 0);
    for number in 0..24 {
        let (call, for_page) = question(rng, number);
        let (shell, json) = (Shell::new(), Shell::new().quorate(&format!("{call} --json")));
        let shown = shell.short(&format!("{call} --markdown view.md --junit view.xml {for_page}"));
        assert!(matches!(shown.code, Some(0..=2)) && shown.code == json.code, "{call}: {shown:#?}");
        if for_page.is_empty() {
            shell.quorate("report torture -o page.html").ends(0);
        }
        let read = |name: &str| {
            fs::read_to_string(shell.path(name)).unwrap_or_else(|_| panic!("{call}: no {name}"))
        };
        let (markdown, page) = (read("view.md"), read("page.html"));
        assert_eq!(
            markdown
                .lines()
                .filter(|line| line.starts_with("# ") || line.starts_with("### "))
                .count(),
            1
        );
        let head =
            page.split_once("<div class=\"facts-of-answer\">").expect("the page has the answer").1;
        let head = &head.replace("<code>", "").replace("</code>", "");
        let views =
            [&shown.out, markdown.split("<details>").next().unwrap(), &read("view.xml"), head]
                .map(letters);
        let document: Value = serde_json::from_str(&json.out).unwrap();
        let facts = document["facts"].as_array().unwrap_or_else(|| panic!("{call}: {document}"));
        weakening += facts.iter().filter(|fact| fact["rank"] == "weakens").count();
        for text in facts.iter().flat_map(texts) {
            for view in &views {
                assert!(view.contains(&letters(&text)), "{call}: `{text}` is not in {view}");
            }
        }
        // Standard error only repeats warnings early.
        for warning in shown.err.lines().filter_map(|line| line.strip_prefix(" WARN ")) {
            assert!(
                letters(&document["facts"].to_string()).contains(&letters(warning)),
                "{call}: {warning}"
            );
        }
    }
    assert!(weakening > 20, "{weakening}");
}

#[test]
fn a_number_of_lines_only_limits_the_background() {
    let shell = Shell::new();
    let with = |lines: &str| {
        let output = shell
            .command("explain cassandra --rf 3 --failures 1")
            .env("QUORATE_LINES", lines)
            .output();
        String::from_utf8(output.expect("it starts").stdout).expect("it is text")
    };
    let short = shell.short("explain cassandra --rf 3 --failures 1").out;
    assert_eq!(with("1"), short);
    assert_eq!(with("0"), shell.short("explain cassandra --rf 3 --failures 1 --details").out);
    assert!(
        (short.lines().count() + 1..=45).contains(&with("45").lines().count()),
        "{}",
        with("45")
    );
}

#[test]
fn the_next_command_of_a_night_accepts_all_that_has_failed_it() {
    let shell = Shell::new();
    shell.write("known.toml", "# Ours.\n");
    let night = |w: u8, seed: u8| {
        shell.short(&format!("torture -n 3 -r 2 -w {w} --runs 3 --seed {seed} --archive nights --known known.toml --fail-if-worse"))
    };
    night(2, 1).ends(0);
    let text = night(1, 10).ends(1).out;
    let command = text.split_once("quorate accept ").expect("it says how").1.replace("\\\n", "");
    super::next::pasted(&shell, &command.replacen("nights", "accept nights", 1)).ends(0);
    let known = fs::read_to_string(shell.path("known.toml")).unwrap();
    assert!(known.starts_with("# Ours.\n") && known.contains("weaker-guarantee"), "{known}");
    assert!(
        shell
            .quorate("accept nights --known known.toml --reason again")
            .ends(0)
            .out
            .starts_with("Nothing was added")
    );
    night(1, 10).ends(0);
    shell.quorate("accept nights").ends(254);
}

#[test]
fn commands_that_accept_at_once_lose_no_entry_and_keep_the_form_of_the_file() {
    let shell = Shell::new();
    let nights = [3, 4, 5].map(|n| format!("nights{n}"));
    for (n, archive) in (3..).zip(&nights) {
        let night =
            format!("torture -n {n} -r 1 -w 1 --runs 2 --ops 200 --seed 1 --archive {archive}");
        shell.quorate(&night).ends(1);
    }
    for old in [None, Some("known = [] # Ours.\n"), Some("\u{feff}# Ours.\r\n")].repeat(3) {
        let _ = fs::remove_file(shell.path("known.toml"));
        if let Some(text) = old {
            shell.write("known.toml", text);
        }
        let accept = |archive| {
            shell.command(&format!("accept {archive} --known known.toml --reason later --json"))
        };
        let running = nights.each_ref().map(|archive| accept(archive).spawn().unwrap());
        let said =
            running.map(|child| super::shell::read_json(&child.wait_with_output().unwrap().stdout));
        let text = fs::read_to_string(shell.path("known.toml")).unwrap();
        let known = &text.parse::<toml::Table>().unwrap()["known"];
        let accepted: Vec<_> =
            said.iter().flat_map(|json| json["accepted"].as_array().unwrap()).collect();
        assert!(
            accepted.len() >= nights.len() && known.as_array().unwrap().len() == accepted.len(),
            "{text}"
        );
        assert_eq!(text.contains("# Ours."), old.is_some(), "{text}");
    }
}

#[test]
fn a_night_only_blames_the_setting_that_has_changed() {
    for (option, cause) in
        [("--write-back false", "write_back"), ("--set durability=ack-before-sync", "durability")]
    {
        let shell = Shell::new();
        let night = |more: &str| {
            shell.quorate(&format!(
                "torture -r 2 -w 2 --runs 2 --ops 200 --archive n --expect promise --json {more}"
            ))
        };
        night("--seed 1");
        let changes = serde_json::from_str::<Value>(&night(&format!("--seed 9 {option}")).out)
            .unwrap()["changes"]
            .to_string();
        assert!(
            changes.contains(&format!("{cause} changed")) && !changes.contains("its default"),
            "{changes}"
        );
    }
}
