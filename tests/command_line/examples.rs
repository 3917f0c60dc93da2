//! Runs the examples of the help that need more than Quorate. `tests/transcripts/help` has the others.
//!
//! Long-running examples are interrupted and must then exit cleanly. Examples that need something this machine may lack
//! may fail, but must say what is missing.

use std::io::Read as _;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{fs, thread};

use super::{Shell, project};
use crate::needs::needs_more;

/// An example that runs longer than this is interrupted.
const MAX_WAIT: Duration = Duration::from_secs(4);
/// Time to exit after an interrupt. Shrinking a finding takes at most half a minute.
const ENDS_WITHIN: Duration = Duration::from_secs(100);
/// Examples with one of these need another host, a real system, an external program, root, or a free port.
const NEEDS: [&str; 9] = [
    "my-store.toml",
    "--hosts",
    "--system ",
    "--connect",
    "--maelstrom",
    "--world netns",
    "--world remote",
    "--listen",
    "serve",
];

/// The commands that `quorate --help` lists.
pub(crate) fn commands(shell: &Shell) -> Vec<String> {
    let help = shell.quorate("--help").ends(0).out;
    let is_command = |line: &&str| line.starts_with("  ") && !line.starts_with("   ");
    let listed = help.lines().take_while(|line| *line != "Options:");
    let names = listed.filter(is_command).filter_map(|line| line.split_whitespace().next());
    names.map(str::to_owned).collect()
}

/// The examples in the help of a command, with continuation lines joined.
fn examples(help: &str) -> Vec<String> {
    let mut examples: Vec<String> = Vec::new();
    let mut goes_on = false;
    for line in help.lines().skip_while(|line| *line != "Examples:").skip(1) {
        if line.is_empty() {
            break;
        }
        let text = line.trim_start().trim_end_matches('\\');
        match examples.last_mut() {
            Some(last) if goes_on => *last += text,
            _ if line.starts_with("  quorate ") => examples.push(text.to_owned()),
            _ => {}
        }
        goes_on = line.ends_with('\\');
    }
    examples
}

/// A directory with the files that the examples use.
fn prepared() -> Shell {
    let shell = Shell::new();
    shell.quorate("init --examples").ends(0);
    let copy = |from: &str, to: &str| {
        fs::copy(project(from), shell.path(to)).expect("it is there");
    };
    copy("workloads/first-steps/majority-abd.toml", "three.toml");
    copy("examples/own-store/store.toml", "my-store.toml");
    shell.quorate("run --ops 300 --seed 1").ends(0);
    fs::create_dir_all(shell.path("nightly")).expect("it is writable");
    let program = |name: &str, text: &str| {
        shell.write(name, text);
        let path = shell.path(name);
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).expect("chmod");
    };
    fs::create_dir(shell.path("bin")).expect("it is writable");
    program("bin/quorate", &format!("#!/bin/sh\nexec {} \"$@\"\n", env!("CARGO_BIN_EXE_quorate")));
    program("bin/ssh", "#!/bin/sh\necho 'the hosts of the examples do not exist' >&2\nexit 255\n");
    shell
}

/// The example with a free port on the loopback interface.
fn on_loopback(example: &str) -> String {
    let example =
        example.replace("0.0.0.0:8017", "127.0.0.1:0").replace("127.0.0.1:7001", "127.0.0.1:0");
    let example = example.replace("10.0.0.", "127.77.0.");
    let nodes = ["a1", "a2", "a3", "b1", "b2", "b3"];
    let local = nodes.iter().zip(1..).map(|(name, host)| format!("{name}=127.77.0.{host}"));
    let local = format!("://{}", local.collect::<Vec<_>>().join(","));
    let example = example.replace(&format!("://{}", nodes.join(",")), &local);
    if example == "quorate serve" { example + " --listen 127.0.0.1:0" } else { example }
}

/// Runs an example until it exits or is interrupted. Returns its exit code and standard error.
fn run(shell: &Shell, example: &str) -> (Option<i32>, String) {
    let path =
        format!("{}:{}", shell.path("bin").display(), std::env::var("PATH").expect("a PATH"));
    // Keeps the shell alive until the program has exited.
    let script = format!("trap : INT\n{example}");
    let mut command = Command::new("sh");
    command.args(["-c", &script]).env("PATH", path).env("HOME", shell.path(""));
    command.current_dir(shell.path("")).process_group(0);
    let (input, output) = (Stdio::null(), Stdio::null());
    let mut child =
        command.stdin(input).stdout(output).stderr(Stdio::piped()).spawn().expect("it starts");
    let mut errors = child.stderr.take().expect("it is piped");
    let errors = thread::spawn(move || {
        let mut text = String::new();
        errors.read_to_string(&mut text).expect("errors are text");
        text
    });
    let (begun, mut is_interrupted) = (Instant::now(), false);
    let code = loop {
        if let Some(status) = child.try_wait().expect("a child process") {
            break status.code();
        }
        if !is_interrupted && begun.elapsed() > MAX_WAIT {
            is_interrupted = true;
            let group = format!("-{}", child.id());
            let sent = Command::new("kill").args(["-INT", "--", &group]).status();
            assert!(sent.expect("there is a kill").success(), "{example}");
        }
        assert!(begun.elapsed() < MAX_WAIT + ENDS_WITHIN, "{example} does not end");
        thread::sleep(Duration::from_millis(10));
    };
    (code, errors.join().expect("errors are text"))
}

/// The build script chooses the files by their extensions, so a new kind of file is easily left out.
#[test]
fn init_writes_every_example_of_the_repository() {
    let shell = Shell::new();
    shell.quorate("init --examples").ends(0);
    let mut git = Command::new("git");
    git.args(["ls-files", "examples", "workloads"]).current_dir(project(""));
    let files = String::from_utf8(git.output().unwrap().stdout).unwrap();
    assert!(!files.is_empty());
    for file in files.lines() {
        assert!(fs::read(shell.path(file)).ok() == fs::read(project(file)).ok(), "{file}");
    }
}

mod slow {
    use super::*;

    #[test]
    fn every_example_that_needs_a_server_runs_or_says_what_is_missing() {
        let shell = prepared();
        let mut names = commands(&shell);
        names.push("node".to_owned());
        let (mut count, mut failures) = (0, Vec::new());
        for name in names {
            let help = shell.quorate(&format!("{name} --help")).ends(0).out;
            let examples = examples(&help);
            assert!(!examples.is_empty(), "{name} has no examples");
            for example in examples.into_iter().filter(|example| needs_more(example)) {
                let (code, errors) = run(&shell, &on_loopback(&example));
                let may_fail = NEEDS.iter().any(|needed| example.contains(needed));
                let is_explained = errors.lines().any(|line| line.starts_with("quorate: "));
                match code {
                    // The examples show passes, violations and inconclusive results; only their options are tested.
                    // An interrupted shell exits by the signal, whatever the exit code of its command.
                    Some(0..=2 | 130) | None => {}
                    Some(254) if may_fail && is_explained => println!("{example}: {errors}"),
                    _ => failures.push(format!("{example} ends with {code:?}: {errors}")),
                }
                count += 1;
                // An example of `init` would otherwise choose the cluster of later ones.
                let _ = fs::remove_file(shell.path("quorate.toml"));
            }
        }
        assert!(failures.is_empty(), "{}", failures.concat());
        assert!(count > 30, "only {count} examples");
    }
}
