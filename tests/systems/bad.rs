//! Real systems that are missing, outdated or crash at their start: the run fails with their output and leaves only its
//! records.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;

use super::left::{assert_nothing_runs_in, is_possible};
use super::shell::{Called, Shell};

/// Programs that `--world netns` needs.
const NEEDED: [&str; 8] = ["true", "ip", "nft", "setpriv", "unshare", "sh", "hostname", "mount"];
/// A shell script that answers `--version`; the rest is appended.
const VERSION: &str =
    "#!/bin/sh\n[ \"$1\" = --version ] && { echo \"etcd Version: 3.4.23\"; exit; }\n";

/// Runs etcd with this script as its program, or without one.
fn with(script: Option<&str>) -> (Shell, Called) {
    let shell = Shell::new();
    let bin = shell.path("bin");
    fs::create_dir(&bin).expect("it is writable");
    for program in NEEDED {
        let dirs = ["/usr/sbin", "/sbin", "/usr/bin", "/bin"].map(Path::new);
        let found = dirs.iter().map(|dir| dir.join(program)).find(|path| path.exists());
        symlink(found.expect("it is there"), bin.join(program)).expect("it is writable");
    }
    if let Some(script) = script {
        shell.write("bin/etcd", script);
        let executable = fs::Permissions::from_mode(0o755);
        fs::set_permissions(bin.join("etcd"), executable).expect("chmod");
    }
    let run = "run --system etcd --nodes 3 --ops 100 --time-limit 10s --nemesis none --start-timeout 3s --seed 1";
    let output = shell.command(run).env("PATH", bin).output().expect("it starts");
    let called = Called {
        code: output.status.code(),
        out: String::from_utf8(output.stdout).expect("it prints text"),
        err: String::from_utf8(output.stderr).expect("it prints text"),
    };
    (shell, called)
}

mod sample {
    use super::*;

    #[test]
    fn missing_or_outdated_systems_are_reported_before_the_run() {
        if !is_possible() {
            return;
        }
        let (shell, called) = with(None);
        let err = called.ends(254).err;
        assert!(err.contains("etcd is not installed: etcd not found"), "{err}");
        assert!(err.contains("apt-get install --no-install-recommends etcd-server"), "{err}");
        assert!(!shell.path("store").exists(), "a run was created");
        let (shell, called) = with(Some("#!/bin/sh\necho no idea\n"));
        let err = called.ends(254).err;
        assert!(err.contains("`etcd --version` did not print a version: no idea"), "{err}");
        assert!(!shell.path("store").exists(), "a run was created");
        // An old version is started all the same. This one exits at once.
        let err = with(Some("#!/bin/sh\necho etcd Version: 2.1.0\n")).1.ends(254).err;
        assert!(err.contains("etcd 2.1.0 is older than 3.4"), "{err}");
        assert!(err.contains("exited unexpectedly"), "{err}");
    }

    #[test]
    fn output_of_a_program_that_crashes_at_its_start_is_shown() {
        if !is_possible() {
            return;
        }
        let dies = format!(
            "{VERSION}echo starting >&2\necho \"fatal: the disk is made of cheese\" >&2\nexit 3\n"
        );
        let (shell, called) = with(Some(&dies));
        let err = called.ends(254).err;
        assert!(err.contains("exited unexpectedly (exit status: 3)"), "{err}");
        assert!(err.contains("fatal: the disk is made of cheese"), "{err}");
        assert!(err.contains("the history recorded so far is in store/"), "{err}");
        let run = shell.only_run();
        assert!(shell.path(&format!("{run}/log/n1.log")).exists());
        assert!(!shell.path(&format!("{run}/disks")).exists(), "disks are left");
        assert_nothing_runs_in(&shell.path(""));
    }

    #[test]
    fn output_of_a_program_that_never_listens_is_shown() {
        if !is_possible() {
            return;
        }
        let idles = format!(
            "{VERSION}echo \"still counting to infinity\"\nwhile :; do /bin/sleep 1; done\n"
        );
        let (shell, called) = with(Some(&idles));
        let err = called.ends(254).err;
        assert!(err.contains("node n1 is not ready after 3s: the connection is refused"), "{err}");
        assert!(err.contains("still counting to infinity"), "{err}");
        assert_eq!(shell.json(&format!("{}/run.json", shell.only_run()))["status"], "running");
        assert_nothing_runs_in(&shell.path(""));
    }

    #[test]
    fn settings_that_a_system_does_not_have_are_rejected() {
        let shell = Shell::new();
        for (text, problem) in [
            (
                "[system]\nname = \"excel\"",
                "w.toml:2: field `system.name`: found \"excel\"; expected one of ",
            ),
            (
                "[system]\nread = \"dirty\"",
                "field `system.read`: has no effect without a system; expected a field",
            ),
            (
                "[system]\nname = \"etcd\"\nread = \"dirty\"",
                "found \"dirty\"; expected one of linearizable, serializable",
            ),
            (
                "[system]\nname = \"etcd\"\n[cluster]\nr = 2",
                "w.toml:4: field `cluster.r`: does not apply to etcd",
            ),
            (
                "[system]\nname = \"etcd\"\n[[nemesis]]\nfault = \"clock-skew\"",
                "w.toml:4: field `nemesis.fault`: \"clock-skew\" cannot be injected into etcd: Go",
            ),
            (
                "[system]\nname = \"etcd\"\n[[nemesis]]\nfault = \"wipe\"\ntargets = [\"majority\"]",
                "w.toml:5: field `nemesis.targets`: found \"majority\", which leaves no majority",
            ),
            (
                "[[nemesis]]\nfault = \"pause\"\ntargets = [\"leader\"]",
                "found \"leader\"; expected one, minority",
            ),
        ] {
            shell.write("w.toml", text);
            let err = shell.quorate("run w.toml").ends(254).err;
            assert!(err.contains(problem), "{err}");
        }
    }

    #[test]
    fn systems_are_listed_with_guarantees_and_errors() {
        let shell = Shell::new();
        let out = shell.quorate("systems --details").ends(0).out;
        assert!(out.contains("guarantees   read serializable: eventual consistency"), "{out}");
        let listed = shell.quorate("systems etcd --json").ends(0).json();
        assert_eq!(listed[0]["install"], "apt-get install --no-install-recommends etcd-server");
        let out = shell.quorate("systems etcd --errors").ends(0).out;
        assert!(out.contains("fail         proposal-dropped: the node knew of no leader"), "{out}");
        let err = shell.quorate("systems excel").ends(254).err;
        assert!(err.contains("no system `excel`; expected one of "), "{err}");
    }
}
