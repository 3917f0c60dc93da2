//! What a new user tries first: `quorate init`, the latest run, and reports for CI on every command that judges.

use std::fs;
use std::os::unix::fs::symlink;
use std::process::{Command, Stdio};

use quorate_databases::MODELLED_SYSTEMS;
use serde_json::Value;

use super::shell::read_json;
use super::{Shell, project};
use crate::size::all_or_each;

fn read(shell: &Shell, path: &str) -> String {
    fs::read_to_string(shell.path(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Runs the scripts of a CI job in order, with Quorate on the `PATH`. Returns the exit code of each.
fn run_job(shell: &Shell, scripts: &[&str]) -> Vec<i32> {
    fs::create_dir(shell.path("bin")).expect("the job can run");
    symlink(env!("CARGO_BIN_EXE_quorate"), shell.path("bin/quorate")).expect("the job can run");
    let path = format!(
        "{}:{}",
        shell.path("bin").display(),
        std::env::var("PATH").expect("the job can run")
    );
    let run = |script: &&str| {
        let first =
            r#"export CI_PIPELINE_SCHEDULE_DESCRIPTION="quorate, new archive $(date -u +%F)""#;
        let script = format!("{first}\n{}", script.replace("--runs 200", "--runs 20"));
        let mut command = Command::new("bash");
        command.args(["-e", "-c", &script]);
        command.current_dir(shell.path("")).env("PATH", &path).stdin(Stdio::null());
        command.envs([
            ("GITHUB_RUN_ID", "1"),
            ("CI_PIPELINE_ID", "1"),
            ("GITHUB_SHA", "c0ffee"),
            ("CI_COMMIT_SHA", "c0ffee"),
            ("CI_PIPELINE_SOURCE", "schedule"),
            ("TIME_LIMIT", "30m"),
            ("GITHUB_PATH", "paths"),
            ("GITHUB_STEP_SUMMARY", "quorate.md"),
        ]);
        command.output().expect("the job can run").status.code().expect("the job can run")
    };
    scripts.iter().map(run).collect()
}

#[test]
fn init_says_what_is_wrong_with_the_file_of_a_server() {
    let shell = Shell::new();
    let error = || shell.quorate("init store.toml").ends(254).err;
    assert!(error().contains("store.toml does not exist"));
    shell.write("store.toml", "[cluster]");
    assert!(error().contains("store.toml has no table [server]"));
}

#[test]
fn init_keeps_the_token_of_a_source_out_of_the_job() {
    let shell = Shell::new();
    for (source, is_secret) in [
        ("https://bot:TOKEN@git.invalid/q", true),
        ("https://TOKEN@git.invalid/q", true),
        ("https://git.invalid/q?access=TOKEN", true),
        ("ssh://git@git.invalid/q", false),
    ] {
        for (ci, job) in
            [("github", ".github/workflows/quorate.yml"), ("gitlab", ".gitlab/quorate.yml")]
        {
            let text =
                shell.quorate(&format!("init --force --ci {ci} --source {source}")).ends(0).out;
            assert_eq!(text.contains("CI secret QUORATE_SOURCE"), is_secret, "{text}");
            assert_eq!(read(&shell, job).contains("git.invalid"), !is_secret, "{source}");
        }
    }
}

#[test]
fn options_replace_single_settings_of_a_simulated_database() {
    let shell = Shell::new();
    shell.write(
        "mine.toml",
        "[like]\ndatabase = \"kafka\"\n[like.settings]\nacks = \"all\"\nmin.insync.replicas = 2\n",
    );
    for command in
        ["run --ops 100 --seed 1", "explain", "compare --nemesis none --rounds 2 --ops 100"]
    {
        let text = shell.quorate(&format!("{command} mine.toml --acks 1")).out;
        assert!(text.contains("acks=1 min.insync.replicas=2"), "{command}: {text}");
    }
    shell.write("both.toml", "[like]\ndatabase = \"kafka\"\n[cluster]\nnodes = 5\n");
    assert!(shell.quorate("run both.toml").ends(254).err.contains("both.toml:4"));
}

#[test]
fn the_file_of_init_has_its_requirements() {
    let shell = Shell::new();
    for required in
        ["--failures 2", "--consistency linearizable --failures 1", "--lose-rack --may-lose-writes"]
    {
        shell.quorate(&format!("init cassandra --racks 2 {required} --force")).ends(0);
        for command in ["explain", "torture --runs 1"] {
            shell.quorate(command).ends(1);
        }
    }
}

#[test]
fn the_workload_of_init_means_the_same_as_its_options_for_every_database() {
    let shell = Shell::new();
    for system in all_or_each(MODELLED_SYSTEMS, 7) {
        let changed =
            system.settings.iter().map(|it| (it.name(), it.values(3).last().unwrap().to_string()));
        let changed = changed.filter(|(_, value)| !value.contains(' '));
        for options in [String::new()]
            .into_iter()
            .chain(changed.map(|(name, value)| format!(" --set {name}={value}")))
        {
            let cluster = format!("{} --rf 3{options}", system.name);
            shell.quorate(&format!("init {cluster} --force")).ends(0);
            let explain = |subject: &str| {
                let out = shell.quorate(&format!("explain {subject} --failures 1 --json")).out;
                read_json(out.as_bytes())
            };
            let (mut given, written) = (explain(&cluster), explain("quorate.toml"));
            if given["promise"]["because"].to_string().contains("crashes lose them") {
                // The file's crashes then lose what is not on disk, so its remedy must hold for such faults.
                given = explain(&format!("{cluster} --nemesis power-failure"));
            }
            for field in ["promise", "unmet"] {
                assert_eq!(given[field], written[field], "{cluster}");
            }
            assert!(given["promise"].is_object(), "{cluster}: {given}");
        }
    }
}

#[test]
fn init_writes_a_job_for_gitlab_and_replaces_nothing() {
    let shell = Shell::new();
    shell.write(".gitlab-ci.yml", "");
    let text = shell.quorate("init --source file:///quorate").ends(0).out;
    assert!(
        text.starts_with("No database was found") && text.contains("include: .gitlab/quorate.yml"),
        "{text}"
    );
    let job: Value = serde_yaml_ng::from_str(&read(&shell, ".gitlab/quorate.yml")).unwrap();
    assert_eq!(job[".quorate"]["variables"]["QUORATE_SOURCE"], "file:///quorate");
    let scripts: Vec<&str> = [&job[".quorate"]["before_script"], &job["quorate"]["script"]]
        .iter()
        .flat_map(|it| it.as_array().unwrap())
        .filter_map(Value::as_str)
        .collect();
    assert_eq!(run_job(&shell, &scripts), [0, 0, 0]);
    shell.write("quorate.toml", "# mine");
    shell.quorate("init kafka").ends(254);
    assert_eq!(read(&shell, "quorate.toml"), "# mine");
}

#[test]
fn every_command_that_judges_writes_reports_that_agree_with_its_exit_code() {
    let shell = Shell::new();
    shell.quorate("init --examples").ends(0);
    let compare =
        "compare cassandra --nemesis none --rounds 2 --ops 300 --consistency linearizable";
    for (call, code) in [
        ("run cassandra --read ONE --write ONE --ops 500 --seed 1", 1),
        ("run --ops 20 --seed 1", 2),
        ("run --ops 2000 --seed 1", 0),
        ("verify", 0),
        ("replay", 0),
        ("check examples/histories/abd-majority.jsonl", 0),
        ("check examples/histories/new-old-inversion.jsonl", 1),
        ("check examples/histories/abd-majority.jsonl missing.jsonl", 254),
        ("explain etcd --failures 1", 0),
        ("explain etcd --failures 2", 1),
        ("explain examples/repository/pull-request", 1),
        ("prove --readers 1", 0),
        ("prove new-old-inversion --expect linearizable", 1),
        ("recommend etcd --rounds 2", 0),
        (&format!("{compare} --read ONE"), 1),
    ] {
        let _ = fs::remove_file(shell.path("out.md"));
        shell.quorate(&format!("{call} --junit out.xml --markdown out.md")).ends(code);
        let (xml, page) = (read(&shell, "out.xml"), read(&shell, "out.md"));
        let found = ["<failure", "<error"].map(|tag| xml.contains(tag));
        assert_eq!(found, [code == 1, code > 1], "{call}: {xml}");
        assert!(
            page.lines().next().unwrap().contains(["✓", "✗", "?"][code.min(2) as usize]),
            "{call}: {page}"
        );
    }
}

#[test]
fn report_takes_the_latest_run_and_a_run_lasts_its_duration() {
    let shell = Shell::new();
    assert!(shell.quorate("report").ends(254).err.contains("no run in the directory"));
    shell.quorate("run --seed 9 --ops 500 --quiet");
    let text = shell
        .quorate(
            "run --seed 1 --duration 8s --rate 2000 --read-fraction 0.9 --html copy.html --json",
        )
        .ends(0)
        .out;
    let verdict: Value = serde_json::from_str(&text).unwrap();
    let count = |name: &str| verdict["evidence"]["outcomes"][name]["ok"].as_f64().unwrap();
    assert!(
        verdict["duration_ns"].as_f64().unwrap() >= 8e9 && count("read") > 6.0 * count("write"),
        "{text}"
    );
    assert!(read(&shell, "copy.html").contains("Linearizable"));
    assert!(shell.quorate("report").ends(0).out.contains("-atomic-n3-r2-w2-1/report.html"));
}

#[test]
fn a_finding_is_tested_against_other_settings_of_its_database() {
    let shell = Shell::new();
    shell.quorate("torture cassandra --read ONE --expect linearizable --runs 10 --archive nights --seed 1").ends(1);
    let finding = "nights/findings/cassandra-rf-3-one-quorum.stale-read.toml";
    shell.quorate(&format!("regress {finding} --like cassandra --read ONE")).ends(1);
    shell.quorate(&format!("regress {finding} --like cassandra --read QUORUM")).ends(0);
}

#[test]
fn the_usual_results_fit_a_screen() {
    let shell = Shell::new();
    for system in MODELLED_SYSTEMS {
        for call in ["explain", "run --ops 1000 --seed 1 --expect promise --like"] {
            let text = shell.short(&format!("{call} {}", system.name)).out;
            assert!((5..=50).contains(&text.lines().count()), "{call} {}: {text}", system.name);
        }
    }
}

mod slow {
    use super::*;

    #[test]
    fn the_job_of_init_tests_the_database_of_a_repository() {
        for (branch, gate) in [("main", 0), ("pull-request", 1)] {
            let (shell, base) = (Shell::new(), Shell::new());
            for file in ["kafka/cluster.yaml", "kafka/orders.yaml", "shop/application.yml"] {
                for (branch, copy) in [(branch, shell.path(file)), ("main", base.path(file))] {
                    fs::create_dir_all(copy.parent().unwrap()).unwrap();
                    fs::copy(project(&format!("examples/repository/{branch}/{file}")), copy)
                        .unwrap();
                }
            }
            let text = shell.quorate("init").ends(0).out;
            assert!(text.contains("kafka RF 3") && text.contains("kafka/cluster.yaml:1"), "{text}");
            let job: Value =
                serde_yaml_ng::from_str(&read(&shell, ".github/workflows/quorate.yml")).unwrap();
            fs::rename(base.path(""), shell.path(".base")).unwrap();
            let steps = ["quorate", "explain"]
                .map(|name| job["jobs"][name]["steps"].as_array().unwrap().clone())
                .concat();
            // These steps ask GitHub for an archive and for earlier runs, which tests/recipes imitates.
            let steps = steps.iter().filter(|step| step["id"] != "copy" && step["id"] != "first");
            let scripts: Vec<&str> = steps.filter_map(|step| step["run"].as_str()).collect();
            assert_eq!(
                run_job(&shell, &scripts),
                [0, gate, 0, gate],
                "{}",
                read(&shell, "quorate.md")
            );
            assert!(read(&shell, "quorate.xml").contains("kafka"));
        }
    }
}
