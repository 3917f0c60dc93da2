//! A disk that fills at each point of a night.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::PathBuf;
use std::process::Command;

use super::baselines::COMPARE;
use super::{BUGGY, CORRECT, Files, SMALL, Shell, finding_of};
use crate::skip::skip;

const BLOCK: usize = 4096;
const WAY_OUT: &str = "free some space";

/// A small file system in memory, in the folder `disk` of a shell.
struct Disk(PathBuf);

impl Disk {
    fn mount(shell: &Shell) -> Option<Self> {
        let dir = shell.path("disk");
        fs::create_dir(&dir).expect("it is writable");
        let mount = Command::new("mount")
            .args(["-t", "tmpfs", "-o", "size=2m", "tmpfs"])
            .arg(&dir)
            .output();
        if !mount.is_ok_and(|mount| mount.status.success()) {
            skip("root, to mount a small file system");
            return None;
        }
        Some(Self(dir))
    }

    /// Fills the disk except for this many blocks.
    fn leave(&self, blocks: usize) {
        let mut filler = File::create(self.0.join("filler")).expect("it is writable");
        while filler.write_all(&[1; BLOCK]).is_ok() {}
        let length = filler.metadata().expect("it is open").len();
        filler.set_len(length - (blocks * BLOCK) as u64).expect("it can shrink");
    }

    fn free(&self) {
        fs::remove_file(self.0.join("filler")).expect("it is there");
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg(&self.0).status();
    }
}

fn night(seed: u64) -> String {
    format!("torture w.toml {SMALL} --runs 2 --seed {seed} --archive disk/nights")
}

#[test]
fn a_new_finding_is_reported_wherever_the_disk_fills() {
    let shell = Shell::new();
    let Some(disk) = Disk::mount(&shell) else { return };
    shell.write("w.toml", CORRECT);
    shell.quorate(&night(1)).ends(0);
    let (before, id) = (Files::of(&disk.0), finding_of("w"));
    let mut ends = BTreeSet::new();
    for blocks in 0..200 {
        fs::remove_dir_all(disk.0.join("nights")).expect("it is there");
        before.write_to(&disk.0);
        disk.leave(blocks);
        shell.write("w.toml", BUGGY);
        let full = shell.quorate(&format!("{} --junit disk/nights/.junit --json", night(3)));
        let what = format!("{blocks} blocks: {full:#?}");
        let is_reported = full.has_new(&id);
        assert_eq!(full.code, Some(if is_reported { 1 } else { 254 }), "{what}");
        let has_filled = format!("{}{}", full.out, full.err).contains(WAY_OUT);
        assert!(is_reported || has_filled, "{what}");
        disk.free();
        let after = Files::of(&disk.0);
        for (name, bytes) in after.0.iter().filter(|(name, _)| !before.0.contains_key(*name)) {
            let may_be_empty = ["lock", "rows.jsonl", ".junit"].iter().any(|it| name.ends_with(it));
            assert!(
                !name.ends_with(".unfinished") && (may_be_empty || !bytes.is_empty()),
                "{name}: {what}"
            );
            // Once a run is on the disk, nothing keeps its finding from being printed.
            assert!(
                is_reported || !name.ends_with("rows.jsonl") || bytes.is_empty(),
                "{name}: {what}"
            );
        }
        // If the finding was not saved, the next night has to save it, and reports it again.
        shell.write("w.toml", CORRECT);
        let next = shell.quorate(&format!("{} --json", night(5)));
        assert_eq!(next.code, Some(next.has_new(&id).into()), "{what}: {next:#?}");
        if is_reported {
            shell.quorate("regress disk/nights").ends(1);
        }
        ends.insert((is_reported, has_filled));
        if !has_filled {
            break;
        }
    }
    assert_eq!(Vec::from_iter(ends), [(false, true), (true, false), (true, true)]);
}

#[test]
fn a_night_whose_runs_fill_the_disk_prints_its_findings() {
    let shell = Shell::new();
    let Some(disk) = Disk::mount(&shell) else { return };
    shell.write("w.toml", BUGGY);
    disk.leave(6);
    let night = format!("torture w.toml {SMALL} --runs 1G --seed 1 --archive disk/nights --json");
    let full = shell.quorate(&night).ends(1);
    assert!(full.has_new(&finding_of("w")) && full.err.contains(WAY_OUT), "{full:#?}");
    disk.free();
    shell.write("w.toml", CORRECT);
    assert!(shell.quorate(&format!("{} --json", self::night(1))).ends(1).has_new(&finding_of("w")));
}

#[test]
fn a_finding_that_could_not_be_printed_is_new_in_the_next_night() {
    let shell = Shell::new();
    let Some(disk) = Disk::mount(&shell) else { return };
    let night = format!("torture w.toml {SMALL} --runs 1 --seed 1 --archive nights");
    shell.write("w.toml", BUGGY);
    disk.leave(0);
    let log = File::create(disk.0.join("log")).expect("an empty file fits");
    assert_eq!(
        shell.command(&night).stdout(log).output().expect("it starts").status.code(),
        Some(254)
    );
    shell.write("w.toml", CORRECT);
    assert!(shell.quorate(&format!("{night} --json")).ends(1).has_new(&finding_of("w")));
}

#[test]
fn an_archive_frees_its_own_space() {
    let shell = Shell::new();
    let Some(disk) = Disk::mount(&shell) else { return };
    shell.write("w.toml", CORRECT);
    for seed in [1, 3, 5] {
        shell.quorate(&night(seed)).ends(0);
    }
    disk.leave(0);
    assert!(shell.quorate(&night(7)).ends(254).err.contains("lower --max-size"));
    shell.quorate(&format!("{} --max-size 10kB", night(7))).ends(0);
}

#[test]
fn a_baseline_is_replaced_whole_or_not_at_all() {
    let shell = Shell::new();
    let Some(disk) = Disk::mount(&shell) else { return };
    shell.write("disk/b.json", "the old one");
    for blocks in 0..100 {
        disk.leave(blocks);
        let called = shell.quorate(&format!("{COMPARE} --save disk/b.json"));
        if called.code == Some(0) {
            assert!(blocks > 0 && shell.json("disk/b.json")["cells"].is_array());
            return;
        }
        called.ends(254);
        disk.free();
        assert_eq!(Files::of(&disk.0).0, [("b.json".to_owned(), b"the old one".to_vec())].into());
    }
    panic!("the results never fit");
}
