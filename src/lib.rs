//! Quorate: does this quorum configuration really give the consistency it promises?
//!
//! Quorate runs concurrent clients against a quorum-replicated register store while a nemesis injects faults, records
//! every operation, and checks whether the history is consistent with what the configuration guarantees.
//!
//! ```
//! use quorate::rng::Seed;
//! use quorate::workload::File;
//!
//! let text = "[cluster]\nnodes = 3\nr = 2\nw = 2\n[clients]\nops = 100\n";
//! let workload = File::parse("majority.toml".as_ref(), text)?.resolve()?;
//! let run = quorate::run::simulate(&workload, Seed(1), None, &mut |_| true)?;
//! assert!(!run.history.keys.is_empty());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Where to start
//!
//! | to | use |
//! |---|---|
//! | describe an experiment | [`workload::File`], [`workload::Overrides`], [`workload::Workload`], [`workload::Expectation`] |
//! | run it in the simulator | [`run::simulate`], [`rng::Seed`], [`run::Run`] |
//! | test a store of your own | [`client::Client`], [`client::Request`], [`client::Response`], [`world::live::ExternalStore`], [`run::run_in`] |
//! | inject faults into it | [`world::World`], [`nemesis::FaultAction`], [`nemesis::FaultKind`] |
//! | judge a run | [`judge::judge`], [`judge::Judged`], [`judge::Headline`] |
//! | read a stored run | [`store::RunDir`], [`report::VerdictFile`] |
//! | ask what a database guarantees | [`deployment::Options`], [`deployment::Deployment`], [`deployment::Review`], [`deployment::Requirements`] |
//! | ask what a protocol guarantees | [`protocol::Configuration`], [`promise::promise`], [`promise::Condition`], [`promise::Hazards`] |
//! | analyse a quorum system | [`quorum::ReadWriteSystem`], [`quorum::Formula`] |
//!
//! Histories, the checker and certificates are in the crate `quorate-checker`, which does not depend on this one. The
//! other items below are what the command line is made of. They stay available, but few programs need them.

// `ARCHITECTURE.md` describes the internal crates. The public modules are views of them.

pub mod cli;
#[doc(hidden)]
pub mod compat;

#[doc(inline)]
pub use compat::paths::*;
#[doc(hidden)]
pub use quorate_platform::memory::limit_arenas;
