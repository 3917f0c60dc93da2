//! The space quota of a member. <https://etcd.io/docs/v3.5/op-guide/maintenance/#space-quota>

use std::io;

use hyper::Request;
use serde_json::{Value as Json, json};

use super::discovery::document;
use super::log_in;
use crate::cluster::endpoint::Endpoint;
use crate::cluster::http::Http;
use crate::driver::room::{Gauge, Limit, Reading, Room, Volume};

/// A revision without its value: the key, the counters, and the entry in a page. A deletion writes one too.
const REVISION_BYTES: u64 = 100;
/// The pages that transactions copy before they change them.
const FIXED_BYTES: u64 = 128 << 10;
const NO_SPACE: &str = "NOSPACE";

/// The database of a member consists of pages of this size.
const PAGE_BYTES: u64 = 4096;
/// So many large values fit into what one write copies, and what earlier copies leave unused.
const COPIED_VALUES: u64 = 16;

/// The bytes of the smallest leaf of the database, which has two revisions.
fn leaf_bytes(value_size: u64) -> u64 {
    2 * (value_size + REVISION_BYTES)
}

/// The space that a load takes. Every revision stays until the operator compacts the history, even if its key is removed.
pub(super) fn footprint(volume: &Volume) -> u64 {
    // Pages are not filled completely: a value of 1,000 bytes takes about 1,450, and one of 2,000 a whole page.
    let mut write = (volume.value_size + REVISION_BYTES) * 3 / 2;
    if leaf_bytes(volume.value_size) > PAGE_BYTES {
        write = write.max(leaf_bytes(volume.value_size).next_multiple_of(PAGE_BYTES) / 2);
    }
    let deletions = volume.keys.saturating_mul(REVISION_BYTES);
    let once = volume.writes.saturating_mul(write).saturating_add(deletions);
    let fixed = FIXED_BYTES + COPIED_VALUES * volume.value_size;
    once.saturating_mul(volume.repetitions).saturating_add(fixed)
}

pub(super) fn gauge(server: Endpoint, value_size: usize) -> Box<dyn Gauge> {
    let fits_free_pages = leaf_bytes(value_size as u64) <= PAGE_BYTES;
    Box::new(Space { server, http: None, quota: None, fits_free_pages, first_file: None })
}

struct Space {
    server: Endpoint,
    http: Option<Http>,
    /// From an earlier reading. It spares the member the rendering of all its metrics.
    quota: Option<u64>,
    /// Whether the values can use the pages that a compaction has freed. These are scattered, and a larger leaf needs
    /// pages in a row, so it extends the file.
    fits_free_pages: bool,
    /// The size of the file at the first reading.
    first_file: Option<u64>,
}

/// The size of the database of a member, in bytes.
struct Sizes {
    quota: u64,
    file: u64,
    /// Without the pages that a compaction has freed, which new revisions use first.
    in_use: u64,
}

impl Gauge for Space {
    fn read(&mut self) -> Reading<'_> {
        Box::pin(async move {
            let mut http = match self.http.take() {
                Some(http) => http,
                None => log_in(&self.server).await?,
            };
            let status = http.post(self.server.clone(), "/v3/maintenance/status", &json!({})).await;
            // Some versions tell the status only to root. The metrics and `/health` need no login.
            let status = document(&status.map_err(io::Error::other)?).unwrap_or_default();
            let sizes = match self.quota.and_then(|quota| Sizes::of_status(&status, quota)) {
                Some(sizes) => Some(sizes),
                None => Sizes::of_metrics(&get(&mut http, &self.server, "/metrics").await?),
            };
            let sizes = sizes.ok_or_else(|| io::Error::other("its metrics have no quota"))?;
            let alarms = match status {
                Json::Null => get(&mut http, &self.server, "/health").await?,
                status => status["errors"].to_string(),
            };
            (self.http, self.quota) = (Some(http), Some(sizes.quota));
            let alarm = alarms.contains(NO_SPACE).then_some(NO_SPACE);
            let first_file = *self.first_file.get_or_insert(sizes.file);
            let limit = sizes.limit(self.fits_free_pages, first_file);
            Ok(Room { limit, alarm, ..Room::default() })
        })
    }

    fn remedy(&self) -> &'static str {
        "Removing keys frees no space in etcd. Compact its history, defragment each member, and then disarm any alarm: \
         https://etcd.io/docs/v3.5/op-guide/maintenance/#space-quota"
    }
}

async fn get(http: &mut Http, server: &Endpoint, path: &str) -> io::Result<String> {
    let answer = http.send(server.clone(), Request::builder().uri(path), String::new()).await;
    Ok(String::from_utf8_lossy(&answer.map_err(io::Error::other)?.body).into_owned())
}

impl Sizes {
    fn of_status(status: &Json, quota: u64) -> Option<Self> {
        let size = |name: &str| status[name].as_str()?.parse().ok();
        Some(Self { quota, file: size("dbSize")?, in_use: size("dbSizeInUse")? })
    }

    fn of_metrics(metrics: &str) -> Option<Self> {
        let value = |name: &str| {
            let mut samples = metrics.lines().filter_map(|line| line.split_once(' '));
            let (_, value) = samples.find(|(metric, _)| *metric == name)?;
            // A negative quota means that there is none, and becomes 0.
            value.trim().parse::<f64>().ok().map(|bytes| bytes as u64)
        };
        Some(Self {
            quota: value("etcd_server_quota_backend_bytes")?,
            file: value("etcd_mvcc_db_total_size_in_bytes")?,
            in_use: value("etcd_mvcc_db_total_size_in_use_in_bytes")?,
        })
    }

    fn limit(&self, fits_free_pages: bool, first_file: u64) -> Option<Limit> {
        // The alarm depends on the size of the file. Free pages are of no use once a large request would exceed the quota.
        const REQUEST_BYTES_MAX: u64 = 3 << 19;
        let is_file_full = self.file + REQUEST_BYTES_MAX >= self.quota;
        // A file that has grown halfway to the quota shows that writes do not get the free pages.
        let is_growing = self.file > first_file.midpoint(self.quota);
        let used =
            if fits_free_pages && !is_file_full && !is_growing { self.in_use } else { self.file };
        (self.quota > 0).then(|| Limit {
            name: "quota-backend-bytes",
            bytes: self.quota,
            free: self.quota.saturating_sub(used),
            when_full: format!("raises the alarm {NO_SPACE}, and refuses all writes"),
        })
    }
}
