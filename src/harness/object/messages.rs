//! Objects that keep messages: queues and logs. Only reading them to their end shows what was lost.

use quorate_checker::Object as Model;

use super::{Call, ObjectKind, ReadAtTheEnd, Returns, Words};
use crate::client::Action;
use crate::promise::Condition;

pub(super) const QUEUE: ObjectKind = ObjectKind {
    calls: &[
        Call::new("enqueue", "enqueue", &["key", "value"], Returns::Nothing),
        Call::new("dequeue", "dequeue", &["key"], Returns::Value),
    ],
    functions: &["dequeue", "enqueue"],
    read: Action::Dequeue,
    write: Action::Enqueue,
    final_reads: ReadAtTheEnd::ToTheEnd,
    model: Model::TotalQueue,
    strongest: Condition::AtLeastOnce,
    words: Words {
        change: Some("an enqueue to the same queue"),
        valid: Some("every acknowledged element was dequeued, and nothing else was"),
        invalid: Some(|some| {
            format!("{some} lost an element, or returned one that was never enqueued")
        }),
        undecided: Some("some queue could not be emptied at the end"),
        ..Words::BASE
    },
    ..ObjectKind::BASE
};

pub(super) const LOG: ObjectKind = ObjectKind {
    calls: &[
        Call::new("send", "send", &["key", "value"], Returns::Offset),
        Call::new("poll", "poll", &["key", "offset"], Returns::Record),
    ],
    functions: &["poll", "send"],
    read: Action::Poll(0),
    write: Action::Send,
    final_reads: ReadAtTheEnd::ToTheEnd,
    model: Model::Log,
    strongest: Condition::Durable,
    words: Words {
        change: Some("a send to the same log"),
        valid: Some("every acknowledged record is in its log, and in order"),
        invalid: Some(|some| format!("{some} lost, changed or reordered a record")),
        undecided: Some("some log could not be read to its end"),
        ..Words::BASE
    },
    ..ObjectKind::BASE
};
