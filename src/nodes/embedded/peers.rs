//! Outgoing messages: one connection to each peer, for this direction only.
//!
//! A node never blocks on a peer: messages that do not fit into the queue, or that are queued while the peer cannot
//! be reached, are dropped.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use quorate_harness::protocol::{Message, NodeId};
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::tls::{Outbound, Reader, Writer};
use super::wire::{self, Hello, Origin, Outgoing};

/// Capacity of the queue for a peer.
const QUEUE: usize = 1024;
/// Most messages in one write.
const TOGETHER_MAX: usize = 128;
/// Timeout for connecting.
const CONNECT: Duration = Duration::from_millis(100);
/// Timeout for the TCP acknowledgement of sent data. By default, TCP would retransmit for many minutes, at growing
/// intervals.
const UNHEARD: Duration = Duration::from_millis(200);
/// Timeout for a keep-alive from the peer after a message. Detects half-open connections, in which a proxy
/// acknowledges data that never arrives.
const SILENT: Duration = Duration::from_secs(2);
/// First and longest pause between connection attempts; it doubles with each failure.
const BACKOFF: [Duration; 2] = [Duration::from_millis(1), Duration::from_millis(32)];

/// Messages sent, messages lost, and bytes sent; and of these, the [repair messages](Message::is_repair).
#[derive(Debug, Default)]
pub(super) struct Counters {
    pub(super) sent: AtomicU64,
    pub(super) lost: AtomicU64,
    pub(super) bytes: AtomicU64,
    pub(super) repairs: AtomicU64,
    pub(super) repair_bytes: AtomicU64,
}

/// The outgoing connection to a peer.
#[derive(Debug)]
pub(super) struct Peer {
    queue: mpsc::Sender<Message>,
    counters: Arc<Counters>,
}

impl Peer {
    /// Connects the node `from` to its peer `to` at `address`, again after each failure.
    pub(super) fn new(
        (from, to): (NodeId, NodeId),
        address: SocketAddr,
        outbound: Outbound,
        counters: Arc<Counters>,
    ) -> Self {
        let (queue, waiting) = mpsc::channel(QUEUE);
        let mut connection = PeerConnection {
            from,
            to,
            address,
            outbound,
            waiting,
            counters: Arc::clone(&counters),
        };
        tokio::spawn(async move { connection.keep().await });
        Self { queue, counters }
    }

    /// Queues a message, or drops it if the queue is full.
    pub(super) fn send(&self, message: Message) {
        self.counters.sent.fetch_add(1, Ordering::Relaxed);
        self.counters.repairs.fetch_add(message.is_repair().into(), Ordering::Relaxed);
        if self.queue.try_send(message).is_err() {
            self.counters.lost.fetch_add(1, Ordering::Relaxed);
        }
    }
}

struct PeerConnection {
    from: NodeId,
    to: NodeId,
    address: SocketAddr,
    outbound: Outbound,
    waiting: mpsc::Receiver<Message>,
    counters: Arc<Counters>,
}

impl PeerConnection {
    /// Reconnects until the node stops.
    async fn keep(&mut self) {
        let [first, longest] = BACKOFF;
        let mut backoff = first;
        while !self.waiting.is_closed() {
            match self.connect().await {
                Ok((reader, writer)) => {
                    backoff = first;
                    let broken = self.carry(reader, writer).await;
                    tracing::debug!(to = %self.address, ?broken, "peer disconnected");
                }
                Err(error) => {
                    tracing::debug!(to = %self.address, %error, "peer unreachable");
                    self.lose_all();
                }
            }
            sleep(backoff).await;
            backoff = (2 * backoff).min(longest);
        }
    }

    async fn connect(&self) -> io::Result<(Reader, Writer)> {
        let stream = timeout(CONNECT, TcpStream::connect(self.address)).await??;
        stream.set_nodelay(true)?;
        quorate_platform::os::limit_silence(&stream, UNHEARD)?;
        self.outbound.begin(stream, self.to).await
    }

    /// Sends messages until the connection breaks.
    async fn carry(&mut self, mut reader: Reader, mut writer: Writer) -> io::Result<()> {
        let mut out = Outgoing::new();
        out.add(&Hello::new(Origin::Peer(self.from)))?;
        wire::send(&mut writer, &mut out).await?;
        let mut batch = Vec::new();
        let mut heard = [0; 16];
        let mut silent_until = None;
        loop {
            tokio::select! {
                count = self.waiting.recv_many(&mut batch, TOGETHER_MAX) => {
                    if count == 0 {
                        return Ok(());
                    }
                    let mut repair_bytes = 0;
                    for message in batch.drain(..) {
                        let bytes = out.add(&message)?;
                        repair_bytes += if message.is_repair() { bytes } else { 0 };
                    }
                    self.counters.bytes.fetch_add(out.len() as u64, Ordering::Relaxed);
                    self.counters.repair_bytes.fetch_add(repair_bytes, Ordering::Relaxed);
                    wire::send(&mut writer, &mut out).await?;
                    silent_until.get_or_insert_with(|| Instant::now() + SILENT);
                }
                count = reader.read(&mut heard) => {
                    if count? == 0 {
                        return Ok(());
                    }
                    silent_until = None;
                }
                () = sleep_until(silent_until.unwrap_or_else(Instant::now)), if silent_until.is_some() => {
                    return Err(io::ErrorKind::TimedOut.into());
                }
            }
        }
    }

    fn lose_all(&mut self) {
        while self.waiting.try_recv().is_ok() {
            self.counters.lost.fetch_add(1, Ordering::Relaxed);
        }
    }
}
