//! The URL of a cluster that already runs: `SCHEME://USER:PASSWORD@NODE,NODE/PATH?OPTION=VALUE`.

use std::collections::BTreeMap;
use std::env;
use std::fmt::{self, Write as _};
use std::net::Ipv6Addr;
use std::path::{Path, PathBuf};

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use quorate_harness::protocol::NODE_COUNT_MAX;
use quorate_harness::support::wording::list;

use super::{Address, Driver, PASSWORD, Variable};
use crate::cluster::endpoint::{HostCheck, Login, TlsFiles};
use crate::cluster::secrets::{Secrets, from_environment, whole_variable};
use crate::cluster::view::host_and_port;

/// What the URLs of a system may have besides nodes and a login.
#[derive(Debug, Clone, Copy)]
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
    /// `password`, `path`, an option, or a flag that asks for TLS: `tls` if it is true, `plaintext` if it is false.
    pub variables: &'static [(&'static str, &'static str)],
    /// The variables that pick a server or tighten TLS, and that no part of a URL stands for.
    pub(crate) environment: &'static [(&'static str, Variable)],
    /// Whether a user without a password is a token, which must stay secret.
    pub has_tokens: bool,
    /// The file in the home directory whose authorities its usual client trusts, unless the URL names others.
    pub usual_authorities: Option<&'static str>,
    /// The variable that names such a file. It does not turn TLS on.
    pub(crate) authorities_variable: Option<&'static str>,
    /// The file in the home directory with the certificates that its usual client takes for revoked.
    pub(crate) usual_revocations: Option<&'static str>,
}

/// An option in the query of a URL.
#[derive(Debug, Clone, Copy)]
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
    pub(crate) const PLAIN: Self = Self {
        schemes: &[],
        tls_schemes: &[],
        path: None,
        options: &[],
        variables: &[],
        has_tokens: false,
        usual_authorities: None,
        authorities_variable: None,
        usual_revocations: None,
        environment: &[],
    };
}

impl UrlOption {
    /// An option for connecting.
    pub(crate) const fn new(name: &'static str, values: &'static [&'static str]) -> Self {
        Self { name, values, sets: "" }
    }

    /// The same option, standing for a mode or a setting.
    #[must_use]
    pub(crate) const fn setting(self, sets: &'static str) -> Self {
        Self { sets, ..self }
    }
}

/// The option that says whether the members that the URL lacks are tested, too.
pub const MEMBERS: &str = "members";
/// The option with the address of a proxy or a pooler, which clients use in place of their nodes.
pub(crate) const VIA: &str = "via";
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

/// The options that say whether connections have TLS.
const TLS_MODES: [&str; 4] = ["sslmode", "ssl-mode", "tls", "ssl"];

/// What a URL says about TLS, from the least safe to the safest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum TlsMode {
    Off,
    IfOffered,
    Required,
}

/// Where operating systems keep the certificates that they trust.
const BUNDLES: [&str; 3] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/cert.pem"];

/// What is escaped in a path or a value.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'/');

/// A URL without its password.
#[derive(Debug, Clone)]
pub struct Url {
    pub system: &'static Driver,
    pub dialect: &'static Dialect,
    scheme: String,
    /// The user, percent-encoded.
    user: String,
    /// The variable that stands in the place of the password, as in `me:$PASSWORD@`.
    password_variable: Option<String>,
    pub nodes: Vec<Address>,
    pub path: String,
    pub options: BTreeMap<&'static str, String>,
}

fn decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// The systems that have URLs.
fn dialects() -> impl Iterator<Item = (&'static Driver, &'static Dialect)> {
    let systems = Driver::startable().chain([crate::own_server::TCP]);
    systems.filter_map(|system| Some((system, system.test_data?.dialect())))
}

fn schemes(system: &Driver, dialect: &Dialect) -> impl Iterator<Item = &'static str> + use<> {
    [system.facts().name]
        .into_iter()
        .chain(dialect.schemes.iter().chain(dialect.tls_schemes).copied())
}

impl Url {
    /// A URL with nothing but the scheme of a system.
    pub(crate) fn plain(system: &'static Driver) -> Self {
        Self {
            system,
            dialect: system.test_data.map_or(&Dialect::PLAIN, |data| data.dialect()),
            scheme: system.facts().name.to_owned(),
            user: String::new(),
            password_variable: None,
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
        let login = login.map_or_default(|(login, _)| format!("{login}@"));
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
            Some((user, password)) => (user, Some(password)),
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
                "password" => password = Some(value),
                _ => url.set(&decoded(name), &decoded(value))?,
            }
        }
        let token;
        if url.dialect.has_tokens && password.is_none() && whole_variable(&url.user).is_some() {
            token = std::mem::take(&mut url.user);
            password = Some(&token);
        }
        url.password_variable = password.and_then(whole_variable).map(str::to_owned);
        let literal = password.filter(|_| url.password_variable.is_none()).map(decoded);
        Ok((url, literal))
    }

    /// A URL with a variable in the place of its password or token, so that it can be shown and pasted. `None` if the text
    /// is no URL, or has no such secret.
    pub fn with_password_variable(text: &str) -> Option<String> {
        let (mut url, password) = Self::parse(text).ok()?;
        if password.is_none() {
            if !url.dialect.has_tokens || url.user.is_empty() || url.password_variable.is_some() {
                return None;
            }
            url.user.clear();
        }
        url.password_variable = Some(PASSWORD.to_owned());
        Some(url.to_string())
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
    pub(crate) fn complete(
        &mut self,
        password: Option<String>,
        secrets: &mut Secrets,
    ) -> Result<Option<Login>, String> {
        let mut password = match (password, &self.password_variable) {
            (Some(literal), _) => Some(literal),
            (None, Some(variable)) => {
                secrets.refer_to(variable, "the password of the URL")?;
                Some(secrets.value(variable).unwrap_or_default().to_owned())
            }
            (None, None) => from_environment(PASSWORD)?,
        };
        let mut origin = PASSWORD;
        for (variable, what) in self.dialect.variables {
            let Some(value) = env::var(variable).ok().filter(|value| !value.is_empty()) else {
                continue;
            };
            match *what {
                "password" if password.is_none() => (password, origin) = (Some(value), variable),
                "user" if self.user.is_empty() => {
                    self.user =
                        utf8_percent_encode(&value, ESCAPED).to_string().replace('/', "%2F");
                }
                "path" if self.path.is_empty() => self.path = value,
                "password" | "user" | "path" => {}
                // As in the vendors' clients, the URL has the last word.
                "sslmode" | "tls" | "plaintext" if self.tls_mode().is_some() => {}
                "tls" | "plaintext" => {
                    let is_true = ["1", "t", "true"].contains(&value.to_lowercase().as_str());
                    if is_true == (*what == "tls") {
                        self.set("tls", "true")?;
                    }
                }
                name if self.options.contains_key(name) => {}
                name => {
                    self.set(name, &value).map_err(|problem| format!("{variable}: {problem}"))?;
                }
            }
        }
        if self.dialect.has_tokens && password.is_none() && !self.user.is_empty() {
            password = Some(decoded(&std::mem::take(&mut self.user)));
        }
        if let Some(secret) = &password
            && self.dialect.has_tokens
            && self.password_variable.is_none()
        {
            // Otherwise, the stored URL would seem to need no login, or to have its user as a token.
            self.password_variable =
                Some(secrets.add_literal(origin, "the secret of the URL", secret));
        }
        secrets.hide(password.as_deref().unwrap_or_default());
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
        let ca = path(&["sslrootcert", "ssl-ca", "tlsCAFile"]);
        let is_wanted = match self.tls_mode() {
            Some(TlsMode::Off) => false,
            None | Some(TlsMode::IfOffered) => {
                ca.is_some()
                    || identity.is_some()
                    || self.dialect.tls_schemes.contains(&self.scheme.as_str())
            }
            Some(TlsMode::Required) => true,
        };
        let usual = || Some(env::home_dir()?.join(self.dialect.usual_authorities?));
        let of_variable = self.dialect.authorities_variable.and_then(env::var_os);
        let ca = ca.or(of_variable.map(PathBuf::from));
        let ca = ca.or_else(|| usual().filter(|file| file.exists()));
        let bundle = || {
            let found = BUNDLES.into_iter().find(|path| Path::new(path).exists());
            env::var_os("SSL_CERT_FILE")
                .map_or_else(|| found.unwrap_or(BUNDLES[0]).into(), PathBuf::from)
        };
        let ca = ca.filter(|ca| ca != Path::new("system")).unwrap_or_else(bundle);
        Ok(is_wanted.then_some(TlsFiles { ca, identity }))
    }

    /// `None` if no option says it. If several contradict each other, the safest one counts.
    fn tls_mode(&self) -> Option<TlsMode> {
        let mode = |name: &str| match self.option(&[name])? {
            "disable" | "DISABLED" | "false" => Some(TlsMode::Off),
            "allow" | "prefer" | "PREFERRED" => Some(TlsMode::IfOffered),
            _ => Some(TlsMode::Required),
        };
        TLS_MODES.into_iter().filter_map(mode).max()
    }

    /// Whether the user has turned TLS off.
    pub fn is_tls_off(&self) -> bool {
        self.tls_mode() == Some(TlsMode::Off)
    }

    /// Which certificates of a node must have the name of its host.
    pub fn host_check(&self, files: &TlsFiles) -> HostCheck {
        match self.option(&[HOSTNAME, "tlsAllowInvalidHostnames", "sslmode", "ssl-mode"]) {
            Some("skip" | "true") => HostCheck::Never,
            Some("check" | "false" | "verify-full" | "VERIFY_IDENTITY") => HostCheck::Always,
            // Anybody gets a certificate from a public authority, so the vendors' clients do not trust those in this mode.
            Some("verify-ca" | "VERIFY_CA")
                if BUNDLES.iter().all(|path| files.ca != Path::new(path)) =>
            {
                HostCheck::Never
            }
            _ => HostCheck::UnlessTrusted,
        }
    }
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://", self.scheme)?;
        match &self.password_variable {
            Some(variable) => write!(f, "{}:${{{variable}}}@", self.user)?,
            None if !self.user.is_empty() => write!(f, "{}@", self.user)?,
            None => {}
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
    pub fn parse(text: &str) -> Result<Self, String> {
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
    pub fn is_host(text: &str) -> bool {
        !text.is_empty() && !text.starts_with('-') && text.chars().all(is_plain)
            || text.parse::<Ipv6Addr>().is_ok()
    }

    /// A text as the name of a node.
    pub fn plain_name(text: &str) -> String {
        let name = text.replace(|c| !is_plain(c), "-");
        if name.starts_with('-') { format!("0{name}") } else { name }
    }

    /// Whether it has a name other than that of its host.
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
