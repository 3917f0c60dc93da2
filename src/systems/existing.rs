//! Clusters that already run, such as containers or virtual machines. Quorate keeps to data of its own there, and
//! commands of the user inject the faults.

use std::collections::BTreeMap;
use std::env;
use std::fs;
use std::net::Ipv4Addr;
use std::sync::Arc;

use percent_encoding::percent_decode_str;

use super::{Cluster, Pending, SYSTEMS, Statements, System};
use crate::endpoint::{Login, TlsFiles};
use crate::nemesis::{FaultKind, FaultSchedule};
use crate::protocol::{NODE_COUNT_MAX, NodeId, list};

/// How a system separates the registers of a test from the other data of a cluster.
pub trait TestData: Sync {
    /// The port of clients, unless the URL has another one.
    fn port(&self) -> u16;

    /// What contains the registers, such as "keyspace `quorate`".
    fn home(&self) -> &'static str;

    /// Whether it exists. These requests go to one node, and fail if only another one can carry them out.
    fn exists(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>>;

    /// Creates it. By default, writing a register does.
    fn create(&self, _cluster: &Arc<Cluster>, _node: NodeId) -> Pending<Result<(), String>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Removes it.
    fn remove(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>>;
}

/// A cluster that already runs.
#[derive(Debug, Clone)]
pub struct Existing {
    /// The system.
    pub system: &'static dyn System,
    /// The URL that names the system, its nodes, and perhaps a user, but not the password.
    pub url: String,
    /// The user and the password, if it requires them.
    pub login: Option<Login>,
    /// The files for TLS, if it requires that.
    pub tls: Option<TlsFiles>,
    /// The nodes.
    pub nodes: Vec<Address>,
    /// SQL statements that replace those of Quorate.
    pub statements: Statements,
    /// The shell commands that begin and end faults, by name.
    pub commands: BTreeMap<&'static str, String>,
}

impl PartialEq for Existing {
    fn eq(&self, other: &Self) -> bool {
        (&self.url, &self.tls, &self.statements, &self.commands)
            == (&other.url, &other.tls, &other.statements, &other.commands)
    }
}

/// The address of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address {
    /// The name in histories, and in the commands.
    pub name: String,
    /// The host name or IP address.
    pub host: String,
    /// The port; `None` for the usual one.
    pub port: Option<u16>,
}

/// The environment variable with the password of a cluster.
pub const PASSWORD: &str = "QUORATE_PASSWORD";
/// The environment variable that names a file with the password.
pub const PASSWORD_FILE: &str = "QUORATE_PASSWORD_FILE";

/// The faults of existing clusters, each with the names of the commands that begin and end it.
pub const COMMANDS: [(&FaultKind, &str, &str); 3] = [
    (&FaultKind::CRASH, "kill", "start"),
    (&FaultKind::PAUSE, "pause", "resume"),
    (&FaultKind::PARTITION, "cut", "heal"),
];

/// The name of the optional command that succeeds while a link is cut.
pub const VERIFY: &str = "verify";

impl Existing {
    /// Parses a URL such as `etcd://user:password@10.0.0.1,10.0.0.2,10.0.0.3:2379`. A node can have a name of its own, as
    /// in `redis://redis1=localhost:6379`. The password can also be in the variable [`PASSWORD`], or in the file that
    /// [`PASSWORD_FILE`] names. The error says what would be right.
    pub fn parse(url: &str) -> Result<Self, String> {
        let guests = || SYSTEMS.iter().filter(|system| system.test_data().is_some());
        let expected = || {
            let schemes: Vec<String> =
                guests().map(|system| format!("{}://", system.facts().name)).collect();
            format!("expected a URL that starts with {}", schemes.join(", "))
        };
        let (scheme, rest) = url.split_once("://").ok_or_else(|| {
            // What precedes it may be a password.
            let shown = url.rsplit('@').next().unwrap_or_default();
            format!("found \"{shown}\"; {}", expected())
        })?;
        let name = match scheme {
            "postgres" => "postgresql",
            "mysql" | "mariadb" => "galera",
            name => name,
        };
        let system = guests().find(|system| system.facts().name == name);
        let system = system.ok_or_else(|| format!("found \"{scheme}://\"; {}", expected()))?;
        let (user, nodes) = match rest.rsplit_once('@') {
            Some((user, nodes)) => (Some(user), nodes),
            None => (None, rest),
        };
        if user.is_some_and(|user| user.contains(['@', '/'])) {
            return Err("found `@` or `/` in the user or the password; expected %40 or %2F, and one login before \
                        the first node"
                .to_owned());
        }
        let login = log_in(user)?;
        let nodes = nodes.trim_end_matches('/');
        // The URL is recorded with the run.
        let user = user.and_then(|user| user.split(':').next()).filter(|user| !user.is_empty());
        let user = user.map(|user| format!("{user}@")).unwrap_or_default();
        let url = format!("{scheme}://{user}{nodes}");
        let nodes: Vec<Address> = nodes.split(',').map(Address::parse).collect::<Result<_, _>>()?;
        if nodes.len() > NODE_COUNT_MAX {
            return Err(format!("found {} nodes; expected at most {NODE_COUNT_MAX}", nodes.len()));
        }
        let twice = |(place, node): &(usize, &Address)| {
            nodes[..*place].iter().any(|other| other.name == node.name)
        };
        if let Some((_, node)) = nodes.iter().enumerate().find(twice) {
            return Err(format!(
                "found two nodes called \"{0}\"; expected different names, such as a={0},b={0}",
                node.name
            ));
        }
        let (system, commands) = (*system, BTreeMap::new());
        let statements = Statements::default();
        Ok(Self { system, url, login, tls: None, nodes, statements, commands })
    }

    /// Checks that there are commands for a fault. The error says what is missing.
    pub fn check(&self, fault: &FaultSchedule) -> Result<(), String> {
        let name = fault.kind.name;
        let row = COMMANDS.iter().find(|(kind, ..)| *kind == fault.kind);
        let Some((_, begin, end)) = row.filter(|_| fault.value == 0) else {
            let able: Vec<&str> = COMMANDS.iter().map(|(kind, ..)| kind.name).collect();
            return Err(format!(
                "\"{name}\" with these settings cannot be injected into a cluster that already runs; expected {}",
                list(&able)
            ));
        };
        if [begin, end].into_iter().all(|command| self.commands.contains_key(command)) {
            return if *fault.kind == FaultKind::PARTITION {
                self.check_addresses()
            } else {
                Ok(())
            };
        }
        Err(format!(
            "\"{name}\" needs commands; expected --commands docker or similar, or `{begin}` and `{end}` in the table \
             `system`"
        ))
    }

    /// Checks that the addresses of the nodes tell their traffic apart, if links are cut by address.
    fn check_addresses(&self) -> Result<(), String> {
        let cut = self.commands.get("cut").map_or("", String::as_str);
        if !cut.contains("PEER_IP") {
            return Ok(());
        }
        // Connections between processes on one machine come from 127.0.0.1, wherever those listen.
        let is_by_source = ["saddr", "-s ", "--source"].iter().any(|word| cut.contains(word));
        let address = |node: &Address| match node.host.as_str() {
            "localhost" => "127.0.0.1".to_owned(),
            host => host.to_owned(),
        };
        let is_ambiguous = |node: &&Address| {
            is_by_source && address(node).parse().is_ok_and(|ip: Ipv4Addr| ip.is_loopback())
                || self.nodes.iter().any(|other| other != *node && address(other) == address(node))
        };
        self.nodes.iter().find(is_ambiguous).map_or(Ok(()), |Address { name, host, .. }| {
            Err(format!(
                "`cut` blocks $PEER_IP, but {host} does not tell the traffic of {name} from that of other nodes; \
                 expected the addresses that the nodes use among themselves, not published ports, or a `cut` that \
                 uses $PEER"
            ))
        })
    }
}

/// The login with this part of a URL, `user` or `user:password`; `None` if there is neither a user nor a password.
fn log_in(user: Option<&str>) -> Result<Option<Login>, String> {
    let decoded = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let (user, password) = match user.map(|user| user.split_once(':').ok_or(user)) {
        None => (None, secret()?),
        Some(Err(user)) => (Some(user), secret()?),
        Some(Ok((user, password))) => (Some(user), Some(decoded(password))),
    };
    if user.is_none() && password.is_none() {
        return Ok(None);
    }
    let user = decoded(user.unwrap_or_default());
    Ok(Some(Login { user, password: password.unwrap_or_default() }))
}

/// The password in the environment, or in the file that it names.
fn secret() -> Result<Option<String>, String> {
    let trimmed = |text: String| text.trim_end_matches(['\r', '\n']).to_owned();
    if let Ok(password) = env::var(PASSWORD) {
        return Ok(Some(trimmed(password)));
    }
    let Some(path) = env::var_os(PASSWORD_FILE) else { return Ok(None) };
    let text = fs::read_to_string(&path);
    let text = text.map_err(|error| format!("{PASSWORD_FILE}={}: {error}", path.display()))?;
    Ok(Some(trimmed(text)))
}

impl Address {
    fn parse(text: &str) -> Result<Self, String> {
        let wrong = || {
            // What follows a question mark may be a password.
            let shown = text.split('?').next().unwrap_or_default();
            format!("found node \"{shown}\"; expected HOST, HOST:PORT or NAME=HOST:PORT")
        };
        let (name, address) = match text.split_once('=') {
            Some((name, address)) => (Some(name), address),
            None => (None, text),
        };
        let (host, port) = match address.split_once(':') {
            Some((host, port)) => (host, Some(port.parse().map_err(|_| wrong())?)),
            None => (address, None),
        };
        let name = name.unwrap_or(host);
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
        let is_valid = |text: &str| !text.is_empty() && text.chars().all(is_plain);
        if !is_valid(host) || !is_valid(name) || port == Some(0) {
            return Err(wrong());
        }
        Ok(Self { name: name.to_owned(), host: host.to_owned(), port })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_name_a_system_and_its_nodes() {
        let existing =
            Existing::parse("redis://a=localhost:6380,10.0.0.2,db-3:1/").expect("it is valid");
        assert_eq!(existing.system.facts().name, "redis");
        let nodes = existing.nodes.iter().map(|node| (&node.name[..], &node.host[..], node.port));
        let expected = [
            ("a", "localhost", Some(6380)),
            ("10.0.0.2", "10.0.0.2", None),
            ("db-3", "db-3", Some(1)),
        ];
        assert!(nodes.eq(expected));
    }

    #[test]
    fn cuts_by_address_need_addresses_that_separate_the_nodes() {
        let is_accepted = |nodes: &str, cut: &str| {
            let mut existing = Existing::parse(&format!("etcd://{nodes}")).expect("it is valid");
            existing.commands.insert("cut", cut.to_owned());
            existing.check_addresses().is_ok()
        };
        let by_source = "nft add rule inet t c ip saddr $PEER_IP drop";
        assert!(is_accepted("10.0.0.1,10.0.0.2", by_source));
        for nodes in
            ["a=localhost:1,b=127.0.0.1:2", "a=10.0.0.1:1,b=10.0.0.1:2", "127.0.0.2,127.0.0.3"]
        {
            assert!(!is_accepted(nodes, by_source), "{nodes}");
            assert!(is_accepted(nodes, "./cut $NODE $PEER"), "{nodes}");
        }
    }

    #[test]
    fn urls_are_recorded_without_their_password() {
        let existing = Existing::parse("redis://me:p%40ss:w%2Frd@a,b").expect("it is valid");
        assert_eq!(existing.url, "redis://me@a,b");
        let login = Login { user: "me".to_owned(), password: "p@ss:w/rd".to_owned() };
        assert_eq!(existing.login, Some(login));
        assert!(!format!("{existing:?}").contains("rd"), "{existing:?}");
        let existing = Existing::parse("redis://:secret@a").expect("it is valid");
        assert_eq!(existing.url, "redis://a");
    }

    #[test]
    fn invalid_urls_are_rejected_with_an_alternative() {
        for (url, problem) in [
            ("10.0.0.1:2379", "expected a URL that starts with cassandra://, "),
            ("mongodb://a", "found \"mongodb://\"; expected a URL that starts with "),
            ("hdfs://a", "found \"hdfs://\""),
            ("etcd://", "found node \"\"; expected HOST"),
            ("etcd://a,,b", "found node \"\""),
            ("etcd://a:http", "found node \"a:http\""),
            ("etcd://a:70000", "found node \"a:70000\""),
            ("etcd://a b", "found node \"a b\""),
            ("etcd://a;rm", "found node \"a;rm\""),
            ("user:secret@10.0.0.1", "found \"10.0.0.1\"; expected a URL"),
            ("redis://user:secret@a b", "found node \"a b\""),
            ("redis://user:sec@ret@a", "found `@`"),
            ("redis://user:secret@a,user:secret@b", "found `@`"),
            ("redis://a?password=secret", "found node \"a\""),
            ("etcd://localhost:1,localhost:2", "found two nodes called \"localhost\""),
        ] {
            let error = Existing::parse(url).expect_err(url);
            assert!(error.contains(problem), "{url}: {error}");
            assert!(!error.contains("secret"), "{error}");
        }
    }
}
