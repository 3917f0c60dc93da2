//! What several drivers share.

pub(crate) mod hadoop;
pub(crate) mod padding;
pub(crate) mod scram;
pub(crate) mod session;
pub(crate) mod sql;
pub(crate) mod tuning;
