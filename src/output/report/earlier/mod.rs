//! Results in the shapes that earlier releases printed and stored.

pub mod json;
pub mod run;
