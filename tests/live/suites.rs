//! What replaces a suite of one's own: every object, shared services, own faults, forbidden lines and own rules. Each has a store
//! with a flaw that is caught, and a correct twin that passes.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use super::left::{assert_nothing_runs_in, is_possible};
use super::own_quorums::copy_of;
use super::shell::{Shell, read_json};

/// An object, its promise, and the arguments of each of its templates.
pub(super) type Offer = (&'static str, &'static str, &'static [(&'static str, &'static str)]);

pub(super) const OFFERS: [Offer; 16] = [
    ("list", "strict-serializable", &[("list_txn", "txn")]),
    ("bank", "correct", &[("transfer", "key from to amount"), ("read_balances", "key")]),
    ("mutex", "linearizable", &[("lock", "key process"), ("unlock", "key process")]),
    ("queue", "at-least-once", &[("enqueue", "key value"), ("dequeue", "key")]),
    ("log", "durable", &[("send", "key value"), ("poll", "key offset")]),
    (
        "fenced-mutex",
        "linearizable",
        &[("acquire", "key process"), ("release", "key process token")],
    ),
    (
        "lease",
        "linearizable",
        &[("acquire_lease", "key process"), ("release_lease", "key process")],
    ),
    ("id-generator", "correct", &[("generate", "")]),
    ("rw-register", "serializable", &[("register_txn", "txn")]),
    ("long-fork", "snapshot-isolation", &[("register_txn", "txn")]),
    ("adya-g2", "correct", &[("insert_if_none", "key row")]),
    ("monotonic", "linearizable", &[("increment_row", "key row"), ("read_counters", "key")]),
    ("causal-reverse", "linearizable", &[("insert_row", "key row"), ("read_rows", "key")]),
    ("set", "linearizable", &[("add", "key value"), ("read_set", "key")]),
    ("counter", "linearizable", &[("increment", "key value"), ("read_counter", "key")]),
    ("echo", "correct", &[("echo", "value")]),
];

/// `flawed/objects.py` with these objects as `w.toml`, behind a client program or templates.
pub(super) fn store(offers: &[Offer], has_templates: bool, more: &str) -> Shell {
    let mut text =
        "[server]\nstart = 'exec python3 -S -B objects.py'\nport = 8000\nin_memory = true\n"
            .to_owned();
    if !has_templates {
        text += "client = 'python3 -S -B objects_client.py'\n";
    }
    for (object, promise, templates) in offers {
        text += &format!("objects.{object} = '{promise}'\n");
        for (name, arguments) in templates.iter().filter(|_| has_templates) {
            let fields = arguments
                .split_whitespace()
                .map(|field| format!("\"{field}\": ${}", field.to_uppercase()));
            text += &format!(
                "http.{name} = 'POST /op/{name} {{{}}}'\n",
                fields.collect::<Vec<_>>().join(", ")
            );
        }
    }
    let shell = copy_of("tests/live/flawed");
    let load = "count = 5\nops = 600\nsettle = '10ms'\nrestart_timeout = '4s'\ntimeout = '2s'";
    shell.write("w.toml", format!("{text}{more}\n[cluster]\nnodes = 1\n[clients]\n{load}\n"));
    shell
}

/// Returns all that a command prints with this flaw, on one line.
#[track_caller]
pub(super) fn with_flaw(
    shell: &Shell,
    flaw: &str,
    line: &str,
    code: i32,
    phrases: &[&str],
) -> String {
    let output = shell.command(line).env("QUORATE_FLAW", flaw).output().expect("it starts");
    let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(output.status.code(), Some(code), "{flaw}: {line}: {text}");
    assert!(phrases.iter().all(|phrase| text.contains(phrase)), "{flaw}: {line}: {text}");
    assert_nothing_runs_in(&shell.path(""));
    text
}

fn assert_twins(offer: Offer, has_templates: bool) {
    let shell = store(&[offer], has_templates, "");
    // Leases expire by the clock, and a holder keeps a lock for a part of the timeout.
    let load = if ["mutex", "fenced-mutex", "lease"].contains(&offer.0) {
        "--ops 2000 --keys 2"
    } else {
        ""
    };
    with_flaw(&shell, "none", &format!("run w.toml --seed 1 {load}"), 0, &[]);
    with_flaw(&shell, "flawed", &format!("run w.toml --seed 1 {load}"), 1, &["BUG"]);
}

#[test]
fn a_client_program_has_transactions_and_templates_have_a_bank() {
    if is_possible() {
        assert_twins(OFFERS[0], false);
        assert_twins(OFFERS[1], true);
    }
}

#[test]
fn a_result_in_the_wrong_form_is_an_error_that_shows_the_right_one() {
    if !is_possible() {
        return;
    }
    let shell = store(&OFFERS[1..2], false, "");
    let client = fs::read_to_string(shell.path("objects_client.py")).unwrap();
    shell.write("objects_client.py", client.replace("json.loads(text)", "[25, 25]"));
    with_flaw(
        &shell,
        "none",
        "run w.toml",
        254,
        &["answered `read_balances`", "such as [25, 20, 30, 25]"],
    );
}

const RULE: &str = "rule = { command = 'python3 -S ranking_rule.py', operations = ['rank', 'ranking'], final_operations = ['ranking'] }";

#[test]
fn a_rule_judges_its_own_operations_and_never_passes_without_an_answer() {
    if !is_possible() {
        return;
    }
    let shell = store(&OFFERS[7..8], false, RULE);
    with_flaw(
        &shell,
        "none",
        "run w.toml --store passed",
        0,
        &["own rule It finds nothing wrong", "`rank` succeeded in", "rankings are in order"],
    );
    with_flaw(
        &shell,
        "flawed",
        "run w.toml",
        1,
        &["own-rule: a ranking is out of order", ": ranking of key 0"],
    );

    // The other commands read past such operations.
    let run = fs::read_dir(shell.path("passed")).unwrap().next().unwrap().unwrap().path();
    let history = fs::read_to_string(run.join("history.jsonl")).unwrap();
    let mut ranks =
        history.lines().map(|line| read_json(line.as_bytes())).filter(|event| event["f"] == "rank");
    assert!(ranks.any(|event| event["type"] == "ok" && event["process"].is_u64()));
    for command in ["check", "verify", "report"] {
        with_flaw(&shell, "none", &format!("{command} {}", run.display()), 0, &[]);
    }

    let file = fs::read_to_string(shell.path("w.toml")).unwrap();
    for (old, new, phrase) in [
        ("python3 -S ranking_rule.py'", "echo no module >&2; exit 3'", "ends with `no module`"),
        ("python3 -S ranking_rule.py'", "sleep 60', timeout = '100ms'", "did not end within 100ms"),
        ("python3 -S ranking_rule.py'", "echo fine'", "expected a last line such as"),
        ("['rank',", "['rnak',", "no `rnak` succeeded"),
    ] {
        shell.write("w.toml", file.replace(old, new));
        with_flaw(&shell, "none", "run w.toml --ops 200", 2, &[phrase]);
    }
}

/// `flawed/gateway.toml` with these faults, one after the other.
fn gateway(faults: &[&str]) -> Shell {
    let shell = copy_of("tests/live/flawed");
    let mut text = fs::read_to_string(shell.path("gateway.toml")).expect("it is there");
    text += &format!("time_limit = '{}s'\nsettle = '100ms'\n", 2 + 2 * faults.len());
    for (place, fault) in faults.iter().enumerate() {
        let after = if place > 0 { "after = 'end'" } else { "" };
        text += &format!(
            "[[nemesis]]\nfault = '{fault}'\ninterval = '400ms'\nduration = '900ms'\n{after}\n"
        );
    }
    shell.write("gateway.toml", text);
    shell
}

#[test]
fn a_node_that_is_cut_off_from_a_service_must_not_serve_its_cache() {
    if is_possible() {
        let (shell, run) = (gateway(&["partition-storage"]), "run gateway.toml --seed 1");
        with_flaw(&shell, "serves-cache", run, 1, &["stale read", "partition-storage"]);
    }
}

#[test]
fn a_fault_of_the_file_reveals_lost_writes_and_a_forbidden_line_has_its_context() {
    if is_possible() {
        let (shell, run) = (gateway(&["drain"]), "run gateway.toml --seed 1");
        with_flaw(&shell, "drains-badly", run, 1, &["linearizability is guaranteed", "drain"]);
        with_flaw(
            &shell,
            "asserts",
            run,
            1,
            &["forbidden-log", "> assertion `open_requests == 0` failed", "listening on"],
        );
    }
}

#[test]
fn a_fault_on_a_service_that_no_node_uses_has_tested_nothing() {
    if !is_possible() {
        return;
    }
    let service = "services.idle = { start = 'exec python3 -S -B objects.py', port = 9000 }";
    // Its `init` only succeeds at the second attempt.
    let shell = store(&OFFERS[..1], true, &format!("{service}\ninit = '! mkdir tried'"));
    let text = fs::read_to_string(shell.path("w.toml")).expect("it was written");
    for fault in ["kill-idle", "pause-idle"] {
        let nemesis =
            format!("[[nemesis]]\nfault = '{fault}'\ninterval = '200ms'\nduration = '200ms'");
        shell.write("w.toml", format!("{text}rate = 300\n{nemesis}"));
        with_flaw(&shell, "none", "run w.toml --seed 1", 2, &["no node talked to it"]);
    }
}

#[test]
fn a_dry_run_has_each_object_and_each_fault_of_the_file_first() {
    let shell = store(&OFFERS, false, "faults.split.start = 'true'");
    let plan = with_flaw(&shell, "none", "torture w.toml --dry-run", 0, &[", under split"]);
    let first = plan.split("first runs").nth(1).and_then(|rest| rest.split("later runs").next());
    let words: Vec<&str> = first.expect("it has first runs").split([' ', ',']).collect();
    assert!(OFFERS.iter().all(|(object, ..)| words.contains(object)), "{plan}");
    assert!(!shell.path("torture").exists());
}

#[test]
fn what_commands_put_into_the_background_lasts_through_the_run_and_never_longer() {
    if !is_possible() {
        return;
    }
    // These leave their shell, their process group and their environment.
    let detach = "sleep 600 & (setsid env -i sleep 600 > /dev/null 2>&1 &)";
    let more = format!(
        "init = 'sleep 600 & echo $! > helper; {detach}'\n\
         faults.noise.start = 'kill -0 $(cat helper) && {{ {detach}; touch faulted; }}'\n\
         rule.command = '''{detach}; touch judging; sleep $PAUSE; echo '{{\"verdict\": \"valid\"}}' '''\n\
         [[nemesis]]\nfault = 'noise'\ninterval = '100ms'\nduration = '200ms'"
    );
    for killed_at in [None, Some("faulted"), Some("judging")] {
        let shell = store(&OFFERS[7..8], false, &more);
        let text = fs::read_to_string(shell.path("w.toml")).unwrap();
        shell.write(
            "w.toml",
            text.replace("client = '", &format!("client = '{{ {detach}; }} > /dev/null; ")),
        );
        let mut command = shell.command("run w.toml --rate 200");
        let mut run =
            command.env("PAUSE", if killed_at.is_some() { "600" } else { "0" }).spawn().unwrap();
        if let Some(file) = killed_at {
            while !shell.path(file).exists() && run.try_wait().unwrap().is_none() {
                std::thread::sleep(std::time::Duration::from_millis(5));
            }
            run.kill().unwrap();
        }
        let status = run.wait().unwrap();
        assert_eq!(status.code(), killed_at.is_none().then_some(0), "{:?}", run.wait_with_output());
        assert!(shell.path("faulted").exists());
        assert_nothing_runs_in(&shell.path(""));
        shell.quorate("doctor");
    }
}

/// They take longer, or depend on how much the machine gets done in a second.
mod slow {
    use super::{
        OFFERS, Shell, assert_twins, fs, gateway, is_possible, make_readable, read_json, store,
        with_flaw,
    };

    /// The interfaces take turns, since the matrix has each object through both.
    #[test]
    fn each_object_has_a_flaw_that_is_caught_and_a_twin_that_passes() {
        for (turn, offer) in OFFERS.into_iter().filter(|_| is_possible()).enumerate() {
            assert_twins(offer, turn % 2 == 1);
        }
    }

    #[test]
    fn a_campaign_finds_the_flaw_of_each_object_that_is_offered() {
        if is_possible() {
            let ids = ["w.wrong-total.bank", ".list ✗", "w.duplicate-id.id-generator"];
            let shell = store(&[OFFERS[0], OFFERS[1], OFFERS[7]], false, "");
            with_flaw(
                &shell,
                "flawed",
                "torture w.toml --nemesis none --runs 3 --shrink-runs 0",
                1,
                &ids,
            );
            with_flaw(
                &shell,
                "flawed",
                "regress torture/findings/w.wrong-total.bank.toml --quick",
                1,
                &[],
            );
            with_flaw(
                &shell,
                "none",
                "regress torture/findings/w.wrong-total.bank.toml --quick",
                0,
                &[],
            );
        }
    }

    #[test]
    fn a_correct_gateway_survives_all_faults_of_its_file() {
        if is_possible() {
            let faults = ["partition-storage", "drain", "pause-storage", "kill-storage"];
            with_flaw(&gateway(&faults), "none", "run gateway.toml --seed 1 --details", 0, &faults);
        }
    }

    #[test]
    fn a_campaign_draws_the_faults_of_its_file_and_shrinks_a_finding_to_one() {
        if !is_possible() {
            return;
        }
        let shell = super::copy_of("tests/live/flawed");
        let campaign =
            "torture gateway.toml --activity own-faults --runs 1 --seed 1 --shrink-runs 16";
        with_flaw(&shell, "drains-badly", campaign, 1, &[".after-drain "]);
        let findings = fs::read_dir(shell.path("torture/findings"))
            .unwrap()
            .flatten()
            .map(|entry| entry.path());
        // Only the first finding of a run is shrunk.
        let saved =
            findings.filter(|path| path.extension().is_some_and(|extension| extension == "toml"));
        let mut texts = saved.map(|path| fs::read_to_string(path).unwrap());
        assert!(texts.any(
            |text| text.matches("fault = ").count() == 1 && text.contains("fault = \"drain\"")
        ));
    }

    #[test]
    fn a_fault_that_cannot_begin_or_end_neither_passes_nor_accuses_and_one_may_restart_its_node() {
        if !is_possible() {
            return;
        }
        let shell = gateway(&["drain"]);
        let file = fs::read_to_string(shell.path("gateway.toml")).unwrap();
        let (start, end) = ("start = \"curl", "end = \"curl");
        for (text, code, phrase) in [
            (file.replace(start, "start = \"echo no; exit 1; curl"), 2, "drain did not begin"),
            (file.replace(end, "end = \"echo no; exit 1; curl"), 254, "the end of a fault"),
            (file.replace(end, "restarts = true\nend = \"touch ended # "), 0, "drain"),
        ] {
            shell.write("gateway.toml", text);
            with_flaw(
                &shell,
                "none",
                "run gateway.toml --seed 1 --start-timeout 10s",
                code,
                &[phrase],
            );
        }
        assert!(shell.path("ended").exists());
    }

    #[test]
    fn postgresql_has_write_skew_at_repeatable_read_and_none_at_serializable() {
        if !is_possible() {
            return;
        }
        let shell = Shell::new();
        make_readable(&shell);
        for (level, code) in [("repeatable-read", 1), ("serializable", 0)] {
            let server = format!(
                "[server]\nprotocol = 'postgresql'\nport = 5432\nuser = 'postgres'\ndatabase = 'postgres'\n\
                 isolation = '{level}'\nobjects.rw-register = 'serializable'\n\
                 start = '''PATH=$PATH:$(echo /usr/lib/postgresql/*/bin | cut -d' ' -f1); chown postgres $QUORATE_DIR; cd $QUORATE_DIR\n\
                 as='setpriv --reuid postgres'; $as initdb -N -A trust db; echo host all all all trust >> db/pg_hba.conf\n\
                 exec $as postgres -D db -h $QUORATE_IP -k \"\" -c deadlock_timeout=20ms'''\n[cluster]\nnodes = 1\n"
            );
            shell.write("w.toml", server);
            let json = read_json(
                shell.quorate("run w.toml --duration 8s --json").ends(code).out.as_bytes(),
            );
            assert_eq!(
                json["headline"]["text"].to_string().contains("G2-item"),
                code == 1,
                "{}",
                json["headline"]
            );
        }
    }
}

/// PostgreSQL runs as a user of its own.
fn make_readable(shell: &Shell) {
    fs::set_permissions(shell.path(""), fs::Permissions::from_mode(0o755)).expect("it is ours");
}
