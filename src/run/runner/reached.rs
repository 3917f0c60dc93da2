//! Counts the lines that the nodes of a workload must log.

use std::collections::BTreeMap;
use std::path::Path;

use quorate_databases::cluster::own_server::MustReach;
use quorate_nodes::hosts::file_name;
use quorate_nodes::world::{LogLine, MERGED_LOG};
use quorate_platform::process::without_colours;
use quorate_workload::Workload;

use super::start::Run;
use crate::support::lines::lines;

impl Run {
    /// How often the nodes have logged each line of `must_reach`, by its name.
    pub(crate) fn count_reached(&self, workload: &Workload, dir: &Path) -> BTreeMap<String, u64> {
        let wanted = workload.must_reach();
        let nodes: Vec<String> =
            (0..workload.config.n).map(|id| file_name(&workload.node_names, id)).collect();
        let first_fault = |one: &MustReach| {
            let of_kind = self.faults.iter().filter(|fault| Some(fault.kind.name) == one.after);
            of_kind.map(|fault| fault.from).min()
        };
        let mut counts: Vec<_> = wanted.iter().map(|one| (one, first_fault(one), 0)).collect();
        for line in lines(&dir.join(MERGED_LOG)).take_while(|_| !wanted.is_empty()) {
            let of_node = |line: &LogLine<'_>| nodes.iter().any(|node| node == line.source);
            let Some(LogLine { at, text, .. }) = LogLine::parse(&line).filter(of_node) else {
                continue;
            };
            let text = without_colours(text);
            for (one, first_fault, count) in &mut counts {
                let is_due = one.after.is_none() || first_fault.is_some() && at >= *first_fault;
                *count += u64::from(is_due && one.is_in(&text));
            }
        }
        counts.into_iter().map(|(one, _, count)| (one.name.to_owned(), count)).collect()
    }
}
