//! HTTP responses, and the security headers of all of them.

use std::fs::File;
use std::io;
use std::net::{IpAddr, SocketAddr};

use bytes::{Bytes, BytesMut};
use http_body_util::channel::{Channel, Sender};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt as _, Full};
use hyper::header::{
    CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_LENGTH, CONTENT_SECURITY_POLICY, CONTENT_TYPE,
    HOST, HeaderName, HeaderValue, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS, X_FRAME_OPTIONS,
};
use hyper::http::uri::Authority;
use hyper::{Request, StatusCode};
use serde_json::Value as Json;
use tokio::io::AsyncReadExt as _;

use super::{Answered, Refused, page};
use crate::report::policy_of;

/// A response, whose body may be a file that is still being read.
pub(super) type Response = hyper::Response<UnsyncBoxBody<Bytes, io::Error>>;

/// Maximum size of a report.
const REPORT_BYTES_MAX: u64 = 64 << 20;

/// The default content security policy: nothing is loaded, no script runs.
const NOTHING: &str =
    "default-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
/// The policy of SVG pictures, which have inline styles.
const PICTURE: &str = "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'";

/// The accepted host names: on a loopback address only local ones, against DNS rebinding; otherwise all.
#[derive(Debug, Clone, Copy)]
pub(super) struct Hosts {
    is_local: bool,
}

impl Hosts {
    pub(super) fn of(address: SocketAddr) -> Self {
        Self { is_local: address.ip().is_loopback() }
    }

    fn knows(self, host: &str) -> bool {
        if !self.is_local {
            return true;
        }
        let Ok(authority) = host.parse::<Authority>() else { return false };
        let name = authority.host();
        let address = name.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
        name == "localhost" || address.is_ok_and(|address| address.is_loopback())
    }

    /// Rejects requests for other host names.
    pub(super) fn check<B>(self, request: &Request<B>) -> Result<(), Refused> {
        let host = request.headers().get(HOST).and_then(|host| host.to_str().ok());
        if host.is_some_and(|host| self.knows(host)) {
            return Ok(());
        }
        let why = "this site is available only on this machine; expected 127.0.0.1 or localhost in the address";
        Err((StatusCode::FORBIDDEN, why.to_owned()))
    }
}

/// Adds the default security headers to a response.
pub(super) fn forbid_scripts(mut answer: Response) -> Response {
    let headers = answer.headers_mut();
    let mut say = |name: HeaderName, value: &'static str| {
        headers.entry(name).or_insert(HeaderValue::from_static(value));
    };
    say(CONTENT_SECURITY_POLICY, NOTHING);
    say(X_CONTENT_TYPE_OPTIONS, "nosniff");
    say(X_FRAME_OPTIONS, "DENY");
    say(REFERRER_POLICY, "no-referrer");
    say(CACHE_CONTROL, "no-store");
    say(HeaderName::from_static("cross-origin-resource-policy"), "same-origin");
    answer
}

fn text_answer(kind: &'static str, text: String) -> Response {
    let body = Full::from(text).map_err(|never| match never {});
    let mut answer = Response::new(body.boxed_unsync());
    answer.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    answer
}

/// The response with HTML whose scripts and styles are limited by `policy`.
pub(super) fn html_answer(text: String, policy: &str) -> Response {
    let mut answer = text_answer("text/html; charset=utf-8", text);
    let policy = HeaderValue::from_str(policy).expect("a policy of ours");
    answer.headers_mut().insert(CONTENT_SECURITY_POLICY, policy);
    answer
}

pub(super) fn empty_answer() -> Response {
    let mut answer = Response::default();
    *answer.status_mut() = StatusCode::NO_CONTENT;
    answer
}

pub(super) fn refusal((status, why): Refused) -> Response {
    let mut answer = text_answer("text/plain; charset=utf-8", why);
    *answer.status_mut() = status;
    answer
}

/// The response with a page.
pub(super) fn page_answer(page: &page::Page) -> Response {
    html_answer(page.html(), &page.policy())
}

pub(super) fn json_answer(document: &Json) -> Response {
    text_answer("application/json", document.to_string())
}

/// The response with a file of a run. Browsers display pictures, text and reports, and download other files.
pub(super) async fn file_answer(file: File, path: &str) -> Answered {
    let failed = |error: io::Error| (StatusCode::INTERNAL_SERVER_ERROR, error.to_string());
    let size = file.metadata().map_err(failed)?.len();
    let extension = path.rsplit_once('.').map_or("", |(_, extension)| extension);
    let (kind, policy) = match extension {
        "html" => return report_answer(file, size).await,
        "svg" => ("image/svg+xml", PICTURE),
        "png" => ("image/png", NOTHING),
        "json" => ("application/json", NOTHING),
        "jsonl" | "toml" | "log" | "txt" => ("text/plain; charset=utf-8", NOTHING),
        _ => ("application/octet-stream", NOTHING),
    };
    let (sender, body) = Channel::new(1);
    tokio::spawn(send(file, size, sender));
    let mut answer = Response::new(body.boxed_unsync());
    let headers = answer.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    headers.insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(policy));
    headers.insert(CONTENT_LENGTH, size.into());
    if kind == "application/octet-stream" {
        answer.headers_mut().insert(CONTENT_DISPOSITION, HeaderValue::from_static("attachment"));
    }
    Ok(answer)
}

/// Sends the first `size` bytes of a file, which may still grow.
async fn send(file: File, size: u64, mut to: Sender<Bytes, io::Error>) {
    const PART_BYTES: usize = 64 << 10;
    let mut file = tokio::fs::File::from_std(file).take(size);
    loop {
        let mut part = BytesMut::with_capacity(PART_BYTES);
        match file.read_buf(&mut part).await {
            Ok(0) => return,
            Ok(_) if to.send_data(part.freeze()).await.is_ok() => {}
            Ok(_) => return,
            Err(error) => return to.abort(error),
        }
    }
}

/// The response with a report, under a policy that allows only the script that some release puts into its reports.
async fn report_answer(file: File, size: u64) -> Answered {
    let read = move || -> io::Result<String> {
        let mut text = String::new();
        io::Read::read_to_string(&mut { file }, &mut text)?;
        Ok(text)
    };
    let text = match size {
        0..=REPORT_BYTES_MAX => tokio::task::spawn_blocking(read).await.ok().and_then(Result::ok),
        _ => None,
    };
    let Some((policy, text)) = text.and_then(|text| Some((policy_of(&text)?, text))) else {
        let why = "this report was written by an unknown version of quorate, so its script may not run here; \
                   `quorate report` writes it again";
        return Err((StatusCode::CONFLICT, why.to_owned()));
    };
    Ok(html_answer(text, &policy))
}
