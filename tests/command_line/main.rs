//! The command line: exit codes, output, errors, and files left on disk.

mod agreement;
mod bad_workloads;
mod campaigns;
mod conditions;
mod data_centres;
#[cfg(unix)]
mod examples;
mod explain;
mod histories;
#[cfg(unix)]
mod interrupted;
#[cfg(unix)]
mod limits;
#[cfg(unix)]
mod nightly;
mod objects;
mod options;
mod proofs;
#[cfg(unix)]
mod recipes;
#[cfg(unix)]
mod releases;
mod runs;
mod shell;
mod transactions;
mod untested;
mod widths;
mod workloads;

use shell::{Called, Shell, project};
