//! Services with a single function, as in Maelstrom's first workloads.

use quorate_checker::Object as Model;

use super::{Call, Draw, ObjectKind, Returns};
use crate::client::Action;
use crate::promise::Condition;

pub(super) const ID_GENERATOR: ObjectKind = ObjectKind {
    calls: &[Call::new("generate", "generate", &[], Returns::Anything)],
    functions: &["generate"],
    read: Action::Generate,
    write: |_| Action::Generate,
    draw: Draw::Action(|_| Action::Generate),
    // A request names no generator, so all identifiers must differ.
    keys: 1,
    model: Model::UniqueIds,
    strongest: Condition::Correct,
    is_per_node: true,
    ..ObjectKind::BASE
};

pub(super) const ECHO: ObjectKind = ObjectKind {
    calls: &[Call::new("echo", "echo", &["value"], Returns::Anything)],
    functions: &["echo"],
    read: Action::Echo(0),
    write: Action::Echo,
    model: Model::Echo,
    strongest: Condition::Correct,
    is_per_node: true,
    ..ObjectKind::BASE
};
