//! Formats the lines of scripts.

use super::line::{ScriptLine, Which};
use super::script::Names;
use crate::client::{Action, Operation};
use crate::protocol::Timer;
use crate::support::time::exact_duration;

impl ScriptLine {
    pub(super) fn show(&self, names: Names<'_>) -> String {
        match self {
            Self::Clients(clients) => format!("clients {}", clients.join(" ")),
            Self::Begin { client, operation, node, later } => {
                let later = if *later { " later" } else { "" };
                format!("{client}: {} at {}{later}", show_operation(operation), names.show(*node))
            }
            Self::Arrive { client, number } => format!("arrive {}{client}", show_ordinal(*number)),
            Self::Answer { client } => format!("answer {client}"),
            Self::Disconnect { client } => format!("disconnect {client}"),
            Self::Carry { fate, which, from, to } => {
                let to: Vec<String> = to.iter().map(|node| names.show(*node)).collect();
                let (fate, from) = (fate.name(), names.show(*from));
                format!("{fate} {}{from} -> {}", which.show(), to.join(", "))
            }
            Self::Sync { nodes, once } => {
                let once = if *once { " once" } else { "" };
                format!("sync {}{once}", names.list(nodes))
            }
            Self::Timer { node, timer } => match timer {
                None => format!("timer {}", names.show(*node)),
                Some(Timer { kind, number }) => {
                    format!("timer {} {kind}:{number}", names.show(*node))
                }
            },
            Self::Crash { nodes, lose_unsynced } => {
                let losing = if *lose_unsynced { " losing unsynced" } else { "" };
                format!("crash {}{losing}", names.list(nodes))
            }
            Self::Wipe(nodes) => format!("wipe {}", names.list(nodes)),
            Self::Restart(nodes) => format!("restart {}", names.list(nodes)),
            Self::SetClock { node, offset } => {
                let sign = if *offset < 0 { '-' } else { '+' };
                let ahead = exact_duration(offset.unsigned_abs());
                format!("clock {} {sign}{ahead}", names.show(*node))
            }
            Self::Settle(nodes) => format!("settle {}", names.list(nodes)),
            Self::GiveUp { client } => format!("give up {client}"),
            Self::Wait(time) => format!("wait {}", exact_duration(*time)),
            Self::Pace(time) => format!("pace {}", exact_duration(*time)),
            Self::Timeout(time) => format!("timeout {}", exact_duration(*time)),
        }
    }
}

impl Which {
    fn show(&self) -> String {
        let number = self.number.map_or("all ".to_owned(), show_ordinal);
        let kind = self.kind.as_ref().map_or_default(|kind| format!("{kind} "));
        number + &kind
    }
}

/// Formats an operation without its node. The first register is omitted.
fn show_operation(operation: &Operation) -> String {
    let key = |preposition: &str| match operation.key {
        0 => String::new(),
        key => format!("{preposition} x{key}"),
    };
    match operation.action {
        Action::Read => format!("read{}", key("")),
        Action::Delete => format!("delete{}", key("")),
        Action::Write(value) => format!("write {value}{}", key(" to")),
        Action::Cas { expected: None, new } => format!("cas nothing -> {new}{}", key(" on")),
        Action::Cas { expected: Some(expected), new } => {
            format!("cas {expected} -> {new}{}", key(" on"))
        }
        Action::Add(value) => format!("add {value}{}", key(" to")),
        Action::Insert(value) => format!("insert {value}{}", key(" into")),
        Action::Enqueue(value) => format!("enqueue {value}{}", key(" to")),
        Action::Dequeue => format!("dequeue{}", key(" from")),
        Action::Send(value) => format!("send {value}{}", key(" to")),
        Action::Poll(offset) => format!("poll {offset}{}", key(" from")),
        // No protocol has these, so no script does.
        Action::Transact(_)
        | Action::Modelled(_)
        | Action::Generate
        | Action::Echo(_)
        | Action::Own { .. }
        | Action::Lock(_)
        | Action::Call(_) => operation.action.name().to_owned(),
    }
}

/// An ordinal such as `2nd `; empty for 1.
fn show_ordinal(number: usize) -> String {
    let ending = match (number % 10, number % 100) {
        _ if number == 1 => return String::new(),
        (1, tens) if tens != 11 => "st",
        (2, tens) if tens != 12 => "nd",
        (3, tens) if tens != 13 => "rd",
        _ => "th",
    };
    format!("{number}{ending} ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scheduler::Script;

    #[test]
    fn every_line_that_is_written_can_be_read() {
        let names = ["A".to_owned()];
        let actions = [
            Action::Read,
            Action::Write(1),
            Action::Cas { expected: None, new: 1 },
            Action::Cas { expected: Some(1), new: 2 },
            Action::Add(-1),
            Action::Insert(1),
            Action::Enqueue(1),
            Action::Dequeue,
            Action::Send(1),
            Action::Poll(0),
        ];
        let operations = actions.iter().flat_map(|action| {
            [0, 2].map(|key| ScriptLine::Begin {
                client: "c".to_owned(),
                operation: Operation { key, action: *action },
                node: 0,
                later: key > 0,
            })
        });
        let script = Script::of_lines(operations, &names);
        assert_eq!(Script::parse(script.text(), &names), Ok(script));
    }

    #[test]
    fn wiped_nodes_are_faults() {
        assert!(ScriptLine::Wipe(vec![0]).is_fault());
    }
}
