//! The table `server` of a workload.

use quorate_harness::nemesis::{FaultKind, NodeKind};
use std::path::Path;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use quorate_knowledge::workloads::{File, RunSpec, unused_settings};

const HTTP: &str = "http = { read = \"GET /$KEY\", write = \"PUT /$KEY $VALUE\" }";

fn resolved(text: &str) -> Result<RunSpec, String> {
    let file = File::parse(Path::new("w.toml"), text).map_err(|error| error.to_string())?;
    file.to_spec().map_err(|error| error.to_string())
}

fn server(fields: &str) -> Result<RunSpec, String> {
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
        ("name = \"etcd\"\nclient = \"c\"\n[clients]\nobject = \"lease\"", "only reads, writes"),
        ("name = \"kafka\"\nclient = \"c\"", "only reads, writes"),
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
