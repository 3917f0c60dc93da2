//! A client with one connection, over which it carries out one operation after another.

use std::io;
use std::sync::Arc;

use quorate_harness::client::{Client, Request, Response};
use quorate_harness::protocol::NodeId;
use tokio::io::{AsyncRead, AsyncReadExt as _};

use crate::cluster::full::not_connected;
use crate::driver::{AnyClient, Cluster};

/// A connection to a node that carries out one operation after another.
pub trait Session: Sized + Send + 'static {
    /// Connects to a node. No operation is sent yet.
    fn open(cluster: &Cluster, node: NodeId) -> impl Future<Output = io::Result<Self>> + Send;

    /// Carries out the operation of a request to its node.
    fn carry_out(
        &mut self,
        cluster: &Cluster,
        request: Request,
    ) -> impl Future<Output = Result<Response, Broken>> + Send;

    /// Completes when the connection ends while no request is pending.
    fn ended(&mut self) -> impl Future<Output = ()> + Send {
        std::future::pending()
    }
}

/// The response to the operation that ended a session.
pub struct Broken(pub(crate) Response);

impl From<io::Error> for Broken {
    fn from(_: io::Error) -> Self {
        Self(Response::ConnectionLost)
    }
}

/// A client with a session on one node at a time.
pub(crate) struct SessionClient<S> {
    cluster: Arc<Cluster>,
    open: Option<(NodeId, S)>,
}

impl<S: Session> SessionClient<S> {
    pub(crate) fn boxed(cluster: &Arc<Cluster>) -> AnyClient {
        AnyClient::new(Self { cluster: Arc::clone(cluster), open: None })
    }
}

impl<S: Session> Client for SessionClient<S> {
    async fn invoke(&mut self, request: Request) -> Response {
        let session = match self.open.take() {
            Some((node, session)) if node == request.node => session,
            _ => match S::open(&self.cluster, request.node).await {
                Ok(session) => session,
                Err(error) => return not_connected(&error),
            },
        };
        let (_, session) = self.open.insert((request.node, session));
        session.carry_out(&self.cluster, request).await.unwrap_or_else(|Broken(response)| {
            self.open = None;
            response
        })
    }

    async fn idle(&mut self) {
        match &mut self.open {
            Some((_, session)) => session.ended().await,
            None => std::future::pending().await,
        }
    }

    fn disconnect(&mut self) {
        self.open = None;
    }
}

/// Completes when a connection is closed or has input. Without a pending request, any input ends a session.
pub(crate) async fn input_or_end(stream: &mut (impl AsyncRead + Unpin)) {
    let _ = stream.read(&mut [0]).await;
}
