//! The operations, files and log lines of a server of the user, for faults and campaigns.

use std::sync::{Arc, Mutex, PoisonError};

use super::command::{run, via_any_other};
use crate::cluster::own_server::{KillMoment, OwnServer};
use crate::databases::common::row::MemberRequest;
use crate::databases::internals::{
    CampaignScale, Cause, Internals, Membership, Moment, SnapshotTransfer, pending,
};
use crate::databases::live::{Cluster, Pending};
use crate::model::nemesis::Maintenance;
use crate::model::protocol::NodeId;

/// The name of the command for each kind of maintenance.
pub(crate) const MAINTENANCE: [(&str, Maintenance, MemberRequest); 4] = [
    ("compact", Maintenance::Compact, |all, node| on(all, node, "compact")),
    ("defragment", Maintenance::Defragment, |all, node| on(all, node, "defragment")),
    ("snapshot", Maintenance::Snapshot, |all, node| on(all, node, "snapshot")),
    ("transfer_leadership", Maintenance::Lead, |all, node| {
        via_any_other(all, node, "transfer_leadership")
    }),
];

fn on(cluster: &Arc<Cluster>, node: NodeId, name: &'static str) -> Pending<Result<(), String>> {
    pending(cluster, |cluster| async move { run(&cluster, node, name, None).await })
}

/// The internals of a server. They are kept until the program ends, like those of built-in systems.
pub(crate) fn internals(server: &OwnServer) -> &'static Internals {
    static KNOWN: Mutex<Vec<(toml::Table, &'static Internals)>> = Mutex::new(Vec::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((_, internals)) = known.iter().find(|(fields, _)| *fields == server.fields) {
        return internals;
    }
    let internals = Box::leak(Box::new(of_description(server)));
    known.push((server.fields.clone(), internals));
    internals
}

fn of_description(server: &OwnServer) -> Internals {
    let has = |name| server.command(name).is_some();
    let maintenance = MAINTENANCE.into_iter().filter(|(name, ..)| has(name));
    let moment = |KillMoment { trigger, cause, is_after }: &KillMoment| Moment {
        trigger: *trigger,
        cause: if *is_after { Cause::After(cause) } else { Cause::During(cause) },
    };
    let join: MemberRequest = |all, node| via_any_other(all, node, "join");
    Internals {
        maintenance: Vec::leak(maintenance.map(|(_, what, request)| (what, request)).collect()),
        membership: has("leave").then_some(Membership {
            remove: |all, node| via_any_other(all, node, "leave"),
            add: |all, node| via_any_other(all, node, "admit"),
        }),
        join: has("join").then_some(join),
        has_leader: server.has_leader(),
        why_lacking: "the table `server` has no field for it",
        checksummed_files: server.files,
        moments: Vec::leak(server.moments.iter().map(moment).collect()),
        snapshot_transfer: server.snapshot_transfer.map(|(_, logged)| SnapshotTransfer {
            writes: |setup| {
                let transfer = setup.server.as_ref().and_then(|server| server.snapshot_transfer);
                transfer.map_or(0, |(writes, _)| writes)
            },
            logged,
        }),
        campaign: Some(CampaignScale { slowness: 1, cores: 1 }),
        ..Internals::UNKNOWN
    }
}
