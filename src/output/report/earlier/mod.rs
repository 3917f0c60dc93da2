//! Results in the shapes that earlier releases printed and stored.

pub(crate) mod json;
pub(crate) mod run;
