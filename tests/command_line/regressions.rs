//! Saved findings as regression tests.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use quorate_campaigns::calibrate::mutated;
use quorate_campaigns::torture::{Search, trial};
use quorate_harness::protocol::Mutant;
use quorate_harness::support::rng::Seed;
use quorate_workload::{File, Workload};
use rayon::iter::{IntoParallelIterator, ParallelIterator};

use super::{Shell, project};
use crate::size::all_or_each;

fn files(shell: &Shell, dir: &str, end: &str) -> Vec<String> {
    let entries = fs::read_dir(shell.path(dir)).expect("it is written");
    let names = entries
        .map(|entry| format!("{dir}/{}", entry.expect("an entry").file_name().to_string_lossy()));
    names.filter(|name| name.ends_with(end)).collect()
}

/// Removes the mutant from a file.
fn fix(shell: &Shell, file: &str) {
    let text = fs::read_to_string(shell.path(file)).expect("it is readable");
    let lines: Vec<&str> = text.lines().filter(|line| !line.starts_with("mutant")).collect();
    assert!(lines.len() < text.lines().count(), "{file} has no mutant");
    shell.write(file, lines.join("\n"));
}

/// Workloads that together have every mutant.
const WORKLOADS: &str = "first-steps/majority-abd protocols/abd-single-writer protocols/masking protocols/gifford \
    protocols/caspaxos protocols/lww-local-quorum protocols/raft-read-index protocols/raft-log protocols/raft-lease \
    protocols/insync protocols/chain protocols/crdt-counter protocols/crdt-set";

#[test]
fn a_script_that_was_shrunk_from_an_earlier_caspaxos_still_opens() {
    let shell = Shell::new();
    let script =
        "script = \"w: write 1 at n1\\ntimer n1 1:77\"\n[cluster]\nprotocol = \"caspaxos\"";
    shell.write("own.toml", script);
    shell.quorate("run own.toml").ends(254);
    shell.write(
        "old.toml",
        format!("about = \"A minimal reproduction of a stale-read.\"\n{script}"),
    );
    shell.quorate("run old.toml").ends(0);
}

#[test]
fn every_file_of_a_finding_fails_alone_and_passes_once_the_messages_differ() {
    let shell = Shell::new();
    shell.write("w.toml", "name = \"a/b c\"\n[cluster]\nmutant = \"ack-before-sync\"");
    shell
        .quorate("torture w.toml --runs 1 --seed 0xfffffffffffffff0 --store night --quiet")
        .ends(1);
    let all = [files(&shell, "night", ".toml"), files(&shell, "night/findings", ".toml")].concat();
    assert_eq!(all.len(), 3, "{all:?}");
    for file in &all {
        let out = shell.quorate(&format!("run {file} --expect promise")).ends(1).out;
        assert!(out.starts_with("✗ BUG"), "{file}: {out}");
        shell.quorate(&format!("regress {file}")).ends(1);
    }
    for file in all.iter().filter(|file| file.contains("shrunk") || file.contains("findings")) {
        fix(&shell, file);
        shell.quorate(&format!("run {file} --expect promise")).ends(0);
    }
    let out = shell.quorate("regress night --junit j.xml").ends(0).out;
    assert!(out.contains("passed 20 runs"), "{out}");
    shell.quorate("regress night --against w.toml").ends(1);
    let saved = fs::read_to_string(shell.path(&all[2])).expect("it is readable");
    shell.write("rare.toml", saved.replace("\nruns = 1\n", "\nruns = 1000\n"));
    let cut = shell.quorate("regress rare.toml --time-limit 1ms").ends(2).out;
    assert!(cut.contains("1000") && cut.ends_with(" quorate regress rare.toml\n"), "{cut}");
    // A finding in the user's folder fails a night that would not have seen it.
    shell
        .quorate("torture w.toml --runs 1 --ops 1 --regressions night/findings --store next")
        .ends(1);
}

#[test]
fn a_script_that_no_longer_shows_a_bug_does_not_pass_while_the_search_finds_it() {
    let shell = Shell::new();
    shell.write("w.toml", "[cluster]\nmutant = \"no-write-back\"");
    shell.quorate("torture w.toml --runs 2 --store night --quiet").ends(1);
    let file = &files(&shell, "night/findings", ".toml")[0];
    let text = fs::read_to_string(shell.path(file)).expect("it is readable");
    shell.write(file, text.replace("deliver query", "deliver renamed"));
    shell.quorate(&format!("run {file} --expect promise")).ends(0);
    shell.quorate(&format!("regress {file}")).ends(1);
    fs::create_dir(shell.path("empty")).expect("it is writable");
    assert!(shell.quorate("regress empty").ends(254).err.contains("no saved findings"));
}

#[test]
fn the_finding_of_every_mutant_fails_with_it_and_passes_without() {
    let load = |name| {
        let text =
            fs::read_to_string(project(&format!("workloads/{name}.toml"))).expect("it is readable");
        File::parse(Path::new("w.toml"), &text)
            .and_then(|file| file.resolve())
            .expect("it is valid")
    };
    let workloads: Vec<Workload> = WORKLOADS.split_whitespace().map(load).collect();
    let mutants = all_or_each(Mutant::all(), 19);
    let results: Vec<(String, Option<String>)> = mutants
        .clone()
        .into_par_iter()
        .map(|mutant| {
            let applying = workloads.iter().filter(|it| mutant.applies_to(&it.config));
            let applying: Vec<Workload> = applying.map(|it| mutated(it, Some(mutant))).collect();
            let mut trials = (1..=2000).flat_map(|seed| applying.iter().map(move |it| (it, seed)));
            let fails = |(it, seed): &(&Workload, u64)| {
                trial(it, 0, 0, Seed(*seed), 300, Search::Guided).is_failure()
            };
            let (workload, seed) =
                trials.find(fails).unwrap_or_else(|| panic!("{} survives", mutant.name()));
            let shell = Shell::new();
            shell.write("w.toml", workload.to_toml());
            shell
                .quorate(&format!("torture w.toml --runs 1 --ops 300 --seed {seed} --store night"))
                .ends(1);
            let findings = files(&shell, "night/findings", ".toml");
            let with = shell.quorate("regress night");
            for file in &findings {
                fix(&shell, file);
            }
            let without = shell.quorate("regress night");
            let is_right = with.code == Some(1)
                && !with.out.contains("another finding")
                && without.code == Some(0);
            (
                findings[0].clone(),
                (!is_right)
                    .then(|| format!("{}{}{}{}", with.out, with.err, without.out, without.err)),
            )
        })
        .collect();
    let wrong: Vec<&str> = results.iter().filter_map(|(_, wrong)| wrong.as_deref()).collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n=====\n"));
    assert_eq!(results.iter().map(|(file, _)| file).collect::<BTreeSet<_>>().len(), mutants.len());
}
