//! The tables `maelstrom` and `http` of a workload, which select an external program.

use std::sync::LazyLock;

use quorate_checker::Isolation;
use quorate_harness::program::maelstrom::MaelstromWorkload;
use quorate_harness::program::{Interface, Program};
use quorate_harness::promise::Condition;

use super::WorkloadError;
use super::file::{Field, File, Place};
use super::resolve::one_of;
use super::system::besides_nodes;

/// The guarantees that a program can claim besides isolation levels, and their names in workload files.
const PROMISES: [(Condition, &str); 10] = [
    (Condition::Linearizable, "linearizable"),
    (Condition::Regular, "regular"),
    (Condition::WeaklyRegular, "weakly-regular"),
    (Condition::Sequential, "sequential"),
    (Condition::Eventual, "eventual"),
    (Condition::Durable, "durable"),
    (Condition::ExactlyOnce, "exactly-once"),
    (Condition::AtLeastOnce, "at-least-once"),
    (Condition::WrittenValues, "nothing"),
    (Condition::Correct, "correct"),
];

/// The name of a guarantee in workload files.
pub(super) fn word(promised: Condition) -> &'static str {
    static LEVELS: LazyLock<[String; Isolation::ALL.len()]> =
        LazyLock::new(|| Isolation::ALL.map(|level| level.name().replace(' ', "-")));
    if let Condition::Isolated(level) = promised {
        return &LEVELS[level as usize];
    }
    PROMISES.iter().find(|(one, _)| *one == promised).map_or("nothing", |(_, word)| word)
}

/// The program that the workload selects, if any.
pub(super) fn program(file: &File) -> Result<Option<Program>, WorkloadError> {
    let workload = match file.get("maelstrom.workload")? {
        None => MaelstromWorkload::LinKv,
        Some(field) => {
            let all = MaelstromWorkload::ALL;
            one_of(&file.source, &field, "maelstrom.workload", all, MaelstromWorkload::name)?
        }
    };
    let program = of_table(file, Interface::Maelstrom(workload))?;
    match (program, of_table(file, Interface::Http)?, file.place("http.start")) {
        (Some(_), Some(_), Some(place)) => {
            let problem = "conflicts with the table `maelstrom`; expected one of the two";
            Err(file.source.error(place, "http.start", problem))
        }
        (maelstrom, http, _) => Ok(maelstrom.or(http)),
    }
}

/// The program in one of the tables, if any.
fn of_table(file: &File, interface: Interface) -> Result<Option<Program>, WorkloadError> {
    let wrong =
        |(name, place): (&str, &Place), problem: &str| Err(file.source.error(place, name, problem));
    let names = ["start", "stop", "kill", "leader", "promise", "workload"];
    let names = names.map(|name| format!("{}.{name}", interface.name()));
    let [start, stop, kill, leader, promise, workload] = names;
    let Some(Field { value: command, place }) = file.get::<String>(&start)? else {
        return file.first([&*stop, &*kill, &*leader, &*promise, &*workload]).map_or(
            Ok(None),
            |field| {
                wrong(field, "has no effect without a program; expected a field `start` as well")
            },
        );
    };
    if command.trim().is_empty() {
        let problem = "empty command; expected one that runs a node, such as \"python3 node.py\"";
        return wrong((&start, &place), problem);
    }
    if let (Interface::Maelstrom(_), Some(field)) = (interface, file.first([&*stop, &*kill])) {
        return wrong(
            field,
            "does not apply, since nodes are child processes; expected only `start`",
        );
    }
    if let Some(field) = file.first(["system.name"]) {
        return wrong(field, "conflicts with an external program; expected one of the two");
    }
    besides_nodes(file, "a program")?;
    let promised = match file.get(&promise)? {
        None => interface.guarantees()[0],
        Some(field) => {
            let all = interface.guarantees().iter().copied();
            one_of(&file.source, &field, &promise, all, word)?
        }
    };
    let [stop, kill] = [file.get_or(&stop, None)?, file.get_or(&kill, None)?];
    let leader = file.get_or(&leader, None)?;
    Ok(Some(Program { interface, start: command, stop, kill, leader, promised }))
}

/// Rejects workloads with an external program, where only the simulator is supported.
pub(super) fn refuse(file: &File) -> Result<(), WorkloadError> {
    file.first(["maelstrom.start", "http.start"]).map_or(Ok(()), |(name, place)| {
        let problem = "an external program cannot be simulated; expected `quorate run`";
        Err(file.source.error(place, name, problem))
    })
}
