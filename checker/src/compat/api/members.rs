//! Old variants, methods and fields of today's types.

#![expect(non_upper_case_globals, reason = "these constants stand for variants, also in patterns")]

use std::ops::Deref;
use std::sync::{Mutex, PoisonError};

use rustc_hash::FxHashMap;

use crate::model::QueueOp;
use crate::{Anomaly, Consistency, Engine, Format, StreamKey, StreamRegisters, StreamResult};

impl Anomaly {
    #[doc(hidden)]
    #[deprecated = "use `UnwrittenValue`"]
    pub const PhantomValue: Self = Self::UnwrittenValue;
}

impl Consistency {
    #[doc(hidden)]
    #[deprecated = "use `WeaklyRegular`"]
    pub const WeakRegular: Self = Self::WeaklyRegular;
}

impl Engine {
    #[doc(hidden)]
    #[deprecated = "use `BreadthFirst`"]
    pub const Frontier: Self = Self::BreadthFirst;
}

impl Format {
    #[doc(hidden)]
    #[deprecated = "use `JepsenLog`"]
    pub const EtcdLog: Self = Self::JepsenLog;
}

impl QueueOp {
    #[doc(hidden)]
    #[deprecated = "use `DequeueUnknown`"]
    pub const Take: Self = Self::DequeueUnknown;
}

impl StreamRegisters {
    #[doc(hidden)]
    #[deprecated = "use `results`"]
    pub fn standings(&self) -> impl Iterator<Item = StreamResult> + '_ {
        self.results()
    }
}

/// The field `standing` of a [`StreamKey`].
#[derive(Debug)]
pub struct StreamStandingField {
    #[deprecated = "use `result`"]
    pub standing: StreamResult,
}

/// A second field would break the programs that build a `StreamKey` or take one apart, so the old name is reached by
/// dereferencing. That needs a place outside the key to refer to: one for each distinct result that is ever read so.
#[doc(hidden)]
impl Deref for StreamKey {
    type Target = StreamStandingField;

    fn deref(&self) -> &StreamStandingField {
        type Places = FxHashMap<StreamResult, &'static StreamStandingField>;
        static PLACES: Mutex<Option<Places>> = Mutex::new(None);
        let mut places = PLACES.lock().unwrap_or_else(PoisonError::into_inner);
        let place = || &*Box::leak(Box::new(StreamStandingField { standing: self.result }));
        places.get_or_insert_default().entry(self.result).or_insert_with(place)
    }
}
