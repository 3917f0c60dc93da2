//! Two shards, of which one has a damaged file.

use rayon::iter::{IntoParallelIterator, ParallelIterator};

use super::{BUGGY, CORRECT, Damage, Files, SMALL, Shell};

/// Shards whose runs pass. With `--regressions`, the first one has a test that fails.
fn shards(options: &str) -> Files {
    let shell = Shell::new();
    shell.write("w.toml", CORRECT);
    shell.write("bug.toml", BUGGY);
    shell.quorate(&format!("torture bug.toml {SMALL} --runs 1 --store bug")).ends(1);
    for (shard, code) in [(1, i32::from(!options.is_empty())), (2, 0)] {
        let shard = format!("--shard {shard}/2 --store part-{shard}");
        shell.quorate(&format!("torture w.toml {SMALL} --runs 6 {shard} {options}")).ends(code);
    }
    let mut files = Files::of(&shell.path(""));
    // As with a time limit alone, so that the parameters do not say how many rows there were.
    for shard in ["1", "2"] {
        let manifest = format!("part-{shard}/campaign.json");
        files.edit_json(&manifest, |it| _ = it["parts"][shard]["runs"].take());
    }
    files
}

fn for_each_damage(intact: &Files, check: impl Fn(&Shell, &str, Damage) + Sync) {
    intact.below("part-1/").into_par_iter().for_each(|file| {
        for damage in Damage::ALL {
            check(&intact.with(file, damage, 1).shell(), file, damage);
        }
    });
}

#[test]
fn a_merge_passes_only_with_all_its_rows() {
    for_each_damage(&shards(""), |shell, file, damage| {
        let merge = shell.quorate("merge part-1 part-2 --into all");
        let code = match file {
            _ if damage == Damage::AppleDouble => 0,
            "part-1/campaign.json" => 254,
            "part-1/rows.jsonl" => 2,
            _ => 0,
        };
        assert_eq!(merge.code, Some(code), "{file}, {damage:?}: {merge:#?}");
        assert!(code == 0 || merge.advises_on(file), "{file}, {damage:?}: {merge:#?}");
        if code == 2 {
            shell.quorate("merge all --archive nights").ends(2);
        }
    });
}

#[test]
fn a_merge_never_loses_a_failed_regression_test() {
    for_each_damage(&shards("--regressions bug/findings"), |shell, file, damage| {
        let merge = shell.quorate("merge part-1 part-2 --into all");
        let code = match file {
            _ if damage == Damage::AppleDouble => 1,
            "part-1/campaign.json" => 254,
            "part-1/regressions.json" => 2,
            _ => 1,
        };
        assert_eq!(merge.code, Some(code), "{file}, {damage:?}: {merge:#?}");
        assert!(code == 1 || merge.advises_on(file), "{file}, {damage:?}: {merge:#?}");
    });
}

#[test]
fn a_campaign_that_continues_repairs_its_files_or_does_not_pass() {
    for (workload, code) in [(CORRECT, 0), (BUGGY, 1)] {
        let shell = Shell::new();
        shell.write("w.toml", workload);
        let campaign = format!("torture w.toml {SMALL} --runs 2 --store part-1");
        shell.quorate(&campaign).ends(code);
        let mut intact = Files::of(&shell.path(""));
        // Each of these takes a search, and only the shrunk file is read again.
        let shrunk = intact
            .below("part-1/")
            .into_iter()
            .find(|it| it.ends_with("-shrunk.toml"))
            .map(str::to_owned);
        assert_eq!(shrunk.is_some(), code == 1);
        intact.0.retain(|name, _| !name.contains("stale-read") || Some(name) == shrunk.as_ref());
        for_each_damage(&intact, |shell, file, damage| {
            if shrunk.as_ref().is_some_and(|shrunk| shrunk != file) {
                return;
            }
            let again = shell.quorate(&campaign);
            let has_nuls = std::fs::read(shell.path(file)).is_ok_and(|bytes| bytes.contains(&0));
            let expected = match file {
                "part-1/campaign.json" if damage != Damage::AppleDouble => 254,
                "part-1/rows.jsonl" if has_nuls => 2,
                // Unless runs were lost, none is made again.
                _ if code == 0 && again.out.contains("nothing ran") => 2,
                _ => code,
            };
            assert_eq!(again.code, Some(expected), "{file}, {damage:?}: {again:#?}");
            assert!(
                expected == code || again.out.contains("nothing ran") || again.advises_on(file),
                "{file}, {damage:?}: {again:#?}"
            );
            if shrunk.is_some() {
                assert_eq!(Files::of(&shell.path("")).0[file], intact.0[file], "{damage:?}");
            }
        });
    }
}
