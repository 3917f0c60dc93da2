//! Only final reads show whether replicas converge, and measured runs have none. So a configuration that guarantees
//! convergence gets one more run, which is checked but not measured.

use quorate_checker::{Budget, Cancel, Consistency};

use super::{Backend, Cell};
use crate::judge::summarize_with_grounds;
use crate::rng::Seed;
use crate::run::RunError;
use crate::workload::Workload;

/// Adds the result of that run to each cell that needs one.
pub(super) fn test(
    backend: &Backend,
    workloads: &[Workload],
    seed: Seed,
    cancel: Cancel,
    cells: &mut [Cell],
) -> Result<(), RunError> {
    let is_needed = |workload: &Workload| {
        let guaranteed = workload.promise().condition.consistencies();
        !workload.clients.final_reads && guaranteed.contains(&Consistency::Convergence)
    };
    let (cells, mut workloads): (Vec<&mut Cell>, Vec<Workload>) = (cells.iter_mut().zip(workloads))
        .filter(|(_, workload)| is_needed(workload))
        .map(|(cell, workload)| (cell, workload.clone()))
        .unzip();
    for workload in &mut workloads {
        workload.clients.final_reads = true;
    }
    let budget = Budget { cancel, ..Budget::GENEROUS };
    let check = |place: usize, run| summarize_with_grounds(&workloads[place], run, budget);
    let checked = backend.round(&workloads, seed, 0, cancel, &|| !cancel.is_requested(), &check)?;
    for (cell, (summary, assessment)) in cells.into_iter().zip(checked.into_iter().flatten()) {
        cell.measured.add_settled(summary, assessment);
    }
    Ok(())
}
