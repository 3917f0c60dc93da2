//! Whatever shows a result also shows what was found, assumed and not tested.

use std::fs;

use super::Shell;

const DATABASES: [&str; 3] = [
    "cassandra --rf 3 --read QUORUM --write QUORUM",
    "cassandra --rf 3 --read ONE --write ONE",
    "kafka --acks all --min-insync 2",
];

/// Only the letters, since outputs wrap and escape their texts in different ways.
fn letters(text: &str) -> String {
    text.replace(|c: char| !c.is_alphabetic(), "").to_lowercase()
}

fn read(shell: &Shell, name: &str) -> String {
    fs::read_to_string(shell.path(name)).expect("it was written")
}

#[track_caller]
fn assert_shown(caveats: &serde_json::Value, outputs: &[String]) {
    for list in ["assumes", "not_tested"] {
        let texts = caveats[list].as_array().expect("it is a list");
        assert!(!texts.is_empty(), "{list}");
        for text in texts {
            for output in outputs {
                assert!(
                    letters(output).contains(&letters(&text.to_string())),
                    "{text} in {output}"
                );
            }
        }
    }
}

#[test]
fn every_view_of_a_campaign_has_its_caveats_and_its_losses() {
    let shell = Shell::new();
    let call = format!(
        "torture {} --expect promise --runs 1 --ops 200 --seed 1 --junit c.xml --markdown c.md",
        DATABASES[1]
    );
    let mut outputs = vec![
        shell.quorate(&call).ends(0).out,
        shell.quorate("merge torture --into all").ends(0).out,
    ];
    shell.quorate("report all -o all.html").ends(0);
    outputs.extend(["c.md", "all.html"].map(|name| read(&shell, name)));
    assert!(
        outputs.iter().all(|output| letters(output).contains("thesettingsallow")),
        "{outputs:?}"
    );
    outputs.push(read(&shell, "c.xml"));
    assert_shown(&shell.json("all/result.json")["caveats"]["cassandra-rf-3-one-one"], &outputs);
}

#[test]
fn the_page_of_a_cluster_begins_with_its_verdict() {
    for (nodes, code, start) in
        [(2, 1, "<header class=\"bad\"><h1>✗"), (3, 0, "<header class=\"good\"><h1>✓")]
    {
        let shell = Shell::new();
        shell.quorate(&format!("explain etcd --rf {nodes} --failures 1 --html c.html")).ends(code);
        let page = read(&shell, "c.html");
        assert!(page.split("<section").next().unwrap().contains(start), "{page}");
    }
}

#[test]
fn every_view_of_a_run_has_its_caveats() {
    for database in DATABASES {
        let shell = Shell::new();
        let options = "--nemesis partition --expect promise --seed 1 --junit r.xml --markdown r.md";
        let mut outputs = vec![shell.quorate(&format!("run {database} {options}")).ends(0).out];
        let run = shell.only_run();
        let commands = ["check", "check --stream", "verify", "replay", "report"];
        outputs.extend(commands.map(|command| shell.quorate(&format!("{command} {run}")).out));
        shell.quorate(&format!("report {run} {run} -o all.html")).ends(0);
        outputs.extend(
            ["r.xml", "r.md", "all.html", &format!("{run}/report.html")]
                .map(|name| read(&shell, name)),
        );
        assert_shown(&shell.json(&format!("{run}/verdict.json"))["caveats"], &outputs);
    }
}

#[test]
fn a_pass_that_needs_clocks_says_so() {
    for (levels, needs_clocks) in [("QUORUM", true), ("SERIAL", false)] {
        let call = format!(
            "run cassandra --rf 3 --read {levels} --write {levels} --nemesis partition --seed 1"
        );
        let out = Shell::new().quorate(&call).ends(0).out;
        assert_eq!(out.lines().next().unwrap().contains("if clocks agree"), needs_clocks, "{out}");
    }
}
