//! The public modules: those that `quorate-runs` lists, and those that need drivers, output or the command line.

pub use quorate_runs::compat::api::paths::*;

pub mod report;

/// Export of histories for external tools: as CSV, as Parquet, and as trace events.
pub mod export {
    pub use quorate_output::export::{OperationsTable, TableError, write_trace_events};
    #[cfg(feature = "parquet")]
    pub use quorate_output::export::{ParquetTable, ParquetTableError};
}

/// A local, read-only website of the runs in a store: a list, run pages, comparisons, reports, archives, and runs in
/// progress.
pub mod serve {
    pub use quorate_output::serve::Serving;
}

/// Real databases: how to find, start and query each, and what it guarantees.
pub mod systems {
    pub use quorate_drivers::compat::{SYSTEMS, named};
    pub use quorate_runs::compat::api::paths::systems::*;
}

/// Workloads: which cluster runs, what clients do, which faults are injected, and the expected outcome.
pub mod workload {
    pub use crate::cli::builtin::BuiltIn;
    pub use quorate_runs::compat::api::paths::workload::*;
}
