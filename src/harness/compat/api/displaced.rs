//! Old items whose paths lead to other items today. The crate `quorate-dff405d` has them at these paths.

use crate::client::{self, Request, Response};
use crate::protocol::NodeId;

/// [`client::Client`], with `ask` in place of `invoke`.
#[deprecated = "use `client::Client` of quorate"]
pub trait Client: Send + 'static {
    fn ask(&mut self, question: Request) -> impl Future<Output = Response> + Send;

    fn idle(&mut self) -> impl Future<Output = ()> + Send {
        std::future::pending()
    }

    fn disconnect(&mut self) {}
}

#[doc(hidden)]
#[diagnostic::do_not_recommend]
impl<C: Client> client::Client for C {
    fn invoke(&mut self, request: Request) -> impl Future<Output = Response> + Send {
        self.ask(request)
    }

    fn idle(&mut self) -> impl Future<Output = ()> + Send {
        Client::idle(self)
    }

    fn disconnect(&mut self) {
        Client::disconnect(self);
    }
}

/// What the callback of `Elsewhere` is told. A world does not learn the shape of a partition, only its cuts.
#[deprecated = "use `nemesis::FaultAction` of quorate"]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fault {
    Partition { cuts: Vec<(NodeId, NodeId)> },
    Heal { cuts: Vec<(NodeId, NodeId)> },
    Crash { nodes: Vec<NodeId>, lose_unsynced: bool },
    Restart { nodes: Vec<NodeId> },
    Wipe { nodes: Vec<NodeId> },
    Replace { nodes: Vec<NodeId> },
    Pause { nodes: Vec<NodeId> },
    Resume { nodes: Vec<NodeId> },
    SlowLinks { links: Vec<(NodeId, NodeId)>, factor: u32 },
    RestoreLinks { links: Vec<(NodeId, NodeId)> },
    SlowDisks { nodes: Vec<NodeId>, factor: u32 },
    RestoreDisks { nodes: Vec<NodeId> },
    FillDisks { nodes: Vec<NodeId> },
    FreeDisks { nodes: Vec<NodeId> },
    SkewClocks { offsets: Vec<(NodeId, i64)> },
    ResetClocks { nodes: Vec<NodeId> },
}
