//! Servers that a workload describes, with the store in `examples/own-store`.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::OnceLock;

use serde_json::Value;

use super::attempts::until_shown;
use super::left::{assert_nothing_runs_in, is_possible};
use super::shell::{Called, Shell, project, read_json};

const SHORT: &str = "--rate 100 --time-limit 8s --seed 1";

/// The folder with the programs of the example, which are built once.
fn programs() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| {
        let bin = Path::new(env!("CARGO_TARGET_TMPDIR")).join("own-store/");
        let mut go = Command::new("go");
        go.args(["build", "-buildvcs=false", "-o"]).arg(&bin).arg("./...");
        let built = go.current_dir(project("examples/own-store")).output().expect("there is go");
        assert!(built.status.success(), "{built:?}");
        bin
    })
}

/// A directory with the example as `store.toml`. Its store gets these flags, and its table `server` these lines.
fn example(flags: &str, server: &str, tables: &str) -> Shell {
    let shell = Shell::new();
    symlink(programs(), shell.path("bin")).expect("the link can be made");
    fs::copy(project("examples/own-store/client.py"), shell.path("client.py"))
        .expect("it can be copied");
    let text =
        fs::read_to_string(project("examples/own-store/store.toml")).expect("it is readable");
    let text = text.replace("bin/store ", &format!("bin/store {flags} "));
    let text = text.replace("\n[server.http]", &format!("{server}\n[server.http]"));
    shell.write("store.toml", format!("{text}\n{tables}"));
    shell
}

fn quickly(faults: &[&str]) -> String {
    let fault = |lines| format!("[[nemesis]]\ninterval = \"2s\"\nduration = \"1s\"\n{lines}\n");
    faults.iter().map(fault).collect()
}

fn words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn read(shell: &Shell, path: &str) -> String {
    fs::read_to_string(shell.path(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

fn called(command: &mut Command) -> Called {
    let output = command.output().expect("the program starts");
    let [out, err] =
        [output.stdout, output.stderr].map(|it| String::from_utf8(it).expect("it is UTF-8"));
    Called { code: output.status.code(), out, err }
}

/// A correct store may be inconclusive on a busy machine, but is never accused.
pub(super) fn passes(shell: &Shell, arguments: &str) -> Value {
    until_shown(|| {
        let called = shell.quorate(&format!("{arguments} --json"));
        assert!(matches!(called.code, Some(0 | 2)), "{called:#?}");
        let verdict = read_json(called.out.as_bytes());
        if called.code == Some(0) { Ok(verdict) } else { Err(verdict["headline"].to_string()) }
    })
}

#[test]
fn the_guide_has_the_workload_of_the_example() {
    let workload = fs::read_to_string(project("examples/own-store/store.toml")).unwrap();
    let tables = &workload[workload.find("[server]").unwrap()..];
    assert!(fs::read_to_string(project("docs/your-store.md")).unwrap().contains(tables));
}

#[test]
fn a_correct_store_passes_partitions_and_power_failures() {
    if !is_possible() {
        return;
    }
    // On a busy machine, the recovery from one kind of fault could leave a short run no time for the other.
    for fault in
        ["fault = \"partition\"", "fault = \"kill\"\ntargets = [\"one\"]\nlose_unsynced = true"]
    {
        let mix = "[clients]\nmix = { read = 2, write = 1, cas = 1 }\n";
        let shell = example("", "", &format!("{mix}{}", quickly(&[fault])));
        let verdict = passes(&shell, &format!("run store.toml {SHORT}"));
        assert_eq!(verdict["evidence"]["faults"].as_object().unwrap().len(), 1, "{verdict}");
        assert!(verdict["evidence"]["outcomes"]["cas"]["ok"].as_u64().unwrap() > 0, "{verdict}");
        assert_nothing_runs_in(&shell.path(""));
    }
}

#[test]
fn a_stale_read_comes_with_its_node_its_leader_and_the_logs() {
    if !is_possible() {
        return;
    }
    let (shell, called) = until_shown(|| {
        let shell = example("-local-reads", "", "");
        let called = shell.quorate("run store.toml --rate 200 --time-limit 2s").shows(1)?;
        Ok((shell, called))
    });
    assert!(words(&called.out).contains(". Leader: n1. Faults: none."), "{}", called.out);
    let run = shell.only_run();
    let history = read(&shell, &format!("{run}/history.jsonl"));
    let events: Vec<Value> = history.lines().map(|line| read_json(line.as_bytes())).collect();
    assert!(events[0]["origin"].is_string(), "{}", events[0]);
    let mut operations = events.iter().filter(|event| event["process"] != "nemesis");
    assert_eq!(operations.find(|event| !event["node"].is_string()), None);
    let merged = read(&shell, &format!("{run}/merged.log"));
    assert!(
        merged.lines().any(|line| line.contains(" n1 ") && line.contains("entering leader state"))
    );
    let page = read(&shell, &format!("{run}/report.html"));
    for part in ["In the cluster at those moments", "entering leader state", "href=\"log/n1.log\""]
    {
        assert!(page.contains(part), "{part}");
    }
}

#[test]
fn a_cluster_is_started_again_if_another_has_started_meanwhile() {
    if !is_possible() {
        return;
    }
    let shell = example("", "init = \"sh init.sh\"", "");
    let fails_once_after_another_run = "case $QUORATE_DIR in *election*) exit ;; esac
        mkdir failed || exit 0
        until [ -s torture/rows.jsonl ]; do sleep 0.1; done
        exit 127";
    shell.write("init.sh", fails_once_after_another_run);
    let called = shell
        .quorate("torture store.toml --runs 2 --jobs 2 --duration 3s --rate 100 --nemesis none");
    assert!(called.err.contains("did not start, and is started again"), "{called:#?}");
    assert_eq!(read(&shell, "torture/rows.jsonl").lines().count(), 2, "{called:#?}");
}

#[test]
fn a_broken_client_program_is_explained() {
    if !is_possible() {
        return;
    }
    for (script, explanation) in [
        ("echo no such module >&2; exit 3", "client.log ends with `no such module`"),
        ("cat > /dev/null", "does it flush its output?"),
        ("echo connecting; cat", "printed `connecting`"),
        ("read line; echo '{\"id\": 1, \"type\": \"ok\"}'; cat", "without a field `value`"),
    ] {
        let shell = example("", "", "");
        shell.write("client", format!("#!/bin/sh\n{script}\n"));
        fs::set_permissions(shell.path("client"), fs::Permissions::from_mode(0o755)).unwrap();
        let called = shell
            .quorate("run store.toml --client ./client --nodes 1 --start-timeout 8s")
            .ends(254);
        assert!(words(&called.err).contains(explanation), "{}", called.err);
    }
}

struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn until_listening(address: &str) {
    let is_listening = |_| {
        std::thread::sleep(std::time::Duration::from_millis(20));
        std::net::TcpStream::connect(address).is_ok()
    };
    assert!((0..3000).any(is_listening), "nothing listens at {address}");
}

mod slow {
    use super::*;

    #[test]
    fn a_wrong_description_is_explained_and_accuses_nobody() {
        if !is_possible() {
            return;
        }
        let mistakes = [
            ("port = 8000", "port = 8001", "nothing accepts connections at 10.77.0.1:8001"),
            ("/join?", "/joins?", "for n2 to join: via n1, the command `join` failed"),
            ("PUT /keys", "PUT /key", "a write gets `404"),
            ("value = \"/value\"", "value = \"/data\"", "no value at the pointer"),
            (
                "GET /keys/$KEY",
                "GET /keys/x$KEY",
                "a read after the write of 1234567 gets no value",
            ),
            ("entering leader", "becoming leader", "no node has logged \"becoming leader state\""),
            ("-dir $QUORATE_DIR", "-dir $(mktemp -d -p .)", "no node has a file in $QUORATE_DIR"),
        ];
        std::thread::scope(|scope| {
            for (right, wrong, explanation) in mistakes {
                scope.spawn(move || {
                    let shell = example("", "", "");
                    shell.write("store.toml", read(&shell, "store.toml").replace(right, wrong));
                    let called = shell.quorate("run store.toml --start-timeout 15s").ends(254);
                    assert!(words(&called.err).contains(explanation), "{wrong}: {}", called.err);
                    assert_nothing_runs_in(&shell.path(""));
                });
            }
        });
    }

    #[test]
    fn the_setup_of_a_cluster_may_take_until_the_start_timeout() {
        if !is_possible() {
            return;
        }
        // Every setup gets 20 s, so only a longer one depends on the option.
        std::thread::scope(|scope| {
            scope.spawn(|| {
                let shell = example("", "init = \"sleep 22\"", "");
                passes(&shell, &format!("run store.toml --start-timeout 2m {SHORT}"));
            });
            let shell = example("", "init = \"sleep 1000\"", "");
            let called = shell.quorate("run store.toml --start-timeout 25s").ends(254);
            let explanation = "no answer after 25s; raise --start-timeout";
            assert!(words(&called.err).contains(explanation), "{}", called.err);
            assert_nothing_runs_in(&shell.path(""));
        });
    }

    #[test]
    fn client_programs_pass_a_correct_store_and_show_a_stale_read() {
        if !is_possible() {
            return;
        }
        for client in ["./python-client", "bin/client"] {
            let with_client = |flags, tables: &str| {
                let shell = example(flags, "", tables);
                shell.write("python-client", "#!/bin/sh\nexec python3 client.py\n");
                fs::set_permissions(shell.path("python-client"), fs::Permissions::from_mode(0o755))
                    .unwrap();
                shell
            };
            let run = format!("run store.toml --client {client} --clients 6 {SHORT}");
            let faults = quickly(&["fault = \"kill\""]);
            passes(
                &with_client(
                    "",
                    &format!("[clients]\nmix = {{ read = 2, write = 1, cas = 1 }}\n{faults}"),
                ),
                &run,
            );
            until_shown(|| with_client("-local-reads", "").quorate(&run).shows(1));
        }
    }

    #[test]
    fn a_client_program_tests_a_cluster_that_already_runs() {
        let shell = example("", "", "");
        // The ports of the store are fixed, so it gets an address of its own.
        let [_, a, b, c] = std::process::id().to_be_bytes();
        let ip = format!("127.{}.{b}.{c}", a + 100);
        let mut store = Command::new(shell.path("bin/store"));
        store.args(["-name", "a", "-bootstrap", "-ip", &ip, "-dir"]).arg(shell.path(""));
        let _server = Server(store.stderr(Stdio::null()).spawn().unwrap());
        until_listening(&format!("{ip}:8000"));
        // The second run must not see the values of the first.
        for _ in 0..2 {
            let run = format!("run --connect tcp://{ip}:8000 --client bin/client --time-limit 2s");
            assert_eq!(passes(&shell, &run)["verdict"], "valid");
        }
    }

    #[test]
    fn only_a_power_failure_shows_a_log_that_is_not_synced() {
        if !is_possible() {
            return;
        }
        let kills = |lose| {
            quickly(&[&format!("fault = \"kill\"\ntargets = [\"all\"]\nlose_unsynced = {lose}")])
        };
        let run = "run store.toml --rate 100 --time-limit 15s";
        passes(&example("-no-sync", "", &kills(false).replace("\"2s\"", "\"4s\"")), run);
        // The nodes forget who their peers are, too. So they may lose writes, crash, or never serve again.
        let called =
            example("-no-sync", "", &kills(true)).quorate(&format!("{run} --start-timeout 15s"));
        assert!(matches!(called.code, Some(1 | 2)), "{called:#?}");
    }

    #[test]
    fn each_fault_of_a_server_takes_effect() {
        if !is_possible() {
            return;
        }
        let server = "snapshot = 'curl -fsS $QUORATE_ADDRESS/snapshot'\n\
                      transfer_leadership = 'curl -fsSL \"$QUORATE_VIA:8000/lead?name=$QUORATE_NODE&ip=$QUORATE_IP\"'\n\
                      upgrade = 'bin/store -name $QUORATE_NODE -ip $QUORATE_IP -dir $QUORATE_DIR -election 500ms'\n\
                      files = ['snapshots/*/state.bin']\n";
        let snapshot = "fault = \"snapshot\"\ntargets = [\"all\"]";
        let timed = "fault = \"kill\"\ntargets = [\"all\"]\nwhen_log = \"starting snapshot\"";
        let after = "fault = \"snapshot\"\nafter = \"start\"\nrole = \"same\"";
        let cases: [&[&str]; 11] = [
            &["fault = \"pause\"\ntargets = [\"leader\"]"],
            &["fault = \"wipe\"\ntargets = [\"one\"]"],
            &["fault = \"remove-member\""],
            &["fault = \"transfer-leadership\""],
            &["fault = \"rolling-restart\""],
            &["fault = \"upgrade\""],
            &["fault = \"slow-links\""],
            &["fault = \"slow-disks\""],
            &["fault = \"full-disks\"\ntargets = [\"one\"]"],
            &[snapshot, "fault = \"flip-bits\""],
            &[timed, after],
        ];
        for faults in cases {
            let tables = quickly(faults).replace(
                &format!("interval = \"2s\"\nduration = \"1s\"\n{after}"),
                &format!("interval = \"100ms\"\n{after}"),
            );
            let verdict =
                passes(&example("", server, &tables), "run store.toml --rate 100 --time-limit 12s");
            let confirmed = verdict["evidence"]["faults"].as_object().unwrap();
            assert_eq!(confirmed.len(), faults.len(), "{faults:?}: {verdict}");
        }
    }

    #[test]
    fn known_protocols_reach_their_servers() {
        if !is_possible() {
            return;
        }
        let guide = fs::read_to_string(project("docs/your-store.md")).unwrap();
        let redis =
            guide.split("```toml\n").find(|block| block.contains("protocol = \"redis\"")).unwrap();
        let etcd = "[server]\nprotocol = 'etcd'\nport = 2379\npeer = '$QUORATE_NODE=http://$QUORATE_IP:2380'\n\
                    start = 'etcd --name $QUORATE_NODE --data-dir $QUORATE_DIR/etcd --initial-cluster $QUORATE_MEMBERS \
                    --listen-peer-urls http://$QUORATE_IP:2380 --initial-advertise-peer-urls http://$QUORATE_IP:2380 \
                    --listen-client-urls http://$QUORATE_ADDRESS --advertise-client-urls http://$QUORATE_ADDRESS'\n";
        let postgresql = "[server]\nprotocol = 'postgresql'\nport = 5432\nuser = 'postgres'\ndatabase = 'postgres'\n\
                          start = '''PATH=$PATH:$(echo /usr/lib/postgresql/*/bin | cut -d' ' -f1); chown postgres $QUORATE_DIR; cd $QUORATE_DIR\n\
                          as='setpriv --reuid postgres'\n\
                          [ $QUORATE_START != first ] || { $as initdb -N -A trust db; echo host all all all trust >> db/pg_hba.conf; }\n\
                          rm -f db/postmaster.pid; exec $as postgres -D db -h $QUORATE_IP -k \"\"'''\n[cluster]\nnodes = 1\n";
        for server in [redis.split("```").next().unwrap(), etcd, postgresql] {
            let shell = Shell::new();
            fs::set_permissions(shell.path(""), fs::Permissions::from_mode(0o755)).unwrap();
            let kills = quickly(&["fault = \"kill\""]);
            shell.write(
                "w.toml",
                format!("{server}\n[clients]\nmix = {{ read = 2, write = 1, cas = 1 }}\n{kills}"),
            );
            let verdict = passes(&shell, &format!("run w.toml {SHORT}"));
            assert!(
                verdict["evidence"]["outcomes"]["cas"]["ok"].as_u64().unwrap() > 0,
                "{verdict}"
            );
        }
    }

    #[test]
    fn a_user_namespace_replaces_root_except_for_power_failures() {
        if !is_possible() {
            return;
        }
        let shell = example("", "", &quickly(&["fault = \"partition\""]));
        // That user may not enter the directory of the build.
        fs::remove_file(shell.path("bin")).unwrap();
        fs::create_dir(shell.path("bin")).unwrap();
        fs::copy(programs().join("store"), shell.path("bin/store")).unwrap();
        fs::copy(env!("CARGO_BIN_EXE_quorate"), shell.path("bin/quorate")).unwrap();
        fs::set_permissions(shell.path(""), fs::Permissions::from_mode(0o777)).unwrap();
        let as_nobody = |arguments: &str| {
            let mut command = Command::new("setpriv");
            command.args("--reuid 65534 --regid 65534 --clear-groups bin/quorate".split(' '));
            command.args(arguments.split(' ')).env("XDG_STATE_HOME", shell.path("state"));
            called(command.env("PATH", "/usr/bin:/bin").current_dir(shell.path("")))
        };
        let run = format!("run store.toml {SHORT}");
        until_shown(|| as_nobody(&run).shows(0));
        until_shown(|| as_nobody("run --system etcd --nemesis partition,kill").shows(0));
        assert_nothing_runs_in(&shell.path(""));
        let power = quickly(&["fault = \"kill\"\nlose_unsynced = true"]);
        shell.write("store.toml", read(&shell, "store.toml") + &power);
        let refused = as_nobody(&run).ends(254);
        assert!(refused.err.contains("root"), "{}", refused.err);
    }

    #[test]
    fn a_crash_is_a_violation_with_its_message() {
        if !is_possible() {
            return;
        }
        let shell = example("", "", "");
        // SIGQUIT makes Go print a trace and exit.
        let crashing = "bootstrap = \"timeout -s QUIT --preserve-status 10 bin/store";
        shell.write(
            "store.toml",
            read(&shell, "store.toml").replace("bootstrap = \"bin/store", crashing),
        );
        let called = shell.quorate("run store.toml --rate 50 --nodes 1").ends(1);
        assert!(
            called.out.starts_with("✗ BUG: node n1") && called.out.contains("SIGQUIT"),
            "{called:#?}"
        );
        assert!(
            read(&shell, &format!("{}/report.html", shell.only_run())).contains("SIGQUIT: quit")
        );
    }

    #[test]
    fn a_finding_of_a_night_has_a_report_that_the_archive_links_to() {
        if !is_possible() {
            return;
        }
        // A partition makes local reads stale, whatever the timing.
        let tables = format!(
            "[clients]\nrate = 200\ncount = 9\nkeys = 3\n{}",
            quickly(&["fault = \"partition\""])
        );
        let night = "torture store.toml --runs 1 --duration 8s --shrink-runs 2 --archive nights";
        let (shell, called) = until_shown(|| {
            let shell = example("-local-reads", "", &tables);
            let called = shell.quorate(night).shows(1)?;
            Ok((shell, called))
        });
        let page = read(&shell, "nights/index.html");
        let link = page.split("href=\"").find(|it| it.starts_with("findings/"));
        let report =
            link.and_then(|it| it.split('"').next()).unwrap_or_else(|| panic!("{called:#?}"));
        let finding = Path::new("nights").join(report);
        let page = read(&shell, finding.to_str().unwrap());
        assert!(
            page.contains("In the cluster at those moments")
                && page.contains("href=\"merged.log\"")
        );
        assert!(shell.path(finding.with_file_name("merged.log").to_str().unwrap()).is_file());
    }

    /// `QUORATE_NIGHTS` sets the number of nights, which take five minutes each.
    #[test]
    fn nights_are_green_although_elections_take_seconds() {
        if !is_possible() {
            return;
        }
        let nights: u32 = std::env::var("QUORATE_NIGHTS").map_or(1, |count| count.parse().unwrap());
        let shell = example("-election 3s", "", "");
        for _ in 0..nights {
            let night =
                shell.quorate("torture store.toml --time-limit 5m --archive nights").ends(0);
            assert!(night.err.contains("to replace its leader"), "{night:#?}");
        }
    }
}
