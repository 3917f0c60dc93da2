//! The replication protocols as sans-I/O state machines, which turn inputs into effects.
//!
//! A [`Node`] is both a replica and a coordinator. [`Node::handle`] takes one [`Input`] at a local time and outputs
//! [`Effect`]s, all of which the world performs before the next input. There are no clocks, threads, sockets or
//! randomness here: the simulator and live nodes run the same code.
//!
//! Each protocol is a file or folder with its state machine, its own settings, its guarantee and its mutants, and a row
//! in `registry.rs`. Protocols that work in phases, each with a quorum of answers, share `phases/`. Protocols that order
//! all operations in a log share `ordered/`, and those with a leader also share `leader/`.

mod abd;
mod caspaxos;
mod chain;
mod choice;
mod clients;
mod cost;
mod crdt;
mod data_centres;
mod entropy;
mod gifford;
mod keys;
mod leader;
mod lww;
mod machine;
mod masking;
mod members;
mod message;
mod mutant;
mod ordered;
mod own;
mod phases;
mod prelude;
mod primary;
pub mod promise;
mod raft;
mod registry;
mod replica;
pub mod responders;
mod ring;
mod set;
mod setting;
mod siblings;
mod single_writer;
mod sloppy;
mod upkeep;
mod version;
mod versioned;
mod voting;

pub use choice::{ByzantineReplies, Contact, Durability, MissingValue, Reads};
pub(crate) use clients::Quorum;
pub use clients::{ClientGroup, Retries};
pub use cost::{Cost, Distances};
pub use data_centres::{Level, Levels};
pub use leader::{PlacedLeader, election_timeouts};
pub use machine::{Disk, Effect, Input, LogStatus, NodeContext, RecordId, Timer};
pub use message::{ClientReply, ClientRequest, Object, Request, RequestId};
pub use mutant::{Mutant, MutantClass};
pub use own::{Argument, OwnFunction, OwnObject};
pub use registry::{Message, Node, Protocol, ProtocolInfo, ProtocolSettings, Record};
pub(crate) use ring::CENTRES_MAX;
pub use ring::{Factors, Ring, Scale};
pub use set::NodeSet;
pub use setting::{
    Cluster, Setting, find_by_name, in_plain_words, named, typed, within, within_a_month,
};
pub use upkeep::{Replacement, Timestamps, Upkeep};
pub use version::{Stored, Version};

use std::sync::Arc;

use crate::quorum::{ReadWriteSystem, Zone};
use mutant::{ACKS_BEFORE_SYNC, READ_QUORUM_OFF_BY_ONE, WRITE_QUORUM_OFF_BY_ONE};

/// The number of a node, from 0.
pub type NodeId = u16;
/// The number of a register.
pub type Key = u32;
/// The value of a register in the embedded cluster.
pub type Value = i64;

/// What a delete writes. It is above the values of clients, so a delete wins a tie of versions, as in Cassandra.
/// `Value::MAX` itself stays an ordinary value, which a program may write to test a limit.
pub const TOMBSTONE: Value = Value::MAX - 0xde_1e7e;

/// The maximum number of nodes in a cluster: a set of nodes is a 64-bit word.
pub const NODE_COUNT_MAX: usize = 64;

/// The configuration of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the settings are independent")]
pub struct Configuration {
    /// The replication protocol.
    pub protocol: Protocol,
    /// N: the number of nodes.
    pub n: u16,
    /// R: the number of replicas that must answer a read; with a `quorum_system`, the size of its smallest read quorum.
    pub r: u16,
    /// W: the number of replicas that must acknowledge a write; with a `quorum_system`, the size of its smallest write quorum.
    pub w: u16,
    /// The quorum system, unless any R and any W replicas are quorums. With `levels`, it combines the quorums of all
    /// coordinators.
    pub system: Option<Arc<ReadWriteSystem>>,
    /// The data centres, which contain each node exactly once, or none.
    pub data_centres: Vec<Zone>,
    /// The consistency levels, if quorums depend on the data centre of the coordinator.
    pub levels: Option<Levels>,
    /// See [`Setting::WRITE_BACK`].
    pub write_back: bool,
    /// See [`Setting::READ_REPAIR`].
    pub read_repair: bool,
    /// See [`Setting::ANTI_ENTROPY`].
    pub anti_entropy: bool,
    /// See [`Setting::DIGESTS`].
    pub digests: bool,
    /// See [`Setting::CONTACT`].
    pub contact: Contact,
    /// See [`Setting::BYZANTINE`].
    pub byzantine: u16,
    /// See [`Setting::BYZANTINE_REPLIES`].
    pub byzantine_replies: ByzantineReplies,
    /// See [`Setting::WITNESSES`].
    pub witnesses: u16,
    /// See [`Setting::MISSING_VALUE`].
    pub missing_value: MissingValue,
    /// See [`Setting::READS`].
    pub reads: Reads,
    /// See [`Setting::LEADER`].
    pub leader: Option<PlacedLeader>,
    /// See [`Setting::DURABILITY`].
    pub durability: Durability,
    /// The injected bug, if any.
    pub mutant: Option<Mutant>,
    /// The settings that only one protocol has.
    pub own: ProtocolSettings,
}

impl Configuration {
    /// A configuration with the protocol's defaults for all other settings.
    pub fn new(protocol: Protocol, n: u16, r: u16, w: u16) -> Self {
        Self {
            protocol,
            n,
            r,
            w,
            system: None,
            data_centres: Vec::new(),
            levels: None,
            write_back: protocol.facts().writes_back,
            read_repair: false,
            anti_entropy: false,
            digests: false,
            contact: Contact::All,
            byzantine: 0,
            byzantine_replies: ByzantineReplies::Forged,
            witnesses: 0,
            missing_value: MissingValue::Wait,
            reads: protocol.facts().reads.first().copied().unwrap_or(Reads::Log),
            leader: None,
            durability: Durability::SyncBeforeAck,
            mutant: None,
            own: ProtocolSettings::new(n),
        }
    }

    /// The same configuration with another value of a setting, as in a workload file. Nodes are called `n1`, `n2` and so
    /// on.
    pub fn with(mut self, name: &str, value: impl Into<toml::Value>) -> Result<Self, String> {
        let setting = self.protocol.settings().find(|setting| setting.name == name);
        let setting =
            setting.ok_or_else(|| format!("protocol {} has no {name}", self.protocol.name()))?;
        let names: Vec<String> = (1..=self.n).map(|number| format!("n{number}")).collect();
        setting.read(&mut self, &value.into(), &names)?;
        Ok(self)
    }

    /// The same configuration with fewer nodes, and these sizes of quorums; `None` if some nodes have a role or a data
    /// centre of their own.
    pub fn shrunk(&self, n: u16, r: u16, w: u16) -> Option<Self> {
        let mut config = Self { n, r, w, ..self.clone() };
        let has_roles = self.system.is_some()
            || !self.data_centres.is_empty()
            || self.byzantine > 0
            || self.witnesses > 0
            || self.leader.is_some();
        let own = self.protocol.facts().own.iter().filter_map(|setting| setting.value);
        let fits = own.fold(!has_roles, |fits, value| value(&mut config).shrink(n) && fits);
        fits.then_some(config)
    }

    /// The numbers N, R and W of the quorums that operations wait for; `None` if a leader orders all writes, or any node
    /// can stand in for a replica.
    pub fn quorum_sizes(&self) -> Option<[u16; 3]> {
        (self.protocol.facts().sizes)(self)
    }

    /// The size of the smallest majority.
    pub fn majority(&self) -> u16 {
        self.n / 2 + 1
    }

    /// The durability in effect, which a mutant may weaken.
    fn durability(&self) -> Durability {
        if self.is(ACKS_BEFORE_SYNC) { Durability::AckBeforeSync } else { self.durability }
    }

    /// Whether a node is a Byzantine replica.
    pub(crate) fn is_byzantine(&self, node: NodeId) -> bool {
        node + self.byzantine >= self.n
    }

    /// Whether a node is a witness.
    pub(crate) fn is_witness(&self, node: NodeId) -> bool {
        node + self.witnesses >= self.n
    }

    /// Whether the nodes are symmetric, so that clusters which differ only in node numbers behave the same.
    pub fn nodes_are_alike(&self) -> bool {
        self.protocol.nodes_are_alike()
            && self.byzantine == 0
            && self.witnesses == 0
            && self.leader.is_none()
            && !self.anti_entropy
            && self.contact == Contact::All
            && !self.digests
            && self.system.is_none()
            && self.data_centres.is_empty()
    }

    /// Whether these nodes are a read quorum.
    pub fn is_read_quorum(&self, nodes: NodeSet) -> bool {
        match &self.system {
            None => nodes.len() + u16::from(self.is(READ_QUORUM_OFF_BY_ONE)) >= self.r,
            Some(system) => system.is_read_quorum(nodes.nodes()),
        }
    }

    /// Whether these nodes are a write quorum.
    pub fn is_write_quorum(&self, nodes: NodeSet) -> bool {
        match &self.system {
            None => nodes.len() + u16::from(self.is(WRITE_QUORUM_OFF_BY_ONE)) >= self.w,
            Some(system) => system.is_write_quorum(nodes.nodes()),
        }
    }
}
