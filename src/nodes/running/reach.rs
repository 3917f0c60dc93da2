//! Reaches the nodes of a cluster that already runs, also from the watchdog that removes the test data.

use std::ffi::OsString;
use std::net::{IpAddr, Ipv4Addr, ToSocketAddrs as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{io, thread};

use quorate_databases::cluster::endpoint::{Access, TlsFiles};
use quorate_databases::cluster::site::Location;
use quorate_databases::driver::{Address, Cluster, Existing, Member, PASSWORD, Pending};
use quorate_harness::protocol::NodeId;
use quorate_harness::support::escape::shell_word;
use quorate_harness::world::LiveError;
use tokio::net::TcpStream;

use super::super::background::Background;
use super::identities::printed_address;
use super::shell::Watchdog;
use super::{CHANGE, MAX_WAIT, test_data};

/// How long nodes may refuse connections: their containers may only just have been started.
pub(super) const START_MAX: Duration = Duration::from_secs(5);

/// Begins a command again for a minute until it succeeds, as other watchdogs may still be restarting nodes. Later, it could
/// hit another run.
const REPEAT: &str =
    "end=$(($(date +%s) + 60)); until \"$@\"; do [ $(date +%s) -lt $end ] || exit; sleep 1; done";

/// Starts the watchdog that removes the test data if the harness dies.
pub(super) fn start_cleaner(
    existing: &Existing,
    program: &Path,
    log: &Path,
) -> Result<Watchdog, LiveError> {
    let spec = existing.spec();
    // The run has just seen that the name is unused, and may be killed before it sets its mark.
    let mut words: Vec<OsString> =
        vec![program.into(), "doctor".into(), "--force".into(), "--connect".into()];
    match (&spec.site.location, &spec.site.located) {
        // Forwarded ports end with the harness.
        (Some(Location::Kubernetes { pods, context: Some(context) }), Some(located)) => {
            let url = existing.url_with_ports(&located.ports);
            words.extend([&url, "--kubernetes", pods, "--context", context].map(OsString::from));
        }
        _ => words.push(existing.url.clone().into()),
    }
    if let Some(TlsFiles { ca, identity }) = &existing.tls {
        words.extend(["--tls-ca".into(), ca.into()]);
        if let Some((certificate, key)) = identity {
            words.extend(["--tls-cert".into(), certificate.into(), "--tls-key".into(), key.into()]);
        }
    }
    let password: Vec<_> =
        existing.login.iter().map(|login| (PASSWORD, login.password.clone())).collect();
    Watchdog::start(
        log,
        REPEAT,
        &words.iter().map(OsString::as_os_str).collect::<Vec<_>>(),
        &password,
    )
}

/// The command that removes the test data of a killed run.
pub(super) fn doctor_command(existing: &Existing) -> String {
    let spec = existing.spec();
    let Some((location, located)) = spec.site.location.as_ref().zip(spec.site.located.as_ref())
    else {
        return format!("quorate doctor --connect {}", shell_word(&existing.url));
    };
    format!(
        "quorate doctor {location} --connect {}",
        shell_word(existing.url_with_ports(&located.ports))
    )
}

/// The error for a cluster that has test data already.
pub(super) fn occupied(existing: &Existing, home: &'static str) -> LiveError {
    if existing.spec().site.location.is_none() {
        return LiveError::Occupied { home, url: existing.url.clone() };
    }
    let problem = format!(
        "the cluster already has {home}. Unless another run is in progress, this removes what a run has left: {}",
        doctor_command(existing)
    );
    LiveError::SetUp { what: "the registers", error: io::Error::other(problem) }
}

pub(super) fn requests() -> Result<Background, LiveError> {
    Background::start("requests", None)
        .map_err(|error| LiveError::SetUp { what: "the health checks", error })
}

/// Resolves the host of a node, and prepares the access to it.
pub(super) fn member(existing: &Existing, address: &Address) -> Result<Member, LiveError> {
    let Address { name, host, port } = address;
    let ip = printed_address(existing, name)
        .map_or_else(|| resolve(host), Ok)
        .map_err(|error| LiveError::Unreachable { node: name.clone(), at: host.clone(), error })?;
    let url = existing.parsed();
    let login = existing.login.clone();
    let access = match &existing.tls {
        Some(files) => Access::with_tls(login, Some(files), host, url.host_check(files)),
        None if url.is_tls_off() => Access::new(login, None, host),
        None => Ok(Access::with_tls_if_offered(login, host)),
    };
    let mut access = access.map_err(|error| LiveError::SetUp { what: "TLS", error })?;
    (access.path, access.options, access.spec) =
        (url.path, url.options, Some(Arc::clone(&existing.real.spec)));
    let ip = match ip {
        IpAddr::V4(ip) => ip,
        IpAddr::V6(ip) => {
            access.ipv6 = Some(ip);
            Ipv4Addr::UNSPECIFIED
        }
    };
    Ok(Member {
        name: name.clone(),
        ip,
        dir: PathBuf::new(),
        port: *port,
        access: Arc::new(access),
    })
}

/// Resolves the names of all nodes.
pub(super) fn cluster_of(existing: &Existing) -> Result<Arc<Cluster>, LiveError> {
    let nodes = existing
        .nodes
        .iter()
        .map(|address| member(existing, address))
        .collect::<Result<_, LiveError>>()?;
    let statements = existing.statements.clone();
    Ok(Arc::new(Cluster { modes: existing.real.modes, nodes, statements }))
}

/// Resolves the names of all nodes, and connects to each once.
pub(super) fn connect(existing: &Existing) -> Result<(Arc<Cluster>, Background), LiveError> {
    let port = test_data(&existing.real).port();
    let cluster = cluster_of(existing)?;
    let (requests, begun) = (requests()?, Instant::now());
    for node in &cluster.nodes {
        let address = node.at(port);
        let connected = loop {
            let connected = requests.answer(TcpStream::connect(address), MAX_WAIT).recv();
            let timed_out = |_| Err(io::Error::from(io::ErrorKind::TimedOut));
            let connected = connected.unwrap_or_else(timed_out);
            let refused = |error: &io::Error| error.kind() == io::ErrorKind::ConnectionRefused;
            if begun.elapsed() > START_MAX || !connected.as_ref().is_err_and(refused) {
                break connected;
            }
            thread::sleep(Duration::from_millis(100));
        };
        connected.map_err(|error| LiveError::Unreachable {
            node: node.name.clone(),
            at: address.to_string(),
            error,
        })?;
    }
    Ok((cluster, requests))
}

/// The address of a host, by IPv4 if it has both.
pub(crate) fn resolve(host: &str) -> io::Result<IpAddr> {
    let addresses = (host, 0).to_socket_addrs()?.map(|address| address.ip());
    addresses.min_by_key(IpAddr::is_ipv6).ok_or_else(|| io::Error::other("it has no address"))
}

/// Repeats an attempt until it succeeds, or for this time.
pub(super) fn repeat<T>(
    max_wait: Duration,
    mut attempt: impl FnMut() -> Result<T, LiveError>,
) -> Result<T, LiveError> {
    let deadline = Instant::now() + max_wait;
    loop {
        match attempt() {
            Err(_) if Instant::now() < deadline => thread::sleep(Duration::from_millis(200)),
            result => return result,
        }
    }
}

/// Sends a request to each node in turn until one succeeds. The error has those of all nodes.
pub(super) fn from_any<T: Send + 'static>(
    requests: &Background,
    cluster: &Cluster,
    request: &dyn Fn(NodeId) -> Pending<Result<T, String>>,
) -> Result<T, LiveError> {
    let mut failures = Vec::new();
    for node in cluster.ids() {
        let answered = requests.answer(request(node), CHANGE).recv();
        match answered.unwrap_or_else(|_| Err(format!("no answer after {CHANGE:?}"))) {
            Ok(answer) => return Ok(answer),
            Err(error) => failures.push(format!("{}: {error}", cluster.node(node).name)),
        }
    }
    Err(LiveError::SetUp { what: "the registers", error: io::Error::other(failures.join("; ")) })
}
