//! The table of objects: everything that the readers, messages and options of the command line know of each model.

use super::erased::ModelHistory;
use super::{HistoryOptions, Model, Object};
use crate::datum::Datum;
use crate::error::ReadError;
use crate::event::{Event, EventKind};
use crate::named::converted_by_name;
use crate::plain::Batches;

/// How the history of an object is read and checked.
#[derive(Clone, Copy)]
pub(crate) enum Kind {
    /// By its [`Model`].
    Model(fn(&HistoryOptions, Batches) -> Result<ModelHistory, ReadError>),
    Registers,
    /// Transactions on lists.
    Lists,
    /// Transactions on registers.
    MultiRegister,
    Logs,
    TotalQueues,
    /// By the [program](HistoryOptions::program) of the options.
    Program,
}

/// What is known of an object besides its model.
pub(super) struct Row {
    pub(super) aliases: &'static [&'static str],
    pub(super) about: &'static str,
    pub(super) functions: &'static [&'static str],
    pub(super) fits: fn(&Event) -> bool,
    pub(super) kind: Kind,
}

/// Defines [`Object`](super::Object) from a table.
macro_rules! objects {
    ($(
        $object:ident: $name:literal $(| $alias:literal)*, $about:literal, [$($function:literal),*]
        $(if $fits:expr)? => $kind:expr;
    )+) => {
        named! {
            /// The type of object that a history is about.
            #[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
            #[serde(into = "&'static str", try_from = "String")]
            pub enum Object {
                $(#[doc = concat!($about, ".")] $object = $name,)+
            }
        }

        impl Object {
            fn row(self) -> &'static object::Row {
                const ROWS: [object::Row; Object::ALL.len()] = [$(object::Row {
                    aliases: &[$($alias),*],
                    about: $about,
                    functions: &[$($function),*],
                    fits: object::first_of!($($fits,)? |_| true),
                    kind: $kind,
                }),+];
                &ROWS[self as usize]
            }
        }
    };
}

macro_rules! first_of {
    ($first:expr $(, $other:expr)*) => {
        $first
    };
}

pub(super) use first_of;
pub(super) use objects;

impl Object {
    /// Other names: those of Jepsen and Knossos.
    pub fn aliases(self) -> &'static [&'static str] {
        self.row().aliases
    }

    /// A short description.
    pub fn about(self) -> &'static str {
        self.row().about
    }

    /// The names of the functions.
    pub fn functions(self) -> &'static [&'static str] {
        self.row().functions
    }

    /// Whether the object has the function of this event and, if several objects share it, returns such results.
    pub(crate) fn fits(self, event: &Event) -> bool {
        self.functions().contains(&&*event.f) && (self.row().fits)(event)
    }

    /// Whether it is checked by a rule of its own, which is weaker than linearizability.
    pub fn has_own_rule(self) -> bool {
        matches!(self, Self::Bank | Self::Log | Self::TotalQueue)
    }

    /// How its history is read.
    pub(crate) fn kind(self) -> Kind {
        self.row().kind
    }
}

converted_by_name!(Object, "model");

/// Reads the history of an object that always starts in the same state.
pub(super) fn read_empty<M>(
    model: M,
    reading: &HistoryOptions,
    batches: Batches,
) -> Result<ModelHistory, ReadError>
where
    M: Model<Op: Send + Sync + 'static> + Send + Sync + 'static,
{
    reading.no_initial()?;
    ModelHistory::read(model, batches)
}

/// Whether an event is not the result of a read, or one that `fits`.
pub(super) fn reads(event: &Event, fits: fn(&Datum) -> bool) -> bool {
    event.kind != EventKind::Ok || event.f != "read" || fits(&event.value)
}

/// Whether a transaction may access objects of this type: appends and reads of lists indicate lists, writes and reads
/// of single values registers, sends and polls logs.
pub(super) fn accesses(event: &Event, object: Object) -> bool {
    let of_step = |step: &Datum| {
        let Datum::List(parts) = step else { return Some(Object::MultiRegister) };
        match (parts.first().and_then(Datum::as_function), parts.get(2)) {
            (Some("send" | "poll"), _) => Some(Object::Log),
            (Some("w" | "write"), _) => Some(Object::MultiRegister),
            (Some("append" | "a"), _) | (_, Some(Datum::List(_))) => Some(Object::ListAppend),
            (Some("r" | "read"), Some(Datum::Nil) | None) => None,
            _ => Some(Object::MultiRegister),
        }
    };
    let found = match &event.value {
        Datum::List(steps) => steps.iter().find_map(of_step),
        _ => Some(Object::MultiRegister),
    };
    event.f != "txn" || found.is_none_or(|found| found == object)
}
