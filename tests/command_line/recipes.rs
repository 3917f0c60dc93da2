//! The workflow `docs/ci/store.yml` works: its steps are run in order, as GitHub would. The recipes for nights have
//! their tests in `tests/recipes`.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::{Command, Stdio};

use serde_json::Value;

use super::{Shell, project};
use crate::skip::skip;

fn recipe(name: &str) -> String {
    fs::read_to_string(project(&format!("docs/ci/{name}"))).expect("it is there")
}

/// Runs the script of a step, which must succeed.
fn run(shell: &Shell, script: &str) {
    let path = std::env::var("PATH").expect("there is a path");
    let path = format!("{}:{path}", shell.path("bin").display());
    let mut command = Command::new("bash");
    command.args(["-e", "-c", script]).current_dir(shell.path("")).env("PATH", path);
    command.env("GITHUB_RUN_ID", "19876543210");
    command.env("GITHUB_STEP_SUMMARY", shell.path("summary.md"));
    command.env("XDG_STATE_HOME", shell.path("state")).stdin(Stdio::null());
    let output = command.output().expect("there is a bash");
    assert!(output.status.success(), "{script}: {output:?}");
}

mod slow {
    use super::*;

    #[test]
    fn the_workload_in_the_ci_readme_tests_an_http_store() {
        let mut python = Command::new("python3");
        if !python
            .arg("--version")
            .stdout(Stdio::null())
            .status()
            .is_ok_and(|status| status.success())
        {
            skip("python3");
            return;
        }
        let shell = Shell::new();
        fs::create_dir(shell.path("bin")).expect("it is writable");
        symlink(env!("CARGO_BIN_EXE_quorate"), shell.path("bin/quorate")).expect("it is writable");
        fs::copy(project("workloads/http/store.py"), shell.path("store.py"))
            .expect("it is writable");
        let page = recipe("README.md");
        let workload = page.split("```toml\n").nth(1).and_then(|rest| rest.split("```").next());
        let workload =
            workload.expect("a workload").replace("time_limit = \"20s\"", "time_limit = \"6s\"");
        shell.write("quorate.toml", workload);
        let workflow: Value = serde_yaml_ng::from_str(&recipe("store.yml")).expect("it is YAML");
        let steps = workflow["jobs"]["consistency"]["steps"].as_array().expect("there are steps");
        for script in steps.iter().filter_map(|step| step["run"].as_str()) {
            run(&shell, script);
        }
        let summary = fs::read_to_string(shell.path("summary.md")).expect("it is written");
        assert!(summary.starts_with("### ✓ Linearizable"), "{summary}");
        assert!(shell.path("consistency.xml").exists());
    }
}
