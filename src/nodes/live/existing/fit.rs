//! Whether a load fits into a cluster that already runs, beside the data of its applications.

use std::sync::Arc;
use std::sync::mpsc::Receiver;

use quorate_harness::support::text::warn_once;
use quorate_harness::world::LiveError;
use quorate_knowledge::databases::live::room::{Gauge, Limit, Room, Volume};
use quorate_knowledge::databases::live::{Cluster, Existing};
use quorate_platform::memory::show_bytes;
use tokio::net::TcpStream;

use super::discovery::{Members, discover};
use super::reach::{connect, member, occupied, requests};
use super::removal::exists_at_any;
use super::{MAX_WAIT, test_data};
use crate::live::background::Background;

/// A load may take this part (1/n) of the free room. The rest is for the applications, and for errors of the estimate.
const SHARE: u64 = 2;
/// A larger load is refused if the free room is unknown.
const LARGE_BYTES: u64 = 50 << 20;
/// The same if a node may evict keys, and hides whether it is about to. Nothing could stop the load there.
const LARGE_BYTES_IF_EVICTING: u64 = 2 << 20;
const OPTION: &str = "--allow-full";

/// A node that has told its room.
pub(super) struct Measured {
    pub(super) node: String,
    pub(super) gauge: Box<dyn Gauge>,
    pub(super) room: Room,
}

/// The size of a load, and the room for it.
pub struct Fit {
    /// The bytes that the test data takes on a node.
    bytes: u64,
    pub(super) measured: Vec<Measured>,
    /// Why no limit is known, if none is, as a clause.
    why_unknown: String,
    /// Whether a node that may evict keys has not told its room.
    may_evict_unseen: bool,
    /// For a dry run, why the test data cannot be created.
    occupied: Option<String>,
    pub(super) allows_full: bool,
}

impl Fit {
    /// Asks all nodes at once.
    pub(super) fn read(
        existing: &Existing,
        (cluster, requests): (&Cluster, &Background),
        volume: &Volume,
    ) -> Self {
        let mut fit = Self::unknown(existing, volume, "this database does not tell it");
        let ask = |node| {
            let mut gauge = test_data(&existing.real).gauge(cluster, node)?;
            let may_evict = gauge.may_evict();
            let reading = async move { gauge.read().await.map(|room| (gauge, room)) };
            Some((
                cluster.node(node).name.clone(),
                may_evict,
                requests.answer(reading, 2 * MAX_WAIT),
            ))
        };
        let asked: Vec<(String, bool, Receiver<_>)> = cluster.ids().filter_map(ask).collect();
        for (node, may_evict, answer) in asked.into_iter().rev() {
            let answer = answer.recv();
            fit.may_evict_unseen |= may_evict && !matches!(answer, Ok(Ok(_)));
            fit.why_unknown = match answer {
                Ok(Ok((gauge, room))) => {
                    let why = format!("{node} has no limit of its own");
                    fit.measured.insert(0, Measured { node, gauge, room });
                    why
                }
                Ok(Err(error)) => format!("{node} does not tell it ({error})"),
                Err(_) => format!("{node} has not answered in time"),
            };
        }
        if fit.may_evict_unseen {
            fit.why_unknown += ". A full node may evict any key";
        }
        fit
    }

    fn unknown(existing: &Existing, volume: &Volume, why: &str) -> Self {
        Self {
            bytes: test_data(&existing.real).footprint(volume, existing.spec()),
            measured: Vec::new(),
            why_unknown: why.to_owned(),
            may_evict_unseen: false,
            occupied: None,
            allows_full: existing.spec().allows_full,
        }
    }

    /// For a dry run, which only reads, and also has a plan for a cluster that is out of reach.
    pub fn of_plan(existing: &Existing, volume: &Volume) -> Self {
        let read = || {
            // Discovery would wait for nodes that are starting.
            if !is_listening(existing) {
                return Err("no node answers".to_owned());
            }
            let discovered =
                discover(existing, Members::Answering).map_err(|error| error.to_string())?;
            let (cluster, requests) = connect(&discovered).map_err(|error| error.to_string())?;
            let mut fit = Self::read(&discovered, (&cluster, &requests), volume);
            fit.occupied =
                occupation(&discovered, (&cluster, &requests)).map(|error| error.to_string());
            Ok(fit)
        };
        read().unwrap_or_else(|why| Self::unknown(existing, volume, &why))
    }

    /// Fails unless all that a command will write fits. Each of its runs checks its own load again.
    pub fn require(existing: &Existing, volume: &Volume) -> Result<(), LiveError> {
        let (cluster, requests) = connect(existing)?;
        let admitted = Self::read(existing, (&cluster, &requests), volume).admit();
        // The data of a killed run may be what takes the room.
        admitted.map_err(|refusal| occupation(existing, (&cluster, &requests)).unwrap_or(refusal))
    }

    /// Fails if the load is refused, and warns if it goes ahead blindly.
    pub(super) fn admit(&self) -> Result<(), LiveError> {
        if let Some(refusal) = self.refusal() {
            return Err(LiveError::no_room(format!("nothing was written, because {refusal}")));
        }
        if self.tightest().is_none() && !self.allows_full {
            warn_once(&format!("the free room of the cluster is unknown: {}", self.why_unknown));
        }
        Ok(())
    }

    /// The node with the least free room.
    fn tightest(&self) -> Option<(&Measured, &Limit)> {
        let limits =
            self.measured.iter().filter_map(|node| Some((node, node.room.limit.as_ref()?)));
        limits.min_by_key(|(_, limit)| limit.free)
    }

    /// Why the load must not begin, and what would help.
    fn refusal(&self) -> Option<String> {
        for Measured { node, gauge, room } in &self.measured {
            // No write could succeed, so the option does not help.
            if let Some(alarm) = room.alarm {
                let remedy = gauge.remedy();
                return Some(format!("{node} has the alarm {alarm}, and refuses writes. {remedy}"));
            }
        }
        let size = show_size(self.bytes);
        let large = if self.may_evict_unseen { LARGE_BYTES_IF_EVICTING } else { LARGE_BYTES };
        match self.tightest() {
            _ if self.allows_full => None,
            Some((Measured { node, .. }, limit)) if self.bytes > limit.free / SHARE => {
                Some(format!(
                    "the load does not fit. It takes about {size}, and may take half of the free room: {}. When {node} is \
                     full, it {}. Use fewer keys, clients or operations, make room, or take the risk with {OPTION}",
                    free_room(node, limit),
                    limit.when_full
                ))
            }
            None if self.bytes > large => Some(format!(
                "the load takes about {size}, and the free room is unknown: {}. Keep the load below {}, or check the room \
                 yourself and add {OPTION}",
                self.why_unknown,
                show_size(large)
            )),
            _ => None,
        }
    }

    /// The lines of a dry run, each with its label.
    pub fn entries(&self) -> Vec<(&'static str, String)> {
        let room = match self.tightest() {
            Some((Measured { node, .. }, limit)) => free_room(node, limit),
            None => format!("unknown: {}", self.why_unknown),
        };
        let mut entries =
            vec![("data size", format!("about {}", show_size(self.bytes))), ("free room", room)];
        if let Some(refusal) = self.occupied.clone().or_else(|| self.refusal()) {
            entries.push(("refused", format!("Nothing would be written, because {refusal}.")));
        } else if self.allows_full {
            let risk =
                format!("With {OPTION}, the load may fill the store, which can lose other data.");
            entries.push(("risk", risk));
        }
        entries
    }
}

/// The error for test data that is already there. The first shard of a comparison creates it for the others.
fn occupation(
    existing: &Existing,
    (cluster, requests): (&Arc<Cluster>, &Background),
) -> Option<LiveError> {
    let data = test_data(&existing.real);
    let is_occupied =
        !existing.spec().is_guest && matches!(exists_at_any(requests, cluster, data), Ok(true));
    is_occupied.then(|| occupied(existing, data.home()))
}

/// Whether any node of the URL accepts a connection.
fn is_listening(existing: &Existing) -> bool {
    let Ok(requests) = requests() else { return false };
    let port = test_data(&existing.real).port();
    let members = existing.nodes.iter().filter_map(|address| member(existing, address).ok());
    let attempts: Vec<_> =
        members.map(|node| requests.answer(TcpStream::connect(node.at(port)), MAX_WAIT)).collect();
    attempts.iter().any(|attempt| matches!(attempt.recv(), Ok(Ok(_))))
}

pub(super) fn free_room(node: &str, limit: &Limit) -> String {
    let Limit { name, bytes, free, .. } = limit;
    format!("{node} has {} free of {} ({name})", show_size(*free), show_size(*bytes))
}

/// Whole mebibytes would make 1.9 look like 1, and a refusal look wrong.
pub(super) fn show_size(bytes: u64) -> String {
    const MIB: u64 = 1 << 20;
    match bytes {
        ..MIB => format!("{} KiB", bytes.div_ceil(1024)),
        MIB..0xA0_0000 => format!("{:.1} MiB", bytes as f64 / MIB as f64),
        _ => show_bytes(bytes),
    }
}
