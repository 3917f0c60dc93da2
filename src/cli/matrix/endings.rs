//! However a run ends, `run`, a campaign of that one run, `check` and `report` have the same conclusion and caveats.

use std::fs;
use std::path::Path;

use rayon::prelude::*;

use super::child::{Ending, obey_parent, quorate};
use crate::runs::verdict::VerdictFile;

const TEST: &str = "cli::matrix::endings::all_commands_agree_on_every_ending";

/// A store, further fields for its clients, how its run is stopped, and the exit code of its headline.
const ENDINGS: [(&str, &str, Ending, i32); 7] = [
    ("HasLeader", "", Ending::Normal, 0),
    ("Corrupts", "", Ending::Normal, 1),
    ("AllTurnReadOnly", "recovery = \"5s\"", Ending::Normal, 1),
    ("Exits", "", Ending::Normal, 1),
    ("OneTurnsReadOnly", "", Ending::Normal, 2),
    ("OneLosesKeys", "", Ending::Normal, 2),
    ("0", "", Ending::CtrlC, 2),
];

fn only_entry(dir: &Path) -> String {
    let entries: Vec<_> = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect();
    let [entry] = &entries[..] else { panic!("{entries:?}") };
    entry.display().to_string()
}

/// Returns the number of caveats.
fn assert_agreement((store, clients, ending, code): (&str, &str, Ending, i32)) -> usize {
    let dir = tempfile::tempdir().unwrap();
    let workload = format!(
        "about = \"{store}\"\n[http]\nstart = \"store\"\n[clients]\ncount = 6\nkeys = 2\nops = 600\n{clients}\n\
         [[nemesis]]\nfault = \"kill\"\ntargets = [\"one\"]\ninterval = \"500ms\"\nduration = \"100ms\"\n"
    );
    fs::write(dir.path().join("w.toml"), workload).unwrap();
    // Returns the exit code, and what the terminal, Markdown and JUnit have got.
    let call = |ending, command: &str| {
        let (code, text) = quorate(
            TEST,
            dir.path(),
            ending,
            &format!("{command} --markdown out.md --junit out.xml"),
        );
        let files = ["out.md", "out.xml"].map(|name| dir.path().join(name)).into_iter().filter_map(
            |path| {
                let content = fs::read_to_string(&path).ok()?;
                fs::remove_file(path).unwrap();
                Some(
                    content
                        .replace("&quot;", "\"")
                        .split_whitespace()
                        .collect::<Vec<_>>()
                        .join(" "),
                )
            },
        );
        (code, files.chain([text]).collect::<Vec<_>>())
    };
    let campaign =
        call(ending, "torture w.toml --runs 1 --seed-from 1 --shrink-runs 0 --store night");
    // These stores are deterministic, so this repeats the run of the campaign.
    let of_campaign = only_entry(&dir.path().join("night/runs"));
    let run = call(ending, &format!("run {of_campaign}/workload.toml --seed 1 --store one"));
    let of_run = only_entry(&dir.path().join("one"));
    let VerdictFile { headline, mut caveats, .. } =
        VerdictFile::read(&Path::new(&of_run).join("verdict.json")).unwrap();
    assert_eq!(
        (i32::from(headline.exit_code()), campaign.0),
        (code, code),
        "{headline}: {campaign:?}"
    );
    // Scripts rely on the exit code of an error if a program exits.
    assert_eq!(run.0, if store == "Exits" { 254 } else { code }, "{run:?}");

    let mut texts = run.1;
    // A campaign keeps no history of a run that has passed.
    for stored in if code == 0 { vec![of_run] } else { vec![of_run, of_campaign] } {
        let (checked, shown) = call(Ending::Normal, &format!("check {stored}"));
        assert_eq!(checked, code, "{store}: {shown:?}");
        texts.extend(shown);
        texts.extend(call(Ending::Normal, &format!("report {stored}")).1);
    }
    // A test that passes has no message in JUnit.
    for text in texts.iter().filter(|text| code != 0 || !text.starts_with("<?xml")) {
        assert!(
            text.replace('\\', "").contains(headline.text.trim_start_matches("BUG: ")),
            "no `{headline}` in {text}"
        );
    }
    // A campaign does not count a run that was interrupted, and repeats it when it is continued.
    if ending == Ending::Normal {
        texts.extend(campaign.1);
        texts.extend(call(Ending::Normal, "report night").1);
    }
    let caveats = caveats.lists_mut().map(std::mem::take).concat();
    for (text, caveat) in
        texts.iter().flat_map(|text| caveats.iter().map(move |caveat| (text, caveat)))
    {
        assert!(text.contains(caveat), "{store}: no `{caveat}` in {text}");
    }
    caveats.len()
}

#[test]
fn all_commands_agree_on_every_ending() {
    obey_parent();
    let caveats: usize = ENDINGS.into_par_iter().map(assert_agreement).sum();
    assert!(caveats >= ENDINGS.len(), "only {caveats} caveats were compared");
}
