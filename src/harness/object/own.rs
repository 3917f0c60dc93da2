//! How the operations of an object that a workload declares are drawn and sent.

use quorate_checker::{Datum, Object as Model};
use rand::RngExt as _;

use super::{Call, Draw, Drawn, ObjectKind, Returns, Words};
use crate::client::{Action, OwnAction};
use crate::protocol::{OwnFunction, OwnObject, Value};
use crate::support::interned;
use crate::support::rng::Rng;

fn kind_of(&OwnObject { functions, ref text, .. }: &OwnObject) -> ObjectKind {
    let call = |function: &OwnFunction| {
        let names = function.arguments.iter().map(|(name, _)| *name);
        let fields = Vec::from_iter(["key"].into_iter().chain(names));
        let fields = interned::value(&fields.join(" "), fields).as_slice();
        let returns = if function.reads { Returns::OfOwnRead } else { Returns::OfOwnChange };
        let call = Call::new(function.name, function.name, fields, returns);
        if function.reads { call } else { call.rejectable() }
    };
    // The final reads should show all that there is, as a read without arguments does.
    let reads = functions.iter().filter(|function| function.reads);
    let read = reads.min_by_key(|function| function.arguments.len()).expect("`new` has found one");
    ObjectKind {
        calls: interned::value(text, Vec::from_iter(functions.iter().map(call))).as_slice(),
        read: Action::Modelled(OwnAction { function: read, seed: 0, unique: 0 }),
        draw: Draw::Own(functions),
        // This keeps states small, and few operations of unknown outcome on each key.
        ops_per_key: Some(200),
        recovery_value: ObjectKind::BASE.recovery_value,
        model: Model::Own,
        words: Words { noun: Some("key"), ..Words::BASE },
        ..ObjectKind::INVARIANT
    }
}

impl OwnObject {
    /// `None` unless one of the functions reads, and one does not.
    pub fn new(
        (name, model): (&'static str, String),
        functions: &'static [OwnFunction],
        declared: toml::Table,
    ) -> Option<Self> {
        let has = |reads: bool| functions.iter().any(|function| function.reads == reads);
        let text = format!("{name}\n{declared}\n{functions:?}");
        (has(true) && has(false)).then_some(Self { name, model, functions, declared, text })
    }

    pub(super) fn kind(&self) -> &'static ObjectKind {
        interned::made(&self.text, || kind_of(self))
    }

    /// Its first operation that changes it, with this as its unique value.
    pub(super) fn change(&self, value: Value) -> Action {
        let function = self.functions.iter().find(|function| !function.reads);
        let (function, unique) = (function.expect("`new` has found one"), value as u32);
        Action::Modelled(OwnAction { function, seed: unique, unique })
    }

    /// Each of its functions with some argument.
    pub fn samples(&self) -> impl Iterator<Item = (&'static str, Datum)> {
        let sample = |function| OwnAction { function, seed: 0, unique: 1 };
        self.functions.iter().map(move |function| (function.name, sample(function).argument()))
    }
}

impl OwnAction {
    /// Draws one of the functions that read, or one of the others.
    pub(crate) fn draw(
        functions: &'static [OwnFunction],
        reads: bool,
        drawn: &mut Drawn,
        rng: &mut Rng,
    ) -> Self {
        let fitting: Vec<_> = functions.iter().filter(|function| function.reads == reads).collect();
        let function = fitting[rng.random_range(0..fitting.len())];
        Self { function, seed: rng.random(), unique: drawn.unique() as u32 }
    }
}
