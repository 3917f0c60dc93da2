//! Counts the lines that the nodes of a workload must log.

use std::path::Path;

use quorate_databases::cluster::own_server::MustReach;
use quorate_harness::support::text::without_middle;
use quorate_nodes::hosts::file_name;
use quorate_nodes::world::{LogLine, MERGED_LOG};
use quorate_platform::process::without_colours;
use quorate_workload::Workload;

use super::start::Run;
use crate::support::fit::fit_line;
use crate::support::lines::lines;

const QUOTE_MAX: usize = 100;

impl Run {
    /// Adds how often the nodes have logged each line of `must_reach`, and the first line that has matched.
    pub(crate) fn count_reached(&mut self, workload: &Workload, dir: &Path) {
        let wanted = workload.must_reach();
        let mask = workload.mask();
        let nodes: Vec<String> =
            (0..workload.config.n).map(|id| file_name(&workload.node_names, id)).collect();
        let first_fault = |one: &MustReach| {
            let of_kind = self.faults.iter().filter(|fault| Some(fault.kind.name) == one.after);
            of_kind.map(|fault| fault.from).min()
        };
        let mut counts: Vec<_> = wanted.iter().map(|one| (one, first_fault(one), 0)).collect();
        for line in lines(&dir.join(MERGED_LOG)).take_while(|_| !wanted.is_empty()) {
            let of_node = |line: &LogLine<'_>| nodes.iter().any(|node| node == line.source);
            let Some(LogLine { at, source, text }) = LogLine::parse(&line).filter(of_node) else {
                continue;
            };
            let text = without_colours(&mask.restore(text));
            for (one, first_fault, count) in &mut counts {
                let is_due = one.after.is_none() || first_fault.is_some() && at >= *first_fault;
                if is_due && one.is_in(&text) {
                    *count += 1;
                    self.evidence.first_reached.entry(one.name.to_owned()).or_insert_with(|| {
                        let quoted = without_middle(mask.text(&text).trim(), QUOTE_MAX);
                        format!("{source} logged `{}`", fit_line(&quoted).replace('`', "'"))
                    });
                }
            }
        }
        self.evidence.reached =
            counts.into_iter().map(|(one, _, count)| (one.name.to_owned(), count)).collect();
    }
}
