//! What earlier releases offered.
//!
//! `api` has the public paths, and sits on top of all other modules. The other files map old names and formats to
//! today's. They only use `support`, so any module may use them.

pub mod api;
pub mod database;
pub mod interned;
pub mod json;
pub mod names;
pub mod outputs;
pub mod release;
pub mod run;
