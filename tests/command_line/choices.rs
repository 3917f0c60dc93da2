//! `compare` and `recommend` choose what an expert would, by one ranking, and say what they do not know.

use std::fs;

use quorate_databases::MODELLED_SYSTEMS;
use rand::SeedableRng as _;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use serde_json::Value;

use super::{Shell, questions};
use crate::size::{all_or_each, full_or};

const REQUIREMENTS: [&str; 6] = [
    "--consistency linearizable",
    "--consistency linearizable --failures 2",
    "--consistency weakly-regular",
    "--consistency eventual",
    "--consistency eventual --may-lose-writes --failures 0",
    "--consistency eventual --max-stale 2%",
];
/// Medians that differ by less are the same to the eye.
const NOISE: f64 = 0.03;

/// `None` if the database cannot have such a cluster.
fn json(shell: &Shell, command: &str) -> Option<Value> {
    json_with(shell, command, &[])
}

/// The same with further arguments, which may contain spaces.
fn json_with(shell: &Shell, command: &str, more: &[&str]) -> Option<Value> {
    let output =
        shell.command(&format!("{command} --json")).args(more).output().expect("it starts");
    let is_valid = output.status.code() != Some(254);
    is_valid.then(|| serde_json::from_slice(&output.stdout).expect("it is JSON"))
}

fn rows<'j>(answer: &'j Value, field: &str) -> &'j [Value] {
    answer[field].as_array().expect("a list")
}

fn is_recommended(answer: &Value) -> bool {
    answer["headline"]["text"].as_str().is_some_and(|text| text.starts_with("Recommended"))
}

fn has_tie(rows: &[Value]) -> bool {
    rows.iter().any(|row| row["tie"] == true)
}

/// The printed figures of a row, the more the better.
fn figures(row: &Value, replicas: u16) -> [f64; 5] {
    let number = |field: &Value| field.as_f64().unwrap_or(0.0);
    let survived = &row["failures_survived"];
    [
        number(&row["copies"]).min(f64::from(replicas / 2 + 1)),
        number(&survived["reads"]).min(number(&survived["writes"])),
        -number(&row["stale_reads"]["value"]),
        -number(&row["median_read_ns"]),
        -number(&row["median_write_ns"]),
    ]
}

fn beats(other: &Value, best: &Value, replicas: u16) -> bool {
    let (theirs, own) = (figures(other, replicas), figures(best, replicas));
    let is_faster = |at: usize| theirs[at] > own[at] * (1.0 - NOISE);
    let is_better = theirs[..2] != own[..2] || is_faster(3) || is_faster(4);
    rows(other, "unmet").is_empty()
        && other["promise"]["condition"] == best["promise"]["condition"]
        && theirs.iter().zip(own).all(|(theirs, own)| *theirs >= own)
        && is_better
}

#[test]
fn no_answer_is_beaten_and_both_commands_agree_whatever_the_seed() {
    let (shell, mut rng) = (Shell::new(), ChaCha8Rng::seed_from_u64(121));
    let count = questions(full_or(12, 3), 200);
    let (mut asked, mut recommended, mut ties, mut faults) = (0, 0, 0, Vec::new());
    while asked < count {
        let system = MODELLED_SYSTEMS.choose(&mut rng).unwrap().name;
        let replicas = *[3, 4, 5, 6, 7].choose(&mut rng).unwrap();
        let reads = [0.1, 0.5, 0.9].choose(&mut rng).unwrap();
        let required = REQUIREMENTS.choose(&mut rng).unwrap();
        let load = format!("--read-fraction {reads} {required}");
        let question = format!("recommend {system} --rf {replicas} {load}");
        let Some(first) = json(&shell, &question) else { continue };
        asked += 1;
        let second = json(&shell, &format!("{question} --seed 1000")).unwrap();
        let (own, others) = (rows(&first, "settings"), rows(&second, "settings"));
        let is_open = [&first, &second].iter().any(|it| it["headline"]["mark"] == "inconclusive");
        let is_same = is_recommended(&first) == is_recommended(&second)
            && (!is_recommended(&first) || own[0]["settings"] == others[0]["settings"]);
        if !(is_same || is_open || has_tie(own) && has_tie(others)) {
            faults.push(format!("{question}: another seed gives {}", second["headline"]["text"]));
        }
        if !is_recommended(&first) {
            continue;
        }
        recommended += 1;
        ties += usize::from(has_tie(own));
        let best = &own[0];
        for other in own.iter().filter(|other| beats(other, best, replicas)) {
            faults.push(format!("{question}: {} beats {}", other["settings"], best["settings"]));
        }
        // `compare` gets every level, and the other settings of the recommended row.
        let words: Vec<&str> = rows(best, "arguments").iter().filter_map(Value::as_str).collect();
        let fixed = words.chunks(2).filter(|pair| !["--read", "--write"].contains(&pair[0]));
        let fixed = fixed.flatten().copied().collect::<Vec<_>>();
        let compared = ["--read every --write every", "--write every", "--read every", ""]
            .iter()
            .find_map(|levels| {
                json_with(
                    &shell,
                    &format!("compare {system} {levels} {load} --nemesis healthy"),
                    &fixed,
                )
            })
            .unwrap_or_else(|| panic!("`compare` refuses the answer to {question}"));
        let ranking = rows(&compared, "ranking");
        let chosen = ranking[0]["name"].as_str().unwrap().replace("default settings", "");
        let agrees = chosen.ends_with(&format!(", {}", best["settings"].as_str().unwrap()));
        let is_open = compared["headline"]["mark"] == "inconclusive";
        if !(agrees || is_open || has_tie(own) && has_tie(ranking)) {
            faults
                .push(format!("{question}: {}, but `compare` chooses {chosen}", best["settings"]));
        }
    }
    println!("{asked} questions, {recommended} recommendations, {ties} with a tie");
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert!(recommended > 0 && (count < 100 || 2 * ties < recommended));
}

#[test]
fn none_seen_differs_from_impossible_and_inversions_are_not_stale() {
    let shell = Shell::new();
    let command = "compare cassandra --pairs ONE/ONE,ONE/ALL --nemesis healthy --rounds 2 --consistency none --may-lose-writes --failures 0";
    let text = shell.short(&format!("{command} --keys 100k")).ends(0).out;
    let stale = |name: &str| {
        let line = text.lines().rfind(|line| line.starts_with(name)).unwrap();
        line.split_whitespace().last().unwrap().to_owned()
    };
    assert!(stale("ONE/ONE").starts_with("<0.") && stale("ONE/ALL") == "never", "{text}");
    let answer = json(&shell, &format!("{command} --keys 1 --rate 2k")).unwrap();
    let [weak, regular] = rows(&answer, "cells") else { panic!("only the pairs: {answer:#}") };
    let share = |cell: &Value, field: &str| cell["all"][field]["value"].as_f64().unwrap();
    assert!(share(weak, "stale_reads") > 0.0 && share(regular, "inversions") > 0.0);
    assert_eq!(share(regular, "stale_reads"), 0.0);
}

#[test]
fn chosen_pairs_are_the_only_rows_and_one_row_points_to_the_grid() {
    let shell = Shell::new();
    let options = "--nemesis healthy --rounds 1 --ops 200";
    for style in ["", "--style last-write-wins"] {
        let answer =
            json(&shell, &format!("compare -n 3 --pairs 1/3,2/2,3/1 {style} {options}")).unwrap();
        let size = |cell: &Value| ["r", "w"].map(|it| cell["configuration"][it].as_u64().unwrap());
        assert_eq!(
            rows(&answer, "cells").iter().map(size).collect::<Vec<_>>(),
            [[1, 3], [2, 2], [3, 1]]
        );
    }
    for (pairs, error) in [("2", "such as 2/2"), ("ONE/ALL", "or a database"), ("1/4", "4")] {
        let called = shell.quorate(&format!("compare -n 3 --pairs {pairs}")).ends(254);
        assert!(called.err.contains(error), "{called:#?}");
    }
    let text = shell.short(&format!("compare -n 3 {options}")).ends(0).out;
    assert!(text.contains("-r all") && text.contains("-w all"), "{text}");
}

#[test]
fn a_picture_has_each_zone_and_its_conditions() {
    let shell = Shell::new();
    shell.write("rtt.csv", "rtt_ms,near,next,far\nnear,1,16,74\nnext,16,1,92\nfar,74,92,1\n");
    for rows in ["cassandra --read ONE,QUORUM", "-n 3 -r 1,2 -w 2"] {
        let options = "--latencies rtt.csv --nemesis healthy --rounds 2 --ops 200 --svg c.svg";
        shell.quorate(&format!("compare {rows} {options}")).ends(0);
        let picture = fs::read_to_string(shell.path("c.svg")).unwrap();
        for part in
            ["near<", "next<", "far<", "round trips of 16 to 92 ms", "50 % reads", "quorate 0."]
        {
            assert!(picture.contains(part), "{rows}: no {part}");
        }
    }
}

#[test]
fn an_unknown_earns_rounds_and_is_inconclusive_if_it_stays() {
    let shell = Shell::new();
    let cluster = "cassandra --rf 3 --consistency eventual --keys 100k";
    let commands = [
        format!("recommend {cluster} --read ONE --write QUORUM"),
        format!("explain {} --read ONE --write QUORUM", cluster.replace(" --keys 100k", "")),
        format!("compare {cluster} --read ONE,QUORUM --write QUORUM --nemesis healthy"),
    ];
    for command in all_or_each(commands, 3) {
        // One round has too few reads for either limit.
        let limit = if command.starts_with("explain") { "0.6%" } else { "0.2%" };
        let text = shell.short(&format!("{command} --rounds 1 --max-stale {limit}")).ends(0).out;
        assert!(text.contains("ONE/QUORUM"), "{text}");
        if !command.starts_with("explain") {
            assert!(text.starts_with("✓ Recommended: ONE/QUORUM"), "{text}");
            let text = shell.short(&format!("{command} --rounds 1 --max-stale 0.001%")).ends(2).out;
            assert!(text.contains("ONE/QUORUM may meet") && text.contains("--rounds 10"), "{text}");
        }
    }
}

/// Each vendor documents majorities: `QUORUM`, `min.insync.replicas`, `w: "majority"` and `quorum`.
#[test]
fn larger_clusters_get_majorities_and_a_reason_where_the_default_loses() {
    let shell = Shell::new();
    let sizes = full_or(&[5, 7][..], &[5]);
    for replicas in sizes {
        let majority = replicas / 2 + 1;
        for (system, advice, default) in [
            ("kafka", format!("acks=all min.insync.replicas={majority}"), "acks=all"),
            (
                "mongodb",
                "readConcern=majority w=majority".to_owned(),
                "readConcern=local w=majority",
            ),
            ("riak", format!("r=quorum w=quorum pr={majority} pw={majority}"), "r=quorum w=quorum"),
        ] {
            let answer = json(&shell, &format!("recommend {system} --rf {replicas}")).unwrap();
            let first = &answer["settings"][0];
            assert_eq!((&first["settings"], &first["copies"]), (&advice.into(), &majority.into()));
            let reason = format!("{default} is not recommended. With it, ");
            let says =
                |fact: &Value| fact["text"].as_str().is_some_and(|it| it.starts_with(&reason));
            assert!(rows(&answer, "facts").iter().any(says), "{answer:#}");
        }
    }
}
