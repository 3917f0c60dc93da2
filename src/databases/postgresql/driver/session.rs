//! A session with one server, by `tokio-postgres` on a connection of our own.

use std::error::Error as _;
use std::io::{self, ErrorKind};
use std::pin::pin;
use std::time::Duration;

use tokio::io::AsyncReadExt as _;
use tokio_postgres::config::SslMode;
use tokio_postgres::tls::NoTlsStream;
use tokio_postgres::{
    Client, Config, Connection, Error, NoTls, SimpleQueryMessage, SimpleQueryRow,
};

use super::negotiation::log_in;
use crate::cluster::endpoint::{Access, Endpoint, Stream};
use crate::driver::Variable;
use crate::driver::url::VIA;
use crate::driver::{Dialect, UrlOption};

/// The URLs and variables of libpq, as far as they apply to a client that stays with one server.
pub(super) const DIALECT: Dialect = Dialect {
    schemes: &["postgres"],
    path: Some("database"),
    options: &[
        UrlOption::new("application_name", &[]),
        UrlOption::new("options", &[]),
        UrlOption::new("search_path", &[]),
        UrlOption::new("connect_timeout", &[]),
        UrlOption::new(VIA, &[]),
        UrlOption::new(super::patroni::PORT_OPTION, &[]),
        // These values ask for nothing that the client would not do anyway.
        UrlOption::new("channel_binding", &["disable", "prefer"]),
        UrlOption::new("gssencmode", &["disable", "prefer"]),
        UrlOption::new("target_session_attrs", &["any", "read-write", "primary"]),
    ],
    variables: &[
        ("PGDATABASE", "path"),
        ("PGUSER", "user"),
        ("PGPASSWORD", "password"),
        ("PGAPPNAME", "application_name"),
        ("PGOPTIONS", "options"),
        ("PGCONNECT_TIMEOUT", "connect_timeout"),
        ("PGCHANNELBINDING", "channel_binding"),
        ("PGGSSENCMODE", "gssencmode"),
        ("PGTARGETSESSIONATTRS", "target_session_attrs"),
        ("PGSSLMODE", "sslmode"),
        ("PGREQUIRESSL", "tls"),
        ("PGSSLROOTCERT", "sslrootcert"),
        ("PGSSLCERT", "sslcert"),
        ("PGSSLKEY", "sslkey"),
    ],
    usual_authorities: Some(".postgresql/root.crt"),
    usual_revocations: Some(".postgresql/root.crl"),
    // https://www.postgresql.org/docs/current/libpq-envars.html. The host of the URL replaces PGHOST, as in libpq.
    environment: &[
        ("PGPORT", Variable::Port),
        ("PGHOSTADDR", Variable::PicksServer(&[])),
        ("PGSERVICE", Variable::PicksServer(&[])),
        ("PGSSLSNI", Variable::TightensTls(&["1"])),
        ("PGSSLCRL", Variable::TightensTls(&[])),
        ("PGSSLCRLDIR", Variable::TightensTls(&[])),
        ("PGSSLCERTMODE", Variable::TightensTls(&["allow"])),
        ("PGSSLNEGOTIATION", Variable::TightensTls(&["postgres"])),
        ("PGSSLMINPROTOCOLVERSION", Variable::TightensTls(&["TLSv1", "TLSv1.1", "TLSv1.2"])),
        ("PGSSLMAXPROTOCOLVERSION", Variable::TightensTls(&["TLSv1.3"])),
        ("PGREQUIREAUTH", Variable::TightensLogin),
    ],
    ..Dialect::PLAIN
};

/// The user and the database, unless the URL has others.
const USUAL: &str = "postgres";

/// An open session.
pub(super) struct Session {
    client: Client,
    /// `None` once it has ended. A task of its own would keep it open until a pending statement has been answered.
    connection: Option<Connection<Stream, NoTlsStream>>,
    /// If others may share the connection to the server, the statements that give one transaction the settings of this session.
    pub(super) local: Option<String>,
}

impl Session {
    /// Logs in, with this `synchronous_commit` or else the server's.
    pub(super) async fn open(to: &Endpoint, commit: Option<&str>) -> io::Result<Self> {
        let opened = async {
            let mut logged_in = log_in(to, &config(&to.access, commit)).await?;
            // PgBouncer refuses settings in a login.
            let is_pooled = logged_in
                .as_ref()
                .is_err_and(|error| text(error).contains("unsupported startup parameter"));
            if is_pooled {
                logged_in = log_in(to, &login(&to.access)).await?;
            }
            let (client, connection) = logged_in.map_err(|error| refusal(&error))?;
            let local = is_pooled.then(|| local_settings(&to.access, commit)).transpose()?;
            Ok(Self { client, connection: Some(connection), local })
        };
        match connect_timeout(&to.access)? {
            Some(limit) => tokio::time::timeout(limit, opened).await?,
            None => opened.await,
        }
    }

    /// Reads the write mode back from a server of PostgreSQL. A pooler may drop it, and shares its connections to the server.
    pub(super) async fn verify(&mut self, access: &Access, commit: Option<&str>) -> io::Result<()> {
        loop {
            let rows =
                self.rows("SELECT pg_backend_pid(), current_setting('synchronous_commit')").await;
            let row = rows.map_err(|error| io::Error::other(text(&error)))?.pop();
            let [process, found] =
                [0, 1].map(|index| row.as_ref().map_or("", |row| column(row, index)));
            let is_set = commit.is_none_or(|commit| commit == found);
            let is_direct =
                self.local.is_none() && self.announced_process().await.as_deref() == Some(process);
            match self.local {
                None if is_set && is_direct => {
                    return Ok(());
                }
                None => self.local = Some(local_settings(access, commit)?),
                Some(_) if is_set => return Ok(()),
                Some(_) => {
                    return Err(io::Error::other(format!(
                        "synchronous_commit stays {found} on this connection"
                    )));
                }
            }
        }
    }

    /// The process that the other end has named at the login. A pooler makes one up. The driver only tells it in a request
    /// to cancel, which goes to a buffer here.
    async fn announced_process(&mut self) -> Option<String> {
        let (ours, mut theirs) = tokio::io::duplex(512);
        let mut request = [0; 12];
        let token = self.client.cancel_token();
        let read = async move { theirs.read_exact(&mut request).await.map(|_| request) };
        let (_, request) = tokio::join!(token.cancel_query_raw(ours, NoTls), read);
        Some(i32::from_be_bytes(*request.ok()?.last_chunk()?).to_string())
    }

    /// Statements, after those that a shared connection needs before them.
    pub(super) fn with_settings(&self, statements: &str) -> String {
        format!("{}{statements}", self.local.as_deref().unwrap_or_default())
    }

    /// Lets the client make requests, and drives the connection meanwhile.
    pub(super) async fn with<'a, F: Future>(
        &'a mut self,
        requests: impl FnOnce(&'a Client) -> F,
    ) -> F::Output {
        let mut requests = pin!(requests(&self.client));
        tokio::select! {
            biased;
            result = &mut requests => result,
            // The server may have answered before it closed the connection.
            () = drive(&mut self.connection) => requests.await,
        }
    }

    /// Executes statements, and returns their rows as text.
    pub(super) async fn rows(&mut self, statements: &str) -> Result<Vec<SimpleQueryRow>, Error> {
        let statements = self.with_settings(statements);
        let messages = self.with(|client| client.simple_query(&statements)).await?;
        let row = |message| match message {
            SimpleQueryMessage::Row(row) => Some(row),
            _ => None,
        };
        Ok(messages.into_iter().filter_map(row).collect())
    }

    /// Executes statements, and returns the first column of their last row; empty if there is none, or it is null.
    pub(super) async fn value(&mut self, statements: &str) -> Result<String, Error> {
        let rows = self.rows(statements).await?;
        Ok(rows.last().map_or("", |row| column(row, 0)).to_owned())
    }

    /// Completes when the server closes the session.
    pub(super) async fn ended(&mut self) {
        drive(&mut self.connection).await;
    }
}

/// Exchanges messages until a connection ends, and then drops it, which fails its pending requests.
async fn drive(connection: &mut Option<Connection<Stream, NoTlsStream>>) {
    if let Some(open) = connection {
        let _ = open.await;
    }
    *connection = None;
}

/// The text of a column; empty if it is null.
pub(super) fn column(row: &SimpleQueryRow, index: usize) -> &str {
    row.try_get(index).ok().flatten().unwrap_or_default()
}

/// The statements that stand in for the settings of a login, until the end of a transaction.
fn local_settings(access: &Access, commit: Option<&str>) -> io::Result<String> {
    if access.option("options").is_some() {
        let problem = "a pooler does not pass `options` on; expected these settings on the user, with ALTER ROLE";
        return Err(io::Error::new(ErrorKind::InvalidInput, problem));
    }
    let settings = [("search_path", access.option("search_path")), (super::COMMIT, commit)];
    // The list of schemas is already in the syntax of SQL.
    let statement =
        |(name, value): (&str, Option<&str>)| Some(format!("SET LOCAL {name} = {}; ", value?));
    Ok(settings.into_iter().filter_map(statement).collect())
}

fn login(access: &Access) -> Config {
    let or_usual = |name: &str| if name.is_empty() { USUAL } else { name }.to_owned();
    let login = access.login.as_ref();
    let mut config = Config::new();
    config.user(or_usual(login.map_or("", |login| &login.user))).dbname(or_usual(&access.path));
    // The stream is already encrypted.
    config.ssl_mode(SslMode::Disable);
    config.application_name(access.option("application_name").unwrap_or("quorate"));
    if let Some(login) = login.filter(|login| !login.password.is_empty()) {
        config.password(&login.password);
    }
    config
}

fn config(access: &Access, commit: Option<&str>) -> Config {
    let mut config = login(access);
    // Of two values for one setting, the later one counts.
    let settings = [("search_path", access.option("search_path")), (super::COMMIT, commit)];
    let settings = settings.into_iter().filter_map(|(name, value)| {
        Some(format!("-c {name}={}", value?.replace('\\', "\\\\").replace(' ', "\\ ")))
    });
    let options: Vec<String> =
        access.option("options").map(str::to_owned).into_iter().chain(settings).collect();
    if !options.is_empty() {
        config.options(options.join(" "));
    }
    config
}

/// The time limit for connecting and logging in; `None` if the URL has none, or zero.
fn connect_timeout(access: &Access) -> io::Result<Option<Duration>> {
    let Some(text) = access.option("connect_timeout") else { return Ok(None) };
    let seconds: u32 = text.parse().map_err(|_| {
        let problem = format!("found connect_timeout={text}; expected a number of seconds");
        io::Error::new(ErrorKind::InvalidInput, problem)
    })?;
    Ok((seconds > 0).then(|| Duration::from_secs(seconds.into())))
}

/// An error for people: the code and the message of the server, or else the cause.
pub(super) fn text(error: &Error) -> String {
    match (error.as_db_error(), error.source()) {
        (Some(said), _) => format!("{} {}", said.code().code(), said.message()),
        (None, Some(cause)) => cause.to_string(),
        (None, None) => error.to_string(),
    }
}

/// Why a login has failed, with a kind that says whether another attempt may succeed.
fn refusal(error: &Error) -> io::Error {
    const LOGINS: &str = "expected scram-sha-256, md5, password, cert or trust in pg_hba.conf";
    let said = text(error);
    if let Some(code) = error.code() {
        return io::Error::new(kind_of(code.code()), said);
    }
    if let Some(cause) = error.source().and_then(|cause| cause.downcast_ref::<io::Error>()) {
        return io::Error::new(cause.kind(), said);
    }
    // The driver tells its own errors apart only by their texts.
    let (kind, problem) = match said.as_str() {
        "password missing" => (
            ErrorKind::PermissionDenied,
            "the server requires a password; expected it in QUORATE_PASSWORD or PGPASSWORD"
                .to_owned(),
        ),
        "unsupported authentication method" => (
            ErrorKind::Unsupported,
            format!(
                "the server requires GSSAPI (Kerberos) or SSPI, which is not supported; {LOGINS}"
            ),
        ),
        "unsupported SASL mechanism" => (
            ErrorKind::Unsupported,
            format!(
                "the server requires OAuth or another SASL mechanism that is not supported; {LOGINS}"
            ),
        ),
        _ => (ErrorKind::Other, said),
    };
    io::Error::new(kind, problem)
}

/// What the SQLSTATE of a refused login means.
fn kind_of(code: &str) -> ErrorKind {
    match code {
        // The password, pg_hba.conf, or the right to connect.
        "28000" | "28P01" | "42501" => ErrorKind::PermissionDenied,
        // The database, or a setting in `options`.
        "3D000" | "22023" | "42601" | "42704" | "55P02" => ErrorKind::InvalidInput,
        // It is starting or stopping, or has too many sessions.
        _ => ErrorKind::Other,
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt as _;

    use super::*;

    fn access(options: &[(&'static str, &str)]) -> Access {
        let mut access = Access::default();
        access.options = options.iter().map(|(name, value)| (*name, (*value).to_owned())).collect();
        access
    }

    #[test]
    fn the_write_mode_overrides_the_options_of_the_url() {
        let given = access(&[("options", "-c synchronous_commit=off"), ("search_path", "a, b")]);
        let expected = r"-c synchronous_commit=off -c search_path=a,\ b -c synchronous_commit=on";
        assert_eq!(config(&given, Some("on")).get_options(), Some(expected));
        let usual = config(&access(&[]), None);
        assert_eq!((usual.get_user(), usual.get_dbname()), (Some(USUAL), Some(USUAL)));
        assert_eq!((usual.get_options(), usual.get_password()), (None, None));
    }

    /// A session, and the other end of its connection, which has accepted the login.
    async fn with_mock() -> io::Result<(Session, tokio::net::TcpStream)> {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
        let server = Endpoint::from(listener.local_addr()?);
        let accept = async {
            let (mut stream, _) = listener.accept().await?;
            let length = stream.read_u32().await?;
            stream.read_exact(&mut vec![0; length as usize - 4]).await?;
            // AuthenticationOk and ReadyForQuery.
            stream.write_all(b"R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I").await?;
            Ok(stream)
        };
        tokio::try_join!(Session::open(&server, None), accept)
    }

    #[tokio::test]
    async fn a_dropped_session_does_not_wait_for_its_statement() -> io::Result<()> {
        let (mut session, mut server) = with_mock().await?;
        tokio::select! {
            _ = session.rows("SELECT 1") => panic!("nothing was answered"),
            kind = server.read_u8() => assert_eq!(kind?, b'Q'),
        }
        drop(session);
        let mut rest = Vec::new();
        tokio::time::timeout(Duration::from_secs(10), server.read_to_end(&mut rest)).await??;
        assert!(rest.ends_with(b"SELECT 1\0"));
        Ok(())
    }

    #[tokio::test]
    async fn a_session_ends_with_its_connection() -> io::Result<()> {
        let (mut session, server) = with_mock().await?;
        assert!(tokio::time::timeout(Duration::from_millis(10), session.ended()).await.is_err());
        drop(server);
        tokio::time::timeout(Duration::from_secs(10), session.ended()).await?;
        assert!(session.rows("SELECT 1").await.is_err_and(|error| error.is_closed()));
        Ok(())
    }

    #[test]
    fn the_time_limit_is_in_seconds() {
        let limit = |text| connect_timeout(&access(&[("connect_timeout", text)])).ok();
        assert_eq!(limit("3"), Some(Some(Duration::from_secs(3))));
        assert_eq!(limit("0"), Some(None));
        assert_eq!(limit("3s"), None);
    }
}
