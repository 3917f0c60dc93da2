//! Passes the output of a program on to its log through a pipe. If the program had the file itself, `echo > /dev/stderr`
//! would open it again, and erase all earlier lines.

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt as _;
use std::process::Command;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

/// How long the last output may take. A process that could not be killed keeps the pipe open.
const DRAIN_MAX: Duration = Duration::from_secs(2);

/// Dropping it waits until the program's output is in the log.
pub(super) struct Relay(Receiver<()>);

impl Relay {
    /// Redirects those streams of a program that would go to the log. `None` if standard error is no file.
    pub(super) fn of(program: &mut Command) -> io::Result<Option<Self>> {
        let Some(log) = regular_file(io::stderr()) else { return Ok(None) };
        let (mut reader, writer) = io::pipe()?;
        if regular_file(io::stdout()) == Some(log) {
            program.stdout(writer.try_clone()?);
        }
        program.stderr(writer);
        let (is_running, ended) = channel();
        std::thread::Builder::new().name("relay".to_owned()).spawn(move || {
            let (_is_running, mut buffer) = (is_running, vec![0; 64 << 10]);
            loop {
                match reader.read(&mut buffer) {
                    // The program must not die of a closed pipe if the disk of the log is full.
                    Ok(count @ 1..) => _ = io::stderr().write_all(&buffer[..count]),
                    Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                    _ => return,
                }
            }
        })?;
        Ok(Some(Self(ended)))
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        let _ = self.0.recv_timeout(DRAIN_MAX);
    }
}

/// The device and the inode of a stream, if it is a regular file.
fn regular_file(stream: impl AsFd) -> Option<(u64, u64)> {
    let metadata = File::from(stream.as_fd().try_clone_to_owned().ok()?).metadata().ok()?;
    metadata.is_file().then(|| (metadata.dev(), metadata.ino()))
}
