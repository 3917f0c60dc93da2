//! The table of what each fault has cost.

use std::cmp::Reverse;
use std::fmt::Write as _;

use quorate_harness::nemesis::FaultKind;
use quorate_harness::support::sort::StableSort as _;
use quorate_harness::support::time::SECOND;
use quorate_harness::support::wording::counted;
use quorate_runs::judge::{FaultCost, Outage};

const ROWS_MAX: usize = 12;

/// `lost_writes` is the number for the whole run. Without faults, there is only a table if something happened.
pub(super) fn table(costs: &[FaultCost], lost_writes: u64) -> String {
    if costs.is_empty() {
        return String::new();
    }
    let mut shown: Vec<&FaultCost> = costs.iter().collect();
    shown.stable_sort_by_key(|cost| {
        Reverse((
            cost.lost_writes,
            cost.writes.map(Outage::length).max(cost.reads.map(Outage::length)),
        ))
    });
    shown.truncate(ROWS_MAX);
    shown.stable_sort_by_key(|cost| cost.from_ns);
    let head = ["at", "writes down", "reads down", "lost writes", "fault"].map(str::to_owned);
    let row = |cost: &&FaultCost| {
        let [writes, reads] = [cost.writes, cost.reads]
            .map(|outage| outage.map_or_else(|| "no".to_owned(), Outage::text));
        [
            format!("{} s", cost.from_ns / SECOND),
            writes,
            reads,
            cost.lost_writes.map_or_else(|| "unknown".to_owned(), |count| count.to_string()),
            cost.name(),
        ]
    };
    let rows: Vec<[String; 5]> = [head].into_iter().chain(shown.iter().map(row)).collect();
    let widths: [usize; 4] =
        std::array::from_fn(|column| rows.iter().map(|row| row[column].len()).max().unwrap_or(0));
    let mut out = "\n".to_owned();
    for row in &rows {
        for (cell, width) in row.iter().zip(widths) {
            let _ = write!(out, "{cell:>width$}  ");
        }
        let _ = writeln!(out, "{}", row[4]);
    }
    if let more @ 1.. = costs.len() - shown.len() {
        let _ = writeln!(
            out,
            "verdict.json has {} that cost no more.",
            counted(more as u64, "further fault")
        );
    }
    if let other @ 1.. =
        lost_writes.saturating_sub(costs.iter().filter_map(|cost| cost.lost_writes).sum())
    {
        let _ = writeln!(
            out,
            "The table lacks {}, whose fault is unknown.",
            counted(other, "lost write")
        );
    }
    if costs.iter().any(|cost| cost.kind == FaultKind::CRASH.name) {
        out += "Kills after the load only test durability, and are never in this table.\n";
    }
    if lost_writes > 0 {
        out += "A lost write is in the row of its acknowledgement; a later fault may have lost it.\n\
                More may be lost: a write only counts if no later one has hidden its loss.\n";
    }
    out
}
