//! A connection that speaks RESP, the protocol of Redis. <https://redis.io/docs/latest/develop/reference/protocol-spec/>

use std::collections::BTreeMap;
use std::fmt::{Display, Write as _};
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::pin::Pin;
use std::string::FromUtf8Error;

use tokio::io::{
    AsyncBufRead, AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader,
};

use crate::cluster::endpoint::{Endpoint, Login, Stream};
use crate::cluster::full::is_lack_of_connections;

/// The largest reply and the longest array that are accepted.
const LONGEST: usize = 1 << 24;
/// Room for a read or a write of a register.
const USUAL: usize = 64;

/// A command: its name and its arguments.
#[derive(Debug, Clone)]
pub(super) struct Command {
    count: usize,
    /// The array of bulk strings that is sent.
    encoded: String,
}

/// Builds a command from words separated by spaces.
pub(super) fn command(words: &str) -> Command {
    let mut encoded = String::with_capacity(USUAL);
    encoded.push_str("*0\r\n");
    words.split(' ').fold(Command { count: 0, encoded }, Command::arg)
}

impl Command {
    /// Adds an argument, which may contain any character.
    pub(super) fn arg(mut self, argument: impl Display) -> Self {
        // Lengths are filled in afterwards, since a string for each word costs a twentieth of the client's time.
        self.encoded.push_str("$0\r\n");
        let start = self.encoded.len();
        let _ = write!(self.encoded, "{argument}");
        let length = self.encoded.len() - start;
        self.encoded.push_str("\r\n");
        self.fill_in(start - 3..start - 2, length);
        let digits = self.count.checked_ilog10().unwrap_or(0) as usize + 1;
        self.count += 1;
        self.fill_in(1..1 + digits, self.count);
        self
    }

    /// Replaces some digits by a number.
    fn fill_in(&mut self, digits: Range<usize>, number: usize) {
        self.encoded.replace_range(digits, itoa::Buffer::new().format(number));
    }

    fn encode(&self) -> &str {
        &self.encoded
    }
}

/// A reply other than an error.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Reply {
    Nil,
    Number(i64),
    Text(String),
    Array(Vec<Self>),
}

impl Reply {
    /// The number, which may be a string of digits.
    pub(super) fn number(&self) -> Option<i64> {
        match self {
            Self::Number(number) => Some(*number),
            Self::Text(text) => text.parse().ok(),
            Self::Nil | Self::Array(_) => None,
        }
    }
}

/// Named values in a reply.
#[derive(Debug, Default)]
pub(super) struct Fields(BTreeMap<String, String>);

impl Fields {
    /// Those of an array in which names and values alternate.
    pub(super) fn of_pairs(reply: &Reply) -> Self {
        let Reply::Array(all) = reply else { return Self::default() };
        let field = |pair: &[Reply]| match pair {
            [Reply::Text(name), Reply::Text(value)] => Some((name.clone(), value.clone())),
            [Reply::Text(name), Reply::Number(value)] => Some((name.clone(), value.to_string())),
            _ => None,
        };
        Self(all.chunks(2).filter_map(field).collect())
    }

    /// Those of INFO, which has `name:value` on each line.
    pub(super) fn of_lines(text: &str) -> Self {
        Self::of(text.lines().filter_map(|line| line.split_once(':')))
    }

    /// Those within such a value, as in `name=value,name=value`.
    pub(super) fn of_list(text: &str) -> Self {
        Self::of(text.split(',').filter_map(|field| field.split_once('=')))
    }

    fn of<'a>(all: impl Iterator<Item = (&'a str, &'a str)>) -> Self {
        Self(all.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
    }

    /// A value; empty if there is none.
    pub(super) fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }
}

/// Why a command has no reply.
#[derive(Debug, thiserror::Error)]
pub(super) enum CommandError {
    /// The server returned an error, which starts with its code.
    #[error("{0}")]
    Said(String),
    /// The connection broke, or the reply is malformed.
    #[error(transparent)]
    Broken(#[from] io::Error),
}

impl CommandError {
    /// The code of the server's error; empty if the connection broke.
    pub(super) fn code(&self) -> &str {
        match self {
            Self::Said(message) => message.split(' ').next().unwrap_or_default(),
            Self::Broken(_) => "",
        }
    }
}

/// A connection to a server.
#[derive(Debug)]
pub(super) struct Connection(BufReader<Stream>);

impl Connection {
    /// Connects, logs in, and selects the database.
    pub(super) async fn open(to: &Endpoint) -> io::Result<Self> {
        let mut connection = Self::connect(to).await?;
        connection.log_in(to).await?;
        connection.select(to).await?;
        Ok(connection)
    }

    /// Only connects.
    pub(super) async fn connect(to: &Endpoint) -> io::Result<Self> {
        Ok(Self(BufReader::new(to.connect().await?)))
    }

    /// Logs in, if there is a login. A refusal is `PermissionDenied`.
    pub(super) async fn log_in(&mut self, to: &Endpoint) -> io::Result<()> {
        let Some(Login { user, password }) = &to.access.login else { return Ok(()) };
        let user = Some(user).filter(|user| !user.is_empty());
        let log_in = user.into_iter().fold(command("AUTH"), Command::arg).arg(password);
        match self.call(&log_in).await {
            Ok(_) => Ok(()),
            Err(CommandError::Broken(error)) => Err(error),
            Err(CommandError::Said(message)) => {
                // A server that lacks the command repeats its arguments.
                let message = message.split(", with args").next().unwrap_or_default();
                let is_full = is_lack_of_connections(message);
                let kind = if is_full { ErrorKind::Other } else { ErrorKind::PermissionDenied };
                Err(io::Error::new(kind, message))
            }
        }
    }

    /// Selects the database of the URL, if that is not the first one. A refusal is `InvalidInput`.
    pub(super) async fn select(&mut self, to: &Endpoint) -> io::Result<()> {
        let database = to.access.path.as_str();
        if matches!(database, "" | "0") {
            return Ok(());
        }
        match self.call(&command("SELECT").arg(database)).await {
            Ok(_) => Ok(()),
            Err(CommandError::Broken(error)) => Err(error),
            Err(error) => Err(io::Error::new(
                ErrorKind::InvalidInput,
                format!("database {database}: {error}"),
            )),
        }
    }

    /// Sends all commands before it reads their replies, which must fit into the buffers of the connection.
    pub(super) async fn pipeline(
        &mut self,
        commands: &[Command],
    ) -> io::Result<Vec<Result<Reply, CommandError>>> {
        self.send(&commands.iter().map(Command::encode).collect::<String>()).await?;
        let mut replies = Vec::new();
        for _ in commands {
            match read(&mut self.0).await {
                Err(CommandError::Broken(error)) => return Err(error),
                reply => replies.push(reply),
            }
        }
        Ok(replies)
    }

    async fn send(&mut self, text: &str) -> io::Result<()> {
        self.0.write_all(text.as_bytes()).await?;
        self.0.flush().await
    }

    /// Sends a command, and waits for its reply. If this future is dropped early, the connection must be closed.
    pub(super) async fn call(&mut self, command: &Command) -> Result<Reply, CommandError> {
        self.send(command.encode()).await?;
        read(&mut self.0).await
    }

    /// Like [`Self::call`], for a reply that is a text.
    pub(super) async fn text(&mut self, command: &Command) -> Result<String, CommandError> {
        match self.call(command).await? {
            Reply::Text(text) => Ok(text),
            other => Err(malformed(&format!("{other:?}")).into()),
        }
    }
}

fn malformed(found: &str) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, format!("unexpected reply: {found}"))
}

type Reading<'a> = Pin<Box<dyn Future<Output = Result<Reply, CommandError>> + Send + 'a>>;

/// Reads a reply. An error within an array counts as the whole reply.
fn read<R: AsyncBufRead + Unpin + Send>(from: &mut R) -> Reading<'_> {
    Box::pin(async move {
        let mut line = String::new();
        (&mut *from).take(LONGEST as u64).read_line(&mut line).await?;
        let Some(line) = line.strip_suffix("\r\n") else {
            return Err(io::Error::from(ErrorKind::UnexpectedEof).into());
        };
        let (kind, rest) = line.split_at_checked(1).ok_or_else(|| malformed(line))?;
        let number = || rest.parse::<i64>().map_err(|_| malformed(line));
        let length = || match number()? {
            -1 => Ok(None),
            length => {
                let length = usize::try_from(length).ok().filter(|length| *length <= LONGEST);
                length.map(Some).ok_or_else(|| malformed(line))
            }
        };
        match kind {
            "+" => Ok(Reply::Text(rest.to_owned())),
            "-" => Err(CommandError::Said(rest.to_owned())),
            ":" => Ok(Reply::Number(number()?)),
            "$" => {
                let Some(length) = length()? else { return Ok(Reply::Nil) };
                let mut text = vec![0; length + 2];
                from.read_exact(&mut text).await?;
                text.truncate(length);
                // INFO has paths, which may be in any encoding.
                let lossy =
                    |error: FromUtf8Error| String::from_utf8_lossy(error.as_bytes()).into_owned();
                Ok(Reply::Text(String::from_utf8(text).unwrap_or_else(lossy)))
            }
            "*" => {
                let Some(length) = length()? else { return Ok(Reply::Nil) };
                let mut array = Vec::new();
                for _ in 0..length {
                    array.push(read(from).await?);
                }
                Ok(Reply::Array(array))
            }
            _ => Err(malformed(line).into()),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn read(mut text: &[u8]) -> Result<Reply, String> {
        super::read(&mut text).await.map_err(|error| error.to_string())
    }

    #[test]
    fn arguments_may_contain_anything() {
        let set = command("SET k1").arg("a b\r\n");
        assert_eq!(set.encode(), "*3\r\n$3\r\nSET\r\n$2\r\nk1\r\n$5\r\na b\r\n\r\n");
    }

    #[test]
    fn lengths_may_have_several_digits() {
        let words: Vec<String> = (0..120).map(|length| "é".repeat(length)).collect();
        let strings = words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len()));
        let expected = format!("*121\r\n$3\r\nDEL\r\n{}", strings.collect::<Vec<_>>().concat());
        assert_eq!(words.iter().fold(command("DEL"), Command::arg).encode(), expected);
    }

    #[tokio::test]
    async fn replies_of_every_kind_are_read() {
        assert_eq!(read(b"+OK\r\n").await, Ok(Reply::Text("OK".to_owned())));
        assert_eq!(read(b"$-1\r\n").await, Ok(Reply::Nil));
        assert_eq!(read(b"$2\r\n12\r\n").await.map(|reply| reply.number()), Ok(Some(12)));
        let array = Reply::Array(vec![Reply::Number(0), Reply::Nil]);
        assert_eq!(read(b"*2\r\n:0\r\n$-1\r\n").await, Ok(array));
        assert_eq!(read(b"-MOVED 5 10.0.0.1:1\r\n").await, Err("MOVED 5 10.0.0.1:1".to_owned()));
    }

    #[tokio::test]
    async fn malformed_replies_are_errors() {
        let all: [&[u8]; 9] = [
            b"",
            b"\r\n",
            b"+OK",
            b"?\r\n",
            b":x\r\n",
            b"$-2\r\n",
            b"$9\r\n1\r\n",
            b"*99999999999\r\n",
            b"*2\r\n:1\r\n",
        ];
        for text in all {
            assert!(read(text).await.is_err(), "{text:?}");
        }
    }
}
