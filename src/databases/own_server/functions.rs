//! What the templates and the client programs of the user call an operation, and what their reads return.

use std::borrow::Cow;
use std::collections::BTreeSet;

use quorate_checker::Datum;
use quorate_harness::client::{Action, Corrupt, KnownError, Operation, Response, StoredValue};
use quorate_harness::object::{Call, Returns, register_value};
use quorate_harness::protocol::Object;
use quorate_harness::support::text::without_middle;
use quorate_harness::support::warnings::warn;
use serde_json::Value as Json;

use crate::cluster::secrets::{hidden_in, restored_in};
use crate::cluster::spec::ClusterSpec;

pub const CAS: &str = "cas";
pub const DELETE: &str = "delete";
/// A compare-and-set that expects no key has a template of its own.
pub const CREATE: &str = "create";
/// Without this operation, Quorate is the resource that a lease protects.
pub const FENCED_WRITE: &str = "fenced_write";

pub static NOT_FOUND: KnownError =
    KnownError::info("", "not-found", "the delete may have been recorded");

/// The objects that an operation alone offers, each with the names of its change and of its read. Lists show most, so they come first.
pub const OBJECTS: [(Object, &str, &str); 3] = [
    (Object::List, "append", "read_list"),
    (Object::Counter, "increment", "read_counter"),
    (Object::Set, "add", "read_set"),
];

/// The operations that a workload can offer besides reads and writes.
pub fn further() -> impl Iterator<Item = &'static str> {
    [CAS, DELETE].into_iter().chain(OBJECTS.map(|(_, change, _)| change))
}

/// The same, and those that only an object in `objects` may have.
pub fn optional() -> impl Iterator<Item = &'static str> {
    further().chain([FENCED_WRITE])
}

/// The names of all operations of all objects.
pub fn all_names() -> impl Iterator<Item = &'static str> {
    let calls =
        Object::ALL.into_iter().flat_map(|object| object.kind().calls).chain(Call::OF_SINGLE_LIST);
    calls.map(|call| call.name).chain([CREATE])
}

/// The operation that changes an object; `None` for a register, and for what is built from registers.
pub fn change_of(object: Object) -> Option<&'static str> {
    OBJECTS.iter().find(|(own, ..)| *own == object).map(|(_, change, _)| *change)
}

/// Whether a delete has found no key, perhaps because an earlier attempt has removed it. Another would fare no better.
pub fn has_found_no_key(response: &Response) -> bool {
    *response == Response::REJECTED || response.is_error(&NOT_FOUND)
}

/// An operation as templates and client programs get it.
#[derive(Debug, Clone)]
pub struct Message {
    pub name: &'static str,
    pub arguments: Vec<(&'static str, Json)>,
    /// `None` for an operation of a rule of the user.
    pub call: Option<&'static Call>,
}

impl Message {
    /// `None` if the object of these clients has no such operation.
    pub fn of(spec: &ClusterSpec, operation: Operation) -> Option<Self> {
        if let Action::Own { operation: place, value } = operation.action {
            let name = spec.server.as_ref()?.additions.rule.as_ref()?.operations.get(place)?;
            return Some(Self {
                name,
                arguments: vec![("key", operation.key.into()), ("value", value.into())],
                call: None,
            });
        }
        let object = spec.clients.object;
        let is_single = object == Object::List && spec.stated(object).is_none();
        let call = Call::find(
            if is_single { Call::OF_SINGLE_LIST } else { object.kind().calls },
            operation.action,
        )?;
        let mut arguments = call.arguments_of(object, operation);
        // A choice of the user's own operation may equal a secret. Only the store and the model get that.
        for (_, argument) in &mut arguments {
            if let Cow::Owned(restored) = restored_in(argument, spec.secrets.mask()) {
                *argument = restored;
            }
        }
        Some(Self { name: call.name, arguments, call: Some(call) })
    }

    pub fn returns(&self) -> Returns {
        self.call.map_or(Returns::Anything, |call| call.returns)
    }

    pub fn may_be_rejected(&self) -> bool {
        self.call.is_some_and(|call| call.may_be_rejected)
    }

    /// The response if it has returned this; `None` if that has the wrong form. An array is a list of siblings if the store
    /// keeps them, and null among them is a delete.
    pub fn response(
        &self,
        spec: &ClusterSpec,
        operation: Operation,
        result: &Json,
    ) -> Option<Response> {
        let object = spec.clients.object;
        // The history gets this. Results are only compared with each other, or with those of a model that hides them alike.
        let result = &*hidden_in(result, spec.secrets.mask());
        match (self.call, result) {
            (None, _) => {
                return Some(Response::Answer(Box::new(
                    serde_json::from_value(result.clone()).ok()?,
                )));
            }
            (_, Json::Array(all)) if operation.action == Action::Read && spec.keeps_siblings() => {
                return Some(Response::elements(
                    all.iter().filter_map(register_value).collect(),
                    None,
                ));
            }
            (_, Json::Array(_))
                if (object, operation.action) == (Object::Register, Action::Read) =>
            {
                warn(
                    "a read has returned an array; if these are siblings, declare versions = \"vector-clocks\" in [server.quorums]",
                );
            }
            _ => {}
        }
        self.returns().response(object, operation, result)
    }

    /// The response to an answer in which no result can be found. The operation may have taken effect.
    pub fn malformed(&self, text: &str) -> Response {
        static MALFORMED: KnownError =
            KnownError::info("", KnownError::MALFORMED, "the answer has no result");
        self.unexpected(&MALFORMED, text)
    }

    /// The response to a result in the wrong form.
    pub fn wrong_form(&self, text: &str) -> Response {
        self.unexpected(&KnownError::WRONG_FORM, text)
    }

    fn unexpected(&self, error: &'static KnownError, text: &str) -> Response {
        /// The expected form must fit into the text of the error, too.
        const QUOTED_MAX: usize = 110;
        let (name, form) = (self.name, self.returns().form());
        let text = without_middle(text, QUOTED_MAX);
        Response::error(
            error.with_text(&format!("{text} (expected as the result of `{name}`: {form})")),
        )
    }
}

/// The distinct values that such a read has returned; `None` if it has failed.
pub fn siblings_in(response: &Response) -> Option<Vec<StoredValue>> {
    let all: BTreeSet<StoredValue> = match response {
        Response::Value(value) | Response::ValueAt(value, _) => {
            value.map(StoredValue::Integer).into_iter().collect()
        }
        Response::Answer(answer) => {
            let Datum::List(all) = &**answer else { return None };
            let integer =
                |datum: &Datum| if let Datum::Int(value) = datum { Some(*value) } else { None };
            all.iter().filter_map(integer).map(StoredValue::Integer).collect()
        }
        Response::Corrupt(corrupt) => match &**corrupt {
            Corrupt::Value(text, _) => [StoredValue::Corrupt(text.clone())].into(),
            Corrupt::Elements(all, _) => all.iter().cloned().collect(),
            Corrupt::Differs(_) => return None,
        },
        _ => return None,
    };
    Some(all.into_iter().collect())
}

/// A compare-and-set was rejected without the value that it found.
pub static DIFFERS: KnownError =
    KnownError::fail("", KnownError::UNEXPLAINED, "the register held another value");
