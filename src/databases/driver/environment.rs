//! The environment variables of a vendor's client that pick a server, or tighten TLS. Each is honoured or refused, so that
//! Quorate reaches the server that this client would, and as safely.
//!
//! They apply when a cluster is contacted, so that a stored run opens whatever the environment has.

use std::env;
use std::path::Path;

use super::url::Url;
use super::{Address, Existing, TestData};

/// What such a variable means to the vendor's client.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Variable {
    /// The port of each node for which the URL has none.
    Port,
    /// A list of servers, which the nodes of the URL replace. If it has one of these nodes with another port or with TLS,
    /// and the URL leaves that open, it is unclear which of the two is meant.
    Servers,
    /// The socket through which the client reaches `localhost`.
    Socket,
    /// It picks a server in a way that Quorate lacks, unless it has one of these values.
    PicksServer(&'static [&'static str]),
    /// A folder in which a file of this name may pick a server.
    OptionFolder(&'static str),
    /// It restricts TLS in a way that Quorate lacks, unless it has one of these values.
    TightensTls(&'static [&'static str]),
    /// The same for logins, with or without TLS.
    TightensLogin,
    /// Options of a JVM, which turn TLS on if they have this text.
    JavaOptions(&'static str),
}

impl Existing {
    /// This cluster with what the variables of its vendor's client say. The error names a variable that cannot be honoured.
    pub fn with_environment(&self) -> Result<Self, String> {
        let existing = self.with_variables(&|name| env::var(name).ok())?;
        let url = existing.parsed();
        if let Some((home, list)) = env::home_dir().zip(url.dialect.usual_revocations)
            && home.join(list).exists()
            && existing.tls.is_some()
        {
            return Err(format!(
                "the database's client would check certificates against {}, and Quorate cannot; expected no such file in $HOME",
                home.join(list).display()
            ));
        }
        Ok(existing)
    }

    fn with_variables(&self, value_of: &dyn Fn(&str) -> Option<String>) -> Result<Self, String> {
        let mut existing = self.clone();
        for (name, variable) in self.parsed().dialect.environment {
            if let Some(value) = value_of(name).filter(|value| !value.is_empty()) {
                // A value may have a password, so no error quotes it.
                existing
                    .apply(*variable, &value)
                    .map_err(|problem| format!("the environment variable {name} {problem}"))?;
            }
        }
        Ok(existing)
    }

    /// The error follows the name of the variable.
    fn apply(&mut self, variable: Variable, value: &str) -> Result<(), String> {
        let mut url = self.parsed();
        // In containers, Quorate finds the servers by itself.
        let site = &self.spec().site;
        let is_found = site.location.is_some() || site.located.is_some();
        match variable {
            Variable::Port
            | Variable::Servers
            | Variable::Socket
            | Variable::PicksServer(_)
            | Variable::OptionFolder(_)
                if is_found => {}
            Variable::Port => {
                set_ports(&mut url.nodes, value)?;
                self.nodes.clone_from(&url.nodes);
                self.url = url.to_string();
            }
            Variable::Servers => {
                value.split(',').try_for_each(|server| self.check_server(&url, server.trim()))?;
            }
            Variable::Socket => {
                if self.nodes.iter().any(|node| node.host == "localhost" && node.port.is_none()) {
                    return Err("names a socket for localhost, and Quorate only uses TCP; put that server's port into \
                                the URL"
                        .to_owned());
                }
            }
            Variable::PicksServer(harmless) if is_among(value, harmless) => {}
            Variable::OptionFolder(file) if !Path::new(value).join(file).exists() => {}
            Variable::PicksServer(_) | Variable::OptionFolder(_) => {
                return Err("picks a server in a way that Quorate does not support; name that server in the URL, and unset the variable"
                    .to_owned());
            }
            Variable::TightensTls(harmless) if is_among(value, harmless) || url.is_tls_off() => {}
            Variable::TightensTls(_) | Variable::TightensLogin => {
                return Err("asks for a check that Quorate cannot make; to connect without that check, unset the variable"
                    .to_owned());
            }
            Variable::JavaOptions(secure) => {
                if value.contains(secure) && self.leaves_tls_open(&url) {
                    return Err("turns TLS on; add --tls-ca".to_owned());
                }
            }
        }
        Ok(())
    }

    /// Fails if this server of a variable is a node of the URL, and says more about it than the URL does.
    fn check_server(&self, url: &Url, server: &str) -> Result<(), String> {
        let (scheme, rest) = server.split_once("://").unwrap_or(("", server));
        let address = rest.rsplit('@').next().unwrap_or(rest).trim_end_matches('/');
        let Ok(Address { host, port, .. }) = Address::parse(address) else { return Ok(()) };
        let usual_port = self.real.system.test_data.map(TestData::port);
        let port = port.or(usual_port);
        for node in self.nodes.iter().filter(|node| node.host.eq_ignore_ascii_case(&host)) {
            if node.port.is_none() && port != usual_port {
                return Err(format!(
                    "has another port for {host}; put the port that you mean into the URL"
                ));
            }
            let is_same_server = node.port.or(usual_port) == port;
            if is_same_server && ["https", "tls"].contains(&scheme) && self.leaves_tls_open(url) {
                return Err(format!(
                    "reaches {host} with TLS; add --tls-ca, or tls=true to the URL"
                ));
            }
        }
        Ok(())
    }

    fn leaves_tls_open(&self, url: &Url) -> bool {
        self.tls.is_none() && !url.is_tls_off()
    }
}

fn is_among(value: &str, harmless: &[&str]) -> bool {
    harmless.iter().any(|known| known.eq_ignore_ascii_case(value))
}

/// As in libpq, there is one port for all nodes, or one for each.
fn set_ports(nodes: &mut [Address], value: &str) -> Result<(), String> {
    if nodes.iter().all(|node| node.port.is_some()) {
        return Ok(());
    }
    // libpq ignores the variable if any node has a port, and others may not.
    if nodes.iter().any(|node| node.port.is_some()) {
        return Err(
            "may or may not apply to the nodes without a port; give every node its port in the URL"
                .to_owned(),
        );
    }
    let ports: Option<Vec<u16>> =
        value.split(',').map(|port| port.trim().parse().ok().filter(|port| *port > 0)).collect();
    let Some(ports) = ports.filter(|ports| [1, nodes.len()].contains(&ports.len())) else {
        return Err("is no port; give it one port for all nodes or one for each".to_owned());
    };
    for (node, port) in nodes.iter_mut().zip(ports.into_iter().cycle()) {
        node.port = Some(port);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::driver::Driver;

    fn with(url: &str, name: &str, value: &str) -> Result<String, String> {
        let existing = Existing::parse(url).unwrap();
        let value_of = |asked: &str| (asked == name).then(|| value.to_owned());
        existing.with_variables(&value_of).map(|existing| existing.url)
    }

    #[test]
    fn a_port_applies_unless_the_url_has_one() {
        for (scheme, name) in [
            ("postgresql", "PGPORT"),
            ("mysql", "MYSQL_TCP_PORT"),
            ("valkey", "VALKEYCLI_PORT"),
            ("cassandra", "CQLSH_PORT"),
        ] {
            let nodes = |nodes, value| with(&format!("{scheme}://{nodes}"), name, value);
            assert_eq!(nodes("a,b", "7"), Ok(format!("{scheme}://a:7,b:7")));
            assert_eq!(nodes("a,b", "7,8"), Ok(format!("{scheme}://a:7,b:8")));
            assert_eq!(nodes("a:1", "7"), Ok(format!("{scheme}://a:1")));
            for (listed, value) in [("a", "7,8"), ("a", "x"), ("a", "0"), ("a:1,b", "7")] {
                assert!(nodes(listed, value).unwrap_err().contains(name), "{listed} {value}");
            }
        }
    }

    #[test]
    fn no_variable_is_ignored() {
        let folder = tempfile::tempdir().unwrap();
        for system in Driver::startable() {
            let Some(data) = system.test_data else { continue };
            let url = format!("{}://localhost", system.facts().name);
            for (name, variable) in data.dialect().environment {
                let value = match variable {
                    Variable::Port => "7",
                    Variable::Servers => "me:secret@localhost:7",
                    Variable::JavaOptions(secure) => secure,
                    Variable::OptionFolder(file) => {
                        std::fs::write(folder.path().join(file), "").unwrap();
                        folder.path().to_str().unwrap()
                    }
                    _ => "secret",
                };
                match with(&url, name, value) {
                    Ok(honoured) => assert_ne!(honoured, url, "{name}"),
                    Err(error) => assert!(error.contains(name) && !error.contains("secret")),
                }
                assert_eq!(with(&url, name, ""), Ok(url.clone()));
            }
        }
    }

    #[test]
    fn a_variable_that_changes_nothing_is_no_obstacle() {
        for (url, name, value) in [
            ("postgresql://a", "PGSSLMINPROTOCOLVERSION", "TLSv1.2"),
            ("postgresql://a?sslmode=disable", "PGSSLCRL", "revoked.pem"),
            ("etcd://a", "ETCDCTL_ENDPOINTS", "https://b:7,http://a:2379"),
            ("etcd://a:8", "ETCDCTL_ENDPOINTS", "https://a:7"),
            ("consul://a?tls=true", "CONSUL_HTTP_ADDR", "https://a:8500"),
            ("mysql://127.0.0.1", "MYSQL_UNIX_PORT", "/run/mysql.sock"),
        ] {
            assert_eq!(with(url, name, value), Ok(url.to_owned()));
        }
        assert!(with("consul://a", "CONSUL_HTTP_ADDR", "https://a:8500").is_err());
    }
}
