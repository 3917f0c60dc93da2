//! `quorate systems install` says first what is missing, and leaves nothing after Ctrl-C.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use rustix::process::{Pid, Signal, kill_process};

use super::Shell;

fn add_program(shell: &Shell, path: &str, script: &str) {
    fs::create_dir_all(shell.path(path).with_file_name("")).expect("it is writable");
    shell.write(path, format!("#!/bin/sh\nPATH=/usr/bin:/bin\n{script}\n"));
    fs::set_permissions(shell.path(path), fs::Permissions::from_mode(0o755)).expect("it exists");
}

/// An installation on a machine that only has the programs in `bin`.
fn install(shell: &Shell, system: &str) -> Command {
    for tool in ["bin/ip", "bin/nft"] {
        add_program(shell, tool, "");
    }
    let mut command = shell.command(&format!("systems install {system}"));
    command.env("PATH", shell.path("bin")).env("QUORATE_SYSTEMS", shell.path("systems"));
    command
}

fn is_empty(shell: &Shell) -> bool {
    fs::read_dir(shell.path("systems")).into_iter().flatten().next().is_none()
}

#[test]
fn a_missing_tool_is_named_with_its_source() {
    for (system, advice) in [
        ("consul", "go.dev"),
        ("nats@2.12.1", "go.dev"),
        ("mongodb", "conda-forge.org"),
        ("etcd", "etcd-server"),
        ("kafka", "maven"),
    ] {
        let shell = Shell::new();
        let output = install(&shell, system).output().unwrap();
        assert_eq!(output.status.code(), Some(2), "{output:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains(advice), "{output:?}");
        assert!(is_empty(&shell), "{system}");
    }
}

#[test]
fn an_interrupted_download_leaves_no_file_and_no_process() {
    for (system, tool) in
        [("consul", "go"), ("nats@2.12.1", "go"), ("mongodb", "micromamba"), ("cassandra", "mvn")]
    {
        let shell = Shell::new();
        for (java, version) in [("bin/java", 25), ("jdk/bin/java", 17)] {
            add_program(&shell, java, &format!("echo 'openjdk version \"{version}\"' >&2"));
        }
        add_program(
            &shell,
            &format!("bin/{tool}"),
            "touch part \"$TMPDIR/part\"; sleep 1000 & echo downloading; wait",
        );
        let mut child =
            install(&shell, system).env("JAVA_HOME", shell.path("jdk")).spawn().unwrap();
        let mut lines = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
        assert!(lines.any(|line| line == "downloading"), "{system}");
        kill_process(Pid::from_child(&child), Signal::INT).unwrap();
        // The pipe only ends when the tool's child has ended too.
        assert!(lines.last().unwrap().contains("interrupted"));
        assert_eq!(child.wait().unwrap().code(), Some(2));
        assert!(is_empty(&shell), "{system}");
    }
}
