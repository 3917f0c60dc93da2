//! What several databases share, and what each must provide.

pub(crate) mod files;
pub(crate) mod internals;
pub mod live;
mod modes;
pub(crate) mod own;
mod row;
pub mod settings;
mod started;

pub(crate) use modes::given;
pub use modes::{Access, ModeNames, settings_of};
pub use row::System;
pub(crate) use row::{Compatible, Database, HelperKind};
pub(crate) use started::config_in_modes;
