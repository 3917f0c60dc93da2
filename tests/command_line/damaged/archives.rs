//! An archive with two nights that have ended and one that was killed, of which one file is damaged.

use rayon::iter::{IntoParallelIterator, ParallelIterator};

use super::{BUGGY, CORRECT, Damage, Files, SMALL, Shell, finding_of, read_json};
use crate::size::{all_or_each, full_or};

/// The store of the night that was killed. It started after the others.
const KILLED: &str = "nights/campaigns/killed/";

/// The workload `known` has an accepted finding. Only the killed night has seen the finding of `gone`, which is fixed
/// since. The store `fresh` has a finding that the archive lacks.
fn archive() -> Files {
    let shell = Shell::new();
    for name in ["known", "gone", "fresh"] {
        shell.write(&format!("{name}.toml"), BUGGY);
    }
    let night = format!("torture known.toml {SMALL} --runs 2 --archive nights --seed");
    shell.quorate(&format!("{night} 1")).ends(1);
    shell
        .write("list.toml", format!("[[known]]\nid = \"{}\"\nreason = \"a\"", finding_of("known")));
    shell.quorate(&format!("{night} 3 --known list.toml")).ends(0);
    shell.quorate(&format!("torture gone.toml {SMALL} --runs 3 --store {KILLED}")).ends(1);
    shell.quorate(&format!("torture fresh.toml {SMALL} --runs 1 --store fresh")).ends(1);
    shell.write("gone.toml", CORRECT);
    let mut files = Files::of(&shell.path(""));
    let written_last = ["summary.json", "result.json", "findings/"];
    files.0.retain(|name, _| {
        !written_last.iter().any(|it| name.starts_with(&format!("{KILLED}{it}")))
    });
    files.edit_json(&format!("{KILLED}campaign.json"), |it| {
        it["parts"]["1"]["has_ended"] = false.into();
    });
    files
}

/// Whether a line of the killed night still tells of a failure.
fn has_failed_row(files: &Files) -> bool {
    let rows = files.0.get(&format!("{KILLED}rows.jsonl")).map_or(&[][..], Vec::as_slice);
    let mut lines = rows.split_inclusive(|byte| *byte == b'\n');
    lines.any(|line| {
        line.ends_with(b"\n") && !line.contains(&0) && read_json(line)["found"].is_array()
    })
}

fn assert_goes_on(intact: &Files, file: &str, damage: Damage, seed: u64) {
    let files = intact.with(file, damage, seed);
    let (shell, what) = (files.shell(), format!("{file}, {damage:?}, seed {seed}"));
    let is_lost = |name: &str| file.starts_with(name) && damage != Damage::AppleDouble;

    let report = shell.quorate("report nights -o page.html");
    assert_eq!(report.code, Some(0), "{what}: {report:#?}");
    assert!(!report.out.contains('✓'), "the latest night has not passed: {what}: {report:#?}");

    let regress = shell.quorate("regress nights");
    if is_lost("nights/findings/") {
        let code = if damage == Damage::Removed { 254 } else { 2 };
        assert!(regress.code == Some(code) && regress.advises_on(file), "{what}: {regress:#?}");
    } else {
        assert_eq!(regress.code, Some(1), "{what}: {regress:#?}");
    }

    let options = format!("{SMALL} --runs 2 --seed 9 --archive nights --known list.toml --json");
    let night = shell.quorate(&format!("torture known.toml gone.toml {options}"));
    // A workload that has only lost default values is still the same.
    let is_same = [Damage::LinesLost, Damage::Truncated].contains(&damage)
        && night.has_new(&finding_of("gone"));
    if is_lost(&format!("{KILLED}campaign.json"))
        || is_lost(&format!("{KILLED}workloads/")) && !is_same
    {
        // Its runs have failed, but nothing says what they tested.
        assert!(night.code == Some(2) && night.advises_on(file), "{what}: {night:#?}");
    } else if has_failed_row(&files) {
        assert!(night.code == Some(1) && night.has_new(&finding_of("gone")), "{what}: {night:#?}");
    } else if !night.has_new(&finding_of("gone")) {
        assert_eq!(night.code, Some(0), "{what}: {night:#?}");
    }
    let document = night.document();
    let mut tests = document["regressions"].as_array().into_iter().flatten();
    let test = tests.find(|test| test["id"] == finding_of("known"));
    let expected = match damage {
        _ if !is_lost("nights/findings/") => Some("violated"),
        Damage::Removed => None,
        _ => Some("inconclusive"),
    };
    assert_eq!(
        test.and_then(|test| test["headline"]["mark"].as_str()),
        expected,
        "{what}: {night:#?}"
    );
    assert!(expected == Some("violated") || night.advises_on(file), "{what}: {night:#?}");

    let merge = shell.quorate("merge fresh --archive nights --json");
    assert!(merge.code == Some(1) && merge.has_new(&finding_of("fresh")), "{what}: {merge:#?}");
}

/// The files that no command reads, besides copying them.
fn is_only_output(file: &str) -> bool {
    file.starts_with("nights/campaigns/") && file.contains("/findings/")
        || ["lock", ".svg", ".html"].iter().any(|end| file.ends_with(end))
}

#[test]
fn each_file_of_an_archive_can_be_damaged() {
    let intact = archive();
    let first_night = intact.below("nights/campaigns/")[0].rsplit_once('/').expect("a store").0;
    let mut files = intact.below("nights/");
    files.retain(|file| !file.starts_with(&format!("{first_night}/")) && !is_only_output(file));
    assert!(files.len() >= 15, "{files:?}");
    // Of a night that has ended, only the summary is read. Its other files take turns with the kinds of damage.
    let is_read = |file: &str| {
        !file.starts_with("nights/campaigns/")
            || file.starts_with(KILLED)
            || file.ends_with("summary.json")
    };
    let cases = files.iter().enumerate().flat_map(|(nth, file)| {
        let damages = Damage::ALL.into_iter().enumerate();
        let chosen =
            damages.filter(move |(kind, _)| is_read(file) || *kind == nth % Damage::ALL.len());
        chosen.map(move |(_, damage)| (*file, damage))
    });
    all_or_each(cases, 7)
        .into_par_iter()
        .for_each(|(file, damage)| assert_goes_on(&intact, file, damage, 1));
}

#[test]
fn every_file_of_an_archive_survives_every_damage_in_many_places() {
    let intact = archive();
    all_or_each(intact.below("nights/"), 31).into_par_iter().for_each(|file| {
        for damage in Damage::ALL {
            let has_place = [Damage::Truncated, Damage::LinesLost, Damage::Nuls].contains(&damage);
            for seed in 1..=if has_place { full_or(8, 1) } else { 1 } {
                assert_goes_on(&intact, file, damage, seed);
            }
        }
    });
}

#[test]
fn failures_that_cannot_be_examined_stop_one_night_and_are_kept() {
    let shell = archive().with(&format!("{KILLED}campaign.json"), Damage::Emptied, 1).shell();
    let night =
        format!("torture gone.toml {SMALL} --runs 1 --seed 9 --archive nights --max-size 1kB");
    // Nights of the same second are ordered by their names, and `killed` would come last.
    std::thread::sleep(std::time::Duration::from_secs(1));
    shell.quorate(&night).ends(2);
    shell.quorate(&night).ends(0);
    assert!(shell.path(&format!("{KILLED}rows.jsonl")).exists());
}

#[test]
fn a_summary_that_was_pruned_and_damaged_does_not_block_and_a_newer_one_does() {
    let shell = Shell::new();
    shell.write("w.toml", CORRECT);
    let night = format!("torture w.toml {SMALL} --runs 1 --seed 1 --archive nights --max-size 1kB");
    shell.quorate(&night).ends(0);
    let mut files = Files::of(&shell.path(""));
    let [summary] = files.below("nights/campaigns/")[..] else { panic!("{files:?}") };
    let summary = summary.to_owned();
    assert!(
        files
            .with(&summary, Damage::Nuls, 1)
            .shell()
            .quorate(&night)
            .ends(0)
            .err
            .contains(&summary)
    );
    files.edit_json(&summary, |it| it["version"] = 99.into());
    assert!(files.shell().quorate(&night).ends(254).err.contains("a newer version"));
}
