//! No command passes a cluster whose members return the right values with different revisions.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::{fs, thread};

use serde_json::{Value, json};

use crate::Shell;

/// One copy of all keys, behind the part of etcd's JSON gateway that reads and writes use.
#[derive(Default)]
struct Etcd {
    addresses: Vec<String>,
    /// What the last member adds to the revisions that it reports.
    miscount: u64,
    revision: u64,
    /// By key, the value and its revision.
    keys: BTreeMap<String, (Value, u64)>,
}

impl Etcd {
    fn respond(&mut self, member: usize, path: &str, request: &Value) -> Value {
        let miscount = if member == 2 { self.miscount } else { 0 };
        let revision = |revision: u64| (revision + miscount).to_string();
        let key = request["key"].as_str().unwrap_or_default().to_owned();
        let mut response = match path {
            "/version" => json!({ "etcdserver": "3.5.6" }),
            "/v3/maintenance/status" => json!({ "leader": "1" }),
            "/v3/cluster/member/list" => {
                let member = |(id, address): (u32, &String)| {
                    let urls = [format!("http://{address}")];
                    json!({ "ID": id.to_string(), "name": format!("n{id}"), "clientURLs": urls })
                };
                json!({ "members": (1..).zip(&self.addresses).map(member).collect::<Vec<_>>() })
            }
            "/v3/kv/put" => {
                self.revision += 1;
                self.keys.insert(key, (request["value"].clone(), self.revision));
                json!({})
            }
            "/v3/kv/deleterange" => {
                self.keys.clear();
                json!({})
            }
            _ => self.keys.get(&key).map_or(
                json!({}),
                |(value, at)| json!({ "kvs": [{ "value": value, "mod_revision": revision(*at) }] }),
            ),
        };
        let (id, revision) = ((member + 1).to_string(), revision(self.revision));
        response["header"] = json!({ "cluster_id": "7", "member_id": id, "revision": revision });
        response
    }
}

fn serve(mut stream: TcpStream, member: usize, etcd: &Mutex<Etcd>) -> io::Result<()> {
    let mut input = BufReader::new(stream.try_clone()?);
    loop {
        let lines = input.by_ref().lines().map_while(Result::ok);
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        let Some(path) = head.first().and_then(|line| line.split(' ').nth(1)) else {
            return Ok(());
        };
        let length = |line: &String| line.strip_prefix("content-length: ")?.parse().ok();
        let mut body = vec![0; head.iter().find_map(length).unwrap_or(0)];
        input.read_exact(&mut body)?;
        let request = serde_json::from_slice(&body).unwrap_or_default();
        let body = etcd
            .lock()
            .expect("no thread has panicked")
            .respond(member, path, &request)
            .to_string();
        let response = format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{body}", body.len());
        stream.write_all(response.as_bytes())?;
    }
}

/// Starts three members on loopback. Returns a shell with a workload `etcd.toml` for them.
fn cluster(miscount: u64) -> Shell {
    let listeners = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0").expect("a port is free"));
    let addresses: Vec<String> = listeners
        .iter()
        .map(|listener| listener.local_addr().expect("it listens").to_string())
        .collect();
    let shell = Shell::new();
    let workload = format!(
        "nemesis = []\nsystem = {{ url = \"etcd://{}\" }}\n\
         [clients]\ncount = 3\nkeys = 2\nops = 300\nrate = 5000\nmix = {{ read = 1, write = 1 }}\n\
         timeout = \"1m\"\ntime_limit = \"5m\"\nsettle = \"1ms\"\n",
        addresses.join(",")
    );
    shell.write("etcd.toml", workload);
    let etcd = Arc::new(Mutex::new(Etcd { addresses, miscount, ..Etcd::default() }));
    for (member, listener) in listeners.into_iter().enumerate() {
        let etcd = Arc::clone(&etcd);
        thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let etcd = Arc::clone(&etcd);
                thread::spawn(move || serve(stream, member, &etcd));
            }
        });
    }
    shell
}

#[test]
fn a_campaign_finds_different_revisions_and_its_history_does_not_pass() {
    let shell = cluster(1000);
    let result = shell
        .quorate("torture etcd.toml --runs 1 --seed 1 --store campaign --allow-full --json")
        .ends(1)
        .json();
    assert!(result["findings"].to_string().contains("version-order"), "{result}");
    let runs = shell.path("campaign/runs");
    let run = fs::read_dir(runs).unwrap().next().unwrap().unwrap().path();
    shell.quorate(&format!("check {}", run.join("history.jsonl").display())).ends(2);
}

#[test]
fn a_stored_run_passes_later_checks_only_if_its_revisions_agreed() {
    for (miscount, of_run, of_checks) in [(0, 0, 0), (1000, 1, 2)] {
        let shell = cluster(miscount);
        // This server does not tell its free room, so there is a warning.
        let called = shell.quorate("run etcd.toml --seed 1 --json").ends(of_run);
        let verdict = super::shell::read_json(called.out.as_bytes());
        let anomaly = verdict["violations"][0]["anomaly"].as_str();
        assert_eq!(anomaly, (miscount > 0).then_some("version-order"));
        let run = shell.only_run();
        shell.quorate(&format!("check {run}")).ends(of_run);
        shell.quorate(&format!("check {run}/history.jsonl --stream")).ends(of_checks);
        let verified = shell.quorate(&format!("verify {run} --json")).ends(of_checks).json();
        assert_eq!(verified["accepted"], true);
        for subject in [run.clone(), format!("{run}/history.jsonl")] {
            let report = shell.quorate(&format!("report {subject} -o page.html")).ends(0);
            assert_eq!(report.out.contains('✓'), miscount == 0, "{}", report.out);
        }
    }
}

#[test]
fn runs_that_are_checked_while_they_are_recorded_compare_revisions() {
    for options in ["--until-violation", "--until-violation --record-only"] {
        for (miscount, code) in [(0, 0), (1000, 1)] {
            cluster(miscount).quorate(&format!("run etcd.toml --seed 1 {options}")).ends(code);
        }
    }
}
