//! A stand-in for a Redis primary with replicas, on loopback. It knows the commands of discovery and of plain reads and
//! writes, and notes which node got which.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

/// With this as its memory, it refuses writes, although INFO shows no limit.
pub(crate) const FULL: &str = "full:1";

/// With this as its memory, it refuses clients, although INFO shows no limit.
pub(crate) const CROWDED: &str = "crowded:1";

/// The first node is the primary.
pub(crate) struct FakeRedis {
    pub(crate) ports: Vec<u16>,
    /// The commands that the user has no right to.
    denied: &'static [&'static str],
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The values by key and field; a string has an empty field.
    values: BTreeMap<(String, String), String>,
    executed: BTreeSet<(usize, String)>,
    /// Further fields of INFO, separated by spaces.
    memory: String,
    /// Those that replace them after so many more writes.
    later_memory: Option<(u32, String)>,
}

impl FakeRedis {
    pub(crate) fn start(nodes: usize, denied: &'static [&'static str]) -> Arc<Self> {
        let listeners: Vec<_> =
            (0..nodes).map(|_| TcpListener::bind("127.0.0.1:0").expect("a port is free")).collect();
        let ports =
            listeners.iter().map(|one| one.local_addr().expect("it listens").port()).collect();
        let cluster = Arc::new(Self { ports, denied, state: Mutex::default() });
        for (node, listener) in listeners.into_iter().enumerate() {
            let cluster = Arc::clone(&cluster);
            thread::spawn(move || {
                for stream in listener.incoming().flatten() {
                    let cluster = Arc::clone(&cluster);
                    thread::spawn(move || cluster.serve(node, &stream));
                }
            });
        }
        cluster
    }

    pub(crate) fn address(&self, node: usize) -> String {
        format!("127.0.0.1:{}", self.ports[node])
    }

    pub(crate) fn has_executed(&self, node: usize, command: &str) -> bool {
        self.state
            .lock()
            .expect("no thread has panicked")
            .executed
            .contains(&(node, command.to_owned()))
    }

    /// Sets further fields of INFO, which replace the usual ones, such as `maxmemory:1000 used_memory:10`.
    pub(crate) fn set_memory(&self, fields: &str) {
        fields.clone_into(&mut self.state.lock().expect("no thread has panicked").memory);
    }

    pub(crate) fn set_memory_after(&self, writes: u32, fields: &str) {
        self.state.lock().expect("no thread has panicked").later_memory =
            Some((writes, fields.to_owned()));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.state.lock().expect("no thread has panicked").values.is_empty()
    }

    fn serve(&self, node: usize, mut stream: &TcpStream) -> io::Result<()> {
        stream.set_nodelay(true)?;
        let mut input = BufReader::new(stream);
        loop {
            let words = (0..length(&mut input)?).map(|_| word(&mut input));
            let words = words.collect::<io::Result<Vec<String>>>()?;
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            stream.write_all(self.execute(node, &words).as_bytes())?;
        }
    }

    fn execute(&self, node: usize, words: &[&str]) -> String {
        if self.denied.contains(&words[0]) {
            return "-NOPERM this user has no permissions to run the command\r\n".to_owned();
        }
        let State { values, executed, memory, later_memory } =
            &mut *self.state.lock().expect("no thread has panicked");
        executed.insert((node, words[0].to_owned()));
        let place = |key: &str, field: &[&str]| (key.to_owned(), field.concat());
        if let ("HSET", Some((writes, later))) = (words[0], later_memory) {
            *writes = writes.saturating_sub(1);
            if *writes == 0 {
                memory.clone_from(later);
            }
        }
        match *words {
            ["SET" | "HSET" | "DEL", ..] if node > 0 => "-READONLY it is a replica\r\n".to_owned(),
            ["HSET", ..] if memory == CROWDED => {
                "-ERR max number of clients reached\r\n".to_owned()
            }
            ["HSET", ..] if memory == FULL => {
                "-OOM command not allowed when used memory > 'maxmemory'.\r\n".to_owned()
            }
            ["HELLO", ..] if self.denied.contains(&"INFO") => {
                let fields = ["server", "redis", "version", "7.2.0", "role", "master"];
                format!("*{}\r\n{}", fields.len(), fields.map(bulk).concat())
            }
            ["INFO", ..] => bulk(&self.info(node, memory)),
            ["GET" | "HGET", key, ref field @ ..] => {
                values.get(&place(key, field)).map_or("$-1\r\n".to_owned(), |value| bulk(value))
            }
            ["SET" | "HSET", key, ref field @ .., value] => {
                values.insert(place(key, field), value.to_owned());
                ":1\r\n".to_owned()
            }
            ["EXISTS", key] => {
                format!(":{}\r\n", u8::from(values.keys().any(|(other, _)| other == key)))
            }
            ["DEL", ref keys @ ..] => {
                values.retain(|(key, _), _| !keys.contains(&key.as_str()));
                ":1\r\n".to_owned()
            }
            ["SCAN", ..] => {
                let keys: Vec<String> = values.keys().map(|(key, _)| bulk(key)).collect();
                format!("*2\r\n{}*{}\r\n{}", bulk("0"), keys.len(), keys.concat())
            }
            _ => "-ERR unknown command\r\n".to_owned(),
        }
    }

    fn info(&self, node: usize, memory: &str) -> String {
        let mut fields = vec![format!(
            "redis_version:7.2.0 run_id:server{node} master_replid:history aof_enabled:1 {memory}"
        )];
        if node == 0 {
            fields.push(format!("role:master connected_slaves:{}", self.ports.len() - 1));
            fields.extend(self.ports[1..].iter().enumerate().map(|(number, port)| {
                format!("slave{number}:ip=127.0.0.1,port={port},state=online,lag=0")
            }));
        } else {
            fields.push("role:slave slave_read_only:1 master_link_status:up".to_owned());
            fields.push(format!("master_host:127.0.0.1 master_port:{}", self.ports[0]));
        }
        fields.join(" ").replace(' ', "\r\n")
    }
}

fn bulk(text: &str) -> String {
    format!("${}\r\n{text}\r\n", text.len())
}

/// The number in the line that begins an array or a string.
fn length(input: &mut impl BufRead) -> io::Result<usize> {
    let mut line = String::new();
    input.read_line(&mut line)?;
    line.get(1..).unwrap_or_default().trim().parse().map_err(io::Error::other)
}

fn word(input: &mut impl BufRead) -> io::Result<String> {
    let (bytes, mut word) = (length(input)?, String::new());
    Read::take(input, bytes as u64 + 2).read_to_string(&mut word)?;
    word.truncate(bytes);
    Ok(word)
}
