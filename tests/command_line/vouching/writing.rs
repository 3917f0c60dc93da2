//! Writes a repository in one of the many ways that mean the same.

use std::fmt::Write as _;

use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use serde_json::{Value, json};

use super::sound::{Content, Repository, Service};

/// Each would spoil some repository, if it were no comment.
const COMMENTS: [&str; 8] = [
    "acks=1",
    "request.required.acks: 0",
    "consistency = ONE",
    "--unsafe-no-fsync=true",
    "-Dcassandra.unsafesystem=true forceSync=no",
    "sentinel monitor other r1 6379 3",
    "w: 1, synchronous_commit = off",
    "from cassandra.cluster import Cluster; Cluster()",
];

pub(super) struct Writer<'a> {
    pub(super) rng: &'a mut ChaCha8Rng,
    pub(super) files: Vec<(String, String)>,
}

impl Writer<'_> {
    fn comment(&mut self, start: &str, is_own_line: bool) -> String {
        let text = COMMENTS.choose(self.rng).expect("there are some");
        match start {
            _ if start.is_empty() || self.rng.random_bool(0.7) => String::new(),
            "//" if self.rng.random_bool(0.5) => format!("/*\n {text}\n*/\n"),
            _ if is_own_line => format!("{start} {text}\n"),
            _ => format!("  {start} {text}"),
        }
    }

    fn scalar(&mut self, text: &str) -> String {
        let is_plain = !text.contains([':', '#', ',', '$', '@']) && !text.starts_with('-');
        match self.rng.random_range(0..3) {
            0 if is_plain => text.to_owned(),
            1 => format!("'{text}'"),
            _ => json!(text).to_string(),
        }
    }

    fn yaml(&mut self, value: &Value, indent: usize, out: &mut String) {
        let (space, step) = (" ".repeat(indent), self.rng.random_range(1..5));
        match value {
            Value::String(text) => {
                let _ = writeln!(out, " {}{}", self.scalar(text), self.comment("#", false));
            }
            _ if indent > 0 && self.rng.random_bool(0.2) => {
                let _ = writeln!(out, " {value}");
            }
            Value::Array(items) => {
                out.push('\n');
                for item in items {
                    let _ = write!(out, "{space}-");
                    self.yaml(item, indent + 2, out);
                }
            }
            _ => {
                let mut entries: Vec<_> =
                    value.as_object().expect("it is a mapping").iter().collect();
                entries.shuffle(self.rng);
                out.push('\n');
                for (name, inner) in entries {
                    let gap = if self.rng.random_bool(0.1) { " " } else { "" };
                    let _ = write!(
                        out,
                        "{}{space}{}{gap}:",
                        self.comment("#", true),
                        self.scalar(name)
                    );
                    self.yaml(inner, indent + step, out);
                }
            }
        }
    }

    fn file(&mut self, path: &str, content: &Content) {
        let mut text = String::new();
        match content {
            Content::Yaml(value) => self.yaml(value, 0, &mut text),
            Content::Properties(entries) => {
                let mut entries = entries.clone();
                entries.shuffle(self.rng);
                for (name, value) in entries {
                    let signs: &[&str] = if path.rsplit('.').next() == Some("env") {
                        &["="]
                    } else {
                        &["=", " = ", ": "]
                    };
                    let sign = signs.choose(self.rng).expect("there are some");
                    let _ = writeln!(text, "{}{name}{sign}{value}", self.comment("#", true));
                }
            }
            Content::Lines(lines, start) => {
                for line in lines {
                    let space = " ".repeat(self.rng.random_range(0..3));
                    let _ = writeln!(text, "{}{space}{line}", self.comment(start, true));
                }
            }
        }
        if self.rng.random_bool(0.2) {
            text = text.replace('\n', "\r\n");
        }
        self.files.push((path.to_owned(), text));
    }

    fn service(&mut self, service: &Service) -> Value {
        let mut value = json!({ "image": service.image });
        let pairs: Vec<String> =
            service.variables.iter().map(|(name, value)| format!("{name}={value}")).collect();
        match self.rng.random_range(0..3) {
            _ if pairs.is_empty() => {}
            0 => value["environment"] = json!(service.variables),
            1 => value["environment"] = json!(pairs),
            _ => {
                let path = format!("{}.env", service.name);
                self.file(&path, &Content::Lines(pairs, "#"));
                value["env_file"] = json!(path);
            }
        }
        let mut words = Vec::new();
        for (name, own) in &service.command {
            match own.as_str() {
                "" => words.push(name.clone()),
                "true" => words.push(format!("{name}={own}")),
                _ if self.rng.random_bool(0.5) => words.push(format!("{name}={own}")),
                _ => words.extend([name.clone(), own.clone()]),
            }
        }
        match self.rng.random_range(0..3) {
            _ if words.is_empty() => {}
            0 => value["command"] = json!(words),
            1 => value["command"] = json!(words.join(" ")),
            _ => {
                value["command"] = json!([
                    "sh",
                    "-c",
                    format!("exec {}{}", words.join(" "), self.comment("#", false))
                ]);
            }
        }
        let mut volumes = Vec::new();
        for (target, content) in &service.mounts {
            let source =
                format!("{}/{}", service.name, target.rsplit('/').next().expect("it has a name"));
            self.file(&source, content);
            volumes.push(if self.rng.random_bool(0.5) {
                json!(format!("./{source}:{target}:ro"))
            } else {
                json!({ "type": "bind", "source": format!("./{source}"), "target": target })
            });
        }
        if !volumes.is_empty() {
            value["volumes"] = json!(volumes);
        }
        value
    }

    pub(super) fn repository(&mut self, repository: &Repository) {
        let services = repository.services.iter().map(|one| (one.name.clone(), self.service(one)));
        let compose = json!({ "services": services.collect::<serde_json::Map<_, _>>() });
        self.file("compose.yaml", &Content::Yaml(compose));
        for (path, content) in &repository.files {
            self.file(path, content);
        }
        for path in [
            "README.md",
            "docs/application.properties",
            "app/test_send.py",
            "tests/producer.properties",
        ] {
            if self.rng.random_bool(0.5) {
                self.files.push((
                    path.to_owned(),
                    format!("bootstrap.servers=kafka\n{}\n", COMMENTS.join("\n")),
                ));
            }
        }
    }
}
