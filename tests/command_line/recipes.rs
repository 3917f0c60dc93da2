//! The CI recipes in `docs/ci` work: their steps are run in order, as a CI service would.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;

use super::{Shell, project};
use crate::skip::skip;

/// The ID of a workflow run.
const NIGHT: u64 = 19_876_543_210;

fn recipe(name: &str) -> String {
    fs::read_to_string(project(&format!("docs/ci/{name}"))).expect("it is there")
}

fn yaml(name: &str) -> Value {
    serde_yaml_ng::from_str(&recipe(name)).expect("it is YAML")
}

fn list(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().expect("a list").iter()
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a text")
}

/// A machine with a checkout and a build of the project.
struct Machine(Shell);

impl Machine {
    fn new() -> Self {
        let shell = Shell::new();
        let link = |to: &Path, name: &str| symlink(to, shell.path(name)).expect("it is writable");
        for dir in ["target/release", "bin", "artifacts"] {
            fs::create_dir_all(shell.path(dir)).expect("it is writable");
        }
        for name in ["target/release/quorate", "bin/quorate"] {
            link(Path::new(env!("CARGO_BIN_EXE_quorate")), name);
        }
        link(Path::new(&project("workloads")), "workloads");
        Self(shell)
    }

    /// Like [`Self::new`], but the workload of the campaigns shows stale reads.
    fn with_a_bug() -> Self {
        let machine = Self::new();
        fs::remove_file(machine.0.path("workloads")).expect("it is a link");
        fs::create_dir_all(machine.0.path("workloads/first-steps")).expect("it is writable");
        machine.0.write("workloads/first-steps/majority-abd.toml", super::campaigns::STALE);
        machine
    }

    /// Runs a script, and returns whether it succeeds.
    fn does(&self, script: &str, variables: &[(&str, String)]) -> bool {
        let path = std::env::var("PATH").expect("there is a path");
        let path = format!("{}:{path}", self.0.path("bin").display());
        let mut command = Command::new("bash");
        command.args(["-e", "-c", script]).current_dir(self.0.path("")).env("PATH", path);
        command.envs(variables.iter().map(|(name, value)| (name, value)));
        command.env("XDG_STATE_HOME", self.0.path("state")).stdin(Stdio::null());
        let output = command.output().expect("there is a bash");
        let code = output.status.code();
        // Any other exit code is a bug in the recipe.
        assert!(matches!(code, Some(0..=2)), "{script}: {output:?}");
        code == Some(0)
    }

    /// Runs the steps of a GitHub Actions job, and returns whether it succeeds.
    fn github(&self, job: &Value, part: &str, variables: &[(&str, String)]) -> bool {
        let summary = self.0.path("summary.md").display().to_string();
        let own = [("GITHUB_RUN_ID", NIGHT.to_string()), ("GITHUB_STEP_SUMMARY", summary)];
        let variables = [variables, own.as_slice()].concat();
        let filled = |value: &Value| text(value).replace("${{ matrix.part }}", part);
        let mut is_green = true;
        for step in list(&job["steps"]) {
            if !is_green && step["if"] != "always()" {
                continue;
            }
            let with = &step["with"];
            match step["uses"].as_str().and_then(|action| action.split('@').next()) {
                None if text(&step["run"]).starts_with("cargo") => {}
                None => is_green &= self.does(&filled(&step["run"]), &variables),
                Some("actions/upload-artifact") => {
                    self.upload(&filled(&with["path"]), &filled(&with["name"]));
                }
                Some("actions/download-artifact") => {
                    let (pattern, path) = (text(&with["pattern"]), text(&with["path"]));
                    self.does(&format!("mkdir {path}; cp -r artifacts/{pattern} {path}"), &[]);
                }
                Some("actions/checkout" | "actions/cache") => {}
                Some(other) => panic!("unknown action {other}"),
            }
        }
        is_green
    }

    /// A single directory becomes the artifact itself; several paths are stored in it.
    fn upload(&self, paths: &str, name: &str) {
        let to = format!("artifacts/{name}");
        let script = match paths.lines().collect::<Vec<_>>().as_slice() {
            [dir] => format!("mkdir {to}; cp -r {dir}/. {to}"),
            all => format!("mkdir {to}; cp -r {} {to}", all.join(" ")),
        };
        assert!(self.does(&script, &[]), "{name} is not there");
    }

    /// Runs the nightly workflow. Returns whether all shards succeed, and whether the merge does.
    fn night_on_github(&self) -> (bool, bool) {
        let workflow = yaml("github.yml");
        assert!(workflow["env"]["RUNS"].as_u64() > Some(10_000));
        let (part, whole) = (&workflow["jobs"]["part"], &workflow["jobs"]["whole"]);
        let runs = [("RUNS", "24".to_owned())];
        let parts = list(&part["strategy"]["matrix"]["part"]).map(Value::to_string);
        let parts: Vec<bool> = parts.map(|number| self.github(part, &number, &runs)).collect();
        assert_eq!(whole["if"], "always()");
        (parts.iter().all(|green| *green), self.github(whole, "", &runs))
    }

    /// Runs the command after "Afterwards:" in the comment at the start of a recipe.
    fn afterwards(&self, recipe: &str) {
        let command = recipe.lines().find_map(|line| line.strip_prefix("# Afterwards: "));
        let command = command.expect("a line `# Afterwards: COMMAND`").replace(" /", " ");
        assert!(self.does(&command, &[]), "{command}");
    }
}

#[test]
fn the_github_workflow_completes_with_new_seeds_per_run() {
    let machine = Machine::new();
    assert_eq!(machine.night_on_github(), (true, true));
    let result = machine.0.json("artifacts/night/night/result.json");
    assert_eq!(result["trials"], 24, "{result:#}");
    let campaign = machine.0.json("artifacts/part-3/campaign.json");
    assert_eq!(campaign["first_seed"], NIGHT * 1_000_000);
    let summary = fs::read_to_string(machine.0.path("summary.md")).expect("it is written");
    assert!(summary.contains("24 runs"), "{summary}");
}

#[test]
fn the_github_workflow_fails_and_uploads_results_after_a_violation() {
    let machine = Machine::with_a_bug();
    assert_eq!(machine.night_on_github(), (true, false));
    assert!(machine.0.path("artifacts/part-8/rows.jsonl").exists());
    assert!(machine.0.path("artifacts/night/torture.xml").exists());
}

#[test]
fn the_gitlab_pipeline_merges_its_shards() {
    let pipeline = yaml("gitlab.yml");
    let image = format!("rust:{}", env!("CARGO_PKG_RUST_VERSION"));
    assert_eq!(pipeline["default"]["image"], image);
    let machine = Machine::new();
    let (torture, merge) = (&pipeline["torture"], &pipeline["merge"]);
    let script = |job: &Value| {
        let lines = list(&job["script"]).map(text).filter(|line| !line.starts_with("cargo"));
        lines.collect::<Vec<_>>().join("\n")
    };
    let count = torture["parallel"].as_u64().expect("a number");
    for index in 1..=count {
        let variables = [
            ("TIME", "300ms".to_owned()),
            ("CI_PIPELINE_ID", "7".to_owned()),
            ("CI_NODE_INDEX", index.to_string()),
            ("CI_NODE_TOTAL", count.to_string()),
        ];
        assert!(machine.does(&script(torture), &variables));
    }
    assert_eq!(
        (&torture["artifacts"]["when"], &merge["when"]),
        (&"always".into(), &"always".into())
    );
    assert!(machine.does(&script(merge), &[]));
    let [junit, night] = [&merge["artifacts"]["reports"]["junit"], &merge["artifacts"]["paths"][0]];
    assert!(machine.0.path(text(junit)).exists() && machine.0.path(text(night)).is_dir());
}

#[test]
fn the_shards_of_a_kubernetes_job_are_merged() {
    let job = yaml("kubernetes.yaml");
    let machine = Machine::new();
    let container = &job["spec"]["template"]["spec"]["containers"][0];
    let script = text(&container["args"][0]);
    // Absolute paths become relative to the directory of the test.
    let script = script.replace(" /", " ").replace("\"/", "\"");
    let count = job["spec"]["completions"].as_u64().expect("a number");
    for index in 0..count {
        let variables = [
            ("RUNS", count.to_string()),
            ("CAMPAIGN", "1".to_owned()),
            ("JOB_COMPLETION_INDEX", index.to_string()),
        ];
        assert!(machine.does(&script, &variables));
    }
    machine.afterwards(&recipe("kubernetes.yaml"));
    assert_eq!(machine.0.json("campaign/night/result.json")["trials"], count);
}

#[test]
fn the_shards_of_a_slurm_array_are_merged() {
    let machine = Machine::new();
    machine.0.write("bin/srun", "#!/bin/sh\nexec \"$@\"\n");
    let executable = fs::Permissions::from_mode(0o755);
    fs::set_permissions(machine.0.path("bin/srun"), executable).expect("chmod");
    for task in 1..=3 {
        let variables = [
            ("RUNS", "9".to_owned()),
            ("SLURM_ARRAY_JOB_ID", "5".to_owned()),
            ("SLURM_ARRAY_TASK_ID", task.to_string()),
            ("SLURM_ARRAY_TASK_COUNT", "3".to_owned()),
            ("SLURM_CPUS_PER_TASK", "2".to_owned()),
        ];
        assert!(machine.does(&format!("bash {}", project("docs/ci/slurm.sh")), &variables));
    }
    machine.afterwards(&recipe("slurm.sh"));
    assert_eq!(machine.0.json("night/result.json")["trials"], 9);
}

#[test]
fn the_workload_in_the_ci_readme_tests_an_http_store() {
    let mut python = Command::new("python3");
    if !python.arg("--version").stdout(Stdio::null()).status().is_ok_and(|status| status.success())
    {
        skip("python3");
        return;
    }
    let machine = Machine::new();
    fs::copy(project("workloads/http/store.py"), machine.0.path("store.py"))
        .expect("it is writable");
    let page = recipe("README.md");
    let workload = page.split("```toml\n").nth(1).and_then(|rest| rest.split("```").next());
    let workload = workload.expect("a workload").replace("\"20s\"", "\"6s\"");
    machine.0.write("quorate.toml", workload);
    let job = &yaml("store.yml")["jobs"]["consistency"];
    assert!(machine.github(job, "", &[]));
    let summary = fs::read_to_string(machine.0.path("summary.md")).expect("it is written");
    assert!(summary.starts_with("### ✓ Linearizable"), "{summary}");
    assert!(machine.0.path("artifacts/run/consistency.xml").exists());
}
