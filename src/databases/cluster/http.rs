//! An HTTP client with one connection.

use std::net::SocketAddr;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, ETAG, HOST, HeaderMap, HeaderValue};
use hyper::http::request::Builder;
use hyper::{Method, Request};
use hyper_util::rt::TokioIo;
use serde_json::Value;

use crate::cluster::endpoint::Endpoint;

/// An HTTP client that keeps one connection, opened on demand.
#[derive(Debug, Default)]
pub struct Http {
    open: Option<(SocketAddr, SendRequest<Full<Bytes>>)>,
    /// The header `Host` for the address of the last request.
    host: Option<(SocketAddr, HeaderValue)>,
    /// The header `Authorization` of all requests.
    authorization: Option<HeaderValue>,
}

/// Why a request has no response.
#[derive(Debug, thiserror::Error)]
pub enum NoAnswer {
    /// The connection could not be opened, so nothing was sent.
    #[error("the connection is refused")]
    Refused,
    /// The connection broke, and the request may have been sent.
    #[error("the connection broke")]
    Broken,
}

/// A response with any status.
#[derive(Debug)]
pub struct Answer {
    /// The status code.
    pub status: u16,
    /// The entity tag of the body (`ETag`), if there is one.
    pub tag: Option<String>,
    /// The complete body.
    pub body: Bytes,
}

impl Answer {
    /// A response without an entity tag, for the tests of clients.
    pub fn of(status: u16, body: &'static str) -> Self {
        Self { status, tag: None, body: body.into() }
    }

    /// The body as JSON; `None` if it is not valid.
    pub fn json(&self) -> Option<Value> {
        serde_json::from_slice(&self.body).ok()
    }

    /// The status and the beginning of the body, for messages.
    pub fn text(&self) -> String {
        const LONGEST: usize = 200;
        let text: String = String::from_utf8_lossy(&self.body).chars().take(LONGEST).collect();
        format!("{} {}", self.status, text.trim())
    }
}

impl Http {
    /// Sends `document` as a POST request, like [`Self::send`].
    pub async fn post(
        &mut self,
        to: impl Into<Endpoint>,
        path: &str,
        document: &Value,
    ) -> Result<Answer, NoAnswer> {
        let request = Request::builder()
            .method(Method::POST)
            .uri(path)
            .header(CONTENT_TYPE, "application/json");
        self.send(to, request, document.to_string()).await
    }

    /// Sends a request to a server, reusing the open connection if it leads there.
    ///
    /// # Panics
    /// If the path or a header of the request is invalid.
    pub async fn send(
        &mut self,
        to: impl Into<Endpoint>,
        request: Builder,
        body: String,
    ) -> Result<Answer, NoAnswer> {
        self.exchange(to.into(), request, body).await.map(|(answer, _)| answer)
    }

    /// Like [`Self::send`], and also returns the headers.
    pub(crate) async fn exchange(
        &mut self,
        to: Endpoint,
        request: Builder,
        body: String,
    ) -> Result<(Answer, HeaderMap), NoAnswer> {
        self.host.take_if(|(address, _)| *address != to.address);
        let (_, host) = self.host.get_or_insert_with(|| {
            (to.address, to.address.to_string().try_into().expect("an address is ASCII"))
        });
        let mut request = request.header(HOST, host.clone());
        if let Some(authorization) = &self.authorization {
            request = request.header(AUTHORIZATION, authorization.clone());
        }
        let request = request.body(Full::new(Bytes::from(body))).expect("a request of ours");
        let sender = self.connect(&to).await?;
        let answered = sender.send_request(request).await;
        let collected = match answered {
            Ok(response) => {
                let (head, body) = response.into_parts();
                let header = |name| Some(head.headers.get(name)?.to_str().ok()?.to_owned());
                let (status, tag) = (head.status.as_u16(), header(ETAG));
                body.collect()
                    .await
                    .map(|body| (Answer { status, tag, body: body.to_bytes() }, head.headers))
            }
            Err(error) => Err(error),
        };
        collected.map_err(|_| {
            self.open = None;
            NoAnswer::Broken
        })
    }

    /// Sets the header `Authorization` of all further requests. One that is invalid is not sent, so the server refuses
    /// them.
    pub(crate) fn authorize(&mut self, authorization: &str) {
        self.authorization = HeaderValue::from_str(authorization).ok();
    }

    /// Closes the connection.
    pub fn close(&mut self) {
        self.open = None;
    }

    async fn connect(&mut self, to: &Endpoint) -> Result<&mut SendRequest<Full<Bytes>>, NoAnswer> {
        let is_usable = match &mut self.open {
            Some((open, sender)) => *open == to.address && sender.ready().await.is_ok(),
            None => false,
        };
        if !is_usable {
            self.open = None;
            let stream = to.connect().await.map_err(|_| NoAnswer::Refused)?;
            let (sender, connection) =
                handshake(TokioIo::new(stream)).await.map_err(|_| NoAnswer::Refused)?;
            // The task ends when the sender is dropped.
            tokio::spawn(connection);
            self.open = Some((to.address, sender));
        }
        self.open.as_mut().map(|(_, sender)| sender).ok_or(NoAnswer::Refused)
    }
}
