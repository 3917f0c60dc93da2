//! What several databases share, and what each must provide.

pub(crate) mod files;
pub(crate) mod internals;
pub(crate) mod live;
pub(crate) mod manifests;
mod modes;
pub(crate) mod own;
mod row;
pub(crate) mod settings;
mod started;

pub(crate) use modes::{Access, ModeNames, given, settings_of};
pub(crate) use row::{Compatible, Database, HelperKind, System};
pub(crate) use started::config_in_modes;
