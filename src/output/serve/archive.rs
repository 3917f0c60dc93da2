//! A run as a zip archive, which is compressed while it is sent.

use std::io::{self, BufWriter, Write};
use std::sync::Arc;

use bytes::Bytes;
use http_body_util::BodyExt as _;
use http_body_util::channel::{Channel, Sender};
use hyper::header::{CONTENT_DISPOSITION, CONTENT_TYPE, HeaderValue};
use tokio::runtime::Handle;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::answer::Response;
use super::index::RunIndex;
use super::{Answered, Site, blocking, encoded, missing};

/// The size of a part of the body.
const PART_BYTES: usize = 64 << 10;

/// The response with all files of a run that the site serves.
pub(super) async fn archive(site: Arc<Site>, run: String) -> Answered {
    let (site, run) = blocking(move || match site.index.entry(&run) {
        Some(_) => Ok((site, run)),
        None => Err(missing("there is no such run")),
    })
    .await?;
    let disposition = format!("attachment; filename*=UTF-8''{}.zip", encoded(&run));
    let (sender, body) = Channel::new(1);
    let mut out = Body { sender, runtime: Handle::current() };
    tokio::task::spawn_blocking(move || {
        if let Err(error) = write(&site.index, &run, BufWriter::with_capacity(PART_BYTES, &mut out))
        {
            tracing::info!(%error, run, "an archive was not sent completely");
            // The client must not take a part for the whole.
            out.sender.abort(error);
        }
    });
    let mut answer = Response::new(body.boxed_unsync());
    let headers = answer.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/zip"));
    headers.insert(CONTENT_DISPOSITION, disposition.parse().expect("it is percent-encoded"));
    Ok(answer)
}

fn write(index: &RunIndex, run: &str, out: impl Write) -> io::Result<()> {
    let mut zip = ZipWriter::new_stream(out);
    let options = SimpleFileOptions::default().large_file(true);
    for (path, _) in index.files(run) {
        // Hidden files, such as the keys of a run in progress, are not served.
        let Some(mut file) = index.open_file(run, &path) else { continue };
        zip.start_file(format!("{run}/{path}"), options)?;
        io::copy(&mut file, &mut zip)?;
    }
    zip.finish()?.into_inner().flush()
}

/// The body of a response, for a thread that may block until the client has read more.
struct Body {
    sender: Sender<Bytes, io::Error>,
    runtime: Handle,
}

impl Write for Body {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let sent = self.runtime.block_on(self.sender.send_data(Bytes::copy_from_slice(bytes)));
        sent.map_err(|_| io::ErrorKind::BrokenPipe)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
