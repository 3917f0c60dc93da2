//! What a test would do in a cluster that already runs.

use std::io;

use anyhow::{Result, bail};
use quorate_databases::driver::{Modes, commands_of};
use quorate_harness::generator::Pace;
use quorate_harness::support::time::{SECOND, show_duration};
use quorate_harness::support::wording::counted;
use quorate_output::report::entry;
use quorate_workload::Workload;

use crate::prepare::fit::rehearse;
use crate::prepare::reach;

/// Prints what each of so many runs would do in a cluster that already runs.
pub fn dry_run(
    workload: &Workload,
    runs: u64,
    print: &dyn Fn(&str) -> io::Result<()>,
) -> Result<()> {
    let Some(existing) = workload.existing() else {
        bail!("--dry-run only applies to a cluster that already runs; expected --connect as well");
    };
    let mut text = String::new();
    entry(&mut text, "connect", &format!("to {}", existing.url));
    let home = existing.real.system.test_data.map_or("", |test_data| test_data.home());
    if let Some(command) = workload.client_program() {
        entry(
            &mut text,
            "client",
            &format!(
                "`{command}`, with new keys that start with `quorate-`; these stay in the cluster"
            ),
        );
    }
    if !workload.has_declared_guarantee() {
        entry(
            &mut text,
            "create",
            &format!("{home}; remove this at the end, and write no other data"),
        );
    }
    if let Some(choice) = workload.real() {
        let Modes { read, write, isolation } = choice.modes;
        let isolation = isolation.map(|isolation| format!(", isolation = {}", isolation.name));
        let modes = format!("read = {read}, write = {write}{}", isolation.unwrap_or_default());
        entry(&mut text, "modes", &modes);
    }
    let clients = &workload.clients;
    let pace = clients.pace.map_or_else(String::new, |pace| {
        let (Pace::Poisson(interval) | Pace::Fixed(interval)) = pace;
        format!(", {} per second", SECOND / interval.max(1))
    });
    let limit = show_duration(clients.time_limit);
    entry(
        &mut text,
        "operate",
        &format!(
            "with {} on {} for {limit}{pace}",
            counted(clients.count.into(), "client"),
            counted(clients.registers.keys.into(), "register")
        ),
    );
    for fault in &workload.nemesis {
        let Some([begin, end]) = commands_of(fault.kind) else { continue };
        let targets: Vec<&str> = fault.targets.iter().map(|targets| targets.name()).collect();
        let targets = targets.join(", ");
        let (every, lasting) = (show_duration(fault.interval), show_duration(fault.duration));
        let [begin, end] = [begin, end].map(|name| &existing.commands[name][..]);
        entry(
            &mut text,
            fault.kind.name,
            &format!("of {targets}, about every {every}, for about {lasting}: {begin}; then {end}"),
        );
    }
    if workload.nemesis.is_empty() {
        entry(&mut text, "faults", "none");
    } else {
        entry(&mut text, "faults reach", &reach::members(existing));
        let order = match workload.has_one_fault_at_a_time() {
            _ if workload.nemesis.iter().any(|fault| fault.directions.after.is_some()) => {
                "as the workload says with `after`"
            }
            true => "one fault at a time",
            false => "faults of different kinds may overlap, and disable a majority",
        };
        entry(&mut text, "order", order);
    }
    rehearse(existing, &workload.volume().repeated(runs), &|room| print(&format!("{text}{room}")))?;
    Ok(())
}
