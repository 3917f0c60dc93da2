//! Connections with or without TLS.

use std::io;
use std::time::Duration;

use tokio::io::{ReadHalf, WriteHalf};
use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::time::timeout;
use tokio_rustls::TlsStream;
use tokio_util::either::Either;

/// Timeout for a handshake, which takes a round trip on a link that may be slow or cut.
const HANDSHAKE: Duration = Duration::from_secs(1);

/// The reading half of a connection.
pub type Reader = Either<OwnedReadHalf, ReadHalf<TlsStream<TcpStream>>>;
/// The writing half of a connection.
pub type Writer = Either<OwnedWriteHalf, WriteHalf<TlsStream<TcpStream>>>;

/// Splits a connection without TLS.
pub(super) fn plain(stream: TcpStream) -> (Reader, Writer) {
    let (reader, writer) = stream.into_split();
    (Either::Left(reader), Either::Left(writer))
}

/// Splits a connection with TLS.
pub(super) fn encrypted(stream: impl Into<TlsStream<TcpStream>>) -> (Reader, Writer) {
    let (reader, writer) = tokio::io::split(stream.into());
    (Either::Right(reader), Either::Right(writer))
}

/// The result of a handshake, unless it times out.
pub(super) async fn in_time<T>(handshake: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    timeout(HANDSHAKE, handshake).await.unwrap_or_else(|_| {
        let problem = format!("no TLS handshake within {HANDSHAKE:?}");
        Err(io::Error::new(io::ErrorKind::TimedOut, problem))
    })
}
