//! Whether a load fits into a cluster that already runs, beside the data of its applications.

use std::sync::mpsc::Receiver;

use quorate_databases::driver::room::{Gauge, Limit, Room, Volume};
use quorate_databases::driver::{Cluster, Existing, FreeConnections};
use quorate_harness::support::warnings::warn;
use quorate_harness::support::wording::counted;
use quorate_harness::world::LiveError;
use quorate_platform::memory::show_bytes;

use super::reach::{cluster_of, connect, occupied, requests};
use super::removal::exists_at_any;
use super::{CHANGE, MAX_WAIT, test_data};
use crate::background::Background;

/// A load may take this part (1/n) of the free room. The rest is for the applications, and for errors of the estimate.
const SHARE: u64 = 2;
/// A larger load is refused if the free room is unknown.
const LARGE_BYTES: u64 = 50 << 20;
/// The same if a node may evict keys, and hides whether it is about to. Nothing could stop the load there.
const LARGE_BYTES_IF_EVICTING: u64 = 2 << 20;
const OPTION: &str = "--allow-full";
const SMALLER_LOAD: &str =
    "Use smaller values or fewer keys, clients or operations, make room, or take the risk with";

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
    /// Why a node that hides its limit would not reserve the room for the load, in its words.
    unreserved: Option<String>,
    connections: ConnectionFit,
    pub(super) allows_full: bool,
}

/// The connections of a load, and those that are free.
#[derive(Default)]
struct ConnectionFit {
    clients: u64,
    /// The most connections to one node.
    at_node: u64,
    /// `None` if no node tells them.
    free: Option<FreeConnections>,
    /// How many clients may have these.
    most_clients: u64,
}

impl ConnectionFit {
    fn new(existing: &Existing, clients: u64, free_now: Option<FreeConnections>) -> Self {
        // The default number of clients follows from the figure of the discovery. Applications connect and disconnect all
        // the time, so that figure stands as long as three quarters of its connections are still free.
        let free = match (&existing.spec().site.free_connections, free_now) {
            (Some(then), Some(now))
                if (3 * then.connections.free..4 * then.connections.free)
                    .contains(&(4 * now.connections.free)) =>
            {
                Some(then.clone())
            }
            (then, None) => then.clone(),
            (_, now) => now,
        };
        let most_clients = free.as_ref().map_or(u64::MAX, |free| free.most_clients(existing));
        Self { clients, at_node: existing.connections_at_node(clients), free, most_clients }
    }

    fn refusal(&self) -> Option<String> {
        let free = self.free.as_ref()?;
        if self.clients <= self.most_clients {
            return None;
        }
        let fewer = match self.most_clients {
            0 => "Free some connections, raise that limit".to_owned(),
            most => format!("Use at most {}, free some connections", counted(most, "client")),
        };
        Some(format!(
            "the load needs {} connections to a node, and may take half of the free ones: {free}. {fewer}, or take the \
             risk with {OPTION}",
            self.at_node
        ))
    }

    fn in_words(&self) -> String {
        let free = match &self.free {
            Some(free) => free.to_string(),
            None => "how many are free is unknown".to_owned(),
        };
        format!("at most {} to each node; {free}", self.at_node)
    }
}

/// Asks the nodes how many more connections they accept.
pub(super) fn free_connections(existing: &Existing) -> Result<Option<FreeConnections>, LiveError> {
    let cluster = cluster_of(existing)?;
    Ok(Fit::read(existing, (&cluster, &requests()?), &Volume::default()).connections.free)
}

impl Fit {
    /// Asks all nodes at once.
    pub(super) fn read(
        existing: &Existing,
        (cluster, requests): (&Cluster, &Background),
        volume: &Volume,
    ) -> Self {
        let mut fit = Self {
            bytes: test_data(&existing.real).footprint(volume, existing.spec()),
            measured: Vec::new(),
            why_unknown: "this database does not tell it".to_owned(),
            may_evict_unseen: false,
            unreserved: None,
            connections: ConnectionFit::default(),
            allows_full: existing.spec().allows_full,
        };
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
                    let why = format!("{node} tells no limit");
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
        let told = fit.measured.iter().map(|told| (told.node.clone(), told.room.connections));
        fit.connections =
            ConnectionFit::new(existing, volume.clients, FreeConnections::fewest(told));
        fit
    }

    /// The room for all that a command will write. Fails if the cluster has test data already, which may be what takes
    /// the room. A dry run may create nothing.
    pub fn of_command(
        existing: &Existing,
        volume: &Volume,
        may_create: bool,
    ) -> Result<Self, LiveError> {
        let (cluster, requests) = connect(existing)?;
        let data = test_data(&existing.real);
        // The first shard of a comparison creates the test data for the others.
        let is_owner = !existing.spec().is_guest;
        if is_owner && exists_at_any(&requests, &cluster, data)? {
            return Err(occupied(existing, data.home()));
        }
        let mut fit = Self::read(existing, (&cluster, &requests), volume);
        if is_owner
            && !fit.allows_full
            && fit.refusal().is_none()
            && let Some(mut gauge) = data.gauge(&cluster, 0)
        {
            let bytes = fit.bytes.saturating_mul(SHARE);
            let answer =
                requests.answer(async move { gauge.refusal_of(bytes, may_create).await }, CHANGE);
            fit.unreserved = answer.recv().ok().and_then(Result::ok).flatten();
        }
        Ok(fit)
    }

    /// Fails unless all that a command will write fits. Each of its runs checks its own load again.
    pub fn require(existing: &Existing, volume: &Volume) -> Result<(), LiveError> {
        Self::of_command(existing, volume, true)?.admit()
    }

    /// Fails if the load is refused, and warns if it goes ahead blindly.
    pub(super) fn admit(&self) -> Result<(), LiveError> {
        if let Some(refusal) = self.refusal() {
            return Err(LiveError::NoRoom(format!("nothing was written, because {refusal}")));
        }
        if self.tightest().is_none() && !self.allows_full {
            warn(&format!("the free room of the cluster is unknown: {}", self.why_unknown));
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
        if !self.allows_full
            && let Some(refusal) = self.connections.refusal()
        {
            return Some(refusal);
        }
        let size = show_size(self.bytes);
        if let Some(said) = &self.unreserved {
            return Some(format!(
                "the load does not fit. It takes about {size}, and may take half of the free room. The store has less than \
                 twice that size free: \"{said}\". {SMALLER_LOAD} {OPTION}"
            ));
        }
        let large = if self.may_evict_unseen { LARGE_BYTES_IF_EVICTING } else { LARGE_BYTES };
        match self.tightest() {
            _ if self.allows_full => None,
            Some((Measured { node, .. }, limit)) if self.bytes > limit.free / SHARE => {
                Some(format!(
                    "the load does not fit. It takes about {size}, and may take half of the free room: {}. When {node} is \
                     full, it {}. {SMALLER_LOAD} {OPTION}",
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
            _ if self.unreserved.is_some() => {
                format!("less than {}", show_size(self.bytes.saturating_mul(SHARE)))
            }
            Some((Measured { node, .. }, limit)) => free_room(node, limit),
            None => format!("unknown: {}", self.why_unknown),
        };
        let mut entries = vec![
            ("data size", format!("about {}", show_size(self.bytes))),
            ("free room", room),
            ("connections", self.connections.in_words()),
        ];
        if self.allows_full {
            let risk = format!(
                "With {OPTION}, the load may fill the store, which can lose other data, and take its last connections."
            );
            entries.push(("risk", risk));
        }
        entries
    }

    /// Fails as the command would.
    pub fn predict(&self) -> Result<(), LiveError> {
        let refusal = self.refusal().map(|why| format!("the load would be refused, because {why}"));
        refusal.map_or(Ok(()), |refusal| Err(LiveError::NoRoom(refusal)))
    }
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
