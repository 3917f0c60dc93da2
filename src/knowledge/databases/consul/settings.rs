//! The settings of Consul, whose leader orders all writes in a replicated log.

use crate::databases::settings::behaviour::ModeSettings;
use crate::databases::settings::logs::{READ, reads, system, waiting};
use crate::databases::settings::uses::EVERYWHERE;
use crate::databases::settings::{System, Value, Weaker};

pub(super) static CONSUL: System = system(
    "consul",
    "Consul",
    &[reads(&["stale", "default", "consistent"], |_| Value::Word("default"))],
    &[(READ.option, |_| EVERYWHERE)],
    |choice| {
        Ok(waiting(choice).weaker(match choice.word(&READ) {
            "stale" => Some(Weaker::AnyReplica),
            "default" => Some(Weaker::AnyLeader),
            _ => None,
        }))
    },
    "Consul documentation, \"Consensus protocol\", \"Consistency modes\"",
)
.with_modes(&[ModeSettings::write("put", &[])]);
