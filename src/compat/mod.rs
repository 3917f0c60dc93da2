//! What earlier releases offered.
//!
//! `api` has the public paths, and sits on top of all other modules. The other files map old names and formats to
//! today's. They only use `support`, so any module may use them.

pub mod api;
pub(crate) mod database;
pub(crate) mod interned;
pub(crate) mod json;
pub(crate) mod names;
pub(crate) mod release;
pub(crate) mod run;
