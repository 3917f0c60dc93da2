//! Evidence is judged as it was said: a secret in it changes no verdict, and neither does a correct refusal.

use std::fs;
use std::path::Path;

use quorate::rng::Seed;
use rand::RngExt as _;
use rand::seq::IndexedRandom as _;

use super::left::is_possible;
use super::own_quorums::copy_of;
use super::shell::{Called, Shell};

const REGISTER: &str = "http.read = 'POST /get/$KEY'\nhttp.write = 'POST /set/$KEY/$VALUE'";
const LABEL: &str = "http.set = 'POST /set/$KEY/$VALUE'\nhttp.get = 'POST /get/$KEY'\nhttp.mode = 'POST /mode/$KEY/$VALUE'\n\
                     objects.label.model = 'python3 -S -B talkative.py model'\n\
                     objects.label.operations = { set = ['WORD', 'other'], get.reads = true, mode = { reads = true, value = '1..2' } }";
const LOCKS: &str = "http.lock = 'POST /lock/$KEY'\nhttp.unlock = 'POST /unlock/$KEY'\nobjects.mutex = 'linearizable'\ninfo = [504]";
/// Each of these needs the word.
const JUDGES: &str = "forbidden_logs = ['WORD .* failed']\nmust_reach.start = 'serves WORD'\nfail = ['WORD is busy']\n\
                      rule.command = 'python3 -S -B talkative.py rule'";

/// `flawed/talkative.py` as `w.toml`.
struct Store {
    shell: Shell,
    word: String,
}

impl Store {
    fn new(word: &str, fields: &str, load: &str) -> Self {
        let shell = copy_of("tests/live/flawed");
        let text = format!(
            "[server]\nstart = 'exec python3 -S -B talkative.py serve'\nport = 8000\nin_memory = true\n{}\n\
             [cluster]\nnodes = 1\n[clients]\ncount = 3\nsettle = '10ms'\ntimeout = '5s'\n{load}\n",
            fields.replace("WORD", word)
        );
        shell.write("w.toml", text);
        Self { shell, word: word.to_owned() }
    }

    fn quorate(&self, flaw: &str, line: &str, has_model: bool) -> Called {
        let mut command = self.shell.command(line);
        if has_model {
            command.args(["--model-command", "python3 -S -B talkative.py model"]);
        }
        Shell::called(command.env("WORD", &self.word).env("QUORATE_FLAW", flaw))
    }
}

fn assert_in_no_file(secret: &str, path: &Path) {
    if path.is_dir() {
        for entry in fs::read_dir(path).expect("it is readable") {
            assert_in_no_file(secret, &entry.expect("it is readable").path());
        }
    } else {
        let bytes = fs::read(path).expect("it is readable");
        assert!(
            !String::from_utf8_lossy(&bytes).contains(secret),
            "{} has {secret}",
            path.display()
        );
    }
}

/// Runs a store with and without a header whose value is the word that it repeats.
fn assert_a_secret_changes_nothing(object: &str, flaw: &str, code: i32) {
    let seed =
        std::env::var("QUORATE_SEED").map_or(Seed(1), |seed| seed.parse().expect("it is a seed"));
    let rng = &mut seed.fork(flaw);
    let stem = ["read-index", "eu-west", "Tenant_", "k9"].choose(rng).expect("there are stems");
    let word = format!("{stem}{}x", rng.random_range(1000..1_000_000_000));
    let header = ["X-Read-Mode = 'WORD'", "Authorization = 'Bearer WORD'"]
        .choose(rng)
        .expect("there are headers");
    let has_model = object == LABEL;
    for is_secret in [false, true] {
        let header = if is_secret { format!("http.headers.{header}") } else { String::new() };
        let store = Store::new(&word, &format!("{object}\n{JUDGES}\n{header}"), "ops = 200");
        let mut calls =
            vec![store.quorate(flaw, "run w.toml --seed 1 --details", false).ends(code)];
        let run = store.shell.only_run();
        calls.push(store.quorate(flaw, &format!("check {run}"), has_model).ends(code));
        calls.push(store.quorate(flaw, &format!("report {run} -o store/page.html"), false).ends(0));
        let headline = calls[0].out.lines().next().expect("there is a headline");
        assert!(calls[2].out.contains(headline), "{headline}: {}", calls[2].out);
        if code == 0 {
            assert!(calls[0].flat().contains("first when n1 logged `serves "), "{}", calls[0].out);
        }
        if is_secret {
            assert_in_no_file(&word, &store.shell.path("store"));
            for call in calls {
                assert!(!call.out.contains(&word) && !call.err.contains(&word), "{call:#?}");
            }
        }
    }
}

#[test]
fn a_secret_in_the_logs_and_errors_of_a_register_changes_no_verdict() {
    if is_possible() {
        assert_a_secret_changes_nothing(REGISTER, "none", 0);
        assert_a_secret_changes_nothing(REGISTER, "complains", 1);
        assert_a_secret_changes_nothing(REGISTER, "writes-and-fails", 1);
    }
}

#[test]
fn a_secret_in_the_arguments_and_results_of_a_model_changes_no_verdict() {
    if is_possible() {
        assert_a_secret_changes_nothing(LABEL, "none", 0);
        assert_a_secret_changes_nothing(LABEL, "other-mode", 1);
    }
}

#[test]
fn a_stored_workload_has_its_patterns_and_choices_back_with_the_variable() {
    if !is_possible() {
        return;
    }
    let fields = format!("{LABEL}\n{JUDGES}\nhttp.headers.X-Mode = 'WORD'");
    let store = Store::new("read-index", &fields, "ops = 200");
    store.quorate("none", "run w.toml --seed 1", false).ends(0);
    let again = format!("run {}/workload.toml --seed 1 --store again", store.shell.only_run());
    assert!(store.quorate("none", &again, false).ends(254).err.contains("QUORATE_HEADER_X_MODE"));
    for (flaw, code) in [("none", 0), ("complains", 1)] {
        let mut command = store.shell.command(&again);
        command.env("WORD", "read-index").env("QUORATE_HEADER_X_MODE", "read-index");
        Shell::called(command.env("QUORATE_FLAW", flaw)).ends(code);
    }
}

#[test]
fn a_listed_status_is_a_rejection_for_every_object() {
    if !is_possible() {
        return;
    }
    // A conflict on a register is no claim that nothing was written, unless the workload says so.
    for (object, listed, code) in [
        (REGISTER, "", 0),
        (REGISTER, "http.rejected = [409]", 1),
        (LABEL, "", 1),
        (LABEL, "http.rejected = [409]", 1),
    ] {
        // A label has only two values, so few of its rejected writes can be seen.
        let store = Store::new("word", &format!("{object}\n{listed}"), "ops = 6000\nkeys = 1");
        store.quorate("writes-and-rejects", "run w.toml --seed 1", false).ends(code);
    }
}

#[test]
fn held_locks_are_no_downtime_unless_a_free_lock_cannot_be_taken() {
    if !is_possible() {
        return;
    }
    for (flaw, is_down) in [("none", false), ("takes-no-lock", true)] {
        let store = Store::new(
            "word",
            LOCKS,
            "keys = 2\nops_per_key = 1_000_000\nrate = 100\ntime_limit = '5s'\nrestart_timeout = '2s'",
        );
        let called = store.quorate(flaw, "run w.toml --seed 1 --max-downtime 3s", false);
        assert_eq!(called.out.contains("Too much downtime"), is_down, "{called:#?}");
    }
}

#[test]
fn a_pattern_that_is_only_a_class_of_letters_is_refused_before_any_node_starts() {
    for pattern in ["[snapshot]", "^[ERROR]", "(?i)[warn]|[error]", ".*[FATAL].*", "[a-z]+"] {
        for field in
            [format!("forbidden_logs = ['{pattern}']"), format!("must_reach.line = '{pattern}'")]
        {
            let store = Store::new("word", &format!("{REGISTER}\n{field}"), "");
            for command in ["run", "torture"] {
                let error =
                    store.quorate("none", &format!("{command} w.toml"), false).ends(254).err;
                assert!(error.contains("class of letters") && error.contains("\\["), "{error}");
            }
            assert!(!store.shell.path("store").exists());
        }
    }
}
