//! A local, read-only website of the runs in a store: a list, run pages, comparisons, reports, archives, and runs in
//! progress.
//!
//! The contents of a store are untrusted: directory names, values in histories and whole files may come from
//! elsewhere. Pages escape all text, every response has a content security policy that allows only the scripts of
//! this program, and no path leads out of the store, not even by a symbolic link.

mod answer;
#[cfg(feature = "zip")]
mod archive;
mod compare;
mod follow;
mod index;
mod list;
mod live;
mod page;
mod run_page;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::path::Path;
use std::pin::pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context, Result};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, StatusCode};
use hyper_util::rt::TokioIo;
use hyper_util::server::graceful::GracefulShutdown;
use percent_encoding::percent_decode_str;
use quorate_campaigns::nights::{FINDINGS, Trend, has_nights};
use tokio::net::TcpListener;

use crate::report::{href, trend_page, trend_policy};
use answer::{Hosts, Response, empty_answer, html_answer, json_answer, page_answer, refusal};
use follow::Followers;
use index::RunIndex;

/// The state shared by all requests.
#[derive(Debug)]
struct Site {
    index: RunIndex,
    judged: Mutex<list::Judged>,
    followers: Mutex<Followers>,
}

type Refused = (StatusCode, String);
type Answered = Result<Response, Refused>;
/// The parameters of a URL.
type Parameters = Vec<(String, String)>;

/// A server for a store that is listening, but does not respond yet.
#[derive(Debug)]
pub struct Serving {
    listener: TcpListener,
    site: Arc<Site>,
}

impl Serving {
    /// Opens a store and listens on an address.
    pub async fn new(store: &Path, listen: SocketAddr) -> Result<Self> {
        let index = RunIndex::open(store)?;
        let listener = TcpListener::bind(listen)
            .await
            .with_context(|| format!("cannot listen on {listen}"))?;
        Ok(Self {
            listener,
            site: Arc::new(Site { index, judged: Mutex::default(), followers: Mutex::default() }),
        })
    }

    /// The address that the server listens on, with the actual port.
    pub fn address(&self) -> Result<SocketAddr> {
        Ok(self.listener.local_addr()?)
    }

    /// Serves requests until `end` completes, and then finishes those that have begun.
    pub async fn run(self, end: impl Future<Output = ()>) -> Result<()> {
        let hosts = Hosts::of(self.address()?);
        let connections = GracefulShutdown::new();
        let mut end = pin!(end);
        loop {
            let accepted = tokio::select! {
                accepted = self.listener.accept() => accepted,
                () = &mut end => break,
            };
            let Ok((stream, _)) = accepted else {
                // There may be no file descriptors left until other connections close.
                tokio::time::sleep(Duration::from_millis(100)).await;
                continue;
            };
            serve_connection(Arc::clone(&self.site), hosts, stream, &connections);
        }
        connections.shutdown().await;
        Ok(())
    }
}

/// Not generic, so that the site is compiled and optimised in this crate instead of its caller's.
fn serve_connection(
    site: Arc<Site>,
    hosts: Hosts,
    stream: tokio::net::TcpStream,
    connections: &GracefulShutdown,
) {
    let service = service_fn(move |request| {
        let site = Arc::clone(&site);
        async move { Ok::<_, Infallible>(answer(site, hosts, &request).await) }
    });
    let connection = http1::Builder::new().serve_connection(TokioIo::new(stream), service);
    tokio::spawn(connections.watch(connection));
}

async fn answer(site: Arc<Site>, hosts: Hosts, request: &Request<Incoming>) -> Response {
    let answered = match hosts.check(request) {
        Ok(()) => route(site, request).await,
        Err(refused) => Err(refused),
    };
    answer::forbid_scripts(answered.unwrap_or_else(refusal))
}

async fn route(site: Arc<Site>, request: &Request<Incoming>) -> Answered {
    if ![Method::GET, Method::HEAD].contains(request.method()) {
        return Err((StatusCode::METHOD_NOT_ALLOWED, "this site is read-only".to_owned()));
    }
    let query = request.uri().query().unwrap_or_default();
    let parameters = form_urlencoded::parse(query.as_bytes()).into_owned().collect();
    let parts: Result<Vec<_>, _> = request.uri().path()[1..]
        .split('/')
        .map(|part| percent_decode_str(part).decode_utf8())
        .collect();
    let parts = parts.map_err(|_| (StatusCode::BAD_REQUEST, "the path is not UTF-8".to_owned()))?;
    let parts: Vec<&str> = parts.iter().map(AsRef::as_ref).collect();
    match *parts {
        [""] if has_nights(site.index.root()) => nights(site, None).await,
        ["campaigns", name] => nights(site, Some(name.to_owned())).await,
        [""] => list(site, parameters).await,
        ["compare"] => compare(site, parameters).await,
        ["runs", name] => run(site, name.to_owned()).await,
        ["runs", name, "live"] => live(site, name.to_owned()).await,
        #[cfg(feature = "zip")]
        ["runs", name, "archive.zip"] => archive::archive(site, name.to_owned()).await,
        #[cfg(not(feature = "zip"))]
        ["runs", _, "archive.zip"] => Err((
            StatusCode::NOT_IMPLEMENTED,
            quorate_harness::support::feature::missing_feature("zip").to_string(),
        )),
        ["runs", name, "files", ref path @ ..] => file(site, name.to_owned(), path.join("/")).await,
        // Browsers request it automatically.
        ["favicon.ico"] => Ok(empty_answer()),
        _ => Err(missing("there is no such page")),
    }
}

async fn list(site: Arc<Site>, parameters: Parameters) -> Answered {
    let filters = list::Filters::of(&parameters);
    let page = blocking(move || {
        let mut judged = site.judged.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(list::page(&site.index, &mut judged, &filters))
    });
    Ok(page_answer(&page.await?))
}

/// The page of the campaign or archive with this name in the store, or of the store itself.
async fn nights(site: Arc<Site>, name: Option<String>) -> Answered {
    let page = blocking(move || {
        let dir = match &name {
            None => site.index.root().to_owned(),
            Some(name) if site.index.is_campaign(name) => site.index.root().join(name),
            Some(_) => return Err(missing("there is no such campaign")),
        };
        let trend = Trend::read(&[&dir]);
        // The route of a run's files serves any folder of the store.
        let report = |id: &str| {
            let (folder, path) = match &name {
                None => (FINDINGS, format!("{id}/report.html")),
                Some(name) => (name.as_str(), format!("{FINDINGS}/{id}/report.html")),
            };
            site.index
                .open_file(folder, &path)
                .map(|_| href(format!("/runs/{folder}/files/{path}").as_ref()))
        };
        Ok(trend_page(
            &trend.map_err(|error| (StatusCode::CONFLICT, format!("{error:#}")))?,
            &dir.join(FINDINGS),
            &report,
        ))
    });
    Ok(html_answer(page.await?, &format!("{}; frame-ancestors 'none'", trend_policy())))
}

async fn run(site: Arc<Site>, name: String) -> Answered {
    let page = blocking(move || {
        let entry = site.index.entry(&name).ok_or_else(|| missing("there is no such run"))?;
        let files = site.index.files(&name);
        Ok(run_page::page(&entry, &files))
    });
    Ok(page_answer(&page.await?))
}

async fn live(site: Arc<Site>, name: String) -> Answered {
    let told = blocking(move || {
        let entry = site.index.entry(&name).ok_or_else(|| missing("there is no such run"))?;
        let mut followers = site.followers.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(live::told(&entry, &site.index, &mut followers))
    });
    Ok(json_answer(&told.await?))
}

async fn compare(site: Arc<Site>, parameters: Parameters) -> Answered {
    let names: Vec<String> =
        parameters.into_iter().filter(|(name, _)| name == "run").map(|(_, run)| run).collect();
    let [left, right] = match <[String; 2]>::try_from(names) {
        Ok(both) => both,
        Err(names) => {
            let mut answer = page_answer(&compare::refusal(names.len()));
            *answer.status_mut() = StatusCode::BAD_REQUEST;
            return Ok(answer);
        }
    };
    let page = blocking(move || {
        let entry = |name: &str| {
            site.index.entry(name).ok_or_else(|| missing("one of the runs does not exist"))
        };
        Ok(compare::page(&entry(&left)?, &entry(&right)?))
    });
    Ok(page_answer(&page.await?))
}

async fn file(site: Arc<Site>, name: String, path: String) -> Answered {
    let found = blocking(move || {
        let open = site.index.open_file(&name, &path);
        open.ok_or_else(|| missing("there is no such file in the store")).map(|open| (open, path))
    });
    let (open, path) = found.await?;
    answer::file_answer(open, &path).await
}

fn missing(why: &str) -> Refused {
    (StatusCode::NOT_FOUND, why.to_owned())
}

/// Runs blocking file access off the async threads.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Refused> + Send + 'static,
) -> Result<T, Refused> {
    let done = tokio::task::spawn_blocking(work).await;
    done.unwrap_or_else(|_| {
        Err((
            StatusCode::INTERNAL_SERVER_ERROR,
            "internal error: this is a bug in quorate".to_owned(),
        ))
    })
}

/// Percent-encodes a part of a URL.
fn encoded(text: &str) -> String {
    percent_encoding::utf8_percent_encode(text, percent_encoding::NON_ALPHANUMERIC).to_string()
}

/// The URL path of a run.
fn address_of(run: &str) -> String {
    format!("/runs/{}", encoded(run))
}

/// The number of occurrences of each name.
fn counted_by<'a>(names: impl Iterator<Item = &'a str>) -> BTreeMap<&'a str, usize> {
    let mut counts = BTreeMap::new();
    for name in names {
        *counts.entry(name).or_default() += 1;
    }
    counts
}
