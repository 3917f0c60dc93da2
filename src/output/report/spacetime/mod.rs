//! The space-time diagram of a counterexample: clients and replicas as lanes, messages as arrows, and the value that
//! each replica holds. It only shows messages that serve the operations of the counterexample or change the register.

mod behind;
mod draw;
mod labels;
mod layout;
mod line;
mod logged;
mod scene;

pub(super) use behind::script_story;
pub use behind::{behind, first_story, script_picture};
pub(super) use logged::of_logged_messages;

use quorate_harness::client::{Action, Response};
use quorate_harness::protocol::Key;
use quorate_harness::support::time::{Nanos, show_duration};
use quorate_harness::trace::{OperationSpan, SpaceTime};

use scene::Scene;

/// The style of pictures in their own files.
const STYLE: &str = concat!(include_str!("../style/theme.css"), include_str!("picture.css"));

/// The contents of a space-time diagram.
#[derive(Debug, Clone, Copy)]
pub struct Diagram<'a> {
    /// The recorded run.
    pub drawn: &'a SpaceTime,
    /// The names of the nodes.
    pub names: &'a [String],
    /// The key of the register.
    pub key: Key,
    /// The operations of the counterexample, as indices into the operations of `drawn`, in the order of their letters.
    pub cited: &'a [usize],
}

impl Diagram<'_> {
    /// The diagram as an SVG element, for a page with the style sheet.
    pub(crate) fn element(&self) -> String {
        draw::element(&Scene::new(self)).into_string() + "\n"
    }

    /// The diagram as a self-contained SVG file, with a title and a line of description.
    pub(crate) fn file(&self, title: &str, about: &str) -> String {
        draw::file(&Scene::new(self), STYLE, title, about)
    }
}

/// The operation and its result, such as `read → 3`.
fn told(asked: &OperationSpan) -> String {
    let value = |value: Option<i64>| value.map_or("null".to_owned(), |value| value.to_string());
    let call = match asked.operation.action {
        Action::Read => "read".to_owned(),
        Action::Delete => "delete".to_owned(),
        Action::Write(new) => format!("write {new}"),
        Action::Cas { expected, new } => format!("cas [{}, {new}]", value(expected)),
        Action::Add(new) | Action::Insert(new) => format!("add {new}"),
        Action::Enqueue(new) => format!("enqueue {new}"),
        Action::Dequeue => "dequeue".to_owned(),
        Action::Send(new) => format!("send {new}"),
        Action::Poll(offset) => format!("poll at {offset}"),
        Action::Transact(_)
        | Action::Generate
        | Action::Echo(_)
        | Action::Own { .. }
        | Action::Modelled(_)
        | Action::Lock(_)
        | Action::Call(_) => asked.operation.action.name().to_owned(),
    };
    let came = match asked.ended.as_ref().map(|(_, response)| response) {
        Some(Response::Value(read) | Response::ValueAt(read, _)) => value(*read),
        Some(Response::Answer(answer)) => answer.to_string(),
        Some(Response::Written | Response::WrittenAt(_)) => return call,
        Some(Response::Differs(met)) => format!("found {}", value(*met)),
        Some(Response::Unavailable) => "unavailable".to_owned(),
        Some(Response::Refused) => "refused".to_owned(),
        Some(Response::ConnectionLost) => "connection lost".to_owned(),
        Some(Response::TimedOut) => "timeout".to_owned(),
        Some(Response::Error(error)) => error.name().to_owned(),
        Some(Response::Corrupt(_)) => "no integer".to_owned(),
        None => "?".to_owned(),
    };
    format!("{call} → {came}")
}

fn duration(time: Nanos) -> String {
    show_duration(time).replace("us", "µs")
}

/// A to Z, then A1 to Z1, and so on.
pub(super) fn letter(place: usize) -> String {
    let letter = char::from(b'A' + (place % 26) as u8);
    if place < 26 { letter.to_string() } else { format!("{letter}{}", place / 26) }
}

#[cfg(test)]
mod tests;
