//! The list of systems that the releases offered. It is a constant, so it is filled from the table at compile time.

use quorate_knowledge::compat::api::system::{System, SystemView};

use crate::SYSTEMS as ROWS;

/// An array, and how much of it is filled.
const STARTABLE: ([SystemView; ROWS.len()], usize) = {
    let (mut views, mut count) = ([SystemView::usual(ROWS[0]); ROWS.len()], 0);
    let mut rows = ROWS;
    while let [row, later @ ..] = rows {
        if row.lifecycle.is_some() {
            views[count] = SystemView::usual(row);
            count += 1;
        }
        rows = later;
    }
    (views, count)
};

/// All systems that Quorate can start.
pub const SYSTEMS: &[&dyn System] = &{
    const VIEWS: &[SystemView] = &STARTABLE.0;
    let mut all: [&dyn System; STARTABLE.1] = [&VIEWS[0]; STARTABLE.1];
    let mut index = 0;
    while index < all.len() {
        all[index] = &VIEWS[index];
        index += 1;
    }
    all
};

/// Finds a system by name, in any letter case.
pub fn named(name: &str) -> Option<&'static dyn System> {
    SYSTEMS.iter().copied().find(|system| system.facts().name.eq_ignore_ascii_case(name))
}
