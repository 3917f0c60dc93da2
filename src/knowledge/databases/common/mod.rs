//! What several databases share, and what each must provide.

pub(crate) mod files;
pub mod internals;
pub mod live;
mod modes;
pub mod own;
mod row;
pub mod settings;
mod started;

pub use modes::{Access, ModeNames, given, settings_of};
pub use row::{Compatible, Database, HelperKind, System};
pub use started::config_in_modes;
