//! The servers that clients connect to, which may need a login or TLS.

use crate::cluster::spec::ClusterSpec;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, PoisonError, RwLock};
use std::{fmt, io};

use quorate_platform::process::Mark;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use crate::cluster::steering::Steering;

#[cfg(feature = "tls")]
mod tls;
#[cfg(feature = "tls")]
mod trusted;

#[cfg(feature = "tls")]
use tls::Tls;

/// A server, and how clients get access to it.
#[derive(Debug, Clone)]
pub struct Endpoint {
    /// The address.
    pub address: SocketAddr,
    /// What the server requires; nothing by default.
    pub access: Arc<Access>,
}

/// What a server requires of clients.
#[derive(Debug, Clone, Default)]
pub struct Access {
    /// The user and the password.
    pub login: Option<Login>,
    encryption: Encryption,
    /// What the programs that Quorate starts for this server are marked with, so that they end with the run.
    pub mark: Option<Mark>,
    /// The path of the URL, such as a database; empty if there is none.
    pub path: String,
    /// The options of the URL.
    pub options: BTreeMap<&'static str, String>,
    /// The address of a server that has none in IPv4.
    pub ipv6: Option<Ipv6Addr>,
    /// The address of a server that has moved since it was first reached.
    moved_to: Arc<RwLock<Option<IpAddr>>>,
    pub steering: Arc<Steering>,
    /// The description of its cluster.
    pub spec: Option<Arc<ClusterSpec>>,
}

/// Whether the connections to a server have TLS.
#[derive(Debug, Clone, Default)]
enum Encryption {
    /// The user has turned it off, or Quorate has started the server in a network of its own.
    #[default]
    Off,
    /// The user has not said. Protocols that negotiate TLS use it if the server offers it, and accept any certificate, as
    /// the clients of PostgreSQL and MySQL do. `None` in a build without TLS.
    IfOffered(Option<Tls>),
    Required(Tls),
}

/// A user and the password. Neither [`fmt::Debug`] nor anything else prints the password.
#[derive(Clone, PartialEq, Eq)]
pub struct Login {
    /// The user; empty for the default user of the system.
    pub user: String,
    /// The password.
    pub password: String,
}

/// The PEM files for TLS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsFiles {
    /// The certificates of the authorities that are trusted.
    pub ca: PathBuf,
    /// The certificate of the client and its private key.
    pub identity: Option<(PathBuf, PathBuf)>,
}

/// Which certificates of a server must have the name of its host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HostCheck {
    Never,
    /// Those that an authority has issued. A certificate that is trusted by itself identifies its server without a name.
    UnlessTrusted,
    Always,
}

/// An open connection.
pub type Stream = Box<dyn Duplex>;

/// A stream of bytes in both directions.
pub trait Duplex: AsyncRead + AsyncWrite + fmt::Debug + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + fmt::Debug + Unpin + Send> Duplex for S {}

/// TLS, which this build lacks.
#[cfg(not(feature = "tls"))]
#[derive(Debug, Clone)]
enum Tls {}

#[cfg(not(feature = "tls"))]
impl Tls {
    fn new(_files: &TlsFiles, _host: &str, _host_check: HostCheck) -> io::Result<Self> {
        Err(io::Error::other(quorate_harness::support::feature::missing_feature("tls")))
    }

    fn unverified(_host: &str) -> Option<Self> {
        None
    }

    #[expect(clippy::unused_async, reason = "the signature is that with TLS")]
    async fn encrypt(&self, _stream: impl Duplex) -> io::Result<Stream> {
        match *self {}
    }
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Login({:?})", self.user)
    }
}

impl Access {
    /// Sends all later connections to another address.
    pub fn move_to(&self, address: IpAddr) {
        *self.moved_to.write().unwrap_or_else(PoisonError::into_inner) = Some(address);
    }

    pub(crate) fn moved_to(&self) -> Option<IpAddr> {
        *self.moved_to.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the caller only looks at the cluster, as `explain` does, and so needs to know how healthy it is.
    pub fn is_inspection(&self) -> bool {
        self.spec.as_ref().is_some_and(|spec| spec.is_read_only)
    }

    /// The access to the server `host`, whose certificate must have that name if `files` are given.
    ///
    /// # Errors
    /// If a file cannot be used.
    pub fn new(login: Option<Login>, files: Option<&TlsFiles>, host: &str) -> io::Result<Self> {
        Self::with_tls(login, files, host, HostCheck::UnlessTrusted)
    }

    /// Like [`Self::new`], with a choice of the certificates that must have that name.
    pub fn with_tls(
        login: Option<Login>,
        files: Option<&TlsFiles>,
        host: &str,
        host_check: HostCheck,
    ) -> io::Result<Self> {
        let tls = files.map(|files| Tls::new(files, host, host_check)).transpose()?;
        let encryption = tls.map_or(Encryption::Off, Encryption::Required);
        Ok(Self { login, encryption, ..Self::default() })
    }

    /// The access to the server `host`, if the user has neither asked for TLS nor turned it off.
    pub fn with_tls_if_offered(login: Option<Login>, host: &str) -> Self {
        Self { login, encryption: Encryption::IfOffered(Tls::unverified(host)), ..Self::default() }
    }

    /// The access to the nodes of a cluster that Quorate starts.
    pub fn of_cluster(spec: Arc<ClusterSpec>) -> Self {
        Self { spec: Some(spec), ..Self::default() }
    }

    /// The value of an option of the URL.
    pub fn option(&self, name: &str) -> Option<&str> {
        self.options.get(name).map(String::as_str)
    }
}

impl From<SocketAddr> for Endpoint {
    fn from(address: SocketAddr) -> Self {
        Self { address, access: Arc::default() }
    }
}

impl Endpoint {
    /// Connects, with TLS if the server requires it.
    pub async fn connect(&self) -> io::Result<Stream> {
        let stream = self.connect_plainly().await?;
        if self.is_encrypted() { self.encrypt(stream).await } else { Ok(Box::new(stream)) }
    }

    /// Connects without TLS, for protocols that negotiate it.
    pub(crate) async fn connect_plainly(&self) -> io::Result<TcpStream> {
        let stream = TcpStream::connect(self.address).await?;
        stream.set_nodelay(true)?;
        Ok(stream)
    }

    /// The error for a server that accepts connections, but closes them without an answer.
    pub fn silent(&self) -> io::Error {
        let needs = if self.is_encrypted() {
            "a client certificate (--tls-cert)"
        } else {
            "TLS (--tls-ca)"
        };
        io::Error::other(format!(
            "the connection ends without an answer; the server may require {needs}, or be another product"
        ))
    }

    /// Whether the server requires TLS.
    pub(crate) fn is_encrypted(&self) -> bool {
        matches!(self.access.encryption, Encryption::Required(_))
    }

    /// Whether a protocol that negotiates TLS asks for it.
    pub(crate) fn asks_for_tls(&self) -> bool {
        self.tls().is_some()
    }

    /// Whether a login may expose the password on a connection without TLS.
    pub fn is_tls_off(&self) -> bool {
        matches!(self.access.encryption, Encryption::Off)
    }

    fn tls(&self) -> Option<&Tls> {
        match &self.access.encryption {
            Encryption::Off => None,
            Encryption::IfOffered(tls) => tls.as_ref(),
            Encryption::Required(tls) => Some(tls),
        }
    }

    /// Starts TLS on a connection that has negotiated it.
    pub(crate) async fn encrypt(&self, stream: impl Duplex + 'static) -> io::Result<Stream> {
        match self.tls() {
            Some(tls) => tls.encrypt(stream).await,
            None => Ok(Box::new(stream)),
        }
    }
}

/// The error for a login that would expose the password. `why` is a clause, and `tls_off` is the option of the URL.
pub(crate) fn exposed_password(why: &str, tls_off: &str) -> io::Error {
    let problem = format!(
        "the password was not sent: the connection has no TLS, and {why}; expected a server with TLS, or {tls_off} in \
         the URL if you trust the network"
    );
    io::Error::new(io::ErrorKind::PermissionDenied, problem)
}
