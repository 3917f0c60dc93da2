//! Services with a single function, as in Maelstrom's first workloads.

use quorate_checker::Object as Model;

use super::{Draw, ObjectKind};
use crate::client::Action;
use crate::promise::Condition;

pub(super) const ID_GENERATOR: ObjectKind = ObjectKind {
    functions: &["generate"],
    read: Action::Generate,
    write: |_| Action::Generate,
    draw: Draw::Action(|_| Action::Generate),
    model: Model::UniqueIds,
    strongest: Condition::Correct,
    is_per_node: true,
    ..ObjectKind::BASE
};

pub(super) const ECHO: ObjectKind = ObjectKind {
    functions: &["echo"],
    read: Action::Echo(0),
    write: Action::Echo,
    model: Model::Echo,
    strongest: Condition::Correct,
    is_per_node: true,
    ..ObjectKind::BASE
};
