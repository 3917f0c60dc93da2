//! What the clients of all systems share.

use std::io;
use std::pin::Pin;
use std::sync::Arc;

use tokio::io::{AsyncRead, AsyncReadExt as _};

use super::Cluster;
use crate::model::client::{Client, Request, Response};
use crate::model::protocol::NodeId;

/// A client of any system.
pub struct AnyClient(Box<dyn Boxed>);

impl AnyClient {
    /// Boxes a client.
    pub fn new(client: impl Client) -> Self {
        Self(Box::new(client))
    }
}

impl Client for AnyClient {
    async fn invoke(&mut self, request: Request) -> Response {
        self.0.invoke(request).await
    }

    async fn idle(&mut self) {
        self.0.idle().await;
    }

    fn disconnect(&mut self) {
        self.0.disconnect();
    }
}

/// A future that borrows its client.
type Borrowing<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The object-safe equivalent of [`Client`].
trait Boxed: Send {
    fn invoke(&mut self, request: Request) -> Borrowing<'_, Response>;
    fn idle(&mut self) -> Borrowing<'_, ()>;
    fn disconnect(&mut self);
}

impl<C: Client> Boxed for C {
    fn invoke(&mut self, request: Request) -> Borrowing<'_, Response> {
        Box::pin(Client::invoke(self, request))
    }

    fn idle(&mut self) -> Borrowing<'_, ()> {
        Box::pin(Client::idle(self))
    }

    fn disconnect(&mut self) {
        Client::disconnect(self);
    }
}

/// A connection to a node that carries out one operation after another.
pub(crate) trait Session: Sized + Send + 'static {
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
pub(crate) struct Broken(pub(crate) Response);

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
                Err(_) => return Response::Refused,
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
