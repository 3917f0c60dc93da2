//! What several databases share, and what each must provide.

pub(crate) mod files;
pub(crate) mod live;
mod modes;
mod row;
pub(crate) mod settings;

pub(crate) use modes::{Access, ModeNames, config_in_modes, given, settings_of};
pub(crate) use row::{Database, Server};
