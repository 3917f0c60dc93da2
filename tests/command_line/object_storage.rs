//! Campaigns whose shards are in object storage, on a local server with the interface of S3.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::{Called, Shell};

const MAX_WAIT: Duration = Duration::from_secs(120);

/// A server, which is killed when this is dropped.
struct Storage {
    server: Child,
    port: u16,
}

impl Drop for Storage {
    fn drop(&mut self) {
        let _ = self.server.kill();
        let _ = self.server.wait();
    }
}

impl Storage {
    /// `None` if the server is not installed.
    fn start(shell: &Shell) -> Option<Self> {
        let port = free_port();
        let mut command = Command::new("moto_server");
        command.args(["-H", "127.0.0.1", "-p", &port.to_string()]).current_dir(shell.path(""));
        let log = fs::File::create(shell.path("moto.log")).expect("it is writable");
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);
        let Ok(server) = command.envs(environment(port)).spawn() else {
            crate::skip::skip("moto_server (pip install 'moto[s3]' flask flask-cors)");
            return None;
        };
        let mut storage = Self { server, port };
        let deadline = Instant::now() + MAX_WAIT;
        while TcpStream::connect(("127.0.0.1", port)).is_err() {
            let is_running = storage.server.try_wait().expect("it was started").is_none();
            let log = fs::read_to_string(shell.path("moto.log")).unwrap_or_default();
            assert!(is_running && Instant::now() < deadline, "it does not listen: {log}");
            sleep(Duration::from_millis(50));
        }
        Some(storage)
    }

    /// Creates a bucket or an object.
    fn put(&self, path: &str, body: &[u8]) {
        let mut connection = TcpStream::connect(("127.0.0.1", self.port)).expect("it listens");
        let (port, length) = (self.port, body.len());
        write!(
            connection,
            "PUT /{path} HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nContent-Length: {length}\r\n\
             Connection: close\r\n\r\n"
        )
        .and_then(|()| connection.write_all(body))
        .expect("it listens");
        let mut answer = String::new();
        connection.read_to_string(&mut answer).expect("it answers");
        assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    }

    fn put_all(&self, dir: &Path, prefix: &str) {
        for entry in fs::read_dir(dir).expect("it is readable") {
            let path = entry.expect("it is readable").path();
            let key = format!("{prefix}/{}", path.file_name().expect("a name").to_string_lossy());
            if path.is_dir() {
                self.put_all(&path, &key);
            } else {
                self.put(&key, &fs::read(&path).expect("it is readable"));
            }
        }
    }
}

fn free_port() -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    listener.local_addr().expect("it has one").port()
}

/// Dummy credentials and a local endpoint. With credentials, a client does not ask a metadata service for any; if it
/// did, that would be the local port, too.
fn environment(port: u16) -> [(&'static str, String); 7] {
    let endpoint = format!("http://127.0.0.1:{port}");
    [
        ("AWS_ENDPOINT", endpoint.clone()),
        ("AWS_METADATA_ENDPOINT", endpoint),
        ("AWS_EC2_METADATA_DISABLED", "true".to_owned()),
        ("AWS_ALLOW_HTTP", "true".to_owned()),
        ("AWS_REGION", "us-east-1".to_owned()),
        ("AWS_ACCESS_KEY_ID", "key".to_owned()),
        ("AWS_SECRET_ACCESS_KEY", "secret".to_owned()),
    ]
}

/// Runs `quorate merge` without the proxies, endpoints and credentials of whoever runs the tests.
fn merge(shell: &Shell, port: u16, arguments: &str) -> Called {
    let mut command = shell.command(&format!("merge {arguments}"));
    command.env_clear().env("XDG_STATE_HOME", shell.path("state")).envs(environment(port));
    let output = command.output().expect("it starts");
    let text = |bytes| String::from_utf8(bytes).expect("it prints text");
    Called { code: output.status.code(), out: text(output.stdout), err: text(output.stderr) }
}

#[test]
fn invalid_urls_are_rejected() {
    let shell = Shell::new();
    for url in ["s3://", "://x", "nowhere://bucket/x"] {
        let refused = merge(&shell, free_port(), &format!("{url} --into x")).ends(254).err;
        assert!(refused.contains(&format!("cannot read {url}")), "{refused}");
    }
}

mod slow {
    use super::*;

    #[test]
    fn shards_in_object_storage_are_merged_like_directories() {
        let shell = Shell::new();
        let Some(storage) = Storage::start(&shell) else { return };
        let merge = |arguments: &str| merge(&shell, storage.port, arguments);
        storage.put("campaigns", b"");
        for part in [1, 2] {
            let torture = format!("torture --runs 8 --ops 60 --quiet --seed 0x3 --store p{part}");
            shell.quorate(&format!("{torture} --shard {part}/2")).ends(0);
            storage
                .put_all(&shell.path(&format!("p{part}")), &format!("campaigns/night/part-{part}"));
        }
        let local = shell.quorate("merge p1 p2 --into local --json").ends(0).json();
        let rows =
            |store: &str| fs::read(shell.path(&format!("{store}/rows.jsonl"))).expect("rows");
        for (first, into) in [("s3://campaigns/night/part-1", "remote"), ("p1", "mixed")] {
            let call = format!("{first} s3://campaigns/night/part-2/ --into {into} --json");
            let merged = merge(&call).ends(0).json();
            assert_eq!(merged["trials"], 8);
            assert_eq!(merged, local);
            assert_eq!(rows(into), rows("local"));
        }

        let nothing = merge("s3://campaigns/day --into day").ends(254).err;
        assert!(nothing.contains("cannot read s3://campaigns/day: nothing is there"), "{nothing}");
        storage.put("campaigns/broken/campaign.json", b"{");
        let broken = merge("s3://campaigns/broken --into day").ends(254).err;
        assert!(broken.contains("s3://campaigns/broken/campaign.json"), "{broken}");
        assert!(!shell.path("day").exists());
    }
}
