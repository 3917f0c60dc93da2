//! The table `server` of a workload.

use std::path::Path;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use quorate_harness::nemesis::{FaultKind, NodeKind};
use quorate_workload::{File, Workload, unused_settings};

const HTTP: &str = "http = { read = \"GET /$KEY\", write = \"PUT /$KEY $VALUE\" }";

fn resolved(text: &str) -> Result<Workload, String> {
    let file = File::parse(Path::new("w.toml"), text).map_err(|error| error.to_string())?;
    file.resolve_to_run().map_err(|error| error.to_string())
}

fn server(fields: &str) -> Result<Workload, String> {
    resolved(&format!("[server]\nstart = \"./store $QUORATE_DIR\"\nport = 80\n{fields}"))
}

#[test]
fn a_setting_that_reaches_nothing_is_named() {
    let warnings = |fields: &str| {
        let workload = server(&format!("settings = {{ r = [2, 1] }}\n{fields}")).unwrap();
        unused_settings(workload.real().unwrap()).concat()
    };
    let per_request = |fields: &str| warnings(&format!("per_request = [\"r\"]\n{fields}"));
    assert!(per_request(HTTP).contains("`r` has no effect: it is per request"));
    assert!(per_request("protocol = \"redis\"").contains("it is per request"));
    assert!(warnings(HTTP).contains("unless your program reads"));
    assert_eq!(per_request(&HTTP.replace("GET /$KEY", "GET /$KEY?r=${QUORATE_R}")), "");
    assert_eq!(warnings(&format!("{HTTP}\nready = \"check $QUORATE_R\"")), "");

    let script = tempfile::NamedTempFile::new().unwrap();
    let client = format!("client = \"python3 {}\"", script.path().display());
    std::fs::write(&script, "environ['QUORATE_RETRIES']").unwrap();
    assert!(per_request(&client).contains("unless your program reads"));
    std::fs::write(&script, "environ['QUORATE_R']").unwrap();
    assert_eq!(per_request(&client), "");
}

#[test]
fn every_fault_of_a_built_in_system_is_accepted_with_its_field() {
    let all = "client = \"c\"\nleader = \"l\"\njoin = \"j\"\nleave = \"l\"\nupgrade = \"u\"\ncompact = \"c\"\n\
               defragment = \"d\"\nsnapshot = \"s\"\ntransfer_leadership = \"t\"\nfiles = [\"*.db\"]\n\
               snapshot_transfer = { writes = 9, log = \"x\" }";
    let of_systems = |kind: &&&FaultKind| kind.unsupported_by(NodeKind::System).is_none();
    for kind in FaultKind::KINDS
        .iter()
        .filter(of_systems)
        .filter(|kind| !FaultKind::STORE_EVENTS.contains(kind))
    {
        let fault = format!("\n[[nemesis]]\nfault = \"{}\"", kind.name);
        let workload = server(&(all.to_owned() + &fault)).unwrap();
        assert_eq!(resolved(&workload.to_toml()).unwrap(), workload);
        if let Err(error) = server(&(HTTP.to_owned() + &fault)) {
            assert!(error.contains("`server`") || error.contains("[server]"), "{error}");
        }
    }
}

#[test]
fn mistakes_name_their_line_and_the_remedy() {
    for (fields, expected) in [
        ("", "w.toml:2: field `server.client`: clients need one way"),
        ("protocol = \"redis\"\nclient = \"c\"", "w.toml:5: field `server.client`"),
        ("protocol = \"mongodb\"", "cassandra, etcd, mysql, postgresql"),
        (
            "client = \"c\"\njoin = \"x $QUORATE_VIAS\"",
            "w.toml:5: field `server.join`: it has no variable $QUORATE_VIAS",
        ),
        ("client = \"c\"\nready = \"x $QUORATE_VIA\"", "it has no variable $QUORATE_VIA"),
        ("client = \"c\"\nleave = \"x\"", "expected `join` or `admit`"),
        ("client = \"c\"\nread = \"GET /$KEY\"", "belongs in [server.http]"),
        ("client = \"c\"\nfail = [true]", "expected a status"),
        ("client = \"c\"\nuser = \"u\"", "without `protocol`"),
        ("client = \"c\"\nvary = [\"nodes\"]", "expected clients"),
        ("client = \"c\"\nmoments = [{ when_log = \"x\" }]", "`during` or `after`"),
        ("client = \"c\"\n[system]\nname = \"etcd\"", "conflicts with the table `server`"),
        ("client = \"c\"\n[[nemesis]]\nfault = \"crash\"\ntargets = [\"leader\"]", "leader"),
        ("protocol = \"redis\"\n[sql]\nread = \"x\"", "needs a database with SQL"),
        (
            "[server.http]\nread = \"GET /0\"\nwrite = \"PUT /$KEY $VALUE\"",
            "`read`: found \"GET /0\"; expected $KEY",
        ),
        ("[server.http]\nread = \"/$KEY\"\nwrite = \"PUT /$KEY $VALUE\"", "expected a method"),
        ("[server.http]\nread = \"GET /$KEY\"", "write"),
        (&format!("{HTTP}\n[clients]\nmix = {{ cas = 1 }}"), "has no compare-and-set"),
    ] {
        let error = server(fields).expect_err(fields);
        assert!(error.contains(expected), "{fields}: {error}");
    }
    for (text, expected) in [
        ("url = \"tcp://a:1\"", "expected --client"),
        ("url = \"tcp://a\"\nclient = \"c\"", "HOST:PORT"),
        ("name = \"etcd\"\nclient = \"c\"\npromise = \"eventual\"", "only applies to tcp://"),
        ("name = \"etcd\"\nclient = \"c\"\nvalue_size = 100", "no client program gets it"),
    ] {
        let error = resolved(&format!("[system]\n{text}")).expect_err(text);
        assert!(error.contains(expected), "{text}: {error}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn any_command_and_pattern_is_written_back(text in "[a-z]['\"\\\\\n\t =#{}a\u{e9}\u{1b}]{0,12}") {
        let quoted = toml::Value::from(text).to_string();
        let fields = format!(
            "leader = {quoted}\nfail = [{quoted}, 503]\nmoments = [{{ when_log = {quoted}, after = \"crash\" }}]\n\
             promise = \"regular\"\n[server.http]\nread = \"GET /$KEY\"\nwrite = \"PUT /$KEY $VALUE\"\nmissing = [{quoted}]"
        );
        let workload = server(&fields).unwrap();
        prop_assert_eq!(resolved(&workload.to_toml()).unwrap(), workload);
    }
}

#[test]
fn each_wrong_field_of_a_suite_shows_the_expected_form() {
    for (text, expected) in [
        ("client = 'c'\nobjects = ['bank']", "as in { list = \"serializable\""),
        ("client = 'c'\nobjects.bnak = 'correct'", "bank"),
        ("client = 'c'\nobjects.list = true", "strict-serializable"),
        ("client = 'c'\nobjects.queue = 'eventual'", "at-least-once or nothing"),
        ("client = 'c'\nobjects.register = 'regular'\npromise = 'eventual'", "one of the two"),
        (
            "client = 'c'\n[clients]\nobject = 'queue'",
            "queue = \"at-least-once\" in [server.objects]",
        ),
        ("protocol = 'redis'\nobjects.bank = 'correct'", "redis has no bank"),
        ("protocol = 'redis'\nisolation = 'serializable'", "redis has no transactions"),
        (
            "objects.mutex = 'linearizable'\nhttp.lock = 'PUT /$KEY'",
            "unlock = \"POST /unlock/$KEY\"",
        ),
        (
            "objects.mutex = 'linearizable'\nhttp = { lock = 'PUT /a', unlock = 'PUT /$KEY' }",
            "expected $KEY",
        ),
        (
            "http = { read = 'GET /$KEY', write = 'PUT /$KEY $VALUE', generate = 'GET /' }",
            "id-generator = \"correct\"",
        ),
        ("client = 'c'\nservices.s3.start = 'x'", "port = 9000"),
        ("client = 'c'\nservices.n1 = { start = 'x', port = 1 }", "is taken"),
        ("client = 'c'\nfaults.split = 'x'", "[server.faults.NAME] with start"),
        ("client = 'c'\nfaults.pause.start = 'x'", "already has a meaning"),
        ("client = 'c'\nfaults.split.start = 'x $QUORATE_HOST'", "QUORATE_IP"),
        ("client = 'c'\nfaults.split.start = 'x'\n[[nemesis]]\nfault = 'splat'", "split"),
        ("client = 'c'\nforbidden_logs = 'panic'", "such as [\"panicked\""),
        ("client = 'c'\nforbidden_logs = ['panic(']", r"write 'panic\('"),
        ("client = 'c'\nforbidden_logs = ['panic|']", "matches an empty line"),
        ("client = 'c'\nrule = 'x'", "[server.rule] with command"),
        ("client = 'c'\nrule = { command = 'x', operations = ['read'] }", "another name"),
        (
            "protocol = 'redis'\nrule = { command = 'x', operations = ['watch'] }",
            "instead of `protocol`",
        ),
    ] {
        let error = server(text).expect_err(text);
        assert!(error.contains(expected), "{text}: {error}");
    }
}

#[test]
fn a_suite_is_written_as_it_was_read_and_each_object_keeps_its_promise() {
    use quorate_harness::promise::Condition;
    use quorate_harness::protocol::Object;

    let promises = [
        "linearizable",
        "eventual",
        "serializable",
        "read-committed",
        "correct",
        "durable",
        "at-least-once",
    ];
    let more = "client = 'c'\nforbidden_logs = ['a.*b']\nservices.s3 = { start = 'x', port = 2 }\nfaults.split.start = 'x'\n\
                rule = { command = 'x', operations = ['watch'] }\n[[nemesis]]\nfault = 'split'\n[[nemesis]]\nfault = 'kill-s3'";
    for object in Object::ALL {
        let accepted = promises
            .map(|promise| server(&format!("objects.{} = '{promise}'\n{more}", object.name())));
        let accepted: Vec<_> = accepted.into_iter().flatten().collect();
        assert!(
            accepted.iter().any(|workload| workload.promise().condition > Condition::WrittenValues),
            "{object:?}"
        );
        for workload in accepted {
            assert_eq!(workload.offered_objects(), [workload.clients.registers.object]);
            let again = File::parse("w.toml".as_ref(), &workload.to_toml())
                .unwrap()
                .resolve_to_run()
                .unwrap();
            assert_eq!(
                (again.real(), again.promise(), &again.nemesis),
                (workload.real(), workload.promise(), &workload.nemesis)
            );
            let (stated, promised) =
                (workload.stated_promise().unwrap(), workload.promise().condition);
            assert!(
                stated == promised
                    || object.kind().relies_on.is_some() && stated != object.kind().strongest
            );
        }
    }
}
