//! MySQL and MariaDB without Galera, and the client that Galera shares with them. Quorate only connects to such servers.

mod connection;
mod data;
mod discovery;
mod login;
mod room;
pub(crate) mod row;
mod server;
mod session;

pub(crate) use connection::Connection;
pub(crate) use data::{Registers, once};
pub(crate) use discovery::{check, failover};
pub(crate) use server::Variables;
pub(crate) use session::{ERRORS, Session};

use std::sync::Arc;

use quorate_checker::Isolation;
use quorate_harness::promise::{Condition, Promise};
use quorate_harness::protocol::NodeId;

use self::server::Kind;
use crate::cluster::spec::ClusterSpec;
use crate::driver::capabilities::{Facts, Guarantees, Health, NewClient};
use crate::driver::facts::{IsolationMode, Mode, SystemInfo};
use crate::driver::session::SessionClient;
use crate::driver::sql::OBJECTS;
use crate::driver::{AnyClient, Cluster, DataLossHazard, Modes, Pending, Role};
use crate::topology;

/// The read modes.
const PRIMARY: &str = "primary";
const ANY: &str = "any";
pub(crate) const LOCAL: &str = "local";

/// The settings that say whether a commit waits for the disk.
pub(crate) const FLUSH: &str = "innodb_flush_log_at_trx_commit";
const SYNC_BINLOG: &str = "sync_binlog";

const SOURCE: &str =
    "MySQL Reference Manual, \"Replication\", innodb_flush_log_at_trx_commit and sync_binlog";

const FACTS: SystemInfo = SystemInfo {
    name: "mysql",
    about: "MySQL or MariaDB: one server, or a source whose replicas apply its log",
    programs: &[],
    packages: &[],
    download: None,
    licence: "GPL-2.0-only",
    megabytes: 0,
    oldest: (8, 0),
    tried: "9.6.0",
    has_cas: true,
    objects: OBJECTS,
    reads: &[
        Mode { name: PRIMARY, about: "only the source answers" },
        Mode { name: ANY, about: "replicas answer, too, from what they have applied" },
        Mode { name: LOCAL, about: "every node answers, even if there is only one" },
    ],
    writes: &[Mode { name: "commit", about: "acknowledged once the source has committed it" }],
    errors: ERRORS,
};

#[derive(Debug)]
pub(super) struct MySql;

impl Facts for MySql {
    fn facts(&self) -> &SystemInfo {
        &FACTS
    }

    fn isolations(&self) -> &'static [IsolationMode] {
        const SOURCE: &str = "MySQL Reference Manual, \"Transaction Isolation Levels\"";
        &[
            IsolationMode {
                name: "repeatable-read",
                sql: "REPEATABLE READ",
                level: Isolation::ReadCommitted,
                reason: "A transaction reads a snapshot, but changes the latest version of a row, even one that it has \
                         not seen.",
                source: SOURCE,
            },
            IsolationMode {
                name: "read-committed",
                sql: "READ COMMITTED",
                level: Isolation::ReadCommitted,
                reason: "Each statement sees the latest commits, so a transaction may see only a part of another one.",
                source: SOURCE,
            },
            IsolationMode {
                name: "serializable",
                sql: "SERIALIZABLE",
                level: Isolation::Serializable,
                reason: "Reads lock their rows, and the gaps between them, until the transaction ends.",
                source: SOURCE,
            },
        ]
    }

    fn check(&self, modes: Modes, spec: &ClusterSpec, nodes: usize) -> Result<(), String> {
        let Some(view) = spec.view() else { return Ok(()) };
        check(spec)?;
        if Kind::of(Some(view)) != Kind::Source {
            return match modes.read {
                PRIMARY => Err(format!(
                    "read = \"{PRIMARY}\" needs a source with replicas; expected {LOCAL} for this cluster of {}",
                    view.product
                )),
                _ => Ok(()),
            };
        }
        let notes = view.notes.iter().map(|note| format!(". {}", note.trim_end_matches('.')));
        let notes = notes.collect::<Vec<_>>().concat();
        let sources = spec.nodes.iter().filter(|node| node.is(topology::Role::Primary));
        match sources.map(|node| node.name.as_str()).collect::<Vec<_>>()[..] {
            [] => Err(format!(
                "every node is a replica or read-only, and Quorate never writes to those; expected the source among \
                 the nodes{notes}"
            )),
            [one, other, ..] => Err(format!(
                "{one} and {other} both accept writes, and neither is known to be a replica; expected one source \
                 with its replicas{notes}"
            )),
            [one] if modes.read == ANY && nodes == 1 => Err(format!(
                "read = \"{ANY}\" has no effect, since {one} is the only node; expected its replicas in the URL{notes}"
            )),
            [_] => Ok(()),
        }
    }
}

impl Guarantees for MySql {
    fn promise(&self, modes: Modes, spec: &ClusterSpec) -> Promise {
        let promise = |condition, because: &str, reason: &str, remedy: &str| Promise {
            condition,
            because: because.into(),
            rule: None,
            reason: reason.into(),
            remedy: remedy.into(),
            source: SOURCE,
        };
        match (Kind::of(spec.view()), spec.reported(FLUSH)) {
            (Kind::Distributed, _) => promise(
                Condition::Eventual,
                "Quorate does not know the guarantee of this product",
                "It has MySQL's protocol, but replicates in its own way, and may well guarantee more.",
                "",
            ),
            (_, None) => promise(
                Condition::WrittenValues,
                "the server has not reported whether a commit waits for its log",
                "Unless it does, a crash loses the commits of the last second.",
                "",
            ),
            (_, Some("0")) => promise(
                Condition::WrittenValues,
                "innodb_flush_log_at_trx_commit = 0: a commit is acknowledged before it is in the log",
                "A source that crashes loses the commits of its last second, which its replicas may keep.",
                "innodb_flush_log_at_trx_commit = 1",
            ),
            (Kind::Group, _) => promise(
                Condition::Eventual,
                "Group Replication lets a member answer from what it has applied, even outside its group",
                "Quorate does not derive a guarantee from group_replication_consistency, so the cluster may well \
                 guarantee more.",
                "",
            ),
            _ if modes.read != PRIMARY && spec.nodes.len() > 1 => promise(
                Condition::Eventual,
                "a replica answers from what it has applied",
                "A commit never waits until replicas have applied it, not even with semi-synchronous replication.",
                "read = \"primary\"",
            ),
            _ => promise(
                Condition::Linearizable,
                "one server orders all reads and writes, and clients follow no failover",
                "The source has every acknowledged commit in its log. Clients stop using it if it becomes a replica.",
                "",
            ),
        }
    }

    fn unsynced(&self, _modes: Modes, spec: &ClusterSpec) -> Option<DataLossHazard> {
        let is_lax = |name: &str| spec.reported(name).is_some_and(|value| value != "1");
        (is_lax(FLUSH) || is_lax(SYNC_BINLOG)).then_some(DataLossHazard {
            reason: "A commit is acknowledged before the redo log and the binary log are both on disk.",
            remedy: "innodb_flush_log_at_trx_commit = 1 and sync_binlog = 1",
            source: SOURCE,
        })
    }

    fn needs_repair(&self, modes: Modes) -> Option<&'static str> {
        (modes.read != PRIMARY).then_some(
            "replicas still disagree, but one that has lost its source may wait a minute before it connects again, \
             and one that has stopped waits for an operator",
        )
    }
}

impl Health for MySql {
    fn health(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<Role, String>> {
        let cluster = Arc::clone(cluster);
        Box::pin(async move {
            let objection =
                async |to: &mut Connection| session::objection(to, &cluster, node).await;
            let leads = once(&cluster, node, objection).await?.is_none()
                && Kind::of(cluster.spec().view()) != Kind::Distributed;
            Ok(if leads { Role::Leader } else { Role::Follower })
        })
    }
}

impl NewClient for MySql {
    fn client(&self, cluster: &Arc<Cluster>) -> AnyClient {
        SessionClient::<Session>::boxed(cluster)
    }
}

#[cfg(test)]
mod tests {
    use crate::cluster::view::{Discovered, View};
    use crate::topology::Node;

    use super::*;

    /// The first `sources` of so many nodes accept writes.
    fn spec(product: &str, sources: usize, nodes: usize, flush: &str) -> ClusterSpec {
        let mut merged = View { variant: Some(FACTS.name), ..View::new(product, "1", "") };
        merged.settings.insert(FLUSH.to_owned(), flush.to_owned());
        let node = |place: usize| {
            let mut node = Node::new(format!("n{place}"));
            node.roles.extend((place < sources).then_some(topology::Role::Primary));
            node
        };
        let discovered = Some(Discovered { merged, ..Discovered::default() });
        ClusterSpec { nodes: (0..nodes).map(node).collect(), discovered, ..ClusterSpec::default() }
    }

    fn modes(read: &'static str) -> Modes {
        Modes { read, write: "commit", isolation: None }
    }

    #[test]
    fn the_guarantee_follows_from_the_nodes_and_their_settings() {
        let of = |read, spec| MySql.promise(modes(read), &spec).condition;
        assert_eq!(of(PRIMARY, spec("MySQL", 1, 2, "1")), Condition::Linearizable);
        assert_eq!(of(LOCAL, spec("MySQL", 1, 1, "2")), Condition::Linearizable);
        assert_eq!(of(LOCAL, spec("MySQL", 1, 2, "1")), Condition::Eventual);
        assert_eq!(of(PRIMARY, spec("MySQL", 1, 1, "0")), Condition::WrittenValues);
        assert_eq!(of(LOCAL, spec("TiDB", 0, 1, "1")), Condition::Eventual);
        assert!(MySql.unsynced(modes(PRIMARY), &spec("MySQL", 1, 1, "2")).is_some());
    }

    #[test]
    fn a_run_needs_exactly_one_source() {
        let accepts =
            |read, spec: ClusterSpec| MySql.check(modes(read), &spec, spec.nodes.len()).is_ok();
        assert!(accepts(ANY, spec("MySQL", 1, 2, "1")));
        assert!(!accepts(ANY, spec("MySQL", 1, 1, "1")));
        assert!(!accepts(PRIMARY, spec("MySQL", 0, 2, "1")));
        assert!(!accepts(PRIMARY, spec("MySQL", 2, 2, "1")));
        assert!(accepts(LOCAL, spec("TiDB", 0, 3, "1")));
        assert!(!accepts(PRIMARY, spec("TiDB", 0, 3, "1")));
    }
}
