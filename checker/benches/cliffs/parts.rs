//! The histories that each part of the benchmark measures.

use quorate_checker::Object;

use crate::families::{FAMILIES, Family};
use crate::formats::Format;
use crate::options::{Options, Part};
use crate::programs::Program;
use crate::shape::{Fault, Shape};
use crate::tables;
use crate::trial::{Lab, Trial};

pub(crate) fn run(part: Part, lab: &mut Lab, options: &Options) {
    let plain = |family, ops: u32| Shape::plain(family, ops.div_ceil(options.shrink), options.seed);
    let mut table = |title, shapes: &[Shape], programs: &[Program], consistency| {
        let trial = |shape: &Shape| {
            let is_fit =
                |it: &Program| *it != Program::Limo || Program::all_for(shape).contains(it);
            let programs: Vec<Program> = programs.iter().copied().filter(is_fit).collect();
            lab.trial(*shape, &programs, consistency)
        };
        tables::side_by_side(title, &shapes.iter().map(trial).collect::<Vec<_>>());
    };
    match part {
        Part::Draws => draws(lab, options),
        Part::Seeds => seeds(lab, options),
        Part::Set => {
            let set = Shape { clients: 100, ..plain("growing-set", 100_000) };
            let faults = [None, Some(Fault::Lost), Some(Fault::Stale)];
            let shapes = [0, 5].map(|unknown| faults.map(|fault| Shape { unknown, fault, ..set }));
            table("A growing set", shapes.as_flattened(), &[Program::QUORATE], None);
        }
        Part::Lists => {
            let shapes =
                [200_000, 1_000_000].map(|ops| Shape { clients: 20, ..plain("list-append", ops) });
            table("Transactions on lists", &shapes, &[Program::QUORATE, Program::Elle], None);
        }
        Part::Queues => {
            let shapes = ["queue", "stack", "priority-queue"].map(|family| {
                [None, Some(Fault::Stale)].map(|fault| Shape { fault, ..plain(family, 200_000) })
            });
            // Rows of CSV come closest to the size of the peers' files.
            let csv = Program::Quorate(Format::CsvRows);
            let programs = [Program::QUORATE, csv, Program::Fastlin, Program::Limo];
            table("Queues", shapes.as_flattened(), &programs, None);
        }
        Part::ReadCommitted => {
            let programs = [Program::Quorate(Format::Plume), Program::QUORATE, Program::Awdit];
            let shapes = [plain("multi-register", 100_000)];
            table("Read committed", &shapes, &programs, Some("read-committed"));
        }
        Part::Formats => {
            let formats =
                [Format::Jsonl, Format::JepsenLog, Format::CsvRows, Format::PorcupineJson];
            table("Formats", &[plain("register", 500_000)], &formats.map(Program::Quorate), None);
        }
        Part::Bindings => {
            let shapes = ["register", "counter", "queue"].map(|family| {
                [None, Some(Fault::Forged)].map(|fault| Shape { fault, ..plain(family, 20_000) })
            });
            let programs =
                [Program::QUORATE, Program::Python, Program::Go, Program::Java, Program::Porcupine];
            table("Bindings", shapes.as_flattened(), &programs, None);
        }
    }
}

fn draws(lab: &mut Lab, options: &Options) {
    for object in Object::ALL.into_iter().filter(|object| *object != Object::Own) {
        assert!(FAMILIES.iter().any(|family| family.object == object), "{object:?} needs a family");
    }
    let is_chosen = |family: &&Family| {
        options.models.is_empty() || options.models.iter().any(|name| name == family.name)
    };
    let families: Vec<&Family> = FAMILIES.iter().filter(is_chosen).collect();
    let trials = (options.seed..options.seed + options.draws).map(|seed| {
        let shape = Shape::draw(seed, &families, &options.sizes);
        lab.trial(shape, &Program::all_for(&shape), None)
    });
    tables::worst_first("Drawn histories", trials.collect());
    println!(
        "`draws --models MODEL --seed SEED --draws 1 --keep FOLDER` repeats one, given the same sizes."
    );
}

/// Valid histories that need a search, with all numbers of clients and all shares of unknown outcomes.
fn seeds(lab: &mut Lab, options: &Options) {
    let mut rows = Vec::new();
    for family in ["counter", "cas"] {
        let trials = (options.seed..options.seed + options.draws).map(|seed| {
            let drawn =
                Shape::draw(seed, &[Family::named(family)], &[5_000_u32.div_ceil(options.shrink)]);
            let shape = Shape { values: drawn.values.or(Some(5)), fault: None, ..drawn };
            lab.trial(shape, &[Program::QUORATE], None)
        });
        let mut trials: Vec<Trial> = trials.collect();
        trials.sort_by(|a, b| a.ours().seconds.total_cmp(&b.ours().seconds));
        let Some(slowest) = trials.last() else { continue };
        let is_quick = |it: &&Trial| it.ours().answer.is_ok() && it.ours().seconds <= 1.0;
        rows.push(format!(
            "| {family} | {} of {} | {:.3} s | {:.3} s: {} |",
            trials.iter().filter(is_quick).count(),
            trials.len(),
            trials[trials.len() / 2].ours().seconds,
            slowest.ours().seconds,
            slowest.shape
        ));
    }
    tables::head(
        "Valid histories with repeated values",
        &["model", "decided within 1 s", "median", "slowest"],
    );
    println!("{}", rows.join("\n"));
}
