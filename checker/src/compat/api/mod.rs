//! The Rust interface of release dff405d. Each module of the crate re-exports its old names from here.

#![expect(deprecated, reason = "old names refer to each other")]

pub mod displaced;
mod ladder;
mod members;

pub use members::StreamStandingField;

/// Old names at the root of the crate.
pub(crate) mod root {
    pub use super::ladder::{Breach, Footing, Standing, explain_breach, ladder};

    #[doc(hidden)]
    #[deprecated = "use `KeyFilter`"]
    pub type Only = crate::KeyFilter;

    #[doc(hidden)]
    #[deprecated = "use `HistoryOptions`"]
    pub type Reading = crate::HistoryOptions;

    #[doc(hidden)]
    #[deprecated = "use `LoadedHistory`"]
    pub type Recorded = crate::LoadedHistory;

    #[doc(hidden)]
    #[deprecated = "use `RegisterOptions`"]
    pub type Rules = crate::RegisterOptions;

    #[doc(hidden)]
    #[deprecated = "use `Consistency`"]
    pub type Rung = crate::Consistency;

    #[doc(hidden)]
    #[deprecated = "use `RegisterEvent`"]
    pub type StreamAct = crate::RegisterEvent;

    #[doc(hidden)]
    #[deprecated = "use `StreamResult`"]
    pub type StreamStanding = crate::StreamResult;
}

/// Old names in `model`.
pub(crate) mod model {
    #[doc(hidden)]
    #[deprecated = "use `MicroOp`"]
    pub type Micro = crate::model::MicroOp;
}
