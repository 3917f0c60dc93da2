//! Watches the room of a cluster that already runs during a load, and says when the load must stop.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use quorate_databases::cluster::full::{is_lack_of_connections, is_lack_of_room};
use quorate_databases::driver::room::Room;
use quorate_databases::driver::{AnyClient, Cluster, FreeConnections};
use quorate_harness::client::{Client, Request, Response};
use quorate_harness::support::warnings::warn;
use quorate_harness::support::wording::counted;
use quorate_harness::world::LiveError;
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};

use super::MAX_WAIT;
use super::fit::{Fit, Measured, free_room, show_size};
use crate::background::Background;

/// The shortest pause between two readings of a node.
const PAUSE: Duration = Duration::from_millis(200);
/// A pause also lasts so many times as long as the last reading, so that readings do not slow a benchmark.
const PAUSE_FACTOR: u32 = 10;
/// A load stops while this part (1/n) of the first free room is left, since an eviction or an alarm is harm already.
const RESERVE: u64 = 4;

const MORE_CONNECTIONS: &str = "Use fewer clients, free some connections, or raise the limit";

/// Why the load must stop, once it must.
#[derive(Debug, Clone, Default)]
pub(crate) struct Halt(Arc<OnceLock<String>>);

impl Halt {
    pub(crate) fn is_due(&self) -> bool {
        self.0.get().is_some()
    }

    pub(crate) fn error(&self) -> Option<LiveError> {
        self.0.get().map(|why| LiveError::NoRoom(format!("the load was stopped, because {why}")))
    }
}

/// A client that stops the load at the first refusal for lack of room or connections. No reading sees every limit, or sees it
/// in time. A cache may always be full, but no store is meant to refuse connections.
pub(crate) struct HaltingClient {
    pub(crate) inner: AnyClient,
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) halt: Halt,
}

impl Client for HaltingClient {
    async fn invoke(&mut self, request: Request) -> Response {
        if self.halt.is_due() {
            // The runner only notices at its next look, and must not record this as a failure of the store.
            return std::future::pending().await;
        }
        let response = self.inner.invoke(request).await;
        if let Some(said) = response.error_text() {
            let node = &self.cluster.node(request.node).name;
            if is_lack_of_room(said) && !self.cluster.spec().allows_full {
                let _ = self.halt.0.set(format!(
                    "{node} has refused a write for lack of room: \"{said}\". The writes of your applications may have \
                     been refused too. Make room, or use a smaller load"
                ));
            } else if is_lack_of_connections(said) {
                let _ = self.halt.0.set(format!(
                    "{node} has no free connection: \"{said}\". Your applications may have been refused too. \
                     {MORE_CONNECTIONS}"
                ));
            }
        }
        response
    }

    async fn idle(&mut self) {
        self.inner.idle().await;
    }

    fn disconnect(&mut self) {
        self.inner.disconnect();
    }
}

/// The nodes that are watched. Their tasks end with the thread that they were started on.
#[derive(Default)]
pub(super) struct Guard {
    nodes: Vec<Arc<Mutex<Watched>>>,
    pub(super) halt: Halt,
}

impl std::fmt::Debug for Guard {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.halt.fmt(f)
    }
}

struct Watched {
    /// With the last reading.
    measured: Measured,
    /// The reading before the load.
    first: Room,
    allows_full: bool,
    halt: Halt,
}

impl Guard {
    /// Watches the nodes that have a limit.
    pub(super) fn start(fit: Fit, requests: &Background) -> Self {
        let mut guard = Self::default();
        for measured in fit.measured {
            let first = measured.room.clone();
            if first.limit.is_none() && first.connections.is_none() {
                continue;
            }
            let (allows_full, halt) = (fit.allows_full, guard.halt.clone());
            let node = Arc::new(Mutex::new(Watched { measured, first, allows_full, halt }));
            guard.nodes.push(Arc::clone(&node));
            requests.spawn(async move {
                let mut pause = PAUSE;
                loop {
                    sleep(pause).await;
                    let begun = Instant::now();
                    node.lock().await.look().await;
                    pause = (PAUSE_FACTOR * begun.elapsed()).clamp(PAUSE, MAX_WAIT);
                }
            });
        }
        guard
    }

    /// Reads all nodes once more. Otherwise, an eviction just before the end of a run would look like a lost write.
    pub(super) fn confirm(&self, requests: &Background) -> Result<(), LiveError> {
        let look = |node: &Arc<Mutex<Watched>>| {
            let node = Arc::clone(node);
            requests.answer(async move { node.lock().await.look().await }, MAX_WAIT)
        };
        for answer in self.nodes.iter().map(look).collect::<Vec<_>>() {
            // A node may be down because of a fault.
            let _ = answer.recv();
        }
        self.halt.error().map_or(Ok(()), Err)
    }
}

impl Watched {
    async fn look(&mut self) {
        let Ok(Ok(room)) = timeout(MAX_WAIT, self.measured.gauge.read()).await else { return };
        if let Some(problem) = self.problem(&room) {
            let _ = self.halt.0.set(format!("{problem}. {}", self.measured.gauge.remedy()));
        } else if let Some(problem) = self.lack_of_connections(&room) {
            let _ = self.halt.0.set(format!("{problem}. {MORE_CONNECTIONS}"));
        }
        self.measured.room = room;
    }

    /// Connections also run out if a node keeps those of clients that have timed out, or if an application opens more.
    fn lack_of_connections(&self, room: &Room) -> Option<String> {
        let (before, connections) = self.first.connections.zip(room.connections)?;
        if self.allows_full || connections.free * RESERVE >= before.free {
            return None;
        }
        let now = FreeConnections { node: self.measured.node.clone(), connections };
        Some(format!("the connections run out: {now}, and had {} before the load", before.free))
    }

    /// Why the load must stop after this reading.
    fn problem(&self, room: &Room) -> Option<String> {
        let node = &self.measured.node;
        if let Some(alarm) = room.alarm {
            return Some(format!("{node} has raised the alarm {alarm}, and refuses all writes"));
        }
        // The count begins anew when the node restarts.
        let evicted = room
            .evicted_keys
            .checked_sub(self.measured.room.evicted_keys)
            .unwrap_or(room.evicted_keys);
        if self.allows_full {
            if evicted > 0 {
                warn(&format!("{node} evicts keys; an evicted test key counts as a lost write"));
            }
            return None;
        }
        if evicted > 0 {
            let keys = counted(evicted, "key");
            return Some(format!("{node} has evicted {keys}, which may be your application's"));
        }
        let first_free = self.first.limit.as_ref()?.free;
        let limit = room.limit.as_ref().filter(|limit| limit.free < first_free / RESERVE)?;
        Some(format!(
            "the room runs out: {}, and had {} before the load",
            free_room(node, limit),
            show_size(first_free)
        ))
    }
}
