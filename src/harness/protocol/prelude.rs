//! The imports that most protocols need.

pub(super) use super::machine::{Context, Machine, NodeContext, RecordId, Timer};
pub(super) use super::message::{ClientReply, ClientRequest, Object, Request, RequestId};
pub(super) use super::mutant::{self, mutants};
pub(super) use super::phases::{Gathered, Next, Phase, Phased, Phases};
pub(super) use super::promise::{
    Condition, Hazards, Impossible, Pair, Promise, Survived, by_highest_version, check_size,
    count_versions, eventually, majorities_survive, missed_reads, missed_writes, quorums_survive,
    reads_meet_writes, reads_repeat, usual_weaknesses, writes_meet_writes,
};
pub(super) use super::registry::ProtocolInfo;
pub(super) use super::replica::{RegisterState, Registers};
pub(super) use super::setting::{Setting, settings, words};
pub(super) use super::version::{Stored, Version};
pub(super) use super::versioned::Versions;
pub(super) use super::{
    ByzantineReplies, Configuration, Contact, Durability, Key, MissingValue, NodeId, NodeSet,
    Protocol, Reads, Value,
};
pub(super) use crate::quorum::Weaknesses;
pub(super) use crate::support::time::Nanos;
