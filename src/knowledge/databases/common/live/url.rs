//! The URL of a cluster that already runs: `SCHEME://USER:PASSWORD@NODE,NODE/PATH?OPTION=VALUE`.

use std::collections::BTreeMap;
use std::fmt::{self, Write as _};
use std::net::Ipv6Addr;
use std::path::{Path, PathBuf};
use std::{env, fs};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use quorate_harness::compat::release::before_0_2;
use quorate_harness::protocol::NODE_COUNT_MAX;
use quorate_harness::support::wording::list;

use super::{Address, PASSWORD, PASSWORD_FILE, System};
use crate::cluster::endpoint::{Login, TlsFiles};
use crate::cluster::view::host_and_port;

/// What the URLs of a system may have besides nodes and a login.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Dialect {
    /// Its schemes besides the name of the system.
    pub schemes: &'static [&'static str],
    /// The schemes that imply TLS.
    pub tls_schemes: &'static [&'static str],
    /// What the path stands for, such as `database`; `None` if there is none.
    pub path: Option<&'static str>,
    /// Its own options.
    pub options: &'static [UrlOption],
    /// The environment variables of its usual clients, each with what it supplies if the URL does not: `user`,
    /// `password`, `path`, or an option.
    pub variables: &'static [(&'static str, &'static str)],
    /// Whether a user without a password is a token, which must stay secret.
    pub has_tokens: bool,
}

/// An option in the query of a URL.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct UrlOption {
    /// Its name. Case is ignored.
    pub name: &'static str,
    /// Its values; empty if it takes any.
    pub values: &'static [&'static str],
    /// What it stands for unless that is given otherwise: `read`, `write` or a setting; empty if it is for connecting.
    pub sets: &'static str,
}

impl Dialect {
    /// Nothing but nodes and a login.
    pub const PLAIN: Self = Self {
        schemes: &[],
        tls_schemes: &[],
        path: None,
        options: &[],
        variables: &[],
        has_tokens: false,
    };
}

impl UrlOption {
    /// An option for connecting.
    pub const fn new(name: &'static str, values: &'static [&'static str]) -> Self {
        Self { name, values, sets: "" }
    }

    /// The same option, standing for a mode or a setting.
    #[must_use]
    pub const fn setting(self, sets: &'static str) -> Self {
        Self { sets, ..self }
    }
}

/// The option that says whether the members that the URL lacks are tested, too.
pub const MEMBERS: &str = "members";
/// The option that says whether certificates must have the names of their hosts.
pub const HOSTNAME: &str = "tls_hostname";

/// The options of all systems. Those for TLS have the names of PostgreSQL's, MySQL's and MongoDB's clients.
const GENERAL: &[UrlOption] = &[
    UrlOption::new(MEMBERS, &["all", "listed"]),
    UrlOption::new(HOSTNAME, &["check", "skip"]),
    UrlOption::new("tls", &["true", "false"]),
    UrlOption::new("ssl", &["true", "false"]),
    UrlOption::new(
        "sslmode",
        &["disable", "allow", "prefer", "require", "verify-ca", "verify-full"],
    ),
    UrlOption::new(
        "ssl-mode",
        &["DISABLED", "PREFERRED", "REQUIRED", "VERIFY_CA", "VERIFY_IDENTITY"],
    ),
    UrlOption::new("tlsAllowInvalidHostnames", &["true", "false"]),
    UrlOption::new("sslrootcert", &[]),
    UrlOption::new("sslcert", &[]),
    UrlOption::new("sslkey", &[]),
    UrlOption::new("ssl-ca", &[]),
    UrlOption::new("ssl-cert", &[]),
    UrlOption::new("ssl-key", &[]),
    UrlOption::new("tlsCAFile", &[]),
    UrlOption::new("tlsCertificateKeyFile", &[]),
];

/// Where operating systems keep the certificates that they trust.
const BUNDLES: [&str; 3] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/cert.pem"];

/// What is escaped in a path or a value.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'/');

/// A URL without its password.
#[derive(Debug, Clone)]
pub struct Url {
    pub system: &'static System,
    pub(crate) dialect: &'static Dialect,
    scheme: String,
    /// The user, percent-encoded.
    user: String,
    pub nodes: Vec<Address>,
    pub path: String,
    pub options: BTreeMap<&'static str, String>,
}

fn decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// The systems that have URLs.
fn dialects() -> impl Iterator<Item = (&'static System, &'static Dialect)> {
    let systems = System::startable().chain([crate::databases::own::TCP]);
    systems.filter_map(|system| Some((system, system.test_data?.dialect())))
}

fn schemes(system: &System, dialect: &Dialect) -> impl Iterator<Item = &'static str> + use<> {
    [system.facts().name]
        .into_iter()
        .chain(dialect.schemes.iter().chain(dialect.tls_schemes).copied())
}

impl Url {
    /// A URL with nothing but the scheme of a system.
    pub(crate) fn plain(system: &'static System) -> Self {
        Self {
            system,
            dialect: system.test_data.map_or(&Dialect::PLAIN, |data| data.dialect()),
            scheme: system.facts().name.to_owned(),
            user: String::new(),
            nodes: Vec::new(),
            path: String::new(),
            options: BTreeMap::new(),
        }
    }

    /// Parses a URL, and returns its password separately. Errors show nothing that may be a password.
    pub(crate) fn parse(url: &str) -> Result<(Self, Option<String>), String> {
        let expected = || {
            let all = dialects().flat_map(|(system, dialect)| schemes(system, dialect));
            let all: Vec<String> = all.map(|scheme| format!("{scheme}://")).collect();
            format!("expected a URL that starts with {}", all.join(", "))
        };
        let (scheme, rest) = url.trim().split_once("://").ok_or_else(|| {
            let shown = url.rsplit('@').next().unwrap_or_default();
            format!("found \"{}\"; {}", shown.split('?').next().unwrap_or_default(), expected())
        })?;
        // Clients of NATS repeat the scheme and the login for each node.
        let login = rest.split(',').next().and_then(|first| first.rsplit_once('@'));
        let login = login.map(|(login, _)| format!("{login}@")).unwrap_or_default();
        let rest = rest.replace(&format!(",{scheme}://{login}"), ",");
        let scheme = scheme.to_ascii_lowercase();
        if scheme.ends_with("+srv") {
            return Err(format!(
                "{scheme}:// is not supported; expected the host of a member, from which the others are discovered"
            ));
        }
        // JDBC and SQLAlchemy name their drivers.
        let scheme =
            scheme.trim_start_matches("jdbc:").split('+').next().unwrap_or_default().to_owned();
        let found =
            dialects().find(|(system, dialect)| schemes(system, dialect).any(|one| one == scheme));
        let (system, _) = found.ok_or_else(|| format!("found \"{scheme}://\"; {}", expected()))?;
        let (login, rest) = rest.rsplit_once('@').unwrap_or(("", &rest));
        if login.contains(['@', '/']) {
            return Err("found `@` or `/` in the user or the password; expected %40 or %2F, and one login before \
                        the first node"
                .to_owned());
        }
        let (user, mut password) = match login.split_once(':') {
            Some((user, password)) => (user, Some(decoded(password))),
            None => (login, None),
        };
        let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (nodes, path) = rest.split_once('/').unwrap_or((rest, ""));
        let (user, nodes) = (user.to_owned(), addresses(nodes)?);
        let mut url = Self { scheme, user, nodes, ..Self::plain(system) };
        url.set_path(&decoded(path.trim_end_matches('/')))?;
        for option in query.split('&').filter(|option| !option.is_empty()) {
            let (name, value) = option.split_once('=').unwrap_or((option, ""));
            match name {
                "user" => value
                    .replace('@', "%40")
                    .replace([':'], "%3A")
                    .replace('/', "%2F")
                    .clone_into(&mut url.user),
                "password" => password = Some(decoded(value)),
                _ => url.set(&decoded(name), &decoded(value))?,
            }
        }
        Ok((url, password))
    }

    fn set_path(&mut self, path: &str) -> Result<(), String> {
        if self.dialect.path.is_none() && !path.is_empty() {
            return Err(format!(
                "found a path; expected none after the nodes of {}://",
                self.scheme
            ));
        }
        path.clone_into(&mut self.path);
        Ok(())
    }

    /// Sets an option.
    pub(crate) fn set(&mut self, name: &str, value: &str) -> Result<(), String> {
        if ["password", "token"].iter().any(|secret| name.eq_ignore_ascii_case(secret)) {
            return Err(format!(
                "found the option `{name}`; expected it before the nodes, or in {PASSWORD}"
            ));
        }
        let all = || self.dialect.options.iter().chain(GENERAL);
        let Some(option) = all().find(|option| option.name.eq_ignore_ascii_case(name)) else {
            let names: Vec<&str> = all().map(|option| option.name).collect();
            return Err(format!("the option `{name}` is not supported; expected {}", list(&names)));
        };
        let known = option.values.iter().find(|known| known.eq_ignore_ascii_case(value));
        if known.is_none() && !option.values.is_empty() {
            return Err(format!(
                "{name}={value} is not supported; expected {}",
                list(option.values)
            ));
        }
        self.options.insert(option.name, known.map_or(value, |known| known).to_owned());
        Ok(())
    }

    /// The value of the first of these options that is given.
    pub fn option(&self, names: &[&str]) -> Option<&str> {
        names.iter().find_map(|name| self.options.get(*name)).map(String::as_str)
    }

    /// Adds what the environment supplies, and returns the login; `None` if there is neither a user nor a password.
    pub(crate) fn complete(&mut self, password: Option<String>) -> Result<Option<Login>, String> {
        let mut password = password.map_or_else(secret, |password| Ok(Some(password)))?;
        // Releases before 0.2.0 ignore these, so a job may have set them for another database.
        let variables = if before_0_2() { &[] } else { self.dialect.variables };
        for (variable, what) in variables {
            let Some(value) = env::var(variable).ok().filter(|value| !value.is_empty()) else {
                continue;
            };
            match *what {
                "password" => password = password.or(Some(value)),
                "user" if self.user.is_empty() => {
                    self.user =
                        utf8_percent_encode(&value, ESCAPED).to_string().replace('/', "%2F");
                }
                "path" if self.path.is_empty() => self.path = value,
                "user" | "path" => {}
                name if self.options.contains_key(name) => {}
                name => {
                    self.set(name, &value).map_err(|problem| format!("{variable}: {problem}"))?;
                }
            }
        }
        if self.dialect.has_tokens && password.is_none() && !self.user.is_empty() {
            password = Some(decoded(&std::mem::take(&mut self.user)));
        }
        let has_login = !self.user.is_empty() || password.is_some();
        Ok(has_login
            .then(|| Login { user: decoded(&self.user), password: password.unwrap_or_default() }))
    }

    /// The files for TLS, if the URL asks for it. Without an authority of its own, those of this machine are trusted.
    pub(crate) fn tls(&self) -> Result<Option<TlsFiles>, String> {
        let path = |names: &[&str]| self.option(names).map(PathBuf::from);
        let identity = match (
            path(&["sslcert", "ssl-cert", "tlsCertificateKeyFile"]),
            path(&["sslkey", "ssl-key", "tlsCertificateKeyFile"]),
        ) {
            (Some(certificate), Some(key)) => Some((certificate, key)),
            (None, None) => None,
            _ => {
                return Err("found only one of a certificate and its key; expected both".to_owned());
            }
        };
        let ca =
            path(&["sslrootcert", "ssl-ca", "tlsCAFile"]).filter(|ca| ca != Path::new("system"));
        let is_wanted = match self.option(&["sslmode", "ssl-mode", "tls", "ssl"]) {
            Some("disable" | "DISABLED" | "false") => false,
            None | Some("allow" | "prefer" | "PREFERRED") => {
                ca.is_some()
                    || identity.is_some()
                    || self.dialect.tls_schemes.contains(&self.scheme.as_str())
            }
            Some(_) => true,
        };
        let bundle = || {
            let found = BUNDLES.into_iter().find(|path| Path::new(path).exists());
            env::var_os("SSL_CERT_FILE")
                .map_or_else(|| found.unwrap_or(BUNDLES[0]).into(), PathBuf::from)
        };
        Ok(is_wanted.then(|| TlsFiles { ca: ca.unwrap_or_else(bundle), identity }))
    }

    /// Whether the certificate of a node must have the name of its host.
    pub fn checks_hostname(&self) -> bool {
        !matches!(
            self.option(&[HOSTNAME, "tlsAllowInvalidHostnames", "sslmode", "ssl-mode"]),
            Some("skip" | "true" | "verify-ca" | "VERIFY_CA")
        )
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://", self.scheme)?;
        if !self.user.is_empty() {
            write!(f, "{}@", self.user)?;
        }
        f.write_str(&self.nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(","))?;
        if !self.path.is_empty() {
            write!(f, "/{}", utf8_percent_encode(&self.path, ESCAPED))?;
        }
        for (place, (name, value)) in self.options.iter().enumerate() {
            f.write_char(if place == 0 { '?' } else { '&' })?;
            write!(f, "{name}={}", utf8_percent_encode(value, ESCAPED))?;
        }
        Ok(())
    }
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

fn addresses(text: &str) -> Result<Vec<Address>, String> {
    let mut nodes: Vec<Address> = text.split(',').map(Address::parse).collect::<Result<_, _>>()?;
    if nodes.len() > NODE_COUNT_MAX {
        return Err(format!("found {} nodes; expected at most {NODE_COUNT_MAX}", nodes.len()));
    }
    // Nodes on one host are told apart by their ports.
    let given = nodes.clone();
    for node in nodes.iter_mut().filter(|node| !node.is_named()) {
        if let (Some(port), 2..) =
            (node.port, given.iter().filter(|other| other.name == node.name).count())
        {
            node.name = format!("{}-{port}", node.name);
        }
    }
    let twice = |(place, node): &(usize, &Address)| {
        nodes[..*place].iter().any(|other| other.name == node.name)
    };
    match nodes.iter().enumerate().find(twice) {
        Some((_, node)) => Err(format!(
            "found two nodes called \"{0}\"; expected different names, such as a={0},b={0}",
            node.name
        )),
        None => Ok(nodes),
    }
}

/// Names and hosts reach shell commands, so they have nothing that a shell interprets.
fn is_plain(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-_.".contains(c)
}

impl Address {
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let wrong = || format!("found node \"{text}\"; expected HOST, HOST:PORT or NAME=HOST:PORT");
        let (name, address) = match text.trim().split_once('=') {
            Some((name, address)) => (Some(name), address),
            None => (None, text.trim()),
        };
        // It would be looked up as a host.
        if name.is_some_and(|name| {
            ["password", "pwd", "token"].contains(&&name.to_ascii_lowercase()[..])
        }) {
            return Err(format!(
                "found a password among the nodes; expected it before them, or in {PASSWORD}"
            ));
        }
        let (host, port) = host_and_port(address).ok_or_else(wrong)?;
        let name = name.map_or_else(|| Self::plain_name(host), str::to_owned);
        if !Self::is_host(host)
            || name.is_empty()
            || name != Self::plain_name(&name)
            || port == Some(0)
        {
            return Err(wrong());
        }
        Ok(Self { name, host: host.to_owned(), port })
    }

    /// Whether a text is a host name or an IP address.
    #[doc(hidden)]
    pub fn is_host(text: &str) -> bool {
        !text.is_empty() && !text.starts_with('-') && text.chars().all(is_plain)
            || text.parse::<Ipv6Addr>().is_ok()
    }

    /// A text as the name of a node.
    #[doc(hidden)]
    pub fn plain_name(text: &str) -> String {
        let name = text.replace(|c| !is_plain(c), "-");
        if name.starts_with('-') { format!("0{name}") } else { name }
    }

    /// Whether it has a name other than that of its host.
    #[doc(hidden)]
    pub fn is_named(&self) -> bool {
        self.name != Self::plain_name(&self.host)
    }
}

/// Formats the node as in a URL.
impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_named() {
            write!(f, "{}=", self.name)?;
        }
        if self.host.contains(':') {
            write!(f, "[{}]", self.host)
        } else {
            f.write_str(&self.host)
        }?;
        self.port.map_or(Ok(()), |port| write!(f, ":{port}"))
    }
}
