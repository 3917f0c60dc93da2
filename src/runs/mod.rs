//! One run: executing it, recording its history, judging it and storing it.

pub(crate) mod judge;
pub(crate) mod life;
pub mod record;
pub(crate) mod run;
pub(crate) mod source;
pub mod store;
pub mod timing;
pub(crate) mod trace;
pub(crate) mod verdict;
